//! Test simulation of a Job whose pods run until the test finishes them. The controller can crash after any write, and
//! then restarts from the stored state.

use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use serde_json::{Value, json};
use squall_api::batch::v1::Job;
use squall_api::core::v1::{ContainerState, ContainerStateTerminated, ContainerStatus, Pod};
use squall_api::field::Errors;
use squall_api::kinds::{OneKind, is_pod_active, is_pod_terminal};
use squall_api::metav1::v1::Time;
use squall_api::{Object, meta};
use squall_server::Timing;

use super::job_state::JobTracker;
use super::pods::is_tracked;
use super::{ObservedJob, conditions, plan};
use crate::runtime::{Action, Key};

/// A Job named `j`. Its pods are numbered in order of creation.
pub struct Simulation {
    pub job: Job,
    pub pods: Vec<Pod>,
    pub second: i64,
    /// A log of all writes and events. For pod 0, `+0` is its creation, `-0` its deletion, and `~0` the removal of its
    /// finalizer. A status update appears in the format of [`Self::counts`], and an event appears as its reason.
    pub trace: Vec<String>,
    /// The total number of pods created.
    pub created: usize,
    /// The requeue delay of the last plan.
    pub requeue_after: Option<Duration>,
    tracker: JobTracker,
}

impl Simulation {
    /// Creates a Job with the apiserver's defaults. Its pods have one container, which is never restarted.
    pub fn new(spec: &Value) -> Self {
        let containers = json!([{"name": "main", "image": "x"}]);
        let mut json = json!({"metadata": {"namespace": "default", "name": "j", "uid": "job"}, "spec": spec});
        json["spec"]["template"] = json!({"spec": {"restartPolicy": "Never", "containers": containers}});
        let mut object = Object::from_json(Job::kind(), json).unwrap();
        object.set_defaults();
        object.prepare_create();
        let pods = Vec::new();
        let trace = Vec::new();
        let tracker = JobTracker::default();
        let job = Job::try_from(object).unwrap();
        Self { job, pods, second: 100, trace, created: 0, requeue_after: None, tracker }
    }

    pub fn now(&self) -> Timestamp {
        Timestamp::from_second(self.second).unwrap()
    }

    /// Reconciles once, and crashes after at most `max_writes` writes. Returns whether the plan had any write.
    pub fn reconcile(&mut self, max_writes: usize) -> bool {
        self.requeue_after = None;
        if conditions::is_finished(&self.job) {
            return false;
        }
        let pods: Vec<Arc<Pod>> = self.pods.iter().cloned().map(Arc::new).collect();
        let own = pods.iter().filter(|pod| meta::controller_of(&pod.metadata).is_some()).cloned();
        let (failures, started_at) =
            self.tracker.observe(&Key::new("default", "j"), &self.job, &own.collect::<Vec<_>>(), self.now());
        let observed = ObservedJob { job: self.job.clone(), pods, failures, started_at, failure: None };
        let plan = plan::plan(&observed, &Timing::KUBERNETES, self.now());
        self.requeue_after = plan.requeue_after;
        let mut steps = Vec::new();
        plan.actions.into_iter().for_each(|action| flatten(action, &mut steps));
        let count = steps.iter().filter(|step| !matches!(step, Action::Record(_))).count();
        let mut written = 0;
        for step in steps {
            if let Action::Record(event) = step {
                self.trace.push(event.reason.to_owned());
                continue;
            }
            if written == max_writes {
                self.tracker = JobTracker::default();
                break;
            }
            written += 1;
            self.write(step);
        }
        count > 0
    }

    /// Reconciles until there is nothing left to write. Returns the trace.
    pub fn settle(&mut self) -> String {
        self.trace.clear();
        for _ in 0..99 {
            if !self.reconcile(usize::MAX) {
                return self.trace.join(" ");
            }
        }
        unreachable!("the Job did not settle: {:?}", self.trace);
    }

    fn write(&mut self, action: Action) {
        match action {
            Action::CreateWithGeneratedName { object, .. } => {
                let mut pod = Pod::try_from(*object).unwrap();
                pod.metadata.name = self.created.to_string();
                pod.metadata.uid.clone_from(&pod.metadata.name);
                pod.metadata.creation_timestamp = Time::from_timestamp(self.now());
                pod.status.phase = "Running".to_owned();
                self.trace.push(format!("+{}", pod.metadata.name));
                self.pods.push(pod);
                self.created += 1;
            }
            Action::UpdateStatus(object) => {
                let mut errors = Errors::default();
                object.validate_subresource_update(&self.job.clone().into(), &mut errors);
                assert!(errors.is_empty(), "{errors:?} after {:?}", self.trace);
                self.job.status = Job::try_from(*object).unwrap().status;
                let counts = self.counts();
                self.trace.push(counts);
            }
            Action::Update(object) => self.replace(Pod::try_from(*object).unwrap()),
            Action::SetOwners { object, owners } => {
                let mut pod = Pod::try_from(*object).unwrap();
                pod.metadata.owner_references = owners;
                self.replace(pod);
            }
            Action::Delete { uid, .. } => self.delete(&uid),
            Action::DropFinalizer { uid, finalizer, .. } => {
                self.trace.push(format!("~{uid}"));
                let pods = self.pods.iter_mut().filter(|pod| pod.metadata.uid == uid);
                pods.for_each(|pod| pod.metadata.finalizers.retain(|held| held != finalizer));
                self.sweep();
            }
            other => unreachable!("{other:?}"),
        }
    }

    /// Formats the status as `active/succeeded/failed`, followed by the conditions that are true. Within the succeeded
    /// or failed count, `+N` means N more pods that are not counted yet. An example is `0/0+1/0,SuccessCriteriaMet`.
    pub fn counts(&self) -> String {
        let status = &self.job.status;
        let uncounted = status.uncounted_terminated_pods.clone().unwrap_or_default();
        let count = |counted: i32, list: &[String]| match list.len() {
            0 => counted.to_string(),
            more => format!("{counted}+{more}"),
        };
        let succeeded = count(status.succeeded, &uncounted.succeeded);
        let failed = count(status.failed, &uncounted.failed);
        let conditions = status.conditions.iter().filter(|condition| condition.status == "True");
        let conditions: String = conditions.map(|condition| format!(",{}", condition.r#type)).collect();
        format!("{}/{succeeded}/{failed}{conditions}", status.active)
    }

    fn replace(&mut self, new: Pod) {
        let old = self.pods.iter_mut().find(|pod| pod.metadata.uid == new.metadata.uid).unwrap();
        if is_tracked(&old.metadata) && !is_tracked(&new.metadata) {
            self.trace.push(format!("~{}", new.metadata.uid));
        }
        *old = new;
        self.sweep();
    }

    /// Marks a pod for deletion. A running pod remains until it terminates.
    pub fn delete(&mut self, uid: &str) {
        self.trace.push(format!("-{uid}"));
        let deadline = Time::from_timestamp(self.now());
        for pod in self.pods.iter_mut().filter(|pod| pod.metadata.uid == uid) {
            pod.metadata.deletion_timestamp.get_or_insert(deadline);
        }
        self.sweep();
    }

    /// Removes deleted pods that have terminated and have no finalizers.
    fn sweep(&mut self) {
        self.pods.retain(|pod| {
            let is_terminating = pod.metadata.deletion_timestamp.is_some();
            !is_terminating || !is_pod_terminal(pod) || !pod.metadata.finalizers.is_empty()
        });
    }

    /// Terminates a pod with the given exit code.
    pub fn exit_pod(&mut self, uid: &str, exit_code: i32) {
        let finished_at = Time::from_timestamp(self.now());
        let terminated = ContainerStateTerminated { exit_code, finished_at, ..Default::default() };
        let state = ContainerState { terminated: Some(terminated), ..ContainerState::default() };
        let status = ContainerStatus { name: "main".to_owned(), state, ..ContainerStatus::default() };
        let pod = self.pods.iter_mut().find(|pod| pod.metadata.uid == uid).unwrap();
        pod.status.phase = if exit_code == 0 { "Succeeded" } else { "Failed" }.to_owned();
        pod.status.container_statuses = vec![status];
        self.sweep();
    }

    /// Returns the UID of the first active pod.
    pub fn running(&self) -> Option<String> {
        self.pods.iter().find(|pod| is_pod_active(pod)).map(|pod| pod.metadata.uid.clone())
    }

    /// Terminates one pod that is being deleted. Returns whether there was such a pod.
    pub fn stop_one(&mut self) -> bool {
        let stopping = self.pods.iter().find(|pod| !is_pod_active(pod) && !is_pod_terminal(pod));
        let Some(uid) = stopping.map(|pod| pod.metadata.uid.clone()) else { return false };
        self.exit_pod(&uid, 143);
        true
    }

    /// Returns whether any pod still has the tracking finalizer.
    pub fn has_tracked(&self) -> bool {
        self.pods.iter().any(|pod| is_tracked(&pod.metadata))
    }

    /// Returns the reason of the Job's terminal condition, or an empty string if it is not finished.
    pub fn reason(&self) -> &str {
        let terminal = [conditions::COMPLETE, conditions::FAILED];
        let found = terminal.iter().find_map(|kind| conditions::find_true(&self.job.status, kind));
        found.map_or("", |condition| condition.reason.as_str())
    }
}

fn flatten(action: Action, steps: &mut Vec<Action>) {
    match action {
        Action::SlowStart(actions) | Action::Sequential(actions) | Action::Concurrent(actions) => {
            actions.into_iter().for_each(|action| flatten(action, steps));
        }
        Action::WithEvent { action, .. } => flatten(*action, steps),
        other => steps.push(other),
    }
}
