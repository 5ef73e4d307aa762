//! A field with stored values keeps its type, until `erase --field` deletes them.

use std::fs;

use rustix::process::Signal;
use serde_json::{Value, json};
use telemetry_testkit::wait_until;

use crate::database;
use crate::fixtures::catalogues::{fields, forget_catalogue_and_types, reload, serve, serve_beside};
use crate::fixtures::fleets::{daily_and_weekly_lines, orders_as};
use crate::fixtures::{expire, send_until, shop_lines, values, with_lines};
use crate::support::{TestReceiver, assert_contains, exported};

const REFUSAL: &str = "port stays as it was, because the receiver can't change the type of port from count to label";

fn report() -> Value {
    json!({ "id": "a", "jobs": 5, "port": 8080, "site": "Aberg" })
}

/// Starts a receiver that has stored `port` as a count, yesterday.
fn with_port_as_count() -> TestReceiver {
    let receiver = serve(&fields(&[("port", "count"), ("site", "label")]));
    receiver.import(&[], [exported(&report(), 1, 1)]);
    receiver
}

fn last_fields(receiver: &TestReceiver) -> Value {
    receiver.export(&[]).pop().unwrap()["fields"].take()
}

#[test]
fn refused_type_is_named_until_it_is_resolved_and_holds_back_no_other_edit() {
    let mut receiver = with_port_as_count();
    let edited = fields(&[("port", "label"), ("site", "ignored")]);

    reload(&receiver, &edited);
    for _ in ["after the reload", "after a restart"] {
        receiver.post(&[], &json!({ "id": "b", "port": 80, "site": "Aberg" }));
        assert_eq!(last_fields(&receiver), json!({ "port": 80 }));
        assert_contains(&receiver.log(), REFUSAL);
        assert_contains(&receiver.page("/").text(), REFUSAL);
        receiver.restart();
    }
    assert!(!serve_beside(&receiver, &edited, &["--public"]).page("/").text().contains("type"));

    reload(&receiver, &fields(&[("port", "integer")]));
    assert!(!receiver.page("/").text().contains(REFUSAL));
}

#[test]
fn report_that_is_not_counted_yet_keeps_the_type_too() {
    let receiver = serve(&fields(&[("port", "count"), ("tls", "count")]));
    receiver.post(&[], &report());

    reload(&receiver, &fields(&[("port", "label"), ("tls", "flag")]));

    assert_contains(&receiver.log(), REFUSAL);
    assert!(!receiver.log().contains("tls"), "{}", receiver.log());
}

#[test]
fn new_type_applies_after_an_erasure_and_an_import_restores_the_values() {
    let receiver = with_port_as_count();
    reload(&receiver, &fields(&[("port", "label")]));

    receiver.succeed(&["erase", "--field", "port"]);
    // The receiver may still read this with the old type.
    receiver.post(&[], &report());
    let summary = receiver.import(&["--catalogue", "catalogue"], [exported(&report(), 1, 1)]);

    assert_contains(&summary, "Imported 0 reports; updated 1");
    assert_eq!(values(&receiver, "port"), ["8080"]);
    assert_ne!(last_fields(&receiver)["port"], 8080);
    wait_until(|| !receiver.page("/").text().contains(REFUSAL));
}

#[test]
fn outdated_file_does_not_undo_the_type_that_followed_an_erasure() {
    let receiver = with_port_as_count();
    fs::copy(receiver.path("catalogue"), receiver.path("outdated")).unwrap();
    receiver.succeed(&["erase", "--field", "port"]);
    reload(&receiver, &fields(&[("port", "label")]));

    let refusal = receiver.fail(&["import", "-", "--catalogue", "outdated"]);

    assert_contains(&refusal, "port has the type count instead of label");
}

#[test]
fn command_does_not_retype_an_erased_field_of_a_receiver() {
    let receiver = with_port_as_count();
    receiver.succeed(&["erase", "--field", "port"]);
    fs::write(receiver.path("draft"), fields(&[("port", "label")])).unwrap();

    receiver.succeed(&["verify", "--catalogue", "draft"]);
    let refusal = receiver.fail(&["import", "-", "--catalogue", "draft"]);

    assert_contains(&refusal, "port has the type label instead of count");
    assert_contains(&receiver.succeed(&["catalogue", "--stored"]), r#""port", "type": "count""#);
}

#[test]
fn damaged_report_holds_back_only_the_type() {
    let mut receiver = serve(&fields(&[("port", "count"), ("site", "label")]));
    receiver.signal(Signal::TERM);
    receiver.wait();
    receiver.query(
        r#"INSERT INTO telemetry_report (key, content, day, received, installation, cluster, node, release, has_dropped, fields)
        VALUES ('a', 'a', 20809, 0, '', '', 'a', '', 0, '{"port":80') RETURNING key"#,
    );

    fs::write(receiver.path("catalogue"), fields(&[("port", "label"), ("site", "ignored")])).unwrap();
    receiver.restart();

    assert_eq!(receiver.post(&[], &json!({ "id": "b", "port": 80, "site": "Aberg" })).status, 202);
    assert_eq!(receiver.query("SELECT key FROM telemetry_report WHERE fields LIKE '%Aberg%'"), [""; 0]);
    assert_contains(&receiver.log(), &format!("{REFUSAL}: a stored report is damaged. Fix:"));
}

#[test]
fn values_that_were_stored_after_an_erasure_keep_the_type() {
    let receiver = with_port_as_count();
    receiver.succeed(&["erase", "--field", "port"]);
    receiver.import(&[], [exported(&report(), 1, 1)]);

    reload(&receiver, &fields(&[("port", "label")]));

    assert_contains(&receiver.log(), REFUSAL);
}

#[test]
fn erased_field_leaves_no_label_even_on_expired_days() {
    let listed = json!([{ "path": "shop.owner.name", "type": "label", "labels": ["Aberg"] }]);
    let catalogue = json!([listed[0], { "path": "shop.owners", "type": "count" }]);
    let shop = json!({ "owner": { "name": "Aberg" }, "owners": 2 });
    let mut receiver = with_lines(&catalogue, &[], shop_lines(1..=2, 1..=20, |_, _| ("1.0.0", shop.clone())));
    expire(&mut receiver, 10);
    let owners = receiver.table("fields/shop.owners");

    let dry_run = ["erase", "--field", "shop.owner", "--dry-run"];
    assert_eq!(receiver.succeed(&dry_run), "Would erase shop.owner from 20 reports and the totals for 20 days\n");
    assert_contains(&receiver.notes(&dry_run), "would not be banned: the catalogue still stores shop.owner.name");
    assert_eq!(values(&receiver, "shop.owner.name"), ["Aberg"]);

    reload(&receiver, &json!([{ "path": "shop.owner", "type": "ignored" }, catalogue[1]]).to_string());
    assert_contains(&receiver.notes(&["erase", "--field", "shop.owner"]), "shop.owner is banned");

    fs::remove_file(receiver.path("export")).unwrap();
    assert!(!receiver.has_stored("Aberg"));
    assert_eq!(receiver.table("fields/shop.owners"), owners);
    assert_contains(&receiver.succeed(&["erase", "--field", "shop.owner"]), "Nothing to erase: shop.owner has no");
    receiver.verify(20);
}

#[test]
fn erasure_forgets_the_new_fields_below_its_path() {
    let receiver = serve(&fields(&[]));
    let send = |id: u128| receiver.post(&[], &json!({ "id": id.to_string(), "sites": { "Aberg": 1 }, "fresh": true }));
    let new_fields = || receiver.query("SELECT value FROM setting WHERE name = 'unknown fields'").concat();
    send_until(send, || new_fields().contains("Aberg"));

    receiver.succeed(&["erase", "--field", "sites"]);

    assert!(!new_fields().contains("Aberg"));
    assert_contains(&new_fields(), "fresh");
}

#[test]
fn erasure_says_why_a_path_is_not_banned() {
    let receiver = serve(&fields(&[("owner.name", "label"), ("owner", "ignored")]));

    let notes = receiver.notes(&["erase", "--field", "owner", "--field", "country"]);

    assert_contains(&notes, "owner is not banned: the catalogue still stores owner.name. If it held personal data");
    assert_contains(&notes, "country is not banned: a receiver with --country-header still stores it");
}

#[test]
fn erasure_says_that_a_receiver_without_files_still_stores_a_built_in_field() {
    let receiver = TestReceiver::start();
    fs::write(receiver.path("edited"), r#"[{"path": "environment.os", "type": "ignored"}]"#).unwrap();

    let notes = receiver.notes(&["erase", "--field", "environment.os", "--catalogue", "edited"]);

    assert_contains(&notes, "still stores environment.os. Fix: start `serve` with your catalogue");
}

#[test]
fn erasure_of_one_key_advises_erasing_the_field_that_holds_it() {
    let receiver = serve(&fields(&[("usage", "counts")]));
    receiver.post(&[], &json!({ "id": "a", "usage": { "acme": 3 } }));

    assert_contains(&receiver.succeed(&["erase", "--field", "usage.acme"]), "erase that whole field");

    receiver.succeed(&["erase", "--field", "usage"]);
    assert_eq!(last_fields(&receiver), json!({}));
}

#[test]
fn erasure_says_that_a_public_receiver_cannot_stop_a_field_of_a_private_one() {
    let receiver = with_port_as_count();
    let edited = fields(&[("port", "count"), ("site", "ignored")]);
    let _public = serve_beside(&receiver, &edited, &["--public"]);
    fs::write(receiver.path("edited"), edited).unwrap();

    let notes = receiver.notes(&["erase", "--field", "site", "--catalogue", "edited"]);

    assert_contains(&notes, "still stores site. Fix: start `serve` with your catalogue and without --public");
}

#[test]
fn copy_of_another_type_names_the_erasure_that_lets_it_through() {
    let receiver = with_port_as_count();
    let other = ["--database", "other.sqlite", "--key-file", "telemetry.key", "--catalogue", "other"];
    fs::write(receiver.path("other"), fields(&[("port", "label")])).unwrap();
    receiver.import(&other, [exported(&report(), 2, 2)]);
    let to = database::location(receiver.directory.path());
    let copy = ["copy", "--from", "other.sqlite", "--to", &to, "--key-file", "telemetry.key"];

    assert_contains(&receiver.fail(&copy), "Fix: on the destination, run `telemetry-receiver erase --field PATH`");

    receiver.succeed(&["erase", "--field", "port"]);
    reload(&receiver, &fields(&[("port", "label")]));
    receiver.succeed(&copy);
    assert_eq!(values(&receiver, "port"), ["8080"]);
}

#[test]
fn repeated_copy_of_a_retyped_source_advises_an_erasure_on_the_destination() {
    let receiver = TestReceiver::start();
    let other = ["--database", "other.sqlite", "--key-file", "telemetry.key", "--catalogue", "other"];
    let to = database::location(receiver.directory.path());
    let copy = ["copy", "--from", "other.sqlite", "--to", &to, "--key-file", "telemetry.key"];
    fs::write(receiver.path("other"), fields(&[("port", "count")])).unwrap();
    receiver.import(&other, [exported(&report(), 2, 2)]);
    receiver.succeed(&copy);

    receiver.succeed(&[&["erase", "--field", "port"], &other[..]].concat());
    fs::write(receiver.path("other"), fields(&[("port", "label")])).unwrap();
    receiver.import(&other, [exported(&report(), 2, 2)]);

    let error = receiver.fail(&copy);
    assert_contains(&error, "port from count to label. Fix: on the destination, run");
    assert_contains(&error, "Only an import restores the erased values");
}

#[test]
fn erased_lifetime_total_leaves_no_set_or_total() {
    let total = json!([{ "path": "shop.orders", "type": "count", "total": "lifetime" }]);
    let mut receiver = with_lines(&total, &[], daily_and_weekly_lines(1..=20, |days_ago| 1000 - days_ago));
    expire(&mut receiver, 10);

    receiver.succeed(&["erase", "--field", "shop.orders"]);

    let left = "SELECT field FROM telemetry_count WHERE field LIKE '%orders%'
        UNION SELECT field FROM telemetry_set WHERE field LIKE '%orders%'";
    assert_eq!(receiver.query(left), [""; 0]);
}

#[test]
fn erase_refuses_the_release_field_and_derived_ones() {
    let receiver = with_port_as_count();

    assert_contains(&receiver.fail(&["erase", "--field", "version"]), "all totals are filed under the release field");
    for path in ["", ".all", "_nodes", "port~increase"] {
        assert_contains(&receiver.fail(&["erase", "--field", path]), "reports have no such field");
    }
}

#[test]
fn first_serve_after_an_upgrade_wins_over_a_type_that_a_command_may_have_set() {
    let mut receiver = with_port_as_count();
    forget_catalogue_and_types(&receiver);

    fs::write(receiver.path("catalogue"), fields(&[("port", "label")])).unwrap();
    receiver.restart();
    receiver.post(&[], &report());

    let ports: Vec<_> = receiver.export(&[]).iter().map(|line| line["fields"]["port"].clone()).collect();
    assert_eq!(ports, [Value::Null, json!("8080")]);
    assert_contains(&receiver.log(), "Changing the type of port from count to label");
}

#[test]
fn private_receiver_overrules_the_type_of_a_public_one_after_an_upgrade_but_only_once() {
    let mut receiver = serve(&fields(&[("ldap", "flag")]));
    receiver.import(&[], [exported(&json!({ "id": "a", "ldap": true }), 1, 1)]);
    receiver.signal(Signal::TERM);
    receiver.wait();
    forget_catalogue_and_types(&receiver);
    drop(serve_beside(&receiver, &fields(&[("ldap", "label")]), &["--public"]));

    receiver.restart();
    receiver.post(&[], &json!({ "id": "a", "ldap": true }));
    assert_eq!(last_fields(&receiver), json!({ "ldap": true }));
    assert!(!receiver.log().contains("erase --field"), "{}", receiver.log());

    reload(&receiver, &fields(&[("ldap", "count")]));
    assert_contains(&receiver.log(), "can't change the type of ldap from flag to count");
}

#[test]
fn right_type_after_a_wrong_one_brings_the_totals_back() {
    let mut receiver = with_port_as_count();
    receiver.signal(Signal::TERM);
    receiver.wait();
    forget_catalogue_and_types(&receiver);
    let counted = |receiver: &TestReceiver| receiver.query("SELECT field FROM telemetry_count WHERE field = 'port'");

    fs::write(receiver.path("catalogue"), fields(&[("port", "label")])).unwrap();
    receiver.restart();
    wait_until(|| counted(&receiver).is_empty());

    reload(&receiver, &fields(&[("port", "count")]));
    wait_until(|| counted(&receiver) == ["port"]);
}

#[test]
fn first_serve_after_an_upgrade_refuses_a_type_that_misreads_expired_days() {
    let mut receiver = with_lines(&orders_as("count"), &[], daily_and_weekly_lines(1..=20, |_| 7));
    expire(&mut receiver, 10);
    forget_catalogue_and_types(&receiver);

    reload(&receiver, &orders_as("label").to_string());

    assert_contains(&receiver.log(), "shop.orders is not stored, because the receiver can't change the type");
}
