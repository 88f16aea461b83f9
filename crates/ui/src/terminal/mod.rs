//! A live terminal view of the cluster, like `top`.
//!
//! The `screen` module renders the cluster state as rows of text. For a Squall cluster, the state comes from the
//! journal, which is the apiserver's record of every write. For other clusters, the `external` module builds the state
//! from watches.

mod external;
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
use squall_why::ContainerOutput;
use tokio::sync::{mpsc, watch};
use tokio::time::{MissedTickBehavior, interval};

use crate::environment::Environment;
use crate::member_poller::poll_members;
use crate::timeline::Timeline;

/// The minimum time between redraws.
const REDRAW_INTERVAL: Duration = Duration::from_millis(100);

/// Shows a cluster until the user presses `q`, Escape or Ctrl-C.
///
/// # Errors
/// If there is no terminal, or the cluster cannot be followed.
pub async fn watch(cluster: &Cluster, output: ContainerOutput) -> anyhow::Result<()> {
    let client = cluster.client()?;
    let timeline = Timeline::with_max_bytes(0);
    let (publisher, env) = watch::channel(Environment::default());
    let never_notified = tokio::sync::Notify::new();
    let _screen = Screen::enter()?;
    tokio::select! {
        result = show(&timeline, env, output) => result,
        () = poll_members(cluster.dir(), &client, &publisher, &never_notified) => Ok(()),
        error = timeline.follow(client.journal(u64::MAX, true)) => Err(error.into()),
    }
}

/// Shows an external cluster, which has no journal, until the user quits. It shows the first of `namespaces` that the
/// user may read, where an empty name stands for all namespaces.
///
/// # Errors
/// If there is no terminal, or the cluster cannot be watched.
pub async fn watch_external(client: &Client, namespaces: &[&str], output: ContainerOutput) -> anyhow::Result<()> {
    let timeline = Timeline::with_max_bytes(0);
    let (publisher, env) = watch::channel(Environment::default());
    let _screen = Screen::enter()?;
    tokio::select! {
        result = show(&timeline, env, output) => result,
        error = external::follow(&timeline, client, namespaces, &publisher) => Err(error.into()),
    }
}

/// A guard that restores the terminal when it is dropped.
struct Screen(());

impl Screen {
    fn enter() -> io::Result<Self> {
        // Restore the terminal before a panic message is printed. Otherwise the message would disappear with the
        // alternate screen.
        let before = std::panic::take_hook();
        std::panic::set_hook(Box::new(move |panic| {
            Self::restore();
            before(panic);
        }));
        enable_raw_mode()?;
        let screen = Self(());
        execute!(stdout(), EnterAlternateScreen, Hide)?;
        Ok(screen)
    }

    fn restore() {
        // There is nowhere to report a failure.
        drop(execute!(stdout(), Show, LeaveAlternateScreen));
        drop(disable_raw_mode());
    }
}

impl Drop for Screen {
    fn drop(&mut self) {
        Self::restore();
    }
}

/// Writes all rows at once, to avoid showing a partial frame.
fn draw(rows: &[panel::Line]) -> io::Result<()> {
    let mut screen = Vec::new();
    queue!(screen, BeginSynchronizedUpdate)?;
    for (row, line) in (0..).zip(rows) {
        // Clear the row before writing it. After a full-width row, the cursor stays on the last character, so clearing
        // afterwards would erase that character.
        queue!(screen, MoveTo(0, row), Clear(ClearType::UntilNewLine))?;
        line.iter().try_for_each(|span| write!(screen, "{span}"))?;
    }
    queue!(screen, EndSynchronizedUpdate)?;
    stdout().write_all(&screen)?;
    stdout().flush()
}

async fn show(
    timeline: &Timeline,
    mut env: watch::Receiver<Environment>,
    output: ContainerOutput,
) -> anyhow::Result<()> {
    let mut keys = keys()?;
    let mut updates = timeline.updates();
    let mut pace = interval(REDRAW_INTERVAL);
    pace.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut needs_redraw = true;
    loop {
        tokio::select! {
            key = keys.recv() => match key {
                Some(Key::Other) => needs_redraw = true,
                Some(Key::Quit) | None => return Ok(()),
            },
            _ = pace.tick() => {
                if needs_redraw || updates.has_changed()? || env.has_changed()? {
                    updates.borrow_and_update();
                    let env = env.borrow_and_update().clone();
                    let (columns, height) = size()?;
                    draw(&timeline.with_latest(|view| screen::rows(view, &env, output, columns.into(), height.into())))?;
                    needs_redraw = false;
                }
            }
        }
    }
}

enum Key {
    Quit,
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
                    KeyCode::Char('q') | KeyCode::Esc => Key::Quit,
                    KeyCode::Char('c') if key.modifiers.contains(KeyModifiers::CONTROL) => Key::Quit,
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
