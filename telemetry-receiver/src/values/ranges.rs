//! The fixed ranges in which numbers and time spans are counted.
//!
//! The database has the index of a range, so the ranges never change.

/// The unit of the numbers in a range.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Scale {
    /// 0, 1, 2, 3 to 4, 5 to 8, and so on.
    Whole,
    /// Above 0.1 up to 0.2, up to 0.5, up to 1, and so on.
    Fractions,
    /// In seconds.
    Spans,
}

/// Neighbouring ranges, by their indexes. `i64::MIN` and `i64::MAX` are open ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Range {
    pub(crate) scale: Scale,
    pub(crate) first: i64,
    pub(crate) last: i64,
}

/// Where the ranges of time spans begin, in seconds, and their names.
const SPANS: [(i64, &str); 10] = [
    (0, "under a minute"),
    (60, "1 to 60 minutes"),
    (3_600, "1 to 6 hours"),
    (6 * 3_600, "6 to 24 hours"),
    (86_400, "1 to 7 days"),
    (7 * 86_400, "7 to 30 days"),
    (30 * 86_400, "30 to 90 days"),
    (90 * 86_400, "90 to 180 days"),
    (180 * 86_400, "180 to 365 days"),
    (365 * 86_400, "over a year"),
];

/// The index of the range of a number. Numbers below 0 have the same ranges, with negative indexes.
fn find(number: i64) -> i64 {
    let size = number.unsigned_abs();
    let index = if size == 0 { 0 } else { i64::from(u64::BITS - (size - 1).leading_zeros()) + 1 };
    index * number.signum()
}

/// The same for a fraction. The ranges end at 1, 2 and 5 times each power of ten.
fn find_fraction(number: f64) -> i64 {
    // Exact, unlike a logarithm: 0.2 is `2e-1`.
    let text = format!("{:e}", number.abs());
    let (digits, exponent) = text.split_once('e').unwrap_or(("0", "0"));
    let (digits, exponent): (f64, i64) = (digits.parse().unwrap_or_default(), exponent.parse().unwrap_or_default());
    let step = FRACTION_STEPS.iter().position(|step| digits <= f64::from(*step)).unwrap_or(FRACTION_STEPS.len());
    match number {
        0.0 => 0,
        // All smaller ones are in the first range.
        number => (3 * (exponent + SMALLEST_FRACTION) + step as i64 + 1).max(1) * if number < 0.0 { -1 } else { 1 },
    }
}

/// The ends of the ranges of fractions between two powers of ten.
const FRACTION_STEPS: [u8; 3] = [1, 2, 5];

/// The first range of fractions ends at 10^-9.
const SMALLEST_FRACTION: i64 = 9;

/// The same for a time span.
fn find_span(seconds: i64) -> i64 {
    SPANS.iter().rposition(|(start, _)| seconds >= *start).unwrap_or_default() as i64
}

/// The roundest time between two others, such as 24 hours, as many settings have it.
pub(crate) fn round_span(low: f64, high: f64) -> Option<f64> {
    [86_400.0, 3_600.0, 60.0].into_iter().map(|unit| (low / unit).ceil() * unit).find(|span| *span < high)
}

impl Scale {
    /// The ends of one range. Of fractions, the range of 0 to 1 begins above 0. A time span is shorter than the second end.
    fn ends(self, index: i64) -> (f64, f64) {
        if index < 0 {
            let (low, high) = self.ends(-index);
            // Not -0.
            return (0.0 - high, 0.0 - low);
        }
        match self {
            Self::Whole if index < 3 => (index as f64, index as f64),
            Self::Whole => (power_of_two(index - 2) + 1.0, power_of_two(index - 1)),
            Self::Fractions => (end_of_fractions(index - 1), end_of_fractions(index)),
            Self::Spans => {
                let start = |index| SPANS.get(index as usize).map_or(f64::INFINITY, |(start, _)| *start as f64);
                (start(index), start(index + 1))
            }
        }
    }

    /// The lowest and the highest number in a part of a range. Both arguments are shares of the range.
    pub(crate) fn part(self, index: i64, start: f64, size: f64) -> (f64, f64) {
        if index < 0 {
            let (low, high) = self.part(-index, start, size);
            return (-high, -low);
        }
        let (low, high) = self.ends(index);
        match self {
            _ if low == high || high.is_infinite() => (low, low),
            Self::Whole => {
                let (below, width) = (low - 1.0, high - low + 1.0);
                let first = (below + width * start).floor() + 1.0;
                (first, (below + width * (start + size)).ceil().max(first))
            }
            Self::Fractions | Self::Spans => (low + (high - low) * start, low + (high - low) * (start + size)),
        }
    }

    /// The index of the range that contains a number.
    pub(super) fn find(self, number: f64) -> i64 {
        match self {
            Self::Whole => find(number as i64),
            Self::Fractions => find_fraction(number),
            Self::Spans => find_span(number as i64),
        }
    }

    /// The range of another scale that has the middle of this one.
    pub(crate) fn convert(self, index: i64, to: Self) -> i64 {
        let (low, high) = self.part(index, 0.0, 1.0);
        to.find((low + high) / 2.0)
    }

    /// The place of a number in its range, from 0 to almost 1.
    pub(super) fn place(self, number: f64, index: i64) -> f64 {
        let (low, high) = self.ends(index.abs());
        let width = if self == Self::Whole { high - low + 1.0 } else { high - low };
        if width > 0.0 { ((number.abs() - low) / width).clamp(0.0, 0.999) } else { 0.0 }
    }
}

/// Exact up to 2^1023.
fn power_of_two(exponent: i64) -> f64 {
    2_f64.powi(exponent.try_into().unwrap_or(i32::MAX))
}

fn end_of_fractions(index: i64) -> f64 {
    let Ok(place) = usize::try_from(index - 1) else { return 0.0 };
    let (step, exponent) = (FRACTION_STEPS[place % FRACTION_STEPS.len()], place / FRACTION_STEPS.len());
    format!("{step}e{}", exponent as i64 - SMALLEST_FRACTION).parse().unwrap_or_default()
}

impl Range {
    pub(crate) fn single(scale: Scale, index: i64) -> Self {
        Self { scale, first: index, last: index }
    }

    /// All numbers above 0. A URL can't tell the first range of fractions from 0, so fractions begin at 10^-9.
    pub(crate) fn above_zero(scale: Scale) -> Self {
        Self { scale, first: if scale == Scale::Fractions { 2 } else { 1 }, last: i64::MAX }
    }

    pub(crate) fn contains(&self, index: i64) -> bool {
        (self.first..=self.last).contains(&index)
    }

    /// The lowest number, unless that end is open.
    pub(crate) fn low(&self) -> Option<f64> {
        (self.first != i64::MIN).then(|| self.scale.ends(self.first).0)
    }

    /// The highest number, unless that end is open.
    pub(crate) fn high(&self) -> Option<f64> {
        (self.last != i64::MAX).then(|| self.scale.ends(self.last).1)
    }

    /// The ranges between two numbers. `None` if one of them is inside a range.
    fn between(scale: Scale, low: Option<f64>, high: Option<f64>) -> Option<Self> {
        if (low, high) == (Some(0.0), Some(0.0)) {
            return Some(Self::single(scale, 0));
        }
        // A fraction can be the end of one range and the beginning of the next one.
        let starts = |low| {
            let index = scale.find(low);
            [index, index + 1].into_iter().find(|index| scale.ends(*index).0 == low)
        };
        let ends = |high| {
            let index = scale.find(high);
            [index, index - 1].into_iter().find(|index| scale.ends(*index).1 == high)
        };
        let (first, last) = (low.map_or(Some(i64::MIN), starts)?, high.map_or(Some(i64::MAX), ends)?);
        (first <= last).then_some(Self { scale, first, last })
    }

    /// Reads what a URL says, such as `1..8`, `9..`, or the name of a time span. The ends of time spans are in seconds.
    pub(crate) fn read(scale: Scale, text: &str) -> Option<Self> {
        if scale == Scale::Spans && !text.contains("..") {
            let index = SPANS.iter().position(|(_, name)| *name == text)?;
            return Some(Self::single(scale, index as i64));
        }

        let number = |text: &str| if text.is_empty() { Some(None) } else { text.parse().ok().map(Some) };
        let (low, high) = text.split_once("..").unwrap_or((text, text));
        if text.is_empty() { None } else { Self::between(scale, number(low)?, number(high)?) }
    }

    /// What a URL says to choose it.
    pub(crate) fn parameter(&self) -> String {
        if self.scale == Scale::Spans && self.first == self.last {
            return self.name(None);
        }
        let text = |end: Option<f64>| end.map(|end| end.to_string()).unwrap_or_default();
        let (low, high) = (text(self.low()), text(self.high()));
        if low == high && !low.is_empty() { low } else { format!("{low}..{high}") }
    }

    /// What programs know it as, with the unit of the field: `3 to 4` or `1 to 2 KB`.
    pub(crate) fn name(&self, unit: Option<&str>) -> String {
        if self.scale == Scale::Spans {
            let span = usize::try_from(self.first).ok().and_then(|index| SPANS.get(index));
            return span.map_or_else(String::new, |(_, name)| (*name).to_owned());
        }
        let size = self.first.saturating_abs();
        if let (Scale::Whole, Some(exponent), 12..) = (self.scale, unit.and_then(exponent_of_bytes), size) {
            let (low, high) = (bytes(size + exponent - 2), bytes(size + exponent - 1));
            return if self.first < 0 {
                between_units(&format!("-{high}"), &format!("-{low}"))
            } else {
                between_units(&low, &high)
            };
        }
        let (low, high) = (self.low().unwrap_or(f64::NEG_INFINITY), self.high().unwrap_or(f64::INFINITY));
        if low == high { format!("{low}{}", suffix(unit)) } else { format!("{low} to {high}{}", suffix(unit)) }
    }
}

/// A unit after a number. The heading already says what is counted, such as cores.
pub(crate) fn suffix(unit: Option<&str>) -> String {
    match unit {
        None => String::new(),
        Some("%") => "%".to_owned(),
        Some(noun)
            if noun.len() > 3
                && noun.bytes().all(|letter| letter.is_ascii_lowercase())
                && !["bytes", "seconds", "minutes", "hours", "days"].contains(&noun) =>
        {
            String::new()
        }
        Some(unit) => format!(" {unit}"),
    }
}

/// Such as 20 for `MB`, which are 2^20 bytes, and 28 for `256 MB`.
pub(crate) fn exponent_of_bytes(unit: &str) -> Option<i64> {
    if let Some((number, unit)) = unit.split_once(' ') {
        let number = number.parse::<u64>().ok().filter(|number| number.is_power_of_two())?;
        return Some(i64::from(number.ilog2()) + exponent_of_bytes(unit)?);
    }
    let prefix = unit.strip_suffix("iB").or_else(|| unit.strip_suffix('B')).filter(|prefix| prefix.len() < 2);
    let prefix = if matches!(unit, "bytes" | "byte") { "" } else { prefix? };
    let position = BYTES.iter().position(|known| known.trim_end_matches('B').eq_ignore_ascii_case(prefix))?;
    Some(10 * position as i64)
}

const BYTES: [&str; 8] = ["B", "KB", "MB", "GB", "TB", "PB", "EB", "ZB"];

/// A power of two, such as `512 MB`.
pub(crate) fn bytes(exponent: i64) -> String {
    let unit = (exponent / 10).clamp(0, BYTES.len() as i64 - 1);
    format!("{} {}", 1_u64 << (exponent - 10 * unit).min(62), BYTES[unit as usize])
}

/// Such as `256 to 512 MB`, or `512 MB to 1 GB`.
pub(crate) fn between_units(low: &str, high: &str) -> String {
    match (low.split_once(' '), high.split_once(' ')) {
        (Some((number, one)), Some((_, other))) if one == other => format!("{number} to {high}"),
        _ => format!("{low} to {high}"),
    }
}

#[cfg(test)]
mod tests {
    use expect_test::expect_file;

    use super::*;

    /// Databases have the indexes, and programs know the names. Both stay.
    #[test]
    fn all_names_are_as_released() {
        let mut text = String::new();
        let mut add = |title: &str, scale, indexes: std::ops::RangeInclusive<i64>, units: &[&str]| {
            text += &format!("{title}\n");
            for index in indexes {
                let names: Vec<_> = units.iter().map(|unit| name(scale, index, unit)).collect();
                text += &format!("{index}: {}\n", names.join(" | "));
            }
            text.push('\n');
        };
        add("Time spans", Scale::Spans, 0..=9, &[""]);
        // Up to 2^53.
        let units = ["", "%", "s", "cores", "bytes", "KB", "MB", "GB", "TB", "PB", "256 MB"];
        add(
            "Whole numbers without a unit, and in %, s, cores, bytes, KB to PB, and 256 MB",
            Scale::Whole,
            -54..=54,
            &units,
        );
        add("Fractions without a unit, and in Hz", Scale::Fractions, -30..=30, &["", "Hz"]);
        expect_file!["../../tests/data/ranges.txt"].assert_eq(&text);
    }

    fn name(scale: Scale, index: i64, unit: &str) -> String {
        Range::single(scale, index).name((!unit.is_empty()).then_some(unit))
    }

    #[test]
    fn numbers_are_in_the_range_with_their_name() {
        for (number, unit, expected) in [
            (0, "", "0"),
            (4, "", "3 to 4"),
            (-5, "", "-8 to -5"),
            (1 << 53, "", "4503599627370497 to 9007199254740992"),
            (100, "bytes", "65 to 128 bytes"),
            (1025, "bytes", "1 to 2 KB"),
            (600 << 20, "bytes", "512 MB to 1 GB"),
            (24_105, "MiB", "16 to 32 GB"),
            (-2000, "KB", "-2 to -1 MB"),
            (40, "%", "33 to 64%"),
            (7, "cores", "5 to 8"),
        ] {
            assert_eq!(name(Scale::Whole, find(number), unit), expected, "{number}");
        }
        for (number, unit, expected) in [
            (-1632.84, "", "-2000 to -1000"),
            (-0.3, "", "-0.5 to -0.2"),
            (-0.0, "", "0"),
            (1e-200, "", "0 to 0.000000001"),
            (0.2, "", "0.1 to 0.2"),
            (0.21, "", "0.2 to 0.5"),
            (3.0, "%", "2 to 5%"),
            (59.95, "Hz", "50 to 100 Hz"),
        ] {
            assert_eq!(name(Scale::Fractions, find_fraction(number), unit), expected, "{number}");
        }
        for (seconds, expected) in [(0, "under a minute"), (3_600, "1 to 6 hours"), (i64::MAX, "over a year")] {
            assert_eq!(name(Scale::Spans, find_span(seconds), ""), expected, "{seconds}");
        }
    }

    #[test]
    fn common_times_are_round() {
        let hours = |low, high| round_span(low * 3600.0, high * 3600.0).map(|span| span / 3600.0);
        assert_eq!(
            [hours(24.0, 26.25), hours(1.94, 2.02), hours(1.47, 1.55)],
            [Some(24.0), Some(2.0), Some(1.483_333_333_333_333_3)]
        );
        assert_eq!(round_span(61.0, 70.0), None);
    }

    #[test]
    fn parts_of_a_range_have_their_own_ends() {
        let eighth = |scale: Scale, index, start| scale.part(index, start, 0.125);
        assert_eq!([0.0, 0.5].map(|start| eighth(Scale::Whole, 3, start)), [(3.0, 3.0), (4.0, 4.0)]);
        assert_eq!([0.0, 0.875].map(|start| eighth(Scale::Whole, 7, start)), [(33.0, 36.0), (61.0, 64.0)]);
        assert_eq!((eighth(Scale::Whole, 0, 0.0), eighth(Scale::Whole, -7, 0.0)), ((0.0, 0.0), (-36.0, -33.0)));
        assert_eq!(
            (eighth(Scale::Fractions, 28, 0.0), eighth(Scale::Spans, 9, 0.5)),
            ((0.5, 0.5625), (31_536_000.0, 31_536_000.0))
        );
    }

    #[test]
    fn an_address_chooses_the_range_that_it_was_made_from() {
        let ranges = [(Scale::Spans, 0..=9), (Scale::Whole, -54..=54), (Scale::Fractions, -30..=30)];
        for (scale, indexes) in ranges {
            for index in indexes.filter(|index| scale != Scale::Fractions || ![-1, 1].contains(index)) {
                let range = Range::single(scale, index);
                assert_eq!(Range::read(scale, &range.parameter()), Some(range), "{}", range.parameter());
            }
        }
        let read = |scale, text| Range::read(scale, text).map(|range| (range.first, range.last));
        let all = (i64::MIN, i64::MAX);
        for (text, expected) in
            [("1..8", (1, 4)), ("-8..2", (-4, 2)), ("9..", (5, all.1)), ("..0", (all.0, 0)), ("..", all)]
        {
            assert_eq!(read(Scale::Whole, text), Some(expected), "{text}");
        }
        for (text, expected) in
            [("0.5..2", (28, 29)), ("0..", (0, all.1)), ("0..1", (0, 28)), ("..0", (all.0, 0)), ("0", (0, 0))]
        {
            assert_eq!(read(Scale::Fractions, text), Some(expected), "{text}");
        }
        assert_eq!(read(Scale::Spans, "2592000.."), Some((6, i64::MAX)));
        assert_eq!(read(Scale::Spans, "..3600"), Some((i64::MIN, 1)));
        assert_eq!(read(Scale::Spans, "100.."), None);
        for text in ["", "7", "2..3", "4..8", "8..1", "1.5", "many", "inf", "NaN"] {
            assert_eq!(read(Scale::Whole, text), None, "{text}");
        }
        for text in ["0.5..1.5", "0.4..1", "1", "2..1", "inf", "NaN"] {
            assert_eq!(read(Scale::Fractions, text), None, "{text}");
        }
    }
}
