//! The ways in which a rule can look for its problem.

use squall_application::{Failure, Outcome, Versions};
use squall_manifest_model::{Model, Workload};
use squall_workload::signs::Finder;

use super::case::Case;
use super::upgrade_case::UpgradeCase;
use crate::finding::Finding;

/// A pure function that derives findings. The variants differ in the input that the function needs.
#[derive(Clone, Copy)]
pub enum Detector {
    /// Looks at all objects of a *target*: a chart, an overlay or a group of manifests.
    Target(fn(&Model) -> Vec<Finding>),
    /// Looks for a sign in each container of the workloads and Jobs. The outcome is the one that the sign endangers.
    Sign(Outcome, Finder),
    /// Looks at the workload models of both versions.
    Application(fn(&Versions<'_>) -> Vec<Failure>),
    /// Looks at one workload and at what the checks showed.
    Workload(fn(&Case<'_>) -> Option<Finding>),
    /// Looks at one workload, and can report each of its containers or Services.
    Containers(fn(&Case<'_>) -> Vec<Finding>),
    /// Reports those problems of a workload that no earlier rule explains. The second argument has the findings of the
    /// earlier rules.
    Unexplained(fn(&Case<'_>, &[Finding]) -> Vec<Finding>),
    /// Looks at the upgrade of a target from the old version to the new one.
    Upgrade(fn(&UpgradeCase<'_>) -> Vec<Finding>),
    /// Looks at the rollback to the old version. The second argument has the findings of the upgrade.
    Rollback(fn(&UpgradeCase<'_>, &[Finding]) -> Vec<Finding>),
    /// Looks at what the upgrade did to a workload. If the upgrade showed nothing, looks at the rollback. The last
    /// three arguments are the new workload's index, the old workload, and the new workload.
    BothDirections(fn(&UpgradeCase<'_>, usize, &Workload, &Workload) -> Option<Finding>),
}
