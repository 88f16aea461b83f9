//! Node: its rules and table columns.

use std::collections::BTreeSet;

use jiff::Timestamp;
use squall_proto::core::v1::{Node, NodeCondition, NodeSystemInfo, Taint, Toleration};

use super::{Kind, KindInfo, Resource, Scope, StatusUpdate, node_rules, resource_list};
use crate::field::{Errors, Path};
use crate::table::{Column, narrow, or_none, wide};
use crate::warnings::Warnings;
use crate::{age, names};

impl Resource for Node {
    const KIND: Kind = Kind::Node;
    const INFO: KindInfo = KindInfo {
        kind: "Node",
        group: "",
        version: "v1",
        plural: "nodes",
        singular: "node",
        short_names: &["no"],
        scope: Scope::Cluster,
        message: "core.v1.Node",
        name_rule: names::dns1123_subdomain,
        create_on_update: false,
        in_all: false,
    };
    const COLUMNS: &'static [Column] = &[
        narrow("Name"),
        narrow("Status"),
        narrow("Roles"),
        narrow("Age"),
        narrow("Version"),
        wide("Internal-IP"),
        wide("External-IP"),
        wide("OS-Image"),
        wide("Kernel-Version"),
        wide("Container-Runtime"),
    ];

    fn set_defaults(&mut self) {
        let spec = &mut self.spec;
        // If the two fields disagree, the older one wins.
        if spec.pod_cidr.is_empty() {
            spec.pod_cidr = spec.pod_cidrs.first().cloned().unwrap_or_default();
        } else if spec.pod_cidrs.first() != Some(&spec.pod_cidr) {
            spec.pod_cidrs = vec![spec.pod_cidr.clone()];
        }
        // Kubernetes has removed dynamic kubelet configuration.
        spec.config_source = None;
        self.status.config = None;
        resource_list::round_up(&mut self.status.capacity);
        resource_list::round_up(&mut self.status.allocatable);
        if self.status.allocatable.is_empty() {
            self.status.allocatable.clone_from(&self.status.capacity);
        }
    }

    fn validate(&self, errors: &mut Errors) {
        node_rules::validate(self, errors);
    }

    fn validate_update(&self, old: &Self, errors: &mut Errors) {
        node_rules::validate_update(&self.spec, &old.spec, errors);
    }

    fn validate_status(&self, _old: &Self, errors: &mut Errors) {
        node_rules::validate_status(&self.status, errors);
        node_rules::validate_addresses(&self.status, errors);
    }

    fn prepare_update(&mut self, old: &Self) {
        self.status = old.status.clone();
    }

    fn prepare_status_update(&mut self, old: &Self) -> StatusUpdate {
        self.set_defaults();
        self.spec = old.spec.clone();
        StatusUpdate::Taken
    }

    fn selectable(&self, field: &str) -> Option<String> {
        (field == "spec.unschedulable").then(|| self.spec.unschedulable.to_string())
    }

    fn warn(&self, _old: Option<&Self>, warnings: &mut Warnings) {
        if !self.spec.external_id.is_empty() {
            warnings.push("spec.externalID: this field is deprecated, and is unused by Kubernetes".to_owned());
        }
        for (index, range) in self.spec.pod_cidrs.iter().enumerate() {
            warnings.of_range(&Path::new("spec").child("podCIDRs").index(index), range);
        }
    }

    fn row(&self, now: Timestamp) -> Vec<String> {
        let info = &self.status.node_info;
        let address = |kind: &str| {
            let found = self.status.addresses.iter().find(|address| address.r#type == kind);
            or_none(found.map_or("", |address| &address.address))
        };
        let unknown = |text: &str| if text.is_empty() { "<unknown>".to_owned() } else { text.to_owned() };
        vec![
            self.metadata.name.clone(),
            status_text(self),
            node_roles(self),
            age::since(&self.metadata.creation_timestamp, now),
            info.kubelet_version.clone(),
            address("InternalIP"),
            address("ExternalIP"),
            unknown(&info.os_image),
            kernel(info),
            unknown(&info.container_runtime_version),
        ]
    }
}

/// Returns whether a toleration tolerates a taint. An empty key or effect in the toleration matches every key or
/// effect.
#[must_use]
pub fn covers(toleration: &Toleration, taint: &Taint) -> bool {
    let key = toleration.key.is_empty() || toleration.key == taint.key;
    let value = toleration.operator == "Exists" || toleration.value == taint.value;
    let effect = toleration.effect.is_empty() || toleration.effect == taint.effect;
    key && value && effect
}

fn ready_condition(node: &Node) -> Option<&NodeCondition> {
    node.status.conditions.iter().find(|condition| condition.r#type == "Ready")
}

fn status_text(node: &Node) -> String {
    let mut text = match ready_condition(node) {
        None => "Unknown",
        Some(condition) if condition.status == "True" => "Ready",
        Some(_) => "NotReady",
    }
    .to_owned();
    if node.spec.unschedulable {
        text.push_str(",SchedulingDisabled");
    }
    text
}

/// Returns the distinct roles in a node's labels, or `<none>`.
#[must_use]
pub fn node_roles(node: &Node) -> String {
    let labels = &node.metadata.labels;
    let named = labels.keys().filter_map(|key| key.strip_prefix("node-role.kubernetes.io/"));
    let labelled = labels.get("kubernetes.io/role").map(String::as_str);
    let roles: BTreeSet<&str> = named.chain(labelled).filter(|role| !role.is_empty()).collect();
    or_none(&roles.into_iter().collect::<Vec<_>>().join(","))
}

/// Returns a node's kernel version and CPU architecture.
fn kernel(info: &NodeSystemInfo) -> String {
    let version = if info.kernel_version.is_empty() { "<unknown>" } else { &info.kernel_version };
    match info.architecture.as_str() {
        "" => version.to_owned(),
        architecture => format!("{version} ({architecture})"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn node_roles_are_deduplicated() {
        for (labels, expected) in [
            (&[][..], "<none>"),
            (&[("kubernetes.io/role", "agent"), ("node-role.kubernetes.io/agent", "")], "agent"),
            (&[("kubernetes.io/role", "a"), ("node-role.kubernetes.io/b", "true")], "a,b"),
            (&[("kubernetes.io/role", ""), ("node-role.kubernetes.io/", "")], "<none>"),
        ] {
            let mut node = Node::default();
            node.metadata.labels = labels.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect();
            assert_eq!(node_roles(&node), expected);
        }
    }

    #[test]
    fn kernel_column_includes_architecture() {
        let of = |version: &str, architecture: &str| {
            let kernel_version = version.to_owned();
            let architecture = architecture.to_owned();
            kernel(&NodeSystemInfo { kernel_version, architecture, ..NodeSystemInfo::default() })
        };
        assert_eq!([of("6.1.0", "amd64"), of("6.1.0", ""), of("", "")], ["6.1.0 (amd64)", "6.1.0", "<unknown>"]);
    }
}
