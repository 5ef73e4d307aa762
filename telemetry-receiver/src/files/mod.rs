//! Files that people name: text in any encoding, packed files, and new ones that appear when they are complete.

pub(crate) mod live;
pub(crate) mod secrets;
pub(crate) mod terminal;

use std::borrow::Cow;
use std::ffi::OsString;
use std::fmt::Display;
use std::path::{Path, PathBuf};
use std::{fs, io};

use encoding_rs::UTF_8;
use tempfile::NamedTempFile;

use self::terminal::Failure;
use crate::system::TEMPORARY_VARIABLE;
pub(crate) use crate::system::{sync_directory, temporary_directory};

/// Reads a text file: UTF-8, or UTF-16 with a byte order mark, as PowerShell writes it.
pub(crate) fn read_text(path: &Path) -> Result<String, Failure> {
    let failure = |cause: &dyn Display| Failure::from(format!("can't read {}: {cause}", path.display()));
    if is_standard(path) {
        return Err(failure(&"standard input can't be used here. Write ./- for a file of this name"));
    }
    let bytes = fs::read(path).map_err(|cause| failure(&cause))?;
    let (text, _, has_errors) = UTF_8.decode(&bytes);
    if has_errors { Err(failure(&"it is not UTF-8 text. Save it as UTF-8")) } else { Ok(text.into_owned()) }
}

/// The text of these bytes without a byte order mark. Invalid characters become `U+FFFD`.
pub(crate) fn decode_text(bytes: &[u8]) -> Cow<'_, str> {
    UTF_8.decode(bytes).0
}

pub(crate) const GZIP: &[u8] = b"\x1f\x8b";

/// How the others begin, from this byte on.
const OTHERS: [(usize, &[u8], &str); 5] = [
    (0, b"\x28\xb5\x2f\xfd", "is compressed by zstd: unpack it with unzstd"),
    (0, b"\xfd7zXZ\0", "is compressed by xz: unpack it with unxz"),
    (0, b"BZh", "is compressed by bzip2: unpack it with bunzip2"),
    (0, b"PK\x03\x04", "is a zip archive: unpack it with unzip"),
    (257, b"ustar", "is a tar archive: unpack it with tar"),
];

/// How to unpack a file that begins so. `None` if it is not packed, or by gzip.
pub(crate) fn packing_problem(start: &[u8]) -> Option<&'static str> {
    let is_packed =
        |(index, bytes, _): &&(usize, &[u8], _)| start.get(*index..).is_some_and(|rest| rest.starts_with(bytes));
    OTHERS.iter().find(is_packed).map(|(.., problem)| *problem)
}

/// A file that only this user can read. Dropping it deletes it.
pub(crate) struct NewFile {
    pub(crate) file: NamedTempFile,
    path: PathBuf,
}

impl NewFile {
    /// Fails if the path exists.
    pub(crate) fn create(path: &Path) -> io::Result<Self> {
        if path.symlink_metadata().is_ok() {
            return Err(io::Error::new(io::ErrorKind::AlreadyExists, "File exists"));
        }
        let prefix = with_ending(Path::new(path.file_name().unwrap_or_default()), ".");
        let name = tempfile::Builder::new()
            .prefix(&prefix)
            .suffix(".part")
            .make_in(directory(path), telemetry_files::create_private)?;
        Ok(Self { file: name, path: path.to_owned() })
    }

    /// Gives it its name.
    pub(crate) fn finish(self) -> io::Result<()> {
        self.file.as_file().sync_all()?;
        self.file.persist_noclobber(&self.path)?;
        sync_directory(&self.path)
    }
}

/// The directory of a file.
pub(crate) fn directory(path: &Path) -> &Path {
    path.parent().filter(|path| !path.as_os_str().is_empty()).unwrap_or(Path::new("."))
}

/// Such as `telemetry.sqlite-wal`.
pub(crate) fn with_ending(path: &Path, ending: &str) -> PathBuf {
    let mut name = OsString::from(path);
    name.push(ending);
    name.into()
}

/// Whether a command is to use standard input or output instead of a file.
pub(crate) fn is_standard(path: &Path) -> bool {
    path == Path::new("-")
}

pub(crate) fn temporary_failure(cause: &io::Error) -> String {
    let directory = temporary_directory();
    let directory = directory.display();
    let fix = format!("Name another directory in the variable {TEMPORARY_VARIABLE}");
    format!("can't write a temporary file in {directory}: {cause}. {fix}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_is_read_in_each_encoding() {
        let text = "{\"größe\": 1}\n";
        let utf16 =
            |convert: fn(u16) -> [u8; 2], text: &str| -> Vec<u8> { text.encode_utf16().flat_map(convert).collect() };
        let marked = format!("\u{feff}{text}");
        for bytes in [
            text.into(),
            marked.clone().into_bytes(),
            utf16(u16::to_le_bytes, &marked),
            utf16(u16::to_be_bytes, &marked),
        ] {
            assert_eq!(decode_text(&bytes), text, "{bytes:?}");
        }
        assert_eq!(decode_text(b"a\xff"), "a\u{fffd}");
        assert_eq!(decode_text(b""), "");
    }
}
