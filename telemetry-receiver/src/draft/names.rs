//! Heuristics based on field names.
//!
//! Names are compared word by word, so `hostName`, `host_name`, `host.name` and `hostname` are all the same.

use std::sync::LazyLock;

use heck::ToSnakeCase;
use regex_lite::{Match, Regex};

use super::patterns::regex;
use crate::values::field_path;

/// A field's path, split into lowercase words.
#[derive(Debug)]
pub(crate) struct PathWords {
    /// The words of the parent keys, followed by those of the field's own name.
    pub(crate) words: Vec<String>,
    /// The index of the first word of the field's own name.
    own_start: usize,
}

impl PathWords {
    pub(crate) fn new(path: &str) -> Self {
        let own_name = field_path::last_key(path);
        let all_words = words(path);
        let own_start = all_words.len().saturating_sub(words(own_name).len());
        Self { words: all_words, own_start }
    }

    /// Returns `true` for identifier names like `serverId` or `customerNumber`. Plurals like `apiKeys` are counts.
    pub(crate) fn is_identifier(&self) -> bool {
        match self.words.as_slice() {
            [.., last] if IDENTIFIERS.contains(&last.as_str()) => true,
            [.., owner, last] => NUMBERED.contains(&owner.as_str()) && ["no", "number"].contains(&last.as_str()),
            _ => false,
        }
    }

    /// Returns `true` if the name refers to events, like `syncErrors` or `mail.sent`.
    pub(super) fn is_event_name(&self) -> bool {
        self.has(EVENTS)
    }

    /// Returns `true` if the count covers its own time window, like `dailyLogins` or `requests_total`. Summing such
    /// values would count the same events more than once.
    pub(super) fn has_own_period(&self) -> bool {
        self.path_has(PERIODS) || self.has(&["total"])
    }

    /// Ranks this name as a measure of installation size. Lower is better, and `None` means unsuitable.
    pub(crate) fn rank_as_size(&self) -> Option<usize> {
        let is_recent = self.path_has(&["since"]) && self.path_has(&["last", "previous"]);
        if is_recent || self.path_has(&["delta"]) || self.has(PERIODS) || self.has(&["new"]) {
            return None;
        }

        let is_count = self.ends_with(&["count", "number", "total"]);
        SIZES.iter().position(|size| self.has(&[size]) || (is_count && self.belongs_to(&[size])))
    }

    /// Returns `true` if any word in the full path is in `list`.
    pub(super) fn path_has(&self, list: &[&str]) -> bool {
        self.words.iter().any(|word| is_one_of(word, list))
    }

    /// Returns `true` if any word in the field's own name is in `list`.
    pub(super) fn has(&self, list: &[&str]) -> bool {
        self.own_words().iter().any(|word| is_one_of(word, list))
    }

    /// Returns `true` if every word in the field's own name is in `list`.
    pub(super) fn has_only(&self, list: &[&str]) -> bool {
        self.own_words().iter().all(|word| is_one_of(word, list))
    }

    pub(super) fn ends_with(&self, list: &[&str]) -> bool {
        self.words.last().is_some_and(|word| is_one_of(word, list))
    }

    /// Returns `true` if the second-to-last word is in `list`, like `theme` in `theme_id` or `theme.id`.
    pub(super) fn belongs_to(&self, list: &[&str]) -> bool {
        self.words.iter().rev().nth(1).is_some_and(|word| is_one_of(word, list))
    }

    /// Returns the words for what a version or identifier refers to: `app` in `appVersion` or `info.app.version`.
    /// `kind` lists the generic words to skip, such as [`VERSIONS`].
    pub(super) fn subject(&self, kind: &[&str]) -> Vec<&str> {
        let (outer, own) = self.words.split_at(self.own_start);
        let is_subject = |word: &&str| !is_one_of(word, kind);

        let subject: Vec<_> = own.iter().map(String::as_str).filter(is_subject).collect();
        if !subject.is_empty() {
            return subject;
        }
        outer.iter().map(String::as_str).rfind(is_subject).into_iter().collect()
    }

    /// Returns `true` for version names like `appVersion`, but not for timestamps like `releaseDate`.
    pub(super) fn is_version(&self) -> bool {
        (self.has(VERSIONS) || self.belongs_to(&["version"])) && !self.has(TIMESTAMPS)
    }

    /// Returns `true` if the name suggests text that identifies a person or place.
    pub(super) fn is_private(&self) -> bool {
        self.ends_with(PRIVATE) || (self.ends_with(&["name"]) && self.belongs_to(PRIVATE)) || self.is_phone()
    }

    /// Returns `true` for `phone` and `phoneNumber`. `phoneNumbers` is a count.
    pub(super) fn is_phone(&self) -> bool {
        self.words.iter().rfind(|word| *word != "number").is_some_and(|word| word == "phone")
    }

    /// Returns `true` for `city` and `cityName`.
    pub(super) fn is_city(&self) -> bool {
        self.words.iter().rfind(|word| *word != "name").is_some_and(|word| word == "city")
    }

    /// Returns `true` for `postcode`, `postalCode` and `zip_code`. `zipCodes` and `users_per_postcode` are counts.
    pub(super) fn is_postal_code(&self) -> bool {
        let name = self.own_words().concat();
        let is_zip_code = name.ends_with("zipcode") && self.has(&["zip", "zipcode"]);
        (is_zip_code || name.ends_with("postcode") || name.ends_with("postalcode")) && !self.has(&["per"])
    }

    /// Returns `true` for a single person or place, like `customer`. `customers` and `files_per_user` are counts.
    pub(super) fn is_private_singular(&self) -> bool {
        let is_ratio = self.words.iter().any(|word| word == "per");
        !is_ratio && self.words.last().is_some_and(|word| PRIVATE.contains(&word.as_str()))
    }

    /// Returns `true` if the field may hold user-defined names, like `database_name` but not `cpu_name`.
    pub(super) fn is_user_defined(&self) -> bool {
        self.ends_with(&["name"]) && !self.belongs_to(COMPONENTS)
    }

    fn own_words(&self) -> &[String] {
        &self.words[self.own_start..]
    }
}

/// Splits a name into lowercase words: `longhornVersionOSS` becomes `longhorn`, `version` and `oss`.
pub(crate) fn words(name: &str) -> Vec<String> {
    let snake_case = name.to_snake_case();
    snake_case.split('_').flat_map(split_compound).filter(|word| !word.is_empty()).map(str::to_owned).collect()
}

/// Returns `true` if the field or a parent is named like a delta since the last report, such as `sinceLast.jobs`,
/// `jobsSinceLastPing` or `deltaJobs`, but not `jobsSinceLastRestart`, `daysSinceLastPing` or `deltaSync.jobs`.
pub(crate) fn is_since_last_report(path: &str) -> bool {
    static DELTA: LazyLock<Regex> = LazyLock::new(|| {
        regex(
            r"(?x) \bdeltas?\b | \bsince \s (the\s)? (last|previous) ( $ | .* \s (
                beacon | check(in)? | collection | flush | heartbeat | ping | report(ed)? | run | sen[dt] | stats
                | submission | submit | sync | telemetry | upload ) \b )",
        )
    });
    static LOOKALIKE: LazyLock<Regex> = LazyLock::new(|| {
        regex(r"^(days|hours|minutes|ms|seconds|secs|time) since|\bclock delta|\bdelta (lake|sync|tables?)\b")
    });

    field_path::keys(path).map(|key| words(key).join(" ")).any(|key| DELTA.is_match(&key) && !LOOKALIKE.is_match(&key))
}

/// Returns `true` if `word` or its singular is in `list`. Short words must match exactly, so `oss` doesn't match `os`.
pub(super) fn is_one_of(word: &str, list: &[&str]) -> bool {
    list.contains(&word)
        || word.strip_suffix('s').is_some_and(|singular| singular.len() > 2 && list.contains(&singular))
}

/// Returns `true` if an object with this name, such as `users`, may be keyed by people or machines.
pub(super) fn is_list_of_owners(name: &str) -> bool {
    let words = words(name);
    let singular = words.last().and_then(|word| word.strip_suffix('s'));
    singular.is_some_and(|word| [PRIVATE, INSTALLATIONS, INSTANCES].iter().any(|list| list.contains(&word)))
}

/// Returns the catalogue unit for a path's unit suffix, or `None` if a prefix scales it, as in `memory_megabytes`.
pub(super) fn unit(path: &str) -> Option<&'static str> {
    let unit = base_unit(path)?;

    let before_suffix = &path[..unit_suffix(path)?.start()];
    let own_words = words(field_path::last_key(before_suffix));
    let is_scaled = own_words.last().is_some_and(|word| ends_with_prefix(word, unit));
    (!is_scaled).then_some(unit)
}

/// Like [`unit()`], but ignores a prefix. It shows what a field measures: `latency_microseconds` has the base unit `s`.
pub(super) fn base_unit(path: &str) -> Option<&'static str> {
    let unit = unit_suffix(path)?.as_str().to_ascii_lowercase();

    // `loginsLast30Days` and `requestsPerSec` aren't measured in days or seconds.
    let words = words(path);
    let before = words.iter().rev().nth(1).map_or("", String::as_str);
    if ends_with_amount(before) || ["last", "past", "per"].contains(&before) {
        return None;
    }

    Some(match unit.as_str() {
        "bytes" => "bytes",
        "kb" | "kib" => "KB",
        "mb" | "mib" => "MB",
        "gb" | "gib" => "GB",
        "s" | "sec" | "secs" | "seconds" => "s",
        "ms" | "millis" | "milliseconds" => "ms",
        "minutes" => "minutes",
        "h" | "hours" => "hours",
        "days" => "days",
        _ => "%",
    })
}

fn unit_suffix(path: &str) -> Option<Match<'_>> {
    UNIT.captures(path)?.iter().skip(1).flatten().next()
}

/// Returns `true` if a word ends in a prefix that scales `unit`.
///
/// An abbreviation must be the whole word, or `diskbytes` would be read as kilobytes.
fn ends_with_prefix(word: &str, unit: &str) -> bool {
    let (prefixes, abbreviations): (&[&str], &[&str]) = match unit {
        "bytes" => (
            &["kilo", "mega", "giga", "tera", "peta", "kibi", "mebi", "gibi", "tebi", "pebi"],
            &["k", "m", "g", "t", "ki", "mi", "gi", "ti"],
        ),
        "s" => (&["deci", "centi", "milli", "micro", "nano", "pico"], &["m", "u", "µ", "μ", "n"]),
        _ => return false,
    };
    prefixes.iter().any(|prefix| word.ends_with(prefix)) || abbreviations.contains(&word)
}

/// Returns `true` if a word ends in a quantity, like `30` or `last30`. In `p95` or `s3`, digits are part of the name.
fn ends_with_amount(word: &str) -> bool {
    let letters = word.trim_end_matches(|character: char| character.is_ascii_digit());
    letters.len() < word.len() && letters.len() != 1
}

/// Splits `hostid` into `host` and `id`. The second element is empty if the word isn't a compound.
fn split_compound(word: &str) -> [&str; 2] {
    let mut first = ["uuid", "guid", "name", "version"].iter().find_map(|end| word.strip_suffix(end));

    // Many words end in "id", such as `grid` and `valid`, so only split after a known prefix.
    if first.is_none() {
        let lists =
            [PRIVATE, COMPONENTS, SHORT_LIVED, INSTALLATIONS, INSTANCES, NODES, SHARED, OTHER_SOFTWARE, &["unique"]];
        first = word.strip_suffix("id").filter(|start| lists.iter().any(|list| list.contains(start)));
    }

    first.map_or([word, ""], |first| word.split_at(first.len()).into())
}

/// Name suffixes that indicate an identifier.
pub(super) const IDENTIFIERS: &[&str] = &["guid", "id", "identifier", "key", "uid", "uuid"];

/// Words that form an identifier when followed by "number", as in `customerNumber`.
const NUMBERED: &[&str] = &["account", "contract", "customer", "invoice", "licence", "license", "subscription"];

/// Words for a whole installation, least ambiguous first.
pub(super) const INSTALLATIONS: &[&str] = &["installation", "install", "cluster"];

/// Words for an installation, or for one of its nodes.
pub(super) const INSTANCES: &[&str] = &["deployment", "device", "instance", "machine", "server", "site", "system"];

/// Words for a node of a cluster.
pub(super) const NODES: &[&str] = &["host", "machine", "node", "pod", "replica", "server"];

/// Things that installations can share, so their identifiers aren't unique to one installation.
pub(super) const SHARED: &[&str] = &[
    "account", "channel", "company", "customer", "edition", "key", "licence", "license", "org", "organization", "plan",
    "region", "subscription", "team", "tenant", "tier", "token", "user",
];

/// The words of [`SHARED`] that refer to a single customer.
pub(super) const CUSTOMERS: &[&str] = &[
    "account", "company", "customer", "licence", "license", "org", "organization", "subscription", "team", "tenant",
    "user",
];

/// Short-lived things, whose identifiers change during an installation's lifetime.
pub(super) const SHORT_LIVED: &[&str] = &[
    "batch", "boot", "build", "checksum", "commit", "config", "container", "correlation", "digest", "event", "git",
    "image", "job", "message", "ping", "process", "report", "request", "revision", "run", "session", "sha", "span",
    "trace", "upload",
];

/// Components common to many installations. Their identifiers and names are treated as labels.
pub(super) const COMPONENTS: &[&str] = &[
    "addon", "app", "code", "cpu", "driver", "engine", "extension", "feature", "gpu", "integration", "jvm", "module",
    "os", "package", "plugin", "product", "project", "software", "theme",
];

/// Name suffixes of string fields that identify a person or place.
const PRIVATE: &[&str] = &[
    "address", "author", "company", "contact", "customer", "email", "holder", "host", "licensee", "login", "org",
    "organization", "owner", "password", "phone", "secret", "serial", "team", "tenant", "title", "to", "token", "user",
    "workspace",
];

/// Name suffixes of numeric fields that identify a person or place.
pub(super) const PRIVATE_NUMBERS: &[&str] =
    &["coordinates", "coords", "lat", "latitude", "lng", "lon", "longitude", "phone", "serial"];

/// Words that indicate a timestamp.
pub(super) const TIMESTAMPS: &[&str] = &["at", "created", "date", "started", "time", "timestamp", "updated"];

pub(super) const VERSIONS: &[&str] = &["firmware", "fw", "release", "ver", "version"];

/// Dependencies, platforms and formats whose versions must not be mistaken for the product's.
pub(super) const OTHER_SOFTWARE: &[&str] = &[
    "android", "apache", "api", "bios", "browser", "bun", "chart", "chrome", "clickhouse", "client", "compiler",
    "config", "cuda", "database", "db", "deno", "dependency", "deps", "distribution", "distro", "django", "docker",
    "dotnet", "driver", "drupal", "elasticsearch", "electron", "elixir", "erlang", "ffmpeg", "format", "framework",
    "gcc", "git", "glibc", "go", "golang", "hardware", "helm", "ios", "java", "jdk", "jre", "jvm", "k8s", "kafka",
    "kernel", "kube", "kubernetes", "laravel", "lib", "libc", "library", "linux", "macos", "magento", "mariadb",
    "mongo", "mongodb", "mysql", "nginx", "node", "nodejs", "npm", "openssl", "os", "otp", "payload", "perl", "pg",
    "php", "platform", "postgres", "postgresql", "protocol", "python", "qt", "rails", "redis", "report", "ruby",
    "runtime", "rust", "rustc", "schema", "sdk", "spec", "sqlite", "system", "telemetry", "tls", "twisted", "windows",
    "woocommerce", "wordpress", "wp",
];

/// Name suffixes of large numbers that can be unique to a machine without being identifiers.
pub(super) const CAPACITIES: &[&str] = &["disk", "memory", "ram", "size", "space", "total"];

/// Things whose count measures the size of an installation, best first.
const SIZES: &[&str] = &["user", "member", "device", "node", "host", "project", "file", "document", "item"];

/// Words that indicate a count over a fixed time window.
const PERIODS: &[&str] = &["24h", "daily", "day", "last24h", "month", "monthly", "today", "week", "weekly"];

/// Words for events, which suggest a counter.
const EVENTS: &[&str] = &[
    "call", "completed", "crashes", "download", "error", "exception", "failed", "failure", "hit", "login", "made",
    "processed", "queries", "received", "request", "restart", "retries", "sent", "timeout", "upload",
];

/// Matches a unit suffix. Short units must follow a separator or case change, or `waits` would be read as seconds.
static UNIT: LazyLock<Regex> = LazyLock::new(|| {
    regex(
        r"(?x)
        ( (?i) bytes | percent | percentage | pct | seconds | secs | millis | milliseconds | minutes | hours
            | days | [KMG]iB ) (?-i) (?: \[\] )* $
        | [a-z0-9] ( [KMG]B | Ms | S | Sec ) (?: \[\] )* $
        | [._-] ( [kmg]b | ms | s | sec | h ) (?: \[\] )* $",
    )
});

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unit_is_inferred_from_name_suffix() {
        for (name, expected) in [
            ("averageSizeBytes", Some("bytes")),
            ("memory.usageMiB", Some("MB")),
            ("size_kb", Some("KB")),
            ("cpu_percent", Some("%")),
            ("latencyMs", Some("ms")),
            ("waits", None),
            ("numVMs", None),
            ("windowS[]", Some("s")),
            ("retention_days", Some("days")),
            ("p95_ms", Some("ms")),
            ("latencyP99Ms", Some("ms")),
            ("s3Bytes", Some("bytes")),
            ("loginsLast30Days", None),
            ("slower_than_100_ms", None),
            ("memory_megabytes", None),
            ("diskGigaBytes", None),
            ("totalkilobytes", None),
            ("rssKBytes", None),
            ("latency_microseconds[]", None),
            ("wait_msecs", None),
            ("wait_milliseconds", Some("ms")),
            ("totalbytes", Some("bytes")),
            ("diskbytes", Some("bytes")),
            ("nbytes", Some("bytes")),
            ("backends.mega.bytes", Some("bytes")),
            ("uptimeseconds", Some("s")),
            ("cpusecs", Some("s")),
        ] {
            assert_eq!(unit(name), expected, "{name}");
        }
    }
}
