//! A NetworkPolicy, read from JSON.
//!
//! Reading never fails. A part that the apiserver would reject, such as an invalid CIDR, matches nothing.

use serde_json::Value;
use squall_api::labels::Selector;
use squall_api::metav1::v1::{LabelSelector, LabelSelectorRequirement};

use crate::addresses::Block;
use crate::filter::PortRange;
use crate::pod::{PodView, or_tcp};

/// A NetworkPolicy.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Policy {
    /// The name of the policy.
    pub name: String,
    /// The namespace of the policy and of the pods that it selects.
    pub namespace: String,
    /// `None` if the selector is invalid.
    pods: Option<Selector>,
    /// The rules of each direction, or `None` if the direction is not in `policyTypes`.
    ingress: Option<Vec<Rule>>,
    egress: Option<Vec<Rule>>,
}

/// The direction of a connection, as seen from the pod that a policy selects.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Direction {
    /// The pod accepts the connection.
    Ingress,
    /// The pod opens the connection.
    Egress,
}

/// Allows connections with any of the peers on any of the ports.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Rule {
    /// `None` for all peers.
    pub peers: Option<Vec<PeerSelector>>,
    /// `None` for all ports and protocols.
    pub ports: Option<Vec<PortSelector>>,
}

/// An item of `from` or `to`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum PeerSelector {
    /// Pods in the namespace of the policy.
    LocalPods(Selector),
    /// Pods in the selected namespaces.
    Pods { namespaces: Selector, pods: Selector },
    /// An `ipBlock`.
    Addresses(Block),
}

/// An item of `ports`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum PortSelector {
    Range(PortRange),
    /// A container port of the pod that accepts the connection.
    Named {
        protocol: String,
        name: String,
    },
}

impl Policy {
    /// Reads a NetworkPolicy that is in `namespace`. The object does not need to have its defaults set.
    #[must_use]
    pub fn from_json(object: &Value, namespace: &str) -> Self {
        Self::from_spec(text(&object["metadata"]["name"]), namespace, &object["spec"])
    }

    /// Reads the `spec` of a NetworkPolicy.
    #[must_use]
    pub fn from_spec(name: &str, namespace: &str, spec: &Value) -> Self {
        let types = items(&spec["policyTypes"]);
        let has_type = |name: &str, default: bool| match types {
            [] => default,
            types => types.iter().any(|listed| listed == name),
        };
        let rules = |list: &str, peers: &str| items(&spec[list]).iter().map(|json| rule(json, peers)).collect();
        Self {
            name: name.to_owned(),
            namespace: namespace.to_owned(),
            pods: selector(&spec["podSelector"]),
            ingress: has_type("Ingress", true).then(|| rules("ingress", "from")),
            // `egress: []` alone does not restrict egress.
            egress: has_type("Egress", !items(&spec["egress"]).is_empty()).then(|| rules("egress", "to")),
        }
    }

    /// Returns whether the policy restricts the pod's connections in this direction.
    #[must_use]
    pub fn isolates(&self, pod: &PodView, direction: Direction) -> bool {
        self.rules(direction).is_some()
            && pod.namespace == self.namespace
            && self.pods.as_ref().is_some_and(|pods| pods.matches(&pod.labels))
    }

    pub(crate) fn rules(&self, direction: Direction) -> Option<&[Rule]> {
        match direction {
            Direction::Ingress => self.ingress.as_deref(),
            Direction::Egress => self.egress.as_deref(),
        }
    }
}

impl PeerSelector {
    /// Returns whether this item of a policy in `namespace` selects the pod by labels.
    pub fn selects(&self, namespace: &str, pod: &PodView) -> bool {
        match self {
            Self::LocalPods(pods) => pod.namespace == namespace && pods.matches(&pod.labels),
            Self::Pods { namespaces, pods } => {
                pods.matches(&pod.labels) && namespaces.matches(&pod.all_namespace_labels())
            }
            Self::Addresses(_) => false,
        }
    }
}

fn rule(json: &Value, peers: &str) -> Rule {
    Rule { peers: restriction(&json[peers], peer), ports: restriction(&json["ports"], port) }
}

/// Reads a list that does not restrict anything if it is absent or empty.
fn restriction<T>(list: &Value, read: fn(&Value) -> Option<T>) -> Option<Vec<T>> {
    let list = items(list);
    (!list.is_empty()).then(|| list.iter().filter_map(read).collect())
}

fn peer(json: &Value) -> Option<PeerSelector> {
    match (&json["ipBlock"], &json["namespaceSelector"], &json["podSelector"]) {
        (Value::Null, Value::Null, Value::Null) => None,
        (Value::Null, Value::Null, pods) => selector(pods).map(PeerSelector::LocalPods),
        (Value::Null, namespaces, pods) => {
            Some(PeerSelector::Pods { namespaces: selector(namespaces)?, pods: selector(pods)? })
        }
        (block, _, _) => {
            Block::parse(text(&block["cidr"]), items(&block["except"]).iter().map(text)).map(PeerSelector::Addresses)
        }
    }
}

fn port(json: &Value) -> Option<PortSelector> {
    let protocol = or_tcp(text(&json["protocol"])).to_owned();
    let number = |json: &Value| u16::try_from(json.as_u64()?).ok();
    let (first, last) = match (&json["port"], &json["endPort"]) {
        (Value::String(name), _) => return Some(PortSelector::Named { protocol, name: name.clone() }),
        (Value::Null, _) => (0, u16::MAX),
        (only, Value::Null) => (number(only)?, number(only)?),
        (first, last) => (number(first)?, number(last)?),
    };
    Some(PortSelector::Range(PortRange { protocol, first, last }))
}

/// Reads a label selector. An absent or empty selector matches everything.
fn selector(json: &Value) -> Option<Selector> {
    let labels = json["matchLabels"].as_object().into_iter().flatten();
    let requirement = |json: &Value| LabelSelectorRequirement {
        key: text(&json["key"]).to_owned(),
        operator: text(&json["operator"]).to_owned(),
        values: items(&json["values"]).iter().map(|value| text(value).to_owned()).collect(),
    };
    Selector::from_label_selector(Some(&LabelSelector {
        match_labels: labels.map(|(key, value)| (key.clone(), text(value).to_owned())).collect(),
        match_expressions: items(&json["matchExpressions"]).iter().map(requirement).collect(),
    }))
}

fn items(json: &Value) -> &[Value] {
    json.as_array().map_or(&[], Vec::as_slice)
}

fn text(json: &Value) -> &str {
    json.as_str().unwrap_or_default()
}
