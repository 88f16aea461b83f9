//! Splits a test into jobs. Each job runs one check with one seed on its own cluster, so no check can affect another.
//! The split depends only on the manifests and the selected checks, never on the machine.

use std::collections::{BTreeMap, BTreeSet};
use std::slice;

use squall_api::core::v1::Affinity;
use squall_lab::runner::Backend;
use squall_lab::scenario::WorkloadKind;
use squall_manifest_model::{Model, Workload};

use crate::check::Check;
use crate::observation::{Behavior, RunResult};
use crate::plan::{Batch, Setup, ShapeFinder, Variant, batches, has_shapes, may_avoid_each_other, tested_replicas};

/// The number of seeds for a check whose result depends on where the pods run, or on the order of the nodes.
const PLACEMENT_SEEDS: u64 = 3;

/// The maximum number of seeds for each workload and check. A limit of zero skips the check.
pub type SeedLimits = BTreeMap<(usize, Check), u64>;

/// One check to run on one cluster.
pub struct Job<'a> {
    /// The index of the [`Subject`] that the job belongs to.
    pub subject: usize,
    pub model: &'a Model,
    pub batch: Batch,
    pub check: Check,
    pub setup: Setup,
    /// Which of the check's seeds this job uses, counted from zero.
    pub trial: u64,
}

/// A set of workloads to test, together with one version of their manifests.
pub struct Subject<'a> {
    /// The manifests to deploy, possibly with fixes.
    pub model: &'a Model,
    /// The manifests without fixes. They determine the minimum number of seeds, and which workloads share a cluster.
    /// This keeps the runs with and without fixes comparable.
    pub original: &'a Model,
    /// The indexes of the workloads.
    pub workloads: BTreeSet<usize>,
    pub limits: SeedLimits,
    pub checks: &'a [Check],
    pub setup: Setup,
    /// Whether to turn off two shortcuts: using a single seed for pods that are always spread evenly, and grouping the
    /// workloads that behave alike (see `plan::shape`).
    pub is_exhaustive: bool,
}

/// Returns the jobs of all subjects, in the order in which they are reported.
pub fn jobs<'a>(subjects: &[Subject<'a>]) -> Vec<Job<'a>> {
    let mut jobs = Vec::new();
    for (index, subject) in subjects.iter().enumerate() {
        for batch in batches(subject.original) {
            let workloads: Vec<usize> = batch.observed.intersection(&subject.workloads).copied().collect();
            let by_shape = subject.split_by_shape(&workloads);
            for check in subject.checks.iter().copied() {
                let groups = if has_shapes(check, subject.setup) { &by_shape } else { slice::from_ref(&workloads) };
                jobs.extend(groups.iter().flat_map(|group| subject.jobs(index, group, check)));
            }
        }
    }
    jobs
}

impl<'a> Subject<'a> {
    /// Makes a separate group wherever two or more workloads look the same to a simulation (see `plan::shape`). A
    /// workload that repeats here probably occurs in other manifests of the test too. If it has been simulated there,
    /// the group's jobs are skipped.
    fn split_by_shape(&self, workloads: &[usize]) -> Vec<Vec<usize>> {
        if self.is_exhaustive || workloads.len() < 3 {
            return vec![workloads.to_vec()];
        }
        let neighbors = Batch::of(self.model, workloads.iter().copied().collect()).deployed;
        let finder = ShapeFinder::new(self.model);
        let mut by_shape: BTreeMap<Option<String>, Vec<usize>> = BTreeMap::new();
        for index in workloads.iter().copied() {
            by_shape.entry(finder.shape(index, &neighbors, Check::Rollout, self.setup)).or_default().push(index);
        }
        let repeated = by_shape.into_iter().filter(|(shape, group)| shape.is_some() && group.len() > 1);
        let mut groups: Vec<Vec<usize>> = repeated.map(|(_, group)| group).collect();
        let others = workloads.iter().copied().filter(|index| !groups.iter().flatten().any(|other| other == index));
        groups.push(others.collect());
        groups.sort();
        groups
    }

    fn jobs(&self, subject: usize, workloads: &[usize], check: Check) -> Vec<Job<'a>> {
        let model = self.model;
        let applicable = workloads.iter().copied().filter(|index| check.applies(model, &model.workloads[*index]));
        let (apart, others): (Vec<usize>, Vec<usize>) =
            applicable.partition(|index| runs_apart(check, model, &model.workloads[*index]));
        let apart = if check == Check::NodeLost { groups_that_fit_one_node(model, apart) } else { vec![apart] };
        let mut jobs = Vec::new();
        for group in [others].into_iter().chain(apart) {
            for trial in 0..PLACEMENT_SEEDS {
                let takes_part = |index: &usize| {
                    let has_seed = |model: &&Model| trial < self.seeds(check, model, &model.workloads[*index]);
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

    /// Returns the number of seeds. The pods of a one-replica workload or a DaemonSet can be placed in only one way, but
    /// Kubernetes updates the nodes of a DaemonSet in no fixed order. A check on real processes has no seed, and runs once.
    fn seeds(&self, check: Check, model: &Model, workload: &Workload) -> u64 {
        let may_differ = match workload.kind {
            WorkloadKind::DaemonSet => check == Check::Rollout || check.has_broken_version(),
            _ => {
                (check == Check::Drain || check.is_node_failure())
                    && workload.replicas > 1
                    && (self.is_exhaustive || !is_always_hit_alike(check, model, workload))
            }
        };
        if may_differ && self.setup.backend == Backend::Simulation { PLACEMENT_SEEDS } else { 1 }
    }
}

/// Whether a workload needs a separate job, because `check` takes special steps for it. `Drain` gives up early if a
/// PodDisruptionBudget is known to block it. `NodeLost` places a workload's only pod on the node that fails.
fn runs_apart(check: Check, model: &Model, workload: &Workload) -> bool {
    (check == Check::Drain && model.blocking_budget(workload).is_some())
        || (check == Check::NodeLost && workload.has_one_pod())
}

/// Groups one-pod workloads so that all pods of a group can run together on the node that fails.
fn groups_that_fit_one_node(model: &Model, workloads: Vec<usize>) -> Vec<Vec<usize>> {
    let mut groups: Vec<Vec<usize>> = Vec::new();
    for index in workloads {
        let is_avoided = |other: &usize| may_avoid_each_other(&model.workloads[index], &model.workloads[*other]);
        match groups.iter_mut().find(|group| !group.iter().any(is_avoided)) {
            Some(group) => group.push(index),
            None => groups.push(vec![index]),
        }
    }
    groups
}

/// Whether one seed is enough for `check`. With enough pods and no placement constraints, the drained or failed nodes
/// always hold some of the workload's pods, but never all of them.
fn is_always_hit_alike(check: Check, model: &Model, workload: &Workload) -> bool {
    let pod = workload.pod();
    let is_constrained = pod.affinity.as_deref().is_some_and(|affinity| *affinity != Affinity::default())
        || !pod.topology_spread_constraints.is_empty()
        || workload.pin().is_some()
        || workload.host_port().is_some()
        || !workload.placement.disks.is_empty();
    let pods = usize::try_from(tested_replicas(workload)).unwrap_or(0);
    let (nodes, failing) = (model.cluster.node_count(), model.cluster.failing_nodes().count());
    // These checks kill the busiest node, which might have no pod of this workload.
    let may_be_missed = matches!(check, Check::NodeDies | Check::NodeLost) && pods < nodes && model.workloads.len() > 1;
    !is_constrained && !model.cluster.is_stated() && pods > failing.max(nodes - failing) && !may_be_missed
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
            is_exhaustive: false,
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

    #[test]
    fn repeated_shape_gets_jobs_of_its_own() {
        let with_replicas = |count: u8| edited(&[["replicas: 3", &format!("replicas: {count}")]]);
        let texts =
            [("a", 3), ("b", 2), ("c", 3), ("d", 4)].map(|(name, count)| with_replicas(count).replace("web", name));
        let model = model(&texts.join("---\n"));
        for (is_exhaustive, expected) in [(false, vec![vec![0, 2], vec![1, 3]]), (true, vec![vec![0, 1, 2, 3]])] {
            let subject = Subject {
                model: &model,
                original: &model,
                workloads: (0..4).collect(),
                limits: [].into(),
                checks: &[Check::Rollout],
                setup: Setup::default(),
                is_exhaustive,
            };
            let observed: Vec<_> = jobs(&[subject]).into_iter().map(|job| Vec::from_iter(job.batch.observed)).collect();
            assert_eq!(observed, expected);
        }
    }

    #[test]
    fn pods_without_constraints_get_several_seeds_only_if_one_zone_can_hold_them() {
        let lines = GOOD.lines().filter(|line| !line.contains("topologySpreadConstraints"));
        let text = lines.collect::<Vec<_>>().join("\n");
        for (replicas, drains) in [(2, 3), (3, 1), (20, 1)] {
            let model = model(&text.replace("replicas: 3", &format!("replicas: {replicas}")));
            assert_eq!(planned(&model, &model).iter().filter(|(check, _)| *check == Check::Drain).count(), drains);
        }
    }
}
