//! The encoding of the payloads of log entries: commands and membership changes. The same encoding is used on disk and
//! between members.

use std::fmt::{self, Display};
use std::io;

use bytes::Bytes;
use prost::Message;
use serde::{Deserialize, Serialize};
use squall_proto::squall::raft::v1 as proto;

use super::types::Payload;
use crate::store::{Compare, RequestId, Target, Transaction, Write};

const BLANK: u8 = 0;
const COMMAND: u8 = 1;
const MEMBERSHIP: u8 = 2;

/// A batch of transactions. It holds its whole payload, tag included, so that the disk and the network share the bytes.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Command(Bytes);

impl Command {
    /// Creates a command from encoded transactions.
    pub fn new(content: &[u8]) -> Self {
        Self([&[COMMAND], content].concat().into())
    }

    /// Returns the encoded transactions.
    pub fn content(&self) -> Bytes {
        self.0.slice(1..)
    }

    /// Returns the size of the content in bytes.
    pub fn size(&self) -> usize {
        self.0.len().saturating_sub(1)
    }
}

impl fmt::Debug for Command {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Command({} bytes)", self.size())
    }
}

impl Display for Command {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(self, f)
    }
}

fn invalid(what: impl Display) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, what.to_string())
}

/// Encodes a payload: one tag byte, then the content.
pub fn encode_payload(payload: &Payload) -> io::Result<Bytes> {
    match payload {
        Payload::Blank => Ok(Bytes::from_static(&[BLANK])),
        Payload::Normal(command) => Ok(command.0.clone()),
        Payload::Membership(membership) => {
            let mut bytes = vec![MEMBERSHIP];
            serde_json::to_writer(&mut bytes, membership).map_err(invalid)?;
            Ok(bytes.into())
        }
    }
}

/// Decodes a payload. A command shares the memory of `bytes`.
pub fn decode_payload(bytes: &Bytes) -> io::Result<Payload> {
    match bytes.first() {
        Some(&BLANK) => Ok(Payload::Blank),
        Some(&COMMAND) => Ok(Payload::Normal(Command(bytes.clone()))),
        Some(&MEMBERSHIP) => serde_json::from_slice(&bytes[1..]).map(Payload::Membership).map_err(invalid),
        other => Err(invalid(format!("unknown log entry tag {other:?}"))),
    }
}

/// Encodes transactions as a command.
pub fn encode_command(transactions: Vec<Transaction>) -> Command {
    let request = proto::ProposeRequest { transactions: transactions.into_iter().map(to_proto).collect() };
    let mut bytes = Vec::with_capacity(request.encoded_len().saturating_add(1));
    bytes.push(COMMAND);
    request.encode_raw(&mut bytes);
    Command(bytes.into())
}

/// Decodes the transactions of a command. Values are copied, so that they do not keep the whole entry in memory.
pub fn decode_command(command: &Command) -> io::Result<Vec<Transaction>> {
    let request = proto::ProposeRequest::decode(command.content()).map_err(invalid)?;
    request.transactions.into_iter().map(from_proto).collect()
}

/// Converts a transaction to its wire format.
pub fn to_proto(transaction: Transaction) -> proto::Transaction {
    let compares = transaction.compares.into_iter().map(|compare| {
        let target = match compare.target {
            Target::ModRevision(revision) => proto::compare::Target::ModRevision(revision),
            Target::Value(value) => proto::compare::Target::Value(value),
        };
        proto::Compare { key: compare.key, target: Some(target) }
    });
    let writes = transaction.writes.into_iter().map(|write| proto::Write { key: write.key, value: write.value });
    proto::Transaction {
        request_id: Bytes::copy_from_slice(&transaction.request_id),
        compares: compares.collect(),
        writes: writes.collect(),
        author: transaction.author,
    }
}

/// Converts a transaction from its wire format.
pub fn from_proto(transaction: proto::Transaction) -> io::Result<Transaction> {
    let request_id = RequestId::try_from(transaction.request_id.as_ref())
        .map_err(|_| invalid("a transaction's request ID is not 16 bytes long"))?;
    let compares = transaction.compares.into_iter().map(|compare| match compare.target {
        Some(proto::compare::Target::ModRevision(revision)) => {
            Ok(Compare { key: compare.key, target: Target::ModRevision(revision) })
        }
        Some(proto::compare::Target::Value(value)) => Ok(Compare { key: compare.key, target: Target::Value(value) }),
        None => Err(invalid("a comparison has no target")),
    });
    let writes = transaction
        .writes
        .into_iter()
        .map(|write| Write { key: write.key, value: write.value.map(|value| Bytes::copy_from_slice(&value)) });
    let compares = compares.collect::<Result<_, _>>()?;
    let writes = writes.collect();
    Ok(Transaction { request_id, compares, writes, author: Bytes::copy_from_slice(&transaction.author) })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn payloads_round_trip() {
        let transaction = Transaction {
            request_id: [7; 16],
            compares: vec![
                Compare { key: "a".to_owned(), target: Target::ModRevision(0) },
                Compare { key: "b".to_owned(), target: Target::Value(Bytes::from_static(b"v")) },
            ],
            writes: vec![
                Write { key: "a".to_owned(), value: Some(Bytes::from_static(b"1")) },
                Write { key: "b".to_owned(), value: None },
            ],
            author: Bytes::from_static(b"alice"),
        };
        let command = encode_command(vec![transaction.clone()]);
        assert_eq!(decode_command(&command).unwrap(), [transaction]);
        let membership = openraft::Membership::new_with_defaults(vec![[1].into()], [1]);
        for payload in [Payload::Blank, Payload::Normal(command), Payload::Membership(membership)] {
            assert_eq!(decode_payload(&encode_payload(&payload).unwrap()).unwrap(), payload);
        }
    }

    #[test]
    fn damaged_payloads_are_errors() {
        for bytes in [&[][..], &[9], &[MEMBERSHIP, b'x']] {
            assert!(decode_payload(&Bytes::copy_from_slice(bytes)).is_err());
        }
        assert!(decode_command(&Command::new(&[0xff])).is_err());
    }
}
