//! The options for the node.

#![expect(clippy::doc_markdown, reason = "these doc comments are what --help prints")]

use std::env;
use std::path::PathBuf;

use clap::parser::ValueSource;
use clap::{ArgMatches, Args, ValueEnum};
use telemetry_http_client::text::{self, TextError};
use telemetry_kurrentdb::{Credentials, NodeAddress, NodeAddressError, PasswordError};

#[cfg(feature = "release")]
use self::operator::OperatorOptions;
use crate::cli::variables::PASSWORD_VARIABLE;
use crate::denial::{NeededFile, Purpose};
use crate::{files, service, systemd_paths};

#[derive(Args, Debug)]
#[command(next_help_heading = "Node")]
pub(crate) struct NodeOptions {
    /// The URL of the node, such as https://127.0.0.1:2113. If the node has `EnableUnixSocket: true`, you can use
    /// unix:/var/lib/kurrentdb/kurrent.sock, which needs no user (eventstore.sock in 25.0 and earlier).
    #[arg(long = "node", id = "node", value_name = "URL", env = "TELEMETRY_AGENT_NODE", hide_env_values = true)]
    #[arg(value_parser = node_address)]
    pub(crate) address: Option<NodeAddress>,

    /// Report on this machine only, without a node.
    #[arg(long, env = "TELEMETRY_AGENT_NO_NODE", value_parser = clap::builder::BoolishValueParser::new())]
    pub(crate) no_node: bool,

    /// A PEM file of CA certificates to trust for the node, instead of the system's.
    #[arg(long, value_name = "FILE", env = "TELEMETRY_AGENT_CA_FILE", requires = "node")]
    pub(crate) ca_file: Option<PathBuf>,

    /// Whether the node runs on this machine, in which case the agent reads the core count, architecture, operating
    /// system and container status locally.
    #[arg(long, value_enum, ignore_case = true, value_name = "WHEN", default_value_t)]
    #[arg(env = "TELEMETRY_AGENT_SAME_MACHINE", requires = "node", num_args = 0..=1, default_missing_value = "yes")]
    pub(crate) same_machine: SameMachine,

    /// The user to authenticate as. Supply the password with --password-file or the TELEMETRY_AGENT_PASSWORD
    /// environment variable.
    #[arg(long, value_name = "NAME", env = "TELEMETRY_AGENT_USER", value_parser = user)]
    pub(crate) user: Option<String>,

    #[arg(long, hide = true, value_parser = no_password)]
    password: Option<!>,

    /// A file containing the password; for the systemd service, use the password.conf drop-in instead. A trailing
    /// newline is ignored. Defaults to the service's `password` credential, if there is one.
    #[arg(long, value_name = "FILE", env = "TELEMETRY_AGENT_PASSWORD_FILE", requires = "user")]
    pub(crate) password_file: Option<PathBuf>,

    /// What to do if the node is opted out, or if its opt-out setting can't be read.
    #[arg(long, value_enum, ignore_case = true, value_name = "WHAT", default_value_t)]
    #[arg(env = "TELEMETRY_AGENT_NODE_OPTOUT")]
    pub(crate) node_optout: NodeOptout,

    #[cfg(feature = "release")]
    #[command(flatten)]
    pub(crate) operator: OperatorOptions,
}

impl NodeOptions {
    pub(crate) fn warnings(&self) -> Vec<String> {
        let in_address = self.address.as_ref().and_then(NodeAddress::credentials).map(|_| {
            "the credentials in the node URL may be visible to other users. Fix: use --user and --password-file instead".to_owned()
        });
        let file = self
            .password_file
            .as_deref()
            .and_then(|file| files::world_readable_warning("password file", file, systemd_paths::PASSWORD_ADVICE));
        [in_address, file].into_iter().flatten().collect()
    }

    /// Discards the credentials of a mounted secret that lacks the user or the password, and returns a warning.
    ///
    /// Exiting instead would take the database out of service, because a pod isn't ready while its sidecar is down.
    pub(crate) fn discard_incomplete_secret(&mut self, matches: &ArgMatches) -> Option<String> {
        let file = systemd_paths::service_directory("CREDENTIALS_DIRECTORY")?.join("password");
        let file = file.display();
        if self.address.is_none() || env::var_os(PASSWORD_VARIABLE).is_some_and(|value| !value.is_empty()) {
            return None;
        }

        match (matches.value_source("user"), matches.value_source("password_file")) {
            (None, Some(ValueSource::DefaultValue)) => {
                self.password_file = None;
                Some(format!(
                    "ignoring the password in {file}: no user is set. Fix: set TELEMETRY_AGENT_USER (in Kubernetes, add \
                     the key `user` to the secret) and restart the agent"
                ))
            }
            (Some(ValueSource::EnvVariable), None | Some(ValueSource::DefaultValue)) if self.lacks_password() => {
                self.user = None;
                self.password_file = None;
                Some(format!(
                    "ignoring TELEMETRY_AGENT_USER: {file} is missing or empty. Fix: set the key `password` in the \
                     Kubernetes secret, or use the password.conf drop-in for the service, and restart the agent"
                ))
            }
            _ => None,
        }
    }

    /// Returns the node's address and whether credentials are set. It omits the user name, which must not be logged.
    pub(crate) fn description(&self) -> String {
        match (&self.address, self.has_user()) {
            (None, _) => self.address(),
            (Some(address), true) => format!("{address} (with credentials)"),
            (Some(address), false) => format!("{address} (no credentials)"),
        }
    }

    /// Returns the password file that the operator edits, rather than systemd's copy of it.
    pub(crate) fn original_password_file(&self) -> Option<PathBuf> {
        let file = self.password_file.as_deref()?;
        let is_copy = systemd_paths::service_credential("password").is_some_and(|copy| copy == file);
        let original = if is_copy { service::credential_file("password") } else { None };
        Some(original.unwrap_or_else(|| file.to_owned()))
    }

    pub(crate) fn needed_files(&self) -> Vec<NeededFile> {
        let address = self.address();

        let mut files = Vec::new();
        if let Some(path) = address.strip_prefix("unix:") {
            files.push(NeededFile { purpose: Purpose::NodeSocket, path: path.into() });
        }
        if let Some(path) = self.password_file.clone()
            && self.address.is_some()
        {
            files.push(NeededFile { purpose: Purpose::PasswordFile, path });
        }
        if let Some(path) = self.ca_file.clone()
            && address.starts_with("https:")
        {
            files.push(NeededFile { purpose: Purpose::NodeCaFile, path });
        }
        files
    }

    /// Returns the node's address without credentials, or `none`.
    pub(crate) fn address(&self) -> String {
        self.address.as_ref().map_or_else(|| "none".to_owned(), ToString::to_string)
    }

    /// Whether the agent sends a user name to the node.
    pub(crate) fn has_user(&self) -> bool {
        self.user.is_some() || self.address.as_ref().is_some_and(|address| address.credentials().is_some())
    }

    /// Whether there is a node whose own opt-out stops the agent's reports.
    pub(crate) fn honours_optout(&self) -> bool {
        self.address.is_some() && self.node_optout == NodeOptout::Honour
    }

    /// Returns the node's identity. Its format must not change, because the node's state folder is named by its hash.
    pub(crate) fn identity(&self) -> Vec<u8> {
        let address = self.address.as_ref().map(|address| format!("Some(NodeAddress({address}))"));
        address.unwrap_or_else(|| "None".to_owned()).into_bytes()
    }

    /// Whether the password file is unset or empty.
    fn lacks_password(&self) -> bool {
        let Some(file) = self.password_file.as_deref() else { return true };
        let user = self.user.as_deref().unwrap_or_default();
        matches!(Credentials::of_file(user, file), Err(PasswordError::Empty { .. }))
    }
}

/// What to do if the node is opted out.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub(crate) enum NodeOptout {
    /// Log reports, but send nothing.
    #[default]
    Honour,
    /// Send reports anyway. Use this only with an endpoint that you control.
    Ignore,
}

/// Whether the node runs on this machine.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub(crate) enum SameMachine {
    /// Assume so if the node URL is a loopback address or a socket.
    #[default]
    Auto,
    /// The node runs on this machine, regardless of its URL.
    Yes,
    /// The node runs on another machine, such as behind a tunnel or a local proxy.
    No,
}

fn node_address(text: &str) -> Result<NodeAddress, String> {
    NodeAddress::parse(text).map_err(|error| match error {
        NodeAddressError::Credentials => format!("{error}. Fix: use --user and --password-file instead"),
        other => other.to_string(),
    })
}

/// Kubernetes secrets often end with a line feed, which is not part of the name.
fn user(value: &str) -> Result<String, TextError> {
    text::value(value.as_bytes()).map(str::to_owned)
}

fn no_password(_: &str) -> Result<!, &'static str> {
    Err("command lines are visible to other users. Fix: use --password-file or TELEMETRY_AGENT_PASSWORD instead")
}

/// The options for values that a node can't supply.
#[cfg(feature = "release")]
mod operator {
    use clap::Args;
    use telemetry_core::{CollectError, Label, Tag};
    use telemetry_kurrentdb::OperatorValues;
    use telemetry_providers::release::{Edition, TagPrefix};

    #[derive(Args, Debug)]
    #[command(next_help_heading = "Node")]
    pub(crate) struct OperatorOptions {
        /// The release tag to report, such as oss-v23.10.0. The node's API doesn't expose it.
        #[arg(long, value_name = "TEXT", env = "TELEMETRY_AGENT_TAG", requires = "node")]
        tag: Option<Tag<TagPrefix>>,

        /// The edition to report for nodes running 24.2 or later: local, oss, ce or ee.
        #[arg(long, value_name = "NAME", env = "TELEMETRY_AGENT_EDITION", requires = "node", value_parser = edition)]
        edition: Option<Edition>,
    }

    impl OperatorOptions {
        pub(crate) fn values(&self) -> OperatorValues {
            let tag = self.tag.clone().ok_or(CollectError::NotThere("--tag is not set"));
            let edition = self.edition.ok_or(CollectError::NotThere("--edition is not set"));
            OperatorValues::default().tag(tag).edition(edition)
        }
    }

    fn edition(text: &str) -> Result<Edition, String> {
        Edition::parse(&text.to_lowercase()).ok_or_else(|| format!("expected one of {}", Edition::NAMES.join(", ")))
    }
}
