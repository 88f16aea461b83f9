//! A live terminal view of the cluster, like `top`.
//!
//! `screen` renders a view and its environment as rows. `external` builds the view for clusters without a journal.

mod outside;
mod panel;
mod screen;

use std::io::{self, Write, stdout};
use std::thread;
use std::time::Duration;

use crossterm::cursor::{Hide, MoveTo, Show};
use crossterm::event::{self, Event, KeyCode, KeyModifiers};
use crossterm::terminal::{
    BeginSynchronizedUpdate, Clear, ClearType, EndSynchronizedUpdate, EnterAlternateScreen, LeaveAlternateScreen,
    disable_raw_mode, enable_raw_mode, size,
};
use crossterm::{execute, queue};
use squall_client::Client;
use squall_cluster::Cluster;
use tokio::sync::{mpsc, watch};
use tokio::time::{MissedTickBehavior, interval};

use crate::film::Film;
use crate::surroundings::{Surroundings, keep_looking};

/// The minimum time between redraws.
const PAUSE: Duration = Duration::from_millis(100);

/// Shows a cluster until the user presses `q`, Escape or Ctrl-C.
///
/// # Errors
/// If there is no terminal, or the cluster cannot be followed.
pub async fn watch(cluster: &Cluster) -> anyhow::Result<()> {
    let client = cluster.client()?;
    let film = Film::of_size(0);
    let (seen, around) = watch::channel(Surroundings::default());
    let nobody = tokio::sync::Notify::new();
    let _screen = Screen::begin()?;
    tokio::select! {
        shown = show(&film, around) => shown,
        () = keep_looking(cluster.folder(), &client, &seen, &nobody) => Ok(()),
        error = film.follow(client.journal(u64::MAX, true)) => Err(error.into()),
    }
}

/// Shows an external cluster, which has no journal, until the user quits.
///
/// # Errors
/// If there is no terminal, or the cluster cannot be watched.
pub async fn watch_outside(client: &Client) -> anyhow::Result<()> {
    let film = Film::of_size(0);
    let (seen, around) = watch::channel(Surroundings::default());
    let _screen = Screen::begin()?;
    tokio::select! {
        shown = show(&film, around) => shown,
        error = outside::follow(&film, client, &seen) => Err(error.into()),
    }
}

/// A guard that restores the terminal when it is dropped.
struct Screen(());

impl Screen {
    fn begin() -> io::Result<Self> {
        // Restore the terminal before a panic message is printed, or it would be lost with the alternate screen.
        let before = std::panic::take_hook();
        std::panic::set_hook(Box::new(move |panic| {
            Self::end();
            before(panic);
        }));
        enable_raw_mode()?;
        let screen = Self(());
        execute!(stdout(), EnterAlternateScreen, Hide)?;
        Ok(screen)
    }

    fn end() {
        // There is nowhere to report a failure.
        drop(execute!(stdout(), Show, LeaveAlternateScreen));
        drop(disable_raw_mode());
    }
}

impl Drop for Screen {
    fn drop(&mut self) {
        Self::end();
    }
}

/// Writes all rows at once, to avoid showing a partial frame.
fn draw(rows: &[panel::Line]) -> io::Result<()> {
    let mut screen = Vec::new();
    queue!(screen, BeginSynchronizedUpdate)?;
    for (row, line) in (0..).zip(rows) {
        // Clear before writing, because after a full row the cursor is still on its last character.
        queue!(screen, MoveTo(0, row), Clear(ClearType::UntilNewLine))?;
        line.iter().try_for_each(|span| write!(screen, "{span}"))?;
    }
    queue!(screen, EndSynchronizedUpdate)?;
    stdout().write_all(&screen)?;
    stdout().flush()
}

async fn show(film: &Film, mut around: watch::Receiver<Surroundings>) -> anyhow::Result<()> {
    let (mut keys, mut news) = (keys()?, film.news());
    let mut pace = interval(PAUSE);
    pace.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut is_new = true;
    loop {
        tokio::select! {
            key = keys.recv() => match key {
                Some(Key::Other) => is_new = true,
                Some(Key::End) | None => return Ok(()),
            },
            _ = pace.tick() => {
                if is_new || news.has_changed()? || around.has_changed()? {
                    news.borrow_and_update();
                    let around = around.borrow_and_update().clone();
                    let (columns, height) = size()?;
                    draw(&film.look(|picture| screen::rows(picture, &around, columns.into(), height.into())))?;
                    is_new = false;
                }
            }
        }
    }
}

enum Key {
    End,
    /// Any other event, such as a resize.
    Other,
}

/// Reads key events on a detached thread.
fn keys() -> anyhow::Result<mpsc::Receiver<Key>> {
    let (pressed, keys) = mpsc::channel(16);
    thread::Builder::new().name("keys".to_owned()).spawn(move || {
        while let Ok(event) = event::read() {
            let key = match event {
                Event::Key(key) => match key.code {
                    KeyCode::Char('q') | KeyCode::Esc => Key::End,
                    KeyCode::Char('c') if key.modifiers.contains(KeyModifiers::CONTROL) => Key::End,
                    _ => continue,
                },
                _ => Key::Other,
            };
            if pressed.blocking_send(key).is_err() {
                return;
            }
        }
    })?;
    Ok(keys)
}
