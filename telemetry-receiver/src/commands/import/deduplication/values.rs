//! The values of the reports and rows that are left for step 4.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::hash::{DefaultHasher, Hash, Hasher};

use serde_json::Value;

use super::Deduplicator;
use super::fingerprint::Fingerprint;
use super::index::near;
use super::rows::{Row, RowKind};
use crate::failure::BoxError;
use crate::store::maintenance::backfill::reports_with_keys;
use crate::store::tables::reports::read_fields;
use crate::values::day::Day;
use crate::values::version::without_build_metadata;

/// The maximum number of rows whose fields are in memory as text.
const ROWS_PER_QUERY: usize = 2_000;

#[derive(Default)]
pub(super) struct DayValues {
    /// By the report's position.
    reports: HashMap<usize, Values>,
    /// By the row's position.
    rows: HashMap<usize, Values>,
    /// The paths that occur both in a report and in a row.
    shared_paths: HashSet<u32>,
}

impl DayValues {
    /// Loads the values of the reports that are near one of the rows, and of those rows. Usually, there are none.
    pub(super) async fn load(
        source: &Deduplicator<'_>,
        day: Day,
        reports: &[&Fingerprint],
        rows: &[&Row],
    ) -> Result<Self, BoxError> {
        let report_times: BTreeSet<_> = reports.iter().map(|report| report.time).collect();
        let mut rows = rows.to_vec();
        rows.retain(|row| row.kind == RowKind::Complete && has_near(&report_times, row.time));
        if rows.is_empty() {
            return Ok(Self::default());
        }

        let row_times: BTreeSet<_> = rows.iter().map(|row| row.time).collect();
        let near_reports = reports.iter().filter(|report| has_near(&row_times, report.time));
        let positions = near_reports.map(|report| report.position).collect();

        let reports = load_reports(source, day, &positions)?;
        let rows = load_rows(source, &rows).await?;
        let shared_paths = &paths(&reports) & &paths(&rows);
        Ok(Self { reports, rows, shared_paths })
    }

    pub(super) fn of_report(&self, report: &Fingerprint) -> Option<&Values> {
        self.reports.get(&report.position)
    }

    pub(super) fn of_row(&self, row: &Row) -> Option<&Values> {
        self.rows.get(&row.position)
    }

    /// Hashes the values at the shared paths. A report usually has its row's digest, unless the row was compacted.
    pub(super) fn digest(&self, values: &Values) -> u32 {
        self.hash_shared(values, |field| field.value)
    }

    /// Like [`Self::digest`], but equal for a row that [lacks the suffix](Values::differ_from) of a version.
    pub(super) fn shortened_digest(&self, values: &Values) -> u32 {
        self.hash_shared(values, |field| field.shortened)
    }

    fn hash_shared(&self, values: &Values, value: fn(&HashedField) -> u32) -> u32 {
        let shared = values.0.iter().filter(|field| self.shared_paths.contains(&field.path));
        hash(&shared.map(|field| (field.path, value(field))).collect::<Vec<_>>())
    }
}

/// The fields of a report or a row, sorted by the hash of their path.
pub(super) struct Values(Box<[HashedField]>);

struct HashedField {
    path: u32,
    value: u32,
    /// The hash of the value [as earlier releases stored it](without_suffixes).
    shortened: u32,
}

impl Values {
    /// Returns `true` if a stored row has another value for one of this report's paths. The row may lack the suffix of
    /// a version that was sent with a `v`, because earlier releases stored `v2.0.0-hotfix1` as `2.0.0`.
    pub(super) fn differ_from(&self, row: &Self) -> bool {
        self.0.iter().any(|own| row.get(own.path).is_some_and(|value| value != own.value && value != own.shortened))
    }

    fn read(json: &str, versions_after_v: &[String]) -> sqlx::Result<Self> {
        let fields = read_fields(json)?;

        let field = |(path, value)| HashedField {
            path: hash(path),
            value: hash(value),
            shortened: hash(&without_suffixes(value, versions_after_v)),
        };
        let mut hashed: Box<[_]> = fields.iter().map(field).collect();
        hashed.sort_unstable_by_key(|field| field.path);
        Ok(Self(hashed))
    }

    fn get(&self, path: u32) -> Option<u32> {
        let index = self.0.binary_search_by_key(&path, |field| field.path).ok()?;
        Some(self.0[index].value)
    }
}

fn load_reports(
    source: &Deduplicator<'_>,
    day: Day,
    positions: &HashSet<usize>,
) -> Result<HashMap<usize, Values>, BoxError> {
    let mut values = HashMap::new();
    source.reports.each_keyless_report(day, |position, from_file| {
        if positions.contains(&position) {
            values.insert(position, Values::read(&from_file.report.fields, &from_file.versions_after_v)?);
        }
        Ok(())
    })?;
    Ok(values)
}

async fn load_rows(source: &Deduplicator<'_>, rows: &[&Row]) -> sqlx::Result<HashMap<usize, Values>> {
    let mut values = HashMap::new();
    for rows in rows.chunks(ROWS_PER_QUERY) {
        let positions: HashMap<_, _> = rows.iter().map(|row| (row.key.to_string(), row.position)).collect();
        for (key, stored) in reports_with_keys(source.store, positions.keys().collect()).await? {
            values.insert(positions[&key], Values::read(&stored.fields, &[])?);
        }
    }
    Ok(values)
}

fn has_near(times: &BTreeSet<i64>, time: i64) -> bool {
    times.range(near(time)).next().is_some()
}

fn paths(values: &HashMap<usize, Values>) -> HashSet<u32> {
    values.values().flat_map(|values| &values.0).map(|field| field.path).collect()
}

/// Removes the suffix from these versions, also in a list.
fn without_suffixes(value: &Value, versions: &[String]) -> Value {
    match value {
        Value::String(text) if versions.contains(text) => {
            without_build_metadata(text).map_or_else(|| value.clone(), Value::from)
        }
        Value::Array(items) => {
            // A list has each text once, so versions that lose their suffixes are merged.
            let mut seen = HashSet::new();
            items.iter().map(|item| without_suffixes(item, versions)).filter(|item| seen.insert(item.clone())).collect()
        }
        _ => value.clone(),
    }
}

/// 32 bits save memory, and are enough because only the same path's values are compared.
fn hash(value: &impl Hash) -> u32 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish() as u32
}
