//! Errors in the options for the node, and in its log.

use std::io;
use std::path::PathBuf;

use telemetry_http_client::text::TextError;
use telemetry_kurrentdb::{AuthorityError, PasswordError};

use crate::cli::variables::PASSWORD_VARIABLE;

/// Why a node can't be read or compared.
#[derive(Debug, thiserror::Error)]
pub(crate) enum NodeError {
    #[error("no node is set: add --node URL, or --no-node to report on this machine only")]
    NotGiven,
    #[error("--node and --no-node are both set: remove one of them")]
    Contradicted,
    #[error(transparent)]
    Password(#[from] PasswordError),
    #[error("this user can't read the password file {}: change its owner, or for the service use the drop-in password.conf", .0.display())]
    PasswordDenied(PathBuf),
    #[error("the variable {PASSWORD_VARIABLE} is unusable: {0}")]
    PasswordVariable(TextError),
    #[error("--user needs a password: set --password-file, or the variable {PASSWORD_VARIABLE}")]
    PasswordMissing,
    #[error("the file {} and the variable {PASSWORD_VARIABLE} both have a password: remove one of them", .0.display())]
    TwoPasswords(PathBuf),
    #[error("there is a password but no user: set --user, or remove the password")]
    UserMissing,
    #[error("--user has a colon, which HTTP does not allow in a user name: set another user")]
    Colon,
    #[error("the password would be sent unencrypted to another machine: use https:// in --node, or remove the user")]
    Unencrypted,
    #[error(transparent)]
    Authority(#[from] AuthorityError),
    #[error("the node's log {} can't be read: {cause}", path.display())]
    Log { path: PathBuf, cause: io::Error },
    #[error(
        "the node's log {} has no telemetry message: the node logs one an hour after its start and then every 24 hours; use the \
         log of such a day, and of a journal the output of `journalctl --output=cat`", path.display()
    )]
    NoMessage { path: PathBuf },
}
