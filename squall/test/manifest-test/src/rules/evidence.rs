//! Limits the severity of a finding according to the strength of its evidence.

use squall_manifest_model::Model;

use super::case::Case;
use crate::finding::{Finding, Severity};
use crate::rule::Property;

/// Records the guesses and assumptions that a finding depends on. For example, if its rule has the property
/// `NeedsUsers`, the finding may depend on the guess that the app serves requests.
pub fn add_declared(case: &Case<'_>, mut finding: Finding) -> Finding {
    let profile = &case.workload.profile;
    let is_observed = !finding.checks.is_empty();
    if finding.rule.has(Property::NeedsUsers) && is_observed && profile.has_users.value {
        let condition = format!("the app serves requests ({})", profile.has_users.reason);
        finding = finding.resting_on(&profile.has_users, condition);
        if let Some(setting) = profile.is_data_store.setting.as_ref().filter(|_| case.only_resembles_data_store()) {
            let reason = &profile.is_data_store.reason;
            finding.details.push(format!("{reason}; if it is a data store, set `{setting}` in squall.yaml"));
        }
    }
    // A problem that was observed with the real program does not depend on any guess.
    if is_observed && case.runs_real_program() {
        finding.guesses.clear();
    }
    let cluster = &case.model.cluster;
    let is_described = cluster.is_stated() || !cluster.storage_classes.is_empty();
    if finding.rule.has(Property::DependsOnCluster) && is_described && finding.assumption.is_none() {
        finding.basis.get_or_insert_with(|| "the manifests, and the cluster that squall.yaml describes".to_owned());
    }
    finding
}

/// Lowers an error to advice if it rests on a guess, or if its rule is in preview. The findings of a rule that the
/// project file enforces are always errors.
pub fn decide_severity(model: &Model, mut finding: Finding) -> Finding {
    if finding.severity == Severity::Note {
        return finding;
    }
    // Some formats show only the message, so the conditions belong there.
    let conditions = Vec::from_iter(finding.guesses.iter().map(|guess| &*guess.condition)).join(", and if ");
    finding.message.extend((!conditions.is_empty()).then(|| format!("; this holds only if {conditions}")));
    let settings = finding.guesses.iter().filter_map(|guess| guess.setting.as_ref());
    finding.details.extend(settings.map(|setting| format!("to confirm that, set `{setting}` in squall.yaml")));
    if model.enforced_rules.contains(&finding.rule.id()) {
        return Finding { severity: Severity::Error, ..finding };
    }
    let is_uncertain = !finding.guesses.is_empty() || finding.rule.is_preview;
    finding.advice_if(is_uncertain)
}
