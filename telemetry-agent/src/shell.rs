//! Quotes the paths in commands that the agent advises, so that the operator can paste them into a shell.

use std::path::Path;

/// Formats a path as one argument for this platform's shell. An ordinary path stays unquoted.
pub(crate) fn argument(path: &Path) -> String {
    let path = path.to_string_lossy();
    if cfg!(windows) { windows_argument(&path) } else { posix_argument(&path) }
}

fn posix_argument(path: &str) -> String {
    if path.chars().all(is_ordinary) {
        return path.to_owned();
    }

    // Nothing can be escaped inside single quotes, so end them around each apostrophe.
    format!("'{}'", path.replace('\'', r"'\''"))
}

/// Uses double quotes, because `cmd.exe` has no others. A Windows path can't contain one.
fn windows_argument(path: &str) -> String {
    if path.chars().all(|character| is_ordinary(character) || character == '\\') {
        return path.to_owned();
    }

    // A backslash before the closing quote would escape it, unless it is doubled.
    let trailing_backslashes = &path[path.trim_end_matches('\\').len()..];
    format!("\"{path}{trailing_backslashes}\"")
}

/// Returns `true` if the character has no special meaning in any shell.
fn is_ordinary(character: char) -> bool {
    character.is_alphanumeric() || "/._-:".contains(character)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn posix_paths_get_single_quotes_if_needed() {
        assert_eq!(posix_argument("/var/lib/telemetry-agent"), "/var/lib/telemetry-agent");
        assert_eq!(posix_argument("Application Support"), "'Application Support'");
        assert_eq!(posix_argument("Orbit's"), r"'Orbit'\''s'");
        assert_eq!(posix_argument("$HOME"), "'$HOME'");
        assert_eq!(posix_argument(r"a\b"), r"'a\b'");
    }

    #[test]
    fn windows_paths_get_double_quotes_if_needed() {
        assert_eq!(windows_argument(r"C:\ProgramData\agent"), r"C:\ProgramData\agent");
        assert_eq!(windows_argument(r"C:\Program Files\Orbit's"), r#""C:\Program Files\Orbit's""#);
        assert_eq!(windows_argument(r"C:\Program Files\"), r#""C:\Program Files\\""#);
    }
}
