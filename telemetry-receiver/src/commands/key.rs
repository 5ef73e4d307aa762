//! `key` and `hash`: create a hashing key, and hash identifiers with it.

use std::io::{self, BufRead, BufReader};
use std::path::Path;

use encoding_rs_io::DecodeReaderBytesBuilder;

use crate::cli::options::HashOptions;
use crate::commands;
use crate::commands::terminal::print;
use crate::failure::BoxError;
use crate::files::is_stdio;
use crate::store::database::Store;
use crate::values::identifier;

/// Writes a new key to a file, or to standard output.
pub(crate) fn create(file: &Path) -> Result<(), BoxError> {
    if is_stdio(file) {
        return Ok(print(&identifier::new_secret()?)?);
    }

    identifier::create_key_file(file).map_err(|cause| {
        let help = "Fix: choose a new file in a writable directory, and never replace the key of an existing database";
        format!("can't create {}: {cause}. {help}", file.display())
    })?;

    print(&format!("Wrote {}. Keep a copy: the database can't be opened without it", file.display()))?;
    Ok(())
}

/// Prints the stored hash of each identifier, one per line.
pub(crate) async fn hash(options: HashOptions) -> Result<(), BoxError> {
    // Open the database just to validate the key, because a wrong key would produce wrong hashes.
    let (location, key) = commands::find_database(&options.database)?;
    commands::check_sharing(&location).await?;
    Store::open_to_read(&location, &key).await?.close().await;

    let hash = |identifier: &str| match identifier::installation(identifier) {
        Ok(identifier) => Ok(key.hash_identifier(&identifier)),
        Err(cause) => Err(format!("invalid identifier {identifier:?}: {cause}")),
    };

    if options.identifiers == ["-"] {
        // PowerShell writes UTF-16, with a byte order mark. Invalid UTF-8 must fail, or it would get a wrong hash.
        let input = DecodeReaderBytesBuilder::new().utf8_passthru(true).build(io::stdin());
        for line in BufReader::new(input).lines() {
            // `lines` doesn't split at a lone carriage return, with which some spreadsheets end their rows.
            let line = line?;
            for identifier in line.trim_suffix('\r').split('\r') {
                // Print an empty line for an invalid identifier, so that the output stays aligned with the input.
                print(&hash(identifier).unwrap_or_default())?;
            }
        }
    } else {
        for identifier in &options.identifiers {
            print(&hash(identifier)?)?;
        }
    }
    Ok(())
}
