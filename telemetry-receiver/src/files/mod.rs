//! File helpers: text decoding, archive detection and atomic file creation.

pub(crate) mod live;
pub(crate) mod temporary;

use std::borrow::Cow;
use std::ffi::OsString;
use std::fmt::Display;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use encoding_rs::UTF_8;
use tempfile::NamedTempFile;

use self::temporary::Temporary;
use crate::failure::BoxError;
use crate::system::{TEMPORARY_VARIABLE, temporary_directory};

/// Reads a text file: UTF-8, or UTF-16 with a byte order mark, as PowerShell writes it.
pub(crate) fn read_text(path: &Path) -> Result<String, BoxError> {
    let unreadable = |cause: &dyn Display| BoxError::from(format!("can't read {}: {cause}", path.display()));
    if is_stdio(path) {
        return Err(unreadable(&"standard input isn't supported here (use ./- for a file named -)"));
    }

    let bytes = fs::read(path).map_err(|cause| unreadable(&cause))?;
    let (text, _encoding, has_errors) = UTF_8.decode(&bytes);
    if has_errors {
        return Err(unreadable(&"expected UTF-8 text"));
    }
    Ok(text.into_owned())
}

/// Decodes text, stripping any byte order mark. Invalid sequences become `U+FFFD`.
pub(crate) fn decode_text(bytes: &[u8]) -> Cow<'_, str> {
    UTF_8.decode(bytes).0
}

/// The gzip magic number.
pub(crate) const GZIP: &[u8] = b"\x1f\x8b";

/// An unsupported archive or compression format.
struct ArchiveFormat {
    /// The signature's byte offset in the file.
    offset: usize,
    signature: &'static [u8],
    /// Why the file can't be read, and the fix.
    problem: &'static str,
}

const ARCHIVE_FORMATS: [ArchiveFormat; 5] = [
    ArchiveFormat {
        offset: 0,
        signature: b"\x28\xb5\x2f\xfd",
        problem: "the file is compressed with zstd. Fix: decompress it with unzstd",
    },
    ArchiveFormat {
        offset: 0,
        signature: b"\xfd7zXZ\0",
        problem: "the file is compressed with xz. Fix: decompress it with unxz",
    },
    ArchiveFormat {
        offset: 0,
        signature: b"BZh",
        problem: "the file is compressed with bzip2. Fix: decompress it with bunzip2",
    },
    ArchiveFormat {
        offset: 0,
        signature: b"PK\x03\x04",
        problem: "the file is a zip archive. Fix: extract it with unzip",
    },
    ArchiveFormat { offset: 257, signature: b"ustar", problem: "the file is a tar archive. Fix: extract it with tar" },
];

/// Returns an error message if `start` belongs to an archive or compressed file other than gzip.
pub(crate) fn archive_problem(start: &[u8]) -> Option<&'static str> {
    let has_signature =
        |format: &&ArchiveFormat| start.get(format.offset..).is_some_and(|rest| rest.starts_with(format.signature));
    ARCHIVE_FORMATS.iter().find(has_signature).map(|format| format.problem)
}

/// A new file that only its owner can read. It has a temporary name until finished, and is deleted if dropped.
pub(crate) struct NewFile {
    pub(crate) file: NamedTempFile,
    path: PathBuf,
    _partial: Temporary,
    _lock: File,
}

impl NewFile {
    /// Fails if the path exists.
    pub(crate) fn create(path: &Path) -> io::Result<Self> {
        temporary::delete_abandoned(path);
        if path.symlink_metadata().is_ok() {
            return Err(io::Error::new(io::ErrorKind::AlreadyExists, "the file already exists"));
        }

        let (file, lock) = temporary::create_partial(path)?;
        let partial = Temporary::file(file.path());
        Ok(Self { file, path: path.to_owned(), _partial: partial, _lock: lock })
    }

    /// Syncs the file and moves it to its final path.
    pub(crate) fn finish(self) -> io::Result<()> {
        telemetry_files::sync(self.file.as_file())?;
        self.file.persist_noclobber(&self.path)?;
        telemetry_files::sync_directory_of(&self.path)
    }
}

/// Returns the parent directory, or `.` for a bare file name.
pub(crate) fn directory(path: &Path) -> &Path {
    path.parent().filter(|path| !path.as_os_str().is_empty()).unwrap_or(Path::new("."))
}

/// Appends a suffix to a file name, such as `-wal` to `telemetry.sqlite`.
pub(crate) fn with_suffix(path: &Path, ending: &str) -> PathBuf {
    let mut name = OsString::from(path);
    name.push(ending);
    name.into()
}

/// Returns `true` if the path is `-`, meaning standard input or output.
pub(crate) fn is_stdio(path: &Path) -> bool {
    path == Path::new("-")
}

/// Returns `true` if both paths lead to the same existing file.
pub(crate) fn is_same_file(one: &Path, other: &Path) -> bool {
    matches!((one.canonicalize(), other.canonicalize()), (Ok(one), Ok(other)) if one == other)
}

/// The message for a temporary file that can't be written.
pub(crate) fn temporary_failure(cause: &io::Error) -> String {
    let directory = temporary_directory();
    let directory = directory.display();
    let fix = format!("Fix: set {TEMPORARY_VARIABLE} to a different directory");
    format!("can't write a temporary file in {directory}: {cause}. {fix}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn decodes_utf8_and_utf16() {
        let text = "{\"größe\": 1}\n";
        let with_mark = format!("\u{feff}{text}");
        let utf16_little_endian: Vec<u8> = with_mark.encode_utf16().flat_map(u16::to_le_bytes).collect();
        let utf16_big_endian: Vec<u8> = with_mark.encode_utf16().flat_map(u16::to_be_bytes).collect();

        assert_eq!(decode_text(text.as_bytes()), text);
        assert_eq!(decode_text(with_mark.as_bytes()), text);
        assert_eq!(decode_text(&utf16_little_endian), text);
        assert_eq!(decode_text(&utf16_big_endian), text);
        assert_eq!(decode_text(b""), "");
    }

    #[test]
    fn an_invalid_byte_is_replaced() {
        assert_eq!(decode_text(b"a\xff"), "a\u{fffd}");
    }
}
