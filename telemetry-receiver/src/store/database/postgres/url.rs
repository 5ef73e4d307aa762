//! Parses a PostgreSQL URL as `psql` does. On its own, `sqlx` supports only one host and always trusts the system CAs.
//!
//! Messages never include any part of the URL that could be a password.

use std::fs::File;
use std::sync::{Arc, OnceLock};
use std::{env, fmt};

use percent_encoding::{NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};
use sqlx::ConnectOptions;
use sqlx::postgres::{PgConnectOptions, PgSslMode};

use super::password_file::socket_password;
use crate::failure::BoxError;
use crate::system;

const SUPPORTED_PARAMETERS: [&str; 13] = [
    "application_name", "dbname", "host", "hostaddr", "options", "password", "port", "sslcert", "sslkey", "sslmode",
    "sslrootcert", "statement-cache-capacity", "user",
];

/// The parameters that accept a comma-separated list, with one value per server.
const PER_SERVER: [&str; 3] = ["host", "hostaddr", "port"];

/// The special `sslrootcert` value that selects the system's CA certificates.
const SYSTEM_CA: &str = "system";

const INVALID: &str =
    "invalid database URL: expected postgres://USER@HOST/NAME, with special characters percent-encoded";

const INVALID_WITH_ADDRESS: &str = "invalid database URL or PGHOSTADDR: expected postgres://USER@HOST/NAME, with special \
    characters percent-encoded, and an IP address for each host";

const SSL_MODES: &str = "disable, allow, prefer, require, verify-ca or verify-full";

/// The environment variables that `sqlx` reads.
const VARIABLES: [&str; 12] = [
    "PGAPPNAME", "PGDATABASE", "PGHOST", "PGHOSTADDR", "PGOPTIONS", "PGPASSWORD", "PGPORT", "PGSSLCERT", "PGSSLKEY",
    "PGSSLMODE", "PGSSLROOTCERT", "PGUSER",
];

/// Stands where `sqlx` requires a host. A `host` parameter still overrides it.
const PLACEHOLDER_HOST: &str = "localhost";

/// The servers listed in a URL. Never empty.
#[derive(Clone)]
pub(crate) struct Servers {
    pub(super) all: Vec<Server>,
    /// The index of the first server found to be writable. It is shared between clones, so that a command's lock and
    /// store use the same server, and only one of them has to wait for an unresponsive server to time out.
    pub(super) first_primary: Arc<OnceLock<usize>>,
}

#[derive(Clone)]
pub(super) struct Server {
    /// The name used in messages, such as `db1:5432`.
    pub(super) name: String,
    url: String,
    /// The value of `sslrootcert`.
    ca: Option<String>,
    /// Whether the URL or `PGPASSWORD` has a password, so that `.pgpass` doesn't apply.
    has_password: bool,
    /// The connection options as parsed at startup.
    initial: PgConnectOptions,
}

/// Hides the options, which can contain a password.
impl fmt::Debug for Servers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} servers", self.all.len())
    }
}

impl Servers {
    pub(crate) fn read(url: &str) -> Result<Self, BoxError> {
        let (base, query) = url.split_once('?').unwrap_or((url, ""));
        let default_host = utf8_percent_encode(&variable("PGHOST"), NON_ALPHANUMERIC).to_string();
        let default_address = variable("PGHOSTADDR");

        let mut parameters = known_parameters(query)?;
        check_settings(base, &parameters)?;

        // `sqlx` reads `PGHOST` too, but the placeholder would override it.
        if !default_host.is_empty() && !has_host(base, &parameters) {
            parameters.push(Parameter { name: "host", value: &default_host });
        }
        if !default_address.is_empty() && parameters.iter().all(|parameter| parameter.name != "hostaddr") {
            parameters.push(Parameter { name: "hostaddr", value: &default_address });
        }

        for (name, variable) in [("sslcert", "PGSSLCERT"), ("sslkey", "PGSSLKEY")] {
            if let Some(path) = file_parameter(&parameters, name, variable) {
                check_file(name, &path)?;
            }
        }
        let ca = file_parameter(&parameters, "sslrootcert", "PGSSLROOTCERT");
        if let Some(path) = ca.as_ref().filter(|path| *path != SYSTEM_CA) {
            check_file("sslrootcert", path)?;
            system::trust_only_given_ca()?;
        }

        // `sqlx` doesn't expose `hostaddr`, so if it is set, the host name would be misleading.
        let can_show_hosts = !has_stray_at_sign(url) && parameters.iter().all(|parameter| parameter.name != "hostaddr");

        let has_password = has_password(base, &parameters);
        let invalid = if default_address.is_empty() { INVALID } else { INVALID_WITH_ADDRESS };
        let mut all = Vec::new();
        for url in split_by_server(base, &parameters).ok_or(invalid)? {
            let initial = url.parse().map_err(|_| invalid)?;
            let name = if can_show_hosts { host_and_port(&initial) } else { format!("server {}", all.len() + 1) };
            all.push(Server { name, url, ca: ca.clone(), has_password, initial });
        }
        Ok(Self { all, first_primary: Arc::default() })
    }
}

impl Server {
    /// Builds fresh options, to pick up changes to `.pgpass` and certificates. A clone would keep stale values.
    pub(super) fn options(&self) -> PgConnectOptions {
        let mut options = self.url.parse().unwrap_or_else(|_| self.initial.clone());

        if !self.has_password
            && let Some(directory) = socket_directory(&options)
        {
            // Even if there is none, replace the password that `sqlx` may have found for another server.
            let password = socket_password(directory, &options).unwrap_or_default();
            options = options.password(&password);
        }

        // PgBouncer rejects `extra_float_digits`. It only affects floats in text format, which `sqlx` never requests.
        let options = options.extra_float_digits(None).disable_statement_logging();
        with_tls(options, self.ca.as_deref())
    }
}

/// Refuses invalid settings. `sqlx` replaces an invalid variable with its default, so a mistyped `PGSSLMODE` would allow
/// an unencrypted connection. As in `psql`, a variable doesn't matter if the URL overrides it.
fn check_settings(base: &str, parameters: &[Parameter<'_>]) -> Result<(), String> {
    if let Some(name) = VARIABLES.iter().find(|name| env::var_os(name).is_some_and(|value| value.to_str().is_none())) {
        return Err(format!("invalid {name}: expected UTF-8 text"));
    }

    let ssl_mode = match last_value(parameters, "sslmode") {
        Some(mode) => Some(("sslmode in the database URL", percent_decode_str(mode).decode_utf8_lossy().into_owned())),
        None => env::var_os("PGSSLMODE").map(|mode| ("PGSSLMODE", mode.to_string_lossy().into_owned())),
    };
    if let Some((name, mode)) = ssl_mode
        && mode.parse::<PgSslMode>().is_err()
    {
        return Err(format!("invalid {name}: expected {SSL_MODES}"));
    }

    let port = variable("PGPORT");
    if !port.is_empty() && port.parse::<u16>().is_err() && !has_ports(base, parameters) {
        return Err("invalid PGPORT: expected one port number, such as 5432".to_owned());
    }
    Ok(())
}

/// Returns an environment variable, or an empty string if it isn't set.
fn variable(name: &str) -> String {
    env::var_os(name).and_then(|value| value.into_string().ok()).unwrap_or_default()
}

/// Returns whether a URL has a host, either before its path or as a parameter.
fn has_host(base: &str, parameters: &[Parameter<'_>]) -> bool {
    let (_, hosts) = user_and_hosts(base);
    !hosts.is_empty() || last_value(parameters, "host").is_some()
}

/// Returns whether a URL has a port for each of its servers.
fn has_ports(base: &str, parameters: &[Parameter<'_>]) -> bool {
    let (_, hosts) = user_and_hosts(base);
    let has_port = |host: &str| host.rsplit_once(':').is_some_and(|(_, port)| port.parse::<u16>().is_ok());
    hosts.split(',').all(has_port) || last_value(parameters, "port").is_some()
}

/// Returns whether a URL or `PGPASSWORD` has a password.
fn has_password(base: &str, parameters: &[Parameter<'_>]) -> bool {
    let (user, _) = user_and_hosts(base);
    let follows_user = user.split_once(':').is_some_and(|(_, password)| !password.is_empty());
    follows_user || last_value(parameters, "password").is_some() || env::var_os("PGPASSWORD").is_some()
}

/// Returns the parts of `postgres://USER@HOSTS/NAME` before and after the `@`. Either can be empty.
fn user_and_hosts(base: &str) -> (&str, &str) {
    let after_scheme = base.split_once("://").map_or(base, |(_, rest)| rest);
    let before_path = after_scheme.split('/').next().unwrap_or_default();
    before_path.rsplit_once('@').unwrap_or(("", before_path))
}

fn host_and_port(options: &PgConnectOptions) -> String {
    format!("{}:{}", socket_directory(options).unwrap_or(options.get_host()), options.get_port())
}

/// Returns `None` for a TCP connection. `sqlx` keeps a default socket as the host.
fn socket_directory(options: &PgConnectOptions) -> Option<&str> {
    match options.get_socket() {
        Some(directory) => directory.to_str(),
        None => Some(options.get_host()).filter(|host| host.starts_with('/')),
    }
}

/// Returns whether an `@` follows the host, which may then really be a password, as in `postgres://user:12/34@host`.
fn has_stray_at_sign(url: &str) -> bool {
    let after_scheme = url.split_once("://").map_or(url, |(_, rest)| rest);
    after_scheme.split_once(['/', '?', '#']).is_some_and(|(_, after_hosts)| after_hosts.contains('@'))
}

/// A URL query parameter, with its value still percent-encoded.
struct Parameter<'a> {
    name: &'a str,
    value: &'a str,
}

fn known_parameters(query: &str) -> Result<Vec<Parameter<'_>>, String> {
    let parameters = query.split('&').filter(|text| !text.is_empty()).map(|text| {
        let (name, value) = text.split_once('=').unwrap_or((text, ""));
        Parameter { name, value }
    });
    let (known, unknown): (Vec<_>, Vec<_>) =
        parameters.partition(|parameter| SUPPORTED_PARAMETERS.contains(&parameter.name));

    // Other drivers spell it `ssl-mode`, `useSSL` or `tls`. Without it, the connection could be unencrypted.
    let is_about_tls = |name: &str| ["ssl", "tls"].iter().any(|word| name.to_lowercase().contains(word));
    let has_mode = last_value(&known, "sslmode").is_some() || !variable("PGSSLMODE").is_empty();
    if !has_mode && unknown.iter().any(|parameter| is_about_tls(parameter.name)) {
        return Err(format!("unknown TLS parameter in the database URL: expected sslmode, with {SSL_MODES}"));
    }

    if !unknown.is_empty() {
        // Don't log the unknown names: they could be part of a password that contains `?` or `&`.
        let known_names = SUPPORTED_PARAMETERS.join(", ");
        tracing::warn!("Ignoring unknown parameters in the database URL (supported: {known_names})");
    }
    Ok(known)
}

/// Splits `postgres://a,b/name` or `postgres:///name?host=a,b` into one URL per server. Returns `None` if invalid.
fn split_by_server(base: &str, parameters: &[Parameter<'_>]) -> Option<Vec<String>> {
    let (scheme, rest) = base.split_once("://")?;
    if !["postgres", "postgresql"].contains(&scheme) {
        return None;
    }
    let (user_and_hosts, path) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
    let (user, hosts) = user_and_hosts.split_at(user_and_hosts.rfind('@').map_or(0, |index| index + 1));

    let hosts: Vec<_> = hosts.split(',').map(ToOwned::to_owned).collect();
    let parameters: Vec<_> = parameters.iter().map(|parameter| (parameter.name, parameter.values())).collect();
    let servers = parameters.iter().map(|(_, values)| values.len()).fold(hosts.len(), usize::max);

    let mut urls = Vec::new();
    for server in 0..servers {
        let mut host = value_for(server, &hosts)?.clone();
        let mut query = Vec::new();
        for (name, values) in &parameters {
            query.push(Parameter { name, value: value_for(server, values)? });
        }

        if let Some(address) = last_value(&query, "hostaddr") {
            connect_to_address(address, &mut host, &mut query);
        }
        if host.is_empty() && !user.is_empty() {
            host = PLACEHOLDER_HOST.to_owned();
        }

        let query: Vec<_> = query.iter().map(|Parameter { name, value }| format!("{name}={value}")).collect();
        urls.push(format!("{scheme}://{user}{host}{path}?{}", query.join("&")));
    }
    Some(urls)
}

/// Makes `hostaddr` take precedence over a Unix socket, as it does in `psql`. `sqlx` would use any socket, even a default one.
///
/// Without a host name, the address also takes its place for `.pgpass` and for the certificate.
fn connect_to_address<'a>(address: &'a str, host: &mut String, query: &mut Vec<Parameter<'a>>) {
    let is_socket = |host: &str| ["/", "%2F", "%2f"].iter().any(|slash| host.starts_with(slash));
    let is_name = |host: &str| !host.is_empty() && !is_socket(host);

    let has_name = is_name(last_value(query, "host").unwrap_or(host));

    // Once `sqlx` has read a socket, no later host replaces it.
    query.retain(|parameter| parameter.name != "host" || is_name(parameter.value));
    if is_socket(host) {
        let port = host.find(':').map_or("", |colon| &host[colon..]);
        *host = format!("{PLACEHOLDER_HOST}{port}");
    }

    if !has_name {
        query.push(Parameter { name: "host", value: address });
    }
}

/// Returns a parameter's value. If it is repeated, the last one applies.
fn last_value<'a>(parameters: &[Parameter<'a>], name: &str) -> Option<&'a str> {
    parameters.iter().rfind(|parameter| parameter.name == name).map(|parameter| parameter.value)
}

impl Parameter<'_> {
    /// Returns either a single value that applies to all servers, or one value per server.
    fn values(&self) -> Vec<String> {
        // Escape `+`, because `sqlx` would decode it as a space, unlike `psql`.
        let value = self.value.replace('+', "%2B");
        if !PER_SERVER.contains(&self.name) {
            return vec![value];
        }

        value.replace("%2C", ",").replace("%2c", ",").split(',').map(ToOwned::to_owned).collect()
    }
}

fn value_for(server: usize, values: &[String]) -> Option<&String> {
    match values {
        [for_all] => Some(for_all),
        for_each => for_each.get(server),
    }
}

/// Returns a file path from a URL parameter, falling back to an environment variable.
fn file_parameter(parameters: &[Parameter<'_>], name: &str, variable: &str) -> Option<String> {
    let path = match last_value(parameters, name) {
        Some(value) => percent_decode_str(value).decode_utf8_lossy().into_owned(),
        None => env::var_os(variable)?.to_string_lossy().into_owned(),
    };
    Some(path).filter(|path| !path.is_empty())
}

/// Checks up front that a certificate or key is readable. At connect time, a missing file would look like an outage.
fn check_file(name: &str, path: &str) -> Result<(), BoxError> {
    // The driver also accepts PEM text instead of a path.
    if path.starts_with("-----BEGIN") {
        return Ok(());
    }

    File::open(path).map_err(|cause| format!("can't read the {name} file {path}: {cause}"))?;
    Ok(())
}

/// Applies `psql`'s TLS rules: a Unix socket ignores `sslmode`, and `sslrootcert` turns on certificate verification.
fn with_tls(options: PgConnectOptions, ca: Option<&str>) -> PgConnectOptions {
    // PostgreSQL offers no TLS on a socket. With `hostaddr`, `connect_to_address` has already removed any socket.
    if socket_directory(&options).is_some() {
        return options.ssl_mode(PgSslMode::Disable);
    }

    match ca {
        // `sqlx` always trusts the system CAs, and would treat `system` as a file name.
        Some(SYSTEM_CA) => options.ssl_root_cert_from_pem(Vec::new()).ssl_mode(PgSslMode::VerifyFull),
        Some(_) if matches!(options.get_ssl_mode(), PgSslMode::Require) => options.ssl_mode(PgSslMode::VerifyCa),
        _ => options,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn split(url: &str) -> Option<Vec<String>> {
        let (base, query) = url.split_once('?').unwrap();
        split_by_server(base, &known_parameters(query).unwrap())
    }

    #[test]
    fn multi_host_url_is_split_into_one_url_per_server() {
        for (url, expected) in [
            ("postgres://u:a,b@h/db?", &["postgres://u:a,b@h/db?"][..]),
            ("postgres://u@a:1,b:2/db?user=x,y", &["postgres://u@a:1/db?user=x,y", "postgres://u@b:2/db?user=x,y"]),
            ("postgres:///db?host=/a%2C/b&port=1", &["postgres:///db?host=/a&port=1", "postgres:///db?host=/b&port=1"]),
            ("postgres:///?host=a,b&port=1,2", &["postgres:///?host=a&port=1", "postgres:///?host=b&port=2"]),
            ("postgres://u@/db?host=/run/postgresql", &["postgres://u@localhost/db?host=/run/postgresql"]),
        ] {
            assert_eq!(split(url).unwrap(), expected, "{url}");
        }
    }

    #[test]
    fn server_name_never_leaks_part_of_the_password() {
        let name = |url| Servers::read(url).unwrap().all[0].name.clone();

        assert_eq!(name("postgres://user:1234@host:5/db"), "host:5");
        assert_eq!(name("postgres://user:12/34@host:5/db"), "server 1");
    }

    #[test]
    fn rejects_unknown_schemes_and_mismatched_host_and_port_lists() {
        assert_eq!(split("postgres:///?host=a,b,c&port=1,2"), None);
        assert_eq!(split("mysql://h/db?"), None);
    }
}
