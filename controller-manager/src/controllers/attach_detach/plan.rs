//! Decides which nodes to attach a volume to, and which nodes to detach it from.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use serde_json::json;
use squall_api::Object;
use squall_api::attachment::name_of;
use squall_api::core::v1::{AttachedVolume, Pod};
use squall_api::event_record::{EventRecord, EventType, ObjectId};
use squall_api::kinds::Meta;
use squall_platform::time::Instant;
use squall_server::faults::mutants::Mutant;

use super::objects::{attachment_name, is_listed_as_attached, schema_defined};
use super::observed::{Observed, VolumeNode};
use crate::controllers::volume_attacher::attachment_kind;
use crate::runtime::{Action, Plan};

/// The taint that declares that a node will not return.
pub const OUT_OF_SERVICE: &str = "node.kubernetes.io/out-of-service";
/// Delay before reconciling again after a detach, because other nodes may be waiting for the volume.
const REQUEUE_AFTER_DETACH: Duration = Duration::from_millis(50);

/// The pending detaches and blocked attaches of one volume.
#[derive(Debug, Default)]
pub struct VolumeWaits {
    /// When each node stopped needing the volume, by node name.
    unused_since: BTreeMap<String, Instant>,
    /// The nodes whose pods have already received a Multi-Attach event.
    notified: BTreeSet<String>,
}

impl VolumeWaits {
    /// Returns whether nothing is waiting for the volume.
    pub fn is_empty(&self) -> bool {
        self.unused_since.is_empty() && self.notified.is_empty()
    }
}

/// Detaches the volume from nodes that no longer need it, and attaches it to nodes that need it. An exclusive volume is
/// not attached while another node still has it.
pub fn plan(observed: &Observed, waits: &mut VolumeWaits, now: Instant, force_detach_timeout: Duration) -> Plan {
    let unique_name = name_of(&observed.driver, &observed.handle);
    let (used, unused): (Vec<&VolumeNode>, Vec<&VolumeNode>) =
        observed.nodes.iter().partition(|volume_node| !volume_node.pods.is_empty());
    waits.unused_since.retain(|node, _| unused.iter().any(|volume_node| volume_node.name == *node));
    waits.notified.retain(|node| used.iter().any(|volume_node| volume_node.name == *node));
    let mut plan = Plan::default();
    for volume_node in unused {
        let since = *waits.unused_since.entry(volume_node.name.clone()).or_insert(now);
        match volume_node
            .detach_delay(&unique_name, force_detach_timeout.saturating_sub(now.saturating_duration_since(since)))
        {
            Some(remaining) if remaining.is_zero() => {
                plan.actions.push(volume_node.detach(&unique_name));
                plan.requeue(REQUEUE_AFTER_DETACH);
            }
            Some(remaining) => plan.requeue(remaining),
            None => {}
        }
    }
    let is_moving = !plan.actions.is_empty();
    let mut holder = observed.nodes.iter().find(|volume_node| volume_node.has_volume(&unique_name));
    for volume_node in used {
        let is_free = holder.is_none() || observed.is_shared || Mutant::ShareVolumes.is_on();
        if is_free || volume_node.has_volume(&unique_name) {
            plan.actions.extend(volume_node.attach(observed, &unique_name));
            holder = Some(volume_node);
            waits.notified.remove(&volume_node.name);
        } else if !is_moving && waits.notified.insert(volume_node.name.clone()) {
            plan.actions.extend(volume_node.pods.iter().map(|pod| multi_attach_event(observed, pod, holder)));
        }
    }
    plan
}

/// Returns the Multi-Attach event that explains why a pod must wait for its volume. The text matches Kubernetes.
fn multi_attach_event(observed: &Observed, pod: &Pod, holder: Option<&VolumeNode>) -> Action {
    let users = holder.map(|volume_node| volume_node.pods.as_slice()).unwrap_or_default();
    let names: Vec<&str> = users.iter().map(|pod| pod.metadata.name.as_str()).collect();
    let cause = if names.is_empty() {
        "exclusively attached to one node and can't be attached to another".to_owned()
    } else {
        format!("used by pod(s) {}", names.join(", "))
    };
    let message = format!("Multi-Attach error for volume {:?} Volume is already {cause}", observed.volume);
    Action::Record(EventRecord {
        object: ObjectId::of(pod),
        event_type: EventType::Warning,
        reason: "FailedAttachVolume",
        message,
    })
}

impl VolumeNode {
    fn has_volume(&self, volume: &str) -> bool {
        self.attachment.is_some() || self.node.as_ref().is_some_and(|node| is_listed_as_attached(node, volume))
    }

    /// Returns how long to wait before detaching an unused volume, or `None` if the kubelet must unmount it first.
    /// `timeout` is the remaining force-detach timeout.
    fn detach_delay(&self, volume: &str, timeout: Duration) -> Option<Duration> {
        // The containers of a deleted node may still be running.
        let Some(node) = &self.node else { return Some(timeout) };
        let is_mounted = node.status.volumes_in_use.iter().any(|used| used == volume);
        if !is_mounted || node.spec.taints.iter().any(|taint| taint.key == OUT_OF_SERVICE) {
            return Some(Duration::ZERO);
        }
        let is_ready = node.status.conditions.iter().any(|item| item.r#type == "Ready" && item.status == "True");
        (!is_ready).then_some(timeout)
    }

    /// Removes the volume from the node's status, then deletes the attachment. The status update conflicts if the node
    /// has started to use the volume in the meantime.
    fn detach(&self, volume: &str) -> Action {
        let mut steps = Vec::new();
        if let Some(node) = self.node.as_ref().filter(|node| is_listed_as_attached(node, volume)) {
            let mut node = node.as_ref().clone();
            node.status.volumes_attached.retain(|attached| attached.name != volume);
            steps.push(Action::UpdateStatus(Box::new(node.into())));
        }
        steps.extend(self.attachment.as_ref().map(|attachment| Action::Delete {
            kind: attachment.0.kind(),
            namespace: String::new(),
            name: attachment.meta().name.clone(),
            uid: attachment.meta().uid.clone(),
            propagation: "Background",
        }));
        Action::Sequential(steps)
    }

    /// Creates the VolumeAttachment if it does not exist. After the driver has attached the volume, adds the volume to
    /// the node's status, which tells the kubelet to mount it.
    fn attach(&self, observed: &Observed, unique_name: &str) -> Option<Action> {
        let volume = &observed.volume;
        let node = self.node.as_ref()?;
        let Some(attachment) = &self.attachment else {
            let name = attachment_name(volume, &self.name);
            let source = json!({"persistentVolumeName": volume});
            let spec = json!({"attacher": observed.driver, "nodeName": self.name, "source": source});
            let attachment =
                Object::from_json(attachment_kind()?, json!({"metadata": {"name": name}, "spec": spec})).ok()?;
            return Some(Action::Create(Box::new(attachment)));
        };
        let is_attached = schema_defined(attachment)
            .and_then(|schema_defined| schema_defined.at("status.attached")?.as_bool())
            == Some(true);
        if !is_attached || is_listed_as_attached(node, unique_name) {
            return None;
        }
        let mut node = node.as_ref().clone();
        node.status.volumes_attached.push(AttachedVolume { name: unique_name.to_owned(), ..AttachedVolume::default() });
        let event = |pod: &Arc<Pod>| {
            let message = format!("AttachVolume.Attach succeeded for volume {volume:?}");
            Action::Record(EventRecord {
                object: ObjectId::of(pod.as_ref()),
                event_type: EventType::Normal,
                reason: "SuccessfulAttachVolume",
                message,
            })
        };
        let steps = std::iter::once(Action::UpdateStatus(Box::new(node.into()))).chain(self.pods.iter().map(event));
        Some(Action::Sequential(steps.collect()))
    }
}
