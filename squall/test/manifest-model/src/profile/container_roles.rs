//! Finds the path of a request through a pod: first any proxies, then the app, then the app's back ends.
//!
//! A container that is not on this path, such as a log shipper, is a *bystander*. A container is put on the path only
//! if there is evidence that it gets requests, because a wrong path would make Squall report a false problem.

use std::collections::BTreeSet;

use squall_api::core::v1::Container;
use squall_api::kinds::pod_spec::is_sidecar;
use squall_workload::fact::Fact;
use squall_workload::hooks::PreStop;
use squall_workload::knowledge::{NAMES, ProxyKind, State, proxies};
use squall_workload::known_images::{self, is_database_proxy, repository_name};
use squall_workload::port_names::is_operational_port;
use squall_workload::probes::{probe_port, probes};

use super::clues::Clues;
use super::known_shutdown;
use crate::facts::ContainerRole;
use crate::mesh::MeshKind;

/// The maximum number of containers that a request passes through.
const MAX_PATH_LEN: usize = 8;

/// A container that may be on the path.
pub struct Candidate<'a> {
    pub container: &'a Container,
    pub clues: Clues,
    /// The role that the user has stated in `squall.yaml` or in an annotation.
    pub stated: Option<ContainerRole>,
    /// Whether a Service targets one of its ports.
    pub is_targeted: bool,
    /// The ports that its real image exposes.
    pub exposed: &'a [i32],
}

/// A container on the path.
pub struct Hop {
    /// The index of the candidate.
    pub index: usize,
    pub role: ContainerRole,
    /// The port on which it receives requests, if that is known.
    pub port: Option<i32>,
}

/// Guesses which container serves `port` when no container declares or probes that port. Returns the container's index.
#[must_use]
pub fn likely_server(containers: &[Container], port: Option<i32>) -> usize {
    let by_image = containers.iter().position(|container| {
        known_images::find(&container.image).zip(port).is_some_and(|(known, port)| known.ports.contains(&port))
    });
    let may_serve = |container: &Container| !is_bystander(container) && !is_database_proxy(container);
    by_image.or_else(|| containers.iter().position(may_serve)).unwrap_or(0)
}

/// Returns the path of a request through the pod. The request first arrives at `port` of the candidate `front`.
pub fn path(candidates: &[Candidate<'_>], front: usize, port: Option<i32>) -> Vec<Hop> {
    let mut path = Vec::new();
    let mut current = Hop { index: front, role: ContainerRole::App, port };
    loop {
        let is_free = |index: usize| index != current.index && path.iter().all(|hop: &Hop| hop.index != index);
        let free: Vec<usize> = (0..candidates.len()).filter(|index| is_free(*index)).collect();
        let caller = &candidates[current.index];
        let next = upstream(candidates, caller, &free)
            .or_else(|| probed_sibling(candidates, caller, &free).filter(|_| path.is_empty()));
        match next.filter(|_| path.len() + 1 < MAX_PATH_LEN) {
            Some(next) => path.push(Hop { role: ContainerRole::Proxy, ..std::mem::replace(&mut current, next) }),
            None => {
                let app = &candidates[current.index];
                path.push(current);
                path.extend(free.into_iter().filter_map(|index| backend(app, &candidates[index], index)));
                path.truncate(MAX_PATH_LEN);
                return path;
            }
        }
    }
}

/// Returns a container's role, and the evidence for that role. `path` holds the containers that a request passes
/// through.
pub fn role(candidates: &[Candidate<'_>], path: &[Hop], hop: &Hop) -> Fact<ContainerRole> {
    let Candidate { container, stated, .. } = &candidates[hop.index];
    let role = hop.role;
    if *stated == Some(role) {
        return Fact::stated(role, "role");
    }
    if candidates.len() == 1 {
        return Fact::declared(role, "it is the only container");
    }
    if known_images::find(&container.image).is_some_and(|known| known.role == Some(role)) {
        return Fact::of_image(role, format!("the image {} is a proxy", repository_name(&container.image)));
    }
    let place = path.iter().position(|other| other.index == hop.index).unwrap_or(path.len());
    let call = |caller: &Hop, callee: &Hop| {
        let port = callee.port.filter(|port| candidates[caller.index].clues.calls(*port))?;
        let [caller, callee] = [caller, callee].map(|hop| &candidates[hop.index].container.name);
        Some(format!("the settings of {caller} name port {port} of {callee}"))
    };
    let declared = match role {
        ContainerRole::Proxy => path.get(place + 1).and_then(|next| call(hop, next)),
        ContainerRole::App if place == 0 => {
            let port = hop.port.filter(|port| container.ports.iter().any(|own| own.container_port == *port));
            port.map(|port| format!("it declares port {port}, which gets the requests"))
        }
        ContainerRole::App | ContainerRole::Backend => path[..place].iter().rev().find_map(|caller| call(caller, hop)),
        ContainerRole::Bystander => None,
    };
    let named = |word: Option<&str>, otherwise: &str| {
        word.map_or_else(|| otherwise.to_owned(), |word| format!("its name or image contains {word}"))
    };
    let guess = || match role {
        ContainerRole::Proxy => {
            named(find_word(container, proxies(ProxyKind::Reverse)), "it seems to pass requests on")
        }
        ContainerRole::App => "no other container is more likely to be the app".to_owned(),
        ContainerRole::Backend => "its name or image suggests a database proxy".to_owned(),
        ContainerRole::Bystander => {
            named(find_word(container, NAMES.bystanders.iter()), "nothing sends requests to it")
        }
    };
    declared.map_or_else(|| Fact::guessed(role, guess()), |reason| Fact::declared(role, reason))
}

/// Returns the container to which `proxy` passes requests; `None` if `proxy` handles the requests itself.
fn upstream(candidates: &[Candidate<'_>], proxy: &Candidate<'_>, free: &[usize]) -> Option<Hop> {
    if proxy.stated == Some(ContainerRole::App) {
        return None;
    }
    let hop = |index: usize| {
        let ports = ports(&candidates[index]);
        let port = ports.iter().find(|port| proxy.clues.calls(**port)).or(ports.first()).copied();
        Hop { index, role: ContainerRole::App, port }
    };
    let stated = |role| free.iter().copied().find(|index| candidates[*index].stated == Some(role));
    if let Some(index) = stated(ContainerRole::Proxy).or_else(|| stated(ContainerRole::App)) {
        return Some(hop(index));
    }
    let is_named_proxy = proxy.stated == Some(ContainerRole::Proxy) || is_proxy(proxy.container);
    if !is_named_proxy && !proxy.clues.has_upstream {
        return None;
    }
    let apps: Vec<usize> = free.iter().copied().filter(|index| may_be_app(&candidates[*index])).collect();
    if let Some(index) = apps.iter().find(|index| called_port(proxy, &candidates[**index]).is_some()) {
        return Some(hop(*index));
    }
    // A container that the proxy names as its upstream may be the app even if its name suggests a bystander, as
    // `sync-api` does. An exporter is not the app, although the proxy may forward metrics requests to it.
    let named = free.iter().copied().filter(|index| may_be_named_app(&candidates[*index])).find_map(|index| {
        let port = ports(&candidates[index]).into_iter().find(|port| proxy.clues.upstream_ports.contains(port))?;
        Some(Hop { index, role: ContainerRole::App, port: Some(port) })
    });
    if named.is_some() {
        return named;
    }
    let serves_files = proxy.clues.has_server_block && !proxy.clues.has_upstream;
    if !is_named_proxy || serves_files {
        return None;
    }
    // The proxy's settings may name a local port that no container declares.
    let declared: BTreeSet<i32> = candidates.iter().flat_map(ports).collect();
    let unclaimed = proxy.clues.local_ports.difference(&declared).next().copied();
    let has_local_upstream = unclaimed.is_some() || proxy.clues.has_socket;
    let listening: Vec<usize> = apps.iter().copied().filter(|index| !ports(&candidates[*index]).is_empty()).collect();
    match (apps.as_slice(), listening.as_slice()) {
        ([only], _) if has_local_upstream => Some(Hop { port: unclaimed, ..hop(*only) }),
        // If the settings name an upstream but no loopback host, the proxy passes its requests to other pods.
        (_, [only]) if !proxy.clues.has_upstream || proxy.clues.has_loopback_host => Some(hop(*only)),
        _ => None,
    }
}

/// Guesses whether `front` is an unrecognized proxy, and returns the app behind it. Returns `None` unless exactly one
/// other container could be that app.
fn probed_sibling(candidates: &[Candidate<'_>], front: &Candidate<'_>, free: &[usize]) -> Option<Hop> {
    let is_app =
        front.stated == Some(ContainerRole::App) || known_shutdown::commanded_server(front.container).is_some();
    // Do not guess if the settings show where requests go. The function `upstream` has already handled that case.
    if is_app || front.clues.has_server_block || (front.clues.has_upstream && is_proxy(front.container)) {
        return None;
    }
    let has_hook = !PreStop::of(front.container).sleeps().is_zero();
    let mut siblings = free.iter().copied().filter(|index| {
        let other = &candidates[*index];
        // Do not consider the sibling's own `preStop` hook. Otherwise a fix that adds a hook would take the sibling off
        // the request path.
        let is_probed = other.container.readiness_probe.is_some();
        has_hook && serves_own_pod(other) && is_probed && called_port(front, other).is_none()
    });
    let index = siblings.next().filter(|_| siblings.next().is_none())?;
    Some(Hop { index, role: ContainerRole::App, port: ports(&candidates[index]).first().copied() })
}

/// Whether `other` stops before `front`, and seems to serve requests only from within the pod.
pub fn may_be_behind(front: &Candidate<'_>, other: &Candidate<'_>) -> bool {
    let hook = PreStop::of(other.container);
    let stops_first = !is_sidecar(other.container)
        && !matches!(hook, PreStop::Opaque { .. })
        && hook.sleeps() < PreStop::of(front.container).sleeps();
    stops_first && serves_own_pod(other)
}

fn serves_own_pod(candidate: &Candidate<'_>) -> bool {
    may_be_app(candidate) && !candidate.is_targeted && !ports(candidate).is_empty()
}

fn may_be_app(candidate: &Candidate<'_>) -> bool {
    may_be_named_app(candidate) && !is_bystander(candidate.container)
}

/// Whether a container may be the app, given that a proxy names it as its upstream.
fn may_be_named_app(candidate: &Candidate<'_>) -> bool {
    let container = candidate.container;
    let is_store = known_images::find(&container.image).is_some_and(|known| known.state == Some(State::Store));
    candidate.stated.is_none()
        && !is_store
        && !is_database_proxy(container)
        && find_word(container, NAMES.exporters.iter()).is_none()
}

fn backend(app: &Candidate<'_>, other: &Candidate<'_>, index: usize) -> Option<Hop> {
    let port = called_port(app, other);
    let is_backend = match other.stated {
        Some(role) => role == ContainerRole::Backend,
        // Assume that the app uses a database proxy even if no setting names it. The address is usually in a Secret.
        None => {
            let is_called = port.is_some() && !is_proxy(other.container);
            !is_bystander(other.container) && (is_called || is_database_proxy(other.container))
        }
    };
    is_backend.then(|| Hop { index, role: ContainerRole::Backend, port: port.or(ports(other).first().copied()) })
}

/// Looks for one of `callee`'s ports in the settings of `caller`.
fn called_port(caller: &Candidate<'_>, callee: &Candidate<'_>) -> Option<i32> {
    let is_own = |port: i32| caller.container.ports.iter().any(|own| own.container_port == port);
    ports(callee).into_iter().find(|port| caller.clues.calls(*port) && !is_own(*port))
}

/// Returns the ports on which a container may serve requests.
fn ports(candidate: &Candidate<'_>) -> Vec<i32> {
    let container = candidate.container;
    if !container.ports.is_empty() {
        let serving = container.ports.iter().filter(|port| port.protocol == "TCP" && !is_operational_port(&port.name));
        return serving.map(|port| port.container_port).collect();
    }
    let probed = probes(container).filter_map(probe_port).filter_map(|port| port.as_int());
    let known = known_shutdown::commanded_server(container).or_else(|| known_images::find(&container.image));
    probed
        .chain(candidate.exposed.iter().copied())
        .chain(known.into_iter().flat_map(|known| &known.ports).copied())
        .collect()
}

/// Searches a container's name and image for the words in `list`, and returns the first match.
fn find_word<'a>(container: &Container, mut list: impl Iterator<Item = &'a str>) -> Option<&'a str> {
    let words = || known_images::words(&container.name).chain(known_images::words(repository_name(&container.image)));
    list.find(|wanted| words().any(|word| word == *wanted))
}

fn is_proxy(container: &Container) -> bool {
    let known = known_images::find(&container.image).and_then(|known| known.role);
    (known == Some(ContainerRole::Proxy) || find_word(container, proxies(ProxyKind::Reverse)).is_some())
        && !is_database_proxy(container)
}

fn is_bystander(container: &Container) -> bool {
    find_word(container, NAMES.bystanders.iter()).is_some()
        || MeshKind::ALL.iter().any(|mesh| mesh.container_name() == container.name)
        || NAMES.bystander_images.contains(repository_name(&container.image))
}
