//! The *chain* of a pod: the containers that a request passes through, and how each of them starts and stops.

use std::time::Duration;

use squall_api::core::v1::Container;
use squall_workload::hooks::{MissingProgram, PreStop};

use super::facts::{ContainerRole, Shutdown};
use super::mesh::Mesh;
use super::profile::known_shutdown::KnownShutdown;
use super::spec::WorkloadSpec;

/// The containers that run for a pod's whole lifetime, and the path of a request through them.
#[derive(Debug, Clone, Default)]
pub struct Chain {
    /// The containers that a request passes through, in order: the proxies, the app, and the app's back ends. They
    /// include the *main container*, which is the one that gets a new version in a rollout.
    pub path: Vec<Member>,
    /// The containers that no request passes through.
    pub bystanders: Vec<Member>,
    /// The names of the `bystanders` that may belong in `path` after all. Each of them stops before the first container
    /// of `path`, and may receive requests from that container.
    pub doubtful: Vec<String>,
    /// The proxy that a service mesh injects in front of `path`.
    pub mesh: Option<Mesh>,
    /// Whether Squall inferred the role of any container after the first in `path`, because the user did not state it.
    pub is_guessed: bool,
    /// Whether a proxy is assumed to forward its probe to the app, and the app has no probe of its own.
    pub is_probed_through_proxy: bool,
}

/// A container that runs as long as its pod.
#[derive(Debug, Clone)]
pub struct Member {
    /// The name of the container.
    pub name: String,
    /// Where the container is declared.
    pub position: Position,
    /// Whether this is the workload's main container.
    pub is_main: bool,
    /// Its role in a request.
    pub role: ContainerRole,
    /// The port on which it receives requests. This is set only if the container seems to listen on the pod's address,
    /// rather than just on localhost.
    pub reachable_port: Option<i32>,
    /// Whether it is a well-known proxy for a database.
    pub is_database_proxy: bool,
    /// What it does on its stop signal; `None` if that is unknown.
    pub shutdown: Option<KnownShutdown>,
    /// The shutdown behavior that the user stated, if a run of the real container disproved it.
    pub overruled: Option<Shutdown>,
    /// Whether its command runs in a shell that might keep the stop signal from reaching the program.
    pub is_behind_shell: bool,
    /// Whether the sleeps of its `preStop` hook plus its measured shutdown time use up the grace period.
    pub outlasts_grace: bool,
    /// Its stop signal; `None` if nothing sets one, which means SIGTERM.
    pub stop_signal: Option<String>,
    /// How long it takes to start listening, if the user has stated that.
    pub starts_in: Option<Duration>,
    /// Whether its image has a shell and `sleep`; `None` if that is unknown.
    pub has_shell: Option<bool>,
    /// The shell or the standard utility that its `preStop` hook starts.
    pub hook_program: Option<String>,
    /// Its `preStop` hook. If a `sleep` command is malformed but its intent is evident, this holds the intended sleep.
    pub hook: PreStop,
    /// The lifecycle hooks that fail at once, because the image lacks their program or because their `sleep` command is
    /// malformed.
    pub missing_programs: Vec<MissingProgram>,
}

/// Where a container is declared in its pod.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Position {
    /// At this index of `containers`.
    Ordinary(usize),
    /// At this index of `initContainers`, as a native sidecar.
    Sidecar(usize),
}

impl Chain {
    /// Returns all containers that run as long as the pod.
    pub fn members(&self) -> impl Iterator<Item = &Member> {
        self.path.iter().chain(&self.bystanders)
    }

    /// Returns the container that handles the requests.
    #[must_use]
    pub fn app(&self) -> Option<&Member> {
        self.path.iter().find(|member| member.role == ContainerRole::App)
    }

    /// Returns the proxy that a service mesh injects; `None` if the simulation includes no such proxy.
    #[must_use]
    pub fn simulated_mesh(&self) -> Option<&Mesh> {
        self.mesh.as_ref().filter(|mesh| mesh.is_simulated)
    }

    /// Whether a request passes through more than one simulated container.
    #[must_use]
    pub fn forwards(&self) -> bool {
        self.path.len() > 1 || self.simulated_mesh().is_some()
    }

    /// Whether the rule `pre-stop` leaves an early exit of the pod to another rule, such as `container-exits-early` or
    /// `hook-program`.
    ///
    /// That is the case if a container other than the main one accepts the connections, or if the main container's
    /// `preStop` hook cannot run.
    #[must_use]
    pub fn explains_early_exit(&self) -> bool {
        self.simulated_mesh().is_some() || self.path.first().is_some_and(|front| !front.is_main || front.hook_fails())
    }

    /// Whether a container on the path is known to ignore its stop signal.
    #[must_use]
    pub fn ignores_signal(&self) -> bool {
        self.path.iter().any(|member| member.behavior() == Some(Shutdown::Ignore))
    }

    /// Returns the longest time for which a container on the path is known to keep serving after its stop signal.
    #[must_use]
    pub fn shutdown_delay(&self) -> Duration {
        self.path.iter().map(Member::delay).max().unwrap_or_default()
    }
}

impl Member {
    /// Returns the container.
    #[must_use]
    pub fn container<'a>(&self, workload: &'a WorkloadSpec) -> &'a Container {
        match self.position {
            Position::Ordinary(index) => &workload.pod().containers[index],
            Position::Sidecar(index) => &workload.pod().init_containers[index],
        }
    }

    /// Whether the container is a native sidecar, which starts before the ordinary containers and stops after them.
    #[must_use]
    pub const fn is_sidecar(&self) -> bool {
        matches!(self.position, Position::Sidecar(_))
    }

    /// Whether the pod becomes ready only after a probe of this container has succeeded.
    #[must_use]
    pub fn is_probed(&self, workload: &WorkloadSpec) -> bool {
        let container = self.container(workload);
        container.readiness_probe.is_some() || container.startup_probe.is_some()
    }

    /// Whether the `preStop` hook fails at once.
    #[must_use]
    pub fn hook_fails(&self) -> bool {
        self.missing_programs.iter().any(|missing| missing.hook == "preStop")
    }

    /// Returns what the container is known to do on its stop signal.
    #[must_use]
    pub fn behavior(&self) -> Option<Shutdown> {
        self.shutdown.as_ref().map(|shutdown| shutdown.behavior)
    }

    /// Returns how long the container is known to keep serving after its stop signal.
    #[must_use]
    pub fn delay(&self) -> Duration {
        self.shutdown.as_ref().map_or(Duration::ZERO, |shutdown| shutdown.delay)
    }

    /// Returns how long the container is meant to keep serving after the pod's deletion: the sleeps of its `preStop`
    /// hook plus [`Self::delay`].
    #[must_use]
    pub fn serves_for(&self) -> Duration {
        self.hook.sleeps().saturating_add(self.delay())
    }
}
