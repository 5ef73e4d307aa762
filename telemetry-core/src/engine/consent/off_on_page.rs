//! What a one-off run learns about the settings page from the server's state file.

use super::Consent;

/// Why a server's settings page shows reports as off. The server saves it for one-off runs, which have no page.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum OffOnPage {
    OptedOut,
    /// Reports need an opt-in, or the saved choice can't be read.
    Undecided,
}

impl OffOnPage {
    /// Returns `None` if consent is granted or only paused.
    pub(super) fn from_consent(consent: Consent) -> Option<Self> {
        if consent.may_be_granted() {
            return None;
        }
        Some(if consent.is_opted_out() { Self::OptedOut } else { Self::Undecided })
    }

    /// Parses a name. One that only a later release knows still stops reports.
    pub(crate) fn from_name(name: &str) -> Self {
        if name == Self::OptedOut.name() { Self::OptedOut } else { Self::Undecided }
    }

    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::OptedOut => "optedOut",
            Self::Undecided => "undecided",
        }
    }

    /// Returns the consent of a one-off run. Its reason names the file, because the host may have removed its page since.
    pub(crate) fn consent(self) -> Consent {
        match self {
            Self::OptedOut => Consent::opted_out("on the usage reports page, according to telemetry.json"),
            Self::Undecided => {
                Consent::unknown("since nobody has opted in on the usage reports page, according to telemetry.json")
            }
        }
    }
}
