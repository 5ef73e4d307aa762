//! Hides the endpoint's path and query where a response repeats them, because they can contain a token.

use percent_encoding::percent_decode_str;
use url::Url;

const PLACEHOLDER: &str = "[hidden]";

/// A shorter part of a URL, such as `hooks` or `telemetry`, is also an ordinary word in an error message.
const MIN_TOKEN_LENGTH: usize = 12;

/// A shorter part, such as `v1`, can't be a secret, and hiding it would also hide the path that the server suggests.
const MIN_SECRET_LENGTH: usize = 4;

/// Hides each segment of a redirect's path that contains a part of the endpoint's path or query.
pub(crate) fn redact_path(path: &str, endpoint: &Url) -> String {
    redact(path, "/", parts(endpoint))
}

/// Hides each word that contains the endpoint's path, its query, or a part of them that is long enough for a token.
pub(crate) fn redact_text(text: &str, endpoint: &Url) -> String {
    if parts(endpoint).next().is_none() {
        return text.to_owned();
    }

    let path = endpoint.path().trim_end_matches('/');
    let query = endpoint.query().unwrap_or_default();
    let tokens = parts(endpoint).filter(|part| part.len() >= MIN_TOKEN_LENGTH);

    redact(text, " ", tokens.chain([path, query]))
}

/// Returns the segments of the path and the values of the query that could be secret.
fn parts(url: &Url) -> impl Iterator<Item = &str> {
    let parameters = url.query().unwrap_or_default().split('&');
    let values = parameters.map(|parameter| parameter.split_once('=').map_or(parameter, |(_name, value)| value));

    // A server may repeat only the token of `TOKEN.json` or `key=TOKEN`.
    let whole = url.path().split('/').chain(values);
    let with_pieces = whole.flat_map(|part| part.split(['.', '=', ':']).chain([part]));

    // `reports` is in our receiver's own path.
    with_pieces.filter(|part| part.len() >= MIN_SECRET_LENGTH && *part != "reports")
}

/// Splits `text` at `separator`, and replaces each piece that contains a secret.
fn redact<'a>(text: &str, separator: &str, secrets: impl Iterator<Item = &'a str>) -> String {
    let secrets: Vec<_> = secrets.filter(|secret| !secret.is_empty()).map(normalize).collect();

    let mut pieces = Vec::new();
    for piece in text.split(separator) {
        let normalized = normalize(piece);
        let is_secret = secrets.iter().any(|secret| normalized.contains(secret));
        pieces.push(if is_secret { PLACEHOLDER } else { piece });
    }
    pieces.join(separator)
}

/// Removes differences in case and percent-encoding, which servers introduce when they repeat a URL.
fn normalize(text: &str) -> String {
    percent_decode_str(text).decode_utf8_lossy().to_ascii_lowercase()
}
