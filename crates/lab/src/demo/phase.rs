//! Derives the phase of the demo from the notes of its run.

use crate::runner::Note;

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
    /// Both leaders were killed, and the rollout continues.
    Leaderless,
    /// The killed members are starting again.
    Rejoining,
}

impl Phase {
    /// Returns the phase that `note` starts, if any.
    #[must_use]
    pub fn of(note: &Note) -> Option<Self> {
        let begins = [
            ("$ squall create", Self::Deploying),
            ("$ squall set image", Self::RollingOut),
            ("injected: kill controller-leader", Self::Leaderless),
            ("healed: kill controller-leader", Self::Rejoining),
        ];
        begins.into_iter().find(|(text, _)| note.text.starts_with(text)).map(|(_, phase)| phase)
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
        }
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;
    use std::time::Duration;

    use super::*;
    use crate::demo::SCENARIO;
    use crate::scenario::{Scenario, Step};

    #[test]
    fn each_demo_command_starts_a_phase() {
        let scenario = Scenario::read(SCENARIO, "demo.yaml", Path::new(".")).unwrap();
        let noted = scenario.arms[0].steps.iter().filter_map(|step| match step {
            Step::Ctl(step) => Some(format!("$ {}", step.command_line())),
            _ => None,
        });
        let phases = noted
            .map(|text| Phase::of(&Note { at: Duration::ZERO, arm: String::new(), text, kind: Default::default() }));
        assert_eq!(phases.collect::<Vec<_>>(), [Some(Phase::Deploying), Some(Phase::RollingOut)]);
    }
}
