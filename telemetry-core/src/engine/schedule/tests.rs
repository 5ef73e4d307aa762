//! Tests for report scheduling.

use std::cell::RefCell;

use tokio::time::{Instant, advance, sleep, timeout};

use super::next_due::MIN_POSTPONED_DELAY;
use super::*;

const SECOND: Duration = Duration::from_secs(1);
const MINUTE: Duration = Duration::from_mins(1);
const HOUR: Duration = Duration::from_hours(1);
const DAY: Duration = Duration::from_hours(24);

/// Runs the schedule until `during` completes, and returns the time of each report.
///
/// `make_report` receives the 1-based report number, and returns whether the report was postponed.
async fn report_times(
    schedule: Schedule,
    make_report: impl AsyncFn(usize) -> bool,
    during: impl Future<Output = ()>,
) -> Vec<Duration> {
    let start = Instant::now();
    let next_due = NextDue::from_now(&schedule);
    let times = RefCell::new(Vec::new());

    let run_schedule = async {
        loop {
            tokio::select! {
                biased;
                () = next_due.reached() => {}
                () = next_due.postponed_report_due() => {}
            }
            times.borrow_mut().push(start.elapsed());
            let number = times.borrow().len();
            next_due.advance(make_report(number).await);
        }
    };
    tokio::select! {
        biased;
        () = run_schedule => {}
        () = during => {}
    }
    times.into_inner()
}

async fn quick_report(_number: usize) -> bool {
    false
}

#[tokio::test(start_paused = true)]
async fn schedule_does_not_drift_over_400_days() {
    // Each report takes three minutes, which must not accumulate as drift.
    let slow_report = async |_| {
        sleep(3 * MINUTE).await;
        false
    };

    let times = report_times(Schedule::default(), slow_report, sleep(400 * DAY)).await;

    assert_eq!(times, (0..400).map(|day| HOUR + day * DAY).collect::<Vec<_>>());
}

#[tokio::test(start_paused = true)]
async fn zero_initial_delay_reports_immediately() {
    let at_once = Schedule::new(Duration::ZERO, HOUR).unwrap();

    assert_eq!(report_times(at_once, quick_report, sleep(HOUR + SECOND)).await, [Duration::ZERO, HOUR]);
}

#[tokio::test(start_paused = true)]
async fn missed_reports_are_coalesced_into_one() {
    let suspended_for_five_days = async {
        sleep(2 * HOUR).await;
        advance(5 * DAY).await;
        sleep(DAY).await;
    };

    let times = report_times(Schedule::default(), quick_report, suspended_for_five_days).await;

    assert_eq!(times, [HOUR, 5 * DAY + 2 * HOUR, 6 * DAY + HOUR]);
}

#[tokio::test(start_paused = true)]
async fn resuming_from_suspend_does_not_report_twice_within_an_hour() {
    let suspended_until_shortly_before_a_due_time = async {
        sleep(2 * HOUR).await;
        advance(2 * DAY - 65 * MINUTE).await;
        sleep(2 * DAY).await;
    };

    let times = report_times(Schedule::default(), quick_report, suspended_until_shortly_before_a_due_time).await;

    assert_eq!(times, [HOUR, 2 * DAY + 55 * MINUTE, 3 * DAY + HOUR]);
}

#[tokio::test(start_paused = true)]
async fn postponed_report_is_retried_until_it_succeeds() {
    let postponed_twice = async |number| number <= 2;

    let times = report_times(Schedule::default(), postponed_twice, sleep(25 * HOUR)).await;

    assert_eq!(times, [HOUR, HOUR + MIN_POSTPONED_DELAY, HOUR + 2 * MIN_POSTPONED_DELAY, 25 * HOUR]);
}

#[tokio::test(start_paused = true)]
async fn postponed_retries_back_off_and_stop_an_hour_before_the_next_report() {
    let always_postponed = async |_| true;

    let times = report_times(Schedule::default(), always_postponed, sleep(25 * HOUR)).await;
    let [.., last_try, next_report] = times[..] else { panic!("{times:?}") };
    assert!(times.len() < 100, "the pauses did not grow: {times:?}");
    assert!(last_try <= 24 * HOUR, "{last_try:?}");
    assert_eq!(next_report, 25 * HOUR);

    let hourly = Schedule::new(HOUR, HOUR).unwrap();
    assert_eq!(report_times(hourly, always_postponed, sleep(2 * HOUR)).await, [HOUR, 2 * HOUR]);
}

/// Returns the uptime at each report over ten days. The server starts `head_start` early and restarts every `lifetime`.
async fn reported_uptimes(head_start: Duration, lifetime: Duration) -> Vec<Duration> {
    let start = Instant::now();
    let next_due = NextDue::from_now(&Schedule::default());
    let mut uptimes = Vec::new();

    let run_schedule = async {
        loop {
            next_due.reached().await;
            let uptime = Duration::from_secs((start.elapsed() + head_start).as_secs() % lifetime.as_secs());
            if !next_due.delay_for_server(uptime) {
                uptimes.push(uptime);
                next_due.advance(false);
            }
        }
    };
    let _: Result<(), _> = timeout(10 * DAY, run_schedule).await;
    uptimes
}

#[tokio::test(start_paused = true)]
async fn a_server_is_reported_daily_but_never_in_its_first_hour() {
    assert_eq!(reported_uptimes(Duration::ZERO, 30 * MINUTE).await, []);
    assert_eq!(reported_uptimes(Duration::ZERO, DAY).await, [HOUR; 10]);
    assert_eq!(reported_uptimes(DAY - 30 * MINUTE, DAY).await, [HOUR + SECOND; 10]);
}

/// Without the offset, servers that start together, later than their agents, would all report at once.
#[tokio::test(start_paused = true)]
async fn waiting_for_server_uptime_preserves_the_spread_offset() {
    let offset = 20 * MINUTE;
    let next_due = NextDue::from_now(&with_offset(offset));
    let server_start = Instant::now() + 50 * MINUTE;

    next_due.reached().await;
    assert!(next_due.delay_for_server(server_start.elapsed()));
    assert_eq!(next_due.get() - server_start, HOUR + offset + SECOND);

    next_due.reached().await;
    assert!(!next_due.delay_for_server(HOUR), "a server that has restarted meanwhile only needs its first hour");
}

#[tokio::test(start_paused = true)]
async fn server_outage_preserves_the_spread_offset() {
    let offset = 20 * MINUTE;
    let next_due = NextDue::from_now(&with_offset(offset));

    // The server is down when the report is due, and has just started at the first retry.
    next_due.reached().await;
    next_due.advance(true);
    next_due.postponed_report_due().await;
    assert!(next_due.delay_for_server(Duration::ZERO));

    assert_eq!(next_due.get() - Instant::now(), HOUR + offset + SECOND);
    assert!(!next_due.is_postponed(), "another retry would drop the offset");
}

#[tokio::test(start_paused = true)]
async fn server_that_stops_before_its_spread_offset_is_reported_in_its_next_run() {
    let next_due = NextDue::from_now(&with_offset(5 * HOUR));
    next_due.reached().await;
    assert!(next_due.delay_for_server(Duration::ZERO));

    // The server is down by the time that the offset has elapsed.
    next_due.reached().await;
    next_due.advance(true);

    assert!(!next_due.delay_for_server(HOUR));
}

#[test]
fn spread_distributes_hosts_evenly_across_the_window() {
    let mut reports_per_minute = [0; 60];
    for host in 0..10_000 {
        let schedule = Schedule::default().spread(HOUR, format!("node-{host}").as_bytes());
        let minute = (schedule.delay() - HOUR).as_secs() / 60;
        reports_per_minute[usize::try_from(minute).unwrap()] += 1;
    }

    // The mean is 167 per minute, and random variation stays between 110 and 230.
    assert!(reports_per_minute.iter().all(|reports| (110..230).contains(reports)), "{reports_per_minute:?}");
}

#[test]
fn schedule_display_is_human_readable() {
    for (first, interval, expected) in [
        (HOUR, DAY, "1 h after startup, then every 24 h"),
        (Duration::ZERO, SECOND, "0 s after startup, then every 1 s"),
        (90 * SECOND, 2 * DAY + HOUR, "1 min 30 s after startup, then every 2 days 1 h"),
        (DAY - 70 * MINUTE, 61 * SECOND, "22 h 50 min after startup, then every 1 min 1 s"),
    ] {
        assert_eq!(Schedule::new(first, interval).unwrap().to_string(), expected);
    }
    assert_eq!(HumanDuration(Duration::from_millis(300)).to_string(), "300 ms");
}

#[test]
fn notice_from_an_earlier_run_shortens_the_initial_delay() {
    let daily = Schedule::default();

    assert_eq!(daily.delay(), HOUR);
    assert_eq!(daily.noticed(10 * MINUTE).delay(), 50 * MINUTE);
    assert_eq!(daily.noticed(HOUR).delay(), Duration::ZERO);
    assert_eq!(daily.noticed(5 * HOUR).resumed(4 * HOUR).delay(), 20 * HOUR);
    assert_eq!(daily.noticed(2 * DAY).resumed(DAY).delay(), Duration::ZERO);
}

#[test]
fn restart_resumes_the_interval_but_waits_at_least_an_hour() {
    let delay = |since_last| Schedule::default().or_resumed(Some(since_last)).delay();

    assert_eq!(delay(Duration::ZERO), DAY);
    assert_eq!(delay(HOUR), 23 * HOUR);
    assert_eq!(delay(DAY - 30 * MINUTE), HOUR);
    assert_eq!(delay(400 * DAY), HOUR);
}

#[test]
fn spread_offset_is_applied_only_once() {
    let spread = Schedule::default().spread(HOUR, b"node-1");
    let offset = spread.spread.offset;

    assert_eq!(spread.delay(), HOUR + offset);
    assert_eq!(spread.noticed(2 * DAY).resumed(DAY).delay(), offset, "an overdue report waits for its share");
    assert_eq!(spread.noticed(DAY).resumed(HOUR).delay(), 23 * HOUR, "a continued interval has it already");
}

#[tokio::test(start_paused = true)]
async fn elapsed_spread_offset_carries_over_across_restarts() {
    let offset = 130 * MINUTE;
    let schedule = with_offset(offset).resumed(2 * DAY);

    // Each run lasts two hours: one for the initial delay, and one towards the offset.
    let mut waited = Duration::ZERO;
    for expected_delay in [190 * MINUTE, 130 * MINUTE, 70 * MINUTE] {
        let run = schedule.with_spread_waited(waited);
        assert_eq!(run.delay(), expected_delay);

        let next_due = NextDue::from_now(&run);
        advance(2 * HOUR).await;
        waited = next_due.spread_waited();
    }
    assert_eq!(waited, offset, "it does not grow further");
}

/// A damaged state file can contain any number.
#[tokio::test(start_paused = true)]
async fn huge_saved_wait_is_limited_to_the_spread_offset() {
    let offset = 130 * MINUTE;
    let schedule = with_offset(offset);
    let next_due = NextDue::from_now(&schedule.with_spread_waited(Duration::from_secs(u64::MAX)));

    advance(2 * HOUR).await;

    assert_eq!(next_due.spread_waited(), offset);
}

#[test]
fn invalid_schedules_are_rejected() {
    assert_eq!(Schedule::new(Duration::ZERO, Duration::ZERO), Err(ScheduleError::TooShort));
    assert_eq!(Schedule::new(Duration::ZERO, Duration::MAX), Err(ScheduleError::TooLong));
    assert_eq!(Schedule::new(Duration::MAX, DAY), Err(ScheduleError::TooLong));
    assert!(Schedule::new(Duration::ZERO, SECOND).is_ok());
}

/// Returns the default schedule of a host that has this offset in its spread.
fn with_offset(offset: Duration) -> Schedule {
    Schedule { spread: Spread { window: offset, offset }, ..Schedule::default() }
}
