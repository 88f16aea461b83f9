//! The profile of a workload: the facts that the test assumes about it, each with its evidence.

use std::fmt;
use std::time::Duration;

use squall_api::duration;
use squall_workload::fact::Fact;
use squall_workload::known_images::Tools;

use super::app::App;
use super::role::{self, Role};
use super::{state, users};
use crate::facts::{ContainerRole, Shutdown};

/// What is known or guessed about a workload. `Display` prints one fact per line.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Profile {
    /// What kind of program it is.
    pub role: Fact<Role>,
    /// Whether it is a third-party data store.
    pub is_data_store: Fact<bool>,
    /// Whether two of its pods may run at once. A guessed `true` means only that nothing contradicts it.
    pub allows_second_pod: Fact<bool>,
    /// Whether one of its Services carries user traffic.
    pub has_users: Fact<bool>,
    /// Whether the app listens on the port that gets the user traffic; `None` if the app has no users.
    pub listens: Option<Fact<bool>>,
    /// The containers that run as long as the pod. The containers that a request passes through come first, in the
    /// order in which the request reaches them.
    pub containers: Vec<ContainerProfile>,
}

/// What is known or guessed about a container.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ContainerProfile {
    /// The name of the container.
    pub name: String,
    /// Its role in handling a request, such as proxy or app.
    pub role: Fact<ContainerRole>,
    /// The time from its start until it listens on its port. If this is `None`, each check uses an assumed time.
    pub starts_in: Fact<Option<Duration>>,
    /// What it does on its stop signal.
    pub shutdown: Fact<Shutdown>,
    /// Whether its image has a shell and `sleep`; `None` if that is unknown.
    pub programs: Fact<Option<Tools>>,
}

impl Profile {
    /// Derives the profile of an app whose containers have been analyzed.
    pub(crate) fn new(app: &App, containers: Vec<ContainerProfile>) -> Self {
        Self {
            role: role::role(app),
            is_data_store: state::is_data_store(app),
            allows_second_pod: role::allows_second_pod(app),
            has_users: users::has_users(app),
            listens: users::listens(app),
            containers,
        }
    }

    /// Returns the profile of a container.
    #[must_use]
    pub fn container(&self, name: &str) -> Option<&ContainerProfile> {
        self.containers.iter().find(|container| container.name == name)
    }

    /// Returns the profile of the container that handles the requests.
    #[must_use]
    pub fn app(&self) -> Option<&ContainerProfile> {
        self.containers.iter().find(|container| container.role.value == ContainerRole::App)
    }

    /// Returns a label and a fact for each line of the profile. The values are converted to text.
    #[must_use]
    pub fn facts(&self) -> Vec<(String, Fact<String>)> {
        let yes_or_no = |fact: &Fact<bool>| fact.implies(if fact.value { "yes" } else { "no" }.to_owned());
        let mut facts = vec![
            ("role".to_owned(), self.role.implies(self.role.value.to_string())),
            ("data store".to_owned(), yes_or_no(&self.is_data_store)),
            ("two pods at once".to_owned(), yes_or_no(&self.allows_second_pod)),
            ("user traffic".to_owned(), yes_or_no(&self.has_users)),
        ];
        facts.extend(self.listens.iter().map(|listens| ("listens".to_owned(), yes_or_no(listens))));
        for ContainerProfile { name, role, starts_in, shutdown, programs } in &self.containers {
            let start = starts_in.value.map_or_else(|| "unknown".to_owned(), duration::format);
            let tools = programs.value.map_or("unknown", Tools::description);
            facts.extend([
                (format!("container {name}: role"), role.implies(role.value.name().to_owned())),
                (format!("container {name}: start time"), starts_in.implies(start)),
                (format!("container {name}: shutdown"), shutdown.implies(shutdown.value.to_string())),
                (format!("container {name}: programs"), programs.implies(tools.to_owned())),
            ]);
        }
        facts
    }
}

impl fmt::Display for Profile {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (label, fact) in self.facts() {
            writeln!(formatter, "  {label}: {} ({}: {})", fact.value, fact.evidence, fact.reason)?;
            if let Some(setting) = fact.setting.as_ref().filter(|_| fact.is_guessed()) {
                writeln!(formatter, "    to state it: {setting}")?;
            }
        }
        Ok(())
    }
}
