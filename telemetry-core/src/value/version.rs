//! The version and release tag formats allowed in reports.

use std::hash::{Hash, Hasher};
use std::marker::PhantomData;
use std::str::FromStr;
use std::{fmt, iter};

use crate::Label;

/// A version of up to 32 characters: one to four dot-separated numbers, followed by an optional suffix.
///
/// The suffix starts with `-`, `+` or `~`, and consists of parts separated by those characters or by dots. Each part is
/// one of the following:
///
/// - A number.
/// - A lower-case word from [`Version::WORDS`], or several with numbers between them, such as `rc1` or `deb12u3`. The
///   last may be followed by `_` and a number, as in `el9_3`.
/// - A commit hash of 7 to 12 or 40 lower-case hexadecimal digits, optionally prefixed with `g`. A 40-digit hash only
///   fits in a [`Tag`](crate::Tag), which can be longer.
///
/// A version can't contain free text. Numbers and hashes are unrestricted, though, so check that providers don't use
/// them to encode something else, such as an IP address.
///
/// ```
/// use telemetry_core::value::Version;
///
/// for text in ["23.10.0.0", "25.0.0.1673-build.1", "26.2.0-prerelease", "6.8.0-45-generic", "1.2.3-1+deb12u3"] {
///     assert_eq!(text.parse::<Version>()?.to_string(), text);
/// }
/// for text in ["unknown_version", "1-johnsmith", "1.0+host7", "1.0-db.example.com"] {
///     assert!(text.parse::<Version>().is_err());
/// }
/// # Ok::<(), telemetry_core::value::ParseVersionError>(())
/// ```
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Version(Box<str>);

impl Version {
    /// The maximum length in characters.
    pub const MAX_LENGTH: usize = 32;

    /// The words that a suffix can contain: release stages, distributions, kernels and architectures.
    pub const WORDS: &'static [&'static str] = WORDS;

    /// Parses a version as programs print it, and drops whatever a `Version` can't contain.
    ///
    /// It uses the text's first word, in lower case and without a leading `v`. It then drops parts from the end of the
    /// suffix until the rest is valid, so an unknown pre-release is treated as its release. A valid version is unchanged.
    ///
    /// ```
    /// # use telemetry_core::value::Version;
    /// assert_eq!(Version::parse_lossy("v1.0.0-RC1")?.to_string(), "1.0.0-rc1");
    /// assert_eq!(Version::parse_lossy("2.0.0-next.1")?.to_string(), "2.0.0");
    /// assert_eq!(Version::parse_lossy("1.2.3 (abc123 2026-01-01)")?.to_string(), "1.2.3");
    /// # Ok::<(), telemetry_core::value::ParseVersionError>(())
    /// ```
    ///
    /// # Errors
    ///
    /// Returns an error if the part before the suffix isn't a valid version, as in `nightly` or `1.2.x`. That part is
    /// never shortened, because the result would be a different release.
    pub fn parse_lossy(text: &str) -> Result<Self, ParseVersionError> {
        let first_word = text.split_whitespace().next().unwrap_or_default().to_ascii_lowercase();
        let mut candidate = first_word.trim_prefix('v');
        let suffix_start = candidate.find(['-', '+', '~']).unwrap_or(candidate.len());

        loop {
            if let Ok(version) = candidate.parse() {
                return Ok(version);
            }

            match candidate.rfind(['-', '+', '~', '.']) {
                Some(separator) if separator >= suffix_start => candidate = &candidate[..separator],
                _ => return Err(ParseVersionError),
            }
        }
    }

    /// Returns `true` if this version is equal to or newer than `numbers`. Missing components are treated as zero, and
    /// a pre-release is treated as equal to its release.
    ///
    /// ```
    /// # use telemetry_core::value::Version;
    /// let version: Version = "24.10.1-rc.2".parse()?;
    /// assert!(version.is_at_least(&[24, 2]));
    /// assert!(version.is_at_least(&[24, 10, 1, 0]));
    /// assert!(!version.is_at_least(&[25]));
    /// # Ok::<(), telemetry_core::value::ParseVersionError>(())
    /// ```
    #[must_use]
    pub fn is_at_least(&self, numbers: &[u32]) -> bool {
        let without_suffix = self.0.split(['-', '+', '~']).next().unwrap_or_default();

        // The text is valid, so only a number that is too large fails to parse.
        let own_numbers = without_suffix.split('.').map(|number| number.parse().unwrap_or(u32::MAX));
        own_numbers.chain(iter::repeat(0)).take(numbers.len()).ge(numbers.iter().copied())
    }
}

impl FromStr for Version {
    type Err = ParseVersionError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        if text.len() > Self::MAX_LENGTH || !is_version(text) {
            return Err(ParseVersionError);
        }
        Ok(Self(text.into()))
    }
}

impl fmt::Display for Version {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// The error returned when a string isn't a valid [`Version`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("expected a version, such as 23.10.0.0 or 26.2.0-prerelease (up to 32 characters, known suffixes only)")]
pub struct ParseVersionError;

pub(crate) const MAX_TAG_LENGTH: usize = 64;

/// A release tag of up to 64 characters, in the format `[prefix-][v]version[-distance-ghash]`.
///
/// The prefix is one of the labels of `P`, whose names must consist of lower-case ASCII letters. The version has the
/// same syntax as [`Version`](crate::Version).
///
/// A tag can't contain free text. Numbers and hashes are unrestricted, though, so check that providers don't use them
/// to encode something else.
///
/// ```
/// use telemetry_core::value::Tag;
/// use telemetry_core::Label;
///
/// /// Release tag prefixes.
/// #[derive(Clone, Copy, Label)]
/// enum Prefix {
///     #[label("oss")]
///     OpenSource,
/// }
///
/// for text in ["oss-v23.10.0", "v24.2.0-rc.1", "oss-v23.6.0-91-g2091bb932"] {
///     assert_eq!(text.parse::<Tag<Prefix>>()?.to_string(), text);
/// }
/// for text in ["acme-v1.0", "john-smith-v1", "db-master.example.com"] {
///     assert!(text.parse::<Tag<Prefix>>().is_err());
/// }
/// # Ok::<(), telemetry_core::value::ParseTagError>(())
/// ```
pub struct Tag<P> {
    text: Box<str>,
    prefix: PhantomData<fn() -> P>,
}

impl<P: Label> Tag<P> {
    /// The maximum length in characters.
    pub const MAX_LENGTH: usize = MAX_TAG_LENGTH;

    /// The allowed prefixes, checked at compile time.
    pub(crate) const PREFIXES: &'static [&'static str] = {
        assert!(are_prefixes(P::NAMES), "tag prefixes must consist of lower-case ASCII letters");
        P::NAMES
    };
}

impl<P: Label> FromStr for Tag<P> {
    type Err = ParseTagError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let version = without_prefix(text, Self::PREFIXES);
        let version = version.trim_prefix('v');

        if text.len() > MAX_TAG_LENGTH || !is_version(version) {
            return Err(ParseTagError { prefixes: Self::PREFIXES });
        }
        Ok(Self { text: text.into(), prefix: PhantomData })
    }
}

fn without_prefix<'a>(text: &'a str, prefixes: &[&str]) -> &'a str {
    prefixes.iter().find_map(|prefix| text.strip_prefix(prefix)?.strip_prefix('-')).unwrap_or(text)
}

impl<P> fmt::Display for Tag<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

// Written by hand, because the derives would require the same traits of `P`.

impl<P> Clone for Tag<P> {
    fn clone(&self) -> Self {
        Self { text: self.text.clone(), prefix: PhantomData }
    }
}

impl<P> fmt::Debug for Tag<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Tag").field(&self.text).finish()
    }
}

impl<P> PartialEq for Tag<P> {
    fn eq(&self, other: &Self) -> bool {
        self.text == other.text
    }
}

impl<P> Eq for Tag<P> {}

impl<P> Hash for Tag<P> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.text.hash(state);
    }
}

/// The error returned when a string isn't a valid [`Tag`] or has an unknown prefix.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("expected a release tag, such as {} (up to {MAX_TAG_LENGTH} characters{})", example(.prefixes), list_of_prefixes(.prefixes))]
pub struct ParseTagError {
    pub(crate) prefixes: &'static [&'static str],
}

fn example(prefixes: &[&str]) -> String {
    prefixes.first().map(|prefix| format!("{prefix}-")).unwrap_or_default() + "v23.10.0"
}

fn list_of_prefixes(prefixes: &[&str]) -> String {
    if prefixes.is_empty() { String::new() } else { format!("; allowed prefixes: {}", prefixes.join(", ")) }
}

/// The words that a version or tag can contain after its numbers.
///
/// Add a word only if releases, distributions or kernels use it and it can't be a person's name. That excludes the
/// code names of releases. A word can't begin with a digit, because the parser reads digits as a number.
#[rustfmt::skip]
const WORDS: &[&str] = &[
    // Release stages.
    "alpha", "beta", "build", "canary", "ci", "dev", "final", "ga", "git", "hotfix", "nightly", "pre", "prerelease",
    "preview", "rc", "release", "snapshot", "sp",
    // Linux distributions and package revisions.
    "amzn", "arch", "azl", "bpo", "centos", "deb", "debian", "dfsg", "el", "esm", "fc", "fips", "gentoo", "lp", "r",
    "rhel", "suse", "u", "ubuntu", "uek",
    // Distribution and cloud kernel flavours.
    "aws", "azure", "cloud", "cvm", "default", "fde", "flatcar", "gcp", "generic", "gke", "hardened", "hwe", "ibm",
    "kvm", "linuxkit", "lowlatency", "lts", "nvidia", "oracle", "pve", "raspi", "realtime", "rpi", "rpt", "rt", "virt",
    // Processor architectures.
    "aarch64", "amd64", "arm64", "armhf", "armv7l", "i386", "i686", "noarch", "ppc64el", "ppc64le", "riscv64", "s390x",
    "x86_64",
];

/// Matches one to four dot-separated numbers and an optional suffix.
fn is_version(text: &str) -> bool {
    let (numbers, suffix) = text.split_at(text.find(['-', '+', '~']).unwrap_or(text.len()));
    numbers.split('.').count() <= 4 && numbers.split('.').all(is_number) && is_suffix(suffix)
}

/// Returns the regular expression equivalent to [`is_version`].
pub(crate) fn version_pattern() -> String {
    format!("^{}$", unanchored_pattern())
}

/// Returns the regular expression for a tag that optionally starts with one of `prefixes`.
pub(crate) fn tag_pattern(prefixes: &[&str]) -> String {
    let prefixes: Vec<_> = prefixes.iter().map(|prefix| format!("{prefix}-")).collect();
    format!("^(?:{})?v?{}$", prefixes.join("|"), unanchored_pattern())
}

/// The pattern repeats the word list four times, because not every JSON Schema validator supports lookaround.
fn unanchored_pattern() -> String {
    let words = format!("(?:{})", WORDS.join("|"));
    let hash = "g?(?:[0-9a-f]{7,12}|[0-9a-f]{40})";
    let part = format!("(?:[0-9]+|{hash}|[0-9]*{words}(?:[0-9]+{words})*[0-9]*(?:_[0-9]+)?)");
    format!(r"[0-9]+(?:\.[0-9]+){{0,3}}(?:[-+~]{part}(?:[-+~.]{part})*)?")
}

fn is_number(part: &str) -> bool {
    !part.is_empty() && part.bytes().all(|byte| byte.is_ascii_digit())
}

/// Matches zero or more parts, each preceded by a separator.
fn is_suffix(text: &str) -> bool {
    text.is_empty() || text[1..].split(['-', '+', '~', '.']).all(is_part)
}

fn is_part(part: &str) -> bool {
    is_number(part) || is_hash(part) || is_words(part)
}

/// Matches a full or abbreviated Git commit hash.
fn is_hash(part: &str) -> bool {
    let digits = part.trim_prefix('g');
    matches!(digits.len(), 7..=12 | 40) && digits.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f'))
}

/// Matches known words with optional numbers between and around them, such as `deb12u3`.
fn is_words(part: &str) -> bool {
    let text = without_number(part);
    WORDS.iter().filter_map(|word| text.strip_prefix(word)).any(can_follow_word)
}

/// Whether this can follow a word: a number, a minor release as in `el9_3`, or a number and more words.
fn can_follow_word(text: &str) -> bool {
    let rest = without_number(text);
    let has_number = rest.len() < text.len();
    rest.is_empty() || rest.strip_prefix('_').is_some_and(is_number) || (has_number && is_words(rest))
}

fn without_number(text: &str) -> &str {
    text.trim_start_matches(|letter: char| letter.is_ascii_digit())
}

/// Validates tag prefixes. Only lowercase letters are allowed: `-` ends a prefix, and the regex doesn't escape them.
const fn are_prefixes(names: &[&str]) -> bool {
    let mut index = 0;
    while index < names.len() {
        if !is_prefix(names[index].as_bytes()) {
            return false;
        }
        index += 1;
    }
    true
}

const fn is_prefix(name: &[u8]) -> bool {
    let mut index = 0;
    while index < name.len() {
        if !name[index].is_ascii_lowercase() {
            return false;
        }
        index += 1;
    }
    !name.is_empty()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tag_prefixes_must_be_lowercase_ascii_letters() {
        assert!(are_prefixes(&["oss", "ee"]));
        assert!(are_prefixes(&[]));

        for name in ["", "Ee", "e-e", "e.e", "e1", "é"] {
            assert!(!are_prefixes(&["oss", name]), "{name}");
        }
    }

    #[test]
    fn suffix_words_are_unique_and_start_with_a_letter() {
        for (index, word) in WORDS.iter().enumerate() {
            assert!(word.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'_')), "{word}");
            assert!(word.starts_with(|first: char| first.is_ascii_lowercase()), "{word}");
            assert!(!WORDS[..index].contains(word), "{word} is listed twice");
        }
    }
}
