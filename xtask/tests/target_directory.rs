//! `cargo xtask` looks for programs where Cargo has built them.

use std::env;
use std::path::Path;

use telemetry_testkit::Rerun;

/// Cargo treats this like `build.target-dir` in a configuration file.
const VARIABLE: &str = "CARGO_BUILD_TARGET_DIR";

#[test]
fn configured_target_directory_is_used() {
    // The backslash tests the unescaping of Cargo's JSON output.
    let configured = Path::new(env!("CARGO_TARGET_TMPDIR")).join(r"my größe\builds");

    if Rerun::is_child() {
        assert_eq!(xtask::target().unwrap(), configured);
        return;
    }

    // A test can't safely change its own environment. The child inherits the rest, which Cargo and rustup need.
    let inherited = env::vars_os().filter(|(name, _)| name != "CARGO_TARGET_DIR");
    Rerun::this_test().variables(inherited).variable(VARIABLE, configured).run();
}
