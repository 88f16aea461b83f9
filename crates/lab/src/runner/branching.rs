//! Simulates what several scenarios have in common only once.
//!
//! A branched run is a list of [`Stage`]s, each of which extends the one before. After every stage but the last, the
//! simulator pauses and becomes a *checkpoint*. Each further stage runs in a copy of the checkpoint before it, so runs
//! that begin with the same stages share their checkpoints. A checkpoint never changes, so the result of a run does not
//! depend on which other runs there are.

#![expect(clippy::disallowed_types, reason = "this code runs outside the simulation")]

use std::cell::{Cell, RefCell};
use std::io::Write;
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::rc::Rc;

use anyhow::{Context, bail, ensure};
use futures_util::future::{LocalBoxFuture, join_all};
use squall_platform::task::{JoinHandle, spawn_blocking};
use tokio::net::UnixStream;
use tokio::sync::{OnceCell, Semaphore};

use super::options::RunOptions;
use super::protocol::{Continuation, Ending};
use super::record::Record;
use super::simulation::{self, Simulator};
use super::state::Observer;
use crate::scenario::Scenario;
use crate::wire::{Wire, encode};

/// How many checkpoints are kept while no run needs them. Each is a process with tens of megabytes.
const MAX_IDLE_CHECKPOINTS: usize = 8;

/// A scenario up to some point.
pub struct Stage<'a> {
    /// The scenario so far. It has the cluster and the steps of the stage before, and may add steps, arms and images.
    /// The steps that have run are counted, not compared. Its directory is absolute, or empty for that of the run.
    pub scenario: Scenario,
    /// The name and the text of each file that the added steps use.
    pub files: Vec<(String, &'a str)>,
}

/// Runs branched simulations, and keeps their checkpoints. Dropping it kills them.
pub struct Checkpoints {
    /// Holds the directory of each checkpoint while that is being simulated.
    directory: PathBuf,
    /// One permit for each stage that may run at the same time.
    slots: Semaphore,
    /// The least recently used checkpoint comes first.
    known: RefCell<Vec<Rc<Checkpoint>>>,
    /// The simulators of first stages. All others descend from them.
    roots: RefCell<Vec<Simulator>>,
    /// The removals of the directories of checkpoints. A file system may wait for the disk in each.
    removals: RefCell<Vec<JoinHandle<()>>>,
    created: Cell<usize>,
    max_idle: usize,
}

struct Checkpoint {
    /// The encoding of the options and of all stages so far.
    key: Vec<u8>,
    /// The connection to the paused simulator, which exits when this is dropped.
    paused: OnceCell<UnixStream>,
}

impl Checkpoints {
    /// Simulates up to `parallelism` stages at the same time, with temporary files below `directory`.
    #[must_use]
    pub fn new(directory: &Path, parallelism: usize) -> Self {
        Self {
            directory: directory.to_owned(),
            slots: Semaphore::new(parallelism.clamp(1, Semaphore::MAX_PERMITS)),
            known: RefCell::default(),
            roots: RefCell::default(),
            removals: RefCell::default(),
            created: Cell::new(0),
            max_idle: MAX_IDLE_CHECKPOINTS,
        }
    }

    /// Keeps at least this many checkpoints, for runs that come back to each of them.
    #[must_use]
    pub fn keeping(self, count: usize) -> Self {
        Self { max_idle: self.max_idle.max(count), ..self }
    }

    /// Simulates the last of at least two stages, and judges it. The directory of `options` receives the files of all
    /// stages. The record has no [history hash](Record::with_history_hash), and the run cannot be cancelled.
    pub fn run<'a>(
        &'a self,
        stages: &'a [Stage<'a>],
        options: &'a RunOptions,
    ) -> LocalBoxFuture<'a, anyhow::Result<Record>> {
        Box::pin(async move {
            let [first, .., last] = stages else { bail!("a branched run needs at least two stages") };
            ensure!(
                first.scenario.needs_real_connections() == last.scenario.needs_real_connections(),
                "the faults of the last stage need connections that the first stage has not opened"
            );
            let (_, record) = self.run_last(stages, options, &options.dir, Ending::Finish).await?;
            record.context("the simulator has paused instead of finishing")
        })
    }

    /// Simulates the checkpoint after `stages` ahead of the runs that need it.
    pub fn prepare<'a>(
        &'a self,
        stages: &'a [Stage<'a>],
        options: &'a RunOptions,
    ) -> LocalBoxFuture<'a, anyhow::Result<()>> {
        Box::pin(async move { self.checkpoint(stages, options).await.map(drop) })
    }

    /// Ends all checkpoints, and waits until they have exited.
    pub async fn close(&self) {
        self.known.take();
        for root in self.roots.take() {
            // The results are complete, so the way in which a checkpoint exits does not matter.
            root.wait().await.ok();
        }
        join_all(self.removals.take()).await;
    }

    /// Returns the number of checkpoints that have been simulated.
    #[must_use]
    pub fn created(&self) -> usize {
        self.created.get()
    }

    /// Runs the last of `stages` in `directory`. Returns the connection to its simulator, and the record unless it pauses.
    async fn run_last(
        &self,
        stages: &[Stage<'_>],
        options: &RunOptions,
        directory: &Path,
        ending: Ending,
    ) -> anyhow::Result<(UnixStream, Option<Record>)> {
        let (stage, earlier) = stages.split_last().context("there is no stage")?;
        let origin = match earlier {
            [] => None,
            _ => Some(Box::pin(self.checkpoint(earlier, options)).await?),
        };
        let _slot = self.slots.acquire().await?;
        let directory = std::path::absolute(directory)?;
        write_files(&directory, &stage.files)?;
        let observer = Observer::for_notes(|_| {});
        let (mut connection, request) = match &origin {
            None => {
                let options = RunOptions { dir: directory.clone(), ..options.clone() };
                let (root, connection) = Simulator::start(&options, ending)?;
                let mut roots = self.roots.borrow_mut();
                roots.retain_mut(Simulator::is_running);
                roots.push(root);
                (connection, simulation::first_request(&stage.scenario, &options, &observer, ending)?)
            }
            Some(origin) => {
                let continuation = Continuation { scenario: stage.scenario.clone(), dir: directory.clone(), ending };
                (self.copy(origin)?, super::protocol::frame(&continuation))
            }
        };
        let exchange = simulation::exchange(&mut connection, &request, std::future::pending(), &observer);
        let record = simulation::interpret(exchange.await, options.seed, &directory, "")?;
        Ok((connection, record))
    }

    /// Returns the checkpoint after `stages`, and simulates it unless another run has.
    async fn checkpoint(&self, stages: &[Stage<'_>], options: &RunOptions) -> anyhow::Result<Rc<Checkpoint>> {
        let checkpoint = self.find_or_add(key(stages, options));
        let simulate = || async {
            self.created.set(self.created.get() + 1);
            let directory = self.directory.join(format!("checkpoint-{}", self.created.get()));
            let result = self.run_last(stages, options, &directory, Ending::Pause).await;
            // The simulator has the files in memory. Whatever remains is removed with the parent directory.
            self.removals.borrow_mut().push(spawn_blocking(|| drop(std::fs::remove_dir_all(directory))));
            result.map(|(connection, _)| connection)
        };
        checkpoint.paused.get_or_try_init(simulate).await?;
        Ok(checkpoint)
    }

    fn find_or_add(&self, key: Vec<u8>) -> Rc<Checkpoint> {
        let mut known = self.known.borrow_mut();
        let checkpoint = match known.iter().position(|checkpoint| checkpoint.key == key) {
            Some(index) => known.remove(index),
            None => Rc::new(Checkpoint { key, paused: OnceCell::new() }),
        };
        let is_idle = |checkpoint: &Rc<Checkpoint>| Rc::strong_count(checkpoint) == 1;
        let excess = known.iter().filter(|one| is_idle(one)).count().saturating_sub(self.max_idle);
        known.extract_if(.., |one| is_idle(one)).take(excess).for_each(drop);
        known.push(checkpoint.clone());
        checkpoint
    }

    /// Returns the connection to a new copy of a checkpoint. One that has died is forgotten, so that later runs
    /// simulate it again.
    fn copy(&self, origin: &Rc<Checkpoint>) -> anyhow::Result<UnixStream> {
        let paused = origin.paused.get().context("the checkpoint has not been simulated")?;
        let copy = squall_fork::request_copy(paused).and_then(simulation::into_async);
        if copy.is_err() {
            self.known.borrow_mut().retain(|other| !Rc::ptr_eq(other, origin));
        }
        copy.context("copying a paused simulator")
    }
}

fn key(stages: &[Stage<'_>], options: &RunOptions) -> Vec<u8> {
    let RunOptions {
        seed,
        timing,
        mutant,
        process_images,
        program_directory,
        backend: _,
        dir: _,
        cancel: _,
        client,
        application_driver: _,
    } = options;
    let mut key = encode(&((*seed, *timing), (mutant.clone(), (*process_images, program_directory.clone()))));
    client.put(&mut key);
    for Stage { scenario, files } in stages {
        scenario.put(&mut key);
        files.len().put(&mut key);
        for text in files.iter().flat_map(|(name, text)| [name.as_str(), text]) {
            crate::wire::put_bytes(text.as_bytes(), &mut key);
        }
    }
    key
}

/// Creates a directory with files that only their owner can read.
fn write_files(directory: &Path, files: &[(String, &str)]) -> anyhow::Result<()> {
    let created = std::fs::DirBuilder::new().recursive(true).mode(0o700).create(directory);
    created.with_context(|| format!("creating {}", directory.display()))?;
    files.iter().try_for_each(|(name, text)| {
        let path = directory.join(name);
        let file = std::fs::OpenOptions::new().write(true).create(true).truncate(true).mode(0o600).open(&path);
        file.and_then(|mut file| file.write_all(text.as_bytes())).with_context(|| format!("writing {}", path.display()))
    })
}
