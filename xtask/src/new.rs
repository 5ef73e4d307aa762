//! `cargo xtask new`: writes the crate of a section or a sink.

use std::fs;
use std::path::{Component, Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};
use xtask::terminal::line;
use xtask::{Kind, root};

/// Files with placeholders in place of names.
type Template = &'static [(&'static str, &'static str)];

const SECTION: Template = &[
    ("README.md", include_str!("../templates/section/README.md")),
    ("src/lib.rs", include_str!("../templates/section/src/lib.rs")),
];

/// Reads the section from a node.
const SOURCE: &str = include_str!("../templates/section/source.rs");

/// The code is that of an example, with other names.
const SINK: Template = &[
    ("README.md", include_str!("../templates/sink/README.md")),
    ("src/lib.rs", include_str!("../../examples/channel/src/lib.rs")),
    ("tests/alone.rs", include_str!("../../examples/channel/tests/alone.rs")),
];

/// The files that list all sections.
const LISTS: [&str; 5] = [
    "Cargo.toml",
    "telemetry-agent/Cargo.toml",
    "telemetry-kurrentdb/Cargo.toml",
    "telemetry-providers/Cargo.toml",
    "telemetry-providers/src/lib.rs",
];

/// The new section is listed after this one in all lists.
const NEIGHBOUR: &str = "persistent-subscriptions";

/// Writes a crate into a directory outside this workspace, or else as a member of it.
pub(crate) fn write(kind: Kind, name: &str, outside: Option<&Path>) -> Result<()> {
    let is_word = |word: &str| !word.is_empty() && word.bytes().all(|letter| letter.is_ascii_lowercase());
    ensure!(
        name.split('-').all(is_word),
        "invalid name {name:?}: use lowercase letters and hyphens, such as disk-caches"
    );
    let (package, directory) = match kind {
        Kind::Section => (format!("telemetry-provider-{name}"), format!("telemetry-providers/{name}")),
        Kind::Sink => (format!("telemetry-{name}-sink"), format!("telemetry-{name}-sink")),
    };
    if let Some(path) = outside {
        let source = format!("path = \"../{name}\"");
        write_files(kind, name, name, &source, path, include_str!("../templates/outside.toml"))?;
        line(format_args!("Wrote {0}. Its test: cd {0} && cargo test", path.display()));
        return Ok(());
    }
    let (root, source) = (root()?, r#"git = "https://git.example.com/telemetry.git""#);
    write_files(kind, name, &package, source, &root.join(&directory), include_str!("../templates/Cargo.toml"))?;
    match kind {
        Kind::Section => {
            write_source(name)?;
            list_section(name, &directory)
        }
        Kind::Sink => {
            let manifest = root.join("Cargo.toml");
            let text = fs::read_to_string(&manifest)?;
            fs::write(manifest, text.replacen("# Libraries\n", &format!("# Libraries\n    \"{package}\",\n"), 1))?;
            line(format_args!("Wrote {package}. Its test: cargo test --package {package}"));
            Ok(())
        }
    }
}

/// Writes the source of a section for nodes, with its lines in the list of sources.
fn write_source(name: &str) -> Result<()> {
    let (module, type_name) = (name.replace('-', "_"), type_name(name));
    let directory = root()?.join("telemetry-kurrentdb/src/sections");
    let placeholders = [("FIELD", field(name)), ("MODULE", module.clone()), ("TYPE", type_name.clone())];
    let source = placeholders.iter().fold(SOURCE.to_owned(), |text, (key, value)| text.replace(key, value));
    fs::write(directory.join(format!("{module}.rs")), source)?;

    let list = directory.join("mod.rs");
    let mut text = fs::read_to_string(&list)?;
    for (neighbour, line) in [
        ("#[cfg(feature = \"cluster\")]\n", format!("#[cfg(feature = \"{name}\")]\nmod {module};\n")),
        ("            $nodes \"cluster\" ", format!("            $own \"{name}\" {module}::{type_name}\n")),
    ] {
        ensure!(text.contains(neighbour), "{} has no line {neighbour:?}", list.display());
        text = text.replacen(neighbour, &(line + neighbour), 1);
    }
    Ok(fs::write(list, text)?)
}

/// Adds a section such as `disk-caches` to all lists.
fn list_section(name: &str, directory: &str) -> Result<()> {
    let root = root()?;
    for file in LISTS {
        let file = root.join(file);
        let text = fs::read_to_string(&file)?;
        fs::write(file, with_neighbour(&text, name))?;
    }
    // It sorts the new lines.
    let status = Command::new("cargo").args(["fmt", "--all"]).current_dir(root).status()?;
    ensure!(status.success(), "cargo fmt ended with {status}");
    line(format_args!(
        "Wrote the fields in {directory}/src/lib.rs, and what a node supplies in telemetry-kurrentdb/src/sections/{}.rs.\n\
         Change both, then run `cargo xtask catalogue`. CONTRIBUTING.md has the next steps.\n\
         To see the section in a report: cargo run --bin telemetry-agent -- preview --no-node",
        name.replace('-', "_")
    ));
    Ok(())
}

fn write_files(kind: Kind, name: &str, package: &str, source: &str, directory: &Path, manifest: &str) -> Result<()> {
    ensure!(!directory.exists(), "{} exists already: choose another name", directory.display());
    let crate_name = package.replace('-', "_");
    let (files, type_name, description) = match kind {
        Kind::Section => (SECTION, type_name(name), format!("The section {name} of usage telemetry")),
        Kind::Sink => (SINK, channel_type(name), format!("The channel {name} of usage telemetry")),
    };
    let is_used =
        |(_, text): &(_, &str)| text.split(|letter: char| !letter.is_alphanumeric()).any(|word| word == type_name);
    ensure!(
        type_name == "Journal" || !files.iter().any(is_used),
        "the type {type_name} exists already: choose a longer name, such as acme-{name}"
    );
    fs::create_dir_all(directory).with_context(|| directory.display().to_string())?;
    let core = relative(&root()?.join("telemetry-core"), &directory.canonicalize()?).display().to_string();
    let placeholders = [
        // The names in the example come first, because new names can contain them.
        ("acme_journal", &*crate_name),
        ("Journal", &type_name),
        ("CORE", &core),
        ("CRATE", &crate_name),
        ("DESCRIPTION", &description),
        ("FIELD", &field(name)),
        ("PACKAGE", package),
        ("SOURCE", source),
        ("TYPE", &type_name),
    ];
    for (file, text) in [("Cargo.toml", manifest)].into_iter().chain(files.iter().copied()) {
        let text = placeholders.iter().fold(text.to_owned(), |text, (key, value)| text.replace(key, value));
        let file = directory.join(file);
        file.parent().map_or(Ok(()), fs::create_dir_all).with_context(|| directory.display().to_string())?;
        fs::write(file, text)?;
    }
    Ok(())
}

/// The channel `acme-syslog-file` has the type `AcmeSyslog`, and the setting `AcmeSyslogFile`.
fn channel_type(name: &str) -> String {
    type_name(["-file", "-sink", "-channel"].iter().find_map(|kind| name.strip_suffix(kind)).unwrap_or(name))
}

/// The way from one directory to another. Both are absolute.
fn relative(to: &Path, from: &Path) -> PathBuf {
    let shared = to.components().zip(from.components()).take_while(|(to, from)| to == from).count();
    let up = from.components().skip(shared).map(|_| Component::ParentDir);
    up.chain(to.components().skip(shared)).collect()
}

/// The section `disk-caches` has the type `DiskCaches`.
fn type_name(name: &str) -> String {
    name.split('-').map(|word| word[..1].to_uppercase() + &word[1..]).collect()
}

/// Reports call it `diskCaches`.
fn field(name: &str) -> String {
    format!("{}{}", &name[..1], &type_name(name)[1..])
}

/// Adds the name to each list that has the neighbour, and copies each statement that is about the neighbour.
fn with_neighbour(text: &str, name: &str) -> String {
    let listed = format!("\"{NEIGHBOUR}\",");
    let renamed =
        |text: &str| text.replace(NEIGHBOUR, name).replace(&NEIGHBOUR.replace('-', "_"), &name.replace('-', "_"));
    // A statement of Rust ends with a semicolon and has several lines, one of TOML is a line.
    let end = if text.starts_with("//!") { ";\n" } else { "\n" };
    let statements = text.split_inclusive(end).map(|statement| {
        if !statement.contains(NEIGHBOUR) {
            statement.to_owned()
        } else if statement.contains(&listed) {
            statement.replace(&listed, &format!("{listed} \"{name}\","))
        } else {
            format!("{statement}{}", renamed(statement))
        }
    });
    statements.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_channel_is_not_called_a_file_twice() {
        assert_eq!(["acme-syslog-file", "acme-syslog"].map(channel_type), ["AcmeSyslog"; 2]);
    }

    #[test]
    fn a_crate_depends_on_this_workspace_by_a_relative_path() {
        let way = |from: &str| relative(Path::new("/home/ann/telemetry/telemetry-core"), Path::new(from));
        assert_eq!(way("/home/ann/acme/disks"), Path::new("../../telemetry/telemetry-core"));
        assert_eq!(way("/home/ann/telemetry/disks"), Path::new("../telemetry-core"));
    }
}
