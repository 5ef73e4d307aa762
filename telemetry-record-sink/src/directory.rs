//! The directory of a record, and the names of its files. Opens only files that a record could have created.

use std::fmt;
use std::str::FromStr;
use std::time::SystemTime;

use jiff::civil::Date;

#[cfg(not(unix))]
pub(crate) use self::elsewhere::Directory;
#[cfg(unix)]
pub(crate) use self::unix::Directory;
use crate::line::date_time;

/// The name of a file. There is one for each month, and more if a month exceeds the size limit. Sorts by age.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct FileName {
    month: String,
    number: u32,
}

const SUFFIX: &str = ".jsonl";

/// The length of `2026-11`.
const MONTH: usize = 7;

impl FileName {
    /// The first file of the month of a moment.
    pub(crate) fn first_at(now: SystemTime) -> Self {
        Self { month: date_time(now).chars().take(MONTH).collect(), number: 1 }
    }

    /// The next file of the same month.
    pub(crate) fn next(&self) -> Self {
        Self { month: self.month.clone(), number: self.number.saturating_add(1) }
    }

    pub(crate) fn is_of_month_before(&self, other: &Self) -> bool {
        self.month < other.month
    }

    pub(crate) fn is_same_month(&self, other: &Self) -> bool {
        self.month == other.month
    }
}

impl fmt::Display for FileName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.number {
            1 => write!(f, "{}{SUFFIX}", self.month),
            number => write!(f, "{}.{number}{SUFFIX}", self.month),
        }
    }
}

/// Other files in the directory are ignored.
impl FromStr for FileName {
    type Err = ();

    fn from_str(text: &str) -> Result<Self, ()> {
        let stem = text.strip_suffix(SUFFIX).ok_or(())?;
        let (month, number) = stem.split_once('.').unwrap_or((stem, "1"));
        let name = Self { month: month.to_owned(), number: number.parse().map_err(drop)? };
        let is_month = month.len() == MONTH && format!("{month}-01").parse::<Date>().is_ok();
        (is_month && name.to_string() == text).then_some(name).ok_or(())
    }
}

#[cfg(unix)]
mod unix {
    use std::fs::{DirBuilder, File};
    use std::io;
    use std::os::unix::fs::{DirBuilderExt, MetadataExt, PermissionsExt};
    use std::path::Path;

    use rustix::fs::{AtFlags, Dir, FlockOperation, Mode, OFlags};
    use rustix::io::Errno;
    use telemetry_files::{Access, check_owner, give_to_owner};

    use super::FileName;

    /// An open directory, so that replacing it at its path has no effect.
    #[derive(Debug)]
    pub(crate) struct Directory(File);

    impl Directory {
        /// Opens the directory. Creates it with mode 0700 if it is missing.
        pub(crate) fn make(path: &Path) -> io::Result<Self> {
            if let Ok(directory) = Self::open(path) {
                return Ok(directory);
            }
            DirBuilder::new().recursive(true).mode(0o700).create(path)?;
            let directory = Self::open(path)?;
            // Sync the parent, so that the new directory survives a power failure.
            if let Ok(parent) = File::open(path.join("..")) {
                give_to_owner(&directory.0, &parent.metadata()?);
                parent.sync_all()?;
            }
            Ok(directory)
        }

        pub(crate) fn open(path: &Path) -> io::Result<Self> {
            let flags = OFlags::RDONLY | OFlags::DIRECTORY | OFlags::NOFOLLOW | OFlags::CLOEXEC;
            let opened = rustix::fs::open(path, flags, Mode::empty()).map_err(|cause| match cause {
                Errno::LOOP | Errno::NOTDIR => io::Error::other("it is not a directory: remove it"),
                cause => cause.into(),
            })?;
            Ok(Self(opened.into()))
        }

        /// Fails if the directory can't be written, or is missing and can't be created.
        pub(crate) fn check_access(path: &Path) -> io::Result<()> {
            let found = path.ancestors().find(|path| path.symlink_metadata().is_ok());
            if found == Some(path) {
                Self::open(path)?;
            }
            let directory = found.unwrap_or(Path::new("")).join(".");
            Ok(rustix::fs::access(directory, rustix::fs::Access::WRITE_OK | rustix::fs::Access::EXEC_OK)?)
        }

        /// The files of the record, oldest first.
        pub(crate) fn names(&self) -> io::Result<Vec<FileName>> {
            let mut names = Vec::new();
            for entry in Dir::read_from(&self.0)? {
                names.extend(entry?.file_name().to_str().ok().and_then(|name| name.parse().ok()));
            }
            names.sort();
            Ok(names)
        }

        /// Opens a file for reading. Links to it are allowed, because backups can share files.
        pub(crate) fn read(&self, name: &FileName) -> io::Result<File> {
            let name = name.to_string();
            telemetry_files::open(&self.0, Path::new(&name), Access::Read).map_err(|cause| named(&name, cause))
        }

        /// Opens a file for reading and appending. Creates it with mode 0600 if it is missing.
        pub(crate) fn append(&self, name: &str) -> io::Result<File> {
            let (opened, directory) =
                (telemetry_files::open(&self.0, Path::new(name), Access::Append), self.0.metadata()?);
            let checked = opened.and_then(|file| check_owner(&file, &directory).map(|()| file));
            let file = checked.map_err(|cause| named(name, cause))?;
            give_to_owner(&file, &directory);
            if file.metadata()?.mode() & 0o777 != 0o600 {
                file.set_permissions(PermissionsExt::from_mode(0o600))?;
            }
            Ok(file)
        }

        pub(crate) fn remove(&self, name: &FileName) -> io::Result<()> {
            Ok(rustix::fs::unlinkat(&self.0, name.to_string(), AtFlags::empty())?)
        }

        /// The size of a file. Does not follow links.
        pub(crate) fn size(&self, name: &FileName) -> io::Result<u64> {
            let found = rustix::fs::statat(&self.0, name.to_string(), AtFlags::SYMLINK_NOFOLLOW)?;
            Ok(u64::try_from(found.st_size).unwrap_or_default())
        }

        /// Waits until no other process has locked the file with this name. Closing the returned file unlocks it.
        pub(crate) fn lock(&self, name: &str) -> io::Result<File> {
            let file = self.append(name)?;
            rustix::io::retry_on_intr(|| rustix::fs::flock(&file, FlockOperation::LockExclusive))?;
            Ok(file)
        }

        /// Syncs the directory, so that new files survive a power failure.
        pub(crate) fn sync(&self) -> io::Result<()> {
            self.0.sync_all()
        }
    }

    /// Adds the file's name, except to errors of the system.
    fn named(name: &str, cause: io::Error) -> io::Error {
        if cause.raw_os_error().is_some() { cause } else { io::Error::other(format!("{name} there: {cause}")) }
    }
}

/// Other systems. Access rights come from the parent directory.
#[cfg(any(not(unix), test))]
mod elsewhere {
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

        pub(crate) fn remove(&self, name: &FileName) -> io::Result<()> {
            fs::remove_file(self.path(name))
        }

        pub(crate) fn size(&self, name: &FileName) -> io::Result<u64> {
            Ok(fs::metadata(self.path(name))?.len())
        }

        /// Waits until no other process has locked the file with this name. Closing the returned file unlocks it.
        #[allow(clippy::incompatible_msrv, reason = "the manual asks for a newer compiler on these systems")]
        pub(crate) fn lock(&self, name: &str) -> io::Result<File> {
            let file = self.append(name)?;
            file.lock()?;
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
}

#[cfg(test)]
mod tests {
    use std::fs::File;
    use std::io::{Read, Write};

    use super::elsewhere::Directory;
    use super::*;

    #[test]
    fn other_names_are_ignored() {
        for text in
            ["lock", ".jsonl", "2026-13.jsonl", "2026-1.jsonl", "2026-01.1.jsonl", "2026-01.02.jsonl", "2026-01.jsonl~"]
        {
            assert_eq!(text.parse::<FileName>(), Err(()), "{text}");
        }
    }

    /// Tests the directory of Windows on every system.
    #[test]
    fn files_are_written_at_their_end_and_listed_by_age() {
        let temp = tempfile::tempdir().unwrap();
        assert!(Directory::open(&temp.path().join("record")).is_err());
        Directory::check_access(&temp.path().join("record")).unwrap();
        let directory = Directory::make(&temp.path().join("record")).unwrap();
        for name in ["2026-01.10.jsonl", "2026-01.9.jsonl", "lock"] {
            directory.append(name).unwrap().write_all(b"one\ntorn").unwrap();
            directory.append(name).unwrap().set_len(4).unwrap();
            directory.append(name).unwrap().write_all(b"two\n").unwrap();
        }
        let names = directory.names().unwrap();
        assert_eq!(names.iter().map(FileName::to_string).collect::<Vec<_>>(), ["2026-01.9.jsonl", "2026-01.10.jsonl"]);
        let read = |mut file: File| file.read_to_string(&mut String::new()).unwrap();
        assert_eq!((directory.size(&names[0]).unwrap(), read(directory.read(&names[0]).unwrap())), (8, 8));
        directory.lock("lock").unwrap();
        Directory::check_access(&temp.path().join("record/lock")).unwrap_err();
        directory.sync().unwrap();
        directory.remove(&names[0]).unwrap();
        assert_eq!(directory.names().unwrap(), names[1..]);
    }
}
