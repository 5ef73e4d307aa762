//! Output of the command line parser: help, the version, or an error.

use std::env;
use std::error::Error;
use std::ffi::OsStr;
use std::process::ExitCode;

use clap::error::{ContextKind, ContextValue, ErrorKind};
use clap::{Arg, Command};

use super::variables::PREFIX;
use crate::output;

/// Why the program exits without running a command.
pub(crate) enum Usage {
    /// The parser's help or version text.
    Help(clap::Error),
    /// A one-line error message.
    Error(String),
}

impl Usage {
    pub(crate) fn new(error: clap::Error, command: &Command) -> Self {
        match error.kind() {
            ErrorKind::DisplayHelp
            | ErrorKind::DisplayVersion
            | ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand => Self::Help(error),
            _ => Self::Error(format!("{}; see --help", one_line(&error, command))),
        }
    }

    /// Prints the message. Returns exit code 0 if the user asked for help or the version, and 2 otherwise.
    pub(crate) fn report(&self) -> ExitCode {
        match self {
            Self::Help(help) if help.kind() == ErrorKind::DisplayVersion => {
                let _ = output::print(&format!("{}\n", output::program_with_version()));
                ExitCode::SUCCESS
            }
            Self::Help(help) => {
                let _ = help.print();
                let is_command_missing = help.kind() == ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand;
                if is_command_missing { ExitCode::from(2) } else { ExitCode::SUCCESS }
            }
            Self::Error(line) => {
                output::print_error(line);
                ExitCode::from(2)
            }
        }
    }
}

/// Condenses clap's multi-line error and usage text into one line with a suggestion.
fn one_line(error: &clap::Error, command: &Command) -> String {
    let unknown = text(error, ContextKind::InvalidSubcommand).or_else(|| text(error, ContextKind::InvalidArg));
    if let Some(error) = unknown.and_then(explain_missing) {
        return error;
    }

    let option = text(error, ContextKind::InvalidArg).and_then(|shown| find_option(command, shown));
    match (error.kind(), option) {
        (ErrorKind::ValueValidation | ErrorKind::InvalidValue, Some(option)) => explain_value(error, option),
        (ErrorKind::UnknownArgument, _) if env::args_os().nth(1).is_some_and(|name| is_option(&name)) => {
            "expected a command, such as `run` or `check`, before the options".to_owned()
        }
        _ => first_paragraph(error) + &suggestion(error),
    }
}

fn is_option(name: &OsStr) -> bool {
    name.as_encoded_bytes().starts_with(b"-")
}

/// Describes an invalid value, and quotes it unless it may contain a password.
fn explain_value(error: &clap::Error, option: &Arg) -> String {
    let value = text(error, ContextKind::InvalidValue).unwrap_or_default();
    let name = source(option);

    let reason = match (error.source(), error.get(ContextKind::ValidValue)) {
        // Docker and Kubernetes don't strip quotes from environment variables.
        _ if is_quoted(value) => "expected a value without surrounding quotes".to_owned(),
        (Some(reason), _) => match reason.to_string().as_str() {
            "invalid digit found in string" => "expected a whole number".to_owned(),
            "value was not a boolean" => "expected true or false".to_owned(),
            reason => reason.to_owned(),
        },
        (None, Some(ContextValue::Strings(values))) => format!("expected one of {}", values.join(", ")),
        (None, _) => "unrecognized value".to_owned(),
    };

    let suggestion = suggestion(error);
    match value {
        "" => format!("a value is required for {name}"),
        _ if option.is_hide_env_values_set() || option.is_hide_set() => {
            format!("invalid value for {name}: {reason}{suggestion}")
        }
        value => format!("invalid value '{value}' for {name}: {reason}{suggestion}"),
    }
}

fn is_quoted(value: &str) -> bool {
    ['"', '\''].iter().any(|quote| value.len() > 1 && value.starts_with(*quote) && value.ends_with(*quote))
}

/// Returns the option's flag if it is on the command line, and otherwise the name of its environment variable.
fn source(option: &Arg) -> String {
    let flag = format!("--{}", option.get_long().unwrap_or_default());
    let is_flag = env::args_os().any(|argument| {
        let argument = argument.to_string_lossy();
        argument.strip_prefix(&flag).is_some_and(|rest| rest.is_empty() || rest.starts_with('='))
    });
    match option.get_env() {
        Some(variable) if !is_flag => variable.to_string_lossy().into_owned(),
        _ => flag,
    }
}

/// Finds an option by the way clap displays it in errors, such as `--interval <TIME>`.
fn find_option<'a>(command: &'a Command, shown: &str) -> Option<&'a Arg> {
    let mut options = command.get_subcommands().flat_map(Command::get_arguments);
    options.find(|option| option.to_string() == shown)
}

fn text(error: &clap::Error, kind: ContextKind) -> Option<&str> {
    match error.get(kind)? {
        ContextValue::String(text) => Some(text),
        _ => None,
    }
}

fn suggestion(error: &clap::Error) -> String {
    let kinds = [ContextKind::SuggestedArg, ContextKind::SuggestedSubcommand, ContextKind::SuggestedValue];
    let suggested = kinds.into_iter().find_map(|kind| match error.get(kind)? {
        ContextValue::String(suggested) => Some(suggested),
        ContextValue::Strings(suggested) => suggested.first(),
        _ => None,
    });
    suggested.map(|suggested| format!(" (did you mean '{suggested}'?)")).unwrap_or_default()
}

/// Returns the first paragraph of clap's message, which is the error without the usage text.
fn first_paragraph(error: &clap::Error) -> String {
    let text = error.render().to_string();
    let paragraph: Vec<_> = text.lines().take_while(|line| !line.is_empty()).map(str::trim).collect();
    paragraph.join(" ").trim_start_matches("error: ").to_owned()
}

/// A Cargo feature of the agent.
struct Feature {
    name: &'static str,
    is_built: bool,
    /// The options and commands that require this feature.
    provides: &'static [&'static str],
}

/// The feature-gated options and commands, listed so that a build without them can explain why they are missing.
static FEATURES: [Feature; 5] = [
    Feature { name: "environment", is_built: cfg!(feature = "environment"), provides: &["core-count", "data-dir"] },
    Feature {
        name: "http-sink",
        is_built: cfg!(feature = "http-sink"),
        provides: &[
            "company", "company-page", "endpoint", "endpoint-ca-file", "endpoint-header-file", "endpoint-proxy",
        ],
    },
    Feature {
        name: "kurrentdb",
        is_built: cfg!(feature = "kurrentdb"),
        provides: &["ca-file", "compare", "node", "node-optout", "password-file", "same-machine", "user"],
    },
    Feature { name: "record-sink", is_built: cfg!(feature = "record-sink"), provides: &["export", "history"] },
    Feature {
        name: "release",
        // These options also require `kurrentdb`. Without it, advising the user to enable `release` wouldn't help.
        is_built: cfg!(feature = "release") || !cfg!(feature = "kurrentdb"),
        provides: &["edition", "tag"],
    },
];

/// Returns an error if `name`, such as `--node`, `TELEMETRY_AGENT_NODE` or `compare`, requires a disabled feature.
pub(crate) fn explain_missing(name: &str) -> Option<String> {
    Some(format!("{name} isn't available in this build. Fix: {}", fix_missing(name)?))
}

/// Returns advice on which feature to enable, if this build lacks the option.
pub(crate) fn fix_missing(name: &str) -> Option<String> {
    let feature = feature_of(name)?;
    if feature.is_built {
        return None;
    }
    Some(format!("install a build with the `{}` feature", feature.name))
}

/// Returns the feature that provides a flag, environment variable or command.
fn feature_of(name: &str) -> Option<&'static Feature> {
    let name = name.trim_start_matches("--").trim_start_matches(PREFIX).to_lowercase().replace('_', "-");
    FEATURES.iter().find(|feature| feature.provides.contains(&name.as_str()))
}

#[cfg(all(test, feature = "default"))]
mod tests {
    use clap::CommandFactory;

    use super::*;

    #[test]
    fn flags_and_environment_variables_map_to_their_cargo_feature() {
        for name in ["--data-dir", "TELEMETRY_AGENT_DATA_DIR"] {
            assert_eq!(feature_of(name).unwrap().name, "environment", "{name}");
            assert_eq!(explain_missing(name), None, "this build has {name}");
        }
    }

    #[test]
    fn feature_gated_options_and_commands_exist_in_default_build() {
        let command = crate::cli::Command::command();
        let run = command.find_subcommand("run").unwrap();

        for name in FEATURES.iter().flat_map(|feature| feature.provides) {
            let is_option = run.get_arguments().any(|argument| argument.get_long() == Some(*name));
            assert!(is_option || command.find_subcommand(name).is_some(), "{name}");
        }
    }
}
