//! Collects the licence texts of a program and of the crates that it links, which every download must include.
//!
//! The texts come from the crates' own sources, and glibc's from the Debian system that it is linked from, so no web
//! service is needed.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use xshell::cmd;

use crate::workspace::{self, Package, list_files_recursively};

/// The file's name, in `/usr/share/doc/PROGRAM`.
pub(super) const FILE_NAME: &str = "LICENSES.txt";

const APACHE: &str = include_str!("../../../../LICENSE-APACHE");
const MIT: &str = include_str!("../../../../LICENSE-MIT");

/// How the names of licence files, and of directories that hold them, start.
const LICENCE_PREFIXES: [&str; 4] = ["COPYING", "LICENCE", "LICENSE", "UNLICENSE"];

/// The same for attributions, which accompany a licence but don't replace it.
const NOTICE_PREFIXES: [&str; 2] = ["COPYRIGHT", "NOTICE"];

/// glibc's copyright notices on a Debian system, and the licence that they only refer to.
const GLIBC_FILES: [&str; 2] = ["usr/share/doc/libc6/copyright", "usr/share/common-licenses/LGPL-2.1"];

/// Returns the file's contents for a program that is built for `target`, and linked with glibc dynamically.
pub(super) fn collect(program: &str, target: &str) -> Result<String> {
    Ok(crate_texts(program, target)?.render(program))
}

/// Returns the file's contents for a program that is linked statically with the glibc in `sysroot`.
pub(super) fn collect_with_glibc(program: &str, target: &str, sysroot: &Path) -> Result<String> {
    let shell = workspace::shell()?;

    let mut texts = crate_texts(program, target)?;
    for file in GLIBC_FILES {
        texts.add("The GNU C Library (LGPL-2.1-or-later)", &shell.read_file(sysroot.join(file))?);
    }
    Ok(texts.render(program))
}

fn crate_texts(program: &str, target: &str) -> Result<Texts> {
    let mut texts = Texts::default();
    texts.add(program, APACHE);
    texts.add(program, MIT);
    texts.add("The Rust standard library", APACHE);

    let linked = linked_crates(program, target)?;
    let packages = workspace::packages_with_dependencies(target)?;
    for package in &packages {
        let name = format!("{} v{}", package.name, package.version);
        let is_third_party = package.source.is_some();

        if is_third_party && linked.contains(&name) {
            let directory = licence_directory(package, &packages)?;
            let licence = package.license.as_deref().unwrap_or_default();
            for text in read_texts(&directory, licence).with_context(|| format!("can't read the licence of {name}"))? {
                texts.add(&format!("{name} ({licence})"), &text);
            }
        }
    }
    Ok(texts)
}

/// Returns the directory that holds a crate's licence.
fn licence_directory(package: &Package, packages: &[Package]) -> Result<PathBuf> {
    if !["libmimalloc-sys", "mimalloc"].contains(&package.name.as_str()) {
        return Ok(package.manifest_path.with_file_name(""));
    }

    // These crates refer to the licence of their repository, which is published only beside its C code.
    let with_c_code = packages.iter().find(|package| package.name == "libmimalloc-sys");
    Ok(with_c_code.context("libmimalloc-sys is missing")?.manifest_path.with_file_name("mimalloc"))
}

/// Each distinct text, with the components that ship it. Most crates share a text with many others.
#[derive(Default)]
struct Texts(BTreeMap<String, BTreeSet<String>>);

impl Texts {
    fn add(&mut self, component: &str, text: &str) {
        let text = text.replace("\r\n", "\n").trim_matches('\n').to_owned();
        self.0.entry(text).or_default().insert(component.to_owned());
    }

    fn render(self, program: &str) -> String {
        let mut entries: Vec<_> = self.0.into_iter().map(|(text, components)| (components, text)).collect();
        entries.sort();

        let rule = "=".repeat(80);
        let mut file = format!("These are the licences of {program} and of the libraries that it links.\n");
        for (components, text) in entries {
            let components = Vec::from_iter(components).join("\n");
            file += &format!("\n{rule}\n{components}\n{rule}\n\n{text}\n");
        }
        file
    }
}

/// Returns names such as `ring v0.17.14`. `cargo metadata` can't tell, because it unifies the whole workspace's features.
fn linked_crates(program: &str, target: &str) -> Result<BTreeSet<String>> {
    let shell = workspace::shell()?;
    let tree = cmd!(shell, "cargo tree --locked --quiet --package {program} --target {target} --prefix none");
    let tree = tree.args(["--edges", "normal,no-proc-macro"]).quiet().read()?;

    Ok(tree.lines().map(|line| line.split(' ').take(2).collect::<Vec<_>>().join(" ")).collect())
}

/// Returns a crate's licences and attributions, including those of the code that it bundles in subdirectories.
fn read_texts(directory: &Path, expression: &str) -> Result<Vec<String>> {
    let mut texts = Vec::new();
    let mut has_own_licence = false;

    for file in list_files_recursively(directory)? {
        let path = file.strip_prefix(directory)?;
        let names: Vec<_> = path.iter().map(|name| name.to_string_lossy().to_uppercase()).collect();
        let is_licence = |name: &String| LICENCE_PREFIXES.iter().any(|prefix| name.starts_with(prefix));
        let is_notice = |name: &String| NOTICE_PREFIXES.iter().any(|prefix| name.starts_with(prefix));
        let is_code = path.extension().is_some_and(|extension| extension == "rs");

        if !is_code && names.iter().any(|name| is_licence(name) || is_notice(name)) {
            texts.push(String::from_utf8_lossy_owned(fs::read(&file)?));
            has_own_licence |= names.first().is_some_and(is_licence);
        }
    }

    // Unlike MIT, Apache-2.0 names no copyright holder, so its standard text fits every crate.
    if !has_own_licence {
        ensure!(
            offers_apache(expression),
            "the crate has no licence file, and Apache-2.0 doesn't satisfy {expression:?}. Fix: use a version that has one"
        );
        texts.push(APACHE.to_owned());
    }
    Ok(texts)
}

/// Returns whether Apache-2.0 alone satisfies an SPDX expression. Old crates write `/` for `OR`.
fn offers_apache(expression: &str) -> bool {
    let mut choices = expression.split(" OR ").flat_map(|choice| choice.split('/'));
    !expression.contains(" AND ") && choices.any(|choice| choice.trim() == "Apache-2.0")
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Reads a crate in which each file contains its own path.
    fn texts_of(files: &[&str], expression: &str) -> Result<Vec<String>> {
        let directory = tempfile::tempdir()?;
        for file in files {
            workspace::shell()?.write_file(directory.path().join(file), file)?;
        }

        let mut texts = read_texts(directory.path(), expression)?;
        texts.sort();
        Ok(texts)
    }

    #[test]
    fn notices_and_licences_of_bundled_code_are_included() {
        let files = ["LICENSES/MIT.txt", "NOTICE", "README.md", "src/notice.rs", "vendor/zlib/License.md"];

        assert_eq!(texts_of(&files, "MIT").unwrap(), ["LICENSES/MIT.txt", "NOTICE", "vendor/zlib/License.md"]);
    }

    #[test]
    fn crate_without_a_licence_file_gets_apache_if_it_offers_it() {
        for expression in ["Apache-2.0", "MIT OR Apache-2.0", "MIT/Apache-2.0"] {
            assert_eq!(texts_of(&[], expression).unwrap(), [APACHE], "{expression}");
        }
    }

    #[test]
    fn any_other_crate_without_its_own_licence_file_is_an_error() {
        for expression in ["", "MIT", "(MIT OR Apache-2.0 OR ISC) AND Zlib", "Apache-2.0 WITH LLVM-exception"] {
            assert!(texts_of(&["NOTICE", "vendor/LICENSE"], expression).is_err(), "{expression}");
        }
    }

    #[test]
    #[cfg(target_os = "linux")]
    fn static_program_includes_the_glibc_licence() {
        let sysroot = tempfile::tempdir().unwrap();
        let shell = workspace::shell().unwrap();
        shell.write_file(sysroot.path().join("usr/share/doc/libc6/copyright"), "glibc's notices").unwrap();
        shell.write_file(sysroot.path().join("usr/share/common-licenses/LGPL-2.1"), "glibc's licence").unwrap();

        let target = crate::package::build::target_triple();
        let text = collect_with_glibc("telemetry-agent", &target, sysroot.path()).unwrap();

        assert!(text.contains("\nglibc's notices\n"));
        assert!(text.contains("\nglibc's licence\n"));
        assert!(text.contains("\nreqwest v"));
    }

    #[test]
    #[cfg(target_os = "linux")]
    fn each_program_lists_only_the_crates_that_it_links() {
        let target = crate::package::build::target_triple();
        let agent = collect("telemetry-agent", &target).unwrap();
        let receiver = collect("telemetry-receiver", &target).unwrap();

        assert!(receiver.contains("\ncroaring v"));
        assert!(agent.contains("\nreqwest v"));
        assert!(!agent.contains("\ncroaring v"));
        assert!(!agent.contains("\nexpect-test v"));
    }
}
