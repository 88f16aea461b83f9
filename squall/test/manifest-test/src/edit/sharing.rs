//! Finds the fixes that can be made once in a *base*: the common base of several overlays, or a chart's default values.
//!
//! Each overlay or chart release that is tested is a *target*.

use std::cell::OnceCell;
use std::collections::BTreeMap;
use std::path::Path;

use squall_manifest_files::rewrite::{FileChanges, Files, real_path};
use squall_manifest_files::sources::overlays_by_file;
use squall_manifest_files::target::Input;

use super::selection::Selection;

/// One edit of a base. Each target that uses the base has an entry, which maps the target's index to the index of its
/// own fix.
pub type SharedFix = BTreeMap<usize, usize>;

/// Returns the edits to make in bases. A base is edited only if all targets that use it need the edit. `root` is the
/// directory of the project.
pub fn shared_fixes(selections: &[Selection<'_>], root: &Path, files: &mut Files) -> Vec<SharedFix> {
    let mut groups: Vec<(Vec<FileChanges>, SharedFix)> = Vec::new();
    for (target, selection) in selections.iter().enumerate() {
        for fix in 0..selection.fixes.len() {
            let Some(changes) = selection.translator.changes_in_base(fix, files) else { continue };
            // A group holds at most one fix per target. If one chart value fixes several workloads of a target, each of
            // those fixes needs its own group.
            match groups.iter_mut().find(|(known, group)| is_same(known, &changes) && !group.contains_key(&target)) {
                Some((_, group)) => drop(group.insert(target, fix)),
                None => groups.push((changes, [(target, fix)].into())),
            }
        }
    }
    let overlays = OnceCell::new();
    let has_all_users = |group: &SharedFix, file: &Path| {
        // If the project cannot be searched, its overlays are unknown, and each target gets its own edit.
        let Ok(overlays) = overlays.get_or_init(|| overlays_by_file(root, &selections[0].model.target.boundary)) else {
            return false;
        };
        let users = overlays.get(file).cloned().unwrap_or_default();
        let mut untested = users.clone();
        for (index, target) in selections.iter().map(|selection| &selection.model.target).enumerate() {
            let is_user = match &target.input {
                Input::Chart(input) => file.starts_with(real_path(&input.path)),
                Input::Overlay(directory) => {
                    untested.remove(&real_path(directory)) || users.contains(&real_path(directory))
                }
                Input::Files | Input::Generated => false,
            };
            let mut sources = target.own_documents().map(|document| Path::new(&document.file));
            if !group.contains_key(&index)
                && (is_user || sources.any(|it| it.file_name() == file.file_name() && real_path(it) == file))
            {
                return false;
            }
        }
        untested.is_empty()
    };
    groups.retain(|(changes, group)| {
        let own = Vec::from_iter(group.iter().map(|(target, fix)| selections[*target].proposals.get(fix)));
        let is_made_once =
            own.windows(2).all(|pair| pair[0].zip(pair[1]).is_some_and(|(one, next)| is_same(one, next)));
        !is_made_once && changes.iter().all(|it| has_all_users(group, &it.file.real))
    });
    groups.into_iter().map(|(_, group)| group).collect()
}

fn is_same(one: &[FileChanges], other: &[FileChanges]) -> bool {
    one.iter().map(|it| (&it.file.real, &it.changes)).eq(other.iter().map(|it| (&it.file.real, &it.changes)))
}
