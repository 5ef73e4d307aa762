//! Shortens the outcome of a report as the status file and the report history store it: as one line of text.
//!
//! These files outlive the release that wrote them. So the phrases here are those of every release: add to them when the
//! core rewords an outcome, and remove none.

/// What an outcome starts with.
const SUBJECT: &str = "Telemetry report ";

/// What follows the result: the omitted fields, and the hash in the report history.
const DETAILS: [&str; 4] = ["; omitted: ", "; history hash ", "; absent: ", "; record "];

/// Returns only the result, such as `sent to http://127.0.0.1:8480: HTTP 202`.
pub(crate) fn brief(outcome: &str) -> &str {
    let outcome = outcome.strip_prefix(SUBJECT).unwrap_or(outcome);
    let details_start = DETAILS.iter().filter_map(|detail| outcome.find(detail)).min();

    details_start.and_then(|start| outcome.get(..start)).unwrap_or(outcome)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_outcomes_of_earlier_releases_lose_their_details() {
        let result = "sent to http://127.0.0.1:8480: HTTP 202";

        assert_eq!(brief(&format!("Telemetry report {result}; absent: tag (no --tag is given); record 18f1")), result);
        assert_eq!(brief(&format!("Telemetry report {result}; record 18f1")), result);
    }
}
