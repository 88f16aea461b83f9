//! Decides whether a workload has users, and whether the app listens on the port for user traffic.

use squall_api::core::v1::Container;
use squall_workload::fact::{Evidence, Fact, Setting};
use squall_workload::hooks::base_name;
use squall_workload::knowledge::NAMES;
use squall_workload::known_images;
use squall_workload::known_images::repository_name;
use squall_workload::probes::{probe_port, probes};
use squall_workload::script::operands;

use super::app::App;
use super::traffic::Entry;

/// Returns whether a Service of the workload carries user traffic.
pub fn has_users(workload: &App) -> Fact<bool> {
    let is_internal = workload.entry.as_ref().is_some_and(|entry| !entry.is_exposed);
    let doubt = listens(workload).filter(|listens| is_internal && listens.is_guessed());
    // An image name that suggests a metrics exporter is weak evidence. The test still sends requests to the app, but
    // reports the findings only as advice.
    let suffix = NAMES.exporter_suffixes.suffix_of(repository_name(&workload.container().image));
    let suffix = suffix.filter(|_| is_internal && workload.facts.users.is_none());
    let doubt = doubt.or_else(|| suffix.map(|end| Fact::guessed(true, format!("its image name ends with {end}"))));
    let fact = doubt.unwrap_or_else(|| workload.has_entry.clone());
    fact.settled_by(Setting::new(workload.app_key(), "users", workload.entry.is_some()))
}

/// Returns whether the app listens on the port that gets user traffic (its [`Entry`]); `None` if it has no users.
pub fn listens(workload: &App) -> Option<Fact<bool>> {
    let listens = listens_at(workload, workload.entry.as_ref()?);
    Some(listens.settled_by(Setting::new(workload.app_key(), "users", true)))
}

impl App {
    /// Whether more than a declaration shows that the port for user traffic is in use. An optional component often
    /// keeps its port and its Service while it is switched off.
    #[must_use]
    pub fn uses_port(&self, port: i32) -> bool {
        let container = self.owner_of_port(port).unwrap_or_else(|| self.container());
        self.facts.users == Some(true)
            || self.entry.as_ref().is_some_and(|entry| entry.is_exposed)
            || has_responded(self, container)
            || is_probed(self, container, port)
            || (container.command.is_empty() && image_serves(self, container, port))
    }
}

/// Returns whether the app listens on the port of `entry`. A Service port does not prove that the app listens, because
/// chart templates give every app a Service.
fn listens_at(workload: &App, entry: &Entry) -> Fact<bool> {
    let Some(port) = entry.container_port else {
        return Fact::declared(false, format!("no container declares a port named {}", entry.port.target_port));
    };
    let owner = workload.owner_of_port(port);
    let container = owner.unwrap_or_else(|| workload.container());
    let name = &container.name;
    if has_responded(workload, container) {
        Fact::new(true, Evidence::Measured, format!("container {name} has responded"))
    } else if is_probed(workload, container, port) {
        Fact::declared(true, format!("container {name} is probed on port {port}"))
    } else if let Some(word) = worker_word(container).filter(|_| workload.facts.users != Some(true)) {
        // Chart templates give every container a port, so a declared port does not prove that a worker listens.
        Fact::guessed(true, format!("the command of container {name} contains {word}, and nothing probes port {port}"))
    } else if owner.is_some() {
        Fact::declared(true, format!("container {name} declares port {port}"))
    } else if workload.facts.users == Some(true) {
        Fact::stated(true, "users")
    } else if image_serves(workload, container, port) {
        Fact::of_image(true, format!("the image {} serves on port {port}", repository_name(&container.image)))
    } else {
        Fact::guessed(true, format!("only a Service points to port {port}"))
    }
}

fn has_responded(workload: &App, container: &Container) -> bool {
    workload.measured(&container.name).is_some_and(|measured| measured.protocol.is_some())
}

fn is_probed(workload: &App, container: &Container, port: i32) -> bool {
    probes(container).filter_map(probe_port).any(|one| workload.resolve_port(&one) == Some(port))
}

fn image_serves(workload: &App, container: &Container, port: i32) -> bool {
    let usual = known_images::find(&container.image).map(|known| &known.ports);
    let exposed = workload.inspections.get(&container.name).map(|image| &image.ports).or(usual);
    exposed.is_some_and(|ports| ports.contains(&port))
}

/// Returns the word that identifies a worker's command, as in `sidekiq`, `bin/worker.js` or `queue:work`. A worker
/// listens on no port.
fn worker_word(container: &Container) -> Option<String> {
    let operands = operands(container);
    let mut words = operands.iter().filter_map(|path| base_name(path).split(['.', ':']).next());
    // A server may run its migrations first, so a migration command does not mark a worker.
    words.find(|word| NAMES.workers.contains(word) && !word.starts_with("migrat")).map(str::to_owned)
}
