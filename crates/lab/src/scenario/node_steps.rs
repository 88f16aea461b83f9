//! The steps that drain, add and remove nodes.

use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use squall_api::duration;

use super::step::within;

/// Cordons a node and evicts the arm's pods from it. The pods of other arms stay. A `heal` step that names the drain
/// uncordons the node.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Drain {
    /// The node's name, such as `node-1`.
    #[serde(rename = "drain")]
    pub node: String,
    /// The timeout for the pods to be deleted.
    #[serde(default = "within", with = "duration")]
    #[schemars(with = "String")]
    pub within: Duration,
    /// The name by which the drain is healed. Defaults to the node's name.
    #[serde(default)]
    pub name: String,
    /// Whether the arm continues after a timeout.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub optional: bool,
}

/// Starts further nodes, and waits until they are ready. They get the next unused numbers.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AddNodes {
    /// How many nodes to add.
    #[serde(rename = "addNodes")]
    pub count: usize,
}

/// Stops a node for good, and deletes its Node. Its pods die with it, unless it was drained.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RemoveNode {
    /// The node's name, such as `node-1`.
    #[serde(rename = "removeNode")]
    pub node: String,
}

impl RemoveNode {
    /// Returns the number in the node's name.
    #[must_use]
    pub fn index(&self) -> Option<usize> {
        self.node.strip_prefix("node-")?.parse().ok()
    }
}
