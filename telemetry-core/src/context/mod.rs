//! What providers and sinks get from their host: settings, sources and shared reads.

mod blocking;
mod settings;

use std::any::{Any, TypeId};
use std::collections::HashMap;
use std::fmt;
use std::pin::Pin;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use tokio::sync::OnceCell;

use self::blocking::BlockingCalls;
pub(crate) use self::settings::Settings;
pub use self::settings::{Providers, ReadableBy, Reader, Setting, Sinks};
use crate::panic_safe::PanicSafe;
use crate::{CollectError, Declaration, Identifier, Section};

/// What a provider gets from its host: settings, the values that the host supplies, and reads that sections share.
///
/// Each report has a new context. The functions that a host passes to its builder get it, too.
#[derive(Clone)]
pub struct Context {
    settings: Settings,
    sources: Arc<Sources>,
    blocking: Arc<BlockingCalls>,
    installation: Arc<dyn Fn() -> Result<Identifier, CollectError> + Send + Sync>,
    memo: Arc<Memo>,
    /// The chain of sections whose sources are being called, to detect a cycle.
    supplying: Vec<TypeId>,
}

impl Context {
    /// The host's setting of this type, if there is one.
    #[must_use]
    pub fn setting<T: Setting<Reader: ReadableBy<Providers>>>(&self) -> Option<&T> {
        self.settings.get()
    }

    /// The values that the host [supplies](crate::Builder::supply) for a section, or `None` if it has no source for it.
    ///
    /// # Errors
    ///
    /// The source's errors. [`CollectError::Invalid`] if a source asks for its own section, directly or through
    /// another one.
    pub async fn supplied<S: Section>(&self) -> Option<Result<S, CollectError>> {
        let source = self.sources.get::<S>()?;

        let section = TypeId::of::<S>();
        if self.supplying.contains(&section) {
            return Some(Err(CollectError::Invalid("the application's source for this section depends on itself")));
        }

        let mut cx = self.clone();
        cx.supplying.push(section);
        Some(source.supply(&cx).await)
    }

    /// Reads a value once per report and shares it between all sections that ask for a `T`.
    ///
    /// The type is the key, so use a separate type for each value. If `T` is a `Result`, an error is shared, too.
    /// Later callers wait for the first one. If that one is cancelled, the next caller reads.
    pub async fn once<T: Send + Sync + 'static>(&self, read: impl AsyncFnOnce() -> T) -> Arc<T> {
        self.memo.once(read).await
    }

    /// Makes a call that may block forever, such as one to a dead file system, on its own thread. Waits at most
    /// `limit`.
    ///
    /// Concurrent calls of one type take turns, so each call site counts separately. If a call has not returned within its
    /// limit, later ones get `late` at once until it does.
    ///
    /// ```
    /// # use std::time::Duration;
    /// # use telemetry_core::{CollectError, Context};
    /// async fn is_mounted(cx: &Context) -> Result<bool, CollectError> {
    ///     let look = || std::path::Path::new("/data").is_dir();
    ///     cx.blocking(Duration::from_secs(1), look, CollectError::Unavailable("/data does not answer")).await
    /// }
    /// ```
    ///
    /// # Errors
    ///
    /// `late` if the call takes too long, panicked, is still blocked, or could not start.
    pub async fn blocking<T: Send + 'static>(
        &self,
        limit: Duration,
        call: impl FnOnce() -> T + Send + 'static,
        late: CollectError,
    ) -> Result<T, CollectError> {
        self.blocking.make(limit, call).await.ok_or(late)
    }

    /// A random identifier of this installation. It is the same after a restart, and another one after an opt-out.
    ///
    /// # Errors
    ///
    /// [`CollectError::NotThere`] if the host names no state directory, if telemetry has never run there, or while reports are
    /// off.
    /// [`CollectError::Unavailable`] if the directory can't be used.
    pub fn installation_id(&self) -> Result<Identifier, CollectError> {
        (self.installation)()
    }
}

impl fmt::Debug for Context {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Context").finish_non_exhaustive()
    }
}

impl Context {
    pub(crate) fn new(
        settings: Settings,
        sources: Sources,
        installation: impl Fn() -> Result<Identifier, CollectError> + Send + Sync + 'static,
    ) -> Self {
        Self {
            settings,
            sources: Arc::new(sources),
            blocking: Arc::default(),
            installation: Arc::new(installation),
            memo: Arc::default(),
            supplying: Vec::new(),
        }
    }

    /// The context of another report, which reads shared values again.
    pub(crate) fn renewed(&self) -> Self {
        Self { memo: Arc::default(), ..self.clone() }
    }

    pub(crate) fn is_supplied<S: Section>(&self) -> bool {
        self.sources.get::<S>().is_some()
    }
}

/// What a sink gets from its host when it is opened: the settings.
#[derive(Clone, Default)]
pub struct SinkContext {
    settings: Settings,
}

impl SinkContext {
    /// The host's setting of this type, if there is one.
    #[must_use]
    pub fn setting<T: Setting<Reader: ReadableBy<Sinks>>>(&self) -> Option<&T> {
        self.settings.get()
    }
}

impl fmt::Debug for SinkContext {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SinkContext").finish_non_exhaustive()
    }
}

impl SinkContext {
    pub(crate) fn new(settings: Settings) -> Self {
        Self { settings }
    }
}

/// An async function of the host or of a provider, without its type.
pub(crate) type SharedSource<T> = Arc<PanicSafe<Box<dyn Source<T>>>>;

pub(crate) fn shared<T>(source: impl AsyncFn(&Context) -> T + Send + Sync + 'static) -> SharedSource<T> {
    Arc::new(PanicSafe::new(Box::new(source)))
}

/// The object-safe form of an async function.
pub(crate) trait Source<T>: Send + Sync {
    fn supply<'a>(&'a self, cx: &'a Context) -> Pin<Box<dyn Future<Output = T> + 'a>>;
}

impl<T, F: AsyncFn(&Context) -> T + Send + Sync> Source<T> for F {
    fn supply<'a>(&'a self, cx: &'a Context) -> Pin<Box<dyn Future<Output = T> + 'a>> {
        Box::pin(self(cx))
    }
}

/// The functions with which the host supplies sections.
#[derive(Default)]
pub(crate) struct Sources {
    by_section: HashMap<TypeId, Box<dyn Any + Send + Sync>>,
    declarations: Vec<Declaration>,
}

impl Sources {
    fn get<S: Section>(&self) -> Option<&SharedSource<Result<S, CollectError>>> {
        self.by_section.get(&TypeId::of::<S>())?.downcast_ref()
    }

    /// Adds the source of a section, except if there is one. Returns whether it did.
    pub(crate) fn insert<S: Section>(&mut self, source: SharedSource<Result<S, CollectError>>) -> bool {
        let is_new = self.get::<S>().is_none();
        if is_new {
            self.by_section.insert(TypeId::of::<S>(), Box::new(source));
            self.declarations.push(S::DECLARATION);
        }
        is_new
    }

    pub(crate) fn sections(&self) -> impl Iterator<Item = &Declaration> {
        self.declarations.iter()
    }
}

/// The values that [`Context::once`] has read for one report, by their type.
#[derive(Default)]
struct Memo(Mutex<HashMap<TypeId, PanicSafe<Arc<dyn Any + Send + Sync>>>>);

impl Memo {
    async fn once<T: Send + Sync + 'static>(&self, read: impl AsyncFnOnce() -> T) -> Arc<T> {
        self.cell::<T>().get_or_init(async || Arc::new(read().await)).await.clone()
    }

    fn cell<T: Send + Sync + 'static>(&self) -> Arc<OnceCell<Arc<T>>> {
        let mut cells = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let empty = || PanicSafe::new(Arc::new(OnceCell::<Arc<T>>::new()) as _);
        let cell = cells.entry(TypeId::of::<T>()).or_insert_with(empty);

        // The key is the value's type, so the downcast can't fail.
        Arc::clone(cell).downcast().unwrap_or_default()
    }
}
