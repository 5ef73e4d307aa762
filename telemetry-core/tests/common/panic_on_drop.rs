//! Values that panic when they are dropped.

use std::marker::PhantomData;
use std::thread;

use telemetry_core::{Builder, CollectError, Consent, Providers, Reader, Setting, Sinks};

use super::{Alpha, Beta, provider_fn};

/// Panics when it is dropped, except during another panic.
pub struct PanicOnDrop;

impl PanicOnDrop {
    /// Does nothing. Call it inside a `move` closure to make the closure own the value.
    pub fn capture(&self) {}
}

impl Drop for PanicOnDrop {
    fn drop(&mut self) {
        assert!(thread::panicking(), "dropped");
    }
}

struct Held<R>(PanicOnDrop, PhantomData<fn() -> R>);

impl<R: Reader + 'static> Setting for Held<R> {
    type Reader = R;
}

/// Adds settings, sources, an observer and providers that all panic on drop.
pub fn panicking_on_drop(host: Builder) -> Builder {
    let source = PanicOnDrop;
    let consent = PanicOnDrop;
    let observer = PanicOnDrop;
    let provider = |held: PanicOnDrop| {
        provider_fn::<Beta, _>(async move |_| {
            held.capture();
            Err(CollectError::NotSupplied)
        })
    };

    host.setting(Held::<Providers>(PanicOnDrop, PhantomData))
        .setting(Held::<Sinks>(PanicOnDrop, PhantomData))
        .supply(async move |_| {
            source.capture();
            Ok(Alpha { count: 7 })
        })
        .consent(async move |_| {
            consent.capture();
            Consent::Granted
        })
        .observe(move |_| observer.capture())
        .provider(provider(PanicOnDrop))
        .provider(provider(PanicOnDrop))
}
