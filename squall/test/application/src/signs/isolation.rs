//! Checks whether NetworkPolicies block connections that probably exist, but are missing from the simulation.
//!
//! The simulation misses a connection whose address is only in an app's code or in an external Secret. Such a
//! connection is assumed to exist if the old version allows it. A connection is also assumed if the new version
//! prepares for it, for example with a Service port.

use std::collections::BTreeSet;

use squall_manifest_model::{is_operational_port, items};
use squall_network_policy::{Blocked, Peer, PodView, Policy, blocks_egress, blocks_ingress};
use squall_objects::ObjectId;
use squall_workload::fact::Premise;
use squall_workload::release::App;

use crate::failure::{Failure, Outcome};
use crate::planning::{Rendered, Versions, policy_premise};

/// The maximum number of ports to examine for one app.
const MAX_PORTS: usize = 8;
/// The maximum number of clients that a message names.
const MAX_NAMED_CLIENTS: usize = 4;
const DNS_PORT: u16 = 53;
const HTTPS_PORT: u16 = 443;

/// The policies of one version.
struct Network<'a> {
    release: &'a Rendered<'a>,
    policies: &'a [Policy],
}

/// Finds the apps that a change isolates from all clients.
#[must_use]
pub fn isolated_apps(versions: &Versions<'_>) -> Vec<Failure> {
    let premise = match versions.neighbors.have_policies_for(&versions.new) {
        true => Premise::only_if("no policy of another target allows the connection"),
        false => policy_premise(&versions.new),
    };
    of_apps(versions, &|network, app, before| Some(network.lost_all_clients(app, before?)?.resting_on(premise.clone())))
}

/// Finds the ports of Services that no policy opens.
#[must_use]
pub fn closed_ports(versions: &Versions<'_>) -> Vec<Failure> {
    of_apps(versions, &|network, app, _| network.closed_port(app))
}

/// Finds the other connections that a change blocks.
#[must_use]
pub fn lost_connections(versions: &Versions<'_>) -> Vec<Failure> {
    let mut all = of_apps(versions, &|network, app, before| {
        let has_clients = network.lost_all_clients(app, before?).is_none() && network.closed_port(app).is_none();
        network.lost_clients(app, before?).filter(|_| has_clients && network.edge_block(app).is_none())
    });
    all.extend(of_apps(versions, &|network, app, before| network.lost_internet(app, before?)));
    all
}

/// Looks at an app, and at its old version.
type Finder<'a> = dyn Fn(&Network<'_>, &App<'_>, Option<(&Network<'_>, &App<'_>)>) -> Option<Failure> + 'a;

fn of_apps(versions: &Versions<'_>, find: &Finder<'_>) -> Vec<Failure> {
    let (network, old) = (Network::of(&versions.new), versions.old.as_ref().map(Network::of));
    let apps = versions
        .new
        .apps
        .iter()
        .filter(|app| !network.policies.is_empty() && app.replicas > 0 && !app.pod().host_network);
    let before = |app| old.as_ref().and_then(|old| Some((old, old.release.predecessor(app, &versions.new)?)));
    apps.filter_map(|app| find(&network, app, before(app))).collect()
}

impl<'a> Network<'a> {
    fn of(release: &'a Rendered<'a>) -> Self {
        Self { release, policies: &release.policies }
    }

    /// Finds a change that blocks all connections to an app. Every client of the app's Service then fails.
    fn lost_all_clients(&self, app: &App<'_>, (old, before): (&Self, &App<'_>)) -> Option<Failure> {
        // Ignore headless Services, because a StatefulSet has one even if nothing calls it.
        let has_clients = |app: &App<'_>| {
            app.services.values().any(|service| service.cluster_ip != "None") && served_ports(app).next().is_some()
        };
        let was_reached = has_clients(before) && old.blocks_everyone(before).is_none();
        let is_reported = self.edge_block(app) == Some(true) && old.edge_block(before) != Some(true);
        let block = self.blocks_everyone(app).filter(|_| was_reached && has_clients(app) && !is_reported)?;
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
        served_ports(app).filter(|_| self.edge_block(app).is_none()).find_map(|port| {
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
        let neighbors = neighbors.filter(|it| !it.traits.is_data_store).filter_map(|client| {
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

    /// If a policy keeps the ingress controller from an app, returns whether that is certain. The rule `network-policy`
    /// owns that connection.
    fn edge_block(&self, app: &App<'_>) -> Option<bool> {
        Some(self.release.workload(app)?.edge.as_ref()?.block.as_ref()?.is_certain())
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
    let numbers = ports.filter_map(|port| app.resolve_port(&port.target_port));
    BTreeSet::from_iter(numbers).into_iter().take(MAX_PORTS)
}

fn concern(outcome: Outcome, app: &App<'_>, key: &str, block: &Blocked<'_>, effect: &str) -> Option<Failure> {
    let message = format!("the NetworkPolicy {} {effect}", block.policies.first()?.name);
    let hint =
        "Allow the connection if it is in use. A policy applies to the port of the pod, not to that of the Service.";
    let failure = Failure::new(outcome, app.site.clone(), format!("policy {key}"), message, hint);
    Some(failure.resting_on(Premise::only_if("the connection is in use, and no other policy allows it")))
}
