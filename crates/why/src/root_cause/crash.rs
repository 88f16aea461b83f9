//! Diagnoses a container that keeps stopping.

use squall_api::core::v1::{Container, ContainerStatus, EmptyDirVolumeSource, Event, Pod, Volume, VolumeMount};
use squall_api::quantity::{self, Milli};
use squall_api::resource::Quantity;

use super::workload::{Workload, containers, containers_mut};
use super::{output, peer, probe};
use crate::finding::Finding;
use crate::reason::Reason;
use crate::remedy::{Remedy, Target};
use crate::snapshot::event_time;
use crate::status::{self, LASTING_RESTARTS, claims_of};
use crate::text::{counted, mentions};

/// The least memory limit that is proposed: 256Mi.
const MODEST_MEMORY: Milli = Milli(256_000 << 20);
const MEBIBYTE: Milli = Milli(1000 << 20);
/// The text of the error `EROFS`.
const READ_ONLY: &str = "read-only file system";
const SCRATCH_DIRECTORIES: [&str; 4] = ["/var/cache/nginx", "/var/tmp", "/var/run", "/tmp"];

/// Returns `None` if the container is not crashing.
pub fn diagnose(
    workload: &Workload<'_>,
    pod: &Pod,
    container: &Container,
    status: &ContainerStatus,
) -> Option<Finding> {
    let snapshot = workload.snapshot;
    let end = status::last_exit(snapshot, pod, status)?;
    let name = &container.name;
    let quoter = snapshot.quoter(pod);
    let restarts = counted(status.restart_count, "restart");
    let crashed = |reason, what: String| {
        Finding::stuck(reason, Target::of(pod), format!("has a container {name} that {what} ({restarts})"))
    };
    if matches!(end.reason.as_str(), "StartError" | "ContainerCannotRun") && !end.message.contains("OOM") {
        let finding = crashed(Reason::StartError, format!("cannot be started: {}", quoter.quote_end(end)))
            .remedies(workload.rollback());
        let advice = match end.message.contains("error mounting") {
            true => "correct that mountPath or subPath; a subPath that its volume lacks is mounted as a directory",
            false => "correct its command, or add what the command needs to its image",
        };
        return Some(finding.advise(advice).only_if(status.restart_count > 0).external());
    }
    let log = status::log(snapshot, pod, status);
    // An event from before the last run explains that run only if the exit code fits a kill.
    let is_current =
        |event: &&Event| matches!(end.exit_code, 0 | 137 | 143) || event_time(event) >= end.started_at.timestamp();
    let kill = |reason| snapshot.last_event(&pod.metadata, &[reason]).filter(is_current);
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
    } else if let Some(event) = kill("FailedPostStartHook") {
        crashed(
            Reason::CrashLoop,
            format!("is killed by its postStart hook: {}", quoter.quote_event(&event.reason, &event.message)),
        )
        .advise("correct its postStart hook")
    } else if let Some(finding) = output::held_by_old_pod(workload, pod, log)
        .or_else(|| kill("Killing").and_then(|_| probe::killed(workload, pod, container, log)))
        .or_else(|| output::known_cause(workload, pod, log))
    {
        finding
    } else {
        let output = log.map(|log| log.lines.join("\n")).unwrap_or_default();
        let advice = match end.exit_code {
            0 => "keep its process in the foreground, or run it as a Job",
            _ if output.contains("exec format error") => "build the image for the node's architecture",
            _ => "correct the error in the container's log",
        };
        let write = output.lines().rfind(|line| mentions(line, &[READ_ONLY]));
        let cause = log
            .zip(write)
            .map(|(log, line)| format!(" after a write to a {READ_ONLY}: {}", quoter.quote_line(log, line)));
        crashed(Reason::CrashLoop, format!("exits with code {}{}", end.exit_code, cause.unwrap_or_default()))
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

/// Finds a memory limit in a wrong unit, like `128m` or `128`. Such a pod fails with errors that suggest other
/// causes, such as a full volume.
pub fn tiny_memory_limit(workload: &Workload<'_>, pod: &Pod) -> Option<Finding> {
    containers(&pod.spec).find_map(|container| {
        let limit = container.resources.limits.get("memory")?;
        let mebibytes = |amount: &Quantity| {
            quantity::parse(amount).filter(|bytes| *bytes > Milli(0) && *bytes < MEBIBYTE)?;
            Some(format!("{}Mi", amount.string.trim_end_matches(char::is_alphabetic).parse::<u16>().ok()?))
        };
        let meant = mebibytes(limit)?;
        let correct =
            workload.edit_container(&container.name, format!("set the memory limit to {meant}"), |container| {
                let resources = &mut container.resources;
                for amount in resources.limits.get_mut("memory").into_iter().chain(resources.requests.get_mut("memory"))
                {
                    if let Some(corrected) = mebibytes(amount) {
                        amount.string = corrected;
                    }
                }
            });
        let meaning =
            if limit.string.ends_with('m') { "where m means thousandths of a byte" } else { "which is less than 1Mi" };
        let message = format!("limits the memory of its container {} to {}, {meaning}", container.name, limit.string);
        let finding = Finding::stuck(Reason::OutOfMemory, Target::of(pod), message)
            .remedies(correct)
            .remedies(workload.rollback());
        Some(finding.advise(format!("write {meant} for mebibytes")).external())
    })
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
    if let Some(path) =
        SCRATCH_DIRECTORIES.into_iter().find(|path| complains(&[READ_ONLY][..], path) && !is_mounted(path))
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
