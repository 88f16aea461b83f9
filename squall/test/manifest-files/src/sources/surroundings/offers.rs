//! Decides which objects a target borrows, and from which other target.
//!
//! Within an [environment](Target::environment), a target borrows whatever applies to it. It never borrows from another one.
//!
//! Where the files name no environment, targets that define the same workload are assumed to be *alternatives* for different
//! clusters. An object is lent to the alternative whose path is most like the object's: `apps/dev` borrows a policy in
//! `policies/dev`, and `apps/prod` does not.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use squall_objects::ObjectId;

use super::callees;
use super::keys::{self, ATTACHED_KINDS, Key};
use crate::operators::{self, Operator};
use crate::sources::{references, workload};
use crate::target::{DEFAULT_NAMESPACE, Document, StandIn, Target, TargetKind, may_share_cluster};

/// At most this many definitions of one object are compared. A target is also compared with at most this many alternatives.
const MAX_ALTERNATIVES: usize = 64;
/// The longest chain of borrowed objects. An example is a ConfigMap, the Service that it names, and the policy of that Service.
const MAX_CHAIN: usize = 3;

/// The objects that targets can borrow from each other, within one version of the manifests.
#[derive(Default)]
pub struct Offers {
    lenders: Vec<Lender>,
    all: Vec<Offer>,
    by_key: HashMap<Key, Vec<usize>>,
    by_id: HashMap<ObjectId, Vec<usize>>,
    /// Maps the kind and name of a workload to each lender that defines it, with the namespace.
    workloads: HashMap<String, Vec<(usize, String)>>,
}

struct Lender {
    name: String,
    environment: Option<String>,
}

struct Offer {
    lender: usize,
    id: ObjectId,
    document: Document,
    /// Whether the object is lent even to a target that may be in another cluster.
    is_public: bool,
}

/// Adds the products of operators to the targets of one version, and lets them borrow from each other and from `definitions`.
pub fn share(targets: &mut [Target], operators: &[Operator], definitions: &Target) {
    add_products(targets.iter_mut().collect(), operators);
    let all = Vec::from_iter(targets.iter());
    for offers in [Offers::of(&all, Offers::policy_text(&all).as_deref()), Offers::to_everyone(definitions)] {
        targets.iter_mut().for_each(|target| offers.lend(target, &[]));
    }
}

/// Adds the objects that operators create to the targets of one version.
pub fn add_products(targets: Vec<&mut Target>, operators: &[Operator]) {
    let mut namespaces = operators::Namespaces::new();
    for target in &targets {
        namespaces.extend(workloads(target).map(|it| (it.namespace_or(&target.namespace).to_owned(), None)));
    }
    let definitions = targets.iter().flat_map(|target| &target.documents).filter(|it| it.kind() == "Namespace");
    for namespace in definitions {
        if let Some(all) = namespaces.get_mut(namespace.name()) {
            all.get_or_insert_default().push(namespace.json["metadata"]["labels"].clone());
        }
    }
    targets.into_iter().for_each(|target| operators::add_products(target, operators, &namespaces));
}

impl Offers {
    /// Collects the objects that can be borrowed from `targets`. `policies` is the result of [`Self::policy_text`].
    pub fn of(targets: &[&Target], policies: Option<&str>) -> Self {
        let mut offers = Self::default();
        let mut uses: HashMap<Key, usize> = HashMap::new();
        for (lender, target) in targets.iter().enumerate() {
            offers.lenders.push(Lender { name: target.name.clone(), environment: target.environment.clone() });
            for document in workloads(target).filter(|_| !target.is_undeployed) {
                let namespace = document.namespace_or(&target.namespace).to_owned();
                offers.workloads.entry(document.title()).or_default().push((lender, namespace));
                keys::of_pods(document, &target.namespace).for_each(|key| *uses.entry(key).or_default() += 1);
            }
        }
        for (lender, target) in targets.iter().enumerate().filter(|(_, target)| !target.is_undeployed) {
            let own = Vec::from_iter(workloads(target));
            for document in target.documents.iter().filter(|it| it.lender.is_none() || it.creator().is_some()) {
                if target.tool.is_hook(document) && !is_for_all(document) {
                    continue;
                }
                let is_public = is_for_all(document) || own.is_empty() || is_meant_to_be_shared(document, target);
                if document.kind() == "Service" {
                    for stand_in in callees::stand_ins(document, target, policies) {
                        offers.add(lender, stand_in, vec![Key::Names(document.id(&target.namespace))], is_public);
                    }
                }
                let is_attached = ATTACHED_KINDS.contains(&document.kind());
                if is_attached
                    && references::selector(document).is_some()
                    && own.iter().any(|it| keys::selects(document, it))
                {
                    continue;
                }
                let mut keys = keys::of_offer(document, &target.namespace);
                if let Some(Key::Label(_)) = keys.first() {
                    // The rarest label finds the same pods as all of them, with the fewest comparisons.
                    keys = Vec::from_iter(keys.into_iter().min_by_key(|key| uses.get(key).copied()));
                }
                if !keys.is_empty() {
                    offers.add(
                        lender,
                        as_borrowed(document, target),
                        keys,
                        is_public && (!is_attached || own.is_empty()),
                    );
                }
            }
        }
        offers
    }

    /// Offers all objects of a target to every environment.
    pub fn to_everyone(target: &Target) -> Self {
        let mut offers = Self::of(&[target], Self::policy_text(&[target]).as_deref());
        offers.workloads.clear();
        offers.all.iter_mut().for_each(|offer| offer.is_public = true);
        offers
    }

    /// Returns the text of the network policies in `targets`; `None` if they have none.
    pub fn policy_text(targets: &[&Target]) -> Option<String> {
        let policies = targets.iter().flat_map(|it| &it.documents).filter(|it| it.kind().ends_with("NetworkPolicy"));
        let specs = BTreeSet::from_iter(policies.map(|policy| policy.json["spec"].to_string()));
        (!specs.is_empty()).then(|| specs.into_iter().collect())
    }

    /// Returns whether another version of the same targets offers the same objects.
    pub fn has_same_objects(&self, other: &Self) -> bool {
        self.all
            .iter()
            .map(|it| (it.lender, &it.document.json))
            .eq(other.all.iter().map(|it| (it.lender, &it.document.json)))
    }

    fn add(&mut self, lender: usize, document: Document, keys: Vec<Key>, is_public: bool) {
        let (index, id) = (self.all.len(), document.id(""));
        keys.into_iter().for_each(|key| self.by_key.entry(key).or_default().push(index));
        self.by_id.entry(id.clone()).or_default().push(index);
        self.all.push(Offer { lender, id, document, is_public });
    }

    /// Copies into `target` the offered objects that its old or new version needs. `other` holds the documents of the
    /// target's other version, including any that it has borrowed.
    pub fn lend(&self, target: &mut Target, other: &[Document]) {
        if self.all.is_empty() {
            return;
        }
        let alternatives = self.alternatives(target);
        let mut users = Vec::from_iter(target.documents.iter().chain(other));
        let has_pods = users.iter().any(|it| workload::is_workload(it));
        let mut decided: HashSet<ObjectId> = target.ids().collect();
        let (mut borrowed, mut notes, mut closeness) = (Vec::new(), Vec::new(), HashMap::new());
        for _ in 0..MAX_CHAIN {
            let mut candidates: BTreeMap<&ObjectId, Vec<&Offer>> = BTreeMap::new();
            for offer in users.drain(..).flat_map(|user| self.needed_by(user, &target.namespace, has_pods)) {
                let Lender { name, environment } = &self.lenders[offer.lender];
                let is_visible = may_share_cluster(environment.as_ref(), target.environment.as_ref())
                    && (offer.is_public || (environment.is_some() && target.environment.is_some()));
                if is_visible
                    && *name != target.name
                    && !alternatives.contains(name.as_str())
                    && !decided.contains(&offer.id)
                {
                    let all = candidates.entry(&offer.id).or_default();
                    all.extend((all.len() < MAX_ALTERNATIVES).then_some(offer));
                }
            }
            for (id, offers) in candidates {
                decided.insert(id.clone());
                for &&Offer { lender, .. } in &offers {
                    closeness.entry(lender).or_insert_with(|| self.closeness(lender, target, &alternatives));
                }
                match self.choose(offers, &closeness) {
                    Ok(document) => users.extend(document),
                    Err(note) => notes.push(note),
                }
            }
            borrowed.extend(users.iter().copied().cloned());
        }
        notes.retain(|note| !target.assumptions.contains(note));
        target.assumptions.extend(notes);
        if !borrowed.is_empty() {
            target.edit_documents(|documents| documents.extend(borrowed.iter().cloned()));
        }
    }

    /// A target without pods borrows only what it takes to validate its objects.
    fn needed_by(&self, user: &Document, namespace: &str, has_pods: bool) -> Vec<&Offer> {
        let keys = keys::of_need(user, namespace).into_iter().filter(|key| has_pods || matches!(key, Key::Kind(..)));
        let offers = keys.filter_map(|key| self.by_key.get(&key)).flatten().map(|index| &self.all[*index]);
        let needed = offers.filter(|Offer { id, document, .. }| {
            let decides_calls = id.is("Namespace") || id.kind.ends_with("NetworkPolicy");
            (decides_calls || !user.is_callee()) && (document.is_callee() || keys::selects(document, user))
        });
        // An object that no longer applies to the target has changed. It has not been deleted.
        let same = user.lender.and_then(|_| self.by_id.get(&user.id(namespace))).into_iter().flatten();
        needed
            .chain(same.map(|index| &self.all[*index]).filter(|it| it.document.is_callee() == user.is_callee()))
            .collect()
    }

    /// Returns how well the objects of a lender fit a target; `None` if they fit one of its alternatives better.
    fn closeness(&self, lender: usize, target: &Target, alternatives: &BTreeSet<&str>) -> Option<usize> {
        let Lender { name, environment } = &self.lenders[lender];
        let is_certain = alternatives.is_empty() && target.environment.is_some() && environment.is_some();
        let own = if is_certain { usize::MAX } else { resemblance(name, &target.name) };
        alternatives.iter().all(|other| resemblance(name, other) <= own).then_some(own)
    }

    /// Chooses among the definitions of one object. Fails if different ones fit equally well. `closeness` is by lender.
    fn choose<'a>(
        &self,
        mut offers: Vec<&'a Offer>,
        closeness: &HashMap<usize, Option<usize>>,
    ) -> Result<Option<&'a Document>, String> {
        let name = |offer: &Offer| self.lenders[offer.lender].name.as_str();
        offers.retain(|offer| closeness[&offer.lender].is_some());
        let rank = |offer: &Offer| (!offer.document.is_callee(), closeness[&offer.lender]);
        let best = offers.iter().map(|offer| rank(offer)).max();
        offers.retain(|offer| Some(rank(offer)) == best);
        let Some(first) = offers.first() else { return Ok(None) };
        match offers.iter().find(|offer| offer.document.json != first.document.json) {
            None => Ok(Some(&first.document)),
            Some(second) => Err(format!(
                "{} is left out, because {} and {} define it differently",
                first.id,
                name(first),
                name(second)
            )),
        }
    }

    /// Returns the other targets that define one of a target's workloads. Where the environment is not known, the namespace
    /// is ignored.
    fn alternatives(&self, target: &Target) -> BTreeSet<&str> {
        let all = workloads(target).flat_map(|own| {
            let others =
                self.workloads.get(&own.title()).into_iter().flatten().map(|(index, it)| (&self.lenders[*index], it));
            others.filter(|(lender, namespace)| match (&lender.environment, &target.environment) {
                (Some(one), Some(other)) => one == other && *namespace == own.namespace_or(&target.namespace),
                (None, _) | (_, None) => true,
            })
        });
        all.map(|(lender, _)| lender.name.as_str()).filter(|name| *name != target.name).take(MAX_ALTERNATIVES).collect()
    }
}

/// Returns a copy of an object that keeps its namespace in any other target.
fn as_borrowed(document: &Document, lender: &Target) -> Document {
    let stand_in = document.creator().map(|_| StandIn::BorrowedProduct);
    let mut copy = Document { lender: Some(lender.tool), stand_in, ..document.clone() };
    let namespace = document.id(&lender.namespace).namespace;
    if let Some(metadata) =
        copy.json.get_mut("metadata").and_then(|it| it.as_object_mut()).filter(|_| !namespace.is_empty())
    {
        metadata.insert("namespace".to_owned(), namespace.into());
    }
    copy
}

fn is_for_all(document: &Document) -> bool {
    ["CustomResourceDefinition", "Namespace"].contains(&document.kind())
}

/// Unrelated apps often share the default namespace, and the objects of a chart are meant for the chart's own pods.
fn is_meant_to_be_shared(document: &Document, target: &Target) -> bool {
    let namespace = if target.owners.is_empty() { DEFAULT_NAMESPACE } else { &target.namespace };
    let is_loose_chart =
        matches!(target.kind, TargetKind::Chart { .. }) && (target.owners.is_empty() || document.kind() != "Service");
    !is_loose_chart && document.namespace_or(namespace) != DEFAULT_NAMESPACE
}

fn workloads(target: &Target) -> impl Iterator<Item = &Document> {
    target.own_documents().filter(|document| workload::is_workload(document))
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
            share(&mut targets, &[], &Target::default());
            let borrowed = targets[0].documents.iter().filter(|it| it.lender.is_some());
            let mut lenders: Vec<&str> = borrowed.map(|it| it.file.trim_end_matches("/all.yaml")).collect();
            lenders.sort_by_key(|name| expected.find(name));
            assert_eq!(lenders.join(" "), expected, "{others:?}");
        }
    }
}
