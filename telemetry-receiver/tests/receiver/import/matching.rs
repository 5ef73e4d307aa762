//! How `import` recognizes the reports that are already stored or are in several of its files.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;

use jiff::Timestamp;
use serde_json::{Value, json};
use telemetry_testkit::Random;

use crate::support::{TestReceiver, assert_contains, time};

const ADVICE: &str = "import them and these in one command";

/// A report that a server really sent.
#[derive(Clone, Copy)]
struct Sent {
    days_ago: u64,
    seconds_after_noon: i64,
    server: u64,
    backups: u64,
}

/// How the other collector's table is laid out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Form {
    IdentifierInReport,
    IdentifierInColumn,
    /// CSV with a column for each field. Its content hash depends on the catalogue, which respells the headings.
    Flat,
}

impl Sent {
    fn yesterday(seconds_after_noon: i64, server: u64) -> Self {
        Self { days_ago: 1, seconds_after_noon, server, backups: 1 }
    }

    fn body(self) -> Value {
        json!({ "serverId": self.server.to_string(), "backups": self.backups, "pluginCount": 3 })
    }

    fn line(self, form: Form) -> String {
        let at = time(self.days_ago).parse::<Timestamp>().unwrap().as_second() + self.seconds_after_noon;
        let mut line = json!({ "at": at, "body": self.body() });

        match form {
            Form::IdentifierInReport => {}
            Form::IdentifierInColumn => {
                line["serverId"] = line["body"].as_object_mut().unwrap().remove("serverId").unwrap();
            }
            Form::Flat => return format!("{at},{},{},3\n", self.server, self.backups),
        }
        format!("{line}\n")
    }
}

/// Returns a catalogue with the counter `backups` and the other fields at `paths`.
fn catalogue(paths: &[&str]) -> String {
    let mut fields = vec![
        json!({ "path": "serverId", "type": "identifier", "installation": true }),
        json!({ "path": "pluginCount", "type": "count" }),
    ];
    fields.retain(|field| paths.iter().any(|path| field["path"] == *path));
    fields.push(json!({ "path": "backups", "type": "count", "accumulates": true }));
    Value::from(fields).to_string()
}

fn start(paths: &[&str]) -> TestReceiver {
    TestReceiver::with_files(&[("--catalogue", &catalogue(paths))], &[])
}

/// Imports the files in one command.
fn import(receiver: &TestReceiver, form: Form, files: &[Vec<Sent>]) -> String {
    let (header, options) = match form {
        Form::Flat => ("at,server_id,backups,plugin_count\n", &[][..]),
        _ => ("", &["--report", "body"][..]),
    };

    let mut names = Vec::new();
    for (number, reports) in files.iter().enumerate() {
        let name = format!("file-{number}");
        let lines: String = reports.iter().map(|report| report.line(form)).collect();
        fs::write(receiver.path(&name), format!("{header}{lines}")).unwrap();
        names.push(name);
    }

    let names: Vec<_> = names.iter().map(String::as_str).collect();
    receiver.succeed(&[&["import", "--catalogue", "catalogue", "--time", "at"], options, &names].concat())
}

/// Returns the reports of 20 days, grouped by second. Many of them are equal.
fn random_history(random: &mut Random) -> Vec<Vec<Sent>> {
    let mut seconds = Vec::new();
    for days_ago in 1..=20 {
        for minute in 0..=random.index(6) as i64 {
            let count = 1 + random.index(3);
            let report = |_| {
                let server = 1 + random.below(3);
                let backups = random.pick(&[1, 1, 1, 2]);
                Sent { days_ago, seconds_after_noon: 60 * minute, server, backups }
            };
            seconds.push((0..count).map(report).collect());
        }
    }
    seconds
}

/// Puts each second's reports into one or two of three unsorted files.
fn random_files(random: &mut Random, seconds: &[Vec<Sent>]) -> [Vec<Sent>; 3] {
    let mut files = [const { Vec::new() }; 3];
    for reports in seconds {
        for file in BTreeSet::from([random.index(3), random.index(3)]) {
            files[file].extend_from_slice(reports);
        }
    }

    for file in &mut files {
        random.shuffle(file);
    }
    files
}

/// Returns the counter of each installation and day, as `DATE COUNTER`, sorted.
fn stored_counters(receiver: &TestReceiver) -> Vec<String> {
    let describe = |line: &Value| format!("{} {}", line["day"].as_str().unwrap(), line["fields"]["backups"]);
    let mut counters: Vec<_> = receiver.export(&[]).iter().map(describe).collect();
    counters.sort();
    counters
}

/// Returns what [`stored_counters`] must return.
fn true_counters(reports: &[Sent]) -> Vec<String> {
    let mut sums = BTreeMap::<_, u64>::new();
    for report in reports {
        *sums.entry((report.days_ago, report.server)).or_default() += report.backups;
    }

    let mut counters: Vec<_> =
        sums.iter().map(|((days_ago, _), sum)| format!("{} {sum}", &time(*days_ago)[..10])).collect();
    counters.sort();
    counters
}

/// A part of the history is imported with an incomplete catalogue, and then all of it, twice.
#[test]
fn random_files_count_each_report_once() {
    let forms = [Form::IdentifierInReport, Form::IdentifierInColumn, Form::Flat];
    let first_catalogues = [&[][..], &["serverId"]];
    let stories = forms.into_iter().flat_map(|form| first_catalogues.map(|paths| (form, paths)));

    for (seed, (form, first_paths)) in (1..).zip(stories) {
        let story = format!("seed {seed}, {form:?}, {first_paths:?}");
        let random = &mut Random(seed);
        let history = random_history(random);
        let part: Vec<_> = history.iter().filter(|_| random.chance(70)).cloned().collect();

        let receiver = start(first_paths);
        import(&receiver, form, &random_files(random, &part));
        fs::write(receiver.path("catalogue"), catalogue(&["serverId", "pluginCount"])).unwrap();
        import(&receiver, form, &random_files(random, &history));
        assert_eq!(stored_counters(&receiver), true_counters(&history.concat()), "{story}");

        let repeated = import(&receiver, form, &random_files(random, &history));
        assert!(repeated.starts_with("Imported 0 reports"), "{story}: {repeated}");
    }
}

#[test]
fn hourly_files_keep_their_equal_reports() {
    let files = [0, 3600, 7200].map(|seconds| vec![Sent::yesterday(seconds, 1)]);

    assert_contains(&import(&start(&[]), Form::IdentifierInColumn, &files), "Imported 3 reports");
}

#[test]
fn flat_table_adds_only_the_reports_that_were_not_mirrored() {
    let receiver = start(&["serverId", "pluginCount"]);
    let mirrored = Sent { days_ago: 0, ..Sent::yesterday(-1, 1) };
    assert_eq!(receiver.post(&[], &mirrored.body()).status, 202);
    let with_other_value = Sent { backups: 2, ..mirrored };
    let from_other_server = Sent { server: 2, ..mirrored };
    let earlier = Sent { seconds_after_noon: -60, ..mirrored };

    let others = import(&receiver, Form::Flat, &[vec![with_other_value, from_other_server, earlier]]);
    assert_contains(&others, "Imported 3 reports\n");

    let receiver = start(&["serverId", "pluginCount"]);
    assert_eq!(receiver.post(&[], &mirrored.body()).status, 202);
    let imported = import(&receiver, Form::Flat, &[vec![mirrored]]);
    assert_contains(&imported, "Imported 0 reports; skipped 1 already stored\n1 report was taken for");
}

/// A table with dates instead of times has far more reports in one second than can be compared with each other.
#[test]
fn new_column_adds_no_reports_to_a_crowded_second() {
    let receiver = start(&[]);
    let mut reports: Vec<_> = (1..=500).map(|backups| Sent { backups, ..Sent::yesterday(0, 1) }).collect();
    import(&receiver, Form::Flat, &[reports.clone()]);

    fs::write(receiver.path("catalogue"), catalogue(&["pluginCount"])).unwrap();
    reports.reverse();

    assert_contains(&import(&receiver, Form::Flat, &[reports]), "Imported 0 reports; updated 500");
}

#[test]
fn equal_report_in_a_later_command_gets_advice_that_recovers_it() {
    let receiver = start(&["serverId", "pluginCount"]);
    let files = [0, 3600].map(|seconds| vec![Sent::yesterday(seconds, 1)]);
    import(&receiver, Form::IdentifierInReport, &files[..1]);

    assert_contains(&import(&receiver, Form::IdentifierInReport, &files[1..]), ADVICE);

    let together = import(&receiver, Form::IdentifierInReport, &files);
    assert_contains(&together, "Imported 1 report; skipped 1 already stored\n");
    assert!(!together.contains(ADVICE), "{together}");
}

#[test]
fn clock_skew_of_a_mirrored_report_causes_no_advice() {
    let receiver = start(&["serverId", "pluginCount"]);
    let mirrored = Sent { days_ago: 0, ..Sent::yesterday(-180, 1) };
    assert_eq!(receiver.post(&[], &mirrored.body()).status, 202);

    let imported = import(&receiver, Form::IdentifierInReport, &[vec![mirrored]]);

    assert_eq!(imported, "Imported 0 reports; skipped 1 already stored\n");
}

/// Without the node identifier, the first two reports were a node's earlier ones, and lost their values.
#[test]
fn new_node_identifier_restores_the_values_of_each_node() {
    let receiver = start(&["serverId", "pluginCount"]);
    let lines = [1, 2, 3].map(|node| json!({ "at": time(1), "serverId": "a", "host": node, "pluginCount": node }));
    receiver.import(&["--time", "at", "--catalogue", "catalogue"], lines.clone());

    fs::write(receiver.path("nodes"), r#"[{ "path": "host", "type": "identifier" }]"#).unwrap();
    receiver.import(&["--time", "at", "--catalogue", "catalogue", "--catalogue", "nodes"], lines);

    let nodes = receiver.export(&[]);
    let mut values: Vec<_> = nodes.iter().filter_map(|line| line["fields"]["pluginCount"].as_u64()).collect();
    values.sort_unstable();
    assert_eq!(values, [1, 2, 3]);
}

/// Up to 0.1.23, `v1.4.0-25-g3fa9c21` was stored as `1.4.0`, like the report that is posted here.
#[test]
fn flat_table_matches_a_report_whose_version_was_stored_without_its_suffix() {
    let receiver = TestReceiver::with_files(&[("--catalogue", r#"[{"path": "backups", "type": "count"}]"#)], &[]);
    assert_eq!(receiver.post(&[], &json!({ "version": "1.4.0", "backups": 1 })).status, 202);
    fs::write(receiver.path("table"), format!("at,version,backups\n{},v1.4.0-25-g3fa9c21,1\n", time(0))).unwrap();

    let imported = receiver.succeed(&["import", "--catalogue", "catalogue", "--time", "at", "table"]);

    assert_contains(&imported, "Imported 0 reports");
    let versions: Vec<_> = receiver.export(&[]).iter().map(|report| report["fields"]["version"].clone()).collect();
    assert_eq!(versions, ["1.4.0-25-g3fa9c21"]);
}

#[test]
fn shortened_versions_are_matched_in_a_crowded_second() {
    let receiver = TestReceiver::with_files(&[("--catalogue", r#"[{"path": "backups", "type": "count"}]"#)], &[]);

    for (version, order) in [("2.0.0", 1), ("v2.0.0-hotfix1", 7)] {
        let rows = (0..1_000).map(|number| format!("{},{version},{}\n", time(1), number * order % 1_000));
        fs::write(receiver.path("table"), format!("at,version,backups\n{}", rows.collect::<String>())).unwrap();
        receiver.succeed(&["import", "--catalogue", "catalogue", "--time", "at", "table"]);
    }

    assert_eq!(receiver.export(&[]).len(), 1_000);
}

#[test]
fn rows_that_differ_only_in_the_suffix_of_a_version_are_different_reports() {
    let receiver = TestReceiver::start();

    for version in ["2.0.0-build.1", "2.0.0-build.2"] {
        fs::write(receiver.path("table"), format!("at,version\n{},{version}\n", time(1))).unwrap();
        receiver.succeed(&["import", "--time", "at", "table"]);
    }

    assert_eq!(receiver.export(&[]).len(), 2);
}

/// No release has shortened a version without a `v`, so the second table can't repeat the first.
#[test]
fn hotfix_without_a_v_does_not_replace_the_reports_of_its_release() {
    let receiver = TestReceiver::start();

    for (version, rows) in [("2.0.0", 30), ("2.0.0-hotfix1", 10)] {
        let rows = format!("{},{version},Debian\n", time(1)).repeat(rows);
        fs::write(receiver.path("table"), format!("at,version,environment.os\n{rows}")).unwrap();
        receiver.succeed(&["import", "--time", "at", "table"]);
    }

    let reports = receiver.export(&[]);
    let stored = |version: &str| reports.iter().filter(|report| report["fields"]["version"] == version).count();
    assert_eq!([stored("2.0.0"), stored("2.0.0-hotfix1")], [30, 10]);
}
