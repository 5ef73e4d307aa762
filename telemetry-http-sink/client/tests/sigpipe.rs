//! A host that leaves SIGPIPE at its default, as C programs do, survives a connection reset.
#![cfg(unix)]
#![allow(clippy::unwrap_used, reason = "tests")]

use std::env;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use http_body_util::Full;
use signal_hook::consts::SIGPIPE;
use telemetry_http_client::{Connection, Tls, roots_of_system, tcp};
use telemetry_testkit::{Answer, Authority, Collector, Flaw, Rerun};
use tokio::io::copy_bidirectional;
use tokio::net::{TcpListener, TcpStream};
use tokio::task::{spawn_blocking, yield_now};
use tokio::time::Instant;

/// The environment variable that passes the receiver's address to the child process.
const RECEIVER: &str = "TELEMETRY_TEST_RECEIVER";

const TIMEOUT: Duration = Duration::from_mins(1);

#[tokio::test]
async fn connection_reset_does_not_raise_sigpipe() {
    if Rerun::is_child() {
        return host(env::var_os(RECEIVER).unwrap().to_str().unwrap().parse().unwrap()).await;
    }

    let ca = Authority::new().unwrap();
    let collector = Collector::encrypted(ca.certificate(Flaw::None).unwrap()).unwrap();
    collector.answering_with(vec![Answer::never()]);
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();

    let address = listener.local_addr().unwrap().to_string();
    let rerun = Rerun::this_test().variable(RECEIVER, address).variable("SSL_CERT_FILE", ca.file());
    tokio::spawn(reset_after_request(listener, collector));

    spawn_blocking(move || rerun.run()).await.unwrap();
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
