//! Resolves the key `per`, which makes a counter a *rate*: its sum divided by that of another counter.

use serde_json::Value;

use super::Catalogue;
use super::field::{Field, Kind};

/// What it means for a rate if a report lacks its counter.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum MissingCounter {
    /// The entry's `default` says that there were no events.
    Zero,
    /// The entry has `sendsZeros`, so the number of events is unknown.
    Unknown,
    /// Many products omit zeros, so there were no events, unless the report's version doesn't have the counter yet.
    ZeroIfImplemented,
}

impl Field {
    pub(crate) fn missing_counter(&self) -> MissingCounter {
        let is_zero = |value: &Value| value.as_f64() == Some(0.0);
        match &self.default {
            Some(Value::Object(counts)) if counts.values().all(is_zero) => MissingCounter::Zero,
            Some(number) if is_zero(number) => MissingCounter::Zero,
            _ if self.sends_zeros == Some(true) => MissingCounter::Unknown,
            _ => MissingCounter::ZeroIfImplemented,
        }
    }
}

impl Catalogue {
    /// Returns the counter that a field's `per` names, or `None` if it has no valid one.
    pub(crate) fn denominator(&self, counter: &Field) -> Option<&Field> {
        self.check_denominator(counter, counter.per.as_deref()?).ok()
    }

    /// Describes each `per` and `sendsZeros` that has no effect. Call this after the last file, because any may have the
    /// denominator.
    pub(crate) fn warnings_about_rates(&self) -> Vec<String> {
        let warning = |field: &Field| {
            if field.per.is_none() && field.sends_zeros == Some(true) {
                let fix = "Fix: add \"per\", or remove the key";
                return Some(format!(
                    "\"sendsZeros\" has no effect on {}: it applies only to rates. {fix}",
                    field.path
                ));
            }

            let problem = self.check_denominator(field, field.per.as_deref()?).err()?;
            Some(format!("\"per\" has no effect on {}: {problem}", field.path))
        };
        self.fields().iter().filter_map(warning).collect()
    }

    fn check_denominator(&self, counter: &Field, per: &str) -> Result<&Field, String> {
        const FIX: &str = "Fix: use the full path of another counter without labels";

        if !is_plain_counter(counter) && !counter.has_label_counters() {
            let requirement = "a number with \"accumulates\", or counts with \"accumulates\" and up to 64 \"labels\"";
            return Err(format!("it requires {requirement}"));
        }
        if per == counter.reported_path() {
            return Err(format!("it names the field itself. {FIX}"));
        }

        match self.field(per) {
            Some(denominator) if is_plain_counter(denominator) => Ok(denominator),
            Some(denominator) if denominator.kind == Kind::Counts => Err(format!("{per} has labels. {FIX}")),
            Some(_) => Err(format!("{per} is not a counter. {FIX}")),
            None if self.ignores(per) => Err(format!("{per} is ignored. {FIX}")),
            None => Err(format!("the catalogue has no field {per:?}. {FIX}")),
        }
    }
}

fn is_plain_counter(field: &Field) -> bool {
    field.accumulates && matches!(field.kind, Kind::Count | Kind::Integer | Kind::Number)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::catalogue::stored::StoredFile;

    /// Adds each field as a file of its own, after some that it can name.
    fn catalogue(fields: &[Value]) -> Catalogue {
        let known = json!([
            { "path": "served", "type": "count", "accumulates": true },
            { "path": "users", "type": "count", "total": "lifetime" },
            { "path": "kinds", "type": "counts", "accumulates": true, "labels": ["a"] },
            { "path": "secret", "type": "ignored" },
        ]);

        let mut catalogue = Catalogue::default();
        catalogue.add(&known.to_string()).unwrap();
        for field in fields {
            catalogue.add(&json!([field]).to_string()).unwrap();
        }
        catalogue
    }

    fn failed_per(per: &str) -> Value {
        json!({ "path": "failed", "type": "count", "accumulates": true, "per": per })
    }

    fn denominator_of_failed(catalogue: &Catalogue) -> Option<&str> {
        Some(&catalogue.denominator(catalogue.field("failed").unwrap())?.path)
    }

    #[test]
    fn per_that_names_no_other_reported_counter_causes_a_warning() {
        for (per, cause) in [
            ("failed", "it names the field itself"),
            ("users", "users is not a counter"),
            ("kinds", "kinds has labels"),
            ("secret", "secret is ignored"),
            ("sreved", r#"the catalogue has no field "sreved""#),
            ("users~increase", r#"the catalogue has no field "users~increase""#),
            ("kinds[a]", r#"the catalogue has no field "kinds[a]""#),
        ] {
            let catalogue = catalogue(&[failed_per(per)]);

            let fix = "Fix: use the full path of another counter without labels";
            assert_eq!(catalogue.warnings_about_rates(), [format!("\"per\" has no effect on failed: {cause}. {fix}")]);
            assert_eq!(denominator_of_failed(&catalogue), None);
        }
    }

    #[test]
    fn per_on_a_gauge_or_on_unlisted_labels_causes_a_warning() {
        let gauge = json!({ "path": "failed", "type": "count", "per": "served" });
        let unlisted = json!({ "path": "failed", "type": "counts", "accumulates": true, "per": "served" });

        for field in [gauge, unlisted] {
            let catalogue = catalogue(&[field]);

            assert!(catalogue.warnings_about_rates()[0].contains("it requires a number with"));
            assert_eq!(denominator_of_failed(&catalogue), None);
        }
    }

    #[test]
    fn sends_zeros_causes_a_warning_unless_some_file_has_per() {
        let entry = json!({ "path": "failed", "type": "count", "accumulates": true, "sendsZeros": true });

        assert_eq!(catalogue(&[entry.clone(), failed_per("served")]).warnings_about_rates(), [""; 0]);
        assert_eq!(
            catalogue(&[entry]).warnings_about_rates(),
            [r#""sendsZeros" has no effect on failed: it applies only to rates. Fix: add "per", or remove the key"#]
        );
    }

    #[test]
    fn later_file_inherits_per() {
        let titled = json!({ "path": "failed", "type": "count", "accumulates": true, "title": "Errors" });
        let catalogue = catalogue(&[failed_per("served"), titled]);

        assert_eq!(denominator_of_failed(&catalogue), Some("served"));
        assert!(StoredFile::new(&catalogue).text().contains(r#""per": "served""#));
    }

    #[test]
    fn later_file_inherits_sends_zeros_and_can_override_it_with_a_default() {
        let mut generated = failed_per("served");
        generated["sendsZeros"] = true.into();
        let titled = json!({ "path": "failed", "type": "count", "accumulates": true, "title": "Errors" });
        let with_default = json!({ "path": "failed", "type": "count", "accumulates": true, "default": 0 });

        let inherited = catalogue(&[generated.clone(), titled]);
        assert_eq!(inherited.field("failed").unwrap().missing_counter(), MissingCounter::Unknown);
        assert!(StoredFile::new(&inherited).text().contains(r#""sendsZeros": true"#));

        let overridden = catalogue(&[generated, with_default]);
        assert_eq!(overridden.field("failed").unwrap().missing_counter(), MissingCounter::Zero);
    }

    #[test]
    fn denominator_can_come_from_a_later_file() {
        let catalogue =
            catalogue(&[failed_per("sent"), json!({ "path": "sent", "type": "count", "accumulates": true })]);

        assert_eq!(catalogue.warnings_about_rates(), [""; 0]);
        assert_eq!(denominator_of_failed(&catalogue), Some("sent"));
    }
}
