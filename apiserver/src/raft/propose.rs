//! Proposes writes to the log: batches concurrent writes, sends them to the leader, and retries until there is a
//! result.

use std::time::Duration;

use openraft::async_runtime::watch::WatchReceiver;
use openraft::error::{ClientWriteError, RaftError};
use squall_platform::task;
use squall_server::batch::Pending;
use squall_server::traces::Hop;
use tokio::time::Instant;

use super::codec;
use super::in_flight::WritePermit;
use super::member::{Member, wait_for_leader_change};
use super::propose_error::ProposeError;
use super::queues::ProposalResult;
use super::traced;
use crate::metrics;
use crate::store::{Outcome, Transaction};

/// A batch stops waiting for the in-flight byte budget this long before its callers' deadline. The callers then get a
/// definite "overloaded" error instead of a timeout with an unknown outcome.
const DEADLINE_MARGIN: Duration = Duration::from_millis(50);

fn bytes_of(transaction: &Transaction) -> usize {
    transaction.writes.iter().filter_map(|write| Some(write.value.as_ref()?.len())).sum()
}

/// Counts a proposal when it ends, also if its caller has given up.
struct ProposalCount<'a> {
    metrics: &'a metrics::Metrics,
    outcome: metrics::Outcome,
}

impl Drop for ProposalCount<'_> {
    fn drop(&mut self) {
        self.metrics.record_proposal(self.outcome);
    }
}

impl Member {
    /// Applies a transaction on the current leader. On success, the transaction is durable on a quorum and applied on
    /// this member. Retries with the same request ID until there is a result or the deadline expires.
    pub async fn propose(&self, transaction: Transaction, deadline: Instant) -> Result<Outcome, ProposeError> {
        let start = Instant::now();
        let mut count = ProposalCount { metrics: self.metrics(), outcome: metrics::Outcome::Unconfirmed };
        let outcome = self.propose_until(transaction, deadline).await?;
        self.metrics().commit.observe(start.elapsed());
        count.outcome = match outcome {
            Outcome::Applied(_) => metrics::Outcome::Applied,
            Outcome::CompareFailed(..) => metrics::Outcome::Refused,
        };
        Ok(outcome)
    }

    async fn propose_until(&self, transaction: Transaction, deadline: Instant) -> Result<Outcome, ProposeError> {
        if self.skips_log() {
            return self.apply_unlogged(transaction, deadline).await;
        }
        let mut last_error = "no leader is known".to_owned();
        let mut is_retry = false;
        let mut leadership = self.raft().server_metrics();
        while Instant::now() < deadline {
            // Mark the current leadership as seen, so that any later change ends the wait below.
            drop(leadership.borrow_and_update());
            match self.propose_once(transaction.clone(), deadline).await {
                Ok((outcome, applied_index)) => {
                    self.wait_applied(applied_index, deadline).await?;
                    return Ok(outcome);
                }
                Err(ProposeError::Stopped(reason)) => return Err(ProposeError::Stopped(reason)),
                Err(ProposeError::Overloaded) if !is_retry => return Err(ProposeError::Overloaded),
                Err(error) => last_error = error.to_string(),
            }
            is_retry = true;
            wait_for_leader_change(&mut leadership, deadline).await?;
        }
        Err(ProposeError::Unavailable(format!("the write was not confirmed in time: {last_error}")))
    }

    async fn propose_once(&self, transaction: Transaction, deadline: Instant) -> ProposalResult {
        let member = self.clone();
        let bytes = bytes_of(&transaction);
        let send = move |batch| member.clone().propose_batch(batch);
        self.proposals().rounds.wait_for_next().await;
        let submitted = self.proposals().waiting.submit((transaction, deadline), bytes, send);
        match tokio::time::timeout_at(deadline, submitted).await {
            Ok(Some(result)) => result,
            Ok(None) => Err(ProposeError::Unavailable("the proposal was abandoned".to_owned())),
            Err(_) => Err(ProposeError::Unavailable("the proposal was not committed in time".to_owned())),
        }
    }

    async fn propose_batch(self, batch: Vec<Pending<(Transaction, Instant), ProposalResult>>) {
        let Some(deadline) = batch.iter().map(|pending| pending.item.1).max() else { return };
        let deadline = deadline.checked_sub(DEADLINE_MARGIN).unwrap_or(deadline);
        let (transactions, reply_senders): (Vec<_>, Vec<_>) =
            batch.into_iter().map(|pending| (pending.item.0, pending.response)).unzip();
        let _round = self.proposals().rounds.start();
        let result = match self.remote_leader_address() {
            None => self.propose_locally(transactions, deadline).await,
            Some(address) => Box::pin(self.forward_proposal(&address, transactions, deadline)).await,
        };
        for (position, reply_sender) in reply_senders.into_iter().enumerate() {
            let missing = || ProposeError::Unavailable("the leader returned no result".to_owned());
            let outcome = match &result {
                Ok((outcomes, index)) => outcomes.get(position).map(|outcome| (*outcome, *index)).ok_or_else(missing),
                Err(error) => Err(error.clone()),
            };
            drop(reply_sender.send(outcome));
        }
    }

    /// Waits until a write fits in the in-flight byte budget.
    pub(super) async fn acquire_write_permit(
        &self,
        bytes: usize,
        deadline: Instant,
    ) -> Result<WritePermit, ProposeError> {
        self.in_flight().acquire(bytes, deadline).await.ok_or(ProposeError::Overloaded)
    }

    /// Applies transactions if this member is the leader. Also returns the index at which it applied them.
    pub(super) async fn propose_locally(
        &self,
        transactions: Vec<Transaction>,
        deadline: Instant,
    ) -> Result<(Vec<Outcome>, u64), ProposeError> {
        let spans = traced::start_spans(Hop::Commit, &transactions);
        let command = codec::encode_command(transactions);
        let permit = self.acquire_write_permit(command.size(), deadline).await?;
        let raft = self.raft().clone();
        // Run the write in a separate task that holds the permit. If the caller is cancelled, the write stays in the
        // queues, so the permit must not be released yet.
        let write = task::spawn(async move {
            let result = raft.client_write(command).await;
            drop((permit, spans));
            result
        });
        match write.await.map_err(|error| ProposeError::Stopped(error.to_string()))? {
            Ok(reply) => Ok((reply.data.0, reply.log_id.index)),
            Err(RaftError::APIError(ClientWriteError::ForwardToLeader(forward))) => {
                Err(ProposeError::NotLeader(forward.leader_id))
            }
            Err(RaftError::APIError(error)) => Err(ProposeError::Unavailable(error.to_string())),
            Err(RaftError::Fatal(fatal)) => Err(ProposeError::Stopped(fatal.to_string())),
        }
    }
}
