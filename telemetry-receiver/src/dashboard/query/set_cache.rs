//! Keeps the sets that a page has loaded, because its headline, its chart and its tables need many of the same.
//!
//! That saves a small fleet most of its queries. A large fleet's sets don't all fit, so the least recently used go.

use hashbrown::HashMap;

use crate::store::sets::Sets;
use crate::values::day::Day;

/// The limit of one page's cache. It holds a few counters of one day with a million installations.
const MAX_BYTES: usize = 32 << 20;

#[derive(Default)]
pub(super) struct SetCache {
    entries: HashMap<Key, Entry>,
    bytes: usize,
    /// Counts the uses of entries, to tell which was used last.
    clock: u64,
}

/// Identifies all sets of a field on a day, or only the set of one value.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) struct Key {
    day: Day,
    field: String,
    value: Option<String>,
}

struct Entry {
    sets: Sets,
    bytes: usize,
    last_use: u64,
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
        let entry = self.entries.get_mut(key)?;
        self.clock += 1;
        entry.last_use = self.clock;
        Some(entry.sets.clone())
    }

    pub(super) fn insert(&mut self, key: Key, sets: Sets) {
        let bytes = sets.size();
        self.clock += 1;
        self.bytes += bytes;
        if let Some(replaced) = self.entries.insert(key, Entry { sets, bytes, last_use: self.clock }) {
            self.bytes -= replaced.bytes;
        }

        if self.bytes > MAX_BYTES {
            self.shrink_to(MAX_BYTES * 3 / 4);
        }
    }

    /// Drops the least recently used entries. Making room for several new ones spares sorting them for each.
    fn shrink_to(&mut self, bytes: usize) {
        let mut by_use: Vec<_> = self.entries.values().map(|entry| (entry.last_use, entry.bytes)).collect();
        by_use.sort_unstable();

        let mut last_dropped = 0;
        for (last_use, size) in by_use {
            if self.bytes <= bytes {
                break;
            }
            self.bytes -= size;
            last_dropped = last_use;
        }
        self.entries.retain(|_, entry| entry.last_use > last_dropped);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns sets of about 10 MB.
    fn large_sets() -> Sets {
        let mut sets = Sets::default();
        sets.add("x", "", (0..80_000_000).step_by(4_096).flat_map(|start| (start..start + 512).step_by(2)).collect());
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

        assert_eq!([first, second, third, fourth].map(|key| cache.get(&key).is_some()), [true, false, false, true]);
    }
}
