//! Says what `erase --field` has banned, and lifts bans for `--store-again`.

use crate::catalogue::sources::CatalogueFiles;
use crate::catalogue::wildcards::Wildcards;
use crate::cli::options::EraseOptions;
use crate::commands::terminal::{note, print};
use crate::failure::BoxError;
use crate::store::database::lock::LockedStore;
use crate::store::maintenance::ban::{BanOutcome, Reason};
use crate::store::tables::fields::definitions::{Author, Definitions};
use crate::store::tables::fields::field_rules::FieldRules;
use crate::values::field_path::is_inside;

const IF_PERSONAL: &str = "If it held personal data, follow \"Erase a field that held personal data\" in the manual";

/// Says for each erased path what is banned, and why the rest isn't. `rules` are from before the erasure.
pub(super) fn note_bans(options: &EraseOptions, files: &CatalogueFiles, rules: &FieldRules, outcomes: &[BanOutcome]) {
    let (is, is_not) = if options.dry_run { ("would be", "would not be") } else { ("is", "is not") };
    let is_erased = |field: &&str| options.field.iter().any(|path| is_inside(field, path));

    // The rules also know the wildcards that the catalogue no longer lists.
    let remaining = Wildcards::among(rules.paths().filter(|field| !is_erased(field)));

    let note_ban = |path: &str| {
        let mut text = format!("{path} {is} banned: no receiver or import will store it, even if a catalogue lists it");

        let wildcards = remaining.at_or_below(path);
        if !wildcards.is_empty() {
            text += &format!(
                ". But if it was ever sent without an entry of its own, those values may remain in {}. \
                A wildcard can be erased only with all its keys",
                wildcards.join(", ")
            );
        }
        note(&text);
    };

    for (path, outcome) in options.field.iter().zip(outcomes) {
        match outcome {
            BanOutcome::Banned => note_ban(path),
            BanOutcome::NotBanned { reason, banned_below } => {
                for banned in banned_below {
                    note_ban(banned);
                }
                note(&format!("{path} {is_not} banned: {}", describe(reason, files)));
            }
        }
    }
}

/// Lifts the bans on the paths in `--field`. Changes nothing if any of them has no ban of its own.
pub(super) async fn lift_bans(store: &LockedStore, options: &EraseOptions) -> Result<(), BoxError> {
    let lift = |known: &mut Definitions| {
        for path in &options.field {
            check_is_banned(path, known)?;
        }
        for path in &options.field {
            known.bans.remove(path);
        }
        Ok(())
    };

    let verb = if options.dry_run {
        store.check_change(lift).await?;
        "Would lift"
    } else {
        store.redefine(lift).await?;
        "Lifted"
    };
    for path in &options.field {
        print(&format!("{verb} the ban on {path}, so that a catalogue file can store it again"))?;
    }
    Ok(())
}

fn describe(reason: &Reason, files: &CatalogueFiles) -> String {
    match reason {
        Reason::KeyOfCounts { field } => {
            format!("it is a key of {field}, which can be erased and banned only as a whole")
        }
        Reason::StoredByBoth { field } => format!("the catalogue still stores {field}. {IF_PERSONAL}"),
        Reason::StoredByDatabase { field, author } => {
            let private = if *author == Some(Author::PrivateReceiver) { " and without --public" } else { "" };
            let fix = format!("start `serve` with your catalogue{private}, and erase it again");
            format!("the database's catalogue still stores {field}. Fix: {fix}")
        }
        Reason::StoredByFiles { field } => {
            format!("this command's catalogue ({}) still stores {field}. {IF_PERSONAL}", files.paths.join(", "))
        }
        Reason::AddedByCountryHeader => format!("a receiver with --country-header still stores it. {IF_PERSONAL}"),
        Reason::NoIgnoredEntry => {
            format!("the database's catalogue has no ignored entry with this path. {IF_PERSONAL}")
        }
    }
}

fn check_is_banned(path: &str, known: &Definitions) -> Result<(), String> {
    let mut related = known.bans.paths().filter(|banned| is_inside(path, banned) || is_inside(banned, path));
    match related.next() {
        Some(banned) if banned == path => Ok(()),
        Some(banned) => Err(format!("can't store {path} again: the ban is on {banned}. Fix: use --field \"{banned}\"")),
        None => {
            Err(format!("can't store {path} again: it isn't banned. Fix: check its path and its type in the catalogue"))
        }
    }
}
