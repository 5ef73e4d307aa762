//! A host with TLS and HTTP clients of its own. Linking telemetry must not change how they work.

use std::process::Command;

use anyhow::{Result, ensure};
use telemetry_testkit::{Authority, Collector, Flaw};
use xtask::programs::program;

use super::outside::{isolated, output_of};
use crate::checking::Skipped;
use crate::workspace::{root, succeed, target};

const FIXTURE: &str = "xtask/fixtures/tls-host";

pub(super) fn host_tls_clients_are_unaffected() -> Result<()> {
    let openssl = Command::new("pkg-config").args(["--exists", "openssl"]).status();
    let has_openssl = openssl.is_ok_and(|status| status.success());
    ensure!(has_openssl, Skipped("no OpenSSL to build with (package libssl-dev)".to_owned()));

    Build { features: "defaults", rustflags: None }.check("rustls with AwsLcRs: HTTP/1.1 200 OK, reqwest: 200 OK")?;
    Build { features: "both", rustflags: None }.check("rustls with Ring: HTTP/1.1 200 OK")?;
    Build { features: "plain", rustflags: None }.check("native-tls: HTTP/1.1 200 OK, reqwest: 200 OK")
}

pub(super) fn host_with_ring_builds_without_graviola() -> Result<()> {
    let build = Build { features: "ring", rustflags: Some("--cfg telemetry_without_graviola") };

    let crates = output_of(build.cargo("tree")?.args(["--prefix", "none"]))?;
    ensure!(crates.contains("ring v") && !crates.contains("graviola"), "the host has these crates:\n{crates}");

    build.check("rustls with Ring: HTTP/1.1 200 OK")
}

/// A build configuration for the fixture.
struct Build {
    features: &'static str,
    rustflags: Option<&'static str>,
}

impl Build {
    /// Returns a Cargo command for the fixture, which has its own lock file because it needs additional crates.
    fn cargo(&self, command: &str) -> Result<Command> {
        let mut cargo = Command::new("cargo");
        cargo.args([command, "--quiet", "--locked", "--features", self.features]);
        cargo.current_dir(root()?.join(FIXTURE)).env("CARGO_TARGET_DIR", target()?);

        if let Some(flags) = self.rustflags {
            cargo.env("RUSTFLAGS", flags);
        }
        Ok(cargo)
    }

    /// Runs the host against HTTPS and HTTP endpoints. It must print `client_output` before and after its report.
    fn check(&self, client_output: &str) -> Result<()> {
        succeed(&mut self.cargo("build")?)?;
        let ca = Authority::new()?;
        let https = Collector::encrypted(ca.certificate(Flaw::None)?)?;
        let http = Collector::start()?;

        for endpoint in [https.url(), http.url()] {
            let mut host = isolated(&program("tls-host")?);
            host.args([&endpoint, &https.url(), &http.url()]).arg(ca.file());

            // Simulate a system without CA certificates, like some container images.
            host.envs([("SSL_CERT_FILE", "/nowhere"), ("SSL_CERT_DIR", "/nowhere")]);

            let printed = output_of(&mut host)?;
            let expected = format!("{client_output}\nTelemetry report sent to {endpoint}: HTTP 200\n{client_output}\n");
            ensure!(printed == expected, "with the features {}, the host printed:\n{printed}", self.features);
        }
        Ok(())
    }
}
