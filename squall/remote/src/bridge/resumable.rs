//! Lets a slow REST request outlive the gRPC call that started it.
//!
//! [`squall_client::Client`] abandons a call after 12 seconds, and repeats it in order to try another apiserver. A
//! large list, a throttled request or a login prompt can take longer, and would never finish if it were restarted each
//! time. So the repeated call takes over the running request.

use std::collections::HashMap;
use std::time::Duration;

use parking_lot::Mutex;
use squall_api::Error;
use tokio::task::JoinSet;
use tokio::time::Instant;

/// How long an abandoned request can be taken over. After this time, an identical call counts as a new request and must
/// get a fresh response.
const MAX_PAUSE: Duration = Duration::from_secs(2);

/// One task, which is aborted when it is dropped.
type Task<T> = JoinSet<Result<T, Error>>;

/// The running requests whose gRPC calls were abandoned. The key is the encoded request message.
pub struct Resumable<T>(Mutex<HashMap<Vec<u8>, Abandoned<T>>>);

struct Abandoned<T> {
    task: Task<T>,
    since: Instant,
}

/// A call that waits for its task. If the call is dropped before the task finishes, it stores the task in `owner`. A
/// retry can then take the task over.
struct Call<'a, T> {
    owner: &'a Resumable<T>,
    key: Vec<u8>,
    task: Task<T>,
}

impl<T> Default for Resumable<T> {
    fn default() -> Self {
        Self(Mutex::default())
    }
}

impl<T: Send + 'static> Resumable<T> {
    /// Waits for the abandoned request with this key, or else starts `request`.
    pub async fn run(
        &self,
        key: Vec<u8>,
        request: impl Future<Output = Result<T, Error>> + Send + 'static,
    ) -> Result<T, Error> {
        let task = self.take(&key).unwrap_or_else(|| JoinSet::from_iter([request]));
        let mut call = Call { owner: self, key, task };
        call.task.join_next().await.ok_or_else(|| Error::internal("the request was lost"))?.map_err(Error::internal)?
    }

    fn take(&self, key: &[u8]) -> Option<Task<T>> {
        let mut requests = self.0.lock();
        requests.retain(|_, request| request.since.elapsed() < MAX_PAUSE);
        requests.remove(key).map(|request| request.task)
    }
}

impl<T> Drop for Call<'_, T> {
    fn drop(&mut self) {
        if !self.task.is_empty() {
            let abandoned = Abandoned { task: std::mem::take(&mut self.task), since: Instant::now() };
            self.owner.0.lock().insert(std::mem::take(&mut self.key), abandoned);
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::{sleep, timeout};

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn only_a_prompt_repetition_takes_over_a_request() {
        let slow = |response| async move {
            sleep(Duration::from_secs(20)).await;
            Ok(response)
        };
        for (pause, key, expected) in [(0, 1, "first"), (0, 2, "second"), (3, 1, "second")] {
            let requests = Resumable::default();
            timeout(Duration::from_secs(12), requests.run(vec![1], slow("first"))).await.unwrap_err();
            sleep(Duration::from_secs(pause)).await;
            assert_eq!(requests.run(vec![key], slow("second")).await.unwrap(), expected);
        }
    }
}
