//! Serves the requests of sections.
//!
//! A report requests `/info` first and each other path once, however many sections ask for it. Along the way, the node
//! records the result of each path, and tells the host what its operator should know.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use telemetry_core::{CollectError, Context, Origin};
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
use crate::read_error::ReadError;
use crate::sections::SWITCHED_OFF;

const INVALID_PATH: CollectError = CollectError::Invalid(
    "the section requested an invalid path; expected a percent-encoded path, such as /streams/%24all",
);

/// Some releases never write this stream, so waiting for an election would not help.
#[cfg(feature = "database")]
const NO_EPOCH_STREAM: CollectError =
    CollectError::NotThere("the node has no $epoch-information stream, so its database has no identifier");

/// A response, or why the fields that need it are absent.
type Fetched = Result<Arc<Response>, CollectError>;

impl Source for Node {
    fn fetch<'a>(&'a self, cx: &'a Context, request: Request) -> PendingResponse<'a> {
        Box::pin(async move {
            let session = cx.once(async || self.begin_session()).await;

            // `/info` goes first and alone. If it shows that the password is wrong, the client sends nothing else.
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

    fn serves(&self, section_crate: Origin) -> bool {
        !SWITCHED_OFF.contains(&section_crate.name())
    }

    fn elsewhere(&self) -> Option<CollectError> {
        self.why_elsewhere().map(CollectError::NotThere)
    }
}

/// The connections and the responses of one report. The report's context owns it, so both end with the report.
struct Session {
    client: Client,
    responses: Mutex<BTreeMap<&'static str, Arc<OnceCell<Fetched>>>>,
}

impl Session {
    /// Returns the place for the response of a path. The first section to ask fills it, and the others wait.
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

    /// Reads the event over AtomPub if the node has that, because it needs no further connection and passes every proxy.
    /// Otherwise gRPC gives the same JSON, so the section does not have to know the protocol.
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

    /// Tells the host if the node refuses the request.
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
        // This finding stays if the report is made before the response arrives.
        let late = Endpoint::at(request.path).cause(&EndpointError::Late);
        self.findings.record(request, Found::Not(late));

        let response = session.response(request.path);
        let fetched = response.get_or_init(|| self.send(cx, &session.client, request)).await;
        self.findings.record(request, Found::of(fetched));
        fetched.clone()
    }

    async fn fetch_uncached(&self, cx: &Context, session: &Session, request: Request) -> Fetched {
        let fetched = self.send(cx, &session.client, request).await;

        // If a repeated request fails, the fields from the first response are still in the report.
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
            (EndpointError::Status(404), Some(switch)) if self.is_off(cx, switch).await => {
                Err(CollectError::NotThere(switch.cause))
            }
            #[cfg(feature = "database")]
            (EndpointError::NoEpoch, _) if self.has_leader(cx).await => Err(NO_EPOCH_STREAM),
            _ => Err(endpoint.cause(&error)),
        }
    }

    /// Requests an endpoint, and tells the host about unknown values in the responses that describe the node itself.
    async fn get_and_inspect(&self, client: &Client, endpoint: &Endpoint) -> Result<Response, EndpointError> {
        let response = client.get(endpoint).await?;

        if endpoint.is(&INFO) {
            self.inspect_info(parse(&response)?);
        } else if endpoint.is(&GOSSIP) {
            let members: Members = parse(&response)?;
            self.notify_of_unrecognized(members.unknown_state.as_deref().map(Unrecognized::state));
        }
        Ok(response)
    }

    fn inspect_info(&self, info: Info) {
        self.notify_of_unrecognized(info.invalid_version.as_deref().map(Unrecognized::version));
        self.notify_of_unrecognized(info.version.as_ref().and_then(Unrecognized::release));
        self.notify_of_unrecognized(info.unknown_state.as_deref().map(Unrecognized::state));

        // A user at a socket has a message of its own.
        let is_at_url = matches!(self.address().transport(), Transport::Url(_));
        if info.insecure == Some(true) && self.has_user() && is_at_url {
            self.notify_once(&NodeMessage::InsecureNeedsNoUser);
        }

        self.findings.record_version(info.version);
    }

    fn notify_of_unrecognized(&self, value: Option<Unrecognized>) {
        if let Some(value) = value {
            self.notify_once(&NodeMessage::Unrecognized(value));
        }
    }

    /// Whether the node is the leader, or has caught up with one. It then has all epochs that were ever written.
    #[cfg(feature = "database")]
    async fn has_leader(&self, cx: &Context) -> bool {
        let state = self.reader(cx).state().await;
        matches!(state, Ok(NodeState::Leader | NodeState::Follower | NodeState::Clone | NodeState::ReadOnlyReplica))
    }

    /// Whether the node's options say that an endpoint is switched off.
    async fn is_off(&self, cx: &Context, switch: Switch) -> bool {
        let Ok(options) = self.reader(cx).get::<Options>(OPTIONS.path).await else { return false };
        options.get(switch.option).is_some_and(|value| value.trim().eq_ignore_ascii_case(switch.value_when_off))
    }
}

/// Whether a request can have this path. Without the slash, it could be a URL with another host.
fn is_valid_path(path: &str) -> bool {
    path.starts_with('/') && path.parse::<hyper::Uri>().is_ok()
}
