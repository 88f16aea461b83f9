//! Attributes each failed request to a cause, and summarizes the failures by cause.

use std::collections::BTreeMap;

use squall_collections::Order;

use super::outage::Outage;
use super::request_cause::CauseFinder;
use crate::evidence::{ArmRecord, FailedRequest, FaultRecord, Requests};
use crate::history::History;

/// The maximum number of causes that a summary lists.
const MAX_LISTED_CAUSES: usize = 4;

/// Fills in the cause of each failed request.
pub fn attribute_failures(arms: &mut [ArmRecord], faults: &[FaultRecord], outages: &[Outage], history: &History) {
    for arm in arms.iter_mut().filter(|arm| !arm.requests.failures.is_empty()) {
        let finder = CauseFinder::new(arm, faults, outages, history);
        let causes: Vec<_> = arm.requests.failures.iter().map(|failure| finder.find_cause(failure)).collect();
        for (failure, cause) in arm.requests.failures.iter_mut().zip(causes) {
            failure.attributed_to = cause.text;
            failure.cause_kind = cause.kind;
            failure.may_be_overload = cause.may_be_overload;
        }
    }
}

/// Summarizes failed requests by cause, most frequent first, with the first error of each cause.
pub fn summary(requests: &Requests) -> String {
    let mut causes: BTreeMap<&str, Vec<&FailedRequest>> = BTreeMap::new();
    for failure in &requests.failures {
        causes.entry(&failure.attributed_to).or_default().push(failure);
    }
    let mut causes: Vec<_> = causes.into_iter().collect();
    causes.order_by_key(|(_, failures)| std::cmp::Reverse(failures.len()));
    let all = requests.succeeded.values().sum::<usize>() + requests.failed;
    let listed = causes.iter().take(MAX_LISTED_CAUSES).filter_map(|(cause, failures)| {
        let first = failures.first()?;
        let count = failures.len();
        let at = first.at.as_secs_f64();
        Some(format!("{count} attributed to {cause} (first at {at:.1} s: {})", first.error))
    });
    let mut parts: Vec<String> = listed.collect();
    let others: usize = causes.iter().skip(MAX_LISTED_CAUSES).map(|(_, failures)| failures.len()).sum();
    if others > 0 {
        parts.push(format!("{others} more with other causes"));
    }
    format!("{} of {all} requests failed: {}", requests.failed, parts.join("; "))
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    fn failure(second: u64, error: &str, cause: &str) -> FailedRequest {
        let at = Duration::from_secs(second);
        let duration = Duration::ZERO;
        FailedRequest {
            at,
            duration,
            error: error.to_owned(),
            attributed_to: cause.to_owned(),
            ..FailedRequest::default()
        }
    }

    #[test]
    fn summary_groups_failures_by_cause() {
        let mut failures = vec![failure(1, "reset", "the pod a")];
        failures.extend((2..5).map(|second| failure(second, "refused", "a gap")));
        failures.extend(["c", "d", "e"].map(|cause| failure(6, "reset", cause)));
        let succeeded = [("v1".to_owned(), 93)].into();
        let requests = Requests { failed: failures.len(), failures, succeeded, ..Requests::default() };
        let expected = "7 of 100 requests failed: 3 attributed to a gap (first at 2.0 s: refused); \
                        1 attributed to c (first at 6.0 s: reset); 1 attributed to d (first at 6.0 s: reset); \
                        1 attributed to e (first at 6.0 s: reset); 1 more with other causes";
        assert_eq!(summary(&requests), expected);
    }
}
