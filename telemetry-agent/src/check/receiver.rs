//! Checks whether the endpoint is reachable and would accept a report.

#[cfg(feature = "http-sink")]
use telemetry_core::Line;
use telemetry_core::{Consent, Product};
#[cfg(feature = "http-sink")]
use telemetry_http_sink::{HttpEndpoint, Reached, ReceiverAnswer};

use crate::findings::Problem;
use crate::options::Options;

/// The result of checking one destination.
pub(super) struct ReceiverCheck {
    /// `true` for `--endpoint`, and `false` for a third-party sink's destination.
    pub(super) is_endpoint: bool,
    /// `left alone`, `reached` or `unreachable`, as in the JSON.
    pub(super) state: &'static str,
    pub(super) address: String,
    /// The result as a sentence, or `None` if `problem` describes it.
    pub(super) description: Option<String>,
    /// The names of the headers sent to the receiver.
    pub(super) headers: Option<Vec<String>>,
    pub(super) problem: Option<Problem>,
}

impl ReceiverCheck {
    /// Checks all destinations, and returns the endpoint's result first.
    pub(super) fn all(options: &Options, product: &Product, consent: Consent, destinations: &[String]) -> Vec<Self> {
        let endpoint = Self::probe(options, product, consent);
        let is_other = |address: &&String| endpoint.as_ref().is_none_or(|endpoint| endpoint.address != **address);
        let others: Vec<_> = destinations.iter().filter(is_other).map(|address| Self::third_party(address)).collect();
        endpoint.into_iter().chain(others).collect()
    }

    fn unchecked(address: &str, description: Option<String>) -> Self {
        let address = address.to_owned();
        Self { is_endpoint: false, state: "left alone", address, description, headers: None, problem: None }
    }

    fn third_party(address: &str) -> Self {
        Self::unchecked(address, Some(format!("Did not connect to {address}: third-party sinks can't be checked")))
    }

    #[cfg(not(feature = "http-sink"))]
    fn probe(_options: &Options, _product: &Product, _consent: Consent) -> Option<Self> {
        None
    }

    /// Probes the endpoint, if there is one. Never connects without consent.
    #[cfg(feature = "http-sink")]
    fn probe(options: &Options, product: &Product, consent: Consent) -> Option<Self> {
        let endpoint = options.endpoint.configured()?;
        let address = endpoint.destination().to_string();
        let receiver = Self { is_endpoint: true, ..Self::unchecked(&address, None) };

        if !consent.is_granted() {
            let why = if matches!(consent, Consent::OptedOut(_)) { "opted out" } else { "consent is unknown" };
            return Some(Self { description: Some(format!("Did not connect to {address}: {why}")), ..receiver });
        }

        Some(match diagnose(&endpoint, product, &address) {
            Ok((result, headers)) => {
                let description = Some(format!("{address} {result}"));
                Self { state: "reached", description, headers: Some(headers), ..receiver }
            }
            Err(problem) => Self { state: "unreachable", problem: Some(problem), ..receiver },
        })
    }
}

/// Connects to the endpoint. Returns a phrase to print after its URL, and the names of the request headers.
#[cfg(feature = "http-sink")]
fn diagnose(endpoint: &HttpEndpoint, product: &Product, address: &str) -> Result<(String, Vec<String>), Problem> {
    let diagnosis = endpoint.diagnose(product.name).map_err(|explanation| {
        let reason = format!("can't reach {address}: {}", Line::new(explanation.cause));
        Problem::new(reason, explanation.fix.unwrap_or("correct the endpoint's settings"))
    })?;

    let result = match (diagnosis.answer, diagnosis.reached) {
        (ReceiverAnswer::Ready, _) => "is a telemetry-receiver and is accepting reports",
        (ReceiverAnswer::Dashboard, _) => {
            let reason = format!("{address} is a telemetry-receiver dashboard, which doesn't accept reports");
            return Err(Problem::new(
                reason,
                "set --endpoint to the URL for reports that the receiver logs at startup",
            ));
        }
        (ReceiverAnswer::Refuses(status), _) => return Err(refusal(address, status)),
        (ReceiverAnswer::Encrypted, _) => {
            return Err(Problem::new(format!("{address} uses TLS"), "use https:// in --endpoint"));
        }
        (_, Reached::Encrypted) => "is accepting connections and has a valid certificate",
        (_, Reached::WantsCertificate) => {
            "is accepting connections, but asks for a client certificate, which telemetry doesn't support"
        }
        (_, Reached::Proxy) => "is accepting connections through the proxy and has a valid certificate",
        _ => "is accepting unencrypted connections",
    };

    let result = match diagnosis.status {
        Some(status) if diagnosis.answer == ReceiverAnswer::Unknown && may_block_reports(status) => format!(
            "{result}. Delivery is unconfirmed: a GET request returned HTTP {status}, possibly from a proxy. To test \
             delivery, run `telemetry-agent send`"
        ),
        // `send` would prove nothing, because such a site accepts the report too.
        Some(200..300) if diagnosis.answer == ReceiverAnswer::Unknown && diagnosis.is_html => format!(
            "{result}. Delivery is unconfirmed: a GET request returned an HTML page, possibly from a web site that \
             discards reports. Check the path in --endpoint, and that reports arrive at your collector"
        ),
        _ => result.to_owned(),
    };
    Ok((result, diagnosis.header_names))
}

/// Returns `true` for a redirect or an error, except for the usual responses to `GET` from a `POST`-only endpoint.
#[cfg(feature = "http-sink")]
fn may_block_reports(status: u16) -> bool {
    status >= 300 && !matches!(status, 404 | 405 | 501)
}

/// Explains an HTTP error status from a `telemetry-receiver`.
#[cfg(feature = "http-sink")]
fn refusal(address: &str, status: u16) -> Problem {
    let (reason, fix) = match status {
        401 => (
            "requires a valid token".to_owned(),
            "put `Authorization: Bearer TOKEN` in a file and set --endpoint-header-file (for the service, use the \
             headers.conf drop-in)",
        ),
        422 => (
            "only accepts reports for a different product".to_owned(),
            "correct --endpoint or the receiver's --product",
        ),
        status => (format!("returned HTTP {status}"), "check the receiver's log"),
    };
    Problem::new(format!("the telemetry-receiver at {address} {reason}"), fix)
}
