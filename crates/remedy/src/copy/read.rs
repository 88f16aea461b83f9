//! Reads the objects for the simulated copy of a cluster. This module sends only get and list requests, and never asks
//! for the data of a Secret.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, ensure};
use futures_util::future::try_join_all;
use squall_api::core::v1::{PersistentVolumeClaim, Pod};
use squall_api::kinds::OneKind;
use squall_api::meta::controller_of;
use squall_api::policy::v1::PodDisruptionBudget;
use squall_api::{Kind, Object, disruption};
use squall_client::{Client, ResourceRef};
use squall_why::{Clients, Diagnosis, Target};

use crate::objects::{claims, described_pod, field, get, is_evictable, is_workload, list, selector};
use crate::operation::Operation;

/// The maximum length of a chain of owners. For example, a pod belongs to a ReplicaSet, which belongs to a Deployment.
const MAX_OWNERS: usize = 2;
const MAX_NODES_FOR_ONE_RESPONSE: usize = 400;
/// The annotation with which `rolling-update` links a ReplicationController to its replacement.
const NEXT_CONTROLLER: &str = "kubectl.kubernetes.io/next-controller-id";

/// The objects as the cluster returned them.
#[derive(Debug, Default)]
pub struct Originals {
    pub operation: Operation,
    /// The objects whose rollout must complete.
    ///
    /// For a rollout, this is the top owner of the diagnosed object, such as a pod's Deployment. A `rolling-update` has
    /// two subjects: the old and the new ReplicationController. For a Helm release or a drain, the subjects are the
    /// affected workloads.
    pub subjects: Vec<Target>,
    /// The `subjects` and the objects that the proposed fixes change, with their owners and revisions.
    pub involved: Vec<Object>,
    /// All pods of the cluster.
    pub pods: Vec<Pod>,
    /// Nodes, classes, policies, storage and configuration.
    pub environment: Vec<Object>,
    /// Whether `environment` has the names of the Secrets.
    pub knows_secrets: bool,
}

/// Reads the objects that the diagnosed operation, such as a rollout or a drain, depends on. `targets` names the
/// objects that the proposed fixes change.
pub async fn read(source: Clients<'_>, diagnosis: &Diagnosis, targets: BTreeSet<&Target>) -> anyhow::Result<Originals> {
    let client = source.objects;
    let kind = diagnosis.object.kind();
    ensure!(
        is_subject(kind)
            || kind.info().kind == "PersistentVolume"
            || matches!(Operation::of(&diagnosis.object), Operation::Release | Operation::Drain),
        "the simulation does not reproduce the state of {}",
        kind.info().plural_group()
    );
    // Read the nodes first. If the user may not list them, this fails early, before the slow listing of all pods.
    let nodes = list(client, "nodes", "", "").await?;
    let rest = async {
        let mut originals = read_involved(client, diagnosis, targets).await?;
        read_environment(source, &mut originals).await?;
        anyhow::Ok(originals)
    };
    let (mut originals, pods) = tokio::try_join!(rest, all_pods(client, nodes.len()))?;
    originals.environment.extend(nodes);
    originals.pods = pods.into_iter().filter_map(|pod| Pod::try_from(pod).ok()).collect();
    Ok(originals)
}

/// Lists all pods, preferably from the apiserver's cache, which is faster than etcd. A large cluster is read from etcd
/// in pages instead, because the cache sends everything in one response.
async fn all_pods(client: &Client, nodes: usize) -> anyhow::Result<Vec<Object>> {
    if nodes <= MAX_NODES_FOR_ONE_RESPONSE
        && let Ok((_, pods)) = client.list(&ResourceRef::collection(Kind::Pod, ""), "", "", "0").await
    {
        return Ok(pods);
    }
    list(client, "pods", "", "").await
}

fn is_subject(kind: Kind) -> bool {
    is_workload(kind) || [Kind::Pod, PersistentVolumeClaim::kind()].contains(&kind)
}

/// Finds the `subjects` of the diagnosed operation, and reads the objects that lead to them. For a drain, for example,
/// it follows each pod on the node to its ReplicaSet and Deployment.
async fn read_subjects(client: &Client, diagnosis: &Diagnosis) -> anyhow::Result<Originals> {
    let Diagnosis { object, snapshot, .. } = diagnosis;
    let (operation, meta) = (Operation::of(object), object.meta());
    let (mut subjects, mut involved) = (Vec::new(), Vec::new());
    match operation {
        Operation::Rollout => {
            involved = with_owners(client, object.clone()).await?;
            let top = involved.last().context("the object is missing from its own chain of owners")?;
            let partners = rolling_update_partners(client, top).await?;
            subjects.extend(std::iter::once(top).chain(&partners).map(Target::from));
            involved.extend(partners);
        }
        Operation::Deletion => {
            subjects.push(object.into());
            involved.push(object.clone());
        }
        Operation::Release => {
            let is_member = |it: &&Object| {
                let home = it.meta().annotations.get("meta.helm.sh/release-namespace").unwrap_or(&it.meta().namespace);
                squall_why::release_of(it) == Some(meta.name.as_str()) && *home == meta.namespace
            };
            let members = snapshot.objects().filter(is_member);
            involved.extend(members.filter(|it| is_subject(it.kind()) && controller_of(it.meta()).is_none()).cloned());
            subjects.extend(involved.iter().map(Target::from));
            ensure!(diagnosis.chain.iter().any(|link| subjects.contains(&link.target)), "the simulation has no Helm");
        }
        Operation::Drain => {
            // The diagnosis has read the node's pods into `snapshot`. If a PodDisruptionBudget blocks an eviction,
            // `snapshot` also has that budget's pods.
            let budgets: Vec<_> =
                snapshot.objects().filter_map(|it| PodDisruptionBudget::try_from(it.clone()).ok()).collect();
            let pods: Vec<Pod> = snapshot.objects().filter_map(|it| Pod::try_from(it.clone()).ok()).collect();
            let mut owners = BTreeSet::new();
            for pod in pods
                .into_iter()
                .filter(|pod| pod.spec.node_name == meta.name || budgets.iter().any(|it| disruption::is_for(it, pod)))
            {
                if is_evictable(&pod) && controller_of(&pod.metadata).is_some_and(|it| owners.insert(it.uid.clone())) {
                    involved.extend(with_owners(client, pod.into()).await?);
                    let top = involved.last().filter(|it| !matches!(it.kind().info().kind, "Pod" | "Job"));
                    subjects.extend(top.map(Target::from));
                } else {
                    involved.push(pod.into());
                }
            }
        }
    }
    Ok(Originals { operation, subjects, involved, ..Originals::default() })
}

async fn read_involved(
    client: &Client,
    diagnosis: &Diagnosis,
    targets: BTreeSet<&Target>,
) -> anyhow::Result<Originals> {
    let Originals { operation, subjects, involved: mut objects, .. } = read_subjects(client, diagnosis).await?;
    let links = diagnosis.chain.iter().chain(&diagnosis.other_causes).map(|link| &link.target);
    let blockers: Vec<&Target> = links.filter(|it| operation == Operation::Deletion && is_subject(it.kind)).collect();
    for target in targets.into_iter().chain(blockers) {
        let can_copy = !target.kind.is_custom() && target.kind != Kind::Secret;
        if can_copy
            && !objects.iter().any(|known| Target::from(known) == *target)
            && let Some(found) = get(client, target).await?
        {
            objects.extend(with_owners(client, found).await?);
        }
    }
    let unique: BTreeMap<Target, Object> = objects.into_iter().map(|object| (Target::from(&object), object)).collect();
    let revisions = try_join_all(unique.values().map(|owner| revisions(client, owner))).await?;
    let involved = unique.into_values().chain(revisions.into_iter().flatten()).collect();
    Ok(Originals { operation, subjects, involved, ..Originals::default() })
}

/// Returns the object, followed by its chain of owners. The chain stops at an owner whose controller is not simulated,
/// and leaves that owner out.
async fn with_owners(client: &Client, object: Object) -> anyhow::Result<Vec<Object>> {
    let namespace = object.meta().namespace.clone();
    let mut chain = vec![object];
    while chain.len() <= MAX_OWNERS
        && let Some(reference) = chain.last().and_then(|last| controller_of(last.meta()))
        && let Some(kind) = Kind::of_manifest(&reference.api_version, &reference.kind).filter(|kind| is_workload(*kind))
        && let Some(owner) = get(client, &Target::new(kind, &namespace, &reference.name)).await?
    {
        chain.push(owner);
    }
    Ok(chain)
}

async fn rolling_update_partners(client: &Client, object: &Object) -> anyhow::Result<Vec<Object>> {
    if object.kind() != Kind::ReplicationController {
        return Ok(Vec::new());
    }
    let precedes = |old: &Object, new: &Object| old.meta().annotations.get(NEXT_CONTROLLER) == Some(&new.meta().name);
    let mut controllers = list(client, "replicationcontrollers", &object.meta().namespace, "").await?;
    controllers.retain(|other| precedes(object, other) || precedes(other, object));
    Ok(controllers)
}

/// Returns the ReplicaSets or ControllerRevisions of a workload.
async fn revisions(client: &Client, owner: &Object) -> anyhow::Result<Vec<Object>> {
    let kind = match owner.kind().info().kind {
        "Deployment" => "replicasets",
        "StatefulSet" | "DaemonSet" => "controllerrevisions",
        _ => return Ok(Vec::new()),
    };
    let labels = selector(owner).map(|selector| selector.to_string()).unwrap_or_default();
    let mut found = list(client, kind, &owner.meta().namespace, &labels).await?;
    found.retain(|revision| controller_of(revision.meta()).is_none_or(|actual| actual.uid == owner.meta().uid));
    Ok(found)
}

async fn read_environment(source: Clients<'_>, originals: &mut Originals) -> anyhow::Result<()> {
    let involved = &originals.involved;
    let namespaces: BTreeSet<&str> =
        involved.iter().map(|object| object.meta().namespace.as_str()).filter(|name| !name.is_empty()).collect();
    let pods: Vec<Pod> = involved.iter().filter_map(described_pod).collect();
    let mut cluster_kinds = vec!["namespaces", "priorityclasses"];
    let mut kinds = vec![
        "configmaps",
        "horizontalpodautoscalers",
        "limitranges",
        "poddisruptionbudgets",
        "resourcequotas",
        "serviceaccounts",
    ];
    if pods.iter().any(|pod| pod.spec.runtime_class_name.is_some()) {
        cluster_kinds.push("runtimeclasses");
    }
    if pods.iter().flat_map(claims).next().is_some() || involved.iter().any(is_or_creates_claim) {
        cluster_kinds.extend(["persistentvolumes", "storageclasses"]);
        kinds.push("persistentvolumeclaims");
    }
    let namespaced = namespaces.iter().flat_map(|namespace| kinds.iter().map(|kind| (*kind, *namespace)));
    let collections = cluster_kinds.into_iter().map(|kind| (kind, "")).chain(namespaced);
    let lists = try_join_all(collections.map(|(kind, namespace)| list(source.objects, kind, namespace, "")));
    // Few users may list Secrets. Without that list, the simulation assumes that the Secrets exist. The report of a
    // verified fix states this assumption.
    let secrets = async {
        let client = source.secret_names?;
        try_join_all(namespaces.iter().map(|namespace| list(client, "secrets", namespace, ""))).await.ok()
    };
    let (lists, secrets) = tokio::join!(lists, secrets);
    originals.knows_secrets = secrets.is_some();
    originals.environment = lists?.into_iter().chain(secrets.unwrap_or_default()).flatten().collect();
    Ok(())
}

fn is_or_creates_claim(object: &Object) -> bool {
    object.kind() == PersistentVolumeClaim::kind()
        || field::<serde_json::Value>(object, "/spec/volumeClaimTemplates/0").is_some()
}
