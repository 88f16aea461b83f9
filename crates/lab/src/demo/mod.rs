//! The demo, which consists of two ordinary scenarios and a custom summary.
//!
//! `demo.yaml` kills the Raft leader and the leading controller-manager during a rollout under load.
//! `client-cut-off.yaml` then cuts the client's network during both kinds of update. [`Phase`] tracks the progress, and
//! [`Summary`] summarizes the result.

mod phase;
mod summary;

use std::path::Path;

use squall_cluster::TimingProfile;
use tokio::sync::watch;

pub use phase::Phase;
pub use summary::{Summary, Takeover};

use crate::runner::{self, NoteKind, Observer, RunOptions, View as RunnerView};
use crate::scenario::{Scenario, built_in};

const LEADERS_KILLED: &str = include_str!("demo.yaml");
const CLIENT_CUT_OFF: &str = include_str!("client-cut-off.yaml");

/// The directory of the second scenario, within that of the demo.
pub const SECOND_RUN_DIRECTORY: &str = "client-cut-off";

/// A snapshot of the running demo.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct View {
    /// The current phase.
    pub phase: Phase,
    /// The current state of the pods, leaders and requests.
    pub runner: RunnerView,
}

/// Runs the demo in an empty directory and sends live snapshots to `views`. An error means that the demo could not
/// complete; the summary says whether it passed.
pub async fn run(
    dir: &Path,
    nodes: usize,
    timing: TimingProfile,
    views: watch::Sender<View>,
) -> anyhow::Result<Summary> {
    built_in::unpack(dir)?;
    let play = async |text: &str, run_dir: &Path, observer: Observer| {
        let mut scenario =
            Scenario::read(text, "the demo", &built_in::scenario_dir(dir)).map_err(anyhow::Error::msg)?;
        scenario.cluster.nodes = nodes;
        std::fs::create_dir_all(run_dir)?;
        runner::run(&scenario, &RunOptions::new(timing, None, run_dir.to_owned()), observer).await
    };
    let leaders_killed = play(LEADERS_KILLED, dir, observer(&views, Phase::started_by)).await?;

    views.send_replace(View { phase: Phase::UpdatingTwice, ..View::default() });
    let observer =
        observer(&views, |note| matches!(note.kind, NoteKind::FaultInjected { .. }).then_some(Phase::CutOff));
    let client_cut_off =
        play(CLIENT_CUT_OFF, &dir.join(SECOND_RUN_DIRECTORY), Observer { view: None, ..observer }).await?;
    Ok(Summary::from_records(&leaders_killed, &client_cut_off))
}

fn observer(views: &watch::Sender<View>, started_by: fn(&runner::Note) -> Option<Phase>) -> Observer {
    let (phases, states) = (views.clone(), views.clone());
    Observer {
        note: Box::new(move |note| {
            if let Some(phase) = started_by(note) {
                phases.send_modify(|view| view.phase = phase);
            }
        }),
        view: Some(Box::new(move |runner| states.send_modify(|view| view.runner = runner))),
    }
}
