//! Writes a rate as people would: `0.20% of requests`, or `3.4 MiB per upload`.

use std::ops::RangeInclusive;

use super::format::{PERCENTILE_DIGITS, TOTAL_DIGITS, Unit, capitalized, significant};
use super::names::FieldName;
use crate::catalogue::Catalogue;
use crate::catalogue::field::Field;
use crate::values::ranges::singular;

/// Rates per byte would be too small to read, so they are shown per 2^20 bytes.
const MIB_EXPONENT: i64 = 20;

/// Both counters are stored rounded, so a rate in this range can't be told from 100%.
const NEARLY_ALL: RangeInclusive<f64> = 0.95..=1.05;

/// The way in which one page writes all values of a rate.
pub(super) enum RateFormat {
    Percent {
        /// What the denominator counts, such as `requests`.
        of: String,
    },
    Per {
        unit: Unit,
        /// One of what the denominator counts, such as `upload` or `MiB`.
        each: String,
        /// How much of the denominator `each` is.
        size: f64,
    },
}

impl RateFormat {
    /// Chooses a percentage if both counters have the same unit, and the `highest` rate is at most about 100%.
    pub(super) fn new(counter: &Field, denominator: &Field, highest: f64, catalogue: &Catalogue) -> Self {
        let unit = Unit::of(counter);
        let mut words = counted_words(denominator, catalogue);

        let (each, size) = match Unit::of(denominator) {
            same if same == unit && highest <= *NEARLY_ALL.end() => return Self::Percent { of: words.join(" ") },
            Unit::Bytes { exponent } => ("MiB".to_owned(), 2_f64.powi((MIB_EXPONENT - exponent) as i32)),
            Unit::Other(suffix) if !suffix.is_empty() => (singular(&suffix).trim_start().to_owned(), 1.0),
            _ => {
                if let Some(noun) = words.iter_mut().rfind(|word| is_plural(word)) {
                    *noun = singular_of(noun);
                }
                (words.join(" "), 1.0)
            }
        };
        Self::Per { unit, each, size }
    }

    /// Formats a rate below its [heading](Self::heading), such as `0.20%` or `3.4 MiB`.
    pub(super) fn amount(&self, rate: f64) -> String {
        match self {
            Self::Percent { .. } if self.is_estimate(rate) => format!("≈\u{a0}{:.0}%", 100.0 * rate),
            Self::Percent { .. } => percent(rate),
            Self::Per { unit: unit @ Unit::Bytes { .. }, size, .. } => unit.amount(rate * size, TOTAL_DIGITS),
            Self::Per { unit, size, .. } => unit.amount(rate * size, PERCENTILE_DIGITS),
        }
    }

    /// Returns whether a rate's [amount](Self::amount) is marked with ≈.
    pub(super) fn is_estimate(&self, rate: f64) -> bool {
        matches!(self, Self::Percent { .. }) && NEARLY_ALL.contains(&rate)
    }

    /// Returns what follows an [amount](Self::amount), such as `of requests` or `per upload`.
    pub(super) fn relation(&self) -> String {
        match self {
            Self::Percent { of } => format!("of {of}"),
            Self::Per { each, .. } => format!("per {each}"),
        }
    }

    /// Returns the heading of a column or an axis. `name` is that of the rate, which suffices for percentages.
    pub(super) fn heading(&self, name: &str) -> String {
        match self {
            Self::Percent { .. } => name.to_owned(),
            Self::Per { .. } => capitalized(&self.relation()),
        }
    }

    /// Returns the unit of a chart, and the factor that converts a rate to it.
    pub(super) fn chart_unit(&self) -> (Unit, f64) {
        match self {
            Self::Percent { .. } => (Unit::Other("%".to_owned()), 100.0),
            Self::Per { unit, size, .. } => (unit.clone(), *size),
        }
    }
}

/// Formats a fraction as a percentage with two significant digits, such as `0.20%` or `97%`.
pub(super) fn percent(fraction: f64) -> String {
    if fraction == 0.0 {
        return "0%".to_owned();
    }
    if (0.995..1.0).contains(&fraction) {
        return ">99%".to_owned();
    }

    format!("{}%", with_two_digits(100.0 * fraction))
}

/// Formats the ratio of two rates, such as `2.6×` or `0.33×`.
pub(super) fn factor(ratio: f64) -> String {
    if ratio == 0.0 { "0×".to_owned() } else { format!("{}×", with_two_digits(ratio)) }
}

/// Formats a number other than 0 with at least two significant digits, keeping a final zero.
fn with_two_digits(number: f64) -> String {
    // Round first, because 9.97 has one decimal place less than 9.9.
    let decimals = (1.0 - significant(number, 2).abs().log10().floor()).max(0.0) as usize;
    format!("{number:.decimals$}")
}

/// Returns the words for what a counter counts. A title such as "Served" needs its section: `requests served`.
fn counted_words(counter: &Field, catalogue: &Catalogue) -> Vec<String> {
    let FieldName { section, title } = FieldName::new(counter, catalogue);
    let mut words: Vec<_> = title.split(' ').map(without_capital).collect();

    if !words.iter().any(|word| is_plural(word))
        && let Some(section) = section.filter(|section| is_plural(section))
    {
        words.splice(0..0, section.split(' ').map(without_capital));
    }
    words
}

/// Converts a word to lower case, unless it has further capitals, as `HTTP` has.
fn without_capital(word: &str) -> String {
    if word.chars().skip(1).any(char::is_uppercase) { word.to_owned() } else { word.to_lowercase() }
}

fn is_plural(word: &str) -> bool {
    word.ends_with('s') && !["ss", "us", "is"].iter().any(|ending| word.ends_with(ending))
}

fn singular_of(plural: &str) -> String {
    if let Some(stem) = plural.strip_suffix("ies") {
        return format!("{stem}y");
    }

    let has_es = ["ches", "shes", "sses", "xes"].iter().any(|ending| plural.ends_with(ending));
    plural.trim_suffix(if has_es { "es" } else { "s" }).to_owned()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// Writes the rate of a counter in `unit`, whose denominator has this path and unit.
    fn written(rate: f64, unit: Option<&str>, per: &str, unit_of_per: Option<&str>) -> String {
        let mut catalogue = Catalogue::default();
        let fields = json!([
            { "path": "x", "type": "count", "unit": unit },
            { "path": per, "type": "count", "unit": unit_of_per },
        ]);
        catalogue.add(&fields.to_string()).unwrap();

        let format = RateFormat::new(&catalogue.fields()[0], &catalogue.fields()[1], rate, &catalogue);
        format!("{} {}", format.amount(rate), format.relation())
    }

    #[test]
    fn rate_is_a_percentage_only_for_a_part_of_its_denominator() {
        assert_eq!(written(0.002, None, "requests.served", None), "0.20% of requests served");
        assert_eq!(written(0.5, Some("bytes"), "uploads", Some("bytes")), "50% of uploads");
        assert_eq!(written(3.4, None, "shop.searches", None), "3.4 per search");
        assert_eq!(written(0.25, Some("ms"), "db.sqlQueries", None), "0.25 ms per SQL query");
        assert_eq!(written(3.4, Some("MB"), "uploads.completed", None), "3.4 MiB per upload completed");
    }

    #[test]
    fn rate_near_100_percent_is_marked_as_an_estimate() {
        assert_eq!(written(0.94, None, "probes", None), "94% of probes");
        assert_eq!(written(0.95, None, "probes", None), "≈\u{a0}95% of probes");
        assert_eq!(written(1.0, None, "probes", None), "≈\u{a0}100% of probes");
        assert_eq!(written(1.05, None, "probes", None), "≈\u{a0}105% of probes");
        assert_eq!(written(1.1, None, "probes", None), "1.1 per probe");
    }

    #[test]
    fn denominator_with_a_unit_is_named_by_it() {
        assert_eq!(written(0.002, None, "running", Some("hours")), "0.002 per hour");
        assert_eq!(written(0.002, None, "sent", Some("KB")), "2 per MiB");
    }

    #[test]
    fn percentages_have_two_significant_digits() {
        let texts = [0.0, 0.000_012_3, 0.002, 0.08, 0.099_7, 0.974, 0.999, 1.0, 1.26].map(percent);

        assert_eq!(texts, ["0%", "0.0012%", "0.20%", "8.0%", "10%", "97%", ">99%", "100%", "126%"]);
    }
}
