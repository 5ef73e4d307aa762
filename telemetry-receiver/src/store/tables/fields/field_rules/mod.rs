//! The field metadata that the rollup needs. It outlasts a field's entry in the catalogue, because its values do.

mod differences;
pub(super) mod storage;
pub(crate) mod type_changes;
mod types;

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::mem;
use std::time::SystemTime;

use hashbrown::DefaultHashBuilder;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use telemetry_core::hex;

use self::types::StoredType;
use super::stored_kind::{self, Buckets, Combination, StoredKind};
use crate::catalogue::field::{Field, Kind, total_of_increase};
use crate::catalogue::{COUNTRY, Catalogue};
use crate::store::sets::{NODES, OLDEST, REPORTS};
use crate::values::day::Day;
use crate::values::field_path::{self, is_inside};
use crate::values::fields;
use crate::values::ranges::Scale;

/// For how many days a former counter keeps all its stored values, in case the change was a mistake.
const FORMER_COUNTER_DAYS: i64 = 14;

/// The field with the product's version, unless a catalogue specifies another.
const DEFAULT_RELEASE_PATH: &str = "version";

/// The aggregation rules for every field in any catalogue seen so far.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct FieldRules {
    /// Each field's stored kind, by path. Plain flags and labels have no entry.
    pub(crate) kinds: HashMap<String, StoredKind, DefaultHashBuilder>,
    /// Each field's type, by path. It is missing if only releases up to 0.1.21 have defined the field.
    #[serde(default)]
    pub(crate) types: HashMap<String, StoredType, DefaultHashBuilder>,
    /// The labels that any catalogue has listed, by path.
    pub(crate) labels: BTreeMap<String, BTreeSet<String>>,
    pub(crate) release_path: String,
    /// The field with `"release": true` in the last catalogue, if it had one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) marked_path: Option<String>,
    /// The paths of the lifetime totals. They are never pending, because each day records which ones it was counted with.
    #[serde(skip)]
    pub(crate) lifetime_totals: BTreeSet<String>,
    /// The paths of the fields that have [label counters](crate::catalogue::label_counters). They are never pending either.
    #[serde(skip)]
    pub(crate) with_label_counters: BTreeSet<String>,
    /// The paths of the plain flags and labels, which tells them apart from fields that no catalogue has defined.
    #[serde(skip)]
    plain_fields: BTreeSet<String>,
    /// The fields that stopped being counters in the last [`FORMER_COUNTER_DAYS`], with the day of the change.
    #[serde(skip)]
    former_counters: BTreeMap<String, Day>,
    /// The paths that were passed to `erase --field`, with the time of their last erasure.
    #[serde(skip)]
    pub(crate) erased: BTreeMap<String, SystemTime>,
}

impl FieldRules {
    /// Returns whether a field holds versions, in which case a cluster takes its newest.
    pub(crate) fn is_version(&self, path: &str) -> bool {
        self.kind(path).combination == Combination::Version
    }

    /// Returns whether a field is a counter, whose values are summed across reports and nodes.
    pub(crate) fn is_counter(&self, path: &str) -> bool {
        self.kind(path).combination == Combination::Sum
    }

    /// Returns whether a field was a counter so recently that the catalogue may yet be corrected.
    pub(crate) fn was_counter(&self, path: &str) -> bool {
        self.former_counters.contains_key(path)
    }

    /// Returns a numeric field's scale. Returns `None` for other fields, and for time spans, which are never converted.
    pub(crate) fn scale(&self, path: &str) -> Option<Scale> {
        self.bucket_scale(path).filter(|scale| *scale != Scale::Spans)
    }

    /// Returns the scale of a numeric counter, or `None` for any other field.
    pub(crate) fn scale_of_counter(&self, path: &str) -> Option<Scale> {
        match path {
            REPORTS => Some(Scale::Whole),
            _ if self.is_counter(path) => self.scale(path),
            _ => None,
        }
    }

    /// Returns whether a field's values are bucketed numbers or time spans.
    pub(crate) fn is_number(&self, path: &str) -> bool {
        [REPORTS, NODES].contains(&path) || self.bucket_scale(path).is_some()
    }

    /// Converts a stored number to its field's current scale. Returns `false` if the value doesn't fit the field's type.
    pub(crate) fn fit(&self, path: &str, value: &mut Value) -> bool {
        // This runs for every stored value, so one lookup serves both purposes.
        let stored = self.types.get(path);
        let scale = stored.map_or_else(|| self.bucket_scale(path), |stored| stored.kind.scale());

        if let Some(scale @ (Scale::Whole | Scale::Fractions)) = scale {
            fields::convert(value, scale);
        }
        stored.and_then(StoredType::required_shape).is_none_or(|shape| shape.fits(value))
    }

    /// Returns whether any catalogue has defined a field that isn't built in, or given a built-in one another shape.
    pub(crate) fn has_custom_fields(&self, built_in: &Catalogue) -> bool {
        let is_added_by_receiver = |path| [COUNTRY, REPORTS, NODES, OLDEST].contains(&path);
        let is_redefined = |field: &Field| !self.types.contains_key(&field.path) && self.has_other_shape(field);

        self.defined_kinds().any(|(path, _)| match built_in.field(path) {
            Some(field) => is_redefined(field),
            None => !is_added_by_receiver(path),
        })
    }

    /// Returns whether `erase --field` has deleted a field's values, and the field hasn't taken a new shape since.
    pub(crate) fn is_erased(&self, path: &str) -> bool {
        self.erased_on(path).is_some()
    }

    /// Returns the path of every field that a catalogue has defined.
    pub(crate) fn paths(&self) -> impl Iterator<Item = &str> {
        self.kinds.keys().chain(&self.plain_fields).map(String::as_str)
    }

    /// Returns whether a catalogue has listed this stored label.
    pub(crate) fn is_listed(&self, path: &str, label: &str) -> bool {
        // Labels that look like time spans are stored with a trailing space.
        self.labels.get(path).is_some_and(|labels| labels.contains(label.trim_end()))
    }

    /// Returns the field from which a label counter is derived, or `None` for any other path.
    ///
    /// Paths and labels can both contain brackets, and a field keeps its counters on expired days if it loses its list.
    pub(crate) fn field_of_label_counter<'p>(&self, path: &'p str) -> Option<&'p str> {
        let has_counts = |field: &&str| self.types.get(*field).is_some_and(|stored| stored.kind == Kind::Counts);
        let field = field_path::before_brackets(path).find(has_counts)?;
        (!self.is_defined(path)).then_some(field)
    }

    /// Returns the release field if a catalogue marks it. Only such a field may change stored releases, because the default
    /// also applies while a catalogue is forgotten or outdated, and a day that expires then would stay wrong for ever.
    pub(crate) fn marked_release_path(&self) -> Option<&str> {
        // In a database of 0.1.21 or earlier, a command may have changed only `release_path`.
        self.marked_path.as_deref().filter(|path| *path == self.release_path)
    }

    /// Returns a short hash of the field kinds and the release field. `json!` sorts the kinds.
    pub(crate) fn fingerprint(&self) -> String {
        short_hash(&json!([self.kinds, self.release_path]))
    }

    /// Returns the fields whose kind differs in this catalogue.
    pub(in crate::store::tables) fn changed_by(&self, catalogue: &Catalogue) -> BTreeSet<String> {
        let changed = catalogue.fields().iter().filter(|field| *self.kind(&field.path) != StoredKind::of(field));
        changed.map(|field| field.path.clone()).collect()
    }

    /// Returns the stored kind of a field, including the receiver's own fields, which no catalogue defines.
    pub(crate) fn kind(&self, path: &str) -> &StoredKind {
        match (self.kinds.get(path), path) {
            (Some(kind), _) => kind,
            (None, REPORTS | NODES) => &stored_kind::SUM,
            (None, OLDEST) => &stored_kind::VERSION,
            (None, _) if total_of_increase(path).is_some() => &stored_kind::DERIVED_COUNTER,
            (None, _) if self.field_of_label_counter(path).is_some() => &stored_kind::DERIVED_COUNTER,
            (None, _) => &stored_kind::PLAIN,
        }
    }

    /// Overlays a catalogue's rules. Fields missing from it keep their rules, because their reports are still stored.
    pub(crate) fn with_catalogue(&self, catalogue: &Catalogue) -> Self {
        let mut rules = self.clone();
        catalogue.release().clone_into(&mut rules.release_path);
        rules.marked_path = catalogue.marked_release().map(str::to_owned);

        for field in catalogue.fields() {
            rules.define(field);
            if field.total.is_none() {
                rules.lifetime_totals.remove(&field.path);
            }
            if !field.has_label_counters() {
                rules.with_label_counters.remove(&field.path);
            }
        }
        rules.record_former_counters(self);
        rules.with_further_fields(catalogue)
    }

    /// Adds a catalogue's new fields, labels and derived counters, but changes no known field.
    pub(crate) fn with_further_fields(&self, catalogue: &Catalogue) -> Self {
        let mut rules = self.clone();
        for field in catalogue.fields() {
            if !self.is_current(&field.path) {
                rules.define(field);
            }
            if field.total.is_some() {
                rules.lifetime_totals.insert(field.path.clone());
            }
            if field.has_label_counters() {
                rules.with_label_counters.insert(field.path.clone());
            }
            if !field.labels.is_empty() {
                rules.labels.entry(field.path.clone()).or_default().extend(field.labels.iter().cloned());
            }
        }
        rules
    }

    /// Sets a field's kind and type. An identifier has no stored values, so any earlier ones keep their rules.
    pub(crate) fn define(&mut self, field: &Field) {
        if let Some(stored_type) = StoredType::of(field) {
            let is_retyped_now = self.has_other_shape(field) && self.is_erased(&field.path);
            let follows_erasure = is_retyped_now || self.follows_erasure(&field.path);
            let is_provisional = self.is_unsettled(&field.path) && !is_retyped_now;

            self.set_kind(&field.path, &StoredKind::of(field));
            self.types.insert(field.path.clone(), StoredType { follows_erasure, is_provisional, ..stored_type });
        }
    }

    /// Keeps all values of a receiver's counters while another receiver's catalogue says that they aren't any.
    pub(crate) fn keep_values_of_counters(&mut self, catalogue: &Catalogue) {
        for field in catalogue.fields() {
            if StoredKind::of(field).combination == Combination::Sum && !self.is_counter(&field.path) {
                self.former_counters.insert(field.path.clone(), Day::today());
            }
        }
    }

    /// Records that the values at and below a path were erased.
    ///
    /// Forgets the fields and labels there that the catalogue no longer lists, because they may themselves be names.
    pub(crate) fn record_erasure(&mut self, path: &str, catalogue: &Catalogue) {
        self.forget_fields(|field| is_inside(field, path) && catalogue.field(field).is_none());
        self.erased.retain(|field, _| !is_inside(field, path));
        self.erased.insert(path.to_owned(), SystemTime::now());

        for (_, stored_type) in self.types.iter_mut().filter(|(field, _)| is_inside(field, path)) {
            stored_type.follows_erasure = false;
        }
        for (field, labels) in self.labels.iter_mut().filter(|(field, _)| is_inside(field, path)) {
            let listed = catalogue.field(field).map(|field| field.labels.as_slice()).unwrap_or_default();
            labels.retain(|label| listed.contains(label));
        }
    }

    /// Removes all that these rules know about some fields.
    pub(crate) fn forget_fields(&mut self, is_forgotten: impl Fn(&str) -> bool) {
        self.kinds.retain(|path, _| !is_forgotten(path));
        self.types.retain(|path, _| !is_forgotten(path));
        self.labels.retain(|path, _| !is_forgotten(path));
        self.plain_fields.retain(|path| !is_forgotten(path));
        self.lifetime_totals.retain(|path| !is_forgotten(path));
        self.with_label_counters.retain(|path| !is_forgotten(path));
        self.former_counters.retain(|path, _| !is_forgotten(path));
    }

    /// Leaves the fields with provisional types as releases up to 0.1.21 left them.
    pub(crate) fn forget_provisional_types(&mut self) {
        self.types.retain(|_, stored| !stored.is_provisional);
    }

    /// Makes all provisional types final.
    pub(crate) fn confirm_types(&mut self) {
        for stored in self.types.values_mut() {
            stored.is_provisional = false;
        }
    }

    /// Adds the fields that only another database knows.
    pub(crate) fn add_fields_of(&mut self, other: &Self) {
        let merged = self.merged_with(other, &Catalogue::default());
        *self = Self { release_path: mem::take(&mut self.release_path), ..merged };
    }

    /// Merges in another database's rules. On conflict, ours wins if a catalogue changed it from the built-in rule.
    pub(crate) fn merged_with(&self, other: &Self, built_in: &Catalogue) -> Self {
        let built_in = Self::default().with_catalogue(built_in);
        let built_in_kinds: BTreeMap<_, _> = built_in.defined_kinds().collect();
        let is_own = |(path, kind): &(&str, &StoredKind)| match built_in_kinds.get(path) {
            Some(built_in_kind) => built_in_kind != kind && !self.is_outdated(path),
            None => true,
        };

        let mut rules = self.clone();
        for (path, _) in built_in.defined_kinds() {
            rules.copy_field(path, &built_in);
        }
        for (path, _) in other.defined_kinds() {
            rules.copy_field(path, other);
        }
        for (path, _) in self.defined_kinds().filter(is_own) {
            rules.copy_field(path, self);
        }

        for (path, listed) in built_in.labels.iter().chain(&other.labels) {
            rules.labels.entry(path.clone()).or_default().extend(listed.iter().cloned());
        }
        if self.release_path == built_in.release_path && self.marked_path.is_none() {
            rules.release_path.clone_from(&other.release_path);
        }
        rules.lifetime_totals.extend(built_in.lifetime_totals.union(&other.lifetime_totals).cloned());
        rules.with_label_counters.extend(other.with_label_counters.iter().cloned());

        for (path, since) in &other.former_counters {
            rules.former_counters.entry(path.clone()).or_insert(*since);
        }
        rules.record_former_counters(other);
        rules
    }

    /// Assumes the kinds of `other` for the fields that these rules don't define.
    pub(crate) fn with_fallback_kinds(mut self, other: &Self) -> Self {
        for (path, kind) in other.defined_kinds() {
            if !self.is_defined(path) {
                self.set_kind(path, kind);
            }
        }
        self
    }

    /// Returns the day of a field's last erasure. Each erasure allows one change of shape, and counts only until then.
    fn erased_on(&self, path: &str) -> Option<Day> {
        if self.follows_erasure(path) {
            return None;
        }

        let covering = self.erased.iter().filter(|(erased, _)| is_inside(path, erased));
        covering.map(|(_, time)| Day::from(*time)).max()
    }

    fn follows_erasure(&self, path: &str) -> bool {
        self.types.get(path).is_some_and(|stored| stored.follows_erasure)
    }

    /// Returns whether a field is known, but has no recorded type or only a provisional one.
    fn is_unsettled(&self, path: &str) -> bool {
        self.types.get(path).map_or(self.is_defined(path), |stored| stored.is_provisional)
    }

    /// Returns whether a catalogue has defined a field, and its kind isn't [outdated](Self::is_outdated).
    fn is_current(&self, path: &str) -> bool {
        self.is_defined(path) && !self.is_outdated(path)
    }

    fn is_defined(&self, path: &str) -> bool {
        self.kinds.contains_key(path) || self.plain_fields.contains(path)
    }

    /// Returns the scale of a field's buckets, including time spans.
    fn bucket_scale(&self, path: &str) -> Option<Scale> {
        match self.kind(path).buckets {
            Buckets::Of(scale) => Some(scale),
            Buckets::None | Buckets::Outdated(_) => None,
        }
    }

    /// Returns whether a field's kind still has an earlier release's word for its scale.
    fn is_outdated(&self, path: &str) -> bool {
        // The receiver buckets its own numbers itself, whatever kind is stored for them.
        ![REPORTS, NODES].contains(&path) && matches!(self.kind(path).buckets, Buckets::Outdated(_))
    }

    /// Returns the path and kind of every field that a catalogue has defined.
    fn defined_kinds(&self) -> impl Iterator<Item = (&str, &StoredKind)> {
        // An earlier release may have given a plain field another kind, so ask `kind` about those too.
        self.paths().map(|path| (path, self.kind(path)))
    }

    fn copy_field(&mut self, path: &str, from: &Self) {
        self.set_kind(path, from.kind(path));
        match from.types.get(path) {
            Some(stored_type) => self.types.insert(path.to_owned(), *stored_type),
            None => self.types.remove(path),
        };
    }

    fn set_kind(&mut self, path: &str, kind: &StoredKind) {
        if *kind == stored_kind::PLAIN {
            self.kinds.remove(path);
            self.plain_fields.insert(path.to_owned());
        } else {
            self.plain_fields.remove(path);
            self.kinds.insert(path.to_owned(), kind.clone());
        }
    }

    /// Records which counters of the `earlier` rules aren't counters in these.
    fn record_former_counters(&mut self, earlier: &Self) {
        for path in earlier.kinds.keys() {
            if earlier.is_counter(path) && !self.is_counter(path) {
                self.former_counters.insert(path.clone(), Day::today());
            }
        }
    }
}

impl Default for FieldRules {
    fn default() -> Self {
        Self {
            kinds: HashMap::default(),
            types: HashMap::default(),
            labels: BTreeMap::new(),
            release_path: DEFAULT_RELEASE_PATH.to_owned(),
            marked_path: None,
            lifetime_totals: BTreeSet::new(),
            with_label_counters: BTreeSet::new(),
            plain_fields: BTreeSet::new(),
            former_counters: BTreeMap::new(),
            erased: BTreeMap::new(),
        }
    }
}

pub(in crate::store::tables) fn short_hash(value: &Value) -> String {
    hex::encode(&Sha256::digest(value.to_string())[..8])
}
