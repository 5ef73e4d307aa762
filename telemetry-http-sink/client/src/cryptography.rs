//! Chooses the cryptography for TLS, without changing that of the program around this crate.
//!
//! `rustls` comes with two implementations, each behind a Cargo feature. With both features on, its default configurations
//! panic, and a feature that one crate turns on is on for the whole program. So this crate turns on neither, and uses what
//! the program has.

use std::sync::Arc;

use rustls::crypto::CryptoProvider;

/// Installs the provider that telemetry uses as the default of the whole program, unless the program has one.
///
/// It is for `telemetry-agent` only. A library must leave this choice to its host.
#[doc(hidden)]
pub fn install_provider() {
    if let Some(provider) = provider() {
        // This fails if a provider is installed already, which then stays.
        let _ = CryptoProvider::clone(&provider).install_default();
    }
}

/// Returns the provider that the program installed, else the one in its `rustls`, else Graviola if this processor supports it.
pub(crate) fn provider() -> Option<Arc<CryptoProvider>> {
    if let Some(installed) = CryptoProvider::get_default() {
        return Some(Arc::clone(installed));
    }
    built_in().or_else(graviola).map(Arc::new)
}

/// Returns the provider that the program's `rustls` was built with.
///
/// A crate can't ask for the features of another one. But `rustls::crypto` has the modules `aws_lc_rs` and `ring` only if their
/// features are on, and the glob import then shadows the substitutes below, which return `None`.
#[allow(unused_imports, deprecated, clippy::useless_conversion, reason = "depends on the features of `rustls`")]
fn built_in() -> Option<CryptoProvider> {
    use rustls::crypto::*;

    let aws_lc: Option<CryptoProvider> = aws_lc_rs::default_provider().into();
    aws_lc.or_else(|| ring::default_provider().into())
}

#[allow(unused_imports, reason = "depends on the features of `rustls`")]
use {none as aws_lc_rs, none as ring};

mod none {
    #[allow(dead_code, reason = "depends on the features of `rustls`")]
    pub(super) fn default_provider() -> Option<rustls::crypto::CryptoProvider> {
        None
    }
}

#[cfg(all(not(telemetry_without_graviola), any(target_arch = "aarch64", target_arch = "x86_64")))]
fn graviola() -> Option<CryptoProvider> {
    graviola::util::is_cpu_supported().then(rustls_graviola::default_provider)
}

#[cfg(not(all(not(telemetry_without_graviola), any(target_arch = "aarch64", target_arch = "x86_64"))))]
fn graviola() -> Option<CryptoProvider> {
    None
}
