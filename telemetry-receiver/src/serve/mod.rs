//! `serve`: takes reports, counts days that have ended, and shows the results until a signal. It also answers what monitoring asks.

pub(crate) mod server;
mod starting;

use std::fs::File;
use std::path::{self, Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, SystemTime};
use std::{env, io};

use axum::extract::State;
use axum::http::StatusCode;
use axum::http::header::CONTENT_TYPE;
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use axum::{Router, middleware};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time;
use tokio_rustls::TlsAcceptor;

use self::server::Server;
use crate::catalogue::Catalogue;
use crate::cli::options::{CatalogueOptions, Retention, ServeOptions};
use crate::dashboard::reading::Dashboard;
use crate::dashboard::text::Precision;
use crate::files::live::{Live, LiveFiles};
use crate::files::secrets::{self, Secrets};
use crate::files::terminal::Failure;
use crate::intake::answer::FixedAnswer;
use crate::intake::headers::Product;
use crate::intake::statistics::Statistics;
use crate::intake::writer::{NotStored, Writer, in_time};
use crate::intake::{self, Intake};
use crate::store::database::error::{Problem, UNAVAILABLE};
use crate::store::database::{Location, Store};
use crate::store::fields::NotedFields;
use crate::store::retention::Clock;
use crate::store::unknown::Discovery;
use crate::system::ReloadSignal;
use crate::values::day::Day;
use crate::values::identifier::Key;
use crate::{commands, dashboard, system};

/// How often the log says what happened.
const LOG_INTERVAL: Duration = Duration::from_secs(60);

/// Time for storing what waits when the receiver stops.
const STOP_TIMEOUT: Duration = Duration::from_secs(10);

pub(crate) async fn run(options: ServeOptions) -> Result<(), Failure> {
    let (mut stopped, reload) =
        catch_signals().map_err(|cause| io::Error::other(format!("can't catch signals: {cause}")))?;
    if let Err(problem) = Day::check_clock() {
        tracing::error!("Reports are refused, because {problem}");
    }
    let Inputs { passwords, tokens, tls, catalogue, catalogue_file, answer, files } = Inputs::read(&options)?;
    let is_local = options.dashboard.ip().is_loopback();
    if passwords.is_none() && !is_local && !options.public {
        let address = options.dashboard;
        return Err(format!(
            "other machines can reach the dashboard at {address}: give --password-file or --public, or a --dashboard on 127.0.0.1"
        )
        .into());
    }
    let for_reports = Server::bind(options.listen, tls.clone()).await?;
    let for_dashboard = Server::bind(options.dashboard, tls).await?;
    let (store, key, product, _lock) = tokio::select! {
        opened = open(&options) => opened?,
        never = starting::answer([&for_reports, &for_dashboard], stopped.clone()) => match never {},
        _ = stopped.wait_for(|stopped| *stopped) => return Ok(()),
    };

    let statistics = Arc::new(Statistics::default());
    let (writer, writing) = Writer::start(store.clone(), Arc::clone(&catalogue));
    let pages = dashboard::router(Dashboard {
        catalogue: Arc::clone(&catalogue),
        store: store.clone(),
        catalogue_file,
        precision: if options.public { Precision::Tens } else { Precision::Exact },
        url: for_reports.url(),
        token_file: options.token_file.as_deref().and_then(|file| path::absolute(file).ok()),
    });
    let metrics = metrics(store.clone(), Arc::clone(&statistics));
    let dashboard = match passwords {
        Some(passwords) => {
            let protect = middleware::from_fn_with_state(passwords, secrets::require_password);
            let pages = if options.public { pages } else { pages.layer(protect.clone()) };
            pages.merge(metrics.layer(protect))
        }
        None if is_local => pages.merge(metrics),
        None => pages,
    };
    let dashboard = dashboard.merge(probes(writer.clone())).layer(middleware::map_response(dashboard::add_version));
    let mut background = JoinSet::new();
    background.spawn(count_days(store.clone(), NotedFields::new(Arc::clone(&catalogue)), options.retention));
    background.spawn(log_counts(Arc::clone(&statistics)));
    background.spawn(files.watch(reload));
    let intake = Intake {
        catalogue,
        key,
        product,
        tokens,
        answer,
        country_header: options.country_header,
        writer: writer.clone(),
        discovery: Discovery::new(store.clone()),
        statistics,
    };
    let reports = intake::router(intake, probes(writer.clone()));

    tracing::info!("Taking reports at {}/v1/reports", for_reports.url());
    tracing::info!("The dashboard is at {}", for_dashboard.url());
    system::notify_ready();
    tokio::join!(for_reports.serve(reports, stopped.clone()), for_dashboard.serve(dashboard, stopped));
    background.abort_all();
    let stop = async {
        writer.stop().await;
        let _ = writing.await;
        store.close().await;
    };
    // A server that does not answer must not delay the end.
    let _ = time::timeout(STOP_TIMEOUT, stop).await;
    tracing::info!("Stopped");
    Ok(())
}

/// Opens the database, which may be locked for a while. As long as the file lives, `restore` leaves the database alone.
async fn open(options: &ServeOptions) -> Result<(Store, Key, Product, Option<File>), Failure> {
    let location = Location::read(&options.database)?;
    let key_file = location.key_file(options.key_file.as_deref())?;
    let _running = commands::note_running(&key_file)?;
    let (store, key) = commands::open_or_create(&location, &key_file).await?;
    let product = Product::open(store.clone(), options.product.as_deref()).await?;
    // The key file may be new.
    Ok((store, key, product, commands::note_running(&key_file)?))
}

/// Says each minute what happened.
async fn log_counts(statistics: Arc<Statistics>) {
    let mut said = statistics.counts();
    loop {
        time::sleep(LOG_INTERVAL).await;
        let counts = statistics.counts();
        if let Some(line) = counts.since(&said) {
            tracing::info!("Last minute: {line}");
        }
        said = counts;
    }
}

/// Returns a value that becomes true when the receiver is to stop, and the signal to read all files again.
fn catch_signals() -> io::Result<(watch::Receiver<bool>, ReloadSignal)> {
    let stop_signal = system::catch_stop_signals()?;
    let (stop, stopped) = watch::channel(false);
    tokio::spawn(async move {
        stop_signal.await;
        stop.send_replace(true);
    });

    Ok((stopped, ReloadSignal::catch()?))
}

/// `/livez` answers while the process works, `/readyz` while reports can be stored.
fn probes(writer: Writer) -> Router {
    Router::new().route("/livez", get(async || "ok\n")).route("/readyz", get(ready)).with_state(writer)
}

async fn ready(State(writer): State<Writer>) -> Result<&'static str, (StatusCode, String)> {
    let refuse = |cause: NotStored| (StatusCode::SERVICE_UNAVAILABLE, format!("{cause}\n"));
    in_time(writer.probe()).await.map(|()| "ok\n").map_err(refuse)
}

/// `/metrics` in the text format of Prometheus.
fn metrics(store: Store, statistics: Arc<Statistics>) -> Router {
    Router::new().route("/metrics", get(read_metrics)).with_state((store, statistics))
}

async fn read_metrics(State((store, statistics)): State<(Store, Arc<Statistics>)>) -> Response {
    match tokio::try_join!(store.newest_report(), dashboard::headline(&store)) {
        Ok((newest, installations)) => {
            let text = statistics.counts().metrics(newest, installations.0);
            ([(CONTENT_TYPE, "text/plain; version=0.0.4")], text).into_response()
        }
        Err(_) => (StatusCode::SERVICE_UNAVAILABLE, format!("{UNAVAILABLE}\n")).into_response(),
    }
}

struct Inputs {
    passwords: Option<Arc<Live<Secrets>>>,
    tokens: Option<Arc<Live<Secrets>>>,
    tls: Option<Arc<Live<TlsAcceptor>>>,
    catalogue: Arc<Live<Catalogue>>,
    /// The file to which people add fields. `None` if the database is on a server and no file was named.
    catalogue_file: Option<PathBuf>,
    answer: Option<Arc<Live<FixedAnswer>>>,
    files: LiveFiles,
}

impl Inputs {
    fn read(options: &ServeOptions) -> Result<Self, Failure> {
        let mut files = LiveFiles::default();
        let or_credential = |file: &Option<PathBuf>, name| file.clone().or_else(|| credential(name));
        let passwords = files.open_given(or_credential(&options.password_file, "password"), Secrets::read)?;
        let tokens = files.open_given(or_credential(&options.token_file, "tokens"), Secrets::read)?;
        let answer = files.open_given(options.answer.clone(), FixedAnswer::read)?;
        let tls = options.tls_cert.clone().zip(options.tls_key.clone()).or_else(credentials_of_tls);
        let tls = tls.map(|(certificate, key)| {
            files.open(vec![certificate.clone(), key.clone()], move || secrets::read(&certificate, &key))
        });
        let tls = tls.transpose()?;

        let (given, location) = (options.catalogue.clone(), Location::read(&options.database)?);
        let paths = given.paths(&location);
        let catalogue_file = paths.last().and_then(|path| path::absolute(path).ok());
        let has_country = options.country_header.is_some();
        let read = if has_country { CatalogueOptions::read_with_country } else { CatalogueOptions::read };
        let catalogue = files.open(paths, move || read(&given, &location))?;
        Ok(Self { passwords, tokens, tls, catalogue, catalogue_file, answer, files })
    }
}

/// If one of them is missing, reading it fails.
fn credentials_of_tls() -> Option<(PathBuf, PathBuf)> {
    let file = credential("cert.pem").or_else(|| credential("key.pem"))?;
    Some((file.with_file_name("cert.pem"), file.with_file_name("key.pem")))
}

/// The file of a credential, if the service has it.
fn credential(name: &str) -> Option<PathBuf> {
    let directory = env::var_os("CREDENTIALS_DIRECTORY").filter(|directory| !directory.is_empty())?;
    Some(Path::new(&directory).join(name)).filter(|file| file.exists())
}

/// Between two looks at the days.
const INTERVAL: Duration = Duration::from_secs(60);

/// Counts days that have ended, and deletes old reports.
async fn count_days(store: Store, mut fields: NotedFields, retention: Retention) {
    let (mut clock, mut deleted, mut is_failing) = (Clock::default(), Day(0), false);
    loop {
        let work = async {
            // Reports of yesterday may still be on their way into the database.
            let today = Day::from(SystemTime::now() - INTERVAL);
            fields.note(&store).await?;
            let can_delete = store.can_delete(&mut clock, today).await?;
            let first = if can_delete { store.first_kept(retention.days, today).await? } else { deleted };
            if first > deleted || store.has_work(today).await? {
                store.keep_up(today, first).await?;
                store.delete_old_copy();
                deleted = first;
            }
            Ok::<_, sqlx::Error>(())
        };
        let result = work.await;
        if let Err(cause) = &result
            && !is_failing
        {
            tracing::error!("Can't count the reports of the last days: {}", Problem::new(cause));
        }
        is_failing = result.is_err();
        time::sleep(INTERVAL).await;
    }
}
