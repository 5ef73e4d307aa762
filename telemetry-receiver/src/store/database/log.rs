//! The log that SQLite writes beside a database, such as `telemetry.sqlite-wal`. It has the newest reports.
//!
//! SQLite applies a log to any database file beside it, and deletes a log without a database. To lose no reports, the receiver
//! first checks whether log and database belong together. <https://sqlite.org/fileformat2.html> describes both files.

use std::fs::{self, File};
use std::io::{self, BufReader, Read, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};

use super::error::StoreError;
use crate::files::with_ending;

/// The endings of the files that belong to a database: its log, and the journal that it has until it has a log.
pub(crate) const LOGS: [&str; 2] = ["-wal", "-journal"];

/// The ending of the log's index in shared memory, which SQLite can write again.
pub(crate) const INDEX: &str = "-shm";

/// Fails if the log beside this path belongs to another file.
pub(crate) fn check(path: &Path) -> Result<(), StoreError> {
    let log = with_ending(&file_of(path), LOGS[0]);
    match find_problem(path, &log) {
        Ok(Some(problem)) => Err(StoreError::OtherLog { log, problem }),
        // SQLite tells why it can't read them.
        _ => Ok(()),
    }
}

/// The file to which a link leads. The log is beside that.
pub(crate) fn file_of(path: &Path) -> PathBuf {
    let file = if path.is_symlink() { fs::canonicalize(path).ok() } else { None };
    file.unwrap_or_else(|| path.to_owned())
}

fn find_problem(path: &Path, log: &Path) -> io::Result<Option<&'static str>> {
    // The path may be a pipe, which can be read only once.
    while log.exists() {
        let start = start(path)?;
        let Some(log) = Log::read(log)? else { return Ok(None) };
        let problem = match &start {
            None => "is missing",
            Some(start) if start.is_empty() => "is empty",
            Some(start) if Header::read(start).is_none_or(|header| !log.belongs_to(&header)) => "was replaced",
            _ => return Ok(None),
        };
        // Another program may just have moved the log into the file.
        if self::start(path)? == start {
            return Ok(Some(problem));
        }
    }
    Ok(None)
}

/// The first bytes of a file, or `None` if it is missing.
fn start(path: &Path) -> io::Result<Option<Vec<u8>>> {
    let mut start = Vec::new();
    match File::open(path) {
        Err(cause) if cause.kind() == io::ErrorKind::NotFound => return Ok(None),
        file => _ = file?.take(HEADER as u64).read_to_end(&mut start)?,
    }
    Ok(Some(start))
}

/// The length of a database's header.
pub(crate) const HEADER: usize = 100;

/// The first bytes of each database.
pub(crate) const MAGIC: &[u8] = b"SQLite format 3\0";

/// The place of the number that programs can give to a database, as `PRAGMA user_version` does.
const NUMBER: usize = 60;

/// The header on the first page of a database.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Header {
    page_size: u32,
    pages: u32,
    schema: u32,
    number: u32,
}

impl Header {
    /// `None` if a database does not begin so.
    pub(crate) fn read(start: &[u8]) -> Option<Self> {
        let start = start.get(..HEADER).filter(|start| start.starts_with(MAGIC))?;
        // The largest size does not fit into its two bytes.
        let page_size = match word(start, 16) >> 16 {
            1 => 1 << 16,
            size => size,
        };
        Some(Self { page_size, pages: word(start, 28), schema: word(start, 40), number: word(start, NUMBER) })
    }

    /// The length of the database, in bytes.
    pub(crate) fn length(&self) -> u64 {
        u64::from(self.page_size) * u64::from(self.pages)
    }
}

/// Gives a copy its own number, so that it is never used with the log of another one. Nobody may have opened it.
pub(crate) fn set_number(path: &Path) -> io::Result<()> {
    let number = getrandom::u32().map_err(|cause| io::Error::other(cause.to_string()))?;
    let mut file = File::options().write(true).open(path)?;
    file.seek(SeekFrom::Start(NUMBER as u64))?;
    file.write_all(&number.to_be_bytes())?;
    file.sync_all()
}

/// The complete transactions of a log.
#[derive(Debug, PartialEq, Eq)]
struct Log {
    /// How many pages the database has after them.
    pages: u32,
    /// From the first page, if they changed it.
    header: Option<Header>,
}

impl Log {
    /// `None` if there is no transaction.
    fn read(path: &Path) -> io::Result<Option<Self>> {
        let mut file = match File::open(path) {
            Err(cause) if cause.kind() == io::ErrorKind::NotFound => return Ok(None),
            file => BufReader::with_capacity(1 << 16, file?),
        };
        let mut start = [0; 32];
        if file.read_exact(&mut start).is_err() {
            return Ok(None);
        }
        let mut checksum =
            Checksum { read: if start[3] & 1 == 1 { u32::from_be_bytes } else { u32::from_le_bytes }, sums: [0; 2] };
        checksum.add(&start[..24]);
        if checksum.sums != [word(&start, 24), word(&start, 28)] {
            return Ok(None);
        }
        let mut page = vec![0; 24 + word(&start, 8) as usize];
        let (mut log, mut header) = (None, None);
        // Behind the last transaction there may be older ones, with other numbers.
        while file.read_exact(&mut page).is_ok() && page[8..16] == start[16..24] {
            checksum.add(&page[..8]);
            checksum.add(&page[24..]);
            if checksum.sums != [word(&page, 16), word(&page, 20)] {
                break;
            }
            if word(&page, 0) == 1 {
                header = Header::read(&page[24..]);
            }
            // Only the last page of a transaction has this number.
            let pages = word(&page, 4);
            if pages > 0 {
                log = Some(Self { pages, header });
            }
        }
        Ok(log)
    }

    fn belongs_to(&self, file: &Header) -> bool {
        match self.header {
            // SQLite increases the number of the schema in each copy. Copies of this release have their own number, too.
            Some(header) => header.number == file.number && header.schema >= file.schema,
            // Whatever changes the length also changes the first page.
            None => self.pages == file.pages,
        }
    }
}

struct Checksum {
    read: fn([u8; 4]) -> u32,
    sums: [u32; 2],
}

impl Checksum {
    fn add(&mut self, bytes: &[u8]) {
        let [mut one, mut other] = self.sums;
        for pair in bytes.as_chunks::<4>().0.as_chunks::<2>().0 {
            one = one.wrapping_add((self.read)(pair[0])).wrapping_add(other);
            other = other.wrapping_add((self.read)(pair[1])).wrapping_add(one);
        }
        self.sums = [one, other];
    }
}

fn word(bytes: &[u8], index: usize) -> u32 {
    bytes[index..].first_chunk().map_or(0, |bytes| u32::from_be_bytes(*bytes))
}
