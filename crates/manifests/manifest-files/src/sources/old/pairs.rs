//! Prepares the old and the new version of each [target](crate::target) for the test.
//!
//! Each chart is rendered as an upgrade. Each target also *borrows* the objects that it needs, such as its Namespace:
//! it gets copies of them from other targets.

use std::collections::HashMap;

use futures_util::FutureExt;

use super::pairing::{Pair, Previous};
use super::removals;
use super::tree::OldTree;
use crate::sources::helm::Redeploy;
use crate::sources::surroundings::Offers;
use crate::sources::version::Version;
use crate::sources::{helm, tool};
use crate::target::Input;

/// Renders the upgrade of each pair, and adds the borrowed objects to both versions.
pub async fn complete(pairs: &mut [Pair], version: &Version, tree: &OldTree) {
    let upgrades = pairs.iter_mut().map(|pair| {
        let is_named = !tree.is_revision() && version.requests.get(&pair.new.name).is_some_and(|it| it.is_new);
        render_upgrade(pair, if is_named { Redeploy::Tested } else { Redeploy::Ignored }, tree).boxed()
    });
    tool::run_concurrently(upgrades.collect()).await;
    pairs.iter_mut().for_each(removals::reject_empty_chart);
    share(pairs);
}

/// Renders the chart of a new version as an upgrade from the old version.
async fn render_upgrade(pair: &mut Pair, redeploy: Redeploy, tree: &OldTree) {
    let workspace = &tree.workspace;
    if let Previous::NotCompared(Some(old)) = &pair.previous
        && let Err(error) = helm::explain_error(&mut pair.new, old, workspace).await
    {
        pair.new.assumptions.push(format!("the cause of the chart's error was not searched: {error:#}"));
    }
    let Previous::Known(old) = &mut pair.previous else { return };
    let disposals: HashMap<_, _> = old.ids().zip(old.documents.iter().map(|it| it.disposal.clone())).collect();
    if let Err(error) = helm::render_pair(&mut pair.new, old, redeploy, workspace).await {
        pair.new.assumptions.push(format!("the chart keeps its generated values: {error:#}"));
    }
    match helm::lost_values(&pair.new, old, workspace).await {
        Ok(lost) => pair.new.lost_values = lost,
        Err(error) => pair.new.assumptions.push(format!("the chart still reads all of your values: {error:#}")),
    }
    // Check how a new chart treats the user's existing values. Skip this check if the tested commits edit the chart
    // itself, because their author knows what changed.
    let is_edited = tree.is_revision() && matches!(&pair.new.input, Input::Chart(chart) if chart.path.is_dir());
    if !is_edited && let Err(error) = helm::examine_new_chart(&mut pair.new, old, workspace).await {
        pair.new.assumptions.push(format!("the new chart keeps your settings: {error:#}"));
    }
    // The calls above may have replaced the old documents. Restore `disposal`, which says whether Flux or Argo CD
    // deletes or orphans an object.
    for document in &mut old.documents {
        document.disposal = disposals.get(&document.id(&old.namespace)).cloned().flatten();
    }
}

/// Adds the borrowed objects to each target. An object that one version needs is added to the other version too, where
/// available.
fn share(pairs: &mut [Pair]) {
    // Objects are borrowed from the targets with the most similar names. A target's name changes when its directory
    // moves. Use the new name for both versions, so that they borrow from the same targets.
    for Pair { new, previous } in pairs.iter_mut() {
        if let Previous::Known(old) = previous {
            old.name.clone_from(&new.name);
        }
    }
    let new_offers = Offers::of(pairs.iter().map(|pair| &pair.new));
    let old_offers = Offers::of(pairs.iter().map(|pair| match &pair.previous {
        Previous::Known(old) => old,
        // If the old version is unknown, use the new one. Otherwise this target's objects would look new to the targets
        // that borrow them.
        Previous::Unreadable(_) | Previous::NotCompared(_) => &pair.new,
    }));
    for Pair { new, previous } in pairs.iter_mut().filter(|pair| !pair.new.documents.is_empty()) {
        let Previous::Known(old) = previous else {
            new_offers.lend(new, &[]);
            continue;
        };
        let [after, before] = [&*new, &**old].map(|target| target.documents.clone());
        new_offers.lend(new, &before);
        if !before.is_empty() {
            old_offers.lend(old, &after);
        }
    }
}
