//! Builder conveniences: `log_to`, `default_setting` and `disable`.

use std::io;
use std::sync::{Arc, Mutex};

use telemetry_core::event::{DeliveryStatus, NotSent};
use telemetry_core::testing::{RemoteTranscript, Transcript};
use telemetry_core::{Providers, Setting};

use crate::common::{ALPHA, Alpha, alpha, bare, check_report, host, loopback, one_report, provider_fn, start};

#[test]
fn log_to_callback_acts_as_a_local_sink() {
    let log = Arc::new(Mutex::new(Vec::new()));
    let transcript = Transcript::to(loopback());
    let host = || bare().provider(alpha()).setting(transcript.clone()).sink::<RemoteTranscript>();
    let written = Arc::clone(&log);
    let write = move |text: &str| {
        written.lock().unwrap().push(text.to_owned());
        Ok(())
    };
    one_report(host().log_to(write), &transcript);

    let log = log.lock().unwrap();
    let [notice, report, outcome] = &log[..] else { panic!("{log:#?}") };
    assert!(notice.starts_with("Telemetry\n---------\n"), "{notice}");
    assert_eq!(*report, format!("Sending telemetry data to http://localhost:8080:\n{ALPHA}"));
    assert!(outcome.starts_with("Telemetry report sent to "), "{outcome}");

    let full = start(host().log_to(|_| Err(io::ErrorKind::StorageFull.into())));
    let outcome = full.report().to_string();
    assert!(outcome.ends_with("LogFunction (telemetry_core): no storage space"), "{outcome}");
}

#[test]
fn explicit_setting_overrides_a_default_setting() {
    struct Cards(u64);
    impl Setting for Cards {
        type Reader = Providers;
    }

    let reads = || provider_fn(async |cx| Ok(Alpha { count: cx.setting::<Cards>().unwrap().0 }));
    let hosts = [
        bare().default_setting(Cards(7)),
        bare().default_setting(Cards(1)).setting(Cards(7)),
        bare().setting(Cards(7)).default_setting(Cards(1)),
    ];

    for host in hosts {
        check_report(host.provider(reads()), ALPHA, "");
    }
}

#[test]
fn disabled_telemetry_does_nothing() {
    let directory = tempfile::tempdir().unwrap();
    let transcript = Transcript::to(loopback());
    let host = || host(&transcript).state_dir(directory.path().join("new")).disable();
    let telemetry = start(host());

    assert_eq!(*telemetry.report().status(), DeliveryStatus::NotSent(NotSent::Stopped));

    let status = telemetry.status();
    assert!(!status.is_running(), "{status}");
    assert!(!status.consent().is_granted(), "{status}");
    assert!(!host().report_once(std::future::pending()).is_delivered());
    assert_eq!(transcript.written(), []);
    assert_eq!(std::fs::read_dir(directory.path()).unwrap().count(), 0);
}
