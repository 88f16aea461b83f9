//! Attributes each failed request to a cause, and summarizes the failures by cause.

use std::collections::BTreeMap;

use super::breaker::Suspects;
use super::outage::Outage;
use crate::evidence::{ArmRecord, FailedRequest, FaultRecord, Requests};
use crate::history::History;

/// The maximum number of causes that a summary lists.
const NAMED: usize = 4;

/// Fills in the cause of each failed request.
pub fn charge(arms: &mut [ArmRecord], faults: &[FaultRecord], outages: &[Outage], history: &History) {
    for arm in arms.iter_mut().filter(|arm| !arm.requests.failures.is_empty()) {
        let suspects = Suspects::of(arm, faults, outages, history);
        let causes: Vec<_> = arm.requests.failures.iter().map(|failure| suspects.breaker(failure)).collect();
        for (failure, cause) in arm.requests.failures.iter_mut().zip(causes) {
            failure.charged_to = cause.text;
            failure.breaker = cause.breaker;
            failure.may_be_lateness = cause.may_be_lateness;
        }
    }
}

/// Summarizes failed requests by cause, most frequent first, with the first error of each cause.
pub fn summary(requests: &Requests) -> String {
    let mut causes: BTreeMap<&str, Vec<&FailedRequest>> = BTreeMap::new();
    for failure in &requests.failures {
        causes.entry(&failure.charged_to).or_default().push(failure);
    }
    let mut causes: Vec<_> = causes.into_iter().collect();
    causes.sort_by_key(|(_, failures)| std::cmp::Reverse(failures.len()));
    let all = requests.answered.values().sum::<usize>() + requests.failed;
    let named = causes.iter().take(NAMED).filter_map(|(cause, failures)| {
        let first = failures.first()?;
        let (count, at) = (failures.len(), first.at.as_secs_f64());
        Some(format!("{count} attributed to {cause} (first at {at:.1} s: {})", first.error))
    });
    let mut parts: Vec<String> = named.collect();
    let others: usize = causes.iter().skip(NAMED).map(|(_, failures)| failures.len()).sum();
    if others > 0 {
        parts.push(format!("{others} to {} other causes", causes.len() - NAMED));
    }
    format!("{} of {all} requests failed: {}", requests.failed, parts.join("; "))
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    fn failure(second: u64, error: &str, cause: &str) -> FailedRequest {
        let (at, took) = (Duration::from_secs(second), Duration::ZERO);
        FailedRequest { at, took, error: error.to_owned(), charged_to: cause.to_owned(), ..FailedRequest::default() }
    }

    #[test]
    fn failures_are_summed_up_by_their_cause_and_not_named_by_the_first() {
        let mut failures = vec![failure(1, "reset", "the pod a")];
        failures.extend((2..5).map(|second| failure(second, "refused", "a gap")));
        failures.extend(["c", "d", "e"].map(|cause| failure(6, "reset", cause)));
        let answered = [("v1".to_owned(), 93)].into();
        let requests = Requests { failed: failures.len(), failures, answered, ..Requests::default() };
        let expected = "7 of 100 requests failed: 3 attributed to a gap (first at 2.0 s: refused); \
                        1 attributed to c (first at 6.0 s: reset); 1 attributed to d (first at 6.0 s: reset); \
                        1 attributed to e (first at 6.0 s: reset); 1 to 1 other causes";
        assert_eq!(summary(&requests), expected);
    }
}
