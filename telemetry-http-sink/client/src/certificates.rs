//! Loads CA certificates from a PEM file.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use rustls::RootCertStore;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;

use crate::explanations::Explanation;
use crate::file;
use crate::text::{self, TextError};

/// The file size limit in bytes. A typical system CA bundle is about 200 KiB.
const MAX_FILE_SIZE: u64 = 1024 * 1024;

/// The reason why there are no root certificates. Convert it to an [`Explanation`] for the fix.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum RootsError {
    /// The system has no certificate file.
    #[error("this system has no root certificates")]
    NotInstalled,
    /// An environment variable doesn't point to any usable certificates.
    #[error("{variable} points to {}, which {}", path.display(), cause.problem(path))]
    InVariable {
        /// `SSL_CERT_FILE` or `SSL_CERT_DIR`.
        variable: &'static str,
        /// The value of the variable.
        path: PathBuf,
        /// The problem with the file or directory.
        cause: Box<Self>,
    },
    /// The system has a certificate file or directory, but it is unusable.
    #[error("the system's certificate store {} {}", path.display(), cause.problem(path))]
    InSystem {
        /// The file or directory.
        path: PathBuf,
        /// The problem with it.
        cause: Box<Self>,
    },
    /// An environment variable is empty, which hides the system's roots on macOS and Windows.
    #[error("{0} is set to an empty value")]
    EmptyVariable(&'static str),
    /// The file can't be read.
    #[error("{0}")]
    Unreadable(io::Error),
    /// The file has no certificates.
    #[error("expected PEM certificates")]
    Invalid,
    /// A certificate in the file is damaged.
    #[error("certificate {number} is damaged")]
    Damaged {
        /// Its position in the file, starting at 1.
        number: usize,
    },
    /// The file has certificates in another format.
    #[error("{}, not PEM", .0.conversion().format)]
    OtherFormat(CertificateFormat),
    /// The file contains other PEM data, such as a private key.
    #[error("expected a certificate, found {0}")]
    OtherContent(&'static str),
}

impl From<RootsError> for Explanation {
    fn from(error: RootsError) -> Self {
        match error {
            RootsError::NotInstalled => Self::new(error, "install the ca-certificates package or set SSL_CERT_FILE"),
            RootsError::InVariable { .. } | RootsError::EmptyVariable(_) => {
                Self::new(error, "correct or unset the variable")
            }
            RootsError::InSystem { .. } => {
                Self::new(error, "check its permissions, or reinstall the ca-certificates package")
            }
            _ => Self::without_fix(error),
        }
    }
}

impl RootsError {
    /// Describes the problem with this file. The text continues a sentence whose subject is the file.
    #[must_use]
    pub fn problem(&self, path: &Path) -> String {
        match self {
            Self::Unreadable(cause) => format!("can't be read: {cause}"),
            Self::Damaged { number } => format!("contains a damaged certificate (number {number})"),
            Self::OtherFormat(format) => {
                let Conversion { format, command } = format.conversion();
                format!(
                    "is {format}, not PEM (convert it with `{}`)",
                    command.replace("FILE", &path.display().to_string())
                )
            }
            Self::OtherContent(content) => format!("contains {content} but no CA certificate"),
            Self::Invalid => "contains no PEM certificates".to_owned(),
            other => other.to_string(),
        }
    }
}

/// Reads the certificates in a PEM file. All of them must be valid.
///
/// # Errors
///
/// If the file is unreadable, has no certificates, or has a damaged one. [`RootsError::problem`] describes the problem.
pub fn roots_of_file(path: &Path) -> Result<Arc<RootCertStore>, RootsError> {
    let bytes = read_bytes(path)?;

    // Reject a file that mixes formats, so that none of its certificates are silently ignored.
    if let Some(format) = CertificateFormat::find_in_pem(&bytes) {
        return Err(RootsError::OtherFormat(format));
    }

    let mut roots = RootCertStore::empty();
    for (number, certificate) in (1..).zip(certificates(&bytes)) {
        let certificate = certificate.ok_or(RootsError::Damaged { number })?;
        roots.add(certificate).map_err(|_| RootsError::Damaged { number })?;
    }

    if roots.is_empty() { Err(no_certificates_error(&bytes)) } else { Ok(Arc::new(roots)) }
}

pub(crate) fn read_bytes(path: &Path) -> Result<Vec<u8>, RootsError> {
    file::read_bytes(path, MAX_FILE_SIZE).map_err(RootsError::Unreadable)
}

/// Returns an error that describes what the file contains instead of PEM certificates.
pub(crate) fn no_certificates_error(file: &[u8]) -> RootsError {
    if let Some(format) = CertificateFormat::find(file) {
        RootsError::OtherFormat(format)
    } else if let Some(content) = other_content(file) {
        RootsError::OtherContent(content)
    } else if text::lines(file) == Err(TextError::Utf16) {
        RootsError::Unreadable(io::Error::other(TextError::Utf16))
    } else {
        RootsError::Invalid
    }
}

/// A certificate format other than PEM.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum CertificateFormat {
    /// One certificate in binary form.
    Der,
    /// PKCS#7 in binary form.
    Pkcs7,
    /// PKCS#7 in text form.
    Pkcs7Text,
    /// PKCS#12, as browsers and Windows export it.
    Pkcs12,
    /// OpenSSL's certificates with trust settings.
    Trusted,
    /// A legacy Java keystore.
    Java,
    /// A PEM file in base64, as in a Kubernetes secret.
    EncodedPem,
    /// The base64 text of a certificate without its `BEGIN` and `END` lines.
    EncodedDer,
}

const BEGIN: &str = "-----BEGIN ";

/// PEM blocks that aren't certificates: the suffix of the `BEGIN` line, and a description for error messages.
const OTHER_CONTENTS: [(&str, &str); 4] = [
    ("PRIVATE KEY-----", "a private key"),
    ("PUBLIC KEY-----", "a public key"),
    ("CERTIFICATE REQUEST-----", "a certificate request"),
    ("X509 CRL-----", "a revocation list"),
];

/// Parses the file's certificates in order, with `None` for each damaged one.
///
/// Tolerates non-UTF-8 text around them, and two on one line (from `cat` of files without a trailing newline).
pub(crate) fn certificates(file: &[u8]) -> Vec<Option<CertificateDer<'static>>> {
    let text = String::from_utf8_lossy(file);
    let is_certificate = |block: &&str| block.trim_prefix("X509 ").starts_with("CERTIFICATE-----");
    let blocks = text.split(BEGIN).skip(1).filter(is_certificate);

    blocks.map(|block| parse_certificate(&format!("{BEGIN}{block}"))).collect()
}

fn parse_certificate(block: &str) -> Option<CertificateDer<'static>> {
    let as_written = CertificateDer::from_pem_slice(block.as_bytes());
    as_written.or_else(|_| CertificateDer::from_pem_slice(repair_line_breaks(block).as_bytes())).ok()
}

/// Restores the line breaks in a PEM block. Some tools write them as a literal `\n`, or drop them.
fn repair_line_breaks(block: &str) -> String {
    let block =
        block.replace("\\n", "\n").replace("X509 CERTIFICATE", "CERTIFICATE").replace("-----END ", "\n-----END ");
    block.replacen("CERTIFICATE-----", "CERTIFICATE-----\n", 1)
}

/// Describes the first recognized PEM block that isn't a certificate, such as "a private key".
fn other_content(file: &[u8]) -> Option<&'static str> {
    let text = String::from_utf8_lossy(file);

    for block in text.split(BEGIN).skip(1) {
        let first_line = block.lines().next().unwrap_or_default();
        if let Some((_, name)) = OTHER_CONTENTS.iter().find(|(ending, _)| first_line.contains(ending)) {
            return Some(name);
        }
    }
    None
}

impl CertificateFormat {
    /// Detects PEM blocks that hold certificates in an unsupported format, such as PKCS#7.
    fn find_in_pem(file: &[u8]) -> Option<Self> {
        let has = |label: &str| String::from_utf8_lossy(file).contains(&format!("{BEGIN}{label}-----"));

        if has("PKCS7") || has("CMS") {
            Some(Self::Pkcs7Text)
        } else if has("TRUSTED CERTIFICATE") {
            Some(Self::Trusted)
        } else {
            None
        }
    }

    /// Detects the format of a file that has no PEM certificates.
    fn find(file: &[u8]) -> Option<Self> {
        match file {
            [0xfe, 0xed, 0xfe, 0xed, ..] => Some(Self::Java),
            // The other binary formats are DER sequences (0x30) that differ in their first element. If the length byte
            // is above 0x80, its low bits give the number of length bytes that follow.
            [0x30, length, rest @ ..] => {
                let length_bytes = if *length > 0x80 { usize::from(length & 0x7f) } else { 0 };
                match rest.get(length_bytes..)? {
                    [0x30, ..] => Some(Self::Der),
                    [0x06, ..] => Some(Self::Pkcs7),
                    [0x02, 0x01, 0x03, ..] => Some(Self::Pkcs12),
                    _ => None,
                }
            }
            // In base64, `-----BEGIN` starts with `LS0tLS`, and a DER certificate starts with `MII`.
            [b'L', b'S', b'0', b't', b'L', b'S', ..] => Some(Self::EncodedPem),
            [b'M', b'I', b'I', ..] => Some(Self::EncodedDer),
            _ => Self::find_in_pem(file),
        }
    }

    /// Returns the format's name and the command that converts it to PEM.
    fn conversion(self) -> Conversion {
        let (format, command) = match self {
            Self::Der => ("a DER certificate", "openssl x509 -inform der -in FILE -out ca.pem"),
            Self::Pkcs7 => ("PKCS#7", "openssl pkcs7 -inform der -in FILE -print_certs -out ca.pem"),
            Self::Pkcs7Text => ("PKCS#7", "openssl pkcs7 -in FILE -print_certs -out ca.pem"),
            Self::Pkcs12 => ("PKCS#12", "openssl pkcs12 -in FILE -nokeys -out ca.pem"),
            Self::Trusted => ("an OpenSSL trusted certificate", "openssl storeutl -certs -out ca.pem FILE"),
            Self::Java => ("a Java keystore", "keytool -list -rfc -keystore FILE > ca.pem"),
            Self::EncodedPem => ("base64", "base64 --decode FILE > ca.pem"),
            Self::EncodedDer => ("base64", "base64 --decode FILE | openssl x509 -inform der -out ca.pem"),
        };
        Conversion { format, command }
    }
}

struct Conversion {
    format: &'static str,
    /// A shell command, with `FILE` as a placeholder for the path.
    command: &'static str,
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    /// Loads `content` as a CA file, and returns the number of certificates or the error message.
    fn load(content: &[u8]) -> Result<usize, String> {
        let file = tempfile::NamedTempFile::new().unwrap();
        fs::write(file.path(), content).unwrap();
        let problem = |error: RootsError| error.problem(file.path()).replace(file.path().to_str().unwrap(), "FILE");
        roots_of_file(file.path()).map(|roots| roots.len()).map_err(problem)
    }

    fn two_ca_certificates() -> [String; 2] {
        [(); 2].map(|()| fs::read_to_string(telemetry_testkit::Authority::new().unwrap().file()).unwrap())
    }

    #[test]
    fn pem_bundles_load_despite_irregular_formatting() {
        let [one, other] = two_ca_certificates();
        let all = format!("{one}{other}");
        let files = [
            format!("{}{other}", one.trim_end()),
            format!("\u{feff}  {all}"),
            all.replace('\n', "\r\n"),
            all.replace('\n', "\n    "),
            all.replace('\n', "\\n"),
            all.replace('\n', ""),
            format!("-----BEGIN PRIVATE KEY-----\nAAAA\n-----END PRIVATE KEY-----\n{all}"),
        ];

        for file in files {
            assert_eq!(load(file.as_bytes()), Ok(2), "{file:.80}");
        }
        assert_eq!(load(&[b"# Beh\xf6rde\n", all.as_bytes()].concat()), Ok(2));
    }

    #[test]
    fn damaged_certificate_error_includes_its_position() {
        let [one, other] = two_ca_certificates();
        let short = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n";
        for damaged in [&other[..other.len() / 2], short, "-----BEGIN CERTIFICATE-----\n"] {
            let problem = "contains a damaged certificate (number 2)";
            assert_eq!(load(format!("{one}{damaged}{one}").as_bytes()), Err(problem.to_owned()), "{damaged}");
        }
    }

    #[test]
    fn non_pem_files_report_their_format_and_a_conversion_command() {
        let [one, _] = two_ca_certificates();
        let der = CertificateDer::from_pem_slice(one.as_bytes()).unwrap();
        let lines: String = one.lines().filter(|line| !line.starts_with('-')).collect();
        let trusted = format!("{one}{}", one.replace(" CERTIFICATE", " TRUSTED CERTIFICATE"));
        let files: [(&[u8], &str, &str); 7] = [
            (&der, "a DER certificate", "openssl x509 -inform der -in FILE -out ca.pem"),
            (b"\x30\x82\x09\x58\x02\x01\x03\x30", "PKCS#12", "openssl pkcs12 -in FILE -nokeys -out ca.pem"),
            (b"\x30\x82\x09\x58\x06\x09", "PKCS#7", "openssl pkcs7 -inform der -in FILE -print_certs -out ca.pem"),
            (b"-----BEGIN PKCS7-----\nAAAA\n", "PKCS#7", "openssl pkcs7 -in FILE -print_certs -out ca.pem"),
            (trusted.as_bytes(), "an OpenSSL trusted certificate", "openssl storeutl -certs -out ca.pem FILE"),
            (lines.as_bytes(), "base64", "base64 --decode FILE | openssl x509 -inform der -out ca.pem"),
            (b"LS0tLS1CRUdJTiBDRVJUSUZJQ0FURS0tLS0t", "base64", "base64 --decode FILE > ca.pem"),
        ];

        for (file, format, command) in files {
            assert_eq!(load(file), Err(format!("is {format}, not PEM (convert it with `{command}`)")));
        }

        let utf16: Vec<u8> = one.encode_utf16().flat_map(u16::to_le_bytes).collect();
        assert_eq!(load(&utf16), Err("can't be read: expected UTF-8, found UTF-16".to_owned()));

        for (text, problem) in [
            ("-----BEGIN EC PRIVATE KEY-----\nAAAA\n", "contains a private key but no CA certificate"),
            ("-----BEGIN PGP MESSAGE-----\nAAAA\n", "contains no PEM certificates"),
            ("0 is no sequence", "contains no PEM certificates"),
            ("", "contains no PEM certificates"),
        ] {
            assert_eq!(load(text.as_bytes()), Err(problem.to_owned()), "{text}");
        }
    }
}
