//! Makes the stand-ins through which a target calls a Service of another target.
//!
//! A stand-in has only what decides whether a call arrives: names, ports and labels. So a new image of the callee is no
//! change for its callers, but a new port is.

use std::collections::BTreeSet;

use serde_json::{Map, Value, json};

use super::keys::selects;
use crate::sources::references;
use crate::sources::workload::{self, items};
use crate::target::{Document, StandIn, Target};

const IMAGE: &str = "squall.test/callee:1";

/// Returns the stand-ins for a Service of `target` and for the workloads behind it. `policies` is the text of all network
/// policies, which shows the labels that matter. Without any policy, the Service alone is enough.
pub fn stand_ins(service: &Document, target: &Target, policies: Option<&str>) -> Vec<Document> {
    let spec = &service.json["spec"];
    let takes_any_port = spec["clusterIP"] == "None" || spec["type"] == "ExternalName";
    let is_server = |it: &&Document| !["CronJob", "Job"].contains(&it.kind()) && is_behind(service, it, target);
    let policies = policies.filter(|_| !takes_any_port);
    let servers = policies
        .iter()
        .flat_map(|policies| target.own_documents().filter(is_server).map(|it| pods(it, target, policies)));
    let mut documents = Vec::from_iter(servers);
    let ports = items(spec, "/ports").iter().map(|it| pick(it, &["name", "port", "protocol", "targetPort"]));
    let mut reduced = json!({"ports": Value::from_iter(ports)});
    if takes_any_port {
        reduced["clusterIP"] = "None".into();
    } else if !documents.is_empty() {
        reduced["selector"] = spec["selector"].clone();
    }
    documents.push(stand_in(service, target, "v1", "Service", &reduced));
    documents
}

fn is_behind(service: &Document, workload: &Document, target: &Target) -> bool {
    service.kind() == "Service"
        && references::selector(service).is_some_and(|selector| !selector.is_empty())
        && selects(service, workload)
        && service.namespace_or(&target.namespace) == workload.namespace_or(&target.namespace)
}

fn pods(original: &Document, target: &Target, policies: &str) -> Document {
    let services = || target.own_documents().filter(|service| is_behind(service, original, target));
    let mut labels = references::pod_labels(original).cloned().unwrap_or_default();
    labels.retain(|key, _| {
        policies.contains(&format!("{key}\""))
            || services().filter_map(references::selector).any(|it| it.contains_key(key))
    });
    let containers = workload::pod_template(original).map(|it| items(it, "/spec/containers")).unwrap_or_default();
    let declared =
        containers.iter().flat_map(|it| items(it, "/ports")).map(|it| pick(it, &["name", "containerPort", "protocol"]));
    let served = services()
        .flat_map(|it| items(&it.json, "/spec/ports"))
        .filter_map(|it| it.get("targetPort").unwrap_or(&it["port"]).as_u64());
    let mut numbers = BTreeSet::new();
    let ports = declared
        .chain(served.map(|number| json!({"containerPort": number})))
        .filter(|it| numbers.insert(it["containerPort"].as_u64()));
    let container = json!({"name": "callee", "image": IMAGE, "ports": Value::from_iter(ports)});
    // The selector must not change with the labels, because it is immutable.
    let identity = Map::from_iter([("squall.test/callee".to_owned(), format!("{:.62}0", original.name()).into())]);
    labels.extend(identity.clone());
    let template = json!({"metadata": {"labels": labels}, "spec": {"containers": [container]}});
    stand_in(
        original,
        target,
        "apps/v1",
        "Deployment",
        &json!({"replicas": 2, "selector": {"matchLabels": identity}, "template": template}),
    )
}

fn stand_in(original: &Document, target: &Target, api_version: &str, kind: &str, spec: &Value) -> Document {
    let metadata = json!({"name": original.name(), "namespace": original.namespace_or(&target.namespace)});
    Document {
        json: json!({"apiVersion": api_version, "kind": kind, "metadata": metadata, "spec": spec}),
        file: original.file.clone(),
        position: original.position.clone(),
        lender: Some(target.tool),
        stand_in: Some(StandIn::Callee),
        disposal: original.disposal.clone(),
        ..Document::default()
    }
}

fn pick(object: &Value, fields: &[&str]) -> Value {
    let mut picked = object.as_object().cloned().unwrap_or_default();
    picked.retain(|field, value| fields.contains(&field.as_str()) && !value.is_null());
    picked.into()
}
