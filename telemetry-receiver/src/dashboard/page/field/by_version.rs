//! "By version": which version of the product counted more, such as more crashes.

use crate::catalogue::field::Field;
use crate::dashboard::audience::FEW;
use crate::dashboard::format::{PERCENTILE_DIGITS, Unit, long_day};
use crate::dashboard::page::context::Context;
use crate::dashboard::page::{Card, Cell, Column, Name, Row, Table, TableKind};
use crate::dashboard::query::by_version::{ByVersion, MIN_INSTALLATIONS, Version};
use crate::values::version::compare_versions;

/// A row for each version, the newest first. `None` without any.
pub(super) fn card(context: &Context<'_>, counter: &Field, by_version: &ByVersion) -> Option<Card> {
    let ByVersion { since, step, versions, .. } = by_version;
    let highest = versions.iter().map(|version| version.average).fold(f64::MIN_POSITIVE, f64::max);

    let mut rows: Vec<_> = versions.iter().map(|version| row(context, counter, version, highest)).collect();
    rows.sort_by(|one, other| compare_versions(&other.name.title.words, &one.name.title.words));

    let columns = vec![
        Column::Bar,
        Column::named("Per installation and day"),
        Column::named("Days with any"),
        Column::named("Installations"),
    ];
    let mut table = Table::new(TableKind::ByVersion, columns, rows);
    table.footnote = Some(format!(
        "Each day's outliers are left out, and so are versions with fewer than {MIN_INSTALLATIONS} installations. \
         “Days with any” is a share of the days with a report."
    ));

    let note = match step {
        1 => format!("All days since {}", long_day(*since)),
        _ => format!("One day in {step} since {}, because there are so many installations", long_day(*since)),
    };
    Card::with_table("By version", note, table)
}

/// The version with the `highest` average has the whole bar.
fn row(context: &Context<'_>, counter: &Field, version: &Version, highest: f64) -> Row {
    let share = version.days_with_any;
    let days_with_any =
        if share.of < FEW { format!("{} of {}", share.count, share.of) } else { context.audience().share_text(share) };

    let cells = vec![
        Cell::Bar { length: Some(100.0 * version.average.max(0.0) / highest), mark: None },
        Cell::Number(Unit::of(counter).amount(version.average, PERCENTILE_DIGITS).into()),
        Cell::Number(days_with_any.into()),
        Cell::Number(context.count(version.installations).into()),
    ];
    Row::new(Name::new(context.value_name(&version.filter)), cells)
}
