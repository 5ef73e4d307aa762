//! A downloadable table, and the CSV and JSON encodings of its cells.

use serde_json::Value;

use crate::dashboard::audience::{Audience, DisplayCount};
use crate::values::day::Day;

/// The significant digits to keep in a sum. Any more would show floating-point error, as in 0.30000000000000004.
const SUM_DIGITS: usize = 12;

#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Sheet {
    pub(super) columns: Vec<String>,
    pub(super) rows: Vec<Vec<SheetCell>>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) enum SheetCell {
    Day(Day),
    Text(String),
    Flag(bool),
    Number(i64),
    Fraction(serde_json::Number),
    /// A count that is too small to show on a public dashboard.
    Hidden,
    Unknown,
}

impl SheetCell {
    /// Creates a cell for an integer, which is rounded or hidden on a public dashboard.
    pub(super) fn number(audience: Audience, number: Option<i64>) -> Self {
        let Some(number) = number else { return Self::Unknown };
        match audience.count(number.unsigned_abs()).into() {
            Self::Number(size) => Self::Number(size * number.signum()),
            hidden => hidden,
        }
    }

    pub(super) fn sum(sum: f64) -> Self {
        Self::amount(sum, SUM_DIGITS)
    }

    /// Rounds a number to `digits` significant digits, but never drops digits before the decimal point.
    pub(super) fn amount(number: f64, digits: usize) -> Self {
        let has_room_for_fraction = number.abs() < 10_f64.powi(digits as i32);
        let rounded = if has_room_for_fraction {
            format!("{number:.*e}", digits - 1).parse().unwrap_or(number)
        } else {
            number.round()
        };

        // Write integers as `2`, because JSON consumers with integer columns would reject `2.0`.
        let fits_integer = rounded.fract() == 0.0 && rounded.abs() < i64::MAX as f64;
        match serde_json::Number::from_f64(rounded) {
            Some(fraction) if !fits_integer => Self::Fraction(fraction),
            _ => Self::Number(rounded as i64),
        }
    }

    pub(super) fn csv(&self) -> String {
        match self {
            Self::Day(day) => day.to_string(),
            Self::Text(text) => csv_text(text),
            Self::Flag(flag) => flag.to_string(),
            Self::Number(number) => number.to_string(),
            Self::Fraction(number) => number.to_string(),
            Self::Hidden => DisplayCount::BelowMinimum.to_string(),
            Self::Unknown => String::new(),
        }
    }

    pub(super) fn json(&self) -> Value {
        match self {
            Self::Day(day) => day.to_string().into(),
            Self::Text(text) => text.as_str().into(),
            Self::Flag(flag) => (*flag).into(),
            Self::Number(number) => (*number).into(),
            Self::Fraction(number) => number.clone().into(),
            Self::Hidden => DisplayCount::BelowMinimum.to_string().into(),
            Self::Unknown => Value::Null,
        }
    }
}

impl From<DisplayCount> for SheetCell {
    fn from(shown: DisplayCount) -> Self {
        match shown {
            DisplayCount::Number(number) => Self::Number(number.cast_signed()),
            DisplayCount::BelowMinimum => Self::Hidden,
        }
    }
}

/// Quotes a CSV field, and prevents formula injection by putting an apostrophe before anything that starts like a
/// formula. That includes text after a semicolon, where spreadsheets in many locales split cells even inside quotes.
fn csv_text(text: &str) -> String {
    let mut safe = String::with_capacity(text.len() + 2);
    let mut begins_cell = true;

    for character in text.chars() {
        if begins_cell && ['=', '+', '-', '@', '\t', '\r', '\n', '＝', '＋', '－', '＠'].contains(&character) {
            safe.push('\'');
        }
        begins_cell = [';', '\t', '\r', '\n'].contains(&character) || (begins_cell && character == '"');
        safe.push(character);
    }

    format!("\"{}\"", safe.replace('"', "\"\""))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sums_drop_floating_point_noise_but_keep_significant_digits() {
        for (sum, expected) in [
            (0.1 + 0.2, "0.3"),
            (-0.004, "-0.004"),
            (1.999_999_999_999_999_8, "2"),
            (1_234_567.25, "1234567.25"),
            (1_234_567_890_123_456.0, "1234567890123456"),
            (1.8e19, "1.8e+19"),
            (-1.8e19, "-1.8e+19"),
            (0.0, "0"),
        ] {
            let cell = SheetCell::sum(sum);
            assert_eq!(cell.csv(), expected);
            assert_eq!(cell.json().to_string(), expected);
        }
    }

    #[test]
    fn csv_escaping_prevents_formula_injection() {
        for (text, expected) in [
            ("Ubuntu", r#""Ubuntu""#),
            ("a\"b,c", r#""a""b,c""#),
            ("=HYPERLINK(\"x\")", r#""'=HYPERLINK(""x"")""#),
            ("@SUM(1)", r#""'@SUM(1)""#),
            ("-1", r#""'-1""#),
            ("x;=1+1;", r#""x;'=1+1;""#),
            ("x;\"=1+1", r#""x;""'=1+1""#),
            ("x;y-1", r#""x;y-1""#),
        ] {
            assert_eq!(csv_text(text), expected);
        }
    }
}
