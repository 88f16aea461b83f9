//! Performs user actions: injecting faults, running commands, generating load and advancing lessons (guided tutorials).
//! After each action, it publishes the new [`Environment`], which is the state that the cluster's store does not hold.

mod commands;

use std::time::Duration;

use anyhow::{Context, anyhow, bail, ensure};
use jiff::Timestamp;
use squall_api::core::v1::{Namespace, Service};
use squall_api::meta::parse_resource_version;
use squall_client::{Api, Client};
use squall_cluster::{Cluster, Role};
use squall_lab::faults::ledger::{Healed, Ledger, Selection, active_faults, heal, resolve_victims};
use squall_lab::faults::{Fault, FaultContext, Holds, Victim};
use tokio::sync::{Mutex, Notify, mpsc, oneshot, watch};

use crate::environment::{Command, Course, Environment, Explanations, Load, Phase};
use crate::form::{Action, LessonAction, parse_command};
use crate::history::History;
use crate::lesson::{self, CLEAN_UP, NAMESPACE, Progress, SAMPLE, StepAction, UPDATE};
use crate::load::{Backends, LoadGenerator};
use crate::marks::MarkKind;
use crate::timeline::Timeline;

use commands::Commands;

/// How often to publish the environment while load, a command or a lesson is running.
const PUBLISH_INTERVAL: Duration = Duration::from_millis(250);

/// The label by which the lesson knows that it has created its namespace.
const LESSON_LABEL: &str = "squall.dev/lesson";

/// An action, and the channel for its result: a confirmation message or an error.
pub type ActionRequest = (Action, oneshot::Sender<Result<String, String>>);

/// The state that the [`ActionRunner`] shares with the rest of the UI.
pub struct SharedState<'a> {
    pub timeline: &'a Timeline,
    pub history: &'a parking_lot::Mutex<History>,
    /// The most recently polled state of the members, which are the cluster's processes.
    pub processes: watch::Receiver<Environment>,
    /// Triggers an immediate poll of the members.
    pub poll_now: &'a Notify,
    pub explanations: watch::Receiver<Explanations>,
}

/// Performs the actions of the UI's users.
pub struct ActionRunner<'a> {
    cluster: Mutex<Cluster>,
    client: Client,
    state: SharedState<'a>,
    commands: Commands,
    load_generator: Option<LoadGenerator>,
    lesson: Option<Progress>,
    /// The ID of the command that the lesson is waiting for.
    awaited: Option<u64>,
    /// The path of the manifests that the user entered.
    manifests: String,
}

impl<'a> ActionRunner<'a> {
    /// Creates a runner for a cluster.
    pub fn new(cluster: Cluster, state: SharedState<'a>) -> anyhow::Result<Self> {
        let client = cluster.client()?;
        let commands = Commands::with(&lesson::files())?;
        let cluster = Mutex::new(cluster);
        let manifests = SAMPLE.to_owned();
        Ok(Self { cluster, client, state, commands, load_generator: None, lesson: None, awaited: None, manifests })
    }

    /// Performs each requested action and publishes the environment, until the request channel closes.
    pub async fn run_loop(
        mut self,
        mut requests: mpsc::Receiver<ActionRequest>,
        publisher: &watch::Sender<Environment>,
    ) {
        loop {
            let is_busy = self.load_generator.is_some() || self.lesson.is_some() || self.commands.is_busy();
            tokio::select! {
                next = requests.recv() => {
                    let Some((action, reply)) = next else { return };
                    let result = self.handle(action).await.map_err(|error| format!("{error:#}"));
                    self.state.poll_now.notify_one();
                    // The browser may have disconnected.
                    reply.send(result).ok();
                }
                Ok(()) = self.state.processes.changed() => {}
                Ok(()) = self.state.explanations.changed() => {}
                () = tokio::time::sleep(PUBLISH_INTERVAL), if is_busy => {}
            }
            let mut env = self.snapshot();
            self.advance_lesson(&env).await;
            env.lesson = self.lesson.map(|lesson| lesson.step);
            env.course = self.lesson.map(|lesson| (lesson.course, lesson.phase())).unwrap_or_default();
            publisher.send_replace(env);
        }
    }

    async fn handle(&mut self, action: Action) -> anyhow::Result<String> {
        self.cluster.get_mut().check_present()?;
        match action {
            Action::Inject(fault, name) => {
                let is_step = |mut lesson: Progress| lesson.press() == Some(lesson::KILL_LEADER);
                let is_step = kills_controller_manager(&fault) && self.lesson.is_some_and(is_step);
                let victims = self.inject(&fault, name.or_else(|| is_step.then(|| NAMESPACE.to_owned()))).await?;
                self.lesson.iter_mut().for_each(|lesson| lesson.record_manual_action(|_| is_step));
                Ok(format!("{fault}: {}", victims.join(", ")))
            }
            Action::Heal(name) => {
                let receipts = self.heal(name).await?;
                ensure!(!receipts.is_empty(), "the fault is no longer active");
                Ok(receipts.join("\n"))
            }
            Action::Run(line, args) => {
                let receipt = format!("squall {line}");
                self.lesson.iter_mut().for_each(|lesson| {
                    lesson
                        .record_manual_action(|step_action| matches!(step_action, StepAction::Run(own) if own == line));
                });
                self.commands.run(self.cluster.get_mut(), line, args).map(|_| receipt)
            }
            Action::Kill(id) => self.kill(|command| command.id == id),
            Action::Load(service) => self.load(service).await.map(|()| String::new()),
            Action::Lesson(action, typed) => self.handle_lesson(action, typed).await.map(|()| String::new()),
        }
    }

    /// Injects a fault, and returns the names of the processes or nodes that it affects.
    async fn inject(&self, fault: &Fault, name: Option<String>) -> anyhow::Result<Vec<String>> {
        ensure!(
            !fault.needs_polling() && !fault.is_on_pods(),
            "this fault must be run as a command: fault {} --help",
            fault.name()
        );
        // A link proxy knows a client only by the addresses in this kubeconfig.
        self.cluster.lock().await.client_kubeconfig(0)?;
        let (commands, holds) = (&squall_lab::faults::Commands::default(), &Holds::default());
        let (cluster, client) = (&self.cluster, &self.client);
        let ctx = FaultContext { cluster, client, commands, holds, slot: 0, namespace: "default", resolved: &[] };
        let faults = std::slice::from_ref(fault);
        let resolved = resolve_victims(faults, &ctx).await?;
        let mut ledger = Ledger::lock(&*cluster.lock().await).await?;
        ledger.update(&*cluster.lock().await).await;
        let armed = ledger.arm(faults, name.as_deref(), None)?;
        let (entry, _) = ledger.inject(armed[0].id, fault, None, &FaultContext { resolved: &resolved, ..ctx }).await?;
        ledger.check_saved().map(|()| entry.victims)
    }

    /// Heals the faults with this name, or all faults, and returns a message for each.
    async fn heal(&mut self, name: Option<String>) -> anyhow::Result<Vec<String>> {
        let healed = heal(self.cluster.get_mut(), name.as_deref().map_or(Selection::All, Selection::Name)).await?;
        healed.iter().map(Healed::describe).collect()
    }

    fn kill(&self, matches: impl Fn(&Command) -> bool) -> anyhow::Result<String> {
        let line = self.commands.kill(matches)?;
        self.state.timeline.mark(now(), MarkKind::Down("client".to_owned()));
        Ok(format!("killed squall {line}"))
    }

    async fn load(&mut self, service: Option<String>) -> anyhow::Result<()> {
        self.load_generator = None;
        let Some(service) = service else { return Ok(()) };
        let (namespace, name) = service.split_once('/').unwrap_or(("default", &service));
        let timeline = self.state.timeline;
        let full_name = format!("{namespace}/{name}");
        let address = || timeline.with_latest(|view| view.service(&full_name).map(|service| service.address.clone()));
        if address().is_none() {
            // The timeline may lag slightly behind the apiserver.
            let fetched = Api::<Service>::new(self.client.clone(), namespace).get(name).await?;
            timeline.wait_for_revision(parse_resource_version(&fetched.metadata.resource_version)?).await;
        }
        let address = address().with_context(|| format!("there is no service {full_name}"))?;
        self.load_generator = Some(LoadGenerator::start(full_name, address.map_err(|problem| anyhow!(problem))?));
        Ok(())
    }

    /// Performs a lesson action.
    async fn handle_lesson(&mut self, lesson_action: LessonAction, typed: Option<String>) -> anyhow::Result<()> {
        match (lesson_action, self.lesson) {
            (LessonAction::Begin, _) => {
                let managers = self.state.processes.borrow().of_role(Role::ControllerManager).count();
                ensure!(managers > 1, "the lesson kills a controller-manager, so it needs a cluster with two");
                self.set_up(Course::Chapter, 0).await
            }
            (LessonAction::Test, _) => self.set_up(Course::Manifests, 0).await,
            (LessonAction::Again, Some(lesson)) => self.set_up(lesson.course, lesson.step).await,
            (LessonAction::Leave, Some(lesson)) if !lesson.is_over() => {
                self.lesson = None;
                self.clear(lesson.course).await
            }
            (LessonAction::End | LessonAction::Leave, _) => {
                self.lesson = None;
                Ok(())
            }
            (LessonAction::Do, Some(mut lesson)) => {
                let action = lesson.press().context("this step is in progress, or needs to be set up again")?;
                if action == StepAction::Test {
                    self.manifests = typed.map_or(Ok(SAMPLE.to_owned()), |path| absolute_path(path.trim()))?;
                }
                self.perform(action).await?;
                self.lesson = Some(lesson);
                Ok(())
            }
            (LessonAction::Do | LessonAction::Again, None) => bail!("the lesson is over"),
        }
    }

    async fn set_up(&mut self, course: Course, step: usize) -> anyhow::Result<()> {
        if course == Course::Chapter {
            if let Some(other) = self.state.timeline.with_latest(lesson::conflicting_workload) {
                bail!("the pods of {other} have the lesson's label app=kubia; delete it first");
            }
            let mut faults = active_faults(self.cluster.get_mut()).await.into_iter().filter(lesson::is_like_own_fault);
            if let Some(other) = faults.find(|fault| fault.entry.name != NAMESPACE) {
                bail!("the lesson needs its client and all controller-managers; heal {} first", other.entry.name);
            }
        }
        self.clear(course).await?;
        self.lesson = Some(Progress::setting_up(course, step));
        Ok(())
    }

    /// Deletes the objects that a lesson creates, and heals its faults.
    async fn clear(&mut self, course: Course) -> anyhow::Result<()> {
        self.awaited = None;
        match course {
            Course::Manifests => self.commands.forget(lesson::is_own_test),
            Course::Chapter => {
                self.load_generator.take_if(|load| load.service.split('/').next() == Some(NAMESPACE));
                self.commands.forget(|line| line.starts_with(UPDATE));
                self.heal(Some(NAMESPACE.to_owned())).await?;
                self.claim_namespace().await?;
                self.perform(StepAction::Run(CLEAN_UP)).await?;
            }
        }
        Ok(())
    }

    /// Creates the lesson's namespace. Fails if the user has one of the same name.
    async fn claim_namespace(&self) -> anyhow::Result<()> {
        let api = Api::<Namespace>::new(self.client.clone(), "");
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
            StepAction::Load(service) => self.load(Some(service.to_owned())).await?,
            StepAction::Kill(line) => drop(self.kill(|command| command.line == line)?),
            StepAction::Fault(fault) => {
                self.inject(&serde_json::from_str(fault)?, Some(NAMESPACE.to_owned())).await?;
            }
            // The user may have injected the fault of the previous step by hand.
            StepAction::Heal => {
                for fault in active_faults(self.cluster.get_mut()).await.into_iter().filter(lesson::is_like_own_fault) {
                    self.heal(Some(fault.entry.name)).await?;
                }
            }
        }
        Ok(())
    }

    fn run(&mut self, line: &str) -> anyhow::Result<u64> {
        let Ok(Action::Run(line, args)) = parse_command(line) else { bail!("invalid command {line:?}") };
        self.commands.run(self.cluster.get_mut(), line, args)
    }

    /// Advances the lesson.
    async fn advance_lesson(&mut self, env: &Environment) {
        let Some(mut lesson) = self.lesson else { return };
        let awaited = env.commands.iter().find(|command| Some(command.id) == self.awaited);
        // Wait for the cleanup command to finish. Otherwise the cleanup would also delete the objects that the first
        // step creates.
        if awaited.is_some_and(|command| command.line == CLEAN_UP && command.code.is_none()) {
            return;
        }
        let step = lesson.step;
        let has_failed = awaited.is_some_and(|command| command.code.is_some_and(|code| code != 0));
        let action = self.state.timeline.with_latest(|view| lesson.update(view, env));
        // Once a step is complete, the exit code of its command no longer matters.
        let is_done = lesson.step != step || action.is_some();
        if is_done {
            self.awaited = None;
        }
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
        }
        self.lesson = Some(lesson);
    }

    /// Returns the current environment, and records it in the history.
    fn snapshot(&mut self) -> Environment {
        let SharedState { timeline, history, processes, explanations, .. } = &self.state;
        let time = now();
        let mut env = processes.borrow().clone();
        // A poll can be delayed by an unresponsive member. Read the process states directly, so that a killed process
        // shows as stopped immediately.
        env.members.iter_mut().for_each(|item| item.state = self.cluster.get_mut().state(item.member).0);
        env.explanations = explanations.borrow().clone();
        env.load = self
            .load_generator
            .as_ref()
            .map(|load_generator| Load { service: load_generator.service.clone(), ..Load::default() });
        let mut history = history.lock();
        history.record(time, &env).into_iter().for_each(|what| timeline.mark(time, what));
        if let Some(load_generator) = &self.load_generator {
            let failures_began = timeline.with_latest(|view| {
                let pods = Backends::of(view, &load_generator.service);
                history.count(load_generator.records(view), &pods, pods.trouble(|node| env.is_down(node)).as_ref())
            });
            failures_began.into_iter().for_each(|time| timeline.mark(time, MarkKind::Failures));
            env.load = history.at(time).load;
        }
        Environment { commands: self.commands.read(), ..env }
    }
}

fn now() -> i64 {
    Timestamp::now().as_millisecond()
}

/// Resolves a path that the user entered to an absolute path, because commands run in a different directory.
fn absolute_path(path: &str) -> anyhow::Result<String> {
    let cwd = std::env::current_dir()?;
    let absolute = cwd.join(path).canonicalize().with_context(|| format!("looking for {path} in {}", cwd.display()))?;
    Ok(absolute.display().to_string())
}

/// Returns whether a fault kills a controller-manager, which is what the lesson's fault step does.
fn kills_controller_manager(fault: &Fault) -> bool {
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
