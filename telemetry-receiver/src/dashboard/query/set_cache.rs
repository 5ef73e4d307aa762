//! Keeps the sets that a page has loaded, because its headline, its chart and its tables need many of the same.
//!
//! That saves a small fleet most of its queries. A large fleet's sets don't all fit, so the least recently used go.

use hashlink::LruCache;

use crate::store::sets::Sets;
use crate::values::day::Day;

/// The limit of one page's cache. It holds a few counters of one day with a million installations.
const MAX_BYTES: usize = 24 << 20;

pub(crate) struct SetCache {
    entries: LruCache<Key, Sets>,
    bytes: usize,
}

/// Identifies all sets of a field on a day, or only the set of one value.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) struct Key {
    day: Day,
    field: String,
    value: Option<String>,
}

impl Key {
    pub(super) fn of_field(day: Day, field: &str) -> Self {
        Self { day, field: field.to_owned(), value: None }
    }

    pub(super) fn of_value(day: Day, field: &str, value: &str) -> Self {
        Self { value: Some(value.to_owned()), ..Self::of_field(day, field) }
    }
}

impl SetCache {
    pub(super) fn get(&mut self, key: &Key) -> Option<Sets> {
        self.entries.get(key).cloned()
    }

    pub(super) fn insert(&mut self, key: Key, sets: Sets) {
        self.bytes += sets.size();
        if let Some(replaced) = self.entries.insert(key, sets) {
            self.bytes -= replaced.size();
        }

        while self.bytes > MAX_BYTES
            && let Some((_, dropped)) = self.entries.remove_lru()
        {
            self.bytes -= dropped.size();
        }
    }
}

impl Default for SetCache {
    fn default() -> Self {
        Self { entries: LruCache::new_unbounded(), bytes: 0 }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns sets of about 7.5 MB.
    fn large_sets() -> Sets {
        let mut sets = Sets::default();
        sets.add("x", "", (0..60_000_000).step_by(4_096).flat_map(|start| (start..start + 512).step_by(2)).collect());
        sets
    }

    #[test]
    fn full_cache_drops_the_least_recently_used_sets() {
        let [first, second, third, fourth] = [1, 2, 3, 4].map(|day| Key::of_field(Day(day), "x"));
        let sets = large_sets();
        let mut cache = SetCache::default();
        for key in [&first, &second, &third] {
            cache.insert(key.clone(), sets.clone());
        }

        assert!(cache.get(&first).is_some());
        cache.insert(fourth.clone(), sets);

        assert_eq!([first, second, third, fourth].map(|key| cache.get(&key).is_some()), [true, false, true, true]);
    }
}
