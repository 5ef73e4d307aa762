//! `ranges!`, which declares a label for each range of numbers.

use proc_macro2::{TokenStream, TokenTree};
use quote::quote;
use syn::parse::{Parse, ParseStream};
use syn::punctuated::Punctuated;
use syn::{Attribute, Error, Ident, LitInt, Result, Token, Visibility};

/// The input, such as `$crate, pub Seconds: 1, 10, 60`. The macro of the same name in the core adds `$crate`.
pub(crate) struct Ranges {
    core: TokenTree,
    attributes: Vec<Attribute>,
    visibility: Visibility,
    ident: Ident,
    /// The lower bound of each range except the first, which starts at 0.
    bounds: Vec<u64>,
}

impl Parse for Ranges {
    fn parse(input: ParseStream<'_>) -> Result<Self> {
        let core = input.parse()?;
        input.parse::<Token![,]>()?;

        let attributes = input.call(Attribute::parse_outer)?;
        let visibility = input.parse()?;
        let ident = input.parse()?;
        input.parse::<Token![:]>()?;

        let mut bounds = Vec::new();
        for literal in Punctuated::<LitInt, Token![,]>::parse_terminated(input)? {
            let bound = literal.base10_parse()?;
            if bound <= bounds.last().copied().unwrap_or(0) {
                return Err(Error::new(literal.span(), "expected positive numbers in ascending order"));
            }
            bounds.push(bound);
        }
        if bounds.is_empty() {
            return Err(Error::new_spanned(
                ident,
                "expected the lower bound of each range, such as `Seconds: 1, 10, 60`",
            ));
        }

        Ok(Self { core, attributes, visibility, ident, bounds })
    }
}

impl Ranges {
    pub(crate) fn expand(&self) -> TokenStream {
        let Self { core, attributes, visibility, ident, bounds } = self;
        let names = self.names();
        let indices = 0..names.len();

        quote! {
            #(#attributes)*
            #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
            #visibility struct #ident(usize);

            impl #core::Label for #ident {
                const ALL: &'static [Self] = &[#(Self(#indices)),*];
                const NAMES: &'static [&'static str] = &[#(#names),*];

                fn index(self) -> usize {
                    self.0
                }
            }

            impl ::std::convert::From<u64> for #ident {
                fn from(value: u64) -> Self {
                    Self([#(#bounds),*].partition_point(|bound| *bound <= value))
                }
            }
        }
    }

    /// For the bounds 1 and 10, the names are `0`, `1 to 9` and `10 or more`.
    fn names(&self) -> Vec<String> {
        let mut names = Vec::new();
        let mut first = 0;
        for &next_first in &self.bounds {
            let last = next_first - 1;
            names.push(if first == last { first.to_string() } else { format!("{first} to {last}") });
            first = next_first;
        }

        names.push(format!("{first} or more"));
        names
    }
}
