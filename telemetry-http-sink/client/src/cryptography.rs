//! Selects the `rustls` crypto provider without affecting the rest of the program.
//!
//! `rustls` ships two providers, each behind a Cargo feature. Its default configurations panic if both are enabled, and
//! Cargo unifies features across the program. So this crate enables neither, and uses whichever is available.

use std::sync::Arc;

use rustls::crypto::CryptoProvider;

/// Installs telemetry's crypto provider as the process-wide default, unless one is already installed.
///
/// It is for `telemetry-agent` only. A library must leave this choice to its host.
#[doc(hidden)]
pub fn install_provider() {
    if let Some(provider) = provider() {
        // An error means that a provider is already installed, which is fine.
        let _ = CryptoProvider::clone(&provider).install_default();
    }
}

/// Returns the installed provider, falling back to the one built into `rustls`, then to Graviola on supported CPUs.
pub(crate) fn provider() -> Option<Arc<CryptoProvider>> {
    if let Some(installed) = CryptoProvider::get_default() {
        return Some(Arc::clone(installed));
    }
    built_in().or_else(graviola).map(Arc::new)
}

/// Returns the provider that the program's `rustls` was built with.
///
/// A crate can't query another crate's features. But `rustls::crypto` has the `aws_lc_rs` and `ring` modules only if
/// their features are enabled, and the glob import then shadows the stubs below, which return `None`.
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
