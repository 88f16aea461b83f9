//! Connects each workload to its Services, PodDisruptionBudgets and permissions.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::ops::Deref;

use squall_api::core::v1::ServiceSpec;
use squall_api::labels::{Labels, Selector};
use squall_api::limits::rounded_up;
use squall_api::policy::v1::PodDisruptionBudgetSpec;
use squall_workload::content::details::{Content, Details};
use squall_workload::knowledge::INFRASTRUCTURE;
use squall_workload::object::Object;

use super::cluster::constraints::Pin;
use super::cluster::placement::Placement;
use super::cluster::volumes::Disk;
use super::manifests::Manifests;
use super::permissions::{self, Permissions};
use super::rollout::ROLLOUT_HASH_LABEL;
use super::spec::WorkloadSpec;

/// The labels that the StatefulSet controller adds to each pod.
const ORDINAL_LABELS: [&str; 2] = ["apps.kubernetes.io/pod-index", "statefulset.kubernetes.io/pod-name"];

/// The workloads in the manifests, and the objects that select them. They refer to each other by index.
pub struct Links {
    pub workloads: Vec<LinkedWorkload>,
    pub services: Vec<Service>,
    pub budgets: Vec<Budget>,
}

/// A workload together with its Services, PodDisruptionBudgets, permissions and placement. It dereferences to its
/// [`WorkloadSpec`].
#[derive(Debug, Clone)]
pub struct LinkedWorkload {
    pub(super) spec: WorkloadSpec,
    /// Whether its selector also matches the pods of another object.
    pub shares_selector: bool,
    /// The indexes of the Services that select the pods.
    pub services: Vec<usize>,
    /// The indexes of the budgets that cover the pods.
    pub budgets: Vec<usize>,
    /// Where the pods can run, and the disks behind their volume claims.
    pub placement: Placement,
    /// The permissions of the workload's service account.
    pub permissions: Permissions,
}

/// A Service that selects its pods by label.
#[derive(Debug, Clone)]
pub struct Service {
    /// The object.
    pub object: Object,
    /// The Service's `spec`.
    pub spec: ServiceSpec,
    /// The indexes of the workloads that the Service selects.
    pub workloads: Vec<usize>,
    /// Whether the Service selects no pod in the manifests, not even a pod that is not tested.
    pub selects_nothing: bool,
    /// Whether the Service selects pods that are not tested.
    pub selects_untested: bool,
}

/// A PodDisruptionBudget.
#[derive(Debug, Clone)]
pub struct Budget {
    /// The object.
    pub object: Object,
    /// The budget's `spec`.
    pub spec: PodDisruptionBudgetSpec,
    /// The indexes of the workloads that the budget covers.
    pub workloads: Vec<usize>,
    /// The total number of pods of those workloads.
    pub pods: i32,
    /// Whether the budget also covers an unknown number of long-running pods that are not tested.
    pub covers_untested: bool,
}

impl Deref for LinkedWorkload {
    type Target = WorkloadSpec;

    fn deref(&self) -> &WorkloadSpec {
        &self.spec
    }
}

impl LinkedWorkload {
    /// Whether the manifest or the cluster keeps all pods on one node. A pod affinity does so if it selects the
    /// workload's own pods, or another workload that shares a volume claim with them.
    #[must_use]
    pub fn stays_on_one_node(&self) -> bool {
        self.restriction() == Some(Pin::Node)
            || self.placement.nodes.as_ref().is_some_and(|nodes| nodes.len() < 2)
            || self.same_node_terms().any(|term| self.is_selected_by(term.label_selector.as_ref()))
            || self.placement.disks.iter().any(|disk| disk.follows_other_user)
    }

    /// Whether the pods have a node selector for a custom label. Such a selector often pins the pods to one node.
    #[must_use]
    pub fn may_select_one_node(&self) -> bool {
        self.placement.nodes.is_none()
            && self.pod().node_selector.keys().any(|key| !INFRASTRUCTURE.node_group_labels.occurs_in(key))
    }

    /// Returns a disk that a second pod of the workload may be unable to use.
    #[must_use]
    pub fn contended_disk(&self) -> Option<&Disk> {
        self.contended_disks().next()
    }

    /// Returns the disks that any other pod may be unable to use while the workload runs.
    pub fn contended_disks(&self) -> impl Iterator<Item = &Disk> {
        let shared = self.placement.disks.iter().filter(|disk| disk.is_mounted && !disk.is_template);
        shared.filter(|disk| disk.is_for_one_pod || (disk.kind.attaches() && !self.stays_on_one_node()))
    }
}

impl Service {
    /// Whether the Service has no cluster IP.
    #[must_use]
    pub fn is_headless(&self) -> bool {
        self.spec.cluster_ip == "None"
    }
}

impl Budget {
    /// Returns how many evictions the budget allows when all pods are healthy. Kubernetes rounds both percentages up.
    #[must_use]
    pub fn allowed_evictions(&self) -> i32 {
        match (&self.spec.max_unavailable, &self.spec.min_available) {
            (Some(unavailable), _) => rounded_up(unavailable, self.pods),
            (None, Some(_)) if self.covers_untested => 1,
            (None, Some(available)) => self.pods.saturating_sub(rounded_up(available, self.pods)).max(0),
            (None, None) => self.pods,
        }
    }
}

/// The documents that have pods, indexed by namespace and label.
struct PodIndex {
    labels: BTreeMap<usize, Labels>,
    by_namespace: HashMap<String, Vec<usize>>,
    by_label: HashMap<[String; 3], Vec<usize>>,
}

impl PodIndex {
    fn new(manifests: &Manifests, specs: &[WorkloadSpec]) -> Self {
        let mut index = Self { labels: BTreeMap::new(), by_namespace: HashMap::new(), by_label: HashMap::new() };
        let documents = manifests.target.documents.iter().enumerate();
        let tested: HashMap<usize, &Labels> =
            specs.iter().map(|one| (one.object.document, &one.template.metadata.labels)).collect();
        let has_pods =
            |number: &usize| !manifests.superseded.contains(number) && !manifests.template_sources.contains(number);
        for (number, document) in documents.filter(|(number, _)| has_pods(number)) {
            let Some(labels) = tested.get(&number).copied().or_else(|| pod_labels(manifests.content(number))) else {
                continue;
            };
            let namespace = document.namespace_or(&manifests.target.namespace);
            index.by_namespace.entry(namespace.to_owned()).or_default().push(number);
            for (key, value) in labels {
                index.by_label.entry([namespace, key, value].map(str::to_owned)).or_default().push(number);
            }
            index.labels.insert(number, labels.clone());
        }
        index
    }

    /// Returns the indexes of the documents whose pods match `selector`. `required` holds labels that every match has.
    /// These labels only speed up the search.
    fn select(&self, namespace: &str, required: &Labels, selector: &Selector) -> Vec<usize> {
        let lists = required.iter().map(|(key, value)| self.by_label.get(&[namespace, key, value].map(str::to_owned)));
        let shortest =
            lists.min_by_key(|list| list.map_or(0, Vec::len)).unwrap_or_else(|| self.by_namespace.get(namespace));
        shortest.into_iter().flatten().copied().filter(|number| selector.matches(&self.labels[number])).collect()
    }
}

/// Returns the labels of the pods of any kind of object.
pub fn pod_labels(content: &Content) -> Option<&Labels> {
    Some(&content.pods.as_ref()?.template.metadata.labels).filter(|labels| !labels.is_empty())
}

/// Connects each workload to its Services and budgets.
pub fn connect(manifests: &Manifests, placed: Vec<(WorkloadSpec, Placement)>) -> Links {
    let (specs, placements): (Vec<_>, Vec<_>) = placed.into_iter().unzip();
    let pods = PodIndex::new(manifests, &specs);
    let (services, budgets) = (services(manifests, &specs, &pods), budgets(manifests, &specs, &pods));
    let accounts = permissions::by_account(manifests);
    let link = |(index, (spec, placement)): (usize, (WorkloadSpec, Placement))| {
        let selector = Selector::from_label_selector(Some(&spec.fields.selector)).unwrap_or_else(Selector::everything);
        let account = Some(spec.pod().service_account_name.as_str()).filter(|name| !name.is_empty());
        let account = [&spec.object.namespace, account.unwrap_or("default")].map(str::to_owned);
        LinkedWorkload {
            shares_selector: pods.select(&spec.object.namespace, &spec.fields.selector.match_labels, &selector).len()
                > 1,
            services: (0..services.len())
                .filter(|service| services[*service].workloads.binary_search(&index).is_ok())
                .collect(),
            budgets: (0..budgets.len())
                .filter(|budget| budgets[*budget].workloads.binary_search(&index).is_ok())
                .collect(),
            placement,
            permissions: accounts.get(&account).copied().unwrap_or_default(),
            spec,
        }
    };
    let workloads = specs.into_iter().zip(placements).enumerate().map(link).collect();
    Links { workloads, services, budgets }
}

fn services(manifests: &Manifests, specs: &[WorkloadSpec], pods: &PodIndex) -> Vec<Service> {
    let generated = specs.iter().filter_map(|one| one.custom.as_ref()?.service.as_ref());
    let phase_labels = specs.iter().filter_map(WorkloadSpec::rollout).flat_map(|it| &it.options.phase_labels);
    let runtime_labels: BTreeSet<&str> = phase_labels.map(String::as_str).chain(ORDINAL_LABELS).collect();
    let service = |object: &Object| {
        let mut spec = object.content.service()?.clone();
        // A Service exported from a cluster may select the hash label of Argo Rollouts. Ignore that label, because no
        // pod template has it.
        spec.selector.remove(ROLLOUT_HASH_LABEL);
        if spec.selector.is_empty() || spec.r#type == "ExternalName" {
            return None;
        }
        let documents = pods.select(&object.namespace, &spec.selector, &Selector::from_map(&spec.selector));
        let is_for_some_pods = spec.selector.keys().any(|label| runtime_labels.contains(label.as_str()));
        let workloads = workloads_of(specs, &documents);
        let selects_nothing = documents.is_empty() && !is_for_some_pods;
        let selects_untested = documents.len() > workloads.len();
        Some(Service { object: object.clone(), spec, workloads, selects_nothing, selects_untested })
    };
    manifests.objects_of("Service").chain(generated).filter_map(service).collect()
}

fn budgets(manifests: &Manifests, specs: &[WorkloadSpec], pods: &PodIndex) -> Vec<Budget> {
    let budget = |object: &Object| {
        let Details::Budget(spec) = &object.content.details else { return None };
        let selector = Selector::from_label_selector(spec.selector.as_ref())?;
        let required = spec.selector.as_ref().map(|selector| selector.match_labels.clone()).unwrap_or_default();
        let documents = pods.select(&object.namespace, &required, &selector);
        let workloads = workloads_of(specs, &documents);
        let is_long_running = |index: &&usize| !["Job", "CronJob"].contains(&manifests.document(**index).kind());
        let covers_untested = documents.iter().filter(is_long_running).count() > workloads.len();
        let pods = workloads.iter().fold(0, |sum: i32, index| sum.saturating_add(specs[*index].replicas));
        Some(Budget { object: object.clone(), spec: (**spec).clone(), workloads, pods, covers_untested })
    };
    manifests.objects_of("PodDisruptionBudget").filter_map(budget).collect()
}

/// Maps the indexes of documents to the indexes of their workloads. `specs`, `documents` and the result are all in
/// document order.
fn workloads_of(specs: &[WorkloadSpec], documents: &[usize]) -> Vec<usize> {
    documents.iter().filter_map(|index| specs.binary_search_by_key(index, |spec| spec.object.document).ok()).collect()
}
