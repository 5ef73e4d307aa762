//! The derive macros for `telemetry-core`. Use them through that crate, which re-exports and documents them.
//!
//! Each derive comes in two versions, because the generated code must refer to the crate that the user depends on:
//! `telemetry-core` or `usage-telemetry`.

mod attributes;
mod errors;
mod label;
mod name;
mod ranges;
mod section;

use proc_macro::TokenStream;
use syn::{DeriveInput, parse_macro_input};

use crate::attributes::Library;

/// Declares a report section. See the `Section` trait for an example and the list of attributes.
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

/// Declares an enum as a fixed list of labels. See the `Label` trait for an example.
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

/// Declares a label type with one label per numeric range. See `telemetry_core::ranges`.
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
