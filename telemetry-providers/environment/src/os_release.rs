//! Reads the Linux distribution and its version from `os-release`, which uses shell syntax.

use std::path::Path;

use telemetry_core::CollectError;
use telemetry_core::value::Version;

use crate::file;
use crate::operating_system::{OperatingSystem, parse_version};

/// The paths in order of precedence: the administrator's file overrides the vendor's.
const PATHS: [&str; 2] = ["etc/os-release", "usr/lib/os-release"];

const MAX_BYTES: usize = 64 * 1024;

/// The `os-release` values that are reported.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct OsRelease {
    pub(crate) system: OperatingSystem,
    pub(crate) version: Result<Version, CollectError>,
}

impl OsRelease {
    /// Parses the first readable `os-release` file under `root`.
    pub(crate) fn under(root: &Path) -> Self {
        match PATHS.iter().find_map(|path| file::read(&root.join(path), MAX_BYTES)) {
            Some(bytes) => Self::parse(&String::from_utf8_lossy(&bytes)),
            None => Self { system: OperatingSystem::Linux, version: Err(UNREADABLE) },
        }
    }

    fn parse(text: &str) -> Self {
        let system = OperatingSystem::of_distribution(&value(text, "ID").unwrap_or_default());

        // Omit an unrecognized distribution's version, which would look like a Linux kernel version.
        let version = if system == OperatingSystem::Linux {
            Err(UNKNOWN_DISTRIBUTION)
        } else {
            value(text, "VERSION_ID").ok_or(NO_VERSION).and_then(|id| parse_version(&id))
        };
        Self { system, version }
    }
}

const UNREADABLE: CollectError = CollectError::Unavailable("can't read the os-release file");
const UNKNOWN_DISTRIBUTION: CollectError = CollectError::NotThere("unrecognized Linux distribution");
const NO_VERSION: CollectError = CollectError::NotThere("the os-release file contains no version");

/// Returns a variable's value. As in a shell, the last assignment wins.
fn value(text: &str, name: &str) -> Option<String> {
    let mut values = text.lines().filter_map(|line| line.trim_start().strip_prefix(name)?.strip_prefix('='));
    unquote(values.next_back()?)
}

/// Returns the first word without quotes, or `None` if a closing quote is missing. Variables are not expanded.
fn unquote(text: &str) -> Option<String> {
    let mut word = String::new();
    let mut quote = None;

    let mut characters = text.trim_end().chars();
    while let Some(character) = characters.next() {
        match (character, quote) {
            (_, Some(open)) if character == open => quote = None,
            ('"' | '\'', None) => quote = Some(character),
            (_, None) if character.is_whitespace() => break,
            ('\\', None | Some('"')) => word.push(characters.next()?),
            _ => word.push(character),
        }
    }

    quote.is_none().then_some(word)
}

// On other systems, `Machine` does not read this file.
#[cfg(all(test, target_os = "linux"))]
mod tests {
    use OperatingSystem::{Alpine, Arch, Debian, Linux, OpenSuseTumbleweed, RedHat, Ubuntu};

    use super::*;
    use crate::file::fixture::tree;
    use crate::operating_system::INVALID_VERSION;
    use crate::{Machine, Variables};

    #[track_caller]
    fn check_files(files: &[(&str, &str)], system: OperatingSystem, version: Result<&str, CollectError>) {
        let root = tree(files);
        let machine = Machine::new(root.path(), Variables::default());

        assert_eq!(machine.operating_system(), Ok(system), "{files:?}");
        let read = machine.operating_system_version().map(|version| version.to_string());
        assert_eq!(read.as_deref(), version.as_ref().copied(), "{files:?}");
    }

    #[track_caller]
    fn check(text: &str, system: OperatingSystem, version: Result<&str, CollectError>) {
        check_files(&[("etc/os-release", text)], system, version);
    }

    #[test]
    fn distributions_are_recognized() {
        check("NAME=\"Ubuntu\"\nVERSION_ID=\"24.04\"\nID=ubuntu\nID_LIKE=debian\n", Ubuntu, Ok("24.04"));
        check("NAME=\"Alpine Linux\"\nID=alpine\nVERSION_ID=3.20.1\n", Alpine, Ok("3.20.1"));
        check("ID=\"rhel\"\nVERSION_ID=\"9.4\"\nPLATFORM_ID=\"platform:el9\"\n", RedHat, Ok("9.4"));
        check("ID=\"opensuse-tumbleweed\"\nVERSION_ID=\"20240612\"\n", OpenSuseTumbleweed, Ok("20240612"));
        check("ID=arch\nBUILD_ID=rolling\n", Arch, Err(NO_VERSION));
        check("NAME=\"Wolfi\"\nID=wolfi\nID_LIKE=debian\nVERSION_ID=\"20230201\"\n", Linux, Err(UNKNOWN_DISTRIBUTION));
    }

    #[test]
    fn quotes_and_comments_work_as_in_a_shell() {
        check("# ID=ubuntu\n\n  ID=debian  \r\nVERSION_ID=\"12.5\" # bookworm\r\n", Debian, Ok("12.5"));
        check("ID=deb\"ia\"'n'\nVERSION_ID=12\\.5", Debian, Ok("12.5"));
        check("ID=\"deb\\ian\"\nVERSION_ID='12.5'", Debian, Ok("12.5"));
        check("ID=ubuntu\nVERSION_ID=24.04\nID=debian\nVERSION_ID=12.5\n", Debian, Ok("12.5"));

        for text in
            ["ID=debian VERSION_ID=12.5\n", "MY_ID=ubuntu\nIDX=ubuntu\nID=debian\n", "ID=debian\nVERSION_ID=12\\"]
        {
            check(text, Debian, Err(NO_VERSION));
        }

        for text in ["ID = debian\nVERSION_ID=12.5\n", "ID=\"debian\nVERSION_ID=12.5\n"] {
            check(text, Linux, Err(UNKNOWN_DISTRIBUTION));
        }
    }

    #[test]
    fn non_numeric_versions_are_rejected() {
        let long = format!("12.{}", "1".repeat(40));
        for id in
            ["tumbleweed", "12-acme-build-host", "24.04+acme", "3.21.0_alpha20240807", "1.2.3.4.5", "9.", "", &long]
        {
            check(&format!("ID=debian\nVERSION_ID=\"{id}\"\n"), Debian, Err(INVALID_VERSION));
        }
    }

    #[test]
    fn malformed_ids_are_reported_as_generic_linux() {
        for id in ["../../etc/passwd", "$(hostname)", "${HOME}", "\u{1b}[31mdebian", "debian\0", "DEBIAN ACME"] {
            check(&format!("ID=\"{id}\"\nVERSION_ID=12.5\n"), Linux, Err(UNKNOWN_DISTRIBUTION));
        }

        for text in ["", "\0\0\0", "=", "ID", "ID=", "====\nID==debian\n", "\u{feff}ID=debian"] {
            check(text, Linux, Err(UNKNOWN_DISTRIBUTION));
        }

        let root = tree(&[("etc/os-release", "")]);
        std::fs::write(root.path().join("etc/os-release"), b"\xff\xfe\nID=debian\nNAME=\xff\n").unwrap();
        assert_eq!(OsRelease::under(root.path()).system, Debian);
    }

    #[test]
    fn os_release_falls_back_from_etc_to_usr_lib() {
        let first = ("etc/os-release", "ID=ubuntu\n");
        let second = ("usr/lib/os-release", "ID=debian\n");

        check_files(&[first, second], Ubuntu, Err(NO_VERSION));
        check_files(&[second], Debian, Err(NO_VERSION));
        check_files(&[("etc/os-release/directory", ""), second], Debian, Err(NO_VERSION));
        check_files(&[], Linux, Err(UNREADABLE));
    }
}
