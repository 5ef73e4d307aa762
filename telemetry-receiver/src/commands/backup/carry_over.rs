//! Gives the copy of a backup what must outlast a restore: the erasures, the catalogue and a longer retention period of
//! the database that it will replace.

use std::mem;
use std::path::Path;

use crate::catalogue_sync::warning::Warning;
use crate::commands::terminal::quantity;
use crate::policy::DEFAULT_RETENTION_DAYS;
use crate::store::database::Store;
use crate::store::database::error::{Problem, is_damage};
use crate::store::database::lock::LockedStore;
use crate::store::maintenance::erase_field::delete_values;
use crate::store::maintenance::{erase, upgrade};
use crate::store::rollup;
use crate::store::tables::fields::definitions::{ChangeError, Definitions};
use crate::values::day::Day;
use crate::values::field_path::is_inside;
use crate::values::identifier::Key;

const REPEAT_ERASURES: &str = "Fix: repeat `telemetry-receiver erase --installation` for each";

const REPEAT_FIELD_ERASURES: &str = "Fix: repeat `telemetry-receiver erase --field` for each";

const REPEAT_DEFINITIONS: &str = "Fix: start `serve` with your current catalogue and --retention, \
    and repeat each `telemetry-receiver erase --field`";

/// Returns the notes for the user. Fails if the copy can't be changed now, as on a full disk.
///
/// Damage is no failure, because a damaged database must remain replaceable, even by a damaged backup.
pub(super) async fn carry_over(database: &Path, copy: &LockedStore, key: &Key) -> sqlx::Result<Vec<String>> {
    let mut job = CarryOver { database, copy, key, notes: Vec::new() };

    let erased = job.repeat_erasures().await;
    job.note_damage(erased, "Can't remove the installations that you have erased", REPEAT_ERASURES)?;

    let kept = job.keep_definitions().await;
    job.note_damage(kept, "Can't keep the previous database's catalogue", REPEAT_DEFINITIONS)?;

    let erased = job.erase_banned_fields().await;
    job.note_damage(erased, "Can't erase the banned fields again", REPEAT_FIELD_ERASURES)?;
    Ok(job.notes)
}

struct CarryOver<'a> {
    /// The database that will be replaced.
    database: &'a Path,
    copy: &'a LockedStore,
    key: &'a Key,
    notes: Vec<String>,
}

impl CarryOver<'_> {
    /// Erases the installations from the copy that were erased from the database.
    async fn repeat_erasures(&mut self) -> Result<(), ChangeError> {
        let erased = self.read_previous(Store::erased_installations).await?.unwrap_or_default();

        // A database without erasures may be a new one, so it proves nothing.
        let note = if erased.is_empty() {
            format!(
                "If you erased installations after this backup was taken, their reports are back. {REPEAT_ERASURES}"
            )
        } else {
            let reports = quantity(erase::repeat_erasures(self.copy, &erased).await?, "report");
            format!("Repeated the previous database's erasures of installations, which removed {reports}")
        };
        self.notes.push(note);
        Ok(())
    }

    async fn keep_definitions(&mut self) -> Result<(), ChangeError> {
        if let Some(days) = self.read_previous(Store::stored_retention).await?.flatten() {
            self.keep_retention(days).await?;
        }

        let previous = self.read_previous(Store::definitions).await?;
        let backup = self.copy.definitions().await?;

        // A database that has lost its backup's catalogue is a new one.
        let previous = previous.filter(|previous| previous.catalogue.is_some() || backup.catalogue.is_none());
        let restored = match previous {
            Some(previous) => self.keep_catalogue(&previous, &backup).await?,
            None => {
                self.notes.push(format!(
                    "The backup's catalogue and retention period apply. If you ignored or erased fields after it was \
                    taken, they are back. {REPEAT_DEFINITIONS}"
                ));
                backup
            }
        };

        if restored.lacks_catalogue()? {
            self.notes.push(Warning::NoCatalogue.to_string());
        }
        Ok(())
    }

    /// Keeps a longer retention period. A shorter one isn't kept, because the restore may be meant to undo it.
    async fn keep_retention(&mut self, days: i64) -> sqlx::Result<()> {
        let backup_days = self.copy.stored_retention().await?.unwrap_or(DEFAULT_RETENTION_DAYS);
        if days > backup_days {
            self.copy.apply_retention(Some(days), Day::today()).await?;
            self.notes.push(format!(
                "Kept the previous database's retention period of {days}d, although the backup's is {backup_days}d. \
                To change it, start `serve` with --retention"
            ));
        }
        Ok(())
    }

    /// Gives the copy the previous catalogue and bans. Returns its definitions.
    async fn keep_catalogue(
        &mut self,
        previous: &Definitions,
        backup: &Definitions,
    ) -> Result<Definitions, ChangeError> {
        // The backup's rules stay until a receiver starts, because the restore may be meant to undo a change of type.
        let keep = |restored: &mut Definitions| {
            restored.catalogue.clone_from(&previous.catalogue);
            let own_bans = mem::replace(&mut restored.bans, previous.bans.clone());
            for path in own_bans.paths() {
                // Only a database that has erased the field can have lifted its ban on purpose.
                if previous.rules.erased.keys().any(|erased| is_inside(path, erased)) {
                    restored.adopt_ban(path)?;
                } else {
                    restored.bans.insert(path);
                }
            }
            Ok(())
        };
        let restored = self.copy.redefine(keep).await?;

        for path in backup.bans.paths().filter(|path| !restored.bans.cover(path)) {
            self.notes.push(format!(
                "{path} is banned in the backup, but not here, because the previous database's catalogue doesn't ignore it. \
                To ban it, follow \"Erase a field that held personal data\" in the manual"
            ));
        }

        // A database without erasures may be a new one, even if a receiver has stored its files in it.
        if previous.rules.erased.is_empty() {
            self.notes.push(format!(
                "If you erased fields after this backup was taken, their values are back. {REPEAT_FIELD_ERASURES}"
            ));
        }

        // Fields without a ban aren't erased again, because that may have been done only to import them under another type.
        for (path, time) in &previous.rules.erased {
            let in_backup = backup.rules.erased.iter().filter(|(erased, _)| is_inside(path, erased));
            let is_newer = in_backup.map(|(_, time)| time).max() < Some(time);
            if is_newer && !restored.bans.cover(path) {
                self.notes.push(format!(
                    "{path} was erased after this backup was taken, so its values are back. \
                    Fix: run `telemetry-receiver erase --field \"{path}\"` again"
                ));
            }
        }
        Ok(restored)
    }

    async fn erase_banned_fields(&mut self) -> Result<(), ChangeError> {
        let bans = self.copy.definitions().await?.bans;
        if bans.is_empty() {
            return Ok(());
        }

        let paths: Vec<_> = bans.paths().collect();
        upgrade::finish(self.copy).await?;
        delete_values(self.copy, &paths).await?;
        // The applied rules still have the paths below a ban, which may be names.
        rollup::apply_pending_rules(self.copy).await?;

        self.notes.push(format!(
            "Repeated the erasure of these banned fields: {}. \
            To undo a ban that the backup doesn't have, move the database away, and restore again",
            paths.join(", ")
        ));
        Ok(())
    }

    /// Reads from the database that will be replaced. Returns `None` if it is missing or unreadable.
    async fn read_previous<T>(&self, read: impl AsyncFnOnce(&Store) -> sqlx::Result<T>) -> sqlx::Result<Option<T>> {
        match Store::read_file(self.database, self.key, read).await {
            Err(cause) if cause.problem() == Some(Problem::FullDisk) => Err(Problem::FullDisk.into()),
            result => Ok(result.ok()),
        }
    }

    /// Turns a step's failure into a note, if trying again can't help.
    fn note_damage(&mut self, result: Result<(), ChangeError>, failure: &str, fix: &str) -> sqlx::Result<()> {
        let cause = match result {
            Ok(()) => return Ok(()),
            Err(ChangeError::Database(cause)) if is_damage(&cause) => Problem::new(&cause).to_string(),
            Err(ChangeError::Database(cause)) => return Err(cause),
            Err(refusal) => refusal.to_string(),
        };
        self.notes.push(format!("{failure} ({cause}). {fix}"));
        Ok(())
    }
}
