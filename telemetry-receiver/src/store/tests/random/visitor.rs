//! An in-process client for the dashboard's pages and downloads.

use axum::Router;
use axum::body::{self, Body};
use axum::http::Request;
use hyper::service::Service as _;
use hyper_util::service::TowerToHyperService;
use scraper::{ElementRef, Html, Selector};
use serde_json::Value;

use super::senders::declared_fields;
use crate::dashboard::{self, Audience, Dashboard};
use crate::files::live::LiveFiles;
use crate::store::database::Store;
use crate::store::tests::support::catalogue;
use crate::values::day::Day;

pub(super) struct Visitor(TowerToHyperService<Router>);

/// A page's HTML.
pub(super) struct Page(String);

/// A headline figure on a page.
#[derive(Debug)]
pub(super) struct ShownFigure {
    /// The figure's absolute value.
    pub(super) number: f64,
    /// The figure's full text, including its label and captions.
    pub(super) text: String,
}

impl Visitor {
    pub(super) fn new(store: &Store) -> Self {
        let catalogue = LiveFiles::default().open(Vec::new(), || Ok(catalogue(&declared_fields().into()))).unwrap();
        let router = dashboard::router(Dashboard {
            catalogue,
            store: store.clone(),
            catalogue_file: None,
            audience: Audience::Private,
            url: String::new(),
            token_file: None,
            by_version: dashboard::ByVersionCache::default(),
        });
        Self(TowerToHyperService::new(router))
    }

    pub(super) async fn get(&self, url: &str) -> String {
        let response = self.0.call(Request::get(url).body(Body::empty()).unwrap()).await.unwrap();
        let status = response.status();
        let body = body::to_bytes(response.into_body(), usize::MAX).await.unwrap();

        let text = String::from_utf8(body.into()).unwrap();
        assert_eq!(status, 200, "{url}: {text}");
        text
    }

    pub(super) async fn page(&self, url: &str) -> Page {
        Page(self.get(url).await)
    }

    /// Returns how many installations match a filter on each day, oldest first. `None` means unknown.
    pub(super) async fn active_by_day(&self, filter: &str) -> Vec<(Day, Option<u64>)> {
        let download = self.get(&format!("/api/v1/installations.json?{filter}")).await;
        let rows: Vec<Value> = serde_json::from_str(&download).unwrap();
        rows.iter().map(|row| (row["day"].as_str().unwrap().parse().unwrap(), row["active"].as_u64())).collect()
    }
}

impl Page {
    /// Finds the first figure whose label starts with `name`.
    pub(super) fn figure(&self, name: &str) -> Option<ShownFigure> {
        let html = Html::parse_document(&self.0);
        let figure =
            select(html.root_element(), ".figure").into_iter().find(|figure| text_of(*figure).starts_with(name))?;
        Some(ShownFigure { number: leading_number(select(figure, "strong")[0]), text: text_of(figure) })
    }

    /// Returns a value's "Ever used" and "Stopped using" counts, from the last two columns of its row.
    pub(super) fn history_of(&self, value: &str) -> Option<[f64; 2]> {
        let html = Html::parse_document(&self.0);
        let mut rows = select(html.root_element(), "table.history tbody tr").into_iter();
        let row = rows.find(|row| text_of(select(*row, "th")[0]).eq_ignore_ascii_case(value))?;
        Some(select(row, "td").last_chunk()?.map(leading_number))
    }
}

fn select<'a>(parent: ElementRef<'a>, selector: &str) -> Vec<ElementRef<'a>> {
    parent.select(&Selector::parse(selector).unwrap()).collect()
}

fn text_of(element: ElementRef<'_>) -> String {
    element.text().flat_map(str::split_whitespace).collect::<Vec<_>>().join(" ")
}

fn leading_number(element: ElementRef<'_>) -> f64 {
    let text = text_of(element).replace(['+', '−', ','], "");
    let number = text.split(' ').next().unwrap().parse();
    assert!(number.is_ok(), "{text:?} is no number");
    number.unwrap()
}
