//! Splits a test into jobs. Each job runs one check with one seed on its own cluster, so no check can affect another.
//! The split depends only on the manifests and the selected checks, never on the machine.

use std::collections::{BTreeMap, BTreeSet};

use squall_lab::runner::Backend;
use squall_lab::scenario::WorkloadKind;
use squall_manifest_model::{Model, Workload};

use crate::check::Check;
use crate::observation::{Behavior, RunResult};
use crate::plan::{Batch, Setup, Variant, batches};

/// The number of seeds for a check whose result depends on where the pods run.
const PLACEMENT_SEEDS: u64 = 3;

/// The largest number of seeds for some checks of some workloads. With zero, the check does not run.
pub type SeedLimits = BTreeMap<(usize, Check), u64>;

/// One check to run on one cluster.
pub struct Job<'a> {
    /// The index of the [`Subject`] that the job belongs to.
    pub subject: usize,
    pub model: &'a Model,
    pub batch: Batch,
    pub check: Check,
    pub setup: Setup,
    /// Counts the seeds of the check, from zero.
    pub trial: u64,
}

/// Workloads to observe, in one version of a target's manifests.
pub struct Subject<'a> {
    /// The manifests to deploy, possibly with fixes.
    pub model: &'a Model,
    /// The manifests without fixes. They decide the batches and the minimum of seeds, so that runs with fixes are
    /// comparable.
    pub original: &'a Model,
    /// The indexes of the workloads.
    pub workloads: BTreeSet<usize>,
    pub limits: SeedLimits,
    pub checks: &'a [Check],
    pub setup: Setup,
}

/// Returns the jobs of all subjects, in the order in which they are reported.
pub fn jobs<'a>(subjects: &[Subject<'a>]) -> Vec<Job<'a>> {
    let mut jobs = Vec::new();
    for (index, subject) in subjects.iter().enumerate() {
        for batch in batches(subject.original) {
            let workloads: Vec<usize> = batch.observed.intersection(&subject.workloads).copied().collect();
            jobs.extend(subject.checks.iter().flat_map(|check| subject.jobs(index, &workloads, *check)));
        }
    }
    jobs
}

impl<'a> Subject<'a> {
    fn jobs(&self, subject: usize, workloads: &[usize], check: Check) -> Vec<Job<'a>> {
        let model = self.model;
        let applicable = workloads.iter().copied().filter(|index| check.applies(model, &model.workloads[*index]));
        let (apart, others): (Vec<usize>, Vec<usize>) =
            applicable.partition(|index| runs_apart(check, model, &model.workloads[*index]));
        let mut jobs = Vec::new();
        for group in [others, apart] {
            for trial in 0..PLACEMENT_SEEDS {
                let takes_part = |index: &usize| {
                    let has_seed = |model: &&Model| trial < seeds(check, &model.workloads[*index], self.setup);
                    [self.original, model].iter().any(has_seed)
                        && self.limits.get(&(*index, check)).is_none_or(|limit| trial < *limit)
                };
                let observed: BTreeSet<usize> = group.iter().copied().filter(takes_part).collect();
                if !observed.is_empty() {
                    jobs.push(Job {
                        subject,
                        model,
                        batch: Batch::of(model, observed),
                        check,
                        setup: self.setup,
                        trial,
                    });
                }
            }
        }
        jobs
    }
}

/// Whether a workload needs different steps in a check than most workloads do. A drain that is known to be blocked is
/// given up early, and a workload's only pod is placed on the node that fails.
fn runs_apart(check: Check, model: &Model, workload: &Workload) -> bool {
    (check == Check::Drain && model.blocking_budget(workload).is_some())
        || (check == Check::NodeLost && workload.has_one_pod())
}

/// Returns the number of seeds. There is only one way to place a single pod or the pods of a DaemonSet, and real
/// processes have no seed.
fn seeds(check: Check, workload: &Workload, setup: Setup) -> u64 {
    let may_differ = workload.kind != WorkloadKind::DaemonSet && workload.replicas > 1;
    let depends_on_placement = check == Check::Drain || check.is_node_failure();
    if may_differ && depends_on_placement && setup.backend == Backend::Simulation { PLACEMENT_SEEDS } else { 1 }
}

/// Merges the results of jobs. Returns the behavior of each workload of each subject.
pub fn merge(subjects: &[Subject<'_>], jobs: &[Job<'_>], results: Vec<RunResult>) -> Vec<Vec<Behavior>> {
    let mut behaviors: Vec<Vec<Behavior>> =
        subjects.iter().map(|subject| vec![Behavior::default(); subject.model.workloads.len()]).collect();
    for (job, result) in jobs.iter().zip(results) {
        for (workload, new) in result.workloads {
            let behavior = &mut behaviors[job.subject][workload];
            match job.setup.variant {
                Variant::Retries => behavior.with_retries.extend(new.observation.map(|one| (job.check, one))),
                Variant::Shutdown(shutdown) => behavior.by_shutdown.extend(new.observation.map(|one| (shutdown, one))),
                Variant::Usual | Variant::TaintedNode => {
                    new.observation.into_iter().for_each(|observation| behavior.add(job.check, observation));
                    behavior.start_failure = behavior.start_failure.take().or(new.start_failure);
                }
            }
        }
    }
    behaviors
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixtures::{GOOD, edited, model};

    fn planned(model: &Model, original: &Model) -> Vec<(Check, u64)> {
        let checks = [Check::Rollout, Check::Drain, Check::NodeLost];
        let subject = Subject {
            model,
            original,
            workloads: [0].into(),
            limits: [].into(),
            checks: &checks,
            setup: Setup::default(),
        };
        jobs(&[subject]).iter().map(|job| (job.check, job.trial)).collect()
    }

    #[test]
    fn only_several_pods_get_several_seeds_even_if_a_fix_adds_them() {
        let three = model(GOOD);
        let one = model(&edited(&[["replicas: 3", "replicas: 1"]]));
        let rollout = (Check::Rollout, 0);
        assert_eq!(planned(&three, &three), [rollout, (Check::Drain, 0), (Check::Drain, 1), (Check::Drain, 2)]);
        assert_eq!(planned(&one, &one), [rollout, (Check::Drain, 0), (Check::NodeLost, 0)]);
        assert_eq!(planned(&three, &one), planned(&three, &three));
    }
}
