//! Checks that `has_crate` stays in sync with `Cargo.toml`.

use telemetry_providers::has_crate;

#[test]
fn each_section_of_the_manifest_is_known() {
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
fn a_similar_name_is_unknown() {
    assert!(!has_crate("telemetry-provider-acme"));
    assert!(!has_crate("telemetry-provider"));
}
