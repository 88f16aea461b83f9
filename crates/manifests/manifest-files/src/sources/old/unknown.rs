//! Accounts for what a change does to the parts that cannot be rendered, and to template lines that no values reach.

use std::collections::{BTreeMap, HashSet};
use std::path::Path;

use squall_objects::ObjectId;

use super::pairing::{Pair, Previous};
use crate::sources::workspace::Workspace;
use crate::sources::{helm, paths};
use crate::target::{Input, Skipped, Target, UnknownPart, may_share_cluster};

/// The kinds that often move from one target to another.
const SHARED_KINDS: [&str; 4] = ["ConfigMap", "Secret", "Service", "ServiceAccount"];

/// Returns whether the change adds or edits an unknown part.
pub fn is_changed(part: &UnknownPart, previous: &Previous) -> bool {
    !matches!(previous, Previous::Known(old) if old.unknown.iter().any(|it| it.inputs == part.inputs))
}

/// Drops the old objects that may have moved into something unknown, so that they do not count as deleted. `unrendered` has
/// the environments of the changed targets that cannot be rendered at all.
pub fn spare_moved_objects(pair: &mut Pair, unrendered: &[Option<String>]) {
    let has_own = pair.new.unknown.iter().any(|part| is_changed(part, &pair.previous));
    let has_neighbor = unrendered.iter().any(|it| may_share_cluster(it.as_ref(), pair.new.environment.as_ref()));
    if let Previous::Known(old) = &mut pair.previous
        && (has_own || has_neighbor)
    {
        let kept: HashSet<ObjectId> = pair.new.ids().collect();
        let Target { documents, namespace, .. } = &mut **old;
        documents.retain(|it| kept.contains(&it.id(namespace)) || !(has_own || SHARED_KINDS.contains(&it.kind())));
    }
}

/// Lists the changed template lines that no target renders.
pub async fn unrendered_lines(pairs: &[Pair], workspace: &Workspace) -> Vec<Skipped> {
    let mut charts: BTreeMap<&Path, (Option<&Path>, Vec<&Target>)> = BTreeMap::new();
    for Pair { new, previous } in pairs.iter().filter(|pair| pair.new.errors.is_empty()) {
        let Input::Chart(chart) = &new.input else { continue };
        let (old_copy, targets) = charts.entry(&chart.path).or_default();
        targets.push(new);
        if let Previous::Known(old) = previous
            && let Input::Chart(old) = &old.input
            && old.copy != chart.copy
        {
            *old_copy = Some(&old.copy);
        }
    }
    let mut all = Vec::new();
    for (path, (old, targets)) in charts {
        let Some(old) = old.filter(|_| path.is_dir()) else { continue };
        all.extend(helm::unrendered_changes(path, old, &targets, workspace).await.unwrap_or_else(|error| {
            vec![paths::skipped("the unused template lines of", path, format!("they cannot be found: {error:#}"))]
        }));
    }
    all
}
