//! The shared state of the simulated containers and the test driver.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Weak};
use std::time::Duration;

use anyhow::Context;
use parking_lot::Mutex;
use serde_json::Value;
use squall_api::{Kind, manifest};
use squall_client::{Client, ResourceRef};
use squall_manifest_model::text;
use squall_objects::ObjectId;
use squall_objects::hosts::is_local;
use squall_sim_shell::environment::Environment;
use squall_sim_shell::network::PodNetwork;
use squall_workload::fact::Premise;
use squall_workload::program::{Address, Program};
use squall_workload::site::Site;
use tokio::time::Instant;

use crate::failure::{Event, Failure, Outcome};
use crate::plan::{Component, Plan, Version};

/// How long a quorum member is assumed to need after its start before it can vote.
const JOIN_TIME: Duration = Duration::from_secs(5);

pub struct World {
    pub plan: &'static Plan,
    pub client: Client,
    pub state: Mutex<State>,
}

pub struct State {
    /// The version of the manifests that is being deployed, or was deployed last.
    pub version: &'static Version,
    /// The current event, such as a drain, or `None` while the old version is being installed. Failures during that
    /// installation are not reported, but added to `tolerated`.
    pub event: Option<Event>,
    /// The keys of the [`Obstacle`]s that also occur in the old version. That version works in production, so these
    /// obstacles are flaws of the simulation.
    tolerated: BTreeSet<Key>,
    /// The workloads and Jobs that get stuck in the old version, each with the reason. Nothing waits for them, and
    /// nothing is reported about them.
    pub excluded: BTreeMap<ObjectId, String>,
    /// The Services that the old version uses but does not define.
    pub outside_services: BTreeSet<String>,
    /// The failed connections of the old version's scripts. They are retried once everything runs.
    pub postponed: Vec<(Arc<Container>, Address)>,
    pub containers: Vec<Weak<Container>>,
    /// The network of the client pod that sends the test's requests.
    pub client_network: Option<Arc<dyn PodNetwork>>,
    /// The marker files that pods leave in data directories to test whether data survives. Each file name maps to the
    /// version of the writing program.
    pub markers: BTreeMap<String, Option<String>>,
    /// The node on which each marker of a `hostPath` volume was last written.
    pub marker_nodes: BTreeMap<String, String>,
    /// The images whose migrations have run.
    pub migrated: BTreeSet<&'static str>,
    /// The number of pods of each workload that were killed during a task.
    pub killed_tasks: BTreeMap<&'static ObjectId, usize>,

    pub failures: Vec<Failure>,
}

/// Identifies a problem in both versions. Objects and containers have their names from the old version.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Key {
    object: ObjectId,
    container: Option<&'static str>,
    what: String,
}

/// A container that has started.
pub struct Container {
    pub world: &'static World,
    pub component: &'static Component,
    pub program: &'static Program,
    pub environment: Environment,
    pub status: Mutex<Status>,
}

#[derive(Default)]
pub struct Status {
    pub serving_since: Option<Instant>,
    /// When the container was first asked to stop.
    pub stopping_since: Option<Instant>,
    pub has_exited: bool,
    /// Why the container cannot start or finish.
    pub obstacle: Option<Obstacle>,
}

/// The reason why an action of a container fails, such as a connection or a write.
#[derive(Clone)]
pub struct Obstacle {
    /// Identifies what the container needs. The key is the same in each run.
    pub key: String,
    /// What happens, such as `never exits`. In a message, the text follows the container's name.
    pub text: String,
    pub hint: &'static str,
    pub premise: Premise,
    /// The workloads and Jobs that the container needs, but that do not work.
    pub depends_on: Vec<ObjectId>,
    /// See [`Failure::unreachable`].
    pub unreachable: Option<Box<Address>>,
}

impl World {
    pub fn new(plan: &'static Plan, client: Client) -> Self {
        let state = State {
            version: &plan.new,
            event: None,
            tolerated: BTreeSet::new(),
            excluded: BTreeMap::new(),
            outside_services: BTreeSet::new(),
            postponed: Vec::new(),
            containers: Vec::new(),
            client_network: None,
            markers: BTreeMap::new(),
            marker_nodes: BTreeMap::new(),
            migrated: BTreeSet::new(),
            killed_tasks: BTreeMap::new(),

            failures: Vec::new(),
        };
        Self { plan, client, state: Mutex::new(state) }
    }

    pub fn version(&self) -> &'static Version {
        self.state.lock().version
    }

    pub fn event(&self) -> Option<Event> {
        self.state.lock().event
    }

    /// Returns whether the old version is being installed.
    pub fn is_learning(&self) -> bool {
        self.event().is_none()
    }

    /// Returns whether the old version also has the problem `key`. While that version is being installed, this method
    /// records the problem and returns true.
    fn tolerates(&self, key: &Key) -> bool {
        let mut state = self.state.lock();
        if state.event.is_none() {
            state.tolerated.insert(key.clone());
        }
        state.tolerated.contains(key)
    }

    fn tolerates_failure(&self, failure: &Failure) -> bool {
        let component = self.component(&failure.subject);
        let mut programs = component.iter().flat_map(|it| &it.programs);
        let container = programs.find(|it| Some(&it.name) == failure.container.as_ref()).map(|it| &*it.old_name);
        let object = component.map_or(&failure.subject, |it| &it.old_id).clone();
        self.is_excluded(&failure.subject)
            || self.are_excluded(&failure.depends_on)
            || self.tolerates(&Key { object, container, what: failure.key.clone() })
    }

    /// Excludes the subjects of `stuck`, if the old version is being installed.
    pub fn exclude_if_learning(&self, stuck: &[Failure]) {
        if self.is_learning() {
            self.state.lock().excluded.extend(stuck.iter().map(|it| (it.subject.clone(), it.message.clone())));
        }
    }

    /// Returns whether a workload or a Job is left out, or gets stuck in the old version.
    pub fn is_excluded(&self, id: &ObjectId) -> bool {
        let old_id = self.component(id).map_or(id, |it| &it.old_id);
        self.plan.left_out.contains(id) || self.state.lock().excluded.contains_key(old_id)
    }

    fn are_excluded(&self, ids: &[ObjectId]) -> bool {
        !ids.is_empty() && ids.iter().all(|id| self.is_excluded(id))
    }

    fn component(&self, id: &ObjectId) -> Option<&'static Component> {
        self.version().components.iter().find(|it| it.id() == id)
    }

    /// Records a failure. Does nothing if the failure already occurred in the old version or in an earlier event.
    pub fn report(&self, failure: Failure) {
        if !self.tolerates_failure(&failure)
            && let Some(event) = self.event()
        {
            let failures = &mut self.state.lock().failures;
            if !failures.iter().any(|earlier| earlier.is_same(&failure)) {
                failures.push(Failure { event, time_ms: squall_platform::time::now().as_millisecond(), ..failure });
            }
        }
    }

    /// Returns the running containers of a workload or a Job, oldest first.
    pub fn containers(&self, id: &ObjectId) -> Vec<Arc<Container>> {
        let all = self.state.lock().containers.clone();
        all.iter()
            .filter_map(Weak::upgrade)
            .filter(|it| it.component.id() == id && !it.status.lock().has_exited)
            .collect()
    }

    /// Returns a workload's quorum members. A main container becomes a member after serving for `JOIN_TIME`.
    pub fn members(&self, id: &ObjectId) -> Vec<Arc<Container>> {
        let mut all = self.containers(id);
        all.retain(|it| {
            it.program.is_main && it.status.lock().serving_since.is_some_and(|at| at.elapsed() >= JOIN_TIME)
        });
        all
    }
}

impl Container {
    pub fn is_serving(&self) -> bool {
        self.status.lock().serving_since.is_some()
    }

    /// Turns a failure into a success in these cases:
    /// - The container needs a workload or a Job that is excluded.
    /// - The container has the same failure in the old version.
    /// - The container calls a background program that its own script has started.
    pub fn unless_tolerated(&self, result: Result<(), Obstacle>) -> Result<(), Obstacle> {
        let Err(obstacle) = result else { return Ok(()) };
        let is_own_daemon =
            self.program.starts_daemon && obstacle.unreachable.as_ref().is_some_and(|it| is_local(&it.host));
        let key = Key {
            object: self.component.old_id.clone(),
            container: Some(&self.program.old_name),
            what: obstacle.key.clone(),
        };
        if is_own_daemon || self.world.are_excluded(&obstacle.depends_on) || self.world.tolerates(&key) {
            Ok(())
        } else {
            Err(obstacle)
        }
    }

    /// Fails if the current version has a database migration with this container's image, and that migration has not
    /// run yet.
    pub fn check_migration(&self) -> Result<(), Obstacle> {
        let image = self.program.image.as_str();
        let migrates = |other: &&Component| other.programs.iter().any(|it| it.migrates && it.image == image);
        let is_done = self.world.is_learning() || self.world.state.lock().migrated.contains(image);
        let Some(job) = self.world.version().components.iter().find(migrates).filter(|_| !is_done) else {
            return Ok(());
        };
        let text = format!("waits for the migration of {}", job.id());
        let hint = "Run the migration before the upgrade, as a `pre-upgrade` or `PreSync` hook, or as an ordinary Job.";
        Err(Obstacle { depends_on: vec![job.id().clone()], ..Obstacle::new("migration", text, hint) })
    }
}

impl Obstacle {
    pub fn new(key: impl Into<String>, text: String, hint: &'static str) -> Self {
        Self { key: key.into(), text, hint, premise: Premise::presumed(), depends_on: Vec::new(), unreachable: None }
    }

    /// Converts the obstacle to a failure. The message is `subject` followed by the obstacle's text.
    pub fn into_failure(self, outcome: Outcome, site: Site, subject: &str) -> Failure {
        let failure = Failure::new(outcome, site, self.key, format!("{subject} {}", self.text), self.hint);
        Failure {
            premise: self.premise,
            depends_on: self.depends_on,
            unreachable: self.unreachable.map(|address| address.to_string()),
            ..failure
        }
    }
}

/// Returns where an object is in the cluster.
pub fn reference(object: &Value) -> anyhow::Result<ResourceRef> {
    let kind = Kind::from_user_name(&text(object, "/kind").to_lowercase()).context("an object has an unknown kind")?;
    Ok(ResourceRef::object(kind, manifest::meta(object, "namespace"), manifest::meta(object, "name")))
}
