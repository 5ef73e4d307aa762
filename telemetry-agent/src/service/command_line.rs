//! Reads the options in the service's command line.
//!
//! systemd prints `ExecStart=` without its quotes. But `run` takes only long options, so a value ends at the next ` --`.

use std::fs::File;
use std::io::Read;
use std::path::Path;

use telemetry_files::systemd;

use super::variables::{Variables, append};

/// Programs that start another one without changing its options or variables.
const LAUNCHERS: [&str; 4] = ["nice", "ionice", "chrt", "taskset"];

/// Where systemd looks for a program that has no path.
const SEARCH_PATH: [&str; 4] = ["/usr/local/sbin", "/usr/local/bin", "/usr/sbin", "/usr/bin"];

/// Whether the line starts the agent through a script or another program that may set options or variables.
///
/// This opens the program, so the line must come from the unit, and never from the service's process.
pub(super) fn has_wrapper(line: &str) -> bool {
    !line.is_empty() && program_before_run(line).is_none_or(is_script)
}

/// Returns the program of a line such as `nice -n 5 PROGRAM run`, or `None` if its first argument isn't `run`.
pub(super) fn program_before_run(line: &str) -> Option<&str> {
    let is_launcher_word = |word: &str| {
        word.starts_with(|first: char| first == '-' || first.is_ascii_digit())
            || LAUNCHERS.iter().any(|name| Path::new(word).ends_with(name))
    };

    let mut words = line.split_whitespace().skip_while(|word| is_launcher_word(word));
    let program = words.next()?;
    (words.next()? == "run").then_some(program)
}

/// Returns the literal assignments in a line such as `env DO_NOT_TRACK=1 telemetry-agent run`.
pub(super) fn wrapper_variables(line: &str) -> Variables {
    let line = line.replace(['"', '\''], "");
    let words = line.split([' ', ';']).take_while(|word| *word != "run");
    words.filter(|word| !word.contains('$')).filter_map(systemd::pair).collect()
}

/// Returns the name in each `$NAME` and `${NAME}` of a command line.
pub(super) fn variable_names(line: &str) -> impl Iterator<Item = &str> {
    let is_delimiter = |letter: char| !letter.is_ascii_alphanumeric() && letter != '_';
    line.split('$').skip(1).filter_map(move |rest| rest.trim_start_matches('{').split(is_delimiter).next())
}

/// Replaces `${NAME}`, `$$` and the word `$NAME`. An unknown `${NAME}` stays, because systemd may set it itself.
pub(super) fn expand(line: &str, variables: &Variables) -> String {
    let words: Vec<_> = line.split(' ').map(|word| expand_word(word, variables)).collect();
    words.join(" ")
}

/// Converts the options of `run` to their variables, or returns `None` if one is unknown or needs a shell to be read.
pub(super) fn options(run: &clap::Command, line: &str) -> Option<Variables> {
    // Any options before `run` belong to a wrapper, such as `nice`.
    let (program, arguments) = line.split_once(" run ").unwrap_or_default();
    if !is_readable(program, arguments) {
        return None;
    }

    let mut variables = Variables::new();
    for argument in format!(" {arguments}").split(" --").skip(1) {
        let (name, value) = argument.split_once(['=', ' ']).unwrap_or((argument, ""));
        let option = run.get_arguments().find(|option| option.get_long() == Some(name))?;
        let value = match value.trim() {
            "" if option.get_num_args()?.min_values() == 0 => "yes",
            value if value.contains("${") => return None,
            value => unquote(value),
        };
        append(&mut variables, option.get_env()?.to_str()?, value);
    }
    Some(variables)
}

fn expand_word(word: &str, variables: &Variables) -> String {
    if let Some(name) = word.strip_prefix('$').filter(|name| systemd::is_name(name)) {
        return variables.get(name).map(|value| value.replace('\t', " ")).unwrap_or_default();
    }

    let mut word = word.replace("$$", "$");
    for (name, value) in variables {
        word = word.replace(&format!("${{{name}}}"), value);
    }
    word
}

/// Whether splitting the arguments at each ` --` yields the options that the agent receives.
fn is_readable(program: &str, arguments: &str) -> bool {
    let needs_shell = program.contains("sh -") && arguments.contains(['$', '`', '\\', ';', '|', '&', '<', '>']);
    let has_quoted_option = arguments.contains("\"--") || arguments.contains("'--");

    // Another program can have a `run` command, too, as in `docker run IMAGE`.
    let first = arguments.split_whitespace().next();
    let is_for_agent = first.is_none_or(|word| word.starts_with("--") || word.starts_with("${"));

    is_for_agent && !needs_shell && !has_quoted_option
}

fn is_script(program: &str) -> bool {
    let file = SEARCH_PATH.iter().find_map(|directory| File::open(Path::new(directory).join(program)).ok());
    let mut start = [0; 2];
    file.is_some_and(|mut file| file.read_exact(&mut start).is_ok()) && start == *b"#!"
}

fn unquote(value: &str) -> &str {
    ['"', '\''].into_iter().find_map(|quote| value.strip_circumfix(quote, quote)).unwrap_or(value)
}
