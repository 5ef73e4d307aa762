//! `#[section(per = "…")]` gives a counter's denominator to the receiver, and changes nothing that operators see.

use serde_json::{Value, json};
use telemetry_core::{Builder, Counter, CounterBy, Section, ranges};

use crate::common::bare;

ranges!(Status: 400, 500);

/// Requests.
#[derive(Section)]
#[section(reason = "Tells a test what it needs")]
struct HttpRequests {
    /// Requests that failed.
    #[section(per = "served_in_all")]
    failed: Counter,
    /// Requests served.
    served_in_all: Counter,
    /// Redirects and errors by status.
    #[section(per = "served_in_all")]
    statuses: CounterBy<Status>,
}

static REQUESTS: HttpRequests = HttpRequests::new();

/// Returns an object that maps the path of each rate in the host's JSON catalogue to its `per`.
fn denominators(host: &Builder) -> Value {
    let fields: Vec<Value> = serde_json::from_str(&host.catalogue().json()).unwrap();
    fields.iter().filter_map(|field| Some((field["path"].as_str()?, field.get("per")?.clone()))).collect()
}

#[test]
fn catalogue_has_the_full_path_of_the_denominator() {
    let expected = json!({
        "httpRequests.failed": "httpRequests.servedInAll",
        "httpRequests.statuses": "httpRequests.servedInAll",
    });
    assert_eq!(denominators(&bare().counters(&REQUESTS)), expected);
}

#[test]
fn only_rates_say_that_their_zeros_are_sent() {
    let fields: Vec<Value> = serde_json::from_str(&bare().counters(&REQUESTS).catalogue().json()).unwrap();

    let with_key = fields.iter().filter(|field| field["sendsZeros"] == true);
    let paths: Vec<_> = with_key.map(|field| field["path"].as_str().unwrap()).collect();
    assert_eq!(paths, ["httpRequests.failed", "httpRequests.statuses"]);
}

#[test]
fn denominator_is_named_as_in_reports() {
    /// A second part of a section.
    #[derive(Section)]
    #[section(name = "httpRequests", reason = "Tells a test what it needs")]
    struct Renamed {
        /// Lookups in the cache.
        #[section(name = "lookups")]
        cache_reads: Counter,
        /// Lookups that found nothing.
        #[section(per = "cache_reads")]
        misses: Counter,
    }

    /// Uploads.
    #[derive(Section)]
    #[section(names = "snake_case", reason = "Tells a test what it needs")]
    struct FileUploads {
        /// Files uploaded.
        file_count: Counter,
        /// Their size.
        #[section(per = "file_count", unit = "bytes")]
        size: Counter,
    }

    /// Searches.
    #[derive(Section)]
    #[section(top_level, reason = "Tells a test what it needs")]
    struct TopLevel {
        /// Matches found.
        r#match: Counter,
        /// Matches opened.
        #[section(per = "match")]
        opened: Counter,
    }

    static RENAMED: Renamed = Renamed::new();
    static UPLOADS: FileUploads = FileUploads::new();
    static TOP_LEVEL: TopLevel = TopLevel::new();

    let found = denominators(&bare().counters(&REQUESTS).counters(&RENAMED).counters(&UPLOADS).counters(&TOP_LEVEL));

    assert_eq!(found["httpRequests.misses"], "httpRequests.lookups");
    assert_eq!(found["file_uploads.size"], "file_uploads.file_count");
    assert_eq!(found["opened"], "match");
}

#[test]
fn counter_whose_denominator_is_excluded_is_no_rate() {
    let host = bare().counters(&REQUESTS).without("httpRequests.servedInAll");

    assert_eq!(host.catalogue().fields().count(), 2);
    assert_eq!(denominators(&host), json!({}));
}

#[test]
fn rate_changes_neither_the_report_nor_its_schema_nor_the_lists_of_fields() {
    /// Requests.
    #[derive(Section)]
    #[section(name = "httpRequests", reason = "Tells a test what it needs")]
    struct WithoutRates {
        /// Requests that failed.
        failed: Counter,
        /// Requests served.
        served_in_all: Counter,
        /// Redirects and errors by status.
        statuses: CounterBy<Status>,
    }

    static WITHOUT_RATES: WithoutRates = WithoutRates::new();
    let with_rates = bare().counters(&REQUESTS);
    let without_rates = bare().counters(&WITHOUT_RATES);

    assert_eq!(with_rates.catalogue().schema_id(), without_rates.catalogue().schema_id());
    assert_eq!(with_rates.catalogue().markdown(), without_rates.catalogue().markdown());
    assert_eq!(with_rates.catalogue().table(), without_rates.catalogue().table());
    assert_eq!(with_rates.preview().unwrap().report().text(), without_rates.preview().unwrap().report().text());
}
