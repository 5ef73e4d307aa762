//! A simulated node.

pub(crate) mod canaries;
mod files;
pub(crate) mod grpc;
pub(crate) mod recording;
pub(crate) mod release;
mod responses;
pub(crate) mod users;

use std::collections::HashMap;
use std::fs;
use std::ops::Deref;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use jiff::Timestamp;
use serde_json::Value;

use self::grpc::READ_STREAM;
use self::recording::Recording;
use self::release::{ClusterState, Release};
use self::responses::{OPTIONS, Responses, STATISTICS};
use self::users::{Access, User};
use crate::peers::answer::Answer;
use crate::peers::certificate::Certificate;
use crate::peers::http_server::{HttpServer, Protocols};
use crate::peers::request::Request;
use crate::peers::reserved_port::ReservedPort;
use crate::peers::script::Script;
use crate::peers::server_thread::BindAddress;

/// A running node. Dropping it stops it.
#[derive(Debug)]
pub struct Node(HttpServer);

impl Node {
    /// Builds a node that replays a recording, such as `23.10/single-loaded`. If the recorded node required a login,
    /// this one accepts [`User::defaults`](crate::User::defaults).
    pub fn recorded(name: &str) -> NodeBuilder {
        NodeBuilder::new(name.to_owned())
    }

    /// Builds a node with the given release and state. Single nodes accept [`User::defaults`](crate::User::defaults);
    /// cluster members need no login.
    pub fn release(release: Release, state: ClusterState) -> NodeBuilder {
        let builder = NodeBuilder::new(format!("{}/{}", release.recorded(), state.recorded()));
        builder
            .with_change(move |responses| release.apply(responses))
            .with_change(move |responses| state.apply(responses))
    }
}

impl Deref for Node {
    type Target = HttpServer;

    fn deref(&self) -> &HttpServer {
        &self.0
    }
}

/// Configures how a simulated node differs from its recording.
#[derive(Default)]
#[expect(missing_debug_implementations, reason = "its changes are closures")]
pub struct NodeBuilder {
    name: String,
    changes: Vec<Change>,
    scripts: HashMap<String, Script<Answer>>,
    users: Option<Vec<User>>,
    bind_address: Option<BindAddress>,
    certificate: Option<Certificate>,
    protocols: Protocols,
    latency: Latency,
}

/// An edit to the recorded responses.
type Change = Box<dyn FnOnce(&mut Responses) -> Result<()>>;

impl NodeBuilder {
    fn new(name: String) -> Self {
        Self { name, ..Self::default() }
    }

    fn with_change(mut self, change: impl FnOnce(&mut Responses) -> Result<()> + 'static) -> Self {
        self.changes.push(Box::new(change));
        self
    }

    /// Listens on this port. Another node may have used it before.
    pub fn at_port(mut self, port: &ReservedPort) -> Self {
        self.bind_address = Some(BindAddress::Port(port.number()));
        self
    }

    /// Listens on KurrentDB's default port. Only for tests in a separate network namespace.
    pub fn at_usual_port(mut self) -> Self {
        self.bind_address = Some(BindAddress::Port(2113));
        self
    }

    /// Listens on a Unix socket only, where anonymous requests have admin rights.
    #[cfg(unix)]
    pub fn at_socket(mut self, path: impl Into<std::path::PathBuf>) -> Self {
        self.bind_address = Some(BindAddress::Socket(path.into()));
        self
    }

    /// Uses TLS.
    pub fn encrypted(mut self, certificate: Certificate) -> Self {
        self.certificate = Some(certificate);
        self
    }

    /// Supports only HTTP/1.1, as many proxies do, so gRPC calls fail.
    pub fn without_http2(mut self) -> Self {
        self.protocols = Protocols::Http1;
        self
    }

    /// Sets the node's uptime. It stays constant, because the node's clock is frozen.
    pub fn started_ago(self, time: Duration) -> Self {
        self.with_change(move |responses| {
            let now = Timestamp::from_second(Timestamp::now().as_second())?;
            let start = now.checked_sub(time)?;
            responses.edit(STATISTICS, |statistics| statistics["proc-startTime"] = node_time(start))?;

            // The agent reads the node's current time from the `Date` header.
            if let Some(answer) = responses.get(STATISTICS) {
                responses.set(STATISTICS, answer.with_header("date", &now.strftime("%a, %d %b %Y %T GMT").to_string()));
            }
            Ok(())
        })
    }

    /// Makes the node report the current process's PID and start time, so that the agent can look up its core count.
    /// The agent does that only on Linux, so this is a no-op elsewhere.
    pub fn in_this_process(self) -> Self {
        if !cfg!(target_os = "linux") {
            return self;
        }

        self.with_change(|responses| {
            let start = process_start_time()?;
            responses.edit(STATISTICS, |statistics| {
                statistics["proc-startTime"] = node_time(start);
                statistics["proc-id"] = std::process::id().into();
            })
        })
    }

    /// Changes an option's value.
    pub fn option(self, name: &str, value: &str) -> Self {
        let name = name.to_owned();
        let value = value.to_owned();

        self.with_change(move |responses| {
            let mut is_known = false;
            responses.edit(OPTIONS, |options| {
                for option in options.as_array_mut().into_iter().flatten().filter(|option| option["name"] == *name) {
                    option["value"] = value.as_str().into();
                    is_known = true;
                }
            })?;
            ensure!(is_known, "the recorded node has no option {name}");
            Ok(())
        })
    }

    /// Replaces all text that reports don't need with [`CANARIES`](crate::CANARIES). Later edits are kept.
    pub fn canaries(self) -> Self {
        self.with_change(canaries::apply)
    }

    /// Overrides the response for a path and query with one [`Answer`], or with a sequence whose last entry repeats.
    /// The node still checks authorization first.
    pub fn answering(mut self, path: &str, responses: impl Into<Script<Answer>>) -> Self {
        self.scripts.insert(path.to_owned(), responses.into());
        self
    }

    /// Never responds to requests for this path.
    pub fn hanging(self, path: &str) -> Self {
        self.answering(path, Answer::never())
    }

    /// Delays each response.
    pub fn late(mut self, delay: Duration) -> Self {
        self.latency.delay = delay;
        self
    }

    /// Serves the first `after` requests normally, then stalls all responses for `time`.
    pub fn stalling(mut self, after: usize, time: Duration) -> Self {
        self.latency.stall = Some((after, time));
        self
    }

    /// Enables authentication with [`User::defaults`].
    pub fn secured(self) -> Self {
        self.users(User::defaults())
    }

    /// Enables authentication with the given users.
    pub fn users(mut self, users: impl IntoIterator<Item = User>) -> Self {
        self.users = Some(users.into_iter().collect());
        self
    }

    /// Starts the node, by default on a free loopback port.
    pub fn start(self) -> Result<Node> {
        let recording = Recording::open(&self.name)?;
        let recorded_users = recording.is_secured()?.then(User::defaults);
        let address = self.bind_address.unwrap_or(BindAddress::Port(0));
        let access = self.users.or(recorded_users).map(|users| Access::new(users, &address)).transpose()?;

        let mut responses = recording.responses()?;
        for change in self.changes {
            change(&mut responses)?;
        }

        let responder = Responder { access, scripts: self.scripts, responses, latency: self.latency };
        let respond = move |request: &Request| responder.respond(request).after(responder.latency.next_delay());
        Ok(Node(HttpServer::start(&address, self.certificate, self.protocols, respond)?))
    }
}

/// Chooses the response to each request that a running node receives.
struct Responder {
    /// `None` if authentication is disabled.
    access: Option<Access>,
    /// Scripted responses by path, which override the recorded ones.
    scripts: HashMap<String, Script<Answer>>,
    responses: Responses,
    latency: Latency,
}

impl Responder {
    fn respond(&self, request: &Request) -> Answer {
        if let Some(rejection) = self.access.as_ref().and_then(|access| access.rejection(request)) {
            return rejection;
        }

        let scripted = self.scripts.get(&request.path).and_then(Script::next);
        let method = if request.path == READ_STREAM { "POST" } else { "GET" };
        match scripted.or_else(|| self.responses.get(&request.path)) {
            Some(answer) if request.method == method => answer,
            Some(_) => Answer::status(405),
            None => Answer::status(404),
        }
    }
}

/// How long a node waits before it responds.
#[derive(Debug, Default)]
struct Latency {
    /// The delay before every response.
    delay: Duration,
    /// The number of requests to serve before stalling, and the stall's duration.
    stall: Option<(usize, Duration)>,
    requests: AtomicUsize,
    stall_end: OnceLock<Instant>,
}

impl Latency {
    fn next_delay(&self) -> Duration {
        let earlier_requests = self.requests.fetch_add(1, Ordering::Relaxed);

        match self.stall {
            Some((after_requests, length)) if earlier_requests >= after_requests => {
                // The first stalled request starts the timer, and all stalled requests resume together.
                let now = Instant::now();
                let end = self.stall_end.get_or_init(|| now + length);
                self.delay + end.saturating_duration_since(now)
            }
            _ => self.delay,
        }
    }
}

/// Reads the current process's start time from `/proc`. Linux only; see proc(5).
fn process_start_time() -> Result<Timestamp> {
    /// The index of `starttime` among the fields after the program's name. It counts hundredths of a second since boot.
    const START_TIME: usize = 19;

    let stat = fs::read_to_string("/proc/self/stat")?;
    let (_, fields) = stat.rsplit_once(") ").context("/proc/self/stat has no fields")?;
    let ticks_until_start: f64 = fields.split(' ').nth(START_TIME).context("/proc/self/stat is too short")?.parse()?;

    let uptime = fs::read_to_string("/proc/uptime")?;
    let seconds_since_boot: f64 = uptime.split(' ').next().unwrap_or_default().parse()?;

    let age = Duration::from_secs_f64(seconds_since_boot - ticks_until_start / 100.0);
    Ok(Timestamp::now().checked_sub(age)?)
}

/// Formats a timestamp the way KurrentDB does.
fn node_time(time: Timestamp) -> Value {
    time.strftime("%Y-%m-%dT%H:%M:%S.%7fZ").to_string().into()
}
