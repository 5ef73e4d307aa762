//! Heuristics that recognize versions, identifiers, addresses and dates in string values.

use std::net::{IpAddr, SocketAddr};
use std::sync::LazyLock;

use regex_lite::Regex;

use crate::catalogue::value::{self, MAX_LABEL_LENGTH};
use crate::values::digit_groups;
use crate::values::version::without_build_metadata;

/// Shorter words can look random by chance.
const MIN_GENERATED_LENGTH: usize = 16;

/// The length of a short container ID, or of a MAC address without separators.
const MIN_HEX_LENGTH: usize = 12;

/// Longer strings are treated as free text, even if they contain an identifier.
const MAX_GENERATED_LENGTH: usize = 128;

/// A number with this many digits is above 2^53, so it can't be a count.
const DIGITS_BEYOND_COUNTS: usize = 17;

/// The largest signed and unsigned 64-bit integers, which programs send for "unknown" or "unlimited".
const MAX_INTEGERS: [&str; 2] = ["9223372036854775807", "18446744073709551615"];

/// Returns `true` for a version regardless of the field name: `v1.29.2`, but not `10.0.0.7` or `12.11.2026`.
pub(super) fn is_version(text: &str) -> bool {
    static DOTTED: LazyLock<Regex> = LazyLock::new(|| regex(r"^[vV]?\d+(\.\d+)+([-+~_.].*|(a|b|rc)\d.*| \(.*)?$"));

    DOTTED.is_match(text) && can_be_version(text) && !is_address(text) && !has_date(text)
}

/// Returns `true` if `text` is plausible in a field named like a version: `24`, `go1.22` or `RELEASE.2026-10-13`.
pub(super) fn can_be_version(text: &str) -> bool {
    static NUMBERED: LazyLock<Regex> = LazyLock::new(|| regex(r"^[A-Za-z]*[-._v]*\d"));

    text.len() <= MAX_LABEL_LENGTH && NUMBERED.is_match(text) && without_build_metadata(text).is_some()
}

/// Parses a number such as `12`, `0.5`, `1 206` or `35%`.
pub(super) fn number(text: &str) -> Option<f64> {
    let text = value::without_percent(text);
    let number = if group_separator(text).is_some() { digit_groups::read(text) } else { text.parse().ok() };
    number.filter(|number| number.is_finite())
}

/// Returns the thousands separator in `text`. Dots are excluded, because the text could be a version or IP address.
pub(super) fn group_separator(text: &str) -> Option<char> {
    digit_groups::first_separator(value::without_percent(text)).filter(|separator| *separator != '.')
}

/// Returns `true` if a number has decimals or an exponent, like `3.0`, `1e3` or `16 384,25`.
pub(super) fn has_decimals(text: &str) -> bool {
    text.contains(['.', 'e', 'E']) || number(text).is_some_and(|number| number.fract() != 0.0)
}

/// Returns `true` for values like `1,206`, which could be a decimal. Only `count` and `integer` fields accept them.
pub(super) fn has_ambiguous_comma(text: &str) -> bool {
    text.contains(',') && digit_groups::could_be_decimal(value::without_percent(text))
}

pub(super) fn is_flag(text: &str) -> bool {
    ["true", "false", "t", "f"].iter().any(|flag| flag.eq_ignore_ascii_case(text))
}

/// Returns `true` for a time span like `1.02:03:04`, `PT1H30M` or `1h30m0s`. `500m` could be metres or millicores.
pub(super) fn is_time_span(text: &str) -> bool {
    (text.contains(':') || text.starts_with('P') || text.ends_with('s')) && value::seconds(text).is_some()
}

/// Returns `true` if `text` contains a date such as `2026-12-20` or `20.12.2026`.
pub(super) fn has_date(text: &str) -> bool {
    static DATE: LazyLock<Regex> =
        LazyLock::new(|| regex(r"\b(19|20)\d\d[-/](0?[1-9]|1[0-2])[-/]\d|\b\d\d?\.\d\d?\.(19|20)\d\d\b"));

    DATE.is_match(text)
}

/// Converts a Unix timestamp in seconds or milliseconds to seconds. Returns `None` outside the years 2001 to 2286.
pub(super) fn unix_seconds(number: f64) -> Option<f64> {
    [number, number / 1000.0].into_iter().find(|seconds| (1e9..1e10).contains(seconds))
}

/// Returns `true` if `text` could identify a person, machine or file.
pub(super) fn is_address(text: &str) -> bool {
    has_contact(text) || is_file(text) || is_host(text) || has_ip_address(text)
}

/// Like [`is_address`], for object keys. Only common TLDs match, because `stats.users.count` looks like a host name.
pub(super) fn is_address_as_key(key: &str) -> bool {
    let is_host = top_level_domain(key).is_some_and(|domain| ["com", "corp", "lan", "org"].contains(&domain));
    is_host || has_contact(key) || is_file(key)
}

/// Returns `true` for a file path such as `/var/lib/acme` or `C:\Acme`.
pub(super) fn is_file(text: &str) -> bool {
    static FILE: LazyLock<Regex> = LazyLock::new(|| regex(r"^(~?/|\\|[A-Za-z]:[\\/])"));

    FILE.is_match(text)
}

/// Returns `true` if `text` looks like a generated identifier or hash.
pub(super) fn is_generated(text: &str) -> bool {
    static UUID_OR_FINGERPRINT: LazyLock<Regex> = LazyLock::new(|| {
        regex(
            r"(?x)
            [[:xdigit:]]{8} (-[[:xdigit:]]{4}){3} -[[:xdigit:]]{12}
            | ^ ([[:xdigit:]]{2}:){7,} [[:xdigit:]]{2} $",
        )
    });

    if text.len() > MAX_GENERATED_LENGTH || MAX_INTEGERS.contains(&text) {
        return false;
    }

    let is_long_number = text.len() >= DIGITS_BEYOND_COUNTS && text.bytes().all(|byte| byte.is_ascii_digit());
    let mut words = text.split(|character: char| !character.is_ascii_alphanumeric());
    is_long_number || UUID_OR_FINGERPRINT.is_match(text) || words.any(is_random_word)
}

/// Returns `true` for 12 or more hex digits, such as a container ID. A single such value can still be a label.
pub(super) fn is_long_hex(text: &str) -> bool {
    text.len() >= MIN_HEX_LENGTH && text.bytes().all(|byte| byte.is_ascii_hexdigit())
}

/// Truncates a label before its patch number, so that it survives updates: `Ubuntu 24.04.1 LTS` becomes `Ubuntu 24.04`.
pub(super) fn without_patch(text: &str) -> &str {
    static BEFORE_PATCH: LazyLock<Regex> = LazyLock::new(|| regex(r"^(.*?\d+\.\d+)\.\d"));

    // Only the third number distinguishes Windows 10 from Windows 11.
    if text.contains("Windows") {
        return text;
    }
    BEFORE_PATCH.captures(text).and_then(|parts| parts.get(1)).map_or(text, |start| start.as_str())
}

/// Compiles a hard-coded pattern, panicking if it is invalid.
pub(super) fn regex(pattern: &str) -> Regex {
    Regex::new(pattern).unwrap_or_else(|cause| unreachable!("{cause}"))
}

/// Returns `true` for a hex hash, or a word that alternates digits and letters like `01ARZ3NDEKTSV4RRFFQ69G5FAV`.
fn is_random_word(word: &str) -> bool {
    static ALTERNATING: LazyLock<Regex> = LazyLock::new(|| regex(r"(\d+[A-Za-z]+){3}"));

    if word.len() < MIN_GENERATED_LENGTH {
        return false;
    }

    let digits = word.bytes().filter(u8::is_ascii_digit).count();
    let is_hash = (1..word.len()).contains(&digits) && word.bytes().all(|byte| byte.is_ascii_hexdigit());
    is_hash || ALTERNATING.is_match(word)
}

/// Returns `true` if `text` contains a URL, email address, MAC address or person's name.
fn has_contact(text: &str) -> bool {
    static CONTACT: LazyLock<Regex> = LazyLock::new(|| {
        regex(
            r"(?x)
            ://                                                    # a URL
            | [^\s@] @ ([A-Za-z] | \d+\.\d+\.\d+\.\d+)             # a mail address
            | ^ ([[:xdigit:]]{2}[:-]){5} [[:xdigit:]]{2} $         # the address of a network card
            | ^ (Mrs?|Ms|Miss|Dr|Prof|Frau|Herr|Mme|Mlle)\.?\ [A-Z]  # Frau Schneider
            | ^ [A-Z]\.\ ?[A-Z][a-z]                               # J. Smith
            ",
        )
    });

    CONTACT.is_match(text)
}

/// Returns `true` for a host name such as `shop.example.com`, but not for a library such as `next.js`.
fn is_host(text: &str) -> bool {
    top_level_domain(text).is_some_and(|domain| domain != "js")
}

/// Returns `com` for `shop.example.com:443`, or `None` if `text` doesn't look like a host name.
fn top_level_domain(text: &str) -> Option<&str> {
    static HOST: LazyLock<Regex> = LazyLock::new(|| regex(r"^[a-z0-9-]+(?:\.[a-z0-9-]+)*\.([a-z]{2,})(?::\d+)?$"));

    Some(HOST.captures(text)?.get(1)?.as_str())
}

/// Returns `true` if `text` contains an IP address or a subnet, alone or in a list such as `10.0.0.1,10.0.0.2`.
fn has_ip_address(text: &str) -> bool {
    let mut words = text.split_whitespace().flat_map(|word| word.split([',', ';']));

    // Only the part before a slash is tested, because `Chrome/120.0.0.0` ends with a version.
    words.any(|word| match word.trim_start_matches('/').split_once('/') {
        Some((network, _)) => network.parse::<IpAddr>().is_ok() || is_ip_address(network),
        None => is_ip_address(word),
    })
}

/// Returns `true` for an IP address with an optional port, ignoring surrounding punctuation.
fn is_ip_address(word: &str) -> bool {
    let word = word.trim_matches(['(', ')', '/']).trim_end_matches([':', '.']);
    word.trim_matches(['[', ']']).parse::<IpAddr>().is_ok() || word.parse::<SocketAddr>().is_ok()
}
