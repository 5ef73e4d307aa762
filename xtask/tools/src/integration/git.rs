//! An agent that depends on this workspace by a Git URL, and on a plugin in another repository that does the same.
//!
//! Cargo parses every `Cargo.toml` in a Git dependency. An invalid manifest or a duplicate package name produces a
//! diagnostic in every user's build, even if nothing depends on that package.

use std::fs;
use std::io::Read;
use std::net::TcpListener;
use std::path::Path;

use anyhow::{Context, Result, ensure};
use xshell::cmd;

use super::outside::{Package, built_program, isolated, output_of};
use crate::workspace::{self, root, target};

/// The placeholder for this repository in the fixtures' manifests.
const WORKSPACE_PLACEHOLDER: &str = "https://git.example.com/telemetry.git";

/// The placeholder for the plugin's repository in the agent's manifest.
const PLUGIN_PLACEHOLDER: &str = "https://git.example.com/plugin.git";

pub(super) fn git_agent_builds_without_warnings_and_sends_reports() -> Result<()> {
    let workspace_url = publish(&root()?, &target()?.join("git-agent.git"))?;
    let plugin_url = publish_plugin(&workspace_url)?;

    let package = Package::sharing_dependencies("xtask/fixtures/git-agent")?;
    package.replace_in_manifest(WORKSPACE_PLACEHOLDER, &workspace_url)?;
    package.replace_in_manifest(PLUGIN_PLACEHOLDER, &plugin_url)?;
    let stderr = package.build_with_warnings()?;

    let is_diagnostic = |line: &str| line.starts_with("error") || line.starts_with("warning");
    let has_diagnostics = stderr.lines().any(|line| is_diagnostic(line) && !line.contains("spurious network error"));
    ensure!(!has_diagnostics, "Cargo complains:\n{stderr}");

    // No server thread is needed: the kernel accepts the connection and buffers the report until it is read below.
    let relay = TcpListener::bind("127.0.0.1:0")?;
    let directory = tempfile::tempdir()?;
    let mut agent = isolated(&built_program("git-agent")?);
    output_of(agent.arg("send").env("RELAY_PORT", relay.local_addr()?.port().to_string()).current_dir(&directory))?;

    let mut report = String::new();
    relay.set_nonblocking(true)?;
    relay.accept().context("the sink didn't connect")?.0.read_to_string(&mut report)?;
    ensure!(report.starts_with('{'), "the relay got no report: {report}");

    let journal = fs::read_to_string(directory.path().join("journal"))?;
    ensure!(journal.contains(&report), "the journal doesn't contain the report:\n{journal}");
    Ok(())
}

/// Commits the plugin fixture to a new repository, with its dependency on `workspace_url`. Returns the repository's URL.
fn publish_plugin(workspace_url: &str) -> Result<String> {
    let shell = workspace::shell()?;
    let fixture = root()?.join("xtask/fixtures/git-plugin");
    let copy = tempfile::tempdir()?;

    for file in ["Cargo.toml", "src/lib.rs"] {
        let text = shell.read_file(fixture.join(file))?;
        shell.write_file(copy.path().join(file), text.replace(WORKSPACE_PLACEHOLDER, workspace_url))?;
    }
    publish(copy.path(), &target()?.join("git-plugin.git"))
}

/// Commits the files in `directory`, including uncommitted changes, to a new repository. Returns the repository's URL.
fn publish(directory: &Path, repository: &Path) -> Result<String> {
    let shell = workspace::shell()?;
    shell.remove_path(repository)?;
    cmd!(shell, "git init --quiet --bare {repository}").quiet().run()?;

    // A fixed author and date make the hash reproducible, so Cargo can reuse its previous build.
    shell.set_var("GIT_DIR", repository);
    shell.set_var("GIT_INDEX_FILE", repository.join("index"));
    shell.set_var("GIT_WORK_TREE", directory);
    for role in ["AUTHOR", "COMMITTER"] {
        shell.set_var(format!("GIT_{role}_NAME"), "xtask");
        shell.set_var(format!("GIT_{role}_EMAIL"), "xtask@example.com");
        shell.set_var(format!("GIT_{role}_DATE"), "2026-01-01T00:00:00Z");
    }

    cmd!(shell, "git add --all").quiet().run()?;
    let tree = cmd!(shell, "git write-tree").quiet().read()?;
    let commit = cmd!(shell, "git commit-tree -m Copy {tree}").quiet().read()?;
    cmd!(shell, "git update-ref HEAD {commit}").quiet().run()?;

    let path = repository.display().to_string().replace('\\', "/");
    Ok(format!("file:///{}", path.trim_start_matches('/')))
}
