//! Checks the dashboard's figures against an independent recount of the raw reports.

use std::collections::{BTreeMap, BTreeSet};

use jiff::ToSpan;
use telemetry_testkit::DashboardPage;

use crate::fixtures::recount::{Filter, Recount, SWITCHED_IN, SWITCHED_OUT};
use crate::fixtures::with_fleet;
use crate::support::{TestReceiver, fleet};

/// Each filter as a query string and as the equivalent predicate.
const FILTERS: [(&str, Filter); 3] = [
    ("", |_| true),
    ("version=25.0..", |state| state.newest() >= (25, 0)),
    ("environment.isKubernetes=false&persistentSubscriptions.count=1..", |state| {
        !state.is_kubernetes && state.subscriptions > 0
    }),
];

#[test]
fn dashboard_figures_match_an_independent_recount() {
    let (receiver, mut lines) = with_fleet(&fleet(70, 80), &["--product", "KurrentDB"]);
    let recount = Recount::new(&lines);
    check_figures(&receiver, &recount);

    // Make sure that the fleet exercises every figure, so that the comparisons aren't vacuous.
    let downgraded = recount.downgraded((25, 9));
    assert!(!downgraded.is_empty());
    assert!(recount.today().values().any(|state| state.releases.len() > 1));
    assert!(["New", "Gone"].iter().all(|name| recount.churn(|_| true)[name] > 0));
    assert!(recount.churn(FILTERS[1].1)[SWITCHED_IN] > 0);

    let by_day = receiver.table("installations");
    let counted: Vec<_> = by_day.iter().map(|row| row["active"].as_u64().unwrap() as usize).collect();
    assert_eq!(counted, recount.active.values().map(BTreeMap::len).collect::<Vec<_>>());
    let today = recount.today().len();
    assert!(receiver.get("/badge.svg").body.contains(&format!("aria-label=\"{today} installations\"")));
    assert!(receiver.get("/metrics").body.contains(&format!("telemetry_receiver_installations {today}\n")));

    for (url, min_links) in [
        ("/", 25),
        ("/?version=25.9..&vs=start", 15),
        ("/?_back=25.9&vs=start", 5),
        ("/fields/version", 8),
        ("/fields/environment.os?environment.isKubernetes=false", 5),
        ("/fields/uptime?period=30d", 4),
    ] {
        receiver.check_links(&receiver.page(url), min_links);
    }

    let erased = downgraded.first().unwrap();
    receiver.succeed(&["erase", "--installation", erased]);
    lines.retain(|line| !line["text"].as_str().unwrap().contains(erased));
    check_figures(&receiver, &Recount::new(&lines));
}

fn check_figures(receiver: &TestReceiver, recount: &Recount) {
    for (parameters, filter) in FILTERS {
        let home = receiver.page(&format!("/?{parameters}"));
        check_headline(&home, recount, filter, parameters);
        check_releases(&home, recount, filter);
        assert_eq!(home.rows("Retention"), recount.retention_by_month(filter), "{parameters}");

        let releases = receiver.page(&format!("/fields/version?{parameters}&vs=start"));
        check_history(&releases, recount, filter, "25.9", |state| state.newest() == (25, 9));
        let downgraded =
            recount.downgraded((25, 9)).into_iter().filter(|id| recount.today().get(id).is_some_and(filter));
        assert_eq!(releases.counts("Distribution", "25.9")[4], downgraded.count(), "{parameters}");

        let flag = receiver.page(&format!("/fields/configuration.enableAtomPubOverHttp?{parameters}&vs=start"));
        check_history(&flag, recount, filter, "Yes", |state| state.has_atom_pub);
        check_field_retention(receiver, recount, filter, parameters);
    }
}

/// Checks that a field page follows only the installations that were new during the period.
fn check_field_retention(receiver: &TestReceiver, recount: &Recount, filter: Filter, parameters: &str) {
    for (period, length) in [("30d", 4.weeks()), ("90d", 12.weeks())] {
        let start = recount.last - length;
        let expected = recount.retention_row(|new_on, state| new_on > start && filter(state) && !state.has_atom_pub);

        // The dashboard omits trailing columns that are empty.
        let page = receiver.page(&format!("/fields/configuration.enableAtomPubOverHttp?{parameters}&period={period}"));
        let expected = expected.trim_end_matches(" | –");
        assert_eq!(page.row("Retention", "No"), expected, "{}", page.url);
    }
}

fn check_headline(home: &DashboardPage, recount: &Recount, filter: Filter, parameters: &str) {
    let selected: Vec<_> = recount.today().values().filter(|state| filter(state)).collect();
    let at_start = recount.active[&recount.start].values().filter(|state| filter(state)).count();
    assert_eq!(home.number("Active installations on"), selected.len().to_string(), "{parameters}");
    assert_eq!(home.number("Active on "), at_start.to_string(), "{parameters}");

    let churn = recount.churn(filter);
    let has_changes = churn[SWITCHED_IN] + churn[SWITCHED_OUT] > 0;
    assert_eq!(home.text().contains(SWITCHED_IN), has_changes, "{parameters}");
    for name in churn.keys().filter(|name| has_changes || !name.starts_with("Switched")) {
        let shown = home.number(name);
        assert_eq!(shown.trim_start_matches(['+', '−']), churn[name].to_string(), "{name} {parameters}");
    }

    let nodes: u64 = selected.iter().map(|state| state.nodes).sum();
    let clusters = selected.iter().filter(|state| state.nodes > 1).count();
    assert_eq!(home.figure("Nodes"), format!("{nodes} | {clusters} installations are clusters"), "{parameters}");

    // Each node sends one report a day.
    let mut reports = 0;
    for (id, _) in recount.today().iter().filter(|(_, state)| filter(state)) {
        reports += recount.nodes[id].range(recount.last - 6.days()..).map(|(_, nodes)| nodes).sum::<u64>();
    }
    let shown: f64 = home.number("Reports per day").parse().unwrap();
    assert!((shown - reports as f64 / 7.0).abs() <= 0.5, "{shown} for {reports} in a week with {parameters}");

    // Numbers up to 128 are stored exactly.
    let mut cores: Vec<_> = selected.iter().map(|state| state.cores).collect();
    cores.sort_unstable();
    let percentile = |percent: usize| cores[(cores.len() * percent).div_ceil(100) - 1];
    let row = home.row("Environment", "CPU cores");
    let cells: Vec<_> = row.split(" | ").collect();
    assert_eq!(cells[0], percentile(50).to_string(), "{parameters}");
    assert_eq!(cells[cells.len() - 1], percentile(90).to_string(), "{parameters}");
}

fn check_releases(home: &DashboardPage, recount: &Recount, filter: Filter) {
    let selected: Vec<_> = recount.today().values().filter(|state| filter(state)).collect();
    for release in selected.iter().map(|state| state.newest()).collect::<BTreeSet<_>>() {
        let on_release = selected.iter().filter(|state| state.newest() == release).count();
        let affected = selected.iter().filter(|state| state.releases.iter().any(|node| *node <= release)).count();
        assert_eq!(home.counts("Releases", &format!("{}.{}", release.0, release.1)), [on_release, affected]);
    }

    let mixed = selected.iter().filter(|state| state.releases.len() > 1).count();
    if mixed > 0 {
        assert_eq!(home.counts("Releases", "Partly upgraded clusters"), [mixed]);
    } else {
        assert!(!home.text().contains("Partly upgraded clusters"));
    }
}

/// Checks how many installations had a value at the start, have it now, ever had it, and stopped using it.
fn check_history(page: &DashboardPage, recount: &Recount, filter: Filter, row: &str, has_value: Filter) {
    let with_value = |day| recount.active[&day].values().filter(|state| filter(state) && has_value(state)).count();
    let had_value =
        |id: &String| recount.recent.range(recount.start..).any(|(_, recent)| recent.get(id).is_some_and(has_value));
    let had = recount.today().iter().filter(|(id, state)| filter(state) && had_value(id)).count();

    let now = with_value(recount.last);
    assert_eq!(page.counts("Distribution", row)[..4], [with_value(recount.start), now, had, had - now], "{row}");
}
