//! Finds the reports that count, which of them were an installation's last, and their peers.
//!
//! A report counts if it follows another within a week, and then covers the days between the two. So weekly and daily
//! reporters weigh the same, and monthly ones, which would always seem to have left, aren't counted.

use std::collections::{BTreeMap, VecDeque};
use std::ops::RangeInclusive;

use croaring::Bitmap;

use super::comparison::Tally;
use crate::dashboard::query::Query;
use crate::dashboard::query::known_days::KnownDay;
use crate::dashboard::query::segment::derived::size_field;
use crate::dashboard::query::segment::levels::{Levels, buckets};
use crate::dashboard::query::weekdays::Weekdays;
use crate::store::sets::columns::mark;
use crate::store::sets::{ALL, FIRST, persistent};
use crate::values::day::{Day, WEEK};

/// The limits of the age groups, in days since the first report. Those of unknown age are in the oldest group.
const AGES: [i64; 4] = [7, 14, 28, 56];
const AGE_GROUPS: usize = AGES.len() + 1;

/// How many neighbouring buckets of the size field count as about the same size.
const BUCKETS_PER_SIZE: i64 = 2;

/// The reports that count.
pub(super) struct Reports {
    /// The sums of each day, whether it is sampled or not.
    pub(super) totals: BTreeMap<Day, Tally>,
    /// The sampled days, oldest first.
    pub(super) days: Vec<ReportDay>,
}

/// The factors that scale the sums of the sampled days up to all days.
#[derive(Clone, Copy)]
pub(super) struct Scale {
    pub(super) left: f64,
    pub(super) days: f64,
}

/// One day's reports, one for each installation.
pub(super) struct ReportDay {
    pub(super) day: KnownDay,
    /// The sums of each set of peers.
    pub(super) peers: Vec<Tally>,
    installations: Bitmap,
    /// A row for each of the `installations`, in ascending order.
    rows: Vec<Row>,
}

/// One report. It is small, because a large fleet has ten million.
#[derive(Clone, Copy)]
struct Row {
    /// The index of its peers.
    peers: u16,
    days: u8,
    is_last: bool,
}

/// The installations whose reports count on one day.
struct Reporters {
    day: KnownDay,
    /// Those whose previous report is one day earlier, two days earlier, and so on.
    by_gap: Vec<Bitmap>,
    all: Bitmap,
    /// Those that never reported again.
    left: Bitmap,
}

impl Reports {
    /// Loads the reports of these days. No day from a week before them until the last one may be unknown.
    pub(super) async fn read(query: &Query<'_>, days: RangeInclusive<Day>, sample: &Weekdays) -> sqlx::Result<Self> {
        let (totals, sampled) = read_reporters(query, days.clone(), sample).await?;
        let arrivals = read_arrivals(query, days).await?;

        let mut sizes = Levels::default();
        let mut days = Vec::new();
        for reporters in sampled.into_iter().rev() {
            // The size is the largest so far, because many installations shrink before they leave.
            if let Some(field) = size_field(query.catalogue) {
                let sets = query.snapshot.sets(reporters.day, &[&field.path]).await?;
                let size = |(bucket, set): (i64, &Bitmap)| (bucket.max(0) / BUCKETS_PER_SIZE, set & &reporters.all);
                let reported: Vec<_> = buckets(&sets, &field.path).map(size).collect();
                sizes.raise(reported.iter().map(|(size, set)| (*size, set)));
            }
            days.push(ReportDay::new(reporters, &arrivals, &sizes));
        }
        Ok(Self { totals, days })
    }

    pub(super) fn scale(&self) -> Scale {
        let all: Tally = self.totals.values().copied().sum();
        let sampled: Tally = self.days.iter().flat_map(|day| &day.peers).copied().sum();

        let ratio = |all: u64, sampled: u64| all as f64 / sampled.max(1) as f64;
        Scale { left: ratio(all.left, sampled.left), days: ratio(all.days, sampled.days) }
    }
}

impl ReportDay {
    /// Returns the sums of each set's reports, by their peers. The sets may overlap.
    pub(super) fn tally(&self, sets: &[&Bitmap]) -> Vec<Vec<Tally>> {
        let mut tallies = vec![vec![Tally::default(); self.peers.len()]; sets.len()];

        let at_once = u32::BITS as usize;
        for (sets, tallies) in sets.chunks(at_once).zip(tallies.chunks_mut(at_once)) {
            for (row, mut bits) in self.rows.iter().zip(self.memberships(sets)) {
                while bits != 0 {
                    tallies[bits.trailing_zeros() as usize][usize::from(row.peers)] += row.tally();
                    bits &= bits - 1;
                }
            }
        }
        tallies
    }

    /// Divides the peers further, so that they also agree in these few `groups`. Returns the sums of the `members`, and
    /// those of all reports, by these peers.
    pub(super) fn tally_beside(&self, members: &Bitmap, groups: &[&Bitmap]) -> (Vec<Tally>, Vec<Tally>) {
        let mut of_members = vec![Tally::default(); self.peers.len() << groups.len()];
        let mut of_all = of_members.clone();

        for (row, bits) in self.rows.iter().zip(self.memberships(&[&[members], groups].concat())) {
            let peers = usize::from(row.peers) + self.peers.len() * (bits >> 1) as usize;
            of_all[peers] += row.tally();
            if bits & 1 == 1 {
                of_members[peers] += row.tally();
            }
        }
        (of_members, of_all)
    }

    /// Creates the rows. `arrivals` has the installations that first reported on each day.
    fn new(reporters: Reporters, arrivals: &BTreeMap<Day, Bitmap>, sizes: &Levels) -> Self {
        let day = reporters.day.day();
        let installations = reporters.all.to_vec();

        // Without a mark, an installation is in the oldest group, and has no size.
        let youth = |first: Day| AGES.iter().filter(|limit| day - first < **limit).count() as u32;
        let young = arrivals.range(..day).map(|(first, set)| (youth(*first), set)).filter(|(youth, _)| *youth > 0);
        let ages = mark(&installations, young);
        let sizes = mark(&installations, (1..).zip(sizes.iter().map(|(_, set)| set)));
        let gaps = mark(&installations, (1..).zip(&reporters.by_gap));

        let row = |((age, size), days): ((u32, u32), u32)| Row {
            peers: size as u16 * AGE_GROUPS as u16 + age as u16,
            days: days as u8,
            is_last: false,
        };
        let mut rows: Vec<_> = ages.into_iter().zip(sizes).zip(gaps).map(row).collect();
        for index in reporters.left.iter().filter_map(|leaver| installations.binary_search(&leaver).ok()) {
            rows[index].is_last = true;
        }

        let highest = rows.iter().map(|row| row.peers).max().unwrap_or_default();
        let mut peers = vec![Tally::default(); usize::from(highest) + 1];
        for row in &rows {
            peers[usize::from(row.peers)] += row.tally();
        }
        Self { day: reporters.day, peers, installations: reporters.all, rows }
    }

    /// Returns a number for each row, with a bit for each of up to 32 sets that contains its installation.
    fn memberships(&self, sets: &[&Bitmap]) -> Vec<u32> {
        mark(&self.installations.to_vec(), sets.iter().enumerate().map(|(index, set)| (1 << index, *set)))
    }
}

impl Row {
    fn tally(self) -> Tally {
        Tally { left: self.is_last.into(), days: self.days.into() }
    }
}

impl Reporters {
    /// `earlier` has the installations that reported on each day of the week before, newest first.
    fn new(day: KnownDay, reported: &Bitmap, earlier: &VecDeque<Bitmap>, later: &Bitmap) -> Self {
        let mut by_gap = Vec::new();
        let mut unmatched = reported.clone();
        for reported_earlier in earlier {
            let matched = &unmatched & reported_earlier;
            unmatched = &unmatched - &matched;
            by_gap.push(matched);
        }

        let all = reported - &unmatched;
        Self { day, by_gap, left: &all - later, all }
    }

    fn tally(&self) -> Tally {
        let days = (1..).zip(&self.by_gap).map(|(gap, installations)| gap * installations.cardinality()).sum();
        Tally { left: self.left.cardinality(), days }
    }
}

/// Loads the sums of each day, and the reporters of the sampled days, newest first.
///
/// It goes back from the last day, so that it needs only a week's sets and the union of all later ones in memory.
async fn read_reporters(
    query: &Query<'_>,
    days: RangeInclusive<Day>,
    sample: &Weekdays,
) -> sqlx::Result<(BTreeMap<Day, Tally>, Vec<Reporters>)> {
    let mut totals = BTreeMap::new();
    let mut sampled = Vec::new();

    let mut later = Bitmap::new();
    let mut week = VecDeque::new();
    for oldest in (*days.start() - WEEK).through(query.timeline.last).rev() {
        week.push_back(match query.days.get(oldest) {
            Some(known) => persistent(&query.snapshot.set(known, ALL, "").await?),
            None => Bitmap::new(),
        });

        // A day is ready once the whole week before it is loaded.
        let day = oldest + WEEK;
        let is_ready = week.len() > WEEK as usize;
        let Some(reported) = week.pop_front_if(|_| is_ready) else { continue };

        if let Some(known) = query.days.get(day).filter(|_| days.contains(&day)) {
            let reporters = Reporters::new(known, &reported, &week, &later);
            totals.insert(day, reporters.tally());
            if sample.includes(day) {
                sampled.push(reporters);
            }
        }
        later = &later | &reported;
    }
    Ok((totals, sampled))
}

/// Loads the installations that first reported on each day that matters for the ages on these days.
///
/// It omits those from the first week of data, which may have been there long before the receiver.
async fn read_arrivals(query: &Query<'_>, days: RangeInclusive<Day>) -> sqlx::Result<BTreeMap<Day, Bitmap>> {
    let second_week = query.timeline.first + WEEK;
    let needed = second_week.max(*days.start() - AGES[AGES.len() - 1])..;

    // An expired day still has those that reported for the first or second time.
    let mut expired = query.snapshot.reported_on_expired_days().await?;
    let mut seen = Bitmap::new();
    let mut arrivals = BTreeMap::new();

    for day in query.timeline.first.through(*days.end()) {
        let reported = match query.days.get(day) {
            Some(known) => query.snapshot.set(known, if day < second_week { ALL } else { FIRST }, "").await?,
            None => expired.remove(&day).unwrap_or_default(),
        };

        if needed.contains(&day) {
            arrivals.insert(day, &reported - &seen);
        }
        seen |= reported;
    }
    Ok(arrivals)
}
