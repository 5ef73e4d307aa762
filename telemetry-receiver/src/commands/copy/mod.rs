//! `copy`: merges one database into another.

mod source;

use self::source::Source;
use crate::catalogue_sync::command::{check_copy, notes_about_copy};
use crate::cli::options::CopyOptions;
use crate::commands::terminal::{note, print, quantity};
use crate::commands::{self, existing};
use crate::failure::BoxError;
use crate::policy::DEFAULT_RETENTION_DAYS;
use crate::store::database::lock::LockedStore;
use crate::store::database::{Location, Store};
use crate::store::maintenance::copy::{self, Copied, LongerRetention};
use crate::store::maintenance::upgrade;
use crate::values::day::Day;
use crate::values::identifier::Key;

/// Merges one database into another.
pub(crate) async fn run(options: CopyOptions) -> Result<(), BoxError> {
    let from = existing(Location::read(&options.from)?, "correct --from")?;
    let create = "correct --to, or start a receiver on that file with the source's --key-file to create it";
    let to = existing(Location::read(&options.to)?, create)?;
    let key_file = from.key_file(options.key_file.as_deref())?;
    let key = Key::read(&key_file)?;
    let files = options.catalogue.read(&to)?;

    let copy = async |lock| {
        let source = Source::open(&from, &key).await?;
        let target = LockedStore::new(Store::open(&to, &key).await?, &lock);
        upgrade::finish(&target).await?;
        let blank_before = target.snapshot().await?.calendar().await?.blank_days();

        let definitions_before = target.definitions().await?;
        let add_files = check_copy(&target, &files).await?;
        let on_longer_retention = |retention| note(&retention_note(retention));
        let copied = copy::run(&target, &source.store, &files, add_files, on_longer_retention).await?;

        let source_definitions = source.store.definitions().await?;
        let target_definitions = target.definitions().await?;
        for text in notes_about_copy(&source_definitions, &definitions_before, &target_definitions)? {
            note(&text);
        }
        source.store.close().await;

        // Pass `EPOCH` so that no day restarts its retention period: the start dates were copied from the source.
        commands::roll_up(&target, Day::EPOCH).await?;
        let blank_after = target.snapshot().await?.calendar().await?.blank_days();
        target.close().await;
        Ok((copied, &blank_after - &blank_before))
    };
    let (Copied { reports, new_reports, skipped_reports, days }, blank_days) =
        commands::run_exclusively(&to, &key_file, copy).await?;

    let copied = quantity(new_reports, "report");
    let reports = quantity(reports, "report");
    let days = quantity(days, "day");
    print(&format!("Copied {copied} (the source database contains {reports}, and totals for {days})"))?;

    if skipped_reports > 0 {
        note(&format!(
            "Skipped {} from days for which the destination keeps its own totals. \
            Fix: keep the source database if you need these reports",
            quantity(skipped_reports, "report")
        ));
    }

    if let Some(first) = blank_days.first() {
        note(&format!(
            "Active installations and charts of totals are blank on {}, starting on {first}: \
            they need the previous week's reports, which have expired",
            quantity(blank_days.len(), "day")
        ));
    }
    Ok(())
}

fn retention_note(retention: LongerRetention) -> String {
    match retention {
        LongerRetention::Transferred { days } => format!(
            "The destination now has the source's retention period, --retention {days}d, also for its own reports. \
            To undo this, restart its receivers with --retention {DEFAULT_RETENTION_DAYS}d, \
            which also deletes the copied reports that are older than that"
        ),
        LongerRetention::NotTransferred { source_days, target_days } => format!(
            "Copied reports older than {} will expire, leaving only their daily totals: \
            the destination's retention period is {target_days}d, but the source's is {source_days}d. \
            Fix: restart the destination's receivers with --retention {source_days}d",
            quantity(target_days, "day")
        ),
    }
}
