//! Finds a new claim that blocks its Argo CD sync wave. The wave waits until the claim is bound, but with
//! `WaitForFirstConsumer`, the claim waits for a pod of a later wave.

use squall_manifest_model::Details;

use super::declaration::RULE;
use crate::finding::Finding;
use crate::rules::upgrade_case::UpgradeCase;
use crate::upgrade::Item;

pub fn pending(case: &UpgradeCase<'_>) -> Vec<Finding> {
    let (transition, tool) = (case.transition, case.transition.tool);
    let is_added = |item: &&Item<'_>| {
        tool.waits_for_workloads() && item.lender.is_none() && transition.old.get(&item.key).is_none()
    };
    transition.new.items().filter(is_added).filter_map(|item| blocked_wave(case, item)).collect()
}

fn blocked_wave(case: &UpgradeCase<'_>, item: &Item<'_>) -> Option<Finding> {
    let (release, tool) = (&case.transition.new, case.transition.tool);
    let claim = item.content.claim().filter(|it| it.spec.volume_name.is_empty() && it.class.as_deref() != Some(""))?;
    let users = release.items().filter(|user| user.needs().iter().any(|need| need.object == item.key));
    let user = users.min_by_key(|user| tool.stage(user)).filter(|user| tool.stage(user) > tool.stage(item))?;
    let class = release.items().find(|other| {
        let Details::StorageClass(class) = &other.content.details else { return false };
        claim.class.as_ref().map_or(class.is_default, |name| *name == class.name)
    });
    if class.is_some_and(|class| class.text("/volumeBindingMode") != "WaitForFirstConsumer") {
        return None;
    }
    let message =
        format!("the sync hangs: its wave waits for this claim, which waits for a pod of {} in a later wave", user.key);
    let mut finding = case.finding(RULE, item, "/metadata/annotations", None, message).caused_by("pending");
    let condition = "this applies if its StorageClass has `volumeBindingMode: WaitForFirstConsumer`";
    finding.details.extend(class.is_none().then(|| condition.to_owned()));
    Some(finding.advice_if(class.is_none()).with_decision("Put the claim into the wave of its pod.", Vec::new()))
}
