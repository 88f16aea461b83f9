//! Prepares the old and the new version of each [target](crate::target) for the test.
//!
//! Each chart is rendered as an upgrade. Each target also *borrows* the objects that it needs, such as its Namespace:
//! it gets copies of them from other targets.

use std::collections::HashMap;
use std::sync::Arc;

use futures_util::FutureExt;

use super::pairing::{Pair, Previous};
use super::tree::OldTree;
use super::{removals, unknown};
use crate::sources::helm::Redeploy;
use crate::sources::identity::have_same_objects;
use crate::sources::surroundings::Offers;
use crate::sources::version::Version;
use crate::sources::{helm, surroundings, tool};
use crate::target::{Input, OtherVersion, Target};

/// Renders the upgrade of each pair, and adds the borrowed objects to both versions.
pub async fn complete(pairs: &mut [Pair], version: &Version, definitions: &Target, tree: &OldTree) {
    let upgrades = pairs.iter_mut().filter(|pair| matches!(pair.new.input, Input::Chart(_))).map(|pair| {
        let is_named = !tree.is_revision() && version.records.get(&pair.new.name).is_some_and(|it| it.request.is_new);
        render_upgrade(pair, if is_named { Redeploy::Tested } else { Redeploy::Ignored }, tree).boxed()
    });
    tool::run_concurrently(upgrades.collect()).await;
    for pair in pairs.iter_mut() {
        unknown::spare_moved_objects(pair);
        removals::reject_empty_chart(pair);
    }
    let operators = &version.settings.operators;
    surroundings::add_products(pairs.iter_mut().map(|pair| &mut pair.new).collect(), operators);
    surroundings::add_products(pairs.iter_mut().filter_map(|pair| pair.previous.known()).collect(), operators);
    share(pairs, &Offers::to_everyone(definitions), version);
}

/// Returns whether a target has changed, or has to be tested although its objects are the same.
pub fn needs_test(new: &Target, old: &Target, version: &Version) -> bool {
    !have_same_objects(new, old)
        || !old.errors.is_empty()
        || !new.objections.is_empty()
        || old.documents.iter().any(|document| document.deletion().is_some())
        || version.records.get(&new.name).is_some_and(|record| record.request.is_new)
        || new.refusal.as_ref().is_some_and(|it| it.is_caused_by_change)
        || new.documents.iter().any(|it| it.is_install_only)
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
fn share(pairs: &mut [Pair], definitions: &Offers, version: &Version) {
    // The names of a target and of its environment change when a directory moves. Use the new names for both versions,
    // so that they borrow from the same targets.
    for Pair { new, previous } in pairs.iter_mut() {
        if let Previous::Known(old) = previous {
            old.name.clone_from(&new.name);
            old.environment.clone_from(&new.environment);
        }
    }
    let new = Vec::from_iter(pairs.iter().map(|pair| &pair.new));
    let old = Vec::from_iter(pairs.iter().map(|pair| match &pair.previous {
        Previous::Known(old) => old,
        // If the old version is unknown, use the new one. Otherwise this target's objects would look new to the targets
        // that borrow them.
        Previous::Unreadable(_) | Previous::NotCompared(_) => &pair.new,
    }));
    let policies = Offers::policy_text(&[new.as_slice(), &old].concat());
    let [new_offers, old_offers] = [new, old].map(|targets| Offers::of(&targets, policies.as_deref()));
    let has_same_offers = new_offers.has_same_objects(&old_offers);
    for Pair { new, previous } in pairs.iter_mut().filter(|pair| !pair.new.documents.is_empty()) {
        let Some(old) = previous.known().filter(|old| !old.documents.is_empty()) else {
            [&new_offers, definitions].iter().for_each(|offers| offers.lend(new, &[]));
            continue;
        };
        if has_same_offers && !needs_test(new, old, version) {
            continue;
        }
        new_offers.lend(new, &old.documents);
        old_offers.lend(old, &new.documents);
        new_offers.lend(new, &old.documents);
        definitions.lend(new, &old.documents);
        definitions.lend(old, &new.documents);
    }
}

impl Target {
    /// Returns this version as an upgrade from `old`, without what was found in a comparison with any other version.
    #[must_use]
    pub fn replacing(&self, old: &Self) -> Self {
        let old = Self { other_version: None, objections: Vec::new(), ..old.clone() };
        Self {
            objections: crate::operators::unreadable_seals(self, std::slice::from_ref(&old)),
            other_version: Some(OtherVersion::Previous(Arc::new(old))),
            refusal: None,
            lost_values: Vec::new(),
            ..self.clone()
        }
    }
}
