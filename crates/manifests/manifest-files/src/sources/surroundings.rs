//! Lets each [`Target`] (a chart, an overlay or a group of manifests) *borrow* objects: the target gets a copy of the
//! objects that it needs from other targets.
//!
//! Examples are the target's Namespace, the definitions of its custom kinds, a mounted ConfigMap, and a NetworkPolicy
//! that selects the target's pods.
//!
//! The files do not say which targets share a cluster. Targets that define the same workload are assumed to be
//! different *environments*. An object is lent to the environment whose path is most like the object's: `apps/dev`
//! borrows a policy in `policies/dev`, and `apps/prod` does not.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use squall_objects::ObjectId;

use super::references::{self, Reference};
use super::workload;
use crate::target::{DEFAULT_NAMESPACE, Document, Target, TargetKind};

/// The kinds that affect all pods in a namespace, or the pods that match a selector.
const NAMESPACE_WIDE_KINDS: [&str; 3] = ["LimitRange", "NetworkPolicy", "ResourceQuota"];
/// The kinds that a workload refers to by name.
const NAMED_KINDS: [&str; 6] =
    ["ConfigMap", "PersistentVolumeClaim", "PriorityClass", "Secret", "ServiceAccount", "StorageClass"];
/// The kinds that attach to a workload or a Service, through a selector or by name.
const ATTACHED_KINDS: [&str; 7] =
    ["GRPCRoute", "HTTPRoute", "HorizontalPodAutoscaler", "Ingress", "PodDisruptionBudget", "ScaledObject", "Service"];
/// The kinds that can be borrowed from any target, even from a chart with workloads.
pub const CLUSTER_KINDS: [&str; 2] = ["CustomResourceDefinition", "Namespace"];
/// At most this many definitions of one object are compared. A target is also compared with at most this many other
/// environments.
const MAX_ALTERNATIVES: usize = 64;

/// The objects that targets can borrow from each other, within one version of the manifests.
pub struct Offers {
    by_key: HashMap<Key, Vec<Offer>>,
    /// Maps the kind and name of a workload to the names of the targets that define it. Namespaces are ignored.
    environments: HashMap<String, Vec<String>>,
}

struct Offer {
    target: String,
    id: ObjectId,
    document: Document,
}

/// Why a target may need an object of another target. A *title* is a kind and a name, such as `Secret db`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
enum Key {
    /// The target has a workload in this namespace.
    Namespace(String),
    /// The target has an object of this group and kind.
    Kind(String, String),
    /// The target refers to the object with this namespace and title.
    Names(String, String),
    /// The target contains the object with this namespace and title.
    Has(String, String),
}

impl Offers {
    /// Collects the objects that can be borrowed from `targets`.
    pub fn of<'a>(targets: impl IntoIterator<Item = &'a Target>) -> Self {
        let mut offers = Self { by_key: HashMap::new(), environments: HashMap::new() };
        for target in targets {
            for title in workload_titles(target) {
                offers.environments.entry(title).or_default().push(target.name.clone());
            }
            for document in offered(target) {
                let id = document.id(&target.namespace);
                for key in keys_of_offer(document, &target.namespace) {
                    let document = Document { lender: Some(target.tool), ..document.clone() };
                    let offer = Offer { target: target.name.clone(), id: id.clone(), document };
                    offers.by_key.entry(key).or_default().push(offer);
                }
            }
        }
        offers
    }

    /// Copies into `target` the offered objects that its old or new version needs. `other` holds the documents of the
    /// target's other version.
    pub fn lend(&self, target: &mut Target, other: &[Document]) {
        let own: HashSet<ObjectId> = target.ids().collect();
        let documents: Vec<&Document> = target.documents.iter().chain(other).collect();
        let environments = self.other_environments(target);
        let mut candidates: BTreeMap<&ObjectId, Vec<&Offer>> = BTreeMap::new();
        for key in documents.iter().flat_map(|it| keys_of_need(it, &target.namespace)).collect::<BTreeSet<_>>() {
            let is_foreign = |offer: &&Offer| offer.target != target.name && !own.contains(&offer.id);
            for offer in self.by_key.get(&key).into_iter().flatten().filter(is_foreign) {
                let all = candidates.entry(&offer.id).or_default();
                all.extend((all.len() < MAX_ALTERNATIVES && selects_any(&offer.document, &documents)).then_some(offer));
            }
        }
        let mut borrowed = Vec::new();
        for mut offers in candidates.into_values() {
            let closeness = |offer: &Offer| resemblance(&offer.target, &target.name);
            offers.retain(|offer| environments.iter().all(|it| resemblance(&offer.target, it) <= closeness(offer)));
            offers.retain(|offer| !environments.contains(offer.target.as_str()));
            let best = offers.iter().map(|offer| closeness(offer)).max();
            offers.retain(|offer| Some(closeness(offer)) == best);
            let Some(first) = offers.first() else { continue };
            match offers.iter().find(|offer| offer.document.json != first.document.json) {
                None => borrowed.push(first.document.clone()),
                Some(second) => target.assumptions.push(format!(
                    "{} is left out, because {} and {} define it differently",
                    first.document.title(),
                    first.target,
                    second.target
                )),
            }
        }
        if !borrowed.is_empty() {
            target.edit_documents(|documents| documents.extend(borrowed.iter().cloned()));
        }
    }

    /// Returns the other targets that define one of a target's workloads.
    fn other_environments(&self, target: &Target) -> BTreeSet<&str> {
        let all = workload_titles(target).filter_map(|title| self.environments.get(&title)).flatten();
        all.map(String::as_str).filter(|name| *name != target.name).take(MAX_ALTERNATIVES).collect()
    }
}

/// Lets the targets of one version borrow the objects that they need from each other.
pub fn share(targets: &mut [Target]) {
    let offers = Offers::of(&*targets);
    targets.iter_mut().for_each(|target| offers.lend(target, &[]));
}

/// Returns the objects that other targets may borrow from `target`.
///
/// A target with workloads withholds its policies, ConfigMaps and similar objects if they are in the default namespace,
/// because unrelated apps often share that namespace. A chart with workloads withholds them in every namespace, because
/// they are meant for the chart's own pods.
pub fn offered(target: &Target) -> impl Iterator<Item = &Document> {
    let is_app = target.documents.iter().any(workload::is_workload);
    let is_chart = matches!(target.kind, TargetKind::Chart { .. });
    target.own_documents().filter(move |document| {
        let kind = document.kind();
        let is_shared = !is_chart && document.namespace_or(DEFAULT_NAMESPACE) != DEFAULT_NAMESPACE;
        let is_hook = !document.text("/metadata/annotations/helm.sh~1hook").is_empty();
        CLUSTER_KINDS.contains(&kind)
            || (!is_hook && (is_namespace_wide(kind) || NAMED_KINDS.contains(&kind)) && (!is_app || is_shared))
            || (ATTACHED_KINDS.contains(&kind) && !is_app)
    })
}

/// Returns whether objects of a kind apply to pods by namespace or label, without any reference by name.
pub fn is_namespace_wide(kind: &str) -> bool {
    // Match the suffix, because network plugins have their own kinds of policy, such as `CiliumNetworkPolicy`.
    NAMESPACE_WIDE_KINDS.iter().any(|wide| kind.ends_with(wide))
}

fn keys_of_offer(document: &Document, default_namespace: &str) -> Vec<Key> {
    let namespace = document.namespace_or(default_namespace).to_owned();
    match document.kind() {
        "Namespace" => vec![Key::Namespace(document.name().to_owned())],
        "CustomResourceDefinition" => {
            vec![Key::Kind(document.text("/spec/group").to_owned(), document.text("/spec/names/kind").to_owned())]
        }
        "PriorityClass" | "StorageClass" => vec![Key::Names(String::new(), document.title())],
        kind if NAMED_KINDS.contains(&kind) => vec![Key::Names(namespace, document.title())],
        kind if is_namespace_wide(kind) || references::selector(document).is_some() => vec![Key::Namespace(namespace)],
        _ => named_objects(document, default_namespace).map(|(namespace, title)| Key::Has(namespace, title)).collect(),
    }
}

fn keys_of_need(document: &Document, default_namespace: &str) -> Vec<Key> {
    let namespace = document.namespace_or(default_namespace).to_owned();
    let mut keys = vec![
        Key::Kind(document.group().to_owned(), document.kind().to_owned()),
        Key::Has(namespace.clone(), document.title()),
    ];
    if workload::is_workload(document) {
        keys.push(Key::Namespace(namespace));
        keys.extend(named_objects(document, default_namespace).map(|(namespace, title)| Key::Names(namespace, title)));
    }
    keys
}

/// Returns the namespace and the title of each object that a document names.
fn named_objects(document: &Document, default_namespace: &str) -> impl Iterator<Item = (String, String)> {
    references::references(document).into_iter().map(move |Reference { kind, namespace, name }| {
        let namespace = match namespace {
            _ if kind.ends_with("Class") => "",
            "" => default_namespace,
            stated => stated,
        };
        (namespace.to_owned(), format!("{kind} {name}"))
    })
}

/// Returns whether an object has no selector, or selects the pods of one of the documents.
fn selects_any(object: &Document, documents: &[&Document]) -> bool {
    let Some(selector) = references::selector(object) else { return true };
    let mut pods = documents.iter().filter_map(|document| references::pod_labels(document));
    pods.any(|labels| selector.iter().all(|(key, value)| labels.get(key) == Some(value)))
}

fn workload_titles(target: &Target) -> impl Iterator<Item = String> {
    target.documents.iter().filter(|document| workload::is_workload(document)).map(Document::title)
}

/// Returns the number of words that the names of two targets have in common.
fn resemblance(left: &str, right: &str) -> usize {
    let [left, right] = [left, right]
        .map(|name| name.split(|c: char| !c.is_alphanumeric()).filter(|it| !it.is_empty()).collect::<HashSet<_>>());
    left.intersection(&right).count()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sources::tests::{deployment, deployment_with, object, service, target};

    #[test]
    fn target_borrows_what_applies_to_it() {
        let in_shop = |text: &str| text.replacen("metadata: {", "metadata: {namespace: shop, ", 1);
        let web = deployment("web");
        let deny = object("NetworkPolicy", "deny");
        let selecting = |app: &str| format!("{deny}spec: {{podSelector: {{matchLabels: {{app: {app}}}}}}}");
        let configured = deployment_with("web", "envFrom: [{configMapRef: {name: settings}}]");
        let definition = object("CustomResourceDefinition", "foos") + "spec: {group: a.b, names: {kind: Foo}}";
        let scaler = object("HorizontalPodAutoscaler", "web") + "spec: {scaleTargetRef: {name: web}}";
        let api_with = |other: &str| format!("{}---\n{other}", deployment("api"));
        for (own, others, expected) in [
            (web.clone(), vec![("policies", deny.clone())], "policies"),
            (web.clone(), vec![("policies", selecting("web"))], "policies"),
            (web.clone(), vec![("policies", selecting("api"))], ""),
            (web.clone(), vec![("policies", in_shop(&deny))], ""),
            (in_shop(&web), vec![("namespaces", object("Namespace", "shop"))], "namespaces"),
            (web.clone(), vec![("quotas", object("ResourceQuota", "a"))], "quotas"),
            (web.clone(), vec![("services", service("web")), ("scalers", scaler)], "services scalers"),
            (
                configured,
                vec![("config", object("ConfigMap", "settings")), ("more", object("ConfigMap", "b"))],
                "config",
            ),
            ("{apiVersion: a.b/v1, kind: Foo}".to_owned(), vec![("operator", api_with(&definition))], "operator"),
            // A target with workloads lends its policy only if the policy is outside the default namespace.
            (web.clone(), vec![("api", api_with(&deny))], ""),
            (in_shop(&web), vec![("api", api_with(&in_shop(&deny)))], "api"),
            // Each environment gets its own objects.
            (web.clone(), vec![("policies/dev", deny.clone()), ("policies/prod", selecting("web"))], "policies/prod"),
            (web.clone(), vec![("policies/dev", deny.clone()), ("web/dev", web.clone())], ""),
            (in_shop(&web), vec![("web/dev", format!("{web}---\n{}", in_shop(&deny)))], ""),
            (web.clone(), vec![("a", deny.clone()), ("b", selecting("web"))], ""),
        ] {
            let mut targets = vec![target("web/prod", &own)];
            targets.extend(others.iter().map(|(name, text)| target(name, text)));
            share(&mut targets);
            let borrowed = targets[0].documents.iter().filter(|it| it.lender.is_some());
            let mut lenders: Vec<&str> = borrowed.map(|it| it.file.trim_end_matches("/all.yaml")).collect();
            lenders.sort_by_key(|name| expected.find(name));
            assert_eq!(lenders.join(" "), expected, "{others:?}");
        }
    }
}
