//! The kind that a CustomResourceDefinition adds to a cluster.

use serde_json::Value;

use super::json::{items, text};

/// A custom kind.
#[derive(Debug, Clone)]
pub struct KindDefinition {
    /// The name of the kind.
    pub kind: String,
    /// The API versions that are served, such as `example.com/v1`.
    pub api_versions: Vec<String>,
}

impl KindDefinition {
    pub fn read(json: &Value) -> Self {
        let served = items(json, "/spec/versions").filter(|version| version["served"] != false);
        let names = served.map(|version| text(version, "/name")).chain(json["spec"]["version"].as_str());
        Self {
            kind: text(json, "/spec/names/kind").to_owned(),
            api_versions: names.map(|name| format!("{}/{name}", text(json, "/spec/group"))).collect(),
        }
    }
}
