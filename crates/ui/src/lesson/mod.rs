//! Interactive lessons.
//!
//! Each step describes a cluster state that lasts until the user acts. A step is complete when the cluster reaches the
//! state of the next step. The `chapter` and `manifests` modules define the two lessons.

mod chapter;
mod manifests;

use crate::environment::{Command, Course, Environment, Phase};
use crate::language::Text;
use crate::view::ClusterView;

pub use chapter::{CLEAN_UP, KILL_LEADER, NAMESPACE, UPDATE, conflicting_workload, files, is_like_own_fault};
pub use manifests::{SAMPLE, is_own_test, test_args};

impl Course {
    /// Returns the steps of the lesson. The last step has no button.
    pub const fn steps(self) -> &'static [Step] {
        match self {
            Self::Chapter => chapter::STEPS,
            Self::Manifests => manifests::STEPS,
        }
    }
}

/// A step of a lesson.
#[derive(Debug)]
pub struct Step {
    /// Whether the cluster is in the state that the text describes.
    pub holds: fn(&ClusterView, &Environment) -> bool,
    pub title: Text,
    /// Describes the state, and explains the next action.
    pub text: Text,
    /// The label and action of the step's button.
    pub button: Option<(Text, StepAction)>,
}

/// The action of a step's button.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum StepAction {
    /// Run a command.
    Run(&'static str),
    /// Test the manifests that the user entered.
    Test,
    /// Send requests to a Service.
    Load(&'static str),
    /// Kill the command with this command line.
    Kill(&'static str),
    /// Inject a fault.
    Fault(&'static str),
    /// Heal the faults that cut off the client or stop a controller-manager.
    Heal,
}

/// The progress of a lesson.
#[derive(Debug, Clone, Copy)]
pub struct Progress {
    pub course: Course,
    /// The last step whose state the cluster has reached. It is `None` while the objects of an earlier attempt are
    /// still being deleted.
    reached: Option<usize>,
    /// The step that the user sees. Earlier steps are performed automatically.
    pub step: usize,
    phase: Phase,
}

impl Progress {
    /// Starts setting up the cluster for `step`. The caller has just started to delete the lesson's old objects.
    pub const fn setting_up(course: Course, step: usize) -> Self {
        Self { course, reached: None, step, phase: Phase::Doing }
    }

    /// Returns what the user's step is waiting for.
    pub fn phase(&self) -> Phase {
        if self.reached == Some(self.step) { self.phase } else { Phase::SettingUp }
    }

    /// Returns whether the last step has been reached.
    pub fn is_over(&self) -> bool {
        self.reached.is_some_and(|reached| reached + 1 == self.course.steps().len())
    }

    /// Presses the step's button. Returns its action, or `None` if the button is not active.
    pub fn press(&mut self) -> Option<StepAction> {
        let (_, action) = self.course.steps().get(self.reached?)?.button.filter(|_| self.phase == Phase::Reading)?;
        self.phase = Phase::Doing;
        Some(action)
    }

    /// Records that the user performed an action by hand. If that action matches the step's action, it counts as
    /// pressing the button, and the result is true.
    pub fn record_manual_action(&mut self, matches: impl Fn(StepAction) -> bool) -> bool {
        let mut pressed = *self;
        let is_step = pressed.press().is_some_and(matches);
        if is_step {
            *self = pressed;
        }
        is_step
    }

    /// Records that the step's action failed. The user decides how to continue.
    pub fn fail(&mut self) {
        (self.reached, self.phase) = (Some(self.step), Phase::Astray);
    }

    /// Updates the progress from the cluster state. Returns an action to perform automatically, if any.
    pub fn update(&mut self, view: &ClusterView, env: &Environment) -> Option<StepAction> {
        let holds = |step: usize| self.course.steps().get(step).is_some_and(|step| (step.holds)(view, env));
        // Skip steps that are already complete.
        if let Some(next) = (self.reached.map_or(0, |reached| reached + 1)..).take_while(|step| holds(*step)).last() {
            (self.reached, self.step, self.phase) = (Some(next), self.step.max(next), Phase::Reading);
        } else if self.phase != Phase::Doing && !self.is_over() {
            self.phase = if self.reached.is_some_and(holds) { Phase::Reading } else { Phase::Astray };
        }
        if self.reached < Some(self.step) { self.press() } else { None }
    }
}

/// Returns the last command that starts with `prefix`.
fn last_command<'a>(env: &'a Environment, prefix: &str) -> Option<&'a Command> {
    env.commands.iter().rev().find(|command| command.line.starts_with(prefix))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the environment after the lesson's first test has started, with its exit code once it has ended.
    fn tested(code: Option<i32>) -> Environment {
        let command = Command { id: 0, line: test_args(SAMPLE).join(" "), output: String::new(), code };
        Environment { commands: vec![command], ..Environment::default() }
    }

    #[test]
    fn step_is_pressed_once_and_detects_lost_state() {
        let (view, empty) = (ClusterView::default(), Environment::default());
        let mut progress = Progress::setting_up(Course::Manifests, 0);
        assert_eq!((progress.phase(), progress.press()), (Phase::SettingUp, None));
        assert_eq!(progress.update(&view, &empty), None);
        assert_eq!((progress.press(), progress.press()), (Some(StepAction::Test), None));
        progress.update(&view, &tested(None));
        assert_eq!((progress.step, progress.phase()), (0, Phase::Doing));
        progress.update(&view, &tested(Some(1)));
        assert_eq!((progress.step, progress.phase()), (1, Phase::Reading));
        progress.update(&view, &empty);
        assert_eq!((progress.step, progress.phase(), progress.press()), (1, Phase::Astray, None));

        let mut again = Progress::setting_up(Course::Manifests, 1);
        assert_eq!((again.update(&view, &empty), again.phase()), (Some(StepAction::Test), Phase::SettingUp));
        assert_eq!((again.update(&view, &tested(Some(1))), again.step, again.phase()), (None, 1, Phase::Reading));
    }
}
