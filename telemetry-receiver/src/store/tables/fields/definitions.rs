//! A database's *definitions*: its catalogue, its bans and its field rules, which change together.
//!
//! `catalogue_sync` has the rules for who may change them.

use std::hash::{BuildHasher, RandomState};

use serde::{Deserialize, Serialize};

use super::field_rules::FieldRules;
use super::field_rules::storage::warn_about_moved_mark;
use super::field_rules::type_changes::TypeChange;
use crate::catalogue::Catalogue;
use crate::catalogue::bans::Bans;
use crate::catalogue::field::Field;
use crate::catalogue::sources::CatalogueFiles;
use crate::catalogue::stored::StoredFile;
use crate::store::database::driver::Transaction;
use crate::store::database::error::Problem;
use crate::store::database::{Store, settings};

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Definitions {
    /// `None` until a process has run with catalogue files.
    pub(crate) catalogue: Option<StoredCatalogue>,
    pub(crate) bans: Bans,
    pub(crate) rules: FieldRules,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct StoredCatalogue {
    #[serde(rename = "text")]
    pub(crate) file: StoredFile,
    author: Author,
    /// A random number, which tells a later revision from another database's catalogue.
    id: u64,
    /// How often the text has changed.
    revision: u64,
    /// Whether `copy` brought the catalogue from another database.
    is_copied: bool,
}

/// The kinds of process that store a catalogue. Each can replace that of its own kind, and of the kinds before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Author {
    Command,
    PublicReceiver,
    PrivateReceiver,
}

#[derive(Debug, thiserror::Error)]
pub(crate) enum ChangeError {
    #[error("{0}")]
    Refused(String),
    /// The change would give fields types that don't fit their stored values.
    #[error("{}", .0.iter().map(TypeChange::refusal).collect::<Vec<_>>().join("\n"))]
    Types(Vec<TypeChange>),
    #[error("can't use the database: {}", Problem::new(.0))]
    Database(#[from] sqlx::Error),
}

impl From<String> for ChangeError {
    fn from(reason: String) -> Self {
        Self::Refused(reason)
    }
}

impl ChangeError {
    /// Classifies this error for a receiver's log. Only other files can end a refusal.
    pub(crate) fn problem(&self) -> Problem {
        match self {
            Self::Database(cause) => Problem::new(cause),
            refusal => Problem::Configuration(refusal.to_string()),
        }
    }
}

impl Definitions {
    /// Adds the stored catalogue, if there is one, to the built-in one, and applies the bans.
    pub(crate) fn build_catalogue(&self) -> Result<Catalogue, String> {
        let catalogue = match &self.catalogue {
            Some(stored) => stored.file.catalogue()?,
            None => Catalogue::built_in()?,
        };
        self.bans.apply_to(catalogue)
    }

    /// Returns the catalogue of a process with these files.
    pub(crate) fn catalogue_for(&self, files: &CatalogueFiles) -> Result<Catalogue, String> {
        if files.is_empty() { self.build_catalogue() } else { self.bans.apply_to(files.catalogue.clone()) }
    }

    /// Returns the fields to which the stored catalogue gives a type that no receiver could apply.
    ///
    /// They keep that type in the stored catalogue, because `ignored` would make `copy` drop them and `erase` ban them.
    pub(crate) fn refused_paths(&self) -> Result<Vec<String>, String> {
        if self.catalogue.is_none() {
            return Ok(Vec::new());
        }

        let catalogue = self.build_catalogue()?;
        let refused = catalogue.fields().iter().filter(|field| self.rules.has_other_shape(field));
        Ok(refused.map(|field| field.path.clone()).collect())
    }

    /// Makes a catalogue ignore the [refused paths](Self::refused_paths), unless it has the types of their values.
    pub(crate) fn without_refused(&self, catalogue: &Catalogue) -> Result<Catalogue, String> {
        let refused = self.refused_paths()?;
        Ok(catalogue.ignoring(|field| refused.contains(&field.path) && self.rules.has_other_shape(field)))
    }

    /// Takes over another database's ban, if the stored catalogue ignores its path.
    pub(crate) fn adopt_ban(&mut self, path: &str) -> Result<(), String> {
        if self.build_catalogue()?.ignores_all(path) {
            self.bans.insert(path);
        }
        Ok(())
    }

    /// Returns whether the database has custom fields from a release that stored no catalogue, and still has none.
    pub(crate) fn lacks_catalogue(&self) -> Result<bool, String> {
        Ok(self.catalogue.is_none() && self.rules.has_custom_fields(&Catalogue::built_in()?))
    }

    /// Returns the kind of process that last stored the catalogue, if there is one.
    pub(crate) fn author(&self) -> Option<Author> {
        self.catalogue.as_ref().map(|stored| stored.author)
    }

    /// Returns whether `copy` brought the catalogue, and no process has stored its own since.
    pub(crate) fn has_copied_catalogue(&self) -> bool {
        self.catalogue.as_ref().is_some_and(|stored| stored.is_copied)
    }

    /// Returns the built-in fields that a public receiver's catalogue ignores, perhaps only to hide them.
    pub(crate) fn hidden_built_in_fields(&self) -> Result<Vec<Field>, String> {
        if self.author() != Some(Author::PublicReceiver) {
            return Ok(Vec::new());
        }

        // Values of another type belong to a custom field that only shares the path.
        let mut fields = self.build_catalogue()?.ignored_built_in_fields()?;
        fields.retain(|field| !self.bans.cover(&field.path) && !self.rules.has_other_buckets(field));
        Ok(fields)
    }

    pub(crate) fn may_be_replaced_by(&self, author: Author) -> bool {
        self.catalogue.as_ref().is_none_or(|stored| stored.author <= author)
    }

    /// Makes this the database's catalogue, and counts its fields as it says.
    pub(crate) fn replace_catalogue(&mut self, catalogue: &Catalogue, author: Author) {
        let stored = self.catalogue.get_or_insert_with(|| StoredCatalogue::new(author));
        stored.author = author;
        stored.is_copied = false;
        stored.set_text(catalogue);

        self.rules = self.rules.with_catalogue(catalogue);
    }

    /// Replaces or adds entries of the stored catalogue, if there is one.
    pub(crate) fn amend_catalogue(&mut self, fields: impl IntoIterator<Item = Field>) -> Result<(), String> {
        let mut catalogue = self.build_catalogue()?;
        for field in fields {
            catalogue.set_field(field);
        }

        if let Some(stored) = &mut self.catalogue {
            stored.set_text(&catalogue);
        }
        Ok(())
    }

    /// Takes the catalogue of a database that is being copied. Returns `false` if this database keeps its own.
    ///
    /// A move repeats its `copy`, and the source's catalogue may have been edited in between.
    pub(crate) fn copy_catalogue(&mut self, source: &StoredCatalogue) -> Result<bool, String> {
        let keeps_own = match &self.catalogue {
            Some(own) => !own.is_copied || own.id != source.id || own.revision >= source.revision,
            None => self.lacks_catalogue()?,
        };
        if !keeps_own {
            self.catalogue = Some(StoredCatalogue { is_copied: true, ..source.clone() });
        }
        Ok(!keeps_own)
    }
}

impl StoredCatalogue {
    fn new(author: Author) -> Self {
        Self { file: StoredFile::default(), author, id: RandomState::new().hash_one(()), revision: 0, is_copied: false }
    }

    fn set_text(&mut self, catalogue: &Catalogue) {
        let file = StoredFile::new(catalogue);
        if file != self.file {
            self.file = file;
            // A copy must not get ahead of its source, or it would miss the source's next edit.
            self.revision += u64::from(!self.is_copied);
        }
    }
}

impl Store {
    pub(crate) async fn definitions(&self) -> sqlx::Result<Definitions> {
        self.snapshot().await?.definitions().await
    }

    /// Applies `change` to the current definitions, and returns the result. Fails if a type wouldn't fit stored values.
    pub(crate) async fn redefine(
        &self,
        change: impl Fn(&mut Definitions) -> Result<(), String>,
    ) -> Result<Definitions, ChangeError> {
        let decide = |old| async { Ok((self.apply_change(old, &change).await?, ())) };
        Ok(self.update_definitions(decide).await?.0)
    }

    /// Like [`Self::redefine`], but stores nothing.
    pub(crate) async fn check_change(
        &self,
        change: impl Fn(&mut Definitions) -> Result<(), String>,
    ) -> Result<Definitions, ChangeError> {
        self.apply_change(self.definitions().await?, change).await
    }

    /// Stores the definitions that `decide` makes of the current ones. Returns what is stored, and its other result.
    ///
    /// `decide` may read reports, which must not block ingestion. So it runs outside the write transaction, and runs
    /// again if another process has changed the definitions in the meantime.
    pub(crate) async fn update_definitions<T, F: Future<Output = Result<(Definitions, T), ChangeError>>>(
        &self,
        decide: impl Fn(Definitions) -> F,
    ) -> Result<(Definitions, T), ChangeError> {
        loop {
            let old = self.definitions().await?;
            let (new, outcome) = decide(old.clone()).await?;
            if let Some(stored) = self.replace_definitions(&old, new).await? {
                return Ok((stored, outcome));
            }
        }
    }

    async fn apply_change(
        &self,
        old: Definitions,
        change: impl Fn(&mut Definitions) -> Result<(), String>,
    ) -> Result<Definitions, ChangeError> {
        let mut new = old.clone();
        change(&mut new)?;

        self.snapshot().await?.check_types(&old.rules, &new.rules).await?;
        Ok(new)
    }

    /// Stores the `new` catalogue and stages the `new` rules, unless another process has changed the `old` ones.
    /// Returns what is stored.
    async fn replace_definitions(
        &self,
        old: &Definitions,
        mut new: Definitions,
    ) -> Result<Option<Definitions>, ChangeError> {
        // The labels of an ignored field may be the names that it was ignored for.
        let catalogue = new.build_catalogue()?;
        new.rules.labels.retain(|path, _| !catalogue.ignores(path));
        if !new.may_be_replaced_by(Author::PublicReceiver) {
            new.rules.confirm_types();
        }
        if new == *old {
            return Ok(Some(new));
        }

        // The entries at and below a banned path may hold names, too.
        if !new.bans.is_empty()
            && let Some(stored) = &mut new.catalogue
        {
            stored.set_text(&catalogue);
        }

        let mut transaction = self.begin().await?;
        transaction.lock_setting(settings::PENDING_RULES).await?;
        if transaction.definitions().await? != *old {
            return Ok(None);
        }
        if let Some(catalogue) = &new.catalogue {
            transaction.set_json(settings::CATALOGUE, catalogue).await?;
        }
        if new.bans != old.bans {
            transaction.set_json(settings::BANS, &new.bans).await?;
        }
        transaction.stage_rules(&new.rules).await?;
        transaction.commit().await?;

        warn_about_moved_mark(self, &old.rules, &new.rules).await;
        Ok(Some(new))
    }
}

impl Transaction {
    pub(crate) async fn definitions(&mut self) -> sqlx::Result<Definitions> {
        Ok(Definitions {
            catalogue: self.json_setting(settings::CATALOGUE).await?,
            bans: self.bans().await?,
            rules: self.field_rules().await?,
        })
    }

    /// Fails if any values that were stored under the `old` rules don't fit the `new` ones.
    pub(crate) async fn check_types(&mut self, old: &FieldRules, new: &FieldRules) -> Result<(), ChangeError> {
        let changes = self.type_changes(old, new).await?;
        if changes.is_empty() { Ok(()) } else { Err(ChangeError::Types(changes)) }
    }

    pub(in crate::store::tables) async fn bans(&mut self) -> sqlx::Result<Bans> {
        Ok(self.json_setting(settings::BANS).await?.unwrap_or_default())
    }
}
