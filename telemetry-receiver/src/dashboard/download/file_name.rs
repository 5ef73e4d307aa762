//! The name under which a browser saves a download.

use crate::catalogue::filter::{Selection, encoded};

/// File systems allow 255 bytes, and browsers add a number to a name that is taken.
const MAX_BYTES: usize = 200;

/// The header that names a table with its filter, such as `releases_os=Debian.csv`.
///
/// It says `inline`, so that browsers still show what they can show, such as JSON.
pub(super) fn content_disposition(table: &str, selection: &Selection, extension: &str) -> String {
    let mut stem = table.to_owned();
    for (name, value) in selection.parameters() {
        stem += &format!("_{name}={value}");
    }

    // Paths and labels can have any character, also those that end a header or lead to another folder.
    let stem = stem.replace(|character: char| !character.is_alphanumeric() && !"._=+".contains(character), "-");
    let name = format!("{}.{extension}", &stem[..stem.floor_char_boundary(MAX_BYTES)]);

    if name.is_ascii() {
        format!(r#"inline; filename="{name}""#)
    } else {
        let in_ascii = name.replace(|character: char| !character.is_ascii(), "-");
        format!(r#"inline; filename="{in_ascii}"; filename*=UTF-8''{}"#, encoded(&name))
    }
}
