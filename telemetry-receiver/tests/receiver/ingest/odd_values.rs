//! Whatever a field's value is, the receiver either drops it or can count and show it.

use std::fs;

use serde_json::{Value, json};
use telemetry_testkit::Random;

use crate::fixtures::with_lines;
use crate::support::{TestReceiver, exported, report, time};

/// Characters that a database, a URL or a page could treat specially.
const MARKS: [&str; 16] = [
    "\0", "\u{1}", "\t", "\n", "\u{7f}", "\u{85}", "\u{2028}", "\u{202e}", "\u{feff}", "\u{10ffff}", "\\", "\\u0000",
    "'", "\"", "%", "<",
];

/// Labels, versions, tags and time spans, with a `#` where a mark goes.
const TEXTS: [&str; 10] =
    ["#", "a#b", "1#2", "#1.2", "1.2.3#", "1.2.3#rc1", "1.2.3-rc#1", "v1.2.3-#dev", "oss-v1.2.3#", "1.02:03:04#"];

/// The limits of JSON's, Rust's and the databases' numbers.
const NUMBERS: [&str; 12] = [
    "0", "-0.0", "-1", "0.1", "5e-324", "1e300", "-1e308", "9007199254740992", "-9007199254740992",
    "9223372036854775807", "-9223372036854775808", "18446744073709551616",
];

/// Returns a catalogue with a field of every type.
fn fields() -> Value {
    json!([
        { "path": "id", "type": "identifier", "installation": true },
        { "path": "node", "type": "identifier" },
        { "path": "version", "type": "version" },
        { "path": "library", "type": "version" },
        { "path": "libraries[]", "type": "version" },
        { "path": "tag", "type": "tag" },
        { "path": "flag", "type": "flag" },
        { "path": "label", "type": "label" },
        { "path": "labels", "type": "labels" },
        { "path": "map.*", "type": "label" },
        { "path": "counts", "type": "counts", "accumulates": true },
        { "path": "count", "type": "count", "unit": "bytes" },
        { "path": "calls", "type": "count", "accumulates": true },
        { "path": "total", "type": "count", "total": "lifetime" },
        { "path": "integer", "type": "integer" },
        { "path": "number", "type": "number", "accumulates": true },
        { "path": "span", "type": "time span", "unit": "s" },
    ])
}

fn odd_text(random: &mut Random) -> String {
    random.pick(&TEXTS).replace('#', random.pick(&MARKS))
}

fn odd_value(random: &mut Random) -> Value {
    if random.chance(50) { odd_text(random).into() } else { serde_json::from_str(random.pick(&NUMBERS)).unwrap() }
}

fn odd_report(random: &mut Random) -> Value {
    let mut report = json!({
        "id": format!("shop{}{}", random.below(10), random.pick(&["", "\0"])),
        "node": odd_text(random),
        "version": odd_text(random),
        "library": odd_text(random),
        "libraries": [odd_text(random)],
        "labels": [odd_text(random)],
        "map": { odd_text(random): odd_text(random) },
        "counts": { odd_text(random): odd_value(random) },
        // The names of unknown fields are stored too, once three installations have sent them.
        random.pick(&MARKS): 1,
    });
    for path in ["tag", "flag", "label", "count", "calls", "total", "integer", "number", "span"] {
        report[path] = odd_value(random);
    }
    report
}

fn has_control_character(value: &Value) -> bool {
    match value {
        Value::String(text) => text.contains(char::is_control),
        Value::Array(items) => items.iter().any(has_control_character),
        Value::Object(map) => {
            map.iter().any(|(key, item)| key.contains(char::is_control) || has_control_character(item))
        }
        _ => false,
    }
}

#[test]
fn odd_values_in_every_field_type_can_be_counted_and_shown() {
    let mut random = Random(1);
    let lines = (0..600).map(|key| exported(&odd_report(&mut random), 1 + key % 3, key.into()));
    let receiver = with_lines(&fields(), &[], lines);
    receiver.set_clock(&time(1));
    for _ in 0..60 {
        assert_eq!(receiver.post(&[], &odd_report(&mut random)).status, 202);
    }
    receiver.set_clock(&time(0));

    receiver.verify(660);

    // The view omits a report if its node has sent a later one on the same day.
    let rows = receiver.query("SELECT CAST(fields AS TEXT) FROM usage WHERE version IS NOT NULL");
    assert!(rows.len() > 500, "{} rows", rows.len());
    for row in rows {
        assert!(!has_control_character(&serde_json::from_str(&row).unwrap()), "{row}");
    }

    receiver.page("/");
    for field in fields().as_array().unwrap().iter().filter(|field| field["type"] != "identifier") {
        let path = field["path"].as_str().unwrap();
        receiver.page(&format!("/fields/{path}"));
        assert!(!receiver.table(&format!("fields/{path}")).is_empty(), "{path}");
    }
}

#[test]
fn version_with_a_nul_from_an_earlier_release_is_counted_as_unknown() {
    let receiver = TestReceiver::start();
    receiver.set_clock(&time(2));
    for (number, version) in [(1, "26.1.0"), (2, "26.1.0-rc1")] {
        assert_eq!(receiver.post(&[], &report(number, number, version)).status, 202);
    }
    // This is how 0.1.6 stored the version `26.1.0\0rc1`.
    receiver.query(r"UPDATE telemetry_report SET fields = REPLACE(fields, '-rc1', '\u0000rc1')");
    // The rollup at startup may have counted the row before that edit. A further report makes the day dirty again.
    assert_eq!(receiver.post(&[], &report(3, 3, "26.1.0")).status, 202);
    receiver.set_clock(&time(0));

    receiver.verify(3);

    assert_eq!(receiver.days(), [("2026-12-20".to_owned(), 3)]);
    let versions: Vec<_> = receiver.table("fields/version").iter().map(|row| row["value"].clone()).collect();
    assert!(versions.iter().all(|version| version == "26.1.0") && !versions.is_empty(), "{versions:?}");
}

#[test]
fn commands_escape_the_control_characters_in_a_reports_keys_and_values() {
    const KEY: &str = "x\u{1b}[2J\nforged";
    let receiver = TestReceiver::with_files(&[("--catalogue", &fields().to_string())], &[]);

    let body = |id| json!({ "id": id, "counts": { KEY: 1 }, "count": "\u{9b}2J", KEY: 1 });
    let reports: String = (1..=12).map(|id| format!("{}\n", json!({ "at": time(1), "body": body(id) }))).collect();
    fs::write(receiver.path("reports"), reports).unwrap();
    fs::write(receiver.path("no-time"), json!({ KEY: 1 }).to_string()).unwrap();
    fs::write(receiver.path("table"), format!("\"{KEY}\",count\n1,2\n")).unwrap();

    for (command, file) in [("import", "reports"), ("catalogue", "reports"), ("import", "no-time"), ("import", "table")]
    {
        let output = receiver.run(&[command, "--catalogue", "catalogue", "--time", "at", "--report", "body", file]);
        let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();

        assert!(!text.contains(['\u{1b}', '\u{9b}']) && !text.contains("\nforged"), "{command} {file}: {text:?}");
        assert!(command == "catalogue" || text.contains(r"x\u{1b}[2J"), "{file}: {text:?}");
    }
}
