//! Why a request got no response, and how to fix that.

use std::error::Error;
use std::io;

use telemetry_core::{DeliverError, Line};
use telemetry_http_client::{Explanation, Tls, cause};

use crate::proxy::HttpProxy;

/// An attempt without a response.
#[derive(Debug)]
pub(crate) struct Failure {
    pub(crate) step: Step,
    pub(crate) explanation: Explanation,
    pub(crate) can_retry: bool,
}

/// The steps of an attempt, in their order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Step {
    /// Finds the addresses of a name.
    Lookup,
    /// Connects to the endpoint, or to its proxy.
    Connect,
    /// Lets the proxy connect to the endpoint.
    Tunnel,
    /// Agrees on TLS.
    Handshake,
    /// Checks the endpoint's certificate.
    Certificate,
    /// Sends the request, and waits for the status.
    Request,
}

impl Failure {
    /// Finds the reason in an error and its causes, because `reqwest` returns nothing else.
    ///
    /// `tls` knows more about its handshake. A client of the host has none.
    pub(crate) fn new(step: Step, error: &(dyn Error + 'static), tls: Option<&Tls>) -> Self {
        if let Some(tls_error) = cause::find::<rustls::Error>(error) {
            return Self::of_tls(step, tls_error, tls);
        }

        let explanation = if let Some(refusal) = cause::find::<Explanation>(error) {
            // The proxy has refused a tunnel.
            refusal.clone()
        } else if step == Step::Request && tls.is_some_and(Tls::wants_client_certificate) {
            // With TLS 1.3, a server rejects a missing client certificate only after the handshake, by closing the connection.
            Explanation::client_certificate()
        } else {
            with_fix(step, &describe(error))
        };

        Self { step, explanation, can_retry: !is_permanent(error) }
    }

    /// Returns the explanation, with the proxy that the attempt used.
    pub(crate) fn explanation_through(&self, proxy: Option<&HttpProxy>) -> Explanation {
        let mut explanation = self.explanation.clone();
        if let Some(proxy) = proxy {
            explanation.cause = format!("through the proxy {proxy}: {}", explanation.cause);
        }
        explanation
    }

    /// Translates the failure into the result of a delivery. `proxy` is the one that the attempt used.
    pub(crate) fn into_deliver_error(self, proxy: Option<&HttpProxy>) -> DeliverError {
        let text = Line::new(self.explanation_through(proxy));

        if !self.can_retry {
            DeliverError::Refused(text)
        } else if self.step == Step::Request {
            // The receiver may have got the report.
            DeliverError::Unanswered(text)
        } else {
            DeliverError::Unreachable(text)
        }
    }

    fn of_tls(step: Step, error: &rustls::Error, tls: Option<&Tls>) -> Self {
        let step = if matches!(error, rustls::Error::InvalidCertificate(_)) { Step::Certificate } else { step };
        let explanation = match tls {
            Some(tls) => tls.explanation(error),
            None => Explanation::of_tls(error),
        };

        // An invalid certificate or another protocol won't change within a minute.
        Self { step, explanation, can_retry: false }
    }
}

fn with_fix(step: Step, cause: &str) -> Explanation {
    match step {
        Step::Lookup => Explanation::new(
            format_args!("can't resolve the host name ({cause})"),
            "check the host name and this machine's DNS and proxy settings",
        ),
        Step::Connect => Explanation::new(cause, "start the server, open the firewall or correct the URL"),
        Step::Tunnel => Explanation::new(cause, "check the proxy's log"),
        Step::Handshake | Step::Certificate | Step::Request => Explanation::new(cause, "check the server's log"),
    }
}

/// Describes an error other than one of TLS.
fn describe(error: &(dyn Error + 'static)) -> String {
    const CLOSED: &str = "the server closed the connection";

    if is_io(error, io::ErrorKind::TimedOut) {
        return "timed out".to_owned();
    }
    if is_io(error, io::ErrorKind::UnexpectedEof) {
        return CLOSED.to_owned();
    }

    if let Some(error) = cause::find::<hyper::Error>(error) {
        if error.is_parse() {
            return "the response is not valid HTTP/1.1, or its headers are too large".to_owned();
        }
        if error.is_incomplete_message() || error.is_canceled() || error.is_closed() {
            return CLOSED.to_owned();
        }
    }

    // The innermost cause is the most specific one. Outer ones can quote the URL, whose query may be a secret.
    cause::chain(error).last().map(ToString::to_string).unwrap_or_default()
}

/// Whether the server breaks the protocol, or a proxy refuses a tunnel.
fn is_permanent(error: &(dyn Error + 'static)) -> bool {
    cause::find::<hyper::Error>(error).is_some_and(hyper::Error::is_parse) || is_io(error, io::ErrorKind::InvalidData)
}

fn is_io(error: &(dyn Error + 'static), kind: io::ErrorKind) -> bool {
    // `reqwest` wraps the error of a handshake in a second `io::Error`, which has another kind.
    cause::chain(error).filter_map(|cause| cause.downcast_ref::<io::Error>()).any(|error| error.kind() == kind)
}
