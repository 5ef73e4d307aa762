//! The setting that gives providers access to the host's node.

use std::collections::{BTreeMap, VecDeque};
use std::fmt;
use std::sync::{Arc, Mutex, PoisonError};

use telemetry_core::{CollectError, Context, Providers, Setting};

use crate::source::{PendingResponse, Request, Response, Source};

/// The setting that holds the host's node, or the reason there isn't one.
///
/// `telemetry_kurrentdb::supply` adds this setting for you. In tests, use [`NodeSetting::answering`] instead.
pub struct NodeSetting {
    source: Result<Arc<dyn Source>, CollectError>,
}

impl NodeSetting {
    /// Creates a mock node from pairs of paths and JSON responses.
    ///
    /// If a path is listed more than once, each [uncached](crate::NodeReader::uncached) request returns the next
    /// response, and the last one repeats. Unlisted paths fail with [`CollectError::NotThere`].
    #[must_use]
    pub fn answering(responses: &[(&'static str, &str)]) -> Self {
        let mut by_path = BTreeMap::<_, VecDeque<_>>::new();
        for &(path, json) in responses {
            let response = Response { body: json.into(), date: None };
            by_path.entry(path).or_default().push_back(Arc::new(response));
        }

        Self::new(Ok(Arc::new(TestNode { by_path: Mutex::new(by_path) })))
    }

    #[doc(hidden)]
    #[must_use]
    pub fn new(source: Result<Arc<dyn Source>, CollectError>) -> Self {
        Self { source }
    }

    pub(crate) fn source(&self) -> Result<&dyn Source, CollectError> {
        self.source.as_deref().map_err(|cause| *cause)
    }
}

impl Setting for NodeSetting {
    type Reader = Providers;
}

impl fmt::Debug for NodeSetting {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("NodeSetting").finish_non_exhaustive()
    }
}

struct TestNode {
    /// The queued responses for each path, with the current one at the front.
    by_path: Mutex<BTreeMap<&'static str, VecDeque<Arc<Response>>>>,
}

impl TestNode {
    fn respond(&self, request: Request) -> Option<Arc<Response>> {
        let mut by_path = self.by_path.lock().unwrap_or_else(PoisonError::into_inner);
        let responses = by_path.get_mut(request.path)?;

        if !request.is_cached && responses.len() > 1 {
            responses.pop_front();
        }
        responses.front().cloned()
    }
}

impl Source for TestNode {
    fn fetch<'a>(&'a self, _cx: &'a Context, request: Request) -> PendingResponse<'a> {
        let unlisted = CollectError::NotThere("the test has no response for this path");
        Box::pin(async move { self.respond(request).ok_or(unlisted) })
    }
}
