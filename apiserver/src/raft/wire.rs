//! Converts Raft messages between our wire format and openraft's types.

use std::io;

use openraft::raft::{
    AppendEntriesRequest, AppendError, AppendResult, TransferLeaderRequest, VoteRequest, VoteResponse,
};
use squall_proto::squall::raft::v1 as proto;

use super::codec::{decode_payload, encode_payload};
use super::types::{Entry, LeaderId, LogId, TypeConfig, Vote};

fn missing(what: &str) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, format!("a Raft message lacks its {what}"))
}

pub fn leader_id_to_proto(id: &LeaderId) -> proto::LeaderId {
    proto::LeaderId { term: id.term, node: id.node_id }
}

fn leader_id_from_proto(id: Option<proto::LeaderId>) -> io::Result<LeaderId> {
    id.map(|id| LeaderId { term: id.term, node_id: id.node }).ok_or_else(|| missing("leader id"))
}

pub fn vote_to_proto(vote: &Vote) -> proto::Vote {
    proto::Vote { leader: Some(leader_id_to_proto(&vote.leader_id)), committed: vote.committed }
}

pub fn vote_from_proto(vote: Option<proto::Vote>) -> io::Result<Vote> {
    let vote = vote.ok_or_else(|| missing("vote"))?;
    Ok(Vote { leader_id: leader_id_from_proto(vote.leader)?, committed: vote.committed })
}

pub fn log_id_to_proto(id: &LogId) -> proto::LogId {
    proto::LogId { leader: Some(leader_id_to_proto(&id.leader_id)), index: id.index }
}

pub fn log_id_from_proto(id: Option<proto::LogId>) -> io::Result<Option<LogId>> {
    id.map(|id| Ok(LogId { leader_id: leader_id_from_proto(id.leader)?, index: id.index })).transpose()
}

pub fn entry_to_proto(entry: &Entry) -> io::Result<proto::Entry> {
    Ok(proto::Entry { id: Some(log_id_to_proto(&entry.log_id)), payload: encode_payload(&entry.payload)? })
}

pub fn entry_from_proto(entry: proto::Entry) -> io::Result<Entry> {
    let log_id = log_id_from_proto(entry.id)?.ok_or_else(|| missing("log id"))?;
    Ok(Entry { log_id, payload: decode_payload(&entry.payload)? })
}

pub fn append_to_proto(request: &AppendEntriesRequest<TypeConfig>) -> io::Result<proto::AppendRequest> {
    Ok(proto::AppendRequest {
        vote: Some(vote_to_proto(&request.vote)),
        previous: request.prev_log_id.as_ref().map(log_id_to_proto),
        entries: request.entries.iter().map(entry_to_proto).collect::<Result<_, _>>()?,
        leader_commit: request.leader_commit.as_ref().map(log_id_to_proto),
    })
}

pub fn append_from_proto(request: proto::AppendRequest) -> io::Result<AppendEntriesRequest<TypeConfig>> {
    Ok(AppendEntriesRequest {
        vote: vote_from_proto(request.vote)?,
        prev_log_id: log_id_from_proto(request.previous)?,
        entries: request.entries.into_iter().map(entry_from_proto).collect::<Result<_, _>>()?,
        leader_commit: log_id_from_proto(request.leader_commit)?,
    })
}

pub fn append_reply_to_proto(result: &AppendResult<TypeConfig>) -> proto::AppendReply {
    use proto::append_reply::Result as Reply;
    let reply = match result {
        Ok(last) => Reply::Matched(proto::Matched { last: last.as_ref().map(log_id_to_proto) }),
        Err(AppendError::Conflict { log_id: at, .. }) => {
            Reply::Conflict(proto::Conflict { at: Some(log_id_to_proto(at)) })
        }
        Err(AppendError::HigherVote(vote)) => Reply::HigherVote(vote_to_proto(vote)),
    };
    proto::AppendReply { result: Some(reply) }
}

pub fn append_reply_from_proto(reply: proto::AppendReply) -> io::Result<AppendResult<TypeConfig>> {
    use proto::append_reply::Result as Reply;
    Ok(match reply.result.ok_or_else(|| missing("result"))? {
        Reply::Matched(matched) => Ok(log_id_from_proto(matched.last)?),
        Reply::Conflict(conflict) => Err(AppendError::Conflict {
            log_id: log_id_from_proto(conflict.at)?.ok_or_else(|| missing("log id"))?,
            hint: None,
        }),
        Reply::HigherVote(vote) => Err(AppendError::HigherVote(vote_from_proto(Some(vote))?)),
    })
}

pub fn vote_request_to_proto(request: &VoteRequest<TypeConfig>) -> proto::VoteRequest {
    proto::VoteRequest {
        vote: Some(vote_to_proto(&request.vote)),
        last: request.last_log_id.as_ref().map(log_id_to_proto),
        pre_vote: false,
        leadership_transfer: request.leadership_transfer_from.is_some(),
        transfer_from: request.leadership_transfer_from.as_ref().map(vote_to_proto),
    }
}

pub fn vote_request_from_proto(request: proto::VoteRequest) -> io::Result<VoteRequest<TypeConfig>> {
    Ok(VoteRequest {
        vote: vote_from_proto(request.vote)?,
        last_log_id: log_id_from_proto(request.last)?,
        leadership_transfer_from: request.transfer_from.map(|vote| vote_from_proto(Some(vote))).transpose()?,
    })
}

pub fn vote_reply_to_proto(reply: &VoteResponse<TypeConfig>) -> proto::VoteReply {
    proto::VoteReply {
        vote: Some(vote_to_proto(&reply.vote)),
        granted: reply.vote_granted,
        last: reply.last_log_id.as_ref().map(log_id_to_proto),
    }
}

pub fn vote_reply_from_proto(reply: proto::VoteReply) -> io::Result<VoteResponse<TypeConfig>> {
    Ok(VoteResponse::new(vote_from_proto(reply.vote)?, log_id_from_proto(reply.last)?, reply.granted))
}

pub fn transfer_to_proto(request: &TransferLeaderRequest<TypeConfig>) -> proto::TransferLeaderRequest {
    proto::TransferLeaderRequest {
        from: Some(vote_to_proto(request.from_leader())),
        to: *request.to_node_id(),
        last: request.last_log_id().map(log_id_to_proto),
    }
}

pub fn transfer_from_proto(request: proto::TransferLeaderRequest) -> io::Result<TransferLeaderRequest<TypeConfig>> {
    Ok(TransferLeaderRequest::new(vote_from_proto(request.from)?, request.to, log_id_from_proto(request.last)?))
}
