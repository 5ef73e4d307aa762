//! Opens the source of `copy`. An SQLite file is only read, because it may be a backup.

use std::io;
use std::path::Path;

use tempfile::TempDir;

use crate::commands;
use crate::failure::BoxError;
use crate::files::temporary::Temporary;
use crate::files::temporary_failure;
use crate::store::database::backup::copy_file;
use crate::store::database::error::Problem;
use crate::store::database::{Location, Store};
use crate::store::maintenance::upgrade;
use crate::system::temporary_directory;
use crate::values::identifier::Key;

/// A source database that is fully migrated.
pub(super) struct Source {
    pub(super) store: Store,
    /// The directory of the migrated copy, if the source is an earlier release's file.
    _directory: Option<Temporary>,
}

impl Source {
    pub(super) async fn open(location: &Location, key: &Key) -> Result<Self, BoxError> {
        commands::reject_other_files(location.file()).await?;

        let source = match location.file() {
            Some(path) => match Store::open_file_to_read(path, key).await? {
                Some(store) => Self { store, _directory: None },
                None => Self::open_temporary_copy(path, key).await?,
            },
            None => Self { store: Store::open_to_read(location, key).await?, _directory: None },
        };

        if source.store.has_old_reports().await? {
            source.store.with_lock(|store| async move { upgrade::finish(&store).await }).await?;
        }
        Ok(source)
    }

    async fn open_temporary_copy(path: &Path, key: &Key) -> Result<Self, BoxError> {
        // The name is recognizable, because a killed process leaves the directory behind.
        let directory = TempDir::with_prefix_in("telemetry-receiver-copy.", temporary_directory())
            .map_err(|cause| temporary_failure(&cause))?;
        let copy = directory.path().join("source.sqlite");
        let directory = Temporary::directory(&directory.keep());

        let opened = match copy_file(path, &copy).await {
            Ok(()) => Store::open_temporary_copy(&copy, key).await,
            Err(cause) => Err(cause),
        };
        let store = opened.map_err(|cause| match cause.problem() {
            Some(Problem::FullDisk) => temporary_failure(&io::ErrorKind::StorageFull.into()).into(),
            _ => BoxError::from(cause),
        })?;
        Ok(Self { store, _directory: Some(directory) })
    }
}
