//! Finds the password for a Unix socket in `.pgpass`. `sqlx` searches that file by host name even if it uses a socket.
//!
//! A line is `HOST:PORT:DATABASE:USER:PASSWORD`. `*` matches any value, and a backslash escapes the next character.

use std::path::PathBuf;
use std::{env, fs, mem};

use sqlx::postgres::PgConnectOptions;

use crate::system;

/// The usual default socket directories of `psql`. For its default, `psql` uses the `localhost` line.
const DEFAULT_SOCKET_DIRECTORIES: [&str; 3] = ["/run/postgresql", "/var/run/postgresql", "/tmp"];

/// Returns the password for a connection to the socket in `directory`.
///
/// Unusable files and lines are skipped silently, because `sqlx` has read the same files and warned about them.
pub(super) fn socket_password(directory: &str, options: &PgConnectOptions) -> Option<String> {
    let files = [env::var_os("PGPASSFILE").map(PathBuf::from), env::home_dir().map(|home| home.join(".pgpass"))];
    let is_private = |file: &PathBuf| fs::metadata(file).is_ok_and(|metadata| system::is_private(&metadata));

    let mut contents = files.into_iter().flatten().filter(is_private).filter_map(|file| fs::read(file).ok());
    contents.find_map(|bytes| find(&String::from_utf8_lossy(&bytes), directory, options))
}

/// Returns the password of the first matching line. A comment matches nothing, because no directory starts with `#`.
fn find(text: &str, directory: &str, options: &PgConnectOptions) -> Option<String> {
    let accepts = |field: &str, value: &str| field == "*" || field == value;
    let is_default_directory = DEFAULT_SOCKET_DIRECTORIES.contains(&directory);

    text.lines().find_map(|line| {
        let [host, port, database, user, password] = fields(line).try_into().ok()?;

        let is_match = (accepts(&host, directory) || (is_default_directory && host == "localhost"))
            && accepts(&port, &options.get_port().to_string())
            && accepts(&database, options.get_database().unwrap_or(options.get_username()))
            && accepts(&user, options.get_username());
        is_match.then_some(password)
    })
}

/// Splits a line into up to five unescaped fields. As in `sqlx`, the password can contain unescaped colons.
fn fields(line: &str) -> Vec<String> {
    let mut fields = Vec::new();
    let mut field = String::new();

    let mut characters = line.chars();
    while let Some(character) = characters.next() {
        match character {
            '\\' => field.push(characters.next().unwrap_or(character)),
            ':' if fields.len() < 4 => fields.push(mem::take(&mut field)),
            _ => field.push(character),
        }
    }

    fields.push(field);
    fields
}

#[cfg(test)]
mod tests {
    use super::*;

    fn password(text: &str, directory: &str) -> Option<String> {
        find(text, directory, &PgConnectOptions::new_without_pgpass().port(5433).database("db").username("ann"))
    }

    #[test]
    fn first_line_that_matches_all_fields_applies() {
        let others = "#/a:*:*:*:1\n/b:*:*:*:2\n/a:5432:*:*:3\n/a:*:other:*:4\n/a:*:*:bob:5\n/a:*:*:*\n";

        assert_eq!(password(others, "/a"), None);
        assert_eq!(password(&format!("{others}/a:5433:db:ann:right\r\n*:*:*:*:later"), "/a").unwrap(), "right");
    }

    #[test]
    fn localhost_matches_only_a_default_directory() {
        assert_eq!(password("localhost:*:*:*:secret", "/run/postgresql").unwrap(), "secret");
        assert_eq!(password("/run/postgresql:*:*:*:secret", "/run/postgresql").unwrap(), "secret");
        assert_eq!(password("localhost:*:*:*:secret", "/a"), None);
    }

    #[test]
    fn backslash_escapes_colons_and_itself() {
        assert_eq!(password(r"/a\:b:*:*:*:c\:d\\e:f", "/a:b").unwrap(), r"c:d\e:f");
    }
}
