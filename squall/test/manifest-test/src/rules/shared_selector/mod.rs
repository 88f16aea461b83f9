//! The rule `shared-selector`.

use squall_api::labels::Labels;
use squall_referee::evidence::CauseKind;

use crate::check::Check;
use crate::finding::{Finding, Symptom};
use crate::rule::{Declaration, Harm, Proof, Property, Rule};
use crate::rules::case::{Case, is_first_server};
use crate::rules::detector::Detector;
use squall_manifest_files::change::{Change, escape};
use squall_manifest_model::knowledge::NAMES;
use squall_manifest_model::{Service, Workload};

pub const RULE: Rule = Rule(&Declaration {
    id: "shared-selector",
    problem: "A Service also selects the pods of another workload, which cannot handle its requests.",
    remedy: "Add a label to the selector that only the intended pods have.",
    page: include_str!("page.md"),
    checks: &[Check::Rollout, Check::Undo, Check::Scale, Check::Drain],
    proof: Proof::PatternAndRun,
    properties: &[Property::BreaksObject, Property::Harms(Harm::LastingOutage)],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Workload(shared_selector)];

/// Reports a Service that also selects *intruders*: pods of another workload or a Job that do not listen on the
/// Service's target port.
fn shared_selector(case: &Case<'_>) -> Option<Finding> {
    let model = case.model;
    let entry = case.workload.entry.as_ref().filter(|entry| is_first_server(case, entry))?;
    let service = &model.services[entry.service];
    let selected = service.workloads.iter().map(|index| &model.workloads[*index]);
    let (intruders, servers): (Vec<&Workload>, Vec<&Workload>) =
        selected.partition(|workload| model.is_intruder(service, &entry.port, workload));
    let jobs: Vec<_> = model.intruding_jobs(entry).collect();
    let first = intruders.first().map(|workload| &workload.object).or(jobs.first().map(|job| job.object))?;
    // If a pod refuses a connection long after becoming ready, the recorded cause is `Unknown`, not `EarlyStart`.
    let shown = [CauseKind::Unknown, CauseKind::EarlyStart].into_iter().find_map(|cause_kind| {
        let symptom = Symptom::Lost(cause_kind);
        Some((symptom, case.checks_showing(symptom, &[Check::Rollout, Check::Drain, Check::Scale, Check::Undo])?))
    });
    if shown.is_none() && jobs.is_empty() && intruders.iter().all(|workload| workload.is_real()) {
        return None;
    }
    let title = model.document(first.document).title();
    let message =
        format!("the Service also selects the pods of {title}, which do not serve port {}", entry.port.target_port);
    let checks = shown.as_ref().map(|(_, checks)| checks.clone()).unwrap_or_default();
    let document = service.object.document;
    let finding = case.finding_in(document, RULE, "/spec/selector", message, checks);
    let assumption = Some("those pods do not listen on that port; otherwise declare it in their `ports`");
    let finding = Finding { assumption, ..finding }.caused_by(&service.object.name);
    let finding = match intruders.iter().all(|workload| may_listen(workload)) && jobs.is_empty() {
        true => intruders.iter().fold(finding, |finding, workload| {
            let condition = format!("{} does not listen on port {}", workload.title, entry.port.target_port);
            finding.resting_on(&workload.profile.has_users, condition)
        }),
        false => finding,
    };

    let unwanted: Vec<&Labels> =
        intruders.iter().map(|one| &one.template.metadata.labels).chain(jobs.iter().map(|job| &job.labels)).collect();
    let Some((key, value)) = separating_label(&servers, &unwanted) else {
        let text = "No label tells the pods apart. Add one, such as `app.kubernetes.io/component`, to the pod template \
                    of the server and roll it out. Only then add it to the Service's selector. Leave the workload's \
                    own selector as it is, because it is immutable. A named `targetPort` also leaves such pods out.";
        return Some(finding.with_decision(text, Vec::new()));
    };
    let changes =
        vec![Change::Set { document, pointer: format!("/spec/selector/{}", escape(key)), value: value.into() }];
    let loses_others = intruders.iter().any(|workload| serves_any_port(service, workload))
        || selects_custom_pods(case, service, (key, value));
    Some(match shown {
        _ if loses_others => finding.with_decision(
            "Other pods need this Service too, so give them their own Service first. Then narrow the selector:",
            changes,
        ),
        Some((symptom, _)) => finding.with_fix(changes, symptom, None),
        None => finding.with_decision("Narrow the selector to the pods that serve the port:", changes),
    })
}

/// Whether a workload declares no ports at all. Such a workload may listen on any port.
fn may_listen(workload: &Workload) -> bool {
    workload.running_containers().all(|container| container.ports.is_empty())
}

/// Returns a label that separates the pods of `servers` from the `unwanted` pods. Only labels that name a role, such as
/// `component`, qualify, because other labels may change with a release.
fn separating_label<'a>(servers: &[&'a Workload], unwanted: &[&Labels]) -> Option<(&'a str, &'a str)> {
    let labels = servers.first()?.template.metadata.labels.iter();
    let separating = labels.filter(|(key, value)| {
        servers.iter().all(|server| server.template.metadata.labels.get(*key) == Some(value))
            && unwanted.iter().all(|labels| labels.get(*key) != Some(value))
    });
    let ranked = separating.filter_map(|(key, value)| {
        let name = key.rsplit(['/', '.']).next()?;
        Some((NAMES.role_labels.iter().position(|role| role == name)?, key.as_str(), value.as_str()))
    });
    ranked.min().map(|(_, key, value)| (key, value))
}

/// Whether `workload` declares any of the target ports of `service`.
fn serves_any_port(service: &Service, workload: &Workload) -> bool {
    let mut numbers = service.spec.ports.iter().filter_map(|port| workload.resolve_port(&port.target_port));
    numbers.any(|number| workload.owner_of_port(number).is_some())
}

/// Whether adding `key=value` to the selector of `service` would drop servers that Squall does not test. An example is
/// the idle half of a blue-green pair. Any pod with a declared port counts as a server, except the pod of a Job.
fn selects_custom_pods(case: &Case<'_>, service: &Service, (key, value): (&str, &str)) -> bool {
    let target = &case.model.target;
    let is_tested =
        |index: usize| service.workloads.iter().any(|one| case.model.workloads[*one].object.document == index);
    service.selects_untested
        && target.documents.iter().enumerate().any(|(index, document)| {
            let Some(pod) = case.model.content(index).pods.as_ref().map(|pods| &pods.template) else { return false };
            let labels = &pod.metadata.labels;
            document.namespace_or(&target.namespace) == service.object.namespace
                && !["CronJob", "Job"].contains(&document.kind())
                && pod.spec.containers.iter().any(|container| !container.ports.is_empty())
                && service.spec.selector.iter().all(|(key, value)| labels.get(key) == Some(value))
                && labels.get(key).is_none_or(|own| own != value)
                && !is_tested(index)
        })
}
