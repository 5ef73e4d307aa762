//! Histories that are counted in a way that people can follow.

use std::path::Path;
use std::process::Command;

use serde_json::json;

use super::database::{Location, Store};
use super::erase::Who;
use super::report::NewReport;
use super::retention::Clock;
use super::snapshot::{ALL, Count};
use super::truth;
use crate::catalogue::Catalogue;
use crate::catalogue::filter::Selection;
use crate::values::day::{Day, Days};
use crate::values::identifier::Key;
use crate::values::ranges::Range;

const TODAY: Day = Day(20_900);

/// A report of an installation so many days ago.
fn report(installation: u32, days_ago: i64) -> NewReport {
    let day = Day(TODAY.0 - days_ago);
    let name = format!("i{installation}");
    NewReport {
        key: format!("{name} {day}"),
        content: String::new(),
        day,
        installation: name.clone(),
        cluster: String::new(),
        node: name,
        release: "26.1".to_owned(),
        received: day.0 * 86_400,
        dropped: 0,
        fields: json!({ "version": "26.1.0" }).to_string(),
    }
}

async fn open(directory: &Path, reports: impl IntoIterator<Item = NewReport>) -> Store {
    let store = truth::open(directory, "telemetry.sqlite").await;
    add(&store, reports).await;
    store
}

async fn add(store: &Store, reports: impl IntoIterator<Item = NewReport>) {
    store.take(&[reports.into_iter().collect()]).await.unwrap();
    store.count_days(TODAY).await.unwrap();
}

/// Who reported so many days ago, who did so for the first time, and who counts.
async fn counts(store: &Store, days_ago: i64) -> [Option<i64>; 3] {
    let day = Day(TODAY.0 - days_ago);
    let counts = store.snapshot().await.unwrap().counts(day..=day, &[ALL]).await.unwrap();
    counts.first().map_or([None; 3], |count| [count.installations, count.first_time, count.active])
}

/// They are older than the default of `--retention`, and filters work on them.
#[tokio::test]
async fn old_reports_can_be_imported_month_by_month() {
    let directories = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let month = |last| (last..last + 30).flat_map(|days| (0..7).map(move |number| report(number, days)));
    let months = [121, 61, 91];
    let at_once = open(directories[0].path(), months.into_iter().flat_map(month)).await;
    let one_by_one = open(directories[1].path(), []).await;
    for last in months {
        add(&one_by_one, month(last)).await;
    }
    for days in 61..=150 {
        assert_eq!(counts(&one_by_one, days).await, [Some(7), Some(0), Some(7)], "{days}");
        assert_eq!(counts(&at_once, days).await, counts(&one_by_one, days).await, "{days}");
    }
    let with_sets = one_by_one.snapshot().await.unwrap().days_with_sets().await.unwrap();
    assert_eq!((with_sets[0], with_sets.len()), (Day(TODAY.0 - 150), 97));
}

#[tokio::test]
async fn installations_count_on_a_day_without_reports() {
    let directory = tempfile::tempdir().unwrap();
    let days = [20, 19, 18, 16, 15].into_iter();
    let store = open(directory.path(), days.flat_map(|days| (0..20).map(move |number| report(number, days)))).await;
    assert_eq!(counts(&store, 17).await, [Some(0), Some(0), Some(20)]);
    assert_eq!(counts(&store, 8).await, [Some(0), Some(0), Some(20)]);
    assert_eq!(counts(&store, 7).await, [None; 3]);
}

/// Forged installations reported on two days. Those of the second day are no regular ones after the first day is erased.
#[tokio::test]
async fn forged_reports_are_erased_day_by_day() {
    let directory = tempfile::tempdir().unwrap();
    let real = (1..=20).flat_map(|days| (0..5).map(move |number| report(number, days)));
    let forged = [3, 2].into_iter().flat_map(|days| (100..150).map(move |number| report(number, days)));
    let store = open(directory.path(), real.chain(forged)).await;
    assert_eq!(counts(&store, 2).await, [Some(55), Some(0), Some(55)]);
    for days in [3, 2] {
        let day = Day(TODAY.0 - days);
        let days = Days { first: day, last: day };
        let found = store.find_reports(days, &Selection::default(), Who::FirstTimers, TODAY).await.unwrap();
        store.erase_reports(&found, TODAY).await.unwrap();
        assert_eq!((found[0].reports.len(), found[0].others), (50, 5), "{day}");
    }
    assert_eq!(counts(&store, 2).await, [Some(5), Some(0), Some(5)]);
}

#[tokio::test]
async fn verify_finds_each_wrong_count_and_set() {
    let directory = tempfile::tempdir().unwrap();
    let store = open(directory.path(), (1..=5).flat_map(|days| (0..5).map(move |number| report(number, days)))).await;
    for change in [
        "UPDATE telemetry_count SET active = 3 WHERE day = 20897 AND field = 'version'",
        "DELETE FROM telemetry_count WHERE day = 20897 AND field = '.all'",
        "DELETE FROM telemetry_set WHERE day = 20897 AND field = 'version'",
        "DELETE FROM telemetry_set WHERE day = 20897 AND field = '.active'",
        "UPDATE telemetry_set SET installations = (SELECT installations FROM telemetry_set WHERE field = '.first')
            WHERE day = 20897 AND field = '.all'",
    ] {
        let mut transaction = store.begin().await.unwrap();
        assert_eq!(transaction.execute(change, []).await.unwrap(), 1, "{change}");
        transaction.commit().await.unwrap();
        let found = store.verify(TODAY).await.unwrap().differences;
        assert!(!found.is_empty() && found.iter().all(|text| text.starts_with("2027-03-20")), "{change}: {found:?}");
        assert_eq!(store.verify(TODAY).await.unwrap().differences, [""; 0], "{change}");
    }
}

/// A new catalogue marks days without the lock. A count that wrote back all days could remove these marks.
#[tokio::test]
async fn a_count_writes_only_the_days_that_change() {
    let directory = tempfile::tempdir().unwrap();
    let store = open(directory.path(), (2..=20).map(|days| report(0, days))).await;
    let trigger = "CREATE TRIGGER unchanged BEFORE UPDATE ON telemetry_day WHEN OLD.day < 20898
        BEGIN SELECT RAISE(ABORT, 'an unchanged day was written'); END";
    let mut transaction = store.begin().await.unwrap();
    transaction.execute(trigger, []).await.unwrap();
    transaction.commit().await.unwrap();
    add(&store, [report(0, 1)]).await;
    assert_eq!(counts(&store, 1).await, [Some(1), Some(0), Some(1)]);
}

/// If all reports of a day are erased and a stop interrupts their deletion, the day is open again.
#[tokio::test]
async fn a_day_can_be_closed_twice() {
    let directory = tempfile::tempdir().unwrap();
    let store = open(directory.path(), (1..=10).map(|days| report(0, days))).await;
    store.delete_before(Day(TODAY.0 - 5), TODAY).await.unwrap();
    let mut transaction = store.begin().await.unwrap();
    let reopen = "UPDATE telemetry_day SET kept = day WHERE day = 20894";
    assert_eq!(transaction.execute(reopen, []).await.unwrap(), 1);
    transaction.commit().await.unwrap();
    store.delete_before(Day(TODAY.0 - 3), TODAY).await.unwrap();
    let calendar = store.snapshot().await.unwrap().calendar().await.unwrap();
    assert_eq!(calendar.reported.len(), 3);
}

/// After its hash is deleted, an installation is another one. All counts say so.
#[tokio::test]
async fn who_comes_back_after_the_retention_is_new() {
    let directory = tempfile::tempdir().unwrap();
    let others = (3..=80).map(|days| report(0, days));
    let store = open(directory.path(), others.chain([report(1, 80), report(1, 79)])).await;
    store.delete_before(Day(TODAY.0 - 30), TODAY).await.unwrap();
    add(&store, [(0, 2), (0, 1), (1, 2), (1, 1)].map(|(number, days)| report(number, days))).await;
    assert_eq!(counts(&store, 2).await, [Some(2), Some(1), Some(1)]);
    assert_eq!(counts(&store, 1).await, [Some(2), Some(0), Some(2)]);
}

#[tokio::test]
async fn a_second_receiver_keeps_what_the_first_one_keeps() {
    let directory = tempfile::tempdir().unwrap();
    let store = open(directory.path(), []).await;
    for (given, days) in [(None, 90), (Some(800), 800), (None, 800), (Some(30), 30), (None, 30)] {
        assert_eq!(store.first_kept(given, TODAY).await.unwrap(), Day(TODAY.0 - days), "{given:?}");
    }
}

#[tokio::test]
async fn nothing_is_deleted_until_the_next_day_after_the_clock_has_jumped() {
    let days = [(0, false), (0, false), (1, true), (1, true), (2, true), (900, false), (900, false), (901, true)];
    // It is corrected, which is another jump.
    let days = days.into_iter().chain([(3, false), (4, true)]);
    // A receiver that does not run at night starts each day.
    for starts_each_day in [false, true] {
        let directory = tempfile::tempdir().unwrap();
        let (store, mut clock) = (open(directory.path(), []).await, Clock::default());
        for (day, expected) in days.clone() {
            clock = if starts_each_day { Clock::default() } else { clock };
            let can_delete = store.can_delete(&mut clock, Day(TODAY.0 + day)).await.unwrap();
            assert_eq!(can_delete, expected, "{day} {starts_each_day}");
        }
    }
}

#[tokio::test]
async fn a_receiver_with_a_wrong_clock_changes_nothing_for_others() {
    let directory = tempfile::tempdir().unwrap();
    let (store, mut clocks) = (open(directory.path(), []).await, [(); 3].map(|()| Clock::default()));
    for (day, expected) in [(0, false), (0, false), (1, true), (2, true)] {
        for (clock, error) in clocks.iter_mut().zip([0, 500, -500]) {
            let can_delete = store.can_delete(clock, Day(TODAY.0 + day + error)).await.unwrap();
            assert_eq!(can_delete, expected, "{day} {error}");
        }
    }
}

/// A field was described as `count`, and then as `number`. The reports of the earlier day are deleted.
#[tokio::test]
async fn numbers_are_counted_as_their_field_has_them_now() {
    let directory = tempfile::tempdir().unwrap();
    let numbers = [json!(6), json!(15), json!(6.0)].into_iter().zip(1..);
    let reports = numbers.flat_map(|(load, number)| {
        [40, 1].map(|days| NewReport {
            fields: json!({ "version": "26.1.0", "load": load }).to_string(),
            ..report(number, days)
        })
    });
    let store = open(directory.path(), reports).await;
    for (kind, expected) in [("count", ["5 to 8", "9 to 16"]), ("number", ["5 to 10", "10 to 20"])] {
        let (mut catalogue, field) = (Catalogue::default(), json!([{ "path": "load", "type": kind }]));
        catalogue.add(&field.to_string()).unwrap();
        store.note_fields(&catalogue).await.unwrap();
        store.count_days(TODAY).await.unwrap();
        store.delete_before(Day(TODAY.0 - 30), TODAY).await.unwrap();
        let scale = catalogue.fields()[0].kind.scale().unwrap();
        for day in [40, 1].map(|days| Day(TODAY.0 - days)) {
            let counts = store.snapshot().await.unwrap().counts(day..=day, &["load"]).await.unwrap();
            let name = |count: &Count| Range::single(scale, count.value.parse().unwrap()).name(None);
            let ranges: Vec<_> = counts.iter().map(|count| (name(count), count.active.unwrap())).collect();
            assert_eq!(ranges, [(expected[0].to_owned(), 2), (expected[1].to_owned(), 1)], "{day} {kind}");
        }
    }
}

/// The value without a name tells how many have the field at all.
#[tokio::test]
async fn a_list_keeps_the_names_of_its_hundred_most_common_words() {
    let directory = tempfile::tempdir().unwrap();
    for (words, others) in [(100, 0), (102, 1)] {
        let list: Vec<_> = (0..words).map(|number| format!("word {number}")).collect();
        let fields = json!({ "words": list }).to_string();
        let new = NewReport { fields, ..report(words, 1) };
        let store = open(&directory.path().join(words.to_string()), [new]).await;
        let counts = store.snapshot().await.unwrap().counts(Day(0)..=TODAY, &["words"]).await.unwrap();
        assert_eq!(counts.len() as u32, 101 + others);
        assert_eq!(counts.iter().filter(|count| count.value == "other").count() as u32, others);
    }
}

/// Commit 21a5f55 wrote the database. Its reports move in steps, between which others arrive and the process ends.
#[tokio::test]
async fn reports_of_an_earlier_release_move_while_others_arrive() {
    let directory = tempfile::tempdir().unwrap();
    let archive = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/data/receiver-21a5f55.tar.gz");
    let mut tar = Command::new("tar");
    assert!(tar.arg("-xf").arg(archive).arg("-C").arg(directory.path()).status().unwrap().success());
    let key = Key::read(&directory.path().join("telemetry.key")).unwrap();
    let location = Location::File(directory.path().join("telemetry.sqlite"));
    let open = async || Store::open(&location, &key).await.unwrap();
    let store = open().await;
    assert!(store.has_old_reports().await.unwrap());
    let mut snapshot = store.snapshot().await.unwrap();
    let waiting = "SELECT key FROM receipt WHERE node IS NOT NULL ORDER BY day LIMIT 1";
    let repeated: String = snapshot.fetch_column(waiting, []).await.unwrap().remove(0);
    drop(snapshot);
    // The sender repeats one that has not moved yet.
    let reports = [NewReport { key: repeated, ..report(1, 0) }, report(2, 0)];
    store.take(&[reports.to_vec()]).await.unwrap();
    store.close().await;
    let store = open().await;
    store.move_reports().await.unwrap();
    assert!(!store.has_old_reports().await.unwrap());
    let verified = store.verify(TODAY).await.unwrap();
    assert_eq!((verified.reports, verified.days, verified.differences), (384, 21, Vec::new()));
}
