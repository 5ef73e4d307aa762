//! Resolves the credentials for the node.

use std::path::Path;
use std::{env, io};

use telemetry_http_client::text;
use telemetry_kurrentdb::{Credentials, NodeAddress, PasswordError};

use super::NodeError;
use crate::cli::variables::PASSWORD_VARIABLE;
use crate::options::node::NodeOptions;

/// Returns the credentials from the options, falling back to those in the node's URL.
pub(super) fn from_options(address: &NodeAddress, options: &NodeOptions) -> Result<Option<Credentials>, NodeError> {
    let file = options.password_file.as_deref();
    let variable = password_in_variable()?;

    let credentials = match &options.user {
        Some(user) => Some(for_user(user, file, variable)?),
        None if file.is_some() || variable.is_some() => return Err(NodeError::UserMissing),
        None => address.credentials().cloned(),
    };
    check_encryption(address, credentials)
}

fn check_encryption(address: &NodeAddress, credentials: Option<Credentials>) -> Result<Option<Credentials>, NodeError> {
    if credentials.is_some() && address.shows_what_is_sent() {
        return Err(NodeError::Unencrypted);
    }
    Ok(credentials)
}

/// Reads the password from the environment, treating an empty value as unset.
fn password_in_variable() -> Result<Option<String>, NodeError> {
    let value = env::var_os(PASSWORD_VARIABLE).unwrap_or_default();

    // Kubernetes secrets often end with a line feed, which is not part of the password.
    let password = text::value(value.as_encoded_bytes()).map_err(NodeError::PasswordVariable)?;
    Ok(if password.is_empty() { None } else { Some(password.to_owned()) })
}

/// Creates credentials with the password from either the file or the environment variable, but not both.
fn for_user(user: &str, file: Option<&Path>, variable: Option<String>) -> Result<Credentials, NodeError> {
    // HTTP separates user and password with a colon.
    if user.contains(':') {
        return Err(NodeError::Colon);
    }

    match (file, variable) {
        (Some(file), None) => Credentials::of_file(user, file).map_err(explain),
        (None, Some(password)) => Ok(Credentials::new(user, password)),
        (Some(file), Some(_)) => Err(NodeError::TwoPasswords(file.to_owned())),
        (None, None) => Err(NodeError::PasswordMissing),
    }
}

/// Converts a password error, adding agent-specific advice if permission was denied.
fn explain(error: PasswordError) -> NodeError {
    match error {
        PasswordError::Unreadable { path, cause } if cause.kind() == io::ErrorKind::PermissionDenied => {
            NodeError::PasswordDenied(path)
        }
        error => error.into(),
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;

    #[test]
    fn a_password_is_not_sent_unencrypted_to_another_machine() {
        let check = |url| check_encryption(&NodeAddress::parse(url).unwrap(), Some(Credentials::new("ops", "s3cret")));

        assert_matches!(check("http://192.0.2.7:2113"), Err(NodeError::Unencrypted));
        assert!(NodeError::Unencrypted.to_string().contains("If the node has no TLS"));
        assert!(check("https://192.0.2.7:2113").is_ok());
        assert!(check("http://127.0.0.1:2113").is_ok());
    }
}
