//! Selects the `rustls` crypto provider without affecting the rest of the program.
//!
//! `rustls` ships two providers, each behind a Cargo feature. Its default configurations panic if both are enabled, and
//! Cargo unifies features across the program. So this crate enables neither, and uses whichever is available.

#[cfg(feature = "ring")]
mod fallback;

use std::sync::Arc;

use rustls::crypto::CryptoProvider;

/// Installs the provider that `rustls` was built with as the process-wide default, unless one is already installed.
///
/// It is for `telemetry-agent` only. A library must leave this choice to its host.
#[doc(hidden)]
pub fn install_provider() {
    if let Some(provider) = built_in() {
        // An error means that a provider is already installed, which is fine.
        let _ = Arc::unwrap_or_clone(provider).install_default();
    }
}

/// Returns the first provider that is available: the installed one, the one built into `rustls`, Graviola, or our own.
pub(crate) fn provider() -> Option<Arc<CryptoProvider>> {
    if let Some(installed) = CryptoProvider::get_default() {
        return Some(Arc::clone(installed));
    }
    built_in().or_else(|| bundled().map(Arc::new))
}

/// Graviola precedes our own provider, because it has a post-quantum key exchange, and ECDSA with SHA-512.
fn bundled() -> Option<CryptoProvider> {
    graviola().or_else(fallback)
}

/// Returns the provider that the program's `rustls` was built with.
///
/// A crate can't query another crate's features. But `rustls::crypto` has the `aws_lc_rs` and `ring` modules only if
/// their features are enabled, and the glob import then shadows the stubs below, which return no provider.
#[allow(unused_imports, deprecated, reason = "depends on the features of `rustls`")]
fn built_in() -> Option<Arc<CryptoProvider>> {
    use rustls::crypto::*;

    aws_lc_rs::default_provider().into_shared().or_else(|| ring::default_provider().into_shared())
}

#[allow(unused_imports, reason = "depends on the features of `rustls`")]
use {none as aws_lc_rs, none as ring};

#[allow(dead_code, reason = "depends on the features of `rustls`")]
mod none {
    pub(super) struct NoProvider;

    pub(super) fn default_provider() -> NoProvider {
        NoProvider
    }
}

/// What a `default_provider` function returns. Its type shows the compiler whether there is a provider, so that it can
/// leave out the bundled ones, which take over 1 MB. With a plain `Option<CryptoProvider>`, that would depend on inlining.
trait MaybeProvider {
    fn into_shared(self) -> Option<Arc<CryptoProvider>>;
}

impl MaybeProvider for CryptoProvider {
    fn into_shared(self) -> Option<Arc<CryptoProvider>> {
        Some(Arc::new(self))
    }
}

impl MaybeProvider for none::NoProvider {
    fn into_shared(self) -> Option<Arc<CryptoProvider>> {
        None
    }
}

fn graviola() -> Option<CryptoProvider> {
    cfg_select! {
        all(not(telemetry_without_graviola), any(target_arch = "aarch64", target_arch = "x86_64")) => {
            graviola::util::is_cpu_supported().then(rustls_graviola::default_provider)
        }
        _ => None,
    }
}

fn fallback() -> Option<CryptoProvider> {
    cfg_select! {
        feature = "ring" => Some(fallback::provider()),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fallback_is_used_only_where_graviola_is_unavailable() {
        let first_group = |provider: Option<CryptoProvider>| Some(provider?.kx_groups[0].name());

        assert_eq!(first_group(bundled()), first_group(graviola()).or_else(|| first_group(fallback())));
    }
}
