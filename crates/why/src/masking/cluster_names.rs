//! Collects the names, addresses and ports of the objects that a diagnosis has read. A quotation may show these.

use std::collections::BTreeSet;

use serde_json::Value;
use squall_api::Object;

/// The fields of a route or a custom object that have a host, or the name of another object.
const NAME_FIELDS: [&str; 6] = ["name", "secretName", "serviceName", "claimName", "host", "hostnames"];

pub fn names_of<'a>(objects: impl Iterator<Item = &'a Object>) -> BTreeSet<String> {
    let mut names = BTreeSet::new();
    for object in objects.filter(|object| !matches!(object, Object::Event(_))) {
        names.extend([object.meta().name.clone(), object.meta().namespace.clone()]);
        match object {
            Object::Pod(pod) => names.extend([pod.status.pod_ip.clone()]),
            Object::ConfigMap(map) => names.extend(map.data.keys().cloned()),
            Object::Service(service) => {
                let ports = service.spec.ports.iter().flat_map(|it| [Some(it.port), it.target_port.as_int()]).flatten();
                names.extend(ports.map(|port| port.to_string()).chain([service.spec.cluster_ip.clone()]));
            }
            _ if object.kind().is_custom() || object.kind().info().kind == "Ingress" => {
                add_references(&object.to_json()["spec"], &mut names);
            }
            _ => {}
        }
    }
    names
}

fn add_references(value: &Value, names: &mut BTreeSet<String>) {
    value.as_array().into_iter().flatten().for_each(|item| add_references(item, names));
    for (key, field) in value.as_object().into_iter().flatten() {
        let texts = field.as_array().into_iter().flatten().chain([field]).filter_map(Value::as_str);
        names.extend(texts.filter(|_| NAME_FIELDS.contains(&key.as_str())).map(str::to_owned));
        add_references(field, names);
    }
}
