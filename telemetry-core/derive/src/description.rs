//! Doc comments, which become the descriptions in the catalogue.
//!
//! A description is for operators, so it ends where the part for developers begins: at the first heading or code fence.
//! A derive can't expand `#[doc = concat!(…)]` or `#[doc = include_str!(…)]`, so it leaves them to the compiler:
//!
//! ```text
//! /// Stored
//! /// files.
//! #[doc = include_str!("note.txt")]    →    concat!("Stored", " ", "files.", " ", include_str!("note.txt"))
//! /// # Examples
//! ```

use proc_macro2::TokenStream;
use quote::{ToTokens, quote};
use syn::{Attribute, Error, Expr, ExprLit, Lit, Meta, Result};

/// A piece of a doc comment.
enum Part<'a> {
    /// A line that isn't blank.
    Line(String),
    /// A macro call, whose text only the compiler knows.
    Macro(&'a Expr),
}

/// Returns a constant expression for an item's description. `what` names the item in the error for a missing comment.
pub(crate) fn meaning(attributes: &[Attribute], at: impl ToTokens, what: &str) -> Result<TokenStream> {
    let mut parts: Vec<_> = attributes.iter().filter_map(doc_value).flat_map(parts).collect();

    // Don't truncate a comment that starts with a heading, or nothing would be left.
    if let Some(end @ 1..) = parts.iter().position(Part::ends_description) {
        parts.truncate(end);
    }

    let Some((first, rest)) = parts.split_first() else {
        let message = format!("{what} has no doc comment. Fix: add a `/// …` comment that explains it to operators");
        return Err(Error::new_spanned(at, message));
    };
    Ok(quote! { ::std::concat!(#first #(, " ", #rest)*) })
}

fn doc_value(attribute: &Attribute) -> Option<&Expr> {
    let Meta::NameValue(pair) = &attribute.meta else { return None };
    pair.path.is_ident("doc").then_some(&pair.value)
}

fn parts(value: &Expr) -> Vec<Part<'_>> {
    let Expr::Lit(ExprLit { lit: Lit::Str(text), .. }) = value else { return vec![Part::Macro(value)] };

    let text = text.value();
    let lines = text.lines().map(|line| line.split_whitespace().collect::<Vec<_>>().join(" "));
    lines.filter(|line| !line.is_empty()).map(Part::Line).collect()
}

impl Part<'_> {
    fn ends_description(&self) -> bool {
        matches!(self, Self::Line(line) if is_heading(line) || is_code_fence(line))
    }
}

impl ToTokens for Part<'_> {
    fn to_tokens(&self, tokens: &mut TokenStream) {
        match self {
            Self::Line(line) => line.to_tokens(tokens),
            Self::Macro(call) => call.to_tokens(tokens),
        }
    }
}

fn is_heading(line: &str) -> bool {
    // Before a lowercase word, as in "# of files" or "# requests", `#` means "number".
    let title = line.strip_prefix('#').and_then(|rest| rest.trim_start_matches('#').strip_prefix(' '));
    title.is_some_and(|title| !title.starts_with(char::is_lowercase))
}

fn is_code_fence(line: &str) -> bool {
    // Backticks that close on the same line are inline code.
    let has_backtick_fence = line.starts_with("```") && !line.trim_start_matches('`').contains('`');
    has_backtick_fence || line.starts_with("~~~")
}
