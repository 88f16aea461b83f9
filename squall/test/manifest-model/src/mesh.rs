//! Finds the proxy that a service mesh injects into a pod. The evidence is the labels and annotations of the pod and
//! its Namespace. The settings of the mesh as a whole are not in the manifests, so their defaults are assumed.

use std::time::Duration;

use squall_api::duration;
use squall_api::kinds::pod_spec::is_sidecar;
use squall_api::metav1::v1::ObjectMeta;
use squall_workload::hooks::PreStop;

use super::facts::{ContainerRole, Shutdown};
use super::profile::app::App;
use super::profile::known_shutdown::KnownShutdown;
use super::reading::mesh::IstioConfig;

/// The pod annotation with the settings of Istio's proxy, as YAML.
pub const ISTIO_CONFIG: &str = "proxy.istio.io/config";
/// The annotation with the number of seconds by which Linkerd's proxy delays its shutdown.
pub const LINKERD_WAIT: &str = "config.alpha.linkerd.io/proxy-wait-before-exit-seconds";
/// The pod annotation with the number of seconds for which Consul's proxy drains.
pub const CONSUL_GRACE: &str = "consul.hashicorp.com/sidecar-proxy-lifecycle-shutdown-grace-period-seconds";
/// The pod annotation that decides whether Consul's proxy drains at all.
pub const CONSUL_LIFECYCLE: &str = "consul.hashicorp.com/enable-sidecar-proxy-lifecycle";
/// The pod annotation with the duration for which Kuma's proxy drains.
pub const KUMA_DRAIN: &str = "kuma.io/sidecar-drain-time";
const CONSUL_NATIVE: &str = "consul.hashicorp.com/enable-consul-dataplane-as-sidecar";
const CONSUL_STARTUP: &str = "consul.hashicorp.com/sidecar-proxy-lifecycle-startup-grace-period-seconds";
const KUMA_INJECT: &str = "kuma.io/sidecar-injection";
const ISTIO_NATIVE: &str = "sidecar.istio.io/nativeSidecar";
const ISTIO_INJECT: &str = "sidecar.istio.io/inject";
/// The current and former names of Linkerd's annotation for a native sidecar.
const LINKERD_NATIVE: [&str; 3] = [
    "config.linkerd.io/proxy-enable-native-sidecar",
    "config.beta.linkerd.io/proxy-enable-native-sidecar",
    "config.alpha.linkerd.io/proxy-enable-native-sidecar",
];
/// The default of Istio's `terminationDrainDuration`.
const ISTIO_DRAIN: Duration = Duration::from_secs(5);
/// How long the proxies of Consul and Kuma drain by default.
const CONSUL_AND_KUMA_DRAIN: Duration = Duration::from_secs(30);

/// A service mesh.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MeshKind {
    /// The proxy drains its connections for a fixed time after SIGTERM, and then exits.
    Istio,
    /// The proxy rejects new requests as soon as it gets SIGTERM.
    Linkerd,
    /// The proxy drains for a fixed time, unless its lifecycle management is off.
    Consul,
    /// The proxy drains for a fixed time.
    Kuma,
}

/// A proxy that is injected as an ordinary container. A native sidecar needs no `Mesh`, because it starts before the
/// app and stops after it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Mesh {
    /// The mesh.
    pub kind: MeshKind,
    /// How long the proxy accepts requests after the pod's deletion; `None` if the proxy waits until the requests stop.
    pub serves_for: Option<Duration>,
    /// Whether the other containers start only when the proxy is ready; `None` if the manifests do not say.
    pub holds_app: Option<bool>,
    /// Whether the manifests say that the proxy is not a native sidecar.
    pub is_certain: bool,
    /// Whether the proxy is added to the simulated pod.
    pub is_simulated: bool,
}

impl MeshKind {
    /// All meshes.
    pub const ALL: [Self; 4] = [Self::Istio, Self::Linkerd, Self::Consul, Self::Kuma];

    /// Returns the name of the injected container.
    #[must_use]
    pub const fn container_name(self) -> &'static str {
        match self {
            Self::Istio => "istio-proxy",
            Self::Linkerd => "linkerd-proxy",
            Self::Consul => "consul-dataplane",
            Self::Kuma => "kuma-sidecar",
        }
    }

    /// Whether the proxy exits after a fixed time, even if requests are open.
    #[must_use]
    pub const fn cuts_requests(self) -> bool {
        match self {
            Self::Istio | Self::Consul | Self::Kuma => true,
            Self::Linkerd => false,
        }
    }

    /// Describes the assumption that the proxy is an ordinary container. The text also tells the user how to correct
    /// the assumption.
    #[must_use]
    pub fn assumption(self) -> String {
        let (version, annotation) = match self {
            Self::Istio => ("Istio 1.27", ISTIO_NATIVE),
            Self::Linkerd => ("Linkerd 2.20", LINKERD_NATIVE[0]),
            Self::Consul | Self::Kuma => {
                return format!(
                    "{} is injected as an ordinary container; otherwise give it `role: bystander` in squall.yaml",
                    self.container_name()
                );
            }
        };
        format!(
            "{} is injected as an ordinary container, as before {version}; otherwise annotate the pods with \
             `{annotation}: \"true\"`",
            self.container_name()
        )
    }
}

impl Mesh {
    /// Returns the shutdown with which the proxy is simulated.
    ///
    /// `needed` is how long clients may keep sending requests to a terminating pod. If Linkerd's proxy serves at least
    /// that long, it is simulated as draining until its clients have left.
    pub(super) fn shutdown(&self, needed: Duration) -> KnownShutdown {
        let name = self.kind.container_name();
        let Some(time) = self.serves_for.filter(|time| self.kind.cuts_requests() || *time < needed) else {
            return KnownShutdown::new(Shutdown::Drain, format!("{name} serves until its clients have left"));
        };
        let basis = format!("{name} stops {} s after the pod's deletion", time.as_secs());
        match self.kind {
            MeshKind::Consul | MeshKind::Kuma | MeshKind::Linkerd if time.is_zero() => {
                KnownShutdown::new(Shutdown::Finish, basis)
            }
            MeshKind::Istio | MeshKind::Consul | MeshKind::Kuma => {
                KnownShutdown { timeout: Some(time), ..KnownShutdown::new(Shutdown::Drain, basis) }
            }
            MeshKind::Linkerd => KnownShutdown { delay: time, ..KnownShutdown::new(Shutdown::Delay, basis) },
        }
    }
}

/// Returns the proxy that is injected into the pods of a workload. `namespace` is the metadata of its Namespace, if the
/// target defines it.
pub fn find(workload: &App, namespace: Option<&ObjectMeta>, kubernetes_minor: Option<u32>) -> Option<Mesh> {
    let has_istio = is_istio_injected(workload, namespace);
    let undefined = ObjectMeta::default();
    let namespace = namespace.unwrap_or(&undefined);
    let metadata = &workload.template.metadata;
    let annotation =
        |key: &str| metadata.annotations.get(key).or_else(|| namespace.annotations.get(key)).map(String::as_str);
    let of_pod = |key: &str| metadata.annotations.get(key).map(String::as_str);
    let kuma = metadata.labels.get(KUMA_INJECT).or(namespace.labels.get(KUMA_INJECT)).map(String::as_str);
    let declared = |kind: MeshKind| workload.running_containers().find(|one| one.name == kind.container_name());
    let kind = match annotation("linkerd.io/inject") {
        _ if workload.pod().host_network => return None,
        Some("enabled" | "ingress") => MeshKind::Linkerd,
        _ if declared(MeshKind::Linkerd).is_some() => MeshKind::Linkerd,
        _ if declared(MeshKind::Istio).is_some() || has_istio => MeshKind::Istio,
        _ if of_pod("consul.hashicorp.com/connect-inject") == Some("true") => MeshKind::Consul,
        // In a pod that Kuma treats as a gateway, incoming requests bypass the proxy.
        _ if matches!(kuma, Some("enabled" | "true")) && of_pod("kuma.io/gateway").is_none() => MeshKind::Kuma,
        _ => return None,
    };
    let native = match kind {
        MeshKind::Istio => of_pod(ISTIO_NATIVE),
        MeshKind::Consul => of_pod(CONSUL_NATIVE),
        MeshKind::Kuma => None,
        MeshKind::Linkerd => LINKERD_NATIVE.into_iter().find_map(annotation),
    };
    let stated = workload.facts.containers.get(kind.container_name()).and_then(|facts| facts.role);
    // In the pod of a gateway, the proxy is the app.
    let is_gateway = workload.container().name == kind.container_name();
    let is_native = native == Some("true") || declared(kind).is_some_and(is_sidecar);
    if is_gateway || is_native || stated == Some(ContainerRole::Bystander) {
        return None;
    }
    let (wait, holds_app) = match kind {
        MeshKind::Istio => istio_settings(metadata.annotations.get(ISTIO_CONFIG)),
        MeshKind::Linkerd => {
            let seconds = annotation(LINKERD_WAIT).and_then(|text| text.parse::<u32>().ok()).unwrap_or(0);
            let holds_app = annotation("config.linkerd.io/proxy-await").map(|value| value != "disabled");
            (Some(Duration::from_secs(seconds.into())), holds_app)
        }
        MeshKind::Consul if of_pod(CONSUL_LIFECYCLE) == Some("false") => (Some(Duration::ZERO), None),
        MeshKind::Consul => {
            let time = |key| Some(Duration::from_secs(of_pod(key)?.parse::<u32>().ok()?.into()));
            (time(CONSUL_GRACE).or(Some(CONSUL_AND_KUMA_DRAIN)), time(CONSUL_STARTUP).map(|time| !time.is_zero()))
        }
        MeshKind::Kuma => {
            let drain = of_pod(KUMA_DRAIN).and_then(|text| duration::parse(text).ok());
            let holds_app =
                of_pod("kuma.io/wait-for-dataplane-ready").map(|value| ["true", "enabled"].contains(&value));
            (drain.or(Some(CONSUL_AND_KUMA_DRAIN)), holds_app)
        }
    };
    let serves_for = match declared(kind).map_or(PreStop::None, PreStop::of) {
        PreStop::None => wait,
        PreStop::Sleep { time, .. } | PreStop::Brief { sleeps: time } => wait.map(|wait| wait.saturating_add(time)),
        PreStop::Opaque { .. } => None,
    };
    let is_certain = native.is_some() || kubernetes_minor.is_some_and(|minor| minor < 29);
    Some(Mesh { kind, serves_for, holds_app, is_certain, is_simulated: false })
}

fn is_istio_injected(workload: &App, namespace: Option<&ObjectMeta>) -> bool {
    let metadata = &workload.template.metadata;
    let of_pod = metadata.labels.get(ISTIO_INJECT).or_else(|| metadata.annotations.get(ISTIO_INJECT));
    let of_namespace = |key: &str| namespace?.labels.get(key);
    let has_revision = of_namespace("istio.io/rev").is_some() || metadata.labels.contains_key("istio.io/rev");
    // An annotation alone does not trigger Istio's injector, which also needs a label on the pod or its Namespace. If
    // the manifests do not define the Namespace, assume that it has such a label.
    let may_call_injector = has_revision || metadata.labels.contains_key(ISTIO_INJECT) || namespace.is_none();
    match (of_namespace("istio-injection"), of_pod) {
        (Some(value), _) => value == "enabled" && of_pod.is_none_or(|value| value == "true"),
        (None, Some(value)) => value == "true" && may_call_injector,
        (None, None) => has_revision,
    }
}

/// Returns how long Istio's proxy drains, and whether the app waits until the proxy has started.
fn istio_settings(annotation: Option<&String>) -> (Option<Duration>, Option<bool>) {
    let config = annotation.map(|text| IstioConfig::read(text)).unwrap_or_default();
    ((!config.waits_for_connections).then_some(config.drain.unwrap_or(ISTIO_DRAIN)), config.holds_app)
}
