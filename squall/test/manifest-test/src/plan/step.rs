//! Constructors for the arms and steps of a scenario.
//!
//! An *arm* is a list of steps. All arms run in parallel, and wait for each other at named *barriers*.

use std::time::Duration;

use serde_json::{Value, json};
use squall_lab::argo;
use squall_lab::faults::{Fault, Kill, Victim};
use squall_lab::scenario::{
    Apply, ArgoRolloutCondition, ArgoState, Arm, Await, Barrier, Condition, Ctl, Exit, FaultStep, Healing, Objects,
    Rollout, Step, Trigger,
};
use squall_manifest_model::{Model, Workload};

use super::batch::calls_dependencies;
use super::{images, timing};
use crate::check::Check;

/// The resource name of an Argo Rollout in kubectl-style commands.
const ARGO_RESOURCE: &str = "rollouts.argoproj.io";
/// How long an Argo Rollout stays aborted before its manifest is reverted, in seconds.
const ABORTED_SECONDS: u64 = 10;
/// The barrier after which all objects have been applied.
pub const DEPLOYED: &str = "all is deployed";
/// The barrier after which all workloads run. Where possible, the steps before this barrier should not depend on the
/// check. Checks can then share one simulation of those steps.
pub const STARTED: &str = "all has started";

/// Returns an arm whose failed requests and stuck rollouts do not fail the scenario.
pub fn arm(name: String, namespace: &str, steps: Vec<Step>) -> Arm {
    Arm {
        name,
        namespace: Some(namespace.to_owned()),
        steps,
        expect: Vec::new(),
        clients_may_fail: true,
        rollouts_may_be_stuck: true,
        never_fewer: Vec::new(),
    }
}

/// Runs a command, which must succeed.
pub fn ctl(args: &[&str]) -> Step {
    Step::Ctl(Ctl { args: args.iter().map(|word| (*word).to_owned()).collect(), background: None, exit: Exit::Success })
}

/// Lets the arm continue if a command fails.
pub fn allow_failure(step: Step) -> Step {
    match step {
        Step::Ctl(command) => Step::Ctl(Ctl { exit: Exit::Any, ..command }),
        other => other,
    }
}

/// Applies a file server-side. Client-side apply would reject large objects, because it stores a copy in an annotation.
pub fn apply(file: &str) -> Step {
    allow_failure(ctl(&["apply", "--server-side", "--force-conflicts", "-f", file]))
}

/// Applies objects that are part of the scenario.
pub fn apply_objects(objects: impl IntoIterator<Item = Value>) -> Step {
    let objects = objects.into_iter().filter_map(|object| object.as_object().cloned());
    Step::Apply(Apply { objects: Objects::Many(objects.collect()), background: None })
}

/// Returns the resource name of a workload in kubectl-style commands, such as `deployment`.
pub fn resource(workload: &Workload) -> &'static str {
    if workload.rollout().is_some() { ARGO_RESOURCE } else { workload.object.kind.info().singular }
}

/// Starts the rollout of an image.
pub fn set_image(workload: &Workload, image: &str) -> Step {
    if workload.rollout().is_some() {
        return set_argo_image(workload, image);
    }
    ctl(&["set", "image", resource(workload), &workload.object.name, &format!("{}={image}", workload.container().name)])
}

/// Returns to the version before the rollout.
pub fn undo(workload: &Workload) -> Vec<Step> {
    match workload.rollout() {
        Some(_) => abort_and_revert(workload),
        None => vec![ctl(&["rollout", "undo", resource(workload), &workload.object.name])],
    }
}

/// Sets the number of pods of a workload.
pub fn scale(workload: &Workload, replicas: i32) -> Step {
    ctl(&["scale", resource(workload), &workload.object.name, &format!("--replicas={replicas}")])
}

/// Waits for all other arms that have a barrier with this name.
pub fn barrier(name: &str) -> Step {
    Step::Barrier(Barrier { name: name.to_owned() })
}

/// Returns the barrier after which the fault of a check is in place.
pub fn barrier_in_effect(check: Check) -> Step {
    barrier(&format!("{check} is in effect"))
}

/// Returns the barrier that ends a check.
pub fn barrier_after(check: Check) -> Step {
    barrier(&format!("{check} is over"))
}

/// Returns the barrier that ends a check for a workload and its clients.
///
/// The barrier also waits for the other workloads if checking them can affect this workload. That is the case if the
/// check changes shared resources, such as nodes, or if this workload calls its dependencies.
pub fn barrier_after_workload(model: &Model, workload: &Workload, check: Check) -> Step {
    match check.changes_only_workloads() && !calls_dependencies(model, workload) {
        true => barrier(&format!("{check} of {} is over", workload.title)),
        false => barrier_after(check),
    }
}

/// Lets time pass.
pub fn pause(seconds: u64) -> Step {
    Step::sleep(Duration::from_secs(seconds))
}

/// Waits for a condition. The arm continues after a timeout.
pub fn wait(condition: Condition, within: Duration) -> Step {
    Step::Await(Await { condition, within, optional: true, fail_fast: false })
}

/// Like [`wait`], but gives up as soon as the rollout is blocked.
pub fn wait_unless_blocked(condition: Condition, within: Duration) -> Step {
    Step::Await(Await { condition, within, optional: true, fail_fast: true })
}

/// Waits until the first version of a workload is available. The arm stops if that does not happen.
pub fn started(workload: &Workload) -> Step {
    let within = timing::rollout_timeout(workload);
    Step::Await(Await { condition: rolled_out(workload, None), within, optional: false, fail_fast: true })
}

/// Returns the condition that all pods of a workload are available. If `image` is given, the pods also have to run it.
/// A step that waits for this condition also promotes an Argo Rollout whenever the Rollout pauses.
pub fn rolled_out(workload: &Workload, image: Option<String>) -> Condition {
    let name = workload.object.name.clone();
    match workload.rollout() {
        Some(_) => Condition::ArgoRollout(ArgoRolloutCondition { name, image, is: ArgoState::Healthy, promote: true }),
        None => Condition::RolledOut(Rollout { workload_kind: workload.kind, name, image }),
    }
}

/// Kills a node or a leader after a delay, and restarts it after an outage.
pub fn kill(name: &str, victim: Victim, delay_seconds: u64, outage_seconds: u64) -> Step {
    Step::Fault(Box::new(FaultStep {
        name: name.to_owned(),
        fault: Fault::Kill(Kill::of(victim)),
        trigger: if delay_seconds == 0 { Trigger::Now } else { Trigger::After(Duration::from_secs(delay_seconds)) },
        healing: Healing::After(Duration::from_secs(outage_seconds)),
    }))
}

/// Sets the image of an Argo Rollout's main container. In the test cluster, that container always comes first.
fn set_argo_image(workload: &Workload, image: &str) -> Step {
    let patch = json!([{"op": "replace", "path": "/spec/template/spec/containers/0/image", "value": image}]);
    ctl(&["patch", ARGO_RESOURCE, &workload.object.name, "--type=json", &format!("--patch={patch}")])
}

/// Aborts an Argo Rollout, and then reverts its manifest.
fn abort_and_revert(workload: &Workload) -> Vec<Step> {
    let revert = set_argo_image(workload, &images::name(workload, images::CURRENT));
    vec![argo::abort(&workload.object.name), pause(ABORTED_SECONDS), revert]
}
