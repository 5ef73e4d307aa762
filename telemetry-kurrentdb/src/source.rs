//! Implements [`Source`] for a real node.
//!
//! A report requests `/info` first and every other path once, however many sections need it. This module also records
//! each path's result, and sends operator messages to the host.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use telemetry_core::{CollectError, Context};
use telemetry_node_reader::source::{PendingResponse, Request, Response, Source};
use telemetry_node_reader::{Info, Members, Options};
use telemetry_provider_labels::NodeState;
use tokio::sync::OnceCell;

use crate::address::Transport;
use crate::client::{Client, parse};
use crate::endpoint::{Endpoint, EndpointError, FIRST_EPOCH, FIRST_EPOCH_BY_GRPC, GOSSIP, INFO, OPTIONS, Switch};
use crate::findings::Found;
use crate::message::{NodeMessage, Unrecognized};
use crate::node::Node;
use crate::optout::OptionsProbe;
use crate::read_error::ReadError;

const INVALID_PATH: CollectError = CollectError::Invalid(
    "the section requested an invalid path; expected a percent-encoded path, such as /streams/%24all",
);

/// Some versions never write the epoch stream, so this message doesn't suggest waiting for an election.
#[cfg(feature = "database")]
const NO_EPOCH_STREAM: CollectError =
    CollectError::NotThere("the node has no $epoch-information stream, so its database has no identifier");

/// A response, or the reason for omitting the fields that depend on it.
type Fetched = Result<Arc<Response>, CollectError>;

impl Source for Node {
    fn fetch<'a>(&'a self, cx: &'a Context, request: Request) -> PendingResponse<'a> {
        Box::pin(async move {
            let session = cx.once(async || self.begin_session()).await;

            // All other requests wait for `/info`, so that a wrong password is sent only once.
            if request.path == INFO.path && request.is_cached {
                return self.fetch_path(cx, &session, request).await;
            }
            let info = self.reader(cx).get::<Info>(INFO.path).await;

            if cfg!(feature = "database") && request.path == FIRST_EPOCH.path {
                self.fetch_first_epoch(cx, &session, request, info.ok()).await
            } else {
                self.fetch_path(cx, &session, request).await
            }
        })
    }

    fn record_failed(&self, request: Request, cause: CollectError) {
        self.findings.record(request, Found::Not(cause));
    }

    fn record_skipped(&self, request: Request, state: NodeState) {
        self.findings.record(request, Found::NotAsked(state));
    }

    fn elsewhere(&self) -> Option<CollectError> {
        self.remote_reason().map(CollectError::NotThere)
    }
}

/// The connections and cached responses for one report. They are dropped with the report's context.
struct Session {
    client: Client,
    responses: Mutex<BTreeMap<&'static str, Arc<OnceCell<Fetched>>>>,
}

impl Session {
    /// Returns the cache slot for a path. The first section to request it fills the slot, and the others wait.
    fn response(&self, path: &'static str) -> Arc<OnceCell<Fetched>> {
        let mut responses = self.responses.lock().unwrap_or_else(PoisonError::into_inner);
        Arc::clone(responses.entry(path).or_default())
    }
}

impl Node {
    fn begin_session(&self) -> Session {
        self.findings.clear();
        Session { client: self.client(), responses: Mutex::default() }
    }

    /// Fetches the first epoch over AtomPub if available, because that needs no extra connection and works through any
    /// proxy. The gRPC fallback returns the same JSON, so the section doesn't need to know the protocol.
    async fn fetch_first_epoch(
        &self,
        cx: &Context,
        session: &Session,
        request: Request,
        info: Option<Info>,
    ) -> Fetched {
        let may_have_atom_pub = info.is_none_or(|info| info.atom_pub != Some(false));
        if may_have_atom_pub {
            let fetched = self.fetch_path(cx, session, request).await;
            if !matches!(fetched, Err(CollectError::NotThere(_))) {
                return fetched;
            }
        }

        self.fetch_path(cx, session, Request { path: FIRST_EPOCH_BY_GRPC.path, ..request }).await
    }

    /// Fetches a path, and notifies the host if access is denied.
    async fn fetch_path(&self, cx: &Context, session: &Session, request: Request) -> Fetched {
        let fetched = if request.is_cached {
            self.fetch_cached(cx, session, request).await
        } else {
            self.fetch_uncached(cx, session, request).await
        };

        if let Err(CollectError::Denied(_)) = fetched {
            let Endpoint { path, right, .. } = Endpoint::at(request.path);
            self.notify_once(&NodeMessage::Refused { path, right, feeds: self.findings.feeds(path) });
        }
        fetched
    }

    async fn fetch_cached(&self, cx: &Context, session: &Session, request: Request) -> Fetched {
        // Record a timeout up front, in case the report is finished before the response arrives.
        let timed_out = Endpoint::at(request.path).cause(&EndpointError::TimedOut);
        self.findings.record(request, Found::Not(timed_out));

        let response = session.response(request.path);
        let fetched = response.get_or_init(|| self.send(cx, &session.client, request)).await;
        self.findings.record(request, Found::of(fetched));
        fetched.clone()
    }

    async fn fetch_uncached(&self, cx: &Context, session: &Session, request: Request) -> Fetched {
        let fetched = self.send(cx, &session.client, request).await;

        // Keep any earlier result: even if this request fails, the report still has the first response's fields.
        self.findings.record_if_first(request, Found::of(&fetched));
        fetched
    }

    async fn send(&self, cx: &Context, client: &Client, request: Request) -> Fetched {
        if !is_valid_path(request.path) {
            return Err(INVALID_PATH);
        }
        let endpoint = Endpoint::at(request.path);

        let error = match self.get_and_inspect(client, &endpoint).await {
            Ok(response) => return Ok(Arc::new(response)),
            Err(error) => error,
        };

        if endpoint.is(&INFO) && request.is_cached {
            self.findings.record_error(ReadError::from(&error));
        }
        match (&error, endpoint.switch) {
            (EndpointError::Status(404), Some(switch)) if self.is_disabled(cx, switch).await => {
                Err(CollectError::NotThere(switch.cause))
            }
            #[cfg(feature = "database")]
            (EndpointError::NoEpoch, _) if self.has_leader(cx).await => Err(NO_EPOCH_STREAM),
            _ => Err(endpoint.cause(&error)),
        }
    }

    /// Requests an endpoint, records the node's version and opt-out, and notifies the host of unrecognized values.
    async fn get_and_inspect(&self, client: &Client, endpoint: &Endpoint) -> Result<Response, EndpointError> {
        let response = client.get(endpoint).await?;

        if endpoint.is(&INFO) {
            self.inspect_info(parse(&response)?);
        } else if endpoint.is(&GOSSIP) {
            let members: Members = parse(&response)?;
            self.notify_of_unrecognized(members.unknown_state.as_deref().map(Unrecognized::state));
        } else if endpoint.is(&OPTIONS) {
            self.inspect_options(&response);
        }
        Ok(response)
    }

    fn inspect_info(&self, info: Info) {
        self.notify_of_unrecognized(info.invalid_version.as_deref().map(Unrecognized::version));
        self.notify_of_unrecognized(info.version.as_ref().and_then(Unrecognized::release));
        self.notify_of_unrecognized(info.unknown_state.as_deref().map(Unrecognized::state));

        // Credentials on a Unix socket are already covered by `SocketNeedsNoUser`.
        let is_at_url = matches!(self.address().transport(), Transport::Url(_));
        if info.insecure == Some(true) && self.has_credentials() && is_at_url {
            self.notify_once(&NodeMessage::InsecureNeedsNoUser);
        }

        self.findings.record_version(info.version);
    }

    /// Records a readable node's opt-out, so that a host that ignores it can describe it without another request.
    fn inspect_options(&self, response: &Response) {
        let optout = parse(response).ok().and_then(|options| OptionsProbe::of_options(&options));
        if let (Some(optout), None) = (optout, self.read_error()) {
            self.findings.record_optout(optout);
        }
    }

    fn notify_of_unrecognized(&self, value: Option<Unrecognized>) {
        if let Some(value) = value {
            self.notify_once(&NodeMessage::Unrecognized(value));
        }
    }

    /// Returns `true` if the node is the leader or has caught up with it, and therefore has every epoch.
    #[cfg(feature = "database")]
    async fn has_leader(&self, cx: &Context) -> bool {
        let state = self.reader(cx).state().await;
        matches!(state, Ok(NodeState::Leader | NodeState::Follower | NodeState::Clone | NodeState::ReadOnlyReplica))
    }

    /// Returns `true` if the node's options confirm that the endpoint is disabled.
    async fn is_disabled(&self, cx: &Context, switch: Switch) -> bool {
        let Ok(options) = self.reader(cx).get::<Options>(OPTIONS.path).await else { return false };
        options.get(switch.option).is_some_and(|value| value.trim().eq_ignore_ascii_case(switch.value_when_off))
    }
}

/// Returns `true` for a valid request path. Requiring a leading slash rules out absolute URLs to other hosts.
fn is_valid_path(path: &str) -> bool {
    path.starts_with('/') && path.parse::<hyper::Uri>().is_ok()
}
