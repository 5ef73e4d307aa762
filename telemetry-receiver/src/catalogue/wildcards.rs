//! Finds the wildcards that would store a path if it had no entry of its own.
//!
//! A path doesn't show where its keys end: `settings.*` stores `settings.db.host` if a report has the key `db.host`. So
//! this tries each way to split the path into keys, and matches them with [`PathNode::named`], as a report is read.

use super::PathNode;
use crate::values::field_path::{self, ANY_KEY, has_wildcard, is_inside, without_items};

/// The paths that contain a `*`.
pub(crate) struct Wildcards<'p> {
    paths: Vec<&'p str>,
    /// The paths as a tree. It has no `[]`, because a report may send a single item instead of a list.
    root: PathNode,
}

impl<'p> Wildcards<'p> {
    /// Selects the wildcards among these paths.
    pub(crate) fn among(paths: impl IntoIterator<Item = &'p str>) -> Self {
        let paths: Vec<_> = paths.into_iter().filter(|path| has_wildcard(path)).collect();

        let mut root = PathNode::default();
        for (index, path) in paths.iter().enumerate() {
            let mut node = &mut root;
            for key in field_path::keys(&without_items(path)) {
                node = node.child_or_insert(key);
            }
            node.field = Some(index);
        }
        Self { paths, root }
    }

    /// Returns whether a wildcard other than `path` would store the values at that path.
    pub(crate) fn store(&self, path: &str) -> bool {
        let path = without_items(path);
        find(&self.root, &path).is_some_and(|node| node.field.is_some() && node.path != path)
    }

    /// Returns the wildcards that would store values at or below a path, in alphabetical order.
    pub(crate) fn at_or_below(&self, path: &str) -> Vec<&'p str> {
        let Some(node) = find(&self.root, &without_items(path)) else { return Vec::new() };

        let mut found = self.paths.clone();
        found.retain(|wildcard| is_inside(&without_items(wildcard), &node.path));
        found.sort_unstable();
        found
    }
}

/// Returns the node that a path leads to. Short keys come first, because few keys contain a dot.
fn find<'n>(node: &'n PathNode, path: &str) -> Option<&'n PathNode> {
    // A `*` in the path stands for a whole key, so it can't be part of one with a dot.
    let child = |key: &str| if key == ANY_KEY || !has_wildcard(key) { node.named(key) } else { None };

    field_path::splits(path).find_map(|(key, rest)| find(child(key)?, rest)).or_else(|| child(path))
}

#[cfg(test)]
mod tests {
    use super::*;

    const PATHS: [&str; 5] = ["settings.*", "plans.*.owner", "plans.*.seats", "jobs[].tags.*", "version"];

    #[test]
    fn wildcard_matches_a_key_with_or_without_dots() {
        for (path, expected) in [
            ("settings.owner", &["settings.*"][..]),
            ("settings.db.host", &["settings.*"]),
            ("settings", &["settings.*"]),
            ("plans.gold", &["plans.*.owner", "plans.*.seats"]),
            ("plans.gold.owner", &["plans.*.owner"]),
            ("plans.example.com.owner", &["plans.*.owner"]),
            ("plans.example.com", &["plans.*.owner", "plans.*.seats"]),
            ("jobs.tags.owner", &["jobs[].tags.*"]),
            ("jobs[].tags.owner", &["jobs[].tags.*"]),
            ("plans.*.note", &[]),
            ("jobs[].name", &[]),
            ("version", &[]),
        ] {
            assert_eq!(Wildcards::among(PATHS).at_or_below(path), expected, "{path}");
        }
    }

    #[test]
    fn wildcard_stores_neither_its_parents_nor_itself() {
        let wildcards = Wildcards::among(PATHS);

        assert!(wildcards.store("settings.db.host"));
        assert!(!wildcards.store("plans.gold"));
        assert!(!wildcards.store("settings.*"));
    }
}
