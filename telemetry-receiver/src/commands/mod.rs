//! The commands beside `serve`, and how they open a database. A receiver may be using it, except while `restore` replaces it.

pub(crate) mod backup;
pub(crate) mod catalogue;
pub(crate) mod import;
pub(crate) mod maintenance;
pub(crate) mod report_files;

use std::fs::{File, TryLockError};
use std::io;
use std::path::Path;

use crate::cli::options::DatabaseOptions;
use crate::files::terminal::{Failure, Passing, Progress};
use crate::store::database::lock::Lock;
use crate::store::database::{Location, Store, log};
use crate::system::{HOW_TO_STOP, WITH_ALL_RIGHTS};
use crate::values::day::Day;
use crate::values::identifier::Key;

/// Runs `work` while no other process changes the stored data. `work` opens the database, because `restore` replaces the file first.
pub(crate) async fn run_alone<T>(
    location: &Location,
    work: impl Future<Output = Result<T, Failure>>,
) -> Result<T, Failure> {
    // Refuses a file of another program, which gets no lock beside it.
    Store::is_new(location).await?;
    Lock::wait(location).await?.run(work).await
}

/// Finds a database that exists, and its key.
pub(crate) fn find(place: &DatabaseOptions) -> Result<(Location, Key), Failure> {
    Ok((existing(place.location()?)?, Key::read(&place.key_file()?)?))
}

/// Opens a database that exists.
pub(crate) async fn open(place: &DatabaseOptions) -> Result<(Store, Key), Failure> {
    let (location, key) = find(place)?;
    Ok((Store::open(&location, &key).await?, key))
}

/// Opens a database that exists, with all reports that an update may still have to move. Needs the lock.
pub(crate) async fn open_whole(place: &DatabaseOptions) -> Result<(Store, Key), Failure> {
    let (store, key) = open(place).await?;
    store.move_reports().await?;
    Ok((store, key))
}

/// Opens a database. Creates a missing file, with its key file.
pub(crate) async fn open_or_create(location: &Location, key_file: &Path) -> Result<(Store, Key), Failure> {
    let key = if Store::is_new(location).await? { Key::read_or_create(key_file) } else { Key::read(key_file) }?;
    Ok((Store::open_or_create(location, &key).await?, key))
}

/// A missing file is a mistake here.
pub(crate) fn existing(location: Location) -> Result<Location, Failure> {
    let Some(path) = location.file() else { return Ok(location) };
    log::check(path)?;
    match path.try_exists() {
        Ok(true) => Ok(location),
        Ok(false) => {
            let text = "name another one, or let `telemetry-receiver serve` create it";
            Err(format!("there is no database {}: {text}", path.display()).into())
        }
        Err(cause) => {
            let text = format!("Run this command {WITH_ALL_RIGHTS}, or give another --database");
            Err(format!("can't read the database {}: {cause}. {text}", path.display()).into())
        }
    }
}

/// Counts the days whose reports have changed, and shows how many are left. Days before `first` are older than `--retention`.
pub(crate) async fn count(store: &Store, first: Day) -> sqlx::Result<()> {
    let mut progress = Progress::default();
    let mut next = |day, left| {
        if left > 1 || progress.is_shown {
            progress.show(&format!("Counting {day}. Days left: {left}"));
        }
    };
    store.count_days_since(Day::today(), first, &mut next).await
}

/// Fails if a receiver uses the database of this key file. None can start as long as the result lives.
fn stop_others(key_file: &Path) -> Result<File, Failure> {
    lock(key_file, File::try_lock)?.ok_or_else(|| format!("the receiver is running: {HOW_TO_STOP}").into())
}

/// Lets `restore` know that a receiver uses the database of this key file, as long as the result lives. Fails while it restores.
pub(crate) fn note_running(key_file: &Path) -> Result<Option<File>, Failure> {
    match lock(key_file, File::try_lock_shared) {
        Ok(None) => Err(Passing("a backup is being restored: start the receiver afterwards".to_owned()).into()),
        // A missing file is created later.
        locked => Ok(locked.unwrap_or_default()),
    }
}

/// `None` if another program has the lock.
fn lock(path: &Path, lock: impl Fn(&File) -> Result<(), TryLockError>) -> Result<Option<File>, Failure> {
    let file = File::open(path).map_err(|cause| unwritable(path, &cause))?;
    match lock(&file) {
        Ok(()) => Ok(Some(file)),
        Err(TryLockError::WouldBlock) => Ok(None),
        Err(TryLockError::Error(cause)) => Err(unwritable(path, &cause)),
    }
}

fn unwritable(path: &Path, cause: &io::Error) -> Failure {
    let text = format!("Run this command {WITH_ALL_RIGHTS} if the database is the service's");
    format!("can't write {}: {cause}. {text}", path.display()).into()
}
