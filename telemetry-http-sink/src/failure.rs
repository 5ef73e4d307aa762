//! Explains why a request got no response, and suggests a fix.

use std::error::Error;
use std::io;

use telemetry_core::{DeliverError, Line, ReceiverFault};
use telemetry_http_client::{Explanation, Tls, cause};

use crate::proxy::HttpProxy;

/// A client can't tell whether such a server requires the certificate, so the fix must allow for other causes.
pub(crate) const ASKS_FOR_CERTIFICATE: &str =
    "the server asks for a client certificate, which telemetry doesn't support";

/// A request that failed before a response arrived.
#[derive(Debug)]
pub(crate) struct SendFailure {
    pub(crate) step: Step,
    pub(crate) explanation: Explanation,
    pub(crate) can_retry: bool,
}

/// The steps of a request, in order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Step {
    /// Resolving the host name.
    Lookup,
    /// Opening a TCP connection to the endpoint or its proxy.
    Connect,
    /// Opening a `CONNECT` tunnel through the proxy.
    Tunnel,
    /// Performing the TLS handshake.
    Handshake,
    /// Verifying the endpoint's certificate.
    Certificate,
    /// Sending the request and waiting for the status.
    Request,
}

impl SendFailure {
    /// Classifies an error by inspecting its source chain, which is the only detail that `reqwest` exposes.
    ///
    /// `tls` allows more precise handshake errors. It is `None` if the host supplies its own client.
    pub(crate) fn new(step: Step, error: &(dyn Error + 'static), tls: Option<&Tls>) -> Self {
        if let Some(tls_error) = cause::find::<rustls::Error>(error) {
            return Self::of_tls(step, tls_error, tls);
        }

        let explanation = if let Some(refusal) = cause::find::<Explanation>(error) {
            // The proxy rejected the `CONNECT` request, or the lookup had no thread.
            refusal.clone()
        } else if step == Step::Request && tls.is_some_and(Tls::wants_client_certificate) {
            // With TLS 1.3, a server rejects a missing client certificate only after the handshake, by closing the connection.
            Explanation::new(
                format_args!("{}; {ASKS_FOR_CERTIFICATE}", describe(error)),
                "if it is required, make it optional; otherwise, check the server's log",
            )
        } else {
            with_fix(step, &describe(error))
        };

        Self { step, explanation, can_retry: !is_permanent(error) }
    }

    /// Returns the explanation, prefixed with the proxy's URL if one was used.
    pub(crate) fn explanation_through(&self, proxy: Option<&HttpProxy>) -> Explanation {
        let mut explanation = self.explanation.clone();
        if let Some(proxy) = proxy {
            explanation.cause = format!("through the proxy {proxy}: {}", explanation.cause);
        }
        explanation
    }

    pub(crate) fn into_deliver_error(self, proxy: Option<&HttpProxy>) -> DeliverError {
        let text = Line::new(self.explanation_through(proxy));

        let error = if !self.can_retry {
            DeliverError::Refused(text)
        } else if self.step == Step::Request {
            // The report may have reached the receiver.
            DeliverError::Unanswered(text)
        } else {
            DeliverError::Unreachable(text)
        };

        // A proxy can cause a failure at any step, even with a certificate of its own.
        match self.step {
            _ if proxy.is_some() => error,
            Step::Lookup | Step::Tunnel => error,
            Step::Connect | Step::Handshake => error.with_receiver_fault(ReceiverFault::NoConnection),
            Step::Certificate => error.with_receiver_fault(ReceiverFault::Certificate),
            Step::Request => error.with_receiver_fault(ReceiverFault::NoResponse),
        }
    }

    fn of_tls(step: Step, error: &rustls::Error, tls: Option<&Tls>) -> Self {
        if is_transient(error) {
            return Self { step, explanation: Explanation::of_tls(error), can_retry: true };
        }

        let step = if matches!(error, rustls::Error::InvalidCertificate(_)) { Step::Certificate } else { step };
        let explanation = match tls {
            Some(tls) => tls.explanation(error),
            None => Explanation::of_tls(error),
        };

        // Don't retry: a bad certificate or a protocol mismatch won't be fixed within a minute.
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

/// Describes a non-TLS error.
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

/// Returns `true` if retrying is pointless: the server violated the protocol, or the proxy denied the tunnel.
fn is_permanent(error: &(dyn Error + 'static)) -> bool {
    cause::find::<hyper::Error>(error).is_some_and(hyper::Error::is_parse) || is_io(error, io::ErrorKind::InvalidData)
}

/// Returns `true` if the server is overloaded or restarting, or if data was corrupted on its way.
fn is_transient(error: &rustls::Error) -> bool {
    use rustls::AlertDescription::{BadRecordMac, CloseNotify, InternalError, UserCanceled};
    use rustls::Error::{AlertReceived, DecryptError};

    matches!(error, AlertReceived(InternalError | UserCanceled | CloseNotify | BadRecordMac) | DecryptError)
}

fn is_io(error: &(dyn Error + 'static), kind: io::ErrorKind) -> bool {
    // Search the whole chain, because `reqwest` wraps handshake errors in an `io::Error` of a different kind.
    cause::chain(error).filter_map(|cause| cause.downcast_ref::<io::Error>()).any(|error| error.kind() == kind)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn receiver_is_not_blamed_for_a_lookup_or_behind_a_proxy() {
        let proxy = HttpProxy::parse("http://proxy:3128").unwrap();
        let fault = |step, proxy| {
            SendFailure::new(step, &io::Error::other("failed"), None).into_deliver_error(proxy).receiver_fault()
        };

        assert_eq!(fault(Step::Connect, None), Some(ReceiverFault::NoConnection));
        assert_eq!(fault(Step::Lookup, None), None);
        for step in [Step::Connect, Step::Tunnel, Step::Certificate, Step::Request] {
            assert_eq!(fault(step, Some(&proxy)), None, "{step:?}");
        }
    }
}
