//! A tested workload, with all its declared, inferred and measured facts.

use std::ops::Deref;
use std::time::Duration;

use squall_edge::Settings;

use super::chain::{Chain, Member};
use super::edge::Edge;
use super::facts::ContainerRole;
use super::profile::app::App;
use super::profile::known_shutdown::KnownShutdown;
use super::profile::role::Role;
use super::profile::summary::{ContainerProfile, Profile};
use super::spec::WorkloadSpec;

/// A workload that is tested.
///
/// A workload is built in four layers: [`WorkloadSpec`], [`LinkedWorkload`](super::LinkedWorkload), [`App`] and this
/// type. Each layer is built once from the previous layer, and dereferences to it.
#[derive(Debug, Clone)]
pub struct Workload {
    pub(super) app: App,
    /// The facts that the test assumes about the workload, each with its evidence.
    pub profile: Profile,
    /// The ingress controller or load balancer in front of the workload's Service, if there is one.
    pub edge: Option<Edge>,
    /// The path of a request through the pod, and how each container shuts down.
    pub chain: Chain,
    /// The value of [`Profile::role`].
    pub role: Role,
    /// Whether the workload is a third-party data store ([`Profile::is_data_store`]). No check rolls out a broken
    /// version of a data store.
    pub is_back_end: bool,
}

impl Deref for Workload {
    type Target = App;

    fn deref(&self) -> &App {
        &self.app
    }
}

impl Workload {
    pub(super) fn new(app: App, edge: Option<Edge>, chain: Chain, containers: Vec<ContainerProfile>) -> Self {
        let profile = Profile::new(&app, containers);
        Self { role: profile.role.value, is_back_end: profile.is_data_store.value, app, profile, edge, chain }
    }

    /// Returns the spec mutably, so that a copy of the workload can be adapted for a simulation. Changing the spec does
    /// not update the values derived from it.
    pub fn spec_mut(&mut self) -> &mut WorkloadSpec {
        &mut self.app.linked.spec
    }

    /// Whether `name` refers to this workload. `name` comes from `squall.yaml`, and may have the form `namespace/name`.
    #[must_use]
    pub fn is_named(&self, name: &str) -> bool {
        self.names.iter().any(|own| own == name)
    }

    /// Returns `namespace/name`.
    #[must_use]
    pub fn qualified_name(&self) -> String {
        format!("{}/{}", self.object.namespace, self.object.name)
    }

    /// Whether requests from outside the cluster reach the workload's Service.
    #[must_use]
    pub fn is_exposed(&self) -> bool {
        self.entry.as_ref().is_some_and(|entry| entry.is_exposed)
    }

    /// Returns how long a deleted pod still receives new requests. The pod must keep serving for this long, for
    /// example with the help of a `preStop` hook.
    #[must_use]
    pub fn needed_hook(&self) -> Duration {
        let direct = Settings::default().resolve().needed_hook();
        self.edge.as_ref().map_or(direct, |edge| edge.profile.needed_hook().max(direct))
    }

    /// Returns the shutdown behavior of the container that accepts client connections; `None` if it is unknown.
    #[must_use]
    pub fn shutdown(&self) -> Option<KnownShutdown> {
        match self.chain.simulated_mesh() {
            Some(mesh) => Some(mesh.shutdown(self.needed_hook())),
            None => self.chain.path.first()?.shutdown.clone(),
        }
    }

    /// Returns the shutdown behavior of the app container behind any proxies; `None` if it is unknown.
    #[must_use]
    pub fn app_shutdown(&self) -> Option<KnownShutdown> {
        self.chain.app()?.shutdown.clone()
    }

    /// Whether the simulation has to assume the shutdown behavior of the app or of one of its proxies.
    #[must_use]
    pub fn has_unknown_shutdown(&self) -> bool {
        let is_unknown = |member: &Member| member.shutdown.is_none() && member.role != ContainerRole::Backend;
        !self.is_real() && self.chain.path.iter().any(is_unknown)
    }

    /// Returns the name of a container that is on the request path but cannot run its real image. A real container
    /// cannot reach a simulated one on localhost, so the whole pod is then simulated.
    #[must_use]
    pub fn simulated_hop(&self) -> Option<&str> {
        let mut names = self.chain.path.iter().map(|member| member.name.as_str());
        names.find(|name| self.inspections.get(*name).is_none_or(|inspection| !inspection.may_run))
    }

    /// Whether the inspection of an image has shown that the pods cannot work.
    #[must_use]
    pub fn has_image_defect(&self) -> bool {
        self.inspections.values().any(|inspection| {
            !inspection.defects.is_empty() || inspection.missing_in_hooks.iter().any(|one| one.hook == "postStart")
        })
    }

    /// Whether the workload can run with its real images.
    pub(super) fn can_run_images(&self) -> bool {
        self.simulated_hop().is_none() && !self.has_image_defect() && !matches!(self.measurement, Some(Err(_)))
    }
}
