//! An admission webhook, and the requests that it sees.

use serde::Deserialize;
use serde_json::Value;
use squall_api::labels::{Labels, Selector};
use squall_api::metav1::v1::LabelSelector;

use super::json::field;

/// An admission webhook, with Kubernetes' defaults.
#[derive(Debug, Clone)]
pub struct Webhook {
    /// The name.
    pub name: String,
    /// Whether requests are rejected while the webhook is down.
    pub fails_closed: bool,
    /// The namespace and the name of its Service; empty if the webhook has a URL instead.
    pub service: [String; 2],
    namespace_selector: Option<LabelSelector>,
    object_selector: Option<LabelSelector>,
    rules: Vec<WebhookRule>,
}

/// An API write request that goes through admission.
#[derive(Debug, Clone, Copy)]
pub struct AdmissionRequest<'a> {
    /// `CREATE` or `UPDATE`.
    pub operation: &'a str,
    /// The API group of the object.
    pub group: &'a str,
    /// The plural name of its kind.
    pub resource: &'a str,
    /// The labels of the object.
    pub labels: &'a Labels,
    /// The labels of its namespace.
    pub namespace_labels: &'a Labels,
}

#[derive(Debug, Clone, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct WebhookRule {
    operations: Vec<String>,
    api_groups: Vec<String>,
    resources: Vec<String>,
}

impl Webhook {
    pub fn read(json: &Value) -> Self {
        Self {
            name: field(json, "/name"),
            fails_closed: json["failurePolicy"] != "Ignore",
            service: ["namespace", "name"].map(|name| field(json, &format!("/clientConfig/service/{name}"))),
            namespace_selector: field(json, "/namespaceSelector"),
            object_selector: field(json, "/objectSelector"),
            rules: field(json, "/rules"),
        }
    }

    /// Whether the apiserver sends `request` to the webhook.
    #[must_use]
    pub fn sees(&self, request: &AdmissionRequest<'_>) -> bool {
        let selects = |selector: Option<&LabelSelector>, labels| {
            selector.is_none() || Selector::from_label_selector(selector).is_some_and(|it| it.matches(labels))
        };
        let has = |list: &[String], name| list.iter().any(|item| ["*", name].contains(&item.trim_end_matches("/*")));
        let covers = |rule: &WebhookRule| {
            has(&rule.operations, request.operation)
                && has(&rule.api_groups, request.group)
                && has(&rule.resources, request.resource)
        };
        selects(self.namespace_selector.as_ref(), request.namespace_labels)
            && selects(self.object_selector.as_ref(), request.labels)
            && self.rules.iter().any(covers)
    }
}
