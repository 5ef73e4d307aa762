//! The page that is shown before the first report, with the commands that send one.

use std::path::Path;
use std::sync::atomic::Ordering;

use super::{frame, warnings};
use crate::catalogue::Catalogue;
use crate::dashboard::Dashboard;
use crate::dashboard::audience::Audience;
use crate::dashboard::format::posix_quoted;
use crate::store::database::settings;
use crate::values::day::Day;

/// The page that is shown before the first report.
#[derive(Debug)]
pub(crate) struct FirstSteps {
    pub(crate) title: String,
    /// Health warnings, because the page is also shown when reports have arrived but the rollup has never succeeded.
    pub(crate) warnings: Vec<String>,
    /// `None` on a public dashboard, because they contain the listening address and the token file's path.
    pub(crate) commands: Option<FirstCommands>,
}

/// Ready-to-run commands that check the receiver and send a first report.
#[derive(Debug)]
pub(crate) struct FirstCommands {
    /// A connectivity check. It posts no report, because a fake one would pollute the real data.
    pub(crate) curl: String,
    /// The command that sends a real report, or `None` if this receiver would not get or accept it.
    pub(crate) agent: Option<String>,
    /// Why the operator should read the guide for custom fields, if there is a reason.
    pub(crate) catalogue_problem: Option<&'static str>,
}

impl FirstSteps {
    pub(crate) async fn read(dashboard: &Dashboard, catalogue: &Catalogue) -> sqlx::Result<Self> {
        let mut snapshot = dashboard.store.snapshot().await?;
        let product = snapshot.setting(settings::PRODUCT).await?.unwrap_or_default();
        let last_counted = snapshot.last_counted_day(Day::today()).await?;

        let warnings = warnings::about(last_counted, &dashboard.catalogue_warnings.current(), dashboard.audience);
        let commands =
            (dashboard.audience == Audience::Private).then(|| FirstCommands::new(dashboard, catalogue, &product));
        Ok(Self { title: frame::title(&product), warnings, commands })
    }
}

impl FirstCommands {
    fn new(dashboard: &Dashboard, catalogue: &Catalogue, product: &str) -> Self {
        let origin = dashboard.url.replace("0.0.0.0", "127.0.0.1").replace("[::]", "[::1]");
        let endpoint = format!("{origin}/v1/reports");
        let curl = curl_command(&endpoint, dashboard.token_file.as_deref());

        let accepts_kurrentdb = product.is_empty() || product == "KurrentDB";
        let has_custom_fields = catalogue.fields().iter().any(|field| !field.is_built_in);

        // With TLS, the agent needs the certificate's host name. It sends plain HTTP only to a loopback address.
        let is_loopback_http = origin.starts_with("http://127.") || origin.starts_with("http://[::1]");
        let is_reachable = is_loopback_http && dashboard.token_file.is_none();

        let agent = (accepts_kurrentdb && !has_custom_fields && is_reachable)
            .then(|| format!("telemetry-agent send --node http://127.0.0.1:2113 --endpoint {endpoint}"));

        let catalogue_problem = if dashboard.has_refused_fields.load(Ordering::Relaxed) {
            Some("A report was refused, because none of its fields fits the receiver's catalogue.")
        } else if !accepts_kurrentdb && !has_custom_fields {
            Some("The receiver stores only the fields in its catalogue, and has none for your product yet.")
        } else {
            None
        };

        Self { curl, agent, catalogue_problem }
    }
}

fn curl_command(endpoint: &str, token_file: Option<&Path>) -> String {
    let mut curl = "curl".to_owned();
    if endpoint.starts_with("https") {
        // The certificate is issued for the public host name, not for this address.
        curl += " --insecure";
    }
    if let Some(file) = token_file {
        // This needs a POSIX shell, also on Windows.
        curl += &format!(" --oauth2-bearer \"$(head -n 1 {})\"", posix_quoted(file));
    }
    format!("{curl} {endpoint}")
}

#[cfg(all(test, unix))]
mod tests {
    use super::*;

    #[test]
    fn curl_command_reads_a_token_file_with_an_apostrophe() {
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("Orbit's tokens");
        std::fs::write(&file, "first\nsecond\n").unwrap();

        // The function takes the place of `curl`, and prints its arguments.
        let command = curl_command("http://127.0.0.1:8480/v1/reports", Some(&file));
        let script = format!(r#"curl() {{ printf '%s\n' "$@"; }}; {command}"#);
        let output = std::process::Command::new("sh").args(["-c", &script]).output().unwrap();

        let arguments = String::from_utf8(output.stdout).unwrap();
        assert_eq!(arguments, "--oauth2-bearer\nfirst\nhttp://127.0.0.1:8480/v1/reports\n");
    }
}
