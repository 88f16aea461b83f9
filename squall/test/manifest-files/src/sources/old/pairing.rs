//! Decides which old [target](crate::target) each new target replaces.
//!
//! Targets are paired first by path, and then by the objects that they share. An object may move from one target to
//! another. The object's old version is then moved to the matching old target, so that the object does not count as
//! deleted.

use std::cmp::Reverse;
use std::collections::{BTreeMap, HashMap, HashSet};
use std::path::{Path, PathBuf};

use squall_collections::Order;
use squall_objects::ObjectId;

use crate::sources::version::Version;
use crate::sources::{paths, workload};
use crate::target::{Document, Target};

/// The name of a target, regardless of how its path is spelled.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TargetKey {
    path: PathBuf,
    /// The parts of the name in parentheses, such as `HelmRelease web` in `apps (HelmRelease web)`.
    labels: Vec<String>,
}

/// The *gaps* of a version: the targets that cannot be read completely, each with the reason.
pub type Gaps = BTreeMap<TargetKey, String>;

/// Returns whether an object of an old target can be the same as one of a new target, judging by their environments.
type MayMove<'a> = &'a dyn Fn(&Target, &Target) -> bool;

/// A new target and what it replaces. The new target has no documents if the change removes it.
pub struct Pair {
    /// The new version.
    pub new: Target,
    /// The old version.
    pub previous: Previous,
}

/// What is known about the old version of a target.
pub enum Previous {
    /// The old version, which has no documents if the target is new.
    Known(Box<Target>),
    /// The old version cannot be read, for this reason.
    Unreadable(String),
    /// The new version has errors, so some of its objects may be missing. A comparison would report them as deleted.
    /// The old version is therefore used only to find the cause of the errors.
    NotCompared(Option<Box<Target>>),
}

impl TargetKey {
    /// Returns the key for the name of a target.
    pub fn of(name: &str) -> Self {
        let mut path = name;
        let mut labels = Vec::new();
        while let Some((start, label)) = path.strip_suffix(')').and_then(|rest| rest.rsplit_once(" (")) {
            labels.insert(0, label.to_owned());
            path = start;
        }
        Self { path: paths::absolute(Path::new(path)), labels }
    }
}

impl Previous {
    /// Returns the old version, if it can be compared with the new one.
    pub fn known(&mut self) -> Option<&mut Target> {
        if let Self::Known(old) = self { Some(old) } else { None }
    }
}

impl Pair {
    /// Pairs two targets.
    pub fn of(new: Target, old: Target) -> Self {
        Self { new, previous: Previous::Known(Box::new(old)) }
    }
}

/// Returns the targets of a version that are missing or incomplete.
pub fn gaps(version: &Version) -> Gaps {
    let skipped = version.unrendered.iter().map(|(name, it)| (name, &it.location, &it.reason));
    let broken = version
        .targets
        .iter()
        .filter_map(|target| target.errors.first().map(|error| (&target.name, &error.location, &error.message)));
    let all = skipped.chain(broken);
    all.map(|(name, location, why)| (TargetKey::of(name), format!("{location}: {}", why.replace('\n', " ")))).collect()
}

/// Takes the targets out of two versions, and pairs them. `to_new` returns the path that an old file would have in the
/// new version.
pub fn pair(new: &mut Version, old: &mut Version, to_new: impl Fn(&str) -> PathBuf) -> Vec<Pair> {
    let (new_gaps, old_gaps) = (gaps(new), gaps(old));
    let targets = rejoin(std::mem::take(&mut new.targets), &old.targets, &to_new);
    let [after, before] =
        [&*new, &*old].map(|it| it.records.values().filter_map(|it| it.environment.clone()).collect::<HashSet<_>>());
    // An environment that only one version has may have been renamed.
    let may_move = |from: &Target, to: &Target| {
        let environments = from.environment.as_ref().zip(to.environment.as_ref());
        from.is_undeployed == to.is_undeployed
            && environments.is_none_or(|(from, to)| from == to || !after.contains(from) || !before.contains(to))
    };
    let partners = find_partners(&targets, &old.targets, &may_move);
    let mut remaining: Vec<Option<Target>> = old.targets.drain(..).map(Some).collect();
    let mut pairs = Vec::new();
    for (target, partner) in targets.into_iter().zip(partners) {
        let partner = partner.and_then(|index| remaining[index].take());
        let gap = match &partner {
            Some(partner) => old_gaps.get(&TargetKey::of(&partner.name)),
            None => gap_around(&target, &old_gaps),
        };
        let previous = match gap {
            _ if !target.errors.is_empty() => Previous::NotCompared(partner.map(Box::new)),
            // The other files of plain manifests can be compared although one of them is broken.
            Some(reason) if !partner.as_ref().is_some_and(|it| it.is_plain() && !it.documents.is_empty()) => {
                Previous::Unreadable(reason.clone())
            }
            Some(_) | None => Previous::Known(Box::new(partner.unwrap_or_else(|| without_documents(&target)))),
        };
        pairs.push(Pair { new: target, previous });
    }
    for mut removed in remaining.into_iter().flatten().filter(|target| gap_around(target, &new_gaps).is_none()) {
        // Groups of plain manifests can share a file, such as that of their Namespace. It stays if only a group is removed.
        if removed.is_plain() && removed.owners.is_empty() {
            let others = Vec::from_iter(pairs.iter_mut().filter_map(|pair: &mut Pair| pair.previous.known()));
            let files: HashSet<&String> = others.iter().flat_map(|other| other.source_files()).collect();
            removed.documents.retain(|document| !files.contains(&document.file));
        }
        pairs.push(Pair::of(without_documents(&removed), Target { errors: Vec::new(), ..removed }));
    }
    follow_moved_objects(&mut pairs, &may_move);
    pairs
}

/// Returns why `target` or one of its parents could not be read. For example, `apps` is the parent of
/// `apps (HelmRelease web)`.
pub fn gap_around<'a>(target: &Target, gaps: &'a Gaps) -> Option<&'a String> {
    let names = [&target.name].into_iter().chain(target.owners.iter().rev()).filter(|_| !gaps.is_empty());
    names.map(|name| TargetKey::of(name)).find_map(|key| gaps.get(&key))
}

fn without_documents(target: &Target) -> Target {
    let Target { name, kind, namespace, tool, environment, .. } = target;
    Target {
        environment: environment.clone(),
        name: name.clone(),
        kind: kind.clone(),
        namespace: namespace.clone(),
        tool: *tool,
        is_undeployed: target.is_undeployed,
        ..Target::default()
    }
}

/// Merges the targets of plain manifests that formed one target in the old version.
///
/// Directories form one target when their objects refer to each other. A change can break such a reference, for example
/// with a wrong selector. The target then splits. The parts have to be tested together to show the damage.
fn rejoin(new: Vec<Target>, old: &[Target], to_new: impl Fn(&str) -> PathBuf) -> Vec<Target> {
    let mut owners: HashMap<PathBuf, HashSet<usize>> = HashMap::new();
    for (index, target) in old.iter().enumerate().filter(|(_, target)| target.is_plain() && target.owners.is_empty()) {
        for document in &target.documents {
            owners.entry(paths::absolute(&to_new(&document.file))).or_default().insert(index);
        }
    }
    let only_owner = |file: &String| {
        owners.get(&paths::absolute(Path::new(file))).filter(|owners| owners.len() == 1)?.iter().next().copied()
    };
    let mut joined: Vec<Target> = Vec::new();
    let mut first_part: HashMap<usize, usize> = HashMap::new();
    for target in new {
        if !target.is_plain() || !target.owners.is_empty() {
            joined.push(target);
            continue;
        }
        let broken_files = target.errors.iter().map(|error| &error.location.file);
        let origin = target.documents.iter().map(|document| &document.file).chain(broken_files).find_map(only_owner);

        let first = origin.map(|origin| *first_part.entry(origin).or_insert(joined.len()));
        let Some(first) = first.and_then(|index| joined.get_mut(index)) else {
            joined.push(target);
            continue;
        };
        if workload::main_document(first).is_none_or(|document| !workload::is_workload(document)) {
            first.name = target.name;
            first.tool = target.tool;
        }
        let files: HashSet<String> = first.documents.iter().map(|document| document.file.clone()).collect();
        first.documents.extend(target.documents.into_iter().filter(|document| !files.contains(&document.file)));
        first.errors.extend(target.errors);
        first.assumptions.extend(target.assumptions);
    }
    joined
}

/// Returns, for each new target, the index of its old target.
fn find_partners(new: &[Target], old: &[Target], may_move: MayMove<'_>) -> Vec<Option<usize>> {
    let mut by_key: HashMap<TargetKey, usize> =
        old.iter().enumerate().map(|(index, target)| (TargetKey::of(&target.name), index)).collect();
    let mut partners: Vec<Option<usize>> = new.iter().map(|it| by_key.remove(&TargetKey::of(&it.name))).collect();
    let mut free: HashSet<usize> = by_key.into_values().collect();
    let mut holders: HashMap<ObjectId, Vec<usize>> = HashMap::new();
    for &index in &free {
        // Unrelated targets often define the same Namespace, so it is no evidence that two targets belong together.
        for document in old[index].documents.iter().filter(|document| document.kind() != "Namespace") {
            holders.entry(document.id(&old[index].namespace)).or_default().push(index);
        }
    }
    let mut shared: BTreeMap<(usize, usize), usize> = BTreeMap::new();
    for (index, target) in new.iter().enumerate().filter(|(index, _)| partners[*index].is_none()) {
        for holder in target.ids().filter_map(|id| holders.get(&id)).flatten().filter(|it| may_move(&old[**it], target))
        {
            *shared.entry((index, *holder)).or_default() += 1;
        }
    }
    // Different environments often have the same objects, so a matching path suffix outranks the number of shared
    // objects. For example, `deploy/prod` replaces `k8s/prod` rather than `k8s/staging`.
    let mut candidates: Vec<_> = shared.into_iter().collect();
    candidates.order_by_key(|&((index, holder), count)| {
        let parts = new[index].name.rsplit('/').zip(old[holder].name.rsplit('/'));
        Reverse((parts.take_while(|(new, old)| new == old).count(), count))
    });
    for ((index, holder), _) in candidates {
        if partners[index].is_none() && free.remove(&holder) {
            partners[index] = Some(holder);
        }
    }
    partners
}

fn follow_moved_objects(pairs: &mut [Pair], may_move: MayMove<'_>) {
    let mut arrivals: HashMap<ObjectId, Vec<usize>> = HashMap::new();
    for (index, pair) in pairs.iter().enumerate() {
        let Previous::Known(old) = &pair.previous else { continue };
        let before: HashSet<ObjectId> = old.ids().collect();
        for id in pair.new.ids().filter(|id| !before.contains(id)) {
            arrivals.entry(id).or_default().push(index);
        }
    }
    if arrivals.is_empty() {
        return;
    }
    let mut moved: BTreeMap<(ObjectId, usize), Document> = BTreeMap::new();
    let destinations = Vec::from_iter(pairs.iter().map(|pair| without_documents(&pair.new)));
    let workloads_of = |Pair { new, .. }: &Pair| -> HashSet<ObjectId> {
        let workloads = new.documents.iter().filter(|document| workload::is_workload(document));
        workloads.map(|document| document.id(&new.namespace)).collect()
    };
    let workloads: Vec<HashSet<ObjectId>> = pairs.iter().map(workloads_of).collect();
    for (pair, own) in pairs.iter_mut().zip(&workloads) {
        // Targets that define the same workload are different environments. An object that leaves one of them is
        // deleted, even if it appears in another.
        let may_share_cluster = |other: &usize| own.is_disjoint(&workloads[*other]);
        let Previous::Known(old) = &mut pair.previous else { continue };
        let after: HashSet<ObjectId> = pair.new.ids().collect();
        for document in std::mem::take(&mut old.documents) {
            let id = document.id(&old.namespace);
            let targets = arrivals.get(&id).filter(|_| !after.contains(&id)).into_iter().flatten();
            let targets =
                Vec::from_iter(targets.filter(|it| may_share_cluster(it) && may_move(old, &destinations[**it])));
            moved.extend(targets.iter().map(|index| ((id.clone(), **index), document.clone())));
            old.documents.extend(targets.is_empty().then_some(document));
        }
    }
    for ((_, index), document) in moved {
        if let Some(old) = pairs[index].previous.known() {
            old.documents.push(document);
        }
    }
}
