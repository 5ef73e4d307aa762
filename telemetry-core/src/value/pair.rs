//! A label for each combination of two labels.

use std::marker::PhantomData;

use crate::Label;

const MAX_COMBINATIONS: usize = 256;
/// The maximum total length of all combined label names.
const MAX_BYTES: usize = 8192;

/// A label that combines two labels, such as `GET 2xx`. Use it with [`CounterBy`](crate::CounterBy) to count by two
/// dimensions.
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
    /// Creates the label that combines `first` and `second`.
    #[must_use]
    pub fn new(first: A, second: B) -> Self {
        Self { index: first.index() * B::NAMES.len() + second.index(), labels: PhantomData }
    }
}

impl<A: Label, B: Label> Label for Pair<A, B> {
    const ALL: &'static [Self] = Combinations::<A, B>::LABELS.split_at(Combinations::<A, B>::COUNT).0;
    const NAMES: &'static [&'static str] = Combinations::<A, B>::NAMES.split_at(Combinations::<A, B>::COUNT).0;

    fn index(self) -> usize {
        self.index
    }
}

/// Builds the labels and names of a [`Pair`] at compile time.
///
/// Constants can't allocate, and array lengths can't depend on type parameters. So each array has the maximum size, and
/// `Pair` uses only the first `COUNT` entries.
struct Combinations<A, B>(PhantomData<(A, B)>);

impl<A: Label, B: Label> Combinations<A, B> {
    const COUNT: usize = {
        let count = A::NAMES.len() * B::NAMES.len();
        assert!(count <= MAX_COMBINATIONS, "a `Pair` supports at most 256 label combinations");
        count
    };

    const LABELS: &'static [Pair<A, B>; MAX_COMBINATIONS] = &{
        let mut labels = [Pair { index: 0, labels: PhantomData }; MAX_COMBINATIONS];
        let mut index = 0;
        while index < MAX_COMBINATIONS {
            labels[index].index = index;
            index += 1;
        }
        labels
    };

    /// All names concatenated: `GET 2xxGET 5xx…`.
    const TEXT: &'static [u8; MAX_BYTES] = &{
        let mut text = [0; MAX_BYTES];
        let mut end = 0;

        let mut index = 0;
        while index < Self::COUNT {
            let (first, second) = Self::names(index);
            assert!(end + first.len() + 1 + second.len() <= MAX_BYTES, "a `Pair`'s label names exceed 8 KiB in total");
            end = append(&mut text, end, first.as_bytes());
            end = append(&mut text, end, b" ");
            end = append(&mut text, end, second.as_bytes());
            index += 1;
        }
        text
    };

    /// Each name as a slice of `TEXT`.
    const NAMES: &'static [&'static str; MAX_COMBINATIONS] = &{
        let mut names = [""; MAX_COMBINATIONS];
        let mut rest = Self::TEXT.as_slice();

        let mut index = 0;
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

/// Copies `part` into `text` at offset `end`, and returns the new end offset.
const fn append(text: &mut [u8], end: usize, part: &[u8]) -> usize {
    let mut index = 0;
    while index < part.len() {
        text[end + index] = part[index];
        index += 1;
    }
    end + part.len()
}
