//! Plans the run that measures how real containers start and stop.
//!
//! The run deploys the whole target (such as a chart), with as little waiting as possible. If *tasks* (Jobs, and Pods
//! that are deploy hooks) run their real images, the run installs the old version first and then upgrades it.
//! Migrations then find the old data.

use std::time::Duration;

use squall_api::core::v1::{Container, Probe};
use squall_collections::Order;
use squall_lab::runner::Backend;
use squall_lab::runner::measurement::{Endpoint, Subject};
use squall_lab::scenario::{Condition, Protocol, Status, Step, WorkloadKind};
use squall_manifest_model::{ContainerRole, Member, Model, Strategy, Workload, WorkloadSpec, probes, stop_timeout};

use super::batch::Batch;
use super::clients;
use super::pods::WORKLOAD_ANNOTATION;
use super::scenario::Plan;
use super::setup::Setup;
use super::tasks::Task;
use crate::check::Check;
use crate::upgrade::Transition;

/// The margin on top of a workload's expected start time, which is the longer of the user's `startsIn` setting and the
/// probes' delay.
const START_TIMEOUT: Duration = Duration::from_secs(60);
/// How long to wait for a ready pod's first good response. Used only if the old version started.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(15);
/// The new version may take this many times as long to start as the old version did. The timeouts thus grow on a slow
/// machine. `START_TIMEOUT` or `RESPONSE_TIMEOUT` is added on top.
const OLD_START_FACTOR: u32 = 4;
/// The longest time that the probes add to [`START_TIMEOUT`], in seconds.
const MAX_PROBE_SECONDS: i32 = 240;
/// The minimum timeout of a probe, in seconds. A busy machine must not keep a pod from becoming ready.
const PROBE_TIMEOUT_SECONDS: i32 = 5;

/// A scenario that only deploys the target, with a list of measurements to take afterwards.
pub struct MeasurementPlan {
    /// The plan that deploys the target.
    pub plan: Plan,
    /// What to measure for each workload, in the order of measurement.
    pub subjects: Vec<Subject>,
    /// For each item of `subjects`, the index of its workload in the model.
    pub workloads: Vec<usize>,
}

impl MeasurementPlan {
    /// Plans to measure the workloads that can run their images. Returns `None` if there are none.
    #[must_use]
    pub fn new(model: &Model) -> Option<Self> {
        model.images.as_ref()?;
        let mut real = model.with_real_containers();
        let mut workloads: Vec<usize> =
            (0..real.workloads.len()).filter(|index| real.workloads[*index].runs_images).collect();
        // Measure data stores last. Measuring replaces the pod, and the new pod may lack data that other workloads
        // need.
        workloads.order_by_key(|index| real.workloads[*index].is_back_end);
        let subjects: Vec<Subject> = workloads.iter().map(|index| subject(model, &real, *index)).collect();
        let longest = subjects.iter().map(|subject| subject.start_timeout).max()?;
        real.workloads.iter_mut().map(Workload::spec_mut).for_each(remove_delays);
        let old = real.old_version_mut().into_iter().flat_map(|old| &mut old.workloads);
        old.map(Workload::spec_mut).for_each(remove_delays);
        // A plan needs a check, even if it only deploys. Unless an upgrade is needed, use `undo`, which changes no
        // object. It adds no steps either, because this batch has no workload under test.
        let check = if needs_upgrade(&real) { Check::Upgrade } else { Check::Undo };
        let setup = Setup { backend: Backend::Processes, ..Setup::default() };
        let mut plan = Plan::new(&real, &Batch::of(&real, [].into()), check, setup);
        let limit = |workload: &Workload| {
            let old_pod = real.predecessor(workload).filter(|_| check == Check::Upgrade && !workload.needs_surge());
            let stop = Duration::from_secs(old_pod.map_or(0, |old| old.grace_seconds().unsigned_abs()));
            longest.saturating_add(stop).saturating_mul(workload.replicas.max(1).unsigned_abs())
        };
        for arm in &mut plan.scenario.arms {
            arm.steps.retain(|step| !matches!(step, Step::Sleep(_)));
            for step in &mut arm.steps {
                let Step::Await(wait) = step else { continue };
                let name = match &wait.condition {
                    Condition::RolledOut(rollout) => &rollout.name,
                    Condition::ArgoRollout(rollout) => &rollout.name,
                    _ => continue,
                };
                let awaited = real.workloads.iter().filter(|workload| workload.object.name == *name);
                wait.within = wait.within.min(awaited.map(limit).max().unwrap_or(longest));
            }
        }
        Some(Self { plan, subjects, workloads })
    }

    /// Reduces the plan to its tasks. The run then neither waits for the new version's pods nor measures them.
    pub fn keep_only_tasks(&mut self) {
        let subjects = std::mem::take(&mut self.subjects);
        self.workloads.clear();
        for arm in self.plan.scenario.arms.iter_mut().filter(|arm| subjects.iter().any(|it| it.arm == arm.name)) {
            // The wait for the old version to start is not optional, so it stays.
            arm.steps.retain(|step| !matches!(step, Step::Await(wait) if wait.optional));
        }
    }
}

/// Whether to deploy the new version as an upgrade, so that tasks can use the old version's data. Returns `false` if
/// the upgrade cannot finish, because old pods would remain.
fn needs_upgrade(real: &Model) -> bool {
    let Some(old) = real.old_version().filter(|old| old.runs_images()) else { return false };
    let finishes = |transition: Transition<'_>| {
        let mut replaced = transition.pairs().filter(|(_, old, new)| transition.replaces_pods(old, new));
        transition.rejections.is_empty()
            && replaced.all(|(_, _, new)| new.strategy != Strategy::Manual && new.hang().is_none())
    };
    [old, real].iter().any(|model| !Task::running(model).is_empty()) && Transition::of(real).is_some_and(finishes)
}

/// Returns what to measure for workload `index`: its containers, their endpoints and the timeouts.
///
/// The `simulated` model tells which containers a request passes through. The `real` model tells which requests to
/// send.
fn subject(simulated: &Model, real: &Model, index: usize) -> Subject {
    let (workload, running) = (&simulated.workloads[index], &real.workloads[index]);
    let endpoint = |member: &Member| {
        let port = member.reachable_port.filter(|_| member.role != ContainerRole::Backend)?;
        let mut load = clients::base_load(real, running)?;
        let is_required = workload.entry.as_ref()?.container_port == Some(port);
        if load.host.is_empty() {
            load.host.clone_from(&load.service);
        }
        if !is_required {
            (load.protocol, load.status) = (Protocol::Auto, Status::Baseline);
        }
        if member.role == ContainerRole::Proxy && load.protocol != Protocol::Grpc {
            // Accept any status. Even an error response shows that the proxy serves, whatever the app behind it does.
            load.status = Status::Codes((0..600).collect());
        }
        Some(Endpoint { port: port.try_into().ok()?, load, is_required })
    };
    // Skip native sidecars, which get their stop signal only after the other containers have exited.
    let members =
        workload.chain.members().filter(|member| !member.is_sidecar() && running.running_image(&member.name).is_some());
    let stated = workload.chain.members().filter_map(|member| member.starts_in).max().unwrap_or_default();
    let probed = workload.running_containers().map(probe_allowance).max().unwrap_or_default();
    let old_start = simulated.predecessor(workload).and_then(|old| old.measured(&old.container().name)?.starts_in);
    let allowance = stated.max(probed).max(old_start.unwrap_or_default() * OLD_START_FACTOR);
    let must_respond = old_start.is_some() && workload.chain.path.iter().all(|member| member.is_probed(workload));
    Subject {
        arm: workload.title.clone(),
        annotation: WORKLOAD_ANNOTATION,
        containers: members.map(|member| (member.name.clone(), endpoint(member))).collect(),
        start_timeout: START_TIMEOUT + allowance,
        response_timeout: allowance + if must_respond { RESPONSE_TIMEOUT } else { START_TIMEOUT },
        stop_timeout: stop_timeout(workload),
    }
}

/// Returns how much startup time a container's probes allow for.
fn probe_allowance(container: &Container) -> Duration {
    let delays = probes(container).map(|probe| probe.initial_delay_seconds);
    let startup = container.startup_probe.iter().map(|one| one.period_seconds.saturating_mul(one.failure_threshold));
    Duration::from_secs(delays.chain(startup).max().unwrap_or(0).clamp(0, MAX_PROBE_SECONDS).unsigned_abs().into())
}

/// Removes the delays of a workload. Its pods then become ready as soon as possible, and a deleted pod gets its stop
/// signals at once.
fn remove_delays(workload: &mut WorkloadSpec) {
    workload.fields.min_ready_seconds = 0;
    if workload.kind == WorkloadKind::Deployment {
        workload.replicas = 1;
    }
    let pod = &mut workload.template.spec;
    for container in pod.containers.iter_mut().chain(&mut pod.init_containers) {
        container.lifecycle.iter_mut().for_each(|lifecycle| lifecycle.pre_stop = None);
        // Use the liveness probe as the startup probe, so that it is certain to run. The later `rollout` check with
        // real containers may end before a liveness probe runs. That check does run the original startup probe.
        if let Some(liveness) = container.liveness_probe.take() {
            let startup = container.startup_probe.replace(liveness);
            let as_readiness = |probe: Box<Probe>| Box::new(Probe { termination_grace_period_seconds: None, ..*probe });
            container.readiness_probe = container.readiness_probe.take().or(startup.map(as_readiness));
        }
        container.startup_probe.iter_mut().for_each(|probe| probe.failure_threshold = i32::from(i16::MAX));
        for probe in container.startup_probe.iter_mut().chain(&mut container.readiness_probe) {
            (probe.initial_delay_seconds, probe.period_seconds, probe.success_threshold) = (0, 1, 1);
            probe.timeout_seconds = probe.timeout_seconds.max(PROBE_TIMEOUT_SECONDS);
        }
    }
}
