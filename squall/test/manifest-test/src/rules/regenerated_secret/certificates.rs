//! Checks that the `caBundle` of a webhook or an APIService matches the certificates of the pods behind it.

use std::collections::BTreeSet;

use squall_manifest_files::config;

use super::declaration::RULE;
use crate::finding::Finding;
use crate::rules::upgrade_case::UpgradeCase;
use crate::upgrade::Transition;
use crate::upgrade::release::{Item, Key, Release};

/// Reports each Secret whose certificate does not match a `caBundle` after the upgrade. The finding is only advice,
/// because an app may inject its own CA.
pub fn mismatches(case: &UpgradeCase<'_>) -> Vec<Finding> {
    let transition = case.transition;
    let mut seen = BTreeSet::new();
    let clients = transition.new.items().filter(|item| item.group().ends_with(".k8s.io"));
    let findings = clients.filter_map(|client| {
        let (before, after) = (config::texts(transition.old.get(&client.key)?), config::texts(client));
        after.iter().find_map(|(path, bundle)| {
            let parent = path.strip_suffix("caBundle")?;
            let [namespace, name] = ["namespace", "name"].map(|it| after.get(&format!("{parent}service.{it}")));
            let secret = served_secret(&transition.new, &Key::built_in("Service", &namespace?.value, &name?.value))?;
            let old = before.get(path).map_or("", |old| &old.value);
            let new = if transition.tool.stage(client).is_some() { &bundle.value } else { old };
            let problem = disagreement(transition, secret, &certificates(old), &certificates(new))?;
            let message = format!("{problem}, so the apiserver's calls to {} fail TLS verification", name?.value);
            let text = "Generate the CA and the certificate in one place, and keep both with `lookup`.";
            let finding = case.finding(RULE, client, &bundle.pointer, None, message).caused_by("caBundle").recurring();
            seen.insert(&secret.key).then(|| finding.advice_if(true).with_decision(text, Vec::new()))
        })
    });
    findings.collect()
}

fn disagreement(
    transition: &Transition<'_>,
    secret: &Item<'_>,
    old_bundle: &BTreeSet<String>,
    bundle: &BTreeSet<String>,
) -> Option<String> {
    let before = transition.old.get(&secret.key).map(certificates_in).unwrap_or_default();
    let after = if transition.tool.stage(secret).is_some() { certificates_in(secret) } else { before.clone() };
    let is_stored = || transition.new.items().any(|item| !certificates_in(item).is_disjoint(bundle));
    match (before == after, old_bundle.is_disjoint(bundle)) {
        _ if bundle.is_empty() || after.is_empty() || !after.is_disjoint(bundle) => None,
        (true, true) if !old_bundle.is_empty() => {
            Some(format!("the upgrade replaces the CA in `caBundle`, but {} keeps its old certificate", secret.key))
        }
        (false, false) if !secret.regenerated.is_empty() && !is_stored() => {
            Some(format!("the upgrade generates a new certificate in {}, but `caBundle` keeps the old CA", secret.key))
        }
        (false, true) if secret.data().contains_key("ca.crt") => {
            Some(format!("`caBundle` has another CA than {}", secret.key))
        }
        _ => None,
    }
}

/// Returns a Secret that holds a certificate and is read by the pods behind `service`.
fn served_secret<'r>(release: &'r Release<'_>, service: &Key) -> Option<&'r Item<'r>> {
    let selector = &release.get(service)?.content.service()?.selector;
    let is_selected = |item: &&Item<'_>| {
        item.key.namespace == service.namespace
            && item
                .pod_labels()
                .is_some_and(|labels| selector.iter().all(|(key, value)| labels.get(key) == Some(value)))
    };
    let mut read =
        release.items().filter(is_selected).flat_map(Item::needs).filter_map(|need| release.get(&need.object));
    read.find(|item| item.key.is("Secret") && !certificates_in(item).is_empty())
}

fn certificates_in(item: &Item<'_>) -> BTreeSet<String> {
    item.data().texts().flat_map(|(_, text)| certificates(&text)).collect()
}

fn certificates(pem: &str) -> BTreeSet<String> {
    let bodies = pem.split("-----BEGIN CERTIFICATE-----").skip(1).filter_map(|rest| rest.split('-').next());
    bodies.map(|body| body.split_whitespace().collect()).collect()
}
