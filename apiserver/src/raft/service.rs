//! The server side of Raft: handles messages from other members, and requests that followers forward to the leader.

use std::io;
use std::path::PathBuf;
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::BoxStream;
use openraft::alias::SnapshotOf;
use openraft::async_runtime::watch::WatchReceiver;
use openraft::raft::AppendEntriesRequest;
use squall_api::timing::later;
use squall_proto::squall::raft::v1 as proto;
use squall_proto::squall::raft::v1::raft_server::{Raft as RaftApi, RaftServer};
use tokio::time::Instant;
use tonic::{Request, Response, Status, Streaming};

use super::member::Member;
use super::peers::MAX_MESSAGE_BYTES;
use super::propose_error::ProposeError;
use super::snapshot;
use super::standing::Standing;
use super::takeover::AppendStreamGuard;
use super::types::TypeConfig;
use super::wire;
use super::{codec, validate};
use crate::platform::{Work, run_blocking};
use crate::store::Outcome;

/// How long a forwarded write waits for the leader's in-flight byte budget. After this time, the forwarding member
/// retries until its caller's deadline.
const FORWARDED_WRITE_TIMEOUT: Duration = Duration::from_secs(1);

/// Serves the other members.
pub struct RaftService {
    member: Member,
}

impl RaftService {
    /// Returns the gRPC server for a member.
    #[must_use]
    pub fn server(member: Member) -> RaftServer<Self> {
        RaftServer::new(Self { member })
            .max_decoding_message_size(MAX_MESSAGE_BYTES)
            .max_encoding_message_size(MAX_MESSAGE_BYTES)
    }
}

fn invalid_argument(error: impl ToString) -> Status {
    Status::invalid_argument(error.to_string())
}

fn internal_error(error: impl ToString) -> Status {
    Status::internal(error.to_string())
}

fn read_append(request: proto::AppendRequest) -> io::Result<AppendEntriesRequest<TypeConfig>> {
    let request = wire::append_from_proto(request)?;
    validate::append(&request).map_err(|problem| io::Error::new(io::ErrorKind::InvalidData, problem))?;
    Ok(request)
}

#[tonic::async_trait]
impl RaftApi for RaftService {
    type AppendStream = BoxStream<'static, Result<proto::AppendReply, Status>>;

    async fn append(
        &self,
        request: Request<Streaming<proto::AppendRequest>>,
    ) -> Result<Response<Self::AppendStream>, Status> {
        self.check_enrolled()?;
        let mut guard = AppendStreamGuard::new(self.member.clone());
        let requests = request.into_inner().map(move |request| {
            // The stream failed.
            let request = request.map_err(drop)?;
            match read_append(request) {
                Ok(request) => {
                    guard.set_leader(request.vote);
                    Ok(request)
                }
                Err(error) => {
                    tracing::warn!(%error, "rejected an append request");
                    Err(())
                }
            }
        });
        // An invalid request ends the stream, because later requests must not be appended.
        let requests = requests
            .take_while(|request| std::future::ready(request.is_ok()))
            .filter_map(|request| std::future::ready(request.ok()));
        let replies = self.member.raft().stream_append(requests).map(|reply| match reply {
            Ok(reply) => Ok(wire::append_reply_to_proto(&reply)),
            Err(fatal) => Err(internal_error(fatal)),
        });
        Ok(Response::new(replies.boxed()))
    }

    async fn vote(&self, request: Request<proto::VoteRequest>) -> Result<Response<proto::VoteReply>, Status> {
        self.check_enrolled()?;
        let request = request.into_inner();
        let pre_vote = request.pre_vote;
        let request = wire::vote_request_from_proto(request).map_err(invalid_argument)?;
        validate::vote_request(&request).map_err(invalid_argument)?;
        let raft = self.member.raft();
        let reply = if pre_vote { raft.pre_vote(request).await } else { raft.vote(request).await };
        Ok(Response::new(wire::vote_reply_to_proto(&reply.map_err(internal_error)?)))
    }

    async fn snapshot(
        &self,
        request: Request<Streaming<proto::SnapshotChunk>>,
    ) -> Result<Response<proto::SnapshotReply>, Status> {
        self.check_enrolled()?;
        let mut chunks = request.into_inner();
        let head = chunks
            .message()
            .await?
            .and_then(|chunk| chunk.head)
            .ok_or_else(|| invalid_argument("the snapshot has no head"))?;
        let vote = wire::vote_from_proto(head.vote).map_err(invalid_argument)?;
        validate::snapshot(&vote, None).map_err(invalid_argument)?;
        let path = self.member.temporary_snapshot();
        let received = self.receive(&mut chunks, path.clone()).await.and_then(|snapshot| {
            validate::snapshot(&vote, snapshot.meta.last_log_id.as_ref()).map_err(invalid_argument)?;
            Ok(snapshot)
        });
        let snapshot = match received {
            Ok(snapshot) => snapshot,
            Err(status) => {
                // Any leftover file is removed at the next start.
                drop(self.member.disk().remove(&path));
                return Err(status);
            }
        };
        let reply = self.member.raft().install_full_snapshot(vote, snapshot).await.map_err(internal_error)?;
        Ok(Response::new(proto::SnapshotReply { vote: Some(wire::vote_to_proto(&reply.vote)) }))
    }

    async fn transfer_leader(
        &self,
        request: Request<proto::TransferLeaderRequest>,
    ) -> Result<Response<proto::TransferLeaderReply>, Status> {
        self.check_enrolled()?;
        let request = wire::transfer_from_proto(request.into_inner()).map_err(invalid_argument)?;
        validate::transfer(&request).map_err(invalid_argument)?;
        match self.member.raft().handle_transfer_leader(request).await.map_err(internal_error)? {
            Ok(()) => Ok(Response::new(proto::TransferLeaderReply {})),
            Err(declined) => Err(Status::failed_precondition(declined.to_string())),
        }
    }

    async fn propose(&self, request: Request<proto::ProposeRequest>) -> Result<Response<proto::ProposeReply>, Status> {
        let transactions = request
            .into_inner()
            .transactions
            .into_iter()
            .map(codec::from_proto)
            .collect::<Result<Vec<_>, _>>()
            .map_err(invalid_argument)?;
        transactions.iter().try_for_each(validate::transaction).map_err(invalid_argument)?;
        self.member.peers().last_forward().record();
        let deadline = later(Instant::now(), FORWARDED_WRITE_TIMEOUT);
        let proposed = self.member.propose_locally(transactions, deadline).await;
        let (outcomes, applied_index) = proposed.map_err(|error| match error {
            ProposeError::NotLeader(_) => Status::failed_precondition(error.to_string()),
            ProposeError::Overloaded => Status::resource_exhausted(error.to_string()),
            ProposeError::Unavailable(_) | ProposeError::Unsafe(_) => Status::unavailable(error.to_string()),
            ProposeError::Stopped(_) => internal_error(error),
        })?;
        let results = outcomes.into_iter().map(|outcome| proto::TransactionResult {
            revision: outcome.revision(),
            failed_compare: match outcome {
                Outcome::Applied(_) => 0,
                Outcome::CompareFailed(position, _) => u32::try_from(position).unwrap_or(u32::MAX).saturating_add(1),
            },
        });
        Ok(Response::new(proto::ProposeReply { results: results.collect(), applied_index }))
    }

    async fn read_index(&self, _: Request<proto::ReadIndexRequest>) -> Result<Response<proto::ReadIndexReply>, Status> {
        let index =
            self.member.read_index_locally().await.map_err(|error| Status::failed_precondition(error.to_string()))?;
        Ok(Response::new(proto::ReadIndexReply { index }))
    }

    async fn last_log(&self, _: Request<proto::LastLogRequest>) -> Result<Response<proto::LastLogReply>, Status> {
        let last = self.member.last_log_id().await.map_err(internal_error)?;
        Ok(Response::new(proto::LastLogReply { last: last.as_ref().map(wire::log_id_to_proto) }))
    }

    async fn standing(&self, _: Request<proto::StandingRequest>) -> Result<Response<proto::StandingReply>, Status> {
        let standing = self.member.enrollment().dir().standing();
        let confirmed = standing >= Standing::Confirmed;
        Ok(Response::new(proto::StandingReply { confirmed, enrolled: standing.is_enrolled() }))
    }

    async fn invite(&self, request: Request<proto::InviteRequest>) -> Result<Response<proto::InviteReply>, Status> {
        let (invited, own) = (request.into_inner().id, self.member.status().id);
        if invited != own {
            return Err(invalid_argument(format!("it runs with the ID {own}, not {invited}")));
        }
        self.member.enrollment().accept_invitation()?;
        Ok(Response::new(proto::InviteReply {}))
    }
}

impl RaftService {
    /// Fails unless this member may handle a Raft message.
    fn check_enrolled(&self) -> Result<(), Status> {
        let metrics = self.member.raft().server_metrics().borrow_watched().clone();
        let membership = &metrics.membership_config;
        // No member writes to a group that has never had a second one. So this founder has lost its data, and has founded
        // another group while the members of its old one were away. A new member sees the same first group while it
        // catches up, but is not part of it.
        let is_first = membership.log_id().is_some_and(|id| id.index == 0);
        match is_first && membership.nodes().map(|(id, _)| *id).eq([metrics.id]) {
            true => self.member.enrollment().reject(),
            false => self.member.enrollment().check_message(),
        }
    }

    /// Receives a snapshot into a file, makes it durable and reads its metadata.
    async fn receive(
        &self,
        chunks: &mut Streaming<proto::SnapshotChunk>,
        path: PathBuf,
    ) -> Result<SnapshotOf<TypeConfig, PathBuf>, Status> {
        let disk = self.member.disk();
        let mut file = disk.create(&path).map_err(internal_error)?;
        while let Some(chunk) = chunks.message().await? {
            // Sync in small steps, because one large sync would delay the log's fsyncs.
            let write_chunk = move || file.write_all(&chunk.data).and_then(|()| file.sync()).map(|()| file);
            file = run_blocking(disk.as_ref(), Work::Foreground, write_chunk).await.map_err(internal_error)?;
        }
        let reader_disk = disk.clone();
        let reader_path = path.clone();
        let contents = run_blocking(disk.as_ref(), Work::Foreground, move || {
            let contents = snapshot::read(reader_disk.as_ref(), &reader_path)?;
            contents.check().map(|()| contents)
        });
        let contents = contents.await.map_err(invalid_argument)?;
        Ok(openraft::storage::Snapshot { meta: contents.meta, snapshot: path })
    }
}
