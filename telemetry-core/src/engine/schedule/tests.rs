//! When reports are due.

use std::cell::RefCell;

use tokio::time::{advance, sleep, timeout};

use super::*;

const HOUR: u64 = 3600;
const DAY: u64 = 24 * HOUR;

const fn hours(hours: u64) -> Duration {
    Duration::from_secs(hours * HOUR)
}

/// Keeps the schedule while `during` runs, and returns when reports were made. `make` gets the number of each, and returns whether
/// it was postponed.
async fn reports(
    schedule: Schedule,
    make: impl AsyncFn(usize) -> bool,
    during: impl Future<Output = ()>,
) -> Vec<Duration> {
    let (start, made, next_due) = (Instant::now(), RefCell::new(Vec::new()), NextDue::from_now(&schedule));
    let keep = async {
        loop {
            tokio::select! {
                biased;
                () = next_due.reached() => {}
                () = next_due.second_try() => {}
            }
            made.borrow_mut().push(start.elapsed());
            let number = made.borrow().len();
            next_due.advance(make(number).await);
        }
    };
    tokio::select! {
        biased;
        () = keep => {}
        () = during => {}
    }
    made.into_inner()
}

async fn quick(_number: usize) -> bool {
    false
}

#[tokio::test(start_paused = true)]
async fn four_hundred_days_keep_their_due_times() {
    // Each report takes three minutes. The delays must not add up.
    let slow = async |_| {
        sleep(Duration::from_secs(180)).await;
        false
    };
    let made = reports(Schedule::default(), slow, sleep(hours(400 * 24))).await;
    assert_eq!(made, (0..400).map(|day| hours(1 + 24 * day)).collect::<Vec<_>>());
}

#[tokio::test(start_paused = true)]
async fn a_report_due_at_the_start_is_made_at_once() {
    let at_once = Schedule::new(Duration::ZERO, hours(1)).unwrap();
    assert_eq!(reports(at_once, quick, sleep(Duration::from_secs(HOUR + 1))).await, [Duration::ZERO, hours(1)]);
}

#[tokio::test(start_paused = true)]
async fn several_missed_reports_are_one() {
    let stall = async {
        sleep(hours(2)).await;
        advance(hours(5 * 24)).await;
        sleep(hours(24)).await;
    };
    assert_eq!(reports(Schedule::default(), quick, stall).await, [hours(1), hours(122), hours(145)]);
}

#[tokio::test(start_paused = true)]
async fn a_postponed_report_is_retried_until_the_next_one_is_near() {
    let until = |number| async move |own| own < number;
    let day = || sleep(hours(25));
    let made = reports(Schedule::default(), until(3), day()).await;
    assert_eq!(made, [hours(1), hours(1) + POSTPONED_PAUSE, hours(1) + 2 * POSTPONED_PAUSE, hours(25)]);
    let made = reports(Schedule::default(), until(usize::MAX), day()).await;
    assert_eq!(made.last(), Some(&hours(25)));
    assert!(made.len() < 100 && made[made.len() - 2] <= hours(24), "{made:?}");
    let hourly = Schedule::new(hours(1), hours(1)).unwrap();
    assert_eq!(reports(hourly, until(usize::MAX), sleep(hours(2))).await, [hours(1), hours(2)]);
}

/// How long the server has been running in each report of ten days. It started `earlier` than telemetry, and restarts after each
/// `life`.
async fn uptimes(earlier: Duration, life: Duration) -> Vec<Duration> {
    let (start, next_due, mut reported) = (Instant::now(), NextDue::from_now(&Schedule::default()), Vec::new());
    let keep = async {
        loop {
            next_due.reached().await;
            let uptime = Duration::from_secs((start.elapsed() + earlier).as_secs() % life.as_secs());
            if !next_due.wait_for_server(uptime) {
                reported.push(uptime);
                next_due.advance(false);
            }
        }
    };
    let _: Result<(), _> = timeout(hours(240), keep).await;
    reported
}

#[tokio::test(start_paused = true)]
async fn a_server_is_reported_daily_but_never_in_its_first_hour() {
    assert_eq!(uptimes(Duration::ZERO, hours(1) / 2).await, []);
    assert_eq!(uptimes(Duration::ZERO, hours(24)).await, [hours(1); 10]);
    assert_eq!(uptimes(hours(24) - hours(1) / 2, hours(24)).await, [Duration::from_secs(HOUR + 1); 10]);
}

#[test]
fn ten_thousand_hosts_that_start_together_report_at_different_times() {
    let mut calls = [0; 60];
    for host in 0..10_000 {
        let schedule = Schedule::default().spread(Duration::from_secs(HOUR), format!("node-{host}").as_bytes());
        let after_the_hour = (schedule.delay() - Duration::from_secs(HOUR)).as_secs();
        calls[usize::try_from(after_the_hour / 60).unwrap()] += 1;
    }
    // 167 a minute on average; chance alone would leave each within 110 and 230.
    assert!(calls.iter().all(|calls| (110..230).contains(calls)), "{calls:?}");
}

#[test]
fn a_schedule_is_shown_in_words() {
    for (first, interval, expected) in [
        (HOUR, DAY, "1 h after start and every 24 h"),
        (0, 1, "0 s after start and every 1 s"),
        (90, 2 * DAY + HOUR, "1 min 30 s after start and every 2 days 1 h"),
        (DAY - 70 * 60, 61, "22 h 50 min after start and every 1 min 1 s"),
    ] {
        let schedule = Schedule::new(Duration::from_secs(first), Duration::from_secs(interval)).unwrap();
        assert_eq!(schedule.to_string(), expected);
    }
    assert_eq!(HumanDuration(Duration::from_millis(300)).to_string(), "300 ms");
}

#[test]
fn a_restart_waits_for_the_first_hour_and_continues_the_interval() {
    let share = Schedule::default().spread(Duration::from_secs(HOUR), b"node-1").share.as_secs();
    for (since_notice, since_last, spread, expected) in [
        (0, None, 0, HOUR),
        (600, None, 0, HOUR - 600),
        (HOUR, None, 0, 0),
        (5 * HOUR, Some(4 * HOUR), 0, 20 * HOUR),
        (2 * DAY, Some(DAY), 0, 0),
        // Missed reports are not repeated.
        (0, Some(0), 0, DAY),
        (0, Some(HOUR), 0, DAY - HOUR),
        (0, Some(DAY - HOUR / 2), 0, HOUR),
        (0, Some(400 * DAY), 0, HOUR),
        // A report that is due at the start waits for its share of the spread. A continued interval already has it.
        (2 * DAY, Some(DAY), HOUR, share),
        (0, None, HOUR, HOUR + share),
        (DAY, Some(HOUR), HOUR, DAY - HOUR),
    ] {
        let schedule = Schedule::default()
            .noticed(Duration::from_secs(since_notice))
            .or_resumed(since_last.map(Duration::from_secs))
            .spread(Duration::from_secs(spread), b"node-1");
        assert_eq!(schedule.delay().as_secs(), expected, "{since_notice} {since_last:?} {spread}");
    }
}

/// A machine that runs for two hours at a time, with a share of 130 minutes.
#[tokio::test(start_paused = true)]
async fn a_report_waits_for_its_share_over_several_runs() {
    let minutes = |minutes: u64| Duration::from_secs(60 * minutes);
    let schedule = Schedule { share: minutes(130), ..Schedule::default() }.resumed(minutes(60 * 48));
    let mut waited = Duration::ZERO;
    for expected in [190, 130, 70] {
        let run = schedule.having_waited(waited);
        assert_eq!(run.delay(), minutes(expected));
        let next_due = NextDue::from_now(&run);
        advance(minutes(120)).await;
        waited = next_due.waited();
    }
    assert_eq!(waited, schedule.share, "it does not grow further");
}

#[test]
fn invalid_schedules_are_rejected() {
    let times = |first, interval| Schedule::new(Duration::from_secs(first), Duration::from_secs(interval)).map(drop);
    assert_eq!(times(0, 0), Err(ScheduleError::TooShort));
    assert_eq!([times(0, u64::MAX), times(u64::MAX, DAY)], [Err(ScheduleError::TooLong); 2]);
    assert_eq!(times(0, 1), Ok(()));
}
