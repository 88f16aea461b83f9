//! The rules, which derive findings from the manifests (the [`Model`]) and from what the checks observed. Every
//! function here is pure.
//!
//! Each rule is a directory with its declaration, detection, fix, manual page and test cases, and has one line in the
//! registry below. The other files in this directory hold code that several rules share. `CONTRIBUTING.md` shows how to
//! add a rule.

mod basis;
mod case;
mod container_edits;
mod custom_kinds;
mod detection;
mod detector;
mod diagnosis;
mod evidence;
mod image_defects;
pub mod migration;
mod open_requests;
mod outcomes;
mod probes;
mod problems;
mod second_pod;
mod stop_times;
mod surge;
mod transition_findings;
mod upgrade_case;

#[cfg(test)]
mod deploy_tool_tests;
#[cfg(test)]
mod image_tests;
#[cfg(test)]
mod measurement_tests;
#[cfg(test)]
mod properties;
#[cfg(test)]
mod sign_tests;
#[cfg(test)]
mod tests;

use std::borrow::Cow;

use squall_application::{Failure, Plan, Versions};

pub use never_works::explains_failed_start;
pub use outcomes::broken_objects;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Deserializer, de};
use squall_manifest_model::Model;

use self::detection::Detection;
use crate::application::TracedFailure;
use crate::check::Check;
use crate::finding::Finding;
use crate::observation::Behavior;
use crate::rule::{Property, Rule};
use crate::upgrade::Transition;

/// Declares the module of each rule, and lists its `RULE` and its `DETECTORS`.
macro_rules! registry {
    ($($module:ident,)*) => {
        $(mod $module;)*

        const DETECTION: Detection = Detection(&[$($module::DETECTORS),*]);

        impl Rule {
            /// Every rule, in report order.
            pub const ALL: &[Self] = &[$($module::RULE),*];
        }
    };
}

// The rules are listed in report order. Put a new rule before `stuck` and `lost_requests`. Those two rules report any
// failure that the earlier rules do not explain.
registry! {
    refused,
    duplicate,
    not_deployed,
    pod_security,
    volatile_data,
    cannot_start,
    failed_calls,
    lost_quorum,
    unfinished_work,
    autoscaler_metric,
    new_requirement,
    dropped_setting,
    unexpanded_variable,
    missing_sub_path,
    template_error,
    service_link,
    heap_limit,
    file_owner,
    missing_capability,
    entry_point,
    lost_and_found,
    unmounted_claim,
    initial_setting,
    changing_host_name,
    concurrent_migration,
    bare_pod,
    on_delete,
    label_restart,
    api_access,
    closed_port,
    detached_route,
    shadowed_route,
    webhook_certificate,
    job_ttl,
    immutable_job,
    lost_data,
    immutable_field,
    helm_ownership,
    blocked_upgrade,
    renamed_workload,
    service_change,
    policy_change,
    removed_config,
    regenerated_secret,
    stale_config,
    broken_config,
    no_rollback,
    missing_program,
    run_as_non_root,
    file_capability,
    shell_signal,
    never_works,
    selector,
    target_port,
    not_ready_addresses,
    shared_selector,
    route,
    network_policy,
    readiness_gate,
    readiness,
    startup,
    deep_liveness,
    deep_readiness,
    pre_stop,
    grace_period,
    hook_program,
    container_exits_early,
    container_starts_late,
    kept_connections,
    long_requests,
    strategy,
    shared_disk,
    host_port,
    anti_affinity,
    surge_room,
    replicas,
    spread,
    one_zone,
    dead_node,
    autoscaled,
    budget,
    blocking_budget,
    min_ready,
    deadline,
    webhook,
    stuck,
    lost_requests,
    downtime,
    singleton,
    no_users,
    bad_version,
    node_failure,
    stateful_set_undo,
    quota,
    wrong_guess,
}

/// Returns the findings about one version of a target (a chart, an overlay or a group of manifests). `behaviors` has
/// one entry for each workload.
#[must_use]
pub fn find(model: &Model, behaviors: &[Behavior]) -> Vec<Finding> {
    DETECTION.of_target(model, behaviors)
}

/// Returns the findings that are specific to an upgrade or a rollback. Leaves out the findings that name none of
/// `checks`. `behaviors` has an entry for each new workload, and `others` are the findings about the new version alone.
pub fn find_in_upgrade(
    transition: &Transition<'_>,
    behaviors: &[Behavior],
    checks: &[Check],
    others: &[Finding],
) -> Vec<Finding> {
    let mut findings = DETECTION.of_both_directions(transition, behaviors, others);
    findings.retain(|finding| finding.checks.iter().any(|check| checks.contains(check)));
    findings
}

/// Returns the failures of an application that need no simulation, each with its rule.
pub fn evident_failures(versions: &Versions<'_>, plan: &Plan) -> Vec<(Rule, Failure)> {
    plan.evident_failures()
        .iter()
        .cloned()
        .filter_map(with_rule)
        .chain(DETECTION.of_versions(Rule::ALL, versions))
        .collect()
}

/// Pairs a failure with the rule that reports its outcome.
pub fn with_rule(failure: Failure) -> Option<(Rule, Failure)> {
    Some((outcomes::rule_of(Rule::ALL, failure.outcome)?, failure))
}

/// Whether an `ignore` entry for `rule` applies to a finding. The rule of an outcome also covers the signs that endanger
/// the outcome.
pub fn covers(rule: Rule, model: &Model, finding: &Finding) -> bool {
    finding.rule == rule
        || finding.failure.as_ref().is_some_and(|failure| rule.has(Property::Reports(failure.outcome)))
        || migration::earlier_names(model, finding).iter().any(|(earlier, _)| *earlier == rule)
}

/// Adds findings for `failures` to `findings`. The failures come from simulating all workloads together.
pub fn add_failures(model: &Model, failures: &[TracedFailure], findings: &mut Vec<Finding>) {
    outcomes::add(Rule::ALL, model, failures, findings);
}

/// Returns the upgrade findings that have a known cause in the manifests.
pub fn of_transition(transition: &Transition<'_>, behaviors: &[Behavior]) -> Vec<Finding> {
    DETECTION.of_upgrade(transition, behaviors)
}

#[cfg(test)]
impl Rule {
    /// Returns the rule with the identifier `id`.
    pub(crate) fn named(id: &str) -> Self {
        serde_json::from_value(id.into()).unwrap()
    }
}

impl<'de> Deserialize<'de> for Rule {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let id = String::deserialize(deserializer)?;
        Self::ALL.iter().copied().find(|rule| rule.id() == id).ok_or_else(|| {
            let ids: Vec<&str> = Self::ALL.iter().map(|rule| rule.id()).collect();
            de::Error::custom(format!("no rule is named {id:?}; there are: {}", ids.join(", ")))
        })
    }
}

impl JsonSchema for Rule {
    fn schema_name() -> Cow<'static, str> {
        "Rule".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        let rules: Vec<Schema> =
            Self::ALL.iter().map(|rule| json_schema!({"const": rule.id(), "description": rule.problem()})).collect();
        json_schema!({"description": "The identifier of a rule.", "type": "string", "oneOf": rules})
    }
}
