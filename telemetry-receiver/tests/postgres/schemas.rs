//! The receiver shares its database with other schemas and programs.

use crate::database;
use crate::server::installed;
use crate::support::{Receiver, exported, report};

#[test]
fn the_tables_are_found_behind_a_new_schema() {
    let Some(()) = installed() else { return };
    let receiver = Receiver::start();
    receiver.import(&[], [exported(&report(1, 1, "26.1.0"), 1, 1)]);

    // The default search path begins with the role's name.
    receiver.query("CREATE SCHEMA test");

    receiver.verify(1);
    assert_eq!(receiver.export(&[]).len(), 1);
}

#[test]
fn the_migrations_of_another_program_require_a_separate_schema() {
    let Some(()) = installed() else { return };
    let receiver = Receiver::start();
    receiver.query(
        "CREATE SCHEMA shop; CREATE TABLE shop._sqlx_migrations (LIKE _sqlx_migrations);
        INSERT INTO shop._sqlx_migrations VALUES (20250301090000, 'customers', now(), TRUE, 'x', 1)",
    );
    let url = format!("{}&options=--search_path%3Down,shop", database::location(receiver.directory.path()));

    let message = receiver.fail(&["verify", "--database", &url]);
    assert!(message.contains("another program's migrations"), "{message}");

    receiver.query("UPDATE shop._sqlx_migrations SET version = 1");
    let message = receiver.fail(&["verify", "--database", &url]);
    assert!(message.contains("another program's migrations"), "{message}");

    receiver.query("CREATE SCHEMA own");
    receiver.succeed(&["verify", "--database", &url]);
}
