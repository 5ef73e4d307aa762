//! Tests what `check` says about endpoints that aren't a `telemetry-receiver`.

use telemetry_testkit::{Answer, Collector};

use crate::agent;

/// Runs `check` against an endpoint that sends this response, and returns its output.
#[track_caller]
fn check(response: Answer) -> String {
    let endpoint = Collector::start().unwrap();
    endpoint.answering_with(vec![response]);

    let output = agent().option("--endpoint", endpoint.url()).to_its_end(&["check", "--no-node"]).unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

fn html_page(status: u16) -> Answer {
    Answer::status(status).with_header("content-type", "text/html; charset=utf-8").with_body("<!doctype html>")
}

#[test]
fn check_shows_the_status_of_a_refusing_proxy() {
    for status in [302, 401, 403, 502] {
        let output = check(Answer::status(status));
        assert!(output.contains(&format!("Delivery is unconfirmed: a GET request returned HTTP {status}")), "{output}");
    }
}

#[test]
fn check_fails_like_send_on_a_redirect_that_applies_to_reports() {
    for (status, location, target) in [
        (308, "/v2?key=s3cret", "the path /v2"),
        (307, "/v1/?key=s3cret", "the path /v1/"),
        (307, "https://new.example/v1", "https://new.example"),
    ] {
        let endpoint = Collector::start().unwrap();
        let url = format!("{}/v1", endpoint.url());
        endpoint.answering_with(vec![Answer::status(status).with_header("location", location)]);
        let expected = format!(
            "HTTP {status}: redirected to {target}, but redirects are not followed. \
            Fix: change the endpoint if you trust that location"
        );

        for command in ["send", "check"] {
            let output = agent().option("--endpoint", &url).to_its_end(&[command, "--no-node"]).unwrap();
            assert!(!output.status.success(), "{output:?}");

            let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
            let words = text.split_whitespace().collect::<Vec<_>>().join(" ");
            assert!(words.contains(&expected), "{text}");
        }
    }
}

/// Web frameworks use 307 to send a browser to their documentation, and still accept `POST`.
#[test]
fn check_doubts_a_temporary_redirect_to_another_page() {
    for status in [302, 307] {
        let output = check(Answer::status(status).with_header("location", "/docs?key=s3cret"));

        let words = output.split_whitespace().collect::<Vec<_>>().join(" ");
        let expected = format!("unconfirmed: a GET request returned HTTP {status}, a redirect to the path /docs. ");
        assert!(words.contains(&expected), "{output}");
    }
}

#[test]
fn check_doubts_a_temporary_redirect_of_the_root_unless_only_the_scheme_changes() {
    let endpoint = Collector::start().unwrap();
    let url = format!("{}/", endpoint.url().trim_end_matches('/'));
    let check = |location: &str| {
        endpoint.answering_with(vec![Answer::status(307).with_header("location", location)]);
        agent().option("--endpoint", &url).to_its_end(&["check", "--no-node"]).unwrap()
    };

    let to_home_page = check("https://www.example/");
    assert!(to_home_page.status.success(), "{to_home_page:?}");
    assert!(String::from_utf8(to_home_page.stdout).unwrap().contains("Delivery is unconfirmed"));

    let to_https = check(&url.replace("http:", "https:"));
    assert!(!to_https.status.success(), "{to_https:?}");
}

#[test]
fn check_accepts_an_endpoint_that_only_handles_post() {
    for status in [200, 404, 405, 501] {
        let output = check(Answer::status(status));
        assert!(output.contains("is accepting unencrypted connections\n"), "{output}");
    }
}

#[test]
fn check_doubts_a_web_page_without_advising_send() {
    let output = check(html_page(200));

    assert!(output.contains("Delivery is unconfirmed: a GET request returned an HTML page"), "{output}");
    assert!(!output.contains("telemetry-agent send"), "{output}");
}

#[test]
fn check_doubts_long_compressed_and_partial_web_pages() {
    let long = format!("{}<html>", "\n".repeat(100_000));
    let gzip_header = b"\x1f\x8b\x08";

    for body in [long.as_bytes(), gzip_header, "\u{feff}\n<h1>Welcome</h1>".as_bytes()] {
        let output = check(html_page(200).with_body(body));
        assert!(output.contains("a GET request returned an HTML page"), "{output}");
    }
}

#[test]
fn check_accepts_plain_text_that_is_labelled_as_html() {
    for (status, body) in [(200, "OK"), (200, r#"{"ok": true}"#), (200, ""), (204, "")] {
        let output = check(html_page(status).with_body(body));
        assert!(output.contains("is accepting unencrypted connections\n"), "{output}");
    }
}

#[test]
fn check_accepts_the_html_error_page_of_an_endpoint_that_only_handles_post() {
    for status in [404, 405] {
        let output = check(html_page(status));
        assert!(output.contains("is accepting unencrypted connections\n"), "{output}");
    }
}
