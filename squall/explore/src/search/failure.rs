//! A run that violated a rule, and its conversion to a [`Finding`].

use squall_lab::scenario::command_line;

use super::options::{Options, ReproduceCommand};
use crate::plan::Plan;
use crate::project::Project;
use crate::report::Finding;
use crate::rules::Violation;

/// A run that violated a rule.
pub struct Failure {
    /// The fault plan, or `None` for a run without faults.
    pub plan: Option<Plan>,
    /// The number of the phase in which the rule was violated. Phase 0 is the controller's startup, and each step is
    /// one further phase.
    pub phase: usize,
    pub violation: Violation,
    /// The controller's log around the fault.
    pub log: Vec<String>,
}

impl Failure {
    /// Returns whether `other` violates the same rule for the same object or request.
    pub fn is_same_finding(&self, other: &Violation) -> bool {
        (&self.violation.rule, &self.violation.about) == (&other.rule, &other.about)
    }

    /// Builds the finding. `steps` are the steps that reproduce the failure. `also` lists the other plans that trigger
    /// the same failure.
    pub fn into_finding(
        self,
        project: &Project,
        options: &Options,
        steps: Option<Vec<usize>>,
        also: Vec<String>,
    ) -> Finding {
        let ReproduceCommand { args: mut command, trailing } = options.command.clone();
        if let Some(plan) = &self.plan {
            command.extend(["--plan".to_owned(), plan.to_string()]);
        }
        if let Some(steps) = steps {
            let numbers: Vec<String> = steps.iter().map(usize::to_string).collect();
            command.extend(["--steps".to_owned(), if numbers.is_empty() { "0".to_owned() } else { numbers.join(",") }]);
        }
        command.extend(trailing);
        let when = match &self.plan {
            Some(plan) => format!("in {}, {}", project.title(plan.phase), plan.describe()),
            None => format!("without any fault, in {}", project.title(self.phase)),
        };
        let Violation { rule, about, text } = self.violation;
        Finding { rule, about, text, when, also, log: self.log, repeat: command_line::join(&command) }
    }
}
