//! Checks the manual's links, JSON and option names. Each program's own tests check the documented commands.
#![allow(clippy::unwrap_used, reason = "tests")]

use std::collections::BTreeMap;
use std::fs;
use std::path::{Component, Path, PathBuf};

use telemetry_testkit::Page;

const ROOT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../..");

/// The page that lists all options.
const CONFIGURATION: &str = "docs/reference/configuration.md";

/// The manual suggests this option for servers that embed the library.
const SERVER_OPTION: &str = "--no-telemetry";

#[test]
fn links_resolve_to_existing_files_and_headings() {
    let pages = Page::all().unwrap();
    let anchors: BTreeMap<_, _> = pages.iter().map(|page| (PathBuf::from(&page.path), page.anchors())).collect();
    for page in &pages {
        for link in local_links(page) {
            let target = target(page, &link);
            let (_, anchor) = link.split_once('#').unwrap_or_default();
            assert!(Path::new(ROOT).join(&target).exists(), "{}: {link} leads nowhere", page.path);
            let is_found = anchor.is_empty() || anchors[&target].iter().any(|known| known == anchor);
            assert!(is_found, "{}: {link} leads to no heading", page.path);
        }
    }
}

#[test]
fn packaged_docs_link_only_to_packaged_files() {
    for program in xtask::PROGRAMS {
        let patterns = packaged_documents(program);
        let is_packaged = |file: &Path| patterns.iter().any(|pattern| matches(pattern, file));
        assert!(is_packaged(Path::new("docs/agent/install.md")), "{program} lacks the manual");

        for page in Page::all().unwrap().iter().filter(|page| is_packaged(Path::new(&page.path))) {
            for link in local_links(page) {
                assert!(is_packaged(&target(page, &link)), "{}: add {link} to the assets of {program}", page.path);
            }
        }
    }
}

#[test]
fn architecture_page_symbols_exist_in_linked_files() {
    let page = Page::read("ARCHITECTURE.md").unwrap();
    for line in page.text.lines().filter(|line| line.contains(".rs)")) {
        let line = Page { path: page.path.clone(), text: line.to_owned() };
        let code: String =
            line.links().iter().map(|file| fs::read_to_string(Path::new(ROOT).join(file)).unwrap()).collect();
        for name in line.inline_code() {
            let is_there = name.split("::").all(|part| code.contains(part));
            assert!(is_there, "{name} is not in {:?}", line.links());
        }
    }
}

/// Inline code is never run, so the table may only repeat lines from its guides' code blocks.
#[test]
fn readme_first_steps_appear_in_their_guides() {
    let readme = Page::read("README.md").unwrap();
    let (_, table) = readme.text.split_once("| To | Start with |\n|---|---|\n").unwrap();
    let rows: Vec<_> = table.lines().take_while(|line| line.starts_with('|')).collect();
    assert_eq!(rows.len(), 5);

    for row in rows {
        // The guide has a placeholder for the new crate's directory.
        let row = Page { path: readme.path.clone(), text: row.replace("../acme-gpu", "DIR") };
        let guide = Page::read(&row.links()[0]).unwrap();
        let code: String = guide.code_blocks().into_iter().map(|block| block.text).collect();

        let steps = row.inline_code();
        assert!(!steps.is_empty(), "README.md has no first step for {}", guide.path);
        for step in steps {
            assert!(code.lines().any(|line| line == step), "no code block in {} has `{step}`", guide.path);
        }
    }
}

/// Interactive zsh and `cmd.exe` have no `#` comments, so they would pass one to the program, or try to run it.
#[test]
fn pasted_commands_have_no_comments() {
    for page in Page::all().unwrap() {
        // `text` blocks hold the commands that need a prepared machine. A script is saved instead of pasted.
        let blocks = page.code_blocks().into_iter().filter(|block| matches!(&*block.language, "sh" | "text"));
        for block in blocks.filter(|block| !block.text.starts_with("#!")) {
            for line in block.text.lines() {
                let has_comment = line.starts_with("# ") || line.contains(" #");
                assert!(!has_comment, "{}: move this comment into the prose: {line}", page.path);
            }
        }
    }
}

#[test]
fn json_code_blocks_are_valid() {
    for page in Page::all().unwrap() {
        for block in page.code_blocks().iter().filter(|block| block.language == "json") {
            let read = serde_json::from_str::<serde_json::Value>(&block.text);
            assert!(read.is_ok(), "{}: {:?} in\n{}", page.path, read.err(), block.text);
        }
    }
}

#[test]
fn mentioned_options_appear_in_the_configuration_reference() {
    let known = Page::read(CONFIGURATION).unwrap().inline_code();
    let known: Vec<_> = known.iter().map(|code| option_name(code)).collect();
    for page in Page::manual().unwrap() {
        for code in page.inline_code().iter().filter(|code| code.starts_with("--")) {
            let is_known = known.contains(&option_name(code)) || code == SERVER_OPTION;
            assert!(is_known, "{}: {code} is not in {CONFIGURATION}", page.path);
        }
    }
}

fn local_links(page: &Page) -> Vec<String> {
    page.links().into_iter().filter(|link| !link.contains("://") && !link.starts_with("mailto:")).collect()
}

/// Resolves a link to a path relative to the repository root.
fn target(page: &Page, link: &str) -> PathBuf {
    let path = Path::new(&page.path);
    let (file, _) = link.split_once('#').unwrap_or((link, ""));
    if file.is_empty() { path.to_owned() } else { normalized(&path.with_file_name(file)) }
}

/// Returns the globs of the files that a package installs in `/usr/share/doc/PROGRAM` under their repository paths.
fn packaged_documents(program: &str) -> Vec<String> {
    let manifest = fs::read_to_string(Path::new(ROOT).join(program).join("Cargo.toml")).unwrap();
    let documents = format!("usr/share/doc/{program}/");

    let patterns = manifest.lines().filter_map(|line| {
        let [source, destination, _mode]: [String; 3] = serde_json::from_str(line.trim_end_matches(',')).ok()?;
        let pattern = source.strip_prefix("../")?;
        let folder = destination.strip_prefix(&documents)?;

        // cargo-deb replaces the folders before the first `*` with the destination.
        let fixed_part = pattern.split('*').next()?;
        let replaced = fixed_part.trim_end_matches(|letter| letter != '/');
        (replaced == folder).then(|| pattern.to_owned())
    });
    patterns.collect()
}

/// Whether a file matches a pattern such as `docs/**/*` or `examples/*/src/*.rs`. `**/*` has to be at the end.
fn matches(pattern: &str, file: &Path) -> bool {
    if let Some(folder) = pattern.strip_suffix("**/*") {
        return file.starts_with(folder);
    }

    let parts: Vec<_> = pattern.split('/').collect();
    let names: Vec<_> = file.iter().map(|name| name.to_str().unwrap()).collect();
    let is_match = |(part, name): (&&str, &&str)| match part.strip_prefix('*') {
        Some(ending) => name.ends_with(ending),
        None => part == name,
    };
    parts.len() == names.len() && parts.iter().zip(&names).all(is_match)
}

/// Strips an option's value, turning `--node URL` into `--node`.
fn option_name(option: &str) -> &str {
    option.split([' ', '=']).next().unwrap_or_default()
}

/// Resolves `..` components without accessing the file system.
fn normalized(path: &Path) -> PathBuf {
    path.components().fold(PathBuf::new(), |mut path, component| {
        if component == Component::ParentDir {
            path.pop();
        } else {
            path.push(component);
        }
        path
    })
}
