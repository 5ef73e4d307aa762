//! The command line of `cargo xtask`, for its two programs: `xtask` writes files and starts at once. It builds and runs
//! `xtask-tools`, in `tools`, for all other commands.

use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::{env, fmt};

use anyhow::{Context, Result};
use clap::builder::PossibleValuesParser;
use clap::{Args, Parser, ValueEnum};

/// The packaged programs. Program, crate and unit have the same name.
pub const PROGRAMS: [&str; 2] = ["telemetry-agent", "telemetry-receiver"];

/// Commands for contributors.
#[derive(Debug, Parser)]
#[command(bin_name = "cargo xtask")]
pub enum Command {
    /// Start a simulated node, the agent, the receiver and its dashboard.
    Demo,
    /// Start only a simulated node, for trying the agent.
    Node {
        /// Let only users read the node.
        #[arg(long)]
        users: bool,
    },
    /// Run all checks of a change.
    Ci {
        /// Only check the format, lints and unit tests.
        #[arg(long)]
        quick: bool,
        /// Also build and test the packages, and check the licences.
        #[arg(long, conflicts_with = "quick")]
        packages: bool,
        /// Run one half, for two machines.
        #[arg(long, value_name = "HALF", conflicts_with_all = ["quick", "packages"])]
        only: Option<Half>,
    },
    /// Lint all code for macOS and Windows. Adds their standard libraries if they are missing.
    Cross,
    /// Write the crate of a new section or sink.
    New(NewCrate),
    /// List all fields that can be sent, in telemetry-providers/CATALOGUE.md.
    Catalogue,
    /// List new public items of the libraries, in xtask/public-api/added.txt.
    PublicApi {
        /// Change nothing. Check the list, and run programs that users wrote against earlier releases.
        #[arg(long)]
        check: bool,
    },
    /// Build the libraries with the oldest dependencies that they allow.
    LowestVersions {
        /// An older toolchain of rustup, such as 1.85. It builds the libraries without Graviola.
        #[arg(long, value_name = "NAME")]
        toolchain: Option<String>,
    },
    /// Build and test the Debian packages, tarballs and images.
    Package {
        /// The programs.
        #[arg(value_parser = PossibleValuesParser::new(PROGRAMS), default_values = PROGRAMS)]
        programs: Vec<String>,
    },
    /// Run all checks of a release, build its files and tag it.
    Release {
        /// Do everything except the tag.
        #[arg(long)]
        dry_run: bool,
        /// Only build and test the files for this processor. Another machine runs the other checks.
        #[arg(long, requires = "dry_run")]
        packages_only: bool,
        /// The version that Cargo.toml already has.
        version: String,
    },
    /// Measure size, speed and memory. Fails if memory or a ratio is over its budget.
    Bench {
        /// What to measure. Without it, everything except the features.
        part: Option<Part>,
        /// Also measure this build of the receiver, such as that of the last release.
        #[arg(long, value_name = "PROGRAM")]
        other_receiver: Option<PathBuf>,
    },
    /// Build programs on top of this workspace as its users would, and run them.
    ///
    /// The first three cases show its three uses. Each prints what it built, and the report that the receiver stored.
    Integration {
        /// The case to run. Without it, all of them run.
        case: Option<Case>,
    },
}

/// A half of the checks of a change. Together, they are all of them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Half {
    /// Build and run the tests, and programs that embed telemetry.
    Tests,
    /// Check format, lints, other systems, single features, documentation and the public API.
    Checks,
}

/// The crate that `cargo xtask new` writes.
#[derive(Args, Debug)]
pub struct NewCrate {
    /// What to write.
    pub kind: Kind,
    /// Lowercase words with hyphens, such as `disk-caches`.
    pub name: String,
    /// Write a crate outside this workspace, which depends on it by path.
    #[arg(long, value_name = "DIR")]
    pub path: Option<PathBuf>,
    /// Write a section that reads a KurrentDB node instead of this machine.
    #[arg(long)]
    pub reads_node: bool,
}

/// A kind of crate.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Kind {
    /// A section: one object of the report, with the provider that collects it.
    Section,
    /// A sink: one output for reports.
    #[value(alias = "channel")]
    Sink,
}

/// A case of `cargo xtask integration`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Case {
    /// The agent with all sections reads a simulated node, and sends a report to the real receiver.
    WholeAgent,
    /// An agent with three sections, chosen by Cargo features, sends exactly these.
    ChosenSections,
    /// Another team's section reads the node in their own agent, and the receiver stores it.
    #[value(alias = "third-party-agent")]
    ThirdPartySection,
    /// An own agent takes this workspace from a git URL, without a warning, and sends through its own sink.
    GitAgent,
    /// An own agent has a sink with its own reqwest client, which works beside the agent's.
    ReqwestAgent,
    /// An own agent has another name and no log sink. It shows its notice, and `check` uses that name.
    RenamedAgent,
    /// A server embeds telemetry with a section and a sink of other teams.
    ThirdParty,
    /// A program reads two sections of a node without the agent.
    ThirdPartyNode,
    /// A web server has a page on which its users switch reports off.
    ServerPage,
    /// A server sends with its own HTTP client, gains at most 45 crates, and can compile telemetry out.
    LightServer,
    /// Programs that were written for earlier releases still compile and work.
    UserPrograms,
    /// A program in C links telemetry as a shared and as a static library.
    CHost,
    /// A server on a processor without AVX2 says that it has no TLS.
    OldProcessor,
    /// The program in C also works with the smallest build. This takes minutes.
    CHostSmallest,
    /// A server that uses ring can leave out Graviola. This takes minutes.
    HostRing,
    /// Telemetry does not change a server's own TLS clients. This takes minutes.
    HostTls,
}

/// The name on the command line.
impl fmt::Display for Case {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.to_possible_value().ok_or(fmt::Error)?.get_name())
    }
}

/// The parts that can be measured.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Part {
    /// The agent: its size, start and end, and what it needs while it waits.
    Agent,
    /// The receiver under load: reports a second, and memory.
    Receiver,
    /// The dashboard's pages with a million installations, and with a million reports. Takes some minutes.
    Dashboard,
    /// What each feature adds to the agent. Updates docs/reference/benchmarks.md, and takes ten minutes or more.
    Features,
    /// What the library and the light build add to a small server. Updates docs/reference/benchmarks.md, and takes ten minutes.
    Library,
}

/// Reads the command line, and runs a command.
pub fn run(run: impl FnOnce(Command) -> Result<()>) -> ExitCode {
    match run(Command::parse()) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            terminal::line(format_args!("xtask: {error:#}"));
            ExitCode::FAILURE
        }
    }
}

/// The root of the workspace.
pub fn root() -> Result<PathBuf> {
    // Cargo names the package that it runs. The program itself can come from another clone with the same target directory.
    let own = env::var_os("CARGO_MANIFEST_DIR").unwrap_or_else(|| env!("CARGO_MANIFEST_DIR").into());
    let root = Path::new(&own).ancestors().find(|folder| folder.join("xtask/workspace-hack").is_dir());
    root.map(Path::to_owned).context("xtask is in no workspace")
}

/// Output for people.
#[expect(clippy::print_stdout, reason = "all output of xtask is here")]
pub mod terminal {
    use std::fmt;

    /// Prints a headline.
    pub fn headline(text: impl fmt::Display) {
        println!("\n== {text}");
    }

    /// Prints a line.
    pub fn line(text: impl fmt::Display) {
        println!("{text}");
    }

    /// Prints an indented block.
    pub fn block(text: &str) {
        text.lines().for_each(|line| println!("   {line}"));
    }
}
