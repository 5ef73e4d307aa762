//! The users of a simulated node, and what they may read.

use anyhow::Result;
use base64::prelude::{BASE64_STANDARD, Engine};

use super::grpc::{GrpcCall, READ_STREAM};
use super::responses::FIRST_EPOCH;
use crate::peers::answer::Answer;
use crate::peers::request::Request;
use crate::peers::server_thread::BindAddress;

/// The response status for each path and user, recorded from release 23.10.
const ACCESS_TABLE: &str = include_str!("../../recorded/23.10/access.tsv");
/// The table's column for requests without credentials.
const NO_CREDENTIALS: &str = "none";
/// The table's column for requests with wrong credentials.
const WRONG_CREDENTIALS: &str = "wrong";

/// The rights of a user.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Rights {
    /// A user without a group.
    Plain,
    /// A member of `$ops`.
    Ops,
    /// A member of `$admins`.
    Admins,
}

impl Rights {
    fn column(self) -> &'static str {
        match self {
            Self::Plain => "plain",
            Self::Ops => "ops",
            Self::Admins => "admins",
        }
    }
}

/// A user of a node.
#[derive(Debug, Clone)]
pub struct User {
    name: String,
    password: String,
    rights: Rights,
}

impl User {
    /// Creates a user with the given credentials and rights.
    pub fn new(name: &str, password: &str, rights: Rights) -> Self {
        Self { name: name.to_owned(), password: password.to_owned(), rights }
    }

    /// The users of a new database: `admin` and `ops`, both with the password `changeit`.
    pub fn defaults() -> Vec<Self> {
        vec![Self::new("admin", "changeit", Rights::Admins), Self::new("ops", "changeit", Rights::Ops)]
    }

    /// Returns the `Authorization` header value for this user.
    pub fn authorization(&self) -> String {
        format!("Basic {}", BASE64_STANDARD.encode(format!("{}:{}", self.name, self.password)))
    }
}

/// Authenticates and authorizes requests to a secured node.
#[derive(Debug)]
pub(crate) struct Access {
    users: Vec<User>,
    /// The access table's column that applies to requests without credentials.
    anonymous: &'static str,
    /// The recorded gRPC error responses.
    wrong_password: Answer,
    access_denied: Answer,
}

impl Access {
    pub(crate) fn new(users: Vec<User>, bind_address: &BindAddress) -> Result<Self> {
        // A node trusts whoever can open its Unix socket.
        let anonymous = match bind_address {
            #[cfg(unix)]
            BindAddress::Socket(_) => Rights::Admins.column(),
            BindAddress::Port(_) => NO_CREDENTIALS,
        };

        let wrong_password = GrpcCall::recorded("secured-wrong-password")?.answer;
        let access_denied = GrpcCall::recorded("secured-ops")?.answer;
        Ok(Self { users, anonymous, wrong_password, access_denied })
    }

    /// Returns an error response if the request is not allowed.
    pub(super) fn rejection(&self, request: &Request) -> Option<Answer> {
        let column = self.column(request);
        if request.path == READ_STREAM {
            return self.grpc_rejection(column);
        }

        match (column, recorded_status(&request.path, column)) {
            (WRONG_CREDENTIALS, Some("401") | None) => {
                Some(Answer::status(401).with_header("www-authenticate", "X-Basic realm=\"ESDB\""))
            }
            (_, Some("401")) => Some(Answer::status(401)),
            _ => None,
        }
    }

    /// Returns an error response if the gRPC call is not allowed. It needs the same rights as reading over HTTP.
    fn grpc_rejection(&self, column: &str) -> Option<Answer> {
        match (column, recorded_status(FIRST_EPOCH, column)) {
            (WRONG_CREDENTIALS, _) => Some(self.wrong_password.clone()),
            (_, Some("401")) => Some(self.access_denied.clone()),
            _ => None,
        }
    }

    fn column(&self, request: &Request) -> &'static str {
        let Some(header) = request.header("authorization") else { return self.anonymous };
        let user = self.users.iter().find(|user| user.authorization() == header);
        user.map_or(WRONG_CREDENTIALS, |user| user.rights.column())
    }
}

fn recorded_status(path: &str, column: &str) -> Option<&'static str> {
    let mut rows = ACCESS_TABLE.lines().map(|row| row.split('\t'));
    let index = rows.next()?.position(|name| name == column)?;
    rows.find(|row| row.clone().next() == Some(path))?.nth(index)
}
