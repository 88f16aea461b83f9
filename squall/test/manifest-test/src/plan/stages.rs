//! Splits the scenario of a check into three stages: start an empty cluster, start the workloads, and run the check.
//!
//! The first two stages contain nothing specific to a check, so checks can share them. Each check continues from a copy
//! of the paused simulation, called a *checkpoint*.

use serde_json::Value;
use squall_lab::runner::Stage;
use squall_lab::scenario::{Arm, Images, Scenario, Step};

use super::objects::namespace_file;
use super::scenario::Plan;
use super::step::STARTED;
use crate::check::Check;

impl Plan {
    /// Returns the stages. The last stage is the whole scenario.
    #[must_use]
    pub fn stages(&self) -> Vec<Stage<'_>> {
        let empty = Scenario {
            name: String::new(),
            title: String::new(),
            explain: String::new(),
            arms: Vec::new(),
            images: Some(Images::Inline(Vec::new())),
            dir: Default::default(),
            ..self.scenario.clone()
        };
        // A checkpoint of the running workloads pays off only if another check can use it.
        let shared_arms = self.scenario.arms.iter().filter(|_| !self.setup.has_own_cluster(self.check));
        let mut arms: Vec<Arm> = shared_arms.filter_map(until_started).collect();
        let mut files: Vec<(String, &str)> =
            self.files.iter().map(|(name, text)| (name.clone(), text.as_str())).collect();
        let early_files = self.move_used_files(&mut arms, &mut files);
        let is_used = |name: &str| early_files.iter().any(|(_, text)| text.contains(name));
        let images = match &self.scenario.images {
            Some(Images::Inline(images)) => images.as_slice(),
            Some(Images::File(_)) | None => &[],
        };
        let images = images.iter().filter(|image| image.get("name").and_then(Value::as_str).is_some_and(is_used));
        let started = Scenario { arms, images: Some(Images::Inline(images.cloned().collect())), ..empty.clone() };
        let started = (!started.arms.is_empty()).then_some(Stage { scenario: started, files: early_files });
        let whole = Stage { scenario: self.scenario.clone(), files };
        [Stage { scenario: empty, files: Vec::new() }].into_iter().chain(started).chain([whole]).collect()
    }

    /// Moves the files that `arms` use out of `files`, and returns them. Renames them so that the names are the same in
    /// every check.
    fn move_used_files<'a>(&self, arms: &mut [Arm], files: &mut Vec<(String, &'a str)>) -> Vec<(String, &'a str)> {
        let mut used = Vec::new();
        for arm in arms {
            let [own, shared] = [self.check, Check::Rollout].map(|check| namespace_file(arm.namespace(), check));
            let commands =
                arm.steps.iter_mut().filter_map(|step| if let Step::Ctl(ctl) = step { Some(ctl) } else { None });
            for argument in commands.flat_map(|command| &mut command.args) {
                let Some(index) = files.iter().position(|(name, _)| name == argument) else { continue };
                if *argument == own {
                    argument.clone_from(&shared);
                }
                used.push((argument.clone(), files.remove(index).1));
            }
        }
        used
    }
}

/// Truncates an arm after the barrier [`STARTED`]. An arm is one of a scenario's parallel lists of steps. Returns
/// `None` if the arm does nothing before that barrier.
fn until_started(arm: &Arm) -> Option<Arm> {
    let is_last = |step: &Step| matches!(step, Step::Barrier(barrier) if barrier.name == STARTED);
    let last = arm.steps.iter().position(is_last).filter(|index| *index > 0)?;
    Some(Arm { steps: arm.steps[..=last].to_vec(), ..arm.clone() })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixtures::{GOOD, model};
    use crate::plan::{Setup, batches};

    #[test]
    fn checks_that_deploy_the_same_objects_share_all_but_their_last_stage() {
        let model = model(GOOD);
        let beginning = |check| {
            let plan = Plan::new(&model, &batches(&model)[0], check, Setup::default());
            let stages = plan.stages();
            assert_eq!(stages.len(), 3, "{check}");
            format!("{:?}", stages[..2].iter().map(|stage| (&stage.scenario, &stage.files)).collect::<Vec<_>>())
        };
        for check in [Check::Rollout, Check::Crash, Check::NoImage, Check::Scale, Check::NodeDies, Check::Zone] {
            assert_eq!(beginning(check), beginning(Check::Undo), "{check}");
        }
        assert_ne!(beginning(Check::NoRoom), beginning(Check::Undo));
        assert_eq!(Plan::new(&model, &batches(&model)[0], Check::Failover, Setup::default()).stages().len(), 2);
    }
}
