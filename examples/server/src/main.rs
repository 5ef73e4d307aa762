//! A web server that sends usage reports, with a settings page where users can view them or turn them off.
//!
//! `orbit ADDRESS DIRECTORY [ENDPOINT]`, such as `orbit 127.0.0.1:8080 /var/lib/orbit https://telemetry.example.com/v1/reports`.
#![cfg_attr(not(test), deny(unused_crate_dependencies))]

mod http;
mod imports;
mod usage_reports;

use std::error::Error;
use std::io;
use std::path::Path;
use std::time::Duration;

use axum::Router;
use axum::routing::post;
use tokio::net::TcpListener;
use tokio::signal;

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    tracing_subscriber::fmt().with_writer(std::io::stderr).init();

    let arguments: Vec<_> = std::env::args().skip(1).collect();
    let [address, directory, endpoint @ ..] = &arguments[..] else {
        return Err("usage: orbit ADDRESS DIRECTORY [ENDPOINT]".into());
    };
    let directory = Path::new(directory);
    let endpoint = endpoint.first().map(String::as_str);

    let routes = Router::new().route("/imports/{format}", post(imports::import));
    let page = usage_reports::start(directory, endpoint);
    let routes = routes.merge(usage_reports::routes(&page));

    let listener = TcpListener::bind(address).await?;
    println!("http://{}/usage-reports", listener.local_addr()?);
    axum::serve(listener, routes).with_graceful_shutdown(stopped()?).await?;

    println!("{:?}", page.telemetry().stop_async(Duration::from_secs(2)).await);
    Ok(())
}

/// Completes on Ctrl+C, and on Unix also on SIGTERM.
fn stopped() -> io::Result<impl Future<Output = ()>> {
    #[cfg(unix)]
    let mut terminate = signal::unix::signal(signal::unix::SignalKind::terminate())?;
    Ok(async move {
        #[cfg(unix)]
        tokio::select! {
            _ = terminate.recv() => {}
            _ = signal::ctrl_c() => {}
        }
        #[cfg(not(unix))]
        let _ = signal::ctrl_c().await;
    })
}
