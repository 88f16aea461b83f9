//! A closed-loop load: a client sends its next request only after it has received the previous response.

use std::time::{Duration, Instant};

/// Sends requests one at a time while `should_continue` returns `true`, with `pause` after each.
///
/// `send` returns the client along with the response. `record` receives the start time and the response of each
/// request.
pub async fn closed_loop<C, A, F: Future<Output = (C, A)>>(
    mut client: C,
    pause: Duration,
    goes_on: impl Fn() -> bool,
    ask: impl Fn(C) -> F,
    note: impl Fn(Instant, A),
) {
    while goes_on() {
        let start = Instant::now();
        let answer;
        (client, answer) = ask(client).await;
        note(start, answer);
        if !pause.is_zero() {
            tokio::time::sleep(pause).await;
        }
    }
}
