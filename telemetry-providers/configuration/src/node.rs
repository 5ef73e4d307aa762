//! Reads the section from a node's options. If access to them is denied, `insecure` is still read from `/info`.

use telemetry_core::{CollectError, Reading};
use telemetry_node_reader::{FromNode, Info, NodeReader, Options};

use crate::{AuthenticationType, AuthorizationType, Configuration, RunProjections, read_flag, read_number};

const FIRST_WITHOUT_EXTERNAL_TCP: [u32; 2] = [24, 2];
const FIRST_WITH_PLUGIN_TYPES: [u32; 2] = [24, 6];
const FIRST_WITH_DISABLE_TLS: [u32; 2] = [26, 2];

const INVALID_VALUE: CollectError = CollectError::Invalid("the node returned an invalid value");
const CONTRADICTED: CollectError = CollectError::NotThere(
    "the node's option list contradicts /info, because the list omits options that were spelled differently",
);

impl FromNode for Configuration {
    async fn read(node: NodeReader<'_>) -> Result<Self, CollectError> {
        let info = node.get::<Info>("/info").await;
        let options = node.get::<Options>("/info/options").await;
        if let (Err(cause), Err(_)) = (&options, &info) {
            return Err(*cause);
        }

        let node = Responses { options, info: info.ok() };
        let authorization_type = node.option("AuthorizationType", |text| Ok(AuthorizationType::read(text)));
        let authentication_type = node.option("AuthenticationType", |text| Ok(AuthenticationType::read(text)));

        Ok(Self {
            cluster_size: node.option("ClusterSize", read_number),
            enable_atom_pub_over_http: node.atom_pub(),
            enable_external_tcp: node.before(&FIRST_WITHOUT_EXTERNAL_TCP, node.option("EnableExternalTcp", read_flag)),
            insecure: node.insecure(),
            disable_tls: node.since(&FIRST_WITH_DISABLE_TLS, node.option("DisableTls", read_flag)),
            run_projections: node.run_projections(),
            authorization_type: node.since(&FIRST_WITH_PLUGIN_TYPES, authorization_type),
            authentication_type: node.since(&FIRST_WITH_PLUGIN_TYPES, authentication_type),
        })
    }
}

/// The `/info/options` and `/info` responses. At least one of the two requests succeeded.
struct Responses {
    options: Result<Options, CollectError>,
    info: Option<Info>,
}

impl Responses {
    /// Parses an option's value from `/info/options`.
    fn option<T>(&self, name: &str, parse: fn(&str) -> Result<T, CollectError>) -> Reading<T> {
        match &self.options {
            Ok(options) => options.get(name).and_then(|text| parse(&text).ok()).ok_or(INVALID_VALUE).into(),
            Err(cause) => Reading::Absent(*cause),
        }
    }

    /// Reads `Insecure`, falling back to `/info`. Other options can't, because `--dev` changes their `/info` values.
    fn insecure(&self) -> Reading<bool> {
        let in_info = self.info.as_ref().and_then(|info| info.insecure);

        match (&self.options, in_info) {
            (Err(_), Some(insecure)) => Reading::Value(insecure),
            _ => self.option("Insecure", read_flag),
        }
    }

    /// Prefers the value in `/info`, because 23.10 lists an option's default if it was set with a different spelling.
    fn atom_pub(&self) -> Reading<bool> {
        let listed = self.option("EnableAtomPubOverHttp", read_flag);
        let running = self.info_unless_dev().and_then(|info| info.atom_pub);

        match (&listed, running) {
            (Reading::Value(_), Some(running)) => Reading::Value(running),
            _ => listed,
        }
    }

    /// Omits the value if `/info` contradicts it. `/info` only shows whether any projections run, so it can't fix it.
    fn run_projections(&self) -> Reading<RunProjections> {
        let listed = self.option("RunProjections", RunProjections::read);
        let lists_any = listed.value().map(|listed| *listed != RunProjections::None);
        let runs_any = self.info_unless_dev().and_then(|info| info.projections);

        match (lists_any, runs_any) {
            (Some(lists_any), Some(runs_any)) if lists_any != runs_any => Reading::Absent(CONTRADICTED),
            _ => listed,
        }
    }

    /// Returns `/info` if its features should match the options. `--dev` turns on features without changing options.
    fn info_unless_dev(&self) -> Option<&Info> {
        match self.option("Dev", read_flag) {
            Reading::Value(false) => self.info.as_ref(),
            _ => None,
        }
    }

    /// Returns `value` for version `first` and later. It is omitted for unknown versions, which may lack the option.
    fn since<T>(&self, first: &[u32], value: Reading<T>) -> Reading<T> {
        match self.is_at_least(first) {
            Some(true) => value,
            Some(false) | None => Reading::NotApplicable,
        }
    }

    /// Returns `value` for versions before `first_without`. For unknown versions, it is reported if present.
    fn before<T>(&self, first_without: &[u32], value: Reading<T>) -> Reading<T> {
        match self.is_at_least(first_without) {
            Some(true) => Reading::NotApplicable,
            Some(false) => value,
            None => value.or(Reading::NotApplicable),
        }
    }

    /// Returns `None` if the node's version is unknown.
    fn is_at_least(&self, release: &[u32]) -> Option<bool> {
        let version = self.info.as_ref()?.version.as_ref()?;
        Some(version.is_at_least(release))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};
    use telemetry_core::Telemetry;
    use telemetry_core::testing::{PRODUCT, collect_in};
    use telemetry_node_reader::{NodeProvider, NodeSetting};

    use super::*;

    fn read(responses: &[(&'static str, &str)]) -> Result<Configuration, CollectError> {
        let host = Telemetry::builder(PRODUCT).setting(NodeSetting::answering(responses));
        collect_in(host, &NodeProvider::default())
    }

    fn read_with(info: &Value, options: &[(&str, &str)]) -> Configuration {
        let list: Value = options.iter().map(|(name, value)| json!({"name": name, "value": value})).collect();
        read(&[("/info", &info.to_string()), ("/info/options", &list.to_string())]).unwrap()
    }

    /// Collects the section from a node of this version that lists both old and new options.
    fn for_version(version: &str) -> Configuration {
        let options = [
            ("ClusterSize", "3"),
            ("EnableExternalTcp", "true"),
            ("DisableTls", "true"),
            ("AuthorizationType", "internal"),
        ];
        read_with(&json!({"esVersion": version}), &options)
    }

    #[test]
    fn reported_fields_depend_on_the_node_version() {
        assert_eq!(for_version("23.10.0.0").enable_external_tcp, true.into());
        assert_eq!(for_version("24.10.0").enable_external_tcp, Reading::NotApplicable);

        assert_eq!(for_version("23.10.0.0").authorization_type, Reading::NotApplicable);
        assert_eq!(for_version("24.10.0").authorization_type, AuthorizationType::Internal.into());

        assert_eq!(for_version("25.0.0").disable_tls, Reading::NotApplicable);
        assert_eq!(for_version("26.2.0-prerelease").disable_tls, true.into());
        assert_eq!(for_version("99.0.0").disable_tls, true.into());
    }

    #[test]
    fn unknown_version_omits_only_the_newer_fields() {
        let configuration = for_version("unknown_version");

        assert_eq!(configuration.cluster_size, 3.into());
        assert_eq!(configuration.enable_external_tcp, true.into());
        assert_eq!(configuration.disable_tls, Reading::NotApplicable);
    }

    #[test]
    fn info_overrides_listed_options_except_in_dev_mode() {
        let info = json!({"features": {"atomPub": true, "projections": true}});
        let with_dev =
            |dev| read_with(&info, &[("Dev", dev), ("EnableAtomPubOverHttp", "false"), ("RunProjections", "None")]);

        assert_eq!(with_dev("false").enable_atom_pub_over_http, true.into());
        assert_eq!(with_dev("false").run_projections, Reading::Absent(CONTRADICTED));

        assert_eq!(with_dev("true").enable_atom_pub_over_http, false.into());
        assert_eq!(with_dev("true").run_projections, RunProjections::None.into());
    }

    #[test]
    fn insecure_falls_back_to_info_if_options_are_unreadable() {
        let configuration = read(&[("/info", r#"{"authentication": {"type": "insecure"}}"#)]).unwrap();

        assert_eq!(configuration.insecure, true.into());
        assert_eq!(configuration.cluster_size.value(), None);
    }

    #[test]
    fn invalid_option_does_not_affect_other_fields() {
        let configuration = read_with(&json!({}), &[("ClusterSize", "three"), ("Insecure", "false")]);

        assert_eq!(configuration.cluster_size, Reading::Absent(INVALID_VALUE));
        assert_eq!(configuration.insecure, false.into());
    }
}
