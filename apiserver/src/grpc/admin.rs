//! The admin service of a member (one apiserver of the Raft group): status, metrics, membership, snapshots and the
//! journal. The journal is the member's on-disk record of all applied changes.

use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::BoxStream;
use squall_api::timing::later;
use squall_proto::squall::admin::v1 as proto;
use squall_proto::squall::admin::v1::admin_server::{Admin, AdminServer};
use squall_server::grpc::WITHOUT_CHECKSUMS;
use tokio::time::Instant;
use tonic::{Request, Response, Status};

use crate::raft::ProposeError;
use crate::registry::Registry;

/// A member is not ready if no quorum responds within this time.
const READY_TIMEOUT: Duration = Duration::from_millis(500);
/// How long to wait for the journal to catch up with the store.
const JOURNAL_TIMEOUT: Duration = Duration::from_secs(10);
/// How long to wait for a snapshot to be written.
const SNAPSHOT_TIMEOUT: Duration = Duration::from_secs(120);

/// Serves the administrators of the cluster.
pub struct AdminService {
    name: String,
    registry: Registry,
}

impl AdminService {
    /// Returns the gRPC server for a member.
    #[must_use]
    pub fn server(name: String, registry: Registry) -> AdminServer<Self> {
        AdminServer::new(Self { name, registry })
    }
}

#[tonic::async_trait]
impl Admin for AdminService {
    type SnapshotStream = BoxStream<'static, Result<proto::SnapshotChunk, Status>>;

    async fn snapshot(&self, _: Request<proto::SnapshotRequest>) -> Result<Response<Self::SnapshotStream>, Status> {
        let chunks = self.registry.member().backup(later(Instant::now(), SNAPSHOT_TIMEOUT)).await;
        let chunks = chunks.map_err(propose_error_status)?.map(|data| match data {
            Ok(data) => Ok(proto::SnapshotChunk { data }),
            Err(error) => Err(Status::internal(format!("reading the snapshot: {error}"))),
        });
        Ok(Response::new(chunks.boxed()))
    }

    type JournalStream = BoxStream<'static, Result<proto::JournalPiece, Status>>;

    async fn journal(&self, request: Request<proto::JournalRequest>) -> Result<Response<Self::JournalStream>, Status> {
        let proto::JournalRequest { from, follow } = request.into_inner();
        let disabled = || Status::failed_precondition("this apiserver keeps no journal: it runs with --journal-mib=0");
        let journal = self.registry.journal().ok_or_else(disabled)?;
        let mut lost = self.registry.contact_lost();
        if *lost.borrow_and_update() {
            return Err(Status::unavailable(squall_api::Error::no_quorum().to_string()));
        }
        if !follow {
            // Wait until the journal contains every write acknowledged before this call.
            let member = self.registry.member();
            member.read_barrier(later(Instant::now(), READY_TIMEOUT)).await.map_err(propose_error_status)?;
            let written = journal.wait_for_revision(member.view().state().revision());
            let timed_out = |_| Status::unavailable("the journal is behind");
            tokio::time::timeout(JOURNAL_TIMEOUT, written).await.map_err(timed_out)?;
        }
        let read_error = |error: std::io::Error| Status::internal(format!("reading the journal: {error}"));
        // Like a watch, the stream ends when this member loses contact with its peers. The client resumes on another
        // member.
        let lost = async move { lost.wait_for(|lost| *lost).await.map(drop).ok() };
        let chunks = journal.read(from, follow).await.map_err(read_error)?.take_until(Box::pin(lost));
        Ok(Response::new(
            chunks.map(move |chunk| chunk.map(|data| proto::JournalPiece { data }).map_err(read_error)).boxed(),
        ))
    }

    async fn metrics(&self, _: Request<proto::MetricsRequest>) -> Result<Response<proto::MetricsReply>, Status> {
        let text = self.registry.member().metrics_text();
        let text = text.map_err(|error| Status::internal(format!("{error:#}")))?;
        Ok(Response::new(proto::MetricsReply { text }))
    }

    async fn add_member(
        &self,
        request: Request<proto::AddMemberRequest>,
    ) -> Result<Response<proto::AddMemberReply>, Status> {
        let proto::AddMemberRequest { id, address } = request.into_inner();
        self.registry.member().add_voter(id, address).await.map_err(propose_error_status)?;
        Ok(Response::new(proto::AddMemberReply {}))
    }

    async fn remove_member(
        &self,
        request: Request<proto::RemoveMemberRequest>,
    ) -> Result<Response<proto::RemoveMemberReply>, Status> {
        self.registry.member().remove_member(request.into_inner().id).await.map_err(propose_error_status)?;
        Ok(Response::new(proto::RemoveMemberReply {}))
    }

    async fn status(&self, request: Request<proto::StatusRequest>) -> Result<Response<proto::StatusReply>, Status> {
        let member = self.registry.member();
        let barrier = |_| member.read_barrier(later(Instant::now(), READY_TIMEOUT));
        let quorum = self.registry.with_quorum(Duration::ZERO, barrier).await.is_ok();
        let ready = quorum && self.registry.is_bootstrapped();
        let status = member.status();
        let state = member.view().state();
        let now = (state.revision(), state.hash());
        let wants_checksums = !request.metadata().contains_key(WITHOUT_CHECKSUMS);
        let recent = if wants_checksums { member.view().recent_hashes() } else { Vec::new() };
        let recent = recent.into_iter().filter(|(revision, _)| *revision <= now.0).chain([now]);
        Ok(Response::new(proto::StatusReply {
            id: status.id,
            name: self.name.clone(),
            leader: status.leader.unwrap_or(0),
            term: status.term,
            last_log_index: status.last_log_index,
            applied_index: status.applied_index,
            revision: state.revision(),
            state_hash: state.hash(),
            ready,
            objects: state.len() as u64,
            recent: recent.map(|(revision, state_hash)| proto::StateAt { revision, state_hash }).collect(),
            voters: status.voters.into_iter().map(|(id, address)| proto::Voter { id, address }).collect(),
        }))
    }
}

fn propose_error_status(error: ProposeError) -> Status {
    match error {
        ProposeError::NotLeader(_) => Status::failed_precondition(error.to_string()),
        ProposeError::Unsafe(_) => Status::aborted(error.to_string()),
        ProposeError::Overloaded => Status::resource_exhausted(error.to_string()),
        ProposeError::Unavailable(_) | ProposeError::Stopped(_) => Status::unavailable(error.to_string()),
    }
}
