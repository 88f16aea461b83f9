//! Carries out the acts of users: faults, commands, a load, the lesson.

use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, bail, ensure};
use squall_checkers::service::address;
use squall_checkers::traffic::{Tally, Traffic};
use squall_client::Client;
use squall_cluster::{ClientCommand, ClientProcess, Cluster};
use squall_lab::faults::by_hand::{Healed, heal, unused_name};
use squall_lab::faults::{Commands, Fault, Scene};
use tempfile::TempDir;
use tokio::sync::{Mutex, mpsc, oneshot, watch};
use tokio::task::JoinHandle;
use tokio::time::{MissedTickBehavior, interval};
use uuid::Uuid;

use crate::act::{Act, Lesson, command};
use crate::film::Film;
use crate::lesson::{Deed, STEPS, progress};
use crate::picture::Picture;
use crate::surroundings::{Command, Load, Period, Surroundings};

/// The time between two accounts.
const LOOK: Duration = Duration::from_millis(250);
/// How many commands are kept, and may run at once.
const COMMANDS: usize = 20;
const AT_ONCE: usize = 8;
/// How much of a command's output is shown.
const TAIL: u64 = 4 << 10;
/// The number of clients of a load, and of periods that are shown.
const CLIENTS: usize = 2;
const PERIODS: usize = 120;
/// Removes everything that the lesson creates.
const CLEAN_UP: &str = "delete rc/kubia-v1 rc/kubia-v2 service/kubia deployment/kubia --ignore-not-found";
/// A Deployment that waits after each pod, so that users can disturb its rollout.
const SLOW: (&str, &str) = ("kubia-deployment-slow-v1.yaml", "  replicas: 3\n  minReadySeconds: 60\n");
/// The manifests of the chapter, for the lesson and for whoever types commands.
const MANIFESTS: [(&str, &str); 2] = [
    ("kubia-rc-and-service-v1.yaml", include_str!("../../../examples/chapter/kubia-rc-and-service-v1.yaml")),
    ("kubia-deployment-v1.yaml", include_str!("../../../examples/chapter/kubia-deployment-v1.yaml")),
];

/// Whether anything has the name of an object of the lesson.
fn has_objects(picture: &Picture) -> bool {
    let services = picture.services.values().map(|service| &service.name);
    let deployments = picture.deployments.values().map(|deployment| &deployment.name);
    let sets = picture.sets.values().filter(|set| set.is_controller()).map(|set| &set.name);
    services.chain(deployments).chain(sets).any(|name| ["kubia", "kubia-v1", "kubia-v2"].contains(&name.as_str()))
}

fn slow() -> String {
    let [_, (_, deployment)] = MANIFESTS;
    deployment.replace("  replicas: 3\n", SLOW.1)
}

/// Something to do, and where its outcome goes: a receipt, or an error.
pub type ActRequest = (Act, oneshot::Sender<Result<String, String>>);

/// The hands of the page.
pub struct Hands<'a> {
    cluster: Mutex<Cluster>,
    client: Client,
    film: &'a Film,
    /// The members, as they were seen last.
    processes: watch::Receiver<Surroundings>,
    /// The working directory of commands.
    folder: TempDir,
    ran: Vec<Ran>,
    next: u64,
    load: Option<Loading>,
    lesson: Option<usize>,
}

struct Ran {
    shown: Command,
    process: ClientProcess,
    output: PathBuf,
}

impl Drop for Ran {
    fn drop(&mut self) {
        if let Err(error) = std::fs::remove_file(&self.output) {
            tracing::debug!(%error, "an output stays in the cluster's logs");
        }
    }
}

struct Loading {
    shown: Load,
    /// Finds the address of the service.
    begins: Option<JoinHandle<Result<std::net::SocketAddr, String>>>,
    traffic: Option<Traffic>,
    last: Tally,
}

impl<'a> Hands<'a> {
    /// Takes a cluster in hand.
    pub fn of(cluster: Cluster, film: &'a Film, processes: watch::Receiver<Surroundings>) -> anyhow::Result<Self> {
        let folder = tempfile::tempdir().context("creating a folder for commands")?;
        for (name, text) in MANIFESTS {
            std::fs::write(folder.path().join(name), text)?;
        }
        std::fs::write(folder.path().join(SLOW.0), slow())?;
        Ok(Self {
            client: cluster.client()?,
            cluster: Mutex::new(cluster),
            film,
            processes,
            folder,
            ran: Vec::new(),
            next: 1,
            load: None,
            lesson: None,
        })
    }

    /// Carries out each act, and tells the surroundings, until nobody can ask any more.
    pub async fn work(mut self, mut asked: mpsc::Receiver<ActRequest>, shown: &watch::Sender<Surroundings>) {
        let mut tick = interval(LOOK);
        tick.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            tokio::select! {
                next = asked.recv() => {
                    let Some((act, answer)) = next else { return };
                    let done = self.act(act).await.map_err(|error| format!("{error:#}"));
                    // The browser may have left.
                    answer.send(done).ok();
                }
                _ = tick.tick() => {}
            }
            self.report(shown).await;
        }
    }

    async fn act(&mut self, act: Act) -> anyhow::Result<String> {
        match act {
            Act::Inject(fault, name) => self.inject(&fault, name).await,
            Act::Heal(name) => {
                let mut healed = Vec::new();
                for name in self.parts(name) {
                    healed.extend(heal(self.cluster.get_mut(), name.as_deref()).await);
                }
                let receipt = |one: Healed| match one.receipt {
                    Ok(receipt) => format!("healed {} ({}) {receipt}", one.fault.name, one.fault.text),
                    Err(error) => format!("not healed: {} on {}: {error:#}", one.fault.name, one.fault.member),
                };
                let receipts: Vec<String> = healed.into_iter().map(receipt).collect();
                ensure!(!receipts.is_empty(), "there is no such fault any more");
                Ok(receipts.join("\n"))
            }
            Act::Run(line, words) => self.run(line, words),
            Act::Kill(id) => {
                let ran =
                    self.ran.iter().find(|ran| ran.shown.id == id).context("this command is not known any more")?;
                ran.process.kill()?;
                Ok(format!("killed squall {}", ran.shown.line))
            }
            Act::Load(service) => Ok(self.load(service)),
            Act::Lesson(Lesson::Begin) => self.begin().await,
            Act::Lesson(Lesson::End) => {
                self.lesson = None;
                Ok(String::new())
            }
            Act::Lesson(Lesson::Do) => self.step().await,
        }
    }

    /// A killed node is two members. Returns their names, or the name itself.
    fn parts(&mut self, name: Option<String>) -> Vec<Option<String>> {
        let node = name.as_ref().filter(|name| name.starts_with("node-"));
        match node.and_then(|node| self.cluster.get_mut().named(node).ok()) {
            Some(members) => members.iter().map(|member| Some(member.to_string())).collect(),
            None => vec![name],
        }
    }

    /// Begins the lesson. It first removes the objects that it creates, and heals all faults.
    async fn begin(&mut self) -> anyhow::Result<String> {
        self.lesson = Some(0);
        self.load = None;
        // The steps look at commands that have ended, and an update of an earlier lesson may still run.
        self.ran.retain(|ran| ran.shown.code.is_none() && !ran.shown.line.starts_with("rolling-update"));
        heal(self.cluster.get_mut(), None).await;
        if self.film.look(has_objects) { self.run_line(CLEAN_UP) } else { Ok(String::new()) }
    }

    async fn inject(&self, fault: &Fault, name: Option<String>) -> anyhow::Result<String> {
        ensure!(!fault.is_attended(), "type this fault as a command: fault {} --help", fault.name());
        // The client to cut off needs a kubeconfig that leads over the links.
        self.cluster.lock().await.client_kubeconfig(0)?;
        let commands = Commands::default();
        let scene = Scene { cluster: &self.cluster, client: &self.client, commands: &commands, slot: 0 };
        let name = match name {
            Some(name) => name,
            None => {
                let faults = self.processes.borrow().faults.clone();
                unused_name(&*self.cluster.lock().await, fault, &faults)
            }
        };
        let active = fault.inject(&name, &scene).await?;
        Ok(format!("{fault}: {}", active.victims().join(", ")))
    }

    fn run(&mut self, line: String, mut words: Vec<String>) -> anyhow::Result<String> {
        let running = self.ran.iter().filter(|ran| ran.shown.code.is_none()).count();
        ensure!(running < AT_ONCE, "{running} commands are running; kill one of them first");
        if self.ran.len() >= COMMANDS
            && let Some(ended) = self.ran.iter().position(|ran| ran.shown.code.is_some())
        {
            self.ran.remove(ended);
        }
        // These find a cluster by its folder, and not by KUBECONFIG.
        let verb = words.first().map(String::as_str);
        if matches!(verb, Some("cluster" | "fault")) && !words.iter().any(|word| word.starts_with("--dir")) {
            words.push(format!("--dir={}", self.cluster.get_mut().folder().display()));
        }
        let id = self.next;
        self.next = self.next.saturating_add(1);
        let command = ClientCommand {
            program: None,
            words,
            slot: 0,
            account: None,
            folder: self.folder.path().to_owned(),
            log: format!("ui-{}.log", Uuid::new_v4().simple()),
        };
        let output = self.cluster.get_mut().folder().join("logs").join(&command.log);
        let process = self.cluster.get_mut().start_client(&command)?;
        let receipt = format!("squall {line}");
        self.ran.push(Ran { shown: Command { id, line, output: String::new(), code: None }, process, output });
        Ok(receipt)
    }

    fn load(&mut self, service: Option<String>) -> String {
        self.load = service.map(|service| {
            let (namespace, name) = service.split_once('/').unwrap_or(("default", &service));
            let (client, namespace, name) = (self.client.clone(), namespace.to_owned(), name.to_owned());
            let found = async move { address(&client, &namespace, &name).await.map_err(|error| error.to_string()) };
            let shown = Load { service, ..Load::default() };
            Loading { shown, begins: Some(tokio::spawn(found)), traffic: None, last: Tally::default() }
        });
        String::new()
    }

    async fn step(&mut self) -> anyhow::Result<String> {
        let Some(step) = self.lesson.and_then(|step| STEPS.get(step)) else { bail!("the lesson is over") };
        match step.deed {
            Deed::Run(line) => self.run_line(line),
            Deed::Load(service) => Ok(self.load(Some(service.to_owned()))),
            Deed::Kill(verb) => {
                let is_it = |ran: &&Ran| ran.shown.code.is_none() && ran.shown.line.starts_with(verb);
                let ran = self.ran.iter().find(is_it).context("the command has already ended")?;
                ran.process.kill()?;
                Ok(format!("killed squall {}", ran.shown.line))
            }
            Deed::Fault(fault) => {
                let fault: Fault = serde_json::from_str(fault)?;
                self.inject(&fault, None).await
            }
        }
    }

    fn run_line(&mut self, line: &str) -> anyhow::Result<String> {
        match command(line) {
            Ok(Act::Run(line, words)) => self.run(line, words),
            _ => bail!("{line:?} is no command"),
        }
    }

    async fn report(&mut self, shown: &watch::Sender<Surroundings>) {
        self.read_commands();
        if let Some(load) = &mut self.load {
            load.count().await;
        }
        let mut seen = self.processes.borrow().clone();
        seen.commands = self.ran.iter().map(|ran| ran.shown.clone()).collect();
        seen.load = self.load.as_ref().map(|load| load.shown.clone());
        seen.lesson = self.lesson;
        // An earlier lesson has left the state that the first step looks for.
        let is_left = |ran: &Ran| ran.shown.code.is_none() && ran.shown.line == CLEAN_UP;
        if !self.ran.iter().any(is_left) {
            self.lesson = self.lesson.map(|step| self.film.look(|picture| progress(step, picture, &seen)));
        }
        seen.lesson = self.lesson;
        shown.send_replace(seen);
    }

    fn read_commands(&mut self) {
        for ran in self.ran.iter_mut().filter(|ran| ran.shown.code.is_none()) {
            // In this order, its last output is read too.
            let ended = ran.process.ended().unwrap_or(Some(-1));
            let output = ran.process.tail(TAIL);
            ran.shown.output = output.unwrap_or_else(|error| format!("its output cannot be read: {error}"));
            ran.shown.code = ended;
        }
    }
}

impl Loading {
    /// Counts the answers since the last time.
    async fn count(&mut self) {
        if let Some(begins) = self.begins.take_if(|begins| begins.is_finished()) {
            match begins.await {
                Ok(Ok(address)) => self.traffic = Some(Traffic::start(address, CLIENTS)),
                Ok(Err(problem)) => self.shown.problem = problem,
                Err(error) => self.shown.problem = error.to_string(),
            }
        }
        let Some(traffic) = &self.traffic else { return };
        let tally = traffic.tally();
        let before = |version: &String| self.last.by_version.get(version).copied().unwrap_or(0);
        let new =
            tally.by_version.iter().map(|(version, count)| (version.clone(), count.saturating_sub(before(version))));
        let answered = new.filter(|(_, count)| *count > 0).collect();
        self.shown.periods.push_back(Period { answered, failed: tally.failed.saturating_sub(self.last.failed) });
        if self.shown.periods.len() > PERIODS {
            self.shown.periods.pop_front();
        }
        self.last = tally;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_slow_deployment_is_slow() {
        let (name, replicas) = SLOW;
        assert!(slow().contains(replicas), "{name}: {}", slow());
    }
}
