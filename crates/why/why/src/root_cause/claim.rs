//! Diagnoses a PersistentVolumeClaim that is missing, unbound or being deleted.

use serde_json::{Value, json};
use squall_api::core::v1::{NodeSelector, PersistentVolumeClaim, Pod};
use squall_api::kinds::{OneKind, is_pod_terminal, pod_condition};
use squall_api::labels::Selector;
use squall_api::resource::Quantity;
use squall_api::{Kind, Object, meta, quantity};

use super::finding::Finding;
use super::time_limits::{APPLY_SECONDS, RETRY_SECONDS};
use super::typo::similar_name;
use super::workload::{Controller, Workload};
use crate::reason::Reason;
use crate::remedy::{Action, Remedy, Target};
use crate::snapshot::{Snapshot, as_pod, typed};
use crate::symptom::{claims_of, class_of, uses};
use crate::text::{items, string, trimmed};

const NO_PROVISIONER: &str = "kubernetes.io/no-provisioner";

/// Diagnoses the first claim that blocks `pod`.
pub fn blocking(workload: &Workload<'_>, pod: &Pod) -> Option<Finding> {
    let cause = claims_of(pod).find_map(|name| {
        let target = workload.neighbor(PersistentVolumeClaim::kind(), &name);
        match workload.snapshot.find(&target)? {
            None => Some(missing(workload, pod, target)),
            Some(claim) => diagnose(workload.snapshot, &typed(claim)?, Some((workload, pod))),
        }
    })?;
    let rollback = workload
        .rollback()
        .filter(|_| workload.previous().is_some_and(|old| old.template.spec.volumes != workload.template.spec.volumes));
    Some(cause.so(Target::of(pod), "cannot start without this claim").remedies(rollback))
}

/// Diagnoses a claim. Returns `None` if it is bound, or will be bound once its pod (`user`) is scheduled.
pub fn diagnose(
    snapshot: &Snapshot,
    claim: &PersistentVolumeClaim,
    user: Option<(&Workload<'_>, &Pod)>,
) -> Option<Finding> {
    if claim.metadata.deletion_timestamp.is_some() {
        return user.map(|_| terminating(snapshot, claim));
    }
    match claim.status.phase.as_str() {
        "Bound" => None,
        "Lost" => {
            let message = format!("has lost its volume {}", claim.spec.volume_name);
            let finding = Finding::stuck(Reason::Volume, Target::of(claim), message);
            Some(finding.advise("recreate the volume, or restore its data into a new claim"))
        }
        _ => {
            let class_name = class_of(claim).unwrap_or_default();
            let (classes, volumes) =
                (list(snapshot, "storageclasses"), list(snapshot, "persistentvolumes").unwrap_or_default());
            Pending { snapshot, claim, user, class_name, classes, volumes }.diagnose()
        }
    }
}

/// Returns the claims of a pod, skipping those that do not exist.
pub fn claims<'a>(snapshot: &'a Snapshot, pod: &'a Pod) -> impl Iterator<Item = PersistentVolumeClaim> {
    claims_of(pod)
        .filter_map(|name| typed(snapshot.get(PersistentVolumeClaim::kind(), &pod.metadata.namespace, &name)?))
}

/// Returns the node affinities of a pod's bound volumes, each with its volume.
pub fn volume_affinities<'a>(snapshot: &'a Snapshot, pod: &Pod) -> Vec<(&'a Object, NodeSelector)> {
    let with_affinity = |volume: &'a Object| {
        let required = volume.to_json().pointer("/spec/nodeAffinity/required")?.clone();
        Some((volume, serde_json::from_value(required).ok()?))
    };
    claims(snapshot, pod).filter_map(|claim| volume_of(snapshot, &claim)).filter_map(with_affinity).collect()
}

pub fn volume_of<'a>(snapshot: &'a Snapshot, claim: &PersistentVolumeClaim) -> Option<&'a Object> {
    snapshot.get(Kind::from_user_name("persistentvolumes")?, "", &claim.spec.volume_name)
}

/// Returns the scheduled pods that use a claim.
pub fn users<'a>(snapshot: &'a Snapshot, claim: &PersistentVolumeClaim) -> Vec<&'a Pod> {
    let pods = snapshot.list(Kind::Pod, &claim.metadata.namespace).into_iter().flatten().filter_map(as_pod);
    pods.filter(|pod| !pod.spec.node_name.is_empty() && uses(pod, &claim.metadata.name)).collect()
}

/// A volume or a storage class, with its fields as JSON.
struct Stored<'a> {
    object: &'a Object,
    name: &'a str,
    json: Value,
}

fn list<'a>(snapshot: &'a Snapshot, plural: &str) -> Option<Vec<Stored<'a>>> {
    let objects = snapshot.list(Kind::from_user_name(plural)?, "")?;
    Some(
        objects
            .into_iter()
            .map(|object| Stored { object, name: &object.meta().name, json: object.to_json() })
            .collect(),
    )
}

fn missing(workload: &Workload<'_>, pod: &Pod, target: Target) -> Finding {
    let finding = Finding::stuck(Reason::Claim, target.clone(), "does not exist")
        .only_if(workload.has_waited(pod, APPLY_SECONDS));
    let uses_claim = |spec| uses(&Pod { spec, ..Pod::default() }, &target.name);
    if !uses_claim(workload.template.spec.clone()) {
        let delete = Remedy::new(
            "delete the pod, so that its claim is created again",
            [Action::Delete { target: Target::of(pod) }],
        );
        return finding.remedies(workload.owns(pod).then(|| delete.but("the new volume is empty")));
    }
    let volumes = list(workload.snapshot, "persistentvolumes").unwrap_or_default();
    if let Some(volume) = volumes.iter().find(|volume| was_bound_to(volume, &target) && is_retained(volume)) {
        let spec = &volume.json["spec"];
        let spec = json!({"volumeName": volume.name, "storageClassName": string(&spec["storageClassName"]),
            "volumeMode": spec["volumeMode"], "accessModes": spec["accessModes"],
            "resources": {"requests": spec["capacity"]}});
        let actions = [reserve(volume.object, &target), Action::create(target, json!({"spec": spec}))];
        return finding
            .remedies([Remedy::new(format!("recreate the claim with its former volume {}", volume.name), actions)]);
    }
    // An empty volume cannot replace data that the workload needs, like a Job's input or the previous revision's files.
    let claim_names = |spec| claims_of(&Pod { spec, ..Pod::default() }).collect::<Vec<_>>();
    let current = claim_names(workload.template.spec.clone());
    let needs_data = matches!(workload.controller, Controller::Other)
        || workload.previous().is_some_and(|old| {
            claim_names(old.template.spec).iter().any(|name| *name == target.name || !current.contains(name))
        });
    let spec = json!({"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}});
    let create =
        Remedy::new(format!("create the claim {}", target.name), [Action::create(target, json!({"spec": spec}))])
            .but("the volume is empty, and its size and access mode are guesses");
    finding.remedies((!needs_data).then_some(create)).advise("apply the claim's manifest, or correct claimName")
}

/// Diagnoses a claim that was deleted while a pod used it. No new pod may use such a claim.
fn terminating(snapshot: &Snapshot, claim: &PersistentVolumeClaim) -> Finding {
    let target = Target::of(claim);
    let users = users(snapshot, claim);
    let holder = users.first().map_or_else(
        || "its finalizers keep it".to_owned(),
        |pod| format!("the pod {} still uses it", pod.metadata.name),
    );
    let is_replaceable = |pod: &&Pod| {
        meta::controller_of(&pod.metadata).is_some_and(|owner| owner.kind == "ReplicaSet") || is_pod_terminal(pod)
    };
    let rescue = volume_of(snapshot, claim).and_then(|volume| {
        // Retain the volume in a separate remedy. Otherwise the deletions below would run even if retaining it failed.
        if volume.to_json()["spec"]["persistentVolumeReclaimPolicy"] != "Retain" {
            let retain = Action::merge(volume, json!({"spec": {"persistentVolumeReclaimPolicy": "Retain"}}));
            return Some(Remedy::new("protect the data by retaining the volume, and then diagnose again", [retain]));
        }
        let stop = users.iter().map(|pod| Action::Delete { target: Target::of(*pod) });
        let mut spec = json!(claim.spec);
        spec["storageClassName"] = string(&volume.to_json()["spec"]["storageClassName"]).into();
        let actions = stop.chain(recreate(claim, spec)).chain([reserve(volume, &target)]);
        let remedy = Remedy::new("let the deletion finish, and recreate the claim with the same volume", actions);
        (!users.is_empty() && users.iter().all(is_replaceable))
            .then(|| remedy.but("there is downtime until a new pod is ready"))
    });
    Finding::stuck(Reason::Claim, target, format!("is being deleted, but {holder}"))
        .remedies(rescue)
        .advise("stop no pod until the volume's reclaim policy is Retain, or else its data is deleted")
        .external()
}

fn was_bound_to(volume: &Stored<'_>, claim: &Target) -> bool {
    let reference = &volume.json["spec"]["claimRef"];
    reference["name"] == claim.name && reference["namespace"] == claim.namespace
}

fn is_retained(volume: &Stored<'_>) -> bool {
    volume.json["status"]["phase"] == "Released" && volume.json["spec"]["persistentVolumeReclaimPolicy"] == "Retain"
}

/// Makes a released volume available to one claim. Removing the whole `claimRef` would offer its data to any claim.
fn reserve(volume: &Object, claim: &Target) -> Action {
    Action::merge(volume, json!({"spec": {"claimRef": {"name": claim.name, "uid": null, "resourceVersion": null}}}))
}

fn recreate(claim: &PersistentVolumeClaim, spec: Value) -> [Action; 2] {
    let mut annotations = claim.metadata.annotations.clone();
    annotations.retain(|key, _| !key.contains("kubernetes.io/"));
    let mut manifest = json!({"metadata": {"labels": claim.metadata.labels, "annotations": annotations}, "spec": spec});
    if !claim.metadata.owner_references.is_empty() {
        manifest["metadata"]["ownerReferences"] = json!(claim.metadata.owner_references);
    }
    [Action::Delete { target: Target::of(claim) }, Action::create(Target::of(claim), manifest)]
}

/// A claim that has never been bound, and so has no data.
struct Pending<'a> {
    snapshot: &'a Snapshot,
    claim: &'a PersistentVolumeClaim,
    user: Option<(&'a Workload<'a>, &'a Pod)>,
    class_name: &'a str,
    /// `None` if the classes could not be read.
    classes: Option<Vec<Stored<'a>>>,
    volumes: Vec<Stored<'a>>,
}

impl Pending<'_> {
    fn diagnose(&self) -> Option<Finding> {
        let class = self.classes.iter().flatten().find(|class| class.name == self.class_name);
        let is_delayed = class.is_some_and(|class| class.json["volumeBindingMode"] == "WaitForFirstConsumer")
            && self.claim.spec.volume_name.is_empty();
        if let Some((workload, pod)) =
            self.user.filter(|(workload, _)| is_delayed && !workload.template.spec.node_name.is_empty())
        {
            let select = workload.edit("select the node with a node selector instead of nodeName", |spec| {
                spec.node_selector.insert("kubernetes.io/hostname".to_owned(), std::mem::take(&mut spec.node_name));
            });
            return Some(
                self.finding(
                    Reason::Volume,
                    format!("is bound only by the scheduler, which nodeName {} bypasses", pod.spec.node_name),
                )
                .remedies(select),
            );
        }
        let has_node = self.claim.metadata.annotations.contains_key("volume.kubernetes.io/selected-node");
        let scheduled = self.user.and_then(|(_, pod)| pod_condition(pod, "PodScheduled"));
        let is_blamed = scheduled.is_some_and(|condition| {
            crate::text::mentions(&condition.message, &["persistent volumes", "persistentvolumeclaims"])
        });
        if (is_delayed || self.classes.is_none()) && !has_node && !is_blamed {
            return None;
        }
        let provisioner = class.map(|class| string(&class.json["provisioner"])).filter(|name| *name != NO_PROVISIONER);
        Some(match provisioner {
            Some(provisioner) if self.claim.spec.volume_name.is_empty() => self.unprovisioned(provisioner),
            None if self.classes.is_none() => self.unprovisioned("its provisioner"),
            _ => self
                .released()
                .or_else(|| self.available())
                .unwrap_or_else(|| self.without_volume(class))
                .only_if(self.has_waited(APPLY_SECONDS)),
        })
    }

    fn finding(&self, reason: Reason, message: impl AsRef<str>) -> Finding {
        Finding::stuck(reason, Target::of(self.claim), message)
    }

    fn has_waited(&self, seconds: i64) -> bool {
        let age = self.snapshot.seconds_since(self.claim.metadata.creation_timestamp.timestamp());
        age > seconds && self.user.is_none_or(|(workload, pod)| workload.has_waited(pod, seconds))
    }

    fn unprovisioned(&self, provisioner: &str) -> Finding {
        let message = match self.snapshot.last_event(&self.claim.metadata, &["ProvisioningFailed", "FailedBinding"]) {
            Some(event) => format!("gets no volume: {}", trimmed(&event.message)),
            None => format!("is waiting for {provisioner} to create its volume"),
        };
        let finding = self.finding(Reason::Provisioner, message).remedies(self.use_default_class());
        finding
            .advise(format!("check that {provisioner} is installed and running"))
            .because(super::operator::blocker(self.snapshot, &self.claim.clone().into(), provisioner))
            .only_if(self.has_waited(RETRY_SECONDS))
            .external()
    }

    /// Returns the volumes that the claim's `volumeName` or selector allows.
    fn candidates(&self) -> impl Iterator<Item = &Stored<'_>> {
        let selector = Selector::from_label_selector(self.claim.spec.selector.as_ref());
        self.volumes.iter().filter(move |volume| match self.claim.spec.volume_name.as_str() {
            "" => selector.as_ref().is_none_or(|selector| selector.matches(&volume.object.meta().labels)),
            name => name == volume.name,
        })
    }

    /// Returns each field of the claim that does not match `volume`, with a value that would match.
    fn mismatches(&self, volume: &Stored<'_>) -> Vec<(&'static str, Value)> {
        let (wanted, offered) = (&self.claim.spec, &volume.json["spec"]);
        let capacity = quantity::parse(&Quantity { string: string(&offered["capacity"]["storage"]).to_owned() });
        let class = string(&offered["storageClassName"]);
        let has_modes =
            wanted.access_modes.iter().all(|mode| items(&offered["accessModes"]).iter().any(|offered| offered == mode));
        let is_too_small = capacity < wanted.resources.requests.get("storage").and_then(quantity::parse);
        let fields = [
            (class != self.class_name).then(|| ("storageClassName", class.into())),
            (!has_modes).then(|| ("accessModes", offered["accessModes"].clone())),
            is_too_small.then(|| ("resources", json!({"requests": offered["capacity"]}))),
        ];
        fields.into_iter().flatten().collect()
    }

    /// Finds a matching volume whose `claimRef` points elsewhere.
    fn released(&self) -> Option<Finding> {
        let target = Target::of(self.claim);
        let is_named = !self.claim.spec.volume_name.is_empty();
        let is_taken = |volume: &&Stored<'_>| {
            let uid = string(&volume.json["spec"]["claimRef"]["uid"]);
            !uid.is_empty()
                && uid != self.claim.metadata.uid
                && (is_named || (is_retained(volume) && self.mismatches(volume).is_empty()))
        };
        let volume = self
            .candidates()
            .filter(is_taken)
            .max_by_key(|volume| (was_bound_to(volume, &target), volume.object.meta().creation_timestamp.seconds))?;
        let reference = &volume.json["spec"]["claimRef"];
        let is_own = was_bound_to(volume, &target);
        let former = if is_own {
            "an earlier claim of the same name".to_owned()
        } else {
            format!("the claim {}/{}", string(&reference["namespace"]), string(&reference["name"]))
        };
        let finding = Finding::stuck(
            Reason::ReleasedVolume,
            volume.object,
            format!("is {}, and its claimRef still points to {former}", string(&volume.json["status"]["phase"])),
        )
        .so(target.clone(), "cannot bind to this volume");
        Some(if is_retained(volume) && (is_own || (is_named && reference["namespace"] == target.namespace)) {
            let rebind =
                Remedy::new("point the volume's claimRef to the present claim", [reserve(volume.object, &target)]);
            finding.remedies([rebind.but("the pods see the data that the earlier claim left")])
        } else {
            finding
                .remedies(self.use_default_class())
                .advise("create a new volume for this claim: the existing one holds another claim's data")
        })
    }

    /// Finds an available volume that matches, or nearly matches.
    fn available(&self) -> Option<Finding> {
        let is_free = |volume: &&Stored<'_>| {
            volume.json["spec"]["claimRef"].is_null() || was_bound_to(volume, &Target::of(self.claim))
        };
        let compared = self.candidates().filter(is_free).map(|volume| (volume, self.mismatches(volume)));
        let (volume, mismatches) = compared.min_by_key(|(_, mismatches)| mismatches.len())?;
        let (field, value) = match mismatches.as_slice() {
            [] => {
                let message = format!("is not bound yet, although the volume {} seems to match", volume.name);
                let finding = self.finding(Reason::Volume, message);
                return Some(
                    finding
                        .advise("compare the volume's node affinity and volumeMode with what the pod needs")
                        .only_if(self.has_waited(RETRY_SECONDS)),
                );
            }
            [only] => only,
            _ => return None,
        };
        let reclassify = || {
            let patch = Action::merge(volume.object, json!({"spec": {"storageClassName": self.class_name}}));
            (*field == "storageClassName").then(|| Remedy::new("give the volume the claim's class", [patch]))
        };
        let remedy = self.set_field(field, value).or_else(reclassify);
        let message = format!("is available, but only to a claim with {field} {value}");
        let finding = Finding::stuck(Reason::Volume, volume.object, message)
            .so(Target::of(self.claim), "matches no volume, and none is provisioned for it")
            .remedies(self.use_default_class().filter(|_| *field == "storageClassName"))
            .remedies(remedy.map(|remedy| {
                remedy.but(format!("first make sure that the volume {} is meant for this workload", volume.name))
            }));
        Some(finding.advise("create a volume that matches the claim"))
    }

    fn without_volume(&self, class: Option<&Stored<'_>>) -> Finding {
        let name = self.class_name;
        let finding = match class {
            _ if !self.claim.spec.volume_name.is_empty() => self.finding(
                Reason::Volume,
                format!("asks for the volume {}, which is missing or does not match", self.claim.spec.volume_name),
            ),
            Some(_) => self.finding(
                Reason::Volume,
                format!("matches no available volume, and its class {name} has no provisioner"),
            ),
            None if !name.is_empty() => {
                self.finding(Reason::Class, format!("asks for the storage class {name}, which does not exist"))
            }
            None if class_of(self.claim).is_some() => {
                self.finding(Reason::Volume, "matches no available volume, and its empty class turns provisioning off")
            }
            None => self.finding(Reason::Class, "has no storage class, and the cluster has no default class"),
        };
        let alias = self
            .default_class()
            .filter(|_| class.is_none() && !name.is_empty() && self.claim.spec.volume_name.is_empty())
            .map(|model| {
                let mut manifest = model.json.clone();
                manifest["metadata"] = json!({});
                Remedy::new(
                    format!("create the class {name} as a copy of {}", model.name),
                    [Action::create(Target::new(model.object.kind(), "", name), manifest)],
                )
                .but(format!("all claims of the class {name} get the storage of {}", model.name))
            });
        finding
            .remedies(alias)
            .remedies(self.use_default_class())
            .advise("create a matching volume, or install a provisioner and its storage class")
    }

    /// Picks another storage class that has a provisioner. Prefers one with a similar name, and then the default class.
    fn default_class(&self) -> Option<&Stored<'_>> {
        let dynamic = || self.classes.iter().flatten().filter(|class| class.json["provisioner"] != NO_PROVISIONER);
        let similar = similar_name(self.class_name, dynamic().map(|class| class.name));
        let is_default = |class: &Stored<'_>| matches!(class.object, Object::Kept(class) if class.is_default_class());
        dynamic()
            .max_by_key(|class| (similar == Some(class.name), is_default(class)))
            .filter(|class| class.name != self.class_name)
    }

    fn use_default_class(&self) -> Option<Remedy> {
        let class = self
            .default_class()
            .filter(|_| self.claim.spec.volume_name.is_empty() && self.claim.spec.selector.is_none())?;
        Some(
            self.set_field("storageClassName", &class.name.into())?
                .but(format!("the claim gets a new, empty volume of the class {}", class.name)),
        )
    }

    /// Changes a field of the claim's spec. Unless the change fills in an unset class, the claim must be recreated.
    fn set_field(&self, field: &str, value: &Value) -> Option<Remedy> {
        let mut spec = json!(self.claim.spec);
        let is_stateful =
            self.user.is_some_and(|(workload, _)| matches!(workload.controller, Controller::StatefulSet(_)));
        if field == "storageClassName" && spec[field].is_null() && self.class_name.is_empty() {
            let has_more_claims = is_stateful && self.user.is_some_and(|(workload, _)| workload.desired > 1);
            if let Some(class) = self.classes.iter().flatten().find(|class| has_more_claims && value == class.name) {
                let patch =
                    json!({"metadata": {"annotations": {"storageclass.kubernetes.io/is-default-class": "true"}}});
                let remedy = Remedy::new(
                    format!("make {} the default storage class", class.name),
                    [Action::merge(class.object, patch)],
                );
                return Some(remedy.but("it applies to every claim without a class in the cluster"));
            }
            return Some(Remedy::new(
                format!("set the claim's class to {value}"),
                [Action::merge(Target::of(self.claim), json!({"spec": {field: value}}))],
            ));
        }
        spec[field] = value.clone();
        // If a StatefulSet or another owner manages the claim, it would restore the old spec, so propose nothing.
        (!is_stateful && self.claim.metadata.owner_references.is_empty()).then(|| {
            Remedy::new(format!("recreate the unbound claim with {field} {value}"), recreate(self.claim, spec))
                .but("do this only while the claim is Pending, and so has no data")
        })
    }
}
