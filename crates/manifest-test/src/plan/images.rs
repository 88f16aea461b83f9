//! The simulated images of the workloads. Each workload has an image for its current version, and one for the version
//! that the check rolls out.

use std::collections::BTreeSet;
use std::time::Duration;

use serde_json::{Map, Value, json};
use squall_api::duration;

use super::Batch;
use crate::check::Check;
use crate::model::{Model, Program, Shutdown, Workload, images};

/// The image of all long-running containers other than the main container.
pub const SIDECAR: &str = "squall.test/other/sidecar:current";
/// The image of a container that exits at once, after running a trivial command or no command.
pub const TASK: &str = "squall.test/other/task:current";
/// The tag of the version that is deployed first.
pub const CURRENT: &str = "current";
/// The assumed startup time of an app, in seconds.
const START_SECONDS: u64 = 1;
/// The assumed startup time of a new version without a readiness probe. If this were as short as the endpoint
/// propagation delay, requests would be lost with some seeds but not with others.
const UNPROBED_START_SECONDS: u64 = 3;
/// The startup time of the slow version, in seconds.
pub const SLOW_START_SECONDS: u64 = 40;
/// How long the crashing version runs, in seconds.
const CRASH_SECONDS: u64 = 8;
/// The duration of the first image pull on a node, in seconds.
const PULL_SECONDS: u64 = 3;

/// Returns the image of a workload with a tag.
pub fn name(workload: &Workload, tag: &str) -> String {
    format!("squall.test/{}:{tag}", workload.title)
}

/// Returns the image that a check rolls out. The tag `not-found` is never in the catalog.
pub fn for_check(workload: &Workload, check: Check) -> String {
    name(workload, if check == Check::NoImage { "not-found" } else { check.name() })
}

/// Returns the entries of the image catalog.
pub fn catalog(model: &Model, batch: &Batch, check: Check) -> Vec<Map<String, Value>> {
    let mut entries = vec![json!({"name": SIDECAR}), json!({"name": TASK, "nature": "shell"})];
    // Add an entry for each `process:` image. The program policy has already allowed these programs, but the runtime
    // applies stricter rules to an image that has no catalog entry.
    let named: BTreeSet<&str> =
        model.objects.iter().filter(|_| !model.programs.is_empty()).flat_map(|object| images(&object.json)).collect();
    entries.extend(
        named.into_iter().filter_map(|image| Some(json!({"name": image, "process": Program::from_image(image)?}))),
    );
    for workload in batch.workloads(model) {
        entries.push(entry(workload, None));
        entries.extend((check != Check::NoImage).then(|| entry(workload, Some(check))));
    }
    entries.into_iter().filter_map(|entry| entry.as_object().cloned()).collect()
}

/// Returns the entry for the version that a check rolls out, or for the current version.
fn entry(workload: &Workload, check: Option<Check>) -> Value {
    let tag = check.map_or(CURRENT, Check::name);
    let is_broken = check.is_some_and(Check::has_broken_version);
    // The user has no broken build of a real program, so a simulated one stands in for it.
    if let Some(program) = workload.program().filter(|_| !is_broken) {
        return json!({"name": name(workload, tag), "process": program});
    }
    let facts = &workload.facts;
    let is_unprobed = check.is_some() && workload.container().readiness_probe.is_none();
    let assumed_start = Duration::from_secs(if is_unprobed { UNPROBED_START_SECONDS } else { START_SECONDS });
    let usual_start = facts.starts_in.unwrap_or(assumed_start);
    let start = match check {
        Some(Check::NeverReady) => Duration::from_secs(10 * 60 * 60),
        Some(Check::SlowStart) => usual_start.max(Duration::from_secs(SLOW_START_SECONDS)),
        _ => usual_start,
    };
    let assumed_shutdown = if workload.settings.delays_shutdown { Shutdown::Drain } else { Shutdown::Immediate };
    let mut entry = json!({
        "name": name(workload, tag),
        "pullTime": duration::format(Duration::from_secs(PULL_SECONDS)),
        "startTime": duration::format(start),
        "answerTime": duration::format(facts.answers_in.unwrap_or_default()),
        "answer": {"status": 200, "body": format!("This is {tag} running in pod {{pod}}\n")},
        "shutdown": facts.on_sigterm.unwrap_or(assumed_shutdown),
        "probesNeed": facts.probes_need,
    });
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
