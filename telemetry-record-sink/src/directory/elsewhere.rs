//! The directory on other systems, such as Windows. Its access rights come from its parent.

use std::fs::{self, File, OpenOptions};
use std::io::{self, Seek, SeekFrom};
use std::path::{Path, PathBuf};

use super::FileName;

#[derive(Debug)]
pub(crate) struct Directory(PathBuf);

impl Directory {
    /// Opens the directory. Creates it if it is missing.
    pub(crate) fn make(path: &Path) -> io::Result<Self> {
        fs::create_dir_all(path)?;
        Self::open(path)
    }

    pub(crate) fn open(path: &Path) -> io::Result<Self> {
        fs::read_dir(path)?;
        Ok(Self(path.to_owned()))
    }

    /// Fails if the path is not a directory.
    pub(crate) fn check_access(path: &Path) -> io::Result<()> {
        match Self::open(path) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
            _ => Ok(()),
        }
    }

    /// The files of the record, oldest first.
    pub(crate) fn names(&self) -> io::Result<Vec<FileName>> {
        let mut names = Vec::new();
        for entry in fs::read_dir(&self.0)? {
            names.extend(entry?.file_name().to_str().and_then(|name| name.parse().ok()));
        }
        names.sort();
        Ok(names)
    }

    pub(crate) fn read(&self, name: &FileName) -> io::Result<File> {
        File::open(self.path(name))
    }

    /// Opens a file for reading, and for writing at its end. Windows can't truncate a file that is open for appending.
    pub(crate) fn append(&self, name: &str) -> io::Result<File> {
        let mut file =
            OpenOptions::new().read(true).write(true).create(true).truncate(false).open(self.0.join(name))?;
        file.seek(SeekFrom::End(0))?;
        Ok(file)
    }

    /// Fails if this file exists, and [`append`](Self::append) would refuse it. Changes nothing.
    pub(crate) fn check_append(&self, name: &str) -> io::Result<()> {
        match OpenOptions::new().read(true).write(true).open(self.0.join(name)) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
            _ => Ok(()),
        }
    }

    pub(crate) fn remove(&self, name: &FileName) -> io::Result<()> {
        fs::remove_file(self.path(name))
    }

    pub(crate) fn size(&self, name: &FileName) -> io::Result<u64> {
        Ok(fs::metadata(self.path(name))?.len())
    }

    /// Waits until no other process has locked the file with this name. Closing the returned file unlocks it.
    pub(crate) fn lock(&self, name: &str) -> io::Result<File> {
        let file = self.append(name)?;
        // The standard library's `File::lock` needs Rust 1.89.
        fs4::FileExt::lock(&file)?;
        Ok(file)
    }

    /// The system syncs it.
    pub(crate) fn sync(&self) -> io::Result<()> {
        Ok(())
    }

    fn path(&self, name: &FileName) -> PathBuf {
        self.0.join(name.to_string())
    }
}
