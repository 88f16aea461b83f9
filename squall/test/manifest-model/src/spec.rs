//! The description of one workload, taken from its manifest, its autoscaler and the user's settings. Nothing here
//! depends on other workloads.

use std::path::Path;
use std::time::Duration;

use squall_api::core::v1::{Container, PodSpec, PodTemplateSpec};
use squall_api::intstr::IntOrString;
use squall_api::labels::Selector;
use squall_api::limits::Limits;
use squall_api::metav1::v1::LabelSelector;
use squall_lab::scenario::WorkloadKind;
use squall_workload::content::workload::{UpdateFields, WorkloadFields};
use squall_workload::knowledge::NAMES;
use squall_workload::object::Object;
use squall_workload::service_ports;

use super::custom::{Custom, Dialect, Field};
use super::facts::Facts;
use super::reading::autoscalers::Autoscaler;
use super::rollout::{ROLLOUT_HASH_LABEL, Rollout};

/// The threshold for long requests. If the app usually takes this long to respond, all its requests count as long.
const LONG_REQUEST: Duration = Duration::from_secs(2);

/// What the manifests and the user say about a workload.
#[derive(Debug, Clone)]
pub struct WorkloadSpec {
    /// The name in reports, such as `web`. If several workloads share a name, the namespace and an index are appended,
    /// as in `web-shop-3`.
    pub title: String,
    /// The kind of `object`.
    pub kind: WorkloadKind,
    /// The object, with Kubernetes' defaults. For a custom kind such as an Argo Rollout, this is the equivalent
    /// built-in workload, which Squall tests instead.
    pub object: Object,
    /// How the manifest's custom object maps to `object`; `None` for a built-in kind.
    pub custom: Option<Custom>,
    /// The minimum number of pods: `spec.replicas`, or the minimum of the autoscaler.
    pub replicas: i32,
    /// `spec.replicas`, if the manifest sets it.
    pub declared_replicas: Option<i32>,
    /// `spec.template`.
    pub template: PodTemplateSpec,
    /// How a new version replaces the pods.
    pub strategy: Strategy,
    /// The other fields of `spec`.
    pub fields: WorkloadFields,
    /// What the user has stated about the app, such as its response time.
    pub facts: Facts,
    /// The names by which `squall.yaml` can refer to the workload.
    pub(crate) names: Vec<String>,
    /// The autoscaler that targets the workload.
    pub autoscaler: Option<Autoscaler>,
}

/// How a new version replaces the pods of a workload.
#[derive(Debug, Clone, PartialEq)]
pub enum Strategy {
    /// A Deployment replaces a few pods at a time.
    Rolling {
        /// `maxSurge`.
        max_surge: IntOrString,
        /// `maxUnavailable`.
        max_unavailable: IntOrString,
    },
    /// A Deployment removes all pods before it creates new ones.
    Recreate,
    /// A StatefulSet or a DaemonSet replaces one pod after the other.
    InPlace,
    /// Pods are replaced manually or by an operator: `OnDelete`, or a partition.
    Manual,
}

impl WorkloadSpec {
    /// Returns this workload's key under `apps` in `squall.yaml`. The key matches no other workload.
    #[must_use]
    pub fn app_key(&self) -> String {
        let Object { namespace, name, .. } = &self.object;
        if self.title == *name { name.clone() } else { format!("{namespace}/{name}") }
    }

    /// Returns the pod spec.
    #[must_use]
    pub fn pod(&self) -> &PodSpec {
        &self.template.spec
    }

    /// Returns the containers that run as long as the pod: the ordinary ones and the native sidecars.
    pub fn running_containers(&self) -> impl Iterator<Item = &Container> {
        service_ports::running_containers(self.pod())
    }

    /// Returns `maxSurge` and `maxUnavailable` as numbers of pods; `None` unless the strategy is a rolling update.
    #[must_use]
    pub fn limits(&self) -> Option<Limits> {
        let Strategy::Rolling { max_surge, max_unavailable } = &self.strategy else { return None };
        Some(Limits::resolve(self.replicas, max_surge, max_unavailable))
    }

    /// Returns `terminationGracePeriodSeconds`.
    #[must_use]
    pub fn grace_seconds(&self) -> i64 {
        self.pod().termination_grace_period_seconds.unwrap_or(30)
    }

    /// Whether `selector` matches the workload's pods.
    #[must_use]
    pub fn is_selected_by(&self, selector: Option<&LabelSelector>) -> bool {
        Selector::from_label_selector(selector).is_some_and(|selector| selector.matches(&self.template.metadata.labels))
    }

    /// Returns the names of the volume claims that all pods of the workload share.
    pub fn claims(&self) -> impl Iterator<Item = &str> {
        let claims =
            self.pod().volumes.iter().filter_map(|volume| volume.volume_source.persistent_volume_claim.as_ref());
        claims.map(|claim| claim.claim_name.as_str())
    }

    /// Whether the workload keeps data in a volume that has no claim. Examples of such a volume are a disk, a network
    /// file system and a host directory.
    #[must_use]
    pub fn has_inline_disk(&self) -> bool {
        let mut directories = self.pod().volumes.iter().filter_map(|volume| volume.volume_source.host_path.as_ref());
        let is_system = |path: &str| NAMES.node_system_paths.iter().any(|system| Path::new(path).starts_with(system));
        self.object.content.pods.as_ref().is_some_and(|pods| pods.has_inline_disk)
            || directories.any(|directory| !is_system(&directory.path))
    }

    /// Whether the workload runs a single pod in the whole cluster.
    #[must_use]
    pub fn has_one_pod(&self) -> bool {
        self.kind != WorkloadKind::DaemonSet && self.replicas == 1
    }

    /// Returns the number of the container port `port`; `None` for a name that no container declares.
    #[must_use]
    pub fn resolve_port(&self, port: &IntOrString) -> Option<i32> {
        service_ports::resolve(self.pod(), port)
    }

    /// Returns the container that declares the port `number`, or else the container whose probes use the port.
    #[must_use]
    pub fn owner_of_port(&self, number: i32) -> Option<&Container> {
        service_ports::owner(self.pod(), number)
    }

    /// Returns how long the longest request takes; `None` if all requests are short.
    #[must_use]
    pub fn longest_request(&self) -> Option<Duration> {
        let usual = self.facts.answers_in.filter(|time| *time >= LONG_REQUEST);
        self.facts.traffic.longest_request.filter(|time| !time.is_zero()).max(usual)
    }

    /// Returns the kind as the manifest states it, which may be a custom kind.
    #[must_use]
    pub fn kind_name(&self) -> &str {
        self.custom.as_ref().map_or(self.object.kind_name(), |custom| &custom.kind)
    }

    /// Returns the strategy of an Argo Rollout.
    #[must_use]
    pub fn rollout(&self) -> Option<&Rollout> {
        let Dialect::Rollout(rollout) = &self.custom.as_ref()?.dialect else { return None };
        Some(rollout)
    }

    /// Translates `pointer`, a JSON pointer into [`Self::object`], to the corresponding field in the user's manifests.
    /// The field need not exist.
    #[must_use]
    pub fn field(&self, pointer: &str) -> Field {
        let own = |pointer| Field { document: self.object.document, pointer };
        let Some(custom) = &self.custom else { return own(pointer.to_owned()) };
        if let Some(rest) = pointer.strip_prefix("/spec/template") {
            return Field { pointer: format!("{}{rest}", custom.template.pointer), ..custom.template };
        }
        let limit = custom.limits_pointer().zip(pointer.strip_prefix("/spec/strategy/rollingUpdate"));
        let in_spec = pointer.strip_prefix("/spec").map(|rest| (custom.spec.as_str(), rest));
        let (parent, rest) = limit.or(in_spec).unwrap_or(("", pointer));
        own(format!("{parent}{rest}"))
    }

    /// Returns the pod label that distinguishes the versions of a Deployment or a Rollout; `None` for other kinds.
    #[must_use]
    pub fn template_hash_label(&self) -> Option<&'static str> {
        match &self.custom {
            None => (self.object.kind_name() == "Deployment").then_some("pod-template-hash"),
            Some(_) => self.rollout().map(|_| ROLLOUT_HASH_LABEL),
        }
    }
}

impl Strategy {
    pub(super) fn of(update: &UpdateFields, kind: WorkloadKind) -> Self {
        match kind {
            WorkloadKind::Deployment if update.method == "Recreate" => Self::Recreate,
            WorkloadKind::Deployment => {
                Self::Rolling { max_surge: update.max_surge.clone(), max_unavailable: update.max_unavailable.clone() }
            }
            _ if update.partition > 0 || update.method == "OnDelete" => Self::Manual,
            WorkloadKind::StatefulSet | WorkloadKind::DaemonSet => Self::InPlace,
        }
    }
}
