//! Why a node can't be read at all.

use crate::connect_error::ConnectError;
use crate::endpoint::EndpointError;

/// Why a node can't be read at all: the error of its first endpoint, `/info`. Its text is one line.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ReadError {
    /// The connection failed.
    #[error(transparent)]
    Connect(ConnectError),
    /// The response took too long.
    #[error("it gave no answer within 4 s")]
    Late,
    /// This process has no free file descriptors or threads.
    #[error("this process has no free file descriptors or threads")]
    NoDescriptor,
    /// The user or the password is wrong.
    #[error("it refused the user name or the password")]
    WrongCredentials,
    /// The node has just started, and loads its users.
    #[error("it is starting, and loads its users")]
    Starting,
    /// The response has an error status.
    #[error("it answered /info with status {0}{hint}", hint = hint(*.0))]
    Status(u16),
    /// The response is not from a node.
    #[error("its answer to /info is not that of a node: {CHECK_ADDRESS}")]
    Invalid,
}

const CHECK_ADDRESS: &str = "check the address";

/// Says what a status of `/info` means. A node can be busy or fail, but most other statuses come from another server.
fn hint(status: u16) -> String {
    match status {
        401 => ", as a proxy in front of the node does: it wants a user and a password".to_owned(),
        403 | 408 | 429 => String::new(),
        300..=499 => format!(", which no node returns: {CHECK_ADDRESS}"),
        _ => String::new(),
    }
}

impl From<&EndpointError> for ReadError {
    fn from(error: &EndpointError) -> Self {
        match error {
            EndpointError::Connect(error) => Self::Connect(error.clone()),
            EndpointError::Late => Self::Late,
            EndpointError::WrongCredentials => Self::WrongCredentials,
            EndpointError::LoginNeeded => Self::Status(401),
            EndpointError::Starting => Self::Starting,
            EndpointError::Status(status) => Self::Status(*status),
            EndpointError::TooLarge | EndpointError::Unexpected => Self::Invalid,
            #[cfg(feature = "database")]
            EndpointError::Grpc(_) | EndpointError::NoEpoch => Self::Invalid,
        }
    }
}
