//! Detects numeric fields that are probably counters, which count events since the last report.
//!
//! A counter needs `accumulates`, or the dashboard treats it as a gauge and shows wrong totals. Samples can't prove
//! that a field is a counter, because a queue length fluctuates too, so the command only lists candidates.
//!
//! If installations have reported more than once, the guess is based on the values: 31, 4, 58 looks like a counter,
//! while 40, 41, 41 looks like a gauge. Otherwise it is based on the field name.

use std::collections::HashMap;

use super::names::{self, PathWords};
use super::survey::{MIN_INSTALLATIONS, SurveyedPath};
use super::{Guess, GuessedField, patterns};

/// The minimum ratio between an installation's highest and lowest value for the field to look like a counter.
const MIN_RATIO: f64 = 1.5;

/// Returns `true` if a field is probably a counter. `report_counts` holds the number of reports per sender.
pub(crate) fn is_likely(field: &GuessedField<'_>, report_counts: &HashMap<usize, usize>) -> bool {
    let name = PathWords::new(&field.path);
    let has_counts = field.is_single() && matches!(field.guess, Guess::Count | Guess::Counts(_));
    // Latencies and percentages fluctuate too, but summing them is meaningless.
    let can_be_added = matches!(names::base_unit(&field.path), None | Some("bytes"))
        && !field.survey.texts().any(|text| text.ends_with('%'));
    if !has_counts || !can_be_added || name.has_own_period() {
        return false;
    }

    // Ignore senders that can't show any variation: those with a single report, or with only zeros.
    let mut ranges = ranges_by_sender(field.survey);
    ranges.retain(|sender, range| report_counts.get(sender).is_some_and(|count| *count > 1) && range.highest > 0.0);
    if ranges.len() < MIN_INSTALLATIONS {
        return name.is_event_name();
    }

    let varying = ranges.values().filter(|range| range.highest >= range.lowest * MIN_RATIO).count();
    varying * 2 > ranges.len()
}

struct ValueRange {
    lowest: f64,
    highest: f64,
}

/// Returns each sender's lowest and highest value. For per-label counts, only the most common label is used.
fn ranges_by_sender(survey: &SurveyedPath) -> HashMap<usize, ValueRange> {
    let survey = survey.inner.values().max_by_key(|label| label.senders.len()).unwrap_or(survey);

    let mut ranges = HashMap::new();
    for (text, senders) in &survey.values {
        let Some(number) = patterns::number(text) else { continue };
        for sender in senders {
            let range = ranges.entry(*sender).or_insert(ValueRange { lowest: number, highest: number });
            range.lowest = range.lowest.min(number);
            range.highest = range.highest.max(number);
        }
    }
    ranges
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::draft::find;
    use crate::draft::tests::objects;

    /// Returns the likely counters when 12 servers each send `reports`.
    fn counters(reports: &[Value]) -> Vec<String> {
        let reports = objects(reports.to_vec());
        let survey = SurveyedPath::with_senders((0..12).flat_map(|server| reports.iter().map(move |r| (server, r))));
        let report_counts = (0..12).map(|server| (server, reports.len())).collect();

        find(&survey).into_iter().filter(|field| is_likely(field, &report_counts)).map(|field| field.path).collect()
    }

    #[test]
    fn fluctuating_values_are_detected_as_counters_regardless_of_name() {
        let found = counters(&[
            json!({ "mail": 31, "users": 40, "maxErrors": 5, "status": { "200": 70, "404": 2 } }),
            json!({ "mail": 4, "users": 41, "maxErrors": 5, "status": { "200": 9, "404": 0 } }),
        ]);

        assert_eq!(found, ["mail", "status"]);
    }

    #[test]
    fn measurements_and_windowed_counts_are_not_counters() {
        let report = |number: u32| json!({ "p95_ms": number, "load": format!("{number}%"), "loginsLast30Days": number, "requests_total": number });

        assert_eq!(counters(&[report(3), report(90)]), [""; 0]);
    }

    #[test]
    fn counter_detection_falls_back_to_names_without_repeat_reports() {
        let found = counters(&[json!({ "syncErrors": 1, "jobsFailed": 2, "mail": { "sent": 7 }, "users": 40 })]);

        assert_eq!(found, ["jobsFailed", "syncErrors", "mail.sent"]);
    }
}
