//! Detects flags, counts and lists that senders omit when they are `false`, 0 or empty, like Go's `omitempty`.
//!
//! Such a field needs a `default`, or every installation would appear to use it. But a field can also be missing from
//! heartbeats or from older releases, in which case a default would make a feature look unused. A default is therefore
//! proposed only if nothing else in the samples explains the gaps.

use std::collections::{BTreeSet, HashMap};

use super::survey::{MIN_INSTALLATIONS, SenderSet};
use super::{Guess, GuessedField};
use crate::values::field_path;

#[derive(Debug, Default)]
pub(crate) struct Defaults {
    /// The paths of fields where a missing value means `false` or 0.
    pub(crate) confirmed: BTreeSet<String>,
    /// The paths of the fields that are never `false` or 0, and may be missing for another reason.
    pub(crate) unsure: Vec<String>,
}

impl Defaults {
    /// Finds the fields that need a default, and those that might.
    ///
    /// `fields` must come from a survey with one sender per report. `installations` maps each report's index to its
    /// installation number.
    pub(crate) fn find(fields: &[GuessedField<'_>], installations: &[usize]) -> Self {
        let has_gaps = |field: &GuessedField<'_>| field.survey.senders.len() < installations.len();

        // `omitempty` is set for each field, so a sender can omit one field although it sends another as `false`.
        if sends_zeros(fields) {
            let unsure = fields.iter().filter(|field| field.can_be_zero() && has_gaps(field) && !field.has_zero());
            return Self { unsure: unsure.map(|field| field.path.clone()).collect(), ..Self::default() };
        }

        let has_other_reason = |field: &GuessedField<'_>| {
            let reports = &field.survey.senders;
            is_intermittent(reports, installations)
                || fields.iter().any(|other| other.predicts(reports, installations.len()))
        };
        let flags_and_counts = fields.iter().filter(|field| field.can_be_zero());
        let (mut unsure, mut confirmed): (Vec<_>, Vec<_>) =
            flags_and_counts.partition(|field| has_gaps(field) && has_other_reason(field));

        // At least one field must demonstrate that the sender omits zeros. A count that is never 1, such as memory in
        // bytes, doesn't qualify: when missing, it is more likely unknown than 0.
        let is_close_to_zero =
            |field: &GuessedField<'_>| field.guess == Guess::Flag || field.survey.values.contains_key("1");
        if !confirmed.iter().any(|field| has_gaps(field) && is_close_to_zero(field)) {
            unsure.extend(confirmed.drain(..).filter(|field| has_gaps(field)));
        }

        Self {
            confirmed: confirmed.into_iter().map(|field| field.path.clone()).collect(),
            unsure: unsure.into_iter().map(|field| field.path.clone()).collect(),
        }
    }
}

/// Returns the item paths, such as `modules[]`, of the lists that some of the `reports` lack and none sends empty.
pub(crate) fn omitted_lists<'a>(fields: &'a [GuessedField<'_>], reports: usize) -> Vec<&'a str> {
    let is_single_list = |path: &str| field_path::list_of(path).is_some_and(field_path::is_single);
    let omitted = fields.iter().filter(|field| field.survey.senders.len() < reports && !field.survey.has_empty_array);
    omitted.map(|field| field.path.as_str()).filter(|path| is_single_list(path)).collect()
}

/// Returns `true` if any report contains `false` or 0, which shows that the product doesn't omit all zero values.
pub(crate) fn sends_zeros(fields: &[GuessedField<'_>]) -> bool {
    fields.iter().any(|field| field.can_be_zero() && field.has_zero())
}

/// Returns `true` if most installations that send a field also omit it at times, which is unusual for a setting.
fn is_intermittent(with_field: &SenderSet, installations: &[usize]) -> bool {
    #[derive(Default)]
    struct Reports {
        with: usize,
        without: usize,
    }

    let mut by_installation = HashMap::<usize, Reports>::new();
    for (report, installation) in installations.iter().enumerate() {
        let reports = by_installation.entry(*installation).or_default();
        if with_field.contains(&report) {
            reports.with += 1;
        } else {
            reports.without += 1;
        }
    }

    let changing = by_installation.values().filter(|reports| reports.with > 0 && reports.without > 0).count();
    let steady = by_installation.values().filter(|reports| reports.with > 1 && reports.without == 0).count();
    let never = by_installation.values().filter(|reports| reports.with == 0).count();

    // One or two installations may have changed a setting that the others leave off.
    changing > steady && (changing >= MIN_INSTALLATIONS || never == 0)
}

impl GuessedField<'_> {
    fn can_be_zero(&self) -> bool {
        self.is_single() && matches!(self.guess, Guess::Flag | Guess::Count)
    }

    fn has_zero(&self) -> bool {
        self.survey.texts().any(|text| ["false", "f", "0"].iter().any(|zero| zero.eq_ignore_ascii_case(text)))
    }

    /// Returns `true` if this field, such as an event type or a version, determines whether another field is present.
    /// `with_other` holds the indexes of the reports with the other field, out of `reports` in total.
    fn predicts(&self, with_other: &SenderSet, reports: usize) -> bool {
        // Flags and counts that are omitted together don't explain each other's absence.
        if !self.is_single() || self.can_be_zero() {
            return false;
        }

        let groups: Vec<&SenderSet> = match self.guess {
            Guess::Label(_) | Guess::Version => self.survey.values.values().collect(),
            _ => vec![&self.survey.senders],
        };
        if !groups.iter().all(|group| group.is_subset(with_other) || group.is_disjoint(with_other)) {
            return false;
        }

        // Reports without this field must be consistent too: either all or none of them have the other field.
        let only_with_other = with_other.difference(&self.survey.senders).count();
        only_with_other == 0 || only_with_other == reports - self.survey.senders.len()
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::draft::find;
    use crate::draft::survey::SurveyedPath;
    use crate::draft::tests::objects;

    /// Finds the defaults for 12 servers that report daily. `report` is called with the server and day numbers.
    fn defaults(days: usize, report: impl Fn(usize, usize) -> Value) -> Defaults {
        let installations: Vec<_> = (0..12 * days).map(|number| number % 12).collect();
        let reports = objects((0..12 * days).map(|number| report(number % 12, number / 12)));
        Defaults::find(&find(&SurveyedPath::new(&reports)), &installations)
    }

    #[test]
    fn flag_omitted_by_some_installations_gets_a_default() {
        let found = defaults(3, |server, _| match server {
            0..4 => json!({ "os": "linux", "users": 5, "tls": true }),
            _ => json!({ "os": "linux", "users": 8 }),
        });

        // A sender that omits `false` would also omit `"users": 0`.
        assert_eq!(Vec::from_iter(found.confirmed), ["tls", "users"]);
        assert!(found.unsure.is_empty());
    }

    #[test]
    fn flag_enabled_later_by_one_installation_gets_a_default() {
        let found = defaults(4, |server, day| if server == 0 && day > 0 { json!({ "tls": true }) } else { json!({}) });

        assert_eq!(Vec::from_iter(found.confirmed), ["tls"]);
    }

    #[test]
    fn always_present_fields_get_no_default() {
        let found = defaults(3, |_, _| json!({ "tls": true, "users": 1 }));

        assert!(found.confirmed.is_empty());
        assert!(found.unsure.is_empty());
    }

    #[test]
    fn explicit_false_value_disables_default_detection() {
        let found =
            defaults(
                3,
                |server, _| if server < 4 { json!({ "tls": true, "users": 1 }) } else { json!({ "ldap": "False" }) },
            );

        assert!(found.confirmed.is_empty());
        assert_eq!(found.unsure, ["tls", "users"]);
    }

    #[test]
    fn field_missing_for_other_reasons_gets_no_default() {
        let check = |reason: &str, days: usize, report: fn(usize, usize) -> Value| {
            let found = defaults(days, report);
            assert!(found.confirmed.is_empty(), "{reason}: {found:?}");
            assert_eq!(found.unsure, ["x"], "{reason}");
        };

        check("only the first report has it", 3, |_, day| if day == 0 { json!({ "x": true }) } else { json!({}) });
        check("only one event has it", 1, |server, _| match server {
            0..4 => json!({ "event": "start", "x": true }),
            _ => json!({ "event": "heartbeat" }),
        });
        check("only full reports have it", 1, |server, _| match server {
            0..4 => json!({ "load": 0.5, "x": true }),
            _ => json!({}),
        });
        check("only one release has it", 3, |server, _| match server {
            0..4 => json!({ "version": "2.0.0", "x": true }),
            _ => json!({ "version": "1.9.0" }),
        });
        check("it is never near 0", 3, |server, _| if server < 4 { json!({ "x": 4096 }) } else { json!({}) });
    }
}
