//! Manifests and observations for the tests of this crate.

use squall_manifest_files::deploy_tool::DeployTool;
use squall_manifest_files::target::OtherVersion;
pub use squall_manifest_model::fixtures::*;
use squall_manifest_model::{Context, Model, Workload};
use squall_referee::evidence::{CauseKind, Obstacle};

use crate::check::Check;
use crate::observation::fixtures::losing;
use crate::observation::{Behavior, ClientKind, ClientObservation, Observation};
use crate::upgrade;

/// Returns the model of an upgrade from `old` to `new`, deployed by `tool`. Both manifests must be valid.
pub fn upgraded(old: &str, new: &str, tool: DeployTool) -> Model {
    let old = model(old).manifests.target;
    let mut model = model(new);
    model.target.tool = tool;
    model.target.other_version = Some(OtherVersion::Previous(old.into()));
    upgrade::attach(&mut model, &Context::default());
    model
}

/// Returns the worst behavior for each workload: every applicable check shows every possible symptom.
pub fn worst_behaviors(model: &Model) -> Vec<Behavior> {
    let client = |cause_kinds: &[CauseKind]| ClientObservation {
        requests: 1_000,
        causes: cause_kinds.iter().flat_map(|cause_kind| losing(*cause_kind, 9).causes).collect(),
        ..ClientObservation::default()
    };
    let worst = |workload: &Workload, check: Check| {
        let cut =
            [ClientKind::Kept, ClientKind::Long, ClientKind::Stream].into_iter().filter(|_| check == Check::Rollout);
        let has_edge = check.uses_edge() && workload.edge.as_ref().is_some_and(|edge| !edge.is_broken);
        let edge = has_edge.then(|| (ClientKind::Edge, client(&[CauseKind::EarlyEnd, CauseKind::Unregistered])));
        let cause_kinds = [CauseKind::Gap, CauseKind::EarlyEnd, CauseKind::EarlyStart];
        Observation {
            causes: cause_kinds.into_iter().flat_map(|cause_kind| losing(cause_kind, 9).causes).collect(),
            clients: cut.map(|kind| (kind, client(&[CauseKind::CutShort]))).chain(edge).collect(),
            stall: matches!(check, Check::NodeLost | Check::Webhook | Check::NoRoom).then(Obstacle::default),
            eviction_rejected: true,
            deadline_exceeded: check == Check::SlowStart,
            is_concentrated: true,
            pods: 8,
            shrunk: 2,
            restarts: 2,
            ..losing(CauseKind::Gap, 0)
        }
    };
    let behaviors = model.workloads.iter().map(|workload| {
        let checks = Check::ALL.iter().filter(|check| check.applies(model, workload));
        Behavior {
            errors_without_guesses: workload.profile.lenient_guesses().map(|_| ("any", String::new())).collect(),
            observations: checks.map(|check| (*check, worst(workload, *check))).collect(),
            ..Behavior::default()
        }
    });
    behaviors.collect()
}
