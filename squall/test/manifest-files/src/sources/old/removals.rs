//! Finds the changes that the tests of the new [targets](crate::target) would miss: removed manifests, and changes to
//! sync objects. A *sync object* is an `Application` or a Flux `Kustomization` that applies a directory.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::path::Path;

use squall_objects::ObjectId;

use super::pairing::{Pair, Previous, TargetKey};
use super::tree::OldTree;
use crate::gap::{Cause, Gap};
use crate::sources::version::Version;
use crate::sources::{gitops, helm, paths, workload};
use crate::target::{Document, Input, ReadError, Skipped};

/// Adds an error if a chart had objects in the old version, but renders nothing in the new version.
pub fn reject_empty_chart(Pair { new, previous }: &mut Pair) {
    let (Input::Chart(chart), Previous::Known(old)) = (&new.input, previous) else { return };
    let Some(main) = workload::main_document(old).filter(|_| new.documents.is_empty() && new.delegated.is_empty())
    else {
        return;
    };
    let definition = helm::definition_file(&chart.path);
    new.errors.push(ReadError {
        location: chart.release_object.as_ref().map_or_else(|| paths::first_line(&definition), |it| it.location("")),
        message: format!(
            "the chart now renders nothing, so an upgrade deletes the whole release, including {}\n\
             Check the conditions around its templates. To remove the release on purpose, remove the chart.",
            main.title()
        ),
    });
}

/// Returns two kinds of untested changes: the removal of an unreadable manifest, and any change to a sync object.
pub fn untested(new: &Version, old: &Version, tree: &OldTree) -> Vec<Gap> {
    let removal = |it: &Skipped| {
        let location = tree.locate(&it.location);
        let reason = format!("the old version cannot be read: {}", tree.describe(&it.reason));
        Cause::NoOldVersion.of(Skipped {
            what: format!("the removal of {}", tree.describe(&it.what)),
            location,
            reason,
        })
    };
    let is_gone = |it: &&Skipped| tree.to_new(Path::new(&it.location.file)).symlink_metadata().is_err();
    let names = new.targets.iter().map(|target| &target.name).chain(new.unrendered.keys());
    let remaining: HashSet<TargetKey> = names.map(|name| TargetKey::of(name)).collect();
    let unrendered = old.unrendered.iter().filter(|(name, _)| !remaining.contains(&TargetKey::of(name)));
    let mut all: Vec<Gap> =
        unrendered.map(|(_, it)| it).chain(old.skipped.iter().filter(is_gone)).map(removal).collect();

    let (before, after) = (syncs(old), syncs(new));
    let skip = |change: &str, document: &Document| {
        let location = tree.locate(&document.location(""));
        let reason = "Squall tests the objects in the work tree, not from which revision and when a cluster gets them"
            .to_owned();
        Cause::NoCheck.of(Skipped { what: format!("{change} {}", document.title()), location, reason })
    };
    let reported: BTreeSet<_> = new.skipped.iter().map(|skipped| &skipped.location).collect();
    for (id, document) in
        after.iter().filter(|(_, document)| reported.is_empty() || !reported.contains(&document.location("")))
    {
        all.extend(match before.get(id) {
            Some(old) => (old.json != document.json).then(|| skip("the change to", document)),
            None => is_unresolved(new, document).then(|| skip("the addition of", document)),
        });
    }
    all.extend(
        before
            .iter()
            .filter(|(id, it)| !after.contains_key(id) && is_unresolved(old, it))
            .map(|(_, it)| skip("the removal of", it)),
    );
    all
}

/// Returns whether Squall cannot compute the objects that a sync object deploys.
fn is_unresolved(version: &Version, sync: &Document) -> bool {
    let id = sync.id("");
    version.records.values().any(|record| record.unresolved.contains(&id))
}

/// Returns the sync objects of a version, by target and object ID.
fn syncs(version: &Version) -> HashMap<(TargetKey, ObjectId), &Document> {
    let all = version.targets.iter().flat_map(|target| target.delegated.iter().map(move |it| (target, it)));
    let is_release =
        |target: &str, document: &Document| version.records.contains_key(&gitops::release_name(target, document));
    let syncs = all.filter(|(target, document)| gitops::is_sync(document) && !is_release(&target.name, document));
    syncs.map(|(target, it)| ((TargetKey::of(&target.name), it.id(&target.namespace)), it)).collect()
}
