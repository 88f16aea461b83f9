//! The inputs and results of the application checks. These checks simulate all workloads of a target together. A
//! *target* is a chart, an overlay or a group of manifests.

use std::collections::BTreeMap;

use squall_application::{Connection, Event, Failure, Gap, Neighbors, Plan, Versions};
use squall_manifest_model::{Context, Model};
use squall_objects::ObjectId;

use crate::cause::Cause;
use crate::check::Check;
use crate::rule::Rule;

/// The result of the checks `application` and `cold-start` for one target.
#[derive(Debug, Default)]
pub struct ApplicationResult {
    /// The workloads and Jobs that ran together.
    pub components: Vec<ObjectId>,
    pub failures: Vec<TracedFailure>,
    /// The call graph.
    pub connections: Vec<Connection>,
    /// Maps each workload to the names of its direct and indirect callers.
    pub callers: BTreeMap<ObjectId, Vec<String>>,
    /// What was not tested, although the test could have found a problem in it.
    pub gaps: Vec<Gap>,
    /// The objects that the simulation left out, because a rule had already found them broken.
    pub left_out: BTreeMap<ObjectId, Rule>,
    /// The number of the run; `None` if nothing was simulated.
    pub run: Option<usize>,
}

/// A failure, and whether the old version or the change under test causes it.
#[derive(Debug)]
pub struct TracedFailure {
    pub rule: Rule,
    pub failure: Failure,
    pub origin: Origin,
    /// Whether the failure is evident from the manifests alone, without a simulation.
    pub is_evident: bool,
}

#[derive(Debug)]
pub enum Origin {
    /// The test has no old version.
    Unknown,
    /// The old version has the failure too.
    OldVersion,
    /// The change under test causes the failure. The list is a minimal set of edits that cause it. The list is empty if
    /// the search for these edits was skipped or gave up, or if the changed value is a secret.
    Change(Vec<Cause>),
}

/// Returns the old version of a target, for comparison; `None` if the target is new.
pub fn old_version(model: &Model) -> Option<&Model> {
    model.old_version().filter(|old| old.target.own_documents().next().is_some())
}

/// Returns the check that an event belongs to.
pub const fn check_of(event: Event) -> Check {
    match event {
        Event::ColdStart | Event::NewCluster => Check::ColdStart,
        Event::Deploy | Event::Restart | Event::Drain | Event::Rollback => Check::Application,
    }
}

/// Returns the events that `checks` simulate after the deploy.
pub fn events(checks: &[Check]) -> Vec<Event> {
    let all = [Event::Restart, Event::Drain, Event::ColdStart, Event::NewCluster, Event::Rollback];
    all.into_iter().filter(|event| checks.contains(&check_of(*event))).collect()
}

/// Returns whether `checks` simulate `plan`. Real containers already run together in every check.
pub fn is_simulated(model: &Model, plan: &Plan, checks: &[Check]) -> bool {
    let is_selected = checks.iter().any(|check| check.is_of_application());
    is_selected
        && !model.has_real_containers()
        && (plan.needs_run() || checks.iter().all(|check| check.is_of_application()))
}

/// Returns the plan with which `checks` run all workloads of a target together; `None` if they need no such run.
///
/// # Errors
/// If the target exceeds a limit.
pub fn plan(
    model: &Model,
    checks: &[Check],
    context: &Context,
    neighbors: &Neighbors,
) -> anyhow::Result<Option<crate::plan::Plan>> {
    let versions = Versions::read(model, old_version(model), context, neighbors).map_err(anyhow::Error::msg)?;
    let plan = Plan::new(&versions, &events(checks));
    is_simulated(model, &plan, checks).then(|| crate::plan::Plan::of_application(&plan)).transpose()
}

/// Describes what each container of a target does in the checks. If the target is too large to simulate, says which
/// limit it exceeds.
#[must_use]
pub fn describe(model: &Model, context: &Context) -> Vec<String> {
    Versions::read(model, old_version(model), context, &Neighbors::default())
        .map_or_else(|limit| vec![limit], |it| Plan::new(&it, &[]).describe())
}

/// Returns the indexes of the callers of each workload; `None` if the target is too large to tell.
pub fn callers(model: &Model, context: &Context) -> Option<Vec<Vec<usize>>> {
    let neighbors = Neighbors::default();
    let plan = Plan::new(&Versions::read(model, None, context, &neighbors).ok()?, &[]);
    let index = |name: &String| model.workloads.iter().position(|it| it.object.name == *name);
    let ids = model.workloads.iter().map(|it| model.document(it.object.document).id(&model.target.namespace));
    Some(ids.map(|id| plan.callers(&id).iter().filter_map(index).collect()).collect())
}
