//! One line of the history: a JSON object that ends with the previous line's hash and its own hash, the seal.
//!
//! ```text
//! {"time":"2026-11-28T12:00:00Z","kind":"notice","text":"…","previous":"9f86…","seal":"2c26…"}
//! └────────────────────────── the seal is the hash of this ─────────────────┘
//! ```
//!
//! Hashes cover exact bytes, so lines are written and checked as text, and never serialized again.

use std::fmt;
use std::str::FromStr;
use std::time::{Duration, SystemTime};

use serde_json::Value;
use sha2::Digest;
use telemetry_core::hex;

/// The kind of a line in the report history.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum LineKind {
    /// The start of a new chain.
    Begin,
    /// The start of a file that continues the previous file's chain.
    Continue,
    /// A note that a line truncated by a crash was removed.
    Torn,
    /// The startup notice.
    Notice,
    /// A report, before it is sent.
    Report,
    /// The outcome of a report.
    Outcome,
}

/// A line under construction, before its hashes are appended.
#[derive(Clone, Debug)]
pub(crate) struct Draft(String);

const PREVIOUS_PREFIX: &str = ",\"previous\":\"";
const SEAL_PREFIX: &str = ",\"seal\":\"";
const LINE_SUFFIX: &str = "\"}";

impl Draft {
    pub(crate) fn new(kind: LineKind, now: SystemTime) -> Self {
        Self(format!("{{\"time\":\"{}\",\"kind\":\"{}\"", date_time(now), kind.word()))
    }

    pub(crate) fn with(mut self, name: &str, value: impl Into<Value>) -> Self {
        self.0.push_str(&format!(",\"{name}\":{}", value.into()));
        self
    }

    /// Appends both hashes and returns the finished line, without a newline.
    pub(crate) fn seal(&self, previous: Sha256) -> String {
        let sealed = format!("{}{PREVIOUS_PREFIX}{previous}\"", self.0);
        let seal = Sha256::of(sealed.as_bytes());
        sealed + SEAL_PREFIX + &seal.to_string() + LINE_SUFFIX
    }

    /// Returns the length of the finished line in bytes, including its newline.
    pub(crate) fn length(&self) -> u64 {
        let previous = PREVIOUS_PREFIX.len() + Sha256::HEX_DIGITS + "\"".len();
        let seal = SEAL_PREFIX.len() + Sha256::HEX_DIGITS + LINE_SUFFIX.len();
        (self.0.len() + previous + seal + "\n".len()) as u64
    }
}

impl LineKind {
    const ALL: [Self; 6] = [Self::Begin, Self::Continue, Self::Torn, Self::Notice, Self::Report, Self::Outcome];

    /// Returns the value of the line's `kind` key.
    #[must_use]
    pub fn word(self) -> &'static str {
        match self {
            Self::Begin => "begin",
            Self::Continue => "continue",
            Self::Torn => "torn",
            Self::Notice => "notice",
            Self::Report => "report",
            Self::Outcome => "outcome",
        }
    }

    pub(crate) fn from_word(word: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|kind| kind.word() == word)
    }
}

/// Extracts the previous line's hash. Returns `None` if this line is truncated or modified.
pub(crate) fn previous(line: &[u8]) -> Option<Sha256> {
    let (sealed, seal) = split_hash(line.strip_suffix(LINE_SUFFIX.as_bytes())?)?;
    let sealed = sealed.strip_suffix(SEAL_PREFIX.as_bytes())?;
    let (before, previous) = split_hash(sealed.strip_suffix(b"\"")?)?;

    // Compare as strings, because parsing the seal would miss a hex digit that was changed to upper case.
    let is_unchanged = before.ends_with(PREVIOUS_PREFIX.as_bytes()) && Sha256::of(sealed).to_string() == seal;
    if is_unchanged { previous.parse().ok() } else { None }
}

/// Formats a time as RFC 3339, clamped to the supported range.
pub(crate) fn date_time(time: SystemTime) -> String {
    // 9999-12-30T22:00:00Z, the latest timestamp that `jiff` can parse.
    #[allow(clippy::duration_suboptimal_units, reason = "Unix time is in seconds")]
    const LATEST: Duration = Duration::from_secs(253_402_207_200);

    let time = time.clamp(SystemTime::UNIX_EPOCH, SystemTime::UNIX_EPOCH + LATEST);
    humantime::format_rfc3339_seconds(time).to_string()
}

/// Splits the trailing hex-encoded hash off `text`.
fn split_hash(text: &[u8]) -> Option<(&[u8], &str)> {
    let (before, digits) = text.split_at_checked(text.len().checked_sub(Sha256::HEX_DIGITS)?)?;
    Some((before, std::str::from_utf8(digits).ok()?))
}

/// A SHA-256 hash.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Sha256([u8; 32]);

/// The error returned when a string isn't a valid SHA-256 hash.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("expected a SHA-256 hash (64 hexadecimal digits)")]
pub struct Sha256Error;

impl Sha256 {
    /// Computes the hash of `bytes`.
    #[must_use]
    pub fn of(bytes: &[u8]) -> Self {
        Self(sha2::Sha256::digest(bytes).into())
    }

    /// Returns the hash as bytes.
    #[must_use]
    pub fn bytes(self) -> [u8; 32] {
        self.0
    }

    /// The all-zero hash that the first line of a chain uses as `previous`.
    pub(crate) const NONE: Self = Self([0; 32]);

    pub(crate) const HEX_DIGITS: usize = 64;
}

impl fmt::Display for Sha256 {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&hex::encode(&self.0))
    }
}

impl fmt::Debug for Sha256 {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl FromStr for Sha256 {
    type Err = Sha256Error;

    fn from_str(text: &str) -> Result<Self, Sha256Error> {
        hex::decode(text).map(Self).ok_or(Sha256Error)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[allow(clippy::duration_suboptimal_units, reason = "Unix time is in seconds")]
    fn line_ends_with_the_previous_hash_and_its_seal() {
        let before = Sha256::of(b"before");
        let noon = Duration::from_secs(1_795_867_200);
        let draft = Draft::new(LineKind::Notice, SystemTime::UNIX_EPOCH + noon).with("text", "a\n\"b\"");
        let sealed =
            format!(r#"{{"time":"2026-11-28T12:00:00Z","kind":"notice","text":"a\n\"b\"","previous":"{before}""#);
        let line = format!(r#"{sealed},"seal":"{}"}}"#, Sha256::of(sealed.as_bytes()));

        assert_eq!(draft.seal(before), line);
        assert_eq!(draft.length(), line.len() as u64 + 1);
    }
}
