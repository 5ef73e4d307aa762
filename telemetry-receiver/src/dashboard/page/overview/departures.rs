//! The "Departures" card: how many installations left, and which groups leave more often.

use super::differences::row_name;
use crate::dashboard::format::{Dates, Unit, grouped, significant};
use crate::dashboard::page::context::Context;
use crate::dashboard::page::{
    Card, Cell, Chart, ChartKind, Colour, Column, DEPARTURES_ANCHOR, Link, Name, Point, Row, Series, Table, TableKind,
    Text,
};
use crate::dashboard::query::departures::cache::Progress;
use crate::dashboard::query::departures::{Departures, Group, MIN_FOR_SEARCH};
use crate::values::day::WEEK;

pub(super) fn card(context: &Context<'_>, progress: &Progress) -> Card {
    let card = Card { anchor: Some(DEPARTURES_ANCHOR), title: Name::new("Departures"), ..Card::default() };
    let with_message = |message: &str| Card { message: Some(message.into()), ..card.clone() };

    let departures = match progress {
        Progress::Done(departures) => departures,
        Progress::Pending => return with_message("Still comparing those who left with others. Reload in a moment."),
        Progress::Failed => return with_message("Can't count the departures. See the receiver's log for the cause."),
    };
    if departures.days.is_none() {
        return with_message(why_no_days(departures));
    }

    let table = if context.query.url.is_filtered() {
        Some(selection_table(context, departures))
    } else {
        groups_table(context, departures)
    };
    Card {
        note: summary(context, departures),
        chart: chart(context, departures),
        message: table.is_none().then(|| why_no_groups(departures).into()),
        tables: Vec::from_iter(table),
        footnote: Some(footnote(departures)),
        ..card
    }
}

/// Returns a text such as `653 left, or 12% every 4 weeks`.
fn summary(context: &Context<'_>, departures: &Departures) -> String {
    let left = count(departures.selection.left, is_selection_estimated(context, departures));
    match departures.share_in_four_weeks().map(|share| 100.0 * share) {
        None | Some(0.0) => format!("{left} left"),
        Some(..1.0) => format!("{left} left, or under 1% every 4 weeks"),
        Some(percent) => format!("{left} left, or {percent:.0}% every 4 weeks"),
    }
}

/// Builds the chart of the whole weeks. A shorter first week would look like a rise after it.
fn chart(context: &Context<'_>, departures: &Departures) -> Option<Chart> {
    let weeks: Vec<_> =
        departures.weeks.iter().filter(|week| *week.days.end() - *week.days.start() == WEEK - 1).collect();
    if weeks.len() < 2 {
        return None;
    }

    let name =
        if is_selection_estimated(context, departures) { "Left in this week (≈)" } else { "Left in this week" };
    let points = weeks.iter().map(|week| Some(Point::Installations(context.audience().count(week.left))));
    Some(Chart {
        kind: ChartKind::Area,
        days: weeks.iter().map(|week| *week.days.start()).collect(),
        days_without_reports: Vec::new(),
        series: vec![Series { name: name.to_owned(), colour: Colour::Numbered(0), points: points.collect() }],
        unit: Unit::NONE,
        axis_title: Some("Left per week. Some of the latest may return.".to_owned()),
    })
}

fn groups_table(context: &Context<'_>, departures: &Departures) -> Option<Table> {
    if departures.groups.is_empty() {
        return None;
    }

    let row = |group: &Group| {
        let mut cells = compared_cells(group, departures.is_sampled);
        cells.push(active_cell(context, group));
        Row::new(row_name(context, group.filter.conditions()), cells)
    };

    let mut columns = compared_columns();
    columns.push(Column::named("Active now"));
    let table = Table::new(TableKind::Departures, columns, departures.groups.iter().map(row).collect());
    Some(Table { heading: Some(Name::new("Leave more often than installations of their age and size")), ..table })
}

/// Builds the row of a filtered page. It has only "Left" if the filter leaves no other peers to compare with.
fn selection_table(context: &Context<'_>, departures: &Departures) -> Table {
    let group = &departures.selection;
    let name = match group.filter.conditions() {
        conditions @ [_] => row_name(context, conditions),
        _ => Name::new("Selected"),
    };

    let mut columns = compared_columns();
    let mut cells = compared_cells(group, departures.is_sampled);
    let mut heading = None;
    if Departures::selects_whole_peers(context.query) {
        columns.truncate(1);
        cells.truncate(1);
    } else {
        columns.push(Column::named("Active now"));
        cells.push(Cell::number(group.active.map(grouped)));
        heading = Some(Name::new("Compared with other installations of their age and size"));
    }
    Table { heading, ..Table::new(TableKind::Departures, columns, vec![Row::new(name, cells)]) }
}

fn compared_columns() -> Vec<Column> {
    ["Left", "Expected", "Factor"].map(Column::named).into()
}

fn compared_cells(group: &Group, is_estimated: bool) -> Vec<Cell> {
    let left = count(group.left, is_estimated);
    let expected = group.expected().map(|expected| match expected {
        // 0 means that no other peer left.
        0.0 => "0".to_owned(),
        ..1.0 => "<1".to_owned(),
        _ => count(expected.round() as u64, is_estimated),
    });
    let factor = group.factor.map(|factor| match factor {
        f64::INFINITY => "only these".to_owned(),
        ..0.1 => format!("{}×", significant(factor, 1)),
        ..9.95 => format!("{factor:.1}×"),
        _ => format!("{}×", grouped(factor.round() as u64)),
    });
    [Some(left), expected, factor].map(Cell::number).into()
}

/// Links to the group's overview even if none is active, because that has its departures in each week.
fn active_cell(context: &Context<'_>, group: &Group) -> Cell {
    let Some(active) = group.active.map(grouped) else { return Cell::UnknownNumber };

    let url = context.query.url.with(|url| url.selection = group.filter.clone()).to_string();
    let label = format!("{active}: {}", context.filter_name(group.filter.conditions()).plain());
    Cell::Number(Text { words: active, link: Some(Link { url, label }) })
}

fn why_no_days(departures: &Departures) -> &'static str {
    if departures.is_filter_too_new {
        "A departure takes over two weeks of silence, and the filter's values aren't known that far back."
    } else if departures.has_expired_days {
        "Too many days have expired to tell who left. That takes over three weeks of recent reports, and a --retention that keeps them."
    } else {
        "It is too early to tell. An installation has left if it reported at least weekly, and has then been silent for \
         over two weeks."
    }
}

fn why_no_groups(departures: &Departures) -> String {
    if departures.selection.left < MIN_FOR_SEARCH {
        format!("Fewer than {MIN_FOR_SEARCH} departures are too few to search for groups that leave more often.")
    } else {
        "No group stands out from the installations of its age and size.".to_owned()
    }
}

fn footnote(departures: &Departures) -> String {
    let mut sentences = Vec::new();
    if let Some(days) = &departures.days {
        let dates = Dates::since(*days.start());
        sentences.push(format!(
            "Those who left have been silent for over two weeks. They sent their last report between {} and {}, and count \
             with that day's values.",
            dates.long(*days.start()),
            dates.long(*days.end())
        ));
    }
    if departures.has_expired_days {
        sentences.push("Earlier days have expired.".to_owned());
    }

    let has_factor = departures.selection.factor.is_some() || !departures.groups.is_empty();
    if has_factor {
        sentences.push("“Expected” is how many would have left at the rate of the others.".to_owned());
        if departures.groups.len() > 1 {
            sentences.push("Groups can overlap.".to_owned());
        }
        sentences.push("These are signs, not proven causes.".to_owned());
    }
    sentences.join(" ")
}

/// The fleet's own departures are exact even if only some days are read for the rest.
fn is_selection_estimated(context: &Context<'_>, departures: &Departures) -> bool {
    departures.is_sampled && context.query.url.is_filtered()
}

fn count(count: u64, is_estimated: bool) -> String {
    if is_estimated { format!("≈\u{a0}{}", grouped(count)) } else { grouped(count) }
}
