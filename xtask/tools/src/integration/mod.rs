//! `cargo xtask integration [CASE]`: builds programs on top of this workspace as its users would, and runs them.

mod agents;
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
const USUAL_CASES: [Case; 13] = [
    Case::WholeAgent,
    Case::ChosenSections,
    Case::ThirdPartySection,
    Case::GitAgent,
    Case::ReqwestAgent,
    Case::RenamedAgent,
    Case::ThirdParty,
    Case::ThirdPartyNode,
    Case::ServerPage,
    Case::LightServer,
    Case::UserPrograms,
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
        }
    }
    Ok(())
}

/// Runs `USUAL_CASES`. The agent and the receiver must already be built.
pub(crate) fn run_hosts(tally: &mut Tally) {
    begin("Build programs that embed telemetry, and run them", Some("2 min"));
    run_cases(tally, &USUAL_CASES);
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
        Case::GitAgent => git::an_agent_builds_quietly_and_sends_through_its_own_sink(),
        Case::ReqwestAgent => agents::a_sinks_own_reqwest_client_works(),
        Case::RenamedAgent => agents::a_renamed_agent_shows_its_notice_and_checks_under_its_name(),
        Case::ThirdParty => hosts::a_server_has_the_section_and_the_sink_of_others(),
        Case::ThirdPartyNode => hosts::a_program_reads_two_sections_of_a_node(),
        Case::ServerPage => hosts::a_server_has_a_page_with_a_switch(),
        Case::LightServer => light::a_server_sends_with_its_own_client(),
        Case::UserPrograms => hosts::released_programs_still_work(),
        Case::OldProcessor => hosts::a_server_without_tls_says_so_at_its_start(),
        Case::CHost => c_host::both_kinds_of_library_have_their_sections(),
        Case::CHostSmallest => c_host::the_smallest_library_has_them_too(),
        Case::HostRing => tls_host::a_host_with_ring_leaves_graviola_out(),
        Case::HostTls => tls_host::a_hosts_own_tls_stays_as_it_is(),
    }
}
