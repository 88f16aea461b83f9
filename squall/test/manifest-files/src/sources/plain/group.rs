//! Merges units (usually directories of manifests) into groups, each of which becomes a [target](crate::target).
//!
//! Two units are merged if an object in one refers to an object in the other. The closest directories are merged first.
//! A reference never merges two units that define the same object.

use std::collections::{BTreeSet, HashSet};
use std::path::{Path, PathBuf};

use squall_collections::Order;
use squall_objects::ObjectId;

use super::links;
use super::unit::{Unit, identity};

/// The units of one target.
#[derive(Debug, Default)]
pub struct Group {
    /// The indexes of the group's own units. No unit is a member of two groups.
    pub members: BTreeSet<usize>,
    /// The indexes of the units that this group borrows. Such a unit has no workloads, and other groups may use it too.
    /// An example is the shared configuration of `dev` and `prod`.
    pub borrowed: BTreeSet<usize>,
    identities: HashSet<ObjectId>,
}

struct Groups {
    /// The groups by index. A group that was merged into another one is left empty.
    groups: Vec<Group>,
    /// The index of the group of each unit.
    group_of: Vec<usize>,
}

/// Merges units into groups. If the user named both files and directories, the named files are merged with the group of
/// each directory in `named_directories`.
pub fn group<'a>(units: &'a [Unit], named_directories: &[PathBuf], namespace: &'a str) -> Vec<Group> {
    let identities = |unit: &'a Unit| unit.documents().filter_map(|document| identity(document, namespace));
    let single_unit_group =
        |(index, unit)| Group { members: [index].into(), identities: identities(unit).collect(), ..Group::default() };
    let mut all = Groups {
        groups: units.iter().enumerate().map(single_unit_group).collect(),
        group_of: (0..units.len()).collect(),
    };
    let links = links::find(units);
    for link in links.iter().filter(|link| !link.is_shared) {
        if !all.conflict(link.consumer, link.provider) {
            all.merge(link.consumer, link.provider);
        }
    }
    if let Some(named) = units.iter().position(|unit| unit.is_named) {
        for directory in named_directories {
            if let Some(unit) = all.main_unit(units, directory) {
                all.merge(named, unit);
            }
        }
    }
    let mut lent = HashSet::new();
    for link in links.iter().filter(|link| !units[link.provider].has_workloads) {
        let group = &mut all.groups[all.group_of[link.consumer]];
        let provided = || identities(&units[link.provider]);
        let is_new = !group.members.contains(&link.provider) && !group.borrowed.contains(&link.provider);
        if is_new && !provided().any(|identity| group.identities.contains(&identity)) {
            group.identities.extend(provided());
            group.borrowed.insert(link.provider);
            if group.members.iter().any(|member| units[*member].has_workloads) {
                lent.insert(link.provider);
            }
        }
    }
    // If a group with workloads has borrowed a unit, the unit is tested with that group. Such a unit gets its own
    // target only when the user named it, or when it has errors to report.
    let is_needed = |member: &usize| {
        let unit = &units[*member];
        !lent.contains(member) || unit.is_named || unit.files.iter().any(|file| !file.errors.is_empty())
    };
    all.groups.retain(|group| group.members.iter().any(is_needed));
    all.groups
}

impl Groups {
    fn conflict(&self, left: usize, right: usize) -> bool {
        let left = self.group_of[left];
        let right = self.group_of[right];
        left != right && !self.groups[left].identities.is_disjoint(&self.groups[right].identities)
    }

    /// Moves the smaller group into the larger one, which keeps the total work near-linear.
    fn merge(&mut self, left: usize, right: usize) {
        let mut pair = [self.group_of[left], self.group_of[right]];
        pair.order_by_key(|group| self.groups[*group].identities.len() + self.groups[*group].members.len());
        let [smaller, larger] = pair;
        if smaller != larger {
            let moved = std::mem::take(&mut self.groups[smaller]);
            moved.members.iter().for_each(|member| self.group_of[*member] = larger);
            self.groups[larger].members.extend(moved.members);
            self.groups[larger].identities.extend(moved.identities);
        }
    }

    /// Returns the unit that represents `directory`.
    ///
    /// This is the unit with the directory's own files. If there is no such unit, it is the first unit below the
    /// directory, provided that all units below the directory are in one group.
    fn main_unit(&self, units: &[Unit], directory: &Path) -> Option<usize> {
        let directory = directory.strip_prefix(".").unwrap_or(directory);
        let is_below = |index: &usize| !units[*index].is_named && units[*index].path.starts_with(directory);
        let below: Vec<usize> = (0..units.len()).filter(is_below).collect();
        let first = *below.first()?;
        let is_one_group = below.iter().all(|unit| self.group_of[*unit] == self.group_of[first]);
        (units[first].path == directory || is_one_group).then_some(first)
    }
}
