//! The name under which a browser saves a download.

use crate::filter::{Selection, encoded};

/// Keeps a name under 150 characters with its extension, because Windows limits the whole path of a workbook.
const MAX_BYTES: usize = 140;

/// Builds a `Content-Disposition` header whose file name includes the filter, such as `releases_os=Debian.csv`.
///
/// Only JSON is `inline`, so that browsers display it. WebKit would also display CSV instead of saving it.
pub(super) fn content_disposition(table: &str, selection: &Selection, extension: &str) -> String {
    let mut stem = table.to_owned();
    for (name, value) in selection.parameters() {
        stem += &format!("_{name}={value}");
    }

    // Field paths and labels can contain any character, so prevent header injection and path traversal.
    let stem = stem.replace(|character: char| !character.is_alphanumeric() && !"._=+".contains(character), "-");
    let name = format!("{}.{extension}", &stem[..stem.floor_char_boundary(MAX_BYTES)]);

    let disposition = if extension == "json" { "inline" } else { "attachment" };
    if name.is_ascii() {
        format!(r#"{disposition}; filename="{name}""#)
    } else {
        let in_ascii = name.replace(|character: char| !character.is_ascii(), "-");
        format!(r#"{disposition}; filename="{in_ascii}"; filename*=UTF-8''{}"#, encoded(&name))
    }
}
