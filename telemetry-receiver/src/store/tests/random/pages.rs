//! Compares the dashboard's figures with the reference model.
//!
//! The model keeps every report, but the store's sets expire. So each check first determines whether the dashboard
//! should have data for a day, and then whether that data is correct.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use super::compare::Comparison;
use super::model::{Names, persistent};
use super::senders::{ALL_SEARCHES, COUNTERS, SEARCHES, SLOW_SEARCHES, declared_fields};
use crate::filter::encoded;
use crate::store::sets::ACTIVE;
use crate::store::tests::support::DELETE_DELTAS;
use crate::store::tests::visitor::Visitor;
use crate::values::day::Day;
use crate::values::fields::ANY;
use crate::values::version::compare_versions;

/// Pages that read deltas or stored counter sums, either directly or through a filter. The overview comes last,
/// because it shows the tables that the field pages have cached. `vs=start` bypasses the overview's own cache.
const PAGES_WITH_DELTAS: [&str; 18] = [
    "/?os=a", "/?_left=os:a", "/?_left=ssl:true", "/?_left=size:1..", "/?_left=size:3..4", "/?_back=25.0",
    "/fields/version", "/fields/os?_mixed=false", "/fields/os?size=3..", "/fields/ssl?_new=true", "/fields/size",
    "/fields/_oldest", "/fields/calls", "/fields/calls?os=a", "/fields/orders~increase", "/fields/crashes",
    "/fields/searches", "/?vs=start",
];

/// An optional `(field, value)` filter.
type Filter = Option<(&'static str, &'static str)>;

struct Pages<'a> {
    comparison: &'a Comparison<'a>,
    visitor: Visitor,
    /// The newest day with reports.
    last: Day,
    /// The days that have an `.active` set.
    with_sets: BTreeSet<Day>,
}

/// Checks the dashboard pages of a fully rolled-up store. Deletes the stored deltas as a side effect.
pub(super) async fn assert_pages(comparison: &Comparison<'_>, today: Day) {
    let Comparison { store, calendar, .. } = comparison;
    let with_sets = BTreeSet::from_iter(store.snapshot().await.unwrap().days_with(ACTIVE).await.unwrap());

    // Skip the first day of data, when a request would roll up by the real clock. Filters also need sets for `last`.
    let Some((&last, _)) = calendar.with_counts.iter().rfind(|(_, reports)| **reports > 0) else { return };
    if last == today || !calendar.is_open(last) || !with_sets.contains(&last) {
        return;
    }

    let pages = Pages { comparison, visitor: Visitor::new(store, declared_fields().into()), last, with_sets };
    for filter in [None, Some(("os", "a")), Some(("ssl", "true"))] {
        pages.assert_headline(filter).await;
    }
    pages.assert_derived_segments().await;
    pages.assert_download("ssl", "true").await;
    // `_nodes=1..` matches every installation, but makes the period start after any gap in the sets.
    for counter in COUNTERS {
        pages.assert_counter(counter, "", None).await;
        pages.assert_counter(counter, "_nodes=1..&vs=start", None).await;
    }
    pages.assert_counter("crashes", "ssl=true", Some(("ssl", "true"))).await;
    for filter in [None, Some(("os", "a"))] {
        pages.assert_rate(filter).await;
        pages.assert_share_of_events(filter).await;
    }
    pages.assert_equal_without_deltas().await;
}

impl Pages<'_> {
    /// Checks the overview's installation count and its growth breakdown.
    async fn assert_headline(&self, filter: Filter) {
        let url = filter.map_or("/".to_owned(), |(field, value)| format!("/?{field}={value}"));
        let page = self.visitor.page(&url).await;
        let now = self.selected(self.last, filter);
        assert_eq!(page.find_figure("").unwrap().number, now.len() as f64, "{url}");

        if page.find_figure("New").is_none() {
            return;
        }
        let start = self.parse_day(&page.find_figure("Active on ").unwrap().text);
        assert!(self.has_all_sets(start..=self.last), "{url} follows installations since {start}");
        if let Some((field, _)) = filter {
            let lacking = self.days_lacking(field).await;
            assert_eq!(lacking.range(start - 7..).next(), None, "{url} compares with the field's first week");
        }
        if !self.is_model_current(start..=self.last) {
            return;
        }

        let before = self.selected(start, filter);
        let joined = persistent(&now - &before);
        let left = persistent(&before - &now);
        let arrived = &joined - &self.selected(start, None);
        let gone = &left - &self.selected(self.last, None);
        let new = &arrived & &self.new_after(start);
        let continuing = &joined - &arrived;
        let mut began_to_report = continuing.clone();
        if let Some((field, _)) = filter {
            let timeline = &self.comparison.timeline;
            began_to_report.retain(|name| timeline.values(name, start).iter().all(|(known, _)| known != field));
        }

        for (name, expected) in [
            ("New", new.len()),
            ("Returned", arrived.len() - new.len()),
            ("Gone", gone.len()),
            ("Switched in", continuing.len() - began_to_report.len()),
            ("Started reporting this field", began_to_report.len()),
            ("Switched out", left.len() - gone.len()),
        ] {
            assert_eq!(page.find_figure(name).map_or(0.0, |figure| figure.number), expected as f64, "{url}: {name}");
        }
    }

    /// Checks the `_gone` and `_new` filters, and the filters and columns of a value's history.
    async fn assert_derived_segments(&self) {
        let on_last_day = async |filter| *self.visitor.active_by_day(filter).await.last().unwrap();

        // The series for churned installations ends on the first day of the tracking period.
        let (start, gone) = on_last_day("_gone=true").await;
        if start == self.last {
            let week_ago = self.last - 7;
            let is_old_enough = self.comparison.calendar.with_counts.keys().any(|first| *first <= week_ago - 14);
            let can_follow = self.with_sets.contains(&week_ago) && self.has_all_sets(week_ago..=self.last);
            return assert!(!(is_old_enough && can_follow), "nobody is followed, not even since {week_ago}");
        }
        assert!(self.has_all_sets(start..=self.last), "installations are followed since {start}");
        if !self.is_model_current(start..=self.last) {
            return;
        }

        let size = |names: &Names| Some(names.len() as u64);
        let followed = persistent(self.selected(self.last, None));
        assert_eq!(gone, size(&(&persistent(self.selected(start, None)) - &followed)));
        assert_eq!(on_last_day("_new=true").await.1, size(&(&followed & &self.new_after(start))));

        let timeline = &self.comparison.timeline;
        let with_value = |value: &str, day| {
            let mut names = timeline.recent(day);
            names.retain(|name| timeline.values(name, day).contains(&("os".to_owned(), value.to_owned())));
            names
        };
        let had = &followed & &start.through(self.last).flat_map(|day| with_value("a", day)).collect::<Names>();
        let reporting = &followed & &with_value(ANY, self.last);
        let stopped = &(&had & &reporting) - &with_value("a", self.last);
        let omitting = &had - &reporting;
        for (filter, expected) in [
            ("_ever=os:a", &had),
            ("_never=os:a", &(&reporting - &had)),
            ("_left=os:a", &stopped),
            ("_omitted=os:a", &omitting),
        ] {
            assert_eq!(on_last_day(filter).await.1, size(expected), "{filter} since {start}");
        }

        // The page omits these columns if no installation has given up any value.
        match self.visitor.page("/fields/os").await.history_of("a") {
            Some(shown) => assert_eq!(shown, [had.len(), stopped.len(), omitting.len()], "since {start}"),
            None => assert!(stopped.is_empty() || !self.days_with("os").await.contains(&self.last)),
        }
    }

    /// Checks that a filtered download has the correct count for each day, or null where it is unknown.
    async fn assert_download(&self, field: &'static str, value: &'static str) {
        let lacking = self.days_lacking(field).await;

        for (day, active) in self.visitor.active_by_day(&format!("{field}={value}")).await {
            if !self.has_all_sets(day..=day) || lacking.contains(&day) {
                assert_eq!(active, None, "{field} on {day}");
            } else if self.with_sets.contains(&day) && self.is_model_current(day..=day) {
                assert_eq!(active, Some(self.selected(day, Some((field, value))).len() as u64), "{field} on {day}");
            }
        }
    }

    /// Checks that a counter's daily total averages only days since it first appeared, and compares only full weeks.
    async fn assert_counter(&self, counter: &str, query: &str, filter: Filter) {
        let Some(&first) = self.days_with(counter).await.first() else { return };
        let page = self.visitor.page(&format!("/fields/{counter}?{query}")).await;
        let Some(total) = page.find_figure("Daily total") else { return };

        let week = self.last - 6..=self.last;
        assert!(self.has_all_sets(week.clone()), "{total:?} is of a part of a week");
        if let Some((_, date)) =
            total.text.split_once(" since ").or_else(|| total.text.split_once(" from ")?.1.split_once(" on "))
        {
            let overview = self.visitor.page(&format!("/?{query}")).await;
            let start = self.parse_day(&overview.find_figure("Active on ").unwrap().text);
            let baseline = self.baseline_day(counter, first, start).expect(&total.text);
            assert!(date.starts_with(&baseline.date().strftime("%-d %b").to_string()), "{total:?}, not {baseline}");
        }
        if !self.is_model_current(week.clone()) {
            return;
        }

        let days = self.last_week(first, filter).await;
        let sum: i64 = days.iter().map(|(day, names)| self.comparison.timeline.sum(counter, *day, names)).sum();

        // Allow 5%: the page may round to two significant digits, and stored values are approximate.
        let expected = sum as f64 / days.len() as f64;
        assert!((total.number - expected).abs() <= 0.05 * expected, "{counter}?{query}: {total:?}, not {expected}");
    }

    /// Checks that the crashes per call leave out the versions that never sent calls, or that predate crashes.
    async fn assert_rate(&self, filter: Filter) {
        let timeline = &self.comparison.timeline;
        let (Some(&first_crash), Some(&first_call)) =
            (self.days_with("crashes").await.first(), self.days_with("calls").await.first())
        else {
            return;
        };
        if !self.has_all_sets(self.last - 6..=self.last) || !self.is_model_current(self.last - 6..=self.last) {
            return;
        }

        let searched = || self.with_sets.range(self.last - 96..=self.last);
        let [with_crashes, with_calls] = ["crashes", "calls"]
            .map(|counter| searched().flat_map(|day| timeline.versions_with(counter, *day)).collect::<Names>());
        let has_fixed = |version: &str| {
            with_crashes.is_empty() || with_crashes.iter().any(|sender| compare_versions(version, sender).is_gt())
        };
        let has_both =
            |version: &&str| (with_crashes.contains(*version) || has_fixed(version)) && with_calls.contains(*version);

        let mut days = self.last_week(first_crash.max(first_call), filter).await;
        for (day, names) in &mut days {
            names.retain(|name| {
                timeline.recent(*day).contains(name) && timeline.versions(name, *day).iter().all(has_both)
            });
        }
        self.assert_quotient("crashes", "calls", &days, filter).await;
    }

    async fn assert_share_of_events(&self, filter: Filter) {
        let Some(&first) = self.days_with(SEARCHES).await.first() else { return };
        if self.has_all_sets(self.last - 6..=self.last) && self.is_model_current(self.last - 6..=self.last) {
            self.assert_quotient(SLOW_SEARCHES, ALL_SEARCHES, &self.last_week(first, filter).await, filter).await;
        }
    }

    /// Checks the figure that the page of a rate leads with.
    async fn assert_quotient(&self, counter: &str, denominator: &str, days: &[(Day, Names)], filter: Filter) {
        let query = filter.map(|(field, value)| format!("{field}={value}")).unwrap_or_default();
        let page = self.visitor.page(&format!("/fields/{}?{query}", encoded(counter))).await;
        if page.find_figure("Daily total").is_none() {
            return;
        }

        let sum = |field| days.iter().map(|(day, names)| self.comparison.timeline.sum(field, *day, names)).sum::<i64>();
        let shown = page.number("");
        if sum(denominator) == 0 {
            return assert_eq!(shown, "–", "{counter}?{query}");
        }

        let expected = sum(counter) as f64 / sum(denominator) as f64;
        let number: f64 = shown
            .trim_start_matches(['≈', ' '])
            .split(['%', ' '])
            .next()
            .unwrap()
            .trim_start_matches('>')
            .parse()
            .unwrap();
        let rate = if shown.ends_with('%') { number / 100.0 } else { number };
        assert!((rate - expected).abs() <= 0.05 * expected, "{counter}?{query}: {shown}, not {expected}");
    }

    /// Returns the days of the last week from `first` on, each with the installations whose reports a counter sums.
    async fn last_week(&self, first: Day, filter: Filter) -> Vec<(Day, Names)> {
        let selected = self.selected(self.last, filter);
        let followed = persistent(selected.clone());
        let week = self.with_sets.range(self.last - 6..=self.last);
        let mut days: BTreeSet<_> = week.copied().filter(|day| *day >= first).collect();
        if let Some((field, _)) = filter
            && 2 * followed.len() < selected.len()
        {
            let has_one_day_senders = |day| self.selected(day, None) != persistent(self.selected(day, None));
            let lacking = self.days_lacking(field).await;
            days.retain(|day| !lacking.contains(day) || !has_one_day_senders(*day));
        }

        let senders = |day| {
            let of_day = self.selected(day, filter);
            let for_one_day = &of_day - &persistent(of_day.clone());
            (day, &followed | &for_one_day)
        };
        days.into_iter().map(senders).collect()
    }

    /// Returns the end of the earliest week with which a counter can be compared. It was first stored on `first`.
    fn baseline_day(&self, counter: &str, first: Day, start: Day) -> Option<Day> {
        // An increase is incomplete for a week after the last day that lacks it.
        let is_increase = counter.ends_with("~increase");
        let complete_from = match self.with_sets.range(..first).next_back() {
            Some(&lacking) if is_increase => first.max(lacking + 7),
            _ => first,
        };
        let is_complete = |end: Day| complete_from <= end - 6 && self.has_all_sets(end - 6..=end);
        let has_clean_edges = |end: Day| self.has_reports(end - 7) && self.has_reports(end);

        if !is_complete(if is_increase { start + 7 } else { start }) || !has_clean_edges(self.last) {
            return None;
        }
        start.through(self.last - 7).step_by(7).find(|end| is_complete(*end) && has_clean_edges(*end))
    }

    fn has_reports(&self, day: Day) -> bool {
        self.comparison.calendar.with_counts.get(&day).is_some_and(|reports| *reports > 0)
    }

    async fn assert_equal_without_deltas(&self) {
        let today = Day::today();
        let mut with_deltas = Vec::new();
        for url in PAGES_WITH_DELTAS {
            with_deltas.push((url, self.visitor.get(url).await));
        }

        self.comparison.store.execute(DELETE_DELTAS).await;
        for (url, page) in with_deltas {
            let is_same = self.visitor.get(url).await == page;

            // The pages say how many days the rollup is behind, so they also change at midnight.
            assert!(is_same || Day::today() != today, "{url} is different without the stored deltas");
        }
    }

    /// Returns the installations that are active on `day` and match the filter.
    fn selected(&self, day: Day, filter: Filter) -> Names {
        let timeline = &self.comparison.timeline;
        let mut names = timeline.active(day);
        if let Some((field, value)) = filter {
            names.retain(|name| timeline.values(name, day).contains(&(field.to_owned(), value.to_owned())));
        }
        names
    }

    fn new_after(&self, start: Day) -> Names {
        (start + 1).through(self.last).flat_map(|day| self.comparison.timeline.new_on(day)).collect()
    }

    /// Returns whether every day in the range either has sets or had no installations.
    fn has_all_sets(&self, days: RangeInclusive<Day>) -> bool {
        self.comparison.calendar.with_counts.range(days).all(|(day, _)| self.with_sets.contains(day))
    }

    /// Returns whether the model still has the same reports that these days were rolled up from.
    fn is_model_current(&self, days: RangeInclusive<Day>) -> bool {
        self.comparison.outdated.range(days).next().is_none()
    }

    async fn days_with(&self, field: &str) -> Vec<Day> {
        let mut days = self.comparison.store.snapshot().await.unwrap().days_with(field).await.unwrap();
        days.retain(|day| *day <= self.last);
        days
    }

    /// Returns the days whose sets are missing a field that a later day has. A day without reports is included only if
    /// the preceding day with reports is.
    async fn days_lacking(&self, field: &str) -> BTreeSet<Day> {
        let with_field = self.days_with(field).await;
        let newest = with_field.last().copied().unwrap_or(Day::EPOCH);

        let lacks_field = |day: &Day| {
            let reference_day =
                self.with_sets.range(..=day).rfind(|day| self.has_reports(**day) || with_field.contains(day));
            reference_day.is_none_or(|day| !with_field.contains(day))
        };
        self.with_sets.range(..newest).copied().filter(lacks_field).collect()
    }

    /// Parses the date from a label such as `Active on 3 October 2024`.
    fn parse_day(&self, text: &str) -> Day {
        let is_named = |day: &Day| text.starts_with(&day.date().strftime("Active on %-d %B %Y").to_string());
        (self.last - 365).through(self.last).find(is_named).unwrap()
    }
}
