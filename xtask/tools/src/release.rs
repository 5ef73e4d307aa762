//! `cargo xtask release`: runs all checks, builds the release artifacts, and creates the tag.

use anyhow::{Context, Result, ensure};
use xshell::{Shell, cmd};
use xtask::PROGRAMS;

use crate::checking::Tally;
use crate::package::{self, VERSION};
use crate::terminal::{headline, line};
use crate::{system, workspace};

/// The paths to search for versioned package and image names.
const VERSIONED_PATHS: [&str; 3] = ["README.md", "docs", "packaging"];

/// The workspace's `repository`, which every published crate inherits.
const REPOSITORY: &str = env!("CARGO_PKG_REPOSITORY");

/// The release notes, in the target directory. They stay out of `downloads`, whose files are all published.
const NOTES_FILE: &str = "package/release-notes.md";

/// The start of every release's notes, for readers who are new to the project. The changelog's section follows it.
const INTRODUCTION: &str = include_str!("../../templates/release-introduction.txt");

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Mode {
    DryRun,
    /// Creates the release tag without pushing it.
    CreateTag,
}

/// Runs `checks`, which also build the release artifacts. A skipped check counts as a failure.
pub(crate) fn run(version: &str, mode: Mode, checks: fn(&mut Tally) -> Result<()>) -> Result<()> {
    ensure!(
        VERSION == version,
        "the workspace version is {VERSION}. Fix: set `version` in the root Cargo.toml to {version}"
    );

    ensure!(system::is_root(), "the package tests require root");
    check_clean_tree()?;
    check_versioned_names()?;

    let shell = workspace::shell()?;
    let commit = workspace::head(&shell)?;
    let tag = format!("v{version}");
    let is_tagged = is_head_tagged(&tag)?;
    if let Err(error) = check_placeholders(&shell) {
        // The release workflow publishes the files of a dry run, so an existing tag also makes the release real.
        if is_tagged || mode == Mode::CreateTag {
            return Err(error);
        }
        line(format_args!("warning: {error}"));
    }

    let notes = notes(&shell.read_file("CHANGELOG.md")?, version, REPOSITORY)?;
    shell.write_file(workspace::target()?.join(NOTES_FILE), notes)?;

    let mut tally = Tally::default();
    checks(&mut tally)?;
    tally.step("Check that the working tree is still clean", None, check_clean_tree);
    tally.step("Check that HEAD is still the same commit", None, || check_head(&shell, &commit));
    tally.finish_without_skips()?;

    headline(format_args!("{tag} is ready"));
    line(package::downloads()?.display());
    package::write_checksums()?;

    if mode == Mode::CreateTag && !is_tagged {
        cmd!(shell, "git tag --annotate {tag} --message {tag} {commit}").run()?;
    }
    Ok(())
}

/// Fails if the working tree has uncommitted changes.
fn check_clean_tree() -> Result<()> {
    let shell = workspace::shell()?;
    let changed = cmd!(shell, "git status --porcelain").quiet().read()?;
    ensure!(changed.is_empty(), "these files are not committed:\n{changed}");
    Ok(())
}

/// Fails if `HEAD` has moved away from `commit`, because the checks and the artifacts then belong to neither commit.
fn check_head(shell: &Shell, commit: &str) -> Result<()> {
    let head = workspace::head(shell)?;
    ensure!(head == commit, "HEAD moved from {commit} to {head} during the checks. Fix: run the release again");
    Ok(())
}

/// Fails if the tag points to a different commit. It may already exist, because pushing it triggers this command.
fn is_head_tagged(tag: &str) -> Result<bool> {
    let shell = workspace::shell()?;
    let tagged = cmd!(shell, "git tag --list {tag}").quiet().read()?;
    let head_tags = cmd!(shell, "git tag --points-at HEAD").quiet().read()?;

    let is_at_head = head_tags.lines().any(|name| name == tag);
    ensure!(tagged.is_empty() || is_at_head, "the tag {tag} points to a different commit");
    Ok(is_at_head)
}

fn check_placeholders(shell: &Shell) -> Result<()> {
    check_repository(REPOSITORY)?;
    for program in PROGRAMS {
        check_maintainer(program, &shell.read_file(format!("{program}/Cargo.toml"))?)?;
    }
    Ok(())
}

/// Fails if the URL is the placeholder, because the links of a published crate can't be corrected.
fn check_repository(url: &str) -> Result<()> {
    ensure!(
        !url.contains(".example.com/"),
        "`repository` in the root Cargo.toml is the placeholder {url}. Fix: follow \"Tag a release\" in RELEASING.md"
    );
    Ok(())
}

/// Fails if a program's manifest gives its Debian package the placeholder address.
fn check_maintainer(program: &str, manifest: &str) -> Result<()> {
    let is_placeholder = manifest.lines().any(|text| text.starts_with("maintainer =") && text.contains(".invalid>"));
    ensure!(
        !is_placeholder,
        "`maintainer` in {program}/Cargo.toml is a placeholder. Fix: follow \"Tag a release\" in RELEASING.md"
    );
    Ok(())
}

/// Returns the introduction and a version's section of the changelog, with relative links pointing to the tagged files.
fn notes(changelog: &str, version: &str, repository: &str) -> Result<String> {
    let heading = format!("## {version}");
    let after_heading = changelog.lines().skip_while(|text| *text != heading).skip(1);
    let section = after_heading.take_while(|text| !text.starts_with("## ")).collect::<Vec<_>>().join("\n");
    let section = section.trim();
    ensure!(!section.is_empty(), "CHANGELOG.md has no notes for this version. Fix: add them under \"{heading}\"");

    let files = format!("{}/blob/v{version}/", repository.trim_end_matches('/').trim_end_matches(".git"));
    let mut notes = String::new();
    for part in format!("{INTRODUCTION}\n{section}").split_inclusive("](") {
        let is_relative_link = notes.ends_with("](") && !part.starts_with("https://") && !part.starts_with("http://");
        if is_relative_link {
            notes += &files;
            if part.starts_with('#') {
                notes += "CHANGELOG.md";
            }
        }
        notes += part;
    }
    Ok(notes + "\n")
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

    const URL: &str = "https://github.com/acme/telemetry.git";

    #[test]
    fn placeholder_repository_is_rejected() {
        assert!(check_repository("https://git.example.com/acme.git").is_err());
        assert!(check_repository(URL).is_ok());
    }

    #[test]
    fn placeholder_maintainer_is_rejected() {
        let check = |address| check_maintainer("acme", &format!("[package]\nmaintainer = \"Acme <{address}>\"\n"));

        assert!(check("maintainers@telemetry-agent.invalid").is_err());
        assert!(check("you@acme.example").is_ok());
    }

    #[test]
    fn commit_during_the_checks_is_rejected() {
        skip_unless!(GitCheckout);
        let shell = Shell::new().unwrap();
        let repository = shell.create_temp_dir().unwrap();
        shell.change_dir(repository.path());
        // In a Git hook, the inherited variables would select this workspace's repository.
        shell.set_var("GIT_DIR", repository.path().join(".git"));
        shell.set_var("GIT_INDEX_FILE", repository.path().join(".git/index"));

        let git = || cmd!(shell, "git -c user.name=Ann -c user.email=ann@acme.example").quiet().ignore_stdout();
        let commit = || git().args(["commit", "--allow-empty", "--no-gpg-sign", "--message=Change"]).run().unwrap();
        git().args(["init", "--quiet"]).run().unwrap();
        commit();

        let checked = workspace::head(&shell).unwrap();
        assert!(check_head(&shell, &checked).is_ok());

        commit();
        assert!(check_head(&shell, &checked).is_err());
    }

    #[test]
    fn notes_begin_with_links_to_the_guides() {
        let notes = notes("## 1.0.0\nWarning", "1.0.0", URL).unwrap();

        assert!(notes.starts_with("Usage telemetry for"), "{notes}");
        for guide in ["docs/agent/install.md", "docs/receiver/install.md"] {
            assert!(notes.contains(&format!("/blob/v1.0.0/{guide})")), "{notes}");
            assert!(workspace::shell().unwrap().path_exists(guide));
        }
    }

    #[test]
    fn notes_end_with_one_section_of_the_changelog() {
        let changelog = "# Changelog\n\n## 0.1.10\n\nTen\n\n## 0.1.1\n\n### Agent\n\nOne\n\n## 0.1.0\n\nZero\n";

        assert!(notes(changelog, "0.1.1", URL).unwrap().ends_with(" an earlier version\n\n### Agent\n\nOne\n"));
        assert!(notes(changelog, "0.1.0", URL).unwrap().ends_with(" an earlier version\n\nZero\n"));
        assert!(notes(changelog, "0.1.2", URL).is_err());
    }

    #[test]
    fn relative_links_in_notes_lead_to_the_tagged_files() {
        let changelog = "## 1.0.0\n[a](docs/a.md#b) [c](https://c.example) [d](#010)";

        let files = "https://github.com/acme/telemetry/blob/v1.0.0";
        let expected = format!("[a]({files}/docs/a.md#b) [c](https://c.example) [d]({files}/CHANGELOG.md#010)\n");
        assert_eq!(notes(changelog, "1.0.0", URL).unwrap().split_inclusive('\n').next_back().unwrap(), expected);
    }

    #[test]
    fn docs_and_manifests_reference_the_current_version() {
        skip_unless!(GitCheckout);
        check_versioned_names().unwrap();
    }
}
