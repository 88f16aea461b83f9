//! Adjusts the findings about a workload of a custom kind. The rules treat such a workload like a built-in kind, such
//! as a Deployment. A finding or its remedy might not apply to the custom kind.

use squall_manifest_files::change::Change;
use squall_manifest_model::{Custom, Dialect, Method};

use super::case::Case;
use super::{budget, min_ready, replicas, strategy};
use crate::finding::{Finding, Remedy, Severity};
use crate::rule::{Property, Rule};

/// Replaces a proposed change with instructions, unless the custom kind is known to support the change. Also lowers an
/// error to advice if the kind's controller may prevent the problem.
pub fn qualify(case: &Case<'_>, mut finding: Finding) -> Finding {
    let Some(custom) = case.workload.custom.as_ref().filter(|_| finding.severity != Severity::Note) else {
        return finding;
    };
    let changes = match &finding.remedy {
        Remedy::Fix(fix) => fix.changes.as_slice(),
        Remedy::Decision { changes, .. } => changes,
        Remedy::None => &[],
    };
    let is_supported = changes.iter().all(|change| supports(case, custom, change));
    if !is_supported {
        let text = alternative(custom, finding.rule);
        finding = finding.with_decision(text, Vec::new());
    }
    let is_doubtful = !custom.has_selector
        || (!custom.has_strategy && finding.rule.has(Property::DependsOnStrategy))
        || (!is_supported && matches!(custom.dialect, Dialect::Unknown));
    if is_doubtful {
        let stand_in = case.workload.object.kind_name();
        finding.details.push(format!("this holds if its controller runs the pods as a {stand_in} does"));
    }
    finding.advice_if(is_doubtful)
}

fn supports(case: &Case<'_>, custom: &Custom, change: &Change) -> bool {
    let (document, pointer) = match change {
        Change::Set { document, pointer, .. }
        | Change::Remove { document, pointer }
        | Change::Move { document, to: pointer, .. } => (*document, pointer),
        // A budget with `maxUnavailable` blocks every drain unless the pods' owner has a `scale` subresource.
        Change::Add(_) => {
            return !change.adds("PodDisruptionBudget") || !matches!(custom.dialect, Dialect::Unknown);
        }
    };
    let is_written_number = case.model.document(document).number(pointer).is_some();
    document != case.workload.object.document || custom.has_field(pointer) || is_written_number
}

/// Returns instructions for the custom kind. They replace the change that `rule` would propose for a Deployment.
fn alternative(custom: &Custom, rule: Rule) -> String {
    let text = match &custom.dialect {
        Dialect::Rollout(rollout) if rollout.method == Method::Canary => {
            "A Rollout has no strategy Recreate. A canary without steps, with `maxSurge: 0` and `maxUnavailable: 1`, \
             stops an old pod first. With one pod, each rollout then costs an outage."
        }
        Dialect::Rollout(_) => {
            "This strategy runs a complete set of new pods beside the old ones. Make that possible, or use a canary \
             without `trafficRouting`, with `maxUnavailable: 1`."
        }
        Dialect::DeploymentConfig if rule == strategy::RULE => {
            "Use the strategy Rolling, if two versions can run side by side."
        }
        Dialect::Knative if rule == replicas::RULE => {
            "The annotation `autoscaling.knative.dev/min-scale: \"2\"` in the template keeps two pods running."
        }
        Dialect::Knative if rule == min_ready::RULE => {
            "Give a new revision only a small `percent` in `spec.traffic` at first."
        }
        Dialect::Unknown if rule == budget::RULE => {
            "Add a PodDisruptionBudget with a number in `minAvailable`, unless the controller creates one. \
             `maxUnavailable` works only if the kind has a `scale` subresource."
        }
        _ => return format!("{} Check first that this {} supports that.", rule.remedy(), custom.title()),
    };
    text.to_owned()
}
