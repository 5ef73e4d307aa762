//! Recognizes a misspelled opt-out variable. Whoever set it wanted to opt out, so it must not be ignored.

use strsim::osa_distance;

/// The part of the variable's name that people tend to leave out.
const MIDDLE_WORD: &str = "TELEMETRY_";

/// The normalized name of an opt-out variable without its product prefix.
const WITHOUT_PRODUCT: &str = "TELEMETRYOPTOUT";

/// Returns the variable that `name` is a misspelling of, if any. `known[0]` must be the product's own variable.
pub(super) fn intended_variable(name: &str, known: &[&'static str]) -> Option<&'static str> {
    if known.contains(&name) {
        return None;
    }
    let typed = normalize(name);
    let find = |is_intended: &dyn Fn(&str) -> bool| known.iter().copied().find(|variable| is_intended(variable));

    // Try the most confident match first: names that differ only in case or underscores.
    if let Some(variable) = find(&|variable| normalize(variable) == typed) {
        return Some(variable);
    }
    if typed == WITHOUT_PRODUCT {
        return known.first().copied();
    }
    find(&|variable| normalize(&variable.replace(MIDDLE_WORD, "")) == typed)
        .or_else(|| find(&|variable| osa_distance(&normalize(variable), &typed) <= max_typos(variable)))
}

/// Returns the maximum edit distance. A short name such as `DO_NOT_TRACK` is only two edits from unrelated names.
fn max_typos(variable: &str) -> usize {
    if variable.contains(MIDDLE_WORD) { 2 } else { 1 }
}

/// Converts the name to upper case and strips its underscores.
fn normalize(name: &str) -> String {
    name.replace('_', "").to_ascii_uppercase()
}

#[cfg(test)]
mod tests {
    use super::*;

    const OWN: &str = "ACME_TELEMETRY_OPTOUT";
    const OLDER: &str = "OLD_ACME_TELEMETRY_OPTOUT";
    const KNOWN: [&str; 3] = [OWN, OLDER, "DO_NOT_TRACK"];

    #[test]
    fn a_misspelled_opt_out_is_recognized() {
        for (name, intended) in [
            // Different case or underscores.
            ("acme_telemetry_optout", OWN),
            ("ACME_TELEMETRYOPTOUT", OWN),
            ("ACME_TELEMETRY_OPT_OUT", OWN),
            ("OLD_ACME_TELEMETRYOPTOUT", OLDER),
            ("DONOTTRACK", "DO_NOT_TRACK"),
            ("do_not_track", "DO_NOT_TRACK"),
            // A missing word.
            ("TELEMETRY_OPTOUT", OWN),
            ("Telemetry_Opt_Out", OWN),
            ("ACME_OPTOUT", OWN),
            ("ACME_OPT_OUT", OWN),
            // Typos.
            ("ACME_TELEMETRY_OPTOUTS", OWN),
            ("ACME_TELEMTRY_OPTOUT", OWN),
            ("AKME_TELEMETRY_OPTOUT", OWN),
            ("AC_TELEMETRY_OPTOUT", OWN),
        ] {
            assert_eq!(intended_variable(name, &KNOWN), Some(intended), "{name}");
        }
    }

    #[test]
    fn unrelated_and_correct_names_are_not_flagged_as_misspellings() {
        let others = [
            "DOTNET_CLI_TELEMETRY_OPTOUT", "POWERSHELL_TELEMETRY_OPTOUT", "NEXT_TELEMETRY_DISABLED", "DO_NOT_STACK",
            "HOME", "",
        ];
        for name in others.into_iter().chain(KNOWN) {
            assert_eq!(intended_variable(name, &KNOWN), None, "{name}");
        }
    }
}
