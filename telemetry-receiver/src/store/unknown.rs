//! Fields that the catalogue lacks: what they are, and how many installations sent them.

use std::collections::BTreeMap;
use std::sync::PoisonError;
use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};
use serde_json::Value;
use tokio::sync::Mutex;
use tokio::time;

use super::database::Store;
use super::database::driver::Transaction;
use crate::catalogue::guess::survey::{INSTALLATIONS, NameKind, SurveyedPath};
use crate::catalogue::guess::{Guess, guess};
use crate::catalogue::join;
use crate::values::day::Day;
use crate::values::identifier::Key;

/// The setting with all of them.
const SETTING: &str = "unknown fields";

/// So many paths are remembered.
const MOST: usize = 1000;

/// After so many days without a report that has it, a path is forgotten.
const DAYS: i64 = 30;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct UnknownFields {
    /// By the keyed hashes of their paths.
    fields: BTreeMap<String, UnknownField>,
    /// The last day on which one came without an identifier of its installation.
    unidentified: Day,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct UnknownField {
    kind: Guess,
    /// The last day on which a report had it.
    day: Day,
    /// Set when enough installations have sent it. Until then, only its hash is stored.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    path: Option<String>,
    /// Until then, keyed hashes of the path with each installation.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    installations: Vec<String>,
}

/// The unknown fields of one report.
#[derive(Clone, Debug, Default)]
pub(crate) struct Sighting {
    /// The hash of the installation's identifier; empty if it has none.
    pub(crate) installation: String,
    pub(crate) fields: Vec<(String, Guess)>,
}

impl UnknownFields {
    /// The fields that enough installations sent.
    pub(crate) fn known(&self) -> impl Iterator<Item = (&str, &Guess)> {
        self.fields.values().filter_map(|field| Some((field.path.as_deref()?, &field.kind)))
    }

    /// Whether reports without an identifier had some on this day or later.
    pub(crate) fn has_unidentified(&self, since: Day) -> bool {
        self.unidentified >= since
    }

    /// Adds what reports had, and returns whether that changes anything.
    pub(crate) fn add(&mut self, sightings: &[Sighting], key: &Key, day: Day) -> bool {
        let before = self.clone();
        sightings.iter().for_each(|sighting| self.add_one(sighting, key, day));
        *self != before
    }

    fn add_one(&mut self, Sighting { installation, fields }: &Sighting, key: &Key, day: Day) {
        if installation.is_empty() {
            self.unidentified = self.unidentified.max(day);
            return;
        }
        for (path, kind) in fields {
            let hash = key.hash("unknown field", &[path.as_bytes()]);
            if !self.fields.contains_key(&hash) && !self.make_room(&hash, day) {
                continue;
            }
            let new = UnknownField { kind: kind.clone(), day, path: None, installations: Vec::new() };
            let field = self.fields.entry(hash).or_insert(new);
            field.kind = field.kind.clone().or(kind.clone());
            field.day = field.day.max(day);
            if field.path.is_none() {
                let sender = key.hash("sender of an unknown field", &[path.as_bytes(), installation.as_bytes()]);
                if !field.installations.contains(&sender) {
                    field.installations.push(sender);
                }
                if field.installations.len() >= INSTALLATIONS {
                    field.path = Some(path.clone());
                    field.installations.clear();
                }
            }
        }
    }

    /// Forgets old paths. If there are still too many, forgets one that few installations sent. Returns whether there is room.
    fn make_room(&mut self, new: &str, today: Day) -> bool {
        self.fields.retain(|_, field| field.day.0 > today.0 - DAYS);
        if self.fields.len() < MOST {
            return true;
        }
        let rare = self.fields.iter().filter(|(_, field)| field.path.is_none());
        let least = rare.min_by_key(|(hash, field)| {
            // Of equal ones, the next after the new one goes, so that no path is always the first.
            (field.day, field.installations.len(), hash.as_str() < new, hash.as_str())
        });
        least.map(|(hash, _)| hash.clone()).and_then(|hash| self.fields.remove(&hash)).is_some()
    }
}

impl Store {
    pub(crate) async fn unknown_fields(&self) -> sqlx::Result<UnknownFields> {
        self.snapshot().await?.unknown_fields().await
    }

    /// Adds what these reports had, and returns all unknown fields.
    pub(crate) async fn add_unknown_fields(&self, sightings: &[Sighting], key: &Key) -> sqlx::Result<UnknownFields> {
        let mut transaction = self.begin().await?;
        transaction.lock_setting(SETTING).await?;

        let mut fields = transaction.unknown_fields().await?;
        if fields.add(sightings, key, Day::today()) {
            transaction.set_json(SETTING, &fields).await?;
            transaction.commit().await?;
        }
        Ok(fields)
    }
}

impl Transaction {
    async fn unknown_fields(&mut self) -> sqlx::Result<UnknownFields> {
        let json = self.setting(SETTING).await?;
        // A later release may know other kinds.
        Ok(json.and_then(|json| serde_json::from_str(&json).ok()).unwrap_or_default())
    }
}

/// So many reports with unknown fields are looked at in a minute. After the first ones, the others hardly have anything new.
const REPORTS: usize = 1000;
const MINUTE: Duration = Duration::from_secs(60);

/// Of one report, so many unknown fields are noted.
const FIELDS: usize = 200;

/// The longest path.
const PATH_LENGTH: usize = 200;

/// The sender waits no longer for this. A later report has the same fields.
const TIMEOUT: Duration = Duration::from_secs(1);

pub(crate) struct Discovery {
    store: Store,
    /// As this process last read or wrote them.
    known: Mutex<UnknownFields>,
    /// The current minute, and how many reports were looked at.
    looked_at: std::sync::Mutex<(Instant, usize)>,
}

impl Discovery {
    pub(crate) fn new(store: Store) -> Self {
        Self { store, known: Mutex::default(), looked_at: std::sync::Mutex::new((Instant::now(), 0)) }
    }

    /// Whether to look at another report.
    pub(crate) fn has_time(&self) -> bool {
        let mut looked_at = self.looked_at.lock().unwrap_or_else(PoisonError::into_inner);
        if looked_at.0.elapsed() >= MINUTE {
            *looked_at = (Instant::now(), 0);
        }
        looked_at.1 += 1;
        looked_at.1 <= REPORTS
    }

    /// Notes the unknown fields of stored reports. The database is written only if some are new.
    pub(crate) async fn note(&self, sightings: &[Sighting], key: &Key) {
        let note = async {
            let mut known = self.known.lock().await;
            if known.add(sightings, key, Day::today()) {
                // If this fails, the next report with these fields tries it again.
                *known = UnknownFields::default();
                *known = self.store.add_unknown_fields(sightings, key).await.unwrap_or_default();
            }
        };
        let _ = time::timeout(TIMEOUT, note).await;
    }
}

/// Adds the paths and kinds of what is in an unknown field.
pub(crate) fn find_fields(found: &mut Vec<(String, Guess)>, object: &str, name: &str, value: &Value) {
    let name = if NameKind::new(name) == NameKind::Field { name } else { "*" };
    let path = join(object, name);
    let mut place = SurveyedPath::default();
    place.add(value, 1);
    place.finish(name);
    let mut add = |path: &str, place: &SurveyedPath| {
        let has_value = !place.values.is_empty() || place.has_counts();
        // `*` would take all unknown fields.
        let is_noted = has_value && found.len() < FIELDS && path.len() <= PATH_LENGTH && !path.starts_with('*');
        found.extend(guess(path, place, 1).filter(|_| is_noted).map(|kind| (path.to_owned(), kind)));
    };
    add(&path, &place);
    place.each(&path, &mut add);
}

#[cfg(test)]
mod tests {
    use super::*;

    const TODAY: Day = Day(20_000);

    fn key() -> (tempfile::TempDir, Key) {
        let directory = tempfile::tempdir().unwrap();
        let key = Key::read_or_create(&directory.path().join("key")).unwrap();
        (directory, key)
    }

    fn sighting(installation: &str, path: &str, kind: Guess) -> [Sighting; 1] {
        [Sighting { installation: installation.to_owned(), fields: vec![(path.to_owned(), kind)] }]
    }

    #[test]
    fn a_path_is_private_until_three_installations_sent_it() {
        let ((_directory, key), mut fields) = (key(), UnknownFields::default());
        for (installation, is_new) in [("a", true), ("b", true), ("a", false)] {
            assert_eq!(fields.add(&sighting(installation, "users.jo", Guess::Count), &key, TODAY), is_new);
        }
        let json = serde_json::to_string(&fields).unwrap();
        assert!(!json.contains("jo") && fields.known().next().is_none(), "{json}");
        assert!(fields.add(&sighting("c", "users.jo", Guess::Number), &key, TODAY));
        assert_eq!(fields.known().collect::<Vec<_>>(), [("users.jo", &Guess::Number)]);
        // Once a day, it is noted that it still comes.
        assert!(!fields.add(&sighting("d", "users.jo", Guess::Count), &key, TODAY));
        assert!(fields.add(&sighting("d", "users.jo", Guess::Count), &key, Day(TODAY.0 + 1)));
        let read: UnknownFields = serde_json::from_str(&serde_json::to_string(&fields).unwrap()).unwrap();
        assert_eq!(read, fields);
    }

    #[test]
    fn made_up_paths_displace_no_real_ones() {
        let ((_directory, key), mut fields) = (key(), UnknownFields::default());
        for installation in ["a", "b", "c"] {
            fields.add(&sighting(installation, "real", Guess::Flag), &key, TODAY);
        }
        let made_up = (0..2 * MOST).flat_map(|number| sighting("d", &format!("made up {number}"), Guess::Flag));
        fields.add(&made_up.collect::<Vec<_>>(), &key, TODAY);
        assert_eq!((fields.fields.len(), fields.known().count()), (MOST, 1));
        fields.add(&sighting("a", "later", Guess::Flag), &key, Day(TODAY.0 + DAYS));
        assert_eq!(fields.fields.len(), 1);
    }

    #[test]
    fn without_identifiers_only_the_day_is_noted() {
        let ((_directory, key), mut fields) = (key(), UnknownFields::default());
        assert!(!fields.has_unidentified(TODAY));
        assert!(fields.add(&sighting("", "a", Guess::Flag), &key, TODAY));
        assert!(fields.has_unidentified(TODAY) && fields.fields.is_empty());
    }
}
