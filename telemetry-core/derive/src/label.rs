//! `#[derive(Label)]`.

use proc_macro2::TokenStream;
use quote::quote;
use syn::ext::IdentExt;
use syn::{Data, DeriveInput, Error, Fields, Ident, LitStr, Result, Variant};

use crate::attributes::is_printable;
use crate::errors::{Errors, reject_generics};

/// A variant, and its name in a report.
struct Label<'a> {
    variant: &'a Ident,
    name: LitStr,
}

pub(crate) fn expand(input: &DeriveInput, core: &TokenStream) -> Result<TokenStream> {
    let mut errors = Errors::default();
    errors.check(reject_generics(input, "a label enum"));
    let labels = errors.finish_with(labels(input))?;

    let ident = &input.ident;
    let variants: Vec<_> = labels.iter().map(|label| label.variant).collect();
    let names = labels.iter().map(|label| &label.name);
    let indices = 0..labels.len();
    Ok(quote! {
        #[automatically_derived]
        impl #core::Label for #ident {
            const ALL: &'static [Self] = &[#(Self::#variants),*];
            const NAMES: &'static [&'static str] = &[#(#names),*];

            fn index(self) -> usize {
                match self { #(Self::#variants => #indices,)* }
            }
        }
    })
}

/// Generates an empty impl for an enum that failed to expand.
pub(crate) fn stub_impl(input: &DeriveInput, core: &TokenStream) -> TokenStream {
    let ident = &input.ident;
    quote! {
        #[automatically_derived]
        impl #core::Label for #ident {
            const ALL: &'static [Self] = &[];
            const NAMES: &'static [&'static str] = &[];

            fn index(self) -> usize {
                0
            }
        }
    }
}

fn labels(input: &DeriveInput) -> Result<Vec<Label<'_>>> {
    let Data::Enum(data) = &input.data else {
        let message = "`Label` can only be derived for enums. Fix: use an enum with one variant per label";
        return Err(Error::new_spanned(&input.ident, message));
    };
    if data.variants.is_empty() {
        let message = "a label enum must have at least one variant";
        return Err(Error::new_spanned(&input.ident, message));
    }

    let mut errors = Errors::default();
    let mut labels = Vec::new();
    for variant in &data.variants {
        match name(variant).and_then(|name| validate(name, &labels)) {
            Ok(name) => labels.push(Label { variant: &variant.ident, name }),
            Err(error) => errors.add(error),
        }
    }
    errors.finish_with(Ok(labels))
}

/// Returns the name in `#[label("…")]`, falling back to the variant's name.
fn name(variant: &Variant) -> Result<LitStr> {
    if !matches!(variant.fields, Fields::Unit) {
        let message = "a label variant can't have fields, because they could hold free text. Fix: remove the fields";
        return Err(Error::new_spanned(variant, message));
    }

    let attributes: Vec<_> = variant.attrs.iter().filter(|attribute| attribute.path().is_ident("label")).collect();
    match attributes[..] {
        [] => Ok(LitStr::new(&variant.ident.unraw().to_string(), variant.ident.span())),
        [only] => only.parse_args().map_err(|_| {
            Error::new_spanned(only, "expected the label's name in the report, such as `#[label(\"no-eviction\")]`")
        }),
        [_, second, ..] => Err(Error::new_spanned(second, "duplicate `#[label]` attribute. Fix: remove one of them")),
    }
}

fn validate(name: LitStr, earlier: &[Label<'_>]) -> Result<LitStr> {
    let text = name.value();
    let error = |message| Err(Error::new(name.span(), message));

    if text.is_empty() {
        return error("a label name can't be empty");
    }
    if !is_printable(&text) {
        return error("expected printable ASCII (some logs alter other characters)");
    }
    // `Label::parse` ignores case, so it could not tell such names apart.
    if earlier.iter().any(|label| label.name.value().eq_ignore_ascii_case(&text)) {
        return error("duplicate label name (names are case-insensitive). Fix: rename one of them");
    }
    Ok(name)
}
