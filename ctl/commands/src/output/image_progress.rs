//! Shows the progress of pulling or loading an image: a bar on a terminal, and a few plain lines elsewhere.

use std::sync::{Mutex, PoisonError};

use squall_image::{Progress, ProgressCallback};

use super::Live;

const BAR_WIDTH: usize = 20;
/// How often a download is redrawn on a terminal.
const TERMINAL_STEPS: usize = 500;
/// How often a download is reported in a pipe, after its start.
const PIPE_STEPS: usize = 4;

struct View {
    live: Live,
    /// Identifies what was shown last.
    state: String,
}

/// Runs `work`, and shows its progress on standard error after `label`. A terminal's line is erased afterwards.
pub fn with_image_progress<T>(label: &str, work: impl FnOnce(ProgressCallback) -> T) -> T {
    let view = Mutex::new(View { live: Live::new(), state: String::new() });
    let result = work(&|progress| view.lock().unwrap_or_else(PoisonError::into_inner).show(label, &progress));
    let mut live = view.into_inner().unwrap_or_else(PoisonError::into_inner).live;
    if live.is_terminal() {
        live.show("", "", &[]);
    }
    result
}

impl View {
    fn show(&mut self, label: &str, progress: &Progress) {
        let steps = if self.live.is_terminal() { TERMINAL_STEPS } else { PIPE_STEPS };
        let state = completed_steps(progress, steps).map_or_else(|| progress.to_string(), |step| step.to_string());
        if state == self.state {
            return;
        }
        let text = match completed_steps(progress, BAR_WIDTH).filter(|_| self.live.is_terminal()) {
            Some(filled) => format!("[{:<BAR_WIDTH$}] {progress}", "=".repeat(filled)),
            None => progress.to_string(),
        };
        self.live.show(label, &state, &[text]);
        self.state = state;
    }
}

/// Returns how many of `steps` a download has completed, or `None` for another event.
fn completed_steps(progress: &Progress, steps: usize) -> Option<usize> {
    let Progress::Downloading { done_bytes, total_bytes } = progress else { return None };
    usize::try_from(done_bytes.saturating_mul(steps as u64).checked_div(*total_bytes)?).ok()
}
