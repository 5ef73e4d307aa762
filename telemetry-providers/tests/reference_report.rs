//! Compares reports byte for byte with KurrentDB's built-in telemetry.
#![allow(clippy::unwrap_used, reason = "tests")]

use std::fmt::Debug;
use std::str::FromStr;
use std::time::Duration;

use telemetry_core::testing::PRODUCT;
use telemetry_core::value::Identifier;
use telemetry_core::{Builder, Reading, Section, Supplied, Telemetry};
use telemetry_providers::cluster::{Cluster, NodeState};
use telemetry_providers::configuration::{AuthenticationType, AuthorizationType, Configuration, RunProjections};
use telemetry_providers::database::Database;
use telemetry_providers::environment::{Architecture, Environment, OperatingSystem};
use telemetry_providers::gossip::Gossip;
use telemetry_providers::persistent_subscriptions::PersistentSubscriptions;
use telemetry_providers::projections::Projections;
use telemetry_providers::release::{Edition, Release};
use telemetry_providers::uptime::Uptime;
use telemetry_testkit::{Recording, without_added_fields};

fn read<T: FromStr<Err: Debug>>(text: &str) -> Reading<T> {
    text.parse::<T>().unwrap().into()
}

/// Supplies a section with fixed values.
fn with<S: Section + Clone + Send + Sync>(host: Builder, section: S) -> Builder {
    host.supply(async move |_cx| Ok(section.clone()))
}

/// Returns a host that supplies the values in the reference report (the `specified` recording).
fn reference_server() -> Builder {
    let node: Identifier = "81e9ca2a-8acc-41ed-b9d0-65a652b36801".parse().unwrap();

    let release = Release { version: read("23.10.0.0"), tag: read("oss-v23.10.0"), ..Release::default() };
    let cluster = Cluster { leader_id: node.into(), node_id: node.into(), node_state: NodeState::Leader.into() };
    let configuration = Configuration {
        cluster_size: 1.into(),
        enable_atom_pub_over_http: true.into(),
        enable_external_tcp: true.into(),
        insecure: false.into(),
        run_projections: RunProjections::None.into(),
        ..Configuration::default()
    };
    let database = Database {
        epoch_number: 29.into(),
        first_epoch_id: read("b02f1ba6-98a3-473f-ade7-dcd1476b2149"),
        active_chunk_number: 2.into(),
    };
    let environment = Environment {
        core_count: 24.into(),
        is_container: false.into(),
        is_kubernetes: false.into(),
        processor_architecture: Architecture::X64.into(),
        total_disk_space: 1_000_186_310_656.into(),
        total_memory: 68_631_052_288.into(),
        ..Environment::default()
    };
    let projections = Projections {
        standard_projection_count: 5,
        standard_projection_running_count: 5,
        total_count: 5,
        total_running_count: 5,
        ..Projections::default()
    };

    let mut host = Telemetry::builder(PRODUCT).discover();
    host = with(host, release);
    host = with(host, Uptime { uptime: Duration::new(71, 11_573_200).into() });
    host = with(host, cluster);
    host = with(host, configuration);
    host = with(host, database);
    host = with(host, environment);
    host = with(host, Gossip::of([(node, NodeState::Leader)]));
    host = with(host, PersistentSubscriptions { count: 0 });
    with(host, projections)
}

#[test]
fn report_matches_the_kurrentdb_reference_report() {
    let report = reference_server().preview().unwrap().into_report();

    let reference = Recording::open("specified").unwrap().own_telemetry().unwrap();
    assert_eq!(without_added_fields(report.text()), reference);
}

/// The reference report is from 23.10, which doesn't have these fields.
#[test]
fn newer_servers_report_more_fields() {
    let release = Release { tag: read("ee-v25.0.0"), edition: Edition::Enterprise.into(), ..Release::default() };
    let configuration = Configuration {
        disable_tls: true.into(),
        authorization_type: AuthorizationType::Internal.into(),
        authentication_type: AuthenticationType::Ldaps.into(),
        ..Configuration::default()
    };
    let environment =
        Environment { os: OperatingSystem::Ubuntu.into(), os_version: read("24.04"), ..Environment::default() };

    let mut host = Telemetry::builder(PRODUCT);
    host = with(host.provider(Supplied::<Release>::default()), release);
    host = with(host.provider(Supplied::<Configuration>::default()), configuration);
    host = with(host.provider(Supplied::<Environment>::default()), environment);

    let expected = r#"{
  "tag": "ee-v25.0.0",
  "edition": "ee",
  "configuration": {
    "disableTls": true,
    "authorizationType": "internal",
    "authenticationType": "ldaps"
  },
  "environment": {
    "os": "Ubuntu",
    "osVersion": "24.04"
  }
}"#;
    assert_eq!(host.preview().unwrap().report().text(), expected);
}
