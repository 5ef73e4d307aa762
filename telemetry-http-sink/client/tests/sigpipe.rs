//! A host that leaves SIGPIPE at its default, as C programs do, survives a connection reset.
#![cfg(unix)]
#![allow(clippy::unwrap_used, reason = "tests")]

use std::net::SocketAddr;
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;
use std::{env, thread};

use http_body_util::Full;
use signal_hook::consts::SIGPIPE;
use telemetry_http_client::{Connection, Tls, roots_of_system, tcp};
use telemetry_testkit::{Answer, Authority, Collector, Flaw};
use tokio::io::copy_bidirectional;
use tokio::net::{TcpListener, TcpStream};
use tokio::task::{spawn_blocking, yield_now};
use tokio::time::Instant;

/// The environment variable that passes the receiver's address to the child process. It is unset in the parent.
const RECEIVER: &str = "TELEMETRY_TEST_RECEIVER";

const TIMEOUT: Duration = Duration::from_secs(60);

#[tokio::test]
async fn connection_reset_does_not_raise_sigpipe() {
    if let Some(receiver) = env::var_os(RECEIVER) {
        return host(receiver.to_str().unwrap().parse().unwrap()).await;
    }

    let ca = Authority::new().unwrap();
    let collector = Collector::encrypted(ca.certificate(Flaw::None).unwrap()).unwrap();
    collector.answering_with(vec![Answer::never()]);
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();

    let mut child = Command::new(env::current_exe().unwrap());
    child.args(["--exact", thread::current().name().unwrap()]);
    child.env(RECEIVER, listener.local_addr().unwrap().to_string()).env("SSL_CERT_FILE", ca.file());
    tokio::spawn(reset_after_request(listener, collector));

    let output = spawn_blocking(move || child.output()).await.unwrap().unwrap();
    assert!(output.status.success(), "{output:?}");
}

async fn host(receiver: SocketAddr) {
    // Rust programs ignore the signal, so this restores its default action.
    signal_hook::flag::register_conditional_default(SIGPIPE, Arc::new(AtomicBool::new(true))).unwrap();

    let tls = Tls::new(&format!("https://{receiver}").parse().unwrap(), roots_of_system().unwrap()).unwrap();
    let stream = tcp::connect(&[receiver], Instant::now() + TIMEOUT).await.unwrap();
    let mut connection = Connection::over(tls.over(Box::new(stream)).await.unwrap()).await.unwrap();

    let request = hyper::Request::post("/").header("host", "localhost").body(Full::from("{}")).unwrap();
    assert!(connection.send(request).await.is_err());

    // Let the connection task write its TLS `close_notify` to the reset socket.
    yield_now().await;
}

/// Proxies one connection to the collector, and resets it once the request has arrived.
async fn reset_after_request(listener: TcpListener, collector: Collector) {
    let (mut client, _) = listener.accept().await.unwrap();
    let mut server = TcpStream::connect(collector.url().trim_start_matches("https://")).await.unwrap();
    client.set_zero_linger().unwrap();

    tokio::select! {
        _ = copy_bidirectional(&mut client, &mut server) => {}
        _ = spawn_blocking(move || (collector.wait_for(1, TIMEOUT), collector)) => {}
    }
}
