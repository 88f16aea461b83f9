//! Prepares the objects that have no pods, such as ConfigMaps, for the test cluster.

use serde_json::{Map, Value, json};
use squall_collections::CollectMap;
use squall_manifest_files::deploy_order::{Operation, Stage};
use squall_manifest_files::target::Disposal;
use squall_manifest_model::{Model, Object, ROLLOUT_HASH_LABEL, items, text};
use squall_objects::ObjectId;
use squall_workload::fact::Premise;

use super::cilium;
use super::rendered::Rendered;
use crate::plan::{Manifest, PLACEHOLDER, Removal, STORAGE_CLASS, Step};

/// The label that keeps simulated Services from selecting the pods of Jobs. Another check reports a Service that
/// selects a Job.
pub const SERVER_LABEL: &str = "squall.test/server";
/// The deploy step that runs before all others.
const FIRST_STEP: Step = (0, i64::MIN);
/// Scripts can read ConfigMap values of up to this many bytes.
pub const MAX_VALUE_LEN: usize = 32 << 10;

/// Returns the objects that can affect a container, adapted to the test cluster.
pub fn adapt(release: &Rendered<'_>) -> Vec<Manifest> {
    let model = release.model;
    let generated =
        model.services.iter().map(|it| &it.object).filter(|it| model.document(it.document).kind() != "Service");
    let adapted = model.objects.iter().chain(generated).filter_map(|object| {
        let id = ObjectId::built_in(object.kind_name(), &object.namespace, &object.name);
        let data = object.content.data();
        let fields = match object.kind_name() {
            "ConfigMap" | "Secret" if data.is_empty() => return None,
            "ConfigMap" => {
                let value = |key| data.get(key)?.text().filter(|text| text.len() <= MAX_VALUE_LEN);
                let entry = |key: &'_ str, value: Option<&str>| (key.to_owned(), value.unwrap_or(PLACEHOLDER).into());
                json!({"data": Map::from_iter(data.keys().map(|key| entry(key, value(key).as_deref())))})
            }
            "Secret" => json!({"stringData": placeholders(data.keys())}),
            "PersistentVolumeClaim" => json!({"spec": claim_spec()}),
            "Service" => json!({"spec": service_spec(object)?}),
            "ServiceAccount" => json!({}),
            "NetworkPolicy" => pick(&object.json, &["spec"]),
            "ClusterRole" if object.json["aggregationRule"].is_object() => unlimited_role(),
            "Role" | "ClusterRole" => pick(&object.json, &["rules"]),
            "RoleBinding" | "ClusterRoleBinding" => pick(&object.json, &["roleRef", "subjects"]),
            "Namespace" => {
                let mut labels = object.content.metadata.labels.clone();
                labels.retain(|key, _| !key.starts_with("pod-security.kubernetes.io/"));
                return Some(provided(&id, json!({"metadata": {"labels": labels}})));
            }
            _ => return None,
        };
        Some(deployed(model, object.document, id.clone(), named(&id, fields)))
    });
    let translated = cilium::translate(model).into_iter();
    let policies =
        translated.map(|it| deployed(model, it.document, it.id.clone(), named(&it.id, json!({"spec": it.spec}))));
    adapted.chain(policies).collect()
}

/// Returns the manifest for `json`. `document` is the index of the user's original object, which determines at which
/// step of the deploy `json` is applied.
pub fn deployed(model: &Model, document: usize, id: ObjectId, json: Value) -> Manifest {
    let (document, tool) = (model.document(document), model.target.tool);
    // A chart may define an object twice: as a Helm hook, and as an ordinary object.
    let copies = model.superseded.iter().map(|index| model.document(*index));
    let all: Vec<_> = copies.filter(|it| it.kind() == id.kind && it.name() == id.name).chain([document]).collect();
    let step = |stage: Stage| (stage.phase as u8, stage.wave);
    let removal = match document.lender.unwrap_or(tool).prunes() {
        _ if document.stand_in.is_some() && document.disposal == Some(Disposal::Orphaned) => Removal::Kept,
        _ if tool.is_hook(document) || tool.spares(document) => Removal::Kept,
        true => Removal::Pruned,
        // When a Secret, claim or ServiceAccount leaves the manifests, another tool often takes it over, so it is
        // `Kept`. That is rare for a Service or a ConfigMap, which is therefore `LeftBehind`.
        false if id.is("Service") || id.is("ConfigMap") => Removal::LeftBehind,
        false => Removal::Kept,
    };
    Manifest {
        install: all.iter().filter_map(|it| tool.installation_stage(it)).min().map(step),
        upgrade: all.iter().filter_map(|it| tool.stage(it)).min().map(step),
        rollback: all.iter().flat_map(|it| tool.stages(it, Operation::Rollback)).min().map(step),
        removal,
        id,
        json,
    }
}

/// Returns the manifest of an object that is assumed to exist in the cluster before the deploy.
pub fn provided(id: &ObjectId, fields: Value) -> Manifest {
    let (step, json) = (Some(FIRST_STEP), named(id, fields));
    Manifest { id: id.clone(), json, install: step, upgrade: step, rollback: step, removal: Removal::Kept }
}

/// Adds the kind, the namespace and the name to the other fields of an object.
pub fn named(id: &ObjectId, mut fields: Value) -> Value {
    fields["kind"] = json!(id.kind);
    fields["metadata"]["namespace"] = json!(id.namespace);
    fields["metadata"]["name"] = json!(id.name.trim_end_matches('-'));
    fields
}

/// Returns a copy of `json` that has only the fields in `names`.
pub fn pick(json: &Value, names: &[&str]) -> Value {
    names.iter().filter_map(|name| Some((*name, json.get(name)?.clone()))).collect_map()
}

pub fn placeholders<'a>(keys: impl Iterator<Item = &'a str>) -> Value {
    keys.map(|key| (key, PLACEHOLDER)).collect()
}

pub fn claim_spec() -> Value {
    let resources = json!({"requests": {"storage": "1Gi"}});
    json!({"accessModes": ["ReadWriteMany"], "storageClassName": STORAGE_CLASS, "resources": resources})
}

/// Returns the fields of a role whose real rules are unknown.
pub fn unlimited_role() -> Value {
    json!({"rules": [{"apiGroups": ["*"], "resources": ["*"], "verbs": ["*"]}]})
}

/// Returns how certain it is that the user's cluster blocks the same connections as the simulation does. The simulation
/// lacks the user's IP addresses, the labels of namespaces outside the manifests, and most policies of network plugins.
pub fn policy_premise(release: &Rendered<'_>) -> Premise {
    let model = release.model;
    let policies = model.objects_of("NetworkPolicy").map(|policy| &policy.json);
    let rules = policies.flat_map(|policy| items(policy, "/spec/ingress").chain(items(policy, "/spec/egress")));
    let has_namespaces = release.apps.iter().all(|app| model.namespace(&app.id.namespace).is_some());
    let is_unknown = |peer: &Value| {
        let mut labels = peer["namespaceSelector"]["matchLabels"].as_object().into_iter().flatten();
        !["", "0.0.0.0/0"].contains(&text(peer, "/ipBlock/cidr"))
            || labels
                .any(|(key, value)| key != "kubernetes.io/metadata.name" && (!has_namespaces || value == "kube-system"))
    };
    let has_plugin_policy = model.custom.iter().any(|index| model.document(*index).kind().ends_with("NetworkPolicy"));
    match has_plugin_policy || rules.flat_map(|rule| items(rule, "/from").chain(items(rule, "/to"))).any(is_unknown) {
        true => Premise::only_if("no address range, namespace label or policy of your network plugin allows it"),
        false => Premise::presumed(),
    }
}

fn service_spec(object: &Object) -> Option<Value> {
    let service = object.content.service().filter(|it| !it.selector.is_empty() && it.r#type != "ExternalName")?;
    let mut spec = pick(&object.json["spec"], &["publishNotReadyAddresses"]);
    let ports = items(&object.json, "/spec/ports");
    spec["ports"] = ports.map(|port| pick(port, &["name", "protocol", "port", "targetPort"])).collect();
    let selector = service.selector.iter().filter(|(key, _)| *key != ROLLOUT_HASH_LABEL);
    spec["selector"] = selector.map(|(key, value)| (&**key, &**value)).chain([(SERVER_LABEL, "true")]).collect();
    if service.cluster_ip == "None" {
        spec["clusterIP"] = "None".into();
    }
    Some(spec)
}
