//! Several providers add fields to one section.

use serde_json::Value;
use telemetry_core::testing::Transcript;
use telemetry_core::{CollectError, Counter, Provider, Section};

use crate::common::written::{posted, warnings};
use crate::common::{Gamma, bare, check_report, loopback, one_report, provider_fn, start, with_sinks};

/// What another crate adds.
#[derive(Section)]
#[section(name = "gamma", reason = "Another thing to test with", since = "2.0.0")]
struct MoreGamma {
    /// Another number.
    size: u64,
}

fn gamma() -> impl Provider {
    provider_fn(async |_| Ok(Gamma { count: 1, flag: true.into() }))
}

fn more_gamma() -> impl Provider {
    provider_fn(async |_| Ok(MoreGamma { size: 2 }))
}

const WHOLE: &str = "{\n  \"gamma\": {\n    \"count\": 1,\n    \"flag\": true,\n    \"size\": 2\n  }\n}";

#[test]
fn section_merges_the_fields_of_all_its_providers() {
    check_report(bare().provider(gamma()).provider(more_gamma()), WHOLE, "");

    let transcript = Transcript::to(loopback());
    let written = one_report(with_sinks(&transcript).provider(more_gamma()).provider(gamma()), &transcript);
    assert_eq!(posted(&written), [WHOLE]);
    assert_eq!(warnings(&written), [""; 0]);
}

#[test]
fn failing_provider_loses_only_its_own_fields() {
    let fails = || provider_fn::<MoreGamma, _>(async |_| Err(CollectError::NotSupplied));
    let first = WHOLE.replace(",\n    \"size\": 2", "");

    let why = "not provided by the application";
    check_report(bare().provider(gamma()).provider(fails()), &first, &format!("gamma.size ({why})"));

    let neither = bare().provider(provider_fn::<Gamma, _>(async |_| Err(CollectError::NotSupplied))).provider(fails());
    check_report(neither, "{}", &format!("gamma ({why})"));

    let both = || bare().provider(gamma()).provider(more_gamma());
    check_report(both().without("gamma"), "{}", "gamma (excluded by the operator)");
    check_report(both().without("gamma.size"), &first, "gamma.size (excluded by the operator)");
}

#[test]
fn catalogue_lists_a_merged_section_once() {
    let catalogue = bare().provider(more_gamma()).provider(gamma()).catalogue();
    let fields: Vec<_> = catalogue.fields().map(|field| (field.path, field.section_meaning, field.optional)).collect();

    let meaning = "A section with a required and an optional field.";
    assert_eq!(fields, ["gamma.count", "gamma.flag", "gamma.size"].map(|path| (path.to_owned(), meaning, true)));

    let markdown = catalogue.markdown();
    assert_eq!(markdown.matches("## `gamma`").count(), 1, "{markdown}");
    assert!(markdown.contains("Another number. Reason: Another thing to test with. Since 2.0.0."), "{markdown}");

    let schema: Value = serde_json::from_str(&catalogue.json_schema()).unwrap();
    let gamma = &schema["properties"]["gamma"];
    assert_eq!(gamma["properties"].as_object().unwrap().len(), 3);
    assert!(gamma["required"].as_array().unwrap().is_empty(), "each part can be absent: {gamma}");
    assert_eq!(gamma["properties"]["size"]["$comment"], "Another thing to test with; since 2.0.0");
}

/// What one crate counts.
#[derive(Section)]
#[section(name = "imports", reason = "Tells a test what it needs")]
struct Files {
    /// Files imported.
    files: Counter,
}

/// What another one counts.
#[derive(Section)]
#[section(name = "imports", reason = "Tells a test what it needs")]
struct Rows {
    /// Rows imported.
    rows: Counter,
}

static FILES: Files = Files::new();
static ROWS: Rows = Rows::new();

#[test]
fn counters_in_a_merged_section_reset_together() {
    let transcript = Transcript::to(loopback());
    let telemetry = start(with_sinks(&transcript).counters(&ROWS).counters(&FILES));
    let expected = [(1, 20), (0, 3)].map(|(files, rows)| {
        FILES.files.add(files);
        ROWS.rows.add(rows);
        telemetry.report();
        format!("{{\n  \"imports\": {{\n    \"files\": {files},\n    \"rows\": {rows}\n  }}\n}}")
    });

    assert_eq!(posted(&transcript.written()), expected);
}
