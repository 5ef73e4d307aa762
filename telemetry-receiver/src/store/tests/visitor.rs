//! An in-process client for the dashboard's pages and downloads.

use std::sync::Arc;

use axum::Router;
use axum::body::{self, Body};
use axum::http::Request;
use hyper::service::Service as _;
use hyper_util::service::TowerToHyperService;
use serde_json::Value;
use telemetry_testkit::DashboardPage;

use super::support::catalogue;
use crate::catalogue::Catalogue;
use crate::dashboard::{self, Audience, Dashboard, HighlightTask};
use crate::files::live::{Live, LiveFiles};
use crate::store::database::Store;
use crate::values::day::Day;

pub(crate) struct Visitor(TowerToHyperService<Router>);

impl Visitor {
    /// Creates a dashboard without highlights, whose catalogue contains `version` and `fields`.
    pub(super) fn new(store: &Store, fields: Value) -> Self {
        let catalogue = LiveFiles::default().open(Vec::new(), move || Ok(catalogue(&fields))).unwrap();
        Self::with_task(store, catalogue).0
    }

    pub(crate) fn with_task(store: &Store, catalogue: Arc<Live<Catalogue>>) -> (Self, HighlightTask) {
        let (router, task) = dashboard::router(Dashboard {
            catalogue,
            catalogue_warnings: Arc::new(Live::new(Vec::new())),
            store: store.clone(),
            catalogue_file: None,
            audience: Audience::Private,
            url: String::new(),
            token_file: None,
            has_refused_fields: Arc::default(),
        });
        (Self(TowerToHyperService::new(router)), task)
    }

    pub(crate) async fn get(&self, url: &str) -> String {
        self.get_with_status(url, 200).await
    }

    pub(super) async fn get_with_status(&self, url: &str, expected: u16) -> String {
        let response = self.0.call(Request::get(url).body(Body::empty()).unwrap()).await.unwrap();
        let status = response.status();
        let body = body::to_bytes(response.into_body(), usize::MAX).await.unwrap();

        let text = String::from_utf8(body.into()).unwrap();
        assert_eq!(status, expected, "{url}: {text}");
        text
    }

    pub(crate) async fn page(&self, url: &str) -> DashboardPage {
        DashboardPage::parse(url, &self.get(url).await)
    }

    /// Returns how many installations match a filter on each day, oldest first. `None` means unknown.
    pub(super) async fn active_by_day(&self, filter: &str) -> Vec<(Day, Option<u64>)> {
        let download = self.get(&format!("/api/v1/installations.json?{filter}")).await;
        let rows: Vec<Value> = serde_json::from_str(&download).unwrap();
        rows.iter().map(|row| (row["day"].as_str().unwrap().parse().unwrap(), row["active"].as_u64())).collect()
    }
}
