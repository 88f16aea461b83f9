//! Finds problems that depend on the state of the cluster. That state can only be guessed from the old manifests, so
//! the findings are only advice, not errors.

use std::collections::BTreeMap;

use squall_manifest_files::deploy_tool::Settings;
use squall_manifest_model::Details;
use squall_objects::api_versions::removed_in;

use super::declaration::RULE;
use crate::finding::Finding;
use crate::rules::upgrade_case::{UpgradeCase, claims};
use crate::upgrade::release::{Item, Key, Release};

/// Reports each added object that probably exists in the cluster already, outside Helm's control.
pub fn existing_objects(case: &UpgradeCase<'_>) -> Vec<Finding> {
    let (transition, tool) = (case.transition, case.transition.tool);
    if !tool.is_helm() || tool.has(Settings::TAKE_OBJECTS) {
        return Vec::new();
    }
    let implied = implied_objects(&transition.old);
    let added = transition.applied().filter(|new| tool.manages(new) && transition.old.get(&new.key).is_none());
    let findings = added.filter_map(|new| {
        let is_own_namespace = new.key.is("Namespace") && new.key.name == transition.old.model.target.namespace;
        let evidence = match implied.get(&new.key) {
            Some(evidence) => evidence.clone(),
            None if is_own_namespace || (new.key.is("ServiceAccount") && new.key.name == "default") => {
                "the old version could not be installed without it".to_owned()
            }
            None => return None,
        };
        let message = format!("Helm refuses to take over this object if it exists already, and {evidence}");
        let text = "Give the object another name. Or, if the chart may overwrite it, upgrade with `--take-ownership`.";
        let finding = case.finding(RULE, new, "/metadata/name", None, message).caused_by("exists");
        Some(finding.advice_if(true).with_decision(text, Vec::new()))
    });
    findings.collect()
}

/// Reports an old object that uses a removed Kubernetes API version. Helm reads the installed manifests before it
/// changes anything, so such an object fails the upgrade.
pub fn removed_apis(case: &UpgradeCase<'_>) -> Vec<Finding> {
    let (transition, tool) = (case.transition, case.transition.tool);
    let removal = |item: &Item<'_>| removed_in(item.text("/apiVersion"), item.kind());
    // If the new manifests use a removed API version too, the rule `refused` reports that.
    if !tool.is_helm() || transition.new.items().any(|new| removal(new).is_some()) {
        return Vec::new();
    }
    let mut refused =
        transition.old.items().filter(|old| tool.manages(old) && transition.old.model.refused.contains(&old.index));
    Vec::from_iter(refused.find_map(|old| {
        let message = format!(
            "the upgrade fails from Kubernetes 1.{} on, because Helm cannot read {} in the installed release",
            removal(old)?,
            old.text("/apiVersion")
        );
        let text = "Upgrade the release before the cluster. Afterwards, the Helm plugin `mapkubeapis` repairs it.";
        Some(
            case.finding(RULE, old, "/apiVersion", None, message)
                .caused_by("api")
                .advice_if(true)
                .with_decision(text, Vec::new()),
        )
    }))
}

/// Returns the objects that presumably exist wherever `release` is installed. Each object comes with the reason for
/// presuming so.
fn implied_objects(release: &Release<'_>) -> BTreeMap<Key, String> {
    let mut all = BTreeMap::new();
    for item in release.items() {
        let needs = item.needs().into_iter().filter(|need| !need.is_optional);
        all.extend(needs.map(|need| (need.object, format!("the old {} uses it", item.key))));
        let mut add = |kind: &str, name: &str| {
            all.insert(
                Key::built_in(kind, &item.key.namespace, name),
                format!("the controller of {} creates it", item.key),
            );
        };

        if let Details::SecretGenerator(names) = &item.content.details {
            names.iter().rfind(|name| !name.is_empty()).into_iter().for_each(|name| add("Secret", name));
        }
    }
    for workload in &release.model.workloads {
        let keys = claims(workload)
            .into_iter()
            .map(|it| Key::built_in("PersistentVolumeClaim", &workload.object.namespace, &it));
        all.extend(keys.map(|key| (key, format!("the old {} uses it", release.of(workload).key))));
    }
    all
}
