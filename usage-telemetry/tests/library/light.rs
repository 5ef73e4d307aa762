//! Checks that the copy of the protocol in `usage-telemetry-light` behaves like the HTTP sink.

use std::mem::discriminant;
use std::sync::mpsc::channel;
use std::time::Duration;

use telemetry_testkit::{Answer, Collector};
use usage_telemetry::testing::{PRODUCT, without_waits};
use usage_telemetry::{Builder, DeliverError, DeliveryResult, EnvVars, Outcome, Product, Setup};
use usage_telemetry_light::{Response, Setup as LightSetup};

fn logged(telemetry: Builder) -> Builder {
    without_waits(telemetry).env_vars(EnvVars::from([("DO_NOT_TRACK", "0")])).log_to(|_| Ok(()))
}

fn report(telemetry: Builder) -> Outcome {
    logged(telemetry).start().report_now().wait(Duration::from_mins(1)).unwrap()
}

/// Asserts that both crates react identically to two consecutive responses with these statuses and this header.
fn check_responses(statuses: [u16; 2], name: &'static str, value: &'static str) {
    let collector = Collector::start().unwrap();
    collector.answering_with(statuses.map(|status| Answer::status(status).with_header(name, value)).into());
    let full = Setup::new(PRODUCT, "1.0.0").endpoint(&collector.url());

    let first = std::sync::Mutex::new(Some(statuses[0]));
    let light = LightSetup::new(PRODUCT, "1.0.0").endpoint(&collector.url(), move |_| {
        let status = first.lock().unwrap().take().unwrap_or(statuses[1]);
        Ok(Response::builder().status(status).header(name, value).body(())?)
    });

    let kind = |error: &DeliverError| (discriminant(error), error.receiver_fault());
    let meaning = |sent: &DeliveryResult| (sent.attempts(), sent.result().cloned().map_err(kind));
    let [full, light] = [full.builder(), light.builder()].map(|host| meaning(&report(host).status().results()[0]));
    assert_eq!(light, full, "{statuses:?} with {name}: {value}");
}

#[test]
fn light_and_full_crates_classify_responses_identically() {
    for status in (400..=431).chain([200, 202, 299, 300, 307, 499, 500, 501, 503, 599, 600]) {
        check_responses([status; 2], "server", "test");
    }
    check_responses([503, 409], "server", "test");
    for wait in ["1", "301", "+301", "soon", "Fri, 31 Dec 1999 23:59:59 GMT", "Fri, 31 Dec 9999 23:59:59 GMT"] {
        check_responses([503, 202], "retry-after", wait);
    }
    for receipt in ["sha256=00", "sha256=000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f"] {
        check_responses([202; 2], "telemetry-receipt", receipt);
    }
}

#[test]
fn light_and_full_crates_send_the_same_headers() {
    let product = || Product { name: "\u{c4}rzte 100% a-b_c.d~e", ..PRODUCT };
    let collector = Collector::start().unwrap();
    let full_key = report(Setup::new(product(), "1.0.0").endpoint(&collector.url()).builder()).idempotency_key();

    let (sender, requests) = channel();
    let light = LightSetup::new(product(), "1.0.0")
        .endpoint(&collector.url(), move |request| Ok(sender.send(request).map(Response::new)?));
    let light_key = report(light.builder()).idempotency_key();

    let (full, light) = (&collector.received()[0], requests.recv().unwrap());
    let [full_key, light_key] = [full_key, light_key].map(|key| key.unwrap().to_string());
    let names = usage_telemetry::http::HttpEndpoint::parse(&collector.url()).unwrap().header_names().unwrap();
    for name in names.iter().filter(|name| *name != "user-agent") {
        assert_eq!(light.headers()[name], full.header(name).unwrap().replace(&full_key, &light_key), "{name}");
    }
}

#[test]
fn light_and_full_crates_accept_the_same_urls() {
    let urls = [
        " https://a.example/v1?key=1\n",
        "http://localhost:8480",
        "http://[::1]:8480/",
        "\u{feff}https://a.example",
        "http://[::1]a.example:80",
        "http://a.example",
        "http://localhost.a.example",
        "https://user:secret@a.example",
        "https://a.example:99999",
        "https://:443",
        "https://a b.example",
        "htps://a.example",
        "a.example",
        "",
    ];
    for url in urls {
        let full = Setup::new(PRODUCT, "1.0.0").endpoint(url).builder();
        let light = LightSetup::new(PRODUCT, "1.0.0").endpoint(url, |_| Ok(Response::new(()))).builder();
        assert_eq!(logged(light).check().is_ok(), logged(full).check().is_ok(), "{url}");
    }
}

#[test]
fn client_error_never_shows_the_token() {
    const URL: &str = "http://127.0.0.1:9/secret?token=secret";

    for shown in [URL, "/secret", "(token=secret)", "http://user:secret@proxy.example"] {
        let light =
            LightSetup::new(PRODUCT, "1.0.0").endpoint::<()>(URL, move |_| Err(format!("POST {shown} failed").into()));
        assert!(!format!("{light:?}").contains("secret"));

        let outcome = report(light.builder());
        assert_eq!(outcome.status().results()[0].result().unwrap_err().to_string(), "POST [URL] failed");
    }
}
