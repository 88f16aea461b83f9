//! Tests admission webhooks and policies: they mutate, reject and warn about objects, and `failurePolicy` decides what
//! happens when a webhook fails.

#![expect(clippy::unwrap_used, reason = "tests panic on failure")]

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use serde_json::{Value, json};
use squall_tests::{Lab, Rest, Webhook};

const JSON: &str = "application/json";
const MERGE: &str = "application/merge-patch+json";
const MAPS: &str = "/api/v1/namespaces/default/configmaps";
const GROUP: &str = "/apis/admissionregistration.k8s.io/v1";

fn allowed(review: &Value, more: Value) -> String {
    let mut response = json!({"uid": review["request"]["uid"], "allowed": true});
    response.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
    json!({"apiVersion": review["apiVersion"], "kind": "AdmissionReview", "response": response}).to_string()
}

/// A validating webhook. Rejects objects with a key named `bad` and deletes of objects labeled `keep=yes`, and adds a
/// warning to every other request.
fn judge(review: &Value) -> Option<String> {
    let asked = &review["request"];
    let (object, operation) = (&asked["object"], asked["operation"].as_str().unwrap());
    let refused =
        |message: &str| Some(allowed(review, json!({"allowed": false, "status": {"code": 403, "message": message}})));
    if operation == "DELETE" && asked["oldObject"]["metadata"]["labels"]["keep"] == "yes" {
        return refused("it is kept");
    }
    if object["data"].get("bad").is_some() {
        return refused("it has a bad key");
    }
    // The webhook sees the object as it will be stored, including the changes of the mutating webhook.
    let is_whole = operation == "DELETE" || (object["metadata"]["uid"].is_string() && object["data"]["added"] == "yes");
    assert!(is_whole, "{review}");
    Some(allowed(review, json!({"warnings": [format!("{operation} of {}", asked["name"].as_str().unwrap())]})))
}

fn add(review: &Value) -> Option<String> {
    if review["request"]["object"].is_null() {
        return Some(allowed(review, json!({})));
    }
    let patch = BASE64_STANDARD.encode(r#"[{"op": "add", "path": "/data/added", "value": "yes"}]"#);
    Some(allowed(review, json!({"patchType": "JSONPatch", "patch": patch})))
}

fn configuration(name: &str, webhook: &Webhook, more: &Value) -> Value {
    let mut hook = json!({"name": format!("{name}.example.com"), "clientConfig": webhook.client_config(),
        "sideEffects": "None", "admissionReviewVersions": ["v1"],
        "rules": [{"operations": ["*"], "apiGroups": [""], "apiVersions": ["v1"], "resources": ["configmaps"]}],
        "namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": "default"}}});
    hook.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
    json!({"metadata": {"name": name}, "webhooks": [hook]})
}

fn map(name: &str, key: &str) -> Value {
    json!({"metadata": {"name": name, "labels": {"keep": if name == "kept" { "yes" } else { "no" }}}, "data": {key: "x"}})
}

#[tokio::test]
async fn webhooks_change_and_refuse_objects() {
    let lab = Lab::of(3, 1, 0).await.unwrap();
    let rest = Rest::of(&lab).unwrap();
    let ask =
        async |method: &str, path: &str, kind: &str, body: &Value| rest.send(method, path, kind, body).await.unwrap();
    let adding = Webhook::start(&lab, add).await.unwrap();
    let judging = Webhook::start(&lab, judge).await.unwrap().listed();
    for (kind, name, webhook) in [("mutating", "add", &adding), ("validating", "judge", &judging)] {
        let path = format!("{GROUP}/{kind}webhookconfigurations");
        let (code, answer) = ask("POST", &path, JSON, &configuration(name, webhook, &json!({}))).await;
        assert_eq!(code, 201, "{answer}");
    }
    let denied = |answer: &Value, message: &str| {
        assert_eq!(answer["message"], format!("admission webhook \"judge.example.com\" denied the request: {message}"));
    };
    let (code, made) = ask("POST", MAPS, JSON, &map("a", "good")).await;
    assert_eq!((code, &made["data"]), (201, &json!({"good": "x", "added": "yes"})), "{made}");
    let (code, answer) = ask("POST", MAPS, JSON, &map("b", "bad")).await;
    assert_eq!(code, 403);
    denied(&answer, "it has a bad key");
    // Neither a rejected request nor a dry run stores anything.
    assert_eq!(ask("GET", &format!("{MAPS}/b"), "", &Value::Null).await.0, 404);
    assert_eq!(ask("POST", &format!("{MAPS}?dryRun=All"), JSON, &map("b", "good")).await.0, 201);
    assert_eq!(ask("POST", &format!("{MAPS}?dryRun=All"), JSON, &map("a", "good")).await.0, 409);
    assert_eq!(ask("GET", &format!("{MAPS}/b"), "", &Value::Null).await.0, 404);
    for (method, kind, path) in [
        ("PATCH", MERGE, format!("{MAPS}/a")),
        ("PATCH", "application/apply-patch+yaml", format!("{MAPS}/a?fieldManager=me&force=true")),
        ("PUT", JSON, format!("{MAPS}/a")),
    ] {
        let body = |key: &str| {
            let mut body = map("a", key);
            (body["apiVersion"], body["kind"]) = (json!("v1"), json!("ConfigMap"));
            body
        };
        let (code, answer) = ask(method, &path, kind, &body("bad")).await;
        assert_eq!(code, 403, "{method} {kind}: {answer}");
        let (code, answer) = ask(method, &path, kind, &body("good")).await;
        assert_eq!((code, &answer["data"]["added"]), (200, &json!("yes")), "{method} {kind}: {answer}");
    }
    assert_eq!(ask("POST", MAPS, JSON, &map("kept", "good")).await.0, 201);
    denied(&ask("DELETE", &format!("{MAPS}/kept"), "", &Value::Null).await.1, "it is kept");
    assert_eq!(ask("DELETE", &format!("{MAPS}/a"), "", &Value::Null).await.0, 200);
    // The namespace selector excludes other namespaces.
    let elsewhere = MAPS.replace("default", "kube-public");
    assert_eq!(ask("POST", &elsewhere, JSON, &map("b", "bad")).await.0, 201);
    // `ctl` prints warnings and rejections.
    let ctl = lab.ctl().unwrap().shell(&lab.cluster.kubeconfig());
    let made = ctl.run("ctl create configmap c --from-literal=good=x").await.unwrap();
    assert_eq!((made.code, made.stderr.as_str()), (0, "Warning: CREATE of c\n"), "{made:?}");
    let refused = ctl.run("ctl create configmap d --from-literal=bad=x").await.unwrap();
    assert!(refused.code == 1 && refused.stderr.contains("denied the request: it has a bad key"), "{refused:?}");
}

#[tokio::test]
async fn the_configuration_decides_about_a_webhook_that_fails() {
    let lab = Lab::of(3, 1, 0).await.unwrap();
    let rest = Rest::of(&lab).unwrap();
    let ask = async |method: &str, path: &str, body: &Value| rest.send(method, path, JSON, body).await.unwrap();
    let silent = Webhook::start(&lab, |_| None).await.unwrap();
    let garbage = Webhook::start(&lab, |_| Some("<html>".to_owned())).await.unwrap();
    let path = format!("{GROUP}/validatingwebhookconfigurations");
    for (name, webhook, problem) in [
        ("silent", &silent, "failed to call webhook: Post \"https://"),
        ("garbage", &garbage, "received invalid webhook response: "),
    ] {
        for (policy, code) in [("Ignore", 201), ("Fail", 500)] {
            let more = json!({"failurePolicy": policy, "timeoutSeconds": 1});
            let made = ask("POST", &path, &configuration(name, webhook, &more)).await;
            assert_eq!(made.0, 201, "{}", made.1);
            let object = format!("{name}-{}", policy.to_lowercase());
            let (found, answer) = ask("POST", MAPS, &map(&object, "a")).await;
            assert_eq!(found, code, "{answer}");
            let message = answer["message"].as_str().unwrap_or_default();
            let start = format!("Internal error occurred: failed calling webhook \"{name}.example.com\": {problem}");
            assert!(code == 201 || message.starts_with(&start), "{message}");
            // Requests that do not match are unaffected, and the webhook configuration can always be deleted.
            assert_eq!(ask("POST", &MAPS.replace("default", "kube-public"), &map(&object, "a")).await.0, 201);
            assert_eq!(ask("DELETE", &format!("{path}/{name}"), &Value::Null).await.0, 200);
        }
    }
}

#[tokio::test]
async fn policies_refuse_and_warn() {
    let lab = Lab::of(3, 1, 0).await.unwrap();
    let ctl = lab.ctl().unwrap().shell(&lab.cluster.kubeconfig());
    let create = async |manifest: &str| {
        let made = ctl.run(&format!("ctl apply -f - <<'END'\n{manifest}\nEND")).await.unwrap();
        (made.code, made.stderr)
    };
    let limits = "{apiVersion: v1, kind: ConfigMap, metadata: {name: limits}, data: {most: '3'}}";
    assert_eq!(create(limits).await.0, 0);
    let policy = "
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: size}
spec:
  paramKind: {apiVersion: v1, kind: ConfigMap}
  matchConstraints:
    resourceRules: [{apiGroups: [apps], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [deployments]}]
  variables: [{name: most, expression: int(params.data.most)}]
  validations:
  - expression: object.spec.replicas <= variables.most
    messageExpression: \"'at most ' + string(variables.most) + ' replicas'\"";
    let made = create(policy).await;
    assert_eq!(made.0, 0, "{}", made.1);
    let binding = |actions: &str| {
        format!(
            "
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {{name: everywhere}}
spec:
  policyName: size
  validationActions: [{actions}]
  paramRef: {{name: limits, namespace: default, parameterNotFoundAction: Deny}}"
        )
    };
    let broken = policy.replace("<= variables.most", "<= nobody").replace("name: size", "name: broken");
    let refused = create(&broken).await;
    assert!(refused.0 == 1 && refused.1.contains("undeclared reference to 'nobody'"), "{refused:?}");
    let made = create(&binding("Deny")).await;
    assert_eq!(made.0, 0, "{}", made.1);
    let denied = ctl.run("ctl create deployment web --image=luksa/kubia:v1 --replicas=4").await.unwrap();
    let text = "ValidatingAdmissionPolicy 'size' with binding 'everywhere' denied request: at most 3 replicas";
    assert!(denied.code == 1 && denied.stderr.contains(text), "{denied:?}");
    let made = ctl.run("ctl create deployment web --image=luksa/kubia:v1 --replicas=3").await.unwrap();
    assert_eq!(made.code, 0, "{made:?}");
    let scaled = ctl.run("ctl patch deployment web -p '{\"spec\": {\"replicas\": 5}}'").await.unwrap();
    assert_eq!(scaled.code, 1, "{scaled:?}");
    let made = create(&binding("Warn")).await;
    assert_eq!(made.0, 0, "{}", made.1);
    let warned = ctl.run("ctl patch deployment web -p '{\"spec\": {\"replicas\": 5}}'").await.unwrap();
    assert!(warned.code == 0 && warned.stderr.contains("Warning: Validation failed for"), "{warned:?}");
}

#[tokio::test]
async fn policies_change_objects_one_after_the_other() {
    let lab = Lab::of(3, 1, 0).await.unwrap();
    let ctl = lab.ctl().unwrap().shell(&lab.cluster.kubeconfig());
    let labels = "
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicy
metadata: {name: seen}
spec:
  reinvocationPolicy: Never
  matchConstraints:
    resourceRules: [{apiGroups: [''], apiVersions: [v1], operations: [CREATE], resources: [configmaps], resourceNames: [seen]}]
  mutations:
  - patchType: ApplyConfiguration
    applyConfiguration: {expression: \"Object{metadata: Object.metadata{labels: {'seen': 'yes'}}}\"}
  - patchType: JSONPatch
    jsonPatch: {expression: \"[JSONPatch{op: 'add', path: '/metadata/labels/again', value: object.metadata.labels.seen}]\"}
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicyBinding
metadata: {name: seen}
spec: {policyName: seen}";
    let made = ctl.run(&format!("ctl apply -f - <<'END'\n{labels}\nEND")).await.unwrap();
    assert_eq!(made.code, 0, "{made:?}");
    let shown =
        ctl.run("ctl create cm seen && ctl create cm other && ctl get cm seen other --show-labels --no-headers");
    let shown = shown.await.unwrap().stdout;
    assert!(shown.contains("again=yes,seen=yes") && shown.lines().last().unwrap().ends_with("<none>"), "{shown}");
}
