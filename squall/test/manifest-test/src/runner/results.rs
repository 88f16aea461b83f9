//! Remembers the results of simulations, so that none runs twice. A result may come from this test, from the cache, or
//! from a shard (one part of a split test).

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;

use squall_lab::wire::{decode, encode};
use squall_lab::wire_struct;
use tokio::sync::Mutex;

use super::progress::{Progress, ProgressCallback};
use crate::cache::{Cache, Key};
use crate::observation::RunResult;
use crate::options::{Options, Sharding};

/// What is kept of a finished run.
#[derive(Debug, Clone, Default)]
pub struct FinishedRun {
    pub result: RunResult,
    /// The run's section of the HTML report, if one was needed.
    pub timeline: Option<String>,
}

wire_struct!(FinishedRun { result, timeline });

/// The results of simulations, looked up by a hash of their inputs.
pub struct Results<'a> {
    cache: Option<&'a Cache>,
    sharding: &'a Sharding,
    /// The number of runs for which no shard had a result.
    missing: Cell<usize>,
    progress: ProgressCallback,
    /// The result for each key. A run holds its key's lock, so an identical run waits for the result instead of
    /// starting.
    known: RefCell<BTreeMap<Key, Rc<Mutex<Option<FinishedRun>>>>>,
    state: Cell<CacheState>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum CacheState {
    Unchanged,
    Grown,
    /// Writing has failed, and is not tried again.
    Failed,
}

impl<'a> Results<'a> {
    pub fn new(options: &'a Options, progress: ProgressCallback) -> Self {
        Self {
            cache: options.cache.as_ref(),
            sharding: &options.sharding,
            missing: Cell::new(0),
            progress,
            known: RefCell::default(),
            state: Cell::new(CacheState::Unchanged),
        }
    }

    /// Returns an earlier result if `is_enough` accepts it, or else awaits `run` and remembers its result.
    pub async fn get_or_run(
        &self,
        key: Key,
        is_enough: impl Fn(&FinishedRun) -> bool,
        run: impl Future<Output = anyhow::Result<FinishedRun>>,
    ) -> anyhow::Result<FinishedRun> {
        let slot = self.known.borrow_mut().entry(key).or_default().clone();
        let mut slot = slot.lock().await;
        if let Some(earlier) = slot.clone().filter(&is_enough) {
            return Ok(earlier);
        }
        let stored = |store: &Cache| decode(&store.get(key)?).ok().filter(&is_enough);
        if let Sharding::Merge(shards) = self.sharding {
            if let Some(finished) = shards.iter().find_map(stored) {
                return Ok(finished);
            }
            self.missing.set(self.missing.get() + 1);
        }
        let cached = self.cache.and_then(stored);
        let is_new = cached.is_none();
        let finished = match cached {
            Some(finished) => finished,
            None => slot.insert(run.await?).clone(),
        };
        // Do not store a result with warnings. A warning may have a local cause, such as a lack of file descriptors.
        if finished.result.warnings.is_empty() {
            if is_new {
                self.write(|cache| cache.put(key, &encode(&finished)));
            }
            if let Sharding::Shard(results) = self.sharding {
                results.put(key, &encode(&finished))?;
            }
        }
        Ok(finished)
    }

    /// Reports how many runs had no result in the shards, and trims the cache to its size limit.
    pub fn finish(&self) {
        if self.missing.get() > 0 {
            (self.progress)(Progress::NotFromShards(self.missing.get()));
        }
        if self.state.get() == CacheState::Grown {
            self.write(Cache::trim);
        }
    }

    fn write(&self, write: impl FnOnce(&Cache) -> anyhow::Result<()>) {
        let Some(cache) = self.cache.filter(|_| self.state.get() != CacheState::Failed) else { return };
        let result = write(cache).inspect_err(|error| (self.progress)(Progress::CacheFailed(error)));
        self.state.set(if result.is_ok() { CacheState::Grown } else { CacheState::Failed });
    }
}
