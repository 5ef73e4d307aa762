//! Compile-fail and compile-pass tests. Run with `UPDATE_EXPECT=1` to update the expected errors.

use std::fmt::Write;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs};

use regex_lite::Regex;
use serde_json::Value;

#[test]
fn invalid_code_does_not_compile() {
    let files = fs::read_dir("tests/compile_fail").unwrap().map(|entry| entry.unwrap().path());
    for file in files.filter(|file| file.extension().is_some_and(|extension| extension == "rs")) {
        let errors = errors(&file, "telemetry_core");
        let expected = file.with_extension("txt");
        if env::var_os("UPDATE_EXPECT").is_some() {
            fs::write(&expected, &errors).unwrap();
        }
        assert!(!errors.is_empty(), "{} compiles", file.display());
        assert_eq!(errors, fs::read_to_string(expected).unwrap(), "{}", file.display());
    }
}

#[test]
fn derives_work_with_a_renamed_core_dependency() {
    assert_eq!(errors(Path::new("tests/common/renamed.rs"), "renamed"), "");
}

/// Compiles `file` with `telemetry-core` imported under the name in `core`. Returns each error as `line: message:
/// label`, followed by its notes. Errors located in the core show "core" instead of a line number.
fn errors(file: &Path, core: &str) -> String {
    let library = newest_library();
    let output = tempfile::tempdir().unwrap();

    // There are too many directories for a command line on Windows.
    let search_path = output.path().join("search-path");
    let options = output_directories().map(|directory| format!("-Ldependency={}\n", directory.display()));
    fs::write(&search_path, options.collect::<String>()).unwrap();

    let compiled = Command::new("rustc")
        // By default, rustc shortens type names to fit the terminal.
        .arg("--diagnostic-width=140")
        .args(["--edition=2024", "--emit=metadata", "--error-format=json", "--out-dir"])
        .args([output.path(), file])
        .arg(format!("@{}", search_path.display()))
        .arg(format!("--extern={core}={}", library.display()))
        .output()
        .unwrap();
    let mut text = String::new();
    let parts = |value: &Value, name: &str| value[name].as_array().cloned().unwrap_or_default();

    for line in String::from_utf8(compiled.stderr).unwrap().lines() {
        let error: Value = serde_json::from_str(line).unwrap();
        if error["level"] != "error" {
            continue;
        }

        for span in parts(&error, "spans").iter().filter(|span| span["is_primary"] == true) {
            let is_here = span["file_name"] == *file.to_string_lossy();
            let line = if is_here { span["line_start"].to_string() } else { "core".to_owned() };
            let label = span["label"].as_str().map(|label| format!(": {label}")).unwrap_or_default();
            writeln!(text, "{line}: {}{label}", error["message"].as_str().unwrap()).unwrap();
        }

        for note in parts(&error, "children").iter().filter(|note| parts(note, "spans").is_empty()) {
            if note["level"] == "note" {
                writeln!(text, "    {}", note["message"].as_str().unwrap()).unwrap();
            }
        }
    }

    // Strip module paths: whether rustc prints them depends on name clashes among the core's dependencies.
    Regex::new(r"\b([a-z_]+::)+").unwrap().replace_all(&text, "").into_owned()
}

/// Returns the path of the `telemetry-core` rlib that was built for this test binary.
fn newest_library() -> PathBuf {
    let files = output_directories().flat_map(entries);
    let is_core = |file: &PathBuf| {
        let name = file.file_name().unwrap().to_string_lossy();
        name.starts_with("libtelemetry_core-") && name.ends_with(".rlib")
    };
    let written = |file: &PathBuf| file.metadata().unwrap().modified().unwrap();

    // Skip libraries newer than this binary, because a concurrent build may still be writing them.
    let test_built_at = written(&env::current_exe().unwrap());
    files.filter(|file| is_core(file) && written(file) <= test_built_at).max_by_key(written).unwrap()
}

/// Returns the directories of all compiled crates. Like this test binary, each is in `build/PACKAGE/HASH/out`.
fn output_directories() -> impl Iterator<Item = PathBuf> {
    let build = env::current_exe().unwrap().ancestors().nth(4).unwrap().to_owned();
    entries(build).flat_map(entries).map(|unit| unit.join("out"))
}

/// Lists a directory. One that is missing is treated as empty, because a concurrent build may not have created it yet.
fn entries(directory: PathBuf) -> impl Iterator<Item = PathBuf> {
    fs::read_dir(directory).into_iter().flatten().map(|entry| entry.unwrap().path())
}
