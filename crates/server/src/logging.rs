//! The text log of a process. It goes to stderr, leaves out repeated warnings, and can limit the size of its file.

use std::collections::HashMap;
use std::fmt::Write as _;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::Context as _;
use parking_lot::Mutex;
use squall_platform::time::Instant;
use tracing::{Event, Level, Subscriber};
use tracing_subscriber::filter::Targets;
use tracing_subscriber::layer::{Context, Layer};
use tracing_subscriber::prelude::*;

use crate::flags::ProcessFlags;

/// The default log filter. openraft warns of every failed request; the apiserver logs the changes of its peers instead.
const DEFAULT_FILTER: &str = "info,openraft=error";
/// The size at which a log file replaces its predecessor.
const MAX_FILE_BYTES: u64 = 4 << 20;
/// How long the same warning is left out.
const REMINDER_INTERVAL: Duration = Duration::from_secs(600);
/// The number of remembered warnings of one module.
const MAX_WARNINGS: usize = 1_000;

/// Starts logging.
pub(crate) fn init(flags: &ProcessFlags) -> anyhow::Result<()> {
    let filter = flags.log.as_deref().unwrap_or(DEFAULT_FILTER);
    let filter: Targets =
        filter.parse().with_context(|| format!("--log {filter:?} is not a list like {DEFAULT_FILTER:?}"))?;
    let file = flags.rotate_log.clone();
    let writer = move || {
        // There is nowhere to report that the log cannot be rotated.
        drop(file.as_deref().map(|file| rotate(file, MAX_FILE_BYTES)));
        io::stderr()
    };
    let lines = tracing_subscriber::fmt::layer().with_writer(writer).with_ansi(false);
    tracing_subscriber::registry().with(lines).with(WithoutRepeats::default()).with(filter).init();
    Ok(())
}

/// Returns the file that holds the older lines of a log.
#[must_use]
pub fn predecessor(log: &Path) -> PathBuf {
    log.with_extension("log.1")
}

/// Moves the lines of a full log to its predecessor. The file itself stays, because the standard streams append to it.
fn rotate(log: &Path, max_bytes: u64) -> io::Result<()> {
    if fs::metadata(log)?.len() < max_bytes {
        return Ok(());
    }
    let copied = fs::copy(log, predecessor(log));
    fs::File::options().write(true).open(log)?.set_len(0)?;
    copied.map(drop)
}

/// Leaves out a warning or an error that its module has logged recently. A module reports a change of its state at the
/// level `info`, after which each of its warnings is new again.
#[derive(Default)]
struct WithoutRepeats {
    /// When each text was last logged, by module.
    logged: Mutex<HashMap<&'static str, HashMap<String, Instant>>>,
}

impl WithoutRepeats {
    fn is_new(&self, module: &'static str, text: String, now: Instant) -> bool {
        let mut logged = self.logged.lock();
        let texts = logged.entry(module).or_default();
        if texts.get(&text).is_some_and(|at| now.saturating_duration_since(*at) < REMINDER_INTERVAL) {
            return false;
        }
        if texts.len() >= MAX_WARNINGS {
            texts.clear();
        }
        texts.insert(text, now);
        true
    }
}

impl<S: Subscriber> Layer<S> for WithoutRepeats {
    fn event_enabled(&self, event: &Event<'_>, _: Context<'_, S>) -> bool {
        let module = event.metadata().target();
        match *event.metadata().level() {
            Level::ERROR | Level::WARN => {
                let mut text = String::new();
                event.record(&mut |_: &tracing::field::Field, value: &dyn std::fmt::Debug| {
                    // Writing to a string cannot fail.
                    write!(text, "{value:?} ").ok();
                });
                return self.is_new(module, text, Instant::now());
            }
            Level::INFO => drop(self.logged.lock().remove(module)),
            _ => {}
        }
        true
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use super::*;

    #[test]
    fn warning_is_logged_when_its_state_changes() {
        let log = tempfile::NamedTempFile::new().unwrap();
        let lines =
            tracing_subscriber::fmt::layer().with_writer(log.reopen().unwrap()).without_time().with_target(false);
        let subscriber = tracing_subscriber::registry().with(lines.with_ansi(false)).with(WithoutRepeats::default());
        tracing::subscriber::with_default(subscriber, || {
            for peer in [1, 1, 1, 2, 1, 0, 1, 1] {
                match peer {
                    0 => tracing::info!("back"),
                    _ => tracing::warn!(peer, "lost"),
                }
            }
        });
        let text = fs::read_to_string(log.path()).unwrap();
        assert_eq!(text, " WARN lost peer=1\n WARN lost peer=2\n INFO back\n WARN lost peer=1\n");
    }

    #[test]
    fn lasting_warning_gets_a_reminder() {
        let (filter, start) = (WithoutRepeats::default(), Instant::now());
        let is_logged = |halves| filter.is_new("raft", "lost".to_owned(), start + REMINDER_INTERVAL / 2 * halves);
        assert_eq!([0, 1, 2, 3].map(is_logged), [true, false, true, false]);
    }

    #[test]
    fn log_keeps_its_newest_lines_in_two_files() {
        let dir = tempfile::tempdir().unwrap();
        let log = dir.path().join("apiserver-0.log");
        let mut stderr = fs::File::options().create(true).append(true).open(&log).unwrap();
        for line in 10..100 {
            rotate(&log, 12).unwrap();
            writeln!(stderr, "{line}").unwrap();
        }
        assert_eq!(
            [predecessor(&log), log].map(|file| fs::read_to_string(file).unwrap()).concat(),
            "94\n95\n96\n97\n98\n99\n"
        );
    }
}
