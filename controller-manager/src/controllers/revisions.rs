//! The template history that StatefulSets and DaemonSets store as ControllerRevisions.
//!
//! This follows Kubernetes' `pkg/controller/history`. Revisions are compared by their data, never by their hashes.

use squall_api::apps::v1::ControllerRevision;
use squall_api::controller_revision::{HASH_LABEL, REVISION_LABEL, data_of, restores, same_data};
use squall_api::core::v1::PodTemplateSpec;
use squall_api::kinds::{Meta, OneKind};
use squall_api::labels::Selector;
use squall_api::metav1::v1::ObjectMeta;
use squall_api::{hash, meta};
use squall_collections::Order;

use crate::runtime::ownership::{Claim, claim, claim_action};
use crate::runtime::{Action, Caches};

/// Maximum length of the owner's name within a revision's name.
const MAX_PREFIX: usize = 223;

/// How a kind computes the hash in its revision names, and which label holds the hash.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Naming {
    /// Hash of the revision's data. Used by StatefulSets.
    ByData,
    /// Hash of the pod template, as in ReplicaSet names. Used by DaemonSets.
    ByTemplate,
}

/// The current template of an owner, from which a revision is created.
pub struct Snapshot<'a, K> {
    /// A StatefulSet or a DaemonSet.
    pub owner: &'a K,
    /// The owner's pod template.
    pub template: &'a PodTemplateSpec,
    /// How the owner's revisions are named.
    pub naming: Naming,
    /// The collision count in the owner's status.
    pub collisions: Option<i32>,
}

/// The revision of the current template.
#[derive(Debug, Clone, PartialEq)]
pub struct CurrentRevision {
    /// The revision, as it is after the action.
    pub revision: ControllerRevision,
    /// The collision count after the action.
    pub collisions: Option<i32>,
    /// The action that creates the revision, or that renumbers an older revision to be the newest. `None` if the
    /// revision is already the newest.
    pub action: Option<Action>,
}

impl<K: OneKind> Snapshot<'_, K> {
    /// Finds or creates the revision of the template. `own` holds the owner's revisions, sorted. `others` holds
    /// revisions whose names could collide with a new revision.
    pub fn current_revision(&self, own: &[ControllerRevision], others: &[ControllerRevision]) -> CurrentRevision {
        let collisions = self.collisions;
        let number = next_number(own);
        let data = data_of(self.template);
        let same = own.iter().rposition(|revision| same_data(&revision.data, &data));
        let newest = own.last();
        match same.and_then(|index| own.get(index)) {
            Some(same) if Some(same) != newest => {
                let revision = ControllerRevision { revision: number, ..same.clone() };
                let action = Some(Action::Update(Box::new(revision.clone().into())));
                CurrentRevision { revision, collisions, action }
            }
            None if newest.is_none_or(|newest| !restores(newest, self.template)) => self.create(number, own, others),
            _ => CurrentRevision { revision: newest.cloned().unwrap_or_default(), collisions, action: None },
        }
    }

    /// Creates a revision, incrementing the collision count until its name is free. As in Kubernetes, an existing
    /// revision with the same name and data is reused, regardless of its owner.
    fn create(&self, number: i64, own: &[ControllerRevision], others: &[ControllerRevision]) -> CurrentRevision {
        let mut collisions = self.collisions;
        loop {
            let revision = self.build(number, collisions);
            let has_name = |other: &&ControllerRevision| other.metadata.name == revision.metadata.name;
            match own.iter().chain(others).find(has_name) {
                None => {
                    let action = Some(Action::Create(Box::new(revision.clone().into())));
                    return CurrentRevision { revision, collisions, action };
                }
                Some(taken) if same_data(&taken.data, &revision.data) => {
                    return CurrentRevision { revision: taken.clone(), collisions, action: None };
                }
                Some(_) => collisions = Some(collisions.unwrap_or(0).saturating_add(1)),
            }
        }
    }

    fn build(&self, number: i64, collisions: Option<i32>) -> ControllerRevision {
        let owner = self.owner.meta();
        let mut revision =
            ControllerRevision { data: data_of(self.template), revision: number, ..ControllerRevision::default() };
        let (label, hash) = match self.naming {
            Naming::ByData => (HASH_LABEL, hash::data_hash(&revision.data.raw, collisions.unwrap_or(0))),
            Naming::ByTemplate => (REVISION_LABEL, hash::pod_template_hash(self.template, collisions)),
        };
        let metadata = &mut revision.metadata;
        metadata.name = format!("{}-{hash}", owner.name.get(..MAX_PREFIX).unwrap_or(&owner.name));
        metadata.namespace.clone_from(&owner.namespace);
        metadata.labels.clone_from(&self.template.metadata.labels);
        metadata.labels.insert(label.to_owned(), hash);
        metadata.annotations.clone_from(&owner.annotations);
        metadata.owner_references.push(meta::controller_reference(self.owner));
        revision
    }
}

/// Returns the revisions that may be relevant to an owner: its own revisions, orphaned revisions in its namespace, and
/// revisions whose names could collide with a new revision. They are sorted by name.
pub fn relevant(caches: &Caches, owner: &ObjectMeta) -> Vec<ControllerRevision> {
    let Some(cache) = caches.untyped.cache(ControllerRevision::kind()) else { return Vec::new() };
    let similar = cache.with_prefix(&owner.namespace, &format!("{}-", owner.name));
    let mut relevant = [cache.controlled_by(&owner.uid), cache.orphans_in(&owner.namespace), similar].concat();
    relevant.retain(|revision| revision.meta().namespace == owner.namespace);
    relevant.order_by(|a, b| a.meta().name.cmp(&b.meta().name));
    relevant.dedup_by(|a, b| a.meta().name == b.meta().name);
    relevant.iter().filter_map(|revision| ControllerRevision::try_from(revision.0.clone()).ok()).collect()
}

/// Returns an owner's revisions, sorted, and the actions that adopt matching orphans.
pub fn owned<K: OneKind>(
    owner: &K,
    selector: &Selector,
    candidates: &[ControllerRevision],
) -> (Vec<ControllerRevision>, Vec<Action>) {
    let claims = |revision: &ControllerRevision| claim(owner.meta(), selector, &revision.metadata);
    let mut owned_revisions: Vec<ControllerRevision> =
        candidates.iter().filter(|revision| claims(revision) == Claim::Keep).cloned().collect();
    sort(&mut owned_revisions);
    let orphans = candidates.iter().filter(|revision| claims(revision) == Claim::Adopt);
    (owned_revisions, orphans.filter_map(|revision| claim_action(Claim::Adopt, owner, revision)).collect())
}

/// Sorts revisions from oldest to newest.
pub fn sort(revisions: &mut [ControllerRevision]) {
    let sort_key = |revision: &ControllerRevision| {
        let created = revision.metadata.creation_timestamp;
        (revision.revision, created.seconds, created.nanos)
    };
    revisions.order_by(|one, other| {
        sort_key(one).cmp(&sort_key(other)).then_with(|| one.metadata.name.cmp(&other.metadata.name))
    });
}

/// Returns the revision number that follows the `sorted` revisions.
pub fn next_number(sorted: &[ControllerRevision]) -> i64 {
    sorted.last().map_or(1, |newest| newest.revision.saturating_add(1))
}

/// Deletes revisions from `sorted`, oldest first, until at most `limit` remain. A revision that is in use is kept, and
/// a newer revision is deleted instead.
pub fn prune(
    sorted: &[&ControllerRevision],
    limit: Option<i32>,
    is_in_use: impl Fn(&ControllerRevision) -> bool,
) -> Vec<Action> {
    let Some(limit) = limit.and_then(|limit| usize::try_from(limit).ok()) else { return Vec::new() };
    let excess = sorted.len().saturating_sub(limit);
    let idle = sorted.iter().filter(|revision| !is_in_use(revision)).take(excess);
    idle.map(|revision| Action::Delete {
        kind: ControllerRevision::kind(),
        namespace: revision.metadata.namespace.clone(),
        name: revision.metadata.name.clone(),
        uid: revision.metadata.uid.clone(),
        propagation: "",
    })
    .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_api::apps::v1::StatefulSet;
    use squall_api::runtime::RawExtension;

    fn set(image: &str) -> StatefulSet {
        let mut set = StatefulSet::default();
        set.metadata.name = "db".to_owned();
        set.metadata.uid = "me".to_owned();
        set.spec.template.metadata.labels.insert("app".to_owned(), "db".to_owned());
        set.spec.template.spec.service_account_name = image.to_owned();
        squall_api::kinds::pod_spec::set_spec_defaults(&mut set.spec.template.spec);
        set
    }

    fn current_revision(
        set: &StatefulSet,
        own: &[ControllerRevision],
        others: &[ControllerRevision],
    ) -> CurrentRevision {
        let template = &set.spec.template;
        let collisions = set.status.collision_count;
        Snapshot { owner: set, template, naming: Naming::ByData, collisions }.current_revision(own, others)
    }

    /// Applies each sequence of templates and checks the revision numbers, listed in order of creation.
    #[test]
    fn rollback_to_earlier_template_renumbers_revision() {
        for (templates, numbers) in [
            (&["a"][..], &[1][..]),
            (&["a", "a"], &[1]),
            (&["a", "b", "c"], &[1, 2, 3]),
            (&["a", "b", "a"], &[3, 2]),
            (&["a", "b", "a", "a", "b", "c"], &[3, 4, 5]),
        ] {
            let mut created: Vec<ControllerRevision> = Vec::new();
            for template in templates {
                let mut own = created.clone();
                sort(&mut own);
                match current_revision(&set(template), &own, &[]).action {
                    Some(Action::Create(object)) => created.push((*object).try_into().unwrap()),
                    Some(Action::Update(object)) => {
                        let changed = ControllerRevision::try_from(*object).unwrap();
                        let same = |old: &ControllerRevision| old.metadata.name == changed.metadata.name;
                        let index = created.iter().position(same).unwrap();
                        created[index] = changed;
                    }
                    None => {}
                    other => unreachable!("{other:?}"),
                }
            }
            let found: Vec<i64> = created.iter().map(|revision| revision.revision).collect();
            assert_eq!(found, numbers, "{templates:?}");
        }
    }

    #[test]
    fn revision_has_owner_reference_and_labels() {
        for (naming, label) in [(Naming::ByData, HASH_LABEL), (Naming::ByTemplate, REVISION_LABEL)] {
            let mut set = set("a");
            set.metadata.name = "x".repeat(230);
            let snapshot = Snapshot { owner: &set, template: &set.spec.template, naming, collisions: None };
            let metadata = snapshot.current_revision(&[], &[]).revision.metadata;
            let hash = &metadata.labels[label];
            assert_eq!(metadata.name, format!("{}-{hash}", "x".repeat(223)));
            assert_eq!(metadata.labels["app"], "db");
            assert_eq!(meta::controller_of(&metadata).unwrap().uid, "me");
        }
    }

    #[test]
    fn name_collision_increments_collision_count() {
        let set = set("a");
        let first = current_revision(&set, &[], &[]);
        let mut other = first.revision.clone();
        assert_eq!(
            current_revision(&set, &[], &[other.clone()]).action,
            None,
            "a revision with the same data is reused"
        );
        other.data = RawExtension { raw: b"{}".to_vec() };
        let second = current_revision(&set, &[], &[other]);
        assert_eq!((first.collisions, second.collisions), (None, Some(1)));
        assert_ne!(first.revision.metadata.name, second.revision.metadata.name);
    }

    /// Kubernetes issue 61998: the controller alternated between two revisions with the same data, and the pods rolled
    /// forever.
    #[test]
    fn duplicate_revisions_are_resolved_deterministically() {
        let set = set("a");
        let first = current_revision(&set, &[], &[]).revision;
        let mut duplicate = first.clone();
        duplicate.metadata.name.push('x');
        let mut both = [duplicate.clone(), first];
        sort(&mut both);
        assert_eq!(
            current_revision(&set, &both, &[]),
            CurrentRevision { revision: duplicate, collisions: None, action: None }
        );
    }

    #[test]
    fn orphaned_revisions_are_adopted() {
        let selector = Selector::parse("app=db").unwrap();
        let set = set("a");
        let own = current_revision(&set, &[], &[]).revision;
        let mut orphan = own.clone();
        let mut foreign = own.clone();
        orphan.metadata.owner_references.clear();
        foreign.metadata.owner_references[0].uid = "other".to_owned();
        let (owned_revisions, adopted) = owned(&set, &selector, &[orphan, foreign, own.clone()]);
        assert_eq!(owned_revisions, [own]);
        assert!(matches!(&adopted[..], [Action::SetOwners { owners, .. }] if owners[0].uid == "me"));
    }

    #[test]
    fn oldest_unused_revisions_are_pruned() {
        let revision = |name: &str| {
            let mut revision = ControllerRevision::default();
            revision.metadata.name = name.to_owned();
            revision
        };
        let all = ["a", "b", "c", "d"].map(revision);
        let sorted: Vec<&ControllerRevision> = all.iter().collect();
        for (limit, used, expected) in [
            (Some(10), "", &[][..]),
            (Some(2), "", &["a", "b"]),
            (Some(2), "a", &["b", "c"]),
            (Some(0), "d", &["a", "b", "c"]),
            (None, "", &[]),
            (Some(-1), "", &[]),
        ] {
            let deletions = prune(&sorted, limit, |revision| revision.metadata.name == used);
            let names = deletions.iter().map(|action| match action {
                Action::Delete { name, .. } => name.as_str(),
                other => unreachable!("{other:?}"),
            });
            assert_eq!(names.collect::<Vec<_>>(), expected, "{limit:?} {used}");
        }
    }
}
