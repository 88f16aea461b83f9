//! Finds the Services that the apiserver calls: admission webhooks, conversion webhooks and aggregated APIs.

use serde_json::Value;
use squall_manifest_model::{Object, items, text};
use squall_workload::site::Site;

use super::rendered::Rendered;

const DEFAULT_PORT: u16 = 443;

/// A call from the apiserver to a Service.
pub struct Callback<'a> {
    pub object: &'a Object,
    /// The mapping that has the fields `service` and `caBundle`.
    pub config: &'a Value,
    pub site: Site,
    /// The name that the server's certificate must have.
    pub host: String,
    pub port: u16,
}

/// Returns the apiserver's calls, except to webhooks with `failurePolicy: Ignore`.
pub fn find<'a>(release: &Rendered<'a>) -> Vec<Callback<'a>> {
    let mut all = Vec::new();
    for (id, object) in &release.objects {
        let webhooks = items(&object.json, "/webhooks").enumerate().filter(|(_, it)| it["failurePolicy"] != "Ignore");
        let pointers = match object.kind_name() {
            "APIService" => vec!["/spec".to_owned()],
            "CustomResourceDefinition" => vec!["/spec/conversion/webhook/clientConfig".to_owned()],
            _ => webhooks.map(|(index, _)| format!("/webhooks/{index}/clientConfig")).collect(),
        };
        all.extend(pointers.into_iter().filter_map(|pointer| {
            let config = object.json.pointer(&pointer).filter(|config| config["service"].is_object())?;
            let host = format!("{}.{}.svc", text(config, "/service/name"), text(config, "/service/namespace"));
            let port = config["service"]["port"].as_u64().and_then(|port| port.try_into().ok()).unwrap_or(DEFAULT_PORT);
            Some(Callback { object, config, site: Site::new(id, pointer), host, port })
        }));
    }

    all
}
