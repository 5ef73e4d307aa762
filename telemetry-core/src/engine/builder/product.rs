//! The product that reports are about.

use std::sync::{Mutex, PoisonError};

/// The product, its vendor and its opt-out variable, as shown in the startup notice.
///
/// ```
/// use telemetry_core::Product;
///
/// let product = Product::new("Acme Server", "Acme Ltd", "https://acme.example/telemetry");
/// assert_eq!(product.opt_out, "ACME_SERVER_TELEMETRY_OPTOUT");
///
/// // The same product, after it was renamed. Operators who had opted out stay opted out.
/// let product = Product { older_opt_outs: &["ANVIL_TELEMETRY_OPTOUT"], ..product };
/// ```
///
/// Use printable ASCII. The notice escapes all other characters to protect terminals and logs, so `Ärzte GmbH` becomes
/// `\u{c4}rzte GmbH`.
#[derive(Clone, Copy, Debug)]
pub struct Product {
    /// The product whose usage is reported.
    pub name: &'static str,
    /// The company that collects the data. If it is empty, the notice shows the receivers' host names instead.
    pub company: &'static str,
    /// The URL of the company's privacy page. If it is empty, the notice has no link.
    pub page: &'static str,
    /// The environment variable that opts out when set to `true`, `1`, `yes` or `on`. `DO_NOT_TRACK` is always
    /// honoured too.
    pub opt_out: &'static str,
    /// Former names of that variable, which are still honoured.
    pub older_opt_outs: &'static [&'static str],
}

impl Product {
    /// Creates a product whose opt-out variable is derived from its name: `ORBIT_TELEMETRY_OPTOUT` for "Orbit".
    ///
    /// `company` is who collects the data, and `page` is the URL of its privacy page. To choose the variable yourself,
    /// set the `opt_out` field.
    #[must_use]
    pub fn new(name: &'static str, company: &'static str, page: &'static str) -> Self {
        Self { name, company, page, opt_out: intern(opt_out_variable(name)), older_opt_outs: &[] }
    }
}

fn opt_out_variable(product: &str) -> String {
    let words = product.split(|letter: char| !letter.is_ascii_alphanumeric()).filter(|word| !word.is_empty());
    let name = words.chain(["TELEMETRY", "OPTOUT"]).collect::<Vec<_>>().join("_").to_ascii_uppercase();

    // Shells can't set a variable that begins with a digit.
    if name.starts_with(|first: char| first.is_ascii_digit()) { format!("_{name}") } else { name }
}

/// Leaks a name to make it `'static`. Each name is leaked only once, however often a host creates its product.
pub(in crate::engine) fn intern(name: String) -> &'static str {
    static NAMES: Mutex<Vec<&'static str>> = Mutex::new(Vec::new());

    let mut names = NAMES.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(known) = names.iter().find(|known| **known == name) {
        return known;
    }

    let name = String::leak(name);
    names.push(name);
    name
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn opt_out_variable_is_derived_from_the_product_name() {
        for (name, expected) in [
            ("Orbit", "ORBIT_TELEMETRY_OPTOUT"),
            ("acme-server 2.0 (beta)", "ACME_SERVER_2_0_BETA_TELEMETRY_OPTOUT"),
            ("3D Shop", "_3D_SHOP_TELEMETRY_OPTOUT"),
            ("\u{4e91}", "TELEMETRY_OPTOUT"),
        ] {
            assert_eq!(Product::new(name, "", "").opt_out, expected);
        }
    }

    #[test]
    fn opt_out_variable_name_is_interned() {
        let first = Product::new("Orbit", "", "");
        let second = Product::new("Orbit", "", "");

        assert!(std::ptr::eq(first.opt_out, second.opt_out));
    }
}
