//! Whether the endpoint can be reached, and would take a report.

use telemetry_core::{Consent, Destination};
#[cfg(feature = "http-sink")]
use telemetry_http_sink::{HttpEndpoint, ReachError, Reached, ReceiverAnswer};

use crate::findings::Problem;
use crate::options::Options;
#[cfg(feature = "http-sink")]
use crate::options::PRODUCT;

/// The result for the receiver.
pub(super) struct Receiver {
    /// `none`, `left alone`, `reached` or `unreachable`, as in the JSON.
    pub(super) state: &'static str,
    /// `None` without an endpoint.
    pub(super) address: Option<String>,
    /// The result as a sentence, unless the problem says it.
    pub(super) description: Option<String>,
    /// The names of the headers that the receiver gets.
    pub(super) headers: Option<Vec<String>>,
    pub(super) problem: Option<Problem>,
}

impl Receiver {
    const NONE: Self = Self { state: "none", address: None, description: None, headers: None, problem: None };

    /// The destinations of third parties' sinks.
    pub(super) fn of_other_sinks(destinations: &[Destination]) -> Self {
        let address = destinations.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ");
        let description = format!("No connection was made to {address}, because only its sink knows how");
        Self { state: "left alone", address: Some(address), description: Some(description), ..Self::NONE }
    }

    #[cfg(not(feature = "http-sink"))]
    pub(super) fn probe(_options: &Options, _consent: Consent) -> Self {
        Self::NONE
    }

    /// Asks the endpoint. Without consent, it makes no connection at all.
    #[cfg(feature = "http-sink")]
    pub(super) fn probe(options: &Options, consent: Consent) -> Self {
        let Some(endpoint) = options.endpoint.configured() else { return Self::NONE };
        let address = endpoint.destination().to_string();
        let receiver = Self { address: Some(address.clone()), ..Self::NONE };

        if !consent.is_granted() {
            let description = Some(format!("No connection was made to {address}"));
            return Self { state: "left alone", description, ..receiver };
        }

        match ask(&endpoint) {
            Ok((result, headers)) => {
                let description = Some(format!("{address} {result}"));
                Self { state: "reached", description, headers: Some(headers), ..receiver }
            }
            Err(Problem { reason, fix }) => {
                let problem = Some(Problem::new(format!("{address} {reason}"), fix));
                Self { state: "unreachable", problem, ..receiver }
            }
        }
    }
}

/// Returns the result and the names of the headers. The result, and the reason of a problem, continue a sentence that
/// begins with the endpoint.
#[cfg(feature = "http-sink")]
fn ask(endpoint: &HttpEndpoint) -> Result<(&'static str, Vec<String>), Problem> {
    let reached = endpoint.reach().map_err(|error| unreachable(&error))?;
    let answer = endpoint.ask_as(PRODUCT.name).map_err(|error| unreachable(&error))?;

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
