//! The `installation` section: a random, persistent identifier for products that don't have their own.

use telemetry_core::value::Identifier;
use telemetry_core::{CollectError, Context, Provider, Section, register_provider};

/// The installation that sends the report.
#[derive(Clone, Debug, PartialEq, Eq, Section)]
#[section(reason = "Shows how many installations there are, and which reports come from the same one")]
pub struct Installation {
    /// A random number that stays the same from one report to the next.
    #[section(installation)]
    pub id: Identifier,
}

/// The provider for [`Installation`]. Unless the host supplies an identifier, it generates one and stores it in the
/// [state directory](telemetry_core::Context::installation_id).
#[derive(Clone, Copy, Debug, Default)]
pub struct InstallationProvider;

register_provider!(InstallationProvider);

impl Provider for InstallationProvider {
    type Section = Installation;

    async fn collect(&self, cx: &Context) -> Result<Installation, CollectError> {
        match cx.supplied().await {
            Some(supplied) => supplied,
            None => Ok(Installation { id: cx.installation_id()? }),
        }
    }
}

/// Compiles the README's examples.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;

#[cfg(test)]
mod tests {
    use telemetry_core::Telemetry;
    use telemetry_core::testing::{PRODUCT, collect, collect_in};

    use super::*;

    #[test]
    fn the_identifier_needs_a_state_directory() {
        let directory = tempfile::tempdir().unwrap();

        assert!(collect_in(Telemetry::builder(PRODUCT).state_dir(directory.path()), &InstallationProvider).is_ok());
        assert_eq!(collect(&InstallationProvider), Err(CollectError::NotThere("no state directory is configured")));
    }

    #[test]
    fn a_host_can_supply_its_own_identifier() {
        let own = || Installation { id: Identifier::from(7) };
        let host = Telemetry::builder(PRODUCT).supply(async move |_| Ok(own()));

        assert_eq!(collect_in(host, &InstallationProvider), Ok(own()));
    }
}
