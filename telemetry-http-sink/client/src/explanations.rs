//! Operator-facing explanations for connection and TLS handshake errors.

use std::error::Error;
use std::fmt;
use std::net::IpAddr;

use rustls::{AlertDescription, CertificateError, PeerIncompatible};

use crate::short_keys::ShortKey;

/// The prefix of every explanation for a certificate from an unknown CA.
const UNKNOWN_AUTHORITY: &str = "the certificate is not signed by a trusted authority";

/// The cause of a failure and its fix, displayed as `cause. Fix: fix`.
///
/// They are separate values, so that a program can add context to the cause, or suggest a fix in terms of its own options.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Explanation {
    /// What went wrong, as a lower-case clause.
    pub cause: String,
    /// What the operator can do, starting with a verb.
    pub fix: Option<&'static str>,
}

impl Explanation {
    /// Creates an explanation with a fix.
    #[must_use]
    pub fn new(cause: impl fmt::Display, fix: &'static str) -> Self {
        Self { cause: cause.to_string(), fix: Some(fix) }
    }

    /// Creates an explanation whose cause needs no fix.
    #[must_use]
    pub fn without_fix(cause: impl fmt::Display) -> Self {
        Self { cause: cause.to_string(), fix: None }
    }

    /// Explains why a server rejected a connection without a client certificate.
    #[must_use]
    pub fn client_certificate() -> Self {
        Self::new(
            "the server asks for a client certificate, which telemetry doesn't support",
            "make client certificates optional",
        )
    }

    /// Explains a failed TLS handshake. [`Tls::explanation`](crate::Tls::explanation) is more precise for its own handshakes.
    #[must_use]
    pub fn of_tls(error: &rustls::Error) -> Self {
        match error {
            rustls::Error::InvalidCertificate(error) => Self::of_certificate(error),
            rustls::Error::InvalidMessage(_) => {
                Self::new("the server doesn't use TLS on this port", "correct the port or enable TLS on the server")
            }
            rustls::Error::AlertReceived(AlertDescription::CertificateRequired) => Self::client_certificate(),
            rustls::Error::AlertReceived(AlertDescription::UnrecognisedName) => {
                Self::new("the server doesn't recognize the host name", "correct the host name in the URL")
            }
            rustls::Error::AlertReceived(AlertDescription::ProtocolVersion)
            | rustls::Error::PeerIncompatible(
                PeerIncompatible::ServerDoesNotSupportTls12Or13
                | PeerIncompatible::ServerTlsVersionIsDisabledByOurConfig,
            ) => Self::new("the server supports neither TLS 1.2 nor TLS 1.3", "enable one of them on the server"),
            // Servers send this alert if there is no shared cipher or curve, or the client doesn't support their key type.
            rustls::Error::AlertReceived(AlertDescription::HandshakeFailure) | rustls::Error::PeerIncompatible(_) => {
                Self::new(
                    "the server offers no supported cipher, curve or key type (expected AES-GCM or ChaCha20; \
                     ECDHE with X25519, P-256 or P-384; and an RSA, P-256 or P-384 key)",
                    "change the server's TLS settings",
                )
            }
            rustls::Error::AlertReceived(_) => Self::new("the server rejected the TLS handshake", CHECK_LOG),
            _ => Self::new("the TLS handshake failed", CHECK_LOG),
        }
    }

    fn of_certificate(error: &CertificateError) -> Self {
        use CertificateError as Cause;

        const OTHER_NAME: &str =
            "correct the URL, or add its host to the certificate's subjectAltName as DNS:NAME or IP:ADDRESS";
        const REISSUE: &str = "issue a new server certificate";

        match error {
            Cause::Expired | Cause::ExpiredContext { .. } => Self::new("the certificate has expired", "renew it"),
            Cause::NotValidYet | Cause::NotValidYetContext { .. } => {
                Self::new("the certificate is not valid yet", "check the clocks on both machines")
            }
            Cause::NotValidForNameContext { expected, presented } => Self::new(
                format_args!("the certificate is for {}, not {}", certificate_names(presented), expected.to_str()),
                OTHER_NAME,
            ),
            Cause::NotValidForName => Self::new("the certificate doesn't match the host name", OTHER_NAME),
            error if is_other_authority(error) => Self::new(
                format_args!("{UNKNOWN_AUTHORITY}, but by a different one with the same name"),
                "add the issuer's certificate to the endpoint's CA file",
            ),
            Cause::UnknownIssuer => Self::new(
                UNKNOWN_AUTHORITY,
                "add your private CA to the endpoint's CA file, or configure the server to send its full chain",
            ),
            Cause::InvalidPurpose | Cause::InvalidPurposeContext { .. } => {
                Self::new("the certificate is not valid for servers (expected extendedKeyUsage=serverAuth)", REISSUE)
            }
            Cause::Revoked => Self::new("the certificate has been revoked", REISSUE),
            // The agent recognizes this cause by the words "CA's key".
            Cause::UnsupportedSignatureAlgorithmContext { .. }
            | Cause::UnsupportedSignatureAlgorithmForPublicKeyContext { .. } => Self::new(
                "the certificate's signature algorithm or its CA's key is not supported \
                 (expected SHA-256 with an RSA, P-256 or P-384 key)",
                "issue a new server certificate with SHA-256, from a CA with such a key",
            ),
            Cause::Other(other) if other.0.is::<ShortKey>() => {
                Self::new(ShortKey, "reissue that certificate with a longer key")
            }
            // `rustls` doesn't re-export these `rustls-webpki` errors, so match on their `Debug` output.
            Cause::Other(other) if format!("{other:?}").contains("CaUsedAsEndEntity") => {
                Self::new("the certificate is a CA certificate (expected basicConstraints=CA:FALSE)", REISSUE)
            }
            // The agent recognizes this cause by the words "X.509 v1".
            Cause::Other(other) if format!("{other:?}").contains("UnsupportedCertVersion") => Self::new(
                "the certificate or one in its chain is X.509 v1, which is not supported",
                "reissue the certificate with its host in subjectAltName, as DNS:NAME or IP:ADDRESS",
            ),
            _ => Self::new("the certificate or its chain is invalid", REISSUE),
        }
    }
}

const CHECK_LOG: &str = "check the server's log";

impl fmt::Display for Explanation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.fix {
            Some(fix) => write!(f, "{}. Fix: {fix}", self.cause),
            None => f.write_str(&self.cause),
        }
    }
}

impl Error for Explanation {}

/// Returns `true` if the certificate's issuer has the name of a trusted CA, but a different key. This happens when a CA
/// is recreated under the same name.
#[must_use]
pub fn is_other_authority(error: &CertificateError) -> bool {
    /// The DER encoding of 1.2.840.10045, the OID prefix shared by ECDSA signatures and keys.
    const ELLIPTIC_CURVES: &[u8] = b"\x2a\x86\x48\xce\x3d";
    let is_elliptic = |algorithm: &[u8]| algorithm.windows(ELLIPTIC_CURVES.len()).any(|part| part == ELLIPTIC_CURVES);

    match error {
        CertificateError::BadSignature => true,
        CertificateError::UnsupportedSignatureAlgorithmForPublicKeyContext {
            signature_algorithm_id,
            public_key_algorithm_id,
        } => is_elliptic(signature_algorithm_id) != is_elliptic(public_key_algorithm_id),
        _ => false,
    }
}

/// Lists the names in a certificate. `rustls` writes each with its kind, such as `DnsName("node.example.com")`.
///
/// An IP address that is listed as a DNS name gets the prefix `DNS:`, because it doesn't match that address.
#[must_use]
pub fn certificate_names(presented: &[String]) -> String {
    let name = |text: &String| {
        let name = text.trim_end_matches(['"', ')']).rsplit(['"', '(']).next()?;
        let is_misplaced_address = text.starts_with("DnsName") && name.parse::<IpAddr>().is_ok();
        Some(if is_misplaced_address { format!("DNS:{name}") } else { name.to_owned() })
    };
    let names: Vec<_> = presented.iter().filter_map(name).collect();
    if names.is_empty() { "no host name".to_owned() } else { names.join(", ") }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn v1_certificate_is_told_to_get_a_subject_alt_name() {
        // The outline of a certificate that starts with its serial number, because v1 has no version field.
        let certificate = b"\x30\x0a\x30\x03\x02\x01\x01\x30\x00\x03\x01\x00".as_slice().into();
        let error = rustls::server::ParsedCertificate::try_from(&certificate).err().unwrap();

        assert_eq!(
            Explanation::of_tls(&error).to_string(),
            "the certificate or one in its chain is X.509 v1, which is not supported. Fix: reissue the certificate \
             with its host in subjectAltName, as DNS:NAME or IP:ADDRESS"
        );
    }

    #[test]
    fn address_that_is_listed_as_a_dns_name_is_marked() {
        let presented = [r#"DnsName("db")"#, r#"DnsName("10.0.0.1")"#, "IpAddress(10.0.0.2)"].map(str::to_owned);
        assert_eq!(certificate_names(&presented), "db, DNS:10.0.0.1, 10.0.0.2");
    }

    #[test]
    fn key_type_mismatch_is_reported_as_an_unknown_ca() {
        let ecdsa = b"\x06\x08\x2a\x86\x48\xce\x3d\x04\x03\x02";
        let elliptic_key = b"\x06\x07\x2a\x86\x48\xce\x3d\x02\x01";
        let rsa_key = b"\x06\x09\x2a\x86\x48\x86\xf7\x0d\x01\x01\x01";
        let explained = |key: &[u8]| {
            Explanation::of_certificate(&CertificateError::UnsupportedSignatureAlgorithmForPublicKeyContext {
                signature_algorithm_id: ecdsa.to_vec(),
                public_key_algorithm_id: key.to_vec(),
            })
        };

        assert!(explained(rsa_key).cause.starts_with(UNKNOWN_AUTHORITY));
        assert!(explained(elliptic_key).cause.starts_with("the certificate's signature algorithm or its CA's key"));
    }
}
