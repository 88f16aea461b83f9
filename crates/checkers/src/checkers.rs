//! Clients that write, read and watch ConfigMaps during a scenario and verify every response.

use std::cell::RefCell;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;

use anyhow::bail;
use futures_util::future::join_all;
use squall_client::{Client, WAIT_TIMEOUT};
use squall_referee::evidence::CheckerResults;
use tokio_util::sync::CancellationToken;

use crate::clients::{self, KEYS_PER_WRITER, ReadClients, Writer};
use crate::counter::Counter;
use crate::ledger::Ledger;

/// The number of clients that increment the counter.
const COUNTER_CLIENTS: usize = 3;

/// The checking clients of a scenario and their records.
pub struct Checkers {
    writers: usize,
    read_clients: ReadClients,
    ledger: RefCell<Ledger>,
    counter: Counter,
}

impl Checkers {
    /// Creates checkers with `writers` writers. Without writers, nothing is checked.
    pub fn new(writers: usize, read_clients: ReadClients) -> Self {
        let ledger = RefCell::new(Ledger::new(writers * KEYS_PER_WRITER));
        Self { writers, read_clients, counter: Counter::new(COUNTER_CLIENTS), ledger }
    }

    /// Returns the live counter of acknowledged writes.
    pub fn acknowledged(&self) -> Arc<AtomicU64> {
        self.ledger.borrow().acknowledged.clone()
    }

    /// Runs the clients until `cancel` is cancelled, and waits a limited time for their last responses.
    pub async fn run(&self, client: &Client, cancel: CancellationToken) -> anyhow::Result<()> {
        let cancelled = cancel.clone();
        let deadline = async {
            cancelled.cancelled().await;
            tokio::time::sleep(WAIT_TIMEOUT).await;
        };
        tokio::select! {
            result = self.run_clients(client, cancel) => result,
            () = deadline => bail!("clients were still waiting for responses {WAIT_TIMEOUT:?} after the end"),
        }
    }

    async fn run_clients(&self, client: &Client, cancel: CancellationToken) -> anyhow::Result<()> {
        if self.writers == 0 {
            return Ok(());
        }
        let writers: Vec<Writer> = clients::writers(client, self.writers).collect();
        let prepared = join_all(writers.iter().map(|writer| writer.prepare(&self.ledger))).await;
        prepared.into_iter().collect::<anyhow::Result<()>>()?;
        let counting = self.counter.run(client, &cancel);
        let requests = clients::run(client, writers, self.read_clients, &self.ledger, cancel.clone());
        let (counted, ()) = tokio::join!(counting, requests);
        counted
    }

    /// Reads all data back and compares it with the recorded responses.
    pub async fn verify(self, client: &Client) -> anyhow::Result<CheckerResults> {
        if self.writers == 0 {
            return Ok(CheckerResults::default());
        }
        clients::read_back(client, &self.ledger).await?;
        let mut ledger = self.ledger.into_inner();
        ledger.check_watches();
        let (steps, problems) = self.counter.verify(client).await?;
        problems.into_iter().for_each(|problem| ledger.record_violation(problem));
        Ok(CheckerResults {
            steps,
            acknowledged: ledger.acknowledged(),
            unknown: ledger.unknown,
            reads: ledger.reads,
            replies: ledger.replies,
            watched: ledger.watched(),
            longest_silence_seconds: ledger.longest_silence.as_secs_f64(),
            violations: ledger.violations,
        })
    }
}
