//! Finds sections that can't be in one report, because they claim the same name.

use super::RegisteredProvider;
use crate::{ConfigError, Declaration, Origin, Placement, Shape};

/// Returns each provider's conflicts. A provider with any conflict is omitted from reports.
pub(super) fn conflicts(providers: &[RegisteredProvider]) -> Vec<Vec<ConfigError>> {
    let conflicts_of = |provider: &RegisteredProvider| {
        let others = providers.iter().filter(|other| !std::ptr::eq(*other, provider));
        others.filter_map(|other| conflict(provider, other)).collect()
    };
    providers.iter().map(conflicts_of).collect()
}

/// Returns an error if `provider` must be omitted because it conflicts with `other`.
fn conflict(provider: &RegisteredProvider, other: &RegisteredProvider) -> Option<ConfigError> {
    let section = &provider.declaration;
    let other_section = &other.declaration;

    let name = section.name();
    let has_same_name = name == other_section.name();
    let common_field = first_common_field(section, other_section);
    let (first, second) = sorted(provider.origin, other.origin);

    match (section.placement(), other_section.placement()) {
        // If a top-level field and a section have the same name, the section wins.
        (Placement::Object, Placement::TopLevel) => None,
        (Placement::TopLevel, Placement::Object) => {
            let claimed = field_names(section).find(|field| *field == other_section.name())?;
            Some(ConfigError::ClaimedName { name: claimed, claimant: provider.origin, section: other.origin })
        }

        (Placement::Object, Placement::Object) if !has_same_name => None,
        _ if provider.section_type == other.section_type && first == second => {
            Some(ConfigError::GivenTwice { name, origin: first })
        }
        // Both structs are in the same crate, so identify them by type name.
        _ if has_same_name && common_field.is_some() && first == second => {
            let first = provider.type_name.min(other.type_name);
            let second = provider.type_name.max(other.type_name);
            common_field.map(|field| ConfigError::TwoStructs { name, field, first, second })
        }
        (Placement::TopLevel, Placement::TopLevel) => {
            common_field.map(|name| ConfigError::TakenName { name, first, second })
        }

        // Parts of a section can be merged if their fields are distinct, but a map can't be merged with anything.
        (Placement::Object, Placement::Object) if is_map(section) || is_map(other_section) => {
            Some(ConfigError::TwiceDeclared { name, first, second })
        }
        (Placement::Object, Placement::Object) => {
            common_field.map(|field| ConfigError::TwiceDeclaredField { name, field, first, second })
        }
    }
}

/// Returns the alphabetically first shared field, so that both sides of a conflict produce the same error.
fn first_common_field(one: &Declaration, other: &Declaration) -> Option<&'static str> {
    let other_names: Vec<_> = field_names(other).collect();
    field_names(one).filter(|name| other_names.contains(name)).min()
}

/// Sorts two crates, so that both sides of a conflict produce the same error.
fn sorted(one: Origin, other: Origin) -> (Origin, Origin) {
    if (one.name(), one.version()) <= (other.name(), other.version()) { (one, other) } else { (other, one) }
}

fn field_names(section: &Declaration) -> impl Iterator<Item = &'static str> {
    section.fields().into_iter().map(|field| field.name())
}

fn is_map(section: &Declaration) -> bool {
    matches!(section.shape(), Shape::Map { .. })
}
