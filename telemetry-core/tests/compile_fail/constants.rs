//! Attributes that do not fit the type of their field.

use telemetry_core::{Label, Section, Tag};

/// A tag prefix may contain only lowercase letters.
#[derive(Clone, Copy, Label)]
enum Prefix {
    #[label("open-source")]
    OpenSource,
}

macro_rules! sections {
    ($($name:ident: $ty:ty, ($($attribute:tt)*);)*) => { $(
        /// Graphics processors.
        #[derive(Section)]
        #[section(reason = "Tells which drivers to test with")]
        struct $name {
            /// The value.
            #[section($($attribute)*)]
            field: $ty,
        }
    )* };
}

sections! {
    UnitOfFlag: bool, (unit = "cards");
    InstallationByCount: u64, (installation);
    OtherPrefix: Tag<Prefix>, (since = "0.2.0");
}

fn main() {}
