//! Fuzzes one decoder for a CPU time or a number of inputs, or until an input makes it fail.

use std::fs;
use std::io::Write;
use std::panic::{self, AssertUnwindSafe};
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::{RecvTimeoutError, channel};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use anyhow::Context;
use fastrand::Rng;
use rustix::time::{ClockId, clock_gettime};
use squall_decoders::Decoder;

use crate::corpus::mutated;

/// The CPU time limit for one input of at most 16 KiB. It catches quadratic behavior.
const PATIENCE: Duration = Duration::from_secs(2);
/// An input that runs longer than this counts as a hang, even on a busy machine.
const ENDLESS: Duration = Duration::from_secs(300);

/// The result of a run.
#[derive(Debug, PartialEq, Eq)]
pub enum Outcome {
    /// Every input was decoded or rejected.
    Held,
    /// An input made the decoder fail. The run has already reported it.
    Broken,
}

/// How long to fuzz a decoder.
#[derive(Clone, Copy, Debug)]
pub enum Length {
    /// Until this much CPU time has been used.
    Time(Duration),
    /// For this many mutations.
    Executions(u64),
}

/// The progress of a run.
#[derive(Default)]
struct Progress {
    executions: AtomicU64,
    input: Mutex<Vec<u8>>,
}

/// Returns the CPU time of this thread, which is unaffected by other load on the machine.
fn processor_time() -> Duration {
    Duration::try_from(clock_gettime(ClockId::ThreadCPUTime)).unwrap_or_default()
}

/// Runs a decoder on the inputs, and then on mutations of them.
pub fn feed(
    decoder: Decoder,
    inputs: Vec<Vec<u8>>,
    length: Length,
    seed: u64,
    found: &Path,
) -> anyhow::Result<Outcome> {
    let progress = Arc::new(Progress::default());
    let (done, result) = channel();
    let worker = progress.clone();
    // A separate thread has the same stack size as a server thread, and can be abandoned if it hangs.
    std::thread::spawn(move || done.send(breaking(decoder, &inputs, length, seed, &worker)));
    let mut before = 0;
    let broken = loop {
        match result.recv_timeout(ENDLESS) {
            Ok(broken) => break broken,
            Err(RecvTimeoutError::Disconnected) => break Some("the thread exited"),
            Err(RecvTimeoutError::Timeout) if progress.executions.load(Ordering::Relaxed) == before => {
                break Some("hang");
            }
            Err(RecvTimeoutError::Timeout) => before = progress.executions.load(Ordering::Relaxed),
        }
    };
    report(decoder.name, broken, &progress, found)
}

fn report(name: &str, broken: Option<&str>, progress: &Progress, found: &Path) -> anyhow::Result<Outcome> {
    let mut out = std::io::stdout();
    let Some(how) = broken else {
        writeln!(out, "{name:16} {:>9} executions", progress.executions.load(Ordering::Relaxed))?;
        return Ok(Outcome::Held);
    };
    let input = progress.input.lock().unwrap_or_else(PoisonError::into_inner);
    let file = found.join(name);
    fs::create_dir_all(found).and_then(|()| fs::write(&file, &*input)).context("saving the failing input")?;
    writeln!(out, "{name:16} BROKEN ({how}) by {}: {:?}", file.display(), String::from_utf8_lossy(&input))?;
    writeln!(out, "repeat: cargo run -p squall-decoders -- {name} --input {}", file.display())?;
    Ok(Outcome::Broken)
}

/// Fuzzes a decoder. Returns the kind of failure, if any; the failing input is in `progress`.
fn breaking(
    decoder: Decoder,
    inputs: &[Vec<u8>],
    length: Length,
    seed: u64,
    progress: &Progress,
) -> Option<&'static str> {
    let mut random = Rng::with_seed(seed);
    let first = inputs.iter().find_map(|input| executed(decoder, input.clone(), progress));
    if first.is_some() {
        return first;
    }
    let start = processor_time();
    let goes_on = |fed| match length {
        Length::Time(time) => processor_time().saturating_sub(start) < time,
        Length::Executions(executions) => fed < executions,
    };
    for _ in (0..).take_while(|fed| goes_on(*fed)) {
        let broken = executed(decoder, mutated(inputs, &mut random), progress);
        if broken.is_some() {
            return broken;
        }
    }
    None
}

/// Runs a decoder on one input. Returns the kind of failure, if any. The panic hook prints the message of a panic.
fn executed(decoder: Decoder, input: Vec<u8>, progress: &Progress) -> Option<&'static str> {
    progress.executions.fetch_add(1, Ordering::Relaxed);
    progress.input.lock().unwrap_or_else(PoisonError::into_inner).clone_from(&input);
    let start = processor_time();
    let fed = panic::catch_unwind(AssertUnwindSafe(|| (decoder.feed)(&input)));
    match fed {
        Err(_) => Some("a panic"),
        Ok(()) if processor_time().saturating_sub(start) > PATIENCE => Some("too slow"),
        Ok(()) => None,
    }
}
