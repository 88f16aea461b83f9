//! What an update does when no apiserver can be reached. It follows kubectl 1.17, whose updater retries only conflicts
//! (`rolling_updater.go`), and leaves the rest to client-go (`rest/request.go`, `transport/cache.go`):
//!
//! | Connection | Read | Write |
//! | --- | --- | --- |
//! | Refused | Fails | Fails |
//! | Reset | Fails after ten attempts, a second apart | Fails |
//! | An error, such as a 504 | Fails | Fails |
//! | No quorum | Waits for a minute, as kube-apiserver would have held it | Fails |
//! | Hanging | Waits until TCP gives up, or until `--request-timeout` | The same |

use std::cell::Cell;
use std::sync::Once;
use std::time::Duration;

use squall_client::{Client, Error};
use squall_platform::process::ProcessLocal;
use squall_platform::time::Instant;

use crate::cli::RollingUpdateArgs;
use crate::context::Context;
use crate::output::line_error;

const READ_ATTEMPTS: usize = 10;
const READ_RETRY_DELAY: Duration = Duration::from_secs(1);
/// A read that has taken this long has waited for a quorum, and was not reset.
const QUORUM_WAIT: Duration = Duration::from_mins(1);
/// client-go's timeout for a new connection.
const DIAL_TIMEOUT: Duration = Duration::from_secs(30);
/// About how long Linux retransmits on an established connection (`tcp_retries2` in tcp(7)).
const TCP_TIMEOUT: Duration = Duration::from_mins(15);

/// The connection of an update to the cluster.
pub struct Connection {
    client: Client,
    /// Whether requests are retried during an outage, also writes.
    retries: bool,
    request_timeout: Option<Duration>,
    is_established: Cell<bool>,
    is_writing: Cell<bool>,
}

impl Connection {
    pub fn new(context: &Context, args: &RollingUpdateArgs) -> Self {
        let request_timeout = context.request_timeout();
        let client = match (args.retry, request_timeout) {
            (false, None) => context.client.with_retry_hook(warn_about_hang),
            (false, Some(_)) => context.client.clone(),
            (true, _) => context.client.clone().following_recovery(false),
        };
        Self {
            client,
            retries: args.retry,
            request_timeout,
            is_established: Cell::new(false),
            is_writing: Cell::new(false),
        }
    }

    /// Returns the client for one write.
    pub fn writer(&self) -> Client {
        self.is_writing.set(true);
        if self.retries { self.client.clone() } else { self.client.without_repeats().with_deadline(self.timeout()) }
    }

    /// Returns whether the latest request was a write.
    pub fn is_writing(&self) -> bool {
        self.is_writing.get()
    }

    /// Sends a request that only reads.
    pub async fn read<T>(&self, request: impl AsyncFn(Client) -> Result<T, Error>) -> Result<T, Error> {
        self.is_writing.set(false);
        if self.retries {
            return request(self.client.clone()).await;
        }
        let start = Instant::now();
        let remaining = || self.timeout().saturating_sub(start.elapsed());
        let mut attempt = 1;
        loop {
            match request(self.client.waiting_for_quorum().with_deadline(remaining())).await {
                Err(Error::Unreachable { refused: false, .. })
                    if attempt < READ_ATTEMPTS && remaining() > READ_RETRY_DELAY && start.elapsed() < QUORUM_WAIT =>
                {
                    attempt += 1;
                    tokio::time::sleep(READ_RETRY_DELAY).await;
                }
                result => {
                    self.is_established.set(true);
                    return result;
                }
            }
        }
    }

    fn timeout(&self) -> Duration {
        let limit = if self.is_established.get() { TCP_TIMEOUT } else { DIAL_TIMEOUT };
        self.request_timeout.map_or(limit, |timeout| timeout.min(limit))
    }
}

fn warn_about_hang(_: &Error) {
    static WARNED: ProcessLocal<Once> = ProcessLocal::new(Once::new);
    WARNED.call_once(|| {
        line_error(
            "warning: no apiserver responds with a quorum, so the update has stalled. Like kubectl 1.17, this command waits \
             for up to 15 minutes for a response and a minute for a quorum, unless it has a --request-timeout. If you stop \
             it, run it again to resume the update.",
        );
    });
}
