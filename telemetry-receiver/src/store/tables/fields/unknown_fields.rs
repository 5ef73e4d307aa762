//! Tracks reported fields that aren't in the catalogue. The dashboard lists them so that an operator can add them.
//!
//! Their values are never stored. Even a path can be sensitive, such as `users.jo`, so only its keyed hash is stored
//! until enough installations have sent it.
//!
//! The same record lists the catalogue's own fields whose values didn't fit their type, for the dashboard's footer.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::draft::Guess;
use crate::draft::survey::MIN_INSTALLATIONS;
use crate::store::database::driver::Transaction;
use crate::store::database::{Store, settings};
use crate::values::day::Day;
use crate::values::identifier::Key;

const MAX_PATHS: usize = 1000;

/// A path that hasn't been reported for this many days can be evicted.
const DAYS_UNTIL_STALE: i64 = 30;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct UnknownFields {
    /// The fields, indexed by the keyed hash of their path.
    fields: BTreeMap<String, UnknownField>,
    /// The last day with unknown fields in a report without a persistent identifier. Such senders can't be counted.
    unidentified: Day,
    /// The last day with an invalid value, for each of the catalogue's paths that has had one.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    invalid: BTreeMap<String, Day>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct UnknownField {
    kind: Guess,
    /// The last day on which the field was reported.
    day: Day,
    /// The plaintext path, set once enough installations have sent the field.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    path: Option<String>,
    /// One keyed hash of path and installation per sender, used to count senders until `path` is set.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    installations: Vec<String>,
}

/// The unknown and invalid fields of one report.
#[derive(Clone, Debug, Default)]
pub(crate) struct Sighting {
    /// The hash of the installation's identifier; empty if it has none.
    pub(crate) installation: String,
    /// The path and inferred kind of each unknown field.
    pub(crate) fields: Vec<(String, Guess)>,
    /// The catalogue's paths at which the report has an invalid value.
    pub(crate) invalid: Vec<String>,
}

impl UnknownFields {
    /// Returns the paths and kinds of the fields that enough installations have sent.
    pub(crate) fn known(&self) -> impl Iterator<Item = (&str, &Guess)> {
        self.fields.values().filter_map(|field| Some((field.path.as_deref()?, &field.kind)))
    }

    /// Returns whether reports without an identifier had unknown fields on this day or later.
    pub(crate) fn has_unidentified(&self, since: Day) -> bool {
        self.unidentified >= since
    }

    /// Returns the catalogue's paths that had an invalid value on this day or later.
    pub(crate) fn invalid_paths(&self, since: Day) -> Vec<String> {
        self.invalid.iter().filter(|(_, day)| **day >= since).map(|(path, _)| path.clone()).collect()
    }

    /// Adds these sightings, and returns whether anything changed.
    pub(crate) fn add(&mut self, sightings: &[Sighting], key: &Key, today: Day) -> bool {
        let before = self.clone();
        let mut new_paths = 0;
        for sighting in sightings {
            self.add_sighting(sighting, key, today, &mut new_paths);
        }
        *self != before
    }

    fn add_sighting(&mut self, sighting: &Sighting, key: &Key, today: Day, new_paths: &mut usize) {
        for path in &sighting.invalid {
            self.invalid.insert(path.clone(), today);
        }

        if sighting.installation.is_empty() && !sighting.fields.is_empty() {
            self.unidentified = self.unidentified.max(today);
            return;
        }

        for (path, kind) in &sighting.fields {
            let hash = key.hash("unknown field", &[path.as_bytes()]);
            if !self.fields.contains_key(&hash) {
                // Making room is slow, and further paths of the same request would only evict each other.
                *new_paths += 1;
                if *new_paths > MAX_PATHS || !self.make_room(&hash, today) {
                    continue;
                }
            }

            let new = UnknownField { kind: kind.clone(), day: today, path: None, installations: Vec::new() };
            let field = self.fields.entry(hash).or_insert(new);
            field.kind = field.kind.clone().or(kind.clone());
            field.day = field.day.max(today);
            field.add_sender(path, &sighting.installation, key);
        }
    }

    fn forget(&mut self, is_forgotten: impl Fn(&str) -> bool) {
        self.fields.retain(|_, field| !field.path.as_deref().is_some_and(&is_forgotten));
        self.invalid.retain(|path, _| !is_forgotten(path));
    }

    /// Evicts stale paths and, if necessary, a rarely seen one. Returns whether there is room.
    fn make_room(&mut self, new_hash: &str, today: Day) -> bool {
        self.fields.retain(|_, field| field.day > today - DAYS_UNTIL_STALE);
        if self.fields.len() < MAX_PATHS {
            return true;
        }

        let private = self.fields.iter().filter(|(_, field)| field.path.is_none());
        let least_seen = private.min_by_key(|(hash, field)| {
            // Break ties relative to the new hash, so that no path is always evicted first.
            (field.day, field.installations.len(), hash.as_str() < new_hash, hash.as_str())
        });
        let Some(hash) = least_seen.map(|(hash, _)| hash.clone()) else { return false };

        self.fields.remove(&hash);
        true
    }
}

impl UnknownField {
    /// Records a sender, and stores the plaintext path once there are enough distinct senders.
    fn add_sender(&mut self, path: &str, installation: &str, key: &Key) {
        if self.path.is_some() {
            return;
        }

        let sender = key.hash("sender of an unknown field", &[path.as_bytes(), installation.as_bytes()]);
        if !self.installations.contains(&sender) {
            self.installations.push(sender);
        }

        if self.installations.len() >= MIN_INSTALLATIONS {
            self.path = Some(path.to_owned());
            self.installations.clear();
        }
    }
}

impl Store {
    /// Stores these sightings, and returns all unknown fields.
    pub(crate) async fn add_unknown_fields(&self, sightings: &[Sighting], key: &Key) -> sqlx::Result<UnknownFields> {
        let mut transaction = self.begin().await?;
        transaction.lock_setting(settings::UNKNOWN_FIELDS).await?;

        let mut fields = transaction.unknown_fields().await?;
        if fields.add(sightings, key, Day::today()) {
            // A receiver needs some seconds to notice a ban, and the erasure may be over by then.
            let bans = transaction.bans().await?;
            fields.forget(|path| bans.cover(path));

            transaction.set_json(settings::UNKNOWN_FIELDS, &fields).await?;
            transaction.commit().await?;
        }
        Ok(fields)
    }

    /// Removes the unknown fields with certain paths, whose keys can be personal data.
    pub(crate) async fn forget_unknown_fields(&self, is_forgotten: impl Fn(&str) -> bool) -> sqlx::Result<()> {
        let mut transaction = self.begin().await?;
        transaction.lock_setting(settings::UNKNOWN_FIELDS).await?;

        let mut unknown = transaction.unknown_fields().await?;
        unknown.forget(is_forgotten);
        transaction.set_json(settings::UNKNOWN_FIELDS, &unknown).await?;
        transaction.commit().await
    }
}

impl Transaction {
    pub(crate) async fn unknown_fields(&mut self) -> sqlx::Result<UnknownFields> {
        let json = self.setting(settings::UNKNOWN_FIELDS).await?;
        // A later release may have stored kinds that this one can't parse. The list then starts over.
        Ok(json.and_then(|json| serde_json::from_str(&json).ok()).unwrap_or_default())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::store::tables::fields::definitions::Definitions;
    use crate::store::tests::support::TestStore;

    const TODAY: Day = Day(20_000);

    fn key() -> Key {
        let directory = tempfile::tempdir().unwrap();
        Key::read_or_create(&directory.path().join("key")).unwrap()
    }

    fn sighting(installation: &str, path: &str, kind: Guess) -> Sighting {
        Sighting { installation: installation.to_owned(), fields: vec![(path.to_owned(), kind)], invalid: Vec::new() }
    }

    /// Returns the state after three installations have sent `path`.
    fn with_public_path(path: &str, key: &Key) -> UnknownFields {
        let mut fields = UnknownFields::default();
        fields.add(&["a", "b", "c"].map(|installation| sighting(installation, path, Guess::Count)), key, TODAY);
        fields
    }

    #[test]
    fn path_stays_hashed_until_three_installations_report_it() {
        let key = key();
        let mut fields = UnknownFields::default();

        for (installation, is_change) in [("a", true), ("b", true), ("a", false)] {
            assert_eq!(fields.add(&[sighting(installation, "users.jo", Guess::Count)], &key, TODAY), is_change);
        }
        let json = serde_json::to_string(&fields).unwrap();
        assert!(!json.contains("jo"), "{json}");
        assert_eq!(fields.known().count(), 0);

        assert!(fields.add(&[sighting("c", "users.jo", Guess::Number)], &key, TODAY));
        assert_eq!(fields.known().collect::<Vec<_>>(), [("users.jo", &Guess::Number)]);
    }

    #[test]
    fn repeated_sightings_update_a_known_path_only_once_a_day() {
        let key = key();
        let mut fields = with_public_path("users", &key);
        let again = [sighting("d", "users", Guess::Count)];

        assert!(!fields.add(&again, &key, TODAY));
        assert!(fields.add(&again, &key, TODAY + 1));
    }

    #[test]
    fn unknown_fields_round_trip_through_json() {
        let fields = with_public_path("users", &key());

        let json = serde_json::to_string(&fields).unwrap();

        assert_eq!(serde_json::from_str::<UnknownFields>(&json).unwrap(), fields);
    }

    #[test]
    fn junk_paths_do_not_evict_real_ones_and_eventually_expire() {
        let key = key();
        let mut fields = with_public_path("real", &key);

        let made_up = (0..2 * MAX_PATHS).map(|number| sighting("d", &format!("made up {number}"), Guess::Flag));
        fields.add(&made_up.collect::<Vec<_>>(), &key, TODAY);
        assert_eq!(fields.fields.len(), MAX_PATHS);
        assert_eq!(fields.known().collect::<Vec<_>>(), [("real", &Guess::Count)]);

        fields.add(&[sighting("a", "later", Guess::Flag)], &key, TODAY + DAYS_UNTIL_STALE);
        assert_eq!(fields.fields.len(), 1);
    }

    #[test]
    fn one_request_adds_at_most_1000_paths() {
        let mut sightings: Vec<_> = (0..1000).map(|path| sighting("d", &path.to_string(), Guess::Flag)).collect();
        sightings.extend(["a", "b", "c"].map(|installation| sighting(installation, "late", Guess::Flag)));
        let mut fields = UnknownFields::default();

        fields.add(&sightings, &key(), TODAY);

        assert_eq!(fields.known().count(), 0);
    }

    #[test]
    fn sighting_without_an_identifier_records_only_the_day() {
        let mut fields = UnknownFields::default();
        assert!(!fields.has_unidentified(TODAY));

        assert!(fields.add(&[sighting("", "a", Guess::Flag)], &key(), TODAY));

        assert!(fields.has_unidentified(TODAY));
        assert!(fields.fields.is_empty());
    }

    #[tokio::test]
    async fn banned_paths_are_not_recorded_by_a_receiver_that_has_not_noticed_the_ban() {
        let store = TestStore::with_fields(&serde_json::json!([])).await;
        let ban = |known: &mut Definitions| {
            known.bans.insert("logins");
            Ok(())
        };
        store.redefine(ban).await.unwrap();
        let sightings = ["a", "b", "c"].map(|installation| Sighting {
            installation: installation.to_owned(),
            fields: vec![("logins.ann".to_owned(), Guess::Count), ("orders".to_owned(), Guess::Count)],
            invalid: vec!["logins.bob".to_owned()],
        });

        let unknown = store.add_unknown_fields(&sightings, &key()).await.unwrap();

        assert_eq!(unknown.known().collect::<Vec<_>>(), [("orders", &Guess::Count)]);
        assert_eq!(unknown.invalid_paths(Day::EPOCH), [""; 0]);
    }
}
