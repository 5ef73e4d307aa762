//! The `serve` command: startup, shutdown, reloading and resource exhaustion.

use std::fs;
use std::io::Write;
use std::net::{SocketAddr, TcpStream};
use std::os::unix::net::UnixDatagram;
use std::process::Command;
use std::sync::Arc;
use std::thread;

use rustix::process::{Resource, Rlimit, Signal, prlimit};
use serde_json::{Value, json};
use telemetry_testkit::{Page, http, skip_unless, wait_until};
use tokio_rustls::rustls::pki_types::CertificateDer;
use tokio_rustls::rustls::{ClientConfig, ClientConnection, RootCertStore, StreamOwned};

use crate::support::{TestReceiver, exported, report};

#[test]
fn sigterm_shuts_down_cleanly_despite_stalled_clients() {
    let mut receiver = TestReceiver::start();
    let stalled =
        ["", "POST /v1/rep", "POST /v1/reports HTTP/1.1\r\nHost: x\r\nContent-Length: 9\r\n\r\n{"].map(|text| {
            let mut stream = TcpStream::connect(&receiver.reports).unwrap();
            stream.write_all(text.as_bytes()).unwrap();
            stream
        });
    assert_eq!(receiver.post(&[], &report(1, 1, "26.1.0")).status, 202);
    receiver.signal(Signal::TERM);
    assert!(receiver.wait());
    assert!(receiver.succeed(&["verify"]).contains("Recounted 1 report "));
    drop(stalled);
}

/// This happens when a command runs right after installation, while the service is starting.
#[test]
fn programs_that_start_together_create_the_tables_once() {
    let receiver = TestReceiver::start();
    for round in 0..5 {
        let database = format!("{round}.sqlite");
        fs::write(receiver.path(&database), "").unwrap();
        let verify = || receiver.succeed(&["verify", "--database", &database, "--key-file", "telemetry.key"]);
        thread::scope(|scope| {
            let threads = [(); 4].map(|()| scope.spawn(verify));
            for thread in threads {
                assert!(thread.join().unwrap().contains("totals are correct"));
            }
        });
    }
}

/// The 460 stalled connections exceed the listener's limit of 448.
#[test]
fn idle_connections_are_evicted_at_the_connection_limit() {
    telemetry_testkit::allow_many_open_files();
    let receiver = TestReceiver::start();
    let connect = || TcpStream::connect(&receiver.reports).unwrap();
    let idle = [(); 230].map(|()| connect());
    // These clients never finish their request headers.
    let slow = [(); 230].map(|()| {
        let mut stream = connect();
        let _ = stream.write_all(b"POST /v1/reports HTTP/1.1\r\nHost:");
        stream
    });
    for node in 0..50 {
        assert_eq!(receiver.post(&[], &report(1, node, "26.1.0")).status, 202);
    }
    drop((idle, slow));
}

#[test]
fn systemd_service_loads_credentials_and_notifies_readiness() {
    let directory = tempfile::tempdir().unwrap();
    let file = |name: &str| directory.path().join(name);
    fs::write(file("tokens"), "t0ken").unwrap();
    fs::write(file("password"), "g3heim").unwrap();
    let socket = UnixDatagram::bind(file("notify")).unwrap();
    let variables = [
        format!("CREDENTIALS_DIRECTORY={}", directory.path().display()),
        format!("NOTIFY_SOCKET={}", file("notify").display()),
    ];
    let receiver = TestReceiver::wrapped(&["/usr/bin/env", &variables[0], &variables[1]], &[]);
    let mut message = [0; 16];
    let length = socket.recv(&mut message).unwrap();
    assert_eq!(&message[..length], b"READY=1");
    let post = |header: &str| receiver.post(&[header], &report(1, 1, "26.1.0")).status;
    assert_eq!([post("Accept: */*"), post("Authorization: Bearer t0ken"), receiver.get("/").status], [401, 202, 401]);
}

/// Kubernetes keeps routing traffic to a pod for a while after sending SIGTERM.
#[test]
fn reports_are_still_accepted_after_sigterm_on_kubernetes() {
    let mut receiver = TestReceiver::wrapped(&["/usr/bin/env", "KUBERNETES_SERVICE_HOST=10.0.0.1"], &[]);
    receiver.signal(Signal::TERM);
    wait_until(|| receiver.log().contains("Shutting down in 5 seconds"));
    assert_eq!(receiver.post(&[], &report(1, 1, "26.1.0")).status, 202);
    assert!(receiver.wait());
}

/// No signal is needed. If a file becomes invalid, the receiver keeps its previous contents.
#[test]
fn changed_files_are_reloaded_without_a_restart() {
    let field = |path: &str| json!([{ "path": path, "type": "count", "meaning": "Users." }]).to_string();
    let receiver = TestReceiver::with_files(&[("--token-file", "old"), ("--catalogue", &field("acme.users"))], &[]);
    let post = |token: &str, body: &Value| receiver.post(&[&format!("Authorization: Bearer {token}")], body).status;
    let users = json!({ "acme": { "users": 1 } });
    let guests = json!({ "acme": { "guests": 1 } });
    assert_eq!([post("old", &users), post("old", &guests), post("new", &users)], [202, 422, 401]);

    fs::write(receiver.path("catalogue"), field("acme.guests")).unwrap();
    fs::write(receiver.path("token-file"), "new").unwrap();
    wait_until(|| post("new", &guests) == 202);

    fs::write(receiver.path("catalogue"), "[").unwrap();
    for signal in [Signal::USR1, Signal::USR2, Signal::HUP] {
        receiver.signal(signal);
    }
    wait_until(|| receiver.log().contains("Can't reload catalogue, keeping the previous contents: invalid catalogue"));
    assert_eq!([post("old", &guests), post("new", &json!({ "acme": { "guests": 2 } }))], [401, 202]);
}

#[test]
fn reload_warns_about_removed_fields_and_labels() {
    let older = json!([
        { "path": "acme.users", "type": "count" },
        { "path": "acme.guests", "type": "count" },
        { "path": "acme.plan", "type": "label", "labels": ["free", "team"] },
    ]);
    let newer = json!([
        { "path": "acme.guests", "type": "ignored" },
        { "path": "acme.plan", "type": "label", "labels": ["free"] },
    ]);
    let receiver = TestReceiver::with_files(&[("--catalogue", &older.to_string())], &[]);

    fs::write(receiver.path("catalogue"), newer.to_string()).unwrap();
    wait_until(|| receiver.log().contains("Reloaded"));

    let log = receiver.log();
    assert!(
        log.contains(
            "WARN Fields were removed from the catalogue and are no longer stored or shown by these names: acme.users. "
        ),
        "{log}"
    );
    assert!(
        log.contains(
            r#"WARN Labels of acme.plan were removed from the catalogue and will no longer be recognized: "team". "#
        ),
        "{log}"
    );
}

/// A file size limit of 0 simulates a full disk.
#[test]
fn full_disk_causes_503_until_space_is_available() {
    let receiver = TestReceiver::start();
    let limit = |size| prlimit(Some(receiver.pid()), Resource::Fsize, Rlimit { current: size, maximum: None }).unwrap();
    let post = |node| receiver.post(&[], &report(1, node, "26.1.0"));
    limit(Some(0));
    let rejected = post(1);
    assert_eq!(rejected.status, 503, "{}", rejected.body);
    assert!(rejected.head.contains("retry-after: "), "{}", rejected.head);
    let get = |path| http::get(&receiver.reports, path).status;
    assert_eq!([get("/readyz"), get("/livez")], [503, 200]);
    limit(None);
    assert_eq!([post(1).status, get("/readyz")], [202, 200]);
    assert!(receiver.log().contains("Resumed storing reports"));
}

/// Sends several requests, because each may use a different database connection.
#[test]
fn dashboard_stays_available_while_the_disk_is_full() {
    let receiver = TestReceiver::start();
    assert_eq!(receiver.post(&[], &report(1, 1, "26.1.0")).status, 202);
    assert_eq!(receiver.get("/").status, 200);
    let full = Rlimit { current: Some(0), maximum: None };
    prlimit(Some(receiver.pid()), Resource::Fsize, full).unwrap();
    assert_eq!([(); 8].map(|()| receiver.get("/").status), [200; 8]);
}

/// Request bodies share a memory budget, so large ones are rejected while too many are in flight.
#[test]
fn too_many_concurrent_large_requests_get_429() {
    let receiver = TestReceiver::start();
    let head = "POST /v1/reports HTTP/1.1\r\nHost: x\r\nContent-Length: 262144\r\n\r\n";
    let partial_request = [head.as_bytes(), &[b' '; 262_000]].concat();
    let stalled = [(); 70].map(|()| {
        let mut stream = TcpStream::connect(&receiver.reports).unwrap();
        // The write may fail, because the receiver closes some of these connections.
        let _ = stream.write_all(&partial_request);
        stream
    });
    wait_until(|| responses_with_status(&receiver, 429) > 0);
    drop(stalled);
    wait_until(|| receiver.post(&[], &report(1, 1, "26.1.0")).is_stored());
}

#[track_caller]
fn responses_with_status(receiver: &TestReceiver, status: u16) -> u64 {
    let metrics = receiver.get("/metrics").body;
    let name = format!("telemetry_receiver_requests_total{{status=\"{status}\"}} ");
    let count = metrics.lines().find_map(|line| line.strip_prefix(&name));
    assert!(count.is_some(), "no {name}in {metrics}");
    count.unwrap().parse().unwrap()
}

#[test]
fn both_listeners_serve_tls_and_reload_a_renewed_certificate() {
    let create = || rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()]).unwrap();
    let first = create();
    let second = create();
    let files = [("--tls-cert", &*first.cert.pem()), ("--tls-key", &*first.signing_key.serialize_pem())];
    let receiver = TestReceiver::with_files(&files, &[]);
    let addresses = [&receiver.reports, &receiver.dashboard];
    assert!(addresses.iter().all(|address| serves_tls(address, first.cert.der())));
    fs::write(receiver.path("tls-cert"), second.cert.pem()).unwrap();
    fs::write(receiver.path("tls-key"), second.signing_key.serialize_pem()).unwrap();
    receiver.signal(Signal::HUP);
    wait_until(|| addresses.iter().all(|address| serves_tls(address, second.cert.der())));
}

/// Returns `true` if the server responds over TLS with the given certificate.
fn serves_tls(address: &str, certificate: &CertificateDer<'static>) -> bool {
    let mut roots = RootCertStore::empty();
    roots.add(certificate.clone()).unwrap();
    #[allow(deprecated, reason = "tests need no post-quantum key exchange, which `ring` lacks")]
    let provider = Arc::new(tokio_rustls::rustls::crypto::ring::default_provider());
    let config = ClientConfig::builder_with_provider(provider).with_safe_default_protocol_versions().unwrap();
    let config = Arc::new(config.with_root_certificates(roots).with_no_client_auth());
    let address: SocketAddr = address.parse().unwrap();
    let session = ClientConnection::new(config, address.ip().into()).unwrap();
    let mut stream = StreamOwned::new(session, TcpStream::connect(address).unwrap());
    let sent = stream.write_all(b"GET /livez HTTP/1.1\r\nHost: x\r\n\r\n");
    sent.is_ok() && http::Response::read(stream).is_ok_and(|response| response.status == 200)
}

/// This ensures that a power cut can't lose an acknowledged report.
#[test]
fn each_report_is_fsynced_before_the_response() {
    skip_unless!(Strace);
    let trace = tempfile::NamedTempFile::new().unwrap();
    let output = trace.path().to_str().unwrap();
    let strace = ["/usr/bin/strace", "-D", "-f", "-o", output, "--trace=fsync,fdatasync"];
    let receiver = TestReceiver::wrapped(&strace, &[]);
    let syncs = || fs::read_to_string(&trace).unwrap().matches("sync(").count();
    for node in 0..40 {
        let before = syncs();
        assert_eq!(receiver.post(&[], &report(1, node, "26.1.0")).status, 202);
        assert!(syncs() > before, "report {node}");
    }
}

/// By default, sqlx would log each slow statement with all its parameters.
#[test]
fn slow_disk_logs_a_single_short_warning() {
    skip_unless!(Strace);
    let receiver = TestReceiver::start();
    let lines = (0..3).map(|number| format!("{}\n", exported(&report(1, number, "26.1.0"), 1, number)));
    fs::write(receiver.path("export"), lines.collect::<String>()).unwrap();
    let delay = "--inject=fdatasync,fsync:delay_exit=1100000:when=11..12";
    let strace = ["/usr/bin/strace", "-f", "-o", "/dev/null", "--trace=fdatasync,fsync", delay];
    let import = ["import", "export", "--database", "new.sqlite"];
    let output = receiver.wrapped_command(&strace, &import).output().unwrap();
    let text = String::from_utf8(output.stderr).unwrap();
    assert!(output.status.success() && text.lines().count() == 1 && text.len() < 200, "{text}");
    assert!(text.contains("The database is slow"), "{text}");
}

/// Stubs that echo their arguments. They are shell functions because executing a freshly written file can fail.
const STUBS: &str = r#"
install() { echo "install $*"; }
systemctl() { echo "systemctl $*"; }
"#;

/// Runs the certbot hook from the manual.
fn run_hook(variable: Option<&str>) -> String {
    let blocks = Page::read("docs/receiver/operations.md").unwrap().code_blocks();
    let hook = blocks.iter().find(|block| block.text.contains("RENEWED_LINEAGE")).unwrap();
    let variable = variable.map(|domain| ("RENEWED_LINEAGE", format!("/etc/letsencrypt/live/{domain}")));
    let mut shell = Command::new("/bin/sh");
    let output = shell.args(["-ec", &format!("{STUBS}{}", hook.text)]).env_clear().envs(variable).output();
    String::from_utf8(output.unwrap().stdout).unwrap()
}

#[test]
fn certbot_hook_installs_only_the_receiver_certificate() {
    let installed = "\
install --mode=600 /etc/letsencrypt/live/telemetry.example.com/fullchain.pem /etc/telemetry-receiver/cert.pem
install --mode=600 /etc/letsencrypt/live/telemetry.example.com/privkey.pem /etc/telemetry-receiver/key.pem
systemctl try-restart telemetry-receiver
";
    assert_eq!(run_hook(Some("telemetry.example.com")), installed);
    assert_eq!(run_hook(Some("shop.example.com")), "");
    // For the first certificate, the hook is run by hand, without `RENEWED_LINEAGE`.
    assert_eq!(run_hook(None), installed);
}

#[test]
fn dashboard_accepts_large_single_sign_on_cookies() {
    let receiver = TestReceiver::start();
    let cookie = "x".repeat(60 * 1024);
    let request = format!("GET / HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\nCookie: sso={cookie}\r\n\r\n");

    assert_eq!(http::send(&receiver.dashboard, request.as_bytes()).unwrap().status, 200);
}

#[test]
fn metrics_must_not_be_cached() {
    let head = TestReceiver::start().get("/metrics").head;

    assert!(head.contains("cache-control: no-cache"), "{head}");
}
