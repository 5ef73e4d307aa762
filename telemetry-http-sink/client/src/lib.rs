//! HTTP connections for usage telemetry: DNS, certificates, TLS and HTTP/1.1.
//!
//! Connections go directly to the given server. This crate never follows redirects, reads proxy settings from the
//! environment, or retries.
//!
//! Linking this crate never affects the rest of the program's TLS: see [`Tls`].

pub mod cause;
mod certificates;
mod connection;
mod cryptography;
mod explanations;
pub mod file;
mod race;
mod short_keys;
mod system_certificates;
pub mod tcp;
pub mod text;
mod tls;

pub use certificates::{CertificateFormat, RootsError, roots_of_file};
pub use connection::{Connection, MOST_HEADERS, Request, Stream};
pub use cryptography::install_provider;
pub use explanations::{Explanation, certificate_names, is_other_authority};
pub use system_certificates::roots_of_system;
pub use tcp::LOOPBACK;
pub use tls::{Tls, TlsError, check_tls, speaks_tls};
