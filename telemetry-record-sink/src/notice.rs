//! Recognizes a startup notice that says nothing new.

use telemetry_files::json::UntrustedValue;

use crate::line::{self, Draft, LineKind, Sha256};

/// Precedes the time left in the core's line for a held-back field. A colon follows that time.
const COUNTDOWN: &str = " will be held back for another ";

/// Returns `true` if `draft` and `line` are the same notice, apart from their times and countdowns.
pub(crate) fn repeats(draft: &Draft, line: &[u8]) -> bool {
    let Some(recorded) = notice_text(line) else { return false };
    let Some(new) = notice_text(draft.seal(Sha256::NONE).as_bytes()) else { return false };

    recorded.lines().map(without_countdown).eq(new.lines().map(without_countdown))
}

/// Returns the text of a notice, or `None` if the line is damaged or of another kind.
fn notice_text(line: &[u8]) -> Option<String> {
    line::previous(line)?;

    let UntrustedValue(fields) = serde_json::from_slice(line).ok()?;
    if fields["kind"] != LineKind::Notice.word() {
        return None;
    }
    fields["text"].as_str().map(str::to_owned)
}

fn without_countdown(line: &str) -> String {
    let Some((field, rest)) = line.split_once(COUNTDOWN) else { return line.to_owned() };
    let description = rest.split_once(':').map_or(rest, |(_time_left, description)| description);
    format!("{field}{COUNTDOWN}{description}")
}
