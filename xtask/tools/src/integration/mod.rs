//! `cargo xtask integration [CASE]`: builds programs on top of this workspace as its users would, and runs them.

mod agents;
mod arm64;
mod c_host;
mod git;
mod hosts;
mod light;
mod outside;
mod tls_host;

use anyhow::Result;
use xtask::Case;

use crate::checking::{Tally, begin};

/// The cases that CI runs for every change.
const DEFAULT_CASES: [Case; 14] = [
    Case::WholeAgent,
    Case::ChosenSections,
    Case::ThirdPartySection,
    Case::CommandAndService,
    Case::GitAgent,
    Case::ReqwestAgent,
    Case::RenamedAgent,
    Case::ThirdParty,
    Case::ThirdPartyNode,
    Case::ServerPage,
    Case::LightServer,
    Case::CompiledOut,
    Case::CHost,
    Case::OldProcessor,
];

/// The cases that rebuild all crates with different flags or TLS libraries. The core's `features.rs` test covers most
/// of the same ground in seconds.
const SLOW_CASES: [Case; 3] = [Case::CHostSmallest, Case::HostRing, Case::HostTls];

/// Runs one case, or all of them.
pub(crate) fn run(tally: &mut Tally, only: Option<Case>) -> Result<()> {
    match only {
        Some(case) => run_cases(tally, &[case]),
        None => {
            run_hosts(tally);
            run_slow_hosts(tally);
            // CI and releases leave this one out, because it needs a cross-compiler and QEMU.
            run_cases(tally, &[Case::Arm64]);
        }
    }
    Ok(())
}

/// Runs `DEFAULT_CASES`. The agent and the receiver must already be built.
pub(crate) fn run_hosts(tally: &mut Tally) {
    begin("Build programs that embed telemetry, and run them", Some("2 min"));
    run_cases(tally, &DEFAULT_CASES);
}

pub(crate) fn run_slow_hosts(tally: &mut Tally) {
    begin("Build hosts with other flags and TLS libraries", Some("4 min"));
    run_cases(tally, &SLOW_CASES);
}

fn run_cases(tally: &mut Tally, cases: &[Case]) {
    for &case in cases {
        tally.check(&case.to_string(), || run_case(case));
    }
}

fn run_case(case: Case) -> Result<()> {
    match case {
        Case::WholeAgent => agents::whole_agent(),
        Case::ChosenSections => agents::chosen_sections(),
        Case::ThirdPartySection => agents::third_party_section(),
        Case::CommandAndService => agents::providers_survive_a_hung_command_and_a_silent_service(),
        Case::GitAgent => git::git_agent_builds_without_warnings_and_sends_reports(),
        Case::ReqwestAgent => agents::custom_sink_can_use_its_own_reqwest_client(),
        Case::RenamedAgent => agents::renamed_agent_uses_its_name_in_notice_and_check(),
        Case::ThirdParty => hosts::server_uses_third_party_section_and_sink(),
        Case::ThirdPartyNode => hosts::program_reads_node_sections_without_the_agent(),
        Case::ServerPage => hosts::settings_page_turns_reports_off(),
        Case::LightServer => light::server_sends_with_its_own_http_client(),
        Case::CompiledOut => light::server_with_the_full_library_compiles_telemetry_out(),
        Case::OldProcessor => hosts::server_without_avx2_needs_the_ring_feature(),
        Case::CHost => c_host::static_and_shared_libraries_keep_registered_sections(),
        Case::CHostSmallest => c_host::fat_lto_library_keeps_registered_sections(),
        Case::HostRing => tls_host::host_with_ring_builds_without_graviola(),
        Case::HostTls => tls_host::host_tls_clients_are_unaffected(),
        Case::Arm64 => arm64::both_hosts_report_over_https(),
    }
}
