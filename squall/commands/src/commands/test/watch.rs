//! `--watch`: repeats a test whenever one of its files is saved.
//!
//! The files are polled, which also works on the mounts of containers and on network file systems.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::io::{IsTerminal, Write, stdout};
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use squall_ctl_commands::failure::Failure;
use squall_ctl_commands::output::{check_stdout, line_error};
use squall_manifest_files::boundary::{Boundary, resolve};
use squall_manifest_files::stamps::Stamps;
use tokio::time::{Instant, sleep};

use super::usage_error;
use crate::cli::TestArgs;

/// The shortest pause between two polls.
const MIN_PAUSE: Duration = Duration::from_millis(200);
/// In a large project, the pause is this many times as long as a poll.
const PAUSE_PER_POLL: u32 = 10;
/// Moves the cursor to the top left corner of a terminal, and erases the screen.
const CLEAR_SCREEN: &str = "\x1b[H\x1b[2J";

/// The files that the tests have read so far. They are watched whatever their names, and even if git ignores them.
#[derive(Default)]
pub struct Inputs(RefCell<BTreeSet<PathBuf>>);

impl Inputs {
    pub fn add(&self, paths: impl IntoIterator<Item = PathBuf>) {
        self.0
            .borrow_mut()
            .extend(paths.into_iter().map(|path| if path.is_absolute() { path } else { resolve(&path) }));
    }
}

/// Runs `test`, and again after each change. A change cancels a test that is still running. Returns only on failure.
pub async fn repeat(
    args: &TestArgs,
    boundary: &Boundary,
    inputs: &Inputs,
    test: impl AsyncFn() -> Result<(), Failure>,
) -> Result<(), Failure> {
    if args.paths.iter().chain(&args.filename).chain(&args.values).any(|path| path == Path::new("-")) {
        return Err(Failure::usage("test", "--watch cannot read standard input again; name a file instead of -"));
    }
    let files = Files::new(args, boundary);
    inputs.add(args.baseline.iter().chain(args.images.sources.iter().map(|source| &source.path)).cloned());
    let mut stamps = files.poll(inputs).await?.0;
    loop {
        let start = squall_platform::time::system_time();
        if stdout().is_terminal() {
            stdout().write_all(CLEAR_SCREEN.as_bytes()).and_then(|()| stdout().flush()).map_err(Failure::error)?;
        }
        let test_once = async {
            if let Err(failure) = test().await {
                failure.texts().iter().for_each(|text| line_error(text));
            }
            check_stdout()?;
            line_error("waiting for a file to change; press Ctrl-C to stop");
            std::future::pending().await
        };
        stamps = tokio::select! {
            changed = files.change_from(stamps, start, inputs) => changed?,
            failure = test_once => return failure,
        };
    }
}

/// The files that a test may read, and those that it writes.
#[derive(Clone)]
struct Files {
    boundary: Boundary,
    outputs: Vec<PathBuf>,
}

impl Files {
    fn new(args: &TestArgs, boundary: &Boundary) -> Self {
        let named = [&args.report, &args.junit, &args.sarif, &args.markdown, &args.fixed].into_iter().flatten();
        // These are links to the files that the shell has redirected the output to.
        let redirected = ["/dev/stdout", "/dev/stderr"].map(PathBuf::from);
        Self { boundary: boundary.clone(), outputs: named.cloned().chain(redirected).collect() }
    }

    /// Returns the stamps, and the pause before the next poll.
    async fn poll(&self, inputs: &Inputs) -> Result<(Stamps, Duration), Failure> {
        let (files, inputs, started) = (self.clone(), inputs.0.borrow().clone(), Instant::now());
        let read =
            squall_platform::task::spawn_blocking(move || Stamps::read(&files.boundary, &inputs, &files.outputs));
        let stamps = read.await.map_err(Failure::error)?;
        let stamps = stamps.map_err(|error| usage_error(format!("watching files: {error}; add some to .gitignore")))?;
        Ok((stamps, MIN_PAUSE.max(started.elapsed() * PAUSE_PER_POLL)))
    }

    /// Waits until the files differ from `tested`, and have stopped changing.
    async fn change_from(&self, mut tested: Stamps, start: SystemTime, inputs: &Inputs) -> Result<Stamps, Failure> {
        let (mut previous, mut known) = (None, 0);
        loop {
            let count = inputs.0.borrow().len();
            let (stamps, pause) = self.poll(inputs).await?;
            if std::mem::replace(&mut known, count) < count {
                tested.adopt(&stamps, start);
            }
            if stamps != tested && previous.as_ref() == Some(&stamps) {
                return Ok(stamps);
            }
            previous = Some(stamps);
            sleep(pause).await;
        }
    }
}
