//! Operating systems and Linux distributions, and their versions.

use sysinfo::System;
use telemetry_core::value::Version;
use telemetry_core::{CollectError, Label};

/// An operating system or a well-known Linux distribution. Each distribution is listed with its `os-release` ID.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Label)]
pub enum OperatingSystem {
    /// Debian, `debian`.
    Debian,
    /// Ubuntu, `ubuntu`.
    Ubuntu,
    /// Red Hat Enterprise Linux, `rhel`.
    #[label("Red Hat Enterprise Linux")]
    RedHat,
    /// CentOS and CentOS Stream, `centos`.
    #[label("CentOS")]
    CentOs,
    /// Fedora, `fedora`.
    Fedora,
    /// Rocky Linux, `rocky`.
    #[label("Rocky Linux")]
    Rocky,
    /// AlmaLinux, `almalinux`.
    AlmaLinux,
    /// Amazon Linux, `amzn`.
    #[label("Amazon Linux")]
    Amazon,
    /// Oracle Linux, `ol`.
    #[label("Oracle Linux")]
    Oracle,
    /// Alpine Linux, `alpine`.
    #[label("Alpine Linux")]
    Alpine,
    /// Azure Linux, `azurelinux`, formerly `mariner`.
    #[label("Azure Linux")]
    Azure,
    /// openSUSE Leap, `opensuse-leap`.
    #[label("openSUSE Leap")]
    OpenSuseLeap,
    /// openSUSE Tumbleweed, `opensuse-tumbleweed`.
    #[label("openSUSE Tumbleweed")]
    OpenSuseTumbleweed,
    /// SUSE Linux Enterprise Server, `sles`.
    #[label("SUSE Linux Enterprise Server")]
    SuseServer,
    /// Arch Linux, `arch`.
    #[label("Arch Linux")]
    Arch,
    /// Gentoo, `gentoo`.
    Gentoo,
    /// NixOS, `nixos`.
    #[label("NixOS")]
    NixOs,
    /// Raspbian, `raspbian`.
    Raspbian,
    /// Linux Mint, `linuxmint`.
    #[label("Linux Mint")]
    Mint,
    /// Any other Linux distribution.
    Linux,
    /// Microsoft Windows.
    Windows,
    /// Apple macOS.
    #[label("macOS")]
    MacOs,
    /// FreeBSD.
    #[label("FreeBSD")]
    FreeBsd,
}

impl OperatingSystem {
    /// Converts the `ID` from an `os-release` file. Unknown distributions map to [`OperatingSystem::Linux`].
    #[must_use]
    pub fn of_distribution(id: &str) -> Self {
        match id.to_ascii_lowercase().as_str() {
            "debian" => Self::Debian,
            "ubuntu" => Self::Ubuntu,
            "rhel" => Self::RedHat,
            "centos" => Self::CentOs,
            "fedora" => Self::Fedora,
            "rocky" => Self::Rocky,
            "almalinux" => Self::AlmaLinux,
            "amzn" => Self::Amazon,
            "ol" => Self::Oracle,
            "alpine" => Self::Alpine,
            "azurelinux" | "mariner" => Self::Azure,
            "opensuse-leap" => Self::OpenSuseLeap,
            "opensuse-tumbleweed" => Self::OpenSuseTumbleweed,
            "sles" => Self::SuseServer,
            "arch" => Self::Arch,
            "gentoo" => Self::Gentoo,
            "nixos" => Self::NixOs,
            "raspbian" => Self::Raspbian,
            "linuxmint" => Self::Mint,
            _ => Self::Linux,
        }
    }

    /// Converts a [`std::env::consts::OS`] value. Returns `None` if there is no matching label.
    #[must_use]
    pub fn of_target(name: &str) -> Option<Self> {
        match name {
            "linux" => Some(Self::Linux),
            "windows" => Some(Self::Windows),
            "macos" => Some(Self::MacOs),
            "freebsd" => Some(Self::FreeBsd),
            _ => None,
        }
    }
}

/// Returns the OS version on platforms other than Linux.
pub(crate) fn version() -> Result<Version, CollectError> {
    let version = System::os_version().map_err(|_| NO_SYSTEM_VERSION)?;
    if cfg!(windows) { windows_version(&version) } else { parse_version(&version) }
}

/// Converts `10 (19045)` to `10.0.19045`. Windows 11 and the matching server editions are also version 10.0.
fn windows_version(text: &str) -> Result<Version, CollectError> {
    match text.strip_suffix(')').and_then(|text| text.split_once(" (")) {
        Some(("10" | "11", build)) => parse_version(&format!("10.0.{build}")),
        _ => Err(NO_SYSTEM_VERSION),
    }
}

const NO_SYSTEM_VERSION: CollectError = CollectError::Unavailable("can't determine the OS version");

pub(crate) const INVALID_VERSION: CollectError = CollectError::Invalid("expected an OS version of one to four numbers");

/// Accepts only numbers, because the version of a custom build could contain a name.
pub(crate) fn parse_version(text: &str) -> Result<Version, CollectError> {
    if !text.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.') {
        return Err(INVALID_VERSION);
    }
    text.parse().map_err(|_| INVALID_VERSION)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn windows_10_and_11_map_to_nt_version_numbers() {
        let version = |text| windows_version(text).map(|version| version.to_string());
        assert_eq!(version("10 (19045)").as_deref(), Ok("10.0.19045"));
        assert_eq!(version("11 (26100)").as_deref(), Ok("10.0.26100"));

        for text in ["10 ()", "10 (acme)", "0 (7601)", "10", ""] {
            assert!(version(text).is_err(), "{text}");
        }
    }

    #[test]
    fn distribution_ids_map_to_labels() {
        let ids = "debian ubuntu rhel centos fedora rocky almalinux amzn ol alpine azurelinux mariner opensuse-leap \
                   opensuse-tumbleweed sles arch gentoo nixos raspbian linuxmint Debian linux debian-acme";
        let names: Vec<_> = ids.split(' ').map(|id| OperatingSystem::of_distribution(id).name()).collect();

        let expected = "Debian, Ubuntu, Red Hat Enterprise Linux, CentOS, Fedora, Rocky Linux, AlmaLinux, Amazon Linux, \
                        Oracle Linux, Alpine Linux, Azure Linux, Azure Linux, openSUSE Leap, openSUSE Tumbleweed, \
                        SUSE Linux Enterprise Server, Arch Linux, Gentoo, NixOS, Raspbian, Linux Mint, Debian, Linux, Linux";
        assert_eq!(names.join(", "), expected);
    }

    #[test]
    fn rust_targets_map_to_operating_systems() {
        let name = |target| OperatingSystem::of_target(target).map(Label::name);
        assert_eq!(
            ["linux", "windows", "macos", "freebsd"].map(name),
            ["Linux", "Windows", "macOS", "FreeBSD"].map(Some)
        );
        assert_eq!(["haiku", ""].map(name), [None; 2]);
    }
}
