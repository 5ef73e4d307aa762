//! Checks that the manual's Rust snippets come from compiled code, and that its sample reports match the real output.

use std::fs;
use std::path::Path;

use telemetry_testkit::{CodeBlock, Page};
use usage_telemetry::{Builder, Counter, Product, Section, Setup};

/// The source files that the manual's snippets may be copied from.
const SOURCES: &[&str] = &[
    "src/lib.rs",
    "tests/extending.rs",
    "tests/library/manual.rs",
    "tests/library/transparency.rs",
    "../telemetry-page/tests/page.rs",
    "../examples/channel/src/lib.rs",
    "../examples/command/src/lib.rs",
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
    "../examples/nodeless-agent/src/main.rs",
    "../examples/relay/src/lib.rs",
    "../examples/relay/tests/alone.rs",
    "../examples/relay/tests/settings.rs",
    "../examples/service/src/lib.rs",
    "../examples/service/tests/alone.rs",
];

/// The source files that define the traits shown in the README.
const TRAIT_SOURCES: &[&str] = &["../telemetry-core/src/provider.rs", "../telemetry-core/src/sink.rs"];

/// How imports are used.
#[derive(Section)]
#[section(reason = "Shows whether to improve imports first")]
struct Imports {
    /// Files imported.
    files: Counter,
}

/// The work that runs in the background.
#[derive(Section)]
#[section(reason = "Shows whether a release makes jobs slower")]
struct Background {
    /// Jobs that have ended.
    jobs: Counter,
    /// The time that these jobs took.
    #[section(unit = "ms", per = "jobs")]
    duration: Counter,
}

#[test]
fn every_rust_snippet_in_the_manual_comes_from_compiled_code() {
    let compiled = without_indentation(&read_sources(SOURCES));
    let traits = readme_traits();

    let blocks = Page::manual().unwrap().into_iter().flat_map(|page| page.code_blocks());
    let blocks: Vec<_> = blocks.filter(|block| block.language == "rust").map(|block| block.text).collect();
    assert!(blocks.len() >= 4, "{blocks:?}");

    // The README abridges the traits, so they have their own test.
    for block in blocks.into_iter().filter(|block| *block != traits) {
        assert!(compiled.contains(&without_indentation(&block)), "no compiled file has this code:\n{block}");
    }
}

#[test]
fn readme_signatures_match_the_traits() {
    let readme = readme_traits();
    let source = read_sources(TRAIT_SOURCES);

    for name in ["Provider", "Sink", "RemoteSink"] {
        assert_eq!(required_items(&readme, name), required_items(&source, name), "README.md misquotes `{name}`");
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

#[test]
fn duration_example_is_a_rate_in_milliseconds() {
    static BACKGROUND: Background = Background::new();

    let parent = tempfile::tempdir().unwrap();
    let catalogue = orbit(&parent.path().join("data")).counters(&BACKGROUND).catalogue().json();
    let fields: Vec<serde_json::Value> = serde_json::from_str(&catalogue).unwrap();

    let duration = fields.iter().find(|field| field["path"] == "background.duration").unwrap();
    assert_eq!(duration["unit"], "ms");
    assert_eq!(duration["per"], "background.jobs");
}

/// Returns a builder for the manual's example server, which uses only the default features.
fn orbit(data_dir: &Path) -> Builder {
    let product = Product::new("Orbit", "Example Ltd", "https://orbit.example/telemetry");
    let telemetry = Setup::new(product, "0.1.0").data_dir(data_dir).builder().env_vars([("DO_NOT_TRACK", "0")].into());

    // The other optional sections are omitted anyway, because nothing supplies their values.
    if cfg!(feature = "uptime") { telemetry.without("uptime") } else { telemetry }
}

fn read_sources(files: &[&str]) -> String {
    files.iter().map(|file| fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join(file)).unwrap()).collect()
}

fn readme_traits() -> String {
    let blocks = Page::read("README.md").unwrap().code_blocks();
    blocks.into_iter().find(|block| block.text.starts_with("pub trait ")).unwrap().text
}

/// Returns a trait's first line, its associated types and its methods without a default, all without comments.
fn required_items<'a>(code: &'a str, name: &str) -> Vec<&'a str> {
    let header = format!("pub trait {name}:");
    let mut lines = code.lines().skip_while(|line| !line.starts_with(&header)).take_while(|line| *line != "}");

    let mut items = vec![lines.next().unwrap()];
    for line in lines {
        let item = line.split("//").next().unwrap().trim();
        let is_required_method = item.contains("fn ") && !item.ends_with('{');
        if item.starts_with("type ") || is_required_method {
            items.push(item);
        }
    }
    items
}

fn outputs(page: &str) -> Vec<CodeBlock> {
    let blocks = Page::read(page).unwrap().code_blocks();
    blocks.into_iter().filter(|block| block.language == "output").collect()
}

/// Strips indentation and `//!` prefixes, because the manual shows excerpts without them.
fn without_indentation(text: &str) -> String {
    text.lines().map(|line| format!("{}\n", line.trim_start_matches("//!").trim())).collect()
}
