//! Accounts for what a change does to the parts that cannot be rendered, and to template lines that no values reach.

use std::collections::{BTreeMap, HashSet};
use std::path::Path;

use squall_objects::ObjectId;

use super::pairing::{Pair, Previous};
use crate::gap::{Cause, Gap};
use crate::sources::workspace::Workspace;
use crate::sources::{helm, paths};
use crate::target::{Input, Target, UnknownPart};

/// Returns whether the change adds or edits an unknown part.
pub fn is_changed(part: &UnknownPart, previous: &Previous) -> bool {
    !matches!(previous, Previous::Known(old) if old.unknown.iter().any(|it| it.inputs == part.inputs))
}

/// Drops the removed objects of a target that has gained an unknown part, because they may have moved into it. That part is a
/// new gap, so the change cannot pass. In any other case, an object that is not seen elsewhere counts as deleted.
pub fn spare_moved_objects(Pair { new, previous }: &mut Pair) {
    if let Some(Target { documents, namespace, .. }) =
        previous.known().filter(|old| old.unknown.len() < new.unknown.len())
    {
        let kept: HashSet<ObjectId> = new.ids().collect();
        documents.retain(|it| kept.contains(&it.id(namespace)));
    }
}

/// Lists the changed template lines that no target renders.
pub async fn unrendered_lines(pairs: &[Pair], workspace: &Workspace) -> Vec<Gap> {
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
    all.into_iter().map(|skipped| Cause::NotRendered.of(skipped)).collect()
}
