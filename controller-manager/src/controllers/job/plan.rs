//! Plans the next actions for a Job: adopts its pods, checks whether it is finished, creates or deletes pods, and
//! counts finished pods.

use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use squall_api::Kind;
use squall_api::batch::v1::{Job, JobStatus};
use squall_api::core::v1::Pod;
use squall_api::happening::{EventType, Happening, ObjectId};
use squall_api::labels::Selector;
use squall_api::meta;
use squall_api::metav1::v1::Time;
use squall_process::Timing;
use squall_process::faults::mutants::Mutant;

use super::conditions::{COMPLETE, FAILED, SUSPENDED, holding, set};
use super::ending::{self, Outcome};
use super::look::Look;
use super::parallelism::{self, Change};
use super::pods::{JobPod, Stage, TRACKING, tracked, untracked};
use super::{Work, template, tracking};
use crate::runtime::ownership::{Claim, claim, settle};
use crate::runtime::{Action, Plan};

/// Delay after a reconciliation, per 100 pods of the Job.
const REST: Duration = Duration::from_millis(2);

/// Decides what to do for a job.
pub fn plan(work: &Work, timing: &Timing, now: Timestamp) -> Plan {
    let job = &work.job;
    let claims = claims(job, &work.pods);
    if !claims.is_empty() {
        return Plan::of(claims);
    }
    let is_own = |pod: &&Pod| meta::controller_of(&pod.metadata).is_some_and(|owner| owner.uid == job.metadata.uid);
    let look = Look::at(job, work.pods.iter().map(|pod| &**pod).filter(is_own));
    // Resuming a Job restarts its active deadline.
    let begun = work.begun.filter(|_| holding(&job.status, SUSPENDED).is_none());
    let time_left = ending::time_left(&look, begun, timing, now);
    let outcome = ending::outcome(&look, time_left);
    let change = match outcome {
        None if job.metadata.deletion_timestamp.is_none() => parallelism::change(&look, &work.failures, timing, now),
        _ => Change::default(),
    };
    let active = look.in_stage(Stage::Active).count().saturating_sub(change.surplus.len());
    let outcome = outcome.or_else(|| ending::completion(&look, active));
    let wakes = change.wait.into_iter().chain(time_left.filter(|_| outcome.is_none()));
    let wake_after = wakes.min();
    let actions = Steps::new(&look, change, outcome, now).actions(work.failure.as_deref());
    let hundreds = u32::try_from(look.pods.len() / 100).unwrap_or(u32::MAX).min(100);
    Plan { actions, wake_after, rest: REST.saturating_mul(hundreds) }
}

/// Adopts and releases pods. An adopted pod gets the tracking finalizer, and a released pod loses it.
fn claims(job: &Job, pods: &[Arc<Pod>]) -> Vec<Action> {
    let Some(selector) = Selector::from_label_selector(job.spec.selector.as_ref()) else { return Vec::new() };
    let claims = pods.iter().filter_map(|pod| match claim(&job.metadata, &selector, &pod.metadata) {
        Claim::Ignore | Claim::Keep => None,
        Claim::Adopt => settle(Claim::Adopt, job, &tracked(pod)),
        Claim::Release => settle(Claim::Release, job, &untracked(pod)),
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
        finalizer: TRACKING,
    }
}

/// The changes planned for a Job.
struct Steps<'a> {
    look: &'a Look<'a>,
    change: Change<'a>,
    /// Active pods to delete because the Job's outcome is decided.
    stopped: Vec<JobPod<'a>>,
    /// Active pods that need the tracking finalizer again. The controller removed it to delete them, but crashed first.
    kept: Vec<JobPod<'a>>,
    /// Counted pods, whose tracking finalizer can be removed.
    released: Vec<JobPod<'a>>,
    status: JobStatus,
    events: Vec<Happening>,
}

impl<'a> Steps<'a> {
    fn new(look: &'a Look<'a>, change: Change<'a>, outcome: Option<Outcome>, now: Timestamp) -> Self {
        let is_surplus = |pod: &JobPod<'_>| change.surplus.iter().any(|surplus| surplus.uid() == pod.uid());
        let mut status = look.job.status.clone();
        let mut released = tracking::count(look, outcome.as_ref(), &mut status);
        released.retain(|pod| !is_surplus(pod));
        let is_leaving = look.job.metadata.deletion_timestamp.is_some();
        let running: Vec<JobPod<'a>> = look.in_stage(Stage::Active).filter(|pod| !is_surplus(pod)).copied().collect();
        let is_uncounted = |pod: &&JobPod<'_>| !pod.is_tracked && !is_leaving;
        let (stopped, kept) = match outcome {
            Some(_) => (running, Vec::new()),
            None => (Vec::new(), running.iter().filter(is_uncounted).copied().collect()),
        };
        let mut steps = Self { look, change, stopped, kept, released, status, events: Vec::new() };
        steps.count_pods();
        if !look.rules.is_suspended {
            steps.status.start_time.get_or_insert(Time::from_timestamp(now));
        }
        match outcome {
            Some(outcome) => steps.conclude(&outcome, now),
            None if !is_leaving => steps.note_suspension(now),
            None => {}
        }
        steps
    }

    /// Updates the active, ready and terminating counts in the status.
    fn count_pods(&mut self) {
        let leaving = || self.change.surplus.iter().chain(&self.stopped);
        let count = |pods: usize, without: usize| tracking::number(pods.saturating_sub(without));
        let active = count(self.look.in_stage(Stage::Active).count(), leaving().count());
        let ready = self.look.pods.iter().filter(|pod| pod.is_ready()).count();
        let ready = count(ready, leaving().filter(|pod| pod.is_ready()).count());
        let terminating = self.look.in_stage(Stage::Terminating).count().saturating_add(leaving().count());
        self.status.active = active;
        self.status.ready = Some(ready);
        self.status.terminating = Some(tracking::number(terminating));
    }

    /// Records the Job's outcome. The terminal condition is set once all pods have terminated and are counted.
    fn conclude(&mut self, outcome: &Outcome, now: Timestamp) {
        let Outcome { is_success, reason, message } = outcome;
        let because = (reason.as_str(), message.as_str());
        if holding(&self.status, outcome.announcement()).is_none() {
            set(&mut self.status, outcome.announcement(), "True", because, now);
            return;
        }
        let uncounted = self.status.uncounted_terminated_pods.as_ref();
        let is_counted = uncounted.is_none_or(|list| list.succeeded.is_empty() && list.failed.is_empty());
        if !is_counted || !self.released.is_empty() || self.status.terminating != Some(0) {
            return;
        }
        if !is_success {
            set(&mut self.status, FAILED, "True", because, now);
            self.tell(EventType::Warning, outcome.event(), message);
            return;
        }
        set(&mut self.status, COMPLETE, "True", because, now);
        self.status.completion_time = Some(Time::from_timestamp(now));
        if self.look.job.spec.completions.is_some_and(|wanted| self.status.succeeded > wanted) {
            let message = "Too many succeeded pods running after completion count reached";
            self.tell(EventType::Warning, "TooManySucceededPods", message);
        }
        self.tell(EventType::Normal, "Completed", "Job completed");
    }

    fn note_suspension(&mut self, now: Timestamp) {
        let is_suspended = self.look.rules.is_suspended;
        let (value, event, because) = match is_suspended {
            true => ("True", "Suspended", ("JobSuspended", "Job suspended")),
            false => ("False", "Resumed", ("JobResumed", "Job resumed")),
        };
        if set(&mut self.status, SUSPENDED, value, because, now) {
            // As in Kubernetes, the active deadline restarts when the Job is resumed.
            self.status.start_time = (!is_suspended).then(|| Time::from_timestamp(now));
            self.tell(EventType::Normal, event, because.1);
        }
    }

    fn tell(&mut self, event_type: EventType, reason: &'static str, message: &str) {
        let object = ObjectId::of(self.look.job);
        self.events.push(Happening { object, event_type, reason, message: message.to_owned() });
    }

    /// Returns the actions in execution order. After a failed reconciliation, pod creation comes last so that another
    /// failure does not block the other actions.
    fn actions(mut self, failure: Option<&str>) -> Vec<Action> {
        let new: Vec<Action> = self.change.missing.iter().map(|index| template::create(self.look, *index)).collect();
        if failure.is_none() {
            self.status.active = self.status.active.saturating_add(tracking::number(new.len()));
        }
        let new = (!new.is_empty()).then_some(Action::Together(new));
        let (first, last) = if failure.is_some() { (None, new) } else { (new, None) };
        let all = |actions: Vec<Action>| (!actions.is_empty()).then_some(Action::AtOnce(actions));
        let surplus = self.change.surplus.iter().map(|pod| {
            // The pod will not be counted. The update conflicts if the pod has finished in the meantime.
            let forget = pod.is_tracked.then(|| Action::Update(Box::new(untracked(pod.pod).into())));
            Action::InOrder(forget.into_iter().chain([self.delete(pod.pod)]).collect())
        });
        let kept = self.kept.iter().map(|pod| Action::Update(Box::new(tracked(pod.pod).into())));
        let written = (self.status != self.look.job.status).then(|| {
            let job = Job { status: self.status.clone(), ..self.look.job.clone() };
            Action::UpdateStatus(Box::new(job.into()))
        });
        let released = all(self.released.iter().map(|pod| release(pod.pod)).collect());
        let (early, late) = if Mutant::LetGo.is_on() { (released, None) } else { (None, released) };
        let before = all(surplus.collect()).into_iter().chain(all(kept.collect())).chain(early);
        let mut actions: Vec<Action> = before.chain(first).chain(written).collect();
        actions.extend(self.events.iter().cloned().map(Action::Record));
        // The outcome is in the status by now, so a restarted controller finishes the Job for the same reason.
        actions.extend(all(self.stopped.iter().map(|pod| self.delete(pod.pod)).collect()));
        actions.extend(late.into_iter().chain(last));
        actions
    }

    fn delete(&self, pod: &Pod) -> Action {
        Action::delete_pod(&ObjectId::of(self.look.job), pod)
    }
}
