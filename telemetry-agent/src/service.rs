//! The installed service. Other commands use the configuration that it runs with, unless the user sets an option or
//! variable.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::process::{Command, Stdio};
use std::str::Chars;
use std::time::Duration;
use std::{env, fs, io, iter};

use clap::ArgMatches;
use clap::parser::ValueSource;

use crate::cli::variables::{self, PASSWORD_VARIABLE, is_opt_out};
use crate::files::{CREDENTIALS, found, rights_hint};
use crate::findings::Problem;
use crate::options::PRODUCT;
use crate::{output, system, threads};

/// Marks a process with the service's variables. The value names the settings that a restart would change.
pub(crate) const SERVICE_VARIABLE: &str = "TELEMETRY_AGENT_INSTALLED_SERVICE";

/// Whether this process has the service's variables.
pub(crate) fn is_in_use() -> bool {
    env::var_os(SERVICE_VARIABLE).is_some()
}

/// The service whose variables this process has.
pub(crate) fn in_use() -> Option<Unit> {
    is_in_use().then(Unit::show)?
}

/// How to make the running service use settings that have changed since its start, if there are any.
pub(crate) fn pending_restart() -> Option<String> {
    let changes = env::var_os(SERVICE_VARIABLE).filter(|changes| !changes.is_empty())?;
    Some(format!("{RESTART}, since the running agent still uses its earlier {}", changes.display()))
}

/// Lets a command use the configuration of the installed service. Returns if none is installed, or if the user set an option
/// or variable: the service's password must not reach another node.
pub(crate) fn apply(command: &str, matches: &ArgMatches, run: &clap::Command) -> io::Result<()> {
    let opt_outs = match command {
        "check" | "preview" | "send" => [&[PRODUCT.opt_out, "DO_NOT_TRACK"], PRODUCT.older_opt_outs].concat(),
        "status" | "history" | "export" => Vec::new(),
        _ => return Ok(()),
    };
    let is_password_set = env::var_os(PASSWORD_VARIABLE).is_some_and(|value| !value.is_empty());
    if is_in_use() || is_password_set || run.get_arguments().any(|option| is_given(matches, option)) {
        return Ok(());
    }
    let Some(unit) = Unit::show() else { return Ok(()) };
    let configured = unit.variables()?;
    let value = |name: &str| env::var_os(name).map(|value| value.to_string_lossy().into_owned());
    let here = opt_outs.iter().find_map(|name| Some((*name, value(name).filter(|value| variables::is_true(value))?)));
    let is_service_opted_out =
        opt_outs.iter().any(|name| configured.get(*name).is_some_and(|value| variables::is_true(value)));
    match here {
        Some((name, _)) if !is_service_opted_out => Err(io::Error::other(unit.explain_opt_out_here(name, command))),
        here => run_as_configured(command, run, &unit, &configured, here),
    }
}

/// Runs this command again with the service's variables, so that libraries read theirs, too. An opt-out of this process stays.
/// Returns only with an error.
fn run_as_configured(
    command: &str,
    run: &clap::Command,
    unit: &Unit,
    configured: &Variables,
    opt_out: Option<(&str, String)>,
) -> io::Result<()> {
    let file = unit.environment_file();
    output::print_error(format_args!(
        "using the configuration of {UNIT}. In {file}, --node is TELEMETRY_AGENT_NODE. After a change, run `systemctl restart {UNIT}`"
    ));
    output::warn(&unit.ignored_options());
    let Some((mut variables, arguments)) = unit.process()? else {
        if let (Some(problem), "check" | "preview" | "send") = (unit.missing_credential(), command) {
            return Err(io::Error::other(problem.to_string()));
        }
        // `check` has this in its answer.
        let obstacle = unit.obstacle(|name| configured.contains_key(name)).filter(|_| command != "check");
        obstacle.iter().for_each(|obstacle| output::warn(&[obstacle.to_string()]));
        return Err(run_again(configured, ""));
    };
    let changes = unit.changes(&variables, &arguments, configured);
    if !changes.is_empty() {
        output::warn(&[format!("the running agent still uses its earlier {changes}: {RESTART}")]);
    }
    variables.extend(options(run, &arguments));
    variables.extend(opt_out.map(|(name, value)| (name.to_owned(), value)));
    if command == "send" {
        // An opt-out counts at once.
        variables.extend(configured.clone().into_iter().filter(|(name, _)| is_opt_out(name)));
    }
    Err(run_again(&variables, &changes))
}

/// The options on the command line of the service, as variables.
fn options(run: &clap::Command, arguments: &[String]) -> Vec<(String, String)> {
    let matches = arguments.get(1..).and_then(|words| run.clone().try_get_matches_from(words).ok());
    let variable = |option: &clap::Arg| {
        let matches = matches.as_ref().filter(|matches| is_given(matches, option))?;
        let values: Vec<_> = matches.get_raw(option.get_id().as_str())?.filter_map(|value| value.to_str()).collect();
        Some((option.get_env()?.to_str()?.to_owned(), values.join(",")))
    };
    run.get_arguments().filter_map(variable).collect()
}

/// Whether the user set an option, or its variable.
fn is_given(matches: &ArgMatches, option: &clap::Arg) -> bool {
    let id = option.get_id().as_str();
    matches.try_contains_id(id).unwrap_or(false) && matches.value_source(id) != Some(ValueSource::DefaultValue)
}

/// Replaces this process. Returns only if that fails.
fn run_again(variables: &Variables, changes: &str) -> io::Error {
    let path = env::var_os("PATH").map(|path| ("PATH", path));
    let run = |program| {
        let mut command = Command::new(program);
        command.args(env::args_os().skip(1));
        command.env_clear().envs(path).envs(variables).env(SERVICE_VARIABLE, changes);
        system::replace_process(&mut command)
    };
    env::current_exe().map_or_else(|error| error, run)
}

/// The name of the unit in the package.
pub(crate) const UNIT: &str = "telemetry-agent.service";

/// Works after every change of the service's settings.
pub(crate) const RESTART: &str = "run `systemctl daemon-reload` and `systemctl restart telemetry-agent.service`";

const PROPERTIES: &str = "--property=LoadState,ActiveState,MainPID,NeedDaemonReload,FragmentPath,DropInPaths,Environment,\
                          EnvironmentFiles,ExecStart,InvocationID,Result,ExecMainStatus";

/// The time limit for a service manager that does not answer.
const TIMEOUT: Duration = Duration::from_secs(5);

/// The directories of a stopped service.
const DIRECTORIES: [(&str, &str); 3] = [
    ("STATE_DIRECTORY", "/var/lib/telemetry-agent"),
    ("LOGS_DIRECTORY", "/var/log/telemetry-agent"),
    ("CREDENTIALS_DIRECTORY", CREDENTIALS),
];

/// Only logins read this file.
const LOGIN_ENVIRONMENT: &str = "/etc/environment";

type Variables = BTreeMap<String, String>;

/// The answer of `systemctl show`: a line such as `MainPID=7` for each property.
pub(crate) struct Unit(String);

impl Unit {
    /// `None` if the unit is not installed, or if systemd does not answer.
    fn show() -> Option<Self> {
        let unit = Self(output("systemctl", &["show", UNIT, PROPERTIES])?);
        (unit.value("LoadState") == "loaded").then_some(unit)
    }

    pub(crate) fn is_running(&self) -> bool {
        self.value("MainPID") != "0"
    }

    /// Why the service does not run, if it should. `is_set` tells which variables a start would use.
    pub(crate) fn obstacle(&self, is_set: impl Fn(&str) -> bool + Copy) -> Option<Problem> {
        let ignored = self.environment_files().find_map(|file| variables::ignored_opt_out(file.as_ref(), is_set));
        ignored.or_else(|| self.missing_credential()).or_else(|| {
            let reason = format!("{UNIT} has ended with {}", self.failure()?);
            Some(Problem::new(reason, format!("correct that, and {RESTART}")))
        })
    }

    /// Without the file of a credential, the service can't start. systemd does not say which one is missing.
    fn missing_credential(&self) -> Option<Problem> {
        let files = iter::once(self.value("FragmentPath")).chain(self.value("DropInPaths").split_whitespace());
        let units: String = files.filter_map(|path| fs::read_to_string(path).ok()).collect();
        let paths = units.lines().filter_map(|line| Some(line.strip_prefix("LoadCredential=")?.split_once(':')?.1));
        let missing = paths.map(str::trim).find(|path| !Path::new(path).exists())?;
        let reason = format!("{UNIT} can't start without {missing}, which it loads as a credential");
        Some(Problem::new(reason, format!("create that file, and {RESTART}")))
    }

    /// The last error in the journal since this start, or else the exit status. `None` if the service did not fail.
    fn failure(&self) -> Option<String> {
        let (result, status) = (self.value("Result"), self.value("ExecMainStatus"));
        if !["failed", "activating"].contains(&self.value("ActiveState")) || ["", "success"].contains(&result) {
            return None;
        }
        // Both the agent and systemd write messages for this start, systemd if it can't run the agent.
        let start = format!("_SYSTEMD_INVOCATION_ID={}", self.value("InvocationID"));
        let last = ["--priority=err", "--lines=1", "--output=cat", "--quiet", &start];
        let line = output("journalctl", &last).unwrap_or_default();
        Some(match line.trim().trim_start_matches("telemetry-agent: ") {
            "" => format!("the result `{result}` and the status {status}"),
            error => format!("the error \"{error}\""),
        })
    }

    /// Says that the service does not have the opt-out of this process, and how to opt it out.
    fn explain_opt_out_here(&self, name: &str, command: &str) -> String {
        let place = if assigns(LOGIN_ENVIRONMENT, name) { LOGIN_ENVIRONMENT } else { "this shell" };
        let file = self.environment_file();
        format!(
            "{name} is set in {place}, which services don't read: to opt out {UNIT}, add {name}=true to {file}, and {RESTART}. To use its \
             configuration as it is, run `env --unset={name} telemetry-agent {command}`"
        )
    }

    /// Where the service gets a variable from.
    pub(crate) fn source(&self, name: &str) -> Option<String> {
        let is_own = || self.own_variables().any(|(own, _)| own == name);
        let of_all = || manager_variables().any(|(own, _)| own == name);
        match self.environment_files().filter(|path| assigns(path, name)).last() {
            Some(file) => Some(file.to_owned()),
            None if is_own() => Some(format!("the unit's Environment=, which `systemctl cat {UNIT}` shows")),
            None => of_all().then(|| "DefaultEnvironment= in /etc/systemd/system.conf or system.conf.d".to_owned()),
        }
    }

    fn values<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a str> {
        self.0.lines().filter_map(move |line| line.strip_prefix(name)?.strip_prefix('='))
    }

    fn value<'a>(&'a self, name: &'a str) -> &'a str {
        self.values(name).next().unwrap_or_default()
    }

    fn environment_files(&self) -> impl Iterator<Item = &str> {
        self.values("EnvironmentFiles").map(|file| file.rsplit_once(" (").map_or(file, |(path, _)| path))
    }

    /// The file for the options.
    fn environment_file(&self) -> &str {
        self.environment_files().next().unwrap_or(UNIT)
    }

    /// Each file that an operator edits, with the time of its last change.
    pub(crate) fn files(&self) -> impl Iterator<Item = (&str, String)> {
        let changed = |path| output::format(fs::metadata(path).ok()?.modified().ok()?);
        let files = self.environment_files().chain(self.value("DropInPaths").split_whitespace());
        files.filter_map(move |path| Some((path, changed(path)?)))
    }

    /// The variables and the command line of the running agent, if there is one.
    fn process(&self) -> io::Result<Option<(Variables, Vec<String>)>> {
        let directory = Path::new("/proc").join(self.value("MainPID"));
        let Some(environment) = read(&directory.join("environ"))? else { return Ok(None) };
        let arguments = read(&directory.join("cmdline"))?.unwrap_or_default();
        let arguments = arguments.split_terminator('\0').map(str::to_owned).collect();
        Ok(Some((environment.split('\0').filter_map(pair).collect(), arguments)))
    }

    /// A warning for each option in the environment files that systemd ignores.
    fn ignored_options(&self) -> Vec<String> {
        self.environment_files().flat_map(|file| variables::ignored_options(file.as_ref())).collect()
    }

    /// The variables that a start would use now.
    fn variables(&self) -> io::Result<Variables> {
        let directories = DIRECTORIES.map(|(name, path)| (name.to_owned(), path.to_owned()));
        let mut variables: Variables =
            directories.into_iter().chain(manager_variables()).chain(self.own_variables()).collect();
        for path in self.environment_files() {
            variables.extend(read(path.as_ref())?.unwrap_or_default().lines().filter_map(assignment));
        }
        Ok(variables)
    }

    /// The variables in the unit's files.
    fn own_variables(&self) -> impl Iterator<Item = (String, String)> {
        assignments(self.value("Environment"))
    }

    /// Whether systemd has to read the unit's files again. It does not see a new directory of drop-ins.
    fn has_changed(&self) -> bool {
        let drop_ins = fs::read_dir(format!("/etc/systemd/system/{UNIT}.d")).into_iter().flatten().flatten();
        let mut new = drop_ins.map(|file| file.path().display().to_string()).filter(|path| path.ends_with(".conf"));
        self.value("NeedDaemonReload") == "yes" || new.any(|path| !self.value("DropInPaths").contains(&path))
    }

    /// Names the settings that a restart would change. Their values can be passwords.
    fn changes(&self, running: &Variables, arguments: &[String], configured: &Variables) -> String {
        let of_agent = |variables: &Variables| -> BTreeSet<(String, String)> {
            let set = variables.clone().into_iter().filter(|(_, value)| !value.is_empty());
            set.filter(|(name, _)| variables::is_of_agent(name)).collect()
        };
        let is_other = !self.value("ExecStart").contains(&format!("argv[]={} ;", arguments.join(" ")));
        let changed = &of_agent(running) ^ &of_agent(configured);
        let mut names: Vec<_> = changed.into_iter().map(|(name, _)| name).collect();
        names.dedup();
        names.extend((is_other || self.has_changed()).then(|| "unit files".to_owned()));
        names.extend(changed_credentials(running));
        names.join(", ")
    }
}

/// The credentials whose files have changed since systemd copied them for the running agent.
fn changed_credentials(running: &Variables) -> impl Iterator<Item = String> {
    let copies = running.get("CREDENTIALS_DIRECTORY").and_then(|directory| fs::read_dir(directory).ok());
    copies.into_iter().flatten().flatten().filter_map(|copy| {
        let name = copy.file_name().into_string().ok()?;
        let original = fs::read(Path::new(CREDENTIALS).join(&name)).ok()?;
        (original != fs::read(copy.path()).ok()?).then(|| format!("credential `{name}`"))
    })
}

/// The agent's variables that systemd sets for all services.
fn manager_variables() -> impl Iterator<Item = (String, String)> {
    let manager = Unit(output("systemctl", &["show", "--property=Environment"]).unwrap_or_default());
    let own: Vec<_> = manager.own_variables().filter(|(name, _)| variables::is_of_agent(name)).collect();
    own.into_iter()
}

/// The output of a program; `None` if it does not answer.
fn output(program: &'static str, arguments: &[&str]) -> Option<String> {
    let arguments: Vec<_> = arguments.iter().map(ToString::to_string).collect();
    let run = move || Command::new(program).args(arguments).stdin(Stdio::null()).output();
    Some(String::from_utf8_lossy(&threads::with_timeout(TIMEOUT, run)?.ok()?.stdout).into_owned())
}

/// `None` if there is no such file.
fn read(path: &Path) -> io::Result<Option<String>> {
    let unreadable =
        |cause| io::Error::other(format!("{} can't be read: {cause}{}", path.display(), rights_hint(&cause)));
    Ok(found(fs::read(path)).map_err(unreadable)?.map(|bytes| String::from_utf8_lossy(&bytes).into_owned()))
}

fn pair(text: &str) -> Option<(String, String)> {
    text.split_once('=').map(|(name, value)| (name.to_owned(), value.to_owned()))
}

/// Whether an environment file sets this variable.
fn assigns(path: &str, name: &str) -> bool {
    let text = read(path.as_ref()).ok().flatten().unwrap_or_default();
    text.lines().filter_map(assignment).any(|(own, _)| own == name)
}

/// Reads a line such as `NAME="value"`. systemd ignores lines with an invalid name.
fn assignment(line: &str) -> Option<(String, String)> {
    let (name, value) = line.split_once('=').map(|(name, value)| (name.trim(), value.trim()))?;
    variables::is_name(name).then(|| (name.to_owned(), unquoted(&mut value.chars(), None)))
}

/// Reads assignments such as `A=1 "B=2 \"3\""`, as `systemctl show` prints them.
fn assignments(line: &str) -> impl Iterator<Item = (String, String)> {
    let mut rest = line.chars();
    let words = iter::from_fn(move || Some(unquoted(&mut rest, Some(' '))).filter(|word| !word.is_empty()));
    words.filter_map(|word| pair(&word))
}

/// Reads a value up to `end` by systemd's rules for quotes and backslashes.
fn unquoted(text: &mut Chars<'_>, end: Option<char>) -> String {
    let (mut value, mut quote, mut is_plain) = (String::new(), None, false);
    while let Some(character) = text.next() {
        match (quote, character) {
            (None, _) if Some(character) == end => break,
            // Within text, they are part of it.
            (None, '"' | '\'') if !is_plain => quote = Some(character),
            (Some(open), _) if character == open => quote = None,
            (Some('"'), '\\') => {
                let escaped = text.next();
                value.extend((!matches!(escaped, Some('"' | '\\' | '$' | '`'))).then_some('\\'));
                value.extend(escaped);
            }
            (None, '\\') => {
                is_plain = true;
                value.extend(text.next());
            }
            (None, ' ' | '\t') if !is_plain => {}
            _ => {
                is_plain = quote.is_none();
                value.push(character);
            }
        }
    }
    value
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The values are those that services of systemd 252 and 257 got.
    #[test]
    fn values_are_read_as_systemd_reads_them() {
        for (line, expected) in [
            (r#"A="a \"b\" c\\d \t e""#, r#"a "b" c\d \t e"#),
            (r#"A='a \"b\" c\\d'"#, r#"a \"b\" c\\d"#),
            (r#"A=a "b" c\\d \t \"e\"   "#, r#"a "b" c\d t "e""#),
            (r#"A="x" "y""#, "xy"),
            (r#"A= spaced value"#, "spaced value"),
            (r#"A=it's"#, "it's"),
            (r#"A='a'"b"c"d""#, r#"abc"d""#),
            (r#"A="$HOME""#, "$HOME"),
            (r#"A="a"  tail "#, "atail"),
            ("A=", ""),
        ] {
            assert_eq!(assignment(line), Some(("A".to_owned(), expected.to_owned())), "{line}");
        }
        let shown = r#"A=1 "B=ac\"me" "C=a \"b\" c\\d" "D=it's \$HOME 100%" E=ü"#;
        let values: Vec<_> = assignments(shown).map(|(_, value)| value).collect();
        assert_eq!(values, ["1", r#"ac"me"#, r#"a "b" c\d"#, "it's $HOME 100%", "ü"]);
    }
}
