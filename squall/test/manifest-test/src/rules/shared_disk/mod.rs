//! The rule `shared-disk`.

use std::path::Path;

use serde_json::json;
use squall_api::core::v1::Container;
use squall_lab::scenario::WorkloadKind;
use squall_manifest_files::change::Change;
use squall_referee::evidence::Blocker;
use squall_workload::knowledge::State;
use squall_workload::known_images::{self, repository_name};

use crate::check::Check;
use crate::finding::Finding;
use crate::rule::{Declaration, Harm, Proof, Property, Rule};
use crate::rules::case::Case;
use crate::rules::detector::Detector;
use crate::rules::surge::stall;
use squall_manifest_model::{Disk, Hang, Model, Object, VolumeKind, Workload};

pub const RULE: Rule = Rule(&Declaration {
    id: "shared-disk",
    problem: "A rolling update starts a second pod on a volume that only one node can mount.",
    remedy: "Use the strategy `Recreate`, or a volume that several nodes can mount.",
    page: include_str!("page.md"),
    checks: &[Check::Rollout],
    proof: Proof::PatternAndRun,
    supersedes: &["stuck"],
    properties: &[
        Property::Harms(Harm::StuckRelease),
        Property::DependsOnCluster,
        Property::DependsOnStrategy,
        Property::BlocksRollout,
    ],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Workload(shared_disk), Detector::Target(waiting_jobs)];

/// Reports pods that need the same ReadWriteOnce volume at the same time.
fn shared_disk(case: &Case<'_>) -> Option<Finding> {
    let workload = case.workload;
    let hang = workload.hang().filter(|hang| matches!(hang, Hang::DiskInUse | Hang::SeveralPodsOnDisk));
    let Some((hang, disk)) = hang.zip(workload.contended_disk()) else {
        return two_servers(case).or_else(|| possibly_shared_disk(case));
    };
    let blocker = if disk.is_for_one_pod { Blocker::Unschedulable } else { Blocker::VolumeInUse };
    let stall = stall(case, Check::Rollout).filter(|obstacle| obstacle.blocker == Some(blocker));
    let claim = describe(disk);
    let limit =
        if disk.is_for_one_pod { "only one pod can use it" } else { "only one node can attach it (Multi-Attach)" };
    let checks = Vec::from_iter(stall.map(|_| Check::Rollout));
    let finding = if hang == Hang::DiskInUse {
        let message = format!(
            "the rollout is stuck: RollingUpdate keeps the old pod until the new one is ready, but the new pod waits \
             for the volume of {claim}, and {limit}"
        );
        recreate(case, case.finding(RULE, "/spec/strategy", message, checks))
    } else {
        let pointer =
            if workload.kind == WorkloadKind::DaemonSet { "/spec/template/spec/volumes" } else { "/spec/replicas" };
        let message = format!("some pods never start: all of them need the volume of {claim}, and {limit}");
        let text = "Run one pod with the strategy Recreate, which costs an outage in each rollout. Or use a \
                    ReadWriteMany volume, or a StatefulSet with a claim for each pod.";
        case.finding(RULE, pointer, message, checks).caused_by("replicas").with_decision(text, Vec::new())
    };
    // No strategy helps while another workload holds the volume.
    let finding = match rival(case) {
        Some((disk, other)) => {
            let message = format!("{}; {} also uses the claim {}", finding.message, other.title, disk.claim);
            Finding { message, ..finding }.with_decision(how_to_share(disk), Vec::new())
        }
        None => finding,
    };
    let may_be_one_node = !disk.is_for_one_pod && workload.may_select_one_node();
    let assumption = match (may_be_one_node, disk.is_assumed && !disk.is_for_one_pod) {
        (true, _) => Some("its nodeSelector matches several nodes; otherwise set `cluster.nodes` in squall.yaml"),
        (false, true) => Some(
            "the volume attaches to one node, as in a cloud; otherwise set `cluster.storageClasses` in squall.yaml",
        ),
        (false, false) => None,
    };
    Some(Finding { assumption, ..finding }.advice_if(stall.is_none() || may_be_one_node))
}

/// Reports a well-known database of which two pods run on one data directory. Its lock file cannot protect the data, because
/// neither server sees the process of the other.
fn two_servers(case: &Case<'_>) -> Option<Finding> {
    let workload = case.workload;
    let has_surge = workload.limits().is_some_and(|limits| limits.max_surge > 0) && workload.hang().is_none();
    if workload.kind != WorkloadKind::Deployment || !(has_surge || workload.replicas > 1) {
        return None;
    }
    let (container, (path, claim)) =
        workload.pod().containers.iter().find_map(|it| Some((it, shared_data_directory(workload, it)?)))?;
    if workload.placement.disks.iter().any(|disk| disk.claim == claim && disk.is_for_one_pod) {
        return None;
    }
    let effect = format!("{} servers on the data in {path}, which can corrupt it", repository_name(&container.image));
    let finding = if workload.replicas > 1 {
        let message = format!("all replicas mount the claim {claim}, and so run several {effect}");
        let text = "Run one pod with the strategy Recreate, or a StatefulSet with a claim for each pod.";
        case.finding(RULE, "/spec/replicas", message, Vec::new()).with_decision(text, Vec::new())
    } else {
        let message =
            format!("a rollout starts the new pod while the old one holds the claim {claim}, and so runs two {effect}");
        let text = "Stop the old pod first. Each rollout then costs an outage until the new pod is ready.";
        case.finding(RULE, "/spec/strategy", message, Vec::new()).with_decision(text, vec![stop_old_pod_first(case)])
    };
    Some(Finding { harm: Some(Harm::LostData), ..finding }.caused_by("two-servers"))
}

/// Returns the data directory of a well-known database, and the claim on which it is the same for all pods.
fn shared_data_directory<'a>(workload: &'a Workload, container: &'a Container) -> Option<(&'a str, &'a str)> {
    let known = known_images::identify(&container.image).filter(|known| !known.is_guessed())?.value;
    let data =
        known.data.first().filter(|_| known.state == Some(State::Store) && known.host_name_override.is_none())?;
    let arguments = || container.command.iter().chain(&container.args);
    // Another command may run a client, and an argument may choose another directory.
    let is_usual = container.command.first().is_none_or(|program| known.is_started_by(program))
        && !arguments().any(|argument| data.settings.iter().any(|name| argument.contains(name)));
    let variable = container.env.iter().find(|variable| data.settings.contains(&variable.name));
    let path = variable.map(|it| it.value.as_str()).or_else(|| data.path.as_ref()?.split("/{").next())?;
    let mounts = container.volume_mounts.iter().filter(|mount| Path::new(path).starts_with(&mount.mount_path));
    let mount = mounts.max_by_key(|mount| mount.mount_path.len())?;
    let volume = workload.pod().volumes.iter().find(|volume| volume.name == mount.name)?;
    let claim = volume.volume_source.persistent_volume_claim.as_ref()?;
    let is_shared = !path.contains('$') && mount.sub_path_expr.is_empty() && !mount.read_only;
    (is_usual && is_shared).then_some((path, claim.claim_name.as_str()))
}

/// Gives advice if two pods may use a ReadWriteOnce claim at once. This covers the cases that do not get stuck in the
/// test cluster.
fn possibly_shared_disk(case: &Case<'_>) -> Option<Finding> {
    let workload = case.workload;
    let mut disks = workload.placement.disks.iter().filter(|disk| !disk.is_template);
    if let Some((disk, other)) = rival(case) {
        let message =
            format!("{} also uses {}, and only one of the two may be able to start", other.title, describe(disk));
        let finding = case.finding(RULE, "/spec/template/spec/volumes", message, Vec::new());
        return Some(finding.caused_by("other-workload").advice_if(true).with_decision(how_to_share(disk), Vec::new()));
    }
    let overlaps = workload.kind == WorkloadKind::Deployment && workload.needs_surge() && !workload.stays_on_one_node();
    let disk = disks.find(|disk| overlaps && (disk.kind != VolumeKind::Shared || disk.is_assumed))?;
    let effect = match disk.kind {
        VolumeKind::Local => "both pods use the volume at once",
        _ => "on another node it may be unable to attach the volume, and on the same node both pods use it",
    };
    let message = format!("a rollout starts the new pod while the old one holds {}: {effect}", describe(disk));
    Some(recreate(case, case.finding(RULE, "/spec/strategy", message, Vec::new()).advice_if(true)))
}

/// Returns a disk of the workload, and another workload that competes for it. A workload that is kept on one node does
/// not compete, because both are then meant to share that node.
fn rival<'a>(case: &Case<'a>) -> Option<(&'a Disk, &'a Workload)> {
    case.workload.contended_disks().find_map(|disk| holder(case.model, &case.workload.object, &disk.claim))
}

/// Returns the disk of a claim, and a workload that may keep the pods of `user` from attaching it.
fn holder<'a>(model: &'a Model, user: &Object, claim: &str) -> Option<(&'a Disk, &'a Workload)> {
    let is_other = |it: &&Workload| it.object.namespace == user.namespace && it.object.document != user.document;
    let mut others = model.workloads.iter().filter(is_other);
    others.find_map(|other| Some((other.contended_disks().find(|disk| disk.claim == claim)?, other)))
}

/// Gives advice for each Job or CronJob that may run on another node than the workload whose claim it mounts.
fn waiting_jobs(model: &Model) -> Vec<Finding> {
    let finding = |job: &Object| {
        let pods = job.content.pods.as_ref()?;
        let pod = &pods.template.spec;
        let is_free = pod.affinity.is_none() && pod.node_selector.is_empty() && pod.node_name.is_empty();
        let claims = pod.volumes.iter().filter_map(|volume| volume.volume_source.persistent_volume_claim.as_ref());
        let mut held = claims.filter_map(|claim| holder(model, job, &claim.claim_name));
        let (disk, other) = held.find(|(disk, _)| is_free || disk.is_for_one_pod)?;
        let document = model.document(job.document);
        let location = document.location(&format!("{}/spec/volumes", pods.pointer));
        let message = format!("its pod may never start, because {} holds {}", other.title, describe(disk));
        let finding = Finding {
            assumption: (!disk.is_for_one_pod).then_some("both pods run at once, on different nodes"),
            ..Finding::new(RULE, document.title(), location, message)
        };
        Some(finding.caused_by(&disk.claim).advice_if(true).with_decision(how_to_share(disk), Vec::new()))
    };
    model.objects_of("Job").chain(model.objects_of("CronJob")).filter_map(finding).collect()
}

const fn how_to_share(disk: &Disk) -> &'static str {
    match disk.is_for_one_pod {
        true => "Use a ReadWriteMany volume, or give each workload its own claim.",
        false => "Use a ReadWriteMany volume, or keep both workloads on one node with required pod affinity.",
    }
}

fn describe(disk: &Disk) -> String {
    format!("the {} claim {}", if disk.is_for_one_pod { "ReadWriteOncePod" } else { "ReadWriteOnce" }, disk.claim)
}

fn recreate(case: &Case<'_>, finding: Finding) -> Finding {
    let text = if case.is_applied_server_side() {
        "Set `maxSurge: 0` and `maxUnavailable: 1`. That stops the old pod first, so each rollout costs an outage until the \
         new pod is ready. Server-side apply accepts the strategy Recreate only after a release with both fields. A \
         ReadWriteMany volume avoids the outage."
    } else {
        "Use the strategy Recreate, or keep RollingUpdate with `maxUnavailable: 1`. Both stop the old pod first, so each \
         rollout costs an outage until the new pod is ready. A ReadWriteMany volume avoids that."
    };
    finding.with_decision(text, vec![stop_old_pod_first(case)])
}

fn stop_old_pod_first(case: &Case<'_>) -> Change {
    match case.is_applied_server_side() {
        true => case.set("/spec/strategy/rollingUpdate", json!({"maxSurge": 0, "maxUnavailable": 1})),
        false => case.set("/spec/strategy", json!({"type": "Recreate"})),
    }
}
