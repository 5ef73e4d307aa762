//! Query plans: no query may scan more reports than it needs to, or a large fleet's would time out.

use std::fs;

use telemetry_testkit::{Postgres, skip_unless};

use crate::support::{TestReceiver, uuid};

/// Adds 15,000 reports to each of the last four days. They are marked as erased, which makes the rollup fastest.
const FILL: &str = "INSERT INTO telemetry_report
        (key, content, day, received, installation, cluster, node, release, has_dropped, fields)
    SELECT n, '', DATE '2026-12-18' - DATE '1970-01-01' + n / 15000, 0, '', '', '', '', 0, '{}'
    FROM generate_series(0, 59999) AS n;
    ANALYZE";

const LOG_PLANS: &str = "ALTER ROLE test SET session_preload_libraries = auto_explain;
    ALTER ROLE test SET auto_explain.log_min_duration = 0;
    ALTER ROLE test SET auto_explain.log_analyze = on;
    ALTER ROLE test SET auto_explain.log_timing = off;
    ALTER ROLE test SET max_parallel_workers_per_gather = 0";

#[test]
fn rollup_and_verify_queries_do_not_scan_other_days() {
    skip_unless!(Postgres);
    let server = Postgres::start();
    let receiver = TestReceiver::start();
    let verify = ["verify", "--database", &server.url("postgres")];
    receiver.succeed(&verify);
    server.sql("postgres", FILL);
    server.sql("postgres", LOG_PLANS);

    receiver.succeed(&verify);

    let log = fs::read_to_string(server.directory.join("log")).unwrap();
    assert!(log.contains("telemetry_report_day"), "no plans were logged");
    let wasteful: Vec<_> = log.split("Query Text:").filter(|plan| discarded_rows(plan) > 1000).collect();
    assert!(wasteful.is_empty(), "{}", wasteful.concat());
}

#[test]
fn search_for_an_installation_reads_at_most_50_000_reports_per_query() {
    skip_unless!(Postgres);
    let server = Postgres::start();
    let receiver = TestReceiver::start();
    let database = server.url("postgres");
    receiver.succeed(&["verify", "--database", &database]);
    server.sql("postgres", FILL);
    server.sql("postgres", LOG_PLANS);

    receiver.succeed(&["erase", "--installation", &uuid(1), "--dry-run", "--database", &database]);

    // The search makes two passes. In the second, the filter discards every report.
    let log = fs::read_to_string(server.directory.join("log")).unwrap();
    let second_pass = log.split("Query Text:").filter(|plan| plan.contains("installation = ''"));
    assert_eq!(second_pass.map(discarded_rows).collect::<Vec<_>>(), [50_000, 10_000]);
}

fn discarded_rows(plan: &str) -> u32 {
    let numbers = plan.lines().filter_map(|line| line.trim().strip_prefix("Rows Removed by Filter: "));
    numbers.map(|number| number.parse::<u32>().unwrap()).sum()
}
