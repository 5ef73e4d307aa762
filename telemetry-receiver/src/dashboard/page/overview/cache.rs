//! Caches the unfiltered overview, which takes seconds to compute for a large fleet and usually changes once a day.

use std::collections::HashMap;
use std::path::Path;

use tokio::sync::Mutex;

use super::OverviewPage;
use crate::dashboard::error::PageError;
use crate::dashboard::query::Query;
use crate::dashboard::query::by_version::{ByVersionCache, Source};
use crate::dashboard::query::departures::cache::DeparturesCache;
use crate::dashboard::url_parameters::{Period, UrlParameters};
use crate::values::day::Day;

#[derive(Default)]
pub(crate) struct OverviewCache(Mutex<HashMap<Period, Cached>>);

struct Cached {
    source: Source,
    /// The wording of dates depends on the current day.
    today: Day,
    page: OverviewPage,
}

impl OverviewCache {
    /// Returns whether there is a page for this URL. It may be stale, which only the database can tell.
    pub(in crate::dashboard) async fn contains(&self, url: &UrlParameters) -> bool {
        is_cacheable(url) && self.0.lock().await.contains_key(&url.period)
    }

    /// Returns the cached page, unless its figures are stale.
    pub(crate) async fn get(
        &self,
        query: &Query<'_>,
        catalogue_file: Option<&Path>,
    ) -> Result<Option<OverviewPage>, PageError> {
        if !self.contains(&query.url).await {
            return Ok(None);
        }

        let source = Source::read(query).await?;
        let page = match self.0.lock().await.get(&query.url.period) {
            Some(cached) if cached.source == source && cached.today == Day::today() => cached.page.clone(),
            _ => return Ok(None),
        };
        page.refreshed(query, catalogue_file).await.map(Some)
    }

    /// Returns the cached page, or else computes it. A page is kept only once it has its highlights and departures.
    pub(crate) async fn get_or_read(
        &self,
        query: &Query<'_>,
        by_version: &ByVersionCache,
        departures: &DeparturesCache,
        catalogue_file: Option<&Path>,
    ) -> Result<OverviewPage, PageError> {
        if let Some(page) = self.get(query, catalogue_file).await? {
            return Ok(page);
        }

        let today = Day::today();
        let page = OverviewPage::read(query, by_version, departures, catalogue_file).await?;

        // Don't cache a page that shows today, as on the first day of data, because every new report changes it.
        // Don't cache one that lacks highlights or departures either, because the next request may find them.
        let is_final = query.timeline.last < today && !page.is_pending && !page.has_failures;
        if is_cacheable(&query.url) && is_final {
            let cached = Cached { source: Source::read(query).await?, today, page: page.clone() };
            self.0.lock().await.insert(query.url.period, cached);
        }
        Ok(page)
    }
}

/// Returns `false` for filtered pages and for those with `vs=start`.
///
/// There are too many possible filters to keep a page for each. A page with `vs=start` passes that parameter on in its
/// links, so it differs from the cached page of its period.
fn is_cacheable(url: &UrlParameters) -> bool {
    !url.is_filtered() && !url.compares_with_start
}
