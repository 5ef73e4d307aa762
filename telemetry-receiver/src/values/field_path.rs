//! The syntax of a field's path, such as `plans.*.addons[].slug`.
//!
//! A dot separates the keys of nested objects, `[]` stands for the items of a list, and `*` for any key. A key can
//! contain dots itself, so a path doesn't always show where its keys end.
//!
//! The counter that the receiver derives from a label has that label in brackets, as in `searches[slow]`.

/// The segment for the items of a list.
pub(crate) const ITEMS: &str = "[]";

/// The wildcard segment, which matches any key that isn't declared explicitly.
pub(crate) const ANY_KEY: &str = "*";

/// Separates the keys of nested objects.
pub(crate) const SEPARATOR: char = '.';

/// Returns `true` if a path consists of dot-separated names, each optionally ending in `[]`.
pub(crate) fn is_valid(path: &str) -> bool {
    let is_name = |key: &str| {
        let name = without_final_items(key);
        !name.is_empty() && !has_items(name) && !name.contains("[*]")
    };
    keys(path).all(is_name) && !path.contains(char::is_control)
}

/// Returns `true` if no part of a report's key would be mistaken for the syntax of a path.
pub(crate) fn is_plain_key(key: &str) -> bool {
    !keys(key).any(str::is_empty) && !key.contains(['[', ']', '*'])
}

/// Returns `true` if a path is at or below `outer`.
pub(crate) fn is_inside(path: &str, outer: &str) -> bool {
    path.strip_prefix(outer).is_some_and(|rest| rest.is_empty() || rest.starts_with([SEPARATOR, '[']))
}

/// Returns `true` if a path has neither a bracket nor a wildcard, so that it matches at most one value in a report.
pub(crate) fn is_single(path: &str) -> bool {
    !path.contains(['[', '*'])
}

/// Returns `true` if a path leads through the items of a list.
pub(crate) fn has_items(path: &str) -> bool {
    path.contains(ITEMS)
}

pub(crate) fn has_wildcard(path: &str) -> bool {
    path.contains(ANY_KEY)
}

/// Returns `true` for a path such as `plans.*.seats`.
pub(crate) fn has_inner_wildcard(path: &str) -> bool {
    path.contains("*.")
}

/// Returns `true` for a path such as `settings.*`.
pub(crate) fn ends_with_wildcard(path: &str) -> bool {
    path.ends_with(".*")
}

/// Returns `false` for a path that is only syntax, such as `*` or `*.*[]`.
pub(crate) fn has_name(path: &str) -> bool {
    path.contains(|character| !"*.[]".contains(character))
}

/// Appends an object key or `[]` to a path.
pub(crate) fn join(path: &str, key: &str) -> String {
    let separator = if path.is_empty() || key == ITEMS { "" } else { "." };
    format!("{path}{separator}{key}")
}

/// Returns `searches[slow]` for `searches` and `slow`.
pub(crate) fn with_label(path: &str, label: &str) -> String {
    format!("{path}[{label}]")
}

/// Returns `slow` for `searches[slow]` and its field `searches`.
pub(crate) fn label<'p>(path: &'p str, field: &str) -> Option<&'p str> {
    path.strip_prefix(field)?.strip_circumfix('[', ']')
}

/// Returns each start of a path that a bracket follows, beginning with the shortest.
pub(crate) fn before_brackets(path: &str) -> impl Iterator<Item = &str> {
    path.match_indices('[').map(|(bracket, _)| &path[..bracket])
}

/// Splits a path into segments: `addons[].slug` becomes `addons`, `[]` and `slug`.
pub(crate) fn segments(path: &str) -> Vec<String> {
    keys(&path.replace(ITEMS, ".[]")).map(str::to_owned).collect()
}

/// Splits a path at its dots: `addons[].slug` becomes `addons[]` and `slug`.
pub(crate) fn keys(path: &str) -> impl Iterator<Item = &str> {
    path.split(SEPARATOR)
}

/// Returns `addons[]` for `addons[].slug`.
pub(crate) fn first_key(path: &str) -> &str {
    split_first(path).map_or(path, |(first, _)| first)
}

/// Returns `slug` for `addons[].slug`.
pub(crate) fn last_key(path: &str) -> &str {
    path.rsplit_once(SEPARATOR).map_or(path, |(_, last)| last)
}

/// Splits a path at its first dot.
pub(crate) fn split_first(path: &str) -> Option<(&str, &str)> {
    path.split_once(SEPARATOR)
}

/// Returns each way to split a path into a first key and the rest, beginning with the shortest key.
pub(crate) fn splits(path: &str) -> impl Iterator<Item = (&str, &str)> {
    path.match_indices(SEPARATOR).map(|(dot, _)| (&path[..dot], &path[dot + 1..]))
}

/// Returns the start that a path shares with its siblings: `product.` for `product.version`.
pub(crate) fn without_last_key(path: &str) -> &str {
    path.trim_end_matches(|character| character != SEPARATOR)
}

/// Returns the list whose items a path stands for: `addons` for `addons[]`.
pub(crate) fn list_of(path: &str) -> Option<&str> {
    path.strip_suffix(ITEMS)
}

/// Returns `addons.tags` for `addons[].tags[]`.
pub(crate) fn without_items(path: &str) -> String {
    path.replace(ITEMS, "")
}

/// Returns `addons[].tags` for `addons[].tags[]`.
pub(crate) fn without_final_items(path: &str) -> &str {
    path.trim_end_matches(ITEMS)
}

/// Returns `settings` for `settings.*`.
pub(crate) fn without_final_wildcards(path: &str) -> &str {
    path.trim_end_matches(".*")
}
