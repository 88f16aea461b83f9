//! Assembles the [`Plan`] of a simulation from the old and the new manifests.

use std::collections::BTreeSet;

use squall_manifest_files::deploy_tool::Settings;
use squall_manifest_model::{Context, Model};
use squall_objects::ObjectId;
use squall_objects::hosts::Hosts;
use squall_workload::program::Program;
use squall_workload::release::View;
use squall_workload::signs::Sign;

use super::environment::{self, Neighbors};
use super::permissions::MAX_PERMISSIONS;
use super::rendered::{Rendered, with_pods};
use super::{entries, objects, pods};
use crate::failure::{Event, Failure, Gap, Outcome};
use crate::plan::{Component, Entry, Plan, Service, Version};

/// The maximum number of workloads and Jobs that are simulated together.
const MAX_COMPONENTS: usize = 100;
/// The maximum number of containers in one pod.
const MAX_CONTAINERS: usize = 32;
/// The maximum number of rules of routes that are compared in one version.
pub const MAX_ROUTE_RULES: usize = 500;

/// The version under test, and the one that it replaces.
pub struct Versions<'a> {
    pub(crate) new: Rendered<'a>,
    pub(crate) old: Option<Rendered<'a>>,
    pub(crate) hosts: Hosts,
    pub(crate) neighbors: &'a Neighbors,
}

impl<'a> Versions<'a> {
    /// Builds the workload models of both versions.
    ///
    /// # Errors
    /// If a version is too large. The message names the limit.
    pub fn read(
        new: &'a Model,
        old: Option<&'a Model>,
        context: &Context,
        neighbors: &'a Neighbors,
    ) -> Result<Self, String> {
        for model in old.into_iter().chain([new]) {
            if with_pods(model).count() > MAX_COMPONENTS {
                return Err(format!("it has more than {MAX_COMPONENTS} workloads and Jobs, which is Squall's limit"));
            }
            if with_pods(model).flat_map(|it| &it.content.pods).any(|pods| pods.images().count() > MAX_CONTAINERS) {
                return Err(format!("a pod has more than {MAX_CONTAINERS} containers, which is Squall's limit"));
            }
        }

        let (new, old) = (Rendered::read(new, context), old.map(|old| Rendered::read(old, context)));
        let hosts = environment::hosts(&new, old.as_ref(), neighbors);
        Ok(Self { new, old, hosts, neighbors })
    }

    /// Returns each container that runs in the new version, with its old version.
    pub fn containers(&self) -> impl Iterator<Item = (View<'_>, Option<View<'_>>)> {
        self.new.apps.iter().filter(|app| app.replicas > 0).flat_map(|app| self.new.views(app, self.old.as_deref()))
    }

    /// Looks for a sign in the main container of each app.
    pub(crate) fn of_main_containers(
        &self,
        outcome: Outcome,
        find: impl Fn(View<'_>, Option<View<'_>>) -> Option<Sign>,
    ) -> Vec<Failure> {
        let containers = self.containers().filter(|(new, _)| new.member.is_main);
        containers.filter_map(|(new, old)| Some(Failure::of_sign(outcome, find(new, old)?))).collect()
    }

    /// Returns what `plan` leaves out because it exceeds a limit.
    #[must_use]
    pub fn gaps(&self, plan: &Plan) -> Vec<Gap> {
        let mut gaps = Vec::new();
        for (app, component) in self.new.apps.iter().zip(&plan.new.components).filter(|(_, it)| it.pods > 0) {
            for (member, program) in app.members.iter().zip(&component.programs) {
                let has_long_script = member.script.longest_file > objects::MAX_VALUE_LEN;
                let script =
                    has_long_script.then(|| format!("a script is longer than {} bytes", objects::MAX_VALUE_LEN));
                let what = format!("some settings of container {} of {}", program.name, app.id);
                gaps.extend(
                    program
                        .unread
                        .iter()
                        .cloned()
                        .chain(script)
                        .chain(
                            member
                                .script
                                .is_partial
                                .then(|| "a script has unsupported syntax or is nested too deeply".to_owned()),
                        )
                        .take(1)
                        .map(|reason| Gap { what: what.clone(), reason, subject: Some(app.id.clone()) }),
                );
            }
            let permissions =
                Gap::at_limit(&format!("permissions of {}", app.id), component.permissions.len(), MAX_PERMISSIONS);
            gaps.extend(permissions.map(|gap| Gap { subject: Some(app.id.clone()), ..gap }));
        }
        let model = self.new.model;
        let rules = model.accepted().filter_map(|index| model.content(index).route()).map(|it| it.rules.len()).sum();
        gaps.extend(Gap::at_limit("rules of routes", rules, MAX_ROUTE_RULES));
        gaps.extend(Gap::at_limit(
            "ports of Services and backends of routes",
            plan.new.entries.len(),
            entries::MAX_ENTRIES,
        ));
        gaps
    }
}

impl Plan {
    /// Plans an upgrade, or an installation if there is no old version. `events` follow the deploy.
    #[must_use]
    pub fn new(Versions { new, old, hosts, neighbors }: &Versions<'_>, events: &[Event]) -> Self {
        Self {
            old: old.as_ref().map(|old| version(old, None, hosts, neighbors)),
            new: version(new, old.as_ref(), hosts, neighbors),
            hosts: environment::hosts(new, old.as_ref(), neighbors),
            events: events.to_vec(),
            left_out: BTreeSet::new(),
            always_waits: new.model.target.tool.has(Settings::WAIT),
        }
    }

    /// Leaves out an object that is known to be broken, so that the simulation tests the rest. Calls to such a Service
    /// succeed, and such a route gets no requests. With any other object, the pods that need it are left out.
    pub fn leave_out(&mut self, id: &ObjectId, versions: &Versions<'_>) {
        self.new.entries.retain(|entry| entry.site.object != *id);
        self.left_out.extend(environment::users(id, &versions.new).into_iter().chain([id.clone()]));
        let key = format!("{}.{}", id.name, id.namespace);
        let all = [&self.new].into_iter().chain(&self.old).filter(|_| id.is("Service"));
        let known = Vec::from_iter(all.filter_map(|version| version.services.get(&key).cloned()));
        if let Some(service) = known.first() {
            let tcp_ports = known.iter().flat_map(|it| &it.tcp_ports).copied().collect();
            self.new.services.insert(key, Service { tcp_ports, is_external: true, ..service.clone() });
        }
    }

    /// Returns whether the simulation could find a problem that testing each workload alone would miss.
    #[must_use]
    pub fn needs_run(&self) -> bool {
        let Version { components, entries, .. } = &self.new;
        // An entry from a cluster-scoped object, such as a webhook configuration, is a call by the apiserver.
        let is_untested = |entry: &Entry| entry.site.object.namespace.is_empty() || !entry.subset.is_empty();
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

fn version(release: &Rendered<'_>, old: Option<&Rendered<'_>>, hosts: &Hosts, neighbors: &Neighbors) -> Version {
    let services = entries::services(release, old);
    let (mut objects, mut failures) = environment::provide(release, old, neighbors);
    objects.extend(objects::adapt(release));

    Version {
        objects,
        components: release.apps.iter().map(|app| pods::component(app, release, old, hosts)).collect(),
        entries: entries::list(release, old, hosts, &mut failures),
        services,
        policy_premise: objects::policy_premise(release),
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
