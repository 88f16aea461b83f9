//! The interface to the code that runs the step `application`. The lab knows nothing about manifests, so the binary
//! supplies that code.

use futures_util::future::LocalBoxFuture;
use squall_client::Client;

/// Takes the application that a file describes through its events.
pub type Driver = for<'a> fn(file: &'a [u8], Client) -> LocalBoxFuture<'a, anyhow::Result<Observed>>;

/// What a [`Driver`] has seen.
pub struct Observed {
    /// One message for each failure of the application.
    pub failures: Vec<String>,
    /// The value of [`Record::application`](super::Record::application).
    pub details: String,
}
