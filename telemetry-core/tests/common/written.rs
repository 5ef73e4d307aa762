//! Picks the notice, outcomes and warnings from the entries of a host's sinks.

use super::*;

/// The lines of the notice, which is always the first entry.
#[track_caller]
pub fn notice(written: &[Written]) -> &[String] {
    let Some(Written::Notice(lines)) = written.first() else { panic!("{written:#?}") };
    lines
}

fn texts<'a>(written: &'a [Written], text: fn(&'a Written) -> Option<&'a String>) -> Vec<&'a str> {
    written.iter().filter_map(text).map(String::as_str).collect()
}

pub fn outcomes(written: &[Written]) -> Vec<&str> {
    texts(written, |entry| if let Written::Outcome(line) = entry { Some(line) } else { None })
}

pub fn warnings(written: &[Written]) -> Vec<&str> {
    texts(written, |entry| if let Written::Warning(line) = entry { Some(line) } else { None })
}

pub fn logged(written: &[Written]) -> Vec<&str> {
    texts(written, |entry| if let Written::Report { text, .. } = entry { Some(text) } else { None })
}

pub fn posted(written: &[Written]) -> Vec<&str> {
    texts(written, |entry| if let Written::Delivery { body, .. } = entry { Some(body) } else { None })
}

/// The first letter of each entry, in order: notice, warning, report, attempt, outcome, `D` for opened, `P` for a delivery,
/// `L` for a delay, `C` for consent.
pub fn order(written: &[Written]) -> String {
    let letter = |entry: &Written| match entry {
        Written::Notice(_) => 'N',
        Written::Warning(_) => 'W',
        Written::Report { .. } => 'R',
        Written::Attempt(_) => 'A',
        Written::Outcome(_) => 'O',
        Written::Opened => 'D',
        Written::Delivery { .. } => 'P',
        Written::Delay(_) => 'L',
        Written::Consent(_) => 'C',
        _ => '?',
    };
    written.iter().map(letter).collect()
}
