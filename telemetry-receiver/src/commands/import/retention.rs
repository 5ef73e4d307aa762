//! What `import --retention` means for the rest of the database.

use crate::commands::terminal::note;
use crate::policy::DEFAULT_RETENTION_DAYS;
use crate::store::database::lock::LockedStore;
use crate::store::tables::day_states::Calendar;

/// Points out a changed retention period, because `--retention` looks as if it applied only to the imported reports.
///
/// `calendar` is from before the import. A new database has no period that could change.
pub(super) async fn announce_retention(store: &LockedStore, calendar: &Calendar, new_days: i64) -> sqlx::Result<()> {
    let old_days = match store.stored_retention().await? {
        Some(days) => days,
        None if calendar.with_reports.is_empty() && calendar.with_counts.is_empty() => return Ok(()),
        None => DEFAULT_RETENTION_DAYS,
    };

    if new_days != old_days {
        note(&format!("The retention period of the whole database is now {new_days}d instead of {old_days}d"));
    }
    if new_days > old_days {
        note(&format!(
            "A receiver's own --retention overrides this. If yours has one, restart it with --retention {new_days}d"
        ));
    }
    if new_days < old_days {
        note(&format!(
            "A running receiver can delete older reports within a minute. \
            Fix: to keep them, stop it now, and start it with --retention {old_days}d"
        ));
    }
    Ok(())
}
