//! Diagnoses a PersistentVolumeClaim that has never been bound.

use serde_json::{Value, json};
use squall_api::core::v1::{Event, PersistentVolumeClaim, Pod};
use squall_api::kinds::{is_pod_terminal, pod_condition};
use squall_api::labels::Selector;
use squall_api::resource::Quantity;
use squall_api::{Object, quantity};

use super::operator;
use super::time_limits::{APPLY_SECONDS, RETRY_SECONDS};
use super::typo::similar_name;
use super::volume::{self, Stored, is_retained, recreate, reserve, was_bound_to};
use super::workload::{Controller, Workload};
use crate::finding::Finding;
use crate::reason::Reason;
use crate::remedy::{Action, Remedy, Target};
use crate::snapshot::{Snapshot, as_pod};
use crate::status::uses;
use crate::text::{items, string, trimmed};

/// The legacy annotation for a claim's storage class, which predates `spec.storageClassName`.
const CLASS_ANNOTATION: &str = "volume.beta.kubernetes.io/storage-class";
const NO_PROVISIONER: &str = "kubernetes.io/no-provisioner";

/// Diagnoses an unbound claim. Returns `None` if it will be bound once its pod (`user`) is scheduled.
pub fn diagnose(
    snapshot: &Snapshot,
    claim: &PersistentVolumeClaim,
    user: Option<(&Workload<'_>, &Pod)>,
) -> Option<Finding> {
    let class_name = class_of(claim).unwrap_or_default();
    let classes = volume::list(snapshot, "storageclasses");
    let volumes = volume::list(snapshot, "persistentvolumes").unwrap_or_default();
    Pending { snapshot, claim, user, class_name, classes, volumes }.diagnose()
}

/// Returns the storage class of a claim. As in Kubernetes, the legacy annotation takes precedence over the field.
fn class_of(claim: &PersistentVolumeClaim) -> Option<&str> {
    claim.metadata.annotations.get(CLASS_ANNOTATION).or(claim.spec.storage_class_name.as_ref()).map(String::as_str)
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
            if self.user.is_some() {
                return None;
            }
            if let Some(finding) = is_delayed.then(|| self.without_consumer()).flatten() {
                return Some(finding);
            }
        }
        let provisioner = class.map(|class| string(&class.json["provisioner"])).filter(|name| *name != NO_PROVISIONER);
        let finding = match provisioner {
            Some(provisioner) if self.claim.spec.volume_name.is_empty() => self.unprovisioned(provisioner),
            None if self.classes.is_none() => self.unprovisioned("its provisioner"),
            _ => self
                .released()
                .or_else(|| self.available())
                .unwrap_or_else(|| self.without_volume(class))
                .only_if(self.has_waited(APPLY_SECONDS)),
        };
        let gate = match class {
            _ if is_delayed && self.user.is_some() => Reason::Scheduling,
            _ if self.classes.is_none() || self.class_name.is_empty() || !self.claim.spec.volume_name.is_empty() => {
                Reason::Volume
            }
            None => Reason::Class,
            Some(_) if provisioner.is_some() && self.last_failure().is_none() => Reason::Provisioner,
            Some(_) => Reason::Volume,
        };
        Some(finding.at(gate))
    }

    /// Describes a claim that no scheduled pod uses.
    fn without_consumer(&self) -> Option<Finding> {
        let meta = &self.claim.metadata;
        let mut pods = self.snapshot.all("pods", &meta.namespace).into_iter().filter_map(as_pod);
        let state = match pods.find(|pod| !is_pod_terminal(pod) && uses(pod, &meta.name)) {
            None => "no pod uses it yet".to_owned(),
            Some(pod) if pod.spec.node_name.is_empty() => format!("the pod {} has no node yet", pod.metadata.name),
            Some(_) => return None,
        };
        let message = format!("is waiting for its first consumer: {state}");
        Some(
            Finding::held(Reason::Consumer, Target::of(self.claim), message)
                .advise("create a pod that uses it")
                .external(),
        )
    }

    fn last_failure(&self) -> Option<&Event> {
        self.snapshot.last_event(&self.claim.metadata, &["ProvisioningFailed", "FailedBinding"])
    }

    fn finding(&self, reason: Reason, message: impl AsRef<str>) -> Finding {
        Finding::stuck(reason, Target::of(self.claim), message)
    }

    fn has_waited(&self, seconds: i64) -> bool {
        let age = self.snapshot.seconds_since(self.claim.metadata.creation_timestamp.timestamp());
        age > seconds && self.user.is_none_or(|(workload, pod)| workload.has_waited(pod, seconds))
    }

    fn unprovisioned(&self, provisioner: &str) -> Finding {
        let message = match self.last_failure() {
            Some(event) => format!("gets no volume: {}", trimmed(&event.message)),
            None => format!("is waiting for {provisioner} to create its volume"),
        };
        let finding = self.finding(Reason::Provisioner, message).remedies(self.use_default_class());
        finding
            .advise(format!("check that {provisioner} is installed and running"))
            .because(operator::blocker(self.snapshot, &self.claim.clone().into(), provisioner))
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
