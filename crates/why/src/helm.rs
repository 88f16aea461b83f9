//! Represents each Helm release as an `Object`, so that it can be diagnosed like any other object.
//!
//! Helm stores each revision in a Secret, with its status in a label. A diagnosis reads only the names of Secrets, not
//! their labels. To learn a status, it lists the Secrets that match a selector such as `status=deployed`.

use std::collections::BTreeMap;

use serde_json::json;
use squall_api::kinds::CustomName;
use squall_api::{Kind, Object};
use squall_collections::Order;

use crate::snapshot::Snapshot;

const GROUP: &str = "helm.sh";
const UNFINISHED: [&str; 6] =
    ["pending-install", "pending-upgrade", "pending-rollback", "uninstalling", "uninstalled", "failed"];
pub const HOOK: &str = "helm.sh/hook";
/// The kinds whose readiness Helm checks (`pkg/kube/ready.go`).
pub const AWAITED: [&str; 8] = ["jobs", "pods", "deployments", "statefulsets", "daemonsets", "rc", "pvc", "services"];

/// The newest revision of a release.
pub struct Record<'a> {
    pub secret: &'a Object,
    pub revision: u64,
    /// Helm's name for the status, like `pending-upgrade`.
    pub status: &'static str,
    /// The newest revision that is marked as deployed.
    pub deployed: Option<u64>,
}

/// Returns an object that stands for a Helm release in a diagnosis. No cluster stores such an object.
#[must_use]
pub fn release(namespace: &str, name: &str) -> Option<Object> {
    let kind = Kind::of_custom(&CustomName {
        group: GROUP.to_owned(),
        version: "v1".to_owned(),
        kind: "Release".to_owned(),
        plural: "releases".to_owned(),
        singular: "release".to_owned(),
        is_namespaced: true,
    })?;
    Object::from_json(kind, json!({"metadata": {"namespace": namespace, "name": name}})).ok()
}

/// Returns whether an object came from [`release`].
#[must_use]
pub fn is_release(object: &Object) -> bool {
    object.kind().info().group == GROUP && object.meta().uid.is_empty()
}

/// Returns the name of the release that `object` belongs to. Returns `None` for a Helm hook, which Helm does not
/// annotate with its release.
#[must_use]
pub fn release_of(object: &Object) -> Option<&str> {
    object.meta().annotations.get("meta.helm.sh/release-name").map(String::as_str)
}

/// Returns the releases of a namespace, keyed by name. Returns `None` if the Secrets cannot be listed.
pub fn records<'a>(snapshot: &'a Snapshot, namespace: &str) -> Option<BTreeMap<&'a str, Record<'a>>> {
    let newest = |labels: &str| {
        let secrets = snapshot.selected(Kind::Secret, namespace, labels, "")?.iter();
        let revisions = secrets.filter_map(|secret| {
            let (name, revision) = secret.meta().name.strip_prefix("sh.helm.release.v1.")?.rsplit_once(".v")?;
            Some((name, Record { secret, revision: revision.parse().ok()?, status: "superseded", deployed: None }))
        });
        let mut revisions: Vec<_> = revisions.collect();
        revisions.order_by_key(|(_, record)| record.revision);
        Some(BTreeMap::from_iter(revisions))
    };
    let mut records = newest("owner=helm")?;
    let deployed = if records.is_empty() { BTreeMap::new() } else { newest("owner=helm,status=deployed")? };
    for (name, record) in &mut records {
        record.deployed = deployed.get(name).map(|found| found.revision);
        if record.deployed == Some(record.revision) {
            record.status = "deployed";
            continue;
        }
        let has_status = |status: &&str| {
            let found = newest(&format!("owner=helm,status={status}")).unwrap_or_default();
            found.get(name).is_some_and(|found| found.revision == record.revision)
        };
        record.status = UNFINISHED.into_iter().find(has_status).unwrap_or(record.status);
    }
    Some(records)
}

/// Returns the releases, filtered by `has_status`. An empty `namespace` means all namespaces.
pub fn releases(snapshot: &Snapshot, namespace: &str, has_status: impl Fn(&str) -> bool) -> Vec<Object> {
    let namespaces = match namespace {
        "" => snapshot.all("namespaces", "").into_iter().map(|found| found.meta().name.as_str()).collect(),
        one => vec![one],
    };
    let mut found = Vec::new();
    for namespace in namespaces {
        let records = records(snapshot, namespace).into_iter().flatten();
        found.extend(records.filter(|(_, it)| has_status(it.status)).filter_map(|(name, _)| release(namespace, name)));
    }
    found
}
