//! Generates the man pages and shell completions that `cargo xtask package` includes in the packages.

use std::fs;
use std::path::Path;

use anyhow::Result;
use clap::Command;
use clap_complete::Shell;

/// Git ignores this directory.
const GENERATED: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../packaging/generated");

const SHELLS: [Shell; 3] = [Shell::Bash, Shell::Fish, Shell::Zsh];

/// Writes a man page for each subcommand, and completions for each shell, to `packaging/generated/PROGRAM`. `sections`
/// is roff source to append to the main page.
pub fn write_manual_pages(program: &Command, sections: &str) -> Result<()> {
    let name = program.get_name();
    let directory = Path::new(GENERATED).join(name);

    // Clear out stale pages for commands that have been removed.
    if directory.exists() {
        fs::remove_dir_all(&directory)?;
    }
    fs::create_dir_all(&directory)?;

    for shell in SHELLS {
        clap_complete::generate_to(shell, &mut program.clone(), name, &directory)?;
    }

    clap_mangen::generate_to(program.clone(), &directory)?;
    let page = directory.join(format!("{name}.1"));
    let text = fs::read_to_string(&page)?;
    Ok(fs::write(page, text + sections)?)
}
