//! Detects the fields that identify installations and their nodes.
//!
//! Values alone aren't enough: three UUIDs in 300 reports could be three installations or three builds. The best
//! candidate is therefore picked by name and confirmed by its values. If they don't confirm it, nothing is chosen,
//! because a wrong identifier silently skews every number on the dashboard.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Map, Value};

use super::names::{
    COMPONENTS, CUSTOMERS, IDENTIFIERS, INSTALLATIONS, INSTANCES, NODES, OTHER_SOFTWARE, PRIVATE_NUMBERS, PathWords,
    SHARED, SHORT_LIVED, TIMESTAMPS, is_one_of,
};
use super::survey::{MIN_SENDERS, SenderSet, SurveyedPath};
use super::{Choice, Guess, GuessedField, Reason, find, patterns};
use crate::catalogue::Catalogue;
use crate::values::{identifier, json};

type JsonReport = Map<String, Value>;

/// Words that don't indicate what an identifier refers to, as in `distinct_id`.
const NEUTRAL: &[&str] = &["analytics", "anon", "anonymous", "client", "distinct", "telemetry", "unique"];

/// Words that suggest a field holds the installation's own address, as in `publicUrl`.
const OWN_ADDRESS: &[&str] = &[
    "base", "domain", "external", "fqdn", "homeserver", "host", "instance", "name", "public", "root", "server", "site",
    "url",
];

/// Words that suggest a field holds the time when the report was created or received.
const REPORT_TIME: &[&str] =
    &["at", "created", "date", "day", "received", "reported", "sent", "time", "timestamp", "ts"];

/// If the samples span this many days, each installation should have reported twice.
const DAYS_FOR_REPEATS: usize = 3;

/// The minimum number of distinct UUIDs or hashes for a field with an unfamiliar name to be chosen as the identifier.
const MIN_RANDOM_VALUES: usize = 3;

/// The largest plausible cluster size. A field with more nodes per value than this identifies a group of installations.
const MAX_NODES: usize = 10;

/// Chooses the fields that identify installations. Fallbacks are added if some reports lack the first field, for
/// example because a release renamed it. Identifiers from the `known` catalogue come first.
///
/// `total` is the number of reports in the files, of which `reports` are a sample.
pub(crate) fn choose(reports: &[JsonReport], total: usize, known: &Catalogue) -> Choice<Vec<String>> {
    let marked = known.fields().iter().filter(|field| field.installation == Some(1)).map(|field| &field.path);
    let is_sent = |path: &&String| reports.iter().any(|report| identifier_at(report, path).is_some());
    let mut chosen: Vec<String> = marked.filter(is_sent).cloned().collect();
    let has_marked = !chosen.is_empty();

    let mut unconfirmed = Vec::new();
    let mut unidentified: Vec<_> = reports.iter().filter(|report| identify(report, &chosen).is_none()).collect();
    while !unidentified.is_empty() {
        let survey = SurveyedPath::new(unidentified.iter().copied());
        let samples = Population { reports: &unidentified, fields: &find(&survey), total };

        let mut candidates = samples.candidates();
        candidates.retain(|candidate| candidate.can_be_fallback_for(&chosen, reports));
        match candidates.split_first() {
            Some((best, others)) if samples.values_confirm(best, others, &chosen) => chosen.push(best.path.clone()),
            _ => {
                unconfirmed = candidates.into_iter().map(|candidate| candidate.path).collect();
                break;
            }
        }

        unidentified.retain(|report| identify(report, &chosen).is_none());
    }

    // An identifier that is missing from most reports identifies something else, such as a VM at one cloud provider.
    if has_marked || unidentified.len() * 2 < reports.len() {
        return Choice::Sure(chosen);
    }
    chosen.extend(unconfirmed);
    if chosen.is_empty() { Choice::Nothing } else { Choice::Unsure(chosen) }
}

/// Returns the identifiers that could be better than the `chosen` one. `fields` are those of the `reports`.
///
/// They have fewer distinct values, so either they identify groups of installations, or the chosen one changes at each
/// start. Only the user can tell which. A name such as `install_id` leaves no doubt, and has no alternatives.
pub(crate) fn alternatives(
    reports: &[JsonReport],
    fields: &[GuessedField<'_>],
    total: usize,
    chosen: &str,
) -> Vec<String> {
    let candidates = Population { reports: &Vec::from_iter(reports), fields, total }.candidates();
    let Some(chosen) = candidates.iter().find(|candidate| candidate.path == chosen) else { return Vec::new() };
    if matches!(chosen.clue, Clue::Installation(_)) {
        return Vec::new();
    }

    candidates.iter().filter(|other| other.could_replace(chosen)).map(|other| other.path.clone()).collect()
}

/// Finds the best candidate that tells senders apart, for samples without a confirmed identifier.
///
/// `parts` holds the reports and the columns beside them. Returns the part that has the candidate, and its path.
pub(crate) fn likely_sender(parts: [&[JsonReport]; 2], total: usize) -> Option<(&[JsonReport], String)> {
    let mut found = Vec::new();
    for part in parts {
        let survey = SurveyedPath::new(part);
        let samples = Population { reports: &Vec::from_iter(part), fields: &find(&survey), total };
        found.extend(samples.candidates().into_iter().map(|candidate| (part, candidate)));
    }

    found.retain(|(_, candidate)| {
        candidate.values.len() >= MIN_SENDERS && !candidate.never_repeats() && !candidate.is_nearly_constant()
    });
    let (part, best) = found.into_iter().min_by_key(|(part, candidate)| candidate.rank(part.len()))?;
    Some((part, best.path))
}

/// Groups the reports' indexes by each candidate that suggests fewer than ten senders, such as a `license_key` with three
/// values. `parts` is the same as for [`likely_sender`].
pub(crate) fn few_senders(parts: [&[JsonReport]; 2], total: usize) -> Vec<SenderSet> {
    let mut groups = Vec::new();
    for part in parts {
        let survey = SurveyedPath::new(part);
        let samples = Population { reports: &Vec::from_iter(part), fields: &find(&survey), total };

        for candidate in samples.candidates().iter().filter(|candidate| candidate.suggests_few_senders()) {
            let has_value =
                |index: &usize, value| identifier_at(&part[*index], &candidate.path).as_ref() == Some(value);
            let group = |value| (0..part.len()).filter(|index| has_value(index, value)).collect();
            groups.extend(candidate.values.keys().map(group));
        }
    }
    groups
}

/// Returns the report's identifier from the first of `paths` that has one.
pub(crate) fn identify(report: &JsonReport, paths: &[String]) -> Option<String> {
    paths.iter().find_map(|path| identifier_at(report, path))
}

/// Chooses the field that identifies nodes. It must have at least as many distinct values as there are installations.
pub(crate) fn choose_node<'a>(fields: &'a [GuessedField<'_>], installation_paths: &[String]) -> Option<&'a str> {
    let installation = fields.iter().find(|field| installation_paths.first() == Some(&field.path))?;

    let is_node = |field: &&GuessedField<'_>| {
        let name = PathWords::new(&field.path);
        field.is_single()
            && matches!(field.guess, Guess::Identifier | Guess::LeftOut(Reason::Address))
            && (name.has(NODES) || name.belongs_to(NODES))
            && !installation_paths.contains(&field.path)
            && field.survey.values.len() >= installation.survey.values.len()
    };
    fields.iter().filter(is_node).max_by_key(|field| field.survey.values.len()).map(|field| field.path.as_str())
}

/// Returns the identifier at `path`, parsed the same way as during ingestion.
fn identifier_at(report: &JsonReport, path: &str) -> Option<String> {
    let identifier = identifier::from_json(json::find(report, path)?).ok()??;
    (!identifier::is_placeholder(&identifier)).then_some(identifier)
}

/// The reports that still need an identifier.
struct Population<'a> {
    reports: &'a [&'a JsonReport],
    fields: &'a [GuessedField<'a>],
    /// The number of reports in the files.
    total: usize,
}

impl Population<'_> {
    /// Returns the fields that could identify an installation, most likely first.
    fn candidates(&self) -> Vec<Candidate> {
        let mut candidates: Vec<_> = self.fields.iter().filter_map(|field| self.candidate(field)).collect();
        candidates.sort_by_key(|candidate| candidate.rank(self.reports.len()));
        candidates
    }

    /// Counts a field's distinct values. Returns `None` if its name or values rule it out as an identifier.
    fn candidate(&self, field: &GuessedField<'_>) -> Option<Candidate> {
        let clue = Clue::new(field)?;
        let mut candidate = Candidate { path: field.path.clone(), clue, reports: 0, values: BTreeMap::new() };
        for identifier in self.reports.iter().filter_map(|report| identifier_at(report, &field.path)) {
            candidate.reports += 1;
            *candidate.values.entry(identifier).or_default() += 1;
        }

        // A constant is probably a hard-coded API key or the vendor's URL.
        let is_constant = candidate.values.len() == 1 && candidate.reports > 1;
        let is_useless = !clue.is_explicit() && (is_constant || candidate.is_row_number(self.total));
        (candidate.reports > 0 && !is_useless).then_some(candidate)
    }

    /// Whether the values confirm that the best candidate identifies installations.
    fn values_confirm(&self, best: &Candidate, others: &[Candidate], chosen: &[String]) -> bool {
        let values = best.values.len();
        let spans_days = self.days() >= DAYS_FOR_REPEATS;

        // The field may identify a group of installations, like a `site_id` of `eu` or `us`.
        let is_group = values < MIN_SENDERS && others.iter().any(|other| other.values.len() > MAX_NODES * values);
        if is_group || best.is_nearly_constant() {
            return false;
        }

        match best.clue {
            Clue::Installation(_) => true,
            // An `instance_id` may be regenerated on every restart, and a `pg_system_id` when the database moves.
            Clue::Instance | Clue::Node => {
                let is_per_start =
                    best.never_repeats() && others.iter().any(|other| other.clue <= Clue::Neutral && other.repeats());
                let is_rival = |other: &Candidate| other.clue == Clue::Neutral && other.may_outlast(best);
                // A doubt about the first identifier is put to the user, but a doubtful fallback would only be dropped.
                let has_rival = chosen.is_empty() && others.iter().any(is_rival);
                !is_per_start && !has_rival
            }
            Clue::Neutral | Clue::Unknown | Clue::OwnAddress => {
                let is_per_report = best.never_repeats() && (spans_days || others.iter().any(Candidate::repeats));
                let could_be_a_label = best.clue == Clue::Unknown && best.could_be_a_label();
                let is_rival = |other: &Candidate| {
                    other.clue == best.clue && other.differs_from(best) && !(spans_days && other.never_repeats())
                };
                !is_per_report && !could_be_a_label && !others.iter().any(is_rival)
            }
            Clue::Shared => false,
        }
    }

    /// Returns the number of distinct days in the reports, or 0 if they have no timestamps.
    fn days(&self) -> usize {
        let day = |time: &str| match patterns::number(time) {
            Some(number) => Some(format!("{}", (patterns::unix_seconds(number)? / 86_400.0).floor())),
            None => time.split(['T', ' ']).find(|part| patterns::has_date(part)).map(str::to_owned),
        };

        let times =
            self.fields.iter().filter(|field| field.is_single() && PathWords::new(&field.path).has_only(REPORT_TIME));
        let days = times.map(|field| field.survey.texts().filter_map(day).collect::<BTreeSet<_>>().len());
        days.max().unwrap_or(0)
    }
}

/// A field that could identify an installation.
struct Candidate {
    path: String,
    clue: Clue,
    /// The number of reports with an identifier at this path.
    reports: usize,
    /// How many reports have each identifier.
    values: BTreeMap<String, usize>,
}

impl Candidate {
    /// Returns a sort key that puts the most likely candidate first.
    fn rank(&self, all_reports: usize) -> impl Ord + use<> {
        let is_weak = self.clue >= Clue::OwnAddress;
        let is_rare = self.reports * 2 <= all_reports;
        // Prefer fewer distinct values: there are fewer clusters than nodes, and fewer servers than processes.
        (is_weak, is_rare, self.clue, Reverse(self.reports), self.values.len(), self.path.len())
    }

    /// Returns `true` if this can be a fallback for reports that lack the `chosen` fields. A generic `id` or host name
    /// that also appears alongside those fields must identify something else.
    fn can_be_fallback_for(&self, chosen: &[String], reports: &[JsonReport]) -> bool {
        let has_both =
            |report: &JsonReport| identify(report, chosen).is_some() && identifier_at(report, &self.path).is_some();
        self.clue.is_explicit() || !reports.iter().any(has_both)
    }

    /// Returns `true` if values recur across reports, as installation identifiers do.
    fn repeats(&self) -> bool {
        self.values.len() > 1 && self.values.len() * 2 <= self.reports
    }

    /// Returns `true` if there are many reports and each has a different value, which suggests a per-report ID.
    fn never_repeats(&self) -> bool {
        self.reports >= MIN_SENDERS && self.values.len() == self.reports
    }

    /// Returns `true` if there are so few distinct values that they could be labels, like a `shop_id` of `eu` or `us`.
    fn could_be_a_label(&self) -> bool {
        // Labels rarely look random, so the threshold is lower for UUIDs and hashes.
        let is_random = self.values.keys().all(|value| patterns::is_generated(value));
        let min_values = if is_random { MIN_RANDOM_VALUES } else { MIN_SENDERS };
        self.values.len() < self.reports.clamp(2, min_values)
    }

    /// Returns `true` if there are few values, and unlike those of `plan_id` or `os.id`, each stands for one customer.
    fn suggests_few_senders(&self) -> bool {
        let name = PathWords::new(&self.path);
        let is_vague = matches!(self.clue, Clue::Unknown | Clue::Shared);
        self.values.len() < MIN_SENDERS && (!is_vague || name.has(CUSTOMERS) || name.belongs_to(CUSTOMERS))
    }

    /// Returns `true` if 90% of reports share one value. Small samples are exempt: they may be from one dev server.
    fn is_nearly_constant(&self) -> bool {
        self.reports >= MIN_SENDERS && self.values.values().any(|reports| reports * 10 >= self.reports * 9)
    }

    /// Returns `true` if the two candidates cover equally many reports but yield different installation counts.
    fn differs_from(&self, other: &Self) -> bool {
        self.reports == other.reports && self.values.len() != other.values.len()
    }

    /// Returns `true` if this covers the reports of `other` with somewhat fewer values, as it would if `other` changed
    /// for some installations. Half as many or fewer suggest a group of installations instead.
    fn may_outlast(&self, other: &Self) -> bool {
        let values = self.values.len();
        self.reports >= other.reports && values < other.values.len() && other.values.len() < 2 * values
    }

    /// Returns `true` if this is a plausible identifier that is nearly as common as `other`, and repeats more often.
    fn could_replace(&self, other: &Self) -> bool {
        let is_plausible = self.clue <= Clue::Unknown && !self.could_be_a_label();
        let is_as_common = self.reports * 10 >= other.reports * 9;
        let has_fewer_values_per_report = self.values.len() * other.reports < other.values.len() * self.reports;
        is_plausible && is_as_common && has_fewer_values_per_report
    }

    /// Returns `true` if this looks like the auto-increment key of a table with `total` rows: unique, with few gaps.
    fn is_row_number(&self, total: usize) -> bool {
        let numbers: BTreeSet<u64> = self.values.keys().filter_map(|value| value.parse().ok()).collect();
        let (Some(first), Some(last)) = (numbers.first(), numbers.last()) else { return false };

        self.reports >= MIN_SENDERS && numbers.len() == self.reports && last - first < 2 * total as u64
    }
}

/// The evidence from a field's name that it identifies an installation, strongest first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Clue {
    /// The name refers to the whole installation, like `install_id`. Holds the word's index in [`INSTALLATIONS`].
    Installation(usize),
    /// The name could refer to an installation or to one of its nodes, like `serverId`.
    Instance,
    /// The name is generic, like `uuid`.
    Neutral,
    /// The name refers to a single node or machine, like `nodeId`.
    Node,
    /// The name refers to something unfamiliar, like `shop_id`.
    Unknown,
    /// The field holds the installation's address, like `hostname`.
    OwnAddress,
    /// Installations may share the value, like `license_key` or `email`. Listed as a candidate, but never chosen.
    Shared,
}

impl Clue {
    /// Returns `None` for a field that is neither an identifier nor an address.
    fn new(field: &GuessedField<'_>) -> Option<Self> {
        let name = PathWords::new(&field.path);
        match field.guess {
            _ if !field.is_single() => None,
            // A number only qualifies if the field is named like an identifier.
            Guess::Identifier if field.survey.has_strings || name.is_identifier() => Self::of_identifier(&name),
            Guess::LeftOut(Reason::Address) if !field.survey.texts().any(patterns::is_file) => Self::of_address(&name),
            _ => None,
        }
    }

    /// Classifies an identifier by name. Returns `None` for short-lived ones, such as `session_id`.
    fn of_identifier(name: &PathWords) -> Option<Self> {
        let subject = name.subject(IDENTIFIERS);
        let names = |list: &[&str]| subject.iter().any(|word| is_one_of(word, list));

        if names(SHORT_LIVED) || names(TIMESTAMPS) {
            return None;
        }

        Some(if names(SHARED) || name.has(SHARED) || name.belongs_to(COMPONENTS) {
            Self::Shared
        } else if let Some(rank) = INSTALLATIONS.iter().position(|word| names(&[word])) {
            Self::Installation(rank)
        } else if names(INSTANCES) {
            Self::Instance
        } else if names(NODES) {
            Self::Node
        } else if subject.iter().all(|word| is_one_of(word, NEUTRAL)) {
            Self::Neutral
        } else if name.is_identifier() {
            Self::Unknown
        } else {
            Self::Shared
        })
    }

    /// Classifies an address by name. Returns `None` for another program's address, a place or a phone number.
    fn of_address(name: &PathWords) -> Option<Self> {
        // This matches `database.host` but not `system.hostname`.
        let is_other_program = name.path_has(OTHER_SOFTWARE) && !name.path_has(&["system"]);
        let is_place = name.is_city() || name.is_postal_code();
        if is_other_program || is_place || name.ends_with(PRIVATE_NUMBERS) || name.is_phone() {
            return None;
        }

        // A bare `name` could refer to anything.
        let is_own = name.has_only(OWN_ADDRESS) && !name.has_only(&["name"]);
        Some(if is_own { Self::OwnAddress } else { Self::Shared })
    }

    /// Returns `true` if the name explicitly refers to an installation or a server.
    fn is_explicit(self) -> bool {
        matches!(self, Self::Installation(_) | Self::Instance | Self::Node)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::draft::tests::{objects, unsure};

    fn uuid(number: usize) -> String {
        format!("81e9ca2a-8acc-41ed-b9d0-{number:012x}")
    }

    fn installations(reports: impl IntoIterator<Item = Value>) -> Choice<Vec<String>> {
        let reports = objects(reports);
        choose(&reports, reports.len(), &Catalogue::default())
    }

    /// Chooses the identifier for 30 servers with 4 reports each. `report` receives the server and report numbers.
    fn installations_of_fleet(report: impl Fn(usize, usize) -> Value) -> Choice<Vec<String>> {
        installations((0..120).map(|number| report(number % 30, number)))
    }

    fn sure(paths: &[&str]) -> Choice<Vec<String>> {
        Choice::Sure(paths.iter().map(ToString::to_string).collect())
    }

    #[test]
    fn identifier_is_detected_from_only_two_reports() {
        let check = |expected: &str, report: fn(usize) -> Value| {
            assert_eq!(installations([report(1), report(2)]), sure(&[expected]));
        };

        check("machine", |number| json!({ "app_id": uuid(0), "machine": uuid(number) }));
        check("distinct_id", |number| json!({ "api_key": uuid(0), "distinct_id": uuid(number) }));
        check("uuid", |number| json!({ "license_id": number, "uuid": uuid(number) }));
        check("clusterId", |number| json!({ "clusterId": uuid(0), "nodeId": uuid(number) }));
        check("server", |number| json!({ "server": format!("shop{number}.example"), "python": "/usr" }));
    }

    #[test]
    fn identifier_that_changes_while_a_generic_one_stays_is_inconclusive() {
        let some_move = |server, number| {
            let database = if server < 6 && number >= 60 { server + 100 } else { server };
            json!({ "uuid": uuid(server), "database": { "pg_system_id": uuid(database) } })
        };
        assert_eq!(installations_of_fleet(some_move), unsure(&["database.pg_system_id", "uuid"]));

        let three_per_client = |server, _| json!({ "client_id": uuid(server / 3), "instance_id": uuid(server) });
        assert_eq!(installations_of_fleet(three_per_client), sure(&["instance_id"]));
    }

    #[test]
    fn fallback_is_kept_beside_a_generic_identifier_with_fewer_values() {
        let report = |server, _| match server {
            ..12 => json!({ "instance_id": uuid(server), "client_id": uuid(server.max(1)) }),
            _ => json!({ "install_id": uuid(server) }),
        };

        assert_eq!(installations_of_fleet(report), sure(&["install_id", "instance_id"]));
    }

    #[test]
    fn constant_fields_are_not_identifiers() {
        for report in [
            json!({ "api_key": uuid(1) }),
            json!({ "tracking_id": "UA-1234-5" }),
            json!({ "id": uuid(1) }),
            json!({ "url": "https://updates.example.com" }),
            json!({ "data": "/var/lib/x" }),
            json!({ "cpu": "Xeon @ 2.00GHz" }),
            json!({ "server_id": "unknown" }),
        ] {
            for count in [2, 50] {
                assert_eq!(installations(vec![report.clone(); count]), Choice::Nothing, "{count} times {report}");
            }
        }
    }

    #[test]
    fn nearly_constant_identifier_is_inconclusive_despite_its_name() {
        assert_eq!(installations_of_fleet(|_, _| json!({ "site_id": uuid(1) })), unsure(&["site_id"]));

        let mostly_unchanged =
            |server, _| json!({ "instance_id": if server < 2 { uuid(server) } else { "changeme".to_owned() } });
        assert_eq!(installations_of_fleet(mostly_unchanged), unsure(&["instance_id"]));
    }

    #[test]
    fn shared_identifiers_are_never_chosen() {
        assert_eq!(installations([json!({ "api_key": uuid(1) })]), unsure(&["api_key"]));

        for name in ["license_key", "org_id", "channel_id"] {
            assert_eq!(installations_of_fleet(|server, _| json!({ name: uuid(server % 3 + 1) })), unsure(&[name]));
        }
        assert_eq!(installations_of_fleet(|server, _| json!({ "build_id": uuid(server % 3 + 1) })), Choice::Nothing);
    }

    #[test]
    fn competing_identifiers_are_ranked_by_name() {
        for (own, other) in
            [("uuid", "org_id"), ("install_id", "cluster_id"), ("instance.id", "id"), ("shop_id", "email")]
        {
            let found =
                installations_of_fleet(|server, _| json!({ own: uuid(server + 1), other: uuid(server / 2 + 1) }));
            assert_eq!(found, sure(&[own]));
        }
    }

    #[test]
    fn three_distinct_values_confirm_an_identifier_only_if_random() {
        let hashes = installations_of_fleet(|server, _| json!({ "blog_id": uuid(server % 3).replace('-', "") }));
        assert_eq!(hashes, sure(&["blog_id"]));

        let words = installations_of_fleet(|server, _| json!({ "blog_id": (["news", "team", "help"][server % 3]) }));
        assert_eq!(words, unsure(&["blog_id"]));
    }

    #[test]
    fn low_cardinality_site_id_is_inconclusive() {
        let found =
            installations_of_fleet(|server, _| json!({ "site_id": (["eu", "us"][server % 2]), "uuid": uuid(server) }));

        assert_eq!(found, unsure(&["site_id", "uuid"]));
    }

    #[test]
    fn per_report_id_is_inconclusive() {
        let with_host = |server, report| json!({ "id": uuid(report), "host": format!("shop{server}.example") });
        assert_eq!(installations_of_fleet(with_host), unsure(&["id", "host"]));

        let with_date =
            |_, report| json!({ "id": uuid(report), "sent_at": format!("2026-12-1{}T08:00:00Z", report / 30) });
        assert_eq!(installations_of_fleet(with_date), unsure(&["id"]));

        let with_seconds = |_, report| json!({ "id": uuid(report), "ts": 1_797_700_000 + report * 3000 });
        assert_eq!(installations_of_fleet(with_seconds), unsure(&["id"]));
    }

    #[test]
    fn per_report_id_is_not_chosen_over_a_recurring_identifier() {
        let events = |server, report| json!({ "distinct_id": uuid(server), "uuid": uuid(report), "day": format!("2026-12-1{}", report / 30) });
        assert_eq!(installations_of_fleet(events), sure(&["distinct_id"]));

        let starts = |server, report| json!({ "instance_id": uuid(report), "uuid": uuid(server) });
        assert_eq!(installations_of_fleet(starts), unsure(&["instance_id", "uuid"]));
    }

    #[test]
    fn identifier_missing_from_most_reports_is_inconclusive() {
        let report = |server, _| if server < 5 { json!({ "ec2": { "instance_id": uuid(server) } }) } else { json!({}) };

        assert_eq!(installations_of_fleet(report), unsure(&["ec2.instance_id"]));
    }

    #[test]
    fn old_and_new_names_of_an_identifier_are_both_detected() {
        let reports = [json!({ "uuid": uuid(1), "user_id": "a" }), json!({ "installId": uuid(2), "user_id": "b" })];

        assert_eq!(installations(reports), sure(&["installId", "uuid"]));
    }

    #[test]
    fn per_report_id_is_not_a_fallback_for_placeholder_identifiers() {
        let found = installations_of_fleet(
            |server, report| json!({ "server_id": if server == 0 { "UNKNOWN".to_owned() } else { uuid(server) }, "id": uuid(report) }),
        );

        assert_eq!(found, sure(&["server_id"]));
    }

    #[test]
    fn auto_increment_row_id_is_not_chosen() {
        // Sample every fifth row of a 500-row table.
        let reports = objects((0..100).map(|row| json!({ "id": 5 * row, "server": format!("{}.example", row % 7) })));

        assert_eq!(choose(&reports, 500, &Catalogue::default()), sure(&["server"]));
    }

    #[test]
    fn node_identifier_is_detected_within_a_cluster() {
        for (name, values, expected) in [
            ("nodeId", [uuid(1), uuid(2)], Some("nodeId")),
            ("node", ["web@a.internal".to_owned(), "web@b.internal".to_owned()], Some("node")),
            // A session ID changes on every restart.
            ("sessionId", [uuid(1), uuid(2)], None),
        ] {
            let reports = values.map(|value| json!({ "clusterId": uuid(9), name: value }));
            let survey = SurveyedPath::new(&objects(reports.clone()));

            assert_eq!(installations(reports), sure(&["clusterId"]));
            assert_eq!(choose_node(&find(&survey), &["clusterId".to_owned()]), expected, "{name}");
        }
    }
}
