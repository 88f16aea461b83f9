//! What external tools return, and a record that lets equal runs share one result.

use std::collections::HashMap;
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::OnceCell;

/// The result of running a tool.
#[derive(Debug, Clone)]
pub enum Outcome {
    /// It succeeded, with this standard output.
    Succeeded(String),
    /// It failed, with this error output.
    Failed(String),
    /// It is not on the `PATH`.
    NotInstalled,
    /// The program produced no result, for the given reason.
    Aborted(String),
}

/// The outcomes of one test, by the hash of the tool's input.
#[derive(Debug, Default)]
pub struct Outcomes(Mutex<HashMap<Vec<u8>, Arc<OnceCell<Outcome>>>>);

impl Outcomes {
    /// Returns the outcome for an input. `run` is awaited only if no other run has that input.
    pub async fn get_or_run(
        &self,
        hash: Vec<u8>,
        run: impl Future<Output = anyhow::Result<Outcome>>,
    ) -> anyhow::Result<Outcome> {
        let cell = Arc::clone(self.0.lock().entry(hash).or_default());
        cell.get_or_try_init(|| run).await.cloned()
    }
}
