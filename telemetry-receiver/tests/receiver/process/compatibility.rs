//! The names that users' scripts depend on: routes, metrics and columns.

use crate::support::{TestReceiver, exported, query_file, report, uuid, write_database};

#[test]
fn documented_routes_are_served() {
    let receiver = TestReceiver::start();
    receiver.import(&[], [exported(&report(1, 1, "26.1.0"), 1, 1)]);
    for route in [
        "/", "/?period=30d&version=26.1", "/fields/environment.os", "/badge.svg", "/icon.svg", "/livez", "/readyz",
        "/api/v1/installations.xlsx",
    ] {
        assert_eq!(receiver.get(route).status, 200, "{route}");
    }
}

/// New columns may be appended, but the existing ones keep their order. In JSON, they are the keys of each row.
#[test]
fn download_columns_are_stable() {
    let receiver = TestReceiver::start();
    receiver.import(&[], [40, 1].map(|days| exported(&report(1, 1, "26.1.0"), days, days.into())));
    for (table, columns) in [
        ("installations", "day,installations,first_time,active"),
        ("releases", "day,release,installations,first_time,active"),
        ("unused", "field,why,values,releases,installations,since"),
        ("fields/environment.os", "day,value,nodes,installations,first_time,active"),
        ("fields/environment.coreCount", "day,value,nodes,sum,installations,first_time,active"),
        ("flags", "day,field,value,nodes,sum,installations,first_time,active"),
        ("numbers", "day,field,value,nodes,sum,installations,first_time,active"),
    ] {
        let csv = receiver.get(&format!("/api/v1/{table}.csv")).body;
        let header = csv.lines().next().unwrap();
        assert!(format!("{header},").starts_with(&format!("{columns},")), "{table}: {header}");
        for row in receiver.table(table) {
            assert!(columns.split(',').all(|column| row.get(column).is_some()), "{table}: {row}");
        }
    }
}

#[test]
fn metric_names_are_stable() {
    let receiver = TestReceiver::start();
    let metrics = receiver.get("/metrics").body;
    for expected in [
        "telemetry_receiver_build_info{version=\"",
        "telemetry_receiver_dropped_fields_total 0\n",
        "telemetry_receiver_first_time 0\n",
        "telemetry_receiver_installations 0\n",
        "telemetry_receiver_last_counted_day_timestamp_seconds 1797811200\n",
        "telemetry_receiver_last_report_timestamp_seconds 0\n",
        "telemetry_receiver_requests_total{status=\"503\"} 0\n",
        "telemetry_receiver_unknown_reports_total 0\n",
    ] {
        assert!(metrics.contains(&format!("\n{expected}")), "{expected} is missing in {metrics}");
    }
}

/// Analysts' scripts and queries depend on these names.
#[test]
fn export_keys_and_usage_view_columns_are_stable() {
    let receiver = TestReceiver::start();
    assert_eq!(receiver.post(&[], &report(1, 1, "26.1.0")).status, 202);
    let keys = |options: &[&str]| {
        let line = receiver.export(options).remove(0);
        line.as_object().unwrap().keys().cloned().collect::<Vec<_>>()
    };
    assert_eq!(keys(&[]), ["day", "fields", "installation", "version"]);
    let of_installation = keys(&["--installation", &uuid(1)]);
    assert_eq!(of_installation, ["day", "fields", "installation", "node", "received", "reports", "version"]);
    let row = "SELECT day || installation || version || fields FROM usage";
    assert_eq!(receiver.query(row).len(), 1);
}

#[test]
fn documented_schema_matches_the_migrations() {
    let columns = "SELECT tables.name || ' ' || columns.name || ' ' || columns.type || ' ' || \"notnull\" || ' ' || pk
        FROM sqlite_master AS tables, pragma_table_info(tables.name) AS columns
        WHERE tables.name NOT LIKE 'sqlite%' AND tables.name <> '_sqlx_migrations' ORDER BY tables.name, columns.cid";
    let receiver = TestReceiver::start();
    write_database(&receiver.path("schema"), include_str!("../../../src/store/schema.sql"));
    assert_eq!(receiver.query(columns), query_file(&receiver.path("schema"), columns));
}
