//! A program that reads two sections from a KurrentDB node. The features in its `Cargo.toml` select them.
//!
//! `acme-node-report URL` prints the report and sends nothing.
#![cfg_attr(not(test), deny(unused_crate_dependencies))]

use std::error::Error;
use std::sync::Arc;

use telemetry_core::{Product, Telemetry};
use telemetry_kurrentdb::{Node, NodeAddress};

telemetry_core::link!(telemetry_kurrentdb);

fn main() -> Result<(), Box<dyn Error>> {
    let url = std::env::args().nth(1).ok_or("usage: acme-node-report URL")?;
    let node = Node::at(NodeAddress::parse(&url)?).on_message(|message| eprintln!("{message}"));
    let node = Arc::new(node);

    let product = Product::new("Acme Node Report", "Acme Ltd", "https://acme.example/telemetry");
    let telemetry = telemetry_kurrentdb::supply(Telemetry::builder(product).discover(), &node);
    println!("{}", telemetry.preview()?.report().text());

    // The findings list each request made for the report, and its result.
    for finding in node.findings() {
        eprintln!("{}: {:?}", finding.path, finding.found);
    }
    Ok(())
}
