//! Reads files again when they change: certificates, secrets and catalogues.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::{Arc, PoisonError, RwLock};
use std::time::Duration;

use tokio::{task, time};

use super::terminal::Failure;
use crate::system::{FileVersion, ReloadSignal};

/// How often the receiver looks whether files have changed.
const INTERVAL: Duration = Duration::from_secs(1);

/// A value that can be replaced while others use it.
#[derive(Debug)]
pub(crate) struct Live<T>(RwLock<Arc<T>>);

impl<T> Live<T> {
    pub(crate) fn current(&self) -> Arc<T> {
        Arc::clone(&self.0.read().unwrap_or_else(PoisonError::into_inner))
    }
}

/// The files of all live values.
#[derive(Default)]
pub(crate) struct LiveFiles(Vec<Source>);

/// The files of one value.
struct Source {
    files: Vec<PathBuf>,
    read: Box<dyn Fn() -> Result<(), Failure> + Send>,
    /// As they were a moment ago.
    state: State,
    /// Whether they have changed since they were read.
    has_changed: bool,
}

/// The version of each file; `None` for missing ones.
type State = Vec<Option<FileVersion>>;

impl LiveFiles {
    /// Reads a value from these files, now and whenever they change.
    pub(crate) fn open<T: Send + Sync + 'static>(
        &mut self,
        files: Vec<PathBuf>,
        read: impl Fn() -> Result<T, Failure> + Send + 'static,
    ) -> Result<Arc<Live<T>>, Failure> {
        let state = state(&files);
        let live = Arc::new(Live(RwLock::new(Arc::new(read()?))));
        let replaced = Arc::clone(&live);
        let read = move || {
            let value = Arc::new(read()?);
            *replaced.0.write().unwrap_or_else(PoisonError::into_inner) = value;
            Ok(())
        };
        if !files.is_empty() {
            self.0.push(Source { files, read: Box::new(read), state, has_changed: false });
        }
        Ok(live)
    }

    /// Reads a value from one file, if there is one.
    pub(crate) fn open_given<T: Send + Sync + 'static>(
        &mut self,
        file: Option<PathBuf>,
        read: fn(&Path) -> Result<T, Failure>,
    ) -> Result<Option<Arc<Live<T>>>, Failure> {
        file.map(|file| self.open(vec![file.clone()], move || read(&file))).transpose()
    }

    /// Reads changed files, and all files after SIGHUP.
    pub(crate) async fn watch(mut self, mut reload: ReloadSignal) {
        loop {
            tokio::select! {
                () = reload.received() => task::block_in_place(|| self.0.iter_mut().for_each(Source::read_again)),
                () = time::sleep(INTERVAL), if !self.0.is_empty() => task::block_in_place(|| self.0.iter_mut().for_each(Source::look)),
            }
        }
    }
}

impl Source {
    /// Reads the files if they have changed, and are complete: a new certificate comes before its key.
    fn look(&mut self) {
        let state = state(&self.files);
        if state != self.state {
            (self.state, self.has_changed) = (state, true);
        } else if self.has_changed {
            self.read_again();
        }
    }

    fn read_again(&mut self) {
        (self.state, self.has_changed) = (state(&self.files), false);
        let names: Vec<_> = self.files.iter().map(|file| file.display().to_string()).collect();
        match (self.read)() {
            Ok(()) => tracing::info!("Using {} as it is now", names.join(", ")),
            Err(cause) => tracing::error!("Still using {} as it was: {cause}", names.join(", ")),
        }
    }
}

fn state(files: &[PathBuf]) -> State {
    files.iter().map(|file| fs::metadata(file).ok().as_ref().map(FileVersion::of)).collect()
}
