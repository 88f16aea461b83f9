//! The results of the steps, and the summary at the end of a run.

use std::collections::BTreeSet;
use std::fmt;
use std::time::Duration;

#[derive(Debug, Default)]
pub struct Report {
    pub steps: Vec<StepResult>,
    /// The steps and tests that lacked a tool or a permission.
    pub skipped: BTreeSet<String>,
    pub note: Option<String>,
}

#[derive(Debug)]
pub struct StepResult {
    pub name: String,
    pub time: Duration,
    pub tests: Tally,
    pub failure: Option<String>,
}

/// The sum of the results that test binaries have printed.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
pub struct Tally {
    binaries: u32,
    passed: u32,
    failed: u32,
}

impl Tally {
    /// Counts a line of output if it is the summary of a test binary.
    pub fn read(&mut self, line: &str) {
        let Some(summary) = line.strip_prefix("test result: ") else { return };
        let mut numbers = summary.split(' ').filter_map(|word| word.parse::<u32>().ok());
        self.binaries += 1;
        self.passed += numbers.next().unwrap_or_default();
        self.failed += numbers.next().unwrap_or_default();
    }

    /// Returns whether test binaries ran, but no test did, as when a filter is out of date.
    pub fn is_vacuous(self) -> bool {
        self.binaries > 0 && self.passed + self.failed == 0
    }
}

impl Report {
    pub fn has_passed(&self) -> bool {
        self.steps.iter().all(|step| step.failure.is_none())
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for step in &self.steps {
            write!(f, "\n{:6} s  {}", step.time.as_secs(), step.name)?;
        }
        if !self.skipped.is_empty() {
            write!(f, "\n\nSkipped (.ci/run installs the tools):")?;
            self.skipped.iter().try_for_each(|line| write!(f, "\n  {line}"))?;
        }
        if let Some(note) = &self.note {
            write!(f, "\n\n{note}")?;
        }
        let sum = |count: fn(Tally) -> u32| self.steps.iter().map(|step| count(step.tests)).sum::<u32>();
        write!(f, "\n\n{} passed, {} failed", sum(|tally| tally.passed), sum(|tally| tally.failed))?;
        for step in &self.steps {
            if let Some(failure) = &step.failure {
                write!(f, "\nFAILED: {}: {failure}", step.name)?;
            }
        }
        Ok(())
    }
}
