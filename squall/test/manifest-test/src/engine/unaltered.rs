//! Finds the checks whose result a change cannot alter.
//!
//! Most changes give a workload a new image or new settings, neither of which a simulated container sees. A check of one version
//! then runs the same simulation for the old and the new manifests, so all of its findings exist already.

use std::collections::BTreeSet;

use squall_manifest_model::{Model, Workload};

use super::backend;
use crate::check::Check;
use crate::options::{Options, Selection};
use crate::plan::{Setup, ShapeFinder, Variant};

/// Returns each check that would run the same simulation for both versions, with the index of its workload.
pub fn checks(model: &Model, options: &Options) -> BTreeSet<(usize, Check)> {
    let is_wanted = options.selection == Selection::Altered && options.checks.contains(&Check::Upgrade);
    let Some((old, upgrade)) = model.old_version().zip(model.upgrade.as_ref()).filter(|_| is_wanted) else {
        return BTreeSet::new();
    };
    let setup = Setup { variant: Variant::Usual, backend: backend(model, options) };
    let [before, after] = [old, model].map(|it| (ShapeFinder::new(it), BTreeSet::from_iter(0..it.workloads.len())));
    let mut unaltered = BTreeSet::new();
    for (&index, &old_index) in &upgrade.predecessors {
        let (workload, predecessor) = (&model.workloads[index], &old.workloads[old_index]);
        // The workload must still be tested by its upgrade.
        if !Check::Upgrade.applies(model, workload) || severity_inputs(workload) != severity_inputs(predecessor) {
            continue;
        }
        for &check in options.checks.iter().filter(|it| it.applies(model, workload) && it.applies(old, predecessor)) {
            let shape = after.0.shape(index, &after.1, check, setup);
            if shape.is_some() && shape == before.0.shape(old_index, &before.1, check, setup) {
                unaltered.insert((index, check));
            }
        }
    }
    unaltered
}

/// Returns the facts with which the rules may judge the same simulation differently.
fn severity_inputs(workload: &Workload) -> impl PartialEq {
    let profile = &workload.profile;
    let guesses = [profile.role.is_guessed(), profile.has_users.is_guessed(), profile.allows_second_pod.is_guessed()];
    (workload.role, workload.is_exposed(), workload.is_back_end, workload.has_unknown_shutdown(), guesses)
}
