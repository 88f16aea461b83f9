//! Lessons that wait for their reader. Each step describes a state of the cluster that lasts until the reader acts; it is
//! done when the state of the next step holds.
//!
//! `chapter` and `manifests` are the two lessons.

mod chapter;
mod manifests;

use crate::language::Text;
use crate::picture::Picture;
use crate::surroundings::{Command, Course, Phase, Surroundings};

pub use chapter::{CLEAN_UP, UPDATE, files, obstacle};
pub use manifests::{SAMPLE, test};

impl Course {
    /// Returns its steps. The last one has nothing to do.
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
    /// Whether the cluster is as the text says.
    pub holds: fn(&Picture, &Surroundings) -> bool,
    pub title: Text,
    /// It describes the state, and gives the reason for the next deed.
    pub text: Text,
    /// The words on its button, and what it does.
    pub button: Option<(Text, Deed)>,
}

/// The action of a step's button.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Deed {
    /// It runs a command.
    Run(&'static str),
    /// It tests the manifests that the reader names.
    Test,
    /// It sends requests to a service.
    Load(&'static str),
    /// It kills the command with this line.
    Kill(&'static str),
    /// It injects a fault.
    Fault(&'static str),
    /// It heals all faults.
    Heal,
}

/// How far a lesson is.
#[derive(Debug, Clone, Copy)]
pub struct Progress {
    pub course: Course,
    /// The step whose state the cluster had last; `None` until it is cleared for the first.
    reached: Option<usize>,
    /// The step that the reader sees. Those before it are done without asking.
    pub step: usize,
    phase: Phase,
}

impl Progress {
    /// A lesson that is set up for a step, while its objects are being removed.
    pub const fn towards(course: Course, step: usize) -> Self {
        Self { course, reached: None, step, phase: Phase::Doing }
    }

    /// Returns what the reader's step waits for.
    pub fn phase(&self) -> Phase {
        if self.reached == Some(self.step) { self.phase } else { Phase::SettingUp }
    }

    /// Whether the last step is reached.
    pub fn is_over(&self) -> bool {
        self.reached.is_some_and(|reached| reached + 1 == self.course.steps().len())
    }

    /// Presses the button. Returns its deed, or `None` if it is not the time for it.
    pub fn press(&mut self) -> Option<Deed> {
        let (_, deed) = self.course.steps().get(self.reached?)?.button.filter(|_| self.phase == Phase::Reading)?;
        self.phase = Phase::Doing;
        Some(deed)
    }

    /// The reader has done something by hand. If that is the deed of the step, it counts as its button.
    pub fn notice(&mut self, is_it: impl Fn(Deed) -> bool) {
        let mut pressed = *self;
        if pressed.press().is_some_and(is_it) {
            *self = pressed;
        }
    }

    /// The deed has failed: the reader decides how it goes on.
    pub fn fail(&mut self) {
        (self.reached, self.phase) = (Some(self.step), Phase::Astray);
    }

    /// Looks at the cluster. Returns a deed that is to be done without the reader.
    pub fn look(&mut self, picture: &Picture, around: &Surroundings) -> Option<Deed> {
        let holds = |step: usize| self.course.steps().get(step).is_some_and(|step| (step.holds)(picture, around));
        // A step may have nothing left to do.
        if let Some(next) = (self.reached.map_or(0, |reached| reached + 1)..).take_while(|step| holds(*step)).last() {
            (self.reached, self.step, self.phase) = (Some(next), self.step.max(next), Phase::Reading);
        } else if self.phase != Phase::Doing && !self.is_over() {
            self.phase = if self.reached.is_some_and(holds) { Phase::Reading } else { Phase::Astray };
        }
        if self.reached < Some(self.step) { self.press() } else { None }
    }
}

/// Returns the last command that begins with these words.
fn last<'a>(around: &'a Surroundings, words: &str) -> Option<&'a Command> {
    around.commands.iter().rev().find(|command| command.line.starts_with(words))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn after(commands: &[(&str, &str, Option<i32>)]) -> Surroundings {
        let command = |(line, output, code): &(&str, &str, _)| Command {
            id: 0,
            line: (*line).to_owned(),
            output: (*output).to_owned(),
            code: *code,
        };
        Surroundings { commands: commands.iter().map(command).collect(), ..Surroundings::default() }
    }

    #[test]
    fn a_step_is_pressed_once_and_notices_when_its_state_is_gone() {
        let (picture, tested) = (Picture::default(), after(&[("test web.yaml", "FIX (verified)\nFAIL", Some(1))]));
        let mut progress = Progress::towards(Course::Manifests, 0);
        assert_eq!((progress.phase(), progress.press()), (Phase::SettingUp, None));
        assert_eq!(progress.look(&picture, &after(&[])), None);
        assert_eq!((progress.press(), progress.press()), (Some(Deed::Test), None));
        progress.look(&picture, &after(&[("test web.yaml", "", None)]));
        assert_eq!((progress.step, progress.phase()), (0, Phase::Doing));
        progress.look(&picture, &tested);
        assert_eq!((progress.step, progress.phase()), (1, Phase::Reading));
        progress.look(&picture, &after(&[]));
        assert_eq!((progress.step, progress.phase(), progress.press()), (1, Phase::Astray, None));

        let mut again = Progress::towards(Course::Manifests, 1);
        assert_eq!((again.look(&picture, &after(&[])), again.phase()), (Some(Deed::Test), Phase::SettingUp));
        assert_eq!((again.look(&picture, &tested), again.step, again.phase()), (None, 1, Phase::Reading));
    }
}
