//! Keeps names out of a draft. A value that only one sender has may be a name, however often that sender repeats it.

use std::collections::BTreeMap;

use super::samples::Samples;
use crate::catalogue::Catalogue;
use crate::catalogue::field::Kind;
use crate::draft::survey::{MIN_SENDERS, SenderSet, SurveyedPath};
use crate::draft::{Guess, GuessedField, Line, Reason, installation};
use crate::values::field_path;

/// How to recognize what only one sender has. Each group holds reports that probably come from one sender.
#[derive(PartialEq)]
pub(super) enum NameGuard {
    /// There are enough senders for the guesses, which leave out rare values by themselves.
    ManySenders,
    /// There are too few senders for that, so a value must come from two senders, and from two groups.
    FewSenders { groups: Vec<SenderSet> },
    /// There are many reports without an identifier, but a few senders seem to repeat theirs. Each report counts as a
    /// sender, so a name is a value that all reports of one group have, and no others.
    RepeatedReports { groups: Vec<SenderSet> },
}

/// The values of a field that only one sender sent.
pub(super) struct UnsharedValues {
    pub(super) path: String,
    /// The type that the field needs to store them.
    pub(super) kind: Kind,
    pub(super) values: Vec<String>,
}

impl NameGuard {
    /// `known_senders` holds each report's sender number, if any field distinguishes the senders.
    pub(super) fn choose(
        samples: &Samples,
        survey: &SurveyedPath,
        fields: &[GuessedField<'_>],
        known_senders: Option<&[usize]>,
    ) -> Self {
        let has_few_senders = survey.senders.len() < MIN_SENDERS;
        if known_senders.is_some() {
            return if has_few_senders { Self::FewSenders { groups: Vec::new() } } else { Self::ManySenders };
        }

        let mut groups = installation::few_senders([&samples.reports, &samples.beside], samples.total);
        if has_few_senders {
            // Without any identifier, only their labels show that two reports come from different senders.
            let identified = groups.iter().flatten().copied().collect();
            groups.extend(group_by_labels(fields, &(&survey.senders - &identified)));
            Self::FewSenders { groups }
        } else if groups.is_empty() {
            Self::ManySenders
        } else {
            Self::RepeatedReports { groups }
        }
    }

    /// Restricts each new label field to the values that two senders share, or ignores it if there are none. Returns the
    /// other values.
    ///
    /// The guesses can't do this themselves, because the dashboard's "New fields" makes them from a single value.
    pub(super) fn keep_shared_labels(&self, fields: &mut [GuessedField<'_>], known: &Catalogue) -> Vec<UnsharedValues> {
        if *self == Self::ManySenders {
            return Vec::new();
        }

        let mut unshared = Vec::new();
        for field in fields {
            // A list of versions would count every later release as `other`.
            if known.matching_field(&field.path).is_some() || field.is_version_like() {
                continue;
            }
            let line = Line::new(&field.path, &field.guess);
            let (Guess::Label(labels) | Guess::Counts(labels)) = &mut field.guess else { continue };

            let to_owned = |labels: Vec<&str>| Vec::from_iter(labels.into_iter().map(str::to_owned));
            let values = to_owned(field.survey.labels_sent_by(|senders| self.is_one_sender(field.survey, senders)));
            // An empty list would accept any text.
            if labels.is_empty() {
                *labels = to_owned(field.survey.labels_sent_by(|senders| senders.len() > 1));
            }
            labels.retain(|label| !values.contains(label));

            if labels.is_empty() {
                field.guess = Guess::LeftOut(Reason::Unshared);
                // Ignore a list rather than its items, so that only the type has to be changed to store it.
                line.path().clone_into(&mut field.path);
            }
            if !values.is_empty() {
                unshared.push(UnsharedValues { path: line.path().to_owned(), kind: line.kind(), values });
            }
        }
        unshared
    }

    /// Returns the catalogue paths of the fields that only one sender has. They stay in the draft, because most of them are
    /// ordinary, such as a plugin's settings.
    pub(super) fn paths_of_one_sender(&self, fields: &[GuessedField<'_>], root: &SurveyedPath) -> Vec<String> {
        // A lone sender shares no field at all. Only its nested keys are worth a look, since maps hold the names.
        let is_alone = self.is_one_sender(root, &root.senders);

        let unshared = fields.iter().filter(|field| self.is_one_sender(root, &field.survey.senders));
        let notable = unshared.filter(|field| !is_alone || field_path::split_first(&field.path).is_some());
        notable.map(|field| Line::new(&field.path, &field.guess).path().to_owned()).collect()
    }

    /// Returns whether the `senders` of a value in a field are really one.
    fn is_one_sender(&self, field: &SurveyedPath, senders: &SenderSet) -> bool {
        match self {
            Self::ManySenders => false,
            Self::FewSenders { groups } => senders.len() == 1 || groups.iter().any(|group| senders.is_subset(group)),
            Self::RepeatedReports { groups } => {
                groups.iter().any(|group| group.intersection(&field.senders).eq(senders))
            }
        }
    }
}

/// Groups the `reports` that have the same labels. Versions and lists are left out, because one sender's often change.
fn group_by_labels(fields: &[GuessedField<'_>], reports: &SenderSet) -> Vec<SenderSet> {
    let is_stable_label = |field: &&GuessedField<'_>| {
        matches!(field.guess, Guess::Label(_)) && field.is_single() && !field.is_version_like()
    };
    let reports_by_label: Vec<_> =
        fields.iter().filter(is_stable_label).flat_map(|field| field.survey.values.values()).collect();

    let mut groups = BTreeMap::<Vec<bool>, SenderSet>::new();
    for report in reports {
        let has_labels = reports_by_label.iter().map(|with_label| with_label.contains(report)).collect();
        groups.entry(has_labels).or_default().insert(*report);
    }
    groups.into_values().collect()
}
