//! The rule `service-change`.

mod declaration;
mod routes;
mod services;

pub use declaration::RULE;

pub use services::cutoffs;

use crate::finding::Finding;
use crate::rules::detector::Detector;
use crate::rules::upgrade_case::UpgradeCase;

pub const DETECTORS: &[Detector] = &[
    Detector::Upgrade(scaled_to_zero),
    Detector::Upgrade(services::dropped_pods),
    Detector::Upgrade(services::dropped_clients),
    Detector::Upgrade(routes::lost_backends),
    Detector::Upgrade(routes::lost_hosts),
    Detector::Upgrade(routes::lost_addresses),
];

/// Reports a workload that is scaled to zero while its Service stays.
fn scaled_to_zero(case: &UpgradeCase<'_>) -> Vec<Finding> {
    let transition = case.transition;
    let model = transition.old.model;
    let findings = model.workloads.iter().enumerate().filter_map(|(index, before)| {
        let new = transition.new.get(&transition.old.of(before).key);
        let new = new.filter(|new| new.replicas() == Some(0))?;
        let key = &transition.old.item(model.services[before.entry.as_ref()?.service].object.document).key;
        transition.new.service(key).filter(|service| service.workloads.is_empty())?;
        let message = format!("it is scaled to 0, which leaves {key} without pods");
        Some(case.finding(RULE, new, "/spec/replicas", transition.successor(index), message).advice_if(true))
    });
    findings.collect()
}
