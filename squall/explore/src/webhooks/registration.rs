//! Points webhook configurations and CRDs at the controller.

use std::collections::BTreeMap;

use anyhow::Context;
use serde_json::{Value, json};
use squall_api::{Kind, manifest};
use squall_client::{Client, Encoding, Manifest, ResourceRef, WriteOptions};
use squall_lab::objects::State;

use super::endpoint::Endpoint;

/// The kinds that register admission webhooks.
pub const CONFIGURATION_KINDS: [&str; 2] = ["MutatingWebhookConfiguration", "ValidatingWebhookConfiguration"];
/// The kind that registers a conversion webhook.
pub const CRD_KIND: &str = "CustomResourceDefinition";

/// Returns whether `object` registers a webhook that is reached through a Service.
pub fn calls_service(object: &Value) -> bool {
    !service_configs(object).is_empty()
}

/// Returns the ports on this machine that the webhooks of `object` name in their URLs.
pub fn local_ports(object: &Value) -> impl Iterator<Item = u16> {
    client_configs(object).into_iter().filter_map(|pointer| {
        let authority = object.pointer(&pointer)?["url"].as_str()?.strip_prefix("https://")?.split('/').next()?;
        let (host, port) = authority.split_once(':').unwrap_or((authority, "443"));
        port.parse().ok().filter(|_| matches!(host, "localhost" | "127.0.0.1"))
    })
}

/// Returns the objects to register: those in the cluster that call a Service, and those from the project's `files`. An
/// installed configuration takes precedence over its file, and a CRD patch counts only if the CRD is installed.
pub fn pending(files: &[Value], state: &State) -> Vec<Value> {
    let installed: BTreeMap<_, &Value> = state.values().map(|it| (identity(&it.object), &*it.object)).collect();
    let from_files = files.iter().filter(|object| match installed.get(&identity(object)) {
        Some(known) => object["kind"] == CRD_KIND && known["spec"]["conversion"]["strategy"] != "Webhook",
        None => object["kind"] != CRD_KIND,
    });
    installed.values().copied().filter(|object| calls_service(object)).chain(from_files).cloned().collect()
}

/// Creates or updates `object` so that the apiserver calls `endpoint` instead of a Service.
pub async fn register(client: &Client, object: &Value, endpoint: &Endpoint) -> anyhow::Result<()> {
    let (kind, name) = identity(object);
    let context = || format!("registering the webhooks of {kind} {name}");
    let kind = Kind::from_user_name(&kind.to_lowercase()).with_context(context)?;
    let object = redirected(object, &format!("https://{}", endpoint.address), &endpoint.ca_bundle);
    let patch = merge_patch(&object);
    let result = match client.patch(&ResourceRef::object(kind, "", name), &patch, WriteOptions::default()).await {
        Err(error) if error.is_not_found() => {
            let manifest = Manifest { encoding: Some(Encoding::Json(object.to_string().into())) };
            client.create(&ResourceRef::collection(kind, ""), manifest, WriteOptions::default()).await
        }
        result => result,
    };
    result.map(drop).with_context(context)
}

/// Returns the kind and the name of an object.
fn identity(object: &Value) -> (&str, &str) {
    (object["kind"].as_str().unwrap_or_default(), manifest::meta(object, "name"))
}

/// Returns the JSON pointer of each `clientConfig` that names a Service.
fn service_configs(object: &Value) -> Vec<String> {
    let mut pointers = client_configs(object);
    pointers.retain(|pointer| object.pointer(pointer).is_some_and(|config| config["service"].is_object()));
    pointers
}

/// Returns the JSON pointers at which `object` may have a `clientConfig`.
fn client_configs(object: &Value) -> Vec<String> {
    match identity(object).0 {
        CRD_KIND => vec!["/spec/conversion/webhook/clientConfig".to_owned()],
        kind if CONFIGURATION_KINDS.contains(&kind) => {
            let count = object["webhooks"].as_array().map_or(0, Vec::len);
            (0..count).map(|index| format!("/webhooks/{index}/clientConfig")).collect()
        }
        _ => Vec::new(),
    }
}

fn redirected(object: &Value, url: &str, ca_bundle: &str) -> Value {
    let mut object = object.clone();
    for pointer in service_configs(&object) {
        if let Some(config) = object.pointer_mut(&pointer) {
            let path = config["service"]["path"].as_str().unwrap_or_default().trim_start_matches('/');
            *config = json!({"url": format!("{url}/{path}"), "caBundle": ca_bundle});
        }
    }
    object
}

/// Returns the patch that gives an installed object the webhooks of `object`.
fn merge_patch(object: &Value) -> Value {
    if object["kind"] != CRD_KIND {
        return json!({"webhooks": object["webhooks"]});
    }
    let mut conversion = object["spec"]["conversion"].clone();
    conversion["webhook"]["clientConfig"]["service"] = Value::Null;
    json!({"spec": {"conversion": conversion}})
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_services_are_redirected() {
        let with = |config: Value| {
            let webhooks = json!([{"clientConfig": config}, {"clientConfig": {"url": "https://other"}}]);
            json!({"kind": CONFIGURATION_KINDS[0], "webhooks": webhooks})
        };
        let result = redirected(&with(json!({"service": {"name": "a", "path": "/check"}})), "https://here", "CA");
        assert_eq!(result, with(json!({"url": "https://here/check", "caBundle": "CA"})));
        assert!(!calls_service(&result));
    }

    #[test]
    fn only_urls_on_this_machine_have_local_ports() {
        let urls = ["https://localhost:9443/a:1", "https://127.0.0.1", "https://hooks.test:8443"];
        let webhooks = urls.map(|url| json!({"clientConfig": {"url": url}}));
        let object = json!({"kind": CONFIGURATION_KINDS[0], "webhooks": webhooks});
        assert_eq!(Vec::from_iter(local_ports(&object)), [9443, 443]);
    }

    #[test]
    fn conversion_patch_replaces_the_service() {
        let spec = |config: Value| json!({"conversion": {"strategy": "Webhook", "webhook": {"clientConfig": config}}});
        let definition = json!({"kind": CRD_KIND, "spec": spec(json!({"service": {"path": "/convert"}}))});
        let expected = spec(json!({"url": "https://here/convert", "caBundle": "CA", "service": null}));
        assert_eq!(merge_patch(&redirected(&definition, "https://here", "CA")), json!({"spec": expected}));
    }

    #[test]
    fn patch_of_a_crd_that_is_not_installed_is_skipped() {
        let files = [json!({"kind": CRD_KIND}), json!({"kind": CONFIGURATION_KINDS[0]})];
        assert_eq!(pending(&files, &State::new()), files[1..]);
    }
}
