//! Adds the objects that operators create to a target.

use std::collections::{BTreeMap, HashSet};

use serde_json::{Value, json};
use squall_api::labels::{Labels, Selector};
use squall_api::metav1::v1::LabelSelector;
use squall_collections::CollectMap;

use super::table::{self, Operator, Product, ProductKind};
use crate::target::{Disposal, Document, StandIn, Target};

/// The value of each key, in base64. It is not text, so that nothing is inferred from it.
const UNKNOWN_VALUE: &str = "/w==";
/// The label in which every namespace has its name.
const NAME_LABEL: &str = "kubernetes.io/metadata.name";

/// The namespaces of the tested workloads, each with the labels of its definitions; `None` if the manifests do not define it.
pub type Namespaces = BTreeMap<String, Option<Vec<Value>>>;

/// Returns whether an operator keeps data for a custom object.
pub fn keeps_data(custom: &Document, added: &[Operator]) -> bool {
    table::products(custom, added).any(|product| product.kind == ProductKind::PersistentVolumeClaim)
}

/// Adds the products of the target's own custom objects.
pub fn add_products(target: &mut Target, added: &[Operator], namespaces: &Namespaces) {
    let mut documents = Vec::new();
    for custom in target.own_documents() {
        for product in table::products(custom, added) {
            let id = custom.id(&target.namespace);
            let names = product.name.iter().map(|text| table::expand(text, &custom.json)).find(|it| !it.is_empty());
            let is_kept = table::any_holds(&product.kept_if, &custom.json) || target.tool.spares(custom);
            let selected =
                namespaces.iter().filter(|(name, labels)| is_selected(product, custom, name, labels.as_deref()));
            let places =
                if product.in_all_namespaces { selected.map(|it| it.0).collect() } else { vec![&id.namespace] };
            for name in names.unwrap_or_default() {
                documents.extend(places.iter().map(|namespace| Document {
                    json: object(product, &json!({"name": name, "namespace": namespace}), &custom.json),
                    file: custom.file.clone(),
                    position: custom.position.clone(),
                    lender: Some(target.tool),
                    stand_in: Some(StandIn::Product(id.clone())),
                    disposal: if is_kept { Some(Disposal::Orphaned) } else { custom.disposal.clone() },
                    ..Document::default()
                }));
            }
        }
    }
    if !documents.is_empty() {
        let mut taken: HashSet<_> = target.ids().collect();
        documents.retain(|document| taken.insert(document.id("")));
        target.edit_documents(|all| all.extend(documents.iter().cloned()));
    }
}

/// Whether a custom object may select a namespace. Of one that the manifests do not define, only the name is known.
fn is_selected(product: &Product, custom: &Document, namespace: &str, definitions: Option<&[Value]>) -> bool {
    let fields = product.selected_by.iter().filter_map(|pointer| custom.json.pointer(pointer));
    let mut choices = fields.flat_map(|it| it.as_array().map_or(std::slice::from_ref(it), Vec::as_slice)).peekable();
    let selects = |choice: &Value| {
        let Ok(selector) = serde_json::from_value::<LabelSelector>(choice.clone()) else { return *choice == namespace };
        let matches = |labels: &Value, selector: &LabelSelector| {
            let mut labels: Labels = serde_json::from_value(labels.clone()).unwrap_or_default();
            labels.insert(NAME_LABEL.to_owned(), namespace.to_owned());
            Selector::from_label_selector(Some(selector)).is_none_or(|selector| selector.matches(&labels))
        };
        let mut by_name = selector.clone();
        by_name.match_labels.retain(|key, _| key == NAME_LABEL);
        by_name.match_expressions.retain(|expression| expression.key == NAME_LABEL);
        definitions.map_or_else(|| matches(&Value::Null, &by_name), |all| all.iter().any(|it| matches(it, &selector)))
    };
    namespace.is_empty() || choices.peek().is_none() || choices.any(selects)
}

fn object(product: &Product, metadata: &Value, custom: &Value) -> Value {
    let keys = product.keys.iter().flat_map(|text| table::expand(text, custom));
    let data: Value = keys.map(|key| (key, Value::from(UNKNOWN_VALUE))).collect_map();
    let ports =
        Value::from_iter(product.ports.iter().map(|port| json!({"name": format!("port-{port}"), "port": port})));
    let (kind, field, content) = match product.kind {
        ProductKind::ConfigMap => ("ConfigMap", "binaryData", data),
        ProductKind::Secret => ("Secret", "data", data),
        ProductKind::Service if product.ports.is_empty() => ("Service", "spec", json!({"clusterIP": "None"})),
        ProductKind::Service => ("Service", "spec", json!({"ports": ports})),
        ProductKind::PersistentVolumeClaim => {
            let spec = json!({"accessModes": ["ReadWriteMany"], "resources": {"requests": {"storage": "1Gi"}}});
            ("PersistentVolumeClaim", "spec", spec)
        }
    };
    json!({"apiVersion": "v1", "kind": kind, "metadata": metadata, field: content})
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sources::tests::target;

    #[test]
    fn custom_objects_get_their_products() {
        let external = "external-secrets.io/v1, kind: ExternalSecret";
        let cluster = "external-secrets.io/v1, kind: ClusterExternalSecret";
        for (kind, spec, expected) in [
            (external, "data: [{secretKey: x}, {secretKey: z}]", "Secret a x z"),
            (external, "data: [{secretKey: x}], target: {name: b, creationPolicy: Orphan}", "Secret b x kept"),
            (external, "data: [{secretKey: x}], dataFrom: [{extract: {key: c}}]", "Secret a"),
            (external, "data: [{secretKey: x}], target: {template: {data: {z: c}}}", "Secret a z"),
            (
                external,
                "data: [{secretKey: x}], target: {template: {mergePolicy: Merge, data: {z: c}}}",
                "Secret a x z",
            ),
            (external, "dataFrom: [{extract: {key: c}}], target: {template: {data: {z: c}}}", "Secret a z"),
            (external, "target: {creationPolicy: None}", ""),
            (cluster, "namespaces: [other], namespaceSelectors: [{matchLabels: {team: a}}]", "Secret a"),
            (cluster, "namespaces: [other], namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: b}}", ""),
            (cluster, "externalSecretName: b", "Secret b"),
            ("bitnami.com/v1alpha1, kind: SealedSecret", "encryptedData: {x: c}", "Secret a x"),
            ("cert-manager.io/v1, kind: Certificate", "secretName: b, keystores: {jks: {}}", "Secret b kept"),
            ("other.test/v1, kind: Certificate", "secretName: b", ""),
            (
                "postgresql.cnpg.io/v1, kind: Cluster",
                "enableSuperuserAccess: false, bootstrap: {initdb: {secret: {name: c}}}, managed: {services: \
                 {disabledDefaultServices: [ro], additional: [{serviceTemplate: {metadata: {name: b}}}]}}",
                "PersistentVolumeClaim a-1, Service a-rw, Service a-r, Service b, Secret a-ca, Secret a-server, \
                 Secret a-replication",
            ),
        ] {
            let mut target = target("a", &format!("{{apiVersion: {kind}, metadata: {{name: a}}, spec: {{{spec}}}}}"));
            add_products(&mut target, &[], &[("shop".to_owned(), None)].into());
            let describe = |it: &Document| {
                let keys = it.json["data"].as_object().into_iter().flat_map(|data| data.keys().cloned());
                Vec::from_iter(
                    [it.title()].into_iter().chain(keys).chain(it.disposal.as_ref().map(|_| "kept".to_owned())),
                )
                .join(" ")
            };
            assert_eq!(Vec::from_iter(target.documents[1..].iter().map(describe)).join(", "), expected, "{spec}");
        }
    }
}
