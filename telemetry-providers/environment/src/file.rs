//! Reads files with a size limit, and without blocking on pipes.

use std::fmt::Display;
use std::fs::File;
use std::io::Read;
use std::path::Path;

/// Files in `/proc` report a size of 0, so the buffer can't be sized from their metadata.
const INITIAL_CAPACITY: usize = 4096;

/// [`read_small`] accepts only files that are shorter than this.
const SMALL_BYTES: usize = 128;

/// Returns the whole file, or `None` if it is longer than `limit`. A pipe without a writer is empty.
pub(crate) fn read(path: &Path, limit: usize) -> Option<Vec<u8>> {
    let mut bytes = Vec::with_capacity(INITIAL_CAPACITY.min(limit) + 1);

    // Read one extra byte to detect a file that exceeds the limit.
    open(path)?.take(u64::try_from(limit).ok()? + 1).read_to_end(&mut bytes).ok()?;
    (bytes.len() <= limit).then_some(bytes)
}

/// Reads `/proc/PROCESS/NAME` under `root`. `process` is a PID or `self`.
pub(crate) fn read_proc(root: &Path, process: impl Display, name: &str, limit: usize) -> Option<Vec<u8>> {
    read(&root.join("proc").join(process.to_string()).join(name), limit)
}

/// Returns the text of a small file, such as a cgroup setting, or `None` if it is too long or isn't UTF-8.
pub(crate) fn read_small(path: &Path) -> Option<String> {
    String::from_utf8(read(path, SMALL_BYTES - 1)?).ok()
}

/// Opens a file without blocking on a FIFO or acquiring a controlling terminal.
#[cfg(unix)]
fn open(path: &Path) -> Option<File> {
    use rustix::fs::{Mode, OFlags};

    let flags = OFlags::RDONLY | OFlags::CLOEXEC | OFlags::NOCTTY | OFlags::NONBLOCK;
    rustix::fs::open(path, flags, Mode::empty()).ok().map(File::from)
}

#[cfg(not(unix))]
fn open(path: &Path) -> Option<File> {
    File::open(path).ok()
}

#[cfg(test)]
pub(crate) mod fixture {
    use tempfile::TempDir;

    /// Creates a temporary directory from pairs of paths and file contents.
    pub(crate) fn tree(files: &[(&str, &str)]) -> TempDir {
        let root = tempfile::tempdir().unwrap();
        for (path, text) in files {
            let path = root.path().join(path);
            std::fs::create_dir_all(path.parent().unwrap()).unwrap();
            std::fs::write(path, text).unwrap();
        }
        root
    }

    /// Extends a file to 100 MB. It is sparse, so it uses no extra disk space.
    #[cfg(target_os = "linux")]
    pub(crate) fn grow(root: &TempDir, path: &str) {
        std::fs::File::options().append(true).open(root.path().join(path)).unwrap().set_len(100_000_000).unwrap();
    }
}

#[cfg(test)]
mod tests {
    use super::fixture::tree;
    use super::*;

    #[test]
    fn read_rejects_oversized_files_instead_of_truncating() {
        let long = "x".repeat(3 * INITIAL_CAPACITY);
        for (text, limit) in [("", 0), ("abc", 4), ("abcd", 4), (&long, long.len())] {
            let root = tree(&[("file", text)]);
            assert_eq!(read(&root.path().join("file"), limit).as_deref(), Some(text.as_bytes()), "{limit}");
        }

        for (text, limit) in [("abcde", 4), (&long, long.len() - 1)] {
            assert_eq!(read(&tree(&[("file", text)]).path().join("file"), limit), None, "{limit}");
        }
    }

    #[test]
    fn read_small_rejects_oversized_files_instead_of_truncating() {
        for length in [0, 1, SMALL_BYTES - 1, SMALL_BYTES, 9 * SMALL_BYTES] {
            let text = "1".repeat(length);
            let read = read_small(&tree(&[("file", &text)]).path().join("file"));
            assert_eq!(read, (length < SMALL_BYTES).then_some(text));
        }
    }

    #[test]
    fn reading_a_directory_missing_file_or_dev_zero_returns_none() {
        for path in ["/", "/missing", "", "/dev/zero"] {
            assert_eq!(read(Path::new(path), 1 << 16), None, "{path}");
            assert_eq!(read_small(Path::new(path)), None, "{path}");
        }
    }

    #[test]
    #[cfg(target_os = "linux")]
    fn pipes_do_not_block() {
        use rustix::fs::{CWD, Mode, mkfifoat};

        let root = tree(&[]);
        let pipe = root.path().join("pipe");
        mkfifoat(CWD, &pipe, Mode::RUSR | Mode::WUSR).unwrap();

        let (done, waiting) = std::sync::mpsc::channel();
        std::thread::Builder::new().spawn(move || done.send(read(&pipe, 9))).unwrap();
        assert_eq!(waiting.recv_timeout(std::time::Duration::from_mins(1)), Ok(Some(Vec::new())));
    }
}
