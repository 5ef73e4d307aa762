//! Checks that the libraries compile with few features, with minimal dependency versions, and as published packages.

use std::fs;
use std::path::Path;

use anyhow::{Context, Result, ensure};
use xshell::cmd;

use crate::package::VERSION;
use crate::workspace::{self, Package, list_files_recursively};

/// Compiles each package without features and with each feature alone.
pub(crate) fn check_each_feature() -> Result<()> {
    for (package, features) in packages_with_features()? {
        compile_with(&package, &[])?;
        for feature in &features {
            compile_with(&package, &[feature])?;
        }
    }
    Ok(())
}

/// Compiles each package with each pair of features.
pub(crate) fn check_feature_pairs() -> Result<()> {
    for (package, features) in packages_with_features()? {
        for (index, first) in features.iter().enumerate() {
            for second in &features[index + 1..] {
                compile_with(&package, &[first, second])?;
            }
        }
    }
    Ok(())
}

/// Returns all features of a package, except `default`.
pub(crate) fn features_of(name: &str) -> Result<Vec<String>> {
    let packages = workspace::packages()?;
    let package = packages.iter().find(|package| package.name == name);

    Ok(features(package.with_context(|| format!("there is no package {name}"))?))
}

/// Returns each package that has features, along with the features that its code uses in a `cfg`.
///
/// The remaining features only select tests, or add dependencies, which are checked separately.
fn packages_with_features() -> Result<Vec<(String, Vec<String>)>> {
    let mut packages = Vec::new();

    for package in workspace::packages()? {
        let mut features = features(&package);
        if features.is_empty() {
            continue;
        }

        let code = code_without_tests(&package.manifest_path.with_file_name("src"))?;
        features.retain(|feature| code.contains(&format!("feature = \"{feature}\"")));
        packages.push((package.name, features));
    }
    Ok(packages)
}

/// Concatenates the Rust files in a directory, except those in `tests` folders.
fn code_without_tests(directory: &Path) -> Result<String> {
    let mut code = String::new();

    for file in list_files_recursively(directory)? {
        let is_test = file.strip_prefix(directory)?.iter().any(|name| name == "tests");
        if !is_test && file.extension().is_some_and(|extension| extension == "rs") {
            code += &fs::read_to_string(file)?;
        }
    }
    Ok(code)
}

fn features(package: &Package) -> Vec<String> {
    package.features.keys().filter(|feature| *feature != "default").cloned().collect()
}

/// Runs `cargo check` with only these features, and fails on any error or warning.
fn compile_with(package: &str, features: &[&str]) -> Result<()> {
    let shell = workspace::shell()?;
    let features: Vec<_> = features.iter().map(|feature| format!("{package}/{feature}")).collect();
    let features = features.join(",");

    // Selecting `workspace-hack` keeps third-party features unchanged, so Cargo doesn't recheck those crates.
    let packages = ["--package", package, "--package", "workspace-hack"];
    let check = cmd!(shell, "cargo check --locked --quiet {packages...} --no-default-features --features={features}");
    let output = check.quiet().ignore_status().output()?;

    let printed = String::from_utf8_lossy(&output.stderr);
    ensure!(output.status.success() && printed.is_empty(), "{package} with the features {features:?}:\n{printed}");
    Ok(())
}

/// The libraries that a server depends on directly. They pull in the remaining ones.
const LIBRARIES: &str = r#"["telemetry-kurrentdb", "telemetry-providers", "usage-telemetry"]"#;

/// Compiles the libraries with the lowest versions of their dependencies that the manifests allow.
///
/// This works on a copy of the staged files without programs and tests, because those need later versions.
pub(crate) fn check_lowest_versions() -> Result<()> {
    let scratch = tempfile::tempdir()?;
    let copy = scratch.path();
    workspace::copy_source(copy)?;
    keep_only_libraries(&copy.join("Cargo.toml"))?;
    remove_dev_dependencies(copy)?;
    fs::remove_file(copy.join("Cargo.lock"))?;

    let shell = workspace::shell()?;
    shell.change_dir(copy);

    // A stable compiler accepts `-Z` only with `RUSTC_BOOTSTRAP`.
    let check = cmd!(shell, "cargo check --quiet --workspace --all-features -Z direct-minimal-versions")
        .env("RUSTC_BOOTSTRAP", "1")
        .env("CARGO_TARGET_DIR", workspace::target()?.join("lowest"));
    Ok(check.quiet().run()?)
}

/// Replaces the workspace members with `LIBRARIES`.
fn keep_only_libraries(manifest: &Path) -> Result<()> {
    let text = fs::read_to_string(manifest)?;
    let (before, rest) = text.split_once("members = [").context("the workspace has no members")?;
    let (_members, after) = rest.split_once(']').context("can't find the end of the member list")?;

    // Without the programs, Cargo would warn about each dependency that only they use.
    let lints = "[workspace.lints.cargo]\n";
    let after = after.replace(lints, &format!("{lints}unused_workspace_dependencies = \"allow\"\n"));

    Ok(fs::write(manifest, format!("{before}members = {LIBRARIES}{after}"))?)
}

/// Removes `[dev-dependencies]` from all manifests, assuming that each table ends at a blank line.
fn remove_dev_dependencies(directory: &Path) -> Result<()> {
    for manifest in list_files_recursively(directory)?.iter().filter(|file| file.ends_with("Cargo.toml")) {
        let text = fs::read_to_string(manifest)?;
        let tables = text.split_inclusive("\n\n").filter(|table| !table.starts_with("[dev-dependencies]"));
        fs::write(manifest, tables.collect::<String>())?;
    }
    Ok(())
}

/// Does a dry run of `cargo publish`, and checks that the packaged crates include every file needed to compile.
pub(crate) fn check_published() -> Result<()> {
    let shell = workspace::shell()?;

    // Without `--no-verify`, Cargo would compile all dependencies again for each crate.
    workspace::succeed(
        &mut cmd!(shell, "cargo publish --locked --dry-run --workspace --no-verify --allow-dirty").into(),
    )?;

    compile_packages(&published_crates()?)
}

/// Returns the names of all crates except those for tests and tools.
fn published_crates() -> Result<Vec<String>> {
    let published = workspace::packages()?.into_iter().filter(Package::is_published);
    Ok(published.map(|package| package.name).collect())
}

/// Packages the crates, unpacks them into an empty workspace, and compiles them there.
fn compile_packages(crates: &[String]) -> Result<()> {
    let shell = workspace::shell()?;
    let selection = crates.iter().flat_map(|name| ["--package", name]);
    workspace::succeed(&mut cmd!(shell, "cargo package --locked --no-verify --allow-dirty {selection...}").into())?;

    let packages = workspace::target()?.join("package");
    let unpacked = packages.join("unpacked");
    shell.remove_path(&unpacked)?;
    shell.create_dir(&unpacked)?;

    // The packages depend on each other by version, so patch crates.io to use the unpacked directories.
    let mut manifest = format!("[workspace]\nresolver = \"3\"\nmembers = [\"*-{VERSION}\"]\n\n[patch.crates-io]\n");
    for name in crates {
        let package = packages.join(format!("{name}-{VERSION}.crate"));
        cmd!(shell, "tar --extract --file {package} --directory {unpacked}").quiet().run()?;
        manifest += &format!("{name} = {{ path = \"{name}-{VERSION}\" }}\n");
    }
    shell.write_file(unpacked.join("Cargo.toml"), manifest)?;
    shell.copy_file("Cargo.lock", &unpacked)?;

    shell.change_dir(&unpacked);
    workspace::succeed(&mut cmd!(shell, "cargo check --workspace").env("CARGO_TARGET_DIR", workspace::target()?).into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn published_crates_name_the_repository_only_in_their_manifests() {
        for package in workspace::packages().unwrap().into_iter().filter(Package::is_published) {
            let readme = fs::read_to_string(package.manifest_path.with_file_name("README.md")).unwrap();

            assert_eq!(package.repository.as_deref(), Some(env!("CARGO_PKG_REPOSITORY")), "{}", package.name);
            assert!(!readme.contains("git.example.com"), "the README of {} has a placeholder", package.name);
        }
    }

    #[test]
    fn feature_that_only_selects_tests_is_not_compiled_on_its_own() {
        let packages = std::collections::BTreeMap::from_iter(packages_with_features().unwrap());

        assert_eq!(packages["telemetry-receiver"], [""; 0]);
        assert!(packages["telemetry-core"].contains(&"engine".to_owned()));
    }

    #[test]
    fn published_crates_include_both_licences() {
        for package in workspace::packages().unwrap().into_iter().filter(Package::is_published) {
            for licence in ["LICENSE-APACHE", "LICENSE-MIT"] {
                assert!(package.manifest_path.with_file_name(licence).exists(), "{} lacks {licence}", package.name);
            }
        }
    }
}
