//! Checks that the manual's Rust snippets come from compiled code, and that its sample reports match the real output.
#![allow(clippy::unwrap_used, reason = "tests")]

use std::fs;
use std::path::Path;

use telemetry_testkit::{CodeBlock, Page};
use usage_telemetry::{Builder, Counter, Product, Section, Setup};

/// The source files that the manual's snippets may be copied from.
const SOURCES: &[&str] = &[
    "src/lib.rs",
    "tests/extending.rs",
    "tests/transparency.rs",
    "../examples/channel/src/lib.rs",
    "../examples/host/src/main.rs",
    "../examples/light-server/src/main.rs",
    "../examples/light-server/src/links.rs",
    "../examples/light-server/src/usage_reports.rs",
    "../examples/light-server/tests/recipes.rs",
    "../examples/provider/src/lib.rs",
    "../examples/server/src/imports.rs",
    "../examples/server/src/main.rs",
    "../examples/server/src/usage_reports.rs",
    "../examples/own-agent/src/main.rs",
    "../examples/node-provider/src/lib.rs",
    "../examples/relay/src/lib.rs",
    "../examples/relay/tests/alone.rs",
];

/// How imports are used.
#[derive(Section)]
#[section(reason = "Shows whether to improve imports first")]
struct Imports {
    /// Files imported.
    files: Counter,
}

#[test]
fn every_rust_snippet_in_the_manual_comes_from_compiled_code() {
    let read = |name| fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join(name)).unwrap();
    let compiled = without_indentation(&SOURCES.iter().map(read).collect::<String>());

    let blocks = Page::manual().unwrap().into_iter().flat_map(|page| page.code_blocks());
    let blocks: Vec<_> = blocks.filter(|block| block.language == "rust").map(|block| block.text).collect();
    assert!(blocks.len() >= 4, "{blocks:?}");
    for block in blocks {
        assert!(compiled.contains(&without_indentation(&block)), "no compiled file has this code:\n{block}");
    }
}

#[test]
fn first_example_output_matches_the_manual() {
    let parent = tempfile::tempdir().unwrap();
    let preview = orbit(&parent.path().join("data")).preview().unwrap();

    outputs("docs/library/embedding.md")[0].check_output(preview.report().text()).unwrap();
}

#[test]
fn counter_example_output_matches_the_manual() {
    static IMPORTS: Imports = Imports::new();
    IMPORTS.files.add(1);

    let parent = tempfile::tempdir().unwrap();
    let preview = orbit(&parent.path().join("data")).counters(&IMPORTS).preview().unwrap();

    outputs("docs/library/embedding.md")[1].check_output(preview.report().text()).unwrap();
}

/// Returns a builder for the manual's example server, which uses only the default features.
fn orbit(data_dir: &Path) -> Builder {
    let product = Product::new("Orbit", "Example Ltd", "https://orbit.example/telemetry");
    let telemetry = Setup::new(product, "0.1.0").data_dir(data_dir).builder().env_vars([("DO_NOT_TRACK", "0")].into());

    // The other optional sections are omitted anyway, because nothing supplies their values.
    if cfg!(feature = "uptime") { telemetry.without("uptime") } else { telemetry }
}

fn outputs(page: &str) -> Vec<CodeBlock> {
    let blocks = Page::read(page).unwrap().code_blocks();
    blocks.into_iter().filter(|block| block.language == "output").collect()
}

/// Strips indentation and `//!` prefixes, because the manual shows excerpts without them.
fn without_indentation(text: &str) -> String {
    text.lines().map(|line| format!("{}\n", line.trim_start_matches("//!").trim())).collect()
}
