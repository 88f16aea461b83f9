//! Observations for the tests of other modules.

use super::*;

/// Returns an observation of 1,000 requests, of which `lost` failed.
pub fn losing(breaker: CauseKind, lost: usize) -> Observation {
    let cause = Cause {
        breaker,
        lost,
        first: String::new(),
        error: String::new(),
        container: None,
        at: Duration::ZERO,
        log: Vec::new(),
    };
    Observation {
        requests: 1_000,
        rate: 10,
        causes: Vec::from_iter((lost > 0).then_some(cause)),
        ..Observation::default()
    }
}

/// Returns an observation in which only the additional client `kind` loses requests: `lost` of 1,000.
pub fn client_losing(kind: ClientKind, breaker: CauseKind, lost: usize) -> Observation {
    let Observation { requests, causes, .. } = losing(breaker, lost);
    let client = ClientObservation { requests, causes, ..ClientObservation::default() };
    Observation { clients: [(kind, client)].into(), ..losing(breaker, 0) }
}

/// Returns a behavior with some observations.
pub fn behavior(observations: impl IntoIterator<Item = (Check, Observation)>) -> Behavior {
    let mut behavior = Behavior::default();
    observations.into_iter().for_each(|(check, observation)| behavior.add(check, observation));
    behavior
}
