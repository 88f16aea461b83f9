//! Divides the workloads of a target (such as a chart) into *batches*, each of which runs on its own test cluster.

use std::collections::BTreeSet;

use squall_manifest_model::{Model, Workload, probes};

use crate::check::Check;

/// The maximum number of workloads under test on one cluster, not including their dependencies.
pub const BATCH_SIZE: usize = 12;

/// A group of workloads that share a test cluster. All of them belong to one target.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Batch {
    /// The indexes of the workloads under test.
    pub observed: BTreeSet<usize>,
    /// The indexes of all deployed workloads. These are the workloads under test and the workloads that affect them.
    pub deployed: BTreeSet<usize>,
}

/// Splits the workloads of a model into batches. If any pod runs the user's real code, there is only one batch, because
/// that code may need any other workload.
#[must_use]
pub fn batches(model: &Model) -> Vec<Batch> {
    let indexes: Vec<usize> = (0..model.workloads.len()).collect();
    let size = if model.has_real_containers() { indexes.len().max(1) } else { BATCH_SIZE };
    indexes.chunks(size).map(|observed| Batch::of(model, observed.iter().copied().collect())).collect()
}

/// Returns whether `workload` calls its dependencies in a test cluster, and so notices when they are down. A simulated
/// app calls them only for its probes.
pub fn calls_dependencies(model: &Model, workload: &Workload) -> bool {
    let mut probes = workload.running_containers().flat_map(probes);
    model.has_real_containers()
        || !workload.facts.probes_need.is_empty()
        || probes.any(|probe| model.probed_dependency(workload, probe).is_some())
}

impl Batch {
    /// Returns the batch that tests the `observed` workloads. It also deploys their dependencies, and any workload that
    /// shares a PodDisruptionBudget, a Service or a quota with an observed one.
    #[must_use]
    pub fn of(model: &Model, observed: BTreeSet<usize>) -> Self {
        Self::with_dependencies_of(model, observed, |_| true)
    }

    /// Like [`Self::of`], but leaves out dependencies that the simulated workloads never call. If the user has
    /// described the nodes, all dependencies stay, because they take up room.
    #[must_use]
    pub fn without_idle_dependencies(model: &Model, observed: BTreeSet<usize>) -> Self {
        Self::with_dependencies_of(model, observed, |workload| {
            model.cluster.is_stated() || calls_dependencies(model, workload)
        })
    }

    fn with_dependencies_of(model: &Model, observed: BTreeSet<usize>, needs_them: impl Fn(&Workload) -> bool) -> Self {
        let related = observed.iter().map(|index| &model.workloads[*index]).flat_map(|workload| {
            let covered = workload.budgets.iter().flat_map(|budget| &model.budgets[*budget].workloads);
            let services = workload.entry.iter().flat_map(|entry| &model.services[entry.service].workloads);
            let namespace = &workload.object.namespace;
            let with_quota = if model.quota_namespaces.contains(namespace) { model.workloads.len() } else { 0 };
            let same_quota =
                (0..with_quota).filter(move |index| model.workloads[*index].object.namespace == *namespace);
            let dependencies = if needs_them(workload) { workload.dependencies.as_slice() } else { &[] };
            dependencies.iter().chain(covered).chain(services).copied().chain(same_quota).take(BATCH_SIZE)
        });
        let deployed = match model.has_real_containers() {
            false => observed.iter().copied().chain(related).collect(),
            true => (0..model.workloads.len()).collect(),
        };
        Self { observed, deployed }
    }

    /// Returns the checks that apply to at least one observed workload.
    #[must_use]
    pub fn applicable(&self, model: &Model, checks: &[Check]) -> Vec<Check> {
        let applies = |check: &Check| self.observed.iter().any(|index| check.applies(model, &model.workloads[*index]));
        checks.iter().copied().filter(applies).collect()
    }

    /// Returns the deployed workloads.
    pub(super) fn workloads<'a>(&'a self, model: &'a Model) -> impl Iterator<Item = &'a Workload> + Clone {
        self.deployed.iter().map(|index| &model.workloads[*index])
    }
}
