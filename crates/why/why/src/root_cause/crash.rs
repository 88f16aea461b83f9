//! Diagnoses a container that keeps stopping.

use squall_api::core::v1::{
    Container, ContainerStateTerminated, ContainerStatus, EmptyDirVolumeSource, Pod, Volume, VolumeMount,
};
use squall_api::kinds::is_pod_ready;
use squall_api::quantity::{self, Milli};
use squall_api::resource::Quantity;

use super::finding::Finding;
use super::workload::{Workload, containers_mut};
use super::{output, peer, pod, probe};
use crate::reason::Reason;
use crate::remedy::{Remedy, Target};
use crate::snapshot::{Log, Snapshot};
use crate::symptom::claims_of;
use crate::text::{counted, mentions, trimmed};

/// A crash loop counts as stuck after this many restarts. Programs often crash once or twice while a dependency is
/// starting.
const LASTING_RESTARTS: i32 = 3;
/// A container counts as recovered once its current run is this much longer than the run that crashed.
const RECOVERY_SECONDS: i64 = 30;
/// The least memory limit that is proposed: 256Mi.
const MODEST_MEMORY: Milli = Milli(256_000 << 20);
/// In a log, each of these phrases is enough to show that another process holds a lock.
const RIVAL_PHRASES: [&str; 5] =
    ["attempting to acquire leader lease", "not the leader", "another instance", "another process", "already running"];
const LOCK_WORDS: [&str; 8] = ["flock", "leadership", "lease", "lock", "locked", "lockfile", "locking", "locks"];
/// These words indicate a held lock if the log line also has one of the `LOCK_WORDS`.
const CONTENTION: [&str; 10] =
    ["acquire", "already", "can't", "could not", "held", "in use", "is locked", "obtain", "timeout", "unavailable"];
const SCRATCH_DIRECTORIES: [&str; 4] = ["/var/cache/nginx", "/var/tmp", "/var/run", "/tmp"];

/// Returns how a container last stopped. Returns `None` if it has recovered since then.
pub fn last_exit<'a>(snapshot: &Snapshot, status: &'a ContainerStatus) -> Option<&'a ContainerStateTerminated> {
    let end = status.state.terminated.as_ref().or(status.last_state.terminated.as_ref())?;
    let lasted = end.finished_at.seconds.saturating_sub(end.started_at.seconds);
    let running_for =
        status.state.running.as_ref().map(|running| snapshot.seconds_since(running.started_at.timestamp()));
    running_for.is_none_or(|seconds| seconds <= lasted.saturating_add(RECOVERY_SECONDS)).then_some(end)
}

/// Returns `None` if the container is not crashing.
pub fn diagnose(
    workload: &Workload<'_>,
    pod: &Pod,
    container: &Container,
    status: &ContainerStatus,
) -> Option<Finding> {
    let snapshot = workload.snapshot;
    let end = last_exit(snapshot, status)?;
    let name = &container.name;
    let restarts = counted(status.restart_count, "restart");
    let crashed = |reason, what: String| {
        Finding::stuck(reason, Target::of(pod), format!("has a container {name} that {what} ({restarts})"))
    };
    if matches!(end.reason.as_str(), "StartError" | "ContainerCannotRun") && !end.message.contains("OOM") {
        let finding = crashed(Reason::StartError, format!("cannot be started: {}", trimmed(&end.message)))
            .remedies(workload.rollback());
        return Some(
            finding
                .advise("correct its command, or add what the command needs to its image")
                .only_if(status.restart_count > 0)
                .external(),
        );
    }
    let log = pod::log(snapshot, pod, status);
    let finding = if end.reason == "OOMKilled" || end.message.contains("OOM") {
        let limit = container.resources.limits.get("memory");
        crashed(
            Reason::OutOfMemory,
            format!(
                "was killed for lack of memory (OOMKilled), with a limit of {}",
                limit.map_or("none", |limit| &limit.string)
            ),
        )
        .remedies(raise_memory(workload, container))
        .advise("give the container more memory, or reduce its memory usage")
    } else if let Some(finding) = held_by_old_pod(workload, pod, log)
        .or_else(|| probe::killed(workload, pod, container, log))
        .or_else(|| output::known_cause(workload, pod, log))
    {
        finding
    } else if let Some(event) = snapshot.last_event(&pod.metadata, &["FailedPostStartHook"]) {
        crashed(Reason::CrashLoop, format!("is killed by its postStart hook: {}", trimmed(&event.message)))
            .advise("correct its postStart hook")
    } else {
        let output = log.map(|log| log.lines.join("\n")).unwrap_or_default();
        let advice = match end.exit_code {
            0 => "keep its process in the foreground, or run it as a Job",
            _ if output.contains("exec format error") => "build the image for the node's architecture",
            _ => "correct the error in the container's log",
        };
        crashed(Reason::CrashLoop, format!("exits with code {}", end.exit_code))
            .remedies(allow_writing(workload, pod, container, &output))
            .advise(advice)
    };
    let is_lasting = status.restart_count >= LASTING_RESTARTS
        && (status.state.running.is_none() || status.restart_count > LASTING_RESTARTS);
    let finding = finding.remedies(workload.rollback()).with_log(log).only_if(is_lasting);
    Some(if finding.reason == Reason::CrashLoop {
        peer::with_difference(workload, pod, container, finding)
    } else {
        finding
    })
}

/// Recognizes a new pod that cannot get a lock or a port, according to the end of its log. A running old pod is the
/// likely holder.
pub fn held_by_old_pod(workload: &Workload<'_>, pod: &Pod, log: Option<&Log>) -> Option<Finding> {
    let output = log?.lines.iter().rev().take(5).cloned().collect::<Vec<_>>().join("\n");
    let needs_port = pod.spec.host_network && mentions(&output, &["address already in use", "address in use"]);
    let is_about_data = |line: &str| {
        let mut mounts = pod.spec.containers.iter().flat_map(|it| &it.volume_mounts).filter(|it| !it.read_only);
        claims_of(pod).next().is_some()
            && mentions(line, &["in use", "busy", "temporarily unavailable"])
            && mounts.any(|it| line.contains(&it.mount_path))
    };
    let needs_lock = output.lines().any(|line| reports_held_lock(line) || is_about_data(line))
        && !mentions(
            &output,
            &["acquired", "became the leader", "permission denied", "read-only", "no such file", "forbidden"],
        );
    let mut ready = workload.old_pods().filter(|old| is_pod_ready(old));
    // An app with several replicas is unlikely to need a cluster-wide lock. For such an app, blame an old pod only if
    // it may hold a port or a lock file on the same node.
    let holder = ready.find(|old| {
        (needs_lock && workload.desired == 1)
            || ((needs_port || (needs_lock && pod::uses_host_path(workload)))
                && old.spec.node_name == pod.spec.node_name)
    })?;
    let remedy = workload.recreate().filter(|_| workload.desired == 1).or_else(|| workload.stop_old_pod_first())?;
    let what = if needs_port { "port" } else { "lock" };
    let finding = Finding::stuck(
        Reason::Lock,
        Target::of(holder),
        format!("(an old pod) probably holds a {what} until it stops"),
    )
    .so(Target::of(pod), format!("is not ready, and its log says that it cannot get the {what}"));
    Some(finding.remedies([remedy]).only_if(workload.has_waited(pod, 60) && !workload.is_freeing_room()))
}

fn reports_held_lock(line: &str) -> bool {
    let has_lock = line.to_lowercase().split(|c: char| !c.is_alphabetic()).any(|word| LOCK_WORDS.contains(&word));
    mentions(line, &RIVAL_PHRASES) || (has_lock && (mentions(line, &CONTENTION) || mentions(line, &output::TROUBLE)))
}

fn raise_memory(workload: &Workload<'_>, container: &Container) -> Option<Remedy> {
    let limit = |container: &Container| container.resources.limits.get("memory").and_then(quantity::parse);
    let current = limit(container)?;
    let previous =
        workload.previous_container(&container.name).and_then(|old| limit(&old)).filter(|old| *old > current);
    let raised = quantity::binary(previous.unwrap_or(current.plus(current).max(MODEST_MEMORY)));
    let remedy =
        workload.edit_container(&container.name, format!("raise the memory limit to {raised}"), |container| {
            container.resources.limits.insert("memory".to_owned(), Quantity { string: raised.clone() });
        })?;
    Some(remedy.but("each pod may use more of its node's memory, and the app may need still more"))
}

/// Looks for a failed write in the container's log, and proposes to make that path writable. The remedy does not raise
/// the container's privileges.
fn allow_writing(workload: &Workload<'_>, pod: &Pod, container: &Container, output: &str) -> Option<Remedy> {
    let complains = |error, path: &str| output.lines().any(|line| mentions(line, error) && line.contains(path));
    let is_mounted = |path: &str| container.volume_mounts.iter().any(|mount| mount.mount_path == path);
    if let Some(path) = SCRATCH_DIRECTORIES
        .into_iter()
        .find(|path| complains(&["read-only file system"][..], path) && !is_mounted(path))
    {
        return workload.edit(format!("mount an empty directory at {path}"), |spec| {
            let mut volume = Volume { name: format!("scratch{}", path.replace('/', "-")), ..Volume::default() };
            volume.volume_source.empty_dir = Some(EmptyDirVolumeSource::default());
            let mount =
                VolumeMount { name: volume.name.clone(), mount_path: path.to_owned(), ..VolumeMount::default() };
            containers_mut(spec)
                .filter(|one| one.name == container.name)
                .for_each(|one| one.volume_mounts.push(mount.clone()));
            spec.volumes.push(volume);
        });
    }
    claims_of(pod).next()?;
    // A log may have a relative path, so only the last part of the mount path is compared.
    container.volume_mounts.iter().find(|mount| {
        !mount.read_only
            && complains(
                &["permission denied", "not writable", "accessdenied"][..],
                mount.mount_path.trim_end_matches('/').rsplit('/').next().unwrap_or_default(),
            )
    })?;
    let remedy = workload.edit("make the volumes writable for the pod (fsGroup)", |spec| {
        let context = spec.security_context.get_or_insert_default();
        // Any group works, because the kubelet adds it to the container's groups.
        context.fs_group = context.fs_group.or(context.run_as_group).or(context.run_as_user).or(Some(1000));
    })?;
    Some(remedy.but("the kubelet changes the group of all files in the volumes"))
}
