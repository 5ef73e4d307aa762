//! A field that is ignored and erased stays erased. `maintenance/restore.rs` has the tests of backups.

use std::fs;

use serde_json::json;
use telemetry_testkit::wait_until;

use crate::database;
use crate::fixtures::catalogues::{fields, forget_catalogue_and_types, reload, serve, serve_beside};
use crate::fixtures::owner::{OTHER, ban_owner, import_other, owner_as, owners, report, with_owner};
use crate::support::{TestReceiver, assert_contains, exported};

const COUNTRY_HEADER: [&str; 2] = ["--country-header", "CF-IPCountry"];

const WAY_BACK: &str = r#"run `telemetry-receiver erase --field "owner" --store-again`"#;

fn ban_in_other(receiver: &TestReceiver) {
    import_other(receiver, &owner_as("ignored"), "other");
    receiver.succeed(&[&["erase", "--field", "owner"], &OTHER[..]].concat());
}

fn copy_from_other(receiver: &TestReceiver, options: &[&str]) -> String {
    let to = database::location(receiver.directory.path());
    receiver.notes(&[&["copy", "--from", "other.sqlite", "--to", &to, "--key-file", "telemetry.key"], options].concat())
}

fn is_banned(receiver: &TestReceiver) -> bool {
    receiver.run(&["erase", "--field", "owner", "--store-again", "--dry-run"]).status.success()
}

#[test]
fn no_later_file_stores_a_banned_field() {
    let receiver = with_owner();
    ban_owner(&receiver);

    reload(&receiver, &owner_as("label").replace(r#""owner","#, r#""owner","labels":["Aberg"],"#));
    receiver.post(&[], &report("b"));
    serve_beside(&receiver, &owner_as("label"), &["--public"]).post(&[], &report("c"));
    receiver.import(&["--catalogue", "catalogue"], [exported(&report("d"), 1, 4)]);

    let stored: Vec<_> = receiver.export(&[]).into_iter().map(|mut line| line["fields"].take()).collect();
    assert_eq!(stored, vec![json!({ "ownership": "own" }); 4]);
    assert_eq!(receiver.query("SELECT name FROM setting WHERE value LIKE '%Aberg%'"), [""; 0]);
    assert_eq!(receiver.log().matches(WAY_BACK).count(), 1, "{}", receiver.log());
}

/// The receiver's catalogue still stores the field, because it checks the database only every few seconds.
#[test]
fn writer_drops_a_field_whose_ban_the_receiver_has_not_noticed() {
    let receiver = serve(&owner_as("label"));

    receiver.query(r#"INSERT INTO setting (name, value) VALUES ('banned fields', '["owner"]') RETURNING name"#);
    receiver.post(&[], &report("a"));

    assert_eq!(receiver.export(&[])[0]["fields"], json!({ "ownership": "own" }));
}

#[test]
fn only_store_again_lifts_a_ban() {
    let receiver = with_owner();
    ban_owner(&receiver);
    reload(&receiver, &owner_as("label"));

    assert_contains(&receiver.notes(&["erase", "--field", "owner", "--catalogue", "catalogue"]), "owner is banned");
    assert_contains(&receiver.fail(&["erase", "--field", "owner.name", "--store-again"]), "the ban is on owner. Fix:");
    assert_contains(&receiver.fail(&["erase", "--field", "ownership", "--store-again"]), "it isn't banned");
    assert!(is_banned(&receiver));

    assert_contains(&receiver.succeed(&["erase", "--field", "owner", "--store-again"]), "Lifted the ban on owner");
    wait_until(|| !receiver.page("/").text().contains("ignored and erased"));
    receiver.post(&[], &report("b"));
    receiver.import(&[], [exported(&report("c"), 1, 3)]);

    assert_eq!(owners(&receiver, &[]), 2);
}

#[test]
fn names_in_the_paths_of_a_banned_section_leave_the_settings() {
    let draft = fields(&[("logins.xanthippe", "count"), ("logins.yolanda", "flag")]);
    let mut receiver = serve(&draft);
    receiver.import(&[], [exported(&json!({ "id": "a", "logins": { "xanthippe": 2, "yolanda": true } }), 1, 1)]);

    let ignored = ["logins", "logins.xanthippe", "logins.yolanda"].map(|path| (path, "ignored"));
    reload(&receiver, &fields(&ignored));
    receiver.succeed(&["erase", "--field", "logins.yolanda"]);
    receiver.succeed(&["erase", "--field", "logins"]);
    fs::write(receiver.path("catalogue"), draft).unwrap();
    receiver.restart();

    assert_eq!(receiver.query("SELECT name FROM setting WHERE value LIKE '%logins.%'"), [""; 0]);
}

#[test]
fn erasure_of_a_section_bans_only_its_ignored_entries() {
    let receiver = serve(&fields(&[("backup.path", "ignored")]));

    let notes = receiver.notes(&["erase", "--field", "backup"]);
    reload(&receiver, &fields(&[("backup.path", "label"), ("backup.made", "count")]));
    receiver.post(&[], &json!({ "id": "a", "backup": { "path": "Aberg", "made": 2 } }));

    assert_contains(&notes, "backup.path is banned");
    assert_contains(&notes, "backup is not banned: the database's catalogue has no ignored entry with this path");
    assert_eq!(receiver.export(&[])[0]["fields"], json!({ "backup.made": 2 }));
}

#[test]
fn erasure_bans_neither_a_mistyped_path_nor_a_key_of_a_counts_field() {
    let receiver = serve(&fields(&[("owner", "ignored"), ("usage", "counts"), ("usage.ann", "ignored")]));

    let notes = receiver.notes(&["erase", "--field", "owner.nmae", "--field", "usage.ann"]);

    assert_contains(&notes, "owner.nmae is not banned");
    assert_contains(&notes, "usage.ann is not banned: it is a key of usage");
}

#[test]
fn erasure_of_a_key_names_the_wildcards_that_may_still_have_its_values() {
    let receiver = serve(&fields(&[("settings.*.mail", "label"), ("settings.*.name", "label")]));
    reload(&receiver, &fields(&[("settings.admin", "ignored"), ("owner", "ignored")]));

    let notes = receiver.notes(&["erase", "--field", "settings.admin", "--field", "owner"]);

    assert_contains(&notes, "without an entry of its own, those values may remain in settings.*.mail, settings.*.name");
    assert_eq!(notes.matches("may remain").count(), 1, "{notes}");

    let notes = receiver.notes(&["erase", "--field", "settings.admin", "--field", "settings.*"]);
    assert!(!notes.contains("may remain"), "{notes}");
}

#[test]
fn erasure_of_a_key_with_a_dot_names_its_wildcard() {
    let receiver = serve(&fields(&[("settings.*", "label"), ("settings.db.host", "ignored")]));

    let notes = receiver.notes(&["erase", "--field", "settings.db.host"]);

    assert_contains(&notes, "those values may remain in settings.*.");
}

#[test]
fn counts_field_keeps_its_keys_beside_the_ignored_wildcard_that_it_replaces() {
    let receiver = serve(&fields(&[("usage", "counts"), ("usage.*", "ignored")]));

    receiver.post(&[], &json!({ "id": "a", "usage": { "csv": 7 } }));

    assert_eq!(receiver.export(&[])[0]["fields"], json!({ "usage": { "csv": 7 } }));
}

#[test]
fn later_counts_field_stores_all_keys_but_a_banned_one() {
    let receiver = serve(&fields(&[("logins.ann", "ignored")]));
    receiver.succeed(&["erase", "--field", "logins"]);

    reload(&receiver, &fields(&[("logins", "counts")]));
    receiver.post(&[], &json!({ "id": "a", "logins": { "ann": 5, "sso": 2 } }));

    assert_eq!(receiver.export(&[])[0]["fields"], json!({ "logins": { "sso": 2 } }));
}

#[test]
fn ban_below_an_ignored_section_leaves_the_rest_of_it_ignored() {
    let receiver = serve(&fields(&[("site.owner", "ignored")]));
    receiver.succeed(&["erase", "--field", "site.owner"]);

    reload(&receiver, &fields(&[("site", "ignored")]));
    let response = receiver.post(&[], &json!({ "id": "a", "site": { "town": "Aberg" } })).json();

    assert_eq!(response["dropped"], json!([]));
}

/// 0.1.22 stored a refused type as `ignored`, and advised an erasure.
#[test]
fn erasure_does_not_ban_what_its_own_files_store() {
    let receiver = serve(&owner_as("ignored"));
    fs::write(receiver.path("own"), owner_as("count")).unwrap();

    let notes = receiver.notes(&["erase", "--field", "owner", "--catalogue", "own"]);

    assert_contains(&notes, "owner is not banned: this command's catalogue (own) still stores owner");
    assert!(!is_banned(&receiver));
}

#[test]
fn erasure_refuses_an_identifier_and_names_what_removes_it() {
    let receiver = with_owner();

    let error = receiver.fail(&["erase", "--field", "id"]);

    assert_contains(&error, "it is an identifier, whose hashes stay until `erase --installation`");
    assert_contains(&receiver.notes(&["erase", "--field", "cluster"]), "The hashes of the identifier cluster.nodeId");
}

#[test]
fn receiver_names_the_ignored_fields_that_still_have_values() {
    let receiver = serve(&fields(&[("owner", "label"), ("fresh", "flag"), ("spare", "label")]));
    receiver.import(&[], [exported(&json!({ "id": "a", "owner": "Aberg" }), 1, 1)]);
    receiver.post(&[], &json!({ "id": "a", "fresh": true }));

    reload(&receiver, &fields(&["owner", "fresh", "spare"].map(|path| (path, "ignored"))));

    let log = receiver.log();
    assert_contains(&log, "owner is ignored, but its earlier values are still stored");
    assert_contains(&log, "fresh is ignored, but");
    assert!(!log.contains("spare"), "{log}");
}

#[test]
fn receiver_advises_no_erasure_that_would_delete_a_stored_field() {
    let receiver = with_owner();

    reload(&receiver, &fields(&[("owner", "ignored"), ("owner.kind", "label"), ("ownership", "ignored")]));

    assert_contains(&receiver.log(), "ownership is ignored, but");
    assert!(!receiver.log().contains("owner is ignored, but"), "{}", receiver.log());
}

#[test]
fn receiver_advises_erasing_a_section_instead_of_the_names_in_its_paths() {
    let receiver = serve(&fields(&[("logins.xanthippe", "count")]));
    receiver.import(&[], [exported(&json!({ "id": "a", "logins": { "xanthippe": 2 } }), 1, 1)]);

    reload(&receiver, &fields(&[("logins", "ignored"), ("logins.xanthippe", "ignored")]));

    assert_contains(&receiver.log(), r#"erase --field "logins"`"#);
    assert!(!receiver.log().contains(r#"erase --field "logins."#), "{}", receiver.log());
}

#[test]
fn receiver_advises_no_erasure_of_a_section_with_a_field_that_was_only_removed() {
    let receiver = serve(&fields(&[("backup.size", "count"), ("backup.path", "label")]));
    receiver.import(&[], [exported(&json!({ "id": "a", "backup": { "size": 2, "path": "Aberg" } }), 1, 1)]);

    reload(&receiver, &fields(&[("backup", "ignored"), ("backup.path", "ignored")]));

    assert_contains(&receiver.log(), "backup.path is ignored, but");
    assert!(!receiver.log().contains("backup is ignored, but"), "{}", receiver.log());
}

#[test]
fn receiver_does_not_call_a_refused_type_ignored() {
    let receiver = with_owner();
    reload(&receiver, &fields(&[]));

    reload(&receiver, &owner_as("count"));

    assert_contains(&receiver.log(), "can't change the type of owner");
    assert!(!receiver.log().contains("owner is ignored, but"), "{}", receiver.log());
}

#[test]
fn public_receiver_advises_no_erasure() {
    let receiver = with_owner();
    reload(&receiver, &owner_as("ignored"));

    for catalogue in [String::new(), owner_as("ignored")] {
        let public = serve_beside(&receiver, &catalogue, &["--public"]);
        public.post(&[], &report("b"));

        assert!(!public.log().contains("erase --field"), "{}", public.log());
    }
}

#[test]
fn receiver_advises_no_erasure_of_the_country_that_it_stores() {
    let receiver = TestReceiver::with_files(&[("--catalogue", &owner_as("label"))], &COUNTRY_HEADER);
    receiver.post(&["CF-IPCountry: SE"], &report("a"));

    reload(&receiver, &fields(&[("owner", "ignored"), ("country", "ignored")]));

    assert_contains(&receiver.log(), "owner is ignored, but");
    assert!(!receiver.log().contains("country is ignored, but"), "{}", receiver.log());
}

#[test]
fn receiver_with_a_country_header_says_that_the_country_is_banned() {
    let receiver = serve(&fields(&[("country", "ignored")]));
    receiver.succeed(&["erase", "--field", "country"]);

    let with_header = serve_beside(&receiver, "", &COUNTRY_HEADER);
    with_header.post(&["CF-IPCountry: SE"], &json!({ "id": "a" }));

    assert_eq!(receiver.export(&[])[0]["fields"], json!({}));
    assert_contains(
        &with_header.log(),
        "country is not stored, because it was ignored and erased. Fix: remove --country",
    );
}

#[test]
fn move_brings_a_ban_although_the_files_of_copy_list_the_field() {
    let receiver = TestReceiver::start();
    ban_in_other(&receiver);
    fs::write(receiver.path("next"), owner_as("label")).unwrap();

    copy_from_other(&receiver, &["--catalogue", "next"]);
    serve_beside(&receiver, &owner_as("label"), &[]).post(&[], &report("a"));

    assert_eq!(owners(&receiver, &[]), 0);
}

#[test]
fn copy_brings_a_ban_to_a_destination_that_ignores_the_field_and_has_no_values() {
    let receiver = serve(&owner_as("ignored"));
    ban_in_other(&receiver);

    assert_contains(&copy_from_other(&receiver, &[]), "owner is now banned in the destination");

    assert_contains(&receiver.query("SELECT value FROM setting WHERE name = 'erased fields'").concat(), "owner");
    assert!(is_banned(&receiver));
}

#[test]
fn copy_stores_no_names_that_its_files_list_below_a_ban() {
    let receiver = serve(&owner_as("ignored"));
    ban_in_other(&receiver);
    fs::write(receiver.path("stale"), fields(&[("owner.xanthippe", "count")])).unwrap();

    copy_from_other(&receiver, &["--catalogue", "stale"]);

    assert_eq!(receiver.query("SELECT name FROM setting WHERE value LIKE '%xanthippe%'"), [""; 0]);
}

#[test]
fn copy_bans_no_field_that_the_destination_stores_or_has_values_of() {
    let receiver = serve(&owner_as("label"));
    ban_in_other(&receiver);
    let not_banned = "owner is banned in the source, but not in the destination";

    assert_contains(&copy_from_other(&receiver, &[]), &format!("{not_banned}, whose catalogue doesn't ignore it"));

    receiver.post(&[], &report("a"));
    reload(&receiver, &owner_as("ignored"));
    assert_contains(
        &copy_from_other(&receiver, &[]),
        &format!("{not_banned}, which now ignores it, but keeps its own"),
    );
    assert!(!is_banned(&receiver));
    assert_eq!(owners(&receiver, &[]), 1);
}

#[test]
fn copy_bans_no_field_of_an_upgraded_destination_without_a_catalogue() {
    let receiver = TestReceiver::start();
    fs::write(receiver.path("own"), owner_as("label")).unwrap();
    receiver.import(&["--catalogue", "own"], []);
    forget_catalogue_and_types(&receiver);
    ban_in_other(&receiver);

    copy_from_other(&receiver, &["--catalogue", "own"]);

    assert!(!is_banned(&receiver));
}

#[test]
fn copy_names_the_banned_field_that_it_leaves_out() {
    let receiver = with_owner();
    ban_owner(&receiver);
    reload(&receiver, &owner_as("label"));
    import_other(&receiver, &owner_as("label"), "other");

    assert_contains(&copy_from_other(&receiver, &[]), "Left out owner, because it is banned in the destination");

    assert_eq!((receiver.export(&[]).len(), owners(&receiver, &[])), (2, 0));
}
