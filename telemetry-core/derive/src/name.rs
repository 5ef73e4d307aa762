//! The names of sections and fields in the report.
//!
//! Case is converted by hand. The crate `heck` treats acronyms differently, so using it would rename released fields.

use proc_macro2::{Ident, Span};
use syn::ext::IdentExt;
use syn::{Error, Result};

use crate::attributes::Attributes;
use crate::errors::Errors;

const MAX_LENGTH: usize = 64;

/// A name in the report, and its source span.
pub(crate) struct Name {
    pub(crate) text: String,
    span: Span,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Style {
    #[default]
    Camel,
    Snake,
}

impl Style {
    pub(crate) fn read(attributes: &Attributes) -> Result<Self> {
        let Some(text) = attributes.text("names")? else { return Ok(Self::Camel) };
        match text.value().as_str() {
            "camelCase" => Ok(Self::Camel),
            "snake_case" => Ok(Self::Snake),
            _ => Err(Error::new(text.span(), "expected `\"snake_case\"` or `\"camelCase\"` (the default)")),
        }
    }

    fn is_valid(self, name: &str) -> bool {
        let is_letter = |byte: u8| match self {
            Self::Camel => byte.is_ascii_alphanumeric(),
            Self::Snake => matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'_'),
        };
        name.len() <= MAX_LENGTH
            && name.starts_with(|first: char| first.is_ascii_lowercase())
            && name.bytes().all(is_letter)
    }

    fn convert(self, text: &str) -> String {
        match self {
            Self::Camel => camel_case(text),
            Self::Snake => snake_case(text),
        }
    }
}

/// Returns the explicit `name = "…"`, falling back to the Rust identifier converted to `style`.
pub(crate) fn in_report(ident: &Ident, attributes: &Attributes, style: Style) -> Result<Name> {
    match attributes.text("name")? {
        Some(given) if style.is_valid(&given.value()) => Ok(Name { text: given.value(), span: given.span() }),
        Some(given) => Err(Error::new(
            given.span(),
            "expected a name of up to 64 ASCII letters and digits, such as `deviceCount`, or `device_count` with `names = \"snake_case\"`",
        )),
        None => derived(ident, style),
    }
}

/// Rejects two fields that get the same name, such as `a_b` and `aB`.
pub(crate) fn reject_duplicates(names: &[&Name]) -> Result<()> {
    let mut errors = Errors::default();
    for (index, name) in names.iter().enumerate() {
        if names[..index].iter().any(|earlier| earlier.text == name.text) {
            let message = format!(
                "two fields would both be named `{}` in the report. Fix: rename one of them or add `#[section(name = \"…\")]`",
                name.text
            );
            errors.add(Error::new(name.span, message));
        }
    }
    errors.finish()
}

fn derived(ident: &Ident, style: Style) -> Result<Name> {
    let text = ident.unraw().to_string();
    // The conversion slices bytes, so skip it for non-ASCII names. They are rejected below.
    let text = if text.is_ascii() { style.convert(&text) } else { text };

    if !style.is_valid(&text) {
        let message = format!(
            "`{text}` is not a valid name in a report: names must be ASCII, start with a letter and be at most 64 characters long. \
             Fix: rename it or add `#[section(name = \"…\")]`"
        );
        return Err(Error::new(ident.span(), message));
    }
    Ok(Name { text, span: ident.span() })
}

/// `device_count` becomes `deviceCount`, and `AcmeGpu` becomes `acmeGpu`.
fn camel_case(text: &str) -> String {
    let mut name = String::with_capacity(text.len());
    for word in text.split('_').filter(|word| !word.is_empty()) {
        let (first, rest) = word.split_at(1);
        let first = if name.is_empty() { first.to_ascii_lowercase() } else { first.to_ascii_uppercase() };
        name.push_str(&first);
        name.push_str(rest);
    }
    name
}

/// `AcmeGpu` becomes `acme_gpu`. Existing underscores between words, as in field names, are kept.
fn snake_case(text: &str) -> String {
    let mut name = String::with_capacity(text.len());
    for letter in text.trim_matches('_').chars() {
        if letter.is_ascii_uppercase() && !name.is_empty() && !name.ends_with('_') {
            name.push('_');
        }
        name.push(letter.to_ascii_lowercase());
    }
    name
}
