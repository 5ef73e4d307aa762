//! Text of reports and logs: one line of printable ASCII, durations as people read them, and hexadecimal digits.

use std::fmt;
use std::time::{Duration, SystemTime};

/// One line of printable ASCII, at most 1 KiB. Used in logs, never in reports.
///
/// Everything else is escaped, so that an answer from a node or receiver can't forge a log line.
///
/// ```
/// use telemetry_core::event::Line;
///
/// assert_eq!(Line::new("gone\n\u{1b}[31m é").to_string(), r"gone\n\u{1b}[31m \u{e9}");
/// ```
#[doc(alias = "sanitize", alias = "escape")]
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Line(String);

impl Line {
    /// The longest line, in bytes.
    pub const MAX_LENGTH: usize = 1024;

    /// Escapes `text` and truncates it at the limit.
    #[must_use]
    pub fn new(text: impl fmt::Display) -> Self {
        let escaped = |character: char| match character {
            ' '..='~' => character.to_string(),
            _ => character.escape_default().to_string(),
        };
        let mut written = String::new();
        // `to_string` would panic on an error.
        let _ = fmt::write(&mut written, format_args!("{text}"));
        let mut line: String = written.chars().take(Self::MAX_LENGTH).map(escaped).collect();
        line.truncate(Self::MAX_LENGTH);
        Self(line)
    }

    /// The text.
    #[must_use]
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl fmt::Display for Line {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl<T: Into<String>> From<T> for Line {
    fn from(text: T) -> Self {
        Self::new(text.into())
    }
}

pub(crate) fn joined(items: impl IntoIterator<Item: fmt::Display>, separator: &str) -> String {
    items.into_iter().map(|item| item.to_string()).collect::<Vec<_>>().join(separator)
}

/// A duration in its two largest units.
pub(crate) struct HumanDuration(pub(crate) Duration);

impl HumanDuration {
    /// The time until then in whole minutes; zero if it is in the past.
    pub(crate) fn until(then: SystemTime) -> Self {
        let left = then.duration_since(SystemTime::now()).unwrap_or_default();
        Self(Duration::from_secs(left.as_secs().div_ceil(60).saturating_mul(60)))
    }
}

impl fmt::Display for HumanDuration {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let seconds = self.0.as_secs();
        let (large, small) = match seconds {
            0 if !self.0.is_zero() => return write!(f, "{} ms", self.0.as_millis()),
            0..60 => return write!(f, "{seconds} s"),
            60..3600 => ((seconds / 60, "min"), (seconds % 60, "s")),
            3600..172_800 => ((seconds / 3600, "h"), (seconds / 60 % 60, "min")),
            _ => ((seconds / 86_400, "days"), (seconds / 3600 % 24, "h")),
        };
        write!(f, "{} {}", large.0, large.1)?;
        if small.0 == 0 { Ok(()) } else { write!(f, " {} {}", small.0, small.1) }
    }
}

/// Hexadecimal text, such as a hash. For the crates of this project.
#[doc(hidden)]
pub mod hex {
    /// Writes two lowercase digits for each byte.
    #[must_use]
    pub fn encode(bytes: &[u8]) -> String {
        let mut text = String::with_capacity(bytes.len() * 2);
        for byte in bytes {
            for digit in [byte >> 4, byte & 15] {
                text.push(char::from(b"0123456789abcdef"[usize::from(digit)]));
            }
        }
        text
    }

    /// Reads two digits for each byte. `None` if there are other characters, or another number of digits.
    #[must_use]
    pub fn decode<const LENGTH: usize>(text: &str) -> Option<[u8; LENGTH]> {
        let digit = |byte: u8| u8::try_from(char::from(byte).to_digit(16)?).ok();
        let pairs = text.as_bytes().chunks(2);
        let byte = |pair: &[u8]| if let [high, low] = *pair { Some((digit(high)? << 4) | digit(low)?) } else { None };
        let bytes: Option<Vec<_>> = pairs.map(byte).collect();
        bytes?.try_into().ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_are_short_and_printable_ascii() {
        assert_eq!(Line::new("é".repeat(4096)).as_str().len(), Line::MAX_LENGTH);
        let separators = "\r\n\u{85}\u{2028}\u{202e}\u{7f}\0";
        assert_eq!(Line::new(separators).as_str(), r"\r\n\u{85}\u{2028}\u{202e}\u{7f}\u{0}");
    }

    #[test]
    fn a_text_that_fails_ends_there() {
        struct Failing;
        impl fmt::Display for Failing {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("so far").and(Err(fmt::Error))
            }
        }
        assert_eq!(Line::new(Failing).as_str(), "so far");
    }

    #[test]
    fn bytes_are_read_back() {
        assert_eq!(hex::encode(&[0, 9, 0x1f, 0xff]), "00091fff");
        assert_eq!(hex::decode("00091FfF"), Some([0, 9, 0x1f, 0xff]));
        for text in ["", "0009", "00091fff0", "00091fff00", "+0091fff", "0009 fff", "00091f\u{e9}"] {
            assert_eq!(hex::decode::<4>(text), None, "{text}");
        }
    }
}
