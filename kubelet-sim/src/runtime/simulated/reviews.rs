//! Simulates the admission and conversion webhooks of agnhost, the image that the Kubernetes e2e tests use. Performs no
//! I/O.

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use serde_json::{Value, json};

/// The path of the slow webhook, and its delay.
pub const SLOW_PATH: &str = "/always-allow-delay-5s";
pub const DELAY_MILLIS: u64 = 5_000;

/// The key, in labels or in `data`, with which a test selects the webhook's behavior.
const TEST_KEY: &str = "webhook-e2e-test";

/// The decision on an admission request.
#[derive(Debug, Clone, PartialEq)]
enum Verdict {
    Allowed,
    /// The request is allowed with this JSON patch.
    Patched(Value),
    /// The request is denied with this status.
    Denied(Value),
    /// The webhook never responds.
    Silent,
}

/// Returns the response to a review sent to `path`, or `None` if the webhook never responds.
pub fn respond(path: &str, review: &Value) -> Option<Value> {
    let request = review.get("request").unwrap_or(&Value::Null);
    let mut response = match path {
        "/crdconvert" => convert_objects(request),
        _ => match admit(path, request) {
            Verdict::Allowed => json!({"allowed": true}),
            Verdict::Patched(patch) => {
                json!({"allowed": true, "patchType": "JSONPatch", "patch": BASE64_STANDARD.encode(patch.to_string())})
            }
            Verdict::Denied(status) => json!({"allowed": false, "status": status}),
            Verdict::Silent => return None,
        },
    };
    if let Some(response) = response.as_object_mut() {
        response.insert("uid".to_owned(), request.get("uid").cloned().unwrap_or_default());
    }
    Some(json!({"apiVersion": review.get("apiVersion"), "kind": review.get("kind"), "response": response}))
}

fn text<'a>(value: &'a Value, path: &str) -> &'a str {
    value.pointer(path).and_then(Value::as_str).unwrap_or_default()
}

fn denied(message: &str) -> Verdict {
    Verdict::Denied(json!({"message": message}))
}

fn admit(path: &str, request: &Value) -> Verdict {
    let is_deletion = text(request, "/operation") == "DELETE";
    let object = request.get(if is_deletion { "oldObject" } else { "object" }).unwrap_or(&Value::Null);
    match path {
        "/always-deny" => denied("this webhook denies all requests"),
        "/add-label" => add_label(object),
        "/pods" => pod(object),
        "/pods/attach" => {
            let is_target =
                text(request, "/name") == "to-be-attached-pod" && text(object, "/container") == "container1";
            match is_target && object.get("stdin") == Some(&Value::Bool(true)) {
                true => denied("attaching to pod 'to-be-attached-pod' is not allowed"),
                false => Verdict::Allowed,
            }
        }
        "/mutating-pods" if text(object, "/metadata/name") == "webhook-to-be-mutated" => {
            let container =
                json!({"image": "webhook-added-image", "name": "webhook-added-init-container", "resources": {}});
            match names(object, "/spec/initContainers").contains(&"webhook-added-init-container") {
                true => Verdict::Allowed,
                false => Verdict::Patched(json!([{"op": "add", "path": "/spec/initContainers", "value": [container]}])),
            }
        }
        "/configmaps" => data(object, is_deletion, "the configmap", "contains unwanted key and value"),
        "/custom-resource" => data(object, is_deletion, "the custom resource", "contains unwanted data"),
        "/mutating-configmaps" | "/mutating-custom-resource" => advance_mutation(object),
        "/crd" if text(object, &format!("/metadata/labels/{TEST_KEY}")) == "webhook-disallow" => {
            denied("the crd contains unwanted label")
        }
        _ => Verdict::Allowed,
    }
}

fn names<'a>(object: &'a Value, path: &str) -> Vec<&'a str> {
    let containers = object.pointer(path).and_then(Value::as_array).into_iter().flatten();
    containers.map(|container| text(container, "/name")).collect()
}

fn add_label(object: &Value) -> Verdict {
    let patch = |operation: &str, path: &str, value: Value| {
        Verdict::Patched(json!([{"op": operation, "path": format!("/metadata/labels{path}"), "value": value}]))
    };
    let labels = object.pointer("/metadata/labels").and_then(Value::as_object).filter(|labels| !labels.is_empty());
    match labels.map(|labels| labels.get("added-label")) {
        None => patch("add", "", json!({"added-label": "yes"})),
        Some(None) => patch("add", "/added-label", json!("yes")),
        Some(Some(value)) if value != "yes" => patch("replace", "/added-label", json!("yes")),
        Some(Some(_)) => Verdict::Allowed,
    }
}

fn pod(object: &Value) -> Verdict {
    let mut problems = Vec::new();
    match text(object, &format!("/metadata/labels/{TEST_KEY}")) {
        "wait-forever" => return Verdict::Silent,
        "webhook-disallow" => problems.push("the pod contains unwanted label;"),
        _ => {}
    }
    if names(object, "/spec/containers").iter().any(|name| name.contains("webhook-disallow")) {
        problems.push("the pod contains unwanted container name;");
    }
    if problems.is_empty() { Verdict::Allowed } else { denied(&problems.join(" ")) }
}

/// Checks an object's data. These webhooks explain a denial in `reason` instead of `message`.
fn data(object: &Value, is_deletion: bool, what: &str, problem: &str) -> Verdict {
    let reason = match (text(object, &format!("/data/{TEST_KEY}")), is_deletion) {
        ("webhook-disallow", false) => format!("{what} {problem}"),
        ("webhook-nondeletable", true) => {
            format!("{what} cannot be deleted because it contains unwanted key and value")
        }
        _ => return Verdict::Allowed,
    };
    Verdict::Denied(json!({"reason": reason}))
}

/// Advances an object to its next mutation stage.
fn advance_mutation(object: &Value) -> Verdict {
    let is_on = |key: &str| text(object, &format!("/data/{key}")) == "yes";
    let next = match (is_on("mutation-stage-1"), is_on("mutation-start")) {
        (true, _) => "mutation-stage-2",
        (false, true) => "mutation-stage-1",
        (false, false) => return Verdict::Allowed,
    };
    Verdict::Patched(json!([{"op": "add", "path": format!("/data/{next}"), "value": "yes"}]))
}

/// Converts objects between v1, which has `hostPort`, and v2, which has `host` and `port`.
fn convert_objects(request: &Value) -> Value {
    let version = text(request, "/desiredAPIVersion");
    let mut objects = request.get("objects").and_then(Value::as_array).cloned().unwrap_or_default();
    for object in objects.iter_mut().filter_map(Value::as_object_mut) {
        if version.ends_with("/v2")
            && let Some(joined) = object.remove("hostPort")
        {
            let (host, port) = joined.as_str().and_then(|joined| joined.split_once(':')).unwrap_or_default();
            object.extend([("host".to_owned(), json!(host)), ("port".to_owned(), json!(port))]);
        } else if version.ends_with("/v1") && (object.contains_key("host") || object.contains_key("port")) {
            let mut part = |name: &str| object.remove(name).and_then(|part| part.as_str().map(str::to_owned));
            let joined = format!("{}:{}", part("host").unwrap_or_default(), part("port").unwrap_or_default());
            object.insert("hostPort".to_owned(), json!(joined));
        }
        object.insert("apiVersion".to_owned(), json!(version));
    }
    json!({"convertedObjects": objects, "result": {"status": "Success"}})
}

#[cfg(test)]
mod tests {
    use super::*;

    fn admit(path: &str, operation: &str, object: &Value) -> Verdict {
        let key = if operation == "DELETE" { "oldObject" } else { "object" };
        super::admit(path, &json!({"operation": operation, "name": "to-be-attached-pod", key: object}))
    }

    #[test]
    fn each_path_applies_its_admission_rule() {
        let marked = |value: &str| json!({"metadata": {"labels": {TEST_KEY: value}}, "data": {TEST_KEY: value}});
        for (path, operation, object, is_allowed) in [
            ("/always-deny", "CREATE", json!({}), false),
            ("/pods", "CREATE", json!({"spec": {"containers": [{"name": "a"}]}}), true),
            ("/pods", "CREATE", json!({"spec": {"containers": [{"name": "webhook-disallow"}]}}), false),
            ("/pods", "CREATE", marked("webhook-disallow"), false),
            ("/pods/attach", "CONNECT", json!({"stdin": true, "container": "container1"}), false),
            ("/pods/attach", "CONNECT", json!({"stdin": true, "container": "other"}), true),
            ("/configmaps", "UPDATE", marked("webhook-disallow"), false),
            ("/configmaps", "DELETE", marked("webhook-disallow"), true),
            ("/custom-resource", "DELETE", marked("webhook-nondeletable"), false),
            ("/crd", "CREATE", marked("webhook-disallow"), false),
            ("/crd", "CREATE", json!({}), true),
            (SLOW_PATH, "CREATE", json!({}), true),
        ] {
            let verdict = admit(path, operation, &object);
            assert_eq!(!matches!(verdict, Verdict::Denied(_)), is_allowed, "{path} {operation} {object}");
        }
        let review = json!({"request": {"uid": "7", "object": marked("wait-forever")}});
        assert_eq!((respond("/pods", &review), respond("/crd", &review).is_some()), (None, true));
    }

    #[test]
    fn mutating_webhooks_patch_objects() {
        let path = |path: &str, object: Value| match admit(path, "CREATE", &object) {
            Verdict::Patched(patch) => text(&patch, "/0/path").to_owned(),
            _ => String::new(),
        };
        let data = |data: Value| path("/mutating-configmaps", json!({"data": data}));
        assert_eq!(data(json!({})), "");
        assert_eq!(data(json!({"mutation-start": "yes"})), "/data/mutation-stage-1");
        assert_eq!(data(json!({"mutation-start": "yes", "mutation-stage-1": "yes"})), "/data/mutation-stage-2");
        let labels = |labels: Value| path("/add-label", json!({"metadata": {"labels": labels}}));
        assert_eq!(labels(json!({})), "/metadata/labels");
        assert_eq!(labels(json!({"a": "b"})), "/metadata/labels/added-label");
        assert_eq!(labels(json!({"added-label": "yes"})), "");
    }

    #[test]
    fn conversion_round_trips() {
        let first = json!({"apiVersion": "stable.example.com/v1", "kind": "T", "hostPort": "a:80"});
        let convert = |object: &Value, version: &str| {
            let request = json!({"uid": "7", "desiredAPIVersion": version, "objects": [object]});
            let review =
                json!({"apiVersion": "apiextensions.k8s.io/v1", "kind": "ConversionReview", "request": request});
            let reply = respond("/crdconvert", &review).unwrap();
            assert_eq!(reply["response"]["uid"], "7");
            reply["response"]["convertedObjects"][0].clone()
        };
        let second = convert(&first, "stable.example.com/v2");
        assert_eq!(second, json!({"apiVersion": "stable.example.com/v2", "kind": "T", "host": "a", "port": "80"}));
        assert_eq!(convert(&second, "stable.example.com/v1"), first);
    }
}
