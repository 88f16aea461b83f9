//! What a scenario needs to run the `Rollout` of Argo Rollouts on Squall's built-in controller.

use std::time::Duration;

use serde_json::{Value, json};
use squall_api::Kind;
use squall_client::{Client, Error, ResourceRef};

use crate::scenario::{Exit, Step};

/// How long a step with `promote: true` lets each pause last, with the timing of Kubernetes.
pub const PROMOTE_AFTER: Duration = Duration::from_secs(10);
/// The annotation that switches the built-in controller.
const SWITCH: &str = "squall.dev/argo-rollouts";

/// Returns a CustomResourceDefinition for Rollouts that accepts any fields. The built-in controller starts on these
/// Rollouts at once, without waiting for another controller to claim them.
#[must_use]
pub fn rollout_definition() -> Value {
    let mut definition = definition("argoproj.io", "v1alpha1", "Rollout");
    definition["metadata"]["annotations"] = json!({SWITCH: "on"});
    let version = &mut definition["spec"]["versions"][0];
    version["subresources"]["scale"] = json!({
        "specReplicasPath": ".spec.replicas",
        "statusReplicasPath": ".status.HPAReplicas",
        "labelSelectorPath": ".status.selector",
    });
    version["schema"]["openAPIV3Schema"]["properties"]["spec"]["properties"] =
        json!({"replicas": {"type": "integer", "default": 1}});
    definition
}

/// Returns a CustomResourceDefinition for the Gateway API's HTTPRoute that accepts any fields.
#[must_use]
pub fn http_route_definition() -> Value {
    definition("gateway.networking.k8s.io", "v1", "HTTPRoute")
}

/// Returns a CustomResourceDefinition for a namespaced kind that accepts any `spec` and `status`.
#[must_use]
pub fn definition(group: &str, version: &str, kind: &str) -> Value {
    let singular = kind.to_lowercase();
    let any = json!({"type": "object", "x-kubernetes-preserve-unknown-fields": true});
    json!({
        "apiVersion": "apiextensions.k8s.io/v1",
        "kind": "CustomResourceDefinition",
        "metadata": {
            "name": format!("{singular}s.{group}"),
            "annotations": {"api-approved.kubernetes.io": "unapproved, for tests only"},
        },
        "spec": {
            "group": group,
            "scope": "Namespaced",
            "names": {"kind": kind, "singular": singular, "plural": format!("{singular}s")},
            "versions": [{
                "name": version,
                "served": true,
                "storage": true,
                "subresources": {"status": {}},
                "schema": {"openAPIV3Schema": {"type": "object", "properties": {"spec": any, "status": any}}},
            }],
        },
    })
}

/// Returns the step that does what `kubectl argo rollouts abort` does.
#[must_use]
pub fn abort(name: &str) -> Step {
    set_status_flag(name, "abort")
}

/// Returns the step that does what `kubectl argo rollouts promote --full` does.
#[must_use]
pub fn promote_full(name: &str) -> Step {
    set_status_flag(name, "promoteFull")
}

fn set_status_flag(name: &str, flag: &str) -> Step {
    let patch = json!({"status": {flag: true}});
    let command = format!("patch rollouts.argoproj.io {name} --subresource=status --type=merge --patch={patch}");
    Step::ctl(&command, Exit::Success)
}

/// Switches the built-in controller off, for a cluster on which a user's own controller is tested.
pub async fn disable_controller(client: &Client) -> Result<(), Error> {
    let namespace = ResourceRef::object(Kind::Namespace, "", "kube-system");
    client.patch(&namespace, &json!({"metadata": {"annotations": {SWITCH: "off"}}}), Default::default()).await.map(drop)
}
