//! Enforces the order of the receiver's layers, which Rust's visibility can't express between sibling modules.

use std::fs;
use std::path::{Path, PathBuf};

use regex_lite::Regex;

/// Paths in `src`, each with the modules that it must not import.
const FORBIDDEN: [(&str, &str); 19] = [
    ("ingest", "dashboard|maintenance|rollup"),
    ("dashboard", "ingest|maintenance"),
    ("store", "ingest|dashboard"),
    ("store/rollup", "maintenance|health"),
    ("store/health.rs", "maintenance|rollup"),
    ("store/tables", "maintenance|rollup|health"),
    ("store/sets", "maintenance|rollup|health|tables|database"),
    ("store/database", "maintenance|rollup|health|tables|sets"),
    ("dashboard/query/daily.rs", "overview_history"),
    ("dashboard/query/patch_versions.rs", "overview_history|daily"),
    ("dashboard/query/trend.rs", "overview_history|daily|patch_versions"),
    ("dashboard/query/breakdown", "overview_history|daily|patch_versions"),
    ("dashboard/query/by_version", "overview_history|daily|patch_versions|trend|breakdown"),
    ("dashboard/query/counters", "overview_history|daily|patch_versions|trend|breakdown|by_version"),
    ("dashboard/query/totals", "overview_history|daily|patch_versions|trend|breakdown|by_version|counters"),
    ("dashboard/query/lifecycle", "overview_history|daily|patch_versions|trend|breakdown|by_version|counters"),
    (
        "dashboard/query/segment",
        "overview_history|daily|patch_versions|trend|breakdown|by_version|counters|totals|lifecycle",
    ),
    (
        "dashboard/query/known_days.rs",
        "overview_history|daily|patch_versions|trend|breakdown|by_version|counters|totals|lifecycle|segment",
    ),
    (
        "dashboard/query/timeline.rs",
        "overview_history|daily|patch_versions|trend|breakdown|by_version|counters|totals|lifecycle|segment|known_days",
    ),
];

#[test]
fn no_layer_imports_one_above_it() {
    for (layer, above) in FORBIDDEN {
        let upward_import = Regex::new(&format!(r"\buse (crate|super)::[^;]*\b({above})\b")).unwrap();

        for file in files_without_tests(Path::new(env!("CARGO_MANIFEST_DIR")).join("src").join(layer)) {
            let code = fs::read_to_string(&file).unwrap();
            assert_eq!(upward_import.find(&code).map(|found| found.as_str()), None, "{}", file.display());
        }
    }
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
