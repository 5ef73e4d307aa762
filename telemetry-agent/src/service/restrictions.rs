//! The settings that can only make a command send less, and are therefore safe to accept from any source.

use telemetry_core::{OptOutVariable, Telemetry};

use super::variables::{self, Variables, WITHOUT};
use crate::product::PRODUCT;

/// An opt-out and the value of `--without`.
pub(super) struct Restrictions {
    opt_out: Option<OptOutVariable>,
    without: Option<String>,
}

impl Restrictions {
    pub(super) fn of(source: &Variables) -> Self {
        // An unknown path is quoted in an error message, so it must not be able to control the terminal.
        let without = variables::value(source, WITHOUT).map(|paths| paths.replace(char::is_control, " "));
        Self { opt_out: stopping_variable(source), without }
    }

    pub(super) fn has_opt_out(&self) -> bool {
        self.opt_out.is_some()
    }

    /// Adds these restrictions to those that `target` already has.
    pub(super) fn add_to(self, target: &mut Variables) {
        // An existing opt-out is never overwritten, because the new value could be weaker.
        if stopping_variable(target).is_none()
            && let Some(opt_out) = self.opt_out
            && let Some(value) = opt_out.value()
        {
            target.insert(opt_out.name().to_string(), value.to_string());
        }

        if let Some(paths) = self.without
            && target.get(WITHOUT) != Some(&paths)
        {
            variables::append(target, WITHOUT, &paths);
        }
    }
}

/// Finds a variable that would stop a report, including misspellings and lookalikes such as `KURRENTDB_TELEMETRY=false`.
pub(super) fn stopping_variable(variables: &Variables) -> Option<OptOutVariable> {
    let candidates = Telemetry::builder(PRODUCT).env_vars(variables.iter().collect()).opt_out_variables();
    candidates.into_iter().find(|variable| !variable.consent().is_granted())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns a variable's value after the restrictions of a source with another value have been added.
    fn restricted(name: &str, own: &str, other: &str) -> String {
        let variables = |value: &str| Variables::from([(name.to_owned(), value.to_owned())]);

        let mut target = variables(own);
        Restrictions::of(&variables(other)).add_to(&mut target);
        target[name].clone()
    }

    #[test]
    fn opt_out_is_added_but_never_overwritten() {
        assert_eq!(restricted("DO_NOT_TRACK", "0", "1"), "1");
        assert_eq!(restricted("DO_NOT_TRACK", "1", "0"), "1");
        assert_eq!(restricted("DO_NOT_TRACK", "1", "0\u{1}"), "1");
    }

    #[test]
    fn exclusions_are_combined() {
        assert_eq!(restricted(WITHOUT, "gossip", ""), "gossip");
        assert_eq!(restricted(WITHOUT, "gossip", "uptime,\tcluster"), "gossip,uptime, cluster");
    }
}
