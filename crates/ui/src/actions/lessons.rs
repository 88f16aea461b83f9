//! Performs the steps of a lesson, and follows its progress.

use anyhow::{Context, anyhow, bail, ensure};
use squall_api::core::v1::Namespace;
use squall_client::Api;
use squall_cluster::Role;
use squall_lab::faults::ledger::active_faults;
use squall_lab::faults::{Fault, Victim};

use super::controls::Controls;
use crate::commands::Place;
use crate::environment::{Course, Phase};
use crate::form::{Action, LessonAction, parse_command};
use crate::lesson::{self, CLEAN_UP, NAMESPACE, Progress, SAMPLE, StepAction, UPDATE};
use crate::present::Present;

/// The label by which the lesson knows that it has created its namespace.
const LESSON_LABEL: &str = "squall.dev/lesson";

/// Performs the actions of a lesson, one at a time.
pub struct LessonRunner<'a> {
    controls: Controls<'a>,
    present: &'a Present<'a>,
    /// The ID of the command that the lesson is waiting for.
    awaited: Option<u64>,
    /// The path of the manifests that the user entered.
    manifests: String,
}

impl<'a> LessonRunner<'a> {
    pub fn new(controls: Controls<'a>) -> Self {
        Self { controls, present: controls.present, awaited: None, manifests: SAMPLE.to_owned() }
    }

    /// Performs a lesson action, with the text that the user entered for it.
    pub async fn handle(&mut self, action: LessonAction, typed: Option<String>) -> anyhow::Result<()> {
        let progress = *self.present.lesson.lock();
        match (action, progress) {
            (LessonAction::Begin, _) => {
                let managers = self.present.processes.borrow().of_role(Role::ControllerManager).count();
                ensure!(managers > 1, "the lesson kills a controller-manager, so it needs a cluster with two");
                self.set_up(Course::Chapter, 0).await
            }
            (LessonAction::Test, _) => self.set_up(Course::Manifests, 0).await,
            (LessonAction::Again, Some(lesson)) => self.set_up(lesson.course, lesson.step).await,
            (LessonAction::Leave, Some(lesson)) if !lesson.is_over() => {
                self.set_progress(None);
                self.clear(lesson.course).await
            }
            (LessonAction::End | LessonAction::Leave, _) => {
                self.set_progress(None);
                Ok(())
            }
            (LessonAction::Do, Some(mut lesson)) => {
                let action = lesson.press().context("this step is in progress, or needs to be set up again")?;
                if action == StepAction::Test {
                    self.manifests = typed.map_or(Ok(SAMPLE.to_owned()), |path| absolute_path(path.trim()))?;
                }
                self.set_progress(Some(lesson));
                self.perform(action).await.inspect_err(|_| self.set_progress(progress))
            }
            (LessonAction::Do | LessonAction::Again, None) => bail!("the lesson is over"),
        }
    }

    /// Advances the lesson, if there is one.
    pub async fn advance(&mut self) {
        let Some(mut lesson) = *self.present.lesson.lock() else { return };
        let env = self.present.environment();
        let awaited = env.commands.iter().find(|command| Some(command.id) == self.awaited);
        // Wait for the cleanup command to finish. Otherwise the cleanup would also delete the objects that the first
        // step creates.
        if awaited.is_some_and(|command| command.line == CLEAN_UP && command.code.is_none()) {
            return;
        }
        let step = lesson.step;
        let has_failed = awaited.is_some_and(|command| command.code.is_some_and(|code| code != 0));
        let action = self.present.timeline.with_latest(|view| lesson.update(view, &env));
        // Once a step is complete, the exit code of its command no longer matters.
        let is_done = lesson.step != step || action.is_some();
        if is_done {
            self.awaited = None;
        }
        self.set_progress(Some(lesson));
        let done = match action {
            Some(action) => self.perform(action).await,
            None if has_failed && !is_done && matches!(lesson.phase(), Phase::Doing | Phase::SettingUp) => {
                Err(anyhow!("its command failed"))
            }
            None => Ok(()),
        };
        if let Err(error) = done {
            tracing::debug!(error = format!("{error:#}"), "a lesson step failed");
            lesson.fail();
            self.awaited = None;
            self.set_progress(Some(lesson));
        }
    }

    fn set_progress(&self, progress: Option<Progress>) {
        *self.present.lesson.lock() = progress;
    }

    async fn set_up(&mut self, course: Course, step: usize) -> anyhow::Result<()> {
        if course == Course::Chapter {
            if let Some(other) = self.present.timeline.with_latest(lesson::conflicting_workload) {
                bail!("the pods of {other} have the lesson's label app=kubia; delete it first");
            }
            let mut faults = active_faults(self.present.cluster).await.into_iter().filter(lesson::is_like_own_fault);
            if let Some(other) = faults.find(|fault| fault.entry.name != NAMESPACE) {
                bail!("the lesson needs its client and all controller-managers; heal {} first", other.entry.name);
            }
        }
        self.clear(course).await?;
        self.set_progress(Some(Progress::setting_up(course, step)));
        Ok(())
    }

    /// Deletes the objects that a lesson creates, and heals its faults.
    async fn clear(&mut self, course: Course) -> anyhow::Result<()> {
        self.awaited = None;
        match course {
            Course::Manifests => self.present.commands.lock().forget(lesson::is_own_test),
            Course::Chapter => {
                self.present.load.lock().take_if(|load| load.service.split('/').next() == Some(NAMESPACE));
                self.present.commands.lock().forget(|line| line.starts_with(UPDATE));
                self.controls.heal(Some(NAMESPACE)).await?;
                self.claim_namespace().await?;
                self.perform(StepAction::Run(CLEAN_UP)).await?;
            }
        }
        Ok(())
    }

    /// Creates the lesson's namespace. Fails if the user has one of the same name.
    async fn claim_namespace(&self) -> anyhow::Result<()> {
        let api = Api::<Namespace>::new(self.controls.client.clone(), "");
        let namespace = match api.get(NAMESPACE).await {
            Err(error) if error.is_not_found() => {
                let mut namespace = Namespace::default();
                NAMESPACE.clone_into(&mut namespace.metadata.name);
                namespace.metadata.labels.insert(LESSON_LABEL.to_owned(), "chapter".to_owned());
                api.create(namespace).await?
            }
            found => found?,
        };
        ensure!(
            namespace.metadata.labels.contains_key(LESSON_LABEL),
            "the lesson needs the namespace {NAMESPACE} for itself, but it has not created the one that exists"
        );
        Ok(())
    }

    async fn perform(&mut self, action: StepAction) -> anyhow::Result<()> {
        match action {
            StepAction::Run(line) => self.awaited = Some(self.run(line)?),
            StepAction::Test => self.awaited = Some(self.run(&shlex::try_join(lesson::test_args(&self.manifests))?)?),
            StepAction::Load(service) => self.controls.load(Some(service.to_owned())).await?,
            StepAction::Kill(line) => drop(self.controls.kill(|command| command.line == line)?),
            StepAction::Fault(fault) => {
                self.controls.inject(&serde_json::from_str(fault)?, Some(NAMESPACE)).await?;
            }
            // The user may have injected the fault of the previous step by hand.
            StepAction::Heal => {
                for fault in active_faults(self.present.cluster).await.into_iter().filter(lesson::is_like_own_fault) {
                    self.controls.heal(Some(&fault.entry.name)).await?;
                }
            }
        }
        Ok(())
    }

    fn run(&self, line: &str) -> anyhow::Result<u64> {
        let Ok(Action::Run(line, args)) = parse_command(line) else { bail!("invalid command {line:?}") };
        self.present.commands.lock().run(self.present.cluster, line, args, Place::Lesson)
    }
}

/// Resolves a path that the user entered to an absolute path, because a lesson's commands run in its own directory.
fn absolute_path(path: &str) -> anyhow::Result<String> {
    let cwd = std::env::current_dir()?;
    let absolute = cwd.join(path).canonicalize().with_context(|| format!("looking for {path} in {}", cwd.display()))?;
    Ok(absolute.display().to_string())
}

/// Returns whether a fault kills a controller-manager, which is what the lesson's fault step does.
pub fn kills_controller_manager(fault: &Fault) -> bool {
    let is_manager = |victim: &Victim| match victim {
        Victim::Member(member) => member.role == Role::ControllerManager,
        other => matches!(other, Victim::ControllerLeader | Victim::ControllerStandby),
    };
    matches!(fault, Fault::Kill(_)) && fault.victims().into_iter().any(is_manager)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_killing_controller_manager_matches_lesson_step() {
        for (fault, expected) in [
            (r#"{"kill":"controller-leader"}"#, true),
            (r#"{"kill":"controller-manager-1"}"#, true),
            (r#"{"kill":"raft-leader"}"#, false),
            (r#"{"pause":"controller-leader"}"#, false),
        ] {
            let fault: Fault = serde_json::from_str(fault).unwrap();
            assert_eq!(kills_controller_manager(&fault), expected, "{fault}");
        }
    }
}
