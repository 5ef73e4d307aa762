//! Groups installations by the product's version, in the same way for "By version" and for rates.

use std::collections::BTreeMap;

use croaring::Bitmap;

use crate::catalogue::field::Kind;
use crate::dashboard::query::Query;
use crate::filter::RELEASE;
use crate::store::sets::Sets;
use crate::values::fields::ANY;
use crate::values::version::development_build_of;

/// Returns the path of the field that holds each installation's newest node version.
pub(crate) fn version_path<'a>(query: &Query<'a>) -> &'a str {
    let versions = query.catalogue.field(query.catalogue.release()).filter(|field| field.kind == Kind::Version);
    versions.map_or(RELEASE, |field| &field.path)
}

/// Groups a field's versions and their installations into table rows, by [`sort_key`].
pub(in crate::dashboard::query) fn rows<'s>(
    sets: &'s Sets,
    path: &str,
) -> BTreeMap<String, BTreeMap<&'s str, &'s Bitmap>> {
    let mut rows = BTreeMap::<_, BTreeMap<_, _>>::new();
    for (version, with_value) in sets.values(path).filter(|(version, _)| *version != ANY) {
        rows.entry(sort_key(version)).or_default().insert(version, with_value);
    }
    rows
}

/// Returns a version's sort key. Its development builds share one, so a newer nightly build isn't an upgrade.
pub(in crate::dashboard::query) fn sort_key(version: &str) -> String {
    development_build_of(version).map_or_else(|| version.to_owned(), |numbers| format!("{numbers}-dev"))
}
