//! A workload, with its inferred relations to other workloads and the facts from its real images.

use std::collections::BTreeMap;
use std::ops::Deref;

use squall_api::core::v1::Container;
use squall_lab::scenario::{Protocol, WorkloadKind};
use squall_workload::fact::Fact;

use super::service_selection::Intrusions;
use super::settings::Settings;
use super::traffic::Entry;
use crate::cluster::constraints::{Exclusion, Pin};
use crate::cluster::placement::{Domains, Hang, MAX_REPLICAS};
use crate::cluster::shape::VolumeKind;
use crate::facts::Program;
use crate::image_inspection::Inspection;
use crate::links::LinkedWorkload;
use crate::measured::{Measured, Measurement};

/// A workload with all the inputs for its [`Profile`](crate::Profile). It dereferences to its [`LinkedWorkload`].
#[derive(Debug, Clone)]
pub struct App {
    pub(crate) linked: LinkedWorkload,
    /// What can be inferred from the workload's configuration.
    pub settings: Settings,
    /// The indexes of the workload's databases and queues. The workload connects to each of them, and none of them
    /// connects to another workload.
    pub dependencies: Vec<usize>,
    /// Where users reach the workload; `None` if it has no users.
    pub entry: Option<Entry>,
    /// Whether the Service in `entry` also selects other workloads, such as per-zone copies or a canary.
    pub has_peers: bool,
    /// The index of the main container. That container serves users, and the simulated rollouts update it.
    pub main_container_index: usize,
    /// What an inspection of each container's real image found, by container name.
    pub inspections: BTreeMap<String, Inspection>,
    /// What the real containers did; `None` if they have not run.
    pub measurement: Option<Measurement>,
    /// Whether the checks run the real images instead of simulating them.
    pub runs_images: bool,
    /// Whether `entry` is set, and why.
    pub(crate) has_entry: Fact<bool>,
    /// Whether this workload is a dependency of another workload.
    pub(crate) is_needed: bool,
    pub(crate) intrusions: Intrusions,
}

impl Deref for App {
    type Target = LinkedWorkload;

    fn deref(&self) -> &LinkedWorkload {
        &self.linked
    }
}

impl App {
    /// Returns the main container. That container serves users, and the simulated rollouts update it.
    #[must_use]
    pub fn container(&self) -> &Container {
        &self.pod().containers[self.main_container_index]
    }

    /// Returns the local program that runs in place of the main container, if there is one.
    #[must_use]
    pub fn program(&self) -> Option<Program> {
        self.facts.process.clone().or_else(|| Program::from_image(&self.container().image))
    }

    /// Whether the pods elect a leader. If the settings do not say, permission to write Leases is taken as a yes.
    #[must_use]
    pub fn elects_leader(&self) -> bool {
        self.settings.leader_election.unwrap_or(self.permissions.holds_leases)
    }

    /// Returns the node or zone restriction of the pods, if they have one. Returns `None` if other workloads share the
    /// Service, because those may serve from another node or zone.
    #[must_use]
    pub fn pin(&self) -> Option<Pin> {
        self.restriction().filter(|_| !self.has_peers)
    }

    /// Returns how many nodes or zones (*domains*) the pods can use. Returns `None` unless the workload is limited to
    /// one pod per domain.
    #[must_use]
    pub fn domains(&self) -> Option<Domains> {
        let mut disks = self.placement.disks.iter();
        if self.exclusion().is_some() && disks.any(|disk| disk.kind == VolumeKind::Local && !disk.is_template) {
            return Some(Domains { real: Some(1), tested: 1 });
        }
        if self.placement.nodes.is_some() {
            return self.placement.domains;
        }
        Some(match (self.exclusion()?, self.pin()) {
            (_, Some(Pin::Node)) | (Exclusion::Zone, Some(Pin::Zone)) => Domains { real: Some(1), tested: 1 },
            // The default test cluster has four nodes in three zones, and the test usually leaves one domain free. A
            // workload that is pinned to a zone has only two nodes. Count three for it, so that the test uses both.
            (Exclusion::Zone, None) | (Exclusion::Node, Some(Pin::Zone)) => Domains { real: None, tested: 3 },
            (Exclusion::Node, None) => Domains { real: None, tested: 4 },
        })
    }

    /// Whether the pods are known to occupy every available node or zone of the user's cluster.
    #[must_use]
    pub fn has_no_spare_domain(&self) -> bool {
        let real = self.domains().and_then(|domains| domains.real);
        self.kind == WorkloadKind::DaemonSet || real.is_some_and(|real| real <= self.replicas)
    }

    /// Returns the measured behavior of a container.
    #[must_use]
    pub fn measured(&self, container: &str) -> Option<&Measured> {
        self.measurement.as_ref()?.as_ref().ok()?.get(container)
    }

    /// Returns the measured protocol of the container behind the Service.
    #[must_use]
    pub fn measured_protocol(&self) -> Option<Protocol> {
        let owner = self.owner_of_port(self.entry.as_ref()?.container_port?).unwrap_or_else(|| self.container());
        self.measured(&owner.name)?.protocol
    }

    /// Whether the main container runs a local program or its real image.
    #[must_use]
    pub fn is_real(&self) -> bool {
        self.runs_images || self.program().is_some()
    }

    /// Returns the phrase that findings use for the user's real code.
    #[must_use]
    pub const fn real_basis(&self) -> &'static str {
        if self.runs_images { "your image" } else { "your program" }
    }

    /// Returns the containers and init containers, except those replaced by a local program.
    pub fn image_containers(&self) -> impl Iterator<Item = &Container> {
        self.pod().containers.iter().chain(&self.pod().init_containers).filter(|container| {
            let is_replaced = self.facts.process.is_some() && container.name == self.container().name;
            !is_replaced && Program::from_image(&container.image).is_none()
        })
    }

    /// Returns the ID of the image that a container really runs.
    #[must_use]
    pub fn running_image(&self, container: &str) -> Option<&str> {
        let inspection = self.inspections.get(container).filter(|inspection| self.runs_images && inspection.may_run)?;
        Some(&inspection.id)
    }

    /// Predicts why every rollout would hang in the user's cluster. Returns `None` if no hang is predicted.
    #[must_use]
    pub fn hang(&self) -> Option<Hang> {
        let has_disk = self.contended_disk().is_some();
        if has_disk && !self.has_one_pod() {
            return Some(Hang::SeveralPodsOnDisk);
        }
        let has_all_pods = self.placement.is_conclusive && self.replicas <= MAX_REPLICAS;
        let hangs = [
            (has_disk, Hang::DiskInUse),
            (self.surge_conflict().is_some() && self.has_no_spare_domain(), Hang::NoSpareDomain),
            (has_all_pods && self.placement.capacity == Some(self.replicas), Hang::NoCapacity),
        ];
        hangs.into_iter().find_map(|(applies, hang)| applies.then_some(hang)).filter(|_| self.needs_surge())
    }
}
