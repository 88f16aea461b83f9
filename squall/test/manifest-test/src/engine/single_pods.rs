//! Measures the downtime that the workloads with one pod have today.

use futures_util::future::LocalBoxFuture;
use squall_manifest_model::Model;

use super::subject;
use crate::check::Check;
use crate::harm::Downtimes;
use crate::options::Options;
use crate::runner::{ProgressCallback, Purpose, Runner};
use crate::schedule::{self, merge};

/// Runs the routine checks on each simulated workload that serves its users with one pod.
#[must_use]
pub fn measure_single_pods<'a>(
    models: &'a [Model],
    options: &'a Options,
    progress: ProgressCallback,
) -> LocalBoxFuture<'a, Downtimes> {
    Box::pin(async move {
        let checks = Vec::from_iter(Check::ALL.iter().copied().filter(|check| check.is_routine()));
        let (mut runner, mut downtimes) = (Runner::new(options, progress), Downtimes::new());
        for model in models.iter().filter(|model| model.programs.is_empty()) {
            let single = model.workloads.iter().zip(0..).filter(|(it, _)| it.has_one_pod() && it.entry.is_some());
            let subjects = [subject(model, single.map(|(_, index)| index).collect(), &checks, options)];
            let jobs = schedule::jobs(&subjects);
            let behaviors = merge(&subjects, &jobs, runner.run(&jobs, Purpose::Verification).await).concat();
            for (workload, behavior) in model.workloads.iter().zip(behaviors) {
                for (check, observation) in
                    behavior.observations.iter().filter(|(_, it)| it.lost() + it.lost_by_clients() > 0)
                {
                    let longest =
                        downtimes.entry(workload.qualified_name()).or_default().entry(check.occasion()).or_default();
                    *longest = observation.downtime(*check).max(*longest);
                }
            }
        }
        runner.finish().await;
        downtimes
    })
}
