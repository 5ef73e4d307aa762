//! Tests the manual's HTTP client recipes, which it quotes verbatim from this file.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::process::Command;
use std::sync::mpsc::{Receiver, channel};
use std::time::Duration;
use std::{env, io, thread};

use tokio::runtime::Runtime;
use usage_telemetry::testing::{PRODUCT, without_waits};
use usage_telemetry::{EnvVars, Outcome, Setup, Telemetry};

fn with_ureq(setup: Setup, url: &str) -> Setup {
    setup.endpoint(url, |request| {
        let config = ureq::Agent::config_builder().timeout_global(Some(Duration::from_secs(8)));
        let config = config.max_redirects(0).proxy(None).http_status_as_error(false);
        Ok(config.build().new_agent().run(request)?)
    })
}

fn with_ureq_and_proxy(setup: Setup, url: &str) -> Setup {
    setup.endpoint(url, |request| {
        let is_https = request.uri().scheme_str() == Some("https");
        let proxy = if is_https { ureq::Proxy::try_from_env() } else { None };

        let config = ureq::Agent::config_builder().timeout_global(Some(Duration::from_secs(8)));
        let config = config.max_redirects(0).proxy(proxy).http_status_as_error(false);
        Ok(config.build().new_agent().run(request)?)
    })
}

fn with_reqwest(setup: Setup, url: &str) -> Setup {
    let runtime = tokio::runtime::Handle::current();
    setup.endpoint(url, move |request| {
        let client = reqwest::Client::builder().timeout(Duration::from_secs(8));
        let client = client.redirect(reqwest::redirect::Policy::none()).no_proxy().build()?;

        let call = runtime.spawn(async move { client.execute(request.try_into()?).await });
        Ok(runtime.block_on(call)??.into())
    })
}

type Recipe = fn(Setup, &str) -> Setup;

const RECIPES: [Recipe; 3] = [with_ureq, with_ureq_and_proxy, with_reqwest];

const REPORT: &str = "{\n  \"version\": \"2.1.0\"\n}";
const ACCEPTED: Reaction = Reaction::Respond("202 Accepted");

#[test]
fn report_is_sent() {
    for recipe in RECIPES {
        let receiver = Peer::start(&[ACCEPTED]);

        assert!(report(recipe, &receiver.url()).is_delivered());
        assert_eq!(receiver.requests(), [format!("POST /v1/reports?token=secret HTTP/1.1\n{REPORT}")]);
    }
}

#[test]
fn only_transient_errors_are_retried_and_none_shows_the_token() {
    let attempts_by_reaction = [
        (Reaction::Respond("400 Bad Request"), 1),
        (Reaction::Respond("302 Found\r\nLocation: /elsewhere"), 1),
        (Reaction::Respond("503 Service Unavailable\r\nRetry-After: 3600"), 1),
        (Reaction::Respond("503 Service Unavailable"), 3),
        (Reaction::Close, 3),
    ];

    for recipe in RECIPES {
        for (reaction, attempts) in attempts_by_reaction {
            let receiver = Peer::start(&[reaction]);
            let outcome = report(recipe, &receiver.url());

            assert!(!outcome.is_delivered(), "{outcome}");
            assert_eq!(receiver.requests().len(), attempts, "{outcome}");
            assert!(!outcome.to_string().contains("secret"), "{outcome}");
        }
    }
}

/// A client without a timeout would block its thread, and there would be no second attempt.
#[test]
fn request_that_hangs_times_out_and_is_retried() {
    thread::scope(|scope| {
        for recipe in RECIPES {
            scope.spawn(move || {
                let outcome = report(recipe, &Peer::start(&[Reaction::Hang, ACCEPTED]).url());
                assert!(outcome.is_delivered(), "{outcome}");
            });
        }
    });
}

#[test]
fn unencrypted_report_never_passes_through_a_proxy() {
    let Some(proxied) = with_proxy_variables(report_is_sent) else { return };

    assert_eq!(proxied, [""; 0]);
}

#[test]
fn server_can_allow_a_proxy_for_https() {
    let Some(proxied) = with_proxy_variables(|| drop(report(with_ureq_and_proxy, "https://127.0.0.1:9/v1/reports")))
    else {
        return;
    };

    assert_eq!(proxied, ["CONNECT 127.0.0.1:9 HTTP/1.1\n"; 3]);
}

#[test]
fn runtime_that_has_shut_down_causes_an_error_and_no_panic() {
    let receiver = Peer::start(&[ACCEPTED]);
    let runtime = Runtime::new().unwrap();
    let telemetry = runtime.block_on(async { start(with_reqwest, &receiver.url()) });
    drop(runtime);

    let outcome = telemetry.report_now().wait(Duration::from_mins(1)).unwrap();
    assert!(outcome.to_string().contains("cancelled"), "{outcome}");
}

fn start(recipe: Recipe, url: &str) -> Telemetry {
    let telemetry = recipe(Setup::new(PRODUCT, "2.1.0"), url).builder();
    without_waits(telemetry).env_vars(EnvVars::from([("DO_NOT_TRACK", "0")])).log_to(|_| Ok(())).start()
}

/// Runs one report on a single-threaded runtime.
fn report(recipe: Recipe, url: &str) -> Outcome {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    runtime.block_on(async { start(recipe, url).report_now().await })
}

/// Runs the current test again in a child process with proxy variables, and returns the requests that the proxy received.
/// In the child, it runs `server` instead.
fn with_proxy_variables(server: fn()) -> Option<Vec<String>> {
    const CHILD: &str = "TELEMETRY_TEST_CHILD";
    if env::var_os(CHILD).is_some() {
        server();
        return None;
    }

    let proxy = Peer::start(&[Reaction::Respond("403 Forbidden")]);
    let mut child = Command::new(env::current_exe().unwrap());
    child.args(["--exact", thread::current().name().unwrap()]).env(CHILD, "1");
    child.env_remove("NO_PROXY").env_remove("no_proxy");
    for name in ["ALL_PROXY", "HTTP_PROXY", "HTTPS_PROXY"] {
        child.env(name, &proxy.origin).env(name.to_lowercase(), &proxy.origin);
    }

    let printed = String::from_utf8(child.output().unwrap().stdout).unwrap();
    assert!(printed.contains("1 passed"), "{printed}");
    Some(proxy.requests())
}

/// What a peer does after it has read a request.
#[derive(Clone, Copy)]
enum Reaction {
    /// Writes this status, and any headers that follow it.
    Respond(&'static str),
    Close,
    Hang,
}

/// A mock receiver or proxy on localhost.
struct Peer {
    origin: String,
    requests: Receiver<String>,
}

impl Peer {
    /// Starts a peer that cycles through these reactions.
    fn start(reactions: &[Reaction]) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let origin = format!("http://{}", listener.local_addr().unwrap());
        let reactions = Vec::from(reactions).into_iter().cycle();
        let (sender, requests) = channel();

        thread::spawn(move || {
            for (connection, reaction) in listener.incoming().zip(reactions) {
                let mut connection = connection.unwrap();
                sender.send(read_request(&connection)).unwrap();

                match reaction {
                    Reaction::Respond(head) => {
                        let response = format!("HTTP/1.1 {head}\r\nConnection: close\r\nContent-Length: 0\r\n\r\n");
                        connection.write_all(response.as_bytes()).unwrap();
                    }
                    Reaction::Close => {}
                    Reaction::Hang => drop(io::copy(&mut connection, &mut io::sink())),
                }
            }
        });
        Self { origin, requests }
    }

    fn url(&self) -> String {
        format!("{}/v1/reports?token=secret", self.origin)
    }

    /// Returns the request line and body of each request received since the last call.
    fn requests(&self) -> Vec<String> {
        self.requests.try_iter().collect()
    }
}

fn read_request(connection: &TcpStream) -> String {
    let mut reader = BufReader::new(connection);
    let head: Vec<_> = (&mut reader).lines().map(Result::unwrap).take_while(|line| !line.is_empty()).collect();

    let length = head.iter().find_map(|line| line.strip_prefix("content-length: ")?.parse().ok());
    let body = io::read_to_string(reader.take(length.unwrap_or(0))).unwrap();
    format!("{}\n{body}", head[0])
}
