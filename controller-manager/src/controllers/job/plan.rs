//! Plans the next actions for a Job: adopts its pods, checks whether it is finished, creates or deletes pods, and
//! counts finished pods.

use std::sync::Arc;

use jiff::Timestamp;
use squall_api::Kind;
use squall_api::batch::v1::{Job, JobStatus};
use squall_api::core::v1::Pod;
use squall_api::event_record::{EventRecord, EventType, ObjectId};
use squall_api::labels::Selector;
use squall_api::meta;
use squall_api::metav1::v1::Time;
use squall_server::Timing;
use squall_server::faults::mutants::Mutant;

use super::conditions::{COMPLETE, FAILED, SUSPENDED, find_true, set};
use super::outcome::{self, Outcome};
use super::parallelism::{self, PodChanges};
use super::pods::{JobPod, Stage, TRACKING_FINALIZER, tracked, untracked};
use super::snapshot::Snapshot;
use super::{ObservedJob, template, tracking};
use crate::runtime::ownership::{Claim, claim, claim_action};
use crate::runtime::{Action, Plan};

/// Decides what to do for a job.
pub fn plan(observed: &ObservedJob, timing: &Timing, now: Timestamp) -> Plan {
    let job = &observed.job;
    let claims = claims(job, &observed.pods);
    if !claims.is_empty() {
        return Plan::of(claims);
    }
    let is_own = |pod: &&Pod| meta::controller_of(&pod.metadata).is_some_and(|owner| owner.uid == job.metadata.uid);
    let snapshot = Snapshot::new(job, observed.pods.iter().map(|pod| &**pod).filter(is_own));
    // Resuming a Job restarts its active deadline.
    let started_at = observed.started_at.filter(|_| find_true(&job.status, SUSPENDED).is_none());
    let time_left = outcome::time_left(&snapshot, started_at, timing, now);
    let outcome = outcome::decide(&snapshot, time_left);
    let change = match outcome {
        None if job.metadata.deletion_timestamp.is_none() => {
            parallelism::change(&snapshot, &observed.failures, timing, now)
        }
        _ => PodChanges::default(),
    };
    let active = snapshot.in_stage(Stage::Active).count().saturating_sub(change.surplus.len());
    let outcome = outcome.or_else(|| outcome::completion(&snapshot, active));
    let delays = change.backoff.into_iter().chain(time_left.filter(|_| outcome.is_none()));
    let requeue_after = delays.min();
    let actions = JobUpdate::new(&snapshot, change, outcome, now).actions(observed.failure.as_deref());
    Plan { actions, requeue_after, cooldown: Plan::scaling_cooldown(snapshot.pods.len()), scaling: None }
}

/// Adopts and releases pods. An adopted pod gets the tracking finalizer, and a released pod loses it.
fn claims(job: &Job, pods: &[Arc<Pod>]) -> Vec<Action> {
    let Some(selector) = Selector::from_label_selector(job.spec.selector.as_ref()) else { return Vec::new() };
    let claims = pods.iter().filter_map(|pod| match claim(&job.metadata, &selector, &pod.metadata) {
        Claim::Ignore | Claim::Keep => None,
        Claim::Adopt => claim_action(Claim::Adopt, job, &tracked(pod)),
        Claim::Release => claim_action(Claim::Release, job, &untracked(pod)),
    });
    claims.collect()
}

/// Removes the tracking finalizer from a pod that has been counted.
fn release(pod: &Pod) -> Action {
    Action::DropFinalizer {
        kind: Kind::Pod,
        namespace: pod.metadata.namespace.clone(),
        name: pod.metadata.name.clone(),
        uid: pod.metadata.uid.clone(),
        finalizer: TRACKING_FINALIZER,
    }
}

/// The changes planned for a Job.
struct JobUpdate<'a> {
    snapshot: &'a Snapshot<'a>,
    change: PodChanges<'a>,
    /// Active pods to delete because the Job's outcome is decided.
    to_stop: Vec<JobPod<'a>>,
    /// Active pods that need the tracking finalizer again. The controller removes the finalizer just before it deletes
    /// a surplus pod. If it crashes in between, the pod keeps running without the finalizer.
    to_retrack: Vec<JobPod<'a>>,
    /// Pods whose result is recorded in the status, so that their tracking finalizer can be removed.
    to_release: Vec<JobPod<'a>>,
    status: JobStatus,
    events: Vec<EventRecord>,
}

impl<'a> JobUpdate<'a> {
    fn new(snapshot: &'a Snapshot<'a>, change: PodChanges<'a>, outcome: Option<Outcome>, now: Timestamp) -> Self {
        let is_surplus = |pod: &JobPod<'_>| change.surplus.iter().any(|surplus| surplus.uid() == pod.uid());
        let mut status = snapshot.job.status.clone();
        let mut to_release = tracking::count(snapshot, outcome.as_ref(), &mut status);
        to_release.retain(|pod| !is_surplus(pod));
        let is_terminating = snapshot.job.metadata.deletion_timestamp.is_some();
        let running: Vec<JobPod<'a>> =
            snapshot.in_stage(Stage::Active).filter(|pod| !is_surplus(pod)).copied().collect();
        let is_uncounted = |pod: &&JobPod<'_>| !pod.is_tracked && !is_terminating;
        let (to_stop, to_retrack) = match outcome {
            Some(_) => (running, Vec::new()),
            None => (Vec::new(), running.iter().filter(is_uncounted).copied().collect()),
        };
        let mut update = Self { snapshot, change, to_stop, to_retrack, to_release, status, events: Vec::new() };
        update.count_pods();
        if !snapshot.rules.is_suspended {
            update.status.start_time.get_or_insert(Time::from_timestamp(now));
        }
        match outcome {
            Some(outcome) => update.conclude(&outcome, now),
            None if !is_terminating => update.update_suspended_condition(now),
            None => {}
        }
        update
    }

    /// Updates the active, ready and terminating counts in the status.
    fn count_pods(&mut self) {
        let deleted = || self.change.surplus.iter().chain(&self.to_stop);
        let count = |pods: usize, without: usize| tracking::to_i32(pods.saturating_sub(without));
        let active = count(self.snapshot.in_stage(Stage::Active).count(), deleted().count());
        let ready = self.snapshot.pods.iter().filter(|pod| pod.is_ready()).count();
        let ready = count(ready, deleted().filter(|pod| pod.is_ready()).count());
        let terminating = self.snapshot.in_stage(Stage::Terminating).count().saturating_add(deleted().count());
        self.status.active = active;
        self.status.ready = Some(ready);
        self.status.terminating = Some(tracking::to_i32(terminating));
    }

    /// Records the Job's outcome. The terminal condition is set once all pods have terminated and are counted.
    fn conclude(&mut self, outcome: &Outcome, now: Timestamp) {
        let Outcome { is_success, reason, message } = outcome;
        if find_true(&self.status, outcome.interim_condition()).is_none() {
            set(&mut self.status, outcome.interim_condition(), "True", reason, message, now);
            return;
        }
        let uncounted = self.status.uncounted_terminated_pods.as_ref();
        let is_counted = uncounted.is_none_or(|list| list.succeeded.is_empty() && list.failed.is_empty());
        if !is_counted || !self.to_release.is_empty() || self.status.terminating != Some(0) {
            return;
        }
        // A finished Job needs a start time, even if it finishes while it is suspended.
        let started = *self.status.start_time.get_or_insert(Time::from_timestamp(now));
        if !is_success {
            set(&mut self.status, FAILED, "True", reason, message, now);
            self.record(EventType::Warning, outcome.event_reason(), message);
            return;
        }
        set(&mut self.status, COMPLETE, "True", reason, message, now);
        // The clock of an earlier leader may have been ahead.
        self.status.completion_time = Some(Time::from_timestamp(now.max(started.timestamp())));
        if self.snapshot.job.spec.completions.is_some_and(|completions| self.status.succeeded > completions) {
            let message = "Too many succeeded pods running after completion count reached";
            self.record(EventType::Warning, "TooManySucceededPods", message);
        }
        self.record(EventType::Normal, "Completed", "Job completed");
    }

    fn update_suspended_condition(&mut self, now: Timestamp) {
        let is_suspended = self.snapshot.rules.is_suspended;
        let (value, event, reason, message) = match is_suspended {
            true => ("True", "Suspended", "JobSuspended", "Job suspended"),
            false => ("False", "Resumed", "JobResumed", "Job resumed"),
        };
        if set(&mut self.status, SUSPENDED, value, reason, message, now) {
            // As in Kubernetes, the active deadline restarts when the Job is resumed.
            self.status.start_time = (!is_suspended).then(|| Time::from_timestamp(now));
            self.record(EventType::Normal, event, message);
        }
    }

    fn record(&mut self, event_type: EventType, reason: &'static str, message: &str) {
        let object = ObjectId::of(self.snapshot.job);
        self.events.push(EventRecord { object, event_type, reason, message: message.to_owned() });
    }

    /// Returns the actions in execution order. A failed action skips the rest of the plan. If the previous
    /// reconciliation failed, pod creation therefore comes last, so that a repeated failure does not block the other
    /// actions.
    fn actions(mut self, failure: Option<&str>) -> Vec<Action> {
        let new: Vec<Action> =
            self.change.missing.iter().map(|index| template::create(self.snapshot, *index)).collect();
        if failure.is_none() {
            self.status.active = self.status.active.saturating_add(tracking::to_i32(new.len()));
        }
        let new = (!new.is_empty()).then_some(Action::SlowStart(new));
        let (first, last) = if failure.is_some() { (None, new) } else { (new, None) };
        let all = |actions: Vec<Action>| (!actions.is_empty()).then_some(Action::Concurrent(actions));
        let surplus = self.change.surplus.iter().map(|pod| {
            // Remove the finalizer first, so that the deleted pod is not counted as failed. The update conflicts if the
            // pod has finished in the meantime.
            let untrack = pod.is_tracked.then(|| Action::Update(Box::new(untracked(pod.pod).into())));
            Action::Sequential(untrack.into_iter().chain([self.delete(pod.pod)]).collect())
        });
        let to_retrack = self.to_retrack.iter().map(|pod| Action::Update(Box::new(tracked(pod.pod).into())));
        let status_update = (self.status != self.snapshot.job.status).then(|| {
            let job = Job { status: self.status.clone(), ..self.snapshot.job.clone() };
            Action::UpdateStatus(Box::new(job.into()))
        });
        let to_release = all(self.to_release.iter().map(|pod| release(pod.pod)).collect());
        let (early, late) = if Mutant::LetGo.is_on() { (to_release, None) } else { (None, to_release) };
        let before = all(surplus.collect()).into_iter().chain(all(to_retrack.collect())).chain(early);
        let mut actions: Vec<Action> = before.chain(first).chain(status_update).collect();
        actions.extend(self.events.iter().cloned().map(Action::Record));
        // Stop the pods only after the status records the outcome. A controller that restarts here then finishes the
        // Job for the same reason.
        actions.extend(all(self.to_stop.iter().map(|pod| self.delete(pod.pod)).collect()));
        actions.extend(late.into_iter().chain(last));
        actions
    }

    fn delete(&self, pod: &Pod) -> Action {
        Action::delete_pod(&ObjectId::of(self.snapshot.job), pod)
    }
}
