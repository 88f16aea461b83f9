//! The simulated images of the workloads.
//!
//! A workload's *path* is the list of containers that a request passes through, and a *hop* is an index into it. The
//! main container has an image for the current version, and another for the version that the check rolls out. Each
//! other container of the path has one image.

use std::collections::BTreeSet;
use std::time::Duration;

use serde_json::{Map, Value, json};
use squall_api::duration;
use squall_edge::Settings;
use squall_manifest_model::{
    ContainerRole, KnownShutdown, Member, Mesh, Model, Program, STOP_SIGNALS, SelectedImage, Shutdown, Workload, images,
};

use super::batch::Batch;
use super::timing;
use crate::check::Check;

/// The image for a long-running container that handles no requests.
pub const SIDECAR: &str = "squall.test/other/sidecar:current";
/// The image of a container that exits at once, after running a trivial command or no command.
pub const TASK: &str = "squall.test/other/task:current";
/// The tag of the version that is deployed first.
pub const CURRENT: &str = "current";
/// The assumed startup time of an app, in seconds.
const START_SECONDS: u64 = 1;
/// The assumed startup time of a new version without a readiness probe. It is longer than the endpoint propagation
/// delay. If the two were equal, requests would fail with some seeds but not with others.
const UNPROBED_START_SECONDS: u64 = 3;
/// In the check `slow-start`, the new version takes at least this many seconds to start.
pub const SLOW_START_SECONDS: u64 = 40;
/// In the check `crash`, the new version exits after this many seconds.
const CRASH_SECONDS: u64 = 8;
/// The port on which the first container of a path receives forwarded requests. Later containers use the next port
/// numbers.
const FIRST_HOP_PORT: u16 = 28_900;
/// An app without a probe is assumed to be still starting when the proxy in front of it becomes ready. The app's
/// startup time therefore grows by the proxy's probe period, up to this many seconds.
const MAX_OUTLASTED_PERIOD_SECONDS: i32 = 10;
/// How much later each container of a path stops than the previous one, given equally long preStop hooks.
///
/// Without this margin, the containers would race, and a request would fail with some seeds but not with others.
const HOP_MARGIN: Duration = Duration::from_millis(200);
/// The minimum time that a simulated mesh proxy spends draining its connections before it exits.
const MESH_DRAIN: Duration = Duration::from_secs(2);

/// Returns the name of the workload's main image, with the tag `tag`.
pub fn name(workload: &Workload, tag: &str) -> String {
    format!("squall.test/{}:{tag}", workload.title)
}

/// Returns the image that a check rolls out. For the check `no-image`, that image does not exist.
pub fn for_check(workload: &Workload, check: Check) -> String {
    name(workload, if check == Check::NoImage { "not-found" } else { check.name() })
}

/// Returns the image of the container at index `hop` of the path. For the main container, call `name` instead.
pub fn for_hop(workload: &Workload, hop: usize) -> String {
    format!("squall.test/{}/container-{hop}:{CURRENT}", workload.title)
}

/// Returns the test cluster's name for the real image of `container`. For the main container, call `name` instead.
pub fn for_real(workload: &Workload, container: &str) -> String {
    format!("squall.test/{}/real-{container}:{CURRENT}", workload.title)
}

/// Returns the image of the proxy that a service mesh injects into a workload's pods.
pub fn for_mesh(workload: &Workload) -> String {
    format!("squall.test/{}/mesh:{CURRENT}", workload.title)
}

/// Returns the port on which the container at index `hop` of a path receives forwarded requests.
pub fn hop_port(hop: usize) -> u16 {
    FIRST_HOP_PORT.saturating_add(u16::try_from(hop).unwrap_or(0))
}

/// Returns the extra delay before the container at index `hop` of a path stops.
pub fn hop_margin(hop: usize) -> Duration {
    HOP_MARGIN.saturating_mul(u32::try_from(hop).unwrap_or(0))
}

/// Returns how long a mesh proxy serves as usual before it drains.
///
/// This delay imitates the fixed time for which the real proxy waits. Without it, the simulated proxy would exit in the
/// first pause between requests.
pub fn mesh_hook_time(workload: &Workload, mesh: &Mesh) -> Duration {
    let needed = workload.needed_hook().min(timing::MAX_DELAY);
    match workload.shutdown().map(|shutdown| shutdown.behavior) {
        Some(Shutdown::Drain) => mesh.serves_for.map_or(needed, |time| time.min(needed)).saturating_sub(MESH_DRAIN),
        _ => Duration::ZERO,
    }
}

/// Returns how long the container `member` takes to start listening. The result is for the version that `check` rolls
/// out. If `check` is `None`, it is for the current version.
pub fn start_time(workload: &Workload, member: &Member, check: Option<Check>) -> Duration {
    let chain = &workload.chain;
    let has_readiness_probe = member.container(workload).readiness_probe.is_some();
    let assumed = match member.role {
        ContainerRole::App if chain.is_probed_through_proxy => START_SECONDS,
        // Assume that an app without a probe is still starting when its proxies become ready.
        ContainerRole::App if !member.is_main && !member.is_probed(workload) => {
            let gates = chain.path.iter().filter_map(|other| other.container(workload).readiness_probe.as_deref());
            let period = gates.map(|probe| probe.period_seconds).max().unwrap_or(0);
            UNPROBED_START_SECONDS + u64::from(period.min(MAX_OUTLASTED_PERIOD_SECONDS).unsigned_abs())
        }
        ContainerRole::App if check.is_some() && !has_readiness_probe => UNPROBED_START_SECONDS,
        ContainerRole::App => START_SECONDS,
        ContainerRole::Proxy | ContainerRole::Backend | ContainerRole::Bystander => 0,
    };
    let measured = workload.measured(&member.name).and_then(|measured| measured.starts_in);
    member.starts_in.or(measured).unwrap_or(Duration::from_secs(assumed))
}

/// Returns for how long a pod of the version that `check` rolls out can count as ready before it listens.
pub fn unprobed_time(workload: &Workload, check: Check) -> Duration {
    let unprobed = workload.chain.path.iter().filter(|member| workload.entry.is_some() && !member.is_probed(workload));
    unprobed.map(|member| start_time(workload, member, Some(check))).max().unwrap_or_default()
}

/// Returns the entries of the image catalog, which tells the test cluster how each image behaves. `assumed` is the
/// shutdown behavior for each app or proxy whose real behavior is unknown.
pub fn catalog(model: &Model, batch: &Batch, check: Check, assumed: Shutdown) -> Vec<Map<String, Value>> {
    let mut entries = vec![json!({"name": SIDECAR}), json!({"name": TASK, "nature": "shell"})];
    // Add an entry for each `process:` image. Such an image names a local program, which Squall has already allowed to
    // run. Without an entry, the container runtime would apply stricter rules to it.
    let named: BTreeSet<&str> = model
        .objects_and_stand_ins()
        .filter(|_| !model.programs.is_empty())
        .flat_map(|object| images(&object.json))
        .collect();
    entries.extend(
        named.into_iter().filter_map(|image| Some(json!({"name": image, "process": Program::from_image(image)?}))),
    );
    entries.extend(job_entries(model));
    for workload in batch.workloads(model) {
        let real =
            |name: &String| Some(json!({"name": for_real(workload, name), "real": workload.running_image(name)?}));
        entries.extend(workload.inspections.keys().filter_map(real));
        for (hop, member) in workload.chain.path.iter().enumerate() {
            if member.is_main {
                entries.push(main_entry(workload, hop, None, assumed));
                entries.extend((check != Check::NoImage).then(|| main_entry(workload, hop, Some(check), assumed)));
            } else {
                entries.push(server_entry(for_hop(workload, hop), workload, hop, None, assumed));
            }
        }
        entries.extend(mesh_entry(workload));
    }
    entries.into_iter().filter_map(|entry| entry.as_object().cloned()).collect()
}

/// Returns the entries that let Jobs run their real images. A Job may prepare what a real app needs.
fn job_entries(model: &Model) -> impl Iterator<Item = Value> {
    let jobs = model.objects_of("Job").chain(model.objects_of("Pod")).filter(|_| model.runs_images());
    let names: BTreeSet<&str> = jobs.flat_map(|job| images(&job.json)).collect();
    names.into_iter().filter_map(|name| match model.images.as_ref()?.get(name)? {
        SelectedImage::Run(image) => Some(json!({"name": name, "real": image.id()})),
        SelectedImage::Facts(_) | SelectedImage::Unavailable => None,
    })
}

/// Returns the catalog entry for a simulated container of the path.
fn server_entry(image: String, workload: &Workload, hop: usize, check: Option<Check>, assumed: Shutdown) -> Value {
    let path = &workload.chain.path;
    let member = &path[hop];
    let mut entry = json!({"name": image, "startTime": duration::format(start_time(workload, member, check))});
    let assumed = if member.role == ContainerRole::Backend { Shutdown::ASSUMED } else { assumed };
    match &member.shutdown {
        Some(known) => set_shutdown(&mut entry, known, hop_margin(hop)),
        None if assumed == Shutdown::Delay => {
            entry["shutdown"] = json!(assumed);
            entry["shutdownDelay"] = duration::format(workload.needed_hook().saturating_add(hop_margin(hop))).into();
        }
        None => entry["shutdown"] = json!(assumed),
    }
    extend_drain(&mut entry, workload);
    let callees = match member.role {
        ContainerRole::Proxy => hop + 1..path.len().min(hop + 2),
        ContainerRole::App => hop + 1..path.len(),
        ContainerRole::Backend | ContainerRole::Bystander => 0..0,
    };
    if !callees.is_empty() {
        entry["forwardsTo"] = callees.map(|callee| upstream(workload, callee)).collect();
    }
    if member.role == ContainerRole::App {
        entry["answerTime"] = duration::format(workload.facts.answers_in.unwrap_or_default()).into();
        entry["sparesProbes"] = true.into();
    }
    entry
}

/// Keeps a draining container from exiting before requests stop. The test sends few requests, so the container could
/// mistake a pause for the end of all traffic.
fn extend_drain(entry: &mut Value, workload: &Workload) {
    if entry["shutdown"] == json!(Shutdown::Drain) {
        let direct = Settings::default().resolve().removal_delay;
        let removal = workload.edge.as_ref().map_or(direct, |edge| edge.profile.removal_delay.max(direct));
        entry["shutdownDelay"] = duration::format(removal.min(timing::MAX_DELAY) + direct).into();
    }
}

fn mesh_entry(workload: &Workload) -> Option<Value> {
    let hook = mesh_hook_time(workload, workload.chain.simulated_mesh()?);
    let known = workload.shutdown()?;
    let timeout = known.timeout.map(|timeout| timeout.saturating_sub(hook));
    let mut entry = json!({"name": for_mesh(workload), "forwardsTo": [upstream(workload, 0)]});
    set_shutdown(&mut entry, &KnownShutdown { timeout, ..known }, Duration::ZERO);
    extend_drain(&mut entry, workload);
    Some(entry)
}

fn upstream(workload: &Workload, hop: usize) -> Value {
    json!({"container": workload.chain.path[hop].name, "port": hop_port(hop)})
}

fn set_shutdown(entry: &mut Value, known: &KnownShutdown, margin: Duration) {
    entry["shutdown"] = json!(known.behavior);
    if known.behavior == Shutdown::Delay {
        entry["shutdownDelay"] = duration::format(known.delay.min(timing::MAX_DELAY) + margin).into();
    }
    if known.closes_silently {
        entry["closesSilently"] = true.into();
    }
    if let Some(timeout) = known.timeout {
        entry["shutdownTimeout"] = duration::format(timeout.min(timing::MAX_DELAY)).into();
    }
}

/// Returns the main container's entry for the version that `check` rolls out. `None` selects the current version.
fn main_entry(workload: &Workload, hop: usize, check: Option<Check>, assumed: Shutdown) -> Value {
    let tag = check.map_or(CURRENT, Check::name);
    let member = &workload.chain.path[hop];
    let is_broken = check.is_some_and(Check::has_broken_version);
    // A broken version is always simulated, because the user has no broken build of a real program.
    if let Some(mut program) = workload.program().filter(|_| !is_broken) {
        let of_container = member.stop_signal.clone().filter(|signal| STOP_SIGNALS.contains(&signal.as_str()));
        program.stop_signal = program.stop_signal.or(of_container);
        return json!({"name": name(workload, tag), "process": program});
    }
    if let Some(id) = workload.running_image(&member.name).filter(|_| !is_broken) {
        return json!({"name": name(workload, tag), "real": id});
    }
    let usual_start = start_time(workload, member, check);
    let start = match check {
        Some(Check::NeverReady) => Duration::from_secs(10 * 60 * 60),
        Some(Check::SlowStart) => usual_start.max(Duration::from_secs(SLOW_START_SECONDS)),
        _ => usual_start,
    };
    let mut entry = server_entry(name(workload, tag), workload, hop, check, assumed);
    entry["pullTime"] = duration::format(timing::pull_time(workload)).into();
    entry["startTime"] = duration::format(start).into();
    entry["answer"] = json!({"status": 200, "body": format!("This is {tag} running in pod {{pod}}\n")});
    entry["probesNeed"] = json!(workload.facts.probes_need);
    match check {
        Some(Check::Crash) => {
            entry["exitAfter"] = duration::format(Duration::from_secs(CRASH_SECONDS)).into();
            entry["exitCode"] = 1.into();
        }
        Some(Check::Errors) => {
            entry["failAfterRequests"] = 0.into();
            entry["failure"] = json!({"status": 500, "body": "pod {pod} fails"});
            entry["sparesProbes"] = true.into();
        }
        _ => {}
    }
    entry
}
