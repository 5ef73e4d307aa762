//! A damaged SQLite file never passes for a sound one, and the messages lead to the procedure that keeps its reports.

use std::process::Output;

use crate::fixtures::damage::{PAGE_SIZE, damage, overwrite, root_page};
use crate::fixtures::stopped_receiver;
use crate::support::{TestReceiver, assert_contains, query_file, write_database};

const RECOVER: &str = r#"follow "Recover a damaged database" in the manual"#;

/// Changes one entry in the index of the reports' keys. No query fails because of that.
fn damage_key_index(receiver: &TestReceiver) {
    let page = root_page(receiver, "sqlite_autoindex_telemetry_report_1");
    let key = receiver.query("SELECT MAX(key) FROM telemetry_report").remove(0);
    damage(receiver, |bytes| overwrite(&mut bytes[page], &key, "~".repeat(key.len())));
}

#[test]
fn verify_fails_on_a_wrong_index() {
    let receiver = stopped_receiver();
    damage_key_index(&receiver);

    assert_contains(&receiver.fail(&["verify"]), &format!("the file is damaged. Fix: {RECOVER}"));
}

#[test]
fn verify_fails_on_a_wrong_index_of_the_settings() {
    let receiver = stopped_receiver();
    let page = root_page(&receiver, "sqlite_autoindex_setting_1");
    damage(&receiver, |bytes| overwrite(&mut bytes[page], "release field", "release fielx"));

    assert_contains(&receiver.fail(&["verify"]), "the file is damaged");
}

#[test]
fn backup_fails_on_a_damaged_list_of_free_pages() {
    let receiver = stopped_receiver();
    // The header stores the number of free pages in its bytes 36 to 39.
    damage(&receiver, |bytes| bytes[39] += 1);

    assert_eq!(receiver.run(&["backup", "backup.sqlite"]).status.code(), Some(2));
}

#[test]
fn backup_of_a_damaged_file_is_written_but_fails() {
    let receiver = stopped_receiver();
    damage_key_index(&receiver);

    let Output { status, stderr, .. } = receiver.run(&["backup", "backup.sqlite"]);

    assert_eq!(status.code(), Some(2));
    let expected = format!("this backup may be damaged too. Fix: keep your older backups, and {RECOVER}");
    assert_contains(&String::from_utf8(stderr).unwrap(), &expected);
    assert_eq!(query_file(&receiver.path("backup.sqlite"), "SELECT fields FROM telemetry_report").len(), 20);
}

#[test]
fn restore_warns_of_a_backup_that_inherited_damage() {
    let receiver = stopped_receiver();
    receiver.succeed(&["backup", "sound.sqlite"]);
    damage_key_index(&receiver);
    receiver.run(&["backup", "damaged.sqlite"]);

    assert_contains(&receiver.notes(&["restore", "damaged.sqlite"]), "The backup is damaged");
    assert!(!receiver.notes(&["restore", "sound.sqlite"]).contains("damaged"));
}

#[test]
fn verify_repairs_a_damaged_total_before_it_checks_the_file() {
    let receiver = stopped_receiver();
    let page = root_page(&receiver, "telemetry_count");
    // This puts the last row of the table out of order.
    damage(&receiver, |bytes| overwrite(&mut bytes[page], "version26.1.0", "&ersion26.1.0"));
    assert_ne!(receiver.query("PRAGMA integrity_check"), ["ok"]);

    assert_eq!(receiver.run(&["verify"]).status.code(), Some(1));

    assert_eq!(receiver.query("PRAGMA integrity_check"), ["ok"]);
}

#[test]
fn analysts_own_index_is_not_taken_for_damage() {
    let receiver = stopped_receiver();
    // The `sqlite3` program has this collation, but the receiver doesn't.
    let add_index = "CREATE TABLE telemetry_notes (version TEXT); CREATE INDEX ordered ON telemetry_notes (version);
        PRAGMA writable_schema = ON;
        UPDATE sqlite_schema SET sql = 'CREATE INDEX ordered ON telemetry_notes (version COLLATE uint)'
        WHERE name = 'ordered'";
    write_database(&receiver.path("telemetry.sqlite"), add_index);

    receiver.verify(20);
}

#[test]
fn backup_names_the_index_that_needs_an_unknown_function_or_collation() {
    let receiver = stopped_receiver();
    let database = receiver.path("telemetry.sqlite");
    write_database(&database, "CREATE TABLE notes (version TEXT); CREATE INDEX own ON notes (version)");

    // `day` is also the name of a column in the receiver's tables.
    for definition in ["(day(version))", "(version COLLATE uint)", "(version) WHERE version REGEXP ''^2''"] {
        let redefine = format!(
            "PRAGMA writable_schema = ON;
            UPDATE sqlite_schema SET sql = 'CREATE INDEX own ON notes {definition}' WHERE name = 'own'"
        );
        write_database(&database, redefine.leak());

        let error = receiver.fail(&["backup", "backup.sqlite"]);

        assert_contains(&error, "can't copy the index own (");
        assert_contains(&error, "Fix: drop");
    }
}

#[test]
fn damaged_report_leads_to_the_recovery_procedure() {
    let receiver = stopped_receiver();
    damage(&receiver, |bytes| overwrite(bytes, r#""environment.coreCount":4"#, r#"#environment.coreCount":4"#));

    assert_contains(&receiver.fail(&["verify"]), &format!("a stored report is damaged. Fix: {RECOVER}"));
}

#[test]
fn invalid_text_leads_to_the_recovery_procedure() {
    let receiver = stopped_receiver();
    damage(&receiver, |bytes| overwrite(bytes, r#"os":"Debian"#, b"os\":\"Debia\xff"));

    assert_contains(&receiver.fail(&["verify"]), &format!("is damaged. Fix: {RECOVER}"));
}

#[test]
fn lost_header_is_not_blamed_on_another_program_alone() {
    let receiver = stopped_receiver();
    damage(&receiver, |bytes| bytes[..PAGE_SIZE].fill(0));

    assert_contains(&receiver.fail(&["verify"]), "or its header is damaged");
}

#[test]
fn dashboard_logs_the_recovery_procedure() {
    let mut receiver = stopped_receiver();
    let page = root_page(&receiver, "telemetry_count");
    damage(&receiver, |bytes| bytes[page].fill(0));
    receiver.restart();

    assert_eq!(receiver.get("/").status, 503);
    assert_contains(&receiver.log(), &format!("for the dashboard: the file is damaged. Fix: {RECOVER}"));
}
