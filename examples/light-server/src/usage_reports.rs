//! Usage reports, sent with the server's own HTTP client.

use std::error::Error;
use std::path::Path;
use std::time::Duration;

use telemetry_core::{Builder, DeliverError, Destination, Identifier, Product, Telemetry};
use telemetry_log_sink::{LogSink, ReportText};
use telemetry_provider_installation::InstallationProvider;
use ureq::http::Uri;

use crate::links::LINKS;

pub fn start(directory: &Path, endpoint: Option<&str>) -> Telemetry {
    telemetry(directory, endpoint).start()
}

/// This example exits long before its first report is due, so it requests one. A real server only calls `stop`.
pub fn report_and_stop(telemetry: &Telemetry) {
    let _ = telemetry.report_now().wait(Duration::from_secs(90));
    let _ = telemetry.stop(Duration::from_secs(2));
}

fn telemetry(directory: &Path, endpoint: Option<&str>) -> Builder {
    let product = Product::new("Linkcheck", "Example Ltd", "https://linkcheck.example/telemetry");
    let telemetry = Telemetry::builder(product)
        .version(env!("CARGO_PKG_VERSION"))
        .state_dir(directory)
        .provider(InstallationProvider)
        .counters(&LINKS)
        .sink::<LogSink>()
        .setting(ReportText::PlainText);

    match endpoint.and_then(parse_endpoint) {
        Some((url, destination)) => telemetry.send_to(destination, move |body, key| post(&url, body, key)),
        None => telemetry,
    }
}

fn post(url: &Uri, body: &str, key: Identifier) -> Result<(), Box<dyn Error + Send + Sync>> {
    let request = ureq::post(url).content_type("application/json").header("Idempotency-Key", key.to_string());
    let request = request.config().timeout_global(Some(Duration::from_secs(8))).max_redirects(0);

    match request.http_status_as_error(false).build().send(body)?.status().as_u16() {
        200..=299 => Ok(()),
        status @ (408 | 429 | 500..) => Err(format!("HTTP {status}").into()),
        status => Err(DeliverError::Refused(format!("HTTP {status}").into()).into()),
    }
}

/// Accepts only HTTPS, or HTTP to this machine.
fn parse_endpoint(endpoint: &str) -> Option<(Uri, Destination)> {
    let url: Uri = endpoint.parse().ok()?;
    let https = Destination::new("https", url.host()?, url.port_u16().unwrap_or(443));
    let http = Destination::new("http", url.host()?, url.port_u16().unwrap_or(80));

    match url.scheme_str()? {
        "https" => Some((url, https)),
        "http" if http.is_loopback() => Some((url, http)),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use telemetry_core::testing::assert_fields_file;

    use super::*;

    #[test]
    fn the_list_of_fields_is_current() {
        assert_fields_file(&telemetry(Path::new("data"), None), "telemetry-fields.json");
    }

    #[test]
    fn plain_http_is_only_for_this_machine() {
        let destination = |endpoint| Some(parse_endpoint(endpoint)?.1.to_string());

        assert_eq!(destination("https://example.com/v1/reports").unwrap(), "https://example.com:443");
        assert_eq!(destination("http://[::1]:8480/v1/reports").unwrap(), "http://[::1]:8480");
        assert_eq!(destination("http://example.com/v1/reports"), None);
        assert_eq!(destination("example.com"), None);
    }
}
