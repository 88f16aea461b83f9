//! The rule `pod-security`.

use squall_api::pod_security::{Level, Standard};

use crate::finding::Finding;
use crate::rule::{Declaration, Harm, Proof, Property, Rule};
use crate::rules::case::POD;
use crate::rules::detector::Detector;
use squall_manifest_model::{Dialect, Field, Model, NamespacePolicy, Object, Pods};

pub const RULE: Rule = Rule(&Declaration {
    id: "pod-security",
    problem: "Pods violate the Pod Security level of their namespace.",
    remedy: "Make the pods comply, or deploy them to a namespace that allows their privileges.",
    page: include_str!("page.md"),
    checks: &[],
    proof: Proof::Manifests,
    properties: &[Property::Harms(Harm::StuckRelease)],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Target(findings)];

const HARDEN: &str = "Make the listed changes, if the images work with them. A program that needs root or a capability \
                      then fails, so try it with --real-images.";
const RELOCATE: &str = "Remove the listed privileges, if the app works without them. Otherwise deploy it to a namespace \
                        of its own with the level privileged.";

/// Reports each object whose pods violate the `enforce` or `warn` level of their namespace. This includes kinds that
/// Squall does not otherwise test, such as Jobs.
fn findings(model: &Model) -> Vec<Finding> {
    let objects = model.objects_and_stand_ins();
    objects
        .filter(|object| !model.template_sources.contains(&object.document))
        .filter_map(|object| finding(model, object))
        .collect()
}

fn finding(model: &Model, object: &Object) -> Option<Finding> {
    let namespace = &object.namespace;
    let NamespacePolicy { policy, is_stated } = model.pod_security.get(namespace)?;
    let Pods { pointer, template, .. } = object.content.pods.as_ref()?;
    let check = |standard: Standard| standard.check(&template.metadata, &template.spec);
    let standard = [policy.enforce, policy.warn].into_iter().find(|standard| !check(*standard).is_empty())?;
    let is_rejected = standard == policy.enforce;

    let index = model.workloads.iter().position(|workload| workload.object.document == object.document);
    let workload = index.map(|index| &model.workloads[index]);
    let own_field = Field { document: object.document, pointer: format!("{pointer}/spec") };
    let field = workload.map_or(own_field, |workload| workload.field(POD));
    let document = model.document(field.document);
    let verb = if is_rejected { "rejects" } else { "warns about" };
    let message = format!("the namespace {namespace} {verb} these pods, which violate PodSecurity \"{standard}\"");

    let mut details: Vec<String> = check(standard).iter().map(ToString::to_string).collect();
    let custom = workload.and_then(|workload| workload.custom.as_ref());
    let is_doubtful = custom.is_some_and(|custom| !matches!(custom.dialect, Dialect::Rollout(_)));
    details.extend(is_doubtful.then(|| "this holds unless its controller changes these fields".to_owned()));
    let source = if *is_stated && is_rejected { "the level that you stated" } else { "the labels of the namespace" };
    let meets_baseline = check(Standard { level: Level::Baseline, ..standard }).is_empty();
    let finding = Finding::new(RULE, document.title(), document.location(&field.pointer), message)
        .caused_by(if is_rejected { "enforce" } else { "warn" })
        .with_basis(format!("the manifest and {source}; assumes that no webhook changes these fields"))
        .with_decision(if meets_baseline { HARDEN } else { RELOCATE }, Vec::new())
        .advice_if(!is_rejected || is_doubtful);
    Some(Finding { workload: index, details, ..finding })
}

#[cfg(test)]
mod tests {
    use squall_api::manifest;

    use super::*;
    use crate::finding::Severity;
    use crate::fixtures::{GOOD, target};
    use squall_manifest_model::Context;

    fn namespace(label: &str) -> String {
        let metadata = format!("name: default, labels: {{pod-security.kubernetes.io/{label}}}");
        format!("---\n{{apiVersion: v1, kind: Namespace, metadata: {{{metadata}}}}}\n")
    }

    fn stating(levels: &str) -> Context {
        Context { pod_security: manifest::typed(levels).unwrap(), ..Context::default() }
    }

    #[test]
    fn label_takes_precedence_over_the_stated_level() {
        for (label, stated, expected) in [
            ("enforce: baseline", "{'*': restricted}", None),
            ("audit: restricted", "{'*': restricted}", Some(Severity::Error)),
            ("audit: restricted", "{'*': restricted, default: baseline}", None),
        ] {
            let model = Model::new(target(&format!("{GOOD}{}", namespace(label))), &stating(stated));
            let found = findings(&model).pop();
            assert_eq!(found.as_ref().map(|found| found.severity), expected, "{label} {stated}");
            assert!(found.is_none_or(|found| found.workload == Some(0) && found.fix().is_none()));
        }
    }

    #[test]
    fn plain_pod_is_judged_at_the_version_of_the_cluster() {
        let pod = "{apiVersion: v1, kind: Pod, metadata: {name: a},
            spec: {containers: [{name: a, image: a, livenessProbe: {tcpSocket: {host: db, port: 1}}}]}}";
        for (kubernetes_minor, expected) in [(None, 1), (Some(33), 0)] {
            let model = Model::new(target(pod), &Context { kubernetes_minor, ..stating("{'*': baseline}") });
            assert_eq!(findings(&model).len(), expected);
        }
    }

    #[test]
    fn misspelled_level_is_rejected() {
        let model = Model::new(target(&namespace("enforce: strict")), &Context::default());
        assert!(model.problems[0].message.contains("must be one of privileged, baseline, restricted"));
    }
}
