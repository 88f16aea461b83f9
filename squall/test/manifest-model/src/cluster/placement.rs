//! Predicts which nodes can run the pods of each workload, how many pods fit, and how their claims behave.
//!
//! The *stated nodes* are the nodes of the user's cluster, as `squall.yaml` describes them. The *test nodes* represent
//! the stated nodes in the test cluster.

use std::collections::{BTreeSet, HashMap};

use squall_api::core::v1::{NodeSelectorRequirement, PodAffinityTerm, PodSpec, Toleration};
use squall_api::kinds::pod_spec::pod_requests;
use squall_api::node_affinity;
use squall_api::quantity::Milli;
use squall_lab::scenario::WorkloadKind;
use squall_scheduling::taints;

use super::constraints::Pin;
use super::shape::{Amount, Amounts, ClusterShape, HOSTNAME_LABEL, TestNode};
use super::test_nodes::Pool;
use super::volumes::{Disk, Storage};
use crate::manifests::Manifests;
use crate::spec::WorkloadSpec;

/// The maximum number of pods that a workload is tested with. A workload that needs a pod on every test node is exempt.
pub const MAX_REPLICAS: i32 = 8;

/// Where the pods of a workload can run in the user's cluster, and how many of them fit.
#[derive(Debug, Clone, Default)]
pub struct Placement {
    /// The workload's ReadWriteOnce and ReadWriteOncePod claims.
    pub disks: Vec<Disk>,
    /// The CPU and memory that each pod requests.
    pub requests: Amounts,
    /// The indexes of the test nodes that can run the pods; `None` if there are no stated nodes.
    pub nodes: Option<Vec<usize>>,
    /// Whether a pod that fits on no test node would also be unschedulable in the user's cluster.
    pub is_conclusive: bool,
    /// The number of pods that the stated nodes would hold if they were empty; `None` if there is no limit.
    pub capacity: Option<i32>,
    /// Whether the stated nodes have no room for a surge pod.
    pub is_full: bool,
    /// How many nodes or zones the workload can use. Set only if it is limited to one pod per node or per zone.
    pub(crate) domains: Option<Domains>,
}

/// The number of usable nodes or zones, for a workload that is limited to one pod per node or per zone.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Domains {
    /// The number in the user's cluster; `None` if it is unknown.
    pub real: Option<i32>,
    /// The number in the test cluster.
    pub tested: i32,
}

/// Why no rollout of a workload can finish.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Hang {
    /// Several pods need a volume that only one pod can use. Not even the first version becomes available.
    SeveralPodsOnDisk,
    /// The new pod needs a volume that the old pod holds.
    DiskInUse,
    /// Each node or zone has an old pod that keeps the new pod away.
    NoSpareDomain,
    /// The old pods leave no room on the nodes.
    NoCapacity,
}

/// Chooses the test nodes of `cluster`, and returns each workload with its placement. Skips any DaemonSet that would
/// run on none of the stated nodes.
pub fn place(
    manifests: &mut Manifests,
    cluster: &mut ClusterShape,
    all: Vec<WorkloadSpec>,
) -> Vec<(WorkloadSpec, Placement)> {
    let pools = cluster.pools();
    let (mut specs, mut needs) = (Vec::new(), Vec::new());
    for spec in all {
        let need = eligible_pools(&spec, &pools);
        if cluster.is_stated() && need.is_empty() && spec.kind == WorkloadKind::DaemonSet {
            manifests.skip(spec.object.document, "no node of the stated cluster runs this DaemonSet");
        } else {
            needs.push(need);
            specs.push(spec);
        }
    }
    let chosen = cluster.is_stated().then(|| cluster.choose_test_nodes(&pools, &needs));
    let rest = unrequested(cluster, &specs);
    let storage = Storage::new(cluster, &manifests.objects);
    let mut users: ClaimUsers<'_> = HashMap::new();
    for spec in &specs {
        spec.claims().for_each(|claim| users.entry([&spec.object.namespace, claim]).or_default().push(spec));
    }
    let placements = specs.iter().zip(&needs).map(|(spec, need)| {
        let disks = disks(spec, &storage, &users);
        let Some(chosen) = &chosen else {
            let is_conclusive =
                spec.declared_replicas > Some(1) && spec.restriction() == Some(Pin::Node) && spec.exclusion().is_some();
            return Placement { disks, requests: requests(spec.pod()), is_conclusive, ..Placement::default() };
        };
        let nodes = (0..chosen.len()).filter(|node| need.contains(&chosen[*node])).collect();
        let usable: Vec<&Pool> = need.iter().map(|pool| &pools[*pool]).collect();
        let placement = on_stated_nodes(spec, cluster, &usable, nodes);
        let is_exhausted = !need.is_empty() && pods_within(rest, placement.requests) == Some(0);
        Placement { disks, is_full: placement.is_full || is_exhausted, ..placement }
    });
    let placements: Vec<Placement> = placements.collect();
    specs.into_iter().zip(placements).collect()
}

/// Returns an upper bound on the free resources of the stated nodes while all workloads run.
fn unrequested(cluster: &ClusterShape, specs: &[WorkloadSpec]) -> Amounts {
    let rest = |resource: fn(Amounts) -> Option<Amount>| {
        let total = |sum: i128, amount: Amount, count: i128| sum.saturating_add(amount.0.0.saturating_mul(count));
        let mut groups = cluster.nodes.iter();
        let offered =
            groups.try_fold(0, |sum, group| Some(total(sum, resource(group.allocatable)?, group.count.into())))?;
        let requested = specs.iter().fold(0, |sum, workload| {
            resource(requests(workload.pod())).map_or(sum, |amount| total(sum, amount, workload.replicas.into()))
        });
        (!cluster.autoscaled).then_some(Amount(Milli(offered.saturating_sub(requested).max(0))))
    };
    Amounts { cpu: rest(|amounts| amounts.cpu), memory: rest(|amounts| amounts.memory) }
}

/// The workloads that use each claim, by the claim's namespace and name.
type ClaimUsers<'a> = HashMap<[&'a str; 2], Vec<&'a WorkloadSpec>>;

/// Returns a workload's ReadWriteOnce and ReadWriteOncePod claims. A claim that the manifests do not define is assumed
/// to work on all nodes, and is left out.
fn disks<'a>(workload: &'a WorkloadSpec, storage: &Storage<'a>, users: &ClaimUsers<'a>) -> Vec<Disk> {
    let pod = workload.pod();
    let templates = workload.fields.claim_templates.iter();
    let mut disks: Vec<Disk> =
        templates.clone().filter_map(|claim| Some(Disk { is_template: true, ..storage.disk(claim)? })).collect();
    // A claim template replaces the volume of the same name.
    let is_replaced = |name: &str| templates.clone().any(|claim| claim.name == name);
    for volume in pod.volumes.iter().filter(|volume| !is_replaced(&volume.name)) {
        let Some(source) = &volume.volume_source.persistent_volume_claim else { continue };
        let key = [workload.object.namespace.as_str(), source.claim_name.as_str()];
        let Some(disk) = storage.claim(key).and_then(|claim| storage.disk(claim)) else { continue };
        let others = users.get(&key).into_iter().flatten().filter(|user| user.title != workload.title);
        let other = others.clone().next();
        let is_mounted = pod.containers.iter().chain(&pod.init_containers).any(|container| {
            container.volume_mounts.iter().any(|mount| mount.name == volume.name)
                || container.volume_devices.iter().any(|device| device.name == volume.name)
        });
        let selects_other =
            |term: &PodAffinityTerm| others.clone().any(|it| it.is_selected_by(term.label_selector.as_ref()));
        let follows_other_user = workload.same_node_terms().any(selects_other);
        disks.push(Disk { is_mounted, follows_other_user, other_user: other.map(|user| user.title.clone()), ..disk });
    }
    disks
}

/// Returns what a pod requests. A missing request defaults to the limit.
fn requests(pod: &PodSpec) -> Amounts {
    let mut pod = pod.clone();
    for container in pod.containers.iter_mut().chain(&mut pod.init_containers) {
        let resources = &mut container.resources;
        for (name, limit) in &resources.limits {
            resources.requests.entry(name.clone()).or_insert_with(|| limit.clone());
        }
    }
    let totals = pod_requests(&pod, &[]);
    let amount = |name: &str| totals.get(name).copied().filter(|amount| amount.0 > 0).map(Amount);
    Amounts { cpu: amount("cpu"), memory: amount("memory") }
}

/// Adapts a pod to the test nodes that represent the stated nodes. Removes any selection of nodes by name, because test
/// nodes have other names. Adds tolerations for the extended resources that the pod uses, as the admission plugin
/// `ExtendedResourceToleration` does.
pub fn without_node_names(pod: &mut PodSpec) {
    pod.node_selector.remove(HOSTNAME_LABEL);
    let affinity = pod.affinity.as_mut().and_then(|affinity| affinity.node_affinity.as_mut());
    let required = affinity.and_then(|nodes| nodes.required_during_scheduling_ignored_during_execution.as_mut());
    for term in required.into_iter().flat_map(|required| &mut required.node_selector_terms) {
        term.match_fields.clear();
        term.match_expressions.retain(|expression| expression.key != HOSTNAME_LABEL);
        // An empty term would match no node, so add a requirement that every node meets.
        let (key, operator) = (HOSTNAME_LABEL.to_owned(), "Exists".to_owned());
        term.match_expressions.push(NodeSelectorRequirement { key, operator, values: Vec::new() });
    }
    let resources = pod.containers.iter().flat_map(|container| container.resources.limits.keys());
    let extended: BTreeSet<String> = resources.filter(|name| name.contains('/')).cloned().collect();
    pod.tolerations.extend(extended.into_iter().map(|key| Toleration {
        key,
        operator: "Exists".to_owned(),
        effect: "NoSchedule".to_owned(),
        ..Toleration::default()
    }));
}

/// Returns the indexes of the node pools that could run a pod of the workload if their nodes were empty.
fn eligible_pools(workload: &WorkloadSpec, pools: &[Pool]) -> BTreeSet<usize> {
    let mut pod = workload.pod().clone();
    without_node_names(&mut pod);
    let requests = requests(&pod);
    let is_eligible = |node: &TestNode| {
        // A DaemonSet creates a pod even for a node that is too small.
        let is_large_enough =
            workload.kind == WorkloadKind::DaemonSet || pods_within(node.allocatable, requests) != Some(0);
        is_large_enough
            && node_affinity::allows(&pod, &node.node)
            && taints::untolerated(&pod, &node.node).next().is_none()
    };
    (0..pools.len()).filter(|index| is_eligible(&pools[*index].template)).collect()
}

/// Returns how many pods fit into `room`; `None` if there is no limit.
fn pods_within(room: Amounts, requests: Amounts) -> Option<i32> {
    let pairs = room.by_name().into_iter().zip(requests.by_name());
    let counts = pairs.filter_map(|((_, room), (_, request))| room?.0.checked_div(request?.0));
    counts.min().map(|count| i32::try_from(count).unwrap_or(i32::MAX))
}

/// Returns the placement on stated nodes. `pools` and `nodes` are the pools and the test nodes that can run the pods.
fn on_stated_nodes(
    workload: &WorkloadSpec,
    cluster: &ClusterShape,
    pools: &[&Pool],
    mut nodes: Vec<usize>,
) -> Placement {
    let requests = requests(workload.pod());
    let is_pinned = workload.restriction() == Some(Pin::Node);
    nodes.truncate(if is_pinned { 1 } else { usize::MAX });
    let is_daemon = workload.kind == WorkloadKind::DaemonSet;
    let may_grow = cluster.autoscaled && !pools.is_empty() && !is_daemon;
    let size = |pool: &Pool| i32::try_from(pool.count).unwrap_or(i32::MAX);
    let capacity = pools.iter().try_fold(0_i32, |sum, pool| {
        Some(sum.saturating_add(pods_within(pool.template.allocatable, requests)?.saturating_mul(size(pool))))
    });
    let capacity = capacity.filter(|_| !may_grow && !is_daemon);
    let is_full = |pool: &&Pool| pods_within(pool.template.free, requests) == Some(0);
    let is_full = match is_daemon {
        true => pools.iter().any(is_full),
        false => pools.iter().all(is_full) || capacity.is_some_and(|capacity| capacity <= workload.replicas),
    };
    let domains_of = |key: &str| {
        if key == HOSTNAME_LABEL {
            let real = if is_pinned { 1 } else { pools.iter().map(|pool| size(pool)).sum() };
            let tested = i32::try_from(nodes.len()).unwrap_or(i32::MAX);
            return Some(Domains { real: Some(real).filter(|_| is_pinned || !may_grow), tested });
        }
        // A node without the label is in no topology domain, so it can run any number of pods.
        let real: BTreeSet<&str> = pools.iter().map(|pool| pool.template.label(key)).collect::<Option<_>>()?;
        let tested: BTreeSet<_> = nodes.iter().map(|node| cluster.test_nodes()[*node].label(key)).collect();
        Some(Domains { real: i32::try_from(real.len()).ok(), tested: i32::try_from(tested.len()).ok()? })
    };
    let terms = workload.self_anti_affinity().map(|(_, term)| term.topology_key.as_str());
    let keys: BTreeSet<&str> = terms.chain(workload.host_port().map(|_| HOSTNAME_LABEL)).collect();
    let domains = keys.into_iter().filter_map(domains_of).min_by_key(|domains| domains.real.unwrap_or(i32::MAX));
    let has_too_few = domains.and_then(|domains| domains.real).is_some_and(|real| real < workload.replicas);
    Placement {
        disks: Vec::new(),
        requests,
        // Workloads that are pinned to different real nodes may share one test node, so a lack of room on that node
        // proves nothing about the user's cluster.
        is_conclusive: (cluster.is_copied() && !is_pinned) || pools.is_empty() || has_too_few,
        capacity,
        is_full: is_full && !may_grow && !pools.is_empty(),
        domains: domains.filter(|domains| domains.tested > 0),
        nodes: Some(nodes),
    }
}
