//! The warnings above every page, about faults of the receiver that make its numbers old or wrong.

use crate::catalogue::Catalogue;
use crate::dashboard::audience::Audience;
use crate::dashboard::format::long_day;
use crate::store::database::Store;
use crate::store::health::LostFields;
use crate::values::day::Day;

/// Counting is this many days behind after each midnight, until yesterday is counted.
const USUAL_DELAY: i64 = 1;

/// The warnings in whole sentences.
///
/// The public learns that the numbers are old. The names of fields and the remedies are for the operator.
pub(super) async fn read(store: &Store, catalogue: &Catalogue, audience: Audience) -> sqlx::Result<Vec<String>> {
    let today = Day::today();
    let is_private = audience == Audience::Private;
    let mut snapshot = store.snapshot().await?;
    let mut warnings = Vec::new();

    let last_counted = snapshot.last_counted_day(today).await?;
    let delay = (today - 1) - last_counted;
    if delay > USUAL_DELAY {
        let mut warning =
            format!("Counting is {delay} days behind: the last counted day is {}.", long_day(last_counted));
        if is_private {
            warning += " Until it catches up, no old reports are deleted. The receiver's log says why.";
        }
        warnings.push(warning);
    }

    if is_private && let Some(lost_fields) = snapshot.lost_fields(catalogue, today).await? {
        warnings.push(format!("{lost_fields}. {}.", LostFields::REMEDY));
    }
    Ok(warnings)
}
