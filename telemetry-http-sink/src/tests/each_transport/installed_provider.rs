//! Tests that a host's own crypto provider, such as one that FIPS requires, also encrypts its reports.
#![allow(deprecated, reason = "tests need no post-quantum key exchange, which `ring` lacks")]

use std::sync::atomic::{AtomicBool, Ordering};

use rustls::crypto::{CryptoProvider, GetRandomFailed, SecureRandom, ring};
use telemetry_testkit::{Authority, Collector, Flaw, Rerun};

use super::{attempt, endpoint};

/// A source of random numbers that records whether it was used.
#[derive(Debug)]
struct ObservedRandom(AtomicBool);

impl SecureRandom for ObservedRandom {
    fn fill(&self, bytes: &mut [u8]) -> Result<(), GetRandomFailed> {
        self.0.store(true, Ordering::Relaxed);
        ring::default_provider().secure_random.fill(bytes)
    }
}

#[test]
fn report_is_sent_with_the_provider_that_the_host_installed() {
    static RANDOM: ObservedRandom = ObservedRandom(AtomicBool::new(false));

    if !Rerun::is_child() {
        Rerun::this_test().run();
        return;
    }
    CryptoProvider { secure_random: &RANDOM, ..ring::default_provider() }.install_default().unwrap();

    // The collector has a provider of its own.
    let ca = Authority::new().unwrap();
    let collector = Collector::encrypted(ca.certificate(Flaw::None).unwrap()).unwrap();

    assert_eq!(attempt(&endpoint(&collector.url()).ca_file(ca.file())), "sent: HTTP 200");
    assert!(RANDOM.0.load(Ordering::Relaxed));
}
