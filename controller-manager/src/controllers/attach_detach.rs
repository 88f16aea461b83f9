//! Attaches volumes to the nodes that run their pods, and detaches volumes that no pod needs. A `ReadWriteOnce` volume
//! is attached to one node at a time.
//!
//! This controller only manages VolumeAttachments and node status. The driver (`volume_attacher`) performs the
//! attachment.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;
use std::time::{Duration, Instant};

use jiff::Timestamp;
use parking_lot::Mutex;
use serde_json::{Value, json};
use squall_api::attachment::{attached_name, name_of};
use squall_api::core::v1::{AttachedVolume, Node, PersistentVolumeClaim, Pod};
use squall_api::event_record::{EventRecord, EventType, ObjectId};
use squall_api::hash::data_hash;
use squall_api::kinds::{Meta, OneKind, SchemaDefinedObject, is_pod_terminal};
use squall_api::{Kind, Object};
use squall_server::Timing;
use squall_server::faults::mutants::Mutant;

use super::persistent_volume::pods;
use super::persistent_volume::volume::Volume;
use super::volume_attacher::attachment_kind;
use super::volume_users::{IndexKey, VolumeIndex};
use crate::runtime::{Action, CachedKind, Caches, Controller, Key, ObjectChange, Plan, Untyped};

const OUT_OF_SERVICE: &str = "node.kubernetes.io/out-of-service";
/// Access modes that allow a volume to be attached to several nodes.
const SHARED_ACCESS_MODES: [&str; 2] = ["ReadWriteMany", "ReadOnlyMany"];
/// Delay before reconciling again after a detach, because other nodes may be waiting for the volume.
const REQUEUE_AFTER_DETACH: Duration = Duration::from_millis(50);

/// Attaches and detaches volumes.
pub struct AttachDetachController {
    /// How long to wait before force-detaching a volume from a node that is down and may still write to it.
    force_detach_timeout: Duration,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// Volume names by the UID of the pod or attachment that uses them. Needed after a deletion, when only the object's
    /// metadata is known.
    volumes: HashMap<String, Vec<String>>,
    /// Wait state by volume name.
    waits: HashMap<String, VolumeWaits>,
    users: VolumeIndex,
}

/// The pending detaches and blocked attaches of one volume.
#[derive(Debug, Default)]
struct VolumeWaits {
    /// When each node stopped needing the volume, by node name.
    unused_since: BTreeMap<String, Instant>,
    /// The nodes whose pods have already received a Multi-Attach event.
    notified: BTreeSet<String>,
}

/// A volume and the nodes that have it attached or need it.
pub struct Observed {
    volume: String,
    driver: String,
    /// The driver's ID for the volume.
    handle: String,
    is_shared: bool,
    nodes: Vec<VolumeNode>,
}

/// A node that has the volume attached or needs it.
struct VolumeNode {
    name: String,
    /// `None` if the node has been deleted.
    node: Option<Arc<Node>>,
    attachment: Option<Arc<Untyped>>,
    /// The pods that need the volume.
    pods: Vec<Arc<Pod>>,
}

impl AttachDetachController {
    /// Creates a controller with no pending waits.
    pub fn new(timing: Timing) -> Self {
        // Kubernetes also waits 6 minutes.
        Self { force_detach_timeout: timing.seconds(360), state: Mutex::default() }
    }

    /// Records the volumes of a pod or attachment, so that they are known after its deletion, and returns them.
    fn remember_volumes(&self, uid: &str, volumes: Vec<String>) -> Vec<String> {
        if !volumes.is_empty() {
            self.state.lock().volumes.insert(uid.to_owned(), volumes.clone());
        }
        volumes
    }
}

impl State {
    fn add_attachment(&mut self, attachment: &Untyped) {
        let volume = volume_of(attachment);
        let node = text(attachment, "spec.nodeName");
        self.users.add(IndexKey::Node(node.to_owned()), &volume);
        self.users.add(IndexKey::Volume(volume), &attachment.meta().name);
    }

    /// Indexes a changed node and returns the volumes that have an attachment to it.
    fn volumes_on_node(&mut self, caches: &Caches, name: &str) -> Vec<String> {
        if let Some(node) = caches.nodes.get("", name) {
            self.users.add_node(&node);
        }
        self.users.lookup(&IndexKey::Node(name.to_owned()), |volume| {
            find(caches, attachment_kind(), "", &attachment_name(volume, name)).map(|_| volume.to_owned())
        })
    }
}

impl Controller for AttachDetachController {
    type Observed = Observed;
    const NAME: &'static str = "attachdetach-controller";

    fn schema_defined_kinds(&self) -> Vec<Kind> {
        [Some(PersistentVolumeClaim::kind()), Volume::kind(), attachment_kind()].into_iter().flatten().collect()
    }

    fn keys(&self, change: &ObjectChange, caches: &Caches) -> Vec<Key> {
        let is_replaced = |uid: &str| change.new.as_ref().is_none_or(|new| new.uid != uid);
        let deleted = change.old.as_ref().filter(|old| is_replaced(&old.uid));
        let mut volumes = deleted.and_then(|old| self.state.lock().volumes.remove(&old.uid)).unwrap_or_default();
        if let Some(meta) = &change.new {
            let kind = change.kind.kind();
            let found = match change.kind {
                CachedKind::Pod => caches.pods.get(&meta.namespace, &meta.name).map(|pod| {
                    self.state.lock().users.add_pod(&pod);
                    volumes_of(&pod, caches)
                }),
                CachedKind::Node => {
                    volumes.extend(self.state.lock().volumes_on_node(caches, &meta.name));
                    None
                }
                CachedKind::Untyped(_) if Some(kind) == attachment_kind() => find(caches, Some(kind), "", &meta.name)
                    .map(|attachment| {
                        self.state.lock().add_attachment(&attachment);
                        vec![volume_of(&attachment)]
                    }),
                CachedKind::Untyped(_) if kind == PersistentVolumeClaim::kind() => {
                    volumes.extend(bound_volume(caches, &meta.namespace, &meta.name));
                    None
                }
                CachedKind::Untyped(_) if Some(kind) == Volume::kind() => {
                    volumes.push(meta.name.clone());
                    None
                }
                _ => None,
            };
            volumes.extend(found.map(|found| self.remember_volumes(&meta.uid, found)).unwrap_or_default());
        }
        volumes.into_iter().map(|volume| Key::new("", volume)).collect()
    }

    fn all_keys(&self, caches: &Caches) -> Vec<Key> {
        let pods = caches.pods.all();
        let attached = all_attachments(caches);
        {
            let mut state = self.state.lock();
            state.users = VolumeIndex::default();
            pods.iter().for_each(|pod| state.users.add_pod(pod));
            caches.nodes.all().iter().for_each(|node| state.users.add_node(node));
            attached.iter().for_each(|attachment| state.add_attachment(attachment));
        }
        let of_pods = pods.iter().map(|pod| (pod.metadata.uid.clone(), volumes_of(pod, caches)));
        let attached = attached.iter().map(|object| (object.meta().uid.clone(), vec![volume_of(object)]));
        let found: HashMap<String, Vec<String>> =
            of_pods.chain(attached).filter(|(_, volumes)| !volumes.is_empty()).collect();
        let names: BTreeSet<String> = found.values().flatten().cloned().collect();
        self.state.lock().volumes = found;
        names.into_iter().map(|volume| Key::new("", volume)).collect()
    }

    fn observe(&self, caches: &Caches, key: &Key, _: Option<&str>) -> Option<Observed> {
        let mut state = self.state.lock();
        let observed = observe(caches, &mut state.users, &key.name);
        if observed.is_none() {
            state.waits.remove(&key.name);
        }
        observed
    }

    fn plan(&self, observed: Observed, _: Timestamp) -> Plan {
        let mut state = self.state.lock();
        let waits = state.waits.entry(observed.volume.clone()).or_default();
        let plan = plan(&observed, waits, Instant::now(), self.force_detach_timeout);
        if waits.unused_since.is_empty() && waits.notified.is_empty() {
            state.waits.remove(&observed.volume);
        }
        plan
    }
}

fn all_attachments(caches: &Caches) -> Vec<Arc<Untyped>> {
    attachment_kind().map(|kind| caches.untyped.all(kind)).unwrap_or_default()
}

fn find(caches: &Caches, kind: Option<Kind>, namespace: &str, name: &str) -> Option<Arc<Untyped>> {
    caches.untyped.cache(kind?)?.get(namespace, name)
}

fn schema_defined(object: &Untyped) -> Option<&SchemaDefinedObject> {
    if let Object::Kept(schema_defined) = &object.0 { Some(schema_defined) } else { None }
}

fn text<'a>(object: &'a Untyped, path: &str) -> &'a str {
    schema_defined(object).and_then(|schema_defined| schema_defined.at(path)?.as_str()).unwrap_or_default()
}

fn volume_of(attachment: &Untyped) -> String {
    text(attachment, "spec.source.persistentVolumeName").to_owned()
}

/// Returns the name of the attachment of a volume to a node.
fn attachment_name(volume: &str, node: &str) -> String {
    let halves = [format!("{volume}/{node}"), format!("{node}/{volume}")];
    format!("csi-{}", halves.map(|half| data_hash(half.as_bytes(), 0)).concat())
}

/// Returns the volume that a claim is bound to.
fn bound_volume(caches: &Caches, namespace: &str, claim: &str) -> Option<String> {
    let claim = find(caches, Some(PersistentVolumeClaim::kind()), namespace, claim)?;
    Some(text(&claim, "spec.volumeName").to_owned()).filter(|volume| !volume.is_empty())
}

/// Returns the volumes of a pod that have to be attached to its node.
fn volumes_of(pod: &Pod, caches: &Caches) -> Vec<String> {
    let volumes = pods::claims(pod).filter_map(|used| bound_volume(caches, &pod.metadata.namespace, &used.name));
    let is_attached = |volume: &String| {
        let volume = find(caches, Volume::kind(), "", volume);
        volume.is_some_and(|volume| schema_defined(&volume).and_then(attached_name).is_some())
    };
    volumes.filter(is_attached).collect()
}

/// Returns whether a pod no longer needs its volumes (Kubernetes: `IsPodTerminated`).
fn is_terminated(pod: &Pod) -> bool {
    let runs = pod.status.container_statuses.iter().any(|status| status.state.running.is_some());
    is_pod_terminal(pod) || (pod.metadata.deletion_timestamp.is_some() && !runs)
}

fn observe(caches: &Caches, users: &mut VolumeIndex, name: &str) -> Option<Observed> {
    let attached = users.lookup(&IndexKey::Volume(name.to_owned()), |attachment| {
        // As in Kubernetes, ignore attachments that this controller did not create.
        let is_own = |item: &Arc<Untyped>| {
            volume_of(item) == name && item.meta().name == attachment_name(name, text(item, "spec.nodeName"))
        };
        find(caches, attachment_kind(), "", attachment).filter(is_own)
    });
    let volume = find(caches, Volume::kind(), "", name);
    // A volume can be deleted before it is detached. The attachment also records the driver and the handle.
    let (driver, handle) = match (&volume, attached.first()) {
        (Some(volume), _) => (text(volume, "spec.csi.driver"), text(volume, "spec.csi.volumeHandle")),
        (None, Some(item)) => (text(item, "spec.attacher"), text(item, "status.attachmentMetadata.volumeHandle")),
        (None, None) => return None,
    };
    if attached.is_empty() && volume.as_deref().and_then(schema_defined).and_then(attached_name).is_none() {
        return None;
    }
    let modes = volume.as_deref().and_then(|volume| schema_defined(volume)?.at("spec.accessModes")?.as_array());
    let is_shared = modes
        .is_some_and(|modes| modes.iter().filter_map(Value::as_str).any(|item| SHARED_ACCESS_MODES.contains(&item)));
    let unique_name = name_of(driver, handle);
    let pods = volume.as_deref().map(|volume| pods_of(caches, users, volume)).unwrap_or_default();
    let listed = users.lookup(&IndexKey::AttachedName(unique_name.clone()), |node| {
        caches.nodes.get("", node).filter(|node| is_listed_as_attached(node, &unique_name)).map(|_| node.to_owned())
    });
    let names: BTreeSet<String> = listed
        .into_iter()
        .chain(attached.iter().map(|attachment| text(attachment, "spec.nodeName").to_owned()))
        .chain(pods.iter().map(|pod| pod.spec.node_name.clone()))
        .collect();
    let volume_node = |name: String| VolumeNode {
        node: caches.nodes.get("", &name),
        attachment: attached.iter().find(|item| text(item, "spec.nodeName") == name).cloned(),
        pods: pods.iter().filter(|pod| pod.spec.node_name == name).cloned().collect(),
        name,
    };
    let nodes = names.into_iter().map(volume_node).collect();
    Some(Observed { volume: name.to_owned(), driver: driver.to_owned(), handle: handle.to_owned(), is_shared, nodes })
}

/// Returns the scheduled, unterminated pods that use a volume.
fn pods_of(caches: &Caches, users: &mut VolumeIndex, volume: &Untyped) -> Vec<Arc<Pod>> {
    let namespace = text(volume, "spec.claimRef.namespace");
    let claim = text(volume, "spec.claimRef.name");
    if bound_volume(caches, namespace, claim).as_deref() != Some(volume.meta().name.as_str()) {
        return Vec::new();
    }
    let used = IndexKey::Claim(namespace.to_owned(), claim.to_owned());
    let mut pods = users.lookup(&used, |pod| caches.pods.get(namespace, pod).filter(|pod| pods::uses(pod, claim)));
    pods.retain(|pod| !pod.spec.node_name.is_empty() && !is_terminated(pod));
    pods
}

fn is_listed_as_attached(node: &Node, volume: &str) -> bool {
    node.status.volumes_attached.iter().any(|attached| attached.name == volume)
}

/// Detaches the volume from nodes that no longer need it, and attaches it to nodes that do, unless another node holds
/// it exclusively.
fn plan(observed: &Observed, waits: &mut VolumeWaits, now: Instant, force_detach_timeout: Duration) -> Plan {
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
    let object = ObjectId::of(pod);
    let event_type = EventType::Warning;
    Action::Record(EventRecord { object, event_type, reason: "FailedAttachVolume", message })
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

    /// Creates the attachment or, once it is attached, adds the volume to the node's status for the kubelet.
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
            let object = ObjectId::of(pod.as_ref());
            let event_type = EventType::Normal;
            Action::Record(EventRecord { object, event_type, reason: "SuccessfulAttachVolume", message })
        };
        let steps = std::iter::once(Action::UpdateStatus(Box::new(node.into()))).chain(self.pods.iter().map(event));
        Some(Action::Sequential(steps.collect()))
    }
}

#[cfg(test)]
mod tests {
    use std::collections::HashSet;

    use super::*;

    const FORCE_DETACH_TIMEOUT: Duration = Duration::from_secs(360);

    /// Builds a node with the given attachment, mount and readiness state.
    fn volume_node(name: &str, is_attached: bool, is_mounted: bool, ready: &str, pods: &[&str]) -> VolumeNode {
        let unique_name = "kubernetes.io/csi/d^h";
        let all = |is: bool, value: Value| if is { vec![value] } else { Vec::new() };
        let node = json!({"metadata": {"name": name}, "status": {
            "conditions": [{"type": "Ready", "status": ready}],
            "volumesInUse": all(is_mounted, unique_name.into()),
            "volumesAttached": all(is_attached, json!({"name": unique_name, "devicePath": ""}))}});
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

    fn observed(is_shared: bool, nodes: Vec<VolumeNode>) -> Observed {
        let [volume, driver, handle] = ["v", "d", "h"].map(str::to_owned);
        Observed { volume, driver, handle, is_shared, nodes }
    }

    /// Describes each step of a plan, with the node that it affects.
    fn steps(plan: &Plan) -> Vec<String> {
        fn step(action: &Action) -> Vec<String> {
            match action {
                Action::Sequential(steps) => steps.iter().flat_map(step).collect(),
                Action::Create(attachment) => {
                    let attachment = Untyped(attachment.as_ref().clone());
                    vec![format!("create {}", text(&attachment, "spec.nodeName"))]
                }
                Action::Delete { name, .. } => vec![format!("delete {name}")],
                Action::UpdateStatus(node) => {
                    let node = Node::try_from(node.as_ref().clone()).unwrap();
                    let verb = if node.status.volumes_attached.is_empty() { "unlist" } else { "list" };
                    vec![format!("{verb} {}", node.metadata.name)]
                }
                Action::Record(event) => vec![event.reason.to_owned()],
                other => unreachable!("{other:?}"),
            }
        }
        plan.actions.iter().flat_map(step).collect()
    }

    #[test]
    fn volume_moves_after_old_node_unmounts() {
        let create = vec!["create b"];
        let wait = vec!["FailedAttachVolume"];
        let other = |is_mounted, ready, pods: &[&str]| volume_node("a", true, is_mounted, ready, pods);
        for (is_shared, other, expected) in [
            (false, volume_node("a", false, false, "True", &[]), create.clone()),
            (false, other(true, "True", &["old"]), wait.clone()),
            (true, other(true, "True", &["old"]), create),
            (false, other(true, "True", &[]), wait.clone()),
            (false, other(true, "Unknown", &[]), wait),
            (false, other(false, "True", &[]), vec!["unlist a", "delete a"]),
        ] {
            let new = volume_node("b", false, false, "True", &["new"]);
            let observed = observed(is_shared, vec![other, new]);
            let plan = plan(&observed, &mut VolumeWaits::default(), Instant::now(), FORCE_DETACH_TIMEOUT);
            assert_eq!(steps(&plan), expected);
        }
    }

    #[test]
    fn attached_volume_is_added_to_node_status() {
        let mut volume_node = volume_node("a", true, false, "True", &["p"]);
        let mut node = volume_node.node.as_deref().unwrap().clone();
        node.status.volumes_attached.clear();
        volume_node.node = Some(Arc::new(node));
        let plan = plan(
            &observed(false, vec![volume_node]),
            &mut VolumeWaits::default(),
            Instant::now(),
            FORCE_DETACH_TIMEOUT,
        );
        assert_eq!(steps(&plan), ["list a", "SuccessfulAttachVolume"]);
    }

    #[test]
    fn volume_on_down_node_is_detached_after_timeout() {
        let start = Instant::now();
        let mut waits = VolumeWaits::default();
        let down = || observed(false, vec![volume_node("a", true, true, "Unknown", &[])]);
        let first = plan(&down(), &mut waits, start, FORCE_DETACH_TIMEOUT);
        assert_eq!((steps(&first), first.requeue_after), (vec![], Some(FORCE_DETACH_TIMEOUT)));
        let later = plan(&down(), &mut waits, start + FORCE_DETACH_TIMEOUT, FORCE_DETACH_TIMEOUT);
        assert_eq!(steps(&later), ["unlist a", "delete a"]);
        // The node is ready again, so only its kubelet can release the volume.
        let back = observed(false, vec![volume_node("a", true, true, "True", &[])]);
        let later = plan(&back, &mut waits, start + FORCE_DETACH_TIMEOUT, FORCE_DETACH_TIMEOUT);
        assert_eq!((steps(&later), later.requeue_after), (vec![], None));
        // The out-of-service taint declares that the node will not return.
        let mut lost = down();
        let mut node = lost.nodes[0].node.as_deref().unwrap().clone();
        node.spec.taints = serde_json::from_value(json!([{"key": OUT_OF_SERVICE, "effect": "NoExecute"}])).unwrap();
        lost.nodes[0].node = Some(Arc::new(node));
        assert_eq!(
            steps(&plan(&lost, &mut VolumeWaits::default(), start, FORCE_DETACH_TIMEOUT)),
            ["unlist a", "delete a"]
        );
    }

    #[test]
    fn multi_attach_event_is_recorded_once() {
        let observed = observed(
            false,
            vec![volume_node("a", true, true, "True", &["old"]), volume_node("b", false, false, "True", &["new"])],
        );
        let mut waits = VolumeWaits::default();
        let first = plan(&observed, &mut waits, Instant::now(), FORCE_DETACH_TIMEOUT);
        let [Action::Record(event)] = first.actions.as_slice() else { unreachable!("{first:?}") };
        assert_eq!(event.message, "Multi-Attach error for volume \"v\" Volume is already used by pod(s) old");
        assert!(plan(&observed, &mut waits, Instant::now(), FORCE_DETACH_TIMEOUT).actions.is_empty());
    }

    /// The state of one of the two nodes, either actual or cached.
    #[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash)]
    struct NodeState {
        has_pod: bool,
        is_used: bool,
        is_listed: bool,
        is_attached: bool,
    }

    /// A model of two nodes that compete for the volume.
    #[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
    struct Model {
        nodes: [NodeState; 2],
        /// Whether each node runs containers that use the volume.
        runs: [bool; 2],
        /// The state in the caches.
        cached: [NodeState; 2],
        /// The controller's remaining planned steps.
        planned: Vec<String>,
        /// Whether each node was using the volume when the controller planned those steps.
        used_when_planned: [bool; 2],
    }

    fn planned(seen: &[NodeState; 2]) -> Vec<String> {
        let nodes =
            seen.iter().zip(["a", "b"]).filter(|(state, _)| state.has_pod || state.is_listed || state.is_attached);
        let nodes = nodes.map(|(state, name)| {
            let mut volume_node =
                volume_node(name, true, state.is_used, "True", if state.has_pod { &["p"] } else { &[] });
            if !state.is_listed {
                let mut node = volume_node.node.as_deref().unwrap().clone();
                node.status.volumes_attached.clear();
                volume_node.node = Some(Arc::new(node));
            }
            volume_node.attachment = volume_node.attachment.filter(|_| state.is_attached);
            volume_node
        });
        let plan =
            plan(&observed(false, nodes.collect()), &mut VolumeWaits::default(), Instant::now(), FORCE_DETACH_TIMEOUT);
        steps(&plan).into_iter().filter(|step| step.contains(' ')).collect()
    }

    impl Model {
        /// Returns every state reachable from this state in one event.
        fn next(&self, plans: &mut HashMap<[NodeState; 2], Vec<String>>) -> Vec<Self> {
            let mut found = Vec::new();
            let mut add = |change: &dyn Fn(&mut Self)| {
                let mut next = self.clone();
                change(&mut next);
                found.push(next);
            };
            for node in 0..2 {
                let state = self.nodes[node];
                let runs = self.runs[node];
                // A pod is created or force-deleted. Its kubelet finds out later.
                add(&|next| next.nodes[node].has_pod = !state.has_pod);
                if !runs {
                    add(&|next| next.nodes[node].is_used = state.has_pod);
                }
                if state.is_used && state.is_listed {
                    add(&|next| next.runs[node] = true);
                }
                if !state.has_pod {
                    add(&|next| next.runs[node] = false);
                }
                // Each cache can be arbitrarily stale.
                add(&|next| next.cached[node].has_pod = state.has_pod);
                add(&|next| next.cached[node].is_used = state.is_used);
            }
            match self.planned.split_first() {
                None => {
                    let plan = plans.entry(self.cached).or_insert_with(|| planned(&self.cached)).clone();
                    add(&|next| {
                        (next.planned, next.used_when_planned) = (plan.clone(), self.cached.map(|state| state.is_used))
                    });
                }
                Some((step, remaining_steps)) => add(&|next| next.step(step, remaining_steps)),
            }
            found
        }

        /// Executes a step and makes it visible to the next plan. A write to the node's status conflicts if the status
        /// changed after it was read.
        fn step(&mut self, step: &str, remaining_steps: &[String]) {
            let (verb, node) = step.split_once(' ').unwrap();
            let node = usize::from(node == "b");
            let is_conflict = verb.ends_with("list") && self.used_when_planned[node] != self.nodes[node].is_used;
            self.planned = if is_conflict { Vec::new() } else { remaining_steps.to_vec() };
            for state in [&mut self.nodes[node], &mut self.cached[node]].into_iter().filter(|_| !is_conflict) {
                match verb {
                    "list" | "unlist" => state.is_listed = verb == "list",
                    _ => state.is_attached = verb == "create",
                }
            }
        }
    }

    #[test]
    fn exclusive_volume_is_never_used_by_two_nodes() {
        let mut known = HashSet::from([Model::default()]);
        let mut plans = HashMap::new();
        let mut open = vec![Model::default()];
        while let Some(model) = open.pop() {
            assert_ne!(model.runs, [true, true], "{model:?}");
            open.extend(model.next(&mut plans).into_iter().filter(|next| known.insert(next.clone())));
        }
        assert!([[true, false], [false, true]].iter().all(|runs| known.iter().any(|model| model.runs == *runs)));
    }
}
