//! Finds the Service changes that cut off either the running pods or the clients.

use squall_api::core::v1::ServicePort;
use squall_api::labels::Selector;
use squall_referee::evidence::CauseKind;

use super::declaration::RULE;
use crate::finding::{Finding, Symptom};
use crate::rules::upgrade_case::{UpgradeCase, changed_line, describe_changes, stops_first};
use crate::upgrade::difference::changed_fields;
use crate::upgrade::release::Item;
use crate::upgrade::transition::{Fate, Transition};
use squall_manifest_files::change::{self, Change};
use squall_manifest_model::knowledge::NAMES;
use squall_manifest_model::{Service, Workload, is_operational_port};

/// A Service that reaches none of the running pods once it is updated.
pub struct Cutoff<'a> {
    pub old: &'a Service,
    pub new: &'a Service,
    /// The index of the old workload that the Service reached.
    pub workload: usize,
    /// The index of the Service port that the old pods cannot serve after the update. `None` means that the new
    /// selector causes the cutoff.
    pub port: Option<usize>,
}

/// Returns the Services that lose their running pods in an upgrade or a rollback. Services without user traffic are
/// ignored.
pub fn cutoffs<'a>(transition: &Transition<'a>) -> Vec<Cutoff<'a>> {
    let workloads = &transition.old.model.workloads;
    let found = transition.old.model.services.iter().filter_map(|old| {
        let key = &transition.old.item(old.object.document).key;
        let new = transition.new.service(key).filter(|_| !transition.rejections.contains_key(key))?;
        let has_users = |index: &usize| workloads[*index].entry.is_some();
        let workload = old.workloads.iter().copied().find(has_users).filter(|_| user_ports(old).next().is_some())?;
        let selector = Selector::from_map(&new.spec.selector);
        let is_selected = |(index, one): &(usize, &Workload)| match new.spec.selector == old.spec.selector {
            true => old.workloads.contains(index),
            false => one.object.namespace == key.namespace && selector.matches(&one.template.metadata.labels),
        };
        let selected: Vec<(usize, &Workload)> = workloads.iter().enumerate().filter(is_selected).collect();
        let is_cut = |(_, port): &(usize, &ServicePort)| {
            let was_served = former_port(old, new, port).is_some_and(|former| {
                former.target_port != port.target_port
                    && workloads[workload].resolve_port(&former.target_port).is_some()
            });
            was_served && !selected.iter().any(|(index, _)| serves(transition, *index, port))
        };
        let port = if selected.is_empty() { None } else { Some(user_ports(new).find(is_cut)?.0) };
        Some(Cutoff { old, new, workload, port }).filter(|cutoff| !follows_its_pods(transition, cutoff))
    });
    found.collect()
}

fn user_ports(service: &Service) -> impl Iterator<Item = (usize, &ServicePort)> {
    let is_for_users = !service.is_headless() || !service.spec.publish_not_ready_addresses;
    let is_for_users = is_for_users && !service.object.name.ends_with("-metrics");
    service.spec.ports.iter().enumerate().filter(move |(_, port)| is_for_users && !is_operational_port(&port.name))
}

/// Given a `port` of the new Service, returns the corresponding port of the old Service.
fn former_port<'a>(old: &'a Service, new: &Service, port: &ServicePort) -> Option<&'a ServicePort> {
    let ports = || old.spec.ports.iter().filter(|former| former.protocol == port.protocol);
    let is_only = old.spec.ports.len() == 1 && new.spec.ports.len() == 1;
    ports()
        .find(|former| former.port == port.port)
        .or_else(|| ports().find(|former| is_only || former.name == port.name))
}

/// Whether the workload `old` listens on the target of `port`. `port` belongs to the new Service.
fn serves(transition: &Transition<'_>, old: usize, port: &ServicePort) -> bool {
    let model = transition.old.model;
    let workload = &model.workloads[old];
    let Some(number) = workload.resolve_port(&port.target_port) else { return false };
    let mut old_ports = workload.services.iter().flat_map(|index| &model.services[*index].spec.ports);
    // If the upgrade keeps the pods, assume that they listen on the new target port: the change most likely corrects a
    // mistake. The rule `target-port` checks that port.
    let successor = transition.successor(old).map(|new| &transition.new.model.workloads[new]);
    workload.owner_of_port(number).is_some()
        || old_ports.any(|old| old.target_port.as_int() == Some(number))
        || successor.is_some_and(|new| !transition.replaces_pods(workload, new))
}

/// Whether Argo CD's sync waves prevent the cutoff. They do if the new pods come in an earlier wave than the Service,
/// and the old Service keeps serving its users in between.
fn follows_its_pods(transition: &Transition<'_>, cutoff: &Cutoff<'_>) -> bool {
    let stage = |document: usize| transition.tool.stage(transition.new.item(document));
    let fits_old_service = |new: &Workload| {
        let has_port = |port: &ServicePort| {
            new.resolve_port(&port.target_port).and_then(|number| new.owner_of_port(number)).is_some()
        };
        Selector::from_map(&cutoff.old.spec.selector).matches(&new.template.metadata.labels)
            && (cutoff.port.is_none() || user_ports(cutoff.old).all(|(_, port)| has_port(port)))
    };
    let mut workloads = cutoff.new.workloads.iter().map(|index| &transition.new.model.workloads[*index]);
    let running = &transition.old.of(&transition.old.model.workloads[cutoff.workload]).key;
    transition.tool.waits_for_workloads()
        && workloads.any(|new| {
            stage(new.object.document) < stage(cutoff.new.object.document)
                && (transition.new.of(new).key != *running || fits_old_service(new))
        })
}

/// Reports a Service whose new selector or target port matches only the new pods.
pub fn dropped_pods(case: &UpgradeCase<'_>) -> Vec<Finding> {
    let transition = case.transition;
    let findings = cutoffs(transition).into_iter().map(|cutoff| {
        let workload = cutoff.new.workloads.first().copied().or_else(|| transition.successor(cutoff.workload));
        let finding = match cutoff.port {
            Some(port) => port_finding(case, &cutoff, port, workload),
            None => selector_finding(case, &cutoff, workload),
        };
        let is_down_anyway = cutoff.new.workloads.first().is_some_and(|index| {
            let new = &transition.new.model.workloads[*index];
            stops_first(new) && !transition.rejections.contains_key(&transition.new.of(new).key)
        });
        finding.advice_if(is_down_anyway)
    });
    findings.collect()
}

fn port_finding(case: &UpgradeCase<'_>, cutoff: &Cutoff<'_>, index: usize, workload: Option<usize>) -> Finding {
    let port = &cutoff.new.spec.ports[index];
    let target = &port.target_port;
    let former = former_port(cutoff.old, cutoff.new, port).map_or(target, |former| &former.target_port);
    let message = format!("the running pods do not have the new targetPort {target}{}", case.outage(workload));
    let text = match target.as_str() {
        Some(name) => format!(
            "Make one change per release: use the port's old number as `targetPort`; then name the port `{name}` in \
             the pods; then set `targetPort: {name}`."
        ),
        None => "Use a named port, which each pod resolves to its own number. Make one change per release: name the \
                 old port in the pods; then use that name as `targetPort`; then change the number in the pods."
            .to_owned(),
    };
    let item = case.transition.new.item(cutoff.new.object.document);
    let finding = case.finding(RULE, item, &format!("/spec/ports/{index}/targetPort"), workload, message);
    Finding { details: vec![format!("spec.ports[{index}].targetPort: {former} → {target}")], ..finding }
        .caused_by(format!("{}/targetPort", item.key.name))
        .with_decision(text, Vec::new())
}

fn selector_finding(case: &UpgradeCase<'_>, cutoff: &Cutoff<'_>, workload: Option<usize>) -> Finding {
    let transition = case.transition;
    let (old, new) = (transition.old.item(cutoff.old.object.document), transition.new.item(cutoff.new.object.document));
    let running = &transition.old.model.workloads[cutoff.workload].template.metadata.labels;
    let unmatched = cutoff.new.spec.selector.iter().filter(|(key, value)| running.get(*key) != Some(value));
    let labels: Vec<&str> = unmatched.map(|(key, _)| key.as_str()).collect();
    let pointers: Vec<String> = labels.iter().map(|key| format!("/spec/selector/{}", change::escape(key))).collect();
    let is_version = transition.is_version_bump || labels.iter().all(|key| NAMES.version_labels.contains(key));
    let problem = match is_version {
        true => "the selector contains the version, so every upgrade drops all running pods at once",
        false => "the new selector matches none of the running pods",
    };
    let message = format!("{problem}{}", case.outage(workload));
    let mut details = describe_changes(old, new, &changed_fields(old, new, "/spec/selector"));
    details.extend(case.selector_hint());
    let finding = case.finding(RULE, new, changed_line(new, &pointers), workload, message);
    let finding = Finding { details, ..finding }.caused_by(format!("{}/selector", new.key.name));
    let removals = pointers.iter().map(|pointer| Change::Remove { document: new.index, pointer: pointer.clone() });
    let symptom = Symptom::Lost(CauseKind::Gap);
    let is_measured = workload.and_then(|index| case.observation(index)).is_some_and(|seen| symptom.measure(seen) > 0);
    let names = labels.join("`, `");
    let changes_value = labels.iter().any(|key| cutoff.old.spec.selector.contains_key(*key));
    let is_same_workload = transition.successor(cutoff.workload).is_some_and(|new| cutoff.new.workloads.contains(&new));
    if !is_same_workload || !selects_same_without(transition, cutoff.new, &labels) {
        let text = "Use two releases. First start pods with the new labels, and keep those that the old selector \
                    matches. Change the Service when the new pods are ready.";
        finding.with_decision(text, Vec::new())
    } else if changes_value && !is_version {
        let text =
            format!("Use two releases. First only remove `{names}` from the selector. Then change the pods' labels.");
        finding.with_decision(text, Vec::new())
    } else if is_version && is_measured {
        finding.with_fix(removals.collect(), symptom, Some("the Service also selects other versions of these pods"))
    } else if is_version {
        finding.with_decision(format!("Remove `{names}` from the selector."), removals.collect())
    } else {
        let text = format!(
            "Use two releases. Leave `{names}` out of the selector in this one, and add it once all pods have the new \
             labels."
        );
        finding.with_decision(text, removals.collect())
    }
}

/// Whether `labels` can be dropped from the selector of `service` without selecting more pods of the new version.
fn selects_same_without(transition: &Transition<'_>, service: &Service, labels: &[&str]) -> bool {
    let mut reduced = service.spec.selector.clone();
    reduced.retain(|key, _| !labels.contains(&key.as_str()));
    let [full, wider] = [&service.spec.selector, &reduced].map(Selector::from_map);
    let neighbors = transition.new.items().filter(|item| item.key.namespace == service.object.namespace);
    !reduced.is_empty() && neighbors.filter_map(Item::pod_labels).all(|pod| full.matches(pod) == wider.matches(pod))
}

/// Reports a Service or a port that goes away although its workload or its clients stay.
pub fn dropped_clients(case: &UpgradeCase<'_>) -> Vec<Finding> {
    let services = case.transition.old.model.services.iter().enumerate();
    services.filter_map(|(index, service)| dropped_address(case, index, service)).collect()
}

fn dropped_address(case: &UpgradeCase<'_>, index: usize, service: &Service) -> Option<Finding> {
    let transition = case.transition;
    let old = transition.old.item(service.object.document);
    let workload = service.workloads.iter().find_map(|old| transition.successor(*old));
    let is_client = |one: &&Workload| one.settings.services.contains(&index) && !one.services.contains(&index);
    let stays = |old, new| transition.old.of(old).key == transition.new.of(new).key;
    let client = transition.pairs().filter(|(_, old, new)| stays(old, new)).map(|(_, old, _)| old).find(is_client);
    let victims = match client {
        Some(client) => format!("the running pods of {} connect to", client.object.name),
        None if service.spec.r#type == "LoadBalancer" => "has the public address of the load balancer".to_owned(),
        None => "clients outside these manifests may use".to_owned(),
    };
    let is_certain = client.is_some() || service.spec.r#type == "LoadBalancer";
    let has_users = service.workloads.iter().any(|old| transition.old.model.workloads[*old].entry.is_some());
    user_ports(service).next().filter(|_| (workload.is_some() && has_users) || client.is_some())?;
    let text = "Keep the old and the new address side by side for one release, and move the clients. Remove the old \
                address in the next.";
    let finding = if client.is_some() && transition.fate(old) == Fate::Abandoned {
        // The running clients keep their Service. The check `cold-start` shows whether the new ones need it.
        return None;
    } else if transition.removes(old) {
        let message = format!("{} this Service, which {victims}", case.deletes(old));
        let finding = case.finding(RULE, old, "/metadata/name", workload, message);
        // The Service leaves together with its workload, so only the old pods of its clients miss it.
        let is_temporary = workload.is_none()
            && transition.pairs().all(|(_, old, new)| !is_client(&old) || transition.replaces_pods(old, new));
        case.if_deleted(old, Finding { is_temporary, ..finding }).advice_if(!is_certain)
    } else {
        let new = transition.new.service(&old.key)?;
        let is_gone = |port: &&ServicePort| new.spec.ports.iter().all(|new| new.port != port.port);
        let port = user_ports(service).map(|(_, port)| port).find(is_gone)?.port;
        let is_named =
            client.is_some_and(|one| u16::try_from(port).is_ok_and(|port| one.settings.ports.contains(&port)));
        let message = format!("port {port} is removed from this Service, which {victims}");
        let item = transition.new.item(new.object.document);
        let finding = case.finding(RULE, item, "/spec/ports", workload, message);
        finding.advice_if(!(is_named || (is_certain && service.spec.ports.len() == 1)))
    };
    Some(finding.caused_by(format!("{}/address", old.key.name)).with_decision(text, Vec::new()))
}
