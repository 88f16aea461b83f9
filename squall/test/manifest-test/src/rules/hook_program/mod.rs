//! The rule `hook-program`.

use std::time::Duration;

use serde_json::json;
use squall_collections::Order;
use squall_referee::evidence::CauseKind;

use crate::check::Check;
use crate::finding::{Finding, Symptom};
use crate::rule::{Declaration, Proof, Property, Rule};
use crate::rules::case::Case;
use crate::rules::container_edits::{self, SLEEP_ACTION_SINCE};
use crate::rules::detector::Detector;
use crate::rules::image_defects;
use squall_manifest_files::change::Change;
use squall_manifest_model::{Member, MissingProgram, PreStop};

pub const RULE: Rule = Rule(&Declaration {
    id: "hook-program",
    problem: "A hook runs a program that its image does not contain, or a malformed `sleep`.",
    remedy: "Use the `sleep` action, which needs no program.",
    page: include_str!("page.md"),
    checks: &[Check::Rollout, Check::Errors, Check::Undo, Check::Scale, Check::Drain, Check::Failover, Check::NodeDies],
    proof: Proof::PatternAndRun,
    properties: &[Property::NeedsUsers, Property::Refutable],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Workload(hook_program)];

/// The symptoms of a failed `preStop` hook. `Misrouted` occurs if the hook's container accepts the pod's connections,
/// and `ContainerEnded` if that container is behind another one.
const SYMPTOMS: [Symptom; 2] = [Symptom::Misrouted, Symptom::LostByAny(CauseKind::ContainerEnded)];

/// Reports hooks that cannot run. Either the hook has a malformed `sleep`, or its program is missing from the
/// container's image. Kubernetes stops a container at once if its `preStop` hook fails, and kills it if its `postStart`
/// hook fails.
fn hook_program(case: &Case<'_>) -> Option<Finding> {
    let members = case.workload.chain.members();
    let mut broken: Vec<(&Member, &MissingProgram)> =
        members.flat_map(|member| member.missing_programs.iter().map(move |missing| (member, missing))).collect();
    broken.order_by_key(|(_, missing)| missing.hook);
    let (member, MissingProgram { hook, program, malformed }) = *broken.first()?;
    let breaks_path = case.workload.chain.path.iter().any(Member::hook_fails);
    let evidence = container_edits::stop_evidence(case, &SYMPTOMS).filter(|_| breaks_path);
    let never_starts = *hook == "postStart";
    let name = &member.name;
    let effect = if never_starts { "so the container is killed when it starts" } else { "so it fails at once" };
    let mistake =
        malformed.map_or_else(|| format!("runs `{program}`, which its image lacks"), |sleep| sleep.mistake.to_owned());
    let message = format!("the {hook} hook of container {name} {mistake}, {effect}");
    let pointer = container_edits::pointer(member, &format!("/lifecycle/{hook}"));
    let checks = evidence.as_ref().map(|evidence| evidence.checks.clone()).unwrap_or_default();
    let finding = case.finding(RULE, &pointer, message, checks).caused_by(name);
    let finding = finding.advice_if(evidence.is_none() && !never_starts);
    let finding = match case.workload.facts.containers.get(name).and_then(|facts| facts.shell) {
        _ if malformed.is_some() => finding.with_basis("the manifests"),
        _ if case.workload.inspections.contains_key(name) => {
            finding.with_basis(image_defects::basis(member.container(case.workload)))
        }
        Some(_) => finding,
        None => finding.with_basis(container_edits::assumes(&[format!(
            "the image {} has no `{program}`{}",
            member.container(case.workload).image,
            container_edits::otherwise(case, member, "shell: true")
        )])),
    };
    let finding = match case.workload.profile.container(name).filter(|_| malformed.is_none()) {
        Some(profile) => finding.resting_on(&profile.programs, format!("the image has no `{program}`")),
        None => finding,
    };
    let changes = sleep_actions(case, &broken, evidence.is_some());
    Some(match (changes, evidence) {
        (Some(changes), Some(evidence)) => {
            finding.with_fix(changes, evidence.symptom, Some("the `sleep` action needs Kubernetes 1.30"))
        }
        (Some(changes), None) => finding.with_decision("The `sleep` action needs no program. Use it instead.", changes),
        (None, _) if malformed.is_some() => {
            let text = "Give the whole script to a shell as one item, with `;` between its commands: \
                        `command: [sh, -c, \"sleep SECONDS; NEXT COMMAND\"]`. The image must have a shell and `sleep`.";
            finding.with_decision(text, Vec::new())
        }
        (None, _) => {
            let text = "Use a variant of the image that has the program, or let the app do what the hook does. From \
                        Kubernetes 1.30, a hook that only waits can use the `sleep` action.";
            finding.with_decision(text, Vec::new())
        }
    })
}

/// Returns the changes that replace the `broken` hooks with `sleep` actions; `None` if a hook does more than sleep. If
/// `loses_requests` is set, a replaced `preStop` hook is also extended if its container would exit too soon.
fn sleep_actions(case: &Case<'_>, broken: &[(&Member, &MissingProgram)], loses_requests: bool) -> Option<Vec<Change>> {
    if !case.has_kubernetes(SLEEP_ACTION_SINCE) || case.workload.grace_seconds() == 0 {
        return None;
    }
    let deadlines = container_edits::deadlines(case);
    let mut changes = Vec::new();
    let mut added = Duration::ZERO;
    let mut longest = Duration::ZERO;
    for (member, missing) in broken {
        let lifecycle = member.container(case.workload).lifecycle.as_ref()?;
        let is_pre_stop = missing.hook == "preStop";
        let handler = if is_pre_stop { &lifecycle.pre_stop } else { &lifecycle.post_start };
        let written = match (missing.malformed, PreStop::of_hook(handler.as_ref()?)) {
            (Some(sleep), _) => sleep.intended?,
            (None, PreStop::Sleep { time, .. }) => time,
            (None, PreStop::None | PreStop::Brief { .. } | PreStop::Opaque { .. }) => return None,
        };
        let missed = deadlines.iter().find(|deadline| deadline.member.name == member.name && deadline.is_missed());
        let time = missed.filter(|_| loses_requests && is_pre_stop).map_or(written, container_edits::Deadline::hook);
        added = added.max(time.saturating_sub(written));
        longest = longest.max(time);
        let pointer = container_edits::pointer(member, &format!("/lifecycle/{}", missing.hook));
        let exec = case.workload.field(&format!("{pointer}/exec"));
        changes.push(Change::Remove { document: exec.document, pointer: exec.pointer });
        changes.push(case.set(&format!("{pointer}/sleep"), json!({"seconds": container_edits::seconds(time).max(1)})));
    }
    changes.extend(container_edits::grace_change(case, added, longest));
    Some(changes)
}
