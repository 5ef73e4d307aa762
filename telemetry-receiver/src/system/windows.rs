//! Windows. `unix.rs` says what each item is for.

use std::fs::{File, Metadata};
use std::os::windows::fs::MetadataExt;
use std::os::windows::io::AsHandle;
use std::path::{Path, PathBuf};
use std::{env, future, io};

use tokio::signal::windows::{ctrl_break, ctrl_c, ctrl_close, ctrl_shutdown};

use crate::failure::Failure;

pub(crate) const WITH_ALL_RIGHTS: &str = "as an administrator";

pub(crate) const HOW_TO_STOP: &str = "stop it first";

pub(crate) const TEMPORARY_VARIABLE: &str = "TMP";

/// The console of Windows Server would print the codes of the colours.
pub(crate) fn has_colours() -> bool {
    false
}

pub(crate) fn temporary_directory() -> PathBuf {
    env::temp_dir()
}

pub(crate) fn standard_input() -> io::Result<File> {
    Ok(io::stdin().as_handle().try_clone_to_owned()?.into())
}

/// Windows has no such limit for sockets.
pub(crate) fn allow_open_files(wanted: u32) -> u32 {
    wanted
}

/// It is an empty file beside the key file. Windows enforces locks, so nobody else could read a key file that is locked.
pub(crate) fn open_restore_lock(key_file: &Path) -> io::Result<File> {
    File::options().write(true).create(true).truncate(false).open(key_file.with_added_extension("lock"))
}

pub(crate) fn belongs_to_root(_file: &Metadata) -> bool {
    false
}

/// A file inherits the access rights of its directory.
pub(crate) fn give_to_owner_of(_model: &Metadata, _file: &File) -> io::Result<()> {
    Ok(())
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) struct FileVersion {
    length: u64,
    written: u64,
}

impl FileVersion {
    pub(crate) fn of(file: &Metadata) -> Self {
        Self { length: file.len(), written: file.last_write_time() }
    }
}

/// The requests are Ctrl+C, Ctrl+Break, closing the console, and shutting the machine down.
pub(crate) fn catch_stop_signals() -> io::Result<impl Future<Output = ()>> {
    let mut interrupt = ctrl_c()?;
    let mut break_key = ctrl_break()?;
    let mut close = ctrl_close()?;
    let mut shutdown = ctrl_shutdown()?;

    Ok(async move {
        tokio::select! {
            _ = interrupt.recv() => {}
            _ = break_key.recv() => {}
            _ = close.recv() => {}
            _ = shutdown.recv() => {}
        }
    })
}

/// Windows has no such signal. The receiver finds changed files without it.
pub(crate) struct ReloadSignal;

impl ReloadSignal {
    pub(crate) fn catch() -> io::Result<Self> {
        Ok(Self)
    }

    pub(crate) async fn received(&mut self) {
        future::pending::<()>().await;
    }
}

pub(crate) fn notify_ready() {}

/// A program can't replace itself here. Going on would trust more authorities than the operator named.
pub(crate) fn trust_only_given_authority() -> Result<(), Failure> {
    Err("sslrootcert can't be a file on Windows. Fix: set sslrootcert=system and point SSL_CERT_FILE at the file"
        .into())
}
