//! Decides what `erase --field` bans: the stored catalogue's ignored entries, unless the command's files store them.

use crate::catalogue::field::Kind;
use crate::catalogue::sources::CatalogueFiles;
use crate::catalogue::{COUNTRY, Catalogue};
use crate::store::tables::fields::definitions::{Author, Definitions};
use crate::values::field_path::is_inside;

/// What has become of one erased path.
pub(crate) enum BanOutcome {
    Banned,
    NotBanned {
        reason: Reason,
        /// The bans on parts of the path.
        banned_below: Vec<String>,
    },
}

/// Why a path isn't banned. Each `field` is at, below or around that path.
pub(crate) enum Reason {
    KeyOfCounts {
        field: String,
    },
    StoredByBoth {
        field: String,
    },
    /// The command's files don't store it, but the catalogue that `author` has put in the database does.
    StoredByDatabase {
        field: String,
        author: Option<Author>,
    },
    StoredByFiles {
        field: String,
    },
    AddedByCountryHeader,
    NoIgnoredEntry,
}

/// Bans the ignored entries at and below these paths, and returns an outcome for each path.
pub(crate) fn ban_ignored(
    known: &mut Definitions,
    paths: &[&str],
    files: &CatalogueFiles,
) -> Result<Vec<BanOutcome>, String> {
    for path in paths {
        let stored = known.build_catalogue()?;
        // 0.1.22 stored a refused type as ignored, and advised an erasure to apply it. Only the files show that.
        let own = known.catalogue_for(files)?;

        for entry in stored.ignored_fields().iter().map(|field| &field.path).filter(|entry| is_inside(entry, path)) {
            if stored.ignores_all(entry) && own.first_stored_at(entry).is_none() {
                known.bans.insert(entry);
            }
        }
    }

    // The outcomes come last, because one path's ban can cover another.
    let stored = known.build_catalogue()?;
    let own = known.catalogue_for(files)?;
    Ok(paths.iter().map(|path| outcome(path, known, &stored, &own)).collect())
}

fn outcome(path: &str, known: &Definitions, stored: &Catalogue, own: &Catalogue) -> BanOutcome {
    if known.bans.cover(path) {
        return BanOutcome::Banned;
    }

    let around = stored.matching_field(path).filter(|field| field.kind == Kind::Counts && field.path != path);
    let reason = match (around, stored.first_stored_at(path), own.first_stored_at(path)) {
        (Some(field), _, _) => Reason::KeyOfCounts { field: field.path.clone() },
        (None, Some(_), Some(field)) => Reason::StoredByBoth { field: field.path.clone() },
        (None, Some(field), None) => Reason::StoredByDatabase { field: field.path.clone(), author: known.author() },
        (None, None, Some(field)) => Reason::StoredByFiles { field: field.path.clone() },
        (None, None, None) if path == COUNTRY => Reason::AddedByCountryHeader,
        (None, None, None) => Reason::NoIgnoredEntry,
    };

    let banned_below = known.bans.paths().filter(|banned| is_inside(banned, path)).map(str::to_owned).collect();
    BanOutcome::NotBanned { reason, banned_below }
}
