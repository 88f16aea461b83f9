//! Retries requests that the server rejected with a `Retry-After` delay, like client-go's `with_retry.go`.

use std::time::Duration;

use squall_api::timing::later;
use tokio::time::Instant;

use crate::error::Error;

/// The maximum number of retries.
const MOST: usize = 10;

/// Returns the retry delay that the server requested in a 429 or 5xx error.
pub fn told(error: &squall_api::Error) -> Option<Duration> {
    let seconds = error.status.details.as_ref()?.retry_after_seconds;
    let may_pass = error.status.code == 429 || error.status.code >= 500;
    u64::try_from(seconds).ok().filter(|seconds| may_pass && *seconds > 0).map(Duration::from_secs)
}

/// Sends a request and retries it while the server requests a retry and the deadline allows one.
pub async fn retried<A, F>(deadline: Instant, send: impl Fn() -> F) -> Result<A, Error>
where
    F: Future<Output = Result<A, Error>>,
{
    for _ in 0..MOST {
        let answer = send().await;
        let wait = match &answer {
            Err(Error::Api(error)) => told(error),
            _ => None,
        };
        match wait.filter(|wait| later(Instant::now(), *wait) < deadline) {
            Some(wait) => tokio::time::sleep(wait).await,
            None => return answer,
        }
    }
    send().await
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use squall_api::error::Reason;
    use squall_api::metav1::v1::StatusDetails;

    use super::*;

    fn refusal(reason: Reason, retry_after_seconds: i32) -> squall_api::Error {
        let details = StatusDetails { retry_after_seconds, ..StatusDetails::default() };
        squall_api::Error::new(reason, "later".to_owned(), Some(details))
    }

    #[test]
    fn only_a_server_that_names_a_time_is_asked_again() {
        for (reason, seconds, wait) in [
            (Reason::TooManyRequests, 1, Some(1)),
            (Reason::TooManyRequests, 7, Some(7)),
            // An eviction that a `PodDisruptionBudget` forbids.
            (Reason::TooManyRequests, 0, None),
            (Reason::TooManyRequests, -1, None),
            (Reason::InternalError, 2, Some(2)),
            (Reason::ServiceUnavailable, 3, Some(3)),
            (Reason::Timeout, 1, Some(1)),
            (Reason::Conflict, 1, None),
            (Reason::NotFound, 1, None),
        ] {
            assert_eq!(told(&refusal(reason, seconds)), wait.map(Duration::from_secs), "{reason:?} {seconds}");
        }
        assert_eq!(told(&squall_api::Error::unavailable("no details")), None);
    }

    #[tokio::test(start_paused = true)]
    async fn a_request_is_sent_again_ten_times_at_most_and_never_beyond_its_deadline() {
        // Columns: rejections before a success, seconds until the deadline, expected attempts, and whether the call
        // succeeds.
        for (refusals, left, sent, is_answered) in [
            (0, 15, 1, true),
            (3, 15, 4, true),
            (10, 15, 11, true),
            (11, 15, 11, false),
            (11, 5, 5, false),
            (1, 1, 1, false),
        ] {
            let (count, began) = (Cell::new(0), Instant::now());
            let answer = retried(began + Duration::from_secs(left), || {
                count.set(count.get() + 1);
                let is_refused = count.get() <= refusals;
                async move { if is_refused { Err(refusal(Reason::TooManyRequests, 1).into()) } else { Ok(()) } }
            })
            .await;
            assert_eq!((count.get(), answer.is_ok()), (sent, is_answered), "{refusals} rejections, {left} s");
            assert_eq!(began.elapsed(), Duration::from_secs(sent - 1), "each retry waits for the requested delay");
        }
    }
}
