//! Labels: values from a fixed list.

use std::collections::BTreeMap;

/// One value from a fixed list. Derive it for an enum whose variants have no fields, along with `Clone` and `Copy`.
///
/// Label names are constants, so text produced at run time can never become a label. Each label is named after its
/// variant, unless you override that with `#[label("…")]`. Names must be unique and in printable ASCII. If you rename
/// `telemetry-core` in `Cargo.toml`, add `#[label(crate = "that_name")]` to the enum.
///
/// ```
/// use telemetry_core::Label;
///
/// /// The operator's licence.
/// #[derive(Clone, Copy, Debug, PartialEq, Label)]
/// enum Plan {
///     Free,
///     #[label("Self-hosted")]
///     SelfHosted,
/// }
///
/// assert_eq!(Plan::SelfHosted.name(), "Self-hosted");
/// assert_eq!(Plan::parse("free"), Some(Plan::Free));
/// assert_eq!(Plan::parse("Acme Ltd"), None);
/// ```
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not a telemetry label",
    label = "add `#[derive(Label)]`, or fix the errors that it reports"
)]
pub trait Label: Copy + 'static {
    /// All labels, in declaration order.
    const ALL: &'static [Self];
    /// The names of the labels in [`Label::ALL`], in the same order.
    const NAMES: &'static [&'static str];

    /// The position in [`Label::ALL`].
    #[doc(hidden)]
    fn index(self) -> usize;

    /// Returns the label's name in the report.
    fn name(self) -> &'static str {
        Self::NAMES[self.index()]
    }

    /// Returns the label with this name, matched case-insensitively.
    #[must_use]
    fn parse(name: &str) -> Option<Self> {
        let index = Self::NAMES.iter().position(|known| known.eq_ignore_ascii_case(name))?;
        Self::ALL.get(index).copied()
    }
}

/// Declares a label type with one label per numeric range, for counting by size or duration.
///
/// Each number is the lower bound of a range, and an additional first range starts at 0. `From<u64>` converts a value
/// to its label. The type is private by default; put `pub` before its name to use it in a public field of a public
/// section.
///
/// ```
/// use telemetry_core::{CounterBy, Label};
///
/// telemetry_core::ranges! {
///     /// How long an import takes, in seconds.
///     pub Seconds: 1, 10, 60
/// }
/// assert_eq!(Seconds::NAMES, ["0", "1 to 9", "10 to 59", "60 or more"]);
///
/// static DURATIONS: CounterBy<Seconds> = CounterBy::new();
/// DURATIONS.add(42.into(), 1);
/// ```
///
/// For values that are measured when the report is collected, see [`distribution`](crate::distribution).
#[macro_export]
macro_rules! ranges {
    ($($ranges:tt)*) => { $crate::__private::ranges! { $crate, $($ranges)* } };
}

/// Counts how many values fall into each range. Declare the ranges with [`ranges!`](crate::ranges).
///
/// ```
/// use std::collections::BTreeMap;
/// use telemetry_core::value::distribution;
/// use telemetry_core::Section;
///
/// telemetry_core::ranges!(Megabytes: 1, 10, 100);
///
/// /// Indexes.
/// #[derive(Section)]
/// #[section(reason = "Shows which sizes to tune for")]
/// struct Indexes {
///     /// Indexes by size in megabytes.
///     sizes: BTreeMap<Megabytes, u64>,
/// }
///
/// let indexes = Indexes { sizes: distribution([3, 7, 250]) };
/// assert_eq!(indexes.sizes, BTreeMap::from([(3.into(), 2), (250.into(), 1)]));
/// ```
#[doc(alias = "histogram", alias = "buckets")]
pub fn distribution<L: Label + Ord + From<u64>>(values: impl IntoIterator<Item = u64>) -> BTreeMap<L, u64> {
    let mut counts = BTreeMap::new();
    for value in values {
        *counts.entry(value.into()).or_default() += 1;
    }
    counts
}
