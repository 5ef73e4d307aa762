//! Enforces the order of the receiver's layers, which Rust's visibility can't express between sibling modules.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use regex_lite::Regex;

/// The page that draws the layers. The test reads them from there, so that the two can't differ.
const ARCHITECTURE: &str = "../ARCHITECTURE.md";

/// The rules that the drawing doesn't show: paths in `src`, each with the modules that it must not import.
const FORBIDDEN: [(&str, &str); 8] = [
    ("ingest", "dashboard|maintenance|rollup"),
    ("dashboard", "ingest|maintenance"),
    ("dashboard/page", "html|download"),
    ("dashboard/query", "page|html|download"),
    ("store/health.rs", "rollup"),
    ("store/rollup", "health"),
    ("store/sets", "database"),
    ("store/database", "sets"),
];

/// One of the lists in the drawing.
struct Stack {
    /// The folder in `src`, such as `store/`. It is empty for `src` itself.
    folder: String,
    /// The files and folders of each layer, from the top down.
    layers: Vec<Vec<String>>,
}

#[test]
fn no_layer_imports_one_above_it() {
    for Stack { folder, layers } in drawn_stacks() {
        // At the top level, `super` never leads to another layer, but may lead to a module of the same name.
        let start = match folder.as_str() {
            "" => "crate::".to_owned(),
            _ => format!("(crate::{}|(super::)+)", folder.replace('/', "::")),
        };

        for (index, layer) in layers.iter().enumerate().skip(1) {
            let above: Vec<_> = layers[..index].iter().flatten().map(|entry| module_name(entry)).collect();
            let upward_import = format!(r"\buse {start}(\{{[^;]*\b)?({})\b", above.join("|"));

            for entry in layer {
                assert_no_match(&format!("{folder}{entry}"), &upward_import);
            }
        }
    }
}

#[test]
fn every_module_is_in_a_layer() {
    for Stack { folder, layers } in drawn_stacks() {
        let drawn: BTreeSet<_> = layers.iter().flatten().map(|entry| module_name(entry).to_owned()).collect();

        let entries = source(&folder).read_dir().unwrap().map(|entry| entry.unwrap().file_name());
        let mut existing: BTreeSet<_> = entries.map(|name| module_name(name.to_str().unwrap()).to_owned()).collect();
        existing.retain(|name| !["main", "mod", "tests", "schema.sql"].contains(&name.as_str()));

        assert_eq!(drawn, existing, "{folder}");
    }
}

#[test]
fn neighbours_do_not_import_each_other() {
    for (path, forbidden) in FORBIDDEN {
        assert_no_match(path, &format!(r"\buse (crate|super)::[^;]*\b({forbidden})\b"));
    }
}

fn drawn_stacks() -> Vec<Stack> {
    let page = fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join(ARCHITECTURE)).unwrap();
    let lines = page.lines().skip_while(|line| *line != "src/").take_while(|line| *line != "```");
    let entries = Regex::new(r"^  ((\S+, )*\S+)").unwrap();

    let mut stacks = Vec::<Stack>::new();
    for line in lines {
        if let Some(found) = entries.captures(line) {
            stacks.last_mut().unwrap().layers.push(found[1].split(", ").map(str::to_owned).collect());
        } else if let Some(folder) = line.split_whitespace().next() {
            stacks.push(Stack { folder: folder.trim_prefix("src/").to_owned(), layers: Vec::new() });
        }
    }

    assert!(!stacks.is_empty(), "{ARCHITECTURE} draws no layers");
    stacks
}

fn assert_no_match(path: &str, pattern: &str) {
    let pattern = Regex::new(pattern).unwrap();

    for file in files_without_tests(source(path)) {
        let code = fs::read_to_string(&file).unwrap();
        assert_eq!(pattern.find(&code).map(|found| found.as_str()), None, "{}", file.display());
    }
}

fn module_name(entry: &str) -> &str {
    entry.trim_suffix("/").trim_suffix(".rs")
}

fn source(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("src").join(path)
}

fn files_without_tests(path: PathBuf) -> Vec<PathBuf> {
    if path.file_stem().unwrap() == "tests" {
        Vec::new()
    } else if path.is_dir() {
        path.read_dir().unwrap().flat_map(|entry| files_without_tests(entry.unwrap().path())).collect()
    } else if path.extension().is_some_and(|extension| extension == "rs") {
        vec![path]
    } else {
        Vec::new()
    }
}
