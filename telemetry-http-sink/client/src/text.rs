//! Parses text from files and environment variables, tolerating byte order marks and line endings.

use std::borrow::Cow;

/// The reason why a file or an environment variable has no usable text.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum TextError {
    /// The text is UTF-16, which some Windows tools write.
    #[error("expected UTF-8, found UTF-16")]
    Utf16,
    /// The data has another encoding, or is not text.
    #[error("expected UTF-8 text")]
    NotUtf8,
    /// A value has more than one line.
    #[error("expected a single line")]
    SeveralLines,
    /// The text contains a control character.
    #[error("unexpected control character on line {line}")]
    ControlCharacter {
        /// The line number, starting at 1.
        line: usize,
    },
}

/// Returns text of any number of lines, without a byte order mark and without line endings after the last line.
///
/// # Errors
///
/// If it is not UTF-8, or has control characters besides tabs and line endings.
pub fn lines(bytes: &[u8]) -> Result<&str, TextError> {
    without_control_characters(decode(bytes)?, |character| matches!(character, '\t' | '\r' | '\n'))
}

/// Returns one value, such as a password, without a byte order mark and without line endings after it.
///
/// # Errors
///
/// If it is not UTF-8, or has control characters, which include tabs and line endings.
pub fn value(bytes: &[u8]) -> Result<&str, TextError> {
    let value = decode(bytes)?;
    if value.contains('\n') {
        return Err(TextError::SeveralLines);
    }
    without_control_characters(value, |_| false)
}

/// Normalizes a URL. `HOST:PORT` means `http://HOST:PORT`; surrounding whitespace is ignored.
#[must_use]
pub fn http_address(text: &str) -> Cow<'_, str> {
    let text = trim(text);
    let is_port = |port: &str| !port.is_empty() && port.bytes().all(|byte| byte.is_ascii_digit());

    match text.trim_end_matches('/').rsplit_once(':') {
        Some((host, port)) if is_port(port) && !host.contains('/') => format!("http://{text}").into(),
        _ => text.into(),
    }
}

/// Removes a byte order mark and surrounding whitespace from a URL.
#[must_use]
pub fn trim(text: &str) -> &str {
    text.trim_matches(|character: char| character.is_whitespace() || character == '\u{feff}')
}

fn decode(bytes: &[u8]) -> Result<&str, TextError> {
    // Detect UTF-16 by its byte order mark, or by the zero byte in each ASCII character.
    if matches!(bytes, [0xff, 0xfe, ..] | [0xfe, 0xff, ..] | [0, _, ..] | [_, 0, ..]) {
        return Err(TextError::Utf16);
    }

    let text = std::str::from_utf8(bytes).map_err(|_| TextError::NotUtf8)?;
    Ok(text.trim_start_matches('\u{feff}').trim_end_matches(['\r', '\n']))
}

fn without_control_characters(text: &str, is_allowed: fn(char) -> bool) -> Result<&str, TextError> {
    match text.find(|character: char| character.is_control() && !is_allowed(character)) {
        Some(index) => Err(TextError::ControlCharacter { line: 1 + text[..index].matches('\n').count() }),
        None => Ok(text),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn byte_order_marks_and_trailing_newlines_are_stripped() {
        for saved in ["changeit", "changeit\n", "changeit\r\n\n", "\u{feff}changeit\r\n"] {
            assert_eq!(value(saved.as_bytes()), Ok("changeit"), "{saved:?}");
            assert_eq!(lines(saved.as_bytes()), Ok("changeit"), "{saved:?}");
        }

        assert_eq!(value(b" change it \n"), Ok(" change it "));
        assert_eq!(lines(b"a:\tb\r\nc: d\n"), Ok("a:\tb\r\nc: d"));
    }

    #[test]
    fn bare_host_and_port_defaults_to_http() {
        for address in
            ["localhost:2113", " 10.0.0.1:2113\r\n", "[::1]:2113", "localhost:2113/", "user:pass@localhost:2113"]
        {
            assert_eq!(http_address(address), format!("http://{}", address.trim()));
        }
        for address in
            ["http://localhost:2113", "localhost", "localhost:2113/web", "ftp://localhost:2113", "unix:/a", ""]
        {
            assert_eq!(http_address(address), address);
        }
    }

    #[test]
    fn non_utf8_text_and_control_characters_are_rejected() {
        let utf16 =
            |to_bytes: fn(u16) -> [u8; 2], text: &str| text.encode_utf16().flat_map(to_bytes).collect::<Vec<_>>();
        for text in ["\u{feff}changeit", "changeit"] {
            assert_eq!(value(&utf16(u16::to_le_bytes, text)), Err(TextError::Utf16));
            assert_eq!(lines(&utf16(u16::to_be_bytes, text)), Err(TextError::Utf16));
        }

        assert_eq!(value(b"caf\xe9"), Err(TextError::NotUtf8));
        assert_eq!(value(b"pass\nword"), Err(TextError::SeveralLines));
        assert_eq!(value(b"pass\tword"), Err(TextError::ControlCharacter { line: 1 }));
        assert_eq!(lines(b"a: b\nc: d\x1b"), Err(TextError::ControlCharacter { line: 2 }));
    }
}
