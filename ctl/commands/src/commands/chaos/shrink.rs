//! Decides which variants of a failed scenario to try, and whether a variant fails for the same cause. The `job`
//! module runs the variants.

use squall_lab::runner::{Backend, Record};
use squall_referee::verdict::Outcome;

/// Why a run failed, without the times and pod names that differ between variants.
#[derive(Debug, PartialEq, Eq)]
pub enum Cause {
    /// A write violated the invariant with this name.
    Invariant(String),
    /// The store lost a write or returned a wrong response.
    Store,
    /// An expectation of an arm did not hold.
    Expectation { arm: String, text: String },
    /// Any other failure, identified by the start of its reason.
    Other(String),
}

impl Cause {
    /// Returns the causes of a run's failure, most specific first. The list is empty unless the run failed.
    pub fn all(record: &Record) -> Vec<Self> {
        let verdict = &record.verdict;
        if verdict.outcome != Outcome::Fail {
            return Vec::new();
        }
        let violations = verdict.referee.iter().flat_map(|referee| &referee.violations);
        let mut causes: Vec<Self> = violations.map(|found| Self::Invariant(found.invariant.to_owned())).collect();
        causes.extend(verdict.checked.iter().filter(|checked| !checked.violations.is_empty()).map(|_| Self::Store));
        for arm in &record.arms {
            let unmet = arm.expected.iter().filter(|expected| expected.instead.is_some());
            causes
                .extend(unmet.map(|expected| Self::Expectation { arm: arm.name.clone(), text: expected.text.clone() }));
        }
        let reasons = verdict.reasons.iter().filter(|reason| reason.outcome == Outcome::Fail);
        causes.extend(reasons.map(|reason| Self::Other(stable_prefix(&reason.text))));
        causes
    }
}

/// Returns the words of a reason that precede its first number or generated name.
fn stable_prefix(reason: &str) -> String {
    let mut words = reason.split_whitespace();
    // The first word is often the name of an arm or a process, which may contain a digit.
    let first = words.next();
    let rest = words.take_while(|word| !word.contains(|character: char| character.is_ascii_digit()));
    first.into_iter().chain(rest).collect::<Vec<_>>().join(" ")
}

/// A search for a minimal set of faults. It removes groups of consecutive faults, and halves the group size after each
/// pass over the faults.
pub struct Search {
    /// The smallest set that is known to fail.
    kept: Vec<usize>,
    /// The number of faults that a candidate leaves out, or 0 when the search has ended.
    group_size: usize,
    /// The position in `kept` of the first fault that the candidate leaves out.
    position: usize,
    /// Whether the current pass has removed a fault.
    has_removed: bool,
    backend: Backend,
}

impl Search {
    /// Starts a search among the faults of a failed run. Runs on processes are slow and do not repeat exactly, so they
    /// get only one pass, which removes single faults.
    pub fn new(kept: Vec<usize>, backend: Backend) -> Self {
        let group_size = match backend {
            Backend::Processes => kept.len().min(1),
            Backend::Simulation => kept.len(),
        };
        Self { kept, group_size, position: 0, has_removed: false, backend }
    }

    /// Returns the smallest set that is known to fail.
    pub fn kept(&self) -> &[usize] {
        &self.kept
    }

    /// Returns the next set to try, or `None` when the search has ended.
    pub fn candidate(&self) -> Option<Vec<usize>> {
        let left_out = self.position..self.position + self.group_size;
        let others = self.kept.iter().enumerate().filter(|(position, _)| !left_out.contains(position));
        (self.group_size > 0).then(|| others.map(|(_, fault)| *fault).collect())
    }

    /// Records that the candidate reproduced the failure.
    pub fn accept(&mut self) {
        if let Some(fewer) = self.candidate() {
            self.kept = fewer;
            self.has_removed = true;
            self.end_pass_if_complete();
        }
    }

    /// Records that the candidate did not reproduce the failure.
    pub fn reject(&mut self) {
        self.position += self.group_size;
        self.end_pass_if_complete();
    }

    fn end_pass_if_complete(&mut self) {
        if self.position < self.kept.len() {
            return;
        }
        // Removing one fault can make an earlier fault unnecessary, so the last pass repeats until it removes nothing.
        let repeats = self.has_removed && self.backend == Backend::Simulation;
        let next_size = if self.group_size > 1 { self.group_size.div_ceil(2) } else { usize::from(repeats) };
        self.group_size = next_size.min(self.kept.len());
        self.position = 0;
        self.has_removed = false;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shrink(count: usize, backend: Backend, fails: impl Fn(&[usize]) -> bool) -> Vec<usize> {
        let mut search = Search::new((0..count).collect(), backend);
        while let Some(candidate) = search.candidate() {
            if fails(&candidate) { search.accept() } else { search.reject() }
        }
        search.kept
    }

    #[test]
    fn search_finds_every_set_of_needed_faults() {
        for backend in [Backend::Processes, Backend::Simulation] {
            for count in 0..7 {
                for mask in 0..1_usize << count {
                    let needed: Vec<usize> = (0..count).filter(|fault| mask & (1 << fault) != 0).collect();
                    let fails = |faults: &[usize]| needed.iter().all(|fault| faults.contains(fault));
                    assert_eq!(shrink(count, backend, fails), needed);
                }
            }
        }
    }

    #[test]
    fn search_retries_a_fault_after_another_is_removed() {
        let fails = |faults: &[usize]| matches!(faults, [0, 1, 2, 3] | [0, 1, 2] | [1, 2]);
        assert_eq!(shrink(4, Backend::Simulation, fails), [1, 2]);
    }

    #[test]
    fn stable_prefix_ends_before_generated_names() {
        assert_eq!(stable_prefix("the pod kubia-5d8f-x7 still accepts connections"), "the pod");
        assert_eq!(stable_prefix("kubelet-1 exited with 3"), "kubelet-1 exited with");
    }
}
