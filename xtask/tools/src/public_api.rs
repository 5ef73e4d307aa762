//! `cargo xtask public-api`: checks that changes to the libraries' public API are purely additive.
//!
//! Two files list the items that users may rely on, one per line. An item is listed once it appears in the
//! documentation. Hiding it later with `#[doc(hidden)]` doesn't lift the guarantee: it must still exist, unchanged. An
//! item that is hidden from the start, such as a macro helper, is never listed and may change.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use anyhow::{Context, Result, ensure};
use xshell::cmd;

use crate::workspace::{self, ALL, Package};

/// The public items of the baseline release. This file never changes.
const RELEASED: &str = "xtask/public-api/released.txt";

/// The public items added since the baseline release.
const ADDED: &str = "xtask/public-api/added.txt";

/// Libraries that only this workspace uses.
const INTERNAL_LIBRARIES: [&str; 3] = ["telemetry_testkit", "workspace_hack", "xtask"];

/// Traits that the compiler implements automatically and programs rarely name, and negative implementations.
const UNLISTED_IMPLEMENTATIONS: [&str; 6] =
    ["Freeze for", "StructuralPartialEq for", "Unpin for", "UnsafeUnpin for", "UnwindSafe for", "impl !"];

/// One line for each item, such as `pub fn telemetry_core::Counter::add(&self, u64)`.
type Items = BTreeSet<String>;

/// Records new public items in `ADDED`.
pub(crate) fn write() -> Result<()> {
    let mut added = read(ADDED)?;
    added.extend(new_items()?);

    let text: String = added.iter().map(|item| format!("{item}\n")).collect();
    Ok(fs::write(workspace::root()?.join(ADDED), text)?)
}

/// Checks that every listed item exists, and that every documented item is listed. Building the documentation checks
/// its links, too.
pub(crate) fn check() -> Result<()> {
    let new = new_items()?;
    ensure!(
        new.is_empty(),
        "found new public items. Fix: run `cargo xtask public-api` and commit {ADDED}:{}",
        indented(&new)
    );
    Ok(())
}

/// The public items of the workspace as it is now.
struct Api {
    /// The items that the documentation shows.
    documented: Items,
    /// Every item that a program can name, including hidden ones.
    all: Items,
}

fn new_items() -> Result<Vec<String>> {
    let listed = &read(RELEASED)? | &read(ADDED)?;

    // rustdoc runs twice, because only it knows which implementations disappear with a hidden type or trait.
    // The programs have no API, so they are only part of the first run, which checks their links.
    let documented = items_of_workspace(&[], "--deny warnings")?;
    let mut all = &items_of_workspace(&["--lib"], "--document-hidden-items")? | &documented;
    all.extend(documented.iter().filter_map(|item| method_at_crate_root(item)));

    compare(&Api { documented, all }, &listed)
}

/// Rewrites a method's path as if its type were at the crate root.
///
/// A type that moves into a public module keeps its old path as a re-export, but rustdoc lists its methods only under
/// the new one. The type's own entry ensures that the old path still exists.
fn method_at_crate_root(item: &str) -> Option<String> {
    let (up_to_crate, rest) = item.split_once("::")?;
    let (module, type_and_method) = rest.split_once("::")?;

    let is_module = module.chars().all(|letter| letter.is_ascii_lowercase() || letter == '_');
    let is_method = up_to_crate.contains(" fn ") && type_and_method.starts_with(char::is_uppercase);
    (is_module && is_method).then(|| format!("{up_to_crate}::{type_and_method}"))
}

/// Returns the documented items that are not listed yet. Fails if a change would break programs.
fn compare(api: &Api, listed: &Items) -> Result<Vec<String>> {
    // Making a function `const` is backward compatible.
    let exists = |item: &str| api.all.contains(item) || api.all.contains(&item.replacen("pub fn", "pub const fn", 1));
    let missing: Vec<_> = listed.iter().filter(|item| !exists(item)).cloned().collect();
    ensure!(
        missing.is_empty(),
        "these public items are missing or have changed:{}\nKeep the old ones working and mark them #[deprecated]. \
         If `main` never had an item, delete its line in {ADDED}.",
        indented(&missing)
    );

    let breaking: Vec<_> = api.all.difference(listed).filter(|item| breaks_programs(item, listed)).cloned().collect();
    ensure!(
        breaking.is_empty(),
        "a new variant or field would break programs that match on or construct these types:{}",
        indented(&breaking)
    );

    Ok(api.documented.difference(listed).cloned().collect())
}

/// Returns `true` if `item` adds a variant or field to an exhaustive type.
fn breaks_programs(item: &str, listed: &Items) -> bool {
    // Only variants and fields have their path right after `pub`. Other items have a keyword there.
    let member = item.strip_prefix("pub ").and_then(|item| item.split([' ', '(']).next());
    let Some((parent, _)) = member.and_then(|path| path.rsplit_once("::")) else { return false };

    let has_members = listed.iter().any(|item| item.starts_with(&format!("pub {parent}::")));
    let is_non_exhaustive = listed
        .iter()
        .any(|item| item.starts_with("#[non_exhaustive]") && item.split([' ', '<']).any(|word| word == parent));
    has_members && !is_non_exhaustive
}

fn indented(items: &[String]) -> String {
    items.iter().map(|item| format!("\n  {item}")).collect()
}

fn read(list: &str) -> Result<Items> {
    let text = fs::read_to_string(workspace::root()?.join(list)).with_context(|| list.to_owned())?;
    Ok(text.lines().map(str::to_owned).collect())
}

/// The Cargo features of all libraries, and the items that rustdoc finds with these flags.
fn items_of_workspace(cargo_options: &[&str], rustdoc_flags: &str) -> Result<Items> {
    let shell = workspace::shell()?;
    cmd!(shell, "cargo doc --locked --quiet {ALL...} {cargo_options...} --no-deps")
        .env("RUSTDOC", workspace::root()?.join("xtask/public-api/rustdoc"))
        .env("RUSTDOCFLAGS", format!("-Z unstable-options --output-format json {rustdoc_flags}"))
        .run()?;
    let documentation = workspace::target()?.join("doc");

    let mut items = Items::new();
    for package in workspace::packages()? {
        let Some(library) = library(&package) else { continue };
        items.extend(package.features.keys().map(|feature| format!("feature {library}/{feature}")));
        items.extend(items_of_library(&library, &documentation.join(format!("{library}.json")))?);
    }
    Ok(items)
}

/// Returns the name of a package's library target, unless it is internal.
fn library(package: &Package) -> Option<String> {
    let library = package.targets.iter().find(|target| target.is("lib") || target.is("proc-macro"))?;
    let name = library.name.replace('-', "_");
    (!INTERNAL_LIBRARIES.contains(&name.as_str())).then_some(name)
}

fn items_of_library(library: &str, json: &Path) -> Result<Items> {
    let api = public_api::Builder::from_rustdoc_json(json)
        .omit_blanket_impls(true)
        .build()
        .context("can't read rustdoc's JSON. Fix: check that public-api supports the pinned toolchain")?;

    let mut items = Items::new();
    // The methods of `impl Trait for Type` follow that line. They are left out, because the trait lists them.
    let mut trait_method_prefix = None;
    for item in api.items().map(ToString::to_string) {
        if item.starts_with("impl") {
            trait_method_prefix = implementing_type(&item).map(|name| format!("fn {name}::"));
        }
        let is_trait_method = trait_method_prefix.as_ref().is_some_and(|prefix| item.contains(prefix));
        if is_trait_method || UNLISTED_IMPLEMENTATIONS.iter().any(|name| item.contains(name)) {
            continue;
        }

        // Private fields are shown as `(_)`.
        let item = item.split("(_").next().unwrap_or_default();
        items.insert(without_modules(item, library));
    }
    Ok(items)
}

/// Extracts `Type` from `impl Trait for Type where …`.
fn implementing_type(item: &str) -> Option<&str> {
    let (_, name) = item.split_once(" for ")?;
    name.split(" where ").next()
}

/// Removes the modules from the types that an item mentions, because the modules that define them are private and may
/// change. The item keeps its own path.
///
/// `pub fn acme::disk::size(&std::path::Path) -> acme::units::Bytes` becomes
/// `pub fn acme::disk::size(&Path) -> acme::Bytes`.
fn without_modules(item: &str, library: &str) -> String {
    let mut short = String::new();
    let mut is_in_own_path = !item.starts_with("impl");
    for (index, part) in item.split_inclusive("::").enumerate() {
        // A part such as `Path) -> acme::` ends with an identifier, which may be a module name.
        let text = part.strip_suffix("::").unwrap_or_default();
        let name = text.rsplit(|letter: char| !letter.is_alphanumeric() && letter != '_').next().unwrap_or_default();
        let before_name = text.strip_suffix(name).unwrap_or_default();
        let is_module = name.starts_with(|letter: char| letter.is_ascii_lowercase());

        is_in_own_path &= is_module && (index == 0 || before_name.is_empty());
        let is_removed = is_module && !is_in_own_path && name != library;
        short.push_str(if is_removed { before_name } else { part });
    }
    short
}

#[cfg(test)]
mod tests {
    use super::*;

    fn items(lines: &[&str]) -> Items {
        lines.iter().map(|line| (*line).to_owned()).collect()
    }

    fn api(documented: &[&str], hidden: &[&str]) -> Api {
        Api { documented: items(documented), all: &items(documented) | &items(hidden) }
    }

    #[test]
    fn released_item_may_be_hidden_but_not_removed() {
        let listed = items(&["pub fn acme::start()"]);

        assert!(compare(&api(&[], &["pub fn acme::start()"]), &listed).is_ok());

        let error = compare(&api(&[], &[]), &listed).unwrap_err().to_string();
        assert!(error.contains("missing or have changed:\n  pub fn acme::start()"), "{error}");
    }

    #[test]
    fn hidden_items_are_not_reported_as_new() {
        let api = api(&["pub fn acme::start()"], &["pub fn acme::helper_of_a_macro()"]);

        assert_eq!(compare(&api, &Items::new()).unwrap(), ["pub fn acme::start()"]);
    }

    #[test]
    fn adding_a_variant_to_a_hidden_released_enum_is_breaking() {
        let listed = items(&["pub enum acme::State", "pub acme::State::On"]);
        let api = api(&[], &["pub enum acme::State", "pub acme::State::On", "pub acme::State::Off"]);

        let error = compare(&api, &listed).unwrap_err().to_string();
        assert!(error.contains("these types:\n  pub acme::State::Off"), "{error}");
    }

    #[test]
    fn module_paths_are_stripped_from_signature_types() {
        let item = "pub fn acme::disk::size(&std::path::Path) -> acme::units::Bytes";

        assert_eq!(without_modules(item, "acme"), "pub fn acme::disk::size(&Path) -> acme::Bytes");
    }

    #[test]
    fn new_variants_and_fields_break_programs_if_the_type_is_exhaustive() {
        let listed = items(&[
            "pub enum acme::State",
            "pub acme::State::On",
            "#[non_exhaustive] pub enum acme::Error<T>",
            "pub acme::Error::Lost(T)",
            "pub struct acme::Closed",
        ]);

        let check = |item: &str, breaks: bool| assert_eq!(breaks_programs(item, &listed), breaks, "{item}");
        check("pub acme::State::Off(u8)", true);
        check("pub acme::Error::Found", false);
        check("pub acme::Closed::open: bool", false);
        check("pub acme::New::field: u8", false);
        check("pub fn acme::State::toggle(&self)", false);
    }
}
