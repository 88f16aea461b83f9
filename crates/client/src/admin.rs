//! Administrative requests to apiservers: status, metrics, members and snapshots.

use std::time::Duration;

use squall_api::timing::later;
use squall_proto::squall::admin::v1::admin_client::AdminClient;
use squall_proto::squall::admin::v1::{
    AddMemberRequest, MetricsRequest, RemoveMemberRequest, SnapshotRequest, StatusReply, StatusRequest,
};
use squall_server::direct;
use squall_server::grpc::WITHOUT_CHECKSUMS;
use tokio::io::{AsyncWrite, AsyncWriteExt};
use tokio::time::Instant;
use tonic::metadata::MetadataValue;
use tonic::{Code, Response, Status};

use crate::bearer::AuthChannel;
use crate::client::Client;
use crate::error::Error;
use crate::transport::{timed_out, unreachable_error};

/// The timeout for each chunk of a snapshot. The first chunk arrives only after the apiserver has written the whole
/// snapshot to its disk.
const SNAPSHOT_CHUNK_TIMEOUT: Duration = Duration::from_secs(120);
/// The timeout for checking whether an apiserver is the leader.
const LEADER_CHECK_TIMEOUT: Duration = Duration::from_secs(2);
/// The delay between two rounds of attempts over all apiservers.
const RETRY_DELAY: Duration = Duration::from_millis(100);

impl Client {
    /// Returns a client whose [`Self::member_status`] leaves out the checksums of recent states. They are most of a
    /// status.
    #[must_use]
    pub fn without_checksums(&self) -> Self {
        let mut client = self.clone();
        client.wants_checksums = false;
        client
    }

    /// Returns the status of one apiserver.
    pub async fn member_status(&self, endpoint: &str) -> Result<StatusReply, Error> {
        let channel = self.channel(endpoint)?;
        let mut request = direct::unary(StatusRequest {});
        request.set_timeout(self.deadline());
        if !self.wants_checksums {
            request.metadata_mut().insert(WITHOUT_CHECKSUMS, MetadataValue::from_static("true"));
        }
        let mut admin = AdminClient::new(channel);
        let response =
            tokio::time::timeout(self.deadline(), admin.status(request)).await.unwrap_or_else(|_| Err(timed_out()));
        response.map(Response::into_inner).map_err(|status| unreachable_error(&[endpoint.to_owned()], &status))
    }

    /// Returns the metrics of one apiserver in the OpenMetrics text format.
    pub async fn metrics(&self, endpoint: &str) -> Result<String, Error> {
        let channel = self.channel(endpoint)?;
        let mut admin = AdminClient::new(channel);
        let response = tokio::time::timeout(self.deadline(), admin.metrics(MetricsRequest {})).await;
        let response = response.unwrap_or_else(|_| Err(timed_out()));
        response
            .map(|reply| reply.into_inner().text)
            .map_err(|status| unreachable_error(&[endpoint.to_owned()], &status))
    }

    fn channel(&self, endpoint: &str) -> Result<AuthChannel, Error> {
        let found = self.channels().into_iter().find(|(address, _)| address == endpoint);
        let missing = || Error::Config(format!("{endpoint} is not an apiserver of this cluster"));
        found.map(|(_, channel)| channel).ok_or_else(missing)
    }

    /// Adds a running apiserver to the Raft group. Returns when the new member has caught up and is a voter.
    pub async fn add_member(&self, id: u64, address: &str) -> Result<(), Error> {
        let request = AddMemberRequest { id, address: address.to_owned() };
        self.call_leader(|mut admin| {
            let request = request.clone();
            async move { admin.add_member(request).await.map(drop) }
        })
        .await
    }

    /// Removes an apiserver from the Raft group, whether or not it is running. Succeeds if it is no longer a member.
    pub async fn remove_member(&self, id: u64) -> Result<(), Error> {
        self.call_leader(|mut admin| async move { admin.remove_member(RemoveMemberRequest { id }).await.map(drop) })
            .await
    }

    /// Calls the leader. Retries until the call succeeds or the deadline passes.
    async fn call_leader<F>(&self, call: impl Fn(AdminClient<AuthChannel>) -> F) -> Result<(), Error>
    where
        F: Future<Output = Result<(), Status>>,
    {
        let deadline = later(Instant::now(), self.deadline());
        let mut last_status = timed_out();
        while Instant::now() < deadline {
            for (_, channel) in self.channels() {
                // A short timeout keeps a frozen apiserver from using up the whole deadline.
                if !matches!(tokio::time::timeout(LEADER_CHECK_TIMEOUT, is_leader(&channel)).await, Ok(true)) {
                    continue;
                }
                match tokio::time::timeout_at(deadline, call(AdminClient::new(channel))).await {
                    Ok(Ok(())) => return Ok(()),
                    Ok(Err(status)) if status.code() == Code::Aborted => {
                        return Err(Error::Config(status.message().to_owned()));
                    }
                    Ok(Err(status)) => last_status = status,
                    Err(_) => return Err(unreachable_error(&self.endpoints(), &timed_out())),
                }
            }
            tokio::time::sleep(RETRY_DELAY).await;
        }
        Err(unreachable_error(&self.endpoints(), &last_status))
    }

    /// Writes a snapshot that contains every write acknowledged before the call, and returns its length in bytes.
    ///
    /// If an apiserver does not start the stream, the next apiserver is tried. If a stream is interrupted, the call
    /// fails and the output must be discarded.
    pub async fn snapshot(&self, out: &mut (impl AsyncWrite + Unpin)) -> Result<u64, Error> {
        let mut last_status = timed_out();
        for (address, channel) in self.channels() {
            match self.download_snapshot(channel, out).await {
                Ok(len) => return Ok(len),
                Err(SnapshotError::NotStarted(status)) => last_status = status,
                Err(SnapshotError::Interrupted(status)) => return Err(unreachable_error(&[address], &status)),
                Err(SnapshotError::Output(error)) => {
                    return Err(Error::Config(format!("writing the snapshot: {error}")));
                }
            }
        }
        Err(unreachable_error(&self.endpoints(), &last_status))
    }

    async fn download_snapshot(
        &self,
        channel: AuthChannel,
        out: &mut (impl AsyncWrite + Unpin),
    ) -> Result<u64, SnapshotError> {
        let mut admin = AdminClient::new(channel);
        let start = tokio::time::timeout(SNAPSHOT_CHUNK_TIMEOUT, admin.snapshot(SnapshotRequest {}));
        let mut chunks =
            start.await.unwrap_or_else(|_| Err(timed_out())).map_err(SnapshotError::NotStarted)?.into_inner();
        let mut len = 0_u64;
        loop {
            let next = tokio::time::timeout(SNAPSHOT_CHUNK_TIMEOUT, chunks.message())
                .await
                .unwrap_or_else(|_| Err(timed_out()));
            match next.map_err(SnapshotError::Interrupted)? {
                Some(chunk) => {
                    out.write_all(&chunk.data).await.map_err(SnapshotError::Output)?;
                    len = len.saturating_add(chunk.data.len() as u64);
                }
                None => return Ok(len),
            }
        }
    }
}

/// Returns whether an apiserver reports itself as the leader.
async fn is_leader(channel: &AuthChannel) -> bool {
    let status = AdminClient::new(channel.clone()).status(StatusRequest {}).await;
    status.is_ok_and(|reply| reply.get_ref().leader == reply.get_ref().id)
}

/// Why a snapshot failed.
enum SnapshotError {
    /// The apiserver did not start the stream.
    NotStarted(Status),
    /// The stream was interrupted.
    Interrupted(Status),
    /// Writing the output failed.
    Output(std::io::Error),
}
