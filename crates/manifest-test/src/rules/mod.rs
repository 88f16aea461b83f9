//! Derives findings from the model and the observations. Every function here is pure.
//!
//! A rule proposes a fix only if the change preserves everything that the manifest did, and is safe on any cluster.
//! Otherwise the rule describes the decision that the user has to make. The modules group the rules by topic, and the
//! doc comment of each rule function states the problem that it reports.

mod admission;
mod argo;
mod availability;
mod basis;
mod budgets;
mod connections;
mod container_edits;
mod custom_kinds;
mod early_exit;
mod edges;
mod image;
mod late_start;
mod missing_program;
mod placement;
mod pod_security;
mod probes;
mod rollouts;
mod selection;
mod services;
mod shutdown;
mod unavoidable;
mod unexplained;

#[cfg(test)]
mod container_tests;
#[cfg(test)]
mod custom_kind_tests;
#[cfg(test)]
mod image_tests;
#[cfg(test)]
mod properties;
#[cfg(test)]
mod tests;

use serde_json::Value;
use squall_referee::evidence::CauseKind;

pub use image::explains_failed_start;

use crate::change::Change;
use crate::check::Check;
use crate::finding::{Finding, Remedy, Symptom};
use crate::model::{Field, Model, Problem, ProblemKind, Role, Singleton, Workload};
use crate::observation::Behavior;
use crate::rule::Rule;

/// The JSON pointer of the pod specification in a workload.
const POD: &str = "/spec/template/spec";

/// The number of parts of a container's JSON pointer, including the empty part before the first slash.
const CONTAINER_POINTER_PARTS: usize = 6;

/// The rules that produce at most one finding per workload, in report order.
const RULES: &[fn(&Case<'_>) -> Option<Finding>] = &[
    unexplained::never_works,
    argo::services,
    argo::http_route,
    services::selector,
    services::target_port,
    services::undeclared_port_name,
    selection::not_ready_addresses,
    selection::shared_selector,
    edges::route,
    edges::network_policy,
    edges::readiness_gate,
    probes::readiness,
    probes::startup,
    probes::deep_liveness,
    probes::deep_readiness,
    shutdown::pre_stop,
    shutdown::grace_period,
    missing_program::hook_program,
    early_exit::exits_early,
    late_start::starts_late,
    connections::kept_connections,
    connections::long_requests,
    rollouts::strategy,
    placement::shared_disk,
    placement::host_port,
    placement::anti_affinity,
    placement::surge_room,
    availability::replicas,
    availability::spread,
    availability::one_zone,
    availability::dead_node,
    rollouts::autoscaled,
    budgets::missing,
    budgets::blocking,
    budgets::overlapping,
    rollouts::min_ready,
    rollouts::deadline,
    admission::webhook,
];

/// Returns the findings of a target. `behaviors` has one entry for each workload.
#[must_use]
pub fn find(model: &Model, behaviors: &[Behavior]) -> Vec<Finding> {
    let mut findings: Vec<Finding> = model.problems.iter().map(problem_finding).collect();
    findings.extend(pod_security::findings(model));
    for (index, (workload, behavior)) in model.workloads.iter().zip(behaviors).enumerate() {
        let case = Case { model, index, workload, behavior };
        let mut explained = image::findings(&case);
        explained.extend(RULES.iter().filter_map(|rule| rule(&case)));
        align_grace_periods(&case, &mut explained);
        explained.extend(unexplained::stuck(&case, &explained));
        let unexplained = unexplained::lost_requests(&case, &explained);
        let qualified = explained.into_iter().chain(unexplained).map(|finding| custom_kinds::qualify(&case, finding));
        findings.extend(qualified.chain(unavoidable::notes(&case)));
    }
    findings
}

/// Raises the grace period in each remedy of a workload to the longest one that a fix sets, so that the user can apply
/// the remedies in any order.
fn align_grace_periods(case: &Case<'_>, findings: &mut [Finding]) {
    let proposed = findings.iter().filter_map(Finding::fix).flat_map(|fix| &fix.changes);
    let Some(longest) = proposed.filter_map(Change::grace_period).map(|(_, seconds)| seconds).max() else { return };
    for finding in findings {
        let changes = match &mut finding.remedy {
            Remedy::Fix(fix) => &mut fix.changes,
            Remedy::Decision { changes, .. } => changes,
            Remedy::None => continue,
        };
        for change in changes {
            if change.grace_period().is_some_and(|(_, seconds)| seconds < longest) {
                *change = shutdown::set_grace(case, longest);
            }
        }
    }
}

fn problem_finding(problem: &Problem) -> Finding {
    let rule = match problem.kind {
        ProblemKind::Rejected | ProblemKind::IgnoredField => Rule::Rejected,
        ProblemKind::Conflict | ProblemKind::Repetition => Rule::Duplicate,
    };
    let mut lines = problem.message.lines().map(str::to_owned);
    let finding =
        Finding::new(rule, problem.object.clone(), problem.location.clone(), lines.next().unwrap_or_default());
    let cause = if rule == Rule::Rejected { finding.message.clone() } else { String::new() };
    Finding { details: lines.collect(), cause, ..finding }
        .advice_if(matches!(problem.kind, ProblemKind::IgnoredField | ProblemKind::Repetition))
}

/// Everything that is known about one workload.
struct Case<'a> {
    model: &'a Model,
    index: usize,
    workload: &'a Workload,
    behavior: &'a Behavior,
}

impl Case<'_> {
    /// Returns those of `checks` in which the workload showed a symptom with any seed, or `None` if there are no such checks.
    fn checks_showing(&self, symptom: Symptom, checks: &[Check]) -> Option<Vec<Check>> {
        let shows = |check: &Check| self.behavior.trials(*check).iter().any(|trial| symptom.measure(trial) > 0);
        Some(checks.iter().copied().filter(shows).collect::<Vec<_>>()).filter(|checks| !checks.is_empty())
    }

    /// Returns how an outage showed, and in which of `checks`. Terminating pods can hide an outage until the simulated
    /// app has started. That is no proof for the real app, so it counts unless the user has stated the startup time.
    fn outage(&self, checks: &[Check]) -> Option<(Symptom, Vec<Check>)> {
        let gap = Symptom::Lost(CauseKind::Gap);
        self.checks_showing(gap, checks).map(|checks| (gap, checks)).or_else(|| {
            let routine: Vec<Check> = checks.iter().copied().filter(|check| check.is_routine()).collect();
            let is_assumed = self.workload.facts.starts_in.is_none() && !self.runs_real_program();
            Some((Symptom::NoReadyPod, self.checks_showing(Symptom::NoReadyPod, &routine).filter(|_| is_assumed)?))
        })
    }

    /// Returns an error finding that is located at a field of the workload.
    fn finding(&self, rule: Rule, pointer: &str, message: impl Into<String>, checks: Vec<Check>) -> Finding {
        let field = self.workload.field(pointer);
        let finding = self.finding_in(field.document, rule, &field.pointer, message, checks);
        let container_pointer: Vec<&str> = pointer.split('/').take(CONTAINER_POINTER_PARTS).collect();
        let is_in_container =
            ["containers", "initContainers"].iter().any(|list| pointer.starts_with(&format!("{POD}/{list}/")));
        let name = self.declared_field(&format!("{}/name", container_pointer.join("/"))).filter(|_| is_in_container);
        match name.and_then(Value::as_str) {
            Some(name) => Finding { object: format!("{}, container {name}", finding.object), ..finding },
            None => finding,
        }
    }

    /// Returns an error finding that is located at a field of the given document.
    fn finding_in(
        &self,
        document: usize,
        rule: Rule,
        pointer: &str,
        message: impl Into<String>,
        checks: Vec<Check>,
    ) -> Finding {
        let document = self.model.document(document);
        let finding = Finding::new(rule, document.title(), document.location(pointer), message.into());
        Finding { workload: Some(self.index), checks, ..finding }
    }

    /// Returns the JSON pointer of a field of the main container.
    fn in_container(&self, pointer: &str) -> String {
        format!("{POD}/containers/{}{pointer}", self.workload.main_container_index)
    }

    /// Returns a field of the workload as the user wrote it, without defaults.
    fn declared_field(&self, pointer: &str) -> Option<&Value> {
        let field = self.workload.field(pointer);
        self.model.document(field.document).json.pointer(&field.pointer).filter(|value| !value.is_null())
    }

    /// Returns the label selector of the workload's pods; `None` if only its controller knows their labels.
    fn selector(&self) -> Option<&Value> {
        match &self.workload.custom {
            Some(custom) => custom.has_selector.then(|| &self.workload.object.json["spec"]["selector"]),
            None => self.declared_field("/spec/selector"),
        }
    }

    /// Returns a change of a field of the workload.
    fn set(&self, pointer: &str, value: impl Into<Value>) -> Change {
        let Field { document, pointer } = self.workload.field(pointer);
        Change::Set { document, pointer, value: value.into() }
    }

    /// Whether the workload's pods are interchangeable and serve users.
    fn is_server(&self) -> bool {
        self.workload.role == Role::Server
    }

    /// Whether a rollout runs a new pod alongside the old one. Only then can probes and hooks prevent all lost
    /// requests.
    fn overlaps_during_rollout(&self) -> bool {
        self.is_server() || self.workload.role == Role::Singleton(Singleton::LocalState)
    }

    fn runs_real_program(&self) -> bool {
        self.workload.is_real()
    }

    /// Whether the user's Kubernetes version is at least 1.`minor`.
    fn has_kubernetes(&self, minor: u32) -> bool {
        self.model.kubernetes_minor.is_none_or(|cluster_minor| cluster_minor >= minor)
    }

    /// Whether one of the workload's volumes may be mountable on only one node, as far as the manifests show.
    fn has_exclusive_volume(&self) -> bool {
        self.workload.has_inline_disk()
            || self.workload.claims().any(|claim| self.model.is_claim_shareable(self.workload, claim) != Some(true))
    }
}
