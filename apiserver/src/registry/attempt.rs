//! The attempts of a request. Each has a transaction ID that stays the same when the request is retried.

use crate::store::RequestId;

/// The maximum number of attempts of a change. Another attempt is needed when the object changes concurrently or a
/// generated name is taken.
pub(super) const MAX_ATTEMPTS: usize = 8;

/// One transaction of a request, with its attempt number. A request can have attempts of both types, because an update
/// that finds no object continues as a create.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Attempt {
    /// Changes or removes an existing object.
    Change(usize),
    /// Creates an object.
    Create(usize),
}

impl Attempt {
    const fn number(self) -> usize {
        match self {
            Self::Change(number) => number,
            Self::Create(number) => MAX_ATTEMPTS.saturating_add(number),
        }
    }

    pub(super) fn all() -> impl Iterator<Item = Self> {
        (0..MAX_ATTEMPTS).map(Self::Change).chain((0..MAX_ATTEMPTS).map(Self::Create))
    }

    /// Returns the ID of this transaction in the store.
    pub(super) fn transaction_id(self, id: RequestId) -> RequestId {
        let mut mixed = id;
        let number = crc32fast::hash(&self.number().to_le_bytes()).to_le_bytes();
        mixed.iter_mut().zip(number).for_each(|(byte, other)| *byte ^= other);
        mixed
    }

    /// Returns a seed that is the same for a retried request, so that it generates the same name.
    pub(super) fn seed(self, id: RequestId) -> u64 {
        let (low, high) = id.split_at(8);
        let word = |half: &[u8]| half.iter().fold(0u64, |word, byte| word << 8 | u64::from(*byte));
        word(low) ^ word(high).rotate_left(32) ^ self.number() as u64
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_attempt_has_a_distinct_stable_transaction_id() {
        let ids: std::collections::BTreeSet<RequestId> =
            Attempt::all().map(|attempt| attempt.transaction_id([7; 16])).collect();
        assert_eq!(ids.len(), 2 * MAX_ATTEMPTS);
        assert_eq!(Attempt::Change(3).transaction_id([7; 16]), Attempt::Change(3).transaction_id([7; 16]));
        assert_ne!(Attempt::Change(3).transaction_id([7; 16]), Attempt::Change(3).transaction_id([8; 16]));
        assert_eq!(Attempt::Create(1).seed([7; 16]), Attempt::Create(1).seed([7; 16]));
        assert_ne!(Attempt::Create(1).seed([7; 16]), Attempt::Create(2).seed([7; 16]));
    }
}
