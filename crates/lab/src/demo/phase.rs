//! Derives the phase of the demo from its notes, which are the progress messages that the scenario runner emits.

use crate::runner::{Note, NoteKind};

/// The name of the fault in `demo.yaml` that kills the Raft leader.
pub(super) const RAFT_LEADER_FAULT: &str = "raft-leader";
/// The name of the fault in `demo.yaml` that kills the controller leader.
pub(super) const CONTROLLER_LEADER_FAULT: &str = "controller-leader";

/// A phase of the demo.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Phase {
    /// The processes are starting.
    #[default]
    Starting,
    /// The first version is rolling out.
    Deploying,
    /// The second version is rolling out, under load.
    RollingOut,
    /// The Raft leader and the controller leader were killed, and the rollout continues.
    Leaderless,
    /// The killed members are starting again.
    Rejoining,
    /// In a new cluster, `rolling-update` and a Deployment update the same app.
    UpdatingTwice,
    /// The clients of those updates have lost their network.
    CutOff,
}

impl Phase {
    /// Returns the phase that a note of the first scenario starts, if any.
    #[must_use]
    pub fn started_by(note: &Note) -> Option<Self> {
        match &note.kind {
            NoteKind::CommandStarted { args } => match args.first()?.as_str() {
                "create" => Some(Self::Deploying),
                "set" => Some(Self::RollingOut),
                _ => None,
            },
            NoteKind::FaultInjected { name } => (name == CONTROLLER_LEADER_FAULT).then_some(Self::Leaderless),
            NoteKind::FaultHealed { name } => (name == CONTROLLER_LEADER_FAULT).then_some(Self::Rejoining),
            NoteKind::LoadStarted | NoteKind::Other => None,
        }
    }

    /// Returns a short description of the phase.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Starting => "starting the cluster",
            Self::Deploying => "deploying v1",
            Self::RollingOut => "rolling out v2 under load",
            Self::Leaderless => "both leaders killed, rollout continues",
            Self::Rejoining => "killed members restarted, checking every revision",
            Self::UpdatingTwice => "updating with rolling-update and with a Deployment",
            Self::CutOff => "client network cut during both updates",
        }
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;
    use std::time::Duration;

    use super::*;
    use crate::demo::LEADERS_KILLED;
    use crate::scenario::{Scenario, Step};

    #[test]
    fn demo_steps_start_every_phase() {
        let scenario = Scenario::read(LEADERS_KILLED, "demo.yaml", Path::new(".")).unwrap();
        let kinds = scenario.arms[0].steps.iter().filter_map(|step| match step {
            Step::Ctl(step) => Some(NoteKind::CommandStarted { args: step.args.clone() }),
            Step::Fault(step) => Some(NoteKind::FaultInjected { name: step.name.clone() }),
            Step::Heal(step) => Some(NoteKind::FaultHealed { name: step.fault.clone() }),
            _ => None,
        });
        let notes = kinds.map(|kind| Note { at: Duration::ZERO, arm: String::new(), text: String::new(), kind });
        let phases: Vec<Phase> = notes.filter_map(|note| Phase::started_by(&note)).collect();
        // The faults are scheduled before the command that triggers them.
        assert_eq!(phases, [Phase::Deploying, Phase::Leaderless, Phase::RollingOut, Phase::Rejoining]);
        let faults: Vec<&str> = scenario.faults().map(|(_, fault)| fault.name.as_str()).collect();
        assert_eq!(faults, [RAFT_LEADER_FAULT, CONTROLLER_LEADER_FAULT]);
    }
}
