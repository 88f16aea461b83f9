//! Checks whether NetworkPolicies block connections that probably exist, but are missing from the simulation.
//!
//! The simulation misses a connection whose address is only in an app's code or in an external Secret. Such a
//! connection is assumed to exist if the old version allows it. A connection is also assumed if the new version
//! prepares for it, for example with a Service port.

use std::collections::BTreeSet;

use squall_manifest_model::{is_operational_port, items};
use squall_network_policy::{Blocked, Peer, PodView, Policy, blocks_egress, blocks_ingress};
use squall_objects::ObjectId;

use crate::failure::{Failure, Outcome, Weight};
use crate::profile::apps::{App, Release};
use crate::profile::knowledge::KNOWLEDGE;
use crate::profile::settings::Setting;

/// The maximum number of ports to examine for one app.
const MAX_PORTS: usize = 8;
/// The maximum number of clients that a message names.
const MAX_NAMED_CLIENTS: usize = 4;
const DNS_PORT: u16 = 53;
const HTTPS_PORT: u16 = 443;

/// The policies of one version.
struct Network<'a> {
    release: &'a Release<'a>,
    policies: &'a [Policy],
}

/// Returns at most one ingress and one egress problem for each app. `weight` applies to an app that loses all its
/// clients. It says how certain it is that no policy outside `new` lets them connect.
pub fn find<'a>(new: &'a Release<'a>, old: Option<&'a Release<'a>>, weight: &Weight) -> Vec<Failure> {
    let (network, old) = (Network::of(new), old.map(Network::of));
    let mut failures = Vec::new();
    for app in new.apps.iter().filter(|app| !network.policies.is_empty() && app.replicas > 0 && !app.pod().host_network)
    {
        let before = old.as_ref().and_then(|old| Some((old, old.release.predecessor(app, new)?)));
        let incoming = before
            .and_then(|before| Some(network.lost_all_clients(app, before)?.weighing(weight.clone())))
            .or_else(|| network.closed_port(app))
            .or_else(|| network.lost_clients(app, before?));
        let outgoing = network.blocked_dependency(app).or_else(|| network.lost_internet(app, before?));
        failures.extend(incoming.into_iter().chain(outgoing));
    }
    failures
}

impl<'a> Network<'a> {
    fn of(release: &'a Release<'a>) -> Self {
        Self { release, policies: &release.policies }
    }

    /// Finds a change that blocks all connections to an app. Every client of the app's Service then fails.
    fn lost_all_clients(&self, app: &App<'_>, (old, before): (&Self, &App<'_>)) -> Option<Failure> {
        // Ignore headless Services, because a StatefulSet has one even if nothing calls it.
        let has_clients = |app: &App<'_>| {
            app.services.values().any(|service| service.cluster_ip != "None") && served_ports(app).next().is_some()
        };
        let was_reached = has_clients(before) && old.blocks_everyone(before).is_none();
        let block = self.blocks_everyone(app).filter(|_| was_reached && has_clients(app))?;
        let effect = format!("now blocks every connection to {}, so all requests to its Service fail", app.id.name);
        concern(Outcome::RequestsSucceed, app, "all clients", &block, &effect)
    }

    /// Returns the policies that isolate an app completely. Returns `None` if any of the app's policies has an ingress
    /// rule.
    fn blocks_everyone(&self, app: &App<'_>) -> Option<Blocked<'_>> {
        let allows_nothing = |policy: &&Policy| {
            let object =
                self.release.objects.get(&ObjectId::built_in("NetworkPolicy", &policy.namespace, &policy.name));
            object.is_some_and(|it| items(&it.json, "/spec/ingress").len() == 0)
        };
        let block = blocks_ingress(self.policies, &Peer::AnyAddress, &self.view(app), "TCP", served_ports(app).next()?);
        block.filter(|block| block.policies.iter().all(allows_nothing))
    }

    /// Finds a pod whose policies open some ports, but block a Service's target port for every client.
    fn closed_port(&self, app: &App<'_>) -> Option<Failure> {
        let server = self.view(app);
        let neighbors = self.release.apps.iter().map(|client| Peer::Pod(self.view(client)));
        let peers = Vec::from_iter(neighbors.chain([Peer::AnyPodElsewhere]));
        served_ports(app).find_map(|port| {
            let blocks = peers.iter().map(|peer| blocks_ingress(self.policies, peer, &server, "TCP", port));
            let block = blocks.collect::<Option<Vec<_>>>()?.into_iter().find(|block| block.is_port_only)?;
            let effect = format!("does not open port {port} of {}, to which a Service leads", app.id.name);
            concern(Outcome::RequestsSucceed, app, &format!("port {port}"), &block, &effect)
        })
    }

    /// Finds the clients that could connect to `app` in the old version, and are now blocked.
    fn lost_clients(&self, app: &App<'_>, (old, before): (&Self, &App<'_>)) -> Option<Failure> {
        let stranger = PodView::default();
        let neighbors = self.release.apps.iter().filter(|it| it.id != app.id && !it.pod().host_network);
        let neighbors = neighbors.filter(|it| !it.workload.is_some_and(|it| it.is_back_end)).filter_map(|client| {
            Some((client.id.name.as_str(), old.view(old.release.predecessor(client, self.release)?), self.view(client)))
        });
        let clients = Vec::from_iter([("other namespaces", stranger.clone(), stranger)].into_iter().chain(neighbors));
        let (old_server, server) = (old.view(before), self.view(app));
        served_ports(app).find_map(|port| {
            let allowed = clients.iter().filter(|(_, client, _)| old.blocks(client, &old_server, port).is_none());
            let lost = allowed.filter_map(|(name, _, client)| Some((*name, self.blocks(client, &server, port)?)));
            let (names, blocks): (Vec<_>, Vec<_>) = lost.take(MAX_NAMED_CLIENTS).unzip();
            let effect = format!("now blocks port {port} of {} for {}", app.id.name, names.join(", "));
            concern(Outcome::LosesNothing, app, "clients", blocks.last()?, &effect)
        })
    }

    /// Finds a blocked connection to an unknown address, such as `REDIS_URL` from an external Secret. The setting's
    /// name suggests the ports. The connection counts as blocked if the policies block either DNS or all of these
    /// ports.
    fn blocked_dependency(&self, app: &App<'_>) -> Option<Failure> {
        let is_hidden_address =
            |it: &&Setting| !it.is_known() && it.source.is_some() && KNOWLEDGE.host_words.contains(it.last_word());
        let client = self.view(app);
        let neighbors = self.release.apps.iter().map(|server| Peer::Pod(self.view(server)));
        let peers = Vec::from_iter(neighbors.chain([Peer::AnyPodElsewhere]));
        let blocks = |protocol, ports: &[u16]| {
            let connections = ports.iter().flat_map(|port| peers.iter().map(move |peer| (peer, *port)));
            let all = connections.map(|(peer, port)| blocks_egress(self.policies, &client, peer, protocol, port));
            all.collect::<Option<Vec<_>>>()?.pop()
        };
        app.main().settings.all.iter().filter(is_hidden_address).take(MAX_PORTS).find_map(|setting| {
            let (block, what) = match blocks("UDP", &[DNS_PORT]) {
                Some(block) => (block, "to DNS, which it needs for"),
                None => (blocks("TCP", &usual_ports(setting))?, "on the usual ports for"),
            };
            let effect = format!("allows {} no egress {what} {}", app.id.name, setting.title());
            concern(Outcome::RequestsSucceed, app, &setting.name, &block, &effect)
        })
    }

    /// Finds an app that loses access to DNS or to external HTTPS servers in the new version.
    fn lost_internet(&self, app: &App<'_>, (old, before): (&Self, &App<'_>)) -> Option<Failure> {
        let destinations = [
            ("DNS", Peer::AnyPodElsewhere, "UDP", DNS_PORT),
            ("HTTPS outside the cluster", Peer::AnyAddress, "TCP", HTTPS_PORT),
        ];
        destinations.into_iter().find_map(|(name, peer, protocol, port)| {
            let was_open = blocks_egress(old.policies, &old.view(before), &peer, protocol, port).is_none();
            let block = blocks_egress(self.policies, &self.view(app), &peer, protocol, port).filter(|_| was_open)?;
            concern(Outcome::LosesNothing, app, "egress", &block, &format!("now keeps {} from {name}", app.id.name))
        })
    }

    fn blocks(&self, client: &PodView, server: &PodView, port: u16) -> Option<Blocked<'_>> {
        blocks_ingress(self.policies, &Peer::Pod(client.clone()), server, "TCP", port)
            .or_else(|| blocks_egress(self.policies, client, &Peer::Pod(server.clone()), "TCP", port))
    }

    fn view(&self, app: &App<'_>) -> PodView {
        self.release.model.pod_view(&app.id.namespace, app.template)
    }
}

/// Returns the target ports of an app's Services, except the ports for monitoring.
fn served_ports(app: &App<'_>) -> impl Iterator<Item = u16> + use<> {
    let ports = app.services.values().flat_map(|service| &service.ports);
    let ports = ports.filter(|port| port.protocol == "TCP" && !is_operational_port(&port.name));
    let numbers = ports.filter_map(|port| u16::try_from(app.workload?.resolve_port(&port.target_port)?).ok());
    BTreeSet::from_iter(numbers).into_iter().take(MAX_PORTS)
}

/// Returns the ports that the name of a setting suggests, such as 6379 for `REDIS_URL`.
fn usual_ports(setting: &Setting) -> Vec<u16> {
    let is_database = setting.words.iter().any(|word| KNOWLEDGE.database_words.contains(word));
    let stores = KNOWLEDGE.durable_stores.iter().filter(|(name, _)| is_database || setting.words.contains(name));
    let schemes = setting.words.iter().filter_map(|word| KNOWLEDGE.scheme_ports.get(word).copied());
    stores.filter_map(|(_, port)| u16::try_from(*port).ok()).chain(schemes).collect()
}

fn concern(outcome: Outcome, app: &App<'_>, key: &str, block: &Blocked<'_>, effect: &str) -> Option<Failure> {
    let message = format!("the NetworkPolicy {} {effect}", block.policies.first()?.name);
    let hint =
        "Allow the connection if it is in use. A policy applies to the port of the pod, not to that of the Service.";
    let failure = Failure::new(outcome, app.site.clone(), format!("policy {key}"), message, hint);
    Some(failure.weighing(Weight::only_if("the connection is in use, and no other policy allows it")))
}
