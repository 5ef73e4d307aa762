//! `cargo xtask ci`: runs the CI checks, fastest first.

use std::collections::BTreeSet;
use std::process::Command;
use std::thread;

use anyhow::{Result, ensure};
use telemetry_testkit::{CodeBlock, Node, Page, Place, required_variables};
use xshell::cmd;
use xtask::{Half, PROGRAMS};

use crate::awkward::AwkwardEnvironment;
use crate::checking::{Background, Skipped, Tally, begin, ensure_installed, require_programs};
use crate::workspace::{self, ALL};
use crate::{cross, integration, libraries, package};

const CARGO_DENY_VERSION: &str = "0.22.3";

/// The receiver's integration test binaries, which keep the processor and the disk busy.
const RECEIVER_TESTS: [&str; 2] = ["postgres", "receiver"];

/// The slowest of the other integration test binaries, which gets its own parallel `cargo test` run.
const AGENT_TESTS: &str = "agent";

/// Checks formatting, lints all code, and runs the unit tests.
pub(crate) fn quick(tally: &mut Tally) -> Result<()> {
    check_style(tally)?;
    tally.tests("Run the unit tests", Some("20 s"), &[vec!["--workspace", "--lib", "--bins"]], &[]);
    Ok(())
}

/// Runs the tests and checks that every change must pass.
pub(crate) fn all(tally: &mut Tally) -> Result<()> {
    check_style_and_documentation(tally)?;
    build_tests(tally)?;
    run_tests_and_hosts(tally, check_features_and_platforms)
}

/// Runs one half of the checks in `all`.
pub(crate) fn half(tally: &mut Tally, half: Half) -> Result<()> {
    match half {
        Half::Tests => {
            build_tests(tally)?;
            run_tests(tally, &workspace::test_targets()?, &AwkwardEnvironment::create()?);
            integration::run_hosts(tally);
        }
        Half::Checks => {
            check_style_and_documentation(tally)?;
            check_features_and_platforms(tally);
        }
    }
    Ok(())
}

/// Runs `all`, plus the checks for packaging, unusual host builds, the manual and licences.
pub(crate) fn with_packages(tally: &mut Tally) -> Result<()> {
    build_and_check_packages(tally, |_| {})
}

/// Runs the checks of `with_packages`, plus the slowest ones.
pub(crate) fn for_release(tally: &mut Tally) -> Result<()> {
    build_and_check_packages(tally, run_slowest_checks)?;
    package::finish_release(tally);
    Ok(())
}

/// Only builds and tests the release artifacts for this machine's architecture, and compares them with a second build.
pub(crate) fn for_release_files(tally: &mut Tally) -> Result<()> {
    let build_and_check = |tally: &mut Tally| {
        package::build_programs(tally, &PROGRAMS);
        tally.stop_if_failed()?;
        package::check(tally, &PROGRAMS)
    };
    tally.run_concurrently(build_and_check, package::rebuild_programs)?;

    package::finish_release(tally);
    package::compare_builds(tally);
    Ok(())
}

/// Builds and tests the packages, and runs all other checks meanwhile.
///
/// The release build is the longest step, and link-time optimization uses only one core. So it keeps the normal CPU
/// priority, and the slow checks fill the remaining cores. They can't start before the tests have ended, because the
/// manual's commands replace the programs in `target/debug`. Nor can the package checks, whose man pages the tests rewrite.
fn build_and_check_packages(tally: &mut Tally, after_tests: fn(&mut Tally)) -> Result<()> {
    let manual = Page::manual()?;
    check_style_and_documentation(tally)?;
    build_tests(tally)?;

    thread::scope(|scope| {
        let build = Background::start(scope, |tally| package::build_programs(tally, &PROGRAMS));
        run_tests_and_hosts(tally, after_tests)?;

        let check_packages = |tally: &mut Tally| {
            tally.step("Check licences and sources of all dependencies", None, check_dependencies);
            tally.wait_for(build);
            package::check(tally, &PROGRAMS)
        };
        tally.run_concurrently(check_packages, |tally| run_slow_checks(tally, &manual))
    })
}

/// Runs the tests and then `after_tests`, while the programs that embed telemetry are built and run.
fn run_tests_and_hosts(tally: &mut Tally, after_tests: fn(&mut Tally)) -> Result<()> {
    let targets = workspace::test_targets()?;
    let environment = AwkwardEnvironment::create()?;
    let test = |tally: &mut Tally| {
        run_tests(tally, &targets, &environment);
        after_tests(tally);
    };
    tally.run_concurrently(test, integration::run_hosts);
    Ok(())
}

/// Runs the checks that need no release binaries. Those that can use every core come last.
fn run_slow_checks(tally: &mut Tally, manual: &[Page]) {
    check_features_and_platforms(tally);

    let packages = "Package all crates for a registry, and compile the packages";
    tally.step(packages, Some("2 min"), libraries::check_published);

    check_manual(tally, manual);
    integration::run_slow_hosts(tally);
}

fn run_slowest_checks(tally: &mut Tally) {
    tally.tests(
        "Kill programs while they write",
        Some("5 min"),
        &[[&ALL[..], &["--tests", "--", "--include-ignored", "kill"]].concat()],
        &[("TELEMETRY_TEST_KILLS", "500")],
    );
    tally.step("Compile each pair of features", Some("5 min"), libraries::check_feature_pairs);
}

fn build_tests(tally: &mut Tally) -> Result<()> {
    let shell = workspace::shell()?;

    // Some tests run `cargo tree`, which needs more crates than a build does, and can't download them while testing.
    let fetch = cmd!(shell, "cargo fetch --locked --quiet");
    tally.step("Download the dependencies", None, || Ok(fetch.quiet().run()?));

    let build = cmd!(shell, "cargo test --locked --quiet {ALL...} --no-run");
    tally.step("Build the tests", Some("3 min"), || Ok(build.quiet().run()?));
    tally.stop_if_failed()
}

/// Runs the unit tests, the doctests, and the integration tests in `targets`.
///
/// The receiver's tests run last and on their own. The library gives up on a slow disk within seconds, so its tests and
/// the agent's would fail at random beside them.
fn run_tests(tally: &mut Tally, targets: &BTreeSet<String>, environment: &AwkwardEnvironment) {
    let variables = environment.variables();
    let run = |arguments: &[_]| [&ALL[..], arguments].concat();

    let mut others = vec!["--lib", "--bins"];
    for name in targets.iter().map(String::as_str) {
        if name != AGENT_TESTS && !RECEIVER_TESTS.contains(&name) {
            others.extend(["--test", name]);
        }
    }
    let runs = [run(&others), run(&["--doc"]), run(&["--test", AGENT_TESTS])];
    tally.tests("Run the unit tests, and test the libraries and the agent", Some("5 min"), &runs, &variables);

    let runs = RECEIVER_TESTS.map(|name| run(&["--test", name]));
    tally.tests("Test the receiver", Some("30 min"), &runs, &variables);

    start_without_bundled_roots(tally);
    open_pages(tally);
}

fn check_features_and_platforms(tally: &mut Tally) {
    tally.step("Compile each feature on its own", Some("2 min"), libraries::check_each_feature);
    check_lowest_versions(tally);
    cross::lint_all(tally);
}

pub(crate) fn check_lowest_versions(tally: &mut Tally) {
    let name = "Compile the libraries with the lowest versions of their dependencies";
    tally.step(name, Some("1 min"), libraries::check_lowest_versions);
}

/// Runs all `cargo deny` checks except advisories, whose database some machines can't download.
fn check_dependencies() -> Result<()> {
    let shell = workspace::shell()?;
    let cargo_deny = ensure_installed("cargo-deny", CARGO_DENY_VERSION)?;
    Ok(cmd!(shell, "{cargo_deny} --locked check licenses sources bans").run()?)
}

/// Tests startup without `webpki-roots`. This needs a separate build, because workspace builds always enable it.
fn start_without_bundled_roots(tally: &mut Tally) {
    let packages = ["--package", "usage-telemetry", "--package", "workspace-hack", "--no-default-features"];
    let run = [&packages[..], &["--test", "library", "empty_root_directory"]].concat();
    tally.tests_if(require_linux(), "Start a server without bundled root certificates", Some("1 min"), run);
}

/// Runs each page's browser tests as a separate step, so that a filter that matches none of them fails.
fn open_pages(tally: &mut Tally) {
    let run = |target| [&ALL[..], &["--test", target, "--", "--ignored", "browser"]].concat();
    let chromium = || require_programs(&["chromium"]);

    tally.tests_if(chromium(), "Open the settings page in a browser", None, run("page"));
    tally.tests_if(require_linux().and(chromium()), "Open the dashboard in a browser", None, run("receiver"));
}

fn require_linux() -> Result<()> {
    ensure!(cfg!(target_os = "linux"), Skipped("it needs Linux".to_owned()));
    Ok(())
}

/// Checks formatting and lints. Any failure ends the run, so that later steps don't repeat compiler errors.
fn check_style(tally: &mut Tally) -> Result<()> {
    tally.step("Check formatting", None, check_formatting);
    tally.step("Lint", Some("2 min"), lint);
    tally.stop_if_failed()
}

/// Runs the checks that are quick and often fail, so that a long run can end early.
fn check_style_and_documentation(tally: &mut Tally) -> Result<()> {
    check_style(tally)?;
    tally.step("Build the API documentation", Some("1 min"), build_documentation);
    tally.stop_if_failed()
}

fn check_formatting() -> Result<()> {
    let shell = workspace::shell()?;
    cmd!(shell, "cargo fmt --all --check").quiet().run()?;

    // The examples are outside the workspace.
    for example in shell.read_dir("examples")? {
        let manifest = example.join("Cargo.toml");
        if manifest.exists() {
            cmd!(shell, "cargo fmt --check --manifest-path {manifest}").quiet().run()?;
        }
    }
    Ok(())
}

fn lint() -> Result<()> {
    let shell = workspace::shell()?;
    Ok(cmd!(shell, "cargo clippy --locked --quiet {ALL...} --all-targets -- --deny warnings").quiet().run()?)
}

/// Builds the API documentation, and fails on any warning, such as a broken link.
fn build_documentation() -> Result<()> {
    let shell = workspace::shell()?;
    let build = cmd!(shell, "cargo doc --locked --quiet {ALL...} --no-deps");
    Ok(build.env("RUSTDOCFLAGS", "--deny warnings").quiet().run()?)
}

/// The node URL that the manual's commands use.
const NODE_URL: &str = "http://127.0.0.1:2113";

/// A shell prelude that skips the setup, test and packaging commands, because CI runs them as separate steps. It installs
/// debug builds, because the release profile always optimizes the receiver.
const SHELL_PRELUDE: &str = r#"
.ci/tools() { :; }
cargo() {
    case "$*" in
        "test --workspace" | "xtask package") ;;
        install*) command cargo "$@" --debug ;;
        *) command cargo "$@" ;;
    esac
}
"#;

/// Runs the manual's Cargo commands, and compares their output with what the manual shows.
fn check_manual(tally: &mut Tally, manual: &[Page]) {
    begin("Run the manual's commands in this repository", Some("10 min"));
    for page in manual {
        for block in page.code_blocks().iter().filter(|block| block.place() == Place::Repository) {
            let command = block.text.split(['#', '\n']).next().unwrap_or_default();
            tally.check(&format!("{}: {}", page.path, command.trim_end()), || run_block(block));
        }
    }
}

fn run_block(block: &CodeBlock) -> Result<()> {
    let root = workspace::root()?;
    let node = Node::recorded("25.0/defaults").start()?;
    let scratch = tempfile::tempdir()?;
    let crate_directory = scratch.path().join("crate").display().to_string();
    let commands = block.text.replace(NODE_URL, &node.url()).replace("DIR", &crate_directory);
    // The reader's server isn't in this workspace, so the library stands in for it.
    let commands = commands.replace("--package my-server", "--package usage-telemetry");

    let mut shell = Command::new("bash");
    shell.args(["-euc", &format!("exec 2>&1\n{SHELL_PRELUDE}{commands}")]).current_dir(&root);
    shell.env("CARGO_TARGET_DIR", root.join("target")).env("CARGO_INSTALL_ROOT", scratch.path());
    // The manual's release builds only show that the commands work, so they needn't be optimized.
    shell.env("CARGO_PROFILE_RELEASE_OPT_LEVEL", "0").envs(required_variables());

    let output = shell.output()?;
    let printed = String::from_utf8_lossy(&output.stdout);
    ensure!(output.status.success(), "{printed}");
    block.check_output(&printed.replace(&node.url(), NODE_URL))
}
