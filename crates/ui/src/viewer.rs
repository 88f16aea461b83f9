//! The live update stream of one browser: waits for changes, and yields the elements that changed.

use std::sync::Arc;
use std::time::{Duration, Instant};

use serde::Serialize;
use tokio::sync::watch;

use crate::film::Film;
use crate::page::{Audience, Moment, Scene, Sent};
use crate::surroundings::Surroundings;

/// The minimum time between updates.
const PAUSE: Duration = Duration::from_millis(100);
/// A large view is slow to render, so wait this many times the render time before the next update.
const REST: u32 = 5;
/// How many revisions the end of the slider may lag while no displayed object changes.
const BEHIND: u64 = 20;

/// An update to the page.
#[derive(Debug, Serialize)]
pub struct News {
    /// The first revision that the timeline can show.
    first: u64,
    /// The last revision.
    last: u64,
    /// The ID and markup of each element that changed.
    parts: Vec<(String, String)>,
}

/// The state of one browser's live stream.
pub struct Viewer {
    film: Arc<Film>,
    news: watch::Receiver<u64>,
    around: watch::Receiver<Surroundings>,
    audience: Audience,
    sent: Sent,
    /// The last revision that was sent to the browser.
    last: u64,
    /// The last revision that changed a displayed object.
    moved: u64,
    /// How long the last render took, or `None` before the first.
    took: Option<Duration>,
}

impl Viewer {
    /// Creates the stream for a browser that has not received anything yet.
    pub fn of(film: Arc<Film>, around: watch::Receiver<Surroundings>, audience: Audience) -> Self {
        Self { news: film.news(), film, around, audience, sent: Sent::default(), last: 0, moved: 0, took: None }
    }

    /// Waits for the next update. Returns `None` when the UI shuts down.
    pub async fn next(&mut self) -> Option<News> {
        loop {
            if let Some(took) = self.took {
                tokio::time::sleep(PAUSE.max(took.saturating_mul(REST))).await;
                // Most writes in an idle cluster only renew Leases, so wait for a visible change.
                let is_news = |_: &u64| self.film.moved() != self.moved;
                let changed = tokio::select! {
                    changed = self.news.wait_for(is_news) => changed.map(drop),
                    changed = self.around.changed() => changed,
                };
                changed.ok()?;
            }
            let start = Instant::now();
            self.moved = self.film.moved();
            let around = self.around.borrow_and_update().clone();
            let marks = self.film.marks();
            let regions =
                self.film.look(|picture| Scene::of(picture, &around, Moment::Now, self.audience).regions(&marks));
            let (parts, range) = (self.sent.news(regions), self.film.range());
            self.took = Some(start.elapsed());
            if !parts.is_empty() || *range.end() > self.last + BEHIND {
                self.last = *range.end();
                return Some(News { first: *range.start(), last: *range.end(), parts });
            }
        }
    }
}
