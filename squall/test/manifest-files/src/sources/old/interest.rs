//! Selects the unchanged jobs that interact with a change, without rendering them.
//!
//! A job is selected if it may define what a changed target needs, or if it may use a changed object. The evidence is the text
//! of its input. A name that a template assembles from parts is therefore missed, and then counts as unknown.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::sync::LazyLock;

use regex::bytes::Regex;
use squall_objects::ObjectId;

use super::pairing::TargetKey;
use crate::operators;
use crate::sources::contents::Contents;
use crate::sources::fingerprint::Fingerprint;
use crate::sources::identity::have_same_objects;
use crate::sources::job::{Job, Source};
use crate::sources::markers::pattern;
use crate::sources::surroundings::{self, ATTACHED_KINDS};
use crate::sources::version::{Record, Version};
use crate::sources::{appearance, references, workload};
use crate::target::{Document, Target, may_share_cluster};

static WIDE: LazyLock<Regex> =
    LazyLock::new(|| pattern(r#"kind"?: *["']?([A-Za-z]*NetworkPolicy|LimitRange|ReferenceGrant|ResourceQuota)"#));
static NAMESPACE: LazyLock<Regex> = LazyLock::new(|| pattern(r#"kind"?: *["']?Namespace"#));
static ADMISSION: LazyLock<Regex> = LazyLock::new(|| pattern("ValidatingAdmissionPolicy"));
static DEFINITION: LazyLock<Regex> = LazyLock::new(|| pattern("CustomResourceDefinition"));

/// What the changed targets of one environment have to do with the others.
#[derive(Default)]
pub struct Interest {
    environment: Option<String>,
    /// The owners of the changed targets. An owner may have several parts.
    owners: HashSet<Vec<String>>,
    /// The objects that the changed targets name, but do not define.
    needed: BTreeSet<ObjectId>,
    /// The namespaces of their pods, and of the Services that they call.
    namespaces: BTreeSet<String>,
    /// The names of their workloads, Services and ServiceAccounts, to which other objects may attach.
    anchors: BTreeSet<String>,
    /// The names of the changed objects that can be used from any namespace.
    changed_globally: BTreeSet<String>,
    /// The names of the other changed objects, apart from workloads.
    changed_locally: BTreeSet<String>,
    /// The namespaces in which a changed object may affect any pod.
    disturbed: BTreeSet<String>,
    /// The kinds of the changed custom objects whose definitions have not been rendered.
    undefined: BTreeSet<String>,
}

/// Finds whole names in the input of a job.
struct Words<'a> {
    names: &'a BTreeSet<String>,
    /// `None` if there are too many names. Every text then counts as a match.
    pattern: Option<Regex>,
}

impl Interest {
    /// Returns the interest of each environment with a changed target.
    pub fn of_change(new: &Version, old: &Version, twins: &HashMap<String, String>) -> Vec<Self> {
        let old_twins: HashSet<&String> = twins.values().collect();
        let mut pairs: HashMap<TargetKey, [Option<&Target>; 2]> = HashMap::new();
        for target in new.targets.iter().filter(|it| !twins.contains_key(&it.name)) {
            pairs.entry(TargetKey::of(&target.name)).or_default()[0] = Some(target);
        }
        for target in old.targets.iter().filter(|it| !old_twins.contains(&it.name)) {
            pairs.entry(TargetKey::of(&target.name)).or_default()[1] = Some(target);
        }
        let mut all: BTreeMap<Option<String>, Self> = BTreeMap::new();
        for pair in pairs
            .into_values()
            .filter(|[new, old]| !new.zip(*old).is_some_and(|(new, old)| have_same_objects(new, old)))
        {
            let environment = pair[0].or(pair[1]).and_then(|target| target.environment.clone());
            let interest = all.entry(environment.clone()).or_insert_with(|| Self { environment, ..Self::default() });
            let [after, before] = pair.map(|target| {
                let mut target = target.cloned().unwrap_or_default();
                operators::add_products(&mut target, &new.settings.operators, &[(String::new(), None)].into());
                target
            });
            interest.add(&after, &before);
            interest.add(&before, &after);
        }
        for interest in all.values_mut().filter(|it| !it.undefined.is_empty()) {
            let near = new
                .targets
                .iter()
                .filter(|it| may_share_cluster(it.environment.as_ref(), interest.environment.as_ref()));
            for definition in near.flat_map(|it| &it.documents).filter(|it| it.kind() == "CustomResourceDefinition") {
                interest.undefined.remove(definition.text("/spec/names/kind"));
            }
        }
        all.into_values().collect()
    }

    fn add(&mut self, target: &Target, other: &Target) {
        self.owners
            .extend((target.tool.waits_for_workloads() && !target.owners.is_empty()).then(|| target.owners.clone()));
        let own: HashSet<ObjectId> = target.ids().map(|id| ObjectId { group: String::new(), ..id }).collect();
        let counterparts: HashMap<ObjectId, &Document> = other.ids().zip(&other.documents).collect();
        let services = || target.documents.iter().filter(|it| it.kind() == "Service").map(|it| it.name().to_owned());
        for (id, document) in target.ids().zip(&target.documents) {
            let is_workload = workload::is_workload(document);
            let mut named = surroundings::named_objects(document, &target.namespace);
            named.extend(is_workload.then(|| ObjectId::built_in("Namespace", "", &id.namespace)));
            self.namespaces
                .extend(named.iter().filter(|it| it.is("Service")).chain([&id]).map(|it| it.namespace.clone()));
            self.anchors.extend((is_workload || id.is("Service") || id.is("ServiceAccount")).then(|| id.name.clone()));
            self.needed.extend(named.into_iter().filter(|it| !own.contains(it)));
            let counterpart = counterparts.get(&id);
            if counterpart.is_some_and(|it| has_same_effect(document, it)) {
                continue;
            }
            self.undefined.extend((!id.group.is_empty()).then(|| id.kind.clone()));
            let selects_pods = references::selector(document).is_some_and(|it| !it.is_empty());
            let selects_own = selects_pods && target.documents.iter().any(|it| surroundings::selects(document, it));
            if id.is("Namespace") || (!selects_own && (selects_pods || surroundings::is_namespace_wide(&id.kind))) {
                self.disturbed.insert(if id.is("Namespace") { &id.name } else { &id.namespace }.clone());
            }
            let has_new_labels =
                || counterpart.is_some_and(|it| references::pod_labels(it) != references::pod_labels(document));
            if id.kind.ends_with("NetworkPolicy") || (is_workload && has_new_labels()) {
                self.changed_globally.extend(services());
            }
            match id.kind.as_str() {
                _ if is_workload => {}
                "CustomResourceDefinition" => {
                    self.changed_globally.insert(document.text("/spec/names/kind").to_owned());
                }
                kind if id.namespace.is_empty()
                    || ["Gateway", "Service"].contains(&kind)
                    || kind.ends_with("Repository") =>
                {
                    self.changed_globally.insert(id.name);
                }
                _ => drop(self.changed_locally.insert(id.name)),
            }
        }
        self.namespaces.remove("");
    }

    /// Returns the names of the unrendered jobs that may interact with the change.
    pub async fn select(&self, version: &Version) -> HashSet<String> {
        let needed = self.needed.iter().filter(|id| !id.is("Namespace")).map(|id| id.name.clone()).collect();
        let attached = ATTACHED_KINDS.iter().map(|kind| format!("kind: {kind}")).collect();
        let [needed, attached, namespaces, anchors, global, local, disturbed, undefined] = [
            &needed,
            &attached,
            &self.namespaces,
            &self.anchors,
            &self.changed_globally,
            &self.changed_locally,
            &self.disturbed,
            &self.undefined,
        ]
        .map(Words::new);
        let lacks_namespace = self.needed.iter().any(|id| id.is("Namespace"));
        let is_near = |record: &Record| may_share_cluster(record.environment.as_ref(), self.environment.as_ref());
        let mut names = version.select(|job, record| {
            let Some(print) = record.print.as_ref().filter(|_| is_near(record)) else { return false };
            let is_in =
                |namespaces: &Words<'_>| namespaces.names.contains(job.namespace()) || namespaces.occur_in(print);
            let is_exact = record.environment.is_some() && self.environment.is_some();
            let lends = is_exact || !matches!(job.source, Source::Chart(_)) || !print.may_define_pods();
            let offers = || {
                print.mentions(&WIDE)
                    || (anchors.occur_in(print) && attached.occur_in(print))
                    || self.may_define_needed(job, print, &needed)
            };
            global.occur_in(print)
                || is_in(&disturbed)
                || (is_in(&namespaces)
                    && (local.occur_in(print)
                        || (lends && offers())
                        || (lacks_namespace && print.mentions(&NAMESPACE))))
                || self.defines_needed_cluster_object(job)
                || (lends && print.mentions(&ADMISSION))
                || (undefined.occur_in(print) && print.mentions(&DEFINITION))
                || (!self.undefined.is_empty() && print.may_define_releases())
                || version.owners.lineages.get(&job.name).is_some_and(|it| self.owners.contains(&it.names))
        });
        for job in version
            .jobs
            .iter()
            .filter(|job| !self.undefined.is_empty() && version.records.get(&job.name).is_some_and(is_near))
        {
            names.extend(has_packaged_definition(job, &undefined).await.then(|| job.name.clone()));
        }
        names
    }

    /// kustomize and Helm derive names by adding to them, and so do operators.
    fn may_define_needed(&self, job: &Job, print: &Fingerprint, needed: &Words<'_>) -> bool {
        let is_stem = |stem: &str| needed.names.iter().any(|name| name.contains(stem));
        let Some(overlay) = job.overlay() else {
            let Source::Release(release) = &job.source else { return true };
            return needed.occur_in(print) || is_stem(release.object.name());
        };
        let has_hidden_objects = || {
            overlay.local_charts().next().is_some()
                || overlay.remote_charts().next().is_some()
                || overlay.remotes().next().is_some()
        };
        !needed.names.is_empty()
            && (overlay
                .objects()
                .any(|it| is_stem(it.name()) || (!appearance::is_built_in_kind(it.kind()) && needed.occur_in(print)))
                || has_hidden_objects())
    }

    fn defines_needed_cluster_object(&self, job: &Job) -> bool {
        let mut shared =
            self.needed.iter().filter(|id| (id.namespace.is_empty() && !id.is("Namespace")) || id.is("Gateway"));
        shared.any(|id| {
            job.overlay()
                .is_some_and(|overlay| overlay.objects().any(|it| it.kind() == id.kind && it.name() == id.name))
        })
    }
}

/// Labels and annotations, which change with every version of a chart, matter to others only on a Namespace.
fn has_same_effect(one: &Document, other: &Document) -> bool {
    let fields = |it: &'_ Document| {
        Vec::from_iter(
            it.json.as_object().into_iter().flatten().filter(|(name, _)| *name != "metadata").map(|(_, it)| it.clone()),
        )
    };
    one.json == other.json || (one.kind() != "Namespace" && fields(one) == fields(other))
}

/// Looks into the archives and downloads of a job. One that cannot be had defines nothing that is known.
async fn has_packaged_definition(job: &Job, kinds: &Words<'_>) -> bool {
    let boundary = &job.request.boundary;
    let defines =
        |contents: Contents| contents.files.values().any(|text| DEFINITION.is_match(text) && kinds.occur_in_text(text));
    let built = job.local_chart().filter(|chart| chart.is_file() || chart.join("charts").is_dir());
    let mut is_found = built.is_some_and(|chart| Contents::read_chart(chart, boundary).is_ok_and(defines));
    for chart in job.remote_charts() {
        is_found =
            is_found || chart.archive(boundary).await.is_ok_and(|it| Contents::of_archive(&it).is_ok_and(defines));
    }
    for remote in Vec::from_iter(job.overlay().into_iter().flat_map(|overlay| overlay.remotes())) {
        is_found = is_found || remote.contents(boundary).await.is_ok_and(defines);
    }
    is_found
}

impl<'a> Words<'a> {
    fn new(names: &'a BTreeSet<String>) -> Self {
        let alternatives = Vec::from_iter(names.iter().map(|name| regex::escape(name))).join("|");
        Self { names, pattern: Regex::new(&format!(r"(?-u:\b)(?:{alternatives})(?-u:[^0-9A-Za-z-]|$)")).ok() }
    }

    fn occur_in(&self, print: &Fingerprint) -> bool {
        !self.names.is_empty() && self.pattern.as_ref().is_none_or(|pattern| print.mentions(pattern))
    }

    fn occur_in_text(&self, text: &[u8]) -> bool {
        self.pattern.as_ref().is_none_or(|pattern| pattern.is_match(text))
    }
}
