//! Validates messages from other members before openraft sees them. openraft does arithmetic on the numbers in a
//! message and applies its entries, so an invalid message could crash every member that accepts it.

use openraft::raft::{AppendEntriesRequest, TransferLeaderRequest, VoteRequest};
use prost::Message;
use squall_proto::squall::raft::v1 as proto;

use super::types::{Command, Entry, LogId, Payload, TypeConfig, Vote};
use crate::keys;
use crate::store::Transaction;

/// The maximum term or index in a message. No real group comes close. The limit ensures that openraft's arithmetic
/// cannot overflow.
const MAX_TERM_OR_INDEX: u64 = 1 << 48;

/// A description of why a message is invalid.
pub type Problem = String;

fn vote(vote: &Vote) -> Result<(), Problem> {
    bounded("term", vote.leader_id.term)
}

fn bounded(what: &str, number: u64) -> Result<(), Problem> {
    if number <= MAX_TERM_OR_INDEX { Ok(()) } else { Err(format!("the {what} {number} is above {MAX_TERM_OR_INDEX}")) }
}

/// Checks the ID of an entry.
pub fn log_id(id: &LogId) -> Result<(), Problem> {
    bounded("term", id.leader_id.term)?;
    bounded("index", id.index)
}

fn ensure(condition: bool, problem: &str) -> Result<(), Problem> {
    if condition { Ok(()) } else { Err(problem.to_owned()) }
}

/// Checks that an append comes from a leader, and that its entries are consecutive and can be applied.
pub fn append(request: &AppendEntriesRequest<TypeConfig>) -> Result<(), Problem> {
    vote(&request.vote)?;
    ensure(request.vote.committed, "the sender of an append is not a leader")?;
    request.leader_commit.iter().try_for_each(log_id)?;
    request.prev_log_id.iter().try_for_each(log_id)?;
    let mut previous = request.prev_log_id;
    for Entry { log_id: id, payload } in &request.entries {
        log_id(id)?;
        let next = previous.map_or(0, |previous| previous.index.saturating_add(1));
        ensure(id.index == next, "the entries of an append are not consecutive")?;
        let term = id.leader_id.term;
        let previous_term = previous.map_or(0, |previous| previous.leader_id.term);
        ensure(
            (previous_term..=request.vote.leader_id.term).contains(&term),
            "the terms of an append are out of order",
        )?;
        if let Payload::Normal(entry) = payload {
            command(entry)?;
        }
        previous = Some(*id);
    }
    Ok(())
}

/// Checks that a command can be applied, without copying the values that it writes.
fn command(command: &Command) -> Result<(), Problem> {
    let request = proto::ProposeRequest::decode(command.content()).map_err(|error| error.to_string())?;
    for transaction in &request.transactions {
        ensure(transaction.request_id.len() == 16, "a request ID is not 16 bytes long")?;
        ensure(transaction.compares.iter().all(|compare| compare.target.is_some()), "a comparison has no target")?;
    }
    Ok(())
}

/// Checks a vote request.
pub fn vote_request(request: &VoteRequest<TypeConfig>) -> Result<(), Problem> {
    vote(&request.vote)?;
    ensure(!request.vote.committed, "a vote request must not carry a committed vote")?;
    request.last_log_id.iter().try_for_each(log_id)?;
    let last = request.last_log_id.map_or(0, |id| id.leader_id.term);
    ensure(last <= request.vote.leader_id.term, "the candidate's log has a later term than its vote")
}

/// Checks the vote and the last entry that come with a snapshot.
pub fn snapshot(sender_vote: &Vote, last: Option<&LogId>) -> Result<(), Problem> {
    vote(sender_vote)?;
    ensure(sender_vote.committed, "the sender of a snapshot is not a leader")?;
    last.into_iter().try_for_each(log_id)?;
    ensure(
        last.is_none_or(|id| id.leader_id.term <= sender_vote.leader_id.term),
        "the snapshot has a later term than its vote",
    )
}

/// Checks a leadership transfer request.
pub fn transfer(request: &TransferLeaderRequest<TypeConfig>) -> Result<(), Problem> {
    vote(request.from_leader())?;
    request.last_log_id().into_iter().try_for_each(log_id)
}

/// Checks that every key and value that a transaction writes is valid.
pub fn transaction(transaction: &Transaction) -> Result<(), Problem> {
    for write in &transaction.writes {
        let value = write.value.as_deref();
        keys::check(&write.key, value).map_err(|problem| format!("invalid write to {:?}: {problem}", write.key))?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use squall_api::Object;
    use squall_api::core::v1::ConfigMap;

    use super::super::codec::encode_command;
    use super::super::types::LeaderId;
    use super::*;
    use crate::store::Write;

    fn vote_at(term: u64, committed: bool) -> Vote {
        Vote { leader_id: LeaderId { term, node_id: 1 }, committed }
    }

    fn id(term: u64, index: u64) -> LogId {
        LogId { leader_id: LeaderId { term, node_id: 1 }, index }
    }

    fn blank(term: u64, index: u64) -> Entry {
        Entry { log_id: id(term, index), payload: Payload::Blank }
    }

    fn check_append(vote: Vote, previous: Option<LogId>, entries: Vec<Entry>) -> Result<(), Problem> {
        append(&AppendEntriesRequest { vote, prev_log_id: previous, entries, leader_commit: None })
    }

    #[test]
    fn append_entries_must_be_consecutive_and_applicable() {
        let leader = vote_at(3, true);
        assert_eq!(check_append(leader, None, vec![]), Ok(()));
        assert_eq!(check_append(leader, None, vec![blank(0, 0), blank(3, 1)]), Ok(()));
        assert_eq!(check_append(leader, Some(id(2, 7)), vec![blank(2, 8), blank(3, 9)]), Ok(()));
        let valid = Payload::Normal(encode_command(vec![]));
        assert_eq!(check_append(leader, Some(id(2, 7)), vec![Entry { log_id: id(3, 8), payload: valid }]), Ok(()));
        let garbage = Payload::Normal(Command::new(b"\xff\xff"));
        let without_request_id = proto::ProposeRequest { transactions: vec![proto::Transaction::default()] };
        let without_request_id = Payload::Normal(Command::new(&without_request_id.encode_to_vec()));
        for (vote, previous, entries) in [
            (vote_at(3, false), None, vec![]),
            (vote_at(u64::MAX, true), None, vec![]),
            (leader, Some(id(2, u64::MAX)), vec![]),
            (leader, Some(id(u64::MAX, 2)), vec![]),
            (leader, None, vec![blank(3, 1)]),
            (leader, Some(id(2, 7)), vec![blank(2, 9)]),
            (leader, Some(id(2, 7)), vec![blank(2, 8), blank(2, 8)]),
            (leader, Some(id(2, 7)), vec![blank(1, 8)]),
            (leader, Some(id(2, 7)), vec![blank(4, 8)]),
            (leader, None, vec![Entry { log_id: id(3, 0), payload: garbage }]),
            (leader, None, vec![Entry { log_id: id(3, 0), payload: without_request_id }]),
        ] {
            assert!(check_append(vote, previous, entries.clone()).is_err(), "{vote:?} {previous:?} {entries:?}");
        }
        let leader_commit = Some(id(1, u64::MAX));
        assert!(
            append(&AppendEntriesRequest { vote: leader, prev_log_id: None, entries: vec![], leader_commit }).is_err()
        );
    }

    #[test]
    fn votes_and_snapshots_require_valid_terms() {
        let is_valid = |vote, last_log_id| {
            vote_request(&VoteRequest { vote, last_log_id, leadership_transfer_from: None }).is_ok()
        };
        assert!(is_valid(vote_at(5, false), None) && is_valid(vote_at(5, false), Some(id(4, 9))));
        assert!(
            !is_valid(vote_at(u64::MAX, false), None)
                && !is_valid(vote_at(5, true), None)
                && !is_valid(vote_at(5, false), Some(id(6, 9)))
        );
        assert!(snapshot(&vote_at(5, true), Some(&id(4, 9))).is_ok());
        assert!(snapshot(&vote_at(5, false), None).is_err() && snapshot(&vote_at(5, true), Some(&id(6, 9))).is_err());
        assert!(transfer(&TransferLeaderRequest::new(vote_at(u64::MAX, true), 1, None)).is_err());
    }

    #[test]
    fn transaction_keys_and_values_are_validated() {
        let check_write = |key: &str, value: Option<&[u8]>| {
            let write = Write { key: key.to_owned(), value: value.map(Bytes::copy_from_slice) };
            transaction(&Transaction {
                request_id: [0; 16],
                compares: vec![],
                writes: vec![write],
                author: Bytes::new(),
            })
        };
        let mut map = ConfigMap::default();
        map.metadata.name = "a".to_owned();
        map.metadata.namespace = "default".to_owned();
        let map = Object::from(map).encode();
        assert_eq!(check_write("configmaps/default/a", Some(&map)), Ok(()));
        assert!(check_write("configmaps/default/b", Some(&map)).is_err());
        assert_eq!(check_write("configmaps/default/a", None), Ok(()));
        assert_eq!(check_write("@node-port/30000", Some(b"uid")), Ok(()));
        for key in ["", "a", "configmaps", "configmaps/", "configmaps/default", "nodes/a/b", "@other/a", "@fence/"] {
            assert!(check_write(key, None).is_err(), "{key}");
        }
        assert!(check_write("configmaps/default/a", Some(b"\xff\xff")).is_err());
    }
}
