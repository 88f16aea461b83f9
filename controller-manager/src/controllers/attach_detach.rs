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
use squall_api::happening::{EventType, Happening, ObjectId};
use squall_api::hash::data_hash;
use squall_api::kinds::{KeptObject, Meta, OneKind, is_pod_terminal};
use squall_api::{Kind, Object};
use squall_process::Timing;
use squall_process::faults::mutants::Mutant;

use super::persistent_volume::pods;
use super::persistent_volume::volume::Volume;
use super::volume_attacher::attachments;
use super::volume_users::{Used, Users};
use crate::runtime::{Action, CachedKind, Caches, Controller, Key, ObjectChange, Plan, Untyped};

const OUT_OF_SERVICE: &str = "node.kubernetes.io/out-of-service";
/// Access modes that allow a volume to be attached to several nodes.
const SHARED: [&str; 2] = ["ReadWriteMany", "ReadOnlyMany"];
/// Delay before reconciling again after a detach, because other nodes may be waiting for the volume.
const SOON: Duration = Duration::from_millis(50);

/// Attaches and detaches volumes.
pub struct AttachDetachController {
    /// How long to wait before force-detaching a volume from a node that is down and may still write to it.
    patience: Duration,
    memory: Mutex<Memory>,
}

#[derive(Default)]
struct Memory {
    /// Volume names by the UID of the pod or attachment that uses them. Needed after a deletion, when only the object's
    /// metadata is known.
    volumes: HashMap<String, Vec<String>>,
    /// Wait state by volume name.
    waits: HashMap<String, Waits>,
    users: Users,
}

/// The pending detaches and blocked attaches of one volume.
#[derive(Debug, Default)]
struct Waits {
    /// When each node stopped needing the volume, by node name.
    unused: BTreeMap<String, Instant>,
    /// The nodes whose pods have already received a Multi-Attach event.
    told: BTreeSet<String>,
}

/// A volume and the nodes that have it attached or need it.
pub struct Observed {
    volume: String,
    driver: String,
    /// The driver's ID for the volume.
    handle: String,
    is_shared: bool,
    places: Vec<Place>,
}

/// A node that has the volume attached or needs it.
struct Place {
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
        Self { patience: timing.seconds(360), memory: Mutex::default() }
    }

    /// Records the volumes of a pod or attachment, so that they are known after its deletion, and returns them.
    fn remembered(&self, uid: &str, volumes: Vec<String>) -> Vec<String> {
        if !volumes.is_empty() {
            self.memory.lock().volumes.insert(uid.to_owned(), volumes.clone());
        }
        volumes
    }
}

impl Memory {
    fn add_attachment(&mut self, attachment: &Untyped) {
        let (volume, node) = (volume_of(attachment), text(attachment, "spec.nodeName"));
        self.users.add(Used::Node(node.to_owned()), &volume);
        self.users.add(Used::Volume(volume), &attachment.meta().name);
    }

    /// Indexes a changed node and returns the volumes that have an attachment to it.
    fn on_node(&mut self, caches: &Caches, name: &str) -> Vec<String> {
        if let Some(node) = caches.nodes.get("", name) {
            self.users.add_node(&node);
        }
        self.users.of(&Used::Node(name.to_owned()), |volume| {
            find(caches, attachments(), "", &attachment_name(volume, name)).map(|_| volume.to_owned())
        })
    }
}

impl Controller for AttachDetachController {
    type Observed = Observed;
    const NAME: &'static str = "attachdetach-controller";

    fn kept(&self) -> Vec<Kind> {
        [Some(PersistentVolumeClaim::kind()), Volume::kind(), attachments()].into_iter().flatten().collect()
    }

    fn keys(&self, change: &ObjectChange, caches: &Caches) -> Vec<Key> {
        let is_replaced = |uid: &str| change.new.as_ref().is_none_or(|new| new.uid != uid);
        let gone = change.old.as_ref().filter(|old| is_replaced(&old.uid));
        let mut volumes = gone.and_then(|old| self.memory.lock().volumes.remove(&old.uid)).unwrap_or_default();
        if let Some(meta) = &change.new {
            let kind = change.kind.kind();
            let found = match change.kind {
                CachedKind::Pod => caches.pods.get(&meta.namespace, &meta.name).map(|pod| {
                    self.memory.lock().users.add_pod(&pod);
                    volumes_of(&pod, caches)
                }),
                CachedKind::Node => {
                    volumes.extend(self.memory.lock().on_node(caches, &meta.name));
                    None
                }
                CachedKind::Untyped(_) if Some(kind) == attachments() => {
                    find(caches, Some(kind), "", &meta.name).map(|attachment| {
                        self.memory.lock().add_attachment(&attachment);
                        vec![volume_of(&attachment)]
                    })
                }
                CachedKind::Untyped(_) if kind == PersistentVolumeClaim::kind() => {
                    volumes.extend(claimed(caches, &meta.namespace, &meta.name));
                    None
                }
                CachedKind::Untyped(_) if Some(kind) == Volume::kind() => {
                    volumes.push(meta.name.clone());
                    None
                }
                _ => None,
            };
            volumes.extend(found.map(|found| self.remembered(&meta.uid, found)).unwrap_or_default());
        }
        volumes.into_iter().map(|volume| Key::new("", volume)).collect()
    }

    fn all_keys(&self, caches: &Caches) -> Vec<Key> {
        let (pods, attached) = (caches.pods.all(), all_attachments(caches));
        {
            let mut memory = self.memory.lock();
            memory.users = Users::default();
            pods.iter().for_each(|pod| memory.users.add_pod(pod));
            caches.nodes.all().iter().for_each(|node| memory.users.add_node(node));
            attached.iter().for_each(|attachment| memory.add_attachment(attachment));
        }
        let of_pods = pods.iter().map(|pod| (pod.metadata.uid.clone(), volumes_of(pod, caches)));
        let attached = attached.iter().map(|object| (object.meta().uid.clone(), vec![volume_of(object)]));
        let found: HashMap<String, Vec<String>> =
            of_pods.chain(attached).filter(|(_, volumes)| !volumes.is_empty()).collect();
        let names: BTreeSet<String> = found.values().flatten().cloned().collect();
        self.memory.lock().volumes = found;
        names.into_iter().map(|volume| Key::new("", volume)).collect()
    }

    fn observe(&self, caches: &Caches, key: &Key, _: Option<&str>) -> Option<Observed> {
        let mut memory = self.memory.lock();
        let observed = observe(caches, &mut memory.users, &key.name);
        if observed.is_none() {
            memory.waits.remove(&key.name);
        }
        observed
    }

    fn plan(&self, observed: Observed, _: Timestamp) -> Plan {
        let mut memory = self.memory.lock();
        let waits = memory.waits.entry(observed.volume.clone()).or_default();
        let plan = plan(&observed, waits, Instant::now(), self.patience);
        if waits.unused.is_empty() && waits.told.is_empty() {
            memory.waits.remove(&observed.volume);
        }
        plan
    }
}

fn all_attachments(caches: &Caches) -> Vec<Arc<Untyped>> {
    attachments().map(|kind| caches.untyped.all(kind)).unwrap_or_default()
}

fn find(caches: &Caches, kind: Option<Kind>, namespace: &str, name: &str) -> Option<Arc<Untyped>> {
    caches.untyped.cache(kind?)?.get(namespace, name)
}

fn kept(object: &Untyped) -> Option<&KeptObject> {
    if let Object::Kept(kept) = &object.0 { Some(kept) } else { None }
}

fn text<'a>(object: &'a Untyped, path: &str) -> &'a str {
    kept(object).and_then(|kept| kept.at(path)?.as_str()).unwrap_or_default()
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
fn claimed(caches: &Caches, namespace: &str, claim: &str) -> Option<String> {
    let claim = find(caches, Some(PersistentVolumeClaim::kind()), namespace, claim)?;
    Some(text(&claim, "spec.volumeName").to_owned()).filter(|volume| !volume.is_empty())
}

/// Returns the volumes of a pod that have to be attached to its node.
fn volumes_of(pod: &Pod, caches: &Caches) -> Vec<String> {
    let volumes = pods::claims(pod).filter_map(|used| claimed(caches, &pod.metadata.namespace, &used.name));
    let is_attached = |volume: &String| {
        let volume = find(caches, Volume::kind(), "", volume);
        volume.is_some_and(|volume| kept(&volume).and_then(attached_name).is_some())
    };
    volumes.filter(is_attached).collect()
}

/// Returns whether a pod no longer needs its volumes (Kubernetes: `IsPodTerminated`).
fn has_ended(pod: &Pod) -> bool {
    let runs = pod.status.container_statuses.iter().any(|status| status.state.running.is_some());
    is_pod_terminal(pod) || (pod.metadata.deletion_timestamp.is_some() && !runs)
}

fn observe(caches: &Caches, users: &mut Users, name: &str) -> Option<Observed> {
    let attached = users.of(&Used::Volume(name.to_owned()), |attachment| {
        // As in Kubernetes, ignore attachments that this controller did not create.
        let is_own = |one: &Arc<Untyped>| {
            volume_of(one) == name && one.meta().name == attachment_name(name, text(one, "spec.nodeName"))
        };
        find(caches, attachments(), "", attachment).filter(is_own)
    });
    let volume = find(caches, Volume::kind(), "", name);
    // A volume can be deleted before it is detached. The attachment also records the driver and the handle.
    let (driver, handle) = match (&volume, attached.first()) {
        (Some(volume), _) => (text(volume, "spec.csi.driver"), text(volume, "spec.csi.volumeHandle")),
        (None, Some(one)) => (text(one, "spec.attacher"), text(one, "status.attachmentMetadata.volumeHandle")),
        (None, None) => return None,
    };
    if attached.is_empty() && volume.as_deref().and_then(kept).and_then(attached_name).is_none() {
        return None;
    }
    let modes = volume.as_deref().and_then(|volume| kept(volume)?.at("spec.accessModes")?.as_array());
    let is_shared = modes.is_some_and(|modes| modes.iter().filter_map(Value::as_str).any(|one| SHARED.contains(&one)));
    let known_as = name_of(driver, handle);
    let pods = volume.as_deref().map(|volume| pods_of(caches, users, volume)).unwrap_or_default();
    let listed = users.of(&Used::Listed(known_as.clone()), |node| {
        caches.nodes.get("", node).filter(|node| lists(node, &known_as)).map(|_| node.to_owned())
    });
    let names: BTreeSet<String> = listed
        .into_iter()
        .chain(attached.iter().map(|attachment| text(attachment, "spec.nodeName").to_owned()))
        .chain(pods.iter().map(|pod| pod.spec.node_name.clone()))
        .collect();
    let place = |name: String| Place {
        node: caches.nodes.get("", &name),
        attachment: attached.iter().find(|one| text(one, "spec.nodeName") == name).cloned(),
        pods: pods.iter().filter(|pod| pod.spec.node_name == name).cloned().collect(),
        name,
    };
    let places = names.into_iter().map(place).collect();
    Some(Observed { volume: name.to_owned(), driver: driver.to_owned(), handle: handle.to_owned(), is_shared, places })
}

/// Returns the scheduled, unterminated pods that use a volume.
fn pods_of(caches: &Caches, users: &mut Users, volume: &Untyped) -> Vec<Arc<Pod>> {
    let (namespace, claim) = (text(volume, "spec.claimRef.namespace"), text(volume, "spec.claimRef.name"));
    if claimed(caches, namespace, claim).as_deref() != Some(volume.meta().name.as_str()) {
        return Vec::new();
    }
    let used = Used::Claim(namespace.to_owned(), claim.to_owned());
    let mut pods = users.of(&used, |pod| caches.pods.get(namespace, pod).filter(|pod| pods::uses(pod, claim)));
    pods.retain(|pod| !pod.spec.node_name.is_empty() && !has_ended(pod));
    pods
}

fn lists(node: &Node, volume: &str) -> bool {
    node.status.volumes_attached.iter().any(|attached| attached.name == volume)
}

/// Detaches the volume from nodes that no longer need it, and attaches it to nodes that do, unless another node holds
/// it exclusively.
fn plan(observed: &Observed, waits: &mut Waits, now: Instant, patience: Duration) -> Plan {
    let known_as = name_of(&observed.driver, &observed.handle);
    let (used, unused): (Vec<&Place>, Vec<&Place>) = observed.places.iter().partition(|place| !place.pods.is_empty());
    waits.unused.retain(|node, _| unused.iter().any(|place| place.name == *node));
    waits.told.retain(|node| used.iter().any(|place| place.name == *node));
    let mut plan = Plan::default();
    for place in unused {
        let since = *waits.unused.entry(place.name.clone()).or_insert(now);
        match place.remaining(&known_as, patience.saturating_sub(now.saturating_duration_since(since))) {
            Some(remaining) if remaining.is_zero() => {
                plan.actions.push(place.detach(&known_as));
                plan.wake(SOON);
            }
            Some(remaining) => plan.wake(remaining),
            None => {}
        }
    }
    let is_moving = !plan.actions.is_empty();
    let mut holder = observed.places.iter().find(|place| place.has(&known_as));
    for place in used {
        let is_free = holder.is_none() || observed.is_shared || Mutant::ShareVolumes.is_on();
        if is_free || place.has(&known_as) {
            plan.actions.extend(place.attach(observed, &known_as));
            holder = Some(place);
            waits.told.remove(&place.name);
        } else if !is_moving && waits.told.insert(place.name.clone()) {
            plan.actions.extend(place.pods.iter().map(|pod| refusal(observed, pod, holder)));
        }
    }
    plan
}

/// Returns the Multi-Attach event that explains why a pod must wait for its volume. The text matches Kubernetes.
fn refusal(observed: &Observed, pod: &Pod, holder: Option<&Place>) -> Action {
    let users = holder.map(|place| place.pods.as_slice()).unwrap_or_default();
    let names: Vec<&str> = users.iter().map(|pod| pod.metadata.name.as_str()).collect();
    let why = if names.is_empty() {
        "exclusively attached to one node and can't be attached to another".to_owned()
    } else {
        format!("used by pod(s) {}", names.join(", "))
    };
    let message = format!("Multi-Attach error for volume {:?} Volume is already {why}", observed.volume);
    let (object, event_type) = (ObjectId::of(pod), EventType::Warning);
    Action::Record(Happening { object, event_type, reason: "FailedAttachVolume", message })
}

impl Place {
    fn has(&self, volume: &str) -> bool {
        self.attachment.is_some() || self.node.as_ref().is_some_and(|node| lists(node, volume))
    }

    /// Returns how long to wait before detaching an unused volume, or `None` if the kubelet must unmount it first.
    /// `timeout` is the remaining force-detach timeout.
    fn remaining(&self, volume: &str, patience: Duration) -> Option<Duration> {
        // The containers of a deleted node may still be running.
        let Some(node) = &self.node else { return Some(patience) };
        let is_mounted = node.status.volumes_in_use.iter().any(|used| used == volume);
        if !is_mounted || node.spec.taints.iter().any(|taint| taint.key == OUT_OF_SERVICE) {
            return Some(Duration::ZERO);
        }
        let is_ready = node.status.conditions.iter().any(|one| one.r#type == "Ready" && one.status == "True");
        (!is_ready).then_some(patience)
    }

    /// Removes the volume from the node's status, then deletes the attachment. The status update conflicts if the node
    /// has started to use the volume in the meantime.
    fn detach(&self, volume: &str) -> Action {
        let mut steps = Vec::new();
        if let Some(node) = self.node.as_ref().filter(|node| lists(node, volume)) {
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
        Action::InOrder(steps)
    }

    /// Creates the attachment or, once it is attached, adds the volume to the node's status for the kubelet.
    fn attach(&self, observed: &Observed, known_as: &str) -> Option<Action> {
        let (volume, node) = (&observed.volume, self.node.as_ref()?);
        let Some(attachment) = &self.attachment else {
            let name = attachment_name(volume, &self.name);
            let source = json!({"persistentVolumeName": volume});
            let spec = json!({"attacher": observed.driver, "nodeName": self.name, "source": source});
            let attachment =
                Object::from_json(attachments()?, json!({"metadata": {"name": name}, "spec": spec})).ok()?;
            return Some(Action::Create(Box::new(attachment)));
        };
        let is_attached = kept(attachment).and_then(|kept| kept.at("status.attached")?.as_bool()) == Some(true);
        if !is_attached || lists(node, known_as) {
            return None;
        }
        let mut node = node.as_ref().clone();
        node.status.volumes_attached.push(AttachedVolume { name: known_as.to_owned(), ..AttachedVolume::default() });
        let event = |pod: &Arc<Pod>| {
            let message = format!("AttachVolume.Attach succeeded for volume {volume:?}");
            let (object, event_type) = (ObjectId::of(pod.as_ref()), EventType::Normal);
            Action::Record(Happening { object, event_type, reason: "SuccessfulAttachVolume", message })
        };
        let steps = std::iter::once(Action::UpdateStatus(Box::new(node.into()))).chain(self.pods.iter().map(event));
        Some(Action::InOrder(steps.collect()))
    }
}

#[cfg(test)]
mod tests {
    use std::collections::HashSet;

    use super::*;

    const PATIENCE: Duration = Duration::from_secs(360);

    /// Builds a node with the given attachment, mount and readiness state.
    fn place(name: &str, is_attached: bool, is_mounted: bool, ready: &str, pods: &[&str]) -> Place {
        let known_as = "kubernetes.io/csi/d^h";
        let all = |is: bool, value: Value| if is { vec![value] } else { Vec::new() };
        let node = json!({"metadata": {"name": name}, "status": {
            "conditions": [{"type": "Ready", "status": ready}],
            "volumesInUse": all(is_mounted, known_as.into()),
            "volumesAttached": all(is_attached, json!({"name": known_as, "devicePath": ""}))}});
        let attachment = json!({"metadata": {"name": name}, "spec": {"nodeName": name}, "status": {"attached": true}});
        let pod = |name: &&str| {
            let mut pod = Pod::default();
            (*name).clone_into(&mut pod.metadata.name);
            Arc::new(pod)
        };
        Place {
            name: name.to_owned(),
            node: Some(Arc::new(serde_json::from_value(node).unwrap())),
            attachment: is_attached
                .then(|| Arc::new(Untyped(Object::from_json(attachments().unwrap(), attachment).unwrap()))),
            pods: pods.iter().map(pod).collect(),
        }
    }

    fn observed(is_shared: bool, places: Vec<Place>) -> Observed {
        let [volume, driver, handle] = ["v", "d", "h"].map(str::to_owned);
        Observed { volume, driver, handle, is_shared, places }
    }

    /// Describes each step of a plan, with the node that it affects.
    fn steps(plan: &Plan) -> Vec<String> {
        fn step(action: &Action) -> Vec<String> {
            match action {
                Action::InOrder(steps) => steps.iter().flat_map(step).collect(),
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
    fn a_volume_moves_once_its_node_is_done_with_it() {
        let (create, wait) = (vec!["create b"], vec!["FailedAttachVolume"]);
        let other = |is_mounted, ready, pods: &[&str]| place("a", true, is_mounted, ready, pods);
        for (is_shared, other, expected) in [
            (false, place("a", false, false, "True", &[]), create.clone()),
            (false, other(true, "True", &["old"]), wait.clone()),
            (true, other(true, "True", &["old"]), create),
            (false, other(true, "True", &[]), wait.clone()),
            (false, other(true, "Unknown", &[]), wait),
            (false, other(false, "True", &[]), vec!["unlist a", "delete a"]),
        ] {
            let new = place("b", false, false, "True", &["new"]);
            let observed = observed(is_shared, vec![other, new]);
            let plan = plan(&observed, &mut Waits::default(), Instant::now(), PATIENCE);
            assert_eq!(steps(&plan), expected);
        }
    }

    #[test]
    fn a_node_hears_of_a_volume_that_its_driver_has_attached() {
        let mut place = place("a", true, false, "True", &["p"]);
        let mut node = place.node.as_deref().unwrap().clone();
        node.status.volumes_attached.clear();
        place.node = Some(Arc::new(node));
        let plan = plan(&observed(false, vec![place]), &mut Waits::default(), Instant::now(), PATIENCE);
        assert_eq!(steps(&plan), ["list a", "SuccessfulAttachVolume"]);
    }

    #[test]
    fn a_node_that_is_down_keeps_a_volume_for_a_while() {
        let (start, mut waits) = (Instant::now(), Waits::default());
        let down = || observed(false, vec![place("a", true, true, "Unknown", &[])]);
        let first = plan(&down(), &mut waits, start, PATIENCE);
        assert_eq!((steps(&first), first.wake_after), (vec![], Some(PATIENCE)));
        let later = plan(&down(), &mut waits, start + PATIENCE, PATIENCE);
        assert_eq!(steps(&later), ["unlist a", "delete a"]);
        // The node is ready again, so only its kubelet can release the volume.
        let back = observed(false, vec![place("a", true, true, "True", &[])]);
        let later = plan(&back, &mut waits, start + PATIENCE, PATIENCE);
        assert_eq!((steps(&later), later.wake_after), (vec![], None));
        // The out-of-service taint declares that the node will not return.
        let mut lost = down();
        let mut node = lost.places[0].node.as_deref().unwrap().clone();
        node.spec.taints = serde_json::from_value(json!([{"key": OUT_OF_SERVICE, "effect": "NoExecute"}])).unwrap();
        lost.places[0].node = Some(Arc::new(node));
        assert_eq!(steps(&plan(&lost, &mut Waits::default(), start, PATIENCE)), ["unlist a", "delete a"]);
    }

    #[test]
    fn a_pod_is_told_once_whom_it_waits_for() {
        let observed =
            observed(false, vec![place("a", true, true, "True", &["old"]), place("b", false, false, "True", &["new"])]);
        let mut waits = Waits::default();
        let first = plan(&observed, &mut waits, Instant::now(), PATIENCE);
        let [Action::Record(event)] = first.actions.as_slice() else { unreachable!("{first:?}") };
        assert_eq!(event.message, "Multi-Attach error for volume \"v\" Volume is already used by pod(s) old");
        assert!(plan(&observed, &mut waits, Instant::now(), PATIENCE).actions.is_empty());
    }

    /// The state of one of the two nodes, either actual or cached.
    #[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash)]
    struct Side {
        has_pod: bool,
        is_used: bool,
        is_listed: bool,
        is_attached: bool,
    }

    /// A model of two nodes that compete for the volume.
    #[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
    struct World {
        sides: [Side; 2],
        /// Whether each node runs containers that use the volume.
        runs: [bool; 2],
        /// The state in the caches.
        seen: [Side; 2],
        /// The controller's remaining planned steps.
        planned: Vec<String>,
        /// Whether each node was using the volume when the controller planned those steps.
        read: [bool; 2],
    }

    fn planned(seen: &[Side; 2]) -> Vec<String> {
        let places = seen.iter().zip(["a", "b"]).filter(|(side, _)| side.has_pod || side.is_listed || side.is_attached);
        let places = places.map(|(side, name)| {
            let mut place = place(name, true, side.is_used, "True", if side.has_pod { &["p"] } else { &[] });
            if !side.is_listed {
                let mut node = place.node.as_deref().unwrap().clone();
                node.status.volumes_attached.clear();
                place.node = Some(Arc::new(node));
            }
            place.attachment = place.attachment.filter(|_| side.is_attached);
            place
        });
        let plan = plan(&observed(false, places.collect()), &mut Waits::default(), Instant::now(), PATIENCE);
        steps(&plan).into_iter().filter(|step| step.contains(' ')).collect()
    }

    impl World {
        /// Returns every state reachable from this state in one event.
        fn next(&self, plans: &mut HashMap<[Side; 2], Vec<String>>) -> Vec<Self> {
            let mut found = Vec::new();
            let mut add = |change: &dyn Fn(&mut Self)| {
                let mut next = self.clone();
                change(&mut next);
                found.push(next);
            };
            for node in 0..2 {
                let (side, runs) = (self.sides[node], self.runs[node]);
                // A pod is created or force-deleted. Its kubelet finds out later.
                add(&|next| next.sides[node].has_pod = !side.has_pod);
                if !runs {
                    add(&|next| next.sides[node].is_used = side.has_pod);
                }
                if side.is_used && side.is_listed {
                    add(&|next| next.runs[node] = true);
                }
                if !side.has_pod {
                    add(&|next| next.runs[node] = false);
                }
                // Each cache can be arbitrarily stale.
                add(&|next| next.seen[node].has_pod = side.has_pod);
                add(&|next| next.seen[node].is_used = side.is_used);
            }
            match self.planned.split_first() {
                None => {
                    let plan = plans.entry(self.seen).or_insert_with(|| planned(&self.seen)).clone();
                    add(&|next| (next.planned, next.read) = (plan.clone(), self.seen.map(|side| side.is_used)));
                }
                Some((step, rest)) => add(&|next| next.step(step, rest)),
            }
            found
        }

        /// Executes a step and makes it visible to the next plan. A write to the node's status conflicts if the status
        /// changed after it was read.
        fn step(&mut self, step: &str, rest: &[String]) {
            let (verb, node) = step.split_once(' ').unwrap();
            let node = usize::from(node == "b");
            let is_conflict = verb.ends_with("list") && self.read[node] != self.sides[node].is_used;
            self.planned = if is_conflict { Vec::new() } else { rest.to_vec() };
            for side in [&mut self.sides[node], &mut self.seen[node]].into_iter().filter(|_| !is_conflict) {
                match verb {
                    "list" | "unlist" => side.is_listed = verb == "list",
                    _ => side.is_attached = verb == "create",
                }
            }
        }
    }

    #[test]
    fn no_order_of_events_lets_two_nodes_have_a_volume() {
        let (mut known, mut plans) = (HashSet::from([World::default()]), HashMap::new());
        let mut open = vec![World::default()];
        while let Some(world) = open.pop() {
            assert_ne!(world.runs, [true, true], "{world:?}");
            open.extend(world.next(&mut plans).into_iter().filter(|next| known.insert(next.clone())));
        }
        assert!([[true, false], [false, true]].iter().all(|runs| known.iter().any(|world| world.runs == *runs)));
    }
}
