//! Checks that `has_crate` stays in sync with `Cargo.toml`.

use telemetry_providers::has_crate;

#[test]
fn has_crate_accepts_every_provider_in_the_manifest() {
    // The crate name is either the dependency's key or the value of `package = "…"`.
    let sections = include_str!("../Cargo.toml").lines().filter(|line| line.contains("optional = true"));
    let names: Vec<_> = sections
        .filter_map(|line| line.split([' ', '"']).find(|word| word.starts_with("telemetry-provider-")))
        .collect();

    assert!(names.contains(&"telemetry-provider-release"), "{names:?}");
    for name in names {
        assert!(has_crate(name), "add {name} to `CRATES` in src/lib.rs");
    }
}

#[test]
fn has_crate_rejects_similar_names() {
    assert!(!has_crate("telemetry-provider-acme"));
    assert!(!has_crate("telemetry-provider"));
}
