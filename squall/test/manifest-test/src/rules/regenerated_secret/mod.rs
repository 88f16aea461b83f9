//! The rule `regenerated-secret`.

mod certificates;
mod declaration;

use squall_api::core::v1::EnvVar;
use squall_collections::Order;
use squall_manifest_files::config;
use squall_manifest_model::Workload;
use squall_manifest_model::knowledge::COMMANDS;

pub use self::declaration::RULE;
use crate::finding::Finding;
use crate::rules::detector::Detector;
use crate::rules::upgrade_case::{UpgradeCase, claims};
use crate::upgrade::needs::{self, Need};
use crate::upgrade::{Item, Transition};

pub const DETECTORS: &[Detector] =
    &[Detector::Upgrade(certificates::mismatches), Detector::Upgrade(regenerated), Detector::Upgrade(inline)];

/// How many regenerated keys a finding lists in its details, besides the key in its message.
const MAX_FURTHER_KEYS: usize = 4;

/// Reports each Secret or ConfigMap whose values the upgrade regenerates. The finding's message names the key whose
/// change does the most harm.
fn regenerated(case: &UpgradeCase<'_>) -> Vec<Finding> {
    let transition = case.transition;
    let is_replaced =
        |item: &&Item<'_>| transition.tool.stage(item).is_some() && !transition.rejections.contains_key(&item.key);
    let findings = transition.new.items().filter(is_replaced).filter_map(|secret| {
        let mut all = Vec::from_iter(secret.regenerated.iter().filter_map(|key| of_key(case, secret, key)));
        all.order_by_key(|finding| finding.severity);
        let details = all.iter().skip(1).map(|other| other.message.clone()).take(MAX_FURTHER_KEYS).collect();
        Some(Finding { details, ..all.into_iter().next()? })
    });
    let may_be_kept = transition.new.model.target.has_unknown_lookups;
    let qualify = |mut finding: Finding| {
        finding
            .details
            .extend(may_be_kept.then(|| "this holds unless a lookup finds the value in your cluster".to_owned()));
        finding.recurring().advice_if(transition.is_version_bump || may_be_kept)
    };
    findings.map(qualify).collect()
}

/// Reports a generated credential outside a Secret, such as the value of an environment variable.
fn inline(case: &UpgradeCase<'_>) -> Vec<Finding> {
    let findings = case.transition.applied().filter(|new| !new.regenerated_texts.is_empty()).filter_map(|new| {
        let (before, after) = (config::texts(case.transition.old.get(&new.key)?), config::texts(new));
        let path = new.regenerated_texts.iter().find(|path| {
            let name = path.trim_end_matches(".value").rsplit('.').next().unwrap_or_default().to_lowercase();
            before.contains_key(*path)
                && !path.contains("metadata.")
                && !name.ends_with("name")
                && COMMANDS.credential_words.occurs_in(&name)
        })?;
        let name = path.trim_start_matches("spec.template.spec.");
        let message =
            format!("the upgrade generates a new value for `{name}`, but stored data and clients have the old one");
        let finding = case.finding(RULE, new, &after.get(path)?.pointer, None, message).caused_by(name).recurring();
        Some(finding.advice_if(true).with_decision("Move the value to a Secret that upgrades keep.", Vec::new()))
    });
    findings.collect()
}

fn of_key(case: &UpgradeCase<'_>, secret: &Item<'_>, key: &str) -> Option<Finding> {
    let transition = case.transition;
    let readers = transition.pairs().filter(|(_, old, new)| gets_other_value(transition, old, new, secret, key));
    let (restarted, kept): (Vec<_>, Vec<_>) = readers.partition(|(_, old, new)| transition.replaces_pods(old, new));
    let [restarted, kept] = [restarted, kept].map(|pairs| Vec::from_iter(pairs.into_iter().map(|(_, old, _)| old)));
    let is_certificate = secret.data().get(key)?.text().is_some_and(|text| text.contains("-----BEGIN "));
    let stores = kept.iter().chain(&restarted).filter(|old| !claims(old).is_empty() && !is_certificate);
    let name = |workload: &Workload| workload.object.name.clone();
    let (harm, is_certain) = match (stores.max_by_key(|old| old.is_back_end), restarted.first(), kept.first()) {
        (Some(store), ..) => {
            (format!("{} and its volume were set up with the old one", name(store)), store.is_back_end)
        }
        (None, Some(one), Some(other)) => {
            (format!("{} restarts with it while {} keeps the old one", name(one), name(other)), !is_certificate)
        }
        (None, None, Some(one)) => (format!("the pods of {} were started with the old one", name(one)), false),
        // Do not report a random value in a ConfigMap here. The value may exist only to restart the pods.
        (None, _, None) if !secret.key.is("Secret") => return None,
        (None, Some(one), None) => (format!("the old pods and the clients of {} have the old one", name(one)), false),
        (None, None, None) => {
            transition
                .old
                .get(&secret.key)
                .filter(|old| old.data().contains_key(key) && transition.tool.leaves_in_place(old))?;
            ("whatever has read it before has the old one".to_owned(), false)
        }
    };
    let message = format!("the upgrade generates a new value for `{key}`, but {harm}");
    let text = match transition.tool.is_helm() {
        true => {
            "Read the installed value with `lookup`, and generate one only if there is none. Or pass the installed \
                 value in the chart's values."
        }
        false => {
            "The chart is rendered without a cluster, so `lookup` finds nothing. Put the installed value into a \
                  Secret outside the chart, and refer to that."
        }
    };
    let finding = case.finding(RULE, secret, &secret.data_pointer(key), None, message);
    Some(finding.caused_by(key).advice_if(!is_certain || !secret.key.is("Secret")).with_decision(text, Vec::new()))
}

/// Whether the workload `new` reads `key` of `secret`, and had an earlier value for it.
///
/// The earlier value may come from the old version of `secret`, from an object that the upgrade removes, or from an
/// environment variable that both versions set.
fn gets_other_value(transition: &Transition<'_>, old: &Workload, new: &Workload, secret: &Item<'_>, key: &str) -> bool {
    let is_read = |need: &Need| need.object == secret.key && need.key.as_deref().is_none_or(|read| read == key);
    let has_key = |variable: &&EnvVar| {
        let source = variable.value_from.as_ref().and_then(|source| source.secret_key_ref.as_ref());
        source.is_some_and(|source| source.key == key)
    };
    let was_set = |name: &str| variables(old).any(|variable| variable.name == name);
    let is_renamed = |need: &Need| {
        transition.old.get(&need.object).is_some_and(|old| transition.removes(old) && old.data().contains_key(key))
    };
    needs::of_workload(new).iter().any(is_read)
        && (needs::of_workload(old).iter().any(is_renamed)
            || transition.old.get(&secret.key).is_some_and(|old| old.data().contains_key(key))
            || variables(new).filter(has_key).any(|variable| was_set(&variable.name)))
}

fn variables(workload: &Workload) -> impl Iterator<Item = &EnvVar> {
    workload.running_containers().flat_map(|container| &container.env)
}
