//! Whether the endpoint can be reached, and would take a report.

use telemetry_core::{Consent, Product};
#[cfg(feature = "http-sink")]
use telemetry_http_sink::{HttpEndpoint, ReachError, Reached, ReceiverAnswer};

use crate::findings::Problem;
use crate::options::Options;

/// The result for one destination.
pub(super) struct Receiver {
    /// Whether it is that of `--endpoint`, and not that of a third party's sink.
    pub(super) is_endpoint: bool,
    /// `left alone`, `reached` or `unreachable`, as in the JSON.
    pub(super) state: &'static str,
    pub(super) address: String,
    /// The result as a sentence, unless the problem says it.
    pub(super) description: Option<String>,
    /// The names of the headers that the receiver gets.
    pub(super) headers: Option<Vec<String>>,
    pub(super) problem: Option<Problem>,
}

impl Receiver {
    /// The results for all destinations, with the endpoint first.
    pub(super) fn all(options: &Options, product: &Product, consent: Consent, destinations: &[String]) -> Vec<Self> {
        let endpoint = Self::probe(options, product, consent);
        let is_other = |address: &&String| endpoint.as_ref().is_none_or(|endpoint| endpoint.address != **address);
        let others: Vec<_> = destinations.iter().filter(is_other).map(|address| Self::of_other_sink(address)).collect();
        endpoint.into_iter().chain(others).collect()
    }

    fn left_alone(address: &str, description: Option<String>) -> Self {
        let address = address.to_owned();
        Self { is_endpoint: false, state: "left alone", address, description, headers: None, problem: None }
    }

    fn of_other_sink(address: &str) -> Self {
        Self::left_alone(address, Some(format!("No connection was made to {address}, because only its sink knows how")))
    }

    #[cfg(not(feature = "http-sink"))]
    fn probe(_options: &Options, _product: &Product, _consent: Consent) -> Option<Self> {
        None
    }

    /// Asks the endpoint, if there is one. Without consent, it makes no connection at all.
    #[cfg(feature = "http-sink")]
    fn probe(options: &Options, product: &Product, consent: Consent) -> Option<Self> {
        let endpoint = options.endpoint.configured()?;
        let address = endpoint.destination().to_string();
        let receiver = Self { is_endpoint: true, ..Self::left_alone(&address, None) };

        if !consent.is_granted() {
            return Some(Self { description: Some(format!("No connection was made to {address}")), ..receiver });
        }

        Some(match ask(&endpoint, product) {
            Ok((result, headers)) => {
                let description = Some(format!("{address} {result}"));
                Self { state: "reached", description, headers: Some(headers), ..receiver }
            }
            Err(Problem { reason, fix }) => {
                let problem = Some(Problem::new(format!("{address} {reason}"), fix));
                Self { state: "unreachable", problem, ..receiver }
            }
        })
    }
}

/// Returns the result and the names of the headers. The result, and the reason of a problem, continue a sentence that
/// begins with the endpoint.
#[cfg(feature = "http-sink")]
fn ask(endpoint: &HttpEndpoint, product: &Product) -> Result<(&'static str, Vec<String>), Problem> {
    let reached = endpoint.reach().map_err(|error| unreachable(&error))?;
    let answer = endpoint.ask_as(product.name).map_err(|error| unreachable(&error))?;

    let result = match (answer, reached) {
        (ReceiverAnswer::Ready, _) => "is a telemetry-receiver, and accepts reports",
        (ReceiverAnswer::Dashboard, _) => {
            let fix = "set --endpoint to the address for reports, which the receiver logs when it starts";
            return Err(Problem::new("is the dashboard of a telemetry-receiver, which takes no reports", fix));
        }
        (ReceiverAnswer::Refuses(status), _) => return Err(refusal(status)),
        (ReceiverAnswer::Encrypted, _) => {
            return Err(Problem::new("speaks TLS", "begin the address in --endpoint with https://"));
        }
        (_, Reached::Encrypted) => "accepts connections, and its certificate is valid",
        (_, Reached::WantsCertificate) => {
            "accepts connections, but asks for a client certificate, which telemetry does not have"
        }
        (_, Reached::Proxy) => "accepts connections through the proxy, and its certificate is valid",
        _ => "accepts connections, which are not encrypted",
    };

    let headers = endpoint.header_names().map_err(|error| unreachable(&error.into()))?;
    Ok((result, headers))
}

/// Explains the status with which a `telemetry-receiver` refuses reports.
#[cfg(feature = "http-sink")]
fn refusal(status: u16) -> Problem {
    let (reason, fix) = match status {
        401 => (
            "wants a valid token".to_owned(),
            "write `Authorization: Bearer TOKEN` into a file, and set --endpoint-header-file (for the service: the drop-in headers.conf)",
        ),
        422 => {
            ("accepts only reports of another product".to_owned(), "correct --endpoint, or --product of the receiver")
        }
        status => (format!("answers with status {status}"), "look at the receiver's log"),
    };
    Problem::new(format!("is a telemetry-receiver, and {reason}"), fix)
}

/// Splits the error, which ends with a colon and the fix.
#[cfg(feature = "http-sink")]
fn unreachable(error: &ReachError) -> Problem {
    let text = error.to_string();
    let (reason, fix) = match error {
        ReachError::NoClient(_) => (&*text, "correct that file or variable"),
        _ => text.rsplit_once(": ").unwrap_or((&text, "look at the receiver's log")),
    };
    Problem::new(format!("can't be reached: {reason}"), fix)
}
