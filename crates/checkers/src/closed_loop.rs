//! A closed-loop load: a client sends its next request only after it has received the previous response.

use std::time::{Duration, Instant};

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
        }
    }
}
