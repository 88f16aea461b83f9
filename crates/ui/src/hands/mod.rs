//! Performs user actions: faults, `commands`, load generation and lesson steps. Publishes the new [`Environment`] after
//! each.

mod commands;

use std::time::Duration;

use anyhow::{Context, anyhow, bail, ensure};
use jiff::Timestamp;
use squall_api::core::v1::Service;
use squall_api::meta::parse_resource_version;
use squall_client::{Api, Client};
use squall_cluster::{Cluster, Role};
use squall_lab::faults::by_hand::{Healed, heal, unused_name};
use squall_lab::faults::{Fault, Scene};
use tokio::sync::{Mutex, Notify, mpsc, oneshot, watch};

use crate::act::{Act, Lesson, command};
use crate::film::Film;
use crate::history::History;
use crate::lesson::{self, CLEAN_UP, Deed, Progress, SAMPLE, UPDATE};
use crate::marks::What;
use crate::surroundings::{Answers, Command, Course, Load, Phase, Surroundings};
use crate::users::{Backends, Users};

use commands::Commands;

/// How often to publish the environment while load, a command or a lesson is running.
const LOOK: Duration = Duration::from_millis(250);

/// An action, and the channel for its result: a confirmation message or an error.
pub type ActRequest = (Act, oneshot::Sender<Result<String, String>>);

/// The shared state that the [`ActionRunner`] reads, and records events in.
pub struct Senses<'a> {
    pub film: &'a Film,
    pub history: &'a parking_lot::Mutex<History>,
    /// The most recently polled state of the members.
    pub processes: watch::Receiver<Surroundings>,
    /// Triggers an immediate poll of the members.
    pub acted: &'a Notify,
    pub answers: watch::Receiver<Answers>,
}

/// Performs the actions of the UI's users.
pub struct Hands<'a> {
    cluster: Mutex<Cluster>,
    client: Client,
    senses: Senses<'a>,
    commands: Commands,
    users: Option<Users>,
    lesson: Option<Progress>,
    /// The ID of the command that the lesson is waiting for.
    awaited: Option<u64>,
    /// The path of the manifests that the user entered.
    manifests: String,
}

impl<'a> Hands<'a> {
    /// Creates a runner for a cluster.
    pub fn of(cluster: Cluster, senses: Senses<'a>) -> anyhow::Result<Self> {
        let (client, commands) = (cluster.client()?, Commands::with(&lesson::files())?);
        let (cluster, manifests) = (Mutex::new(cluster), SAMPLE.to_owned());
        Ok(Self { cluster, client, senses, commands, users: None, lesson: None, awaited: None, manifests })
    }

    /// Performs each requested action and publishes the environment, until the request channel closes.
    pub async fn work(mut self, mut asked: mpsc::Receiver<ActRequest>, shown: &watch::Sender<Surroundings>) {
        loop {
            let is_busy = self.users.is_some() || self.lesson.is_some() || self.commands.is_busy();
            tokio::select! {
                next = asked.recv() => {
                    let Some((act, answer)) = next else { return };
                    let done = self.act(act).await.map_err(|error| format!("{error:#}"));
                    self.senses.acted.notify_one();
                    // The browser may have disconnected.
                    answer.send(done).ok();
                }
                Ok(()) = self.senses.processes.changed() => {}
                Ok(()) = self.senses.answers.changed() => {}
                () = tokio::time::sleep(LOOK), if is_busy => {}
            }
            let mut around = self.look();
            self.teach(&around).await;
            around.lesson = self.lesson.map(|lesson| lesson.step);
            around.course = self.lesson.map(|lesson| (lesson.course, lesson.phase())).unwrap_or_default();
            shown.send_replace(around);
        }
    }

    async fn act(&mut self, action: Act) -> anyhow::Result<String> {
        match action {
            Act::Inject(fault, name) => {
                let receipt = self.inject(&fault, name).await?;
                let is_it = |deed| matches!(deed, Deed::Fault(_)) && receipt.starts_with("kill controller-");
                self.lesson.iter_mut().for_each(|lesson| lesson.notice(is_it));
                Ok(receipt)
            }
            Act::Heal(name) => {
                let receipts = self.heal(name).await;
                ensure!(!receipts.is_empty(), "the fault is no longer active");
                Ok(receipts.join("\n"))
            }
            Act::Run(line, words) => {
                let receipt = format!("squall {line}");
                self.lesson
                    .iter_mut()
                    .for_each(|lesson| lesson.notice(|deed| matches!(deed, Deed::Run(own) if own == line)));
                self.commands.run(self.cluster.get_mut(), line, words).map(|_| receipt)
            }
            Act::Kill(id) => self.kill(|command| command.id == id),
            Act::Load(service) => self.load(service).await.map(|()| String::new()),
            Act::Lesson(action, typed) => self.follow(action, typed).await.map(|()| String::new()),
        }
    }

    async fn inject(&self, fault: &Fault, name: Option<String>) -> anyhow::Result<String> {
        ensure!(!fault.is_attended(), "this fault must be run as a command: fault {} --help", fault.name());
        // A client can be partitioned only if its kubeconfig routes through the link proxies.
        self.cluster.lock().await.client_kubeconfig(0)?;
        let commands = squall_lab::faults::Commands::default();
        let scene = Scene { cluster: &self.cluster, client: &self.client, commands: &commands, slot: 0 };
        let name = match name {
            Some(name) => name,
            None => {
                let faults = self.senses.processes.borrow().faults.clone();
                unused_name(&*self.cluster.lock().await, fault, &faults)
            }
        };
        let active = fault.inject(&name, &scene).await?;
        Ok(format!("{fault}: {}", active.victims().join(", ")))
    }

    /// Heals the faults with this name, or all faults, and returns a message for each.
    async fn heal(&mut self, name: Option<String>) -> Vec<String> {
        let cluster = self.cluster.get_mut();
        // A killed node consists of two members: its kubelet and its runtime.
        let node = name.as_ref().filter(|name| name.starts_with("node-")).and_then(|node| cluster.named(node).ok());
        let names = node.map_or(vec![name], |members| members.iter().map(|member| Some(member.to_string())).collect());
        let mut healed = Vec::new();
        for name in names {
            healed.extend(heal(cluster, name.as_deref()).await);
        }
        let receipt = |one: Healed| match one.receipt {
            Ok(receipt) => format!("healed {} ({}) {receipt}", one.fault.name, one.fault.text),
            Err(error) => format!("not healed: {} on {}: {error:#}", one.fault.name, one.fault.member),
        };
        healed.into_iter().map(receipt).collect()
    }

    fn kill(&self, fits: impl Fn(&Command) -> bool) -> anyhow::Result<String> {
        let line = self.commands.kill(fits)?;
        self.senses.film.mark(now(), What::Down(line.split(' ').next().unwrap_or_default().to_owned()));
        Ok(format!("killed squall {line}"))
    }

    async fn load(&mut self, service: Option<String>) -> anyhow::Result<()> {
        self.users = None;
        let Some(service) = service else { return Ok(()) };
        let (namespace, name) = service.split_once('/').unwrap_or(("default", &service));
        let (film, whole) = (self.senses.film, format!("{namespace}/{name}"));
        let address = || film.look(|picture| picture.service(&whole).map(|service| service.address.clone()));
        if address().is_none() {
            // The timeline may lag slightly behind the apiserver.
            let found = Api::<Service>::new(self.client.clone(), namespace).get(name).await?;
            film.reaches(parse_resource_version(&found.metadata.resource_version)?).await;
        }
        let address = address().with_context(|| format!("there is no service {whole}"))?;
        self.users = Some(Users::of(whole, address.map_err(|problem| anyhow!(problem))?));
        Ok(())
    }

    /// Performs a lesson action.
    async fn follow(&mut self, act: Lesson, typed: Option<String>) -> anyhow::Result<()> {
        match (act, self.lesson) {
            (Lesson::Begin, _) => {
                let managers = self.senses.processes.borrow().of_role(Role::ControllerManager).count();
                ensure!(managers > 1, "the lesson kills a controller-manager, so it needs a cluster with two");
                self.set_up(Course::Chapter, 0).await
            }
            (Lesson::Test, _) => self.set_up(Course::Manifests, 0).await,
            (Lesson::Again, Some(lesson)) => self.set_up(lesson.course, lesson.step).await,
            (Lesson::Leave, Some(lesson)) if !lesson.is_over() => {
                self.lesson = None;
                self.clear(lesson.course).await
            }
            (Lesson::End | Lesson::Leave, _) => {
                self.lesson = None;
                Ok(())
            }
            (Lesson::Do, Some(mut lesson)) => {
                let deed = lesson.press().context("this step is in progress, or needs to be set up again")?;
                if deed == Deed::Test {
                    self.manifests = typed.map_or(Ok(SAMPLE.to_owned()), |path| found(path.trim()))?;
                }
                self.perform(deed).await?;
                self.lesson = Some(lesson);
                Ok(())
            }
            (Lesson::Do | Lesson::Again, None) => bail!("the lesson is over"),
        }
    }

    async fn set_up(&mut self, course: Course, step: usize) -> anyhow::Result<()> {
        if let Some(other) = self.senses.film.look(lesson::obstacle).filter(|_| course == Course::Chapter) {
            bail!("the pods of {other} have the lesson's label app=kubia; delete it first");
        }
        self.clear(course).await?;
        self.lesson = Some(Progress::towards(course, step));
        Ok(())
    }

    /// Deletes the objects that a lesson creates, and heals its faults.
    async fn clear(&mut self, course: Course) -> anyhow::Result<()> {
        self.awaited = None;
        match course {
            Course::Manifests => self.commands.forget("test "),
            Course::Chapter => {
                self.users = None;
                self.commands.forget(UPDATE);
                self.heal(None).await;
                self.perform(Deed::Run(CLEAN_UP)).await?;
            }
        }
        Ok(())
    }

    async fn perform(&mut self, deed: Deed) -> anyhow::Result<()> {
        match deed {
            Deed::Run(line) => self.awaited = Some(self.run(line)?),
            Deed::Test => self.awaited = Some(self.run(&shlex::try_join(lesson::test(&self.manifests))?)?),
            Deed::Load(service) => self.load(Some(service.to_owned())).await?,
            Deed::Kill(line) => drop(self.kill(|command| command.line == line)?),
            Deed::Fault(fault) => drop(self.inject(&serde_json::from_str(fault)?, None).await?),
            Deed::Heal => drop(self.heal(None).await),
        }
        Ok(())
    }

    fn run(&mut self, line: &str) -> anyhow::Result<u64> {
        let Ok(Act::Run(line, words)) = command(line) else { bail!("invalid command {line:?}") };
        self.commands.run(self.cluster.get_mut(), line, words)
    }

    /// Advances the lesson.
    async fn teach(&mut self, around: &Surroundings) {
        let Some(mut lesson) = self.lesson else { return };
        let awaited = around.commands.iter().find(|command| Some(command.id) == self.awaited);
        // Wait for the cleanup to finish, or it would also delete what the first step creates.
        if awaited.is_some_and(|command| command.line == CLEAN_UP && command.code.is_none()) {
            return;
        }
        let step = lesson.step;
        let has_failed = awaited.is_some_and(|command| command.code.is_some_and(|code| code != 0));
        let deed = self.senses.film.look(|picture| lesson.look(picture, around));
        // Once a step is complete, the exit code of its command no longer matters.
        let is_done = lesson.step != step || deed.is_some();
        if is_done {
            self.awaited = None;
        }
        let done = match deed {
            Some(deed) => self.perform(deed).await,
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
    fn look(&mut self) -> Surroundings {
        let Senses { film, history, processes, answers, .. } = &self.senses;
        let (time, mut around) = (now(), processes.borrow().clone());
        // Polling can block on unresponsive members. Read the process states directly, so that a kill shows
        // immediately.
        around.members.iter_mut().for_each(|one| one.state = self.cluster.get_mut().state(one.member).0);
        around.answers = answers.borrow().clone();
        around.load = self.users.as_ref().map(|users| Load { service: users.service.clone(), ..Load::default() });
        let mut history = history.lock();
        history.note(time, &around).into_iter().for_each(|what| film.mark(time, what));
        if let Some(users) = &self.users {
            let began = film.look(|picture| {
                let pods = Backends::of(picture, &users.service);
                history.count(users.notes(picture), &pods, pods.trouble(|node| around.is_down(node)).as_ref())
            });
            began.into_iter().for_each(|time| film.mark(time, What::Failures));
            around.load = history.at(time).load;
        }
        Surroundings { commands: self.commands.read(), ..around }
    }
}

fn now() -> i64 {
    Timestamp::now().as_millisecond()
}

/// Resolves a path that the user entered to an absolute path, because commands run in a different directory.
fn found(path: &str) -> anyhow::Result<String> {
    let here = std::env::current_dir()?;
    let whole = here.join(path).canonicalize().with_context(|| format!("looking for {path} in {}", here.display()))?;
    Ok(whole.display().to_string())
}
