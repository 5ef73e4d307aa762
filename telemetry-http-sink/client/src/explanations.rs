//! Why a TLS handshake failed, in words for an operator.

use rustls::{AlertDescription, CertificateError, PeerIncompatible};

/// The beginning of each explanation for a certificate from an unknown authority.
pub const UNKNOWN_AUTHORITY: &str = "the certificate is not signed by a trusted authority";

/// The explanation if a server rejects a connection without a client certificate.
pub const CLIENT_CERTIFICATE: &str =
    "the server asks for a client certificate, which telemetry does not have: let the server make it optional";

/// Says why a TLS handshake failed, then a colon and how to fix it. [`Tls::explain`](crate::Tls::explain) knows more about its own handshakes.
#[must_use]
pub fn explain(error: &rustls::Error) -> String {
    let reason = match error {
        rustls::Error::InvalidCertificate(error) => return explain_certificate(error),
        rustls::Error::InvalidMessage(_) => "this port does not speak TLS: correct the port, or turn on TLS there",
        rustls::Error::AlertReceived(AlertDescription::CertificateRequired) => CLIENT_CERTIFICATE,
        rustls::Error::AlertReceived(AlertDescription::UnrecognisedName) => {
            "the server does not know this host name: correct it"
        }
        rustls::Error::AlertReceived(AlertDescription::ProtocolVersion)
        | rustls::Error::PeerIncompatible(
            PeerIncompatible::ServerDoesNotSupportTls12Or13 | PeerIncompatible::ServerTlsVersionIsDisabledByOurConfig,
        ) => "the server speaks only old versions of TLS: enable TLS 1.2 or 1.3 there",
        // Servers send this alert without a common cipher, and if clients don't support the key of the certificate.
        rustls::Error::AlertReceived(AlertDescription::HandshakeFailure) | rustls::Error::PeerIncompatible(_) => {
            "the server has no cipher or key that telemetry supports: enable ECDHE ciphers there, with an RSA, P-256 or P-384 key"
        }
        rustls::Error::AlertReceived(_) => "the server rejected the TLS handshake: look at its log",
        _ => "the TLS handshake failed: look at the server's log",
    };
    reason.to_owned()
}

fn explain_certificate(error: &CertificateError) -> String {
    use CertificateError as Cause;

    let reason = match error {
        Cause::Expired | Cause::ExpiredContext { .. } => "the certificate has expired: renew it",
        Cause::NotValidYet | Cause::NotValidYetContext { .. } => {
            "the certificate is not valid yet: compare the clocks of the two machines"
        }
        Cause::NotValidForNameContext { expected, presented } => {
            return format!(
                "the certificate is for {}, and not for {}: correct the address, or create a certificate for it",
                certificate_names(presented),
                expected.to_str()
            );
        }
        Cause::NotValidForName => {
            "the certificate is for another name: correct the address, or create a certificate for it"
        }
        error if is_other_authority(error) => {
            return format!(
                "{UNKNOWN_AUTHORITY}, but by another one with the same name: add its certificate to the endpoint's CA file"
            );
        }
        Cause::UnknownIssuer => {
            return format!(
                "{UNKNOWN_AUTHORITY}: if the authority is your own, add its certificate to the endpoint's CA file, or let the \
                 server send its whole chain"
            );
        }
        Cause::InvalidPurpose | Cause::InvalidPurposeContext { .. } => {
            "the certificate is not for servers: create one with extendedKeyUsage=serverAuth"
        }
        Cause::Revoked => "the certificate was revoked: renew it",
        Cause::UnsupportedSignatureAlgorithmContext { .. }
        | Cause::UnsupportedSignatureAlgorithmForPublicKeyContext { .. } => {
            "telemetry does not support the signature of the certificate: sign it with SHA-256 by an RSA, P-256 or P-384 key"
        }
        // An error of `rustls-webpki`, which `rustls` does not export.
        Cause::Other(other) if format!("{other:?}").contains("CaUsedAsEndEntity") => {
            "the certificate is that of an authority: create one for the server, with basicConstraints=CA:FALSE"
        }
        _ => "the certificate or its chain is invalid: create a new one",
    };
    reason.to_owned()
}

/// Whether the certificate names a trusted authority, but was signed with another key. This happens after an authority was created
/// again under the same name.
#[must_use]
pub fn is_other_authority(error: &CertificateError) -> bool {
    /// 1.2.840.10045 in DER: the object identifiers of ECDSA and of its keys begin with it.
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
#[must_use]
pub fn certificate_names(presented: &[String]) -> String {
    let name = |text: &String| text.trim_end_matches(['"', ')']).rsplit(['"', '(']).next().map(str::to_owned);
    let names: Vec<_> = presented.iter().filter_map(name).collect();
    if names.is_empty() { "no name".to_owned() } else { names.join(", ") }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_of_another_kind_is_that_of_another_authority() {
        let ecdsa = b"\x06\x08\x2a\x86\x48\xce\x3d\x04\x03\x02";
        let elliptic_key = b"\x06\x07\x2a\x86\x48\xce\x3d\x02\x01";
        let rsa_key = b"\x06\x09\x2a\x86\x48\x86\xf7\x0d\x01\x01\x01";
        let explained = |key: &[u8]| {
            explain_certificate(&CertificateError::UnsupportedSignatureAlgorithmForPublicKeyContext {
                signature_algorithm_id: ecdsa.to_vec(),
                public_key_algorithm_id: key.to_vec(),
            })
        };

        assert!(explained(rsa_key).starts_with(UNKNOWN_AUTHORITY));
        assert!(explained(elliptic_key).starts_with("telemetry does not support the signature"));
    }
}
