//! PostgreSQL schema migrations: what can block them, and how to roll them back.

use std::net::TcpListener;
use std::process::Stdio;

use telemetry_testkit::{Postgres, http, skip_unless, wait_until};

use crate::support::{TestReceiver, report};

/// A database dump from commit bee869b, with four reports.
const OLD_DUMP: &str = include_str!("../data/postgres-bee869b.sql");

const VERIFIED: &str = "Recounted 4 reports from 1 day: totals are correct up to yesterday (today's aren't checked)\n";

/// A server whose `telemetry` database was created by an earlier release.
struct Upgrade {
    server: Postgres,
    /// Runs the commands. Its own database is not used.
    receiver: TestReceiver,
}

impl Upgrade {
    fn new() -> Self {
        let server = Postgres::start();
        server.sql("postgres", "CREATE DATABASE telemetry");
        server.sql("telemetry", OLD_DUMP);
        Self { server, receiver: TestReceiver::start() }
    }

    fn sql(&self, statement: &str) -> String {
        self.server.sql("telemetry", statement).trim_end().to_owned()
    }

    fn url(&self) -> String {
        self.server.url("telemetry")
    }

    /// Runs `verify`, which migrates and recounts the database, and returns its log.
    #[track_caller]
    fn verify(&self) -> String {
        let output = self.receiver.run(&["verify", "--database", &self.url()]);
        let log = String::from_utf8(output.stderr).unwrap();
        assert_eq!(String::from_utf8(output.stdout).unwrap(), VERIFIED, "{log}");
        log
    }

    fn tables(&self) -> String {
        self.sql("SELECT string_agg(tablename, ' ' ORDER BY tablename) FROM pg_tables WHERE schemaname = 'public'")
    }
}

#[test]
fn dependent_view_aborts_the_migration_before_any_change() {
    skip_unless!(Postgres);
    let upgrade = Upgrade::new();
    upgrade.sql("CREATE VIEW growth AS SELECT day, installations FROM daily");
    let tables = upgrade.tables();

    let message = upgrade.receiver.fail(&["verify", "--database", &upgrade.url()]);
    assert!(message.contains("view growth depends on table daily"), "{message}");
    assert_eq!(upgrade.tables(), tables);

    upgrade.sql("DROP VIEW growth");
    upgrade.verify();
}

#[test]
fn view_on_the_old_report_table_does_not_block_the_migration() {
    skip_unless!(Postgres);
    let upgrade = Upgrade::new();
    upgrade.sql("CREATE VIEW releases AS SELECT day, release FROM report");

    for _ in 0..2 {
        let log = upgrade.verify();
        assert!(log.contains("view releases depends on table old_report"), "{log}");
    }

    // A user's table must survive even if it reuses a name from the old schema.
    upgrade.sql("DROP VIEW releases; CREATE TABLE installation (customer TEXT)");
    assert_eq!(upgrade.verify(), "");
    let tables = upgrade.tables();
    assert!(!tables.contains("old_report"), "{tables}");
    assert!(tables.contains(" installation "), "{tables}");
}

#[test]
fn upgrade_can_be_rolled_back_repeatedly_with_pg_restore() {
    skip_unless!(Postgres);

    // The first variant is from the manual. The second keeps tables that aren't in the dump.
    for restore in [["--clean", "--create", "--dbname=postgres"], ["--clean", "--if-exists", "--dbname=telemetry"]] {
        let upgrade = Upgrade::new();
        let dump = upgrade.receiver.path("telemetry.dump").to_str().unwrap().to_owned();
        upgrade.server.run("pg_dump", &["--format=custom", "--file", &dump, "telemetry"]);

        for _ in 0..2 {
            upgrade.verify();
            if !restore.contains(&"--create") {
                // The dump predates this view. Dumps from later releases include it and replace it themselves.
                upgrade.sql("DROP VIEW usage");
            }
            upgrade.server.run("pg_restore", &[&restore[..], &[&dump]].concat());
            assert_eq!(upgrade.sql("SELECT SUM(reports) FROM report"), "4");
        }
        upgrade.verify();
    }
}

#[test]
fn jit_is_disabled_while_migrating_reports() {
    skip_unless!(Postgres);
    let upgrade = Upgrade::new();
    upgrade.sql("ALTER DATABASE telemetry SET jit = on");

    // `hash` migrates the schema, but doesn't move any reports to the new tables.
    upgrade.receiver.succeed(&["hash", "any", "--database", &upgrade.url()]);
    upgrade.sql("ALTER TABLE telemetry_report ADD jit TEXT DEFAULT current_setting('jit')");

    upgrade.verify();
    assert_eq!(upgrade.sql("SELECT DISTINCT jit FROM telemetry_report"), "off");
}

#[test]
fn receiver_is_live_but_not_ready_during_a_migration() {
    skip_unless!(Postgres);
    let upgrade = Upgrade::new();
    // This lock stalls the migration, as building a large index would.
    let mut lock = upgrade.server.transaction("telemetry", "LOCK receipt");

    let address = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().to_string();
    let serve = ["serve", "--listen", &address, "--dashboard", "127.0.0.1:0", "--database", &upgrade.url()];
    let mut receiver = upgrade.receiver.command(&serve).stderr(Stdio::null()).spawn().unwrap();
    let request = http::report_request(&[], &report(1, 1, "26.1.0").to_string());
    let mut response = None;
    wait_until(|| {
        response = http::send(&address, request.as_bytes()).ok();
        response.is_some()
    });
    let response = response.unwrap();
    let alive = http::get(&address, "/livez").status;
    let ready = http::get(&address, "/readyz").status;

    lock.kill().unwrap();
    lock.wait().unwrap();
    wait_until(|| http::send(&address, request.as_bytes()).is_ok_and(|response| response.is_stored()));
    receiver.kill().unwrap();
    receiver.wait().unwrap();

    assert_eq!(alive, 200);
    assert_eq!(ready, 503);
    assert_eq!(response.status, 503);
    assert!(response.head.contains("retry-after: "), "{}", response.head);
}
