//! Errors that make the whole node unreadable.

use crate::connect_error::ConnectError;
use crate::endpoint::EndpointError;

/// An error that makes the whole node unreadable: the first request, for `/info`, failed.
///
/// It displays as a single line that states the cause. Your program should add the fix, which depends on its options.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ReadError {
    /// The connection failed.
    #[error(transparent)]
    Connect(ConnectError),
    /// The request timed out.
    #[error("no response within 4 s")]
    Late,
    /// This process has run out of file descriptors or threads.
    #[error("this process has run out of file descriptors or threads")]
    NoDescriptor,
    /// The node rejected the credentials.
    #[error("the node rejected the credentials")]
    WrongCredentials,
    /// The node has just started and is still loading its users.
    #[error("the node is still starting and loading its users")]
    Starting,
    /// The server returned an HTTP error status.
    #[error("/info returned HTTP {0}{hint}", hint = hint(*.0))]
    Status(u16),
    /// The response didn't come from a KurrentDB node.
    #[error("/info returned an unexpected response, so this doesn't appear to be a node")]
    Invalid,
}

/// Returns a hint for an `/info` status. Most 3xx and 4xx statuses suggest that the server isn't a node.
fn hint(status: u16) -> &'static str {
    match status {
        401 => "; a proxy in front of the node requires credentials",
        403 | 408 | 429 => "",
        300..=499 => ", so this doesn't appear to be a node",
        _ => "",
    }
}

impl From<&EndpointError> for ReadError {
    fn from(error: &EndpointError) -> Self {
        match error {
            EndpointError::Connect(error) => Self::Connect(error.clone()),
            EndpointError::TimedOut => Self::Late,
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
