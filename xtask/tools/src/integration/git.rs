//! An agent that depends on this workspace by a Git URL, and on a plugin in another repository that does the same.
//!
//! Cargo parses every `Cargo.toml` in a Git dependency. An invalid manifest or a duplicate package name produces a
//! diagnostic in every user's build, even if nothing depends on that package.
//!
//! This case also follows the manual's steps for upgrading such a dependency to another version.

use std::fs;
use std::io::Read;
use std::net::TcpListener;
use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result, ensure};
use tempfile::TempDir;
use xshell::{Shell, cmd};
use xtask::programs::program;

use super::outside::{Package, isolated, output_of};
use crate::package::VERSION;
use crate::workspace::{self, root, target};

/// The placeholder for this repository in the fixtures' manifests.
const WORKSPACE_PLACEHOLDER: &str = "https://git.example.com/telemetry.git";

/// The placeholder for the plugin's repository in the agent's manifest.
const PLUGIN_PLACEHOLDER: &str = "https://git.example.com/plugin.git";

/// The version that upgrades start from. Within one version, Cargo would apply a `[patch]` without `cargo update`.
const OLD_VERSION: &str = "0.1.0";

pub(super) fn git_agent_builds_without_warnings_and_sends_reports() -> Result<()> {
    let workspace_url = publish_workspace()?;
    let plugin_url = publish_plugin("git-plugin.git", &format!("git = {workspace_url:?}"))?;
    check_upgrade_to_tag(&workspace_url, &plugin_url)?;
    check_upgrade_with_pinned_plugin(&workspace_url)?;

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
    let mut agent = isolated(&program("git-agent")?);
    output_of(agent.arg("send").env("RELAY_PORT", relay.local_addr()?.port().to_string()).current_dir(&directory))?;

    let mut report = String::new();
    relay.set_nonblocking(true)?;
    relay.accept().context("the sink didn't connect")?.0.read_to_string(&mut report)?;
    ensure!(report.starts_with('{'), "the relay got no report: {report}");

    let journal = fs::read_to_string(directory.path().join("journal"))?;
    ensure!(journal.contains(&report), "the journal doesn't contain the report:\n{journal}");
    Ok(())
}

/// Moves a server and its plugin between versions with the manual's command.
fn check_upgrade_to_tag(workspace_url: &str, plugin_url: &str) -> Result<()> {
    let server = Server::new(plugin_url)?;
    server.write_manifest(&format!("git = {workspace_url:?}"), "")?;
    server.check_core_version(VERSION)?;

    for version in [OLD_VERSION, VERSION] {
        server.cargo(&["update", "telemetry-core", "--precise", &format!("v{version}")])?;
        server.check_core_version(version)?;
    }
    Ok(())
}

/// Follows the manual's steps to upgrade a server whose plugin pins the old version.
fn check_upgrade_with_pinned_plugin(workspace_url: &str) -> Result<()> {
    let pinned = format!("git = {workspace_url:?}, rev = \"v{OLD_VERSION}\"");
    let server = Server::new(&publish_plugin("git-pinned-plugin.git", &pinned)?)?;
    server.write_manifest(&pinned, "")?;
    server.check_core_version(OLD_VERSION)?;

    let library = root()?.join("usage-telemetry");
    let core = root()?.join("telemetry-core");
    let patch = format!("[patch.{workspace_url:?}]\ntelemetry-core = {{ path = {core:?} }}");
    server.write_manifest(&format!("path = {library:?}"), &patch)?;
    server.cargo(&["update", "telemetry-core"])?;
    server.check_core_version(VERSION)
}

/// A server with a plugin, which keeps its lock file between commands. It isn't compiled, because Cargo rejects a second
/// copy of the core as soon as it resolves the dependencies.
struct Server {
    directory: TempDir,
    plugin_url: String,
}

impl Server {
    fn new(plugin_url: &str) -> Result<Self> {
        let shell = workspace::shell()?;
        let directory = tempfile::tempdir()?;
        shell.write_file(directory.path().join("src/lib.rs"), "")?;
        shell.copy_file("Cargo.lock", &directory)?;

        Ok(Self { directory, plugin_url: plugin_url.to_owned() })
    }

    fn write_manifest(&self, library_source: &str, patch: &str) -> Result<()> {
        let plugin_url = &self.plugin_url;
        let manifest = format!(
            r#"
            [package]
            name = "server"
            edition = "2024"

            [dependencies]
            git-plugin = {{ git = {plugin_url:?} }}
            usage-telemetry = {{ {library_source} }}

            [workspace]

            {patch}
            "#
        );
        Ok(fs::write(self.directory.path().join("Cargo.toml"), manifest)?)
    }

    fn check_core_version(&self, version: &str) -> Result<()> {
        let tree = self.cargo(&["tree", "--invert", "telemetry-core"])?;
        ensure!(tree.starts_with(&format!("telemetry-core v{version} ")), "expected version {version}:\n{tree}");
        Ok(())
    }

    fn cargo(&self, arguments: &[&str]) -> Result<String> {
        output_of(Command::new("cargo").args(arguments).current_dir(&self.directory))
    }
}

/// Commits this workspace to a new repository twice, as `OLD_VERSION` and as it is, and tags both. Returns the URL.
fn publish_workspace() -> Result<String> {
    let repository = Repository::create("git-agent.git", &root()?)?;
    let manifest = fs::read_to_string(root()?.join("Cargo.toml"))?;

    for version in [OLD_VERSION, VERSION] {
        repository.commit(&manifest.replace(&format!("version = {VERSION:?}"), &format!("version = {version:?}")))?;
        cmd!(repository.shell, "git update-ref refs/tags/v{version} HEAD").quiet().run()?;
    }
    Ok(repository.url)
}

/// Commits the plugin fixture to a new repository, with `core_source` as the keys of its dependency. Returns the URL.
fn publish_plugin(name: &str, core_source: &str) -> Result<String> {
    let fixture = root()?.join("xtask/fixtures/git-plugin");
    let manifest = fs::read_to_string(fixture.join("Cargo.toml"))?;

    let repository = Repository::create(name, &fixture)?;
    repository.commit(&manifest.replace(&format!("git = {WORKSPACE_PLACEHOLDER:?}"), core_source))?;
    Ok(repository.url)
}

/// A bare Git repository in the target directory.
struct Repository {
    shell: Shell,
    url: String,
}

impl Repository {
    /// Creates the repository and stages the files in `directory`, including uncommitted changes.
    fn create(name: &str, directory: &Path) -> Result<Self> {
        let shell = workspace::shell()?;
        let repository = target()?.join(name);
        shell.remove_path(&repository)?;
        cmd!(shell, "git init --quiet --bare {repository}").quiet().run()?;

        shell.set_var("GIT_DIR", &repository);
        shell.set_var("GIT_INDEX_FILE", repository.join("index"));
        shell.set_var("GIT_WORK_TREE", directory);
        // A fixed author and date make the hash reproducible, so Cargo can reuse its previous build.
        for role in ["AUTHOR", "COMMITTER"] {
            shell.set_var(format!("GIT_{role}_NAME"), "xtask");
            shell.set_var(format!("GIT_{role}_EMAIL"), "xtask@example.com");
            shell.set_var(format!("GIT_{role}_DATE"), "2026-01-01T00:00:00Z");
        }
        cmd!(shell, "git add --all").quiet().run()?;

        let path = repository.display().to_string().replace('\\', "/");
        Ok(Self { shell, url: format!("file:///{}", path.trim_start_matches('/')) })
    }

    /// Commits the staged files with `manifest` as their `Cargo.toml`, without touching the working tree.
    fn commit(&self, manifest: &str) -> Result<()> {
        let shell = &self.shell;
        let blob = cmd!(shell, "git hash-object -w --stdin").stdin(manifest).quiet().read()?;
        cmd!(shell, "git update-index --cacheinfo 100644,{blob},Cargo.toml").quiet().run()?;

        let tree = cmd!(shell, "git write-tree").quiet().read()?;
        let commit = cmd!(shell, "git commit-tree -m Copy {tree}").quiet().read()?;
        Ok(cmd!(shell, "git update-ref HEAD {commit}").quiet().run()?)
    }
}
