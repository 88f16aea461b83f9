//! Avoids repeated simulations. Workloads have the same [shape](ShapeFinder) if a simulation cannot tell them apart.
//! Only one workload of each shape is simulated, and the others get a copy of its result.
//!
//! A [`Job`] runs one check on one cluster. It is skipped if earlier jobs cover all of its shapes. Otherwise it
//! simulates one workload of each shape, even of a shape that already has a result. Other manifests in the test can
//! therefore make a job unnecessary, but cannot change which workloads it simulates.
//!
//! This matters when a test is split into shards, each with only some of the manifests. The step that merges the shards
//! plans the same runs as the shards did, and so can reuse their results.

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use squall_manifest_model::{Model, Workload};
use squall_referee::evidence::Obstacle;

use crate::cache::Key;
use crate::observation::{RunResult, StartFailure, WorkloadResult};
use crate::parallel;
use crate::plan::{Batch, ShapeFinder, has_shapes};
use crate::schedule::Job;

/// The first workload of each shape in a test.
#[derive(Default)]
pub struct Shapes(BTreeMap<Key, Rc<Original>>);

/// The workload that is simulated on behalf of all workloads of its shape.
struct Original {
    names: Names,
    /// The workload's result and the warnings of its run. This is empty until the run has finished.
    outcome: OnceCell<(Option<WorkloadResult>, Vec<String>)>,
}

/// Which workloads a job simulates, and which get a copy of another workload's result.
pub struct Assignment {
    /// The workloads to simulate. If `batch.observed` is empty, the job does not run.
    pub batch: Batch,
    originals: Vec<(usize, Rc<Original>)>,
    copies: Vec<(usize, Rc<Original>)>,
}

impl Shapes {
    /// Returns the assignment of each job. `is_reported` says whether the test's report shows a job's results. The
    /// report refers to the files of each run, and only reported jobs keep those files. A reported job therefore copies
    /// results only from reported jobs.
    pub fn assign(&mut self, jobs: &[Job<'_>], is_reported: impl Fn(&Job<'_>) -> bool + Sync) -> Vec<Assignment> {
        let finders: BTreeMap<_, _> = jobs.iter().map(|job| (job.subject, ShapeFinder::new(job.model))).collect();
        let keys = parallel::map(jobs, |job| shape_keys(job, &finders[&job.subject], is_reported(job)));
        let mut assignments: Vec<Assignment> =
            jobs.iter().zip(keys).map(|(job, keys)| self.assign_one(job, keys)).collect();
        // Jobs that deploy the same workloads can start from one saved cluster state. `assign_one` may have dropped
        // different workloads from such jobs, so make their sets of workloads equal again.
        let mut needed: BTreeMap<_, BTreeSet<usize>> = BTreeMap::new();
        for (job, assignment) in jobs.iter().zip(&assignments).filter(|(job, _)| has_shapes(job.check, job.setup)) {
            needed.entry((job.subject, &job.batch.deployed)).or_default().extend(&assignment.batch.deployed);
        }
        for (job, assignment) in jobs.iter().zip(&mut assignments).filter(|(job, _)| has_shapes(job.check, job.setup)) {
            assignment.batch.deployed.clone_from(&needed[&(job.subject, &job.batch.deployed)]);
        }
        assignments
    }

    /// Forgets each workload whose run was removed, according to `is_removed`. The next workload with that shape is
    /// then simulated.
    pub fn forget(&mut self, is_removed: impl Fn(usize) -> bool) {
        self.0.retain(|_, original| {
            let result = original.outcome.get().and_then(|(result, _)| result.as_ref()?.observation.as_ref());
            !result.is_some_and(|observation| is_removed(observation.evidence.run))
        });
    }

    fn assign_one(&mut self, job: &Job<'_>, keys: Vec<Option<Key>>) -> Assignment {
        let mut assignment = Assignment::whole(job);
        if !has_shapes(job.check, job.setup) {
            return assignment;
        }
        let mut own: BTreeMap<Key, Rc<Original>> = BTreeMap::new();
        let mut observed = BTreeSet::new();
        let mut known = Vec::new();
        for (index, key) in job.batch.observed.iter().copied().zip(keys) {
            let Some(key) = key else {
                observed.insert(index);
                continue;
            };
            known.extend(self.0.get(&key).map(|original| (index, original.clone())));
            if let Some(original) = own.get(&key) {
                assignment.copies.push((index, original.clone()));
            } else {
                let original = Rc::new(Original { names: Names::of(job.model, index), outcome: OnceCell::new() });
                own.insert(key, original.clone());
                assignment.originals.push((index, original));
                observed.insert(index);
            }
        }
        assignment.batch = Batch::without_idle_dependencies(job.model, observed);
        if known.len() == job.batch.observed.len() {
            assignment.batch.observed.clear();
            return Assignment { originals: Vec::new(), copies: known, ..assignment };
        }
        for (key, original) in own {
            self.0.entry(key).or_insert(original);
        }
        assignment
    }
}

/// Returns a key for each observed workload, or `None` for a workload without a shape. Workloads with the same key have
/// the same result.
fn shape_keys(job: &Job<'_>, finder: &ShapeFinder<'_>, is_reported: bool) -> Vec<Option<Key>> {
    let key = |shape: String| Key::of(&[shape.as_bytes(), &job.trial.to_le_bytes(), &[is_reported.into()]]);
    let shape = |index: &usize| finder.shape(*index, &job.batch.deployed, job.check, job.setup);
    job.batch.observed.iter().map(|index| shape(index).map(key)).collect()
}

impl Assignment {
    /// Returns the assignment in which a job simulates all of its workloads.
    pub fn whole(job: &Job<'_>) -> Self {
        Self { batch: job.batch.clone(), originals: Vec::new(), copies: Vec::new() }
    }

    /// Adds the copied workload results to the result of the job. Call this for all earlier jobs first.
    pub fn complete(&self, model: &Model, result: &mut RunResult) {
        for (index, original) in &self.originals {
            original.outcome.get_or_init(|| (result.workloads.get(index).cloned(), result.warnings.clone()));
        }
        for (index, original) in &self.copies {
            let Some((outcome, warnings)) = original.outcome.get() else { continue };
            let copy = outcome.clone().map(|outcome| original.names.label(outcome, &Names::of(model, *index)));
            result.workloads.extend(copy.map(|copy| (*index, copy)));
            if self.originals.is_empty() {
                result.warnings.extend(warnings.iter().cloned());
            }
        }
    }
}

/// The names that may appear in a workload's result.
struct Names {
    title: String,
    /// The names of the workload, its Service and its namespace.
    objects: [String; 3],
    /// The names of the containers, with the main one first.
    containers: Vec<String>,
}

impl Names {
    fn of(model: &Model, index: usize) -> Self {
        let workload: &Workload = &model.workloads[index];
        let service = workload.entry.as_ref().map_or(&workload.object, |entry| &model.services[entry.service].object);
        let pod = workload.pod();
        let mut containers: Vec<String> =
            pod.containers.iter().chain(&pod.init_containers).map(|container| container.name.clone()).collect();
        containers.swap(0, workload.main_container_index);
        let objects = [&workload.object.name, &service.name, &workload.object.namespace].map(String::clone);
        Self { title: workload.title.clone(), objects, containers }
    }

    /// Turns this workload's result into a result for `other`. Messages keep this workload's names, and get a label
    /// that says which workload was simulated.
    fn label(&self, mut result: WorkloadResult, other: &Self) -> WorkloadResult {
        match &mut result.start_failure {
            Some(StartFailure::NotReady(obstacle)) => self.label_obstacle(obstacle),
            Some(StartFailure::NoResponse(text)) => self.label_text(text),
            None => {}
        }
        let Some(observation) = &mut result.observation else { return result };
        observation.evidence.same_as = Some(self.title.clone());
        observation.stall.iter_mut().for_each(|obstacle| self.label_obstacle(obstacle));
        let clients = observation.clients.values_mut();
        clients.filter_map(|client| client.failure.as_mut()).for_each(|text| self.label_text(text));
        let of_clients = observation.clients.values_mut().flat_map(|client| &mut client.causes);
        for cause in observation.causes.iter_mut().chain(of_clients) {
            self.label_text(&mut cause.first);
            self.label_text(&mut cause.error);
            let position = self.containers.iter().position(|name| Some(name) == cause.container.as_ref());
            if let Some(name) = position.and_then(|position| other.containers.get(position)) {
                cause.container = Some(name.clone());
            }
        }
        result
    }

    fn label_obstacle(&self, obstacle: &mut Obstacle) {
        self.label_text(&mut obstacle.state);
        if !obstacle.diagnosis.is_empty() {
            obstacle.diagnosis.push(self.remark());
        }
    }

    fn label_text(&self, text: &mut String) {
        if self.objects.iter().any(|name| text.contains(name)) {
            *text = format!("{text} {}", self.remark());
        }
    }

    fn remark(&self) -> String {
        format!("(simulated as {}, which has the same shape)", self.title)
    }
}

#[cfg(test)]
mod tests {
    use squall_referee::evidence::CauseKind;

    use super::*;
    use crate::check::Check;
    use crate::fixtures::{GOOD, edited, model};
    use crate::observation::Evidence;
    use crate::observation::fixtures::losing;
    use crate::plan::Setup;

    fn job(model: &Model, subject: usize) -> Job<'_> {
        let batch = Batch::of(model, (0..model.workloads.len()).collect());
        Job { subject, model, batch, check: Check::Rollout, setup: Setup::default(), trial: 0 }
    }

    #[test]
    fn job_runs_one_workload_of_each_shape_unless_all_shapes_are_known() {
        let small = edited(&[["replicas: 3", "replicas: 2"]]).replace("web", "small");
        let [web, cart] = [GOOD.to_owned(), GOOD.replace("web", "cart")];
        let texts = [[&web, &cart].map(String::as_str).join("---\n"), cart.clone(), format!("{cart}---\n{small}")];
        let models = texts.map(|text| model(&text));
        let jobs: Vec<Job<'_>> = models.iter().enumerate().map(|(subject, model)| job(model, subject)).collect();
        let mut shapes = Shapes::default();
        let assignments = shapes.assign(&jobs, |_| true);
        let observed: Vec<Vec<usize>> =
            assignments.iter().map(|one| one.batch.observed.iter().copied().collect()).collect();
        assert_eq!(observed, [vec![0], vec![], vec![0, 1]]);

        let mut observation = losing(CauseKind::EarlyEnd, 3);
        "the pod web-6d9f-x2k stopped".clone_into(&mut observation.causes[0].first);
        let simulated = WorkloadResult { observation: Some(observation), ..WorkloadResult::default() };
        let mut results =
            [RunResult { workloads: [(0, simulated)].into(), ..RunResult::default() }, RunResult::default()];
        for ((assignment, model), result) in assignments.iter().zip(&models).zip(&mut results) {
            assignment.complete(model, result);
        }
        for copy in [&results[0].workloads[&1], &results[1].workloads[&0]] {
            let copy = copy.observation.as_ref().unwrap();
            assert_eq!(
                copy.causes[0].first,
                "the pod web-6d9f-x2k stopped (simulated as web, which has the same shape)"
            );
            assert_eq!(copy.evidence.same_as.as_deref(), Some("web"));
        }
        shapes.forget(|run| run == Evidence::default().run);
        assert_eq!(shapes.assign(&jobs[1..2], |_| true)[0].batch.observed, [0].into());
    }
}
