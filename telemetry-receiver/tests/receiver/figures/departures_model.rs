//! Checks the departures of a random fleet against a model, which applies the rule to one report at a time.

use std::collections::BTreeMap;

use serde_json::{Value, json};
use telemetry_testkit::Random;

use crate::fixtures::{expire, with_lines};
use crate::support::{TestReceiver, exported, report};

/// Days are numbered from 1, and this one is yesterday.
const LAST: i64 = 80;

/// Decides whether a filter selects an installation on a day on which it reports.
type Filter = fn(&History, i64) -> bool;

const FILTERS: [(&str, Filter); 8] = [
    ("shop.mail=false", |history, day| !history[&day].has_mail),
    ("version=2.0.0", |history, day| history[&day].has_upgraded),
    ("_nodes=2..", |history, day| history[&day].nodes > 1),
    ("_not=shop.plugins:sso", |history, day| !history[&day].has_sso),
    ("_week=shop.orders:65..", |history, day| most_orders(history, day) > Some(64)),
    ("_idle=shop.orders", |history, day| most_orders(history, day) == Some(0)),
    ("_falling=shop.orders", |history, day| is_falling(most_orders(history, day - 28), most_orders(history, day))),
    ("_falling=shop.users", |history, day| {
        let earlier = history.range(day - 35..=day - 28).next_back().map(|(_, values)| values.users);
        is_falling(earlier, Some(history[&day].users))
    }),
];

/// The values of an installation on each day on which it reports.
type History = BTreeMap<i64, Values>;

#[derive(Clone, Copy)]
struct Values {
    nodes: u64,
    has_upgraded: bool,
    has_mail: bool,
    has_sso: bool,
    users: u64,
    orders_per_node: u64,
}

/// A report that follows another within a week.
struct Counted<'h> {
    history: &'h History,
    day: i64,
    days: i64,
    is_last: bool,
    /// The day, the age group and the size.
    peers: (i64, usize, u32),
}

#[test]
fn departures_match_the_model_before_and_after_days_expire() {
    let fleet: Vec<_> = (0..150).map(|number| history(&mut Random(number))).collect();
    let mut receiver = with_lines(&fields(), &[], lines(&fleet));
    check(&receiver, &fleet, 1);

    let rows = download(&receiver, "");
    assert_eq!(rows[1]["group"], "shop.mail=false");
    assert_eq!(rows.len(), 2);

    // Sets last a week longer than their reports.
    expire(&mut receiver, 60);
    check(&receiver, &fleet, LAST - 60 - 7 + 1);
}

/// Compares the downloads with the model. `first_known` is the first day that hasn't expired.
fn check(receiver: &TestReceiver, fleet: &[History], first_known: i64) {
    let first = first_known + 7;
    let reports: Vec<_> = fleet.iter().flat_map(|history| counted(history, first)).collect();

    let mut weeks = BTreeMap::new();
    for report in &reports {
        *weeks.entry((report.day - (LAST - 14)).div_euclid(7)).or_insert(0) += u64::from(report.is_last);
    }
    let downloaded: Vec<_> =
        download(receiver, "table=weeks").iter().map(|week| week["left"].as_u64().unwrap()).collect();
    assert_eq!(downloaded, Vec::from_iter(weeks.into_values()));

    let left = reports.iter().filter(|report| report.is_last).count();
    let days: i64 = reports.iter().map(|report| report.days).sum();
    let percent = 100.0 * (1.0 - (-28.0 * left as f64 / days as f64).exp());
    let summary = receiver.page("/").texts("#departures header p");
    assert_eq!(summary, [format!("{left} left, or {percent:.0}% every 4 weeks")]);

    for (filter, selects) in FILTERS {
        // A counter's earlier week must not have expired days, but may begin before the first report.
        let first_earlier =
            if filter == "_falling=shop.orders" && first_known > 1 { first_known + 6 } else { first_known };
        let is_known = |day: i64| !filter.starts_with("_falling") || day - 28 >= first_earlier;
        let (left, factor) = compare(&reports, |report| is_known(report.day) && selects(report.history, report.day));

        let row = &download(receiver, filter)[0];
        assert!(left > 0, "nobody left with {filter}");
        assert_eq!(row["left"], left, "{filter}");
        assert!((row["factor"].as_f64().unwrap() / factor - 1.0).abs() < 1e-9, "{filter}: {row}, not {factor}");
    }
}

fn download(receiver: &TestReceiver, query: &str) -> Vec<Value> {
    receiver.get(&format!("/api/v1/departures.json?{query}")).json().as_array().unwrap().clone()
}

fn counted(history: &History, first: i64) -> Vec<Counted<'_>> {
    let days: Vec<_> = history.keys().copied().collect();

    let mut size = 0;
    let mut reports = Vec::new();
    for &[previous, day] in days.array_windows() {
        if day - previous > 7 || !(first..LAST - 14).contains(&day) {
            continue;
        }

        size = size.max(bucket(history[&day].users) / 2);
        let age = [7, 14, 28, 56].iter().filter(|limit| days[0] <= 7 || day - days[0] >= **limit).count();
        let is_last = days.last() == Some(&day);
        reports.push(Counted { history, day, days: day - previous, is_last, peers: (day, age, size) });
    }
    reports
}

/// Returns the departures of the members, and their Mantel-Haenszel rate ratio.
fn compare(reports: &[Counted<'_>], is_member: impl Fn(&Counted<'_>) -> bool) -> (usize, f64) {
    let mut own = 0.0;
    let mut others = 0.0;
    for leaver in reports.iter().filter(|report| report.is_last) {
        let peers = reports.iter().filter(|report| report.peers == leaver.peers);
        let all_days: i64 = peers.clone().map(|report| report.days).sum();
        let member_days: i64 = peers.filter(|report| is_member(report)).map(|report| report.days).sum();

        let share = member_days as f64 / all_days as f64;
        if is_member(leaver) {
            own += 1.0 - share;
        } else {
            others += share;
        }
    }
    (reports.iter().filter(|report| report.is_last && is_member(report)).count(), own / others)
}

fn most_orders(history: &History, day: i64) -> Option<u64> {
    history.range(day - 6..=day).map(|(_, values)| values.nodes * values.orders_per_node).max()
}

fn is_falling(earlier: Option<u64>, now: Option<u64>) -> bool {
    earlier.zip(now).is_some_and(|(earlier, now)| bucket(now) + 2 <= bucket(earlier))
}

fn bucket(number: u64) -> u32 {
    if number == 0 { 0 } else { number.next_power_of_two().ilog2() + 1 }
}

fn fields() -> Value {
    json!([
        { "path": "shop.mail", "type": "flag" },
        { "path": "shop.plugins", "type": "labels", "labels": ["sso", "pdf"] },
        { "path": "shop.users", "type": "count", "size": true },
        { "path": "shop.orders", "type": "count", "accumulates": true },
    ])
}

/// Simulates an installation. Only a missing mail setup makes it leave more often.
fn history(random: &mut Random) -> History {
    let first = if random.chance(65) { 1 } else { 1 + random.index(55) as i64 };
    let interval = random.pick(&[1, 2, 3, 3, 7, 7, 9]);
    let upgrade = random.index(80) as i64;
    let shrinking = 30 + random.index(40) as i64;
    let pause = random.index(80) as i64;

    let mut values = Values {
        nodes: random.pick(&[1, 1, 1, 2]),
        has_upgraded: false,
        has_mail: random.chance(70),
        has_sso: random.chance(50),
        users: random.pick(&[12, 12, 20, 40]),
        orders_per_node: 0,
    };
    let mut usual_orders = random.pick(&[0, 40, 200, 200]);
    let is_pausing = random.chance(15);

    let mut history = History::new();
    for day in first..=LAST {
        values.has_upgraded = day >= upgrade;
        if day == shrinking {
            values.users /= 4;
            usual_orders /= 8;
        }

        values.orders_per_node = usual_orders * random.below(3) / 2;
        if (day - first) % interval == 0 && !(is_pausing && (pause..pause + 18).contains(&day)) {
            history.insert(day, values);
        }
        if day > first + 7 && random.below(1_000) < if values.has_mail { 7 } else { 45 } {
            break;
        }
    }
    history
}

fn lines(fleet: &[History]) -> Vec<Value> {
    let mut lines = Vec::new();
    for (number, history) in (1_u128..).zip(fleet) {
        for (day, values) in history {
            let plugins = if values.has_sso { json!(["pdf", "sso"]) } else { json!([]) };
            let mut shop = json!({ "mail": values.has_mail, "plugins": plugins, "users": values.users });
            // Half of them omit their zeros.
            if values.orders_per_node > 0 || number % 2 == 0 {
                shop["orders"] = values.orders_per_node.into();
            }

            for node in (0..values.nodes).map(|node| number << 8 | u128::from(node)) {
                let mut report = report(number, node, if values.has_upgraded { "2.0.0" } else { "1.0.0" });
                report["shop"] = shop.clone();
                lines.push(exported(&report, (LAST + 1 - day) as u64, node << 8 | *day as u128));
            }
        }
    }
    lines
}
