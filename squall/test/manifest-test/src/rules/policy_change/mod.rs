//! The rule `policy-change`.

use squall_lab::scenario::WorkloadKind;
use squall_network_policy::{Direction, Peer, PodView, Policy, blocks_egress, blocks_ingress};

use crate::check::Check;
use crate::finding::Finding;
use crate::rule::{Declaration, Harm, Proof, Property, Rule};
use crate::rules::detector::Detector;
use crate::rules::upgrade_case::{UpgradeCase, changed_line, describe_changes, stops_first};
use crate::upgrade::difference::changed_fields;
use crate::upgrade::release::{Item, Key};
use crate::upgrade::transition::Fate;
use squall_manifest_model::{Model, Workload};

pub const RULE: Rule = Rule(&Declaration {
    id: "policy-change",
    problem: "An upgrade changes a NetworkPolicy so that it blocks connections that are in use.",
    remedy: "Let the policy match both the old and the new pods.",
    page: include_str!("page.md"),
    checks: &[Check::Upgrade],
    proof: Proof::Manifests,
    properties: &[Property::BreaksObject, Property::Harms(Harm::LastingOutage)],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Upgrade(blocked_connections)];

/// A workload in both versions.
#[derive(Clone, Copy)]
struct Versions<'a> {
    old: &'a Workload,
    new: &'a Workload,
}

/// The policies that are in force before and after the upgrade.
struct Policies {
    before: Vec<Policy>,
    after: Vec<Policy>,
}

/// A connection that is blocked until all pods are replaced.
struct Block<'a> {
    policy: &'a Policy,
    description: String,
}

/// Reports each workload that becomes unreachable for a client during the upgrade.
fn blocked_connections(case: &UpgradeCase<'_>) -> Vec<Finding> {
    let transition = case.transition;
    let remaining = transition.old.items().filter(|old| matches!(transition.fate(old), Fate::Abandoned | Fate::Spared));
    let policies =
        Policies { before: parse(transition.old.items()), after: parse(transition.new.items().chain(remaining)) };
    let findings = transition.pairs().filter(|_| !policies.after.is_empty()).filter_map(|(index, old, new)| {
        let is_cluster = old.kind == WorkloadKind::StatefulSet && old.replicas > 1;
        let clients = transition.pairs().filter(|(other, client, _)| match *other == index {
            true => is_cluster,
            false => old.services.iter().any(|service| client.settings.services.contains(service)),
        });
        let mut clients = clients.map(|(_, old, new)| Some(Versions { old, new })).chain([None]);
        let block = clients.find_map(|client| policies.block(transition.new.model, client, Versions { old, new }));

        let is_blocked = block.is_some();
        // If a policy stops selecting the old pods, a default-deny policy may then block them. Blame the changed
        // policy, not the default-deny policy.
        let block = match (block, policies.deselection(transition.new.model, Versions { old, new })) {
            (Some(block), Some(Block { policy, .. })) => Block { policy, ..block },
            (block, deselection) => block.or(deselection)?,
        };
        Some(finding(case, index, &block)?.advice_if(!is_blocked))
    });
    findings.collect()
}

fn parse<'a>(items: impl Iterator<Item = &'a Item<'a>>) -> Vec<Policy> {
    items.filter_map(|item| Some(item.content.network_policy()?.policy.clone())).collect()
}

impl Policies {
    /// Returns a policy whose selector moves from the old pods to the new ones. A default-deny policy in the namespace
    /// would then cut off the old pods. The manifests rarely show whether such a policy exists.
    fn deselection(&self, model: &Model, workload: Versions<'_>) -> Option<Block<'_>> {
        let [old, new] = [workload.old, workload.new].map(|workload| view(model, workload));
        let covers = |policy: &Policy, pod: &PodView| policy.isolates(pod, Direction::Ingress);
        let has_moved = |policy: &&Policy| {
            let covered_old_pods = self.before.iter().any(|before| before.name == policy.name && covers(before, &old));
            covered_old_pods && !covers(policy, &old) && covers(policy, &new)
        };
        let policy = self.after.iter().find(has_moved).filter(|_| !stops_first(workload.new))?;
        let description = format!(
            "it stops selecting the old pods of {}, so a default-deny policy would cut them off",
            workload.old.object.name
        );
        Some(Block { policy, description })
    }

    /// Finds a connection from `client` to `server` that the old policies allow but the new policies block. A `client`
    /// of `None` stands for an unknown pod in another namespace.
    fn block(&self, model: &Model, client: Option<Versions<'_>>, server: Versions<'_>) -> Option<Block<'_>> {
        let (old_client, new_client) = (client.map(|client| client.old), client.map(|client| client.new));
        let is_peer = old_client.is_some_and(|client| client.title == server.old.title);
        let entry_port = |workload: &Workload| workload.entry.as_ref()?.container_port;
        let declared = server.old.running_containers().flat_map(|container| &container.ports);
        let peer_ports = declared.filter(|port| is_peer && server.new.owner_of_port(port.container_port).is_some());
        // If both the container port and the Service port change, the new port carries different connections than the
        // old one. Skip such a pair.
        let [old_front, new_front] = [server.old, server.new].map(|it| it.entry.as_ref().map(|entry| entry.port.port));
        let ports = entry_port(server.old).zip(entry_port(server.new)).into_iter();
        let ports = ports.filter(|(old, new)| old == new || old_front == new_front);
        let mut ports = ports.chain(peer_ports.map(|port| (port.container_port, port.container_port)));
        ports.find_map(|(old_port, new_port)| {
            if blocking_policy(&self.before, model, old_client, server.old, old_port).is_some() {
                return None;
            }
            let blocks = |client, server, port| blocking_policy(&self.after, model, client, server, port);
            // A connection that stays blocked is a matter of the new version alone.
            if blocks(new_client, server.new, new_port).is_some() {
                return None;
            }
            let cases = [
                ("old", old_client, "new", server.new, new_port),
                ("new", new_client, "old", server.old, old_port),
                ("old", old_client, "old", server.old, old_port),
            ];
            cases.into_iter().find_map(|(client_version, client, server_version, server, port)| {
                let policy = blocks(client, server, port)?;
                let from = client.map_or_else(
                    || "pods in other namespaces".to_owned(),
                    |client| format!("the {client_version} pods of {}", client.object.name),
                );
                let description =
                    format!("{from} cannot reach the {server_version} pods of {} on port {port}", server.object.name);
                Some(Block { policy, description })
            })
        })
    }
}

fn blocking_policy<'a>(
    policies: &'a [Policy],
    model: &Model,
    client: Option<&Workload>,
    server: &Workload,
    port: i32,
) -> Option<&'a Policy> {
    let uses_host_network = client.into_iter().chain([server]).any(|workload| workload.pod().host_network);
    let port = u16::try_from(port).ok().filter(|_| !uses_host_network)?;
    let (client, server) = (client.map(|client| view(model, client)), view(model, server));
    let peer = client.clone().map_or(Peer::AnyPodElsewhere, Peer::Pod);
    let ingress = blocks_ingress(policies, &peer, &server, "TCP", port);
    ingress.or_else(|| blocks_egress(policies, &client?, &Peer::Pod(server), "TCP", port))?.policies.first().copied()
}

fn view(model: &Model, workload: &Workload) -> PodView {
    model.pod_view(&workload.object.namespace, &workload.template)
}

fn finding(case: &UpgradeCase<'_>, workload: usize, block: &Block<'_>) -> Option<Finding> {
    let key = Key::built_in("NetworkPolicy", &block.policy.namespace, &block.policy.name);
    let old = case.transition.old.get(&key);
    let new = case.transition.new.get(&key).or(old)?;
    let changes = old.map(|old| changed_fields(old, new, "/spec")).unwrap_or_default();
    let (when, text) = if case.transition.is_version_bump {
        ("during every upgrade", "Remove the labels that contain the version from the policy's selectors.")
    } else {
        (
            "during the upgrade",
            "Use two releases. Allow the old and the new pods in this one, and narrow the policy in the next.",
        )
    };
    let message = format!("{when}, {}", block.description);
    let finding = case.finding(RULE, new, changed_line(new, &changes), Some(workload), message);
    let details = old.map(|old| describe_changes(old, new, &changes)).unwrap_or_default();
    Some(Finding { details, ..finding }.caused_by(key.name).with_decision(text, Vec::new()))
}
