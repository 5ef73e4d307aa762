//! The steps that pair reports with stored rows. [The parent module](super) explains them.

use std::collections::HashMap;

use super::fingerprint::{Fingerprint, Partner, Sender, ShortHash};
use super::index::{Candidate, Index, near};
use super::rows::{Row, RowKind, Rows};
use super::values::{DayValues, Values};

pub(super) struct Pairing<'a> {
    reports: &'a [Fingerprint],
    rows: &'a Rows,
    /// The partner of each report, by position.
    partners: Vec<Option<Partner>>,
    /// The reports without a partner, in order of time.
    unpaired: Vec<&'a Fingerprint>,
    /// The rows without a partner.
    free: Vec<&'a Row>,
}

impl<'a> Pairing<'a> {
    /// Starts with the `partners` that merging the files has found.
    pub(super) fn new(reports: &'a [Fingerprint], rows: &'a Rows, partners: Vec<Option<Partner>>) -> Self {
        let mut unpaired: Vec<_> = reports.iter().filter(|report| partners[report.position].is_none()).collect();
        unpaired.sort_by_key(|report| report.time);

        Self { reports, rows, partners, unpaired, free: rows.all().iter().collect() }
    }

    /// Runs steps 1 to 3.
    pub(super) fn pair_by_content(&mut self) {
        // Step 1.
        self.pair_equal_content(|report| Some(report.sender), |row| row.sender);

        // Step 2. A whole fleet can send the same content if the installation is in a column, so such a report takes
        // only a row from its own installation, or else one from none. Any other report takes any row.
        let wants_own_installation =
            |report: &Fingerprint| report.has_installation_column.then_some(report.sender.installation);
        let wants_no_installation = |report: &Fingerprint| report.has_installation_column.then_some(None);
        let wants_any_row = |report: &Fingerprint| (!report.has_installation_column).then_some(());
        self.pair_equal_content(wants_own_installation, |row| row.sender.installation);
        self.pair_equal_content(wants_no_installation, |row| row.sender.installation);
        self.pair_equal_content(wants_any_row, |_| ());

        // Step 3.
        self.pair_spare_seconds();
    }

    /// Runs step 4.
    ///
    /// If a table has a column for each field, its rows never hash like the reports that arrived over HTTP. Their hashes
    /// also change with the catalogue, which turns the heading `plugin_count` into `pluginCount`.
    pub(super) fn pair_by_values(&mut self, values: &DayValues) {
        // A search tests a limited number of rows, so start with narrow groups, which find the partner in a crowded second.
        self.pair_similar(values, |sender, own| (sender, values.digest(own)));
        self.pair_similar(values, |sender, own| (sender, values.shortened_digest(own)));
        self.pair_similar(values, |sender, _| sender);
        self.pair_similar(values, |sender, _| sender.installation);
        self.pair_similar(values, |_, own| values.digest(own));
        self.pair_similar(values, |_, own| values.shortened_digest(own));
        self.pair_similar(values, |_, _| ());
    }

    pub(super) fn unpaired_reports(&self) -> &[&'a Fingerprint] {
        &self.unpaired
    }

    pub(super) fn free_rows(&self) -> &[&'a Row] {
        &self.free
    }

    /// Counts the pairs that could also be two different reports.
    pub(super) fn count_guesses(&self) -> usize {
        let is_guess = |report: &Fingerprint, row: &Row| {
            // A row that wasn't imported has its time from another clock, so a difference is no surprise.
            let has_moved = !near(report.time).contains(&row.time) && self.rows.is_key_stored(report.key);
            has_moved || row.content != Some(report.content) || row.sender.differs_from(report.sender)
        };
        self.pairs().filter(|(report, row)| row.kind == RowKind::Complete && is_guess(report, row)).count()
    }

    pub(super) fn into_partners(self) -> Vec<Option<Partner>> {
        self.partners
    }

    /// Pairs equal content where the report `wants` what the row `has`. A report that wants `None` is left out.
    fn pair_equal_content<G: Copy + Ord>(
        &mut self,
        wants: impl Fn(&Fingerprint) -> Option<G>,
        has: impl Fn(&Row) -> G,
    ) {
        // An erased row has lost its identifiers, so here it would swallow the equal reports of other installations.
        let group = |row: &Row| if row.kind == RowKind::Erased { None } else { Some((row.content?, has(row))) };

        self.pair(group, |report, rows| rows.take_near((report.content, wants(report)?), report.time, |_| true));
        self.pair(group, |report, rows| rows.take_any((report.content, wants(report)?), report.time));
    }

    /// Pairs equal content whatever its identifiers, if the report's second has more rows than paired reports.
    ///
    /// The row from that second may be taken: a wrong identifier, such as a row number, can equal another report's right
    /// one. That report has then left its own row free, so this takes a row from any time.
    fn pair_spare_seconds(&mut self) {
        if self.is_finished() {
            return;
        }

        let mut spare_rows = HashMap::<(ShortHash, i64), i64>::new();
        for second in self.rows.all().iter().filter_map(|row| Some((row.content?, row.time))) {
            *spare_rows.entry(second).or_default() += 1;
        }
        for (report, _) in self.pairs() {
            *spare_rows.entry((report.content, report.time)).or_default() -= 1;
        }

        let stored = self.rows;
        let take = |report: &Fingerprint, rows: &mut Index<ShortHash>| {
            // Step 2 has left only erased rows for this report. They are its installation's, because the content says so.
            let owns_erased_rows = report.sender.installation.is_some() && !report.has_installation_column;
            if owns_erased_rows {
                return rows.take_any(report.content, report.time);
            }

            // An earlier import stored the exact time, but a report that arrived over HTTP has another clock's.
            let mut times =
                if stored.is_key_stored(report.key) { report.time..=report.time } else { near(report.time) };
            let time = times.find(|time| spare_rows.get(&(report.content, *time)).is_some_and(|spare| *spare > 0))?;

            *spare_rows.entry((report.content, time)).or_default() -= 1;
            rows.take_any(report.content, report.time)
        };
        self.pair(|row| row.content, take);
    }

    /// Pairs near reports and rows of the same `group`, if neither an identifier nor a value differs.
    fn pair_similar<G: Copy + Ord>(&mut self, values: &DayValues, group: impl Fn(Sender, &Values) -> G) {
        let stored = self.rows.all();
        let take = |report: &Fingerprint, rows: &mut Index<G>| {
            let own = values.of_report(report)?;
            let fits = |position: usize| {
                let row = &stored[position];
                !row.sender.differs_from(report.sender)
                    && values.of_row(row).is_some_and(|other| !own.differ_from(other))
            };
            rows.take_near(group(report.sender, own), report.time, fits)
        };
        self.pair(|row| Some(group(row.sender, values.of_row(row)?)), take);
    }

    /// Indexes the free rows that have a `group`, and lets each unpaired report `take` one of them, oldest report first.
    fn pair<G: Copy + Ord>(
        &mut self,
        group: impl Fn(&Row) -> Option<G>,
        mut take: impl FnMut(&Fingerprint, &mut Index<G>) -> Option<usize>,
    ) {
        if self.is_finished() {
            return;
        }

        let candidate = |row: &Row| Some(Candidate { group: group(row)?, time: row.time, position: row.position });
        let mut index = Index::new(self.free.iter().copied().filter_map(candidate));

        let mut is_taken = vec![false; self.rows.all().len()];
        for report in &self.unpaired {
            if let Some(position) = take(report, &mut index) {
                self.partners[report.position] = Some(Partner::Row(position));
                is_taken[position] = true;
            }
        }

        self.unpaired.retain(|report| self.partners[report.position].is_none());
        self.free.retain(|row| !is_taken[row.position]);
    }

    fn is_finished(&self) -> bool {
        self.unpaired.is_empty() || self.free.is_empty()
    }

    fn pairs(&self) -> impl Iterator<Item = (&Fingerprint, &Row)> {
        self.reports.iter().zip(&self.partners).filter_map(|(report, partner)| match partner {
            Some(Partner::Row(position)) => Some((report, &self.rows.all()[*position])),
            _ => None,
        })
    }
}
