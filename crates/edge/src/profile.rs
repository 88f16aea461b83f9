//! How each kind of edge learns of endpoints, keeps connections and retries. `docs/reference/edges.md` gives the source
//! of each number, and says which are estimates.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use squall_network_policy::{Peer, PodView};

/// How long kube-proxy may lag behind the EndpointSlices (its `minSyncPeriod`).
const KUBE_PROXY_DELAY: Duration = Duration::from_secs(1);
/// The shortest `preStop` hook that is proposed.
const MIN_HOOK: Duration = Duration::from_secs(5);
/// Our estimate of the time until AWS starts to check the health of a new target.
pub(crate) const AWS_REGISTRATION: Duration = Duration::from_secs(10);

/// A kind of edge.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum ProfileName {
    /// Clients connect to the Service's cluster IP.
    KubeProxy,
    /// The ingress-nginx controller.
    IngressNginx,
    /// A gateway that is based on Envoy, such as Envoy Gateway, Istio, Contour or Cilium.
    Envoy,
    /// Traefik.
    Traefik,
    /// An AWS Application Load Balancer.
    AwsAlb,
    /// An AWS Network Load Balancer.
    AwsNlb,
    /// A Google Cloud Application Load Balancer.
    Gce,
}

/// What an edge forwards.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Layer {
    /// Requests. The edge picks a pod for each request.
    Http,
    /// Connections. A connection stays with its pod.
    Tcp,
}

/// Where an edge sends traffic.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Targets {
    /// To the addresses of pods.
    Pods,
    /// To the Service or its node port. A kept connection stays with its pod even after the endpoint is removed.
    Service,
}

/// The behavior of an edge, with a value for everything.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Profile {
    pub name: ProfileName,
    pub layer: Layer,
    pub targets: Targets,
    /// How long a removed endpoint still receives new requests.
    pub removal_delay: Duration,
    /// How long a new endpoint receives no requests.
    pub registration_delay: Duration,
    /// How long open requests may continue after the removal delay. `None` means without limit.
    pub drain_timeout: Option<Duration>,
    /// How long the edge waits for a response to start. `None` means without limit.
    pub request_timeout: Option<Duration>,
    /// How often a request is tried, including the first time.
    pub tries: u32,
    /// Whether the tries also cover a request whose connection ends after the request was sent.
    pub retries_sent_requests: bool,
    /// Whether connections to pods are reused.
    pub keep_alive: bool,
    /// Whether a new pod becomes ready only after the edge has registered it.
    pub readiness_gates: bool,
    /// The namespace and labels of the edge's own pods, if they are known.
    pub peer: Option<(String, BTreeMap<String, String>)>,
}

impl ProfileName {
    /// All profiles.
    pub const ALL: [Self; 7] =
        [Self::KubeProxy, Self::IngressNginx, Self::Envoy, Self::Traefik, Self::AwsAlb, Self::AwsNlb, Self::Gce];

    /// Parses a name such as `aws-alb`.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|name| name.as_str() == text)
    }

    /// Returns the name as users write it.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        match self {
            Self::KubeProxy => "kube-proxy",
            Self::IngressNginx => "ingress-nginx",
            Self::Envoy => "envoy",
            Self::Traefik => "traefik",
            Self::AwsAlb => "aws-alb",
            Self::AwsNlb => "aws-nlb",
            Self::Gce => "gce",
        }
    }
}

impl fmt::Display for ProfileName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

impl Profile {
    /// Returns the defaults of a kind of edge.
    pub(crate) fn of(name: ProfileName) -> Self {
        let seconds = Duration::from_secs;
        let base = Self {
            name,
            layer: Layer::Http,
            targets: Targets::Pods,
            removal_delay: KUBE_PROXY_DELAY,
            registration_delay: Duration::ZERO,
            drain_timeout: None,
            request_timeout: None,
            tries: 1,
            retries_sent_requests: !matches!(name, ProfileName::Envoy | ProfileName::Traefik),
            keep_alive: true,
            readiness_gates: false,
            peer: None,
        };
        match name {
            ProfileName::KubeProxy => Self { layer: Layer::Tcp, targets: Targets::Service, ..base },
            ProfileName::IngressNginx => {
                Self { removal_delay: seconds(3), request_timeout: Some(seconds(60)), tries: 3, ..base }
            }
            ProfileName::Envoy => Self { request_timeout: Some(seconds(15)), ..base },
            ProfileName::Traefik => Self { removal_delay: seconds(2), ..base },
            ProfileName::AwsAlb => Self {
                removal_delay: seconds(15),
                // One health check, which runs every 15 s.
                registration_delay: AWS_REGISTRATION.saturating_add(seconds(15)),
                drain_timeout: Some(seconds(300)),
                request_timeout: Some(seconds(60)),
                ..base
            },
            ProfileName::AwsNlb => Self {
                layer: Layer::Tcp,
                removal_delay: seconds(15),
                // Three health checks, which run every 10 s.
                registration_delay: AWS_REGISTRATION.saturating_add(seconds(30)),
                ..base
            },
            ProfileName::Gce => Self {
                removal_delay: seconds(25),
                registration_delay: seconds(15),
                request_timeout: Some(seconds(30)),
                readiness_gates: true,
                ..base
            },
        }
    }

    /// Returns this profile for an edge that sends to the Service. Only kube-proxy then knows about pods.
    pub(crate) fn through_service(self) -> Self {
        Self {
            targets: Targets::Service,
            removal_delay: KUBE_PROXY_DELAY,
            registration_delay: Duration::ZERO,
            drain_timeout: None,
            readiness_gates: false,
            ..self
        }
    }

    /// Returns the length of the `preStop` hook to propose, in whole seconds: the removal delay plus a margin. A
    /// shorter hook still works as long as it outlasts [`Profile::removal_delay`].
    #[must_use]
    pub fn needed_hook(&self) -> Duration {
        // The delay of a cloud load balancer varies much more than that of a proxy in the cluster.
        let margin = match (self.targets, self.name) {
            (Targets::Pods, ProfileName::AwsAlb | ProfileName::AwsNlb) => 10,
            (Targets::Pods, ProfileName::Gce) => 35,
            (Targets::Service, _)
            | (_, ProfileName::KubeProxy | ProfileName::IngressNginx | ProfileName::Envoy | ProfileName::Traefik) => 2,
        };
        let delay = self.removal_delay.as_secs().saturating_add((self.removal_delay.subsec_nanos() > 0).into());
        Duration::from_secs(delay.saturating_add(margin)).max(MIN_HOOK)
    }

    /// Returns the name of the edge for use in a sentence.
    #[must_use]
    pub fn title(&self) -> &'static str {
        match self.name {
            ProfileName::KubeProxy => "kube-proxy",
            ProfileName::IngressNginx => "ingress-nginx",
            ProfileName::Envoy => "the Envoy gateway",
            ProfileName::Traefik => "Traefik",
            ProfileName::AwsAlb => "the AWS Application Load Balancer",
            ProfileName::AwsNlb => "the AWS Network Load Balancer",
            ProfileName::Gce => "the Google Cloud load balancer",
        }
    }

    /// Returns whether the edge is a load balancer outside the cluster.
    #[must_use]
    pub fn is_cloud(&self) -> bool {
        matches!(self.name, ProfileName::AwsAlb | ProfileName::AwsNlb | ProfileName::Gce)
    }

    /// Returns the edge as NetworkPolicies see it, given the labels of its namespace. Returns `None` for kube-proxy
    /// without a stated peer, because its clients can be anywhere.
    #[must_use]
    pub fn policy_peer(&self, mut namespace_labels: BTreeMap<String, String>) -> Option<Peer> {
        if self.is_cloud() {
            return Some(Peer::AnyAddress);
        }
        let Some((namespace, labels)) = self.peer.clone() else {
            return (self.name != ProfileName::KubeProxy).then_some(Peer::AnyPodElsewhere);
        };
        namespace_labels.insert("kubernetes.io/metadata.name".to_owned(), namespace.clone());
        Some(Peer::Pod(PodView { namespace, namespace_labels, labels, address: None, named_ports: Vec::new() }))
    }

    /// Returns whether an idempotent request is repeated, without counting as a try, if a reused connection closes
    /// before the response. nginx and Go's HTTP client do this.
    pub(crate) fn repeats_on_stale_connection(&self) -> bool {
        matches!(self.name, ProfileName::IngressNginx | ProfileName::Traefik)
    }
}
