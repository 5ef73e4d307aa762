//! `pgbench` as the baseline that only stores request bodies.

use std::fs;
use std::time::Duration;

use anyhow::{Context, Result};
use telemetry_testkit::{Postgres, succeed};

/// Each body needs its own script, and `pgbench` accepts at most 128.
const BODIES: usize = 100;

/// Inserts bodies one at a time for the given duration, and returns the inserts per second.
pub(super) fn insert_rate(server: &Postgres, bodies: &[String], connections: usize, time: Duration) -> Result<f64> {
    server.sql("postgres", "CREATE TABLE body (key TEXT PRIMARY KEY, body TEXT NOT NULL)");

    let mut pgbench = server.command("pgbench", &["--no-vacuum", "--protocol", "prepared", "--jobs", "2"]);
    pgbench.args(["--client", &connections.to_string(), "--time", &time.as_secs().to_string()]);

    let directory = tempfile::tempdir()?;
    for (number, body) in bodies.iter().take(BODIES).enumerate() {
        let script = directory.path().join(number.to_string());
        let insert = format!("INSERT INTO body (key, body) VALUES (:key, :body{number});\n");
        fs::write(&script, format!("\\set key random(1, {})\n{insert}", i64::MAX))?;
        pgbench.arg("--file").arg(script).arg("--define").arg(format!("body{number}={body}"));
    }

    let output = succeed(pgbench.arg("postgres"));
    let rate = output.lines().find_map(|line| line.strip_prefix("tps = ")?.split(' ').next());
    Ok(rate.context("no rate found in the pgbench output")?.parse()?)
}
