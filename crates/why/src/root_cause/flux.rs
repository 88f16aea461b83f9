//! Diagnoses Flux objects. A Flux object waits for its dependencies, its Helm release, and the objects that it has
//! applied.

use serde_json::json;
use squall_api::Object;

use super::reference::{self, destination, is_remote};
use super::{conditions, release, wait};
use crate::finding::Finding;
use crate::helm::{self, HOOK};
use crate::reason::Reason;
use crate::remedy::{Action, Remedy, Target};
use crate::snapshot::Snapshot;
use crate::text::{items, mentions, string};

const HELM_RELEASES: &str = "helmreleases.helm.toolkit.fluxcd.io";
/// The built-in kinds in which [`inventory`] looks for Flux's labels.
const APPLIED: [&str; 7] = ["deployments", "statefulsets", "daemonsets", "jobs", "pvc", "services", "namespaces"];

pub fn is_flux(object: &Object) -> bool {
    object.kind().info().group.ends_with(".fluxcd.io")
}

/// Returns the entries of `spec.dependsOn`.
pub fn dependencies(snapshot: &Snapshot, object: &Object) -> Vec<Target> {
    let (json, kind) = (object.to_json(), object.kind().info().plural_group());
    let entries = items(&json["spec"]["dependsOn"]).iter();
    entries.filter_map(|entry| reference::target(snapshot, entry, &kind, &object.meta().namespace)).collect()
}

/// Finds the first dependency that is not ready.
pub fn dependency(snapshot: &Snapshot, object: &Object) -> Option<Finding> {
    dependencies(snapshot, object).into_iter().find_map(|target| match snapshot.find(&target)? {
        Some(found) => wait::blocker(snapshot, found),
        None => Some(reference::absent(snapshot, target)),
    })
}

/// Returns the objects that a Kustomization has applied. Its status omits pruned objects, and the objects of an
/// unfinished reconciliation. So this function also searches by Flux's labels.
pub fn inventory<'a>(snapshot: &'a Snapshot, object: &Object) -> Vec<&'a Object> {
    let (json, meta) = (object.to_json(), object.meta());
    if object.kind().info().kind != "Kustomization" || is_remote(&json) {
        return Vec::new();
    }
    let entries = items(&json["status"]["inventory"]["entries"]).iter();
    let listed = entries.filter_map(|entry| {
        let [namespace, name, group, kind] = string(&entry["id"]).split('_').collect::<Vec<_>>()[..] else {
            return None;
        };
        reference::target(snapshot, &json!({"name": name, "group": group}), kind, namespace)
    });
    let labels = format!("kustomize.toolkit.fluxcd.io/name={}", meta.name);
    let custom = snapshot.custom_kinds().iter().map(|served| served.kind);
    let kinds = APPLIED.into_iter().filter_map(|name| snapshot.kind(name)).chain(custom);
    let labeled = kinds.flat_map(|kind| snapshot.labeled(kind, destination(object, &json), &labels)).filter(|it| {
        it.meta().labels.get("kustomize.toolkit.fluxcd.io/namespace").is_none_or(|owner| *owner == meta.namespace)
    });
    let mut seen = std::collections::BTreeSet::from([Target::from(object)]);
    reference::existing(snapshot, listed.collect())
        .into_iter()
        .chain(labeled)
        .filter(|it| seen.insert(Target::from(*it)))
        .collect()
}

/// Finds the applied object that blocks a Kustomization. `message` is from the Kustomization's status.
pub fn applied(snapshot: &Snapshot, object: &Object, message: &str) -> Option<Finding> {
    let waits = object.to_json()["spec"]["wait"] == true || mentions(message, &["health", "progress", "timeout"]);
    let awaited = inventory(snapshot, object).into_iter().filter(|it| waits || it.meta().deletion_timestamp.is_some());
    wait::worst(awaited.filter_map(|it| wait::related(snapshot, it)))
}

/// Diagnoses the Helm release that a Flux HelmRelease manages. Returns `None` if the diagnosis adds nothing to the
/// HelmRelease's own conditions.
pub fn helm_release(snapshot: &Snapshot, object: &Object) -> Option<Finding> {
    let json =
        Some(object.to_json()).filter(|it| object.kind().info().plural_group() == HELM_RELEASES && !is_remote(it))?;
    let (meta, spec) = (object.meta(), &json["spec"]);
    let default =
        spec["targetNamespace"].as_str().map_or_else(|| meta.name.clone(), |it| format!("{it}-{}", meta.name));
    let storage = spec["storageNamespace"].as_str().unwrap_or(&meta.namespace);
    let release = helm::release(storage, spec["releaseName"].as_str().unwrap_or(&default))?;
    let is_acting = json["status"]["conditions"].to_string().contains("' action with timeout");
    let has_timed_out = mentions(&json["status"].to_string(), &["timed out", "deadline exceeded", "timeout waiting"]);
    let found = release::diagnose(snapshot, &release, destination(object, &json));
    if found.reason == Reason::Unspecified && is_acting {
        let stale = found.so(object, "has an outdated status, because no Helm operation is in progress");
        return Some(
            Finding { reason: Reason::Controller, ..stale }
                .only_if(false)
                .advise("if this lasts, check helm-controller, and run flux reconcile with --force"),
        );
    }
    (!matches!(found.reason, Reason::Unspecified | Reason::Failed | Reason::NoRelease)
        || found.chain.len() > 1
        || (found.reason == Reason::Failed && has_timed_out))
        .then_some(found)
}

/// For a deleted HelmRelease, finds what blocks the uninstallation of its Helm release.
pub fn uninstallation(snapshot: &Snapshot, object: &Object) -> Option<Finding> {
    let is_involved = |it: &Object| it.meta().deletion_timestamp.is_some() || it.meta().annotations.contains_key(HOOK);
    helm_release(snapshot, object).filter(|found| {
        conditions::reported_problem(snapshot, object).is_some()
            || found.chain.iter().filter_map(|link| snapshot.known(&link.target)).any(is_involved)
    })
}

/// Does what `flux reconcile` does.
pub fn reconcile(snapshot: &Snapshot, object: &Object) -> Option<Remedy> {
    let annotations = json!({"reconcile.fluxcd.io/requestedAt": format!("{:.0}", snapshot.now)});
    let request = Action::merge(object, json!({"metadata": {"annotations": annotations}}));
    is_flux(object).then(|| Remedy::new("make Flux reconcile it now", [request]))
}

/// Adds advice about Flux's retries and timeouts to `finding`.
pub fn with_advice(object: &Object, finding: Finding) -> Finding {
    let status = object.to_json()["status"].to_string();
    let has_given_up = mentions(&status, &["retriesexceeded", "retries exhausted", "missingrollbacktarget"]);
    let is_waiting = finding.chain.len() > 1
        && !object.kind().info().group.starts_with("source.")
        && finding.reason != Reason::Controller
        && status.contains("Progressing")
        && !mentions(&status, &["sourcenotready", "dependencynotready"]);
    let advice = has_given_up
        .then_some("Flux has stopped retrying: change the spec, or run flux reconcile with --reset")
        .or(is_waiting.then_some("Flux applies no newer revision until this wait ends or spec.timeout expires"));
    advice.into_iter().fold(release::managed(finding), Finding::advise)
}
