use expect_test::expect_file;

use super::*;

/// Databases store the indexes and scripts rely on the names, so neither may change.
#[test]
fn bucket_names_and_indexes_are_stable() {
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

    expect_file!["../../../tests/data/ranges.txt"].assert_eq(&text);
}

fn name(scale: Scale, index: i64, unit: &str) -> String {
    Range::single(scale, index).name((!unit.is_empty()).then_some(unit))
}

#[test]
fn integers_fall_into_the_expected_buckets() {
    for (number, unit, expected) in [
        (0, "", "0"),
        (4, "", "3 to 4"),
        (-5, "", "-8 to -5"),
        (1_i64 << 53, "", "4503599627370497 to 9007199254740992"),
        (100, "bytes", "65 to 128 bytes"),
        (1025, "bytes", "1 to 2 KB"),
        (600 << 20, "bytes", "512 MB to 1 GB"),
        (24_105, "MiB", "16 to 32 GB"),
        (-2000, "KB", "-2 to -1 MB"),
        (40, "%", "33 to 64%"),
        (7, "cores", "5 to 8"),
    ] {
        assert_eq!(name(Scale::Whole, Scale::Whole.find(number as f64), unit), expected, "{number}");
    }
}

#[test]
fn fractions_fall_into_the_expected_buckets() {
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
        assert_eq!(name(Scale::Fractions, Scale::Fractions.find(number), unit), expected, "{number}");
    }
}

#[test]
fn time_spans_fall_into_the_expected_buckets() {
    for (seconds, expected) in [(0, "under a minute"), (3_600, "1 to 6 hours"), (i64::MAX, "over a year")] {
        assert_eq!(name(Scale::Spans, Scale::Spans.find(seconds as f64), ""), expected, "{seconds}");
    }
}

#[test]
fn round_span_prefers_whole_days_then_hours_then_minutes() {
    const HOUR: f64 = 3600.0;

    assert_eq!(round_span(24.0 * HOUR, 26.25 * HOUR), Some(24.0 * HOUR));
    assert_eq!(round_span(1.94 * HOUR, 2.02 * HOUR), Some(2.0 * HOUR));
    assert_eq!(round_span(1.47 * HOUR, 1.55 * HOUR), Some(89.0 * 60.0));
    assert_eq!(round_span(61.0, 70.0), None);
}

#[test]
fn part_returns_the_bounds_of_a_bucket_slice() {
    // Returns the bounds of one eighth of the bucket that contains `number`.
    let eighth = |scale: Scale, number, start| scale.part(scale.find(number), start, 0.125);

    assert_eq!(eighth(Scale::Whole, 0.0, 0.0), (0.0, 0.0));
    assert_eq!(eighth(Scale::Whole, 4.0, 0.0), (3.0, 3.0));
    assert_eq!(eighth(Scale::Whole, 4.0, 0.5), (4.0, 4.0));
    assert_eq!(eighth(Scale::Whole, 64.0, 0.0), (33.0, 36.0));
    assert_eq!(eighth(Scale::Whole, 64.0, 0.875), (61.0, 64.0));
    assert_eq!(eighth(Scale::Whole, -64.0, 0.0), (-36.0, -33.0));
    assert_eq!(eighth(Scale::Fractions, 1.0, 0.0), (0.5, 0.5625));
    // "Over a year" has no upper bound.
    assert_eq!(eighth(Scale::Spans, 1e9, 0.5), (31_536_000.0, 31_536_000.0));
}

#[test]
fn buckets_round_trip_through_url_parameters() {
    // Skip the buckets next to 0, which a URL can't distinguish from 0 itself.
    let fractions = [(Scale::Fractions, -30..=-2), (Scale::Fractions, 0..=0), (Scale::Fractions, 2..=30)];

    for (scale, indexes) in [(Scale::Spans, 0..=9), (Scale::Whole, -54..=54)].into_iter().chain(fractions) {
        for index in indexes {
            let range = Range::single(scale, index);
            assert_eq!(Range::read(scale, &range.parameter()), Some(range), "{}", range.parameter());
        }
    }
}

#[test]
fn url_ranges_can_span_several_buckets() {
    for (scale, text, first, last) in [
        (Scale::Whole, "1..8", 1, 4),
        (Scale::Whole, "-8..2", -4, 2),
        (Scale::Whole, "9..", 5, i64::MAX),
        (Scale::Whole, "..0", i64::MIN, 0),
        (Scale::Whole, "..", i64::MIN, i64::MAX),
        (Scale::Fractions, "0.5..2", 28, 29),
        (Scale::Fractions, "0..", 0, i64::MAX),
        (Scale::Fractions, "0..1", 0, 28),
        (Scale::Fractions, "..0", i64::MIN, 0),
        (Scale::Fractions, "0", 0, 0),
        (Scale::Spans, "2592000..", 6, i64::MAX),
        (Scale::Spans, "..3600", i64::MIN, 1),
    ] {
        assert_eq!(Range::read(scale, text), Some(Range { scale, first, last }), "{text}");
    }
}

#[test]
fn url_ranges_must_align_with_bucket_boundaries() {
    assert_eq!(Range::read(Scale::Spans, "100.."), None);
    for text in ["", "7", "2..3", "4..8", "8..1", "1.5", "many", "inf", "NaN"] {
        assert_eq!(Range::read(Scale::Whole, text), None, "{text}");
    }
    for text in ["0.5..1.5", "0.4..1", "1", "2..1", "inf", "NaN"] {
        assert_eq!(Range::read(Scale::Fractions, text), None, "{text}");
    }
}
