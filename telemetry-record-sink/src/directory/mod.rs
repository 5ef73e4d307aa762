//! The history directory and its file names. Files that this crate couldn't have created are never opened.

#[cfg(any(not(unix), test))]
mod non_unix;
#[cfg(unix)]
mod unix;

use std::fmt;
use std::str::FromStr;
use std::time::SystemTime;

#[cfg(not(unix))]
pub(crate) use self::non_unix::Directory;
#[cfg(unix)]
pub(crate) use self::unix::Directory;
use crate::line::date_time;

/// A history file's name, ordered oldest first. Each month has one file, or several if it exceeds the size limit.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct FileName {
    month: String,
    number: u32,
}

const SUFFIX: &str = ".jsonl";

/// The length of `2026-11`.
const MONTH_LENGTH: usize = 7;

impl FileName {
    /// Returns the name of the first file for the month that contains `now`.
    pub(crate) fn first_at(now: SystemTime) -> Self {
        Self { month: date_time(now).chars().take(MONTH_LENGTH).collect(), number: 1 }
    }

    /// Returns the name of the next file in the same month.
    pub(crate) fn next(&self) -> Self {
        Self { month: self.month.clone(), number: self.number.saturating_add(1) }
    }

    pub(crate) fn is_earlier_month(&self, other: &Self) -> bool {
        self.month < other.month
    }

    pub(crate) fn is_same_month(&self, other: &Self) -> bool {
        self.month == other.month
    }
}

impl fmt::Display for FileName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.number {
            1 => write!(f, "{}{SUFFIX}", self.month),
            number => write!(f, "{}.{number}{SUFFIX}", self.month),
        }
    }
}

/// Accepts only names that this crate generates, so that unrelated files are ignored.
impl FromStr for FileName {
    type Err = ();

    fn from_str(text: &str) -> Result<Self, ()> {
        let stem = text.strip_suffix(SUFFIX).ok_or(())?;
        let (month, number) = stem.split_once('.').unwrap_or((stem, "1"));
        let name = Self { month: month.to_owned(), number: number.parse().map_err(drop)? };

        let is_month =
            month.len() == MONTH_LENGTH && humantime::parse_rfc3339(&format!("{month}-01T00:00:00Z")).is_ok();
        // Reject names that don't round-trip: `2026-01.02.jsonl` would later be opened as `2026-01.2.jsonl`.
        let is_canonical = name.to_string() == text;
        if is_month && is_canonical { Ok(name) } else { Err(()) }
    }
}

#[cfg(test)]
mod tests {
    use std::io::{self, Write};

    use super::non_unix::Directory;
    use super::*;

    #[test]
    fn invalid_and_non_canonical_file_names_are_rejected() {
        for text in
            ["lock", ".jsonl", "2026-13.jsonl", "2026-1.jsonl", "2026-01.1.jsonl", "2026-01.02.jsonl", "2026-01.jsonl~"]
        {
            assert_eq!(text.parse::<FileName>(), Err(()), "{text}");
        }
    }

    /// Runs the non-Unix implementation on every platform.
    #[test]
    fn non_unix_directory_appends_to_files_and_lists_them_oldest_first() {
        let temp = tempfile::tempdir().unwrap();
        assert!(Directory::open(&temp.path().join("record")).is_err());
        Directory::check_access(&temp.path().join("record")).unwrap();

        let directory = Directory::open_or_create(&temp.path().join("record")).unwrap();
        for name in ["2026-01.10.jsonl", "2026-01.9.jsonl", "lock"] {
            directory.append(name).unwrap().write_all(b"one\ntorn").unwrap();
            directory.append(name).unwrap().set_len(4).unwrap();
            directory.append(name).unwrap().write_all(b"two\n").unwrap();
        }

        let names = directory.names().unwrap();
        assert_eq!(names.iter().map(FileName::to_string).collect::<Vec<_>>(), ["2026-01.9.jsonl", "2026-01.10.jsonl"]);
        assert_eq!(directory.size(&names[0]).unwrap(), 8);
        assert_eq!(io::read_to_string(directory.read(&names[0]).unwrap()).unwrap(), "one\ntwo\n");

        directory.lock("lock").unwrap();
        directory.check_append("lock").unwrap();
        directory.check_append("missing").unwrap();
        Directory::check_access(&temp.path().join("record/lock")).unwrap_err();
        directory.sync().unwrap();

        directory.remove(&names[0]).unwrap();
        assert_eq!(directory.names().unwrap(), names[1..]);
    }

    #[test]
    fn non_unix_lock_excludes_other_handles() {
        let temp = tempfile::tempdir().unwrap();
        let directory = Directory::open(temp.path()).unwrap();

        let _lock = directory.lock("lock").unwrap();

        let other = directory.append("lock").unwrap();
        std::assert_matches!(other.try_lock(), Err(std::fs::TryLockError::WouldBlock));
    }
}
