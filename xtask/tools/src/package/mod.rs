//! `cargo xtask package`: builds the release artifacts, and tests them in Debian containers with the manual's commands
//! and the scripts in `packaging/tests`.

mod build;
mod formats;
mod licences;
mod machine;
mod name_server;
mod sysroot;

use std::path::Path;
use std::time::Duration;
use std::{env, fs};

use anyhow::{Context, Result, ensure};
use telemetry_testkit::{Authority, CodeBlock, Collector, Flaw, Node, Page, Place};
use xshell::cmd;
use xtask::PROGRAMS;

use self::build::{BuildDirectories, Linkage};
use self::formats::buildah;
pub(crate) use self::formats::{VERSION, downloads, write_checksums};
use self::machine::Machine;
use self::name_server::start_name_server;
use self::sysroot::{OLDEST_RELEASE, RELEASES};
use crate::checking::{Tally, begin};
use crate::terminal::line;
use crate::workspace;

type Check = fn(&str) -> Result<()>;

const LINKAGES: [Linkage; 2] = [Linkage::Dynamic, Linkage::Static];

/// The most that the agent's binary in the Debian package may take, in bytes. It leaves room for gradual growth, but not
/// for an unused crypto provider, which takes over 1 MB.
const AGENT_SIZE_BUDGET: u64 = 6_500_000;

/// Builds the release binaries of these programs.
pub(crate) fn build_programs(tally: &mut Tally, programs: &[impl AsRef<str>]) {
    for program in programs {
        let program = program.as_ref();
        tally.step(&format!("Build {program} for release"), Some("15 min"), || BuildDirectories::new()?.build(program));
    }
}

/// Builds the release binaries again, from a copy of the source in another directory.
pub(crate) fn rebuild_programs(tally: &mut Tally) {
    tally.step("Rebuild the programs in a different directory", Some("25 min"), || {
        let directories = BuildDirectories::for_rebuild()?;
        workspace::copy_source(&directories.source)?;
        PROGRAMS.into_iter().try_for_each(|program| directories.build(program))
    });
}

/// Packages the binaries from [`build_programs`], and tests the packages.
pub(crate) fn check(tally: &mut Tally, programs: &[impl AsRef<str>]) -> Result<()> {
    let shell = workspace::shell()?;
    let downloads = downloads()?;
    shell.remove_path(&downloads)?;
    shell.create_dir(&downloads)?;

    for program in programs {
        build_and_test(program.as_ref(), tally);
    }
    Ok(())
}

/// Checks that each program is free of this machine's paths, and writes its SBOM next to the packages from [`check`].
pub(crate) fn finish_release(tally: &mut Tally) {
    for program in PROGRAMS {
        tally.step(&format!("Search {program} for local paths"), None, || {
            let built = BuildDirectories::new()?;
            LINKAGES.into_iter().try_for_each(|linkage| check_no_local_paths(&built.binary_path(program, linkage)))
        });
        tally.step(&format!("List the components of {program}"), None, || formats::write_sbom(program));
    }
}

/// Checks that [`rebuild_programs`] led to identical binaries and Debian packages.
pub(crate) fn compare_builds(tally: &mut Tally) {
    for program in PROGRAMS {
        tally.step(&format!("Compare both builds of {program}"), None, || check_reproducible(program));
    }
}

fn check_reproducible(name: &str) -> Result<()> {
    let first = BuildDirectories::new()?;
    let second = BuildDirectories::for_rebuild()?;
    for linkage in LINKAGES {
        compare(&first.binary_path(name, linkage), &second.binary_path(name, linkage))?;
    }

    // Generating the man pages in the copy would leave test libraries with its paths in the shared target directory.
    // Cargo doesn't notice that, so later tests would read and write the copy's files.
    let shell = workspace::shell()?;
    let packaging = second.source.join("packaging");
    cmd!(shell, "cp --recursive packaging/generated {packaging}").quiet().run()?;

    let rebuilt = second.target.join("again.deb");
    formats::pack_debian(name, &second, &rebuilt)?;
    compare(&formats::debian_path(name)?, &rebuilt)
}

fn compare(first: &Path, second: &Path) -> Result<()> {
    let sum = sha256(first)?;
    let again = sha256(second)?;
    ensure!(sum == again, "{} has the SHA-256 {sum}, but {} has {again}", first.display(), second.display());
    line(format_args!("         {sum}  {}", first.display()));
    Ok(())
}

/// Fails if the binary contains the workspace or home directory, which would make the build unreproducible.
fn check_no_local_paths(program: &Path) -> Result<()> {
    let text = fs::read(program)?;
    let root = workspace::root()?;
    let homes = [Some(root), env::home_dir()];
    for folder in homes.into_iter().flatten().map(|folder| folder.into_os_string().into_encoded_bytes()) {
        let is_embedded =
            text.windows(folder.len() + 1).any(|found| found.starts_with(&folder) && found.ends_with(b"/"));
        ensure!(!is_embedded, "{} contains the directory {}", program.display(), String::from_utf8_lossy(&folder));
    }
    Ok(())
}

fn sha256(file: &Path) -> Result<String> {
    let shell = workspace::shell()?;
    let printed = cmd!(shell, "sha256sum {file}").quiet().read()?;
    Ok(printed.split_whitespace().next().context("no sum")?.to_owned())
}

fn build_and_test(program: &str, tally: &mut Tally) {
    begin(&format!("Build and test the packages of {program}"), Some("5 min"));
    let checks: [(&str, Check); 8] = [
        ("Debian package", formats::build_debian),
        ("can be installed on Ubuntu 22.04", formats::check_c_library),
        ("tarball", formats::make_tarball),
        ("image", formats::build_image),
        ("sums", |_| write_checksums()),
        ("installed with the manual's commands", check_manual),
        ("installed, run, upgraded and removed", check_package),
        ("run from its image", check_image),
    ];

    for (name, check) in checks {
        tally.check(&format!("{program}, {name}"), || check(program));
    }

    // The agent runs beside every node, so only its size has a budget.
    if program == "telemetry-agent" {
        tally.check(&format!("{program}, within its size budget"), || {
            check_agent_size(&BuildDirectories::new()?.binary_path(program, Linkage::Dynamic))
        });
    }
}

fn check_agent_size(binary: &Path) -> Result<()> {
    let size = fs::metadata(binary).with_context(|| binary.display().to_string())?.len();
    ensure!(
        size <= AGENT_SIZE_BUDGET,
        "the agent takes {size} bytes, but its budget is {AGENT_SIZE_BUDGET}. \
        Fix: find the cause with `cargo xtask bench features`, or raise AGENT_SIZE_BUDGET"
    );
    Ok(())
}

/// A shell prelude for running the manual's commands as root. It retries the receiver, because a script doesn't pause
/// between commands as an operator would. The agent's commands must wait for the service by themselves.
const SHELL_PRELUDE: &str = r#"
sudo() { "$@"; }
retry() {
    for _ in {1..100}; do command "$@" && return; sleep 0.1; done
    return 1
}
telemetry-receiver() { retry telemetry-receiver "$@"; }
"#;

/// Installs and removes the package using the manual's commands.
fn check_manual(program: &str) -> Result<()> {
    let machine = Machine::boot(OLDEST_RELEASE)?;
    copy_downloads(&machine)?;
    // With an instant node, the agent would usually be ready before the next command in any case.
    let latency = Duration::from_millis(100);
    let _node = machine.in_network(|| Node::recorded("25.0/defaults").late(latency).at_usual_port().start())?;
    fs::write(machine.path("/root/password.txt"), "changeit\n")?;

    for page in Page::manual()? {
        for CodeBlock { text, .. } in page.code_blocks().iter().filter(|block| is_about(program, block)) {
            machine.run(&format!("{SHELL_PRELUDE}{text}"), &[]).with_context(|| format!("{}:\n{text}", page.path))?;
        }
    }
    Ok(())
}

/// Tests an upgrade from an earlier package, then runs the package's test script, on each Debian release.
fn check_package(program: &str) -> Result<()> {
    RELEASES.into_iter().try_for_each(|release| check_on_release(release, program).with_context(|| release.to_owned()))
}

fn check_on_release(release: &str, program: &str) -> Result<()> {
    let machine = Machine::boot(release)?;
    copy_downloads(&machine)?;
    copy_receiver_guides(&machine)?;
    run_script(&machine, "upgrade", &[("PROGRAM", program)])?;

    let (node, collector) = machine.in_network(|| Ok((Node::recorded("specified").start()?, Collector::start()?)))?;
    let address = node.url();
    let endpoint = collector.url();
    run_script(&machine, &format!("{program}-package"), &[("NODE", &address), ("ENDPOINT", &endpoint)])
}

/// Runs the image's test script against a name server, a node and a TLS collector.
fn check_image(program: &str) -> Result<()> {
    let machine = Machine::boot(OLDEST_RELEASE)?;
    let ca = Authority::new()?;
    let shell = workspace::shell()?;
    let copy = machine.path("/root/image");

    let archive = format!("docker-archive:{}", formats::image_path(program)?.display());
    let container = buildah(&shell, &["from", "--quiet", &archive])?.read()?;
    let root = buildah(&shell, &["mount", &container])?.read()?;
    cmd!(shell, "cp --archive {root} {copy}").quiet().run()?;
    buildah(&shell, &["rm", &container])?.read()?;
    shell.copy_file(format!("packaging/{program}.Containerfile"), machine.path("/root/Containerfile"))?;

    fs::copy(ca.file(), machine.path("/root/authority.pem"))?;
    let certificate = ca.certificate(Flaw::None)?;
    let (node, collector) = machine.in_network(|| {
        start_name_server()?;
        Ok((Node::recorded("25.0/defaults").start()?, Collector::encrypted(certificate)?))
    })?;
    let node = node.url().replace("127.0.0.1", "node.test");
    let endpoint = collector.url().replace("127.0.0.1", "localhost");

    run_script(&machine, &format!("{program}-image"), &[("NODE", &node), ("ENDPOINT", &endpoint)])
}

fn copy_downloads(machine: &Machine) -> Result<()> {
    let shell = workspace::shell()?;
    let files = downloads()?.join(".");
    let copy = machine.path("/root");
    Ok(cmd!(shell, "cp --recursive {files} {copy}").quiet().run()?)
}

/// Writes the commands of each section of the receiver's guides to a file, such as
/// `/root/guides/install.md#install-it-as-a-service`, so that a test script can follow them.
///
/// This includes `text` blocks, which other tests skip because their commands need a prepared machine.
fn copy_receiver_guides(machine: &Machine) -> Result<()> {
    let shell = workspace::shell()?;
    for page in Page::manual()? {
        let Some(name) = page.path.strip_prefix("docs/receiver/") else { continue };

        for text in page.text.split("\n##") {
            let section = Page { path: page.path.clone(), text: format!("##{text}") };
            let anchor = section.anchors().into_iter().next().context("a section has no heading")?;
            let blocks = section.code_blocks().into_iter().filter(|block| matches!(&*block.language, "sh" | "text"));
            let commands: String = blocks.map(|block| block.text).collect();
            shell.write_file(machine.path(&format!("/root/guides/{name}#{anchor}")), commands)?;
        }
    }
    Ok(())
}

fn run_script(machine: &Machine, name: &str, variables: &[(&str, &str)]) -> Result<()> {
    let script = workspace::root()?.join("packaging/tests").join(name).with_extension("sh");
    machine.run(&fs::read_to_string(&script)?, variables).with_context(|| script.display().to_string())
}

/// Returns `true` if the block needs a Debian system and mentions no packaged program other than `program`.
fn is_about(program: &str, block: &CodeBlock) -> bool {
    let mentions_other = PROGRAMS.iter().any(|other| *other != program && block.text.contains(other));
    block.place() == Place::Debian && !mentions_other
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn agent_that_exceeds_its_size_budget_fails() {
        let binary = tempfile::NamedTempFile::new().unwrap();

        binary.as_file().set_len(AGENT_SIZE_BUDGET).unwrap();
        check_agent_size(binary.path()).unwrap();

        binary.as_file().set_len(AGENT_SIZE_BUDGET + 1).unwrap();
        check_agent_size(binary.path()).unwrap_err();
    }
}
