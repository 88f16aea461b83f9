//! The life of a fault in the ledger, and its stored form. Times are in milliseconds since 1970.

use serde::{Deserialize, Serialize};

/// How far a fault has come.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "Times", into = "Times")]
pub enum State {
    /// The fault waits for its trigger, or for its turn.
    #[default]
    Armed,
    /// Its supervisor is injecting the fault, so the cluster may not show it yet.
    Starting {
        /// When the injection began.
        from: i64,
        /// When the fault is due to be healed.
        until: Option<i64>,
    },
    /// The fault is in force, until the cluster no longer shows it.
    Active {
        /// When the fault started.
        from: i64,
        /// When the fault is due to be healed.
        until: Option<i64>,
    },
    /// The fault is over.
    Ended {
        /// When the fault started.
        from: i64,
        /// When it ended.
        to: i64,
    },
    /// The fault was ended before it started.
    Cancelled {
        /// When that happened.
        at: i64,
    },
}

/// The fields that store a [`State`].
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
struct Times {
    from: Option<i64>,
    until: Option<i64>,
    to: Option<i64>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    starting: bool,
}

impl State {
    /// Returns whether the fault has not ended.
    #[must_use]
    pub const fn is_open(self) -> bool {
        matches!(self, Self::Armed | Self::Starting { .. } | Self::Active { .. })
    }

    /// Returns when the fault started, if it did.
    #[must_use]
    pub fn start(self) -> Option<i64> {
        Times::from(self).from
    }

    /// Returns when a fault in force is due to be healed.
    #[must_use]
    pub fn due(self) -> Option<i64> {
        Times::from(self).until
    }

    /// Returns when the fault ended, or was cancelled.
    #[must_use]
    pub fn end(self) -> Option<i64> {
        Times::from(self).to
    }

    /// Returns the state after ending the fault at `now`.
    pub(super) const fn ended(self, now: i64) -> Self {
        match self {
            Self::Armed => Self::Cancelled { at: now },
            Self::Starting { from, .. } | Self::Active { from, .. } => Self::Ended { from, to: now },
            Self::Ended { .. } | Self::Cancelled { .. } => self,
        }
    }
}

impl From<Times> for State {
    fn from(Times { from, until, to, starting }: Times) -> Self {
        match (from, to) {
            (None, None) => Self::Armed,
            (Some(from), None) if starting => Self::Starting { from, until },
            (Some(from), None) => Self::Active { from, until },
            (Some(from), Some(to)) => Self::Ended { from, to },
            (None, Some(at)) => Self::Cancelled { at },
        }
    }
}

impl From<State> for Times {
    fn from(state: State) -> Self {
        match state {
            State::Armed => Self::default(),
            State::Starting { from, until } => Self { from: Some(from), until, to: None, starting: true },
            State::Active { from, until } => Self { from: Some(from), until, ..Self::default() },
            State::Ended { from, to } => Self { from: Some(from), to: Some(to), ..Self::default() },
            State::Cancelled { at } => Self { to: Some(at), ..Self::default() },
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_state_is_stored_and_read_back() {
        for state in [
            State::Armed,
            State::Starting { from: 1, until: Some(2) },
            State::Active { from: 1, until: None },
            State::Ended { from: 1, to: 3 },
            State::Cancelled { at: 3 },
        ] {
            assert_eq!(serde_json::from_value::<State>(serde_json::json!(state)).unwrap(), state);
            assert!(!state.ended(9).is_open() && state.ended(9).start() == state.start(), "{state:?}");
        }
    }
}
