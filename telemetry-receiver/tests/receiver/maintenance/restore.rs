//! What outlasts a `restore`: the catalogue, the bans and a longer retention period.

use std::fs;

use rustix::process::Signal;
use serde_json::json;

use crate::fixtures::catalogues::{forget_catalogue_and_types, reload, serve};
use crate::fixtures::owner::{OTHER, ban_owner, import_other, owner_as, owners, report, with_owner};
use crate::support::{TestReceiver, assert_contains, exported, query_file};

/// Stops the receiver, restores `backup.sqlite`, and returns the notes.
fn restore(receiver: &mut TestReceiver) -> String {
    receiver.signal(Signal::TERM);
    receiver.wait();
    receiver.notes(&["restore", "backup.sqlite"])
}

/// Restores `backup.sqlite` as the second database, and returns the notes.
fn restore_as_other(receiver: &TestReceiver) -> String {
    // The running receiver's lock on its own key file would block `restore`.
    fs::copy(receiver.path("telemetry.key"), receiver.path("other.key")).unwrap();
    receiver.notes(&["restore", "backup.sqlite", "--database", "other.sqlite"])
}

/// Starts a receiver that has banned `owner` after its last backup.
fn with_older_backup() -> TestReceiver {
    let receiver = with_owner();
    receiver.succeed(&["backup", "backup.sqlite"]);
    ban_owner(&receiver);
    receiver
}

#[test]
fn restore_erases_a_banned_field_again() {
    let mut receiver = with_older_backup();

    let notes = restore(&mut receiver);

    assert_contains(&notes, "banned fields: owner. To undo a ban that the backup doesn't have, move the database away");
    assert_eq!(
        receiver.query(r#"SELECT name FROM setting WHERE name = 'field types' AND value LIKE '%"owner"%'"#),
        [""; 0]
    );
    assert!(!fs::read(receiver.path("telemetry.sqlite")).unwrap().windows(5).any(|bytes| bytes == b"Aberg"));
    fs::write(receiver.path("catalogue"), owner_as("label")).unwrap();
    receiver.restart();
    receiver.post(&[], &report("b"));
    assert_eq!((receiver.export(&[]).len(), owners(&receiver, &[])), (2, 0));
}

#[test]
fn restore_without_a_previous_database_says_that_erased_fields_are_back() {
    let receiver = with_older_backup();

    let notes = restore_as_other(&receiver);

    assert_contains(&notes, "The backup's catalogue and retention period apply. If you ignored or erased fields");
    assert_eq!(owners(&receiver, &OTHER), 1);
}

#[test]
fn restore_over_a_new_database_with_a_catalogue_says_that_erased_fields_are_back() {
    let receiver = with_older_backup();
    import_other(&receiver, &owner_as("label"), "other");

    assert_contains(
        &restore_as_other(&receiver),
        "If you erased fields after this backup was taken, their values are back",
    );
}

#[test]
fn restore_keeps_the_backups_ban_unless_the_previous_database_has_lifted_it() {
    let mut receiver = with_owner();
    ban_owner(&receiver);
    receiver.succeed(&["backup", "backup.sqlite"]);

    for kind in ["label", "ignored"] {
        import_other(&receiver, &owner_as(kind), "other");
        assert_contains(&restore_as_other(&receiver), "Repeated the erasure of these banned fields: owner");
        fs::remove_file(receiver.path("other.sqlite")).unwrap();
    }

    receiver.succeed(&["erase", "--field", "owner", "--store-again"]);
    reload(&receiver, &owner_as("label"));
    assert_contains(&restore(&mut receiver), "owner is banned in the backup, but not here");
}

#[test]
fn restore_keeps_only_a_longer_retention_period() {
    for (before, since, expected) in [(30, 365, "365"), (365, 30, "365")] {
        let mut receiver = TestReceiver::start();
        receiver.set_retention(before);
        receiver.succeed(&["backup", "backup.sqlite"]);
        receiver.set_retention(since);

        let notes = restore(&mut receiver);

        let query = "SELECT value FROM setting WHERE name = 'retention'";
        assert_eq!(query_file(&receiver.path("telemetry.sqlite"), query), [expected]);
        assert_eq!(notes.contains("Kept the previous database's retention period of 365d"), since == 365, "{notes}");
    }
}

#[test]
fn restore_warns_about_custom_fields_without_a_catalogue() {
    let mut receiver = with_owner();
    forget_catalogue_and_types(&receiver);
    receiver.succeed(&["backup", "backup.sqlite"]);

    assert_contains(&restore(&mut receiver), "The database has custom fields but no catalogue");
}

/// The backup has `owner` as a count, while the catalogue that outlasts the restore has it as a label.
#[test]
fn copy_and_import_succeed_beside_a_refused_type_and_name_it() {
    let mut receiver = serve(&owner_as("count"));
    receiver.import(&[], [exported(&json!({ "id": "a", "owner": 7 }), 1, 1)]);
    receiver.succeed(&["backup", "backup.sqlite"]);
    receiver.succeed(&["erase", "--field", "owner"]);
    reload(&receiver, &owner_as("label"));
    restore(&mut receiver);
    receiver.restart();
    let expected = "owner is dropped from new reports, because its stored values have another type";

    assert_contains(&receiver.notes(&["import", "-"]), expected);
    assert_contains(&receiver.notes(&["import", "-", "--catalogue", "catalogue"]), expected);

    fs::write(receiver.path("other.sqlite"), "").unwrap();
    assert_contains(&receiver.notes(&["copy", "--from", "telemetry.sqlite", "--to", "other.sqlite"]), expected);
    assert_eq!(receiver.export(&OTHER)[0]["fields"]["owner"], 7);
}
