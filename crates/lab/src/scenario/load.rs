//! The parameters of a `load` step: the requests that its clients send, and their destination.

use std::collections::BTreeMap;
use std::fmt::{self, Display};
use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use squall_api::duration;
use squall_checkers::load::{Connections, Protocol, RequestSpec, Status};
use squall_checkers::traffic::DEFAULT_PAUSE;
use squall_edge::{Layer, Settings};

/// The highest `rate`, which is one request per tick of the timers.
const MAX_RATE: u32 = 1_000;
/// The most requests that a `rate` and a `hold` may keep open together.
const MAX_OPEN_REQUESTS: u32 = 10_000;

/// Requests to a Service, sent as a client inside the cluster would send them, or through an edge.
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
    /// The request path. For gRPC, it is the method, and `/` stands for `/grpc.health.v1.Health/Check`.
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
    /// The protocol.
    #[serde(default, skip_serializing_if = "is_default")]
    pub protocol: Protocol,
    /// Whether each client keeps its connection. Kept connections cannot be combined with `rate`.
    #[serde(default, skip_serializing_if = "is_default")]
    pub connections: Connections,
    /// The HTTP method. Defaults to `GET`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub method: Option<String>,
    /// Additional request headers.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub headers: BTreeMap<String, String>,
    /// The request body. For gRPC, it is the encoded message.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub body: Option<String>,
    /// The statuses that count as healthy.
    #[serde(default, skip_serializing_if = "is_default")]
    pub status: Status,
    /// How long a simulated app takes for each request.
    #[serde(default, skip_serializing_if = "Option::is_none", with = "optional_duration")]
    #[schemars(with = "Option<String>")]
    pub hold: Option<Duration>,
    /// Whether each response is a stream. A stream that ends cleanly is no failure.
    #[serde(default, skip_serializing_if = "is_default")]
    pub stream: bool,
    /// The time limit for a request. Defaults to 5 s plus `hold`.
    #[serde(default, skip_serializing_if = "Option::is_none", with = "optional_duration")]
    #[schemars(with = "Option<String>")]
    pub timeout: Option<Duration>,
    /// Sends the requests through an ingress controller or a load balancer with these settings.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub edge: Option<Settings>,
    /// Sends the requests to the Service's node port on this node. Otherwise they enter through any node.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node: Option<String>,
    /// If NetworkPolicies allow no client when the load starts, sends the requests from the pod's own node, which is never
    /// blocked. Otherwise these requests are lost.
    #[serde(default, skip_serializing_if = "is_default")]
    pub from_node_if_isolated: bool,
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
            protocol: Protocol::default(),
            connections: Connections::default(),
            method: None,
            headers: BTreeMap::new(),
            body: None,
            status: Status::default(),
            hold: None,
            stream: false,
            timeout: None,
            edge: None,
            node: None,
            from_node_if_isolated: false,
        }
    }

    /// Returns what the clients send and expect.
    #[must_use]
    pub fn request_spec(&self) -> RequestSpec {
        RequestSpec {
            protocol: self.protocol,
            connections: self.connections,
            method: self.method.clone(),
            headers: self.headers.clone(),
            body: self.body.clone(),
            status: self.status.clone(),
            hold: self.hold,
            stream: self.stream,
            timeout: self.timeout,
        }
    }

    /// Returns the Service and the port to which the load's edge sends whatever matches no route.
    pub(crate) fn default_backend(&self) -> Option<(&str, u16)> {
        let Some(Port::Number(port)) = self.port else { return None };
        (!self.service.is_empty()).then_some((self.service.as_str(), port))
    }

    /// Validates the load.
    ///
    /// # Errors
    /// Returns a message that names the invalid value.
    pub fn check(&self) -> Result<(), String> {
        let is_valid = |text: &str, forbidden: &str| {
            text.chars().all(|character| character.is_ascii_graphic() && !forbidden.contains(character))
        };
        if self.service.is_empty() && self.host.is_empty() {
            return Err("a load needs a `service` or a `host`".to_owned());
        }
        if self.node.is_some() && self.edge.is_some() {
            return Err("a load cannot have both a `node` and an `edge`".to_owned());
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
        if self.rate.is_some() && self.connections == Connections::Kept {
            return Err("a load with kept connections cannot have a `rate`; use `clients` and `pause`".to_owned());
        }
        let open_requests = self.hold.unwrap_or_default().as_secs_f64() * f64::from(self.rate.unwrap_or(0));
        if open_requests > f64::from(MAX_OPEN_REQUESTS) {
            return Err(format!("this `rate` and `hold` keep more than {MAX_OPEN_REQUESTS} requests open"));
        }
        let has_no_route = |edge: &Settings| self.host.is_empty() || edge.resolve().layer == Layer::Tcp;
        if self.edge.as_ref().is_some_and(has_no_route) && self.default_backend().is_none() {
            return Err("this edge has no route for the load, so the load needs a `service` and a `port` number".into());
        }
        self.request_spec().check()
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

fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

/// Reads and writes an optional duration such as `30s`.
mod optional_duration {
    use std::time::Duration;

    use serde::{Deserialize, Deserializer, Serialize, Serializer, de};
    use squall_api::duration;

    pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Duration>, D::Error> {
        let text = Option::<String>::deserialize(deserializer)?;
        text.map(|text| duration::parse(&text).map_err(de::Error::custom)).transpose()
    }

    pub fn serialize<S: Serializer>(value: &Option<Duration>, serializer: S) -> Result<S::Ok, S::Error> {
        value.map(duration::format).serialize(serializer)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(fields: &str) -> Result<Load, String> {
        let yaml = format!("{{service: web, {fields}}}");
        let load: Load = squall_api::manifest::typed(&yaml).map_err(|error| error.to_string())?;
        load.check().map(|()| load)
    }

    #[test]
    fn written_load_reads_back() {
        for fields in [
            "protocol: grpc, connections: kept, status: [0, 12]",
            "method: POST, headers: {x-user: me}, body: '{}', status: 404",
            "hold: 11m, stream: true, timeout: 12m, status: baseline",
            "port: 80, edge: {profile: aws-alb}",
            "host: shop.example.com, edge: {profile: envoy}",
        ] {
            let load = read(fields).unwrap();
            assert_eq!(serde_json::from_value::<Load>(serde_json::to_value(&load).unwrap()).unwrap(), load);
        }
    }

    #[test]
    fn invalid_load_is_rejected() {
        for (fields, error) in [
            ("connections: kept, rate: 5", "cannot have a `rate`"),
            ("rate: 1000, hold: 1m", "requests open"),
            ("hold: 10s, timeout: 5s", "`timeout` must be longer"),
            ("hold: 48h", "at most 24h"),
            ("method: 'G T'", "not a valid method"),
            ("headers: {'a b': c}", "not a valid header name"),
            ("headers: {Content-Length: '1'}", "cannot be set"),
            ("status: 12", "12 is not a valid status"),
            ("protocol: grpc, status: 200", "200 is not a valid status"),
            ("status: []", "at least one"),
            ("status: fine", "`baseline`"),
            ("edge: {}", "a `port` number"),
        ] {
            let found = read(fields).unwrap_err();
            assert!(found.contains(error), "{fields}: {found}");
        }
    }
}
