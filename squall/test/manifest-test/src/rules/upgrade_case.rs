//! The input of the upgrade rules, and helpers that build their findings.

use std::collections::BTreeSet;
use std::time::Duration;

use squall_manifest_files::target::TargetKind;
use squall_manifest_model::{Strategy, Workload};

use crate::check::Check;
use crate::finding::Finding;
use crate::observation::{Behavior, Observation};
use crate::rule::Rule;
use crate::upgrade::difference::{field_as_yaml, field_path};
use crate::upgrade::release::{Item, Key};
use crate::upgrade::transition::{Fate, Transition};

/// The number of changed fields that a finding lists.
const MAX_CHANGES: usize = 4;
/// The number of characters of a value that a finding shows.
const MAX_VALUE_LEN: usize = 80;

/// Everything that is known about an upgrade.
pub struct UpgradeCase<'a> {
    pub transition: &'a Transition<'a>,
    /// The check results of each workload of the new version.
    pub behaviors: &'a [Behavior],
    /// The check that the findings are about.
    pub check: Check,
}

impl UpgradeCase<'_> {
    /// Returns an error finding at the field `pointer` of `item`. `workload` is the index of the affected workload in
    /// the new version.
    pub fn finding(
        &self,
        rule: Rule,
        item: &Item<'_>,
        pointer: &str,
        workload: Option<usize>,
        message: String,
    ) -> Finding {
        let tool = self.transition.tool.title();
        let basis = match self.transition.is_version_bump {
            true => format!("the chart and a copy with the next chart and app version, deployed with {tool}"),
            false => format!("both versions of the manifests, deployed with {tool}"),
        };
        let finding = Finding::new(rule, item.key.to_string(), item.document.location(pointer), message);
        Finding { workload, checks: vec![self.check], ..finding }.with_basis(basis)
    }

    /// Returns the index of the workload that the object `new` defines.
    pub fn workload_of(&self, new: &Item<'_>) -> Option<usize> {
        self.transition.new.model.workloads.iter().position(|workload| workload.object.document == new.index)
    }

    /// Returns what happened in the check to a workload of the new version.
    pub fn observation(&self, workload: usize) -> Option<&Observation> {
        self.behaviors.get(workload)?.observations.get(&self.check)
    }

    /// Returns a message suffix such as ` (3 s outage)` for a workload of the new version. Without an outage, the
    /// suffix reports lost requests or a moment without a ready pod. It is empty if neither occurred.
    pub fn outage(&self, workload: Option<usize>) -> String {
        let Some(observation) = workload.and_then(|index| self.observation(index)) else { return String::new() };
        match observation.outage {
            Duration::ZERO if observation.lost() > 0 => format!(" ({} requests lost)", observation.lost()),
            Duration::ZERO if observation.had_no_ready_pod && observation.requests > 0 => {
                " (an outage unless the app starts before the old pods exit)".to_owned()
            }
            Duration::ZERO => String::new(),
            _ if observation.ends_in_outage => " (an outage that does not end)".to_owned(),
            outage => format!(" ({:.0} s outage)", outage.as_secs_f64().max(1.0)),
        }
    }

    /// Adds a caveat to `finding`: the problem occurs only after an earlier upgrade has left a Helm or Argo CD hook in
    /// the cluster. The manifests do not show whether the release was ever upgraded.
    pub fn if_upgraded_before(&self, mut finding: Finding) -> Finding {
        finding.details.push("the first upgrade after an installation is not affected".to_owned());
        finding.advice_if(!self.transition.is_version_bump)
    }

    /// Returns a hint if the manifests come from a kustomization. Kustomize can change a selector without any edit to
    /// the file that defines the selector.
    pub fn selector_hint(&self) -> Option<String> {
        let hint =
            "`commonLabels` in a kustomization changes selectors too; `labels` without `includeSelectors` does not";
        (self.transition.new.model.target.kind == TargetKind::Kustomization).then(|| hint.to_owned())
    }

    /// Returns the first words of a message about the deletion of `old`, such as `Helm deletes`.
    pub fn deletes(&self, old: &Item<'_>) -> String {
        match self.transition.fate(old) {
            Fate::Deleted if let Some(creator) = old.creator() => match self.transition.new.get(creator) {
                Some(_) => format!("the operator of {creator} deletes"),
                None => format!("by deleting {creator}, {} deletes", self.transition.tool_of(old).title()),
            },
            Fate::Deleted => format!("{} deletes", self.transition.tool_of(old).title()),
            Fate::Abandoned | Fate::Continued | Fate::Spared => "a deploy that prunes would delete".to_owned(),
        }
    }

    /// Downgrades `finding` to advice if the deploy tool does not actually delete `old`.
    pub fn if_deleted(&self, old: &Item<'_>, mut finding: Finding) -> Finding {
        let is_abandoned = self.transition.fate(old) == Fate::Abandoned;
        let tool = self.transition.tool_of(old).title();
        let hint = || format!("{tool} leaves {} in the cluster; if you deploy otherwise, set --deploy-tool", old.key);
        finding.details.extend(is_abandoned.then(hint));
        finding.advice_if(is_abandoned)
    }
}

/// Whether a rollout removes all old pods before it starts a new one.
pub fn stops_first(workload: &Workload) -> bool {
    workload.strategy == Strategy::Recreate
        || (workload.strategy == Strategy::InPlace && workload.has_one_pod())
        || workload.limits().is_some_and(|limits| limits.max_unavailable >= workload.replicas)
}

/// Describes changed fields, one per line: `spec.type: ClusterIP → NodePort`. The values of a Secret are left out.
pub fn describe_changes(old: &Item<'_>, new: &Item<'_>, pointers: &[String]) -> Vec<String> {
    let describe = |pointer: &String| {
        if new.key.is("Secret") && !["/type", "/immutable"].contains(&pointer.as_str()) {
            return format!("{} changes", field_path(pointer));
        }
        let [before, after] = [old, new].map(|item| describe_value(field_as_yaml(item, pointer)));
        format!("{}: {before} → {after}", field_path(pointer))
    };
    let more = pointers.len().checked_sub(MAX_CHANGES).filter(|more| *more > 0).map(|more| format!("and {more} more"));
    pointers.iter().take(MAX_CHANGES).map(describe).chain(more).collect()
}

fn describe_value(yaml: Option<String>) -> String {
    let text = yaml.unwrap_or_else(|| "(not set)".to_owned());
    match text.char_indices().nth(MAX_VALUE_LEN) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text,
    }
}

/// Returns the first changed field that is present in `new`. A finding can then point to an existing line.
pub fn changed_line<'a>(new: &Item<'_>, pointers: &'a [String]) -> &'a str {
    let present = pointers.iter().find(|pointer| new.has(pointer));
    present.or(pointers.first()).map_or("", String::as_str)
}

/// Whether the deploy tool updates or deletes `object` only after it has rolled out `workload`.
pub fn changes_after(transition: &Transition<'_>, object: &Key, workload: &Workload) -> bool {
    let tool = transition.tool;
    let stage = match transition.new.get(object) {
        Some(new) => tool.stage(new),
        None => transition.old.get(object).map(|old| tool.deletion_stage(old)),
    };
    tool.waits_for_workloads() && stage > tool.stage(transition.new.of(workload))
}

/// Returns the names of the PVCs that a workload's first pod uses.
pub fn claims(workload: &Workload) -> BTreeSet<String> {
    let templates = workload.fields.claim_templates.iter();
    let own = templates.map(|claim| format!("{}-{}-0", claim.name, workload.object.name));
    workload.claims().map(str::to_owned).chain(own).collect()
}
