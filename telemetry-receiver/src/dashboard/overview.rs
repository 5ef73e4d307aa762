//! Serves the overview, which takes more time and memory than any other page.
//!
//! Requests take turns, so that one overview is computed at a time. A cached overview doesn't wait for a turn. A small
//! fleet's filtered overview hands its turn on if the spare permit is free, so two of those can run side by side.

use std::future;
use std::sync::Arc;

use axum::response::{Html, IntoResponse, Response};
use tokio::sync::{OwnedMutexGuard, OwnedSemaphorePermit};

use super::error::PageError;
use super::page::first_steps::FirstSteps;
use super::url_parameters::{Period, UrlParameters};
use super::{Parameters, Shared, html};
use crate::offload;

/// The number of active installations up to which a filtered overview may use the spare permit.
const MAX_SMALL_FLEET: u64 = 100_000;

/// The right to compute an overview, which one request has at a time.
pub(super) struct OverviewTurn {
    /// Declared first, so that it is returned before the next overview gets the lock and asks for a permit.
    _permit: Option<OwnedSemaphorePermit>,
    _lock: OwnedMutexGuard<()>,
}

impl Shared {
    pub(super) async fn overview_page(self: &Arc<Self>, parameters: Parameters) -> Result<Response, PageError> {
        let url =
            UrlParameters::read(&parameters, &self.dashboard.catalogue.current()).map_err(PageError::bad_request)?;
        if self.overviews.contains(&url).await
            && let Some(response) = self.compute(|shared| shared.render_cached_overview(parameters.clone())).await?
        {
            return Ok(response);
        }

        let (response, incomplete_period) = self.compute_overview(parameters.clone()).await?;
        let Some(period) = incomplete_period else { return Ok(response) };

        self.highlights.wait_for(period).await;
        Ok(self.compute_overview(parameters).await?.0)
    }

    /// Returns `None` if the cached overview is stale.
    async fn render_cached_overview(self: Arc<Self>, parameters: Parameters) -> Result<Option<Response>, PageError> {
        let catalogue = self.catalogue().await?;
        let Some(query) = self.query(&catalogue, &parameters).await? else { return Ok(None) };

        let page = self.overviews.get(&query, self.dashboard.catalogue_file.as_deref()).await?;
        Ok(page.map(|page| Html(html::overview(&page).into_string()).into_response()))
    }

    /// Runs [`Self::render_overview`] on another thread, once it is its turn.
    async fn compute_overview(
        self: &Arc<Self>,
        parameters: Parameters,
    ) -> Result<(Response, Option<Period>), PageError> {
        let turn = self.overview_turn().await;
        offload::run(Arc::clone(self).render_overview(parameters, turn)).await
    }

    pub(super) async fn overview_turn(&self) -> OverviewTurn {
        // Wait for the lock first, so that queued overviews leave a permit for cached ones and for other pages.
        let lock = Arc::clone(&self.overview).lock_owned().await;
        let permit = Arc::clone(&self.permits).acquire_owned().await.ok();
        OverviewTurn { _permit: permit, _lock: lock }
    }

    /// Passes the turn on as soon as the spare permit is free, and then holds that permit until the future is dropped.
    async fn switch_to_spare_permit(&self, turn: OverviewTurn) -> ! {
        let _permit = self.spare_permit.acquire().await;
        drop(turn);
        future::pending().await
    }

    /// Renders the overview with the cached highlights and departures. Also returns its period if any have yet to be computed.
    pub(super) async fn render_overview(
        self: Arc<Self>,
        parameters: Parameters,
        turn: OverviewTurn,
    ) -> Result<(Response, Option<Period>), PageError> {
        let catalogue = self.catalogue().await?;
        let Some(query) = self.query(&catalogue, &parameters).await? else {
            let steps = FirstSteps::read(&self.dashboard, &catalogue).await?;
            return Ok((Html(html::first_steps(&steps).into_string()).into_response(), None));
        };

        let render = async {
            let catalogue_file = self.dashboard.catalogue_file.as_deref();
            let page = self.overviews.get_or_read(&query, &self.by_version, &self.departures, catalogue_file).await?;
            let incomplete_period = page.is_pending.then_some(query.url.period);
            Ok((Html(html::overview(&page).into_string()).into_response(), incomplete_period))
        };

        // An unfiltered overview keeps its turn, so that the next visitor finds it in the cache.
        if !query.url.is_filtered() || query.timeline.installations(query.timeline.last) > MAX_SMALL_FLEET {
            return render.await;
        }

        tokio::select! {
            biased;
            never = self.switch_to_spare_permit(turn) => match never {},
            response = render => response,
        }
    }
}
