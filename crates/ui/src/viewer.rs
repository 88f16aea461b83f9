//! A browser that looks at the live page: it waits for news, and is sent the elements that changed.

use std::sync::Arc;
use std::time::{Duration, Instant};

use serde::Serialize;
use tokio::sync::watch;

use crate::film::Film;
use crate::page::{Audience, Moment, Scene, Sent};
use crate::surroundings::Surroundings;

/// The shortest time between two changes of the page.
const PAUSE: Duration = Duration::from_millis(100);
/// A large picture takes long to draw: the pause is this many times as long.
const REST: u32 = 5;
/// How far the end of the slider may be behind while nothing that is shown changes.
const BEHIND: u64 = 20;

/// The changes of the page.
#[derive(Debug, Serialize)]
pub struct News {
    /// The first revision that the film can show.
    first: u64,
    /// The last one.
    last: u64,
    /// The elements that changed: the id and the markup of each.
    parts: Vec<(String, String)>,
}

/// A browser that looks at the live page.
pub struct Viewer {
    film: Arc<Film>,
    news: watch::Receiver<u64>,
    around: watch::Receiver<Surroundings>,
    audience: Audience,
    sent: Sent,
    /// The last revision that it was told of.
    last: u64,
    /// The last one that changed what it was shown.
    moved: u64,
    /// How long the last picture took; `None` before the first.
    took: Option<Duration>,
}

impl Viewer {
    /// A browser that has not been sent anything.
    pub fn of(film: Arc<Film>, around: watch::Receiver<Surroundings>, audience: Audience) -> Self {
        Self { news: film.news(), film, around, audience, sent: Sent::default(), last: 0, moved: 0, took: None }
    }

    /// Waits for news. Returns `None` at the end.
    pub async fn next(&mut self) -> Option<News> {
        loop {
            if let Some(took) = self.took {
                tokio::time::sleep(PAUSE.max(took.saturating_mul(REST))).await;
                // Most writes of an idle cluster renew Leases.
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
