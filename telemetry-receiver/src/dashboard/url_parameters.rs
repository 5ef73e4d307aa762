//! Parses and formats the query string: the period, the filters, the baseline and a download's table.

use std::collections::BTreeSet;
use std::fmt;

use crate::catalogue::Catalogue;
use crate::catalogue::field::Field;
use crate::filter::{
    AGAINST, Condition, GONE, LARGEST, NEWCOMERS, PERIOD, Selection, TABLE, WeekFilter, counted_field, is_comparison,
    is_ignored, path_of_sets,
};
use crate::values::day::{Day, WEEK};

/// The selectable periods. Pages trim them to whole weeks, but downloads don't.
pub(super) const PERIODS: [Period; 4] = [
    Period { parameter: "30d", title: "4 weeks", days: 30 },
    Period { parameter: "90d", title: "12 weeks", days: 90 },
    Period { parameter: "1y", title: "52 weeks", days: 365 },
    Period { parameter: "all", title: "All", days: i32::MAX as i64 },
];
pub(super) const DEFAULT_PERIOD: Period = PERIODS[1];

/// The tables of a field's page, from top to bottom.
pub(super) const FIELD_TABLES: [FieldTable; 6] = [
    FieldTable::EVENTS,
    FieldTable::SHARES,
    FieldTable::BY_VERSION,
    FieldTable::DISTRIBUTION,
    FieldTable::RETENTION,
    FieldTable::BY_RELEASE,
];

/// The most counters that a filter can have. Each costs up to a week of sets for every day of a chart.
const MAX_FILTERED_COUNTERS: usize = 8;

/// Tracking parameters that other sites add to links. Unlike `utm_*`, they are ignored only if no field has that name.
const TRACKING: [&str; 5] = ["fbclid", "gclid", "mc_cid", "mc_eid", "ref"];

#[derive(Clone, Debug)]
pub(super) struct UrlParameters {
    pub(super) period: Period,
    pub(super) selection: Selection,
    /// Whether a filtered page compares with the start of the period, and not with all installations.
    pub(super) compares_with_start: bool,
}

/// How many days a page looks back.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Period {
    /// The value of the `period` query parameter.
    pub(super) parameter: &'static str,
    pub(super) title: &'static str,
    pub(super) days: i64,
}

/// One of the tables that a field's page can have.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct FieldTable {
    /// The value of the `table` query parameter.
    pub(super) parameter: &'static str,
    pub(super) title: &'static str,
}

impl FieldTable {
    pub(super) const EVENTS: Self = Self { parameter: "events", title: "Events by label" };
    pub(super) const SHARES: Self = Self { parameter: "shares", title: "Share of events by version" };
    pub(super) const BY_VERSION: Self = Self { parameter: "by-version", title: "By version" };
    pub(super) const DISTRIBUTION: Self = Self { parameter: "distribution", title: "Distribution" };
    pub(super) const RETENTION: Self = Self { parameter: "retention", title: "Retention" };
    pub(super) const BY_RELEASE: Self = Self { parameter: "by-release", title: "By release" };
    /// The chart of the overview's "Departures". It is the only table that belongs to no field.
    pub(super) const WEEKS: Self = Self { parameter: "weeks", title: "Departures by week" };

    /// Removes a download's `table` parameter, and returns the table that it names.
    ///
    /// If a field is also called `table`, any other value remains a filter on that field.
    pub(super) fn extract(
        parameters: &mut Vec<(String, String)>,
        catalogue: &Catalogue,
    ) -> Result<Option<Self>, String> {
        let find = |value: &str| FIELD_TABLES.into_iter().chain([Self::WEEKS]).find(|table| table.parameter == value);
        let is_filter = |value: &str| value.is_empty() || (catalogue.field(TABLE).is_some() && find(value).is_none());

        let mut table = None;
        for (_, value) in parameters.extract_if(.., |(name, value)| name == TABLE && !is_filter(value)) {
            let expected =
                "Invalid table: expected events, shares, by-version, distribution, retention, by-release or weeks";
            table = Some(find(&value).ok_or(expected)?);
        }
        Ok(table)
    }
}

impl Period {
    /// Returns the start of the period ending on `last`, trimmed to whole weeks. It can predate the first report.
    pub(super) fn first_day(self, last: Day) -> Day {
        last - self.days / WEEK * WEEK
    }
}

impl UrlParameters {
    pub(super) fn read(parameters: &[(String, String)], catalogue: &Catalogue) -> Result<Self, String> {
        let mut period = DEFAULT_PERIOD;
        let mut compares_with_start = false;
        let mut filters = Vec::new();

        for (name, value) in parameters {
            match name.as_str() {
                name if value.is_empty() && !is_comparison(name, catalogue) => {}
                PERIOD => {
                    let known = PERIODS.into_iter().find(|period| period.parameter == value);
                    period = known.ok_or("Invalid period: expected 30d, 90d, 1y or all")?;
                }
                AGAINST if value == "start" => compares_with_start = true,
                AGAINST => return Err("Invalid comparison: expected vs=start".to_owned()),
                name if is_ignored(name) => {}
                name if TRACKING.contains(&name) && catalogue.field(name).is_none() => {}
                name => filters.push((name, value.as_str())),
            }
        }

        let selection = Selection::read(filters, catalogue).map_err(|cause| format!("Invalid filter: {cause}"))?;
        check_counters(&selection, catalogue)?;
        Ok(Self { period, selection, compares_with_start })
    }

    pub(super) fn is_filtered(&self) -> bool {
        !self.selection.is_empty()
    }

    /// Returns whether the filter selects only installations that are new in this period.
    pub(super) fn selects_newcomers(&self) -> bool {
        self.selects_only(NEWCOMERS)
    }

    /// Returns whether the filter selects only installations that were lost in this period.
    pub(super) fn selects_gone(&self) -> bool {
        self.selects_only(GONE)
    }

    /// Returns whether the filter can be evaluated on an installation's first active day, as "Retention" requires. That
    /// rules out filters that depend on later events, on a whole week, or on the sizes of other installations.
    pub(super) fn selects_by_first_values(&self) -> bool {
        let has_group = [NEWCOMERS, GONE, LARGEST].into_iter().any(|group| self.selection.has(group));
        !has_group && !self.selection.is_by_history() && !self.selection.has_week()
    }

    pub(super) fn with(&self, change: impl FnOnce(&mut Self)) -> Self {
        let mut changed = self.clone();
        change(&mut changed);
        changed
    }

    fn selects_only(&self, group: &'static str) -> bool {
        self.selection.has(group) && self.selection.texts(group).all(|value| value == "true")
    }
}

/// Refuses a filter with too many different counters, including those inside `_ever` and the other history groups.
pub(super) fn check_counters(selection: &Selection, catalogue: &Catalogue) -> Result<(), String> {
    let selection = selection.flattened(catalogue);
    let paths = selection.conditions().iter().flat_map(Condition::fields);

    // A falling gauge counts too, because it also reads further days.
    let is_counter = |path: &str| counted_field(catalogue, path).is_some_and(Field::is_counter);
    let counters = paths.filter(|path| WeekFilter::of(path).is_some() || is_counter(path));
    let counters = counters.map(path_of_sets).collect::<BTreeSet<_>>().len();
    if counters > MAX_FILTERED_COUNTERS {
        return Err(format!("Invalid filter: it has {counters} counters, but the limit is {MAX_FILTERED_COUNTERS}"));
    }
    Ok(())
}

/// Writes the query string, which is a relative link and so also works behind a proxy.
impl fmt::Display for UrlParameters {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut parts = Vec::new();
        if self.is_filtered() {
            if self.compares_with_start {
                parts.push(format!("{AGAINST}=start"));
            }
            parts.push(self.selection.to_string());
        }

        // Don't end the URL with punctuation: chat apps would trim `workers=1..` to `workers=1`, a different filter.
        let period = format!("{PERIOD}={}", self.period.parameter);
        if parts.last().is_some_and(|last| last.ends_with(|end: char| end.is_ascii_punctuation())) {
            parts.push(period);
        } else if self.period != DEFAULT_PERIOD {
            parts.insert(0, period);
        }

        write!(f, "?{}", parts.join("&"))
    }
}
