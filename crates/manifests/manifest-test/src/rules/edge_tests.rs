//! Tests how the edge (the ingress controller or load balancer) is detected, and which mistakes in routes, network
//! policies and readiness gates are reported.

use std::time::Duration;

use squall_edge::ProfileName;
use squall_manifest_files::target::Target;
use squall_manifest_model::{Context, Model};

use super::*;
use crate::finding::Remedy;
use crate::fixtures::{edited, model, target, worst_behaviors};
use crate::verification;

const ALB: [&str; 2] = [
    "{name: shop}, spec: {ingressClassName: traefik",
    "{name: shop, annotations: {alb.ingress.kubernetes.io/target-type: ip}}, spec: {ingressClassName: alb",
];
const NAMESPACE: &str = "{apiVersion: v1, kind: Namespace, metadata: {name: default}}";
const INGRESS: [&str; 2] = [
    "+",
    "{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: shop}, spec: {ingressClassName: traefik, \
     rules: [{http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]}}",
];
const ROUTE: [&str; 2] = [
    "+",
    "{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: shop}, spec: {parentRefs: \
     [{name: public}], rules: [{backendRefs: [{name: web, port: 80}]}]}}",
];
const NODE_PORT: [&str; 2] = ["spec: {selector: {app", "spec: {type: NodePort, selector: {app"];
const INGRESS_PORT: [&str; 2] = ["{number: 80}", "{number: 8080}"];
const ROUTE_PORT: [&str; 2] = ["{name: web, port: 80}", "{name: web, port: 8080}"];

fn findings(model: &Model) -> Vec<Finding> {
    let mut findings = find(model, &worst_behaviors(model));
    findings.retain(|finding| {
        [Rule::named("route"), Rule::named("network-policy"), Rule::named("readiness-gate")].contains(&finding.rule)
    });
    findings
}

/// Describes each finding by its rule, cause, severity and kind of remedy.
fn summary(edits: &[[&str; 2]]) -> String {
    let describe = |finding: &Finding| {
        let remedy = if matches!(finding.remedy, Remedy::Fix(_)) { "fix" } else { "decision" };
        let cause = finding.cause.rsplit('/').next().filter(|cause| !cause.is_empty()).unwrap_or(finding.rule.id());
        format!("{cause} {:?} {remedy}", finding.severity).to_lowercase()
    };
    findings(&model(&edited(edits))).iter().map(describe).collect::<Vec<_>>().join(", ")
}

/// Returns the replacement text that adds `annotation` to the metadata of the pod template.
fn annotated(annotation: &str) -> String {
    format!("metadata: {{annotations: {{squall.dev/{annotation}}}, labels")
}

#[test]
fn edge_has_the_stated_profile_or_the_most_demanding_one_of_its_routes() {
    let profile = |edits: &[[&str; 2]], stated: Option<ProfileName>| {
        let edge = squall_edge::Settings { profile: stated, ..squall_edge::Settings::default() };
        let model = Model::new(target(&edited(edits)), &Context { edge, ..Context::default() });
        model.workloads[0].edge.as_ref().map(|edge| (edge.profile.name, edge.is_assumed))
    };
    let own = ["metadata: {labels", &annotated("edge: gce")];
    let nlb = Some(ProfileName::AwsNlb);
    assert_eq!(profile(&[], None), None);
    assert_eq!(profile(&[], nlb), None, "the project's edge is in front of exposed workloads only");
    assert_eq!(profile(&[NODE_PORT], None), None);
    assert_eq!(profile(&[NODE_PORT], nlb), Some((ProfileName::AwsNlb, false)));
    assert_eq!(profile(&[own], nlb), Some((ProfileName::Gce, false)));
    assert_eq!(profile(&[INGRESS], None), Some((ProfileName::Traefik, false)));
    assert_eq!(profile(&[ROUTE], None), Some((ProfileName::Envoy, true)));
    assert_eq!(profile(&[ROUTE, INGRESS, ALB], None), Some((ProfileName::AwsAlb, false)));
    assert_eq!(profile(&[ROUTE, ["{name: public}", "{kind: Service, name: web}"]], None), None);
    assert_eq!(model(&edited(&[])).workloads[0].needed_hook(), Duration::from_secs(5));
    assert!(model(&edited(&[INGRESS, ALB])).workloads[0].needed_hook() > Duration::from_secs(5));
}

#[test]
fn default_targets_of_gke_are_an_assumption_only_with_a_node_port() {
    let assumes =
        |edits: &[[&str; 2]]| model(&edited(edits)).workloads[0].edge.as_ref().unwrap().assumption().is_some();
    let gke = ["}, spec: {ingressClassName: traefik,", ", annotations: {kubernetes.io/ingress.class: gce}}, spec: {"];
    assert!(assumes(&[INGRESS, gke, NODE_PORT]));
    assert!(!assumes(&[INGRESS, gke]));
}

#[test]
fn refusal_does_not_apply_to_another_stated_controller() {
    let gke = ["traefik", "gce"];
    assert_eq!(summary(&[INGRESS, gke]), "class error decision");
    assert_eq!(summary(&[INGRESS, gke, ["metadata: {labels", &annotated("edge: envoy")]]), "");
}

#[test]
fn each_broken_route_is_reported_with_its_remedy() {
    let second_port = ["{port: 80, targetPort: 8080}", "{name: a, port: 80, targetPort: 8080}, {name: b, port: 81}"];
    let elsewhere = [
        ["kind: HTTPRoute, metadata: {name: shop", "kind: HTTPRoute, metadata: {namespace: edge, name: shop"],
        ["{name: web, port: 80}", "{name: web, namespace: default, port: 80}"],
    ];
    let grant = "{apiVersion: gateway.networking.k8s.io/v1beta1, kind: ReferenceGrant, metadata: {name: a}, spec: \
                 {from: [{kind: HTTPRoute, namespace: edge}], to: [{kind: Service}]}}";
    let timeout = ["{backendRefs", "{timeouts: {request: 2s}, backendRefs"];
    let (slow, fast) = (annotated("answers-in: 3s"), annotated("answers-in: 1s"));
    let cases: &[(&[[&str; 2]], &str)] = &[
        (&[INGRESS, ROUTE], ""),
        (&[INGRESS, ["{number: 80}", "{name: http}"]], "port error fix"),
        (&[INGRESS, ["{number: 80}", "{name: use-annotation}"]], ""),
        (&[INGRESS, ["{number: 80}", "{number: 99}"], second_port], "port error decision"),
        (&[ROUTE, ROUTE_PORT, second_port], "port error fix"),
        (&[ROUTE, ["{name: web, port: 80}", "{name: web, port: 1, weight: 0}"]], ""),
        (&[ROUTE, ["{name: web, port", "{name: web-svc, port"]], "name advice decision"),
        (&[ROUTE, ["{name: web, port", "{name: web2, port"]], ""),
        (&[ROUTE, ["{name: web, port", "{name: cart, port"]], ""),
        (&[ROUTE, ["{name: web, port", "{name: webb, port"], INGRESS], ""),
        (&[ROUTE, elsewhere[0], elsewhere[1]], "grant advice decision"),
        (&[ROUTE, elsewhere[0], elsewhere[1], ["+", NAMESPACE]], "grant error decision"),
        (&[ROUTE, elsewhere[0], elsewhere[1], ["+", grant]], ""),
        (&[ROUTE, timeout, ["metadata: {labels", &slow]], "timeout error decision"),
        (&[ROUTE, timeout, ["metadata: {labels", &fast]], ""),
    ];
    for (edits, expected) in cases {
        assert_eq!(summary(edits), *expected, "{edits:?}");
    }
}

#[test]
fn one_fix_corrects_every_backend_of_a_service() {
    let broken = model(&edited(&[INGRESS, INGRESS_PORT, ROUTE, ROUTE_PORT]));
    assert!(broken.workloads[0].edge.as_ref().unwrap().is_broken);
    let fixed = verification::apply(&broken.target, findings(&broken).iter().filter_map(Finding::fix));
    let documents = |target: &Target| target.documents.iter().map(|one| one.json.clone()).collect::<Vec<_>>();
    assert_eq!(documents(&fixed), documents(&target(&edited(&[INGRESS, ROUTE]))));
}

#[test]
fn policy_is_an_error_only_if_it_blocks_the_edge_wherever_that_runs() {
    let stated = annotated("edge: '{namespace: proxy}'");
    let stated = ["metadata: {labels", &stated];
    let from = |namespace: &str| {
        format!("{{from: [{{namespaceSelector: {{matchLabels: {{kubernetes.io/metadata.name: {namespace}}}}}}}]}}")
    };
    let gateway = "{from: [{podSelector: {matchLabels: {gateway.networking.k8s.io/gateway-name: public}}}]}";
    let cases: &[(&str, &[[&str; 2]], &str)] = &[
        ("", &[], ""),
        ("", &[INGRESS], "controller error decision"),
        ("{}", &[INGRESS], ""),
        ("{from: [{podSelector: {}}]}", &[ROUTE], "controller advice decision"),
        (gateway, &[ROUTE], ""),
        ("{from: [{ipBlock: {cidr: 10.0.0.0/8}}]}", &[INGRESS], ""),
        (&from("proxy"), &[INGRESS], ""),
        (&from("proxy"), &[INGRESS, stated], ""),
        (&from("monitoring"), &[INGRESS, stated], "controller error decision"),
        (&from("monitoring"), &[INGRESS], "other-namespaces advice decision"),
        (&from("monitoring"), &[ROUTE], "other-namespaces advice decision"),
        (&from("traefik"), &[INGRESS], ""),
        (&from("ingress-nginx"), &[INGRESS], "other-controller advice decision"),
        (&from("ingress-nginx"), &[ROUTE], ""),
        ("{from: [{namespaceSelector: {}}]}", &[INGRESS, ALB], "address error decision"),
    ];
    for (rule, edits, expected) in cases {
        let policy = format!(
            "{{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {{name: a}}, spec: \
             {{podSelector: {{}}, ingress: [{rule}]}}}}"
        );
        assert_eq!(summary(&[edits, &[["+", policy.as_str()]][..]].concat()), *expected, "{rule} {edits:?}");
    }
}

#[test]
fn readiness_gate_is_not_reported_if_it_exists_or_is_not_needed() {
    let declared =
        ["containers:", "readinessGates: [{conditionType: target-health.elbv2.k8s.aws/a}]\n      containers:"];
    let stated = annotated("edge: '{readinessGates: true}'");
    let cases: &[(&[[&str; 2]], &str)] = &[
        (&[INGRESS, ["+", NAMESPACE]], ""),
        (&[INGRESS, ALB, declared], ""),
        (&[INGRESS, ALB, ["metadata: {labels", &stated]], ""),
        (&[INGRESS, ALB, ["target-type: ip", "target-type: instance"], NODE_PORT], ""),
    ];
    for (edits, expected) in cases {
        assert_eq!(summary(edits), *expected, "{edits:?}");
    }
}
