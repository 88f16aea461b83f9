//! Aborts the process on a panic, except in request handlers.
//!
//! A panic in a request handler, or while streaming its response, does not abort the process. Otherwise a client that
//! retried the request would crash the other apiservers too.
//!
//! Any other panic leaves the process in an unknown state, such as a store with half an entry applied or a controller
//! that has stopped. The process then aborts immediately, so that whoever started it sees the cause.

use std::any::Any;
use std::cell::Cell;
use std::panic::{AssertUnwindSafe, catch_unwind, set_hook, take_hook};
use std::pin::Pin;
use std::task::{Context, Poll};

thread_local! {
    /// Whether this thread polls a guarded future.
    static IS_GUARDED: Cell<bool> = const { Cell::new(false) };
}

/// Installs a hook that prints the panic message and aborts, except inside a [`Guarded`] future.
pub(crate) fn abort_on_panic() {
    let message = take_hook();
    set_hook(Box::new(move |panic| {
        message(panic);
        if !IS_GUARDED.get() {
            std::process::abort();
        }
    }));
}

/// Runs a function, catching a panic instead of aborting the process.
///
/// # Errors
/// The panic message, if the function panics.
pub fn guarded<T>(run: impl FnOnce() -> T) -> Result<T, String> {
    let before = IS_GUARDED.replace(true);
    let done = catch_unwind(AssertUnwindSafe(run));
    IS_GUARDED.set(before);
    done.map_err(|panic| text(panic.as_ref()))
}

/// A future whose panics are caught instead of aborting the process.
pub struct Guarded<F>(Pin<Box<F>>);

impl<F: Future> Guarded<F> {
    /// Guards a future.
    pub fn new(future: F) -> Self {
        Self(Box::pin(future))
    }
}

impl<F: Future> Future for Guarded<F> {
    /// The output, or the message of the panic.
    type Output = Result<F::Output, String>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        match guarded(|| self.0.as_mut().poll(context)) {
            Ok(polled) => polled.map(Ok),
            Err(panic) => Poll::Ready(Err(panic)),
        }
    }
}

fn text(panic: &(dyn Any + Send)) -> String {
    let literal = panic.downcast_ref::<&str>().map(|text| (*text).to_owned());
    literal.or_else(|| panic.downcast_ref::<String>().cloned()).unwrap_or_else(|| "an unknown panic".to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn guarded_future_returns_panic_message() {
        let index = 3;
        let broken = Guarded::new(async { if index == 3 { panic!("no index {index}") } else { index } });
        assert_eq!(broken.await, Err("no index 3".to_owned()));
        assert!(!IS_GUARDED.get());
        assert_eq!(Guarded::new(async { 7 }).await, Ok(7));
    }
}
