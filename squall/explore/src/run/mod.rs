//! Performs one run on a dedicated cluster: starts the controller, runs the user steps, and injects the fault of a
//! plan.
//!
//! A run consists of *phases*: the controller's startup, each step, and the final cleanup. A phase ends when the
//! cluster has *settled*, which means that objects have stopped changing. The `settle` module detects this. A
//! *baseline* run has no fault, and defines the expected states. The *tap* intercepts the controller's requests in the
//! apiserver.

mod pace;
mod settle;
mod setup;

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context, anyhow};
use serde_json::json;
use squall_api::Kind;
use squall_client::{Client, DeleteRequest, ResourceRef, WAIT_TIMEOUT};
use squall_cluster::{ClientCommand, ClientProcess, Cluster, Lifetime, Options, wait_until_ready};
use squall_lab::objects::{Objects, State};
use squall_lab::tap::{Action, FaultRule, Tap, Target};
use squall_server::faults::taps::Askers;

use self::pace::Pace;
use super::activity;
use super::baseline::Baseline;
use super::plan::{FaultType, Plan};
use super::program::{PortConflict, Program};
use super::project::{CERT_DIR_VARIABLE, COMMAND_PREFIXES, PORT_VARIABLE, Phase, Project, UserAction};
use super::rules::{self, Violation};
use super::trace::{self, INSTANCE_GROUP_PREFIX, STEP_USER, Trace};
use super::webhooks::Endpoint;

const POLL_INTERVAL: Duration = Duration::from_millis(15);
/// The settle time for a phase that has no fault and has reached the expected state.
const SHORT_SETTLE_TIME: Duration = Duration::from_millis(90);
/// The maximum duration of a phase, as a multiple of the idle timeout.
const MAX_PHASE_IDLE_TIMEOUTS: u32 = 6;
/// The timeout of the run's own requests. It allows for a large CRD on a busy machine.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(120);
/// The maximum time to wait for a second instance to acquire the Lease.
const LEASE_TAKEOVER_TIMEOUT: Duration = Duration::from_secs(60);

/// The result of a run.
#[derive(Default)]
pub struct RunResult {
    /// The recorded changes and requests.
    pub trace: Trace,
    /// The first rule violation and the number of its phase.
    pub violation: Option<(usize, Violation)>,
    /// Whether the fault took effect.
    pub took_effect: bool,
    /// The result of [`Purpose::ProbeWebhooks`].
    pub webhooks: WebhookStatus,
}

/// Whether the controller serves the project's webhooks.
#[derive(Default)]
pub enum WebhookStatus {
    /// The project has no webhooks.
    #[default]
    Absent,
    /// Another process listens on the controller's webhook port.
    PortTaken,
    /// The controller started, but does not listen on its webhook port.
    NotServed,
    /// The controller listens on its webhook port.
    Served,
}

/// Why a run is performed.
#[derive(Clone, Copy)]
pub enum Purpose<'a> {
    /// To find out whether the controller serves webhooks. No step runs.
    ProbeWebhooks,
    /// To record the behavior without faults.
    Baseline,
    /// To test a plan.
    Fault(FaultRun<'a>),
    /// To find out whether the state after `phase` departs from the baseline without a fault, within the idle timeout.
    Control { baseline: &'a Baseline, phase: usize },
}

/// A plan to run, and the baseline to compare the run with.
#[derive(Clone, Copy)]
pub struct FaultRun<'a> {
    pub plan: &'a Plan,
    pub baseline: &'a Baseline,
}

/// Performs a run in a new directory. `parallelism` is the number of runs that go on at once.
///
/// An error is not a finding: it means that the controller cannot start or that a step cannot run.
pub async fn run(project: &Project, purpose: Purpose<'_>, dir: &Path, parallelism: usize) -> anyhow::Result<RunResult> {
    let nodes = project.nodes;
    let without = project.without.clone();
    let options = Options { apiservers: 1, controller_managers: 1, nodes, crowd: true, without, ..Options::default() };
    let mut cluster = Cluster::create(dir, options, Lifetime::Attached)?;
    cluster.start_all()?;
    let client = cluster.client()?;
    wait_until_ready(&mut cluster, &client, WAIT_TIMEOUT).await.context("waiting for the cluster")?;
    let client = client.with_deadline(REQUEST_TIMEOUT);
    squall_lab::argo::disable_controller(&client).await.context("disabling the built-in Rollout controller")?;
    let trace = Trace { user: project.user(), ..Trace::default() };
    let tap = Tap::open(&cluster, &Askers { user: trace.user.clone(), ..Askers::default() }).await?.recording();
    let objects = Objects::follow(&client);
    let endpoint =
        match project.served_webhooks.is_some() || project.uses(PORT_VARIABLE) || project.uses(CERT_DIR_VARIABLE) {
            true => Some(
                Endpoint::open(cluster.dir(), project.fixed_webhook_port()).await.context("preparing the webhooks")?,
            ),
            false => None,
        };
    let mut runner = Run {
        project,
        baseline: match purpose {
            Purpose::ProbeWebhooks | Purpose::Baseline => None,
            Purpose::Fault(FaultRun { baseline, .. }) | Purpose::Control { baseline, .. } => Some(baseline),
        },
        pace: Pace::new(),
        calls_before_command: 0,
        program: Program::new(project, endpoint),
        command: None,
        tap,
        objects,
        client,
        cluster,
        trace,
        state: State::new(),
        clock: Clock::default(),
        instance_start: 0,
    };
    let result = runner.perform(purpose).await;
    runner.trace.log = runner.program.log();
    runner.trace.webhook_calls = runner.program.webhook_calls();
    // The cluster's data is not needed, so skip the graceful shutdown.
    runner.cluster.power_cut()?;
    if matches!(purpose, Purpose::Baseline) && parallelism > 1 && runner.has_webhook_on_fixed_port() {
        return Err(anyhow!(PortConflict));
    }
    let result = result.map_err(|error| runner.explain(error))?;
    Ok(RunResult { trace: runner.trace, ..result })
}

/// Timers that advance only while the run polls, at the [`Pace`] of its processes.
#[derive(Default)]
struct Clock {
    /// The time since the last change.
    idle: Duration,
    /// The time since the current wait started.
    waited: Duration,
}

struct Run<'a> {
    project: &'a Project,
    baseline: Option<&'a Baseline>,
    program: Program<'a>,
    /// The running user command and its command line.
    command: Option<(ClientProcess, String)>,
    /// The number of webhook calls before the user command started.
    calls_before_command: usize,
    pace: Pace,
    tap: Tap,
    objects: Objects,
    client: Client,
    cluster: Cluster,
    trace: Trace,
    state: State,
    clock: Clock,
    /// The number of tap entries recorded before the newest controller instance started.
    instance_start: usize,
}

impl Run<'_> {
    /// Returns the result of the run, without its trace.
    async fn perform(&mut self, purpose: Purpose<'_>) -> anyhow::Result<RunResult> {
        self.pace.follow(&self.cluster);
        self.prepare().await?;
        if matches!(purpose, Purpose::ProbeWebhooks) {
            return Ok(RunResult { webhooks: self.probe_webhooks().await?, ..RunResult::default() });
        }
        self.register_webhooks().await?;
        let (violation, took_effect) = self.run_phases(purpose).await?;
        Ok(RunResult { violation, took_effect, ..RunResult::default() })
    }

    /// Adds the controller's requests and log to the error of a run without faults.
    fn explain(&self, error: anyhow::Error) -> anyhow::Error {
        if self.baseline.is_some() || !self.program.was_started() {
            // As text, the error keeps its context when the command line prints it.
            return anyhow!("{error:#}");
        }
        let error = anyhow!("{error:#}{}{}", activity::describe(&self.trace), self.project.isolation_hint());
        if self.program.has_port_conflict() { error.context(PortConflict) } else { error }
    }

    /// Runs the phases until the first violation. Returns the violation and whether the fault took effect.
    async fn run_phases(&mut self, purpose: Purpose<'_>) -> anyhow::Result<(Option<(usize, Violation)>, bool)> {
        let plan = if let Purpose::Fault(FaultRun { plan, .. }) = purpose { Some(plan) } else { None };
        let mut took_effect = false;
        let mut is_spanning = false;
        let phases = self.project.phases();
        // A reconcile that is left over from the previous step could read the change that the controller should miss.
        let before_miss = plan
            .filter(|plan| plan.fault == FaultType::Miss)
            .and_then(|plan| phases.iter().map(|(number, _)| *number).rfind(|number| *number < plan.phase));
        for (number, phase) in phases {
            let before = self.revision();
            let plan = plan.filter(|plan| plan.phase == number);
            match plan {
                Some(Plan { fault: FaultType::Rival, .. }) => took_effect = self.start_rival().await?,
                Some(Plan { fault, fault_point, .. }) if let Some(action) = fault.tap_action() => {
                    self.tap
                        .activate(
                            FaultRule::new(action, Target { request: fault_point.clone(), ..Target::default() }),
                            before,
                        )
                        .await;
                }
                _ => {}
            }
            self.start_phase(phase).await?;
            let is_after_fault = plan.is_some() || is_spanning;
            match plan.map(|plan| plan.fault) {
                None if std::mem::take(&mut is_spanning) => {
                    self.pause(SHORT_SETTLE_TIME).await?;
                    if self.failed_command()?.is_some() {
                        // The step failed because it depends on work that the controller has not done yet. The plan
                        // cannot be tested, so report that the fault had no effect.
                        return Ok((None, false));
                    }
                }
                None | Some(FaultType::Rival) => {}
                Some(FaultType::Rewind) => took_effect = self.rewind(number, before, "").await?,
                Some(FaultType::RewindFar) => {
                    let step = self.trace.changes.iter().rfind(|it| it.user == STEP_USER && it.revision <= before);
                    let (revision, kind) = step.map_or((before, ""), |step| (step.revision, step.kind.info().kind));
                    took_effect = self.rewind(number, revision, kind).await?;
                }
                Some(fault) => took_effect = self.wait_for_fault(number, fault).await?,
            }
            if took_effect && plan.is_some_and(|plan| plan.fault.spans_next_step()) {
                self.pause(Duration::ZERO).await?;
                if self.command.is_some() {
                    // The step's command is still waiting for the controller, so the next step cannot start. Report
                    // that the fault had no effect.
                    return Ok((None, false));
                }
                self.trace.end_phase(number, None);
                is_spanning = true;
                continue;
            }
            if plan.is_none_or(|plan| plan.fault != FaultType::Rival) {
                self.tap.heal().await;
            }
            let settle_time = match is_after_fault {
                true => self.project.settle_time / 2,
                false if before_miss == Some(number) => self.project.settle_time,
                false => SHORT_SETTLE_TIME,
            };
            let unsettled = self.settle(number, settle_time).await?;
            self.trace.end_phase(number, Some(self.state.clone()));
            if let Some(violation) = self.check_rules().or(unsettled) {
                return Ok((Some((number, violation)), took_effect));
            }
            if matches!(purpose, Purpose::Control { phase, .. } if phase == number) {
                let violation = self.settle(number, self.project.idle_timeout).await?;
                return Ok((violation.map(|violation| (number, violation)), false));
            }
        }
        Ok((None, took_effect))
    }

    fn check_rules(&self) -> Option<Violation> {
        let entries = &self.trace.entries;
        let general = rules::lease(entries)
            .or_else(|| rules::shown(entries, self.pace.lost))
            .or_else(|| self.baseline?.check(&self.trace));
        general.or_else(|| rules::custom_rules(&self.trace, self.project))
    }

    async fn start_phase(&mut self, phase: Phase<'_>) -> anyhow::Result<()> {
        self.clock = Clock::default();
        match phase {
            Phase::Start => self.start(),
            Phase::Step(action) => self.start_action(action, &[]),
            Phase::End => {
                let created = self.trace.after_start().iter().rev().filter(|it| it.is_new && it.user == STEP_USER);
                let objects = created.map(|it| ResourceRef::object(it.kind, it.meta("namespace"), it.meta("name")));
                let objects: Vec<ResourceRef> = objects.collect();
                for object in objects {
                    // A webhook may reject the deletion until the controller has handled the previous one.
                    if self.delete(vec![object.clone()]).await.is_err() {
                        self.pause(self.project.settle_time).await?;
                        self.delete(vec![object]).await?;
                    }
                }
                Ok(())
            }
        }
    }

    /// Starts a user action, with additional `flags`.
    fn start_action(&mut self, action: &UserAction, flags: &[&str]) -> anyhow::Result<()> {
        let mut args = Vec::new();
        match action {
            UserAction::Command(line) => {
                args.extend(line.iter().skip_while(|word| COMMAND_PREFIXES.contains(&word.as_str())).cloned());
            }
            UserAction::Objects(objects) => {
                let file = self.cluster.dir().join("run/objects.json");
                std::fs::write(&file, json!({"apiVersion": "v1", "kind": "List", "items": objects}).to_string())?;
                args.extend(["apply".to_owned(), "-f".to_owned(), file.display().to_string()]);
            }
        }
        args.extend(flags.iter().map(|flag| (*flag).to_owned()));
        if !args.iter().any(|it| it.starts_with("--request-timeout")) {
            args.insert(0, format!("--request-timeout={}", REQUEST_TIMEOUT.as_secs()));
        }
        // Omit the flag for the default namespace, so that objects can specify any namespace.
        if self.project.namespace != "default" && !args.iter().any(|it| it == "-n" || it.starts_with("--namespace")) {
            args.insert(0, format!("--namespace={}", self.project.namespace));
        }
        let dir = self.project.dir.clone();
        let log = "steps.log".to_owned();
        let command = ClientCommand { words: args, folder: dir, log, ..ClientCommand::default() };
        self.calls_before_command = self.program.webhook_calls();
        self.command = Some((self.cluster.start_client(&command)?, action.to_string()));
        Ok(())
    }

    async fn delete(&self, objects: Vec<ResourceRef>) -> anyhow::Result<()> {
        for object in objects {
            let request = DeleteRequest { propagation_policy: "Background".to_owned(), ..DeleteRequest::default() };
            match self.client.delete(&object, request).await {
                Err(error) if !error.is_not_found() => {
                    return Err(error).context(format!("deleting {}", object.path()));
                }
                _ => {}
            }
        }
        Ok(())
    }

    /// Waits until the fault takes effect. If the fault holds back a request or watch events, also waits until the rest
    /// of the cluster has settled. Returns `false` if the request or event that triggers the fault never occurred.
    async fn wait_for_fault(&mut self, number: usize, fault: FaultType) -> anyhow::Result<bool> {
        let Project { settle_time, idle_timeout, .. } = *self.project;
        let is_over = |run: &Self| {
            run.clock.idle >= settle_time && run.matches_baseline(number) || run.clock.idle >= idle_timeout
        };
        self.poll_until(idle_timeout.saturating_mul(MAX_PHASE_IDLE_TIMEOUTS), |run| run.tap.hits() > 0 || is_over(run))
            .await?;
        if self.tap.hits() == 0 {
            return Ok(false);
        }
        self.program.mark();
        self.clock.idle = Duration::ZERO;
        if matches!(fault, FaultType::LoseResponse | FaultType::ErrorResponse(_)) {
            // The controller may back off before it reacts to the error.
            return self
                .poll_until(settle_time.saturating_mul(3), |run| trace::has_request_after_fault(&run.trace.entries))
                .await
                .map(|_| true);
        }
        // A crash fault kills the controller when the fault is polled, so one poll is enough.
        let min_wait = if fault.lasts_until_settled() { settle_time / 2 } else { POLL_INTERVAL };
        self.poll_until(settle_time.saturating_mul(3), |run| {
            run.clock.waited >= min_wait && (run.clock.idle >= min_wait || !fault.lasts_until_settled())
        })
        .await?;
        Ok(true)
    }

    /// Restarts the controller after a phase and serves its lists from the earlier revision `before`. Only `kind` is
    /// stale, or all kinds if `kind` is empty.
    async fn rewind(&mut self, number: usize, before: u64, kind: &str) -> anyhow::Result<bool> {
        self.settle(number, SHORT_SETTLE_TIME).await?;
        self.program.mark();
        self.kill().await?;
        self.tap
            .activate(
                FaultRule::new(Action::Rewind(before), Target { kind: kind.to_owned(), ..Target::default() }),
                before,
            )
            .await;
        self.start()?;
        self.poll_until(self.project.idle_timeout, |run| run.tap.hits() > 0).await?;
        self.wait_for_fault(number, FaultType::Rewind).await
    }

    /// Blocks the controller's Lease renewals until a second instance has acquired the Lease.
    async fn start_rival(&mut self) -> anyhow::Result<bool> {
        let first = self.program.instance().to_string();
        let target =
            Target { kind: "Lease".to_owned(), group: format!("{INSTANCE_GROUP_PREFIX}{first}"), ..Target::default() };
        self.tap.activate(FaultRule::new(Action::Error(503), target), 0).await;
        self.program.mark();
        self.start()?;
        let has_won =
            |run: &Self| trace::leases(run.trace.current_entries()).any(|(_, call)| trace::instance(call) != first);
        self.poll_until(LEASE_TAKEOVER_TIMEOUT, has_won).await?;
        Ok(has_won(self))
    }

    fn start(&mut self) -> anyhow::Result<()> {
        self.read_updates()?;
        self.instance_start = self.trace.entries.len();
        self.clock.idle = Duration::ZERO;
        self.program.start(&mut self.cluster)?;
        self.pace.follow(&self.cluster);
        Ok(())
    }

    /// Kills the controller and deletes its Leases, as if they had expired.
    async fn kill(&mut self) -> anyhow::Result<()> {
        self.program.kill(&mut self.cluster)?;
        let held = trace::leases(&self.trace.entries).filter(|(_, call)| !trace::instance(call).is_empty());
        let held: BTreeSet<[&str; 4]> = held.map(|(_, it)| [&*it.group, &it.plural, &it.namespace, &it.name]).collect();
        let object = |[group, plural, namespace, name]: [&str; 4]| {
            Some(ResourceRef::object(Kind::find(group, plural)?, namespace, name))
        };
        self.delete(held.into_iter().filter_map(object).collect()).await
    }
}
