//! The ways in which a program becomes ready, takes part in a request, and stops.

use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// What a pod needs to become ready.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum ReadyWhen {
    /// The pod is ready as soon as its app has started.
    Started,
    /// The pod is ready only when a majority of the workload's pods are running.
    Quorum,
    /// The pod is ready only while it is the leader among the workload's pods.
    Leader,
    /// The pod is ready only after a Job with the pod's image has migrated the database.
    Migrated,
}

/// The part that a container plays in serving a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum ContainerRole {
    /// Receives requests and passes them on to the app.
    Proxy,
    /// Handles the requests.
    App,
    /// Serves the app during a request. An example is a database proxy.
    Backend,
    /// Is not involved in requests. An example is a log shipper.
    Bystander,
}

impl ContainerRole {
    /// Returns the role as it is written in the `role` setting.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Proxy => "proxy",
            Self::App => "app",
            Self::Backend => "backend",
            Self::Bystander => "bystander",
        }
    }
}

/// What a program does on its stop signal, which is usually SIGTERM.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Shutdown {
    /// Exits at once.
    Immediate,
    /// Closes its listener and its idle connections, finishes the open requests, and exits.
    Finish,
    /// Closes its listener, and serves the open connections until their clients close them.
    Linger,
    /// Serves as usual for a fixed time, and then finishes the open requests.
    Delay,
    /// Keeps accepting connections and asks each client to close, until no new requests arrive.
    Drain,
    /// Runs until it is killed.
    Ignore,
}

impl Shutdown {
    /// The behavior with which an unknown app is simulated. It is the most common one.
    pub const ASSUMED: Self = Self::Finish;
    /// The other plausible behaviors of an unknown app.
    pub const ALTERNATIVES: [Self; 4] = [Self::Immediate, Self::Delay, Self::Drain, Self::Ignore];

    /// Returns the behavior as it is written in the `onSigterm` setting.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Immediate => "immediate",
            Self::Finish => "finish",
            Self::Linger => "linger",
            Self::Delay => "delay",
            Self::Drain => "drain",
            Self::Ignore => "ignore",
        }
    }
}

impl fmt::Display for Shutdown {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.pad(self.name())
    }
}
