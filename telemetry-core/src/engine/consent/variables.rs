//! Environment variables that opt out, and the product that they belong to.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::{OsStr, OsString};
use std::sync::{Mutex, PoisonError};

use super::{Consent, DO_NOT_TRACK, Doubt, OptOut};
use crate::Line;
use crate::engine::config_error::meant;

const OUT: [&str; 4] = ["true", "1", "yes", "on"];
const IN: [&str; 5] = ["false", "0", "no", "off", ""];

/// A variable that can opt out, or one whose name looks like a mistyped opt-out.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OptOutVariable {
    name: Line,
    value: Option<Line>,
    consent: Consent,
}

impl OptOutVariable {
    /// The variable's name.
    #[must_use]
    pub fn name(&self) -> &Line {
        &self.name
    }

    /// The consent that this variable expresses. An unset variable grants it.
    #[must_use]
    pub fn consent(&self) -> Consent {
        self.consent
    }

    /// Its value; `None` if it is not set.
    #[must_use]
    pub fn value(&self) -> Option<&Line> {
        self.value.as_ref()
    }

    /// The warning for an invalid value, as running telemetry logs it.
    #[must_use]
    pub fn warning(&self) -> Option<Line> {
        let Self { name, consent, .. } = self;
        Some(match consent {
            Consent::Unknown(Doubt::Mistyped { meant }) => Line::new(format_args!(
                "{name} looks like a mistyped {meant}, so no telemetry is sent; set {meant}, and unset the other"
            )),
            Consent::Unknown(_) => Line::new(format_args!(
                "{name} is neither true nor false, so no telemetry is sent; set it to one of them"
            )),
            Consent::Granted | Consent::OptedOut(_) => return None,
        })
    }
}

/// The decision at the start. The variables are read once, so that notice, reports and handle agree.
pub(crate) struct Decision {
    pub(crate) consent: Consent,
    pub(crate) warnings: Vec<Line>,
}

impl Decision {
    /// Combines the variables with the host's own setting.
    pub(crate) fn read(product: &Product, variables: &EnvVars, host: Consent) -> Self {
        let variables = read(product, variables);
        Self {
            consent: variables.iter().map(OptOutVariable::consent).fold(Consent::Granted, Consent::and).and(host),
            warnings: variables.iter().filter_map(OptOutVariable::warning).collect(),
        }
    }

    pub(crate) fn and(self, consent: Consent) -> Self {
        Self { consent: self.consent.and(consent), ..self }
    }
}

/// All known variables, set or not, then variables that look mistyped.
pub(crate) fn read(product: &Product, variables: &EnvVars) -> Vec<OptOutVariable> {
    let names: Vec<_> =
        [product.opt_out].iter().chain(product.older_opt_outs).chain(&[DO_NOT_TRACK]).copied().collect();
    let known = names.iter().map(|name| known(name, variables.get(name)));
    let others = variables.names().into_iter().filter_map(|name| mistyped(name.to_str()?, &names, variables));
    known.chain(others).collect()
}

fn known(name: &'static str, value: Option<OsString>) -> OptOutVariable {
    let consent = value.as_deref().map_or(Consent::Granted, |value| consent(name, value));
    OptOutVariable { name: Line::from(name), value: value.map(|value| Line::new(value.to_string_lossy())), consent }
}

/// A mistyped variable, except if its value is clearly false.
fn mistyped(name: &str, known: &[&'static str], variables: &EnvVars) -> Option<OptOutVariable> {
    let meant = meant(name, known)?;
    let value = variables.get(name).filter(|value| !consent(meant, value).is_granted())?;
    let consent = Consent::Unknown(Doubt::Mistyped { meant });
    Some(OptOutVariable { name: Line::from(name), value: Some(Line::new(value.to_string_lossy())), consent })
}

fn consent(name: &'static str, value: &OsStr) -> Consent {
    let text = value.to_str().map(str::trim);
    let is_value = |word: &&&'static str| text.is_some_and(|text| word.eq_ignore_ascii_case(text));
    match OUT.iter().find(is_value) {
        Some(value) => Consent::OptedOut(OptOut::Variable { name, value }),
        None if IN.iter().any(|word| is_value(&word)) => Consent::Granted,
        None => Consent::Unknown(Doubt::Variable { name }),
    }
}

/// The product, its vendor and how to opt out. The notice is made from it.
///
/// Use printable ASCII: the notice escapes everything else for terminals and logs (`Ärzte GmbH` becomes `\u{c4}rzte
/// GmbH`).
///
/// ```
/// use telemetry_core::Product;
///
/// // As a constant. Elsewhere, `Product::new` is shorter.
/// const PRODUCT: Product = Product {
///     name: "Acme Server",
///     company: "Acme Ltd",
///     page: "https://acme.example/telemetry",
///     opt_out: "ACME_TELEMETRY_OPTOUT",
///     older_opt_outs: &[],
/// };
/// ```
#[derive(Clone, Copy, Debug)]
pub struct Product {
    /// The product whose usage is reported.
    pub name: &'static str,
    /// The company that collects the data. If it is empty, the notice names the receivers' hosts instead.
    pub company: &'static str,
    /// The company's page with more information. If it is empty, the notice names none.
    pub page: &'static str,
    /// The environment variable that opts out.
    pub opt_out: &'static str,
    /// Older names of that variable, which still work.
    pub older_opt_outs: &'static [&'static str],
}

impl Product {
    /// A product whose variable for opting out has its name: `ORBIT_TELEMETRY_OPTOUT` for "Orbit".
    ///
    /// ```
    /// use telemetry_core::Product;
    ///
    /// let product = Product::new("Acme Server", "Acme Ltd", "https://acme.example/telemetry");
    /// assert_eq!(product.opt_out, "ACME_SERVER_TELEMETRY_OPTOUT");
    /// ```
    ///
    /// `company` collects the data, and `page` has more information. To choose the variable yourself, or if it had another name
    /// before, set the fields `opt_out` and `older_opt_outs`.
    #[must_use]
    pub fn new(name: &'static str, company: &'static str, page: &'static str) -> Self {
        Self { name, company, page, opt_out: opt_out(name), older_opt_outs: &[] }
    }
}

/// The variables that [`Product::new`] has made. Each stays in memory, and is made only once.
static MADE: Mutex<BTreeSet<&'static str>> = Mutex::new(BTreeSet::new());

fn opt_out(product: &str) -> &'static str {
    let words = product.split(|letter: char| !letter.is_ascii_alphanumeric()).filter(|word| !word.is_empty());
    let name = words.chain(["TELEMETRY", "OPTOUT"]).collect::<Vec<_>>().join("_").to_ascii_uppercase();
    // Shells can't set a variable that begins with a digit.
    let name = if name.starts_with(|first: char| first.is_ascii_digit()) { format!("_{name}") } else { name };
    let mut made = MADE.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(known) = made.get(name.as_str()) {
        return known;
    }
    let name = String::leak(name);
    made.insert(name);
    name
}

/// The environment variables that telemetry reads: this process's, or given ones.
///
/// ```
/// use telemetry_core::host::EnvVars;
///
/// let variables = EnvVars::from([("DO_NOT_TRACK", "1")]);
/// assert!(variables.get("DO_NOT_TRACK").is_some());
/// assert!(variables.get("HOME").is_none());
/// ```
#[derive(Clone, Debug, Default)]
pub struct EnvVars(Option<BTreeMap<OsString, OsString>>);

impl EnvVars {
    /// The environment of this process.
    #[must_use]
    pub fn of_process() -> Self {
        Self(None)
    }

    /// The value of a variable. It may not be valid UTF-8.
    #[must_use]
    pub fn get(&self, name: &str) -> Option<OsString> {
        match &self.0 {
            None => std::env::var_os(name),
            Some(variables) => variables.get(OsStr::new(name)).cloned(),
        }
    }
}

impl EnvVars {
    pub(crate) fn names(&self) -> Vec<OsString> {
        match &self.0 {
            None => std::env::vars_os().map(|(name, _)| name).collect(),
            Some(variables) => variables.keys().cloned().collect(),
        }
    }
}

impl<K: Into<OsString>, V: Into<OsString>, const N: usize> From<[(K, V); N]> for EnvVars {
    fn from(variables: [(K, V); N]) -> Self {
        let given = variables.into_iter().map(|(name, value)| (name.into(), value.into()));
        Self(Some(given.collect()))
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::ffi::OsStringExt;

    use super::*;
    use crate::testing::PRODUCT;

    const OWN: &str = "ACME_TELEMETRY_OPTOUT";

    const OLDER: &str = "OLD_ACME_TELEMETRY_OPTOUT";

    /// The consent, and the number of warnings.
    fn decide<V: Into<OsString>, const N: usize>(variables: [(&str, V); N]) -> (Consent, usize) {
        let Decision { consent, warnings } = Decision::read(&PRODUCT, &EnvVars::from(variables), Consent::Granted);
        (consent, warnings.len())
    }

    fn out(name: &'static str, value: &'static str) -> Consent {
        Consent::OptedOut(OptOut::Variable { name, value })
    }

    #[test]
    fn the_variable_has_the_name_of_the_product() {
        for (name, expected) in [
            ("Orbit", "ORBIT_TELEMETRY_OPTOUT"),
            ("acme-server 2.0 (beta)", "ACME_SERVER_2_0_BETA_TELEMETRY_OPTOUT"),
            ("3D Shop", "_3D_SHOP_TELEMETRY_OPTOUT"),
            ("\u{4e91}", "TELEMETRY_OPTOUT"),
        ] {
            let variables = [(); 2].map(|()| Product::new(name, "", "").opt_out);
            assert_eq!(variables[0], expected);
            assert!(std::ptr::eq(variables[0], variables[1]), "it is made once");
        }
    }

    #[test]
    fn every_opt_out_variable_accepts_the_same_values() {
        for name in [OWN, OLDER, DO_NOT_TRACK] {
            for (value, word) in [("true", "true"), ("TRUE", "true"), ("1", "1"), ("Yes", "yes"), ("\tOn\n", "on")] {
                assert_eq!(decide([(name, value)]), (out(name, word), 0), "{value:?}");
            }
            for value in ["false", "FALSE", "0", "no", "off", "", "  "] {
                assert_eq!(decide([(name, value)]), (Consent::Granted, 0), "{value:?}");
            }
            for value in [&b"t"[..], b"2", b"maybe", "tru\u{e9}".as_bytes(), b"true;", b"true\xff"] {
                let value = OsString::from_vec(value.to_vec());
                assert_eq!(decide([(name, &value)]), (Consent::Unknown(Doubt::Variable { name }), 1), "{value:?}");
            }
        }
    }

    #[test]
    fn an_opt_out_by_any_variable_wins_over_an_invalid_value() {
        for (variables, expected) in [
            ([(OWN, "false"), (OLDER, "1")], out(OLDER, "1")),
            ([(OWN, "on"), (DO_NOT_TRACK, "0")], out(OWN, "on")),
            ([(OWN, "maybe"), (DO_NOT_TRACK, "1")], out(DO_NOT_TRACK, "1")),
            ([(OWN, "maybe"), (DO_NOT_TRACK, "0")], Consent::Unknown(Doubt::Variable { name: OWN })),
        ] {
            assert_eq!(decide(variables).0, expected, "{variables:?}");
        }
    }

    #[test]
    fn a_mistyped_opt_out_makes_consent_unknown() {
        for value in ["true", "1", "maybe"] {
            let unknown = Consent::Unknown(Doubt::Mistyped { meant: OWN });
            assert_eq!(decide([("ACME_TELEMETRYOPTOUT", value)]), (unknown, 1), "{value}");
        }
        for (name, value) in
            [("ACME_TELEMETRYOPTOUT", "false"), ("ACME_TELEMETRYOPTOUT", ""), ("DOTNET_CLI_TELEMETRY_OPTOUT", "1")]
        {
            assert_eq!(decide([(name, value)]), (Consent::Granted, 0), "{name}={value}");
        }
    }

    #[test]
    fn each_variable_is_listed_with_its_value_consent_and_warning() {
        let variables = EnvVars::from([(OLDER, "tru\u{e9}"), (DO_NOT_TRACK, "0"), ("TELEMETRY_OPTOUT", "1")]);
        let expected = [
            (OWN, None, Consent::Granted),
            (OLDER, Some(r"tru\u{e9}"), Consent::Unknown(Doubt::Variable { name: OLDER })),
            (DO_NOT_TRACK, Some("0"), Consent::Granted),
            ("TELEMETRY_OPTOUT", Some("1"), Consent::Unknown(Doubt::Mistyped { meant: OWN })),
        ];
        let listed = read(&PRODUCT, &variables);
        assert!(
            listed
                .iter()
                .map(|own| (own.name.as_str(), own.value.as_ref().map(Line::as_str), own.consent))
                .eq(expected)
        );
        let warning = "TELEMETRY_OPTOUT looks like a mistyped ACME_TELEMETRY_OPTOUT, so no telemetry is sent; set \
                       ACME_TELEMETRY_OPTOUT, and unset the other";
        assert_eq!(listed[3].warning(), Some(Line::from(warning)));
    }
}
