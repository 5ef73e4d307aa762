//! `cargo test` reuses the programs that `cargo xtask demo` has built.
//!
//! If a dev-dependency enables one more feature in a crate, Cargo recompiles that crate and everything that depends on it.
#![allow(clippy::unwrap_used, reason = "tests")]

use std::collections::BTreeSet;

use xshell::{Shell, cmd};

#[test]
fn tests_enable_no_extra_features_in_the_programs() {
    let programs = crates(&["--package=telemetry-agent", "--package=telemetry-receiver", "--edges=no-dev"]);
    let built = crates(&["--workspace", "--edges=no-dev"]);
    let tested = crates(&["--workspace"]);

    let is_in_programs = |changed: &&Crate| programs.iter().any(|used| used.package == changed.package);
    let rebuilt: Vec<_> = built.difference(&tested).filter(is_in_programs).collect();

    assert!(rebuilt.is_empty(), "tests add features to {rebuilt:?}. Fix: enable them in xtask/workspace-hack");
}

/// The `cargo xtask` alias selects only its own package, so that it also works in a member's directory. The test is
/// Linux-only, because other platforms enable different features from those in xtask's manifest.
#[test]
#[cfg(target_os = "linux")]
fn standalone_xtask_build_matches_workspace_features() {
    let alone = crates(&["--package=xtask", "--edges=no-dev"]);
    let together = crates(&["--workspace", "--edges=no-dev"]);

    let rebuilt: Vec<_> = alone.difference(&together).collect();

    assert!(rebuilt.is_empty(), "the workspace adds features to {rebuilt:?}. Fix: enable them in xtask/Cargo.toml");
}

#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Crate {
    package: String,
    features: String,
}

/// Returns the crates that `cargo tree` lists with these options.
fn crates(options: &[&str]) -> BTreeSet<Crate> {
    let shell = Shell::new().unwrap();
    let format = "{p}|{f}";
    let tree = cmd!(shell, "cargo tree --locked --quiet --color=never --prefix=none --format={format} {options...}")
        .read()
        .unwrap();

    // Cargo marks repeated crates with an asterisk.
    let entries = tree.lines().filter_map(|line| line.trim_end_matches(" (*)").split_once('|'));
    entries.map(|(package, features)| Crate { package: package.to_owned(), features: features.to_owned() }).collect()
}
