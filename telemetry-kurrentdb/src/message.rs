//! Messages about a node for its operator.

use std::fmt;

use telemetry_core::{Line, Version};

/// A message for the operator, passed to [`Node::on_message`](crate::Node::on_message). It displays as one log line.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum NodeMessage {
    /// The user isn't authorized to read an endpoint.
    Refused {
        /// The endpoint's path.
        path: &'static str,
        /// The access rights that the endpoint requires.
        right: &'static str,
        /// The sections and fields that are omitted as a result.
        feeds: Vec<&'static str>,
    },
    /// The node returned an unrecognized value, which is omitted from the report.
    Unrecognized(Unrecognized),
    /// The operator set a value that isn't reported for this node version.
    NotInThisRelease {
        /// The field that was set.
        field: &'static str,
    },
    /// The credentials are ignored, because a Unix socket doesn't require authentication.
    SocketNeedsNoUser,
    /// The credentials are ignored, because the node runs in insecure mode.
    InsecureNeedsNoUser,
}

impl NodeMessage {
    /// Returns the deduplication key. The host receives only one message per subject.
    pub(crate) fn subject(&self) -> &'static str {
        match self {
            Self::Refused { path, .. } => path,
            Self::Unrecognized(unrecognized) => unrecognized.kind(),
            Self::NotInThisRelease { field } => field,
            Self::SocketNeedsNoUser => "socket",
            Self::InsecureNeedsNoUser => "insecure",
        }
    }
}

impl fmt::Display for NodeMessage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Refused { path, right, feeds } => write!(
                f,
                "Access denied to {path}, which requires {right}. Omitted from reports: {}",
                feeds.join(", ")
            ),
            Self::Unrecognized(unrecognized) => unrecognized.fmt(f),
            Self::NotInThisRelease { field } => {
                write!(f, "Ignoring the value for {field}: this field is not reported for the node's version")
            }
            Self::SocketNeedsNoUser => f.write_str("Ignoring the credentials: the node's socket grants full access"),
            Self::InsecureNeedsNoUser => f.write_str(
                "The node runs in insecure mode and ignores credentials, so they are needed only if a proxy requires them",
            ),
        }
    }
}

/// An unrecognized value in a response. It displays as one log line.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Unrecognized {
    /// An unknown node state.
    State(Line),
    /// A version that can't be parsed.
    Version(Line),
    /// A version that is older or newer than those that this crate supports.
    Release(Version),
}

const FIRST_SUPPORTED: [u32; 2] = [20, 10];
const FIRST_UNSUPPORTED: [u32; 1] = [27];
const SUPPORTED_RANGE: &str = "20.10 to 26.2";

/// The maximum number of characters of an unrecognized value to show in a message.
const MAX_DISPLAYED_CHARS: usize = 64;

impl Unrecognized {
    pub(crate) fn state(text: &str) -> Self {
        Self::State(truncate(text))
    }

    pub(crate) fn version(text: &str) -> Self {
        Self::Version(truncate(text))
    }

    /// Returns `None` if this version is supported.
    pub(crate) fn release(version: &Version) -> Option<Self> {
        let is_supported = version.is_at_least(&FIRST_SUPPORTED) && !version.is_at_least(&FIRST_UNSUPPORTED);
        if is_supported { None } else { Some(Self::Release(version.clone())) }
    }

    /// Returns the deduplication key, so that a node that keeps returning new values causes only one message.
    fn kind(&self) -> &'static str {
        match self {
            Self::State(_) => "state",
            Self::Version(_) => "version",
            Self::Release(_) => "release",
        }
    }
}

impl fmt::Display for Unrecognized {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::State(text) => write!(f, "Ignoring an unknown node state: {text}"),
            Self::Version(text) => write!(f, "Ignoring an invalid node version: {text}"),
            Self::Release(version) => write!(
                f,
                "Node version {version} is not supported (expected {SUPPORTED_RANGE}), so unrecognized values will be omitted"
            ),
        }
    }
}

fn truncate(text: &str) -> Line {
    Line::new(text.chars().take(MAX_DISPLAYED_CHARS).collect::<String>())
}
