//! Detects misspelled environment variables, and lines in environment files that systemd ignores.

use std::path::Path;
use std::process::ExitCode;
use std::{env, fs};

use strsim::osa_distance;
use telemetry_core::Telemetry;
use telemetry_core::host::EnvVars;
use telemetry_files::systemd::is_name;

use crate::findings::Problem;
use crate::output;
use crate::product::PRODUCT;

/// The variable for the password. There is no option for it, because other users can see the command line.
pub(crate) const PASSWORD_VARIABLE: &str = "TELEMETRY_AGENT_PASSWORD";

pub(crate) const PREFIX: &str = "TELEMETRY_AGENT_";

/// The maximum edit distance at which an unknown name is treated as a typo.
const MAX_TYPO_DISTANCE: usize = 2;

/// Returns the unknown variables. Fails if one looks like a misspelling of a known variable.
pub(crate) fn unknown(mut names: Vec<String>, known: &[String]) -> Result<Vec<String>, String> {
    names.retain(|name| !known.contains(name) && !is_injected(name));
    names.sort();

    for name in &names {
        // Reject anything like an opt-out at any edit distance, because ignoring it would send unwanted reports.
        let meant = if is_opt_out(name) { Some(PRODUCT.opt_out) } else { closest(name, known) };
        if let Some(meant) = meant {
            return Err(format!("unknown environment variable {name} (did you mean {meant}?)"));
        }
    }
    Ok(names)
}

/// Returns `true` if a name looks like an opt-out, even with a prefix such as `export`.
pub(crate) fn is_opt_out(name: &str) -> bool {
    let stripped = name.replace('_', "");
    ["OPTOUT", "DONOTTRACK"].iter().any(|keyword| stripped.contains(keyword))
}

/// Whether this variable can stop reports: an opt-out, or a lookalike such as `KURRENTDB_TELEMETRY`.
pub(crate) fn affects_consent(name: &str) -> bool {
    is_opt_out(name) || PRODUCT.is_opt_out_lookalike(name)
}

pub(crate) fn is_agent_variable(name: &str) -> bool {
    name.starts_with(PREFIX) || affects_consent(name)
}

fn closest<'a>(name: &str, known: &'a [String]) -> Option<&'a str> {
    let distances = known.iter().map(|known| (osa_distance(name, known), known));
    distances.min().filter(|(distance, _)| *distance <= MAX_TYPO_DISTANCE).map(|(_, known)| known.as_str())
}

/// Matches the variables that Kubernetes injects for a service called `telemetry-agent` or `telemetry-agent-metrics`.
fn is_injected(name: &str) -> bool {
    let has_protocol = ["_TCP", "_UDP", "_SCTP"].iter().any(|protocol| name.contains(protocol));
    name.ends_with("_SERVICE_HOST")
        || name.contains("_SERVICE_PORT")
        || name.ends_with("_PORT")
        || (name.contains("_PORT_") && has_protocol)
}

/// Runs `check-environment FILE`, which the service uses to find lines that systemd ignores. Returns `None` for any
/// other command. It bypasses clap, because it must work even when an option is invalid.
pub(crate) fn run() -> Option<ExitCode> {
    let mut arguments = env::args_os().skip(1);
    if arguments.next()? != "check-environment" {
        return None;
    }
    let path = arguments.next()?;
    let is_set = |name: &str| env::var_os(name).is_some();

    for warning in ignored_options(path.as_ref()) {
        output::print_error(warning);
    }

    let Some(problem) = ignored_opt_out(path.as_ref(), is_set) else { return Some(ExitCode::SUCCESS) };
    output::print_error(problem);
    Some(ExitCode::from(2))
}

/// Returns a problem if the file contains an opt-out that systemd ignores, which stops the service from starting.
pub(crate) fn ignored_opt_out(path: &Path, is_set: impl Fn(&str) -> bool) -> Option<Problem> {
    let line = *ignored_opt_outs(&fs::read(path).unwrap_or_default(), is_set).first()?;

    let path = path.display();
    let name = PRODUCT.opt_out;
    let reason =
        format!("the service won't start: line {line} of {path} looks like an opt-out, but systemd ignores it");
    Some(Problem::new(
        reason,
        format!(
            "put {name}=true on its own line without `export`, save the file as UTF-8 without a byte order mark, and restart the service"
        ),
    ))
}

/// Returns a warning for each option in the file that systemd ignores.
pub(crate) fn ignored_options(path: &Path) -> Vec<String> {
    let is_option = |name: &str, _: &str| name.contains(PREFIX) && !is_opt_out(name) && !is_name(name.trim());
    let lines = lines_with(&fs::read(path).unwrap_or_default(), is_option);
    let warning = |line| {
        format!("systemd ignores line {line} of {}. Fix: use the form NAME=value, without `export`", path.display())
    };
    lines.into_iter().map(warning).collect()
}

/// Returns the line numbers of opt-outs that didn't take effect. This includes an opt-out that became part of another
/// variable's value because the preceding line had no trailing newline.
fn ignored_opt_outs(file: &[u8], is_set: impl Fn(&str) -> bool) -> Vec<usize> {
    // The real variable overrides any lookalike, so it makes no difference then that systemd ignores one.
    let is_decided = is_set(PRODUCT.opt_out);
    let opts_out =
        |name: &str, value: &str| (is_opt_out(name) && is_true(value)) || (!is_decided && stops_sending(name, value));

    lines_with(file, |name, value| {
        let is_set = is_name(name.trim()) && is_set(name.trim());
        (opts_out(name, value) && !is_set) || value.rsplit_once('=').is_some_and(|(name, value)| opts_out(name, value))
    })
}

/// Returns `true` if the core would stop sending for this assignment, as it does for `KURRENTDB_TELEMETRY=false`.
/// Ignores a prefix such as `export`, quotes and a trailing comment.
fn stops_sending(name: &str, value: &str) -> bool {
    let is_outside_name = |character: char| !character.is_ascii_uppercase() && character != '_';
    let name = name.trim_end().rsplit(is_outside_name).next().unwrap_or_default();
    let value = value.split([' ', '\t', '"', '\'', ';']).find(|word| !word.is_empty()).unwrap_or_default();

    !Telemetry::builder(PRODUCT).env_vars(EnvVars::from([(name, value)])).decided().is_granted()
}

/// Returns `true` unless an opt-out's value is empty or clearly false.
pub(crate) fn is_true(value: &str) -> bool {
    let value = value.trim_matches([' ', '"', '\'']).to_lowercase();
    !["", "0", "false", "no", "off"].contains(&value.as_str())
}

/// Returns the numbers of the non-comment lines whose name and value match `predicate`.
fn lines_with(file: &[u8], predicate: impl Fn(&str, &str) -> bool) -> Vec<usize> {
    // Strip NUL bytes, so that ASCII text saved as UTF-16 also matches.
    let stripped: Vec<_> = file.iter().copied().filter(|byte| *byte != 0).collect();
    let is_wanted = |line: &str| {
        let (name, value) = line.split_once('=').unwrap_or((line, "true"));
        let is_comment =
            name.trim_start_matches(['\u{feff}', char::REPLACEMENT_CHARACTER, ' ']).starts_with(['#', ';']);
        predicate(name, value) && !is_comment
    };

    let text = String::from_utf8_lossy(&stripped);
    (1..).zip(text.lines()).filter(|(_, line)| is_wanted(line)).map(|(number, _)| number).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn detects_opt_outs_that_systemd_ignores() {
        let check = |file: &[u8], expected| {
            let is_set = |name: &str| name == "DO_NOT_TRACK" || name == "TELEMETRY_AGENT_NODE_OPTOUT";
            let lines = ignored_opt_outs(file, is_set);
            assert_eq!(lines.first().copied(), expected, "{}", file.escape_ascii());
        };
        check(b"#KURRENTDB_TELEMETRY_OPTOUT=true\n\nTELEMETRY_AGENT_COMPANY=optout", None);
        check(b"DO_NOT_TRACK = 1\nTELEMETRY_AGENT_NODE_OPTOUT=ignore", None);
        check(b"A=1\nexport KURRENTDB_TELEMETRY_OPTOUT=true", Some(2));
        check(b"DO_NOT_TRACK=0\nexport DO_NOT_TRACK=1", Some(2));
        check(b"export KURRENTDB_TELEMETRY_OPTOUT='false'", None);
        check(b"\xef\xbb\xbfDO_NOT_TRACK=1", Some(1));
        check(b"\xef\xbb\xbf#DO_NOT_TRACK=1", None);
        check(b"DO_NOT_TRACK: yes", Some(1));
        check(b"A=http://localhost/v1/reportsDO_NOT_TRACK=1\nDO_NOT_TRACK=1", Some(1));
        check(b"Environment=DO_NOT_TRACK=1", Some(1));
        // systemd ignores the whole file, so the variable is not set.
        check(b"A=Beh\xf6rde\nEVENTSTORE_TELEMETRY_OPTOUT=1", Some(2));
        let utf16: Vec<u8> = "\u{feff}DO_NOT_TRACK=1\n".encode_utf16().flat_map(u16::to_le_bytes).collect();
        check(&utf16, Some(1));
    }

    #[test]
    fn detects_lookalikes_that_systemd_ignores() {
        let is_detected =
            |line: &str| !ignored_opt_outs(line.as_bytes(), |name| name == "KURRENTDB_TELEMETRY").is_empty();

        assert!(is_detected("export KURRENTDB_TELEMETRY=false"));
        assert!(is_detected("export KURRENTDB_TELEMETRY='off' # for the audit"));
        assert!(is_detected("export KURRENTDB_NO_TELEMETRY=1"));
        assert!(is_detected("Environment=KURRENTDB_TELEMETRY=false"));
        assert!(is_detected("A=http://localhost/v1/reportsKURRENTDB_TELEMETRY=false"));

        assert!(!is_detected("KURRENTDB_TELEMETRY=false"));
        assert!(!is_detected("export KURRENTDB_TELEMETRY=true"));
        assert!(!is_detected("export OTHER_KURRENTDB_TELEMETRY=false"));
        assert!(!is_detected("# export KURRENTDB_TELEMETRY=false"));
    }

    #[test]
    fn ignored_lookalike_is_accepted_beside_the_real_variable() {
        let file = b"export KURRENTDB_TELEMETRY=false\nKURRENTDB_TELEMETRY_OPTOUT=true";

        assert!(ignored_opt_outs(file, |name| name == PRODUCT.opt_out).is_empty());
    }
}
