//! A [`Plan`] is the complete input of a simulation. It has no line numbers, so rearranging files does not change it.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use serde_json::Value;
use squall_api::labels::Labels;
use squall_objects::ObjectId;
use squall_objects::hosts::Hosts;
use squall_workload::fact::Premise;
use squall_workload::program::{Address, Handler, Lifetime, Program};
use squall_workload::release::{ComponentKind, Resolver};
use squall_workload::site::Site;

use crate::failure::{Event, Failure};

/// The number of nodes. The last node runs only DaemonSet pods and the test's own client pod.
pub const NODES: usize = 4;
/// The maximum number of simulated pods for a StatefulSet or a quorum.
pub const MAX_MEMBERS: usize = 7;
/// The label that tells which [`Component`] a pod belongs to.
pub const COMPONENT_LABEL: &str = "squall.test/component";
/// The text that replaces secret and unknown values in the test cluster.
pub const PLACEHOLDER: &str = "squall-unknown";
/// The storage class of all PersistentVolumeClaims. Any node can mount a volume of this class.
pub const STORAGE_CLASS: &str = "squall-test";

/// The old and the new version of an application, and the events to simulate.
#[derive(Debug, Serialize, Deserialize)]
pub struct Plan {
    pub(crate) old: Option<Version>,
    pub(crate) new: Version,
    pub(crate) hosts: Hosts,
    /// The events after [`Event::Deploy`].
    pub(crate) events: Vec<Event>,
    /// Whether the deploy tool always waits for workloads before its next step. Helm does so only with `--wait`.
    pub(crate) always_waits: bool,
    /// The workloads and Jobs that nothing waits for, and about which nothing is reported.
    pub(crate) left_out: BTreeSet<ObjectId>,
}

/// One version of an application.
#[derive(Debug, Serialize, Deserialize)]
pub struct Version {
    /// The objects that run no pods, such as ConfigMaps and Services.
    pub objects: Vec<Manifest>,
    pub components: Vec<Component>,
    /// The Services, by `NAME.NAMESPACE`.
    pub services: BTreeMap<String, Service>,
    pub entries: Vec<Entry>,
    /// How certain it is that the user's cluster blocks the same connections as the simulation does. The simulation may
    /// lack some facts that the network policies depend on.
    pub policy_premise: Premise,
    /// The failures that the manifests show without a simulation.
    pub failures: Vec<Failure>,
}

/// A step of the deploy tool: a phase (such as Helm's pre-upgrade hooks), and a position within that phase (an Argo CD
/// sync wave or a Helm hook weight).
pub type Step = (u8, i64);

/// An object for the test cluster.
#[derive(Debug, Serialize, Deserialize)]
pub struct Manifest {
    /// The user's object from which this one is derived.
    pub id: ObjectId,
    pub json: Value,
    /// When it is applied in an installation, in an upgrade, and in a rollback.
    pub install: Option<Step>,
    pub upgrade: Option<Step>,
    pub rollback: Option<Step>,
    pub removal: Removal,
}

/// What happens to an object in the cluster after it is removed from the manifests.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Removal {
    /// The deploy tool deletes it.
    Pruned,
    /// The deploy tool leaves it in the cluster, but a new cluster would not have it.
    LeftBehind,
    /// It stays, or is assumed to come from somewhere else.
    Kept,
}

/// A workload, a Job or a CronJob.
#[derive(Debug, Serialize, Deserialize)]
pub struct Component {
    pub manifest: Manifest,
    pub kind: ComponentKind,
    /// What it is called in the old version, or else its own identity.
    pub old_id: ObjectId,
    /// The value of [`COMPONENT_LABEL`].
    pub label: String,
    /// A hash that changes whenever the pods or their configuration change.
    pub revision: String,
    /// The number of pods in the test cluster.
    pub pods: usize,
    /// Where the pod spec is in the manifests.
    pub site: Site,
    pub programs: Vec<Program>,
    /// The workloads that its long-running containers call.
    pub callees: BTreeSet<ObjectId>,
    pub membership: Option<Membership>,
    pub resolver: Resolver,
    /// The ServiceAccount, if the pods get its token.
    pub account: Option<String>,
    /// The permissions of the old version's ServiceAccount. Each premise says how certain it is that the app fails
    /// without that permission.
    pub permissions: Vec<(Permission, Premise)>,
    /// How many pods may be evicted at once, according to the workload's PodDisruptionBudget.
    pub budget: Option<i32>,
    /// Whether it is a Job that is deleted after it has completed.
    pub is_cleaned_up: bool,
    /// The longest time for which a healthy pod may show no progress.
    pub patience: Duration,
}

/// How the pods of a workload depend on each other.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub enum Membership {
    /// The workload is available while a majority of its members are up.
    Quorum {
        members: usize,
        /// From this event on, a member becomes ready only if there is a quorum.
        gated_from: Option<Event>,
        /// The headless Service through which the members find each other.
        service: Option<String>,
        premise: Premise,
    },
    /// Only the pod that has run longest is ready.
    Leader(Premise),
}

/// A request to the apiserver.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Permission {
    pub namespace: String,
    pub group: String,
    pub resource: String,
    /// The name of the object; empty for all.
    pub name: String,
    pub verb: String,
}

/// What the manifests say about a Service.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Service {
    pub tcp_ports: Vec<u16>,
    pub other_ports: Vec<u16>,
    pub is_headless: bool,
    /// Whether its pods are not in the manifests.
    pub is_external: bool,
    /// The workloads that it selects.
    pub workloads: BTreeSet<ObjectId>,
    /// `Some` if the Service has `internalTrafficPolicy: Local`, and some nodes may run none of its pods. A caller on
    /// such a node cannot reach the Service. The premise says how certain it is that a caller runs there.
    pub node_local: Option<Premise>,
}

/// A request that the test's own client sends. It goes to a Service port, to the backend of a route, or to a Service
/// that the apiserver calls, such as a webhook.
#[derive(Debug, Serialize, Deserialize)]
pub struct Entry {
    pub site: Site,
    pub address: Address,
    /// The labels of the pods that may get the request.
    pub subset: Labels,
}

impl Plan {
    /// Returns when the deploy tool applies an object; `None` if it does not.
    pub(crate) const fn step(&self, manifest: &Manifest) -> Option<Step> {
        if self.old.is_some() { manifest.upgrade } else { manifest.install }
    }

    /// Returns the objects that the change removes from the manifests, but not from the cluster.
    pub(crate) fn leftovers(&self) -> impl Iterator<Item = &Manifest> {
        let removed = self.old.iter().flat_map(|old| old.dropped_by(&self.new));
        removed.filter(|manifest| manifest.removal == Removal::LeftBehind)
    }

    /// Returns the names of the workloads in the new version that call `id`, directly or indirectly.
    #[must_use]
    pub fn callers(&self, id: &ObjectId) -> Vec<String> {
        let mut found = vec![id];
        let mut next = 0;
        while let Some(callee) = found.get(next).copied() {
            let workloads =
                self.new.of_kind(ComponentKind::Workload).filter(|it| it.pods > 0 && it.callees.contains(callee));
            found.extend(Vec::from_iter(workloads.map(Component::id).filter(|id| !found.contains(id))));
            next += 1;
        }
        found.iter().skip(1).map(|id| id.name.clone()).collect()
    }
}

impl Version {
    pub fn manifests(&self) -> impl Iterator<Item = &Manifest> {
        self.objects.iter().chain(self.components.iter().map(|component| &component.manifest))
    }

    /// Returns the objects that `next` lacks.
    pub fn dropped_by<'a>(&'a self, next: &'a Self) -> impl Iterator<Item = &'a Manifest> {
        let key = |manifest: &'a Manifest| (manifest.json["kind"].as_str(), &manifest.id.namespace, &manifest.id.name);
        let kept: BTreeSet<_> = next.manifests().map(key).collect();
        self.manifests().filter(move |manifest| !kept.contains(&key(manifest)))
    }

    pub fn of_kind(&self, kind: ComponentKind) -> impl Iterator<Item = &Component> {
        self.components.iter().filter(move |component| component.kind == kind)
    }
}

impl Component {
    /// Returns whether a pod's behavior may depend on earlier pods or on other running pods. A replacement pod may then
    /// behave differently from the first pod.
    pub fn has_state(&self) -> bool {
        let depends = |program: &Program| {
            program.has_script
                || program.lifetime != Lifetime::Server
                || !program.data.is_empty()
                || program.handlers.iter().any(|(name, it)| name != "preStop" && matches!(it, Handler::Run(_)))
        };
        self.membership.is_some() || self.programs.iter().any(depends)
    }

    pub const fn id(&self) -> &ObjectId {
        &self.manifest.id
    }
}

/// Returns the image name that a container has in the test cluster.
pub fn image(revision: &str, container: &str) -> String {
    format!("squall.test/{revision}:{container}")
}

/// Returns a hash of `value`, as 16 hexadecimal digits for use in names.
pub fn digest(value: &impl std::hash::Hash) -> String {
    let mut hasher = std::hash::DefaultHasher::new();
    value.hash(&mut hasher);
    format!("{:016x}", std::hash::Hasher::finish(&hasher))
}
