//! Compares "By version" with the known truth of random fleets whose operators skip releases.
//!
//! Each release has a *level*, by which it multiplies every installation's own number of crashes. Its true effect is its
//! level divided by that of the release before it, whichever versions its installations came from.

use serde_json::{Value, json};
use telemetry_testkit::{Postgres, Random, skip_unless};

use super::START;
use super::databases::Databases;
use crate::store::rollup;
use crate::store::tables::reports::NewReport;
use crate::store::tests::support::{day, node_report};
use crate::store::tests::visitor::Visitor;

const RELEASES: usize = 6;

/// Every report is paired with one from at most 14 days earlier, so this keeps a prompt upgrader's pairs one release apart.
const DAYS_PER_RELEASE: i64 = 14;

/// The installations that install every release on its first day. Each of the others upgrades at its own pace.
const PROMPT: u32 = 10;
const INSTALLATIONS: u32 = 30;

#[tokio::test]
async fn effects_of_skipped_releases_match_the_truth() {
    for seed in [1, 2] {
        assert_effects(&Databases::Sqlite, seed).await;
    }
}

#[cfg_attr(not(all(target_os = "linux", feature = "postgres")), ignore = "it needs Linux and the feature postgres")]
#[tokio::test]
async fn effects_of_skipped_releases_match_the_truth_in_postgres() {
    skip_unless!(Postgres);
    assert_effects(&Databases::Postgres(Postgres::start().into()), 3).await;
}

async fn assert_effects(databases: &Databases, seed: u64) {
    let mut random = Random(seed);
    let levels = [(); RELEASES].map(|()| random.pick(&[1, 2, 4]));

    let fields = vec![json!({ "path": "crashes", "type": "count", "accumulates": true })];
    let store = databases.create(fields.clone()).await;
    store.add((0..INSTALLATIONS).flat_map(|number| reports(&mut random, number, &levels)).collect::<Vec<_>>()).await;
    rollup::run(&store, START + RELEASES as i64 * DAYS_PER_RELEASE).await.unwrap();

    let download = Visitor::new(&store, fields.into()).get("/api/v1/fields/crashes.json?table=by-version").await;
    let mut rows: Vec<Value> = serde_json::from_str(&download).unwrap();
    rows.reverse();
    assert_eq!(rows.len(), RELEASES);

    for (release, row) in rows.iter().enumerate().skip(1) {
        let (before, after) = (levels[release - 1], levels[release]);
        let fix = (release + 1..RELEASES).find(|later| after > before && levels[*later] <= before);

        assert_eq!(row["after_upgrading_percent"], 100 * after / before - 100, "{levels:?}: {row}");
        assert_eq!(row["highlighted"], after > before, "{levels:?}: {row}");
        assert_eq!(row["fixed_in"], json!(fix.map(version)), "{levels:?}: {row}");
    }
}

/// Generates one installation's reports. Some report weekly, and some are clusters.
fn reports(random: &mut Random, number: u32, levels: &[i64]) -> Vec<NewReport> {
    let (upgrade_percent, interval) =
        if number < PROMPT { (100, 1) } else { (random.pick(&[3, 5, 10]), random.pick(&[1, 1, 7])) };
    let nodes = random.pick(&[&["a"][..], &["a"], &["a", "b"]]);
    let crashes = random.pick(&[1, 2]) * interval;

    let mut release = 0;
    let mut reports = Vec::new();
    for age in 0..RELEASES as i64 * DAYS_PER_RELEASE {
        if random.chance(upgrade_percent) {
            release = (age / DAYS_PER_RELEASE) as usize;
        }
        if (age + i64::from(number)) % interval == 0 {
            let fields = json!({ "version": version(release), "crashes": crashes * levels[release] });
            reports.extend(nodes.iter().map(|node| node_report(number, node, START + age - day(0), &fields)));
        }
    }
    reports
}

fn version(release: usize) -> String {
    format!("1.{release}.0")
}
