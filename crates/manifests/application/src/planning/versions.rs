//! Assembles the [`Plan`] of a simulation from the old and the new manifests.

use std::collections::BTreeSet;

use squall_manifest_files::deploy_tool::Settings;
use squall_manifest_model::{Context, Model};
use squall_objects::ObjectId;
use squall_objects::hosts::Hosts;

use super::environment::{self, Neighbors};
use super::{autoscalers, entries, objects, pods};
use crate::failure::{Event, Failure, Weight};
use crate::plan::{Component, Entry, Plan, Program, Version};
use crate::profile::apps::{Release, with_pods};
use crate::profile::concerns;

/// The maximum number of workloads and Jobs that are simulated together.
const MAX_COMPONENTS: usize = 100;
/// The maximum number of containers in one pod.
const MAX_CONTAINERS: usize = 32;

/// What a plan depends on besides the manifests.
#[derive(Clone, Copy)]
pub struct Surroundings<'a> {
    pub context: &'a Context,
    pub neighbors: &'a Neighbors,
    /// The events after [`Event::Deploy`].
    pub events: &'a [Event],
}

impl Plan {
    /// Plans an upgrade from `old` to `new`, or an installation of `new` if there is no old version.
    ///
    /// # Errors
    /// If a version is too large. The message names the limit.
    pub fn new(new: &Model, old: Option<&Model>, surroundings: Surroundings<'_>) -> Result<Self, String> {
        for model in old.into_iter().chain([new]) {
            if with_pods(model).count() > MAX_COMPONENTS {
                return Err(format!("it has more than {MAX_COMPONENTS} workloads and Jobs, which is Squall's limit"));
            }
            if with_pods(model).flat_map(|it| &it.content.pods).any(|pods| pods.images().count() > MAX_CONTAINERS) {
                return Err(format!("a pod has more than {MAX_CONTAINERS} containers, which is Squall's limit"));
            }
        }
        let Surroundings { context, neighbors, events } = surroundings;
        let (new, old) = (Release::read(new, context), old.map(|old| Release::read(old, context)));
        let hosts = environment::hosts(&new, old.as_ref(), neighbors);
        Ok(Self {
            old: old.as_ref().map(|old| version(old, None, &hosts, neighbors)),
            new: version(&new, old.as_ref(), &hosts, neighbors),
            hosts,
            events: events.to_vec(),
            always_waits: new.model.target.tool.has(Settings::WAIT),
        })
    }

    /// Returns whether the simulation could find a problem that testing each workload alone would miss.
    #[must_use]
    pub fn needs_run(&self) -> bool {
        let Version { components, entries, .. } = &self.new;
        // An entry from a cluster-scoped object, such as a webhook configuration, is a call by the apiserver.
        let is_untested = |entry: &Entry| {
            entry.site.object.namespace.is_empty() || entry.unwatched.is_some() || !entry.subset.is_empty()
        };
        !components.is_empty()
            && (self.old.is_some() || components.iter().any(has_behavior) || entries.iter().any(is_untested))
    }

    /// Returns the failures that the manifests show without a simulation.
    #[must_use]
    pub fn evident_failures(&self) -> &[Failure] {
        &self.new.failures
    }

    /// Returns the workloads and Jobs that the simulation starts.
    pub fn components(&self) -> impl Iterator<Item = &ObjectId> {
        let runs = |it: &&Component| it.pods > 0 && self.step(&it.manifest).is_some();
        self.new.components.iter().filter(runs).map(Component::id)
    }

    /// Describes what the containers of the new version do, with one fact in each line.
    #[must_use]
    pub fn describe(&self) -> Vec<String> {
        let mut lines = Vec::new();
        for component in &self.new.components {
            for program in &component.programs {
                lines.push(format!("{}, container {}", component.id(), program.name));
                lines.extend(program.ports.keys().map(|port| format!("  listens on port {port}")));
                lines.extend(program.calls.iter().map(|call| format!("  calls {} ({})", call.address, call.setting)));
                lines.extend(program.data.iter().map(|data| format!("  keeps data in {}", data.path)));
                lines.extend(program.task.iter().map(|task| format!("  has tasks of {} s", task.length.as_secs())));
            }
        }
        lines
    }
}

fn version(release: &Release<'_>, old: Option<&Release<'_>>, hosts: &Hosts, neighbors: &Neighbors) -> Version {
    let services = entries::services(release, old);
    let (mut objects, mut failures) = environment::provide(release, old, neighbors);
    objects.extend(objects::adapt(release));
    failures.extend(autoscalers::check(release, old));
    let views = release.apps.iter().filter(|app| app.replicas > 0).flat_map(|app| release.views(app, old));
    failures.extend(views.flat_map(|(new, old)| concerns::find(new, old, hosts)));
    failures.extend(old.into_iter().flat_map(|old| concerns::losses::of_objects(release, old)));
    let policy_weight = objects::policy_weight(release);
    let isolation_weight = match neighbors.have_policies_for(release) {
        true => Weight::only_if("no policy of another target allows the connection"),
        false => policy_weight.clone(),
    };
    failures.extend(concerns::isolation::find(release, old, &isolation_weight));
    failures.extend(concerns::routing::find(release, old));
    failures.extend(concerns::trust::find(release));
    Version {
        objects,
        components: release.apps.iter().map(|app| pods::component(app, release, old, hosts)).collect(),
        entries: entries::list(release, old, hosts, &mut failures),
        services,
        policy_weight,
        failures,
    }
}

fn has_behavior(component: &Component) -> bool {
    let does_more_than_listen = |program: &Program| {
        !(program.calls.is_empty() && program.needs.is_empty())
            || program.task.is_some()
            || program.awaits_migration.is_some()
    };
    let mut ports = BTreeSet::new();
    component.has_state()
        || component.programs.iter().any(does_more_than_listen)
        || !component.programs.iter().flat_map(|program| program.ports.keys()).all(|port| ports.insert(port))
}
