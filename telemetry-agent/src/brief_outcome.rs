//! Shortens the one-line report outcomes stored in the status file and the report history.
//!
//! These files outlive the release that wrote them, so the phrases here must cover every release. When the core rewords
//! an outcome, add the new phrase and keep the old one.

const OUTCOME_PREFIX: &str = "Telemetry report ";

/// The markers that introduce the details after the result: the omitted fields and the history hash.
const DETAILS: [&str; 4] = ["; omitted: ", "; history hash ", "; absent: ", "; record "];

/// Returns only the result, such as `sent to http://127.0.0.1:8480: HTTP 202`.
pub(crate) fn brief(outcome: &str) -> &str {
    let outcome = outcome.trim_prefix(OUTCOME_PREFIX);
    let details_start = DETAILS.iter().filter_map(|detail| outcome.find(detail)).min();

    details_start.and_then(|start| outcome.get(..start)).unwrap_or(outcome)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn details_are_stripped_from_legacy_outcomes() {
        let result = "sent to http://127.0.0.1:8480: HTTP 202";

        assert_eq!(brief(&format!("Telemetry report {result}; absent: tag (no --tag is given); record 18f1")), result);
        assert_eq!(brief(&format!("Telemetry report {result}; record 18f1")), result);
    }
}
