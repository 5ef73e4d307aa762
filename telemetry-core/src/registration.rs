//! Registration: how a program finds the sections and sinks of all linked crates.

use crate::counter::CounterRegistration;
use crate::provider::ProviderRegistration;
use crate::sink::SinkRegistration;

/// One registered section or sink.
#[doc(hidden)]
#[derive(Debug)]
pub enum Registration {
    Provider(ProviderRegistration),
    Counters(CounterRegistration),
    Sink(SinkRegistration),
}

inventory::collect!(Registration);

/// All registrations, in no particular order.
pub(crate) fn registered() -> impl Iterator<Item = &'static Registration> {
    inventory::iter::<Registration>.into_iter()
}

/// Registers a provider, so that [`Builder::discover`](crate::Builder::discover) finds it.
///
/// The registration is a constant: no code of the provider runs before the host asks for it. The provider needs
/// `Default`. For a section that only the host can supply, register [`Supplied<S>`](crate::Supplied). The host has to
/// name the crate in [`link!`](crate::link).
#[macro_export]
macro_rules! register_provider {
    ($provider:ty) => {
        $crate::__private::inventory::submit! {
            $crate::__private::Registration::Provider(
                $crate::__private::ProviderRegistration::new::<$provider>($crate::__private::origin!())
            )
        }
    };
}

/// Registers a section with the function that reads its values, so that [`Builder::discover`](crate::Builder::discover) finds it.
///
/// The function runs for each report, on its own thread and with a deadline of 5 s. If the host
/// [supplies](crate::Builder::values) the section, its values are used instead. For a section that needs settings, other sections
/// or `async`, implement [`Provider`](crate::Provider). The [crate's documentation](crate#add-a-section) has an example.
#[macro_export]
macro_rules! register_values {
    ($section:ty, $read:expr) => {
        const _: () = {
            // The odd name keeps this struct from hiding the section, whose name is in the same scope.
            #[derive(Default)]
            struct __ValuesOfSection;

            impl $crate::Provider for __ValuesOfSection {
                type Section = $section;

                async fn collect(&self, cx: &$crate::Context) -> ::std::result::Result<$section, $crate::CollectError> {
                    let read: fn() -> ::std::result::Result<$section, $crate::CollectError> = $read;
                    match cx.supplied().await {
                        ::std::option::Option::Some(supplied) => supplied,
                        ::std::option::Option::None => read(),
                    }
                }
            }

            $crate::register_provider!(__ValuesOfSection);
        };
    };
}

/// Registers a section of counters, so that [`Builder::discover`](crate::Builder::discover) finds it.
///
/// It takes the name of the static; see [`Counter`](crate::Counter) for an example.
#[macro_export]
macro_rules! register_counters {
    ($counters:path) => {
        $crate::__private::inventory::submit! {
            $crate::__private::Registration::Counters(
                $crate::__private::CounterRegistration::new(&$counters, $crate::__private::origin!())
            )
        }
    };
}

/// Declares a label for each range of numbers, to count sizes or durations.
///
/// Each number begins a range. The first range begins at 0. `From<u64>` returns the label of a value. The type is
/// private unless you write `pub` before its name, which a public field of a public section needs.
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
/// For values that you measure when a report is made, see [`distribution`](crate::distribution).
#[macro_export]
macro_rules! ranges {
    ($($ranges:tt)*) => { $crate::__private::ranges! { $crate, $($ranges)* } };
}

/// Registers a sink, so that [`Builder::discover`](crate::Builder::discover) finds it.
///
/// The host has to name the crate in [`link!`](crate::link). The crate's documentation has [an example](crate#add-a-sink).
#[macro_export]
macro_rules! register_sink {
    ($sink:ty) => {
        $crate::__private::inventory::submit! {
            $crate::__private::Registration::Sink(
                $crate::__private::SinkRegistration::new::<$sink>(stringify!($sink), $crate::__private::origin!())
            )
        }
    };
}

/// Links crates into the program, so that their registrations are found.
///
/// Rust drops a dependency that no code mentions. This macro mentions it. Use it in the program's root, several times
/// under `cfg` if needed. With `#![deny(unused_crate_dependencies)]` a forgotten crate is a compile error.
///
/// For a static library in a C program, link with `-Wl,--whole-archive` or build with `lto = "fat"`. Otherwise the
/// linker drops the registrations, and [`Builder::check`](crate::Builder::check) finds nothing. Shared libraries need
/// nothing special.
///
/// On macOS, use Rust 1.87 or later. With an older compiler, Apple's linker drops the registrations of a crate that no
/// other code uses, without a warning (<https://github.com/rust-lang/rust/issues/133491>).
///
/// ```
/// # extern crate telemetry_core as acme_gpu;
/// telemetry_core::link!(acme_gpu);
/// ```
#[macro_export]
macro_rules! link {
    ($($name:ident),* $(,)?) => { $( use $name as _; )* };
}

/// The crate that expands this macro.
#[doc(hidden)]
#[macro_export]
macro_rules! __origin {
    () => {
        $crate::Origin::new(env!("CARGO_PKG_NAME"), env!("CARGO_PKG_VERSION"))
    };
}
