//! Builds observed states for the tests, and summarizes plans.

use std::sync::Arc;
use std::time::Duration;

use serde_json::{Value, json};
use squall_api::Object;
use squall_api::core::v1::{Node, Pod};

use super::objects::string_at;
use super::observed::{Observed, VolumeNode};
use crate::controllers::volume_attacher::attachment_kind;
use crate::runtime::{Action, Plan, Untyped};

pub const FORCE_DETACH_TIMEOUT: Duration = Duration::from_secs(360);

/// A change that a plan makes for one node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Write {
    CreateAttachment,
    DeleteAttachment,
    AddToStatus,
    RemoveFromStatus,
}

/// One action of a plan.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Step {
    /// A write, and the index of its node in [`NODES`].
    Write(Write, usize),
    /// An event with this reason.
    Event(&'static str),
}

/// The names of the nodes.
pub const NODES: [&str; 2] = ["a", "b"];

/// Builds a node with the given attachment, mount and readiness state.
pub fn volume_node(name: &str, is_attached: bool, is_mounted: bool, ready: &str, pods: &[&str]) -> VolumeNode {
    let unique_name = "kubernetes.io/csi/d^h";
    let list_if = |condition: bool, value: Value| if condition { vec![value] } else { Vec::new() };
    let node = json!({"metadata": {"name": name}, "status": {
        "conditions": [{"type": "Ready", "status": ready}],
        "volumesInUse": list_if(is_mounted, unique_name.into()),
        "volumesAttached": list_if(is_attached, json!({"name": unique_name, "devicePath": ""}))}});
    let attachment = json!({"metadata": {"name": name}, "spec": {"nodeName": name}, "status": {"attached": true}});
    let pod = |name: &&str| {
        let mut pod = Pod::default();
        (*name).clone_into(&mut pod.metadata.name);
        Arc::new(pod)
    };
    VolumeNode {
        name: name.to_owned(),
        node: Some(Arc::new(serde_json::from_value(node).unwrap())),
        attachment: is_attached
            .then(|| Arc::new(Untyped(Object::from_json(attachment_kind().unwrap(), attachment).unwrap()))),
        pods: pods.iter().map(pod).collect(),
    }
}

pub fn observed(is_shared: bool, nodes: Vec<VolumeNode>) -> Observed {
    let [volume, driver, handle] = ["v", "d", "h"].map(str::to_owned);
    Observed { volume, driver, handle, is_shared, nodes }
}

/// Returns the steps of a plan.
pub fn steps(plan: &Plan) -> Vec<Step> {
    plan.actions.iter().flat_map(steps_of).collect()
}

fn steps_of(action: &Action) -> Vec<Step> {
    let on_node = |write, name: &str| vec![Step::Write(write, NODES.iter().position(|node| *node == name).unwrap())];
    match action {
        Action::Sequential(actions) => actions.iter().flat_map(steps_of).collect(),
        Action::Create(attachment) => {
            on_node(Write::CreateAttachment, string_at(&Untyped(attachment.as_ref().clone()), "spec.nodeName"))
        }
        Action::Delete { name, .. } => on_node(Write::DeleteAttachment, name),
        Action::UpdateStatus(node) => {
            let node = Node::try_from(node.as_ref().clone()).unwrap();
            let write =
                if node.status.volumes_attached.is_empty() { Write::RemoveFromStatus } else { Write::AddToStatus };
            on_node(write, &node.metadata.name)
        }
        Action::Record(event) => vec![Step::Event(event.reason)],
        other => unreachable!("{other:?}"),
    }
}
