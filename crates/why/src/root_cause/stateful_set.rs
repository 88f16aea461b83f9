//! Finds what a StatefulSet's controller waits for.

use serde_json::{Value, json};
use squall_api::apps::v1::StatefulSet;
use squall_api::controller_revision::{REVISION_LABEL, template_of};
use squall_api::core::v1::{Pod, PodSpec};
use squall_api::kinds::{is_pod_active, is_pod_ready};
use squall_api::{Kind, Object};

use super::change::{self, first_ordinal, partition, set_partition};
use super::workload::{self, Workload, containers, count};
use super::{controller, pod};
use crate::finding::Finding;
use crate::log::Log;
use crate::reason::Reason;
use crate::remedy::{Action, Remedy, Target};
use crate::status::{ordinal, urgency};
use crate::text::{counted, mentions};

/// Phrases that a member of a clustered program, such as a database, logs while it waits for the other members.
const PEER_PHRASES: [&str; 10] = [
    "for cluster",
    "quorum",
    "peer",
    "mnesia",
    "not discovered",
    "no leader",
    "no cluster leader",
    "other members",
    "other nodes",
    "election",
];

/// Diagnoses a StatefulSet.
pub fn diagnose(workload: &Workload<'_>, set: &StatefulSet) -> Finding {
    let (status, desired) = (&set.status, workload.desired);
    let (available, updated) = (status.available_replicas, status.updated_replicas);
    let is_available =
        set.metadata.generation <= status.observed_generation && [status.replicas, available] == [desired; 2];
    let finding = if is_available && updated >= desired {
        Finding::complete(workload.object, format!("has its {desired} pods, all available and up to date"))
    } else {
        let is_at_rest = is_available && workload.pods().all(|pod| is_pod_ready(pod) && is_pod_active(pod));
        held_by_partition(set).filter(|_| is_at_rest).unwrap_or_else(|| unfinished(workload, set))
    };
    finding.citing(set, format!("{} of {desired} pods, {available} available, {updated} updated", status.replicas))
}

fn unfinished(workload: &Workload<'_>, set: &StatefulSet) -> Finding {
    let is_ordered = set.spec.pod_management_policy != "Parallel";
    let lacks_pods = count(workload.pods()) < workload.desired;
    let rejection =
        || lacks_pods.then(|| name_conflict(workload, set).or_else(|| controller::failed_create(workload))).flatten();
    if set.metadata.generation > set.status.observed_generation {
        return rejection().unwrap_or_else(|| controller::idle(workload));
    }
    let blocked = workload.pods().filter(|pod| !is_pod_ready(pod) || !is_pod_active(pod));
    let first = if is_ordered {
        blocked.min_by_key(|pod| ordinal(pod))
    } else {
        // Members often need a majority to become ready. If at least half are unscheduled, diagnose an unscheduled
        // member. The running members may just be waiting for the majority.
        let is_unscheduled = |pod: &&Pod| pod.spec.node_name.is_empty();
        let lacks_majority = count(workload.pods().filter(is_unscheduled)).saturating_mul(2) >= workload.desired;
        blocked.max_by_key(|pod| (lacks_majority && is_unscheduled(pod), !workload.is_old(pod), urgency(pod)))
    };
    let Some(pod) = first else {
        let hold = || (!lacks_pods).then(|| controller::on_delete(workload)).flatten();
        return rejection().or_else(hold).unwrap_or_else(|| controller::without_blocked_pod(workload));
    };
    let mut cause = pod::diagnose(workload, pod);
    if is_ordered && is_pod_active(pod) && !matches!(cause.gate, Some(Reason::Starting | Reason::Init)) {
        if workload.is_old(pod) {
            cause = cause.at(Reason::EarlierTemplate);
        } else if set.status.current_revision != set.status.update_revision {
            cause = cause.at(Reason::NewTemplate);
        }
    }
    if is_pod_active(pod) && workload.is_old(pod) && template_may_fix(workload, pod, cause.reason) {
        return outdated_pod(workload, set, cause);
    }
    // A rollback does not help a pod that already has an earlier template.
    cause.remedies.retain(|remedy| !(remedy.is_rollback() && workload.is_old(pod)));
    if matches!(cause.reason, Reason::Probe | Reason::CrashLoop | Reason::Init) {
        let remedies = std::mem::take(&mut cause.remedies);
        let for_peers = peer_remedy(workload, set, &cause);
        if for_peers.is_some() {
            // Drop the advice to correct the probe or the logged error. The member fails only because it waits for its
            // peers.
            cause.advice.clear();
        }
        cause = cause.remedies(for_peers).remedies(remedies);
    }
    let effect = match () {
        () if !is_pod_active(pod) => "cannot create the replacement while this pod exists".to_owned(),
        () if is_ordered && lacks_pods => "creates no further pod until this one is ready (OrderedReady)".to_owned(),
        () if workload.old_pods().next().is_some() => "replaces no other pod until this one is ready".to_owned(),
        () => format!("has {} of {} pods available", set.status.available_replicas, workload.desired),
    };
    cause.so(workload.object, effect)
}

/// Reports an update that has reached its partition, which keeps the remaining pods on an earlier template.
fn held_by_partition(set: &StatefulSet) -> Option<Finding> {
    let old = set.spec.replicas.unwrap_or(1).saturating_sub(set.status.updated_replicas);
    let partition = partition(set).filter(|partition| (1..=*partition).contains(&old))?;
    let message = format!("keeps {} on an earlier template, because its partition is {partition}", counted(old, "pod"));
    let remedy = Remedy::new("update the remaining pods (partition 0)", [set_partition(set, 0)])
        .but("the partition may hold these pods back on purpose, for a staged rollout");
    Some(
        Finding::held(Reason::Partition, Target::of(set), message)
            .remedies(set.metadata.owner_references.is_empty().then_some(remedy)),
    )
}

/// Returns whether the newest template changes any field that is relevant to the pod's problem.
fn template_may_fix(workload: &Workload<'_>, pod: &Pod, reason: Reason) -> bool {
    let revisions = workload.revisions();
    let own =
        revisions.iter().find(|revision| pod.metadata.labels.get(REVISION_LABEL) == Some(&revision.metadata.name));
    let old = own.and_then(template_of).map_or_else(|| pod.spec.clone(), |template| template.spec);
    let new = &workload.template.spec;
    let of_containers =
        |spec: &PodSpec, field: &str| -> Value { containers(spec).map(|one| json!(one)[field].take()).collect() };
    let differs = |field| of_containers(&old, field) != of_containers(new, field);
    let without_images = |spec: &PodSpec| {
        let mut spec = spec.clone();
        workload::containers_mut(&mut spec).for_each(|container| container.image.clear());
        spec
    };
    match reason {
        Reason::Starting | Reason::DeadNode | Reason::Cordoned | Reason::Autoscaler => false,
        Reason::Image => {
            differs("image") || differs("imagePullPolicy") || old.image_pull_secrets != new.image_pull_secrets
        }
        Reason::Claim
        | Reason::Class
        | Reason::Volume
        | Reason::ReleasedVolume
        | Reason::Provisioner
        | Reason::VolumeInUse => old.volumes != new.volumes,
        _ if pod.spec.node_name.is_empty() || reason == Reason::Config => without_images(&old) != without_images(new),
        _ => true,
    }
}

/// Diagnoses an unready pod that has an earlier template. The controller does not replace a pod until the pod is ready,
/// even if the new template would fix it.
fn outdated_pod(workload: &Workload<'_>, set: &StatefulSet, cause: Finding) -> Finding {
    let outdated = change::broken_pods(workload.active_pods().filter(|pod| workload.is_old(pod)));
    let remedy = change::replace_pods(set, &outdated);
    let finding = Finding {
        reason: Reason::EarlierTemplate,
        remedies: vec![remedy],
        advice: Vec::new(),
        is_reproducible: true,
        ..cause
    };
    finding.so(workload.object, "has a newer template, but does not replace this pod before it is ready")
}

/// Finds a name conflict: a pod outside the StatefulSet has the name of a missing member.
fn name_conflict(workload: &Workload<'_>, set: &StatefulSet) -> Option<Finding> {
    let present: std::collections::BTreeSet<i32> = workload.pods().filter_map(ordinal).collect();
    let missing = (first_ordinal(set)..i32::MAX).find(|ordinal| !present.contains(ordinal))?;
    let other =
        workload.snapshot.get(Kind::Pod, &set.metadata.namespace, &format!("{}-{missing}", set.metadata.name))?;
    let owner = squall_api::meta::controller_of(other.meta());
    if owner.is_some_and(|owner| owner.uid == set.metadata.uid) {
        return None;
    }
    // Propose adoption only for a pod that a StatefulSet created. Any other pod could be unrelated.
    let was_member = owner.is_none() && other.meta().labels.contains_key("statefulset.kubernetes.io/pod-name");
    let relabel = Action::merge(other, json!({"metadata": {"labels": workload.template.metadata.labels}}));
    let adopt = Remedy::new("restore the pod's labels, so that the StatefulSet adopts it", [relabel])
        .but("the pod receives traffic again, and restarts if its template is outdated");
    let finding = Finding::stuck(Reason::NameConflict, other, "exists, but does not belong to the StatefulSet")
        .so(workload.object, "cannot create its own pod of that name");
    Some(
        finding
            .remedies(was_member.then_some(adopt))
            .last_resort("delete that pod if it is no longer needed; its local data is then lost")
            .only_if(other.meta().deletion_timestamp.is_none()),
    )
}

/// Returns the remedy for a deadlock between members. One member cannot become ready without its peers, but the peers
/// wait until that member is ready.
fn peer_remedy(workload: &Workload<'_>, set: &StatefulSet, cause: &Finding) -> Option<Remedy> {
    // The chain has only excerpts of what the pod wrote, so read its log and the output of its probes themselves.
    let log = cause.log.iter().flat_map(Log::newest_first);
    let pods = workload.pods().filter(|pod| cause.chain.iter().any(|link| link.target == Target::of(*pod)));
    let probes = pods.filter(|_| matches!(cause.reason, Reason::Probe | Reason::ProbeKills));
    let probes = probes.filter_map(|pod| workload.snapshot.last_event(&pod.metadata, &["Unhealthy"]));
    let messages = probes.map(|event| &event.message).chain(cause.chain.iter().map(|link| &link.message));
    let output = Vec::from_iter(log.chain(messages.map(String::as_str))).join("\n");
    let existing = count(workload.pods());
    let next_host = format!("{}-{existing}.", set.metadata.name);
    let names_next = output.contains(&next_host)
        || (cause.reason != Reason::CrashLoop && json!(workload.template.spec).to_string().contains(&next_host));
    let needs_peers = existing < workload.desired && (names_next || mentions(&output, &PEER_PHRASES));
    let parallel = needs_peers.then(|| start_in_parallel(workload, set)).flatten();
    let fails_lookup = output.contains(&format!(".{}", set.spec.service_name))
        && mentions(&output, &["no such host", "unknownhost", "resolve", "nxdomain", "not known", "bad address"]);
    let publish = (fails_lookup || parallel.is_some()).then(|| publish_unready_members(workload, set)).flatten();
    parallel.into_iter().chain(publish).reduce(Remedy::and)
}

/// Proposes to set `podManagementPolicy` to `Parallel`. That field is immutable, so the StatefulSet is recreated. Its
/// pods are kept.
fn start_in_parallel(workload: &Workload<'_>, set: &StatefulSet) -> Option<Remedy> {
    let spec = &workload.json["spec"];
    let deletes_claims = spec["persistentVolumeClaimRetentionPolicy"]["whenDeleted"] == "Delete";
    if set.spec.pod_management_policy == "Parallel" || deletes_claims || !set.metadata.owner_references.is_empty() {
        return None;
    }
    let actions = [Action::Recreate { target: workload.target(), field: "podManagementPolicy", value: "Parallel" }];
    let remedy = Remedy::new(
        "start all members together (podManagementPolicy Parallel), since this one seems to wait for the others",
        actions,
    );
    Some(remedy.but("the StatefulSet is recreated; its pods and claims are kept"))
}

fn publish_unready_members(workload: &Workload<'_>, set: &StatefulSet) -> Option<Remedy> {
    let object = workload.snapshot.get(Kind::Service, &set.metadata.namespace, &set.spec.service_name)?;
    let Object::Service(service) = object else { return None };
    (service.spec.cluster_ip == "None" && !service.spec.publish_not_ready_addresses).then(|| {
        Remedy::new(
            "give unready members DNS records",
            [Action::merge(object, json!({"spec": {"publishNotReadyAddresses": true}}))],
        )
        .but("clients of the headless Service also see unready pods")
    })
}
