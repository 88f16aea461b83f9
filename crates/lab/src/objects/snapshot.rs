//! What clients have done to the objects of a run, in a form that can be compared between runs. What the controllers
//! derive from these objects is left out. This module does no I/O.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use super::fields::{self, Fields};
use super::stale::{self, StaleEntry};
use super::{Aliases, Change};

/// The fields of an object, by a path such as `.spec.type`.
pub type Values = BTreeMap<String, String>;

/// The state of a run at one revision.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Snapshot {
    /// The objects that a client writes at any time of the run, oldest first.
    pub objects: Vec<Written>,
    /// The containers of each Job that a client has created since the first snapshot, and that has completed.
    pub completed_jobs: Vec<Written>,
    /// The objects that existed at the first snapshot, and have been deleted since.
    pub deletions: Vec<Deletion>,
    /// The configuration that has changed since running pods have read it, and the revision since which the oldest has run.
    pub stale: BTreeMap<StaleEntry, u64>,
    /// The revision of the previous snapshot. The first has its own.
    pub since: u64,
}

/// An object that a client has written.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Written {
    /// A name such as `Service default/web`.
    pub name: String,
    /// Its fields.
    pub values: Values,
}

/// An object that has been deleted. Another may have taken its name.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Deletion {
    /// A name such as `Service default/web`.
    pub name: String,
    /// Whether a client has deleted it, or it had data. Otherwise, the cluster has only cleaned up.
    pub is_loss: bool,
}

/// Returns the snapshot at each of these revisions. The first is the start of the update.
#[must_use]
pub fn snapshots(changes: &[Change], revisions: &[u64]) -> Vec<Snapshot> {
    let aliases = Aliases::of(changes, |_, _| false);
    let is_compared = |change: &&Change| is_by_client(change) && (change.is_new || change.controller().is_none());
    let written: BTreeSet<&str> = changes.iter().filter(is_compared).map(|change| &*change.key).collect();
    let at = |(revision, since): (&u64, &u64)| {
        let changes = &changes[..changes.partition_point(|change| change.revision <= *revision)];
        let (lives, start) = (lives(changes), revisions[0]);
        let exists = |life: &&Life<'_>| !life.last.is_deleted && written.contains(&*life.last.key);
        Snapshot {
            objects: objects(lives.iter().filter(exists), &aliases),
            completed_jobs: lives.iter().filter_map(|life| life.completed_job(start, &aliases)).collect(),
            deletions: lives.iter().filter_map(|life| life.deletion(start, &aliases)).collect(),
            stale: stale::entries(changes, &aliases),
            since: *since,
        }
    };
    revisions.iter().zip(revisions.first().into_iter().chain(revisions)).map(at).collect()
}

/// The changes of the object with one UID.
struct Life<'a> {
    first: &'a Change,
    last: &'a Change,
    /// The change that asked for its deletion.
    end: Option<&'a Change>,
    /// Whether only clients have written it.
    is_only_of_clients: bool,
}

/// Returns the lives of all objects, oldest first.
fn lives(changes: &[Change]) -> Vec<Life<'_>> {
    let (mut lives, mut indexes) = (Vec::new(), BTreeMap::new());
    for change in changes {
        let index = *indexes.entry(change.meta("uid")).or_insert_with(|| {
            lives.push(Life { first: change, last: change, end: None, is_only_of_clients: true });
            lives.len() - 1
        });
        let life = &mut lives[index];
        let is_ending = change.is_deleted || !change.meta("deletionTimestamp").is_empty();
        life.last = change;
        life.end = life.end.or(is_ending.then_some(change));
        life.is_only_of_clients &= is_by_client(change);
    }
    lives
}

fn objects<'a>(lives: impl Iterator<Item = &'a Life<'a>>, aliases: &Aliases) -> Vec<Written> {
    let (mut objects, mut revisions) = (Vec::new(), Vec::new());
    for life in lives.filter(|life| !life.is_expiring()) {
        if let Some(revision) = HelmRevision::of(life.last) {
            revisions.push(revision);
            continue;
        }
        let mut fields = fields::of(life.last, aliases);
        let has_written_status = life.last.kind.is_custom() && life.is_only_of_clients;
        fields.retain(|path, _| has_written_status || path[0] != "status");
        objects.push(Written { name: aliases.object_name(life.last), values: values(fields) });
    }
    // The newest revision of a release comes last, and replaces the others.
    revisions.sort_unstable();
    let releases: BTreeMap<String, String> = revisions.into_iter().map(|it| (it.release, it.status)).collect();
    objects.extend(releases.into_iter().map(|(name, state)| Written { name, values: [(String::new(), state)].into() }));
    objects
}

impl Life<'_> {
    fn completed_job(&self, start: u64, aliases: &Aliases) -> Option<Written> {
        (self.first.revision > start && is_by_client(self.first) && self.is_job_that_is("Complete")).then(|| {
            // `create job` names the container after the Job, whose name may differ in each run.
            let work = |container: &Value| {
                let parts = ["image", "command", "args", "env", "envFrom"];
                Value::from_iter(parts.map(|part| (part, container[part].clone())))
            };
            let containers = self.first.object["spec"]["template"]["spec"]["containers"].as_array();
            let containers = json!({"containers": Value::from_iter(containers.into_iter().flatten().map(work))});
            let values = values(fields::of_value(&containers, self.first, aliases));
            Written { name: aliases.object_name(self.first), values }
        })
    }

    fn deletion(&self, start: u64, aliases: &Aliases) -> Option<Deletion> {
        let end = self.end.filter(|end| self.first.revision <= start && end.revision > start)?;
        let (kind, controller) = (end.kind.info().kind, end.controller());
        // A generic ephemeral volume is replaced with its pod.
        let is_replaced = controller.is_some_and(|owner| kind == "Pod" || owner["kind"] == "Pod");
        let is_record = self.is_expiring() || HelmRevision::of(end).is_some();
        let is_loss = is_by_client(end) || kind == "PersistentVolumeClaim";
        (!is_replaced && !is_record).then(|| Deletion { name: aliases.object_name(end), is_loss })
    }

    /// Returns whether the cluster is going to delete the object.
    fn is_expiring(&self) -> bool {
        self.last.object["spec"]["ttlSecondsAfterFinished"].is_number()
            && (self.is_job_that_is("Complete") || self.is_job_that_is("Failed"))
    }

    fn is_job_that_is(&self, condition: &str) -> bool {
        let mut conditions = self.last.object["status"]["conditions"].as_array().into_iter().flatten();
        self.last.kind.info().kind == "Job" && conditions.any(|it| it["type"] == condition && it["status"] == "True")
    }
}

fn values(fields: Fields) -> Values {
    fields.into_iter().map(|(path, value)| (fields::dotted(&path), value)).collect()
}

fn is_by_client(Change { user, .. }: &Change) -> bool {
    !["", "kube-apiserver"].contains(&user.as_str()) && !user.starts_with("system:")
}

/// Helm keeps each attempt to deploy a release in a Secret or a ConfigMap. Only the newest has an effect.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct HelmRevision {
    number: u64,
    release: String,
    status: String,
}

impl HelmRevision {
    fn of(change: &Change) -> Option<Self> {
        let label = |name: &str| change.object["metadata"]["labels"][name].as_str();
        label("owner").filter(|owner| *owner == "helm" && change.meta("name").starts_with("sh.helm.release."))?;
        Some(Self {
            number: label("version")?.parse().ok()?,
            release: format!("Helm release {}/{}", change.meta("namespace"), label("name")?),
            status: label("status")?.to_owned(),
        })
    }
}
