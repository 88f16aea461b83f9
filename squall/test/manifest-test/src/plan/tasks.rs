//! Runs the *tasks* that have real images, in the order in which the deploy tool would run them. A task is a Job, or a
//! Pod that is a *hook* of the deploy tool, such as a Helm `pre-upgrade` hook.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde_json::{Value, json};
use squall_api::manifest;
use squall_collections::Order;
use squall_lab::runner::measurement::FailedJob;
use squall_lab::scenario::{Condition, JobCondition, JobState, Step};
use squall_manifest_files::deploy_order::{Operation, Stage};
use squall_manifest_files::target::Document;
use squall_manifest_model::{Model, Object, SelectedImage, Workload, images, items, text};

use super::pods::WORKLOAD_ANNOTATION;
use super::step::{allow_failure, apply, barrier, ctl, rolled_out, wait_unless_blocked};

/// How long a hook may run. This is the default of Helm's `--timeout`.
const HOOK_TIMEOUT: Duration = Duration::from_secs(5 * 60);
/// How long to wait for a workload, or for an optional Job. A Job is optional if its failure does not fail the deploy.
const OPTIONAL_TIMEOUT: Duration = Duration::from_secs(60);
/// These pod fields refer to nodes or classes in the user's cluster. The test cluster lacks those nodes and classes.
const PLACEMENT_FIELDS: [&str; 6] =
    ["affinity", "nodeName", "nodeSelector", "priorityClassName", "runtimeClassName", "schedulerName"];

/// A Job, or a Pod that is a hook.
#[derive(Clone, Copy)]
pub struct Task<'a> {
    model: &'a Model,
    pub object: &'a Object,
    pub document: &'a Document,
}

/// The test cluster installs the manifests in rounds before a check starts. Each object is created in one round.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Round {
    /// The configuration and the data stores, which already exist in the user's cluster.
    Foundation,
    Installation(Stage),
    /// The hooks that ran when the user's cluster was upgraded to this version.
    Upgrade(Stage),
}

impl<'a> Task<'a> {
    /// Returns the tasks that an installation, an upgrade or a rollback starts.
    pub fn all(model: &'a Model) -> impl Iterator<Item = Self> {
        let tasks =
            model.objects.iter().map(move |object| Self { model, object, document: model.document(object.document) });
        tasks.filter(|task| match task.object.kind_name() {
            "Job" => task.object.json["spec"]["suspend"] != true && task.is_deployed(),
            "Pod" => task.model.target.tool.is_hook(task.document) && task.is_deployed(),
            _ => false,
        })
    }

    /// Returns the tasks that the test cluster runs for `model`.
    pub fn running(model: &'a Model) -> Vec<Self> {
        if model.runs_images() { Self::all(model).filter(Self::is_real).collect() } else { Vec::new() }
    }

    /// Whether all of the task's images are available and selected to run.
    pub fn is_real(&self) -> bool {
        let selected = |name| self.model.images.as_ref()?.get(name);
        images(&self.object.json).all(|name| matches!(selected(name), Some(SelectedImage::Run(_))))
    }

    /// Whether a failure of the task fails the deploy.
    pub fn is_awaited(&self) -> bool {
        let tool = self.model.target.tool;
        tool.is_hook(self.document) || tool.waits_for_workloads()
    }

    /// Returns the task's stage in an upgrade.
    pub fn stage(&self) -> Option<Stage> {
        self.model.target.tool.stage(self.document)
    }

    /// Returns the name of the task's Job in the test cluster.
    pub fn name(&self) -> String {
        match self.document.name() {
            "" => format!("{}{}", self.document.text("/metadata/generateName"), self.object.document),
            name => name.to_owned(),
        }
    }

    /// Returns how the task failed while Squall measured the real images; `None` if it did not fail.
    pub fn failure(&self) -> Option<&'a FailedJob> {
        let mut jobs = self.model.failed_jobs.iter().filter(|_| self.is_real());
        jobs.find(|job| job.name == self.name() && job.namespace == self.object.namespace)
    }

    /// Whether `other` is this task's counterpart in another version of the manifests. The last part of their names may
    /// differ, because the name of a Job often contains its version.
    pub fn resembles(&self, other: &Task<'_>) -> bool {
        let stem = |task: &Task<'_>| task.name().rsplit_once('-').map(|(stem, _)| stem.to_owned());
        let is_renamed = Task::all(other.model).all(|task| task.name() != self.name())
            && Task::all(self.model).all(|task| task.name() != other.name());
        self.name() == other.name() || (is_renamed && stem(self) == stem(other))
    }

    fn is_deployed(&self) -> bool {
        self.round().is_some() || !self.model.target.tool.stages(self.document, Operation::Rollback).is_empty()
    }

    fn round(&self) -> Option<Round> {
        let installed = self.model.target.tool.installation_stage(self.document);
        installed.map(Round::Installation).or_else(|| self.stage().map(Round::Upgrade))
    }

    /// Whether the task may need `workload`. This is assumed if `workload` is a data store, or if the task mentions the
    /// URL of a Service of `workload`.
    fn may_need(&self, workload: &Workload) -> bool {
        let job = self.job();
        let containers = items(&job, "/spec/template/spec/containers");
        let settings: String =
            containers.flat_map(|one| ["command", "args", "env"].map(|field| one[field].to_string())).collect();
        let mut hosts =
            settings.split("//").skip(1).filter_map(|url| url.split(|c: char| c != '-' && !c.is_alphanumeric()).next());
        workload.is_back_end
            || hosts.any(|host| workload.services.iter().any(|index| self.model.services[*index].object.name == host))
    }

    /// Returns the Job for the test cluster.
    fn job(&self) -> Value {
        let Object { json, namespace, .. } = self.object;
        let labels = json["metadata"]["labels"].as_object().cloned().unwrap_or_default();
        let mut spec = json["spec"].clone();
        if self.object.kind_name() == "Pod" {
            let restarts = spec["restartPolicy"] != "Never";
            spec["restartPolicy"] = if restarts { "OnFailure" } else { "Never" }.into();
            let template = json!({"metadata": {"labels": labels}, "spec": spec});
            spec = json!({"backoffLimit": if restarts { i32::MAX } else { 0 }, "template": template});
        }
        if let Some(fields) = spec.as_object_mut() {
            fields.remove("ttlSecondsAfterFinished");
        }
        if let Some(pod) = spec["template"]["spec"].as_object_mut() {
            pod.retain(|field, _| !PLACEMENT_FIELDS.contains(&field.as_str()));
        }
        let metadata = json!({"name": self.name(), "namespace": namespace, "labels": labels});
        json!({"apiVersion": "batch/v1", "kind": "Job", "metadata": metadata, "spec": spec})
    }
}

/// Returns the steps that start `tasks` together and wait for them. Helm hooks instead run one by one, in the order of
/// their names.
///
/// If a task fails, the later steps still run. `deployed` lists the workloads that are deployed before `tasks`.
pub fn run(
    tasks: &[Task<'_>],
    deployed: &[&Workload],
    file: String,
    files: &mut BTreeMap<String, String>,
) -> Vec<Step> {
    if tasks.len() > 1 && tasks.iter().all(|task| task.model.target.tool.is_helm() && task.is_awaited()) {
        let mut hooks = tasks.to_vec();
        hooks.order_by_key(|hook| hook.document.name());
        return (1..)
            .zip(hooks)
            .flat_map(|(number, hook)| run(&[hook], deployed, format!("{number}.{file}"), files))
            .collect();
    }
    let is_needed = |workload: &&&Workload| {
        tasks.iter().any(|task| task.object.namespace == workload.object.namespace && task.may_need(workload))
    };
    let mut steps: Vec<Step> = deployed.iter().filter(is_needed).map(|workload| available(workload)).collect();
    steps.extend(tasks.iter().map(|task| allow_failure(ctl(&["delete", "job", &task.name(), "--ignore-not-found"]))));
    steps.extend(apply_new_file(&tasks.iter().map(Task::job).collect::<Vec<_>>(), file, files));
    steps.extend(tasks.iter().map(|task| {
        let job = JobCondition {
            name: task.name(),
            is: Some(JobState::Complete),
            succeeded: None,
            failed: None,
            active: None,
        };
        wait_unless_blocked(Condition::Job(job), if task.is_awaited() { HOOK_TIMEOUT } else { OPTIONAL_TIMEOUT })
    }));
    steps
}

/// Returns the steps that install a namespace's `objects` and run its tasks; `None` if no task runs. The names of the
/// new files start with `prefix`.
pub fn install<'a>(
    model: &Model,
    namespace: &str,
    objects: impl Iterator<Item = &'a Value>,
    prefix: &str,
    files: &mut BTreeMap<String, String>,
) -> Option<Vec<Step>> {
    let tasks = Some(Task::running(model)).filter(|tasks| !tasks.is_empty())?;
    let tool = model.target.tool;
    let round_of = |workload: &Workload| {
        let stage = tool.installation_stage(model.document(workload.object.document));
        stage.filter(|_| !workload.is_back_end).map_or(Round::Foundation, Round::Installation)
    };
    let workload_of = |object: &Value| {
        let title = object["spec"]["template"]["metadata"]["annotations"][WORKLOAD_ANNOTATION].as_str()?;
        model.workloads.iter().find(|workload| workload.title == title)
    };
    let objects: Vec<&Value> = objects.filter(|object| text(object, "/metadata/namespace") == namespace).collect();
    let rounds = tasks.iter().filter_map(Task::round).chain(model.workloads.iter().map(round_of));
    let mut steps = Vec::new();
    let mut deployed = Vec::new();
    for (number, round) in rounds.chain([Round::Foundation]).collect::<BTreeSet<_>>().into_iter().enumerate() {
        let file = |part: &str| format!("{prefix}.install-{number}-in-{namespace}{part}.yaml");
        let due =
            objects.iter().copied().filter(|object| workload_of(object).map_or(Round::Foundation, round_of) == round);
        steps.extend(apply_new_file(due.clone(), file(""), files));
        let own = tasks.iter().filter(|task| task.round() == Some(round) && task.object.namespace == namespace);
        steps.extend(run(&own.copied().collect::<Vec<_>>(), &deployed, file(".tasks"), files));
        let workloads = due.filter_map(workload_of);
        steps.extend(
            workloads.clone().filter(|_| round == Round::Foundation || tool.waits_for_workloads()).map(available),
        );
        deployed.extend(workloads.filter(|_| round != Round::Foundation));
        steps.push(barrier(&format!("round {number} of the installation is over")));
    }
    Some(steps)
}

fn available(workload: &Workload) -> Step {
    wait_unless_blocked(rolled_out(workload, None), OPTIONAL_TIMEOUT)
}

fn apply_new_file<'a>(
    objects: impl IntoIterator<Item = &'a Value>,
    file: String,
    files: &mut BTreeMap<String, String>,
) -> Option<Step> {
    let text: String = objects.into_iter().flat_map(|object| ["---\n".to_owned(), manifest::to_yaml(object)]).collect();
    let step = (!text.is_empty()).then(|| apply(&file))?;
    files.insert(file, text);
    Some(step)
}
