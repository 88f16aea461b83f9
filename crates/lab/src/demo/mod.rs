//! The demo: a rollout under load in which both leaders are killed. It is an ordinary scenario with a custom summary.
//!
//! `demo.yaml` is the scenario, [`Phase`] tracks its progress, and [`Summary`] summarizes its record.

mod phase;
mod summary;

use std::path::Path;

use squall_cluster::TimingProfile;
use tokio::sync::watch;

pub use phase::Phase;
pub use summary::{Summary, Takeover};

use crate::scenario::{Scenario, built_in};
use crate::stage::{self, Audience, RunOptions, View as RunnerView};

const SCENARIO: &str = include_str!("demo.yaml");

/// A snapshot of the running demo.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct View {
    /// The current phase.
    pub phase: Phase,
    /// Pods, leaders and requests.
    pub stage: RunnerView,
}

/// Runs the demo in an empty directory and sends live snapshots to `views`. An error means that the demo could not
/// complete; the summary says whether it passed.
pub async fn run(
    folder: &Path,
    nodes: usize,
    timing: TimingProfile,
    views: watch::Sender<View>,
) -> anyhow::Result<Summary> {
    built_in::unpack(folder)?;
    let mut scenario = Scenario::read(SCENARIO, "demo.yaml", &built_in::beside(folder)).map_err(anyhow::Error::msg)?;
    scenario.cluster.nodes = nodes;
    let options = RunOptions::to_the_end(timing, None, folder.to_owned());
    let of_notes = views.clone();
    let audience = Audience {
        note: Box::new(move |note| {
            if let Some(phase) = Phase::of(note) {
                of_notes.send_modify(|view| view.phase = phase);
            }
        }),
        view: Some(Box::new(move |stage| views.send_modify(|view| view.stage = stage))),
    };
    Ok(Summary::of(&stage::play(&scenario, &options, audience).await?))
}
