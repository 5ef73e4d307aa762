//! Errors from validating the node options or reading the node's log.

use std::io;
use std::path::PathBuf;

use telemetry_http_client::text::TextError;
use telemetry_kurrentdb::{AuthorityError, PasswordError};

use crate::cli::variables::PASSWORD_VARIABLE;
use crate::denial::Purpose;

/// Why a node can't be read or compared.
#[derive(Debug, thiserror::Error)]
pub(crate) enum NodeError {
    #[error("no node is configured. Fix: set --node URL, or use --no-node to report on this machine only")]
    NotConfigured,
    #[error("--node and --no-node can't be used together. Fix: remove one of them")]
    ConflictingOptions,
    #[error(transparent)]
    Password(#[from] PasswordError),
    #[error("can't read the password file {}: permission denied. Fix: {}", .0.display(), Purpose::PasswordFile.fix())]
    PasswordDenied(PathBuf),
    #[error("invalid value for {PASSWORD_VARIABLE}: {0}")]
    PasswordVariable(TextError),
    #[error("--user requires a password. Fix: set --password-file or {PASSWORD_VARIABLE}")]
    PasswordMissing,
    #[error("a password is set in both the file {} and {PASSWORD_VARIABLE}. Fix: remove one of them", .0.display())]
    TwoPasswords(PathBuf),
    #[error("a password is set without a user. Fix: set --user or remove the password")]
    UserMissing,
    #[error(
        "invalid value for --user: HTTP Basic authentication doesn't allow a colon in the user name. Fix: choose a different user"
    )]
    Colon,
    #[error(
        "the password would be sent to another machine unencrypted. Fix: use an https:// URL for --node, or remove the \
         credentials. If the node has no TLS, run the agent on its machine, and use its loopback address or its Unix socket"
    )]
    Unencrypted,
    #[error(transparent)]
    Authority(#[from] AuthorityError),
    #[error("can't read the node log {}: {cause}", path.display())]
    Log { path: PathBuf, cause: io::Error },
    #[error(
        "no telemetry report found in {}: a node logs one an hour after startup, then every 24 hours. Fix: use a log that \
         covers such a time (for the journal, the output of `journalctl --output=cat`)", path.display()
    )]
    NoMessage { path: PathBuf },
}
