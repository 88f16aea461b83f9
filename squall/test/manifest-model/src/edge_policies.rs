//! Decides whether NetworkPolicies keep an [`Edge`], such as an ingress controller, from reaching a workload's pods.
//!
//! The manifests rarely say where an ingress controller runs or which labels it has. An unknown namespace or label is
//! therefore assumed to match the policy.

use squall_api::metav1::v1::LabelSelector;
use squall_edge::{ProfileName, Targets};
use squall_network_policy::{Direction, Labels, Peer, PodView, Policy, blocks_ingress};
pub use squall_workload::content::network_policy::NAMESPACE_NAME_LABEL;
use squall_workload::content::network_policy::PolicyPeer;
use squall_workload::knowledge::{INFRASTRUCTURE, ProxyKind, proxies};
use squall_workload::known_images::names_ingress_controller;
use squall_workload::object::Object;

use super::edge::{BlockReason, Edge, PolicyBlock};
use super::manifests::Manifests;
use super::profile::app::App;
use super::profile::traffic::Entry;

/// The maximum number of peers (`from` items) in the policies of one workload. With more, the edge is assumed to get
/// through.
const MAX_PEERS: usize = 100;

/// The NetworkPolicies in the manifests.
pub struct Policies<'a> {
    manifests: &'a Manifests,
    apps: &'a [App],
    objects: Vec<&'a Object>,
    /// The parsed form of each of `objects`.
    parsed: Vec<Policy>,
    /// Whether the manifests also have a network plugin's own policies, such as a `CiliumNetworkPolicy`. They may allow
    /// more traffic.
    has_other_kinds: bool,
}

impl<'a> Policies<'a> {
    /// Reads the policies in `manifests`.
    pub fn new(manifests: &'a Manifests, apps: &'a [App]) -> Self {
        let objects: Vec<&Object> = manifests.objects_of("NetworkPolicy").collect();
        let parsed =
            objects.iter().filter_map(|object| Some(object.content.network_policy()?.policy.clone())).collect();
        let has_other_kinds =
            manifests.custom.iter().any(|index| manifests.document(*index).kind().ends_with("NetworkPolicy"));
        Self { manifests, apps, objects, parsed, has_other_kinds }
    }

    /// Returns how the policies block the requests of `edge` to the Service port `entry`; `None` if they may get
    /// through.
    pub fn block(&self, workload: &App, entry: &Entry, edge: &Edge) -> Option<PolicyBlock> {
        let port = u16::try_from(entry.container_port?).ok().filter(|_| !workload.pod().host_network)?;
        let pod = self.view(workload);
        let all = self.objects.iter().zip(&self.parsed);
        let isolating = all.filter(|(_, policy)| policy.isolates(&pod, Direction::Ingress)).map(|(object, _)| *object);
        let peers: Vec<(&Object, &PolicyPeer)> = isolating
            .flat_map(|object| {
                let rules = object.content.network_policy().into_iter().flat_map(|policy| &policy.ingress);
                rules.flat_map(|rule| &rule.from).map(move |peer| (object, peer))
            })
            .collect();
        if peers.len() > MAX_PEERS {
            return None;
        }
        let blocks = |peer: &Peer| blocks_ingress(&self.parsed, peer, &pod, "TCP", port);
        let is_outside = is_outside(edge);
        let places = if is_outside { vec![Peer::AnyAddress] } else { self.places(workload, edge, &peers) };
        let Some(results) = places.iter().map(blocks).collect::<Option<Vec<_>>>() else {
            if is_outside || edge.settings.namespace.is_some() || blocks(&Peer::AnyAddress).is_none() {
                return None;
            }
            let allows_local = places.iter().any(|place| matches!(place, Peer::Pod(_)) && blocks(place).is_none());
            return other_controller(edge.profile.name, &peers)
                .filter(|_| !edge.is_assumed)
                .or_else(|| self.other_namespaces(edge, &peers).filter(|_| !allows_local));
        };
        let closest = results.iter().find(|blocked| blocked.is_port_only).or(results.first())?;
        let policy = *closest.policies.first()?;
        let document = self.objects[self.parsed.iter().position(|one| one == policy)?].document;
        let reason = match (closest.is_port_only, is_outside) {
            (true, _) => BlockReason::Port,
            (false, true) => BlockReason::Address,
            (false, false) => BlockReason::Controller,
        };
        let neighbor = Peer::Pod(PodView { labels: Labels::new(), ..pod.clone() });
        let condition = if self.has_other_kinds {
            Some("the policies of the network plugin do not allow it either")
        } else if is_outside && edge.profile.targets == Targets::Service {
            Some("the network plugin applies policies to connections that nodes pass on")
        } else if self.has_local_gateway(workload, edge) && blocks(&neighbor).is_none() {
            Some("the pods of the Gateway run in another namespace than the Gateway")
        } else {
            None
        };
        Some(PolicyBlock { document, reason, condition })
    }

    /// Reports the edge as possibly blocked if every namespace selector in `peers` names an unrelated namespace.
    ///
    /// A namespace is unrelated if its name suggests neither an ingress controller nor the route's Gateway.
    fn other_namespaces(&self, edge: &Edge, peers: &[(&Object, &PolicyPeer)]) -> Option<PolicyBlock> {
        let route = edge.route_document.and_then(|index| self.manifests.content(index).route());
        let of_gateways = || route.into_iter().flat_map(|route| route.gateway_namespaces.iter().flatten());
        let is_unrelated = |peer: &PolicyPeer| {
            let wanted = wanted(peer.namespace_selector.as_ref());
            let mut words = proxies(ProxyKind::Ingress).chain(INFRASTRUCTURE.controller_peers.iter());
            (wanted.contains_key(NAMESPACE_NAME_LABEL) || wanted.contains_key("name"))
                && !words.any(|word| peer_mentions(peer, word))
                && !of_gateways().any(|word| peer_mentions(peer, word))
        };
        let mut selecting = peers.iter().filter(|(_, peer)| peer.namespace_selector.is_some());
        let document = selecting.clone().next()?.0.document;
        let condition = Some("the controller of the route runs in none of the namespaces that the policy names");
        selecting.all(|(_, peer)| is_unrelated(peer)).then_some(PolicyBlock {
            document,
            reason: BlockReason::OtherNamespaces,
            condition,
        })
    }

    fn view(&self, workload: &App) -> PodView {
        self.manifests.pod_view(&workload.object.namespace, &workload.template)
    }

    /// Returns the pods that could be the ingress controller. An unknown namespace or label is assumed to match
    /// `peers`.
    fn places(&self, workload: &App, edge: &Edge, peers: &[(&Object, &PolicyPeer)]) -> Vec<Peer> {
        let peers = peers.iter().map(|(_, peer)| *peer);
        if let Some(namespace) = &edge.settings.namespace {
            let known = edge.settings.labels.clone().unwrap_or_default();
            let defined = self.manifests.namespace(namespace).map(|object| &object.content.metadata.labels);
            let place = |peer: &PolicyPeer| {
                let mut namespace_labels = defined.cloned().unwrap_or_else(|| wanted(peer.namespace_selector.as_ref()));
                namespace_labels.remove(NAMESPACE_NAME_LABEL);
                let labels = wanted(peer.pod_selector.as_ref()).into_iter().chain(known.clone()).collect();
                Peer::Pod(PodView { namespace: namespace.clone(), namespace_labels, labels, ..PodView::default() })
            };
            return peers.chain([&PolicyPeer::default()]).map(place).collect();
        }
        let is_controller = |other: &&App| {
            other.object.namespace == workload.object.namespace && names_ingress_controller(&other.container().image)
        };
        let controllers = self.apps.iter().filter(is_controller).take(MAX_PEERS).map(|one| self.view(one));
        // Some controllers run the pods of a Gateway in the Gateway's namespace.
        let has_local_gateway = self.has_local_gateway(workload, edge);
        let gateways = peers.filter(|peer| has_local_gateway && mentions(peer.pod_selector.as_ref(), "gateway"));
        let gateways =
            gateways.map(|peer| PodView { labels: wanted(peer.pod_selector.as_ref()), ..self.view(workload) });
        [Peer::AnyPodElsewhere].into_iter().chain(controllers.chain(gateways).map(Peer::Pod)).collect()
    }

    /// Whether the route of an edge is attached to a Gateway in the workload's namespace.
    fn has_local_gateway(&self, workload: &App, edge: &Edge) -> bool {
        let route = edge.route_document.filter(|_| edge.settings.namespace.is_none() && !is_outside(edge));
        route.is_some_and(|index| {
            let own = self.manifests.document(index).namespace_or(&self.manifests.target.namespace);
            let mut gateways = self.manifests.content(index).route().into_iter().flat_map(|it| &it.gateway_namespaces);
            gateways.any(|namespace| namespace.as_deref().unwrap_or(own) == workload.object.namespace)
        })
    }
}

/// Whether the connections of an edge come from outside the cluster instead of from a pod.
fn is_outside(edge: &Edge) -> bool {
    edge.profile.is_cloud() || edge.profile.name == ProfileName::KubeProxy
}

/// Reports the edge as possibly blocked if `peers` allow the usual namespace of the wrong controller. For example, the
/// peers allow only Traefik's namespace, but `profile` is ingress-nginx.
fn other_controller(profile: ProfileName, peers: &[(&Object, &PolicyPeer)]) -> Option<PolicyBlock> {
    let named = |peer: &PolicyPeer| {
        let wanted = wanted(peer.namespace_selector.as_ref());
        usual_namespaces().find(|(_, name)| wanted.values().any(|value| value == name))
    };
    let may_mean_own = |peer: &PolicyPeer| {
        let mut own = usual_namespaces().filter(|(owner, _)| *owner == profile);
        let is_for_any_pod = peer.namespace_selector.is_some() && wanted(peer.namespace_selector.as_ref()).is_empty();
        is_for_any_pod || peer_mentions(peer, "kube-system") || own.any(|(_, name)| peer_mentions(peer, name))
    };
    if peers.iter().any(|(_, peer)| may_mean_own(peer)) {
        return None;
    }
    peers.iter().find_map(|(object, peer)| {
        let reason = BlockReason::OtherController(named(peer)?.1);
        let condition = Some("the controller of the route runs in a namespace of its own");
        Some(PolicyBlock { document: object.document, reason, condition })
    })
}

/// Returns labels that satisfy a label selector.
fn wanted(selector: Option<&LabelSelector>) -> Labels {
    let Some(selector) = selector else { return Labels::new() };
    let positive = selector.match_expressions.iter().filter(|one| ["Exists", "In"].contains(&one.operator.as_str()));
    let pairs = positive.map(|one| (one.key.clone(), one.values.first().cloned().unwrap_or_default()));
    pairs.chain(selector.match_labels.clone()).collect()
}

fn peer_mentions(peer: &PolicyPeer, word: &str) -> bool {
    mentions(peer.namespace_selector.as_ref(), word) || mentions(peer.pod_selector.as_ref(), word)
}

/// Whether `word` occurs in a key or a value of `selector`.
fn mentions(selector: Option<&LabelSelector>, word: &str) -> bool {
    selector.is_some_and(|selector| {
        let expressions = selector.match_expressions.iter().flat_map(|one| one.values.iter().chain([&one.key]));
        let labels = selector.match_labels.iter().flat_map(<[&String; 2]>::from);
        labels.chain(expressions).any(|text| text.contains(word))
    })
}

/// Returns the namespaces into which ingress controllers are usually installed.
fn usual_namespaces() -> impl Iterator<Item = (ProfileName, &'static str)> {
    let lists = [
        (ProfileName::IngressNginx, &INFRASTRUCTURE.nginx_namespaces),
        (ProfileName::Traefik, &INFRASTRUCTURE.traefik_namespaces),
        (ProfileName::Envoy, &INFRASTRUCTURE.envoy_namespaces),
    ];
    lists.into_iter().flat_map(|(profile, names)| names.iter().map(move |name| (profile, name)))
}
