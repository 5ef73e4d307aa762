//! `cargo xtask release`: runs all checks, builds the release artifacts, and creates the tag.

use anyhow::{Context, Result, ensure};
use xshell::cmd;
use xtask::PROGRAMS;

use crate::checking::Tally;
use crate::package::{self, VERSION};
use crate::terminal::{headline, line};
use crate::{system, workspace};

/// The paths to search for versioned package and image names.
const VERSIONED_PATHS: [&str; 3] = ["README.md", "docs", "packaging"];

/// Creates the release tag without pushing it.
pub(crate) fn tag(version: &str) -> Result<()> {
    let shell = workspace::shell()?;
    let tag = format!("v{version}");
    Ok(cmd!(shell, "git tag --annotate {tag} --message {tag}").run()?)
}

/// Runs `checks`, which also build the release artifacts. A skipped check counts as a failure.
pub(crate) fn prepare(version: &str, checks: fn(&mut Tally) -> Result<()>) -> Result<()> {
    ensure!(
        VERSION == version,
        "the workspace version is {VERSION}. Fix: set `version` in the root Cargo.toml to {version}"
    );

    ensure!(system::is_root(), "the package tests require root");
    check_clean_tree()?;
    check_tag(version)?;
    check_versioned_names()?;

    let mut tally = Tally::default();
    checks(&mut tally)?;
    tally.finish_without_skips()?;

    headline(format_args!("v{version} is ready"));
    line(package::downloads()?.display());
    package::write_checksums()
}

/// Fails if the working tree has uncommitted changes.
fn check_clean_tree() -> Result<()> {
    let shell = workspace::shell()?;
    let changed = cmd!(shell, "git status --porcelain").quiet().read()?;
    ensure!(changed.is_empty(), "these files are not committed:\n{changed}");
    Ok(())
}

/// Fails if the tag points to a different commit. It may already exist, because pushing it triggers this command.
fn check_tag(version: &str) -> Result<()> {
    let shell = workspace::shell()?;
    let tag = format!("v{version}");

    let tagged = cmd!(shell, "git tag --list {tag}").quiet().read()?;
    let head_tags = cmd!(shell, "git tag --points-at HEAD").quiet().read()?;

    let is_at_head = head_tags.lines().any(|name| name == tag);
    ensure!(tagged.is_empty() || is_at_head, "the tag {tag} points to a different commit");
    Ok(())
}

/// Checks that documented package and image names have the current version, because users copy them verbatim.
fn check_versioned_names() -> Result<()> {
    let shell = workspace::shell()?;
    for program in PROGRAMS {
        // Matches the versioned names in `telemetry-agent_0.1.0-1_amd64.deb`, `telemetry-agent:0.1.0` and tarballs.
        let name = format!("{program}[-_:][0-9][0-9A-Za-z.+-]*");
        let search = cmd!(shell, "git grep --only-matching {name} -- {VERSIONED_PATHS...}");
        let names = search.quiet().read().with_context(|| format!("can't find any versioned name of {program}"))?;

        let other = names.lines().find(|name| !name.contains(VERSION));
        ensure!(other.is_none(), "found a reference to a different version: {}", other.unwrap_or_default());
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use telemetry_testkit::skip_unless;

    use super::*;

    #[test]
    fn docs_and_manifests_reference_the_current_version() {
        skip_unless!(GitCheckout);
        check_versioned_names().unwrap();
    }
}
