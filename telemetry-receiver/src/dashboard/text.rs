//! How pages write the names of fields and values, numbers and days, and how exact they are.

use std::fmt;

use crate::catalogue::Catalogue;
use crate::catalogue::field::{Field, Kind};
use crate::catalogue::filter::{Condition, Values};
use crate::catalogue::guess::patterns::words;
use crate::values::day::Day;
use crate::values::ranges::{Range, Scale, bytes, exponent_of_bytes, suffix};

/// With fewer installations, the page says `3 of 8` instead of a share, and compares nothing.
pub(crate) const FEW: u64 = 20;

/// `1,190`.
pub(crate) fn grouped(number: u64) -> String {
    let digits = number.to_string();
    let thousands: Vec<_> = digits.as_bytes().rchunks(3).rev().map(String::from_utf8_lossy).collect();
    thousands.join(",")
}

/// `+9`, or `−9` with a real minus sign.
pub(crate) fn signed(number: i64) -> String {
    let sign = ["−", "", "+"][(number.signum() + 1) as usize];
    format!("{sign}{}", grouped(number.unsigned_abs()))
}

/// The first letter as a capital.
pub(crate) fn capitalized(text: &str) -> String {
    let mut characters = text.chars();
    characters.next().map(|first| first.to_uppercase().chain(characters).collect()).unwrap_or_default()
}

/// `17 Dec`, or `17 Dec 2025` if that is long ago.
pub(crate) fn short_day(day: Day) -> String {
    with_year(day, "%-d %b")
}

/// `17 December`.
pub(crate) fn long_day(day: Day) -> String {
    with_year(day, "%-d %B")
}

/// `December`.
pub(crate) fn month_name(day: Day) -> String {
    with_year(day, "%B")
}

/// Adds the year after 300 days. Otherwise, it could be taken for this year's.
fn with_year(day: Day, format: &str) -> String {
    let year = if Day::today().0 - day.0 > 300 { " %Y" } else { "" };
    day.date().strftime(&format!("{format}{year}")).to_string()
}

/// How many installations have a value, and how many report its field.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Part {
    pub(crate) count: u64,
    pub(crate) of: u64,
}

/// How exact the numbers of a page are.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Precision {
    Exact,
    /// Rounded to tens, and hidden below 10. Percentages, too.
    Tens,
}

/// The least number of a public page.
const LEAST: u64 = 10;

/// A number as a page may show it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct Shown {
    /// 0 if hidden.
    pub(crate) value: u64,
    pub(crate) is_hidden: bool,
}

impl Precision {
    pub(crate) fn count(self, exact: u64) -> Shown {
        match self {
            Self::Exact => Shown { value: exact, is_hidden: false },
            Self::Tens if exact == 0 || exact >= LEAST => Shown { value: (exact + 5) / 10 * 10, is_hidden: false },
            Self::Tens => Shown { value: 0, is_hidden: true },
        }
    }

    /// `42%`, or `of 8` if there are few. Only none is `0%`, and only all is `100%`.
    pub(crate) fn share(self, Part { count, of }: Part) -> String {
        match self {
            Self::Exact if of < FEW => format!("of {of}"),
            Self::Tens if self.count(count).is_hidden || of < LEAST => String::new(),
            _ => match self.percent(Part { count, of }) {
                0 if count > 0 && self == Self::Tens => "under 10%".to_owned(),
                0 if count > 0 => "<1%".to_owned(),
                100 if count < of && self == Self::Exact => ">99%".to_owned(),
                percent => format!("{percent}%"),
            },
        }
    }

    /// A share as a number, for bars and differences.
    pub(crate) fn percent(self, Part { count, of }: Part) -> u64 {
        let step = match self {
            Self::Exact => 1,
            Self::Tens if self.count(count).is_hidden => return 0,
            Self::Tens => 10,
        };
        let (steps, of) = (count.min(of) * 100 / step, of.max(1));
        (2 * steps + of) / (2 * of) * step
    }
}

impl fmt::Display for Shown {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.is_hidden { f.write_str("fewer than 10") } else { f.write_str(&grouped(self.value)) }
    }
}

const SPANS: [(f64, &str); 4] = [(86_400.0, "days"), (3_600.0, "hours"), (60.0, "minutes"), (1.0, "seconds")];
const LARGE: [(f64, &str); 3] = [(1e12, "trillion"), (1e9, "billion"), (1e6, "million")];

/// The release of reports without a version.
pub(crate) const UNKNOWN: &str = "Unknown";

/// So many digits are shown. Medians and sums are not exact, and have fewer.
pub(crate) const ROUGH: usize = 2;
const EXACT: usize = 15;

/// The title in the catalogue, or the words of the path.
pub(crate) fn title(field: &Field) -> String {
    let words = || words(&field.path.replace("enabled", "_enabled")).join(" ");
    field.title.clone().unwrap_or_else(|| capitalized(&words()))
}

/// The name of conditions on one field, such as `0`, `25.0 and older`, or `Debian 12` for a name and its version.
pub(crate) fn name_of_values(catalogue: &Catalogue, conditions: &[Condition]) -> String {
    let values = |condition: &Condition| {
        let name = |(path, values): &(String, Values)| name(catalogue.field(path), values);
        condition.values.iter().map(name).collect::<Vec<_>>().join(" or ")
    };
    conditions.iter().map(values).collect::<Vec<_>>().join(" ")
}

fn name(field: Option<&Field>, values: &Values) -> String {
    match (values, field) {
        (Values::Exactly(value), Some(field)) if field.kind == Kind::Flag => {
            if value == "true" { "Yes" } else { "No" }.to_owned()
        }
        (Values::Exactly(value), _) if value.is_empty() => UNKNOWN.to_owned(),
        (Values::Exactly(value), field) => field.and_then(|field| field.names.get(value)).unwrap_or(value).clone(),
        (Values::Range(range), Some(field)) => name_of_range(range, field),
        (Values::Range(range), None) => range.parameter(),
        (Values::Versions(Some(from), Some(to)), _) if from == to => from.clone(),
        (Values::Versions(Some(from), Some(to)), _) => format!("{from} to {to}"),
        (Values::Versions(Some(from), None), _) => format!("{from} and newer"),
        (Values::Versions(None, Some(to)), _) => format!("{to} and older"),
        (Values::Versions(None, None), _) => "Any".to_owned(),
    }
}

/// Such as `5 to 16`, `Over 256` or `2 to 4 GB`.
fn name_of_range(range: &Range, field: &Field) -> String {
    let (is_whole, exponent) = (range.scale == Scale::Whole, exponent(field));
    let amount = |number| amount(field, number, EXACT);
    let below = range.low().map(|low| if is_whole && range.first > 0 { low - 1.0 } else { low });
    // Sizes are powers of two.
    let name = match (if exponent.is_some() { below } else { range.low() }, range.high()) {
        _ if range.scale == Scale::Spans => capitalized(&range.name(None)),
        (Some(0.0), Some(0.0)) if is_whole && exponent > Some(0) => {
            format!("Under {}", bytes(exponent.unwrap_or_default()))
        }
        (None, None) => "Any".to_owned(),
        (Some(_), None) if range.first == 1 => "Any".to_owned(),
        (Some(_), None) => format!("Over {}", amount(below.unwrap_or_default())),
        (Some(low), Some(high)) if low == high => amount(low),
        (None | Some(0.0), Some(high)) => format!("Up to {}", amount(high)),
        (Some(low), Some(high)) => {
            let (low, high) = (amount(low), amount(high));
            let unit =
                high.trim_start_matches(|character: char| character.is_ascii_digit() || "-,.".contains(character));
            format!("{} to {high}", low.strip_suffix(unit).unwrap_or(&low))
        }
    };
    field.names.get(&name).cloned().unwrap_or(name)
}

fn unit(field: &Field) -> Option<&str> {
    field.page_unit.as_deref().or(field.unit.as_deref())
}

fn exponent(field: &Field) -> Option<i64> {
    unit(field).and_then(exponent_of_bytes)
}

/// A number with its unit, such as `16 GB`, `19 days` or `1.2 million`.
pub(crate) fn amount(field: &Field, number: f64, digits: usize) -> String {
    let size = number.abs();
    if field.kind == Kind::TimeSpan {
        // 60 minutes, not 1 hours.
        let (length, unit) = SPANS.into_iter().find(|(length, _)| size >= 2.0 * length).unwrap_or((1.0, "seconds"));
        return format!("{} {unit}", plain(number / length, digits));
    }
    if let Some(exponent) = exponent(field) {
        let power = 10 * ((size.log2() + exponent as f64) / 10.0).floor().max(0.0) as i64;
        let number = number * 2_f64.powi((exponent - power) as i32);
        return format!("{} {}", plain(number, digits), bytes(power).trim_start_matches("1 "));
    }
    match LARGE.iter().find(|(large, _)| size >= *large) {
        Some((large, name)) => format!("{} {name}{}", plain(number / large, digits), suffix(unit(field))),
        None => plain(number, digits) + &suffix(unit(field)),
    }
}

/// `16,384`, `2.5` or `0.04`.
fn plain(number: f64, digits: usize) -> String {
    let rounded = |number: f64, digits: usize| format!("{number:.*e}", digits - 1).parse().unwrap_or(number);
    let size = rounded(number.abs(), digits);
    let text = if size >= 9.95 { grouped(size.round() as u64) } else { rounded(size, 2).to_string() };
    if number < 0.0 { format!("-{text}") } else { text }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shares_are_as_exact_as_the_page() {
        let share = |precision: Precision, (count, of)| precision.share(Part { count, of });
        for (part, exact, public) in [
            ((0, 90), "0%", "0%"),
            ((1, 1000), "<1%", ""),
            ((12, 1000), "1%", "under 10%"),
            ((60, 90), "67%", "70%"),
            ((999, 1000), ">99%", "100%"),
            ((90, 90), "100%", "100%"),
            ((3, 8), "of 8", ""),
            ((15, 24), "63%", "60%"),
        ] {
            assert_eq!([share(Precision::Exact, part), share(Precision::Tens, part)], [exact, public], "{part:?}");
        }
    }

    #[test]
    fn a_day_long_ago_has_its_year() {
        let texts = |day: Day| [short_day(day), long_day(day), month_name(day)];
        assert_eq!(texts(Day(20_000)), ["4 Oct 2024", "4 October 2024", "October 2024"]);
        let year = Day::today().date().year().to_string();
        assert!(texts(Day::today()).iter().all(|text| !text.contains(&year)));
    }

    #[test]
    fn paths_become_titles() {
        let mut catalogue = Catalogue::default();
        let expected = [
            ("info.withoutASecondFactor", "Info without a second factor"),
            ("SAMLenabled", "Saml enabled"),
            ("num_open_files", "Num open files"),
            ("größe", "Größe"),
            ("plugins[].name", "Plugins name"),
            ("loans.*", "Loans"),
        ];
        let fields = expected.map(|(path, _)| serde_json::json!({ "path": path, "type": "count" }));
        catalogue.add(&serde_json::json!(fields).to_string()).unwrap();
        let found = expected.map(|(path, _)| title(catalogue.field(path).unwrap()));
        assert_eq!(found, expected.map(|(_, title)| title));
    }
}
