//! Manual pages and completions of a program. `cargo xtask package` puts them into the packages.

use std::fs;
use std::path::Path;

use anyhow::Result;
use clap::Command;
use clap_complete::Shell;

/// Git ignores this directory.
const GENERATED: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../packaging/generated");

const SHELLS: [Shell; 3] = [Shell::Bash, Shell::Fish, Shell::Zsh];

/// Writes a manual page for each command of a program, and completions for each shell, into `packaging/generated/PROGRAM`.
/// The program's main page ends with `sections`, in the format of manual pages.
pub fn write_manual_pages(program: &Command, sections: &str) -> Result<()> {
    let name = program.get_name();
    let directory = Path::new(GENERATED).join(name);

    // It can have pages of removed commands.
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
