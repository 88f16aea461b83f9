//! A closed-loop load: a client sends its next request only after it has received the previous response.

use std::time::Duration;

use squall_platform::is_simulated;
use squall_platform::time::Instant;

/// Sends requests one at a time while `should_continue` returns `true`, with `pause` after each.
///
/// `send` returns the client along with the response. `record` receives the start time and the response of each
/// request.
pub async fn closed_loop<C, A, F: Future<Output = (C, A)>>(
    mut client: C,
    pause: Duration,
    should_continue: impl Fn() -> bool,
    send: impl Fn(C) -> F,
    record: impl Fn(Instant, A),
) {
    while should_continue() {
        let start = Instant::now();
        let response;
        (client, response) = send(client).await;
        record(start, response);
        if !pause.is_zero() {
            tokio::time::sleep(pause).await;
        } else if is_simulated() && start.elapsed().is_zero() {
            // The request failed without reaching the network. Repeating it at once would stop the virtual clock.
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
    }
}
