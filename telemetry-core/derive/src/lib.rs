//! The derive macros for `telemetry-core`. Use them through that crate, which re-exports and documents them.
//!
//! Each derive comes in two versions, because the generated code must refer to the crate that the user depends on:
//! `telemetry-core` or `usage-telemetry`.

mod attributes;
mod description;
mod errors;
mod label;
mod name;
mod ranges;
mod section;

use proc_macro::TokenStream;
use syn::{DeriveInput, parse_macro_input};

use crate::attributes::{Attributes, Library};

/// Declares a report section. See the `Section` trait for an example and the list of attributes.
#[proc_macro_derive(Section, attributes(section))]
pub fn derive_section(input: TokenStream) -> TokenStream {
    derive(input, Trait::Section, Library::Core)
}

/// `#[derive(Section)]` as re-exported by `usage-telemetry`.
#[doc(hidden)]
#[proc_macro_derive(FacadeSection, attributes(section))]
pub fn derive_facade_section(input: TokenStream) -> TokenStream {
    derive(input, Trait::Section, Library::Facade)
}

/// Declares an enum as a fixed list of labels. See the `Label` trait for an example.
#[proc_macro_derive(Label, attributes(label))]
pub fn derive_label(input: TokenStream) -> TokenStream {
    derive(input, Trait::Label, Library::Core)
}

/// `#[derive(Label)]` as re-exported by `usage-telemetry`.
#[doc(hidden)]
#[proc_macro_derive(FacadeLabel, attributes(label))]
pub fn derive_facade_label(input: TokenStream) -> TokenStream {
    derive(input, Trait::Label, Library::Facade)
}

/// Declares a label type with one label per numeric range. See `telemetry_core::ranges`.
#[proc_macro]
pub fn ranges(input: TokenStream) -> TokenStream {
    parse_macro_input!(input as ranges::Ranges).expand().into()
}

#[derive(Clone, Copy)]
enum Trait {
    Section,
    Label,
}

fn derive(input: TokenStream, derived: Trait, library: Library) -> TokenStream {
    let input = parse_macro_input!(input as DeriveInput);

    let attributes = match derived {
        Trait::Section => Attributes::from_section(&input.attrs),
        Trait::Label => Attributes::from_label(&input.attrs),
    };
    let (core, attributes) = match attributes.and_then(|attributes| Ok((attributes.core_path(library)?, attributes))) {
        Ok(read) => read,
        Err(error) => return error_with_stub(error, &input, derived, &library.path()),
    };

    let expanded = match derived {
        Trait::Section => section::expand(&input, &core, &attributes),
        Trait::Label => label::expand(&input, &core),
    };
    expanded.map_or_else(|error| error_with_stub(error, &input, derived, &core), Into::into)
}

/// Emits the error along with a stub impl, so that uses of the type don't cause follow-on errors.
fn error_with_stub(
    error: syn::Error,
    input: &DeriveInput,
    derived: Trait,
    core: &proc_macro2::TokenStream,
) -> TokenStream {
    let mut tokens = error.into_compile_error();
    if input.generics.params.is_empty() {
        tokens.extend(match derived {
            Trait::Section => section::stub_impl(input, core),
            Trait::Label => label::stub_impl(input, core),
        });
    }
    tokens.into()
}
