//! Runs random queries on random fleets, and checks the results against an independent model.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Map, Value, json};
use telemetry_testkit::Random;

use crate::fixtures::with_lines;
use crate::support::{TestReceiver, exported, time, uuid};

/// A field and its possible values, in ascending order.
struct Field {
    path: &'static str,
    kind: &'static str,
    /// Whether a cluster takes only the highest of its nodes' values, rather than all of them.
    takes_max: bool,
    /// Each value in three forms: report JSON, download label and URL filter.
    values: &'static [[&'static str; 3]],
}

const FIELDS: [Field; 12] = [
    field(
        "version",
        "version",
        true,
        &[[r#""1.9.0""#, "1.9.0", "1.9"], [r#""1.10.2""#, "1.10.2", "1.10.2"], [r#""2.0.3""#, "2.0.3", "2.."]],
    ),
    field("x.on", "flag", true, &[["false", "false", "false"], ["true", "true", "true"]]),
    field(
        "x.users",
        "count",
        true,
        &[["0", "0", "0"], ["1", "1", "1"], ["4", "3 to 4", "3..4"], ["1000", "513 to 1024", "513.."]],
    ),
    field("x.balance", "integer", true, &[["-5", "-8 to -5", "..-5"], ["0", "0", "0"], ["7", "5 to 8", "5..8"]]),
    field(
        "x.load",
        "number",
        true,
        &[
            ["-3.5", "-5 to -2", "-5..-2"],
            ["0.0", "0", "0"],
            ["0.4", "0.2 to 0.5", "0.2..0.5"],
            ["60.5", "50 to 100", "50..100"],
            ["1500.5", "1000 to 2000", "1000..2000"],
        ],
    ),
    field(
        "x.took",
        "time span",
        true,
        &[[r#""0.00:00:20""#, "under a minute", "under a minute"], [r#""2h30m""#, "1 to 6 hours", "1 to 6 hours"]],
    ),
    field("x.osVersion", "version", true, &[[r#""9.4""#, "9.4", "9.4"], [r#""24.04""#, "24.04", "24.04"]]),
    field(
        "x.store",
        "label",
        false,
        &[[r#""file""#, "file", "file"], [r#""s3""#, "s3", "s3"], [r#""a&b=c""#, "a&b=c", "a&b=c"]],
    ),
    field("x.source", "label", false, &[[r#""file""#, "file", "file"], [r#""s3""#, "s3", "s3"]]),
    field(
        "x.plugins",
        "labels",
        false,
        &[[r#"["ldap"]"#, "ldap", "ldap"], [r#"["saml"]"#, "saml", "saml"], [r#"["mail"]"#, "mail", "mail"]],
    ),
    field(
        "x.sizes[]",
        "count",
        false,
        &[["[0]", "0", "0"], ["[2]", "2", "2"], ["[3, 4]", "3 to 4", "3..4"], ["[70]", "65 to 128", "65..128"]],
    ),
    field("x.jobs", "counts", false, &[[r#"{"scan": 3}"#, "scan", "scan"], [r#"{"copy": 1}"#, "copy", "copy"]]),
];

const fn field(path: &'static str, kind: &'static str, takes_max: bool, values: &'static [[&'static str; 3]]) -> Field {
    Field { path, kind, takes_max, values }
}

/// Maps each field's path to a set of indexes into `Field::values`.
type ValueIndexes = BTreeMap<&'static str, BTreeSet<usize>>;

/// Builds a random node report that omits some fields, and records its values in `values`.
fn node(random: &mut Random, installation: u128, node: u128, values: &mut ValueIndexes) -> Value {
    let mut section = Map::new();
    let mut report = json!({ "cluster": { "nodeId": uuid(node) }, "database": { "firstEpochId": uuid(installation) } });

    for field in &FIELDS {
        if field.path != "version" && random.index(5) == 0 {
            continue;
        }

        let index = random.index(field.values.len());
        let indexes = values.entry(field.path).or_default();
        indexes.insert(index);
        if field.takes_max {
            *indexes = indexes.last().copied().into_iter().collect();
        }

        let [reported, ..] = field.values[index];
        let value: Value = serde_json::from_str(reported).unwrap();
        match field.path.trim_end_matches("[]").strip_prefix("x.") {
            Some(name) => _ = section.insert(name.to_owned(), value),
            None => report[field.path] = value,
        }
    }

    report["x"] = section.into();
    report
}

/// An installation's expected state on one day.
struct Installation {
    values: ValueIndexes,
    is_first_report: bool,
}

/// Generates two days on which most installations report, and appends their reports to `lines`.
fn fleet(random: &mut Random, lines: &mut Vec<Value>) -> [(String, Vec<Installation>); 2] {
    let mut known = BTreeSet::new();
    [10, 1].map(|days_ago| {
        let mut installations = Vec::new();
        for installation in 1..=60 {
            if random.index(6) == 0 {
                continue;
            }

            let mut values = ValueIndexes::new();
            for number in 0..[1, 1, 1, 3][random.index(4)] {
                let report = node(random, installation, installation << 8 | number, &mut values);
                lines.push(exported(&report, days_ago, lines.len() as u128 + 1));
            }
            installations.push(Installation { values, is_first_report: known.insert(installation) && days_ago == 1 });
        }
        (time(days_ago)[..10].to_owned(), installations)
    })
}

/// Generates up to two conditions with one or two values each. Returns them as URL parameters and as value indexes.
fn random_filter(random: &mut Random) -> (String, ValueIndexes) {
    let mut wanted = ValueIndexes::new();
    for _ in 0..random.index(3) {
        let field = &FIELDS[random.index(FIELDS.len())];
        let indexes = (0..=random.index(2)).map(|_| random.index(field.values.len())).collect();
        wanted.insert(field.path, indexes);
    }

    let mut parameters = String::new();
    for field in &FIELDS {
        for index in wanted.get(field.path).into_iter().flatten() {
            let [.., selector] = field.values[*index];
            parameters += &format!("&{}={}", encode(field.path), encode(selector));
        }
    }
    (parameters, wanted)
}

fn encode(text: &str) -> String {
    [("&", "%26"), ("=", "%3D"), ("[", "%5B"), ("]", "%5D"), (" ", "%20")]
        .iter()
        .fold(text.to_owned(), |text, (from, to)| text.replace(from, to))
}

fn rows(receiver: &TestReceiver, url: &str) -> Vec<Value> {
    let response = receiver.get(url);
    assert_eq!(response.status, 200, "{url}: {}", response.body);
    response.json().as_array().unwrap().clone()
}

#[test]
fn random_queries_match_the_model() {
    let catalogue: Value = FIELDS.iter().map(|field| json!({ "path": field.path, "type": field.kind })).collect();
    for seed in 1..=2 {
        let mut random = Random(seed);
        let mut lines = Vec::new();
        let days = fleet(&mut random, &mut lines);
        let receiver = with_lines(&catalogue, &[], lines);

        for _ in 0..30 {
            check_random_query(&receiver, &mut random, &days);
        }
        receiver.check_links(&receiver.page("/"), 20);
        receiver.check_links(&receiver.page("/?x.on=true"), 15);
    }
}

/// Checks how many installations match a random filter, and how they are distributed over a random field.
fn check_random_query(receiver: &TestReceiver, random: &mut Random, days: &[(String, Vec<Installation>)]) {
    let (parameters, wanted) = random_filter(random);
    let field = &FIELDS[random.index(FIELDS.len())];
    let counted = rows(receiver, &format!("/api/v1/installations.json?period=30d{parameters}"));
    let values = rows(receiver, &format!("/api/v1/fields/{}.json?period=30d{parameters}", encode(field.path)));

    let matches = |installation: &&Installation| {
        wanted
            .iter()
            .all(|(path, indexes)| installation.values.get(path).is_some_and(|sent| !sent.is_disjoint(indexes)))
    };
    for (day, installations) in days {
        let selected: Vec<_> = installations.iter().filter(matches).collect();
        let first_time = selected.iter().filter(|installation| installation.is_first_report).count();

        let row = counted.iter().find(|row| row["day"] == **day).unwrap();
        assert_eq!(row["installations"], selected.len(), "{day} {parameters}");
        assert_eq!(row["first_time"], first_time, "{day} {parameters}");

        for (index, [_, name, _]) in field.values.iter().enumerate() {
            let reported = selected.iter().filter_map(|installation| installation.values.get(field.path));
            let expected = reported.filter(|indexes| indexes.contains(&index)).count();

            let row = values.iter().find(|row| row["day"] == **day && row["value"] == *name);
            let found = row.map_or(0, |row| row["installations"].as_u64().unwrap());
            assert_eq!(found, expected as u64, "{day} {} {name} {parameters}", field.path);
        }
    }
}
