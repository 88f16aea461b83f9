//! The rule `host-port`.

use crate::check::Check;
use crate::finding::Finding;
use crate::rule::{Declaration, Harm, Proof, Property, Rule};
use crate::rules::case::{Case, POD};
use crate::rules::detector::Detector;
use crate::rules::surge::Conflict;
use squall_manifest_model::SurgeConflict;

pub const RULE: Rule = Rule(&Declaration {
    id: "host-port",
    problem: "The new pod of a rollout cannot start while an old pod holds its host port.",
    remedy: "Let the rollout remove an old pod first, or remove the host port.",
    page: include_str!("page.md"),
    checks: &[Check::Rollout, Check::NoRoom],
    proof: Proof::PatternAndRun,
    supersedes: &["stuck"],
    properties: &[
        Property::Harms(Harm::StuckRelease),
        Property::DependsOnCluster,
        Property::DependsOnStrategy,
        Property::BlocksRollout,
    ],
    overwrites: &["/maxUnavailable"],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Workload(host_port)];

/// Reports a rollout whose new pod cannot get its host port. On each node, an old pod still holds that port.
fn host_port(case: &Case<'_>) -> Option<Finding> {
    let Some(SurgeConflict::HostPort(port)) = case.workload.surge_conflict() else { return None };
    let pod = case.workload.pod();
    let pointer = match pod.host_network {
        true => format!("{POD}/hostNetwork"),
        false => {
            let mut containers = pod.containers.iter().enumerate();
            let found = containers.find_map(|(container, spec)| {
                let index = spec.ports.iter().position(|declared| declared.host_port == port)?;
                Some(format!("{POD}/containers/{container}/ports/{index}/hostPort"))
            });
            found.unwrap_or_else(|| format!("{POD}/initContainers"))
        }
    };
    let conflict = Conflict {
        rule: RULE,
        pointer,
        reason: format!("an old pod holds the host port {port}"),
        alternative: "Without the host port, the old and the new pod can share a node.",
    };
    conflict.finding(case)
}
