//! The rule `webhook`.

use squall_api::labels::Labels;
use squall_manifest_model::{AdmissionRequest, NAMESPACE_NAME_LABEL, Webhook};

use crate::check::{Check, intercepts};
use crate::finding::{Finding, Symptom};
use crate::rule::{Declaration, Harm, Proof, Property, Rule};
use crate::rules::case::Case;
use crate::rules::detector::Detector;

pub const RULE: Rule = Rule(&Declaration {
    id: "webhook",
    problem: "No pod can be created while an admission webhook is down.",
    remedy: "Make the webhook highly available, and exempt the namespaces and objects that it need not check.",
    page: include_str!("page.md"),
    checks: &[Check::Webhook],
    proof: Proof::PatternAndRun,
    properties: &[Property::Harms(Harm::StuckRelease)],
    example_of: &[Check::Webhook],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Workload(webhook), Detector::Workload(single_point_of_failure)];

/// Reports a webhook that fails closed, so that no pod can be created while it is down.
fn webhook(case: &Case<'_>) -> Option<Finding> {
    let checks = case.checks_showing(Symptom::Stall, &[Check::Webhook])?;
    let mut webhooks = case.model.webhooks();
    let (configuration, index, webhook) =
        webhooks.find(|(.., webhook)| webhook.fails_closed && intercepts(webhook, case.model, case.workload))?;
    let name = &webhook.name;
    let pointer = format!("/webhooks/{index}/failurePolicy");
    let document = case.model.document(configuration.document);
    // Report an error only if the webhook fails closed by accident. An explicit `Fail` is deliberate. A validating
    // webhook enforces a policy, so it is meant to fail closed too.
    let is_deliberate = document.kind() == "ValidatingWebhookConfiguration" || !document.text(&pointer).is_empty();
    let mut message = format!("no pod of {} can be created while the webhook {name} is down", case.workload.title);
    if serves(case, webhook) {
        message += "; it serves that webhook itself, so it never recovers once all of its pods are down";
    }
    let text = "failurePolicy: Ignore keeps rollouts going, but admits pods unchecked and unchanged whenever the \
                webhook is down. If the webhook protects anything, write failurePolicy: Fail, and run it with several \
                replicas.";
    let finding = case.finding_in(configuration.document, RULE, &pointer, message, checks).caused_by(name);
    Some(finding.advice_if(is_deliberate).with_decision(text, Vec::new()))
}

/// Reports a webhook, served by this workload, whose outage blocks new pods in `kube-system`. If the workload has only
/// one pod, the webhook is also reported for blocking pods in other namespaces.
fn single_point_of_failure(case: &Case<'_>) -> Option<Finding> {
    let sees_pods_in = |webhook: &Webhook, namespace: &str| {
        let namespace_labels = &Labels::from([(NAMESPACE_NAME_LABEL.to_owned(), namespace.to_owned())]);
        ["pods", "pods/binding"].into_iter().any(|resource| {
            webhook.sees(&AdmissionRequest {
                operation: "CREATE",
                group: "",
                resource,
                labels: &Labels::new(),
                namespace_labels,
            })
        })
    };
    let mut own = case.model.webhooks().filter(|(.., webhook)| webhook.fails_closed && serves(case, webhook));
    own.find_map(|(configuration, index, webhook)| {
        let scope = match () {
            () if sees_pods_in(webhook, "kube-system") => "even in kube-system, whose network and DNS it needs itself",
            () if case.workload.has_one_pod() && sees_pods_in(webhook, "any") => "in other namespaces",
            () => return None,
        };
        let (name, title) = (&webhook.name, &case.workload.title);
        let message = format!("while {title} is down, its webhook {name} keeps pods from starting {scope}");
        let text = "Limit the webhook with a `namespaceSelector` or an `objectSelector`, and run several replicas. \
                    If pods may start without it, set `failurePolicy: Ignore`.";
        let pointer = format!("/webhooks/{index}/failurePolicy");
        let finding = case.finding_in(configuration.document, RULE, &pointer, message, Vec::new());
        Some(finding.caused_by(format!("{name}/scope")).advice_if(true).with_decision(text, Vec::new()))
    })
}

fn serves(case: &Case<'_>, webhook: &Webhook) -> bool {
    let mut services = case.model.services.iter().filter(|service| service.workloads.contains(&case.index));
    services.any(|service| [&service.object.namespace, &service.object.name] == webhook.service.each_ref())
}
