//! What Cargo features add to a build, as `cargo tree` lists it.

use std::collections::BTreeMap;
use std::path::Path;
use std::process::Command;
use std::thread;

use serde_json::{Value, json};

const AGENT: &str = "telemetry-agent";
const NO_DEFAULT: &str = "--no-default-features";
const ALL: &[&str] = &["--all-features"];
const TLS_LIBRARIES: [&str; 3] = ["telemetry-http-sink", "telemetry-kurrentdb", "usage-telemetry"];

/// Maps each dependency of `package` to its enabled features, given these Cargo options.
fn crates(package: &str, options: &[&str]) -> BTreeMap<String, String> {
    let tree = tree(&[&["--package", package, "--edges", "normal"], options].concat());
    let crates = tree.lines().map(|line| (line.split(' ').next().unwrap(), line.split('|').next_back().unwrap()));
    crates.map(|(name, features)| (name.to_owned(), features.to_owned())).collect()
}

/// Lists one crate per line, without the asterisk that Cargo adds to a repeated one.
fn tree(options: &[&str]) -> String {
    cargo(&[&["tree", "--prefix", "none", "--format", "{p} |{f}"], options].concat()).replace(" (*)", "")
}

fn cargo(arguments: &[&str]) -> String {
    let output = Command::new("cargo").args(arguments).arg("--locked").output().unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

/// Whether this file, or any file in this directory, contains the text.
fn mentions(path: &Path, text: &str) -> bool {
    if path.is_dir() {
        return path.read_dir().unwrap().any(|entry| mentions(&entry.unwrap().path(), text));
    }
    String::from_utf8_lossy(&std::fs::read(path).unwrap()).contains(text)
}

fn packages() -> Vec<Value> {
    let metadata: Value = serde_json::from_str(&cargo(&["metadata", "--no-deps", "--format-version", "1"])).unwrap();
    metadata["packages"].as_array().unwrap().clone()
}

#[test]
fn each_agent_feature_adds_only_its_own_dependencies() {
    let packages = packages();
    let without = crates(AGENT, &[NO_DEFAULT]);
    let named = |name: &str| packages.iter().find(|package| package["name"] == name);
    let features = named(AGENT).unwrap()["features"].as_object().unwrap().keys();
    let check = |feature: &str| {
        // The `reqwest` feature only selects the HTTP sink's client, so it maps to that sink's crate.
        let own_name = if feature == "reqwest" { "http-sink" } else { feature };
        let names = [format!("telemetry-provider-{own_name}"), format!("telemetry-{own_name}")];
        let own = names.iter().find(|name| named(name).is_some()).expect(feature);
        // The node client's section features are enabled separately, and the agent selects its TLS backend.
        let own = match feature {
            "kurrentdb" => {
                [crates(own, &[NO_DEFAULT]), crates("telemetry-http-client", ALL)].into_iter().flatten().collect()
            }
            _ => crates(own, ALL),
        };
        let with = crates(AGENT, &[NO_DEFAULT, &format!("--features={feature}")]);
        let others: Vec<_> =
            with.keys().filter(|name| !without.contains_key(*name) && !own.contains_key(*name)).collect();
        assert!(others.is_empty(), "{feature} also adds {others:?}");
        assert_eq!(with["telemetry-core"], without["telemetry-core"], "{feature} changes the features of the core");
    };
    thread::scope(|scope| {
        for feature in features.filter(|feature| *feature != "default") {
            scope.spawn(|| check(feature));
        }
    });
}

/// With both `ring` and `aws_lc_rs`, the host's `rustls::ServerConfig::builder()` panics.
#[test]
fn libraries_do_not_enable_a_tls_backend_in_the_host() {
    for package in ["telemetry-http-sink", "usage-telemetry"] {
        let crates = crates(package, &["--features=reqwest"]);
        let features = ["reqwest", "rustls", "tokio-rustls"].map(|library| crates[library].as_str());
        assert_eq!(features, ["", "std,tls12", "tls12"], "{package}");
    }

    for package in TLS_LIBRARIES {
        assert_eq!(crates(package, ALL)["rustls"], "std,tls12", "{package}");
    }
}

#[test]
fn libraries_have_the_tls_fallback_by_default() {
    for package in TLS_LIBRARIES {
        assert_eq!(crates(package, &[])["telemetry-http-client"], "ring", "{package}");
    }
}

#[test]
fn libraries_need_no_c_compiler_without_the_ring_feature() {
    for package in TLS_LIBRARIES {
        let c_crates = |options: &[&str]| {
            let crates = crates(package, &[&["--edges", "build", NO_DEFAULT], options].concat());
            ["cc", "ring"].map(|name| crates.contains_key(name))
        };

        assert_eq!(c_crates(&[]), [false, false], "{package}");
        assert_eq!(c_crates(&["--features=ring"]), [true, true], "{package}");
    }
}

/// Plugins rely on the provider that the agent installs, and the libraries' fallback can't load their private keys.
#[test]
fn agent_uses_the_ring_provider_of_rustls() {
    for feature in ["--features=http-sink", "--features=kurrentdb"] {
        let crates = crates(AGENT, &[NO_DEFAULT, feature]);

        assert_eq!(crates["rustls"], "ring,std,tls12", "{feature}");
        assert_eq!(crates["telemetry-http-client"], "", "{feature}");
    }
}

/// The agent's packages and image provide the system's certificates, so it needs no bundle.
#[test]
fn only_the_facade_bundles_root_certificates() {
    let has_bundle = |package, options: &[&str]| crates(package, options).contains_key("webpki-roots");

    assert!(has_bundle("usage-telemetry", &[]));
    assert!(!has_bundle("usage-telemetry", &[NO_DEFAULT]));
    assert!(!has_bundle("telemetry-kurrentdb", ALL));
    assert!(!has_bundle(AGENT, &[]));
}

#[test]
fn grpc_dependencies_require_both_the_kurrentdb_and_database_features() {
    let has_grpc = |package, options: &[&str]| {
        let crates = crates(package, options);
        ["h2", "prost"].map(|name| crates.contains_key(name))
    };

    assert_eq!(has_grpc("usage-telemetry", ALL), [false, false]);
    assert_eq!(has_grpc("telemetry-providers", ALL), [false, false]);
    assert_eq!(has_grpc(AGENT, &[NO_DEFAULT, "--features=kurrentdb,cluster"]), [false, false]);
    assert_eq!(has_grpc(AGENT, &[NO_DEFAULT, "--features=http-sink,database"]), [false, false]);
    assert_eq!(has_grpc(AGENT, &[NO_DEFAULT, "--features=kurrentdb,database"]), [true, true]);
}

/// Enabling hyper's `http2` feature could switch the host's own clients and servers to HTTP/2.
#[test]
fn grpc_support_enables_no_extra_http_tls_or_tracing_features() {
    let with = crates("telemetry-kurrentdb", &[NO_DEFAULT, "--features=database"]);
    let without = crates("telemetry-kurrentdb", &[NO_DEFAULT]);

    for library in ["hyper", "hyper-util", "rustls", "tokio-rustls"] {
        assert_eq!(with[library], without[library], "{library}");
    }
    assert_eq!(with["tracing"], "std");
}

/// With its `log` feature, `tracing` would write to the logger of a host that has no subscriber.
#[test]
fn facade_does_not_enable_the_tracing_log_feature() {
    assert!(!crates("usage-telemetry", ALL)["tracing"].contains("log"));
}

/// Sections that register with a second copy of the core would be lost. Cargo rejects a second crate with the same `links`.
#[test]
fn links_key_prevents_duplicate_copies_of_the_core() {
    let core = packages().into_iter().find(|package| package["name"] == "telemetry-core").unwrap();
    assert_eq!(core["links"], "telemetry-core");
}

#[test]
fn built_in_sections_and_sinks_use_the_public_api_only() {
    let is_built_in = |name: &str| name.starts_with("telemetry-provider-") || name.ends_with("-sink");
    for package in packages().iter().filter(|package| is_built_in(package["name"].as_str().unwrap())) {
        let name = package["name"].as_str().unwrap();
        for dependency in package["dependencies"].as_array().unwrap() {
            let is_plain = dependency["uses_default_features"] == false && dependency["features"] == json!([]);
            let is_core = dependency["name"] == "telemetry-core" && dependency["kind"].is_null();
            assert!(is_plain || !is_core, "{name} enables features of the core");
        }
        let source = Path::new(package["manifest_path"].as_str().unwrap()).with_file_name("src");
        assert!(!mentions(&source, "__private"), "{name} uses private items of the core");
    }
}

/// Cargo rebuilds a crate for each distinct feature set. Linux only, because other platforms enable different features.
#[cfg(target_os = "linux")]
#[test]
fn workspace_hack_unifies_all_third_party_features() {
    use std::collections::BTreeSet;

    let alone = tree(&["--package", "telemetry-core", "--package", "workspace-hack"]);
    let together = tree(&["--workspace"]);
    let together: BTreeSet<_> = together.lines().collect();
    let others = alone.lines().filter(|line| !line.contains(" (") && !together.contains(line));

    assert_eq!(others.collect::<BTreeSet<_>>(), BTreeSet::new(), "add them to xtask/workspace-hack/Cargo.toml");
}
