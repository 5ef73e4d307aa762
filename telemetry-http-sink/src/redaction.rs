//! Hides a request's secrets where the response repeats them, as in `invalid token TOKEN`.
//!
//! The endpoint's path and query, the header file and the proxy's URL can all contain one. They also contain ordinary
//! words, which must stay readable in the server's message.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use hyper::header::{HeaderMap, HeaderValue};
use percent_encoding::percent_decode_str;
use url::Url;

use crate::endpoint::HttpEndpoint;
use crate::proxy;

const PLACEHOLDER: &str = "[hidden]";

/// A shorter part of a URL, such as `hooks` or `telemetry`, is also an ordinary word in an error message.
const MIN_TOKEN_LENGTH: usize = 12;

/// A shorter part, such as `v1`, can't be a secret, and hiding it would also hide the path that the server suggests.
const MIN_SECRET_LENGTH: usize = 4;

/// A header whose name contains one of these, such as `Authorization` or `X-Api-Key`, carries credentials.
const CREDENTIAL_NAMES: [&str; 5] = ["auth", "key", "password", "secret", "token"];

/// What must not be quoted from the responses of one endpoint.
#[derive(Default)]
pub(crate) struct Secrets {
    /// Hidden everywhere.
    header_parts: Patterns,
    /// The URL's parts that are long enough for a token. In a name, they must also look like one.
    long_url_parts: Patterns,
    /// Hidden in a redirect's path.
    url_parts: Patterns,
    /// Hidden in messages.
    path_and_query: Patterns,
    /// The host's client can add headers, but doesn't reveal them. Whatever looks like a token is hidden instead.
    has_unknown_headers: bool,
}

impl Secrets {
    /// Collects the secrets of an endpoint and of those `headers` that are marked as sensitive.
    pub(crate) fn new(endpoint: &HttpEndpoint, headers: &HeaderMap) -> Self {
        let mut secrets = Self { has_unknown_headers: endpoint.client_choice.is_host_supplied(), ..Self::default() };
        secrets.add_url(&endpoint.url);

        for (name, value) in headers.iter().filter(|(_, value)| value.is_sensitive()) {
            secrets.add_header(value.to_str().unwrap_or_default());
            if CREDENTIAL_NAMES.iter().any(|word| name.as_str().contains(word)) {
                secrets.add_credentials(value);
            }
        }

        // A proxy that inspects TLS can respond in the endpoint's place.
        if let Some(Ok(value)) = endpoint.proxy_in_use().map(|proxy| proxy::credentials(proxy.url())) {
            secrets.add_credentials(&value);
        }
        secrets
    }

    /// Hides each word of a message that contains a token, or the endpoint's path or query.
    pub(crate) fn redact_text(&self, text: &str) -> String {
        redact(text, " ", |word| self.may_contain_token(word) || self.path_and_query.occur_in(word))
    }

    /// Hides each segment of a redirect's path that contains a token, or any part of the endpoint's path or query.
    pub(crate) fn redact_path(&self, path: &str) -> String {
        redact(path, "/", |segment| self.may_contain_token(segment) || self.url_parts.occur_in(segment))
    }

    /// Hides each part of a field name or an origin that contains a known token. Harmless names often look like one.
    pub(crate) fn redact_name(&self, name: &str) -> String {
        // A host often shares a long word with the path, such as `usage-telemetry`.
        let has_url_token = |part: &str| self.long_url_parts.occur_in(part) && looks_like_token(part);
        redact(name, ".", |part| self.header_parts.occur_in(part) || has_url_token(part))
    }

    fn may_contain_token(&self, text: &str) -> bool {
        let has_known_token = self.header_parts.occur_in(text) || self.long_url_parts.occur_in(text);
        has_known_token || (self.has_unknown_headers && looks_like_token(text))
    }

    fn add_url(&mut self, url: &Url) {
        for part in url_parts(url) {
            self.url_parts.add(part);
            if part.len() >= MIN_TOKEN_LENGTH {
                self.long_url_parts.add(part);
            }
        }

        if url_parts(url).next().is_some() {
            self.path_and_query.add(url.path().trim_end_matches('/'));
            self.path_and_query.add(url.query().unwrap_or_default());
        }
    }

    /// Adds the parts of a header's value, except for ordinary words such as `Bearer` or `production`.
    fn add_header(&mut self, value: &str) {
        for part in value.split([' ', '\t', ',', ';', '"']).flat_map(with_pieces) {
            let is_word = part.len() < MIN_TOKEN_LENGTH && part.chars().all(char::is_alphabetic);
            if !is_word {
                self.header_parts.add(part);
            }
        }
    }

    /// Adds credentials, which may follow a scheme such as `Bearer`. They are secret even if they are an ordinary word.
    fn add_credentials(&mut self, value: &HeaderValue) {
        let value = value.to_str().unwrap_or_default();
        let credentials = value.rsplit(' ').next().unwrap_or_default();
        self.header_parts.add(credentials.trim_end_matches('='));

        // Basic authentication encodes `USER:PASSWORD`, and some services expect their token as the user.
        let decoded = String::from_utf8(STANDARD.decode(credentials).unwrap_or_default()).unwrap_or_default();
        if let Some((_user, password)) = decoded.split_once(':') {
            self.add_header(&decoded);
            self.header_parts.add(password);
        }
    }
}

/// Strings to search for, regardless of case and percent-encoding, which servers change when they repeat a URL.
#[derive(Default)]
struct Patterns(Vec<String>);

impl Patterns {
    fn add(&mut self, secret: &str) {
        if secret.len() >= MIN_SECRET_LENGTH {
            self.0.push(normalize(secret));
        }
    }

    fn occur_in(&self, text: &str) -> bool {
        let text = normalize(text);
        self.0.iter().any(|pattern| text.contains(pattern))
    }
}

/// Returns the segments of the path and the values of the query that could be secret.
fn url_parts(url: &Url) -> impl Iterator<Item = &str> {
    let parameters = url.query().unwrap_or_default().split('&');
    let values = parameters.map(|parameter| parameter.split_once('=').map_or(parameter, |(_name, value)| value));
    let parts = url.path().split('/').chain(values).flat_map(with_pieces);

    // `reports` is in our receiver's own path.
    parts.filter(|part| part.len() >= MIN_SECRET_LENGTH && *part != "reports")
}

/// Returns `part` and its pieces, because a server may repeat only the token of `TOKEN.json` or `key=TOKEN`.
fn with_pieces(part: &str) -> impl Iterator<Item = &str> {
    part.split(['.', '=', ':']).chain([part])
}

/// Returns `true` if the text contains a long run of letters and digits, with at least one digit.
fn looks_like_token(text: &str) -> bool {
    let mut runs = text.split(|character: char| !character.is_ascii_alphanumeric() && !"-_+".contains(character));
    runs.any(|run| run.len() >= MIN_TOKEN_LENGTH && run.bytes().any(|byte| byte.is_ascii_digit()))
}

/// Splits `text` at `separator`, and replaces each piece that is secret.
fn redact(text: &str, separator: &str, is_secret: impl Fn(&str) -> bool) -> String {
    let pieces: Vec<_> =
        text.split(separator).map(|piece| if is_secret(piece) { PLACEHOLDER } else { piece }).collect();
    pieces.join(separator)
}

fn normalize(text: &str) -> String {
    percent_decode_str(text).decode_utf8_lossy().to_ascii_lowercase()
}
