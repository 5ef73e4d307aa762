//! Detects which version field holds the product's own version.

use super::names::{COMPONENTS, OTHER_SOFTWARE, PathWords, VERSIONS, is_one_of};
use super::survey::MIN_SENDERS;
use super::{Choice, Guess, GuessedField};
use crate::values::field_path;

/// Generic words for the product itself.
const PRODUCT: &[&str] = &["app", "application", "product", "software"];

/// Words that show that an object describes a machine, which its firmware also calls the product.
const HARDWARE: &[&str] = &["baseboard", "bios", "chassis", "manufacturer", "motherboard"];

/// Chooses the product's version field. `file_name_words` come from the sample files, and may name the product.
pub(crate) fn choose(fields: &[GuessedField<'_>], file_name_words: &[String]) -> Choice<String> {
    let mut candidates: Vec<_> = fields.iter().filter_map(|field| ReleaseField::new(field, file_name_words)).collect();

    // A field named `version` is often the report's schema version. In that case it is a single number, or stays
    // constant while the product version varies.
    let any_varies = candidates.iter().any(|candidate| candidate.field.survey.values.len() > 1);
    for candidate in &mut candidates {
        let survey = candidate.field.survey;
        let is_single_number = survey.texts().all(|text| !text.contains('.'));
        let is_constant = any_varies && survey.senders.len() >= MIN_SENDERS;
        if candidate.clue == ReleaseClue::Plain && survey.values.len() == 1 && (is_single_number || is_constant) {
            candidate.clue = ReleaseClue::UnknownProgram;
        }
    }

    candidates.sort_by_key(|candidate| (candidate.clue, candidate.field.path.len()));
    let Some(best) = candidates.first() else { return Choice::Nothing };

    // An appliance's own version can have a name such as `distro.version`, so offer more than the usual candidates.
    if may_describe_hardware(&best.field.path, fields) {
        let versions = fields.iter().filter(|field| field.is_single() && field.guess == Guess::Version);
        let paths: Vec<_> = versions.map(|field| field.path.clone()).collect();
        if paths.len() > 1 {
            return Choice::Unsure(paths);
        }
    }

    // A field with identical values is a duplicate, not a competing candidate.
    let is_rival =
        |other: &ReleaseField<'_>| other.clue == best.clue && other.field.survey.values != best.field.survey.values;
    if best.field.guess == Guess::Version && best.clue != ReleaseClue::OnlyValues && !candidates.iter().any(is_rival) {
        Choice::Sure(best.field.path.clone())
    } else {
        Choice::Unsure(candidates.iter().map(|candidate| candidate.field.path.clone()).collect())
    }
}

/// Returns `true` for a path such as `product.version`, if its object also has a field such as `manufacturer`.
fn may_describe_hardware(path: &str, fields: &[GuessedField<'_>]) -> bool {
    let object = field_path::without_last_key(path);
    let mut siblings = fields.iter().filter(|field| field.path.starts_with(object));

    PathWords::new(path).path_has(&["product"]) && siblings.any(|field| PathWords::new(&field.path).path_has(HARDWARE))
}

/// A candidate for the product's version field.
struct ReleaseField<'a> {
    field: &'a GuessedField<'a>,
    clue: ReleaseClue,
}

/// The evidence that a field holds the product version, strongest first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum ReleaseClue {
    /// The path is exactly `version`.
    Plain,
    /// The name refers to the product, like `appVersion`, or `acme_version` in `acme.jsonl`.
    Product,
    /// The name refers to a program that isn't a known dependency, like `acme_version`.
    UnknownProgram,
    /// The name refers to a component that could be the product itself, like `plugin_version`.
    Component,
    /// The values look like versions, but the name doesn't suggest one.
    OnlyValues,
}

impl<'a> ReleaseField<'a> {
    fn new(field: &'a GuessedField<'a>, file_name_words: &[String]) -> Option<Self> {
        if !field.is_single() {
            return None;
        }

        let clue = ReleaseClue::new(&field.path, file_name_words)?;

        // A `version` that holds commit hashes or code names can't be chosen, but makes other candidates uncertain.
        let is_named_as_release = clue <= ReleaseClue::Product && PathWords::new(&field.path).is_version();
        let is_candidate = field.guess == Guess::Version || (is_named_as_release && field.survey.values.len() > 1);
        is_candidate.then_some(Self { field, clue })
    }
}

impl ReleaseClue {
    /// Classifies a field by its path. Returns `None` for the version of a dependency or format.
    fn new(path: &str, file_name_words: &[String]) -> Option<Self> {
        let name = PathWords::new(path);
        let subject = name.subject(VERSIONS);

        if path.eq_ignore_ascii_case("version") {
            return Some(Self::Plain);
        }
        if !subject.is_empty() && subject.iter().all(|word| is_one_of(word, PRODUCT)) {
            return Some(Self::Product);
        }
        // Check this before matching the file name, which could be `postgres-export.csv`.
        if name.path_has(OTHER_SOFTWARE) {
            return None;
        }

        Some(if !subject.is_empty() && subject.iter().all(|word| file_name_words.iter().any(|own| own == word)) {
            Self::Product
        } else if !name.is_version() {
            Self::OnlyValues
        } else if name.path_has(COMPONENTS) {
            Self::Component
        } else {
            Self::UnknownProgram
        })
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::draft::find;
    use crate::draft::names::words;
    use crate::draft::survey::SurveyedPath;
    use crate::draft::tests::{objects, unsure};

    fn release_in(file: &str, reports: impl IntoIterator<Item = Value>) -> Choice<String> {
        let survey = SurveyedPath::new(&objects(reports));
        choose(&find(&survey), &words(file))
    }

    fn sure(path: &str) -> Choice<String> {
        Choice::Sure(path.to_owned())
    }

    #[test]
    fn product_version_is_preferred_over_other_versions() {
        for (report, expected) in [
            (json!({ "version": "3.1.0", "mobile_app_version": "7.0.2" }), "version"),
            (json!({ "versions": { "oss": "8.2.0" }, "info": { "versionOSS": "8.2.0" } }), "versions.oss"),
            (json!({ "appVersion": "v1.8.0", "kubernetesVersion": "v1.33.0" }), "appVersion"),
            (json!({ "app": { "version": "1.8.0", "node_version": "22.1.0" } }), "app.version"),
            (json!({ "softwareVersion": "1.8.0", "hardwareVersion": "2.0.0" }), "softwareVersion"),
            (json!({ "ghost_version": "5.2.3", "npm_version": "8.11.0" }), "ghost_version"),
            (json!({ "versions": { "Acme": "4.3.0", "Python": "3.2.0" } }), "versions.Acme"),
            (json!({ "plugin_version": "1.2.0", "wp_version": "6.8.1" }), "plugin_version"),
        ] {
            assert_eq!(release_in("reports", [report]), sure(expected));
        }
    }

    #[test]
    fn file_name_disambiguates_the_product_version() {
        let report = || json!({ "acme_version": "4.3.0", "pyro_version": "1.2.0" });

        assert_eq!(release_in("reports", [report()]), unsure(&["acme_version", "pyro_version"]));
        assert_eq!(release_in("acme", [report()]), sure("acme_version"));
    }

    #[test]
    fn dependency_versions_are_never_chosen() {
        for report in [
            json!({ "python_version": "3.11.7", "database_server_version": "3.40.1" }),
            json!({ "os": { "version": "24.04.1" }, "ffmpeg": "6.1.1" }),
            json!({ "postgres_version": "16.4.0" }),
        ] {
            assert_eq!(release_in("postgres-export", [report]), Choice::Nothing);
        }
    }

    #[test]
    fn version_value_without_a_version_name_is_inconclusive() {
        assert_eq!(release_in("reports", [json!({ "scanner": "6.1.1" })]), unsure(&["scanner"]));
    }

    #[test]
    fn schema_version_is_not_mistaken_for_product_version() {
        let reports = |format: &'static str, name: &'static str| {
            (0..20).map(move |number| json!({ "version": format, name: format!("4.{}.0", number % 3) }))
        };

        assert_eq!(release_in("reports", reports("1.0", "app_version")), sure("app_version"));
        assert_eq!(release_in("reports", reports("1.0", "acme_version")), unsure(&["version", "acme_version"]));
        assert_eq!(release_in("reports", [json!({ "version": "2", "app_version": "4.0.0" })]), sure("app_version"));
        assert_eq!(release_in("reports", [json!({ "version": 2, "acme_version": "4.0.0" })]), sure("acme_version"));
    }

    #[test]
    fn code_names_in_version_field_make_the_choice_inconclusive() {
        let reports = ["bookworm", "trixie"].map(|name| json!({ "version": name, "pyro_version": "1.2.0" }));

        assert_eq!(release_in("reports", reports), unsure(&["version", "pyro_version"]));
    }
}
