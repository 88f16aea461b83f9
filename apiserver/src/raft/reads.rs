//! The barrier before a linearizable read. The leader confirms its commit index (the read index) with a quorum, and the
//! read waits until this member has applied that index. Concurrent reads share one read index request, which is sent
//! after all of them have arrived.

use openraft::async_runtime::watch::WatchReceiver;
use openraft::error::{LinearizableReadError, RaftError};
use openraft::raft::ReadPolicy;
use squall_server::batch::Pending;
use tokio::time::{Instant, timeout_at};

use super::member::{Member, wait_for_leader_change};
use super::propose_error::ProposeError;
use super::queues::ReadIndex;

impl Member {
    /// Returns whether a quorum responds before the deadline.
    pub async fn can_reach_quorum(&self, deadline: Instant) -> bool {
        self.read_index_with_retries(deadline).await.is_ok()
    }

    /// Waits until this member has applied everything that was acknowledged before the call.
    pub async fn read_barrier(&self, deadline: Instant) -> Result<(), ProposeError> {
        if self.skips_log() {
            return self.wait_for_last_entry(deadline).await;
        }
        let index = self.read_index_with_retries(deadline).await?;
        self.wait_applied(index, deadline).await
    }

    async fn read_index_with_retries(&self, deadline: Instant) -> ReadIndex {
        let mut last_error = None;
        let mut leadership = self.raft().server_metrics();
        while Instant::now() < deadline {
            // Mark the current leadership as seen, so that any later change ends the wait below.
            drop(leadership.borrow_and_update());
            match self.read_index(deadline).await {
                Ok(index) => return Ok(index),
                Err(ProposeError::Stopped(reason)) => return Err(ProposeError::Stopped(reason)),
                Err(error) => last_error = Some(error.to_string()),
            }
            wait_for_leader_change(&mut leadership, deadline).await?;
        }
        let last_error = last_error.as_deref().unwrap_or("no leader is known");
        Err(ProposeError::Unavailable(format!("no quorum responded in time: {last_error}")))
    }

    async fn read_index(&self, deadline: Instant) -> ReadIndex {
        let member = self.clone();
        self.reads().rounds.wait_for_next().await;
        let submitted = self.reads().waiting.submit(deadline, 0, move |reads| member.clone().serve_read_batch(reads));
        let timed_out = || Err(ProposeError::Unavailable("the leader did not respond in time".to_owned()));
        timeout_at(deadline, submitted).await.ok().flatten().unwrap_or_else(timed_out)
    }

    async fn serve_read_batch(self, reads: Vec<Pending<Instant, ReadIndex>>) {
        let Some(deadline) = reads.iter().map(|read| read.item).max() else { return };
        let _round = self.reads().rounds.start();
        let index = match self.remote_leader_address() {
            None => self.read_index_locally().await,
            Some(address) => Box::pin(self.forward_read_index(&address, deadline)).await,
        };
        for read in reads {
            // The reader may have given up.
            drop(read.response.send(index.clone()));
        }
    }

    /// Returns the index that must be applied before a read. Fails unless this member is the leader and a quorum
    /// confirms its leadership.
    pub(super) async fn read_index_locally(&self) -> ReadIndex {
        match self.raft().get_read_log_id(ReadPolicy::ReadIndex).await {
            Ok((read, _)) => Ok(read.index()),
            Err(RaftError::APIError(LinearizableReadError::ForwardToLeader(forward))) => {
                Err(ProposeError::NotLeader(forward.leader_id))
            }
            Err(RaftError::APIError(error)) => Err(ProposeError::Unavailable(error.to_string())),
            Err(RaftError::Fatal(fatal)) => Err(ProposeError::Stopped(fatal.to_string())),
        }
    }
}
