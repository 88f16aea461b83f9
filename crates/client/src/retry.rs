//! Retries requests that the server rejected with a `Retry-After` delay, like client-go's `with_retry.go`.

use std::time::Duration;

use squall_api::timing::later;
use tokio::time::Instant;

use crate::error::Error;

/// The maximum number of retries.
const MAX_RETRIES: usize = 10;

/// Returns the retry delay that the server requested in a 429 or 5xx error.
pub fn retry_after(error: &squall_api::Error) -> Option<Duration> {
    let seconds = error.status.details.as_ref()?.retry_after_seconds;
    let is_transient = error.status.code == 429 || error.status.code >= 500;
    u64::try_from(seconds).ok().filter(|seconds| is_transient && *seconds > 0).map(Duration::from_secs)
}

/// Sends a request. Retries it as long as the server responds with a retry delay that ends before `deadline`.
pub async fn with_retries<A, F>(deadline: Instant, send: impl Fn() -> F) -> Result<A, Error>
where
    F: Future<Output = Result<A, Error>>,
{
    for _ in 0..MAX_RETRIES {
        let response = send().await;
        let wait = match &response {
            Err(Error::Api(error)) => retry_after(error),
            _ => None,
        };
        match wait.filter(|wait| later(Instant::now(), *wait) < deadline) {
            Some(wait) => tokio::time::sleep(wait).await,
            None => return response,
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

    fn rejection(reason: Reason, retry_after_seconds: i32) -> squall_api::Error {
        let details = StatusDetails { retry_after_seconds, ..StatusDetails::default() };
        squall_api::Error::new(reason, "later".to_owned(), Some(details))
    }

    #[test]
    fn retry_after_requires_delay_and_transient_status() {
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
            assert_eq!(retry_after(&rejection(reason, seconds)), wait.map(Duration::from_secs), "{reason:?} {seconds}");
        }
        assert_eq!(retry_after(&squall_api::Error::unavailable("no details")), None);
    }

    #[tokio::test(start_paused = true)]
    async fn retries_stop_after_ten_or_at_deadline() {
        // Columns: rejections before a success, seconds until the deadline, expected attempts, and whether the call
        // succeeds.
        for (rejections, timeout_seconds, sent, succeeds) in [
            (0, 15, 1, true),
            (3, 15, 4, true),
            (10, 15, 11, true),
            (11, 15, 11, false),
            (11, 5, 5, false),
            (1, 1, 1, false),
        ] {
            let count = Cell::new(0);
            let started = Instant::now();
            let response = with_retries(started + Duration::from_secs(timeout_seconds), || {
                count.set(count.get() + 1);
                let is_rejected = count.get() <= rejections;
                async move { if is_rejected { Err(rejection(Reason::TooManyRequests, 1).into()) } else { Ok(()) } }
            })
            .await;
            assert_eq!(
                (count.get(), response.is_ok()),
                (sent, succeeds),
                "{rejections} rejections, {timeout_seconds} s"
            );
            assert_eq!(started.elapsed(), Duration::from_secs(sent - 1), "each retry waits for the requested delay");
        }
    }
}
