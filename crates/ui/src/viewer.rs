//! The live update stream of one browser: waits for changes, and yields the elements that changed.

use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use serde::Serialize;
use tokio::sync::watch;

use crate::environment::{Environment, Freshness};
use crate::history::History;
use crate::page::{ClientState, Moment, RenderContext, ViewOptions};
use crate::timeline::Timeline;
use crate::view::ClusterView;

/// The minimum time between updates.
const MIN_UPDATE_INTERVAL: Duration = Duration::from_millis(100);
/// A large view is slow to render, so the delay before the next update is this multiple of the last render time.
const RENDER_BACKOFF_FACTOR: u32 = 5;
/// If no displayed object changes, the browser is still updated once its timeline slider is this many revisions behind.
const MAX_SLIDER_LAG: u64 = 20;

/// An update to the page.
#[derive(Debug, Serialize)]
pub struct Update {
    /// The first revision that the timeline can show.
    first: u64,
    /// The last revision.
    last: u64,
    /// The ID and markup of each element that changed.
    parts: Vec<(String, String)>,
}

/// The state of one browser's live stream.
pub struct Viewer {
    timeline: Arc<Timeline>,
    history: Arc<Mutex<History>>,
    updates: watch::Receiver<u64>,
    env: watch::Receiver<Environment>,
    options: ViewOptions,
    client: ClientState,
    /// The last revision that was sent to the browser.
    last: u64,
    /// The last revision that changed a displayed object.
    last_visible_revision: u64,
    /// How long the last render took, or `None` before the first.
    render_time: Option<Duration>,
}

impl Viewer {
    /// Creates the stream for a browser that has not received anything yet.
    pub fn of(
        timeline: Arc<Timeline>,
        history: Arc<Mutex<History>>,
        env: watch::Receiver<Environment>,
        options: ViewOptions,
    ) -> Self {
        Self {
            updates: timeline.updates(),
            timeline,
            history,
            env,
            options,
            client: ClientState::default(),
            last: 0,
            last_visible_revision: 0,
            render_time: None,
        }
    }

    /// Waits for the next update. Returns `None` when the UI shuts down.
    pub async fn next(&mut self) -> Option<Update> {
        loop {
            if let Some(render_time) = self.render_time {
                tokio::time::sleep(MIN_UPDATE_INTERVAL.max(render_time.saturating_mul(RENDER_BACKOFF_FACTOR))).await;
                // Most writes in an idle cluster only renew Leases, so wait for a visible change.
                let is_visible_change = |_: &u64| self.timeline.last_visible_revision() != self.last_visible_revision;
                let changed = tokio::select! {
                    changed = self.updates.wait_for(is_visible_change) => changed.map(drop),
                    changed = self.env.changed() => changed,
                };
                changed.ok()?;
            }
            let start = Instant::now();
            self.last_visible_revision = self.timeline.last_visible_revision();
            let env = self.env.borrow_and_update().clone();
            let marks = self.history.lock().marks(&self.timeline);
            let render = |view: &ClusterView| RenderContext::of(view, &env, Moment::Now, self.options).regions(&marks);
            let regions = match env.freshness {
                Freshness::Removed => render(&ClusterView::default()),
                Freshness::Current | Freshness::Behind => self.timeline.with_latest(render),
            };
            let parts = self.client.diff(regions);
            let range = self.timeline.range();
            self.render_time = Some(start.elapsed());
            if !parts.is_empty() || *range.end() > self.last + MAX_SLIDER_LAG {
                self.last = *range.end();
                return Some(Update { first: *range.start(), last: *range.end(), parts });
            }
        }
    }
}
