//! Which reports come from the same node, if many installations use the same node names.

use serde_json::{Value, json};

use crate::fixtures::catalogues::change_catalogue;
use crate::fixtures::fleets::orders_as;
use crate::fixtures::{daily_installations, with_lines};
use crate::support::{TestReceiver, exported, report, uuid};

/// Builds yesterday's reports of installations 1 to 3. Each calls its node 1, and sends its own number as its orders.
fn lines() -> [Value; 3] {
    [1, 2, 3].map(|installation| {
        let mut report = report(installation, 1, "26.1.0");
        report["shop"] = json!({ "orders": installation });
        exported(&report, 1, installation)
    })
}

fn stored_orders(receiver: &TestReceiver) -> Vec<Value> {
    let mut orders: Vec<_> = receiver.export(&[]).iter().map(|line| line["fields"]["shop.orders"].clone()).collect();
    orders.sort_by_key(Value::as_u64);
    orders
}

#[test]
fn installations_that_share_a_node_name_keep_their_own_values() {
    let receiver = with_lines(&orders_as("count"), &[], lines());

    assert_eq!(daily_installations(&receiver), [3]);
    assert_eq!(stored_orders(&receiver), [1, 2, 3]);
}

#[test]
fn reimport_adds_fields_to_each_node_with_a_shared_name() {
    let mut receiver = with_lines(&json!([]), &[], lines());
    change_catalogue(&mut receiver, &orders_as("count"));

    receiver.import(&["--catalogue", "catalogue"], lines());

    assert_eq!(stored_orders(&receiver), [1, 2, 3]);
}

#[test]
fn days_of_the_method_that_merged_nodes_are_recounted() {
    let receiver = with_lines(&json!([]), &[], lines());
    receiver.query("UPDATE telemetry_count SET installations = 1 WHERE field = '.all' AND installations = 3");
    receiver.query("UPDATE telemetry_set SET value = '6' || SUBSTR(value, 2) WHERE field = '.method'");

    receiver.import(&[], []);

    assert_eq!(daily_installations(&receiver), [3]);
}

#[test]
fn erasure_spares_an_installation_that_has_the_name_of_an_erased_node() {
    let receiver = with_lines(&json!([]), &[], lines());

    assert_eq!(receiver.succeed(&["erase", "--installation", &uuid(3)]), "Erased 1 report\n");

    assert_eq!(receiver.import(&[], [exported(&report(1, 1, "26.1.0"), 2, 4)]), "Imported 1 report\n");
}
