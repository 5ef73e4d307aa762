//! The derive macros of `telemetry-core`. Use them from there, where they are documented.
//!
//! Each derive exists twice, because generated code has to name the crate that its user depends on: `telemetry-core` or
//! `usage-telemetry`.

mod attributes;
mod errors;
mod label;
mod name;
mod ranges;
mod section;

use proc_macro::TokenStream;
use syn::{DeriveInput, parse_macro_input};

use crate::attributes::Library;

/// Declares a section of the report. The trait `Section` has an example, and lists the attributes.
#[proc_macro_derive(Section, attributes(section))]
pub fn derive_section(input: TokenStream) -> TokenStream {
    derive(input, section::expand, Library::Core)
}

/// The derive `Section` of `usage-telemetry`.
#[doc(hidden)]
#[proc_macro_derive(FacadeSection, attributes(section))]
pub fn derive_facade_section(input: TokenStream) -> TokenStream {
    derive(input, section::expand, Library::Facade)
}

/// Declares an enum as a fixed list of labels. The trait `Label` has an example.
#[proc_macro_derive(Label, attributes(label))]
pub fn derive_label(input: TokenStream) -> TokenStream {
    derive(input, label::expand, Library::Core)
}

/// The derive `Label` of `usage-telemetry`.
#[doc(hidden)]
#[proc_macro_derive(FacadeLabel, attributes(label))]
pub fn derive_facade_label(input: TokenStream) -> TokenStream {
    derive(input, label::expand, Library::Facade)
}

/// Declares a label for each range of numbers; see `telemetry_core::ranges`.
#[proc_macro]
pub fn ranges(input: TokenStream) -> TokenStream {
    parse_macro_input!(input as ranges::Ranges).expand().into()
}

fn derive(
    input: TokenStream,
    expand: fn(&DeriveInput, Library) -> syn::Result<proc_macro2::TokenStream>,
    library: Library,
) -> TokenStream {
    expand(&parse_macro_input!(input), library).unwrap_or_else(syn::Error::into_compile_error).into()
}
