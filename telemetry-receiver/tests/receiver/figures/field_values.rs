//! Edge cases in field values: lists, negative numbers, fractions and ambiguous labels.

use serde_json::{Value, json};

use crate::support::{TestReceiver, assert_contains, exported, sheets, time, uuid};

struct Report {
    installation: u128,
    /// The contents of the report's `x` section.
    values: Value,
}

fn yesterday(installation: u128, values: Value) -> Report {
    Report { installation, values }
}

/// Starts a receiver and imports `reports`. `fields` lists the name and type of each field in the `x` section.
fn receiver_with(fields: &[(&str, &str)], reports: impl IntoIterator<Item = Report>) -> TestReceiver {
    let fields: Vec<_> =
        fields.iter().map(|(name, kind)| json!({ "path": format!("x.{name}"), "type": kind })).collect();
    let receiver = TestReceiver::with_files(&[("--catalogue", &json!(fields).to_string())], &[]);

    let lines = reports.into_iter().zip(1..).map(|(report, node)| {
        let json = json!({
            "version": "1.0.0",
            "cluster": { "nodeId": uuid(node) },
            "database": { "firstEpochId": uuid(report.installation) },
            "x": report.values,
        });
        exported(&json, 1, node)
    });
    receiver.import(&["--catalogue", "catalogue"], lines);
    receiver
}

#[test]
fn an_installation_with_several_values_counts_once() {
    let reports = (1..=20).flat_map(|installation| {
        let sizes = if installation <= 8 { [1, 3] } else { [9, 1000] };
        let volume = if installation <= 10 { "hdd" } else { "ssd" };
        [
            yesterday(installation, json!({ "sizes": sizes, "volume": "ssd", "os": "Debian", "osVersion": "12" })),
            yesterday(installation, json!({ "volume": volume, "os": "Ubuntu", "osVersion": "24.04" })),
        ]
    });
    let fields = [("sizes[]", "count"), ("volume", "label"), ("os", "label"), ("osVersion", "version")];
    let receiver = receiver_with(&fields, reports);

    assert_contains(
        &receiver.page("/").text(),
        " X Installations Sizes (1 or more) 20 100% Volume Installations ssd 20 100% hdd 10 50% ",
    );
    assert_contains(&receiver.page("/fields/x.sizes%5B%5D").text(), " Any 20 100% ");

    let erase = ["erase", "--day", &time(1)[..10], "--where", "x.os=Debian", "--dry-run", "--catalogue", "catalogue"];
    assert_contains(&receiver.succeed(&erase), "20 installations");
}

#[test]
fn negative_values_are_bucketed_but_not_counted_as_usage() {
    let report = |installation| {
        yesterday(installation, json!({ "balance": -5, "credit": if installation <= 3 { 7 } else { -2 } }))
    };
    let receiver = receiver_with(&[("balance", "integer"), ("credit", "integer")], (1..=12).map(report));

    let csv = receiver.get("/api/v1/fields/x.balance.csv").body;
    assert!(csv.ends_with(",\"'-8 to -5\",12,-60,12,0,12\r\n"), "{csv}");

    let in_use = receiver.get("/api/v1/installations.json?x.credit=1..").json();
    assert_eq!(in_use[0]["installations"], 3);
    assert_contains(&receiver.page("/fields/x.credit").text(), " -2 9 of 12 5 to 8 3 of 12 ");
}

#[test]
fn fractional_values_are_summed() {
    let reports = (1..=5).map(|installation| yesterday(installation, json!({ "load": 0.4 })));
    let receiver = receiver_with(&[("load", "number")], reports);

    assert_eq!(receiver.get("/api/v1/fields/x.load.json").json()[0]["sum"], 2);
    receiver.verify(5);
}

#[test]
fn downloads_preserve_fractional_sums() {
    let fields = json!([{ "path": "cost", "type": "number", "accumulates": true }]).to_string();
    let with_costs = |options| {
        let receiver = TestReceiver::with_files(&[("--catalogue", &fields)], options);
        let line = |number: u128| {
            let report = json!({ "database": { "firstEpochId": uuid(number % 30 + 1) }, "cost": 0.01 });
            exported(&report, 1 + (number / 30) as u64, number + 1)
        };
        receiver.import(&["--catalogue", "catalogue"], (0..30 * 16).map(line));
        receiver
    };

    let receiver = with_costs(&[]);
    assert_eq!(receiver.table("fields/cost")[0]["sum"], 0.3);
    assert_contains(&receiver.get("/api/v1/fields/cost.csv").body, ",30,0.3,30,");

    let sheets = sheets(&receiver.get("/api/v1/fields/cost.xlsx").bytes);
    assert_eq!(sheets[0][1][3], "0.3");
    let charted: f64 = sheets[1].last().unwrap()[1].parse().unwrap();
    assert!((0.28..0.32).contains(&charted), "{charted}");

    assert!(with_costs(&["--public"]).table("fields/cost")[0]["sum"].is_null());
}

#[test]
fn a_list_can_have_a_default() {
    let fields = json!([
        { "path": "plugins", "type": "labels", "default": [] },
        { "path": "regions", "type": "labels", "default": ["eu", "us"] },
        { "path": "disks[].size", "type": "count", "default": [] },
    ]);
    let receiver = TestReceiver::with_files(&[("--catalogue", &fields.to_string())], &[]);

    assert_eq!(receiver.post(&[], &json!({ "version": "1.0.0", "plugins": null })).status, 202);

    let expected = json!({ "version": "1.0.0", "plugins": [], "regions": ["eu", "us"], "disks[].size": [] });
    assert_eq!(receiver.export(&[])[0]["fields"], expected);
    assert!(!receiver.log().contains("default"), "{}", receiver.log());
}

#[test]
fn ineffective_display_names_log_a_warning() {
    let fields = json!([
        { "path": "level", "type": "integer", "names": { "1": "Low", "2": "High" } },
        { "path": "size", "type": "count", "names": { "3": "Three", "5 to 8": "Many" } },
        { "path": "sso", "type": "flag", "names": { "true": "On" } },
        { "path": "nodes", "type": "count", "names": { "1": "Single", "3 to 4": "Cluster" } },
        { "path": "mode", "type": "label", "names": { "3": "Fast" } },
    ]);
    let receiver = TestReceiver::with_files(&[("--catalogue", &fields.to_string())], &[]);

    let has_warning = |path| receiver.log().contains(&format!("\"names\" has no effect on {path}: "));
    assert_eq!(["level", "size", "sso"].map(has_warning), [true; 3]);
    assert_eq!(["nodes", "mode"].map(has_warning), [false; 2]);
}

/// These labels look like a duration or a number, or differ only in case. The catalogue has no list to match them to.
#[test]
fn free_form_labels_are_not_normalized() {
    let report = |installation| match installation {
        ..=6 => yesterday(installation, json!({ "wait": "PT30S", "system": "Linux" })),
        _ => yesterday(installation, json!({ "wait": "5", "system": "linux" })),
    };
    let receiver = receiver_with(&[("wait", "label"), ("system", "label")], (1..=12).map(report));

    let page = receiver.page("/").text();
    assert_contains(&page, " X Wait Installations 5 6 of 12 PT30S 6 of 12 ");
    assert_contains(&page, " System Installations Linux 6 of 12 linux 6 of 12 ");

    assert_contains(&receiver.get("/api/v1/fields/x.wait.csv").body, "\"PT30S\",6,6,0,6\r\n");
    assert_eq!(receiver.get("/api/v1/installations.json?x.wait=PT30S").json()[0]["installations"], 6);
    assert_contains(&receiver.succeed(&["export"]), r#""x.wait":"PT30S""#);
}
