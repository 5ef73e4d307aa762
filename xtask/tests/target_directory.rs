//! `cargo xtask` looks for programs where Cargo has built them.

use std::env;
use std::path::Path;
use std::process::Command;

/// Cargo treats this like `build.target-dir` in a configuration file.
const VARIABLE: &str = "CARGO_BUILD_TARGET_DIR";

#[test]
fn configured_target_directory_is_used() -> anyhow::Result<()> {
    // The backslash tests the unescaping of Cargo's JSON output.
    let configured = Path::new(env!("CARGO_TARGET_TMPDIR")).join(r"my größe\builds");

    if env::var_os(VARIABLE).is_some_and(|directory| directory == configured) {
        assert_eq!(xtask::target()?, configured);
        return Ok(());
    }

    // A test can't safely change its own environment, so it runs itself again.
    let output = Command::new(env::current_exe()?).env(VARIABLE, configured).env_remove("CARGO_TARGET_DIR").output()?;
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stdout));
    Ok(())
}
