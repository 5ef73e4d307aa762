//! What providers and sinks get from their host: settings, sources and shared reads.

use std::any::{Any, TypeId, type_name};
use std::collections::HashMap;
use std::fmt;
use std::pin::Pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use tokio::sync::{OnceCell, Semaphore, oneshot};
use tokio::time::timeout;

use crate::panic_safe::{self, PanicSafe, catch_panic};
use crate::{CollectError, Declaration, Identifier, Section};

/// The context of one report, for providers, sources and consent sources.
#[derive(Clone)]
pub struct Context {
    settings: Settings,
    sources: Arc<Sources>,
    blocking: Arc<BlockingCalls>,
    installation: Arc<dyn Fn() -> Result<Identifier, CollectError> + Send + Sync>,
    memo: Arc<Memo>,
    /// The chain of sections whose sources are being called, to detect a cycle.
    asked: Vec<TypeId>,
}

impl Context {
    /// The host's setting of this type, if there is one.
    #[must_use]
    pub fn setting<T: Setting<Reader: ReadableBy<Providers>>>(&self) -> Option<&T> {
        self.settings.get()
    }

    /// The section from the host's source, or `None` if the host has no source for it.
    ///
    /// # Errors
    ///
    /// The source's errors. [`CollectError::Invalid`] if a source asks for its own section, directly or through
    /// another one.
    pub async fn supplied<S: Section>(&self) -> Option<Result<S, CollectError>> {
        let source = self.sources.get::<S>()?;
        let section = TypeId::of::<S>();
        if self.asked.contains(&section) {
            return Some(Err(CollectError::Invalid("the host's source of this section asks for it itself")));
        }
        let cx = Self { asked: [self.asked.as_slice(), &[section]].concat(), ..self.clone() };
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
            asked: Vec::new(),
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

/// The context for opening a sink.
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

/// A function of the host or of a provider.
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

/// Calls of one type take turns. A call to a dead file system keeps its turn forever.
#[derive(Default)]
pub(crate) struct BlockingCalls(Mutex<HashMap<TypeId, Arc<Turns>>>);

struct Turns {
    free: Arc<Semaphore>,
    /// Whether the last call took too long.
    is_late: AtomicBool,
}

impl BlockingCalls {
    /// The result of `call`, if it returns in time. Waits for an earlier call, except if that one is late already.
    pub(crate) async fn make<T: Send + 'static, F: FnOnce() -> T + Send + 'static>(
        &self,
        limit: Duration,
        call: F,
    ) -> Option<T> {
        let turns = self.turns(TypeId::of::<F>());
        if turns.is_late.load(Ordering::Relaxed) && turns.free.available_permits() == 0 {
            return None;
        }
        let answer = timeout(limit, turns.make(call)).await;
        turns.is_late.store(answer.is_err(), Ordering::Relaxed);
        answer.ok()?
    }

    fn turns(&self, call: TypeId) -> Arc<Turns> {
        let mut turns = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let new = || Arc::new(Turns { free: Arc::new(Semaphore::new(1)), is_late: AtomicBool::default() });
        Arc::clone(turns.entry(call).or_insert_with(new))
    }
}

impl Turns {
    async fn make<T: Send + 'static>(&self, call: impl FnOnce() -> T + Send + 'static) -> Option<T> {
        let turn = Arc::clone(&self.free).acquire_owned().await.ok()?;
        let (answer, answered) = oneshot::channel();
        let work = move || {
            let result = catch_panic(call);
            drop(turn);
            let _ = catch_panic(|| answer.send(result));
        };
        panic_safe::named("telemetry blocking").spawn(work).ok()?;
        answered.await.ok()?.ok()
    }
}

#[derive(Default)]
pub(crate) struct Memo(Mutex<HashMap<TypeId, PanicSafe<Arc<dyn Any + Send + Sync>>>>);

impl Memo {
    pub(crate) async fn once<T: Send + Sync + 'static>(&self, read: impl AsyncFnOnce() -> T) -> Arc<T> {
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

/// A value that configures a provider or a sink.
///
/// `Reader` says which side can read it. Providers can't read the secrets of sinks: asking for a setting of [`Sinks`]
/// in a provider does not compile.
///
/// ```
/// use telemetry_core::{Providers, Setting};
///
/// /// Where the database keeps its files.
/// struct DataDirectory(std::path::PathBuf);
///
/// impl Setting for DataDirectory {
///     type Reader = Providers;
/// }
/// ```
pub trait Setting: Send + Sync + 'static {
    /// [`Providers`] or [`Sinks`].
    type Reader: Reader;
}

/// The side that reads a setting: [`Providers`] or [`Sinks`].
pub trait Reader: sealed::Sealed {}

/// Readable by providers and sources, through [`Context::setting`](crate::Context::setting).
#[derive(Debug)]
pub enum Providers {}

/// Readable by sinks, through [`SinkContext::setting`](crate::SinkContext::setting).
#[derive(Debug)]
pub enum Sinks {}

/// Implemented for the same side only, to give a helpful compile error.
#[diagnostic::on_unimplemented(
    message = "`{Side}` can't read a telemetry setting of `{Self}`",
    label = "only `{Self}` can read it",
    note = "`type Reader` of the setting decides who can read it, so that providers never see the secrets of sinks"
)]
pub trait ReadableBy<Side>: sealed::Sealed {}

impl ReadableBy<Self> for Providers {}

impl ReadableBy<Self> for Sinks {}

impl Reader for Providers {}

impl Reader for Sinks {}

mod sealed {
    pub trait Sealed {}
}

impl sealed::Sealed for Providers {}

impl sealed::Sealed for Sinks {}

/// All settings of a host. Clones share them. [`ReadableBy`] decides who can read which.
#[derive(Clone, Default)]
pub(crate) struct Settings(HashMap<TypeId, Arc<Given>>);

/// A setting, and whether a provider or sink has read it.
struct Given {
    name: &'static str,
    value: PanicSafe<Box<dyn Any + Send + Sync>>,
    is_for_sinks: bool,
    /// Whether another one replaces it.
    is_default: bool,
    is_read: AtomicBool,
}

impl Given {
    fn new<T: Setting>(setting: T, is_default: bool) -> Arc<Self> {
        Arc::new(Self {
            name: type_name::<T>(),
            value: PanicSafe::new(Box::new(setting)),
            is_for_sinks: TypeId::of::<T::Reader>() == TypeId::of::<Sinks>(),
            is_default,
            is_read: AtomicBool::new(false),
        })
    }
}

impl Settings {
    pub(crate) fn get<T: Setting>(&self) -> Option<&T> {
        let given = self.0.get(&TypeId::of::<T>())?;
        given.is_read.store(true, Ordering::Relaxed);
        given.value.downcast_ref()
    }

    /// Adds a setting, except if the host gave another one of its type. Returns whether it did.
    pub(crate) fn insert<T: Setting>(&mut self, setting: T) -> bool {
        let is_new = self.0.get(&TypeId::of::<T>()).is_none_or(|given| given.is_default);
        if is_new {
            self.0.insert(TypeId::of::<T>(), Given::new(setting, false));
        }
        is_new
    }

    /// Adds a setting that any other one of its type replaces.
    pub(crate) fn insert_default<T: Setting>(&mut self, setting: T) {
        self.0.entry(TypeId::of::<T>()).or_insert_with(|| Given::new(setting, true));
    }

    /// Settings that nothing has read: the type of each, and whether it is for sinks.
    pub(crate) fn unread(&self) -> impl Iterator<Item = (&'static str, bool)> {
        let unread = self.0.values().filter(|given| !given.is_default && !given.is_read.load(Ordering::Relaxed));
        unread.map(|given| (given.name, given.is_for_sinks))
    }
}
