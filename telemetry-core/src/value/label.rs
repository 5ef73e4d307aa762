//! Labels: words from a fixed list.

use std::collections::BTreeMap;
use std::marker::PhantomData;

/// A word from a fixed list. Derive it on an enum without data.
///
/// The names are constants, so that runtime text can't become a label. The derive uses the variant's name, or the one
/// in `#[label("…")]`. Names must be unique printable ASCII. If `telemetry-core` is renamed in `Cargo.toml`, add
/// `#[label(crate = "that_name")]` to the enum.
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
    label = "needs a working `#[derive(Label)]`"
)]
pub trait Label: Copy + 'static {
    /// Every label in the order of the enum.
    const ALL: &'static [Self];
    /// The names of [`Label::ALL`].
    const NAMES: &'static [&'static str];

    /// The position in [`Label::ALL`].
    #[doc(hidden)]
    fn index(self) -> usize;

    /// The name in the report.
    fn name(self) -> &'static str {
        Self::NAMES[self.index()]
    }

    /// The label with this name, ignoring case.
    #[must_use]
    fn parse(name: &str) -> Option<Self> {
        let index = Self::NAMES.iter().position(|own| own.eq_ignore_ascii_case(name))?;
        Self::ALL.get(index).copied()
    }
}

/// Counts values by range.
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

/// The most combinations, and the most bytes of their names.
const MOST: usize = 256;
const MOST_BYTES: usize = 8192;

/// A label for each combination of two labels, such as `GET 2xx`. A [`CounterBy`](crate::CounterBy) counts by both with it.
///
/// ```
/// use telemetry_core::value::Pair;
/// use telemetry_core::{CounterBy, Label};
///
/// #[derive(Clone, Copy, Label)]
/// enum Method {
///     #[label("GET")]
///     Get,
///     #[label("POST")]
///     Post,
/// }
///
/// #[derive(Clone, Copy, Label)]
/// enum Status {
///     #[label("2xx")]
///     Success,
///     #[label("5xx")]
///     Failure,
/// }
///
/// static REQUESTS: CounterBy<Pair<Method, Status>> = CounterBy::new();
/// REQUESTS.add(Pair::new(Method::Get, Status::Failure), 1);
/// assert_eq!(Pair::<Method, Status>::NAMES, ["GET 2xx", "GET 5xx", "POST 2xx", "POST 5xx"]);
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Pair<A, B> {
    index: usize,
    labels: PhantomData<fn() -> (A, B)>,
}

impl<A: Label, B: Label> Pair<A, B> {
    /// The combination of these labels.
    #[must_use]
    pub fn new(first: A, second: B) -> Self {
        Self { index: first.index() * B::NAMES.len() + second.index(), labels: PhantomData }
    }
}

impl<A: Label, B: Label> Label for Pair<A, B> {
    const ALL: &'static [Self] = Names::<A, B>::LABELS.split_at(Names::<A, B>::COUNT).0;
    const NAMES: &'static [&'static str] = Names::<A, B>::NAMES.split_at(Names::<A, B>::COUNT).0;

    fn index(self) -> usize {
        self.index
    }
}

struct Names<A, B>(PhantomData<(A, B)>);

impl<A: Label, B: Label> Names<A, B> {
    const COUNT: usize = {
        let count = A::NAMES.len() * B::NAMES.len();
        assert!(count <= MOST, "two labels have at most 256 combinations");
        count
    };

    const LABELS: &'static [Pair<A, B>; MOST] = &{
        let (mut labels, mut index) = ([Pair { index: 0, labels: PhantomData }; MOST], 0);
        while index < MOST {
            labels[index].index = index;
            index += 1;
        }
        labels
    };

    /// All names without a separator.
    const TEXT: &'static [u8; MOST_BYTES] = &{
        let (mut text, mut end, mut index) = ([0; MOST_BYTES], 0, 0);
        while index < Self::COUNT {
            let (first, second) = Self::names(index);
            assert!(
                end + first.len() + 1 + second.len() <= MOST_BYTES,
                "the names of two labels are too long together"
            );
            end = copy(&mut text, end, first.as_bytes());
            end = copy(&mut text, end, b" ");
            end = copy(&mut text, end, second.as_bytes());
            index += 1;
        }
        text
    };

    const NAMES: &'static [&'static str; MOST] = &{
        let (mut names, mut rest, mut index) = ([""; MOST], Self::TEXT.as_slice(), 0);
        while index < Self::COUNT {
            let (first, second) = Self::names(index);
            let (name, after) = rest.split_at(first.len() + 1 + second.len());
            names[index] = match std::str::from_utf8(name) {
                Ok(name) => name,
                Err(_) => panic!("labels are UTF-8"),
            };
            rest = after;
            index += 1;
        }
        names
    };

    const fn names(index: usize) -> (&'static str, &'static str) {
        (A::NAMES[index / B::NAMES.len()], B::NAMES[index % B::NAMES.len()])
    }
}

/// Returns the new end of the text.
const fn copy(text: &mut [u8], end: usize, part: &[u8]) -> usize {
    let mut index = 0;
    while index < part.len() {
        text[end + index] = part[index];
        index += 1;
    }
    end + part.len()
}
