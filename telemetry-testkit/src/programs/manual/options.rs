//! Checks the manual against a program's command-line interface.

use std::collections::BTreeSet;
use std::iter;

use anyhow::{Context, Result, ensure};
use clap::error::ErrorKind;
use clap::{Arg, Command};

use super::{Page, inline_code};

/// The page that documents all options, with one section per program.
const OPTIONS_PAGE: &str = "docs/reference/configuration.md";

/// Fails on documented commands that the program rejects, undocumented or nonexistent options, and unknown environment
/// variables. `variables` lists the program's environment variables that have no matching option.
pub fn check_manual(program: &Command, variables: &[&str]) -> Result<()> {
    let pages = Page::all()?;
    let errors =
        [command_errors(program, &pages), option_errors(program)?, variable_errors(program, variables, &pages)];
    let errors = errors.concat();
    ensure!(errors.is_empty(), "the manual is wrong:\n{}", errors.join("\n"));
    Ok(())
}

fn command_errors(program: &Command, pages: &[Page]) -> Vec<String> {
    let name = program.get_name();
    let mut errors = Vec::new();
    for page in pages {
        for command in page.commands(name) {
            let words = iter::once(name).chain(command.iter().map(String::as_str));
            match program.clone().try_get_matches_from(words) {
                // Prose may mention a subcommand without its required arguments.
                Err(error) if error.kind() == ErrorKind::MissingRequiredArgument && command.len() == 1 => {}
                Err(error) if error.use_stderr() => {
                    errors.push(format!("{}: {name} {}: {error}", page.path, command.join(" ")));
                }
                _ => {}
            }
        }
    }
    errors
}

fn option_errors(program: &Command) -> Result<Vec<String>> {
    let page = Page::read(OPTIONS_PAGE)?;
    let heading = format!("\n## {}\n", program.get_name());
    let section = page.text.split(&heading).nth(1).with_context(|| format!("{OPTIONS_PAGE} lacks {heading:?}"))?;
    let section = section.split("\n## ").next().unwrap_or_default();
    let rows: Vec<_> = section.lines().filter(|line| line.starts_with('|')).map(inline_code).collect();

    let options: BTreeSet<_> =
        options(program).filter_map(|option| Some((format_option(option)?, default(option)))).collect();
    let mut errors = Vec::new();
    for (option, default) in &options {
        if !rows.iter().any(|row| row.contains(option) && default.as_ref().is_none_or(|default| row.contains(default)))
        {
            let default = default.as_ref().map(|default| format!(" with the default `{default}`")).unwrap_or_default();
            errors.push(format!("{OPTIONS_PAGE}: add a row for `{option}`{default}"));
        }
    }

    let documented = rows.concat().into_iter().filter(|code| code.starts_with("--"));
    let unknown = documented.filter(|code| !options.iter().any(|(option, _)| matches_option(option, code)));
    errors.extend(unknown.map(|code| format!("{OPTIONS_PAGE}: {code} is unknown")));
    Ok(errors)
}

fn variable_errors(program: &Command, others: &[&str], pages: &[Page]) -> Vec<String> {
    let prefix = format!("{}_", program.get_name().to_uppercase().replace('-', "_"));
    let known: BTreeSet<_> =
        options(program).filter_map(|option| option.get_env()?.to_str()).chain(others.iter().copied()).collect();

    let mut errors = Vec::new();
    for page in pages {
        let names = page.text.split(|letter: char| !letter.is_ascii_alphanumeric() && letter != '_');
        let names = names.filter(|name| name.len() > prefix.len() && name.starts_with(&prefix));
        let unknown = names.filter(|name| !known.contains(name));
        errors.extend(unknown.map(|name| format!("{}: {name} is unknown", page.path)));
    }
    errors
}

fn options(program: &Command) -> impl Iterator<Item = &Arg> {
    program.get_subcommands().flat_map(Command::get_arguments)
}

/// Formats an option as the manual does, such as `--node URL`. Returns `None` for hidden and positional arguments.
fn format_option(option: &Arg) -> Option<String> {
    if option.is_hide_set() {
        return None;
    }

    let mut text = format!("--{}", option.get_long()?);
    if option.get_action().takes_values() {
        for value in option.get_value_names().unwrap_or_default() {
            text += &format!(" {value}");
        }
    }
    Some(text)
}

/// Returns `true` if `text` matches `option`, with or without its value placeholder.
fn matches_option(option: &str, text: &str) -> bool {
    option.strip_prefix(text).is_some_and(|rest| rest.is_empty() || rest.starts_with(' '))
}

/// Returns the option's default value, ignoring the implicit `false` that clap gives to flags.
fn default(option: &Arg) -> Option<String> {
    if !option.get_action().takes_values() {
        return None;
    }
    Some(option.get_default_values().first()?.to_string_lossy().into_owned())
}
