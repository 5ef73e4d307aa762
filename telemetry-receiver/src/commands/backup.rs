//! `backup` and `restore`: copies of a database file.

use std::fs::{self, File};
use std::io::{self, IsTerminal, Read};
use std::path::{Path, PathBuf};

use super::unwritable;
use crate::cli::options::{BackupOptions, RestoreOptions};
use crate::commands;
use crate::files::terminal::{self, Failure, print};
use crate::files::{
    GZIP, NewFile, directory, is_standard, packing_problem, sync_directory, temporary_directory, with_ending,
};
use crate::store::database::Store;
use crate::store::database::backup::{copy_file, empty_log};
use crate::store::database::error::{Problem, StoreError};
use crate::store::database::lock::Lock;
use crate::store::database::log::{self, HEADER, Header, INDEX, LOGS, MAGIC};
use crate::system;
use crate::values::identifier::Key;

pub(crate) async fn backup(options: BackupOptions) -> Result<(), Failure> {
    let is_output = is_standard(&options.file);
    if is_output && io::stdout().is_terminal() {
        return Err("a terminal can't show a backup: name a file, or send the output to another program".into());
    }
    let (store, _) = commands::open(&options.place).await?;
    if is_output {
        let mut copy = tempfile::NamedTempFile::new_in(temporary_directory())?;
        store.backup(copy.path()).await?;
        store.close().await;
        return Ok(terminal::finish(io::copy(&mut copy, &mut io::stdout()).map(drop))?);
    }
    let uncreated = |cause| StoreError::Create { path: options.file.clone(), cause };
    let new = NewFile::create(&options.file).map_err(uncreated)?;
    store.backup(new.file.path()).await.map_err(|cause| match cause.problem() {
        // The database can be on another disk.
        Some(Problem::FullDisk) => uncreated(io::ErrorKind::StorageFull.into()),
        _ => cause,
    })?;
    store.close().await;
    new.finish().map_err(uncreated)?;
    let key_file = options.place.key_file()?;
    print(&format!("Wrote {}. It can be used only with a copy of {}", options.file.display(), key_file.display()))?;
    Ok(())
}

pub(crate) async fn restore(options: RestoreOptions) -> Result<(), Failure> {
    let (location, key_file) = (options.place.location()?, options.place.key_file()?);
    let path = location.file().ok_or("use pg_restore for a PostgreSQL database")?;
    // If it is a link, it stays one.
    let path = &log::file_of(path);
    let key = Key::read(&key_file)?;
    let _lock = commands::stop_others(&key_file)?;
    let _alone = Lock::wait(&location).await?;
    let new = with_ending(path, ".new");
    delete(&new);
    let replaced = match prepare(&options.file, &new, &key).await {
        Ok(()) => replace(path, &new).await.map_err(|cause| unwritable(path, &cause)),
        Err(cause) => Err(cause),
    };
    delete(&new);
    print(&format!("Restored {}{}", path.display(), replaced?))?;
    Ok(())
}

/// Deletes a database that no program uses, if it exists.
fn delete(path: &Path) {
    ["", LOGS[0], LOGS[1], INDEX].iter().for_each(|ending| _ = fs::remove_file(with_ending(path, ending)));
}

/// Writes a checked copy of the backup beside the database, for the database's owner.
async fn prepare(backup: &Path, new: &Path, key: &Key) -> Result<(), Failure> {
    let refuse = |problem: &str| Err(format!("the backup {} {problem}", backup.display()).into());
    let unreadable = |cause: io::Error| format!("can't read {}: {cause}", backup.display());
    let input = if is_standard(backup) { Some(read_input()?) } else { None };
    let file = input.as_ref().map_or(backup, |input| input.path());
    log::check(file)?;
    if let Some(problem) = find_problem(file).map_err(unreadable)? {
        return refuse(problem);
    }
    let opened = match copy_file(file, new).await {
        Ok(()) => Store::open_backup(new, key).await,
        Err(cause) => Err(cause),
    };
    match opened {
        Err(StoreError::OtherFile) => return refuse("belongs to another program: name a file that `backup` wrote"),
        Err(cause) if matches!(cause.problem(), Some(Problem::Damaged)) => {
            return refuse("is damaged: use another one");
        }
        store => store?.close().await,
    }
    let finish = || {
        system::give_to_directory_owner(new)?;
        if LOGS.iter().any(|ending| with_ending(new, ending).exists()) {
            return Err(io::ErrorKind::StorageFull.into());
        }
        log::set_number(new)
    };
    finish().map_err(|cause| unwritable(new, &cause))
}

fn read_input() -> io::Result<tempfile::NamedTempFile> {
    let mut file = tempfile::NamedTempFile::new_in(temporary_directory())?;
    io::copy(&mut io::stdin(), &mut file)?;
    Ok(file)
}

/// Why this file can't be a database.
fn find_problem(path: &Path) -> io::Result<Option<&'static str>> {
    let (mut file, mut start) = (File::open(path)?, Vec::new());
    let has_log = with_ending(&log::file_of(path), LOGS[0]).exists();
    (&mut file).take(512).read_to_end(&mut start)?;
    let problem = match Header::read(&start) {
        // The end may be in the log.
        Some(header) if !has_log && file.metadata()?.len() < header.length() => "is incomplete: copy it again",
        Some(_) => return Ok(None),
        None if start.is_empty() => "is empty: use another one",
        None if start.starts_with(&MAGIC[..start.len().min(MAGIC.len())]) && start.len() < HEADER => {
            "is incomplete: copy it again"
        }
        None if Key::read(path).is_ok() => "is a key file: name the backup of the database",
        None if start.starts_with(GZIP) => "is compressed by gzip: unpack it with gunzip",
        None => packing_problem(&start).unwrap_or("belongs to another program: name a file that `backup` wrote"),
    };
    Ok(Some(problem))
}

/// Replaces the database with the new file, and returns a message about the old one. Whenever this ends, the old database is
/// complete under one of its names.
async fn replace(path: &Path, new: &Path) -> io::Result<String> {
    if log::check(path).is_ok() {
        // If this fails, the log moves with the file.
        let _ = empty_log(path).await;
    }
    let (kept, mut message) = (with_ending(path, ".replaced"), String::new());
    let logs = LOGS.iter().filter(|ending| with_ending(path, ending).exists()).collect::<Vec<_>>();
    if path.exists() || !logs.is_empty() {
        message = format!(". The database of before is {}: delete it when you don't need it", kept.display());
        if let Some(numbered) = number_earlier(&kept)? {
            message += &format!(". The one before that is now {}", numbered.display());
        }
    }
    if path.exists() {
        // Not all file systems have links.
        if fs::hard_link(path, &kept).is_err() {
            fs::copy(path, &kept)?;
            // Windows syncs only files that are open for writing.
            File::options().write(true).open(&kept)?.sync_all()?;
        }
        sync_directory(path)?;
    }
    for ending in logs {
        fs::rename(with_ending(path, ending), with_ending(&kept, ending))?;
    }
    let _ = fs::remove_file(with_ending(path, INDEX));
    fs::rename(new, path)?;
    sync_directory(path)?;
    Ok(message)
}

/// Gives the next number to a database that was replaced earlier.
fn number_earlier(kept: &Path) -> io::Result<Option<PathBuf>> {
    let prefix = format!("{}.", kept.file_name().unwrap_or_default().display());
    let names: Vec<_> =
        fs::read_dir(directory(kept))?.filter_map(|file| file.ok()?.file_name().into_string().ok()).collect();
    let numbers = names.iter().filter_map(|name| name.strip_prefix(&prefix)?.split('-').next()?.parse::<u32>().ok());
    let numbered = with_ending(kept, &format!(".{}", numbers.max().unwrap_or_default() + 1));
    let mut has_moved = false;
    for ending in [LOGS[0], LOGS[1], ""] {
        match fs::rename(with_ending(kept, ending), with_ending(&numbered, ending)) {
            Err(cause) if cause.kind() == io::ErrorKind::NotFound => {}
            moved => has_moved |= moved.map(|()| true)?,
        }
    }
    Ok(has_moved.then_some(numbered))
}
