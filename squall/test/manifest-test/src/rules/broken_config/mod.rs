//! The rule `broken-config`.

use std::collections::BTreeSet;

use squall_manifest_files::config::{self, Damage, Texts};
use squall_manifest_files::target::LostValue;

use crate::check::Check;
use crate::finding::Finding;
use crate::rule::{Declaration, Proof, Rule};
use crate::rules::detector::Detector;
use crate::rules::upgrade_case::UpgradeCase;
use crate::upgrade::Item;
use crate::upgrade::difference::is_unchanged;

pub const RULE: Rule = Rule(&Declaration {
    id: "broken-config",
    problem: "An upgrade damages a setting or a file, or its chart no longer reads one of your values.",
    remedy: "Compare the rendered versions, and correct the template or your values.",
    page: include_str!("page.md"),
    checks: &[Check::Upgrade],
    proof: Proof::Manifests,
    is_preview: true,
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Upgrade(lost_values), Detector::Upgrade(damaged)];

/// The maximum number of problems that a finding lists besides the first.
const MAX_FURTHER: usize = 4;

/// Reports the user's Helm values that the new chart ignores, all in one finding.
fn lost_values(case: &UpgradeCase<'_>) -> Vec<Finding> {
    let Some((first, others)) = case.transition.new.model.target.lost_values.split_first() else { return Vec::new() };
    let describe = |LostValue { path, object, .. }: &LostValue| match object {
        Some(object) => format!("your value `{path}` no longer reaches {object}"),
        None => format!("your value `{path}` has an effect in the old chart, but none in the new one"),
    };
    let finding = Finding::new(RULE, String::new(), first.location.clone(), describe(first)).caused_by(&first.path);
    let text = "Look for its new name or its new condition in the chart's `values.yaml` and release notes.";
    let finding = Finding { details: others.iter().map(describe).collect(), checks: vec![case.check], ..finding };
    vec![
        finding
            .with_basis("both charts, rendered with and without the value")
            .advice_if(true)
            .with_decision(text, Vec::new()),
    ]
}

/// Reports each object with a malformed setting or file. A problem that several objects share is reported only once.
fn damaged(case: &UpgradeCase<'_>) -> Vec<Finding> {
    let transition = case.transition;
    let mut seen = BTreeSet::new();
    let findings = transition.applied().filter_map(|new| {
        let old = transition.counterpart(new);
        if is_unchanged(old, Some(new)) && new.install_only_keys.is_empty() {
            return None;
        }
        let mut all = config::damages(&old.map(settings).unwrap_or_default(), &settings(new));
        all.extend(new.install_only_keys.iter().map(|key| empty_in_upgrade(new, key)));

        let describe = |damage: &Damage| format!("{} {}", damage.subject, damage.problem);
        all.retain(|damage| seen.insert(describe(damage)));
        let (first, others) = all.split_first()?;
        let finding = case.finding(RULE, new, &first.pointer, None, describe(first)).caused_by(&first.subject);
        let text = "Compare this text in both rendered versions. If the change is not meant, correct its template or its values.";
        let details = others.iter().take(MAX_FURTHER).map(describe).collect();
        Some(Finding { details, ..finding }.advice_if(true).with_decision(text, Vec::new()))
    });
    findings.collect()
}

/// Returns the fields that a program interprets, such as `args` and `env`. The other fields of built-in kinds are left
/// out, because Kubernetes itself interprets them.
fn settings(item: &Item<'_>) -> Texts {
    let fields = ["/annotations/", "/args", "/caBundle", "/command", "/data/", "/env/", "/host", "/stringData/"];
    let mut texts = config::texts(item);
    texts.retain(|path, text| {
        // Skip random values, because they could produce different findings in each run.
        let is_random =
            (item.regenerated.contains(path) || item.regenerated_texts.contains(path)) && !text.value.contains('\n');
        !is_random
            && ((item.object.is_none() && item.pods().is_none())
                || fields.iter().any(|field| text.pointer.contains(field)))
    });
    texts
}

fn empty_in_upgrade(secret: &Item<'_>, key: &str) -> Damage {
    let problem = "gets a value in an installation, but none when the chart is rendered over the installed release";
    Damage { pointer: secret.data_pointer(key), subject: format!("`{key}`"), problem: problem.to_owned() }
}
