//! Finds the harm that a fix would do if Squall had guessed wrong about the app or the cluster.
//!
//! A simulation cannot show that harm, because its apps and its nodes are built from the same guesses. So this module
//! compares a workload before and after each fix, and looks for new requirements, such as a port that the app must
//! listen on. If Squall has only guessed that a requirement is met, the fix becomes a *decision*: a proposal that
//! Squall leaves to the user.

use std::collections::BTreeMap;

use squall_api::core::v1::Container;
use squall_lab::scenario::WorkloadKind;
use squall_manifest_files::change::Change;
use squall_manifest_model::{Amounts, Evidence, Model, Setting, Strategy, Workload, probe_port, probes};

use crate::finding::{Finding, Remedy};
use crate::upgrade::Transition;
use crate::upgrade::difference::field_path;

/// A requirement of a fix that may not be met.
#[derive(Debug, PartialEq, Eq)]
struct Hazard {
    /// Completes the sentence "The change is safe only if ...".
    condition: String,
    /// What the user can do to confirm the condition.
    confirmation: String,
}

/// If a finding's fix may do harm, turns the fix into a decision. `fixed` is the model with that fix.
pub fn withhold_if_hazardous(finding: &mut Finding, original: &Model, fixed: &Model) {
    let (Some(index), Remedy::Fix(fix)) = (finding.workload, &finding.remedy) else { return };
    let (before, after) = (&original.workloads[index], &fixed.workloads[index]);
    let hazards = [
        unconfirmed_port(original, before, after),
        more_pods_at_once(before, after),
        more_room(original, before, after),
        lost_traffic(finding, original, fixed),
    ];
    let sentences = hazards.into_iter().flatten().map(|Hazard { condition, confirmation }| {
        format!("The change is safe only if {condition}. If so, {confirmation}.")
    });
    let sentences: Vec<String> = sentences.collect();
    if !sentences.is_empty() {
        let text = format!("{} {}", finding.rule.remedy(), sentences.join(" "));
        finding.remedy = Remedy::Decision { text, changes: fix.changes.clone() };
    }
}

/// Turns a fix into a decision if the deploy tool cannot apply it to the live objects, or cannot roll it back. `fixed`
/// is the model with the fixes of all `findings`.
pub fn withhold_if_rejected<'a>(findings: impl Iterator<Item = &'a mut Finding>, original: &Model, fixed: &Model) {
    let (tool, deployed) = (original.target.tool, original.old_version().unwrap_or(original));
    let [with, without] = [fixed, original].map(|model| Transition::new(deployed, model, tool, BTreeMap::new()));
    let directions = [("apply", &with, &without), ("roll back", &with.reversed(), &without.reversed())];
    for finding in findings {
        let Remedy::Fix(fix) = &finding.remedy else { continue };
        let mut changed = fix.changes.iter().filter_map(|change| match change {
            Change::Set { document, .. } | Change::Remove { document, .. } | Change::Move { document, .. } => {
                Some(&without.new.item(*document).key)
            }
            Change::Add(_) => None,
        });
        let problem = changed.find_map(|key| {
            directions.iter().find_map(|(verb, with, without)| {
                let rejection = with.rejections.get(key).filter(|_| !without.rejections.contains_key(key))?;
                Some(format!(
                    "cannot {verb} this change, because of `{}` of the live {key}",
                    field_path(&rejection.field)
                ))
            })
        });
        if let Some(problem) = problem {
            let text = format!("{} But {} {problem}.", finding.rule.remedy(), tool.title());
            finding.remedy = Remedy::Decision { text, changes: fix.changes.clone() };
        }
    }
}

/// Detects a fix that adds a probe on a port that nothing is known to use. If the app does not listen there, no new pod
/// becomes ready.
fn unconfirmed_port(model: &Model, before: &Workload, after: &Workload) -> Option<Hazard> {
    let probed = |workload: &Workload| -> Vec<i32> {
        let ports = workload.running_containers().flat_map(probes).filter_map(probe_port);
        ports.filter_map(|port| workload.resolve_port(&port)).collect()
    };
    let (listens, entry) = before.profile.listens.as_ref().zip(before.entry.as_ref())?;
    let port = entry.container_port?;
    let is_caller = |other: &Workload| other.title != before.title && other.settings.services.contains(&entry.service);
    let is_used = before.is_real()
        || model.predecessor(before).into_iter().chain([before]).any(|version| version.uses_port(port))
        || model.workloads.iter().any(is_caller);
    let doubt = match listens.is_guessed() {
        true => listens.reason.as_str(),
        false => (!is_used).then_some("no route, caller or probe uses that port")?,
    };
    (probed(after).contains(&port) && !probed(before).contains(&port)).then(|| Hazard {
        condition: format!("the app listens on port {port}, but {doubt}"),
        confirmation: state(listens.setting.as_ref()),
    })
}

/// Detects a fix that lets two pods or two versions run at once. If an app stores data locally, each pod would hold
/// only a part of the data. The user may also have chosen the `Recreate` strategy to stop the old version before a
/// migration.
fn more_pods_at_once(before: &Workload, after: &Workload) -> Option<Hazard> {
    let fact = &before.profile.allows_second_pod;
    let waits_for_new_pod = |workload: &Workload| workload.limits().is_some_and(|limits| limits.max_unavailable == 0);
    let is_known = fact.value && !fact.is_guessed();
    let condition = if before.strategy == Strategy::Recreate && after.strategy != Strategy::Recreate {
        // Several declared replicas show that pods of one version can run together, but not that two versions can.
        let is_known = is_known && fact.evidence != Evidence::Declared;
        (!is_known).then_some("an old and a new version can run at once, which `Recreate` may prevent on purpose")?
    } else {
        let overlaps = after.replicas > 1 || (waits_for_new_pod(after) && !waits_for_new_pod(before));
        (before.has_one_pod() && overlaps && !is_known)
            .then_some("two pods can run at once, without data or sessions that only one of them has")?
    };
    let setting = Setting { app: before.object.name.clone(), container: None, key: "singleton", value: "false".into() };
    Some(Hazard { condition: condition.to_owned(), confirmation: state(Some(&setting)) })
}

/// Detects a fix that needs spare capacity, which the cluster may lack.
///
/// In a full cluster, a rollout cannot start if it needs a surge pod. A strict spread constraint needs room on
/// particular nodes. An additional replica is a hazard only if it needs a device, such as a GPU. Spare CPU and memory
/// for one pod are assumed, because a node drain needs them too.
fn more_room(model: &Model, before: &Workload, after: &Workload) -> Option<Hazard> {
    let starts_to_surge = after.needs_surge() && !before.needs_surge();
    let strict_constraints = |workload: &Workload| {
        let constraints = workload.pod().topology_spread_constraints.iter();
        constraints.filter(|constraint| constraint.when_unsatisfiable == "DoNotSchedule").count()
    };
    let needs_room = starts_to_surge || strict_constraints(after) > strict_constraints(before);
    let has_more_pods = after.kind != WorkloadKind::DaemonSet && after.replicas > before.replicas;
    let cluster = &model.cluster;
    let (needed, confirmation) = match after.running_containers().find_map(device) {
        _ if cluster.autoscaled => return None,
        Some(device) if needs_room || has_more_pods => (device, "make the change yourself"),
        None if needs_room && after.placement.requests != Amounts::default() && !cluster.is_stated() => {
            ("CPU and memory", "describe your nodes under `cluster` in squall.yaml, and Squall verifies it")
        }
        Some(_) | None => return None,
    };
    Some(Hazard {
        condition: format!("the cluster has {needed} for one more pod"),
        confirmation: confirmation.to_owned(),
    })
}

/// Returns the name of an extended resource that a container needs, such as a GPU.
fn device(container: &Container) -> Option<&str> {
    container.resources.limits.keys().map(String::as_str).find(|name| name.contains('/'))
}

/// Detects a fix that makes a Service select fewer pods. If the deselected pods really served requests, the fix
/// overloads the remaining pods.
fn lost_traffic(finding: &Finding, original: &Model, fixed: &Model) -> Option<Hazard> {
    let own = &original.workloads[finding.workload?].services;
    let selects_fewer = |index: &usize| {
        let before = &original.services[*index].workloads;
        fixed.services.get(*index).is_some_and(|after| after.workloads.len() < before.len())
    };
    let guess = finding.guesses.first().filter(|_| own.iter().any(selects_fewer))?;
    Some(Hazard { condition: guess.condition.clone(), confirmation: state(guess.setting.as_ref()) })
}

fn state(setting: Option<&Setting>) -> String {
    match setting {
        Some(setting) => format!("set `{setting}` in squall.yaml, and Squall verifies it"),
        None => "make the change yourself".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use squall_manifest_files::change::Change;
    use squall_manifest_files::target::Location;
    use squall_manifest_model::Context;

    use super::*;
    use crate::finding::Symptom;
    use crate::fixtures::{target, yaml};
    use crate::rule::Rule;
    use crate::verification;

    /// Proposes a fix that sets the field at `pointer`. Returns the text of the resulting decision, or an empty string
    /// if the fix is not withheld.
    fn decision(facts: &str, spec: &str, container: &str, [pointer, value]: [&str; 2]) -> String {
        let mut deployment = json!({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "web"}});
        deployment["spec"] = yaml(&format!(
            "{{{spec} selector: {{matchLabels: {{a: b}}}}, template: {{metadata: {{labels: {{a: b}}, \
             annotations: {{{facts}}}}}, spec: {{containers: [{{name: web, {container}}}]}}}}}}"
        ));
        let service =
            "{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {selector: {a: b}, ports: [{port: 80}]}}";
        let original = Model::new(target(&format!("{deployment}\n---\n{service}")), &Context::default());
        let change = Change::Set { document: 0, pointer: pointer.to_owned(), value: yaml(value) };
        let finding = Finding::new(Rule::ALL[0], String::new(), Location::default(), String::new());
        let mut finding = Finding { workload: Some(0), ..finding }.with_fix(vec![change], Symptom::AnyLost, None);
        let fixed = Model::new(verification::apply(&original.target, finding.fix()), &Context::default());
        withhold_if_hazardous(&mut finding, &original, &fixed);
        if let Remedy::Decision { text, .. } = finding.remedy { text } else { String::new() }
    }

    #[test]
    fn fix_that_needs_a_guess_is_a_decision() {
        let probe = ["/spec/template/spec/containers/0/readinessProbe", "{tcpSocket: {port: 80}}"];
        let second = ["/spec/replicas", "2"];
        let rolling = ["/spec/strategy", "{type: RollingUpdate}"];
        let (shares, recreate) = ("squall.dev/singleton: 'false'", "replicas: 2, strategy: {type: Recreate},");
        let (gpu, cpu) =
            ("image: a, resources: {limits: {example.com/gpu: 1}}", "image: a, resources: {requests: {cpu: 6}}");
        for (facts, spec, container, change, condition) in [
            ("", "", "image: a", probe, "listens on port 80"),
            ("", "", "image: a, ports: [{containerPort: 80}], args: [celery, worker]", probe, "listens on port 80"),
            ("", "", "image: nginx, ports: [{containerPort: 80}], args: [--workers, '4']", probe, ""),
            ("", "", "image: a, ports: [{containerPort: 80}]", probe, "no route, caller or probe"),
            ("", "", "image: nginx, command: [/opt/agent]", probe, "no route, caller or probe"),
            ("", "", "image: nginx", probe, ""),
            ("squall.dev/users: 'true'", "", "image: a", probe, ""),
            ("", "", "image: a", second, "two pods can run at once"),
            ("", "", "image: nginx", second, ""),
            (shares, "", cpu, second, ""),
            (shares, "", gpu, second, "example.com/gpu for one more pod"),
            ("", recreate, "image: a", rolling, "an old and a new version"),
            (shares, recreate, "image: a", rolling, ""),
            (shares, recreate, cpu, rolling, "CPU and memory for one more pod"),
            (shares, "replicas: 4, strategy: {type: Recreate},", gpu, rolling, ""),
        ] {
            let text = decision(facts, spec, container, change);
            assert!(text.contains(condition) && text.is_empty() == condition.is_empty(), "{spec} {container}: {text}");
        }
    }
}
