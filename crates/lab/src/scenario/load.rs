//! The parameters of a `load` step: the requests that its clients send, and their destination.

use std::fmt::{self, Display};
use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use squall_api::duration;
use squall_checkers::traffic::DEFAULT_PAUSE;

/// The highest `rate`, which is one request per tick of the timers.
const MAX_RATE: u32 = 1_000;

/// Requests to a Service, sent as a client inside the cluster would send them.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[schemars(extend("anyOf" = [{"required": ["service"]}, {"required": ["host"]}]))]
pub struct Load {
    /// The Service's name. If empty, the Service is found through `host`.
    #[serde(default)]
    pub service: String,
    /// The Service port. Defaults to the first port.
    pub port: Option<Port>,
    /// The host name of the requests. If `service` is empty, this host must match an Ingress or be the DNS name of a
    /// Service.
    #[serde(default)]
    pub host: String,
    /// The request path.
    #[serde(default = "root")]
    pub path: String,
    /// The number of concurrent clients.
    #[serde(default = "default_clients")]
    pub clients: usize,
    /// The delay between a response and the client's next request.
    #[serde(default = "pause", with = "duration")]
    #[schemars(with = "String")]
    pub pause: Duration,
    /// The number of requests per second. They are evenly spaced and do not wait for earlier responses, so the share of
    /// failed requests is a share of time. With a rate, `clients` and `pause` have no effect.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = MAX_RATE))]
    pub rate: Option<u32>,
}

/// A Service port.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(untagged)]
pub enum Port {
    /// The port number.
    Number(u16),
    /// The port name.
    Name(String),
}

impl Display for Port {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Number(number) => number.fmt(f),
            Self::Name(name) => name.fmt(f),
        }
    }
}

impl Load {
    /// Returns a load of `clients` clients on `service`.
    #[must_use]
    pub fn new(service: &str, clients: usize) -> Self {
        Self {
            service: service.to_owned(),
            port: None,
            host: String::new(),
            path: root(),
            clients,
            pause: DEFAULT_PAUSE,
            rate: None,
        }
    }

    /// Validates the host, the path and the rate.
    pub(super) fn check(&self) -> Result<(), String> {
        let is_valid = |text: &str, forbidden: &str| {
            text.chars().all(|character| character.is_ascii_graphic() && !forbidden.contains(character))
        };
        if self.service.is_empty() && self.host.is_empty() {
            return Err("a load needs a `service` or a `host`".to_owned());
        }
        if !is_valid(&self.host, "/?#") {
            return Err(format!("{:?} is not a valid host name", self.host));
        }
        if !self.path.starts_with('/') || !is_valid(&self.path, "#") {
            return Err(format!("{:?} is not a valid path: it must start with / and contain no spaces", self.path));
        }
        if let Some(rate) = self.rate.filter(|rate| !(1..=MAX_RATE).contains(rate)) {
            return Err(format!("{rate} is not a valid rate: it must be from 1 to {MAX_RATE} requests per second"));
        }
        Ok(())
    }
}

impl Display for Load {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name = if self.service.is_empty() { &self.host } else { &self.service };
        let path = self.path.as_str();
        if path == "/" { f.write_str(name) } else { write!(f, "{name}{path}") }
    }
}

fn root() -> String {
    "/".to_owned()
}

const fn pause() -> Duration {
    DEFAULT_PAUSE
}

const fn default_clients() -> usize {
    2
}
