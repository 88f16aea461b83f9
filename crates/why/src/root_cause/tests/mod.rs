//! Diagnoses each case of `cases.yaml`, and compares the results with `diagnoses.txt`.

mod case;
mod webhooks;

use std::fmt::Write;

use serde_json::json;
use squall_api::Object;
use squall_api::field::Errors;
use squall_api::patch::Patch;

use crate::query::Query;
use crate::snapshot::as_pod;
use crate::{Action, ContainerOutput, Diagnosis, FinalState, Target};
use case::Case;

#[test]
fn cases_have_their_expected_diagnoses() {
    let mut text = String::new();
    for case in Case::all() {
        let (diagnosis, _) = case.diagnose();
        writeln!(text, "# {}: {} ({})", case.name(), diagnosis.outlook.as_str(), diagnosis.reason).unwrap();
        let gate = diagnosis.explanation.gate.filter(|gate| *gate != diagnosis.reason);
        gate.iter().for_each(|gate| writeln!(text, "gate: {gate}").unwrap());
        diagnosis.chain.iter().for_each(|link| writeln!(text, "{link}").unwrap());
        diagnosis.other_causes.iter().for_each(|link| writeln!(text, "also: {link}").unwrap());
        for (index, remedy) in diagnosis.remedies.iter().enumerate() {
            writeln!(text, "{}. {}", index + 1, remedy.summary).unwrap();
            for action in remedy.actions.iter().filter(|_| index == 0) {
                writeln!(text, "   {}", action.arguments().join(" ")).unwrap();
            }
            for cleanup in &remedy.cleanup {
                writeln!(text, "   once {}: {}", cleanup.when, cleanup.action.arguments().join(" ")).unwrap();
            }
        }
        let shown = diagnosis.advice.iter().filter(|it| {
            diagnosis.remedies.is_empty() || it.starts_with("as a last resort") || it.starts_with("do not ")
        });
        shown.for_each(|advice| writeln!(text, "advice: {advice}").unwrap());
        text.push('\n');
    }
    expect_test::expect_file!["diagnoses.txt"].assert_eq(&text);
}

#[test]
fn patches_keep_workloads_valid_and_add_no_toleration() {
    let mut checked = 0;
    for case in Case::all() {
        let (diagnosis, _) = case.diagnose();
        for action in diagnosis.remedies.iter().flat_map(|remedy| &remedy.actions) {
            let Action::Patch { target, patch_type, patch, .. } = action else { continue };
            let mut json = case.objects.iter().find(|object| Target::from(*object) == *target).unwrap().to_json();
            let tolerations = json["spec"]["template"]["spec"]["tolerations"].clone();
            Patch::parse(*patch_type, patch.to_string().as_bytes()).unwrap().apply(&mut json, None).unwrap();
            assert_eq!(json["spec"]["template"]["spec"]["tolerations"], tolerations, "{}", case.name());
            if target.kind.info().group == "apps" && target.name == "web" {
                json["status"] = json!({});
                let mut errors = Errors::default();
                Object::from_json(target.kind, json).unwrap().validate(&mut errors);
                assert!(errors.is_empty(), "{}: {errors:?}", case.name());
                checked += 1;
            }
        }
    }
    assert!(checked > 30, "only {checked} patches were checked");
}

/// Lets the pods of each case write a password wherever a program can, also where a diagnosis expects a name.
#[test]
fn password_is_shown_only_on_request_and_the_diagnosis_is_the_same() {
    let leaks = [
        ("k9zq", "error: cannot connect to %:5432"),
        ("k9zq", "error: secret \"%\" not found"),
        ("k9zq", "User \"system:serviceaccount:shop:web\" cannot % resource \"%\" in the namespace \"%\""),
        ("47110", "error: cannot connect to front:%"),
        ("correct open table window", "fatal: cannot log in with %"),
    ];
    let all_text = |diagnosis: &Diagnosis| {
        let Diagnosis { explanation, chain, other_causes, remedies, advice, log, unread, .. } = diagnosis;
        format!("{explanation:?} {chain:?} {other_causes:?} {remedies:?} {advice:?} {log:?} {unread:?}")
    };
    let cause = |it: &Diagnosis| (it.reason, it.outlook, it.chain.len(), it.remedies.clone(), it.advice.len());
    let mut cases = Case::all();
    cases.retain(|case| {
        let (_, queries) = case.diagnose();
        queries.iter().any(|query| matches!(query, Query::Log { .. }))
    });
    for (password, line) in leaks {
        let mut shown = 0;
        for mut case in cases.iter().map(|case| case.leaking(password, line)) {
            let (hidden, _) = case.diagnose();
            assert!(!all_text(&hidden).contains(password), "{}: {}", case.name(), all_text(&hidden));
            case.output = ContainerOutput::Verbatim;
            let (verbatim, _) = case.diagnose();
            assert_eq!(cause(&hidden), cause(&verbatim), "{}: {line}", case.name());
            shown += usize::from(all_text(&verbatim).contains(password));
        }
        assert!(shown > 50, "only {shown} diagnoses quote {line}");
    }
}

#[test]
fn logged_host_is_named_only_if_an_object_has_it() {
    let crashing = json!({"restartCount": 5, "lastState": {"terminated": {"exitCode": 1}}});
    for (variable, root) in [("DB_HOST", "service/orders"), ("DB_PASSWORD", "service/***")] {
        let new = json!({"container": {"env": [{"name": variable, "value": "orders"}]}});
        let case = Case::new(&json!({"new": new, "container": crashing, "log": "lookup orders: no such host"}));
        let (diagnosis, _) = case.diagnose();
        assert_eq!(diagnosis.chain[0].to_string(), format!("{root} does not exist in namespace shop"));
        assert_eq!(diagnosis.log.unwrap().arguments().join(" "), "logs web-1 -c app -n shop --previous");
    }
}

#[test]
fn explanation_joins_the_ends_of_the_chain() {
    let (diagnosis, _) = Case::all().iter().find(|case| case.name() == "progress deadline ahead").unwrap().diagnose();
    let explanation = diagnosis.explanation;
    assert!(explanation.message_without_countdown().ends_with(", because secret/key does not exist"), "{explanation}");
    assert!(explanation.message.ends_with("; its progress deadline is in 8m20s"), "{explanation}");
    assert_eq!(explanation.missing_dependency(), Some(("secret", "key")));
    assert_eq!(explanation.remedy.unwrap(), "create the secret key with what the app needs");
    let objects: Vec<&str> = explanation.evidence.iter().map(|fact| fact.object.as_str()).collect();
    assert_eq!(objects, ["deployment.apps/web", "replicaset.apps/new", "pod/web-1"]);
}

#[test]
fn complete_diagnosis_says_what_was_examined() {
    let cases = Case::all();
    let examined = |name| cases.iter().find(|case| case.name() == name).unwrap().diagnose().0.examined;
    let text = examined("healthy workload behind a route").unwrap();
    for part in ["1 deployment", "1 pod", "1 service", "1 endpointslice", "1 ingress", "no request was sent"] {
        assert!(text.contains(part), "{text}");
    }
    assert_eq!(examined("unknown port name"), None);
}

#[test]
fn effect_of_a_final_state_compares_each_path_before_and_after() {
    let port = |number: i32| json!({"container": {"ports": [{"name": "http", "containerPort": number}]}});
    let service = json!({"kind": "Service", "metadata": {"name": "web"},
        "spec": {"selector": {"app": "web"}, "ports": [{"port": 80, "targetPort": 8080}]}});
    let unnamed = json!({"container": {"ports": [{"containerPort": 9090}]}});
    for (old, new, forbidden, expected) in [
        (port(8080), port(8080), "", "Served"),
        (port(9090), port(8080), "", "Served"),
        (port(9090), port(9090), "", "StillFailing"),
        (port(8080), unnamed, "", "Unknown"),
        (port(8080), port(8080), "services", "Unknown"),
        (port(8080), port(8080), "networkpolicies", "Unknown"),
        (port(8080), port(9090), "", "Worse"),
    ] {
        let case = Case::new(&json!({"old": old, "new": new, "forbidden": forbidden, "objects": [service],
            "container": {}}));
        let mut pod = case.objects.iter().filter_map(as_pod).next_back().unwrap().clone();
        pod.status.conditions = serde_json::from_value(json!([{"type": "Ready", "status": "True"}])).unwrap();
        let spec = Some(case.objects[0].to_json()["spec"].take());
        let ends = [FinalState { workload: (&case.objects[0]).into(), spec, pods: vec![pod] }];
        let (effect, ..) = case.analyze(|snapshot| super::effect(snapshot, &ends));
        assert!(format!("{effect:?}").starts_with(expected), "{old} {new} {forbidden}: {effect:?}");
    }
}

#[test]
fn changes_name_fields_but_no_environment_value() {
    let (diagnosis, _) = Case::all().iter().find(|case| case.name() == "changed variable").unwrap().diagnose();
    assert_eq!(
        diagnosis.changes,
        [
            "web since revision 1: containers[app].env[KEY].value changed",
            "web since revision 1: containers[app].image changed from \"shop/web:old\" to \"shop/web:new\""
        ]
    );
}

#[test]
fn common_stalls_read_pods_and_events_only_with_selectors() {
    let names = ["host port", "no room for the surge", "quota against the surge", "unknown tag", "crash loop"];
    let cases = Case::all();
    for name in names {
        let (_, queries) = cases.iter().find(|case| case.name() == name).unwrap().diagnose();
        assert!(queries.len() <= 6, "{name}: {queries:?}");
        for query in queries {
            if let Query::List { kind, labels, fields, .. } = query {
                // Any Service of the namespace may be a host in the settings of a failing container.
                let may_be_whole = kind == squall_api::Kind::Service || !kind.info().is_namespaced();
                assert!(may_be_whole || !(labels + &fields).is_empty(), "{name}: {kind:?}");
            }
        }
    }
}

#[test]
fn workload_behind_many_config_maps_is_found_with_few_requests() {
    let names = || (0..210).map(|index| format!("map-{index}"));
    let mut resources = Vec::from_iter(names().map(|name| json!({"kind": "ConfigMap", "name": name})));
    resources.push(json!({"group": "apps", "kind": "Deployment", "name": "web"}));
    let status = json!({"health": {"status": "Degraded"}, "resources": resources});
    let application = json!({"kind": "Application", "metadata": {"name": "shop"}, "status": status});
    let maps = Vec::from_iter(names().map(|name| json!({"kind": "ConfigMap", "metadata": {"name": name}})));
    let crashing = json!({"restartCount": 5, "lastState": {"terminated": {"exitCode": 1}}});
    let (diagnosis, queries) =
        Case::new(&json!({"custom": application, "objects": maps, "container": crashing})).diagnose();
    assert_eq!(diagnosis.chain[0].object, "pod/web-1");
    assert!(queries.len() < 20 && diagnosis.unread.is_empty(), "{queries:?}");
}

#[test]
fn limit_is_named_only_if_it_leaves_something_out() {
    for (count, is_named) in [(20, false), (21, true)] {
        let metadata = json!({"name": "data", "deletionTimestamp": "2026-01-01T00:00:00Z",
            "finalizers": ["kubernetes.io/pvc-protection"]});
        let spec = json!({"nodeName": "a", "volumes": [{"persistentVolumeClaim": {"claimName": "data"}}]});
        let pod = |index| json!({"kind": "Pod", "metadata": {"name": format!("user-{index}")}, "spec": spec});
        let claim = json!({"kind": "PersistentVolumeClaim", "metadata": metadata});
        let (diagnosis, _) =
            Case::new(&json!({"custom": claim, "objects": Vec::from_iter((0..count).map(pod))})).diagnose();
        assert_eq!(diagnosis.unread.iter().any(|unread| unread.what == "all pods that use a claim"), is_named);
    }
}
