//! The named steps of an update, so that an update can be stopped after any of them.

use std::collections::HashMap;

use rustix::process::{Signal, getpid, kill_process};
use squall_platform::sim;

use crate::output::line_error;

/// Counts how often each step was taken.
pub struct Steps {
    /// The name of the step to stop after, and which occurrence of that step. For example, `scale-up:2` means the
    /// second scale-up. The occurrence defaults to 1.
    stop_after: Option<(String, usize)>,
    counts: HashMap<String, usize>,
}

impl Steps {
    /// Creates a counter that stops the process after the step `stop_after`, if set.
    pub fn new(stop_after: Option<&str>) -> Self {
        let stop_after = stop_after.map(|text| {
            let (name, number) = text.split_once(':').unwrap_or((text, "1"));
            (name.to_owned(), number.parse().unwrap_or(1))
        });
        Self { stop_after, counts: HashMap::new() }
    }

    /// Records a completed step. If it is the step to stop after, this process sends itself SIGSTOP. A test can then
    /// inject a fault, kill the process, or resume it with SIGCONT.
    pub async fn complete(&mut self, name: &str) {
        let count = self.counts.entry(name.to_owned()).or_default();
        *count += 1;
        let current = (name.to_owned(), *count);
        if self.stop_after.as_ref() == Some(&current) {
            line_error(&format!("stopped after {name}:{count}"));
            if let Some(process) = sim::current() {
                process.pause();
                // The pause takes effect when this task yields.
                tokio::task::yield_now().await;
            } else if let Err(error) = kill_process(getpid(), Signal::STOP) {
                line_error(&format!("could not stop: {error}"));
            }
        }
    }
}
