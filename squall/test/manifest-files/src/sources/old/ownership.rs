//! Finds the objects that Flux and Argo CD delete when their owner is removed, renamed or emptied. An *owner* deploys
//! other objects, as a Flux `Kustomization` or an Argo CD `Application` does.
//!
//! Even an unchanged object can be deleted when it moves to a new owner. Owners are reconciled independently, so the
//! old owner may delete the object before the new one has taken it over.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::path::PathBuf;
use std::sync::Arc;

use squall_collections::Order;
use squall_objects::ObjectId;

use super::pairing::{TargetKey, gap_around, gaps};
use super::tree::OldTree;
use crate::operators;
use crate::sources::gitops::{self, OwnerKind};
use crate::sources::version::Version;
use crate::sources::workload;
use crate::target::{Deletion, Disposal, Document, Target};

/// The kinds whose deletion loses data.
const DATA_KINDS: [&str; 3] = ["CustomResourceDefinition", "Namespace", "PersistentVolumeClaim"];

/// The name of a [target](crate::target), and an object in that target.
type Place = (String, ObjectId);

/// The old objects that are deleted or orphaned because their owners change.
#[derive(Default)]
pub struct Consequences {
    disposals: HashMap<Place, Disposal>,
    /// The names of the old targets whose objects may be affected.
    pub targets: HashSet<String>,
}

struct Owner<'a> {
    kind: OwnerKind,
    object: Member<'a>,
    members: BTreeMap<ObjectId, Member<'a>>,
    /// The names of the targets that were rendered for the owner.
    targets: Vec<&'a String>,
    directories: Vec<PathBuf>,
    /// Whether `members` is known to be complete.
    is_complete: bool,
}

#[derive(Clone, Copy)]
struct Member<'a> {
    target: &'a Target,
    document: &'a Document,
}

impl Consequences {
    /// Compares the owners of two versions. Leaves out the targets whose new version cannot be read completely.
    pub fn of(old: &Version, new: &Version, tree: &OldTree) -> Self {
        let gaps = gaps(new);
        let mut before = owners(old, tree);
        before.retain(|owner| gap_around(owner.object.target, &gaps).is_none());
        let after = owners(new, tree);
        let successors = successors(&before, &after);
        let mut result = Self::default();
        let mut pending = Vec::new();
        let places: HashSet<Place> = after.iter().map(|owner| owner.object.place()).collect();
        for (owner, _) in before.iter().zip(&successors).filter(|(_, successor)| successor.is_none()) {
            // These owners have no match in the new version. That includes a `HelmRelease` that still exists, but has a
            // new release name or namespace. In that case, Flux uninstalls the old release even without pruning.
            let is_automatic = owner.object.target.tool.prunes() || places.contains(&owner.object.place());
            pending.push((owner.object, owner.removal(is_automatic, tree)));
            result.disposals.extend(owner.members.values().map(|member| (member.place(), Disposal::Orphaned)));
        }
        let by_place: HashMap<Place, usize> = before.iter().map(|it| it.object.place()).zip(0..).collect();
        let arrivals = arrivals(&before, &successors, &after);
        let remaining: HashSet<ObjectId> =
            new.targets.iter().filter(|it| !it.is_undeployed).flat_map(Target::ids).collect();
        for (owner, successor) in before.iter().zip(&successors).filter_map(|(old, new)| Some((old, &after[(*new)?]))) {
            for (id, member) in &owner.members {
                result.disposals.remove(&member.place());
                if successor.members.contains_key(id) || !owner.kind.prunes(successor.object.document, member.document)
                {
                    continue;
                }
                let nested = by_place.get(&member.place()).copied();
                let is_removed = |index: &usize| successors[*index].is_none();
                let has_left = successor.is_complete || arrivals.contains(id);
                match nested.filter(is_removed).filter(|_| owner.kind != OwnerKind::ApplicationSet) {
                    Some(index) => pending.push((*member, before[index].removal(true, tree))),
                    // Record the deletion only if the object is an owner or is still in the manifests. Other deletions
                    // are found when the two versions of a target are compared.
                    None if has_left && (nested.is_some() || remaining.contains(id)) => {
                        pending.push((*member, successor.pruning()));
                    }
                    None => {}
                }
            }
        }
        // Only the first cause of each deletion is recorded, so put the automatic deletions on top of the stack.
        pending.order_by_key(|(_, deletion)| deletion.is_automatic);
        let mut visited = HashSet::new();
        while let Some((member, deletion)) = pending.pop() {
            if !visited.insert(member.place()) {
                continue;
            }
            if let Some(owner) = by_place.get(&member.place()).map(|index| &before[*index]) {
                result.targets.extend(owner.targets.iter().copied().cloned());

                let deleted =
                    owner.members.values().filter(|it| owner.kind.cascades(owner.object.document, it.document));
                pending.extend(deleted.map(|member| (*member, Arc::clone(&deletion))));
            } else if DATA_KINDS.contains(&member.document.kind())
                || workload::is_workload(member.document)
                || operators::keeps_data(member.document, &old.settings.operators)
            {
                result.disposals.insert(member.place(), Disposal::Deleted(deletion));
            } else {
                result.disposals.remove(&member.place());
            }
        }
        result
    }

    /// Sets [`Document::disposal`] in the old targets.
    pub fn mark(&self, targets: &mut [Target]) {
        for Target { name, namespace, documents, .. } in targets.iter_mut().filter(|_| !self.disposals.is_empty()) {
            for document in documents {
                document.disposal = self.disposals.get(&(name.clone(), document.id(namespace))).cloned();
            }
        }
    }
}

impl Owner<'_> {
    fn removal(&self, is_automatic: bool, tree: &OldTree) -> Arc<Deletion> {
        let title = self.object.document.title();
        let location = tree.locate(&self.object.document.location("/metadata/name"));
        let protection = format!("{title} {}", self.kind.orphaning());
        Arc::new(Deletion { cause: format!("removing or renaming {title}"), location, protection, is_automatic })
    }

    fn pruning(&self) -> Arc<Deletion> {
        let title = self.object.document.title();
        Arc::new(Deletion {
            cause: format!("taking objects out of {title}"),
            location: self.object.document.location("/metadata/name"),
            protection: format!("{title} {}", self.kind.sparing()),
            is_automatic: true,
        })
    }
}

impl<'a> Member<'a> {
    fn all(target: &'a Target) -> impl Iterator<Item = Self> {
        target.all_documents().map(move |document| Self { target, document })
    }

    fn id(&self) -> ObjectId {
        self.document.id(&self.target.namespace)
    }

    fn place(&self) -> Place {
        (self.target.name.clone(), self.id())
    }
}

/// Returns the owners in a version, each with the objects that it deploys. Only rendered objects are listed.
fn owners<'a>(version: &'a Version, tree: &OldTree) -> Vec<Owner<'a>> {
    let owner = |object: Member<'a>| {
        let (members, targets, directories) = Default::default();
        Some(Owner { kind: OwnerKind::of(object.document)?, object, members, targets, directories, is_complete: true })
    };
    let mut owners: Vec<Owner<'a>> = version.targets.iter().flat_map(Member::all).filter_map(owner).collect();
    let key = |owner: &Owner<'_>| (owner.object.target.name.clone(), owner.object.document.id(""));
    let indexes: HashMap<Place, usize> = owners.iter().map(key).zip(0..).collect();
    let targets: HashMap<&String, &Target> = version.targets.iter().map(|target| (&target.name, target)).collect();
    for origin in &version.owners.origins {
        let Some(index) = indexes.get(&(origin.parent.clone(), origin.owner.clone())) else { continue };
        let (owner, target) = (&mut owners[*index], targets.get(&origin.target).copied());
        owner.targets.push(&origin.target);
        owner.directories.extend(origin.directory.iter().map(|directory| tree.to_new(directory)));
        owner.is_complete &= target.is_some_and(|target| target.errors.is_empty() && target.unknown.is_empty());
        owner.members.extend(target.into_iter().flat_map(Member::all).map(|member| (member.id(), member)));
    }
    for owner in &mut owners {
        owner.is_complete &= !owner.targets.is_empty();
    }
    // Several groups of plain manifests may have the same file. Only one copy of its owner has the members.
    let definition = |owner: &Owner<'a>| {
        let Member { target, document } = owner.object;
        (target.is_plain() && target.owners.is_empty()).then(|| (&document.file, document.id("")))
    };
    let adopted: HashSet<_> = owners.iter().filter(|it| !it.targets.is_empty()).filter_map(definition).collect();
    owners.retain(|owner| !owner.targets.is_empty() || definition(owner).is_none_or(|it| !adopted.contains(&it)));
    owners
}

/// Returns, for each owner in `before`, the index of the same owner in `after`.
///
/// Several clusters may have owners of the same name. An old owner is then matched with the new owner in the same
/// target, or else with one that applies the same directories.
fn successors(before: &[Owner<'_>], after: &[Owner<'_>]) -> Vec<Option<usize>> {
    let mut free: HashMap<ObjectId, Vec<usize>> = HashMap::new();
    after.iter().enumerate().for_each(|(index, owner)| free.entry(owner.object.id()).or_default().push(index));
    let criteria: [fn(&Owner<'_>, &Owner<'_>) -> bool; 3] = [
        |old, new| TargetKey::of(&old.object.target.name) == TargetKey::of(&new.object.target.name),
        |old, new| old.directories == new.directories,
        |_, _| true,
    ];
    let mut successors = vec![None; before.len()];
    for is_same in criteria {
        for (owner, successor) in before.iter().zip(&mut successors).filter(|(_, successor)| successor.is_none()) {
            let Some(candidates) = free.get_mut(&owner.object.id()) else { continue };
            let release = |owner: &Owner<'_>| gitops::installed_as(owner.object.document);
            let continues = |new: &Owner<'_>| is_same(owner, new) && release(owner) == release(new);
            *successor = candidates.iter().position(|it| continues(&after[*it])).map(|at| candidates.remove(at));
        }
    }
    successors
}

/// Returns the objects that have gained an owner in the new version.
fn arrivals<'a>(before: &[Owner<'_>], successors: &[Option<usize>], after: &'a [Owner<'_>]) -> HashSet<&'a ObjectId> {
    let predecessors: HashMap<_, _> = successors.iter().copied().zip(before).collect();
    let mut arrivals = HashSet::new();
    for (index, owner) in after.iter().enumerate() {
        let is_new = |id: &&ObjectId| predecessors.get(&Some(index)).is_none_or(|old| !old.members.contains_key(id));
        arrivals.extend(owner.members.keys().filter(is_new));
    }
    arrivals
}
