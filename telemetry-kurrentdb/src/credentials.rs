//! The credentials and the CA file for connecting to a node.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::{fmt, io};

use base64::prelude::{BASE64_STANDARD, Engine};
use hyper::header::HeaderValue;
use rustls::RootCertStore;
use telemetry_http_client::{RootsError, file, roots_of_file};

/// A user name and password. The `Debug` output hides both.
#[derive(Clone, PartialEq, Eq)]
pub struct Credentials {
    user: String,
    password: Password,
}

#[derive(Clone, PartialEq, Eq)]
enum Password {
    Known(String),
    /// A file that is reread for each report, so that the password can be rotated.
    File(PathBuf),
}

const MAX_PASSWORD_BYTES: u64 = 4 * 1024;

impl Credentials {
    /// Creates credentials from a user name and a password.
    #[must_use]
    pub fn new(user: impl Into<String>, password: impl Into<String>) -> Self {
        Self { user: user.into(), password: Password::Known(password.into()) }
    }

    /// Creates credentials from a user name and a password file, which is reread for each report. A byte order mark and
    /// trailing line endings are ignored.
    ///
    /// # Errors
    ///
    /// Returns an error if the file can't be read or doesn't contain a usable password.
    pub fn of_file(user: impl Into<String>, path: &Path) -> Result<Self, PasswordError> {
        read(path)?;
        Ok(Self { user: user.into(), password: Password::File(path.to_owned()) })
    }

    /// Returns the value of the `Authorization` header (RFC 7617).
    pub(crate) fn header(&self) -> Result<HeaderValue, PasswordError> {
        let password = match &self.password {
            Password::Known(password) => password.clone(),
            Password::File(path) => read(path)?,
        };

        let encoded = BASE64_STANDARD.encode(format!("{}:{password}", self.user));
        let mut header = HeaderValue::try_from(format!("Basic {encoded}")).map_err(|_| PasswordError::TooLong)?;
        header.set_sensitive(true);
        Ok(header)
    }
}

fn read(path: &Path) -> Result<String, PasswordError> {
    let unreadable = |cause| PasswordError::Unreadable { path: path.to_owned(), cause };
    let password = file::read_value(path, MAX_PASSWORD_BYTES).map_err(unreadable)?;
    if password.is_empty() { Err(PasswordError::Empty { path: path.to_owned() }) } else { Ok(password) }
}

impl fmt::Debug for Credentials {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Credentials")
    }
}

/// An error from reading a password file.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum PasswordError {
    /// The file can't be read.
    #[error("can't read the password file {}: {cause}", path.display())]
    Unreadable {
        /// The file's path.
        path: PathBuf,
        /// The underlying error.
        cause: io::Error,
    },
    /// The user name and password are too long for an HTTP header.
    #[error("the user name and password are too long for an HTTP header")]
    TooLong,
    /// The file is empty.
    #[error("the password file {} is empty", path.display())]
    Empty {
        /// The file's path.
        path: PathBuf,
    },
}

/// A PEM file of CA certificates to trust for the node, instead of the system's root certificates.
#[derive(Clone, Debug)]
pub struct Authority(PathBuf);

impl Authority {
    /// Uses the CA certificates in a PEM file, which is reread for each report.
    ///
    /// # Errors
    ///
    /// Returns an error if the file can't be read or doesn't contain usable certificates.
    pub fn of_file(path: &Path) -> Result<Self, AuthorityError> {
        let ca = Self(path.to_owned());
        ca.roots()?;
        Ok(ca)
    }

    pub(crate) fn file(&self) -> &Path {
        &self.0
    }

    pub(crate) fn roots(&self) -> Result<Arc<RootCertStore>, AuthorityError> {
        roots_of_file(&self.0).map_err(|error| match error {
            RootsError::Unreadable(cause) => AuthorityError::Unreadable { path: self.0.clone(), cause },
            error => AuthorityError::Unusable { path: self.0.clone(), problem: error.problem(&self.0) },
        })
    }
}

/// An error from reading a CA file.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum AuthorityError {
    /// The file can't be read.
    #[error("can't read the CA file {}: {cause}", path.display())]
    Unreadable {
        /// The file's path.
        path: PathBuf,
        /// The underlying error.
        cause: io::Error,
    },
    /// The file isn't a valid list of PEM certificates.
    #[error("the CA file {} {problem}", path.display())]
    Unusable {
        /// The file's path.
        path: PathBuf,
        /// A description of the problem.
        problem: String,
    },
    /// The file contains no certificates. This crate returns [`Unusable`](Self::Unusable) instead.
    #[error("the CA file {} contains no PEM certificates", path.display())]
    Invalid {
        /// The file's path.
        path: PathBuf,
    },
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[track_caller]
    fn check(content: &[u8], expected: Result<&str, &str>) {
        let file = tempfile::NamedTempFile::new().unwrap();
        fs::write(file.path(), content).unwrap();

        let header = |credentials: Credentials| credentials.header().unwrap();
        let shown = |error: PasswordError| error.to_string().replace(file.path().to_str().unwrap(), "FILE");

        let found = Credentials::of_file("ops", file.path()).map(header).map_err(shown);
        let expected = expected.map(|password| header(Credentials::new("ops", password))).map_err(str::to_owned);
        assert_eq!(found, expected, "{}", content.escape_ascii());
    }

    #[test]
    fn password_file_must_contain_one_short_non_empty_line() {
        check(b"\xef\xbb\xbf change it \r\n", Ok(" change it "));
        check(b"\r\n", Err("the password file FILE is empty"));
        check(&[b'x'; 4097], Err("can't read the password file FILE: the file is larger than 4 KiB"));

        let lines = "can't read the password file FILE: expected a single line";
        check(b"pass\nword\n", Err(lines));
    }
}
