//! Values that are easily counted wrong.

use serde_json::{Value, json};

use crate::dashboard::{check_has, text};
use crate::support::{Receiver, exported, time, uuid};

/// A receiver with these fields of the object `x`, and a line for each report: days ago, installation, version and values.
fn with(fields: &[(&str, &str)], reports: impl IntoIterator<Item = (u64, u128, &'static str, Value)>) -> Receiver {
    let fields: Vec<_> =
        fields.iter().map(|(name, kind)| json!({ "path": format!("x.{name}"), "type": kind })).collect();
    let receiver = Receiver::with_files(&[("--catalogue", &json!(fields).to_string())], &[]);
    let lines = reports.into_iter().zip(1..).map(|((days_ago, installation, version, own), key)| {
        let identifiers = [json!({ "nodeId": uuid(key) }), json!({ "firstEpochId": uuid(installation) })];
        exported(
            &json!({ "version": version, "cluster": identifiers[0], "database": identifiers[1], "x": own }),
            days_ago,
            key,
        )
    });
    receiver.import(&["--catalogue", "catalogue"], lines.collect::<Vec<_>>());
    receiver
}

#[test]
fn an_installation_with_several_values_counts_once() {
    let reports = (1..=20).flat_map(|number| {
        let sizes = if number <= 8 { json!([1, 3]) } else { json!([9, 1000]) };
        let own = json!({ "sizes": sizes, "volume": "ssd", "os": "Debian", "osVersion": "12" });
        let other = json!({ "volume": if number <= 10 { "hdd" } else { "ssd" }, "os": "Ubuntu", "osVersion": "24.04" });
        [own, other].map(|own| (1, number, "1.0.0", own))
    });
    let receiver =
        with(&[("sizes[]", "count"), ("volume", "label"), ("os", "label"), ("osVersion", "version")], reports);
    let page = text(&receiver.get("/").body);
    check_has(&page, " X Sizes 20 100% Volume ssd 20 100% hdd 10 50% ");
    check_has(&text(&receiver.get("/fields/x.sizes%5B%5D").body), " Any 20 100% ");
    let erase = ["erase", "--day", &time(1)[..10], "--where", "x.os=Debian", "--dry-run", "--catalogue", "catalogue"];
    check_has(&receiver.succeed(&erase), "20 installations");
}

#[test]
fn numbers_below_0_are_not_in_use() {
    let reports = (1..=12)
        .map(|number| (1, number, "1.0.0", json!({ "balance": -5, "credit": if number < 4 { 7 } else { -2 } })));
    let receiver = with(&[("balance", "integer"), ("credit", "integer")], reports);
    let csv = receiver.get("/api/v1/fields/x.balance.csv").body;
    assert!(csv.ends_with(",\"'-8 to -5\",12,-60,12,0,12\r\n"), "{csv}");
    let in_use = receiver.get("/api/v1/installations.json?x.credit=1..").json();
    assert_eq!(in_use[0]["installations"], 3);
    check_has(&text(&receiver.get("/fields/x.credit").body), " -2 9 of 12 5 to 8 3 of 12 ");
}

#[test]
fn fractions_add_up() {
    let reports = (1..=5).map(|number| (1, number, "1.0.0", json!({ "load": 0.4 })));
    let receiver = with(&[("load", "number")], reports);
    assert_eq!(receiver.get("/api/v1/fields/x.load.json").json()[0]["sum"], 2);
    receiver.verify(5);
}

/// Texts that look like something else, or like each other.
#[test]
fn texts_stay_as_they_are() {
    let reports = (1..=12).map(|number| {
        let system = if number <= 6 { "Linux" } else { "linux" };
        (1, number, "1.0.0", json!({ "wait": if number <= 6 { "PT30S" } else { "5" }, "system": system }))
    });
    let receiver = with(&[("wait", "label"), ("system", "label")], reports);
    let page = text(&receiver.get("/").body);
    check_has(&page, " X Wait 5 6 of 12 PT30S 6 of 12 ");
    check_has(&page, " System Linux 6 of 12 linux 6 of 12 ");
    check_has(&receiver.get("/api/v1/fields/x.wait.csv").body, "\"PT30S\",6,6,0,6\r\n");
    let chosen = receiver.get("/api/v1/installations.json?x.wait=PT30S").json();
    assert_eq!(chosen[0]["installations"], 6);
    check_has(&receiver.succeed(&["export"]), r#""x.wait":"PT30S""#);
}

/// Releases can be chosen on all days, and so can other values, because an import starts the retention of old reports.
#[test]
fn old_days_can_be_filtered() {
    let reports = [100, 1].into_iter().flat_map(|days_ago| {
        [(1, "1.0.0"), (2, "1.0.3"), (3, "2.0.3")]
            .map(|(number, version)| (days_ago, number, version, json!({ "on": true })))
    });
    let receiver = with(&[("on", "flag")], reports);
    let rows = |address: &str| receiver.get(&format!("/api/v1/{address}")).json().as_array().unwrap().clone();
    let days = rows("installations.json?period=1y&x.on=true");
    assert_eq!(
        [&days[0]["installations"], &days[1]["installations"], &days[99]["installations"]],
        [&json!(3), &json!(0), &json!(3)]
    );
    let expected = rows("fields/x.on.json?period=1y&version=1.0");
    // The first report counts during the first 7 days of all data, and the second one on the last day.
    assert_eq!(expected.len(), 8);
    for release in ["1", "..1.0", "1.0..1.9"] {
        assert_eq!(rows(&format!("fields/x.on.json?period=1y&version={release}")), expected, "{release}");
    }
    // A release, or one version.
    assert_eq!(rows("installations.json?period=30d&version=1.0&version=2.0.3").last().unwrap()["installations"], 3);
}
