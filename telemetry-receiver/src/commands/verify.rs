//! `verify`: recounts the stored reports, and checks the database for damage.

use std::process::ExitCode;

use crate::catalogue_sync::command::check_verify;
use crate::cli::options::VerifyOptions;
use crate::commands;
use crate::commands::terminal::{counting_progress, print, quantity};
use crate::failure::BoxError;
use crate::store::database::Store;
use crate::store::database::lock::LockedStore;
use crate::store::maintenance::repair::remove_damaged_sets;
use crate::store::maintenance::{upgrade, verify};
use crate::store::rollup;
use crate::values::day::Day;

/// The maximum number of differences that `verify` prints.
const MAX_LISTED_DIFFERENCES: usize = 20;

/// Recounts all stored reports. The exit code is 1 if the totals were wrong.
pub(crate) async fn run(options: VerifyOptions) -> Result<ExitCode, BoxError> {
    let (location, _) = commands::find_database(&options.database)?;
    let files = options.catalogue.read(&location)?;

    let verify = async |lock| {
        // Unlike `erase`, this may create the tables, which lets their owner prepare a database for another role.
        let (_, key) = commands::find_database(&options.database)?;
        let store = LockedStore::new(Store::open(&location, &key).await?, &lock);
        upgrade::finish(&store).await?;

        let damage = remove_damaged_sets(&store).await?;
        if let Some((first, others)) = damage.beyond_repair.split_first() {
            return Err(beyond_repair(*first, others).into());
        }

        check_verify(&store, &files).await?;
        rollup::apply_pending_rules(&store).await?;
        let mut verified = verify::run(&store, Day::today(), &mut counting_progress()).await?;
        // Check last, because the recount repairs some damage.
        store.check_integrity().await?;
        store.close().await;

        verified
            .differences
            .splice(..0, damage.repairable.iter().map(|day| format!("{day} damaged installation sets")));
        Ok(verified)
    };
    let verified = commands::run_exclusively(&location, &options.database.key_file()?, verify).await?;

    let counted = format!("{} from {}", quantity(verified.reports, "report"), quantity(verified.days, "day"));
    if verified.differences.is_empty() {
        print(&format!("Recounted {counted}: totals are correct up to yesterday (today's aren't checked)"))?;
        return Ok(ExitCode::SUCCESS);
    }

    print(&format!("Recounted {counted} and corrected {}:", quantity(verified.differences.len(), "wrong total")))?;
    for difference in verified.differences.iter().take(MAX_LISTED_DIFFERENCES) {
        print(difference)?;
    }
    Ok(ExitCode::from(1))
}

/// Returns the error message for damaged days that can't be recounted.
fn beyond_repair(first: Day, others: &[Day]) -> String {
    let mut problem = format!("can't repair {first}: its installation sets are damaged and its reports have expired");
    if !others.is_empty() {
        let others: Vec<_> = others.iter().map(Day::to_string).collect();
        problem += &format!(" (also affected: {})", others.join(", "));
    }

    format!(
        "{problem}. Fix: restore a backup, which drops the reports received since, \
        or discard the day with `telemetry-receiver erase --day {first} --totals`"
    )
}
