//! Performs one run on a dedicated cluster: starts the controller, runs the user steps, and injects the fault of a plan
//! between two settled states.
//!
//! `settle` polls the run and detects when the cluster has settled.

mod rest;

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context, bail};
use serde_json::json;
use squall_api::Kind;
use squall_client::{Client, DeleteRequest, PATIENCE, ResourceRef};
use squall_cluster::{ClientCommand, ClientProcess, Cluster, Lifetime, Options, wait_until_ready};
use squall_process::faults::taps::Askers;

use super::plan::{Plan, Sort};
use super::program::Program;
use super::reference::Reference;
use super::rules::{self, Breach};
use super::subject::{Act, Scene, Subject};
use super::trace::{self, LIFE, Trace, USERS};
use crate::objects::{Change, Objects, State};
use crate::tap::{Aim, Deed, Tap, Target};

const LOOK: Duration = Duration::from_millis(15);
/// The settle time for a phase that has no fault and has reached the expected state.
const MOMENT: Duration = Duration::from_millis(90);
/// The maximum duration of a phase, as a multiple of the idle timeout.
const LONGEST: u32 = 6;
/// The optional program names at the start of a step's command.
const PROGRAMS: [&str; 2] = ["squall", "kubectl"];
/// The maximum time to wait for a second instance to acquire the Lease.
const LEASE: Duration = Duration::from_secs(60);

/// The result of a run.
pub struct Ended {
    /// The recorded changes and requests.
    pub trace: Trace,
    /// The first rule violation and the number of its phase.
    pub breach: Option<(usize, Breach)>,
    /// Whether the fault took effect.
    pub has_struck: bool,
    /// The controller's log around the fault.
    pub log: Vec<String>,
}

/// Runs `plan` in a new directory, or performs a baseline run if `plan` is `None`.
///
/// An error is not a finding: it means that the controller cannot start or that a step cannot run.
pub async fn play(subject: &Subject, plan: Option<(&Plan, &Reference)>, folder: &Path) -> anyhow::Result<Ended> {
    let (nodes, without) = (subject.nodes, subject.without.clone());
    let options = Options { apiservers: 1, controller_managers: 1, nodes, crowd: true, without, ..Options::default() };
    let mut cluster = Cluster::create(folder, options, Lifetime::Attached)?;
    cluster.start_all()?;
    let client = cluster.client()?;
    wait_until_ready(&mut cluster, &client, PATIENCE).await.context("waiting for the cluster")?;
    let trace = Trace { user: subject.user(), ..Trace::default() };
    let tap = Tap::open(&cluster, &Askers { user: trace.user.clone(), ..Askers::default() }).await?.noting();
    let (objects, program) = (Objects::follow(&client), Program::new(subject));
    let (reference, clock) = (plan.map(|(_, reference)| reference), Clock::default());
    let state = State::new();
    let mut run =
        Run { subject, reference, program, command: None, tap, objects, client, cluster, trace, state, clock, born: 0 };
    let ended = run.scenes(plan.map(|(plan, _)| plan)).await;
    let log = run.program.log();
    // The cluster's data is not needed, so skip the graceful shutdown.
    run.cluster.power_cut()?;
    let (breach, has_struck) = ended?;
    Ok(Ended { trace: run.trace, breach, has_struck, log })
}

/// Timers that advance only while the lab polls, so that a stalled machine is not mistaken for a settled controller.
#[derive(Default)]
struct Clock {
    /// The time since the last change.
    quiet: Duration,
    /// The time since the current wait started.
    waited: Duration,
}

struct Run<'a> {
    subject: &'a Subject,
    reference: Option<&'a Reference>,
    program: Program<'a>,
    /// The running user command and its command line.
    command: Option<(ClientProcess, String)>,
    tap: Tap,
    objects: Objects,
    client: Client,
    cluster: Cluster,
    trace: Trace,
    state: State,
    clock: Clock,
    /// The number of tap entries recorded before the newest controller instance started.
    born: usize,
}

impl Run<'_> {
    /// Runs the phases until the first violation. Returns the violation and whether the fault took effect.
    async fn scenes(&mut self, plan: Option<&Plan>) -> anyhow::Result<(Option<(usize, Breach)>, bool)> {
        self.prepare().await?;
        let (mut has_struck, mut is_spanning) = (false, false);
        for (number, scene) in self.subject.scenes() {
            let (before, plan) = (self.revision(), plan.filter(|plan| plan.scene == number));
            match plan {
                Some(Plan { sort: Sort::Rival, .. }) => has_struck = self.rival().await?,
                Some(Plan { sort, at, .. }) if let Some(deed) = sort.deed() => {
                    self.tap.aim(Aim::new(deed, Target { request: at.clone(), ..Target::default() }), before).await;
                }
                _ => {}
            }
            self.begin(scene).await?;
            let is_after_fault = plan.is_some() || is_spanning;
            match plan.map(|plan| plan.sort) {
                None if std::mem::take(&mut is_spanning) => {
                    self.pause(MOMENT).await?;
                    if self.failed_command()?.is_some() {
                        // The step depends on work that the controller has not done yet.
                        return Ok((None, false));
                    }
                }
                None | Some(Sort::Rival) => {}
                Some(Sort::Rewind) => has_struck = self.rewind(number, before, "").await?,
                Some(Sort::RewindFar) => {
                    let step = self.trace.changes.iter().rfind(|it| it.user == USERS && it.revision <= before);
                    let (revision, kind) = step.map_or((before, ""), |step| (step.revision, step.kind.info().kind));
                    has_struck = self.rewind(number, revision, kind).await?;
                }
                Some(sort) => has_struck = self.suffer(number, sort).await?,
            }
            if has_struck && plan.is_some_and(|plan| plan.sort.spans()) {
                self.pause(Duration::ZERO).await?;
                if self.command.is_some() {
                    // The step is waiting for the controller, so the next step cannot start.
                    return Ok((None, false));
                }
                self.trace.cut(number, None);
                is_spanning = true;
                continue;
            }
            if plan.is_none_or(|plan| plan.sort != Sort::Rival) {
                self.tap.heal().await;
            }
            let unsettled = self.settle(number, if is_after_fault { self.subject.quiet / 2 } else { MOMENT }).await?;
            self.trace.cut(number, Some(self.state.clone()));
            if let Some(breach) = self.judge().or(unsettled) {
                return Ok((Some((number, breach)), has_struck));
            }
        }
        Ok((None, has_struck))
    }

    fn judge(&self) -> Option<Breach> {
        let notes = &self.trace.notes;
        let general =
            rules::lease(notes).or_else(|| rules::shown(notes)).or_else(|| self.reference?.judge(&self.trace));
        general.or_else(|| rules::own(&self.trace, self.subject))
    }

    /// Runs the setup actions that precede the controller's start.
    async fn prepare(&mut self) -> anyhow::Result<()> {
        let namespace = json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": self.subject.namespace}});
        let namespace = Act::Objects(namespace.as_object().into_iter().cloned().collect());
        for act in (self.subject.namespace != "default").then_some(&namespace).into_iter().chain(&self.subject.before) {
            self.act(act)?;
            if let Some(breach) = self.until(self.subject.patience, |run| run.command.is_none()).await? {
                bail!("setup failed before the controller started: {}", breach.text);
            }
        }
        let is_served = |change: &Change| {
            let mut conditions = change.object["status"]["conditions"].as_array().into_iter().flatten();
            change.kind != Kind::CustomResourceDefinition
                || conditions.any(|condition| condition["type"] == "Established" && condition["status"] == "True")
        };
        // Journal entries arrive slightly after the responses.
        self.pause(MOMENT).await?;
        self.until(self.subject.patience, |run| run.state.values().all(is_served)).await?;
        self.program.kill(&mut self.cluster)?;
        drop(self.tap.take_notes());
        self.trace.notes.clear();
        Ok(())
    }

    async fn begin(&mut self, scene: Scene<'_>) -> anyhow::Result<()> {
        self.clock = Clock::default();
        match scene {
            Scene::Start => self.start(),
            Scene::Step(act) => self.act(act),
            Scene::End => {
                let created = self.trace.after_start().iter().rev().filter(|it| it.is_new && it.user == USERS);
                let objects = created.map(|it| ResourceRef::object(it.kind, it.meta("namespace"), it.meta("name")));
                self.delete(objects.collect()).await
            }
        }
    }

    /// Starts a user action.
    fn act(&mut self, act: &Act) -> anyhow::Result<()> {
        let mut words = Vec::new();
        match act {
            Act::Command(line) => {
                words.extend(line.iter().skip_while(|word| PROGRAMS.contains(&word.as_str())).cloned());
            }
            Act::Objects(objects) => {
                let file = self.cluster.folder().join("run/objects.json");
                std::fs::write(&file, json!({"apiVersion": "v1", "kind": "List", "items": objects}).to_string())?;
                words.extend(["apply".to_owned(), "-f".to_owned(), file.display().to_string()]);
            }
        }
        // Omit the flag for the default namespace, so that objects can specify any namespace.
        if self.subject.namespace != "default" && !words.iter().any(|it| it == "-n" || it.starts_with("--namespace")) {
            words.insert(0, format!("--namespace={}", self.subject.namespace));
        }
        let (folder, log) = (self.subject.folder.clone(), "steps.log".to_owned());
        let command = ClientCommand { program: None, words, slot: 0, account: None, folder, log };
        self.command = Some((self.cluster.start_client(&command)?, act.to_string()));
        Ok(())
    }

    async fn delete(&self, objects: Vec<ResourceRef>) -> anyhow::Result<()> {
        for object in objects {
            let how = DeleteRequest { propagation_policy: "Background".to_owned(), ..DeleteRequest::default() };
            match self.client.delete(&object, how).await {
                Err(error) if !error.is_not_found() => {
                    return Err(error).context(format!("deleting {}", object.path()));
                }
                _ => {}
            }
        }
        Ok(())
    }

    /// Waits until the fault takes effect and, for a lasting fault, until everything else has settled. Returns `false`
    /// if the fault point was never reached.
    async fn suffer(&mut self, number: usize, sort: Sort) -> anyhow::Result<bool> {
        let Subject { quiet, patience, .. } = *self.subject;
        let is_over = |run: &Self| run.clock.quiet >= quiet && run.is_as_usual(number) || run.clock.quiet >= patience;
        self.until(patience.saturating_mul(LONGEST), |run| run.tap.bites() > 0 || is_over(run)).await?;
        if self.tap.bites() == 0 {
            return Ok(false);
        }
        self.program.mark();
        self.clock.quiet = Duration::ZERO;
        if matches!(sort, Sort::LoseAnswer | Sort::Answer(_)) {
            // The controller may back off before it reacts to the error.
            return self
                .until(quiet.saturating_mul(3), |run| trace::has_asked_again(&run.trace.notes))
                .await
                .map(|_| true);
        }
        // For a crash fault, the next poll kills the controller.
        let rest = if sort.lasts() { quiet / 2 } else { LOOK };
        self.until(quiet.saturating_mul(3), |run| {
            run.clock.waited >= rest && (run.clock.quiet >= rest || !sort.lasts())
        })
        .await?;
        Ok(true)
    }

    /// Restarts the controller after a phase and serves its lists from the earlier revision `before`. Only `kind` is
    /// stale, or all kinds if `kind` is empty.
    async fn rewind(&mut self, number: usize, before: u64, kind: &str) -> anyhow::Result<bool> {
        self.settle(number, MOMENT).await?;
        self.program.mark();
        self.kill().await?;
        self.tap
            .aim(Aim::new(Deed::Rewind(before), Target { kind: kind.to_owned(), ..Target::default() }), before)
            .await;
        self.start()?;
        self.until(self.subject.patience, |run| run.tap.bites() > 0).await?;
        self.suffer(number, Sort::Rewind).await
    }

    /// Blocks the controller's Lease renewals until a second instance has acquired the Lease.
    async fn rival(&mut self) -> anyhow::Result<bool> {
        let first = self.program.life().to_string();
        let target = Target { kind: "Lease".to_owned(), group: format!("{LIFE}{first}"), ..Target::default() };
        self.tap.aim(Aim::new(Deed::Answer(503), target), 0).await;
        self.program.mark();
        self.start()?;
        let has_won = |run: &Self| trace::leases(run.trace.latest_notes()).any(|(_, call)| trace::life(call) != first);
        self.until(LEASE, has_won).await?;
        Ok(has_won(self))
    }

    fn start(&mut self) -> anyhow::Result<()> {
        self.read()?;
        (self.born, self.clock.quiet) = (self.trace.notes.len(), Duration::ZERO);
        self.program.start(&mut self.cluster)
    }

    /// Kills the controller and deletes its Leases, as if they had expired.
    async fn kill(&mut self) -> anyhow::Result<()> {
        self.program.kill(&mut self.cluster)?;
        let held = trace::leases(&self.trace.notes).filter(|(_, call)| !trace::life(call).is_empty());
        let held: BTreeSet<[&str; 4]> = held.map(|(_, it)| [&*it.group, &it.plural, &it.namespace, &it.name]).collect();
        let object = |[group, plural, namespace, name]: [&str; 4]| {
            Some(ResourceRef::object(Kind::find(group, plural)?, namespace, name))
        };
        self.delete(held.into_iter().filter_map(object).collect()).await
    }
}
