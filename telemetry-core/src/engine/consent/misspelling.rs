//! Recognizes a misspelled opt-out variable. Whoever set it wanted to opt out, so it must not be ignored.

use strsim::osa_distance;

/// The word in the middle of a variable's name, which people leave out.
const MIDDLE_WORD: &str = "TELEMETRY_";

/// The letters of an opt-out variable without the name of its product.
const WITHOUT_PRODUCT: &str = "TELEMETRYOPTOUT";

/// The known variable that `name` misspells. The first known one is the product's own.
pub(super) fn intended_variable(name: &str, known: &[&'static str]) -> Option<&'static str> {
    if known.contains(&name) {
        return None;
    }
    let typed = letters(name);
    let find = |is_intended: &dyn Fn(&str) -> bool| known.iter().copied().find(|variable| is_intended(variable));

    // From the surest guess to the least sure one. First: only case or underscores differ.
    if let Some(variable) = find(&|variable| letters(variable) == typed) {
        return Some(variable);
    }
    if typed == WITHOUT_PRODUCT {
        return known.first().copied();
    }
    find(&|variable| letters(&variable.replace(MIDDLE_WORD, "")) == typed)
        .or_else(|| find(&|variable| osa_distance(&letters(variable), &typed) <= tolerated_typos(variable)))
}

/// A short name such as `DO_NOT_TRACK` is only two letters away from unrelated ones.
fn tolerated_typos(variable: &str) -> usize {
    if variable.contains(MIDDLE_WORD) { 2 } else { 1 }
}

/// The name in upper case and without underscores.
fn letters(name: &str) -> String {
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
            // Other case or underscores.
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
            // Wrong letters.
            ("ACME_TELEMETRY_OPTOUTS", OWN),
            ("ACME_TELEMTRY_OPTOUT", OWN),
            ("AKME_TELEMETRY_OPTOUT", OWN),
            ("AC_TELEMETRY_OPTOUT", OWN),
        ] {
            assert_eq!(intended_variable(name, &KNOWN), Some(intended), "{name}");
        }
    }

    #[test]
    fn other_variables_and_correct_names_are_no_misspellings() {
        let others = [
            "DOTNET_CLI_TELEMETRY_OPTOUT", "POWERSHELL_TELEMETRY_OPTOUT", "NEXT_TELEMETRY_DISABLED", "DO_NOT_STACK",
            "HOME", "",
        ];
        for name in others.into_iter().chain(KNOWN) {
            assert_eq!(intended_variable(name, &KNOWN), None, "{name}");
        }
    }
}
