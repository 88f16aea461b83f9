//! Fuzzing entry points for Raft messages, logs and snapshots. They run the same code as [`super::service`],
//! [`super::log`] and [`super::snapshot`].

use std::io;
use std::path::PathBuf;

use bytes::Bytes;
use prost::Message;
use squall_proto::squall::raft::v1 as proto;

use super::log::{EntryLookup, frame_into, read_segments, segment_header};
use super::snapshot::{self, BlockWriter};
use super::{codec, validate, wire};
use crate::store::{RecentRequests, State};

/// The member that the log belongs to.
const MEMBER: u64 = 1;

fn invalid_data(problem: impl ToString) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, problem.to_string())
}

/// Decodes an append, and asserts that every command that passes validation can be applied.
pub fn append(bytes: &[u8]) -> io::Result<()> {
    let request = wire::append_from_proto(proto::AppendRequest::decode(bytes)?)?;
    validate::append(&request).map_err(invalid_data)?;
    let mut state = State::default();
    let mut requests = RecentRequests::default();
    let mut changes = Vec::new();
    for entry in request.entries {
        if let super::types::Payload::Normal(command) = entry.payload {
            let transactions = codec::decode_command(&command);
            assert!(transactions.is_ok(), "a command that passed the checks cannot be applied: {transactions:?}");
            for transaction in transactions.into_iter().flatten() {
                state.apply(transaction, &mut requests, &mut changes);
            }
        }
    }
    Ok(())
}

/// Decodes a proposal forwarded by another member.
pub fn proposal(bytes: &[u8]) -> io::Result<()> {
    for transaction in proto::ProposeRequest::decode(bytes)?.transactions {
        let transaction = codec::from_proto(transaction)?;
        validate::transaction(&transaction).map_err(invalid_data)?;
        State::default().apply(transaction, &mut RecentRequests::default(), &mut Vec::new());
    }
    Ok(())
}

/// Decodes all other requests and replies.
pub fn message(bytes: &[u8]) -> io::Result<()> {
    if let Ok(request) = proto::VoteRequest::decode(bytes) {
        drop(
            wire::vote_request_from_proto(request)
                .and_then(|request| validate::vote_request(&request).map_err(invalid_data)),
        );
    }
    if let Ok(request) = proto::TransferLeaderRequest::decode(bytes) {
        drop(wire::transfer_from_proto(request).and_then(|request| validate::transfer(&request).map_err(invalid_data)));
    }
    if let Ok(reply) = proto::AppendReply::decode(bytes) {
        drop(wire::append_reply_from_proto(reply));
    }
    wire::vote_reply_from_proto(proto::VoteReply::decode(bytes)?).map(drop)
}

/// Recovers a log of one segment, asserts that its entries are consecutive, and returns their number.
pub fn log(segment: &[u8]) -> io::Result<u64> {
    let segment = Ok((PathBuf::from("0.log"), Bytes::copy_from_slice(segment)));
    let (recovered, _) = read_segments([segment].into_iter(), MEMBER, usize::MAX)?;
    let first = recovered.window.first_index();
    let mut next = first;
    for found in recovered.window.find(0..u64::MAX, usize::MAX) {
        assert!(
            matches!(&found, EntryLookup::Cached(entry) if entry.log_id.index == next),
            "{found:?} is at index {next}"
        );
        next = next.saturating_add(1);
    }
    Ok(next.saturating_sub(first))
}

/// Returns a log segment that has one valid frame for each of these bodies.
#[must_use]
pub fn segment<'a>(bodies: impl IntoIterator<Item = &'a [u8]>) -> Vec<u8> {
    let mut bytes = segment_header(MEMBER).to_vec();
    for (number, body) in (0..).zip(bodies) {
        frame_into(number, body, &mut bytes);
    }
    bytes
}

/// Reads a snapshot and returns the number of its objects.
pub fn snapshot(bytes: &[u8]) -> io::Result<usize> {
    let contents = snapshot::read_from(bytes)?;
    contents.check()?;
    Ok(contents.state.len())
}

/// Returns a snapshot file with these items.
pub fn snapshot_of<'a>(items: impl IntoIterator<Item = &'a [u8]>) -> io::Result<Vec<u8>> {
    let mut writer = BlockWriter::new(Vec::new())?;
    items.into_iter().try_for_each(|item| writer.item(item))?;
    writer.finish()
}
