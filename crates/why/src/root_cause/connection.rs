//! Diagnoses a pod that waits for a Service or another object. The names of those objects come from the pod's log,
//! command and settings.
//!
//! A name in a log proves nothing, so it is reported only if the cluster's objects also show a problem. For example,
//! the Service is missing or has no ready pod, or a NetworkPolicy blocks the connection.

use std::collections::BTreeSet;

use squall_api::Kind;
use squall_api::core::v1::{Pod, Service};
use squall_api::kinds::is_pod_ready;
use squall_collections::Order;
use squall_network_policy::{Peer, PodView, blocks_egress, blocks_ingress};
use squall_objects::hosts::Hosts;

use super::endpoints::Endpoints;
use super::policy::{denial, narrow_policy, policies, target_of, view};
use super::service_port::{Client, Port};
use super::wait::{self, MAX_FOLLOWED};
use super::workload::{Controller, Workload, containers};
use super::{command, logged_errors, output, program, reference, service};
use crate::finding::{Finding, Outlook};
use crate::log::REPEATED;
use crate::masking::masked;
use crate::reason::Reason;
use crate::remedy::Target;
use crate::snapshot::{Snapshot, typed};
use crate::text::mentions;
use crate::walk::Need;

const LOOKUP_FAILURES: [&str; 13] = [
    "no such host",
    "unknownhost",
    "resolve host",
    "resolve address",
    "resolve '",
    "name resolution",
    "be resolved",
    "nxdomain",
    "not known",
    "bad address",
    "enotfound",
    "eai_again",
    "lookup ",
];
const CALL_FAILURES: [&str; 10] =
    ["resol", "connect", "dial ", "timeout", "timed out", "refused", "reach", "waiting", "no response", "unavailable"];
/// The words that come right before a host name in an error message or a command.
const BEFORE_HOST: [&str; 8] = ["lookup", "nslookup", "address", "resolve", "host", "name", "enotfound", "-z"];
const DNS_PORT: u16 = 53;

/// A word that may be a host.
struct Address {
    host: String,
    port: Option<u16>,
    /// Whether the word is certainly a host. Only then is a missing Service of that name reported.
    is_certain: bool,
    /// Whether the word is from a log, and may therefore be a password.
    is_logged: bool,
}

/// A pod that may fail to reach others.
struct Caller<'a> {
    workload: &'a Workload<'a>,
    pod: &'a Pod,
    services: Vec<Service>,
    hosts: Hosts,
}

/// Finds what `pod` waits for, and adds that cause to `own`, the pod's diagnosis so far. Returns `own` unchanged if it
/// already names a specific cause, such as a lack of memory.
pub fn follow(workload: &Workload<'_>, pod: &Pod, mut own: Finding) -> Finding {
    use Reason::{CrashLoop, Failed, Init, Probe, ProbeKills, Running};
    let is_open = matches!(own.reason, CrashLoop | Failed | Init | Probe | ProbeKills | Running);
    let Some(cause) = is_open.then(|| awaited(workload, pod, &own)).flatten() else {
        return if is_open {
            program::with_concerns(workload, pod, output::with_fatal_error(workload.snapshot, pod, own))
        } else {
            own
        };
    };
    // A rollback helps only if the new revision calls a wrong address.
    own.remedies.retain(|remedy| matches!(cause.reason, Reason::Service | Reason::Config) && remedy.is_rollback());
    let (remedies, is_lasting) = (own.remedies.clone(), own.outlook == Outlook::Stuck);
    own.because(Some(cause)).remedies(remedies).only_if(is_lasting).external()
}

/// Finds a broken dependency of a ready pod. The finding is stuck only if the pod logs a failed call to it, or if its
/// settings name a Service that exists but does not work.
pub fn of_ready_pod(snapshot: &Snapshot, pod: &Pod) -> Option<Finding> {
    let object = pod.clone().into();
    let workload = Workload::of(snapshot, &object)?;
    let caller = Caller::new(&workload, pod);
    let is_known = |address: &Address| caller.hosts.find(&address.host, &pod.metadata.namespace).is_some();

    let mut found = Vec::new();
    for log in logged_errors::recent_logs(snapshot, pod) {
        let mut seen = BTreeSet::new();
        let mut failures = log.newest_first().filter(|line| is_about_call(line) && mentions(line, &output::TROUBLE));
        found.extend(failures.find_map(|line| {
            let logged = logged_addresses(line).into_iter().filter(|it| it.is_certain || is_known(it));
            let cause = logged.filter(|it| seen.insert((it.host.clone(), it.port))).find_map(|address| {
                is_known(&address).then(|| caller.blocked_lookup()).flatten().or_else(|| caller.call(&address))
            })?;
            Some(cause.so(
                &object,
                format!("is ready, but logs that this call fails: {}", snapshot.quoter(pod).quote_line(log, line)),
            ))
        }));
    }
    let profiles = pod.spec.containers.iter().filter_map(|container| program::profile(&workload, pod, container));
    for to in profiles.flat_map(|profile| profile.calls) {
        let address = Address { host: to.host, port: to.port, is_certain: true, is_logged: false };
        let name = caller.hosts.parse(&address.host, &pod.metadata.namespace);
        let service = name.and_then(|name| snapshot.get(Kind::Service, name.namespace, name.name));
        let Some(cause) = service.and_then(|_| caller.blocked_lookup()).or_else(|| caller.call(&address)) else {
            let deeper = service.and_then(|service| wait::on(snapshot, service, Need::Dependency).unless_complete());
            found.extend(deeper.map(|cause| match cause.outlook {
                Outlook::Stuck => cause.so(&object, "is ready, but its settings name that Service"),
                _ => cause,
            }));
            continue;
        };
        let effect = format!("is ready, but its settings name {}, so any request that needs it fails", address.host);
        found.push(cause.so(&object, effect).only_if(service.is_some()));
    }
    // A script may tolerate a failed call, so a broken address in it is only a doubt.
    let scripted = pod.spec.containers.iter().flat_map(|it| addresses(&command::Line::read(pod, it).expanded()));
    let scripted = scripted.filter(|address| address.is_certain && is_known(address));
    let in_script = snapshot.at_most(MAX_FOLLOWED, "addresses that a pod calls", scripted).find_map(|address| {
        let cause = caller.blocked_lookup().or_else(|| caller.call(&address))?;
        Some(cause.so(&object, format!("is ready, but its command calls {}", address.host)).only_if(false))
    });
    found.extend(in_script);
    wait::worst(found)
}

fn is_about_call(line: &str) -> bool {
    mentions(line, &CALL_FAILURES) || mentions(line, &LOOKUP_FAILURES)
}

fn awaited(workload: &Workload<'_>, pod: &Pod, own: &Finding) -> Option<Finding> {
    let (snapshot, namespace) = (workload.snapshot, &pod.metadata.namespace);
    let container = program::suspect(pod, own)?;
    let line = command::Line::read(pod, container);
    let command = line.expanded();
    let is_waiting =
        own.reason == Reason::Init || ((own.log.is_none() || own.reason == Reason::Running) && line.waits());
    if let Some(cause) = command::awaited_objects(snapshot, pod, container, &line) {
        return Some(cause);
    }
    let lines = own.log.iter().flat_map(|log| log.newest_first());
    let lines: Vec<&str> = lines.filter(|it| is_about_call(it) || mentions(it, &output::TROUBLE)).take(5).collect();
    let named = lines.iter().find_map(|line| reference::in_log(snapshot, namespace, pod, own.log.as_ref()?, line));
    if let Some(cause) = named.or_else(|| is_waiting.then(|| reference::in_text(snapshot, namespace, &command))?) {
        return Some(cause);
    }
    let lines: Vec<&str> = lines.into_iter().filter(|line| is_about_call(line)).collect();
    if lines.is_empty() && !is_waiting {
        return None;
    }
    let calls = lines.join(" ") + &command;
    if let Some(cause) =
        command::unset_variables(pod, container, &line).or_else(|| command::proxy_starts_later(pod, container, &calls))
    {
        return Some(cause);
    }
    let caller = Caller::new(workload, pod);
    let logged: Vec<Address> = lines.iter().flat_map(|line| addresses(line)).collect();
    let calls = program::profile(workload, pod, container).unwrap_or_default().calls;
    let mut configured: Vec<Address> = calls
        .into_iter()
        .map(|to| Address { host: to.host, port: to.port, is_certain: true, is_logged: false })
        .collect();
    // An address in the container's settings may be unused. Ignore it if the log names hosts, but not this one.
    let names_host = logged.iter().any(|address| address.is_certain);
    configured.retain_mut(|address| {
        let is_named = |word: &String| address.host == *word || address.host.ends_with(&format!("-{word}"));
        address.is_certain &= logged.iter().any(|other| is_named(&other.host));
        address.is_certain || !names_host
    });
    // An address in the command may be unused too, unless the container is waiting for something.
    let mut scripted = addresses(&command);
    scripted.retain(|address| is_waiting || !names_host || logged.iter().any(|other| other.host == address.host));
    let logged = lines.iter().flat_map(|line| logged_addresses(line));
    let mut all: Vec<Address> = logged.chain(scripted).chain(configured).collect();
    all.retain(|it| it.is_certain || caller.hosts.find(&it.host, namespace).is_some());
    all.order_by_key(|address| address.port.is_none());
    let fails_lookup = lines.iter().any(|line| mentions(line, &LOOKUP_FAILURES));
    let uses_names = fails_lookup || all.iter().any(|it| it.host.starts_with(char::is_alphabetic));
    (uses_names.then(|| caller.blocked_lookup()).flatten())
        .or_else(|| {
            snapshot.at_most(MAX_FOLLOWED, "addresses that a pod calls", &all).find_map(|address| caller.call(address))
        })
        .or_else(|| {
            let dns = fails_lookup.then(|| snapshot.get(Kind::Service, "kube-system", "kube-dns"))??;
            service::unreachable(snapshot, &dns.into(), None)
        })
}

fn logged_addresses(line: &str) -> Vec<Address> {
    addresses(line).into_iter().map(|address| Address { is_logged: true, ..address }).collect()
}

/// Returns each word of a text as an address. A port follows its host after `:`, a space or the word `port`.
fn addresses(text: &str) -> Vec<Address> {
    let text = masked(text.trim_end_matches(REPEATED)).to_lowercase();
    let words = text.split(|letter: char| !letter.is_ascii_alphanumeric() && !".-_$".contains(letter));
    let words = words.map(|word| word.trim_matches('.')).filter(|word| !["", "port", "-p"].contains(word));
    let words: Vec<&str> = [""].into_iter().chain(words.take(200)).chain([""]).collect();
    let is_lookup = mentions(&text, &LOOKUP_FAILURES) || text.contains("nc -z");
    let found = words.windows(3).filter_map(|window| {
        let [before, host, after] = *window else { return None };
        let is_host = host.starts_with(char::is_alphabetic) || host.parse::<std::net::Ipv4Addr>().is_ok();
        let port = after.parse::<u16>().ok().filter(|port| *port > DNS_PORT);
        let is_certain = host.contains(".svc")
            || (port.is_some() && (text.contains(&format!("{host}:{after}")) || host.starts_with(char::is_numeric)))
            || (text.contains(&format!("//{host}")) && !text.contains(&format!("//{host}:")))
            || (is_lookup && BEFORE_HOST.contains(&before));
        let is_word =
            BEFORE_HOST.contains(&host) || ["or", "for", "resolution", "does", "not", "failed"].contains(&host);
        (is_host && !is_word && !host.contains(['_', '$'])).then(|| Address {
            host: host.to_owned(),
            port,
            is_certain,
            is_logged: false,
        })
    });
    found.collect()
}

impl<'a> Caller<'a> {
    fn new(workload: &'a Workload<'a>, pod: &'a Pod) -> Self {
        let (snapshot, namespace) = (workload.snapshot, &pod.metadata.namespace);
        let (services, mut hosts) = program::services(snapshot, namespace);
        hosts.namespaces = snapshot.all("namespaces", "").into_iter().map(|it| it.meta().name.clone()).collect();
        Self { workload, pod, services, hosts }
    }

    /// Finds why a call to `address` fails. The finding masks a host or a port that only the log has.
    fn call(&self, address: &Address) -> Option<Finding> {
        let finding = self.failure_of_call(address)?;
        let quoter = self.workload.snapshot.quoter(self.pod);
        let name = self.hosts.parse(&address.host, &self.pod.metadata.namespace);
        let port = address.port.map(|port| port.to_string());
        let words = [address.host.as_str()].into_iter().chain(name.into_iter().flat_map(|it| [it.name, it.namespace]));
        let words = Vec::from_iter(words.chain(port.as_deref()).filter(|it| address.is_logged && !quoter.may_show(it)));
        let configured = if words.is_empty() { BTreeSet::new() } else { self.configured_words() };
        Some(words.into_iter().filter(|word| !configured.contains(*word)).fold(finding, Finding::hiding))
    }

    /// Returns the hosts, their labels and the ports that the pod's settings and commands have.
    fn configured_words(&self) -> BTreeSet<String> {
        let mut words = BTreeSet::new();
        for container in containers(&self.pod.spec) {
            let calls = program::profile(self.workload, self.pod, container).unwrap_or_default().calls;
            let scripted = addresses(&command::Line::read(self.pod, container).expanded());
            let all =
                calls.into_iter().map(|to| (to.host, to.port)).chain(scripted.into_iter().map(|to| (to.host, to.port)));
            for (host, port) in all {
                words.extend(
                    host.split('.').chain([host.as_str()]).map(str::to_owned).chain(port.map(|it| it.to_string())),
                );
            }
        }
        words
    }

    fn failure_of_call(&self, address: &Address) -> Option<Finding> {
        let (snapshot, host) = (self.workload.snapshot, &address.host);
        if let Some(service) = self.services.iter().find(|service| service.spec.cluster_ip == *host) {
            return self.call_service(service, None, address.port);
        }
        let Some(name) = self.hosts.parse(host, &self.pod.metadata.namespace) else {
            return self.call_elsewhere(host, address.port?);
        };
        let target = Target::new(Kind::Service, name.namespace, name.name);
        if let Some(service) = snapshot.find(&target)? {
            return self.call_service(&typed(service)?, name.pod, address.port);
        }
        let is_alias = self.pod.spec.host_aliases.iter().any(|alias| alias.hostnames.contains(host));
        let similar = self
            .hosts
            .similar(name)
            .or_else(|| self.hosts.services.iter().map(String::as_str).find(|it| it.contains(name.name)));
        let missing =
            service::unreachable(snapshot, &target, None).filter(|_| !is_alias && *host != self.pod.metadata.name)?;
        Some(
            similar
                .map(|it| format!("the Service {it} exists, and may be meant"))
                .into_iter()
                .fold(missing, Finding::advise),
        )
    }

    fn call_service(&self, service: &Service, member: Option<&str>, port: Option<u16>) -> Option<Finding> {
        let snapshot = self.workload.snapshot;
        let number = port.map(i32::from).or(service.spec.ports.first().map(|own| own.port))?;
        let Some(mut servers) = service::pods(snapshot, service) else {
            return self
                .call_elsewhere(&service.metadata.name, number.try_into().ok()?)
                .filter(|_| service.spec.selector.is_empty());
        };
        let is_own = servers.iter().any(|server| server.metadata.uid == self.pod.metadata.uid);
        servers.retain(|it| {
            it.metadata.uid != self.pod.metadata.uid && member.is_none_or(|name| it.metadata.name == name)
        });
        let forwarded = service::port(service, number).filter(|_| service.spec.cluster_ip != "None");
        let protocol = forwarded.map_or("TCP", |port| &port.protocol);
        // Policies treat pods with the same labels alike.
        let mut seen = BTreeSet::new();
        let distinct = servers.iter().filter(|server| seen.insert(&server.metadata.labels));
        let blocked = snapshot.at_most(MAX_FOLLOWED, "pods of a called Service", distinct).find_map(|server| {
            self.call_pod(server, protocol, service::target_port(service, server, number)?.try_into().ok()?)
        });
        // Do not blame the pod's own Service for being unreachable. An app often just logs its own name. If the pods of
        // a StatefulSet wait for each other, the `stateful_set` module reports that.
        if is_own && (port.is_none() || matches!(self.workload.controller, Controller::StatefulSet(_))) {
            return blocked.filter(|_| port.is_some() || member.is_some());
        }
        let endpoints = Endpoints::of(snapshot, service)?;
        let problems = forwarded.map(|port| Port { snapshot, service, endpoints: &endpoints, port });
        let problems = problems.into_iter().flat_map(|port| port.problems(Client::Pod(self.pod)));
        let (causes, doubts): (Vec<Finding>, Vec<Finding>) = problems.partition(Finding::loses_requests);
        // A policy usually blocks a wrong target port too, but is not its cause.
        let blocked = wait::worst(causes).or(blocked);
        wait::worst(blocked.into_iter().chain(service::unreachable(snapshot, &Target::of(service), Some(number))))
            .or_else(|| {
                // A doubt is the best explanation for a caller that cannot get ready.
                let doubt = doubts.into_iter().find(|doubt| doubt.loss.doubtful > 0.0)?;
                Some(Finding { outlook: Outlook::Stuck, ..doubt }.only_if(!is_pod_ready(self.pod)))
            })
    }

    /// Finds a NetworkPolicy that blocks a call to `host`, which is a pod's IP address or a host without known pods.
    fn call_elsewhere(&self, host: &str, port: u16) -> Option<Finding> {
        let (snapshot, namespace) = (self.workload.snapshot, &self.pod.metadata.namespace);
        let policies = policies(snapshot, namespace);
        if policies.is_empty() || squall_objects::hosts::is_local(host) {
            return None;
        }
        if let Some(server) = snapshot.pods(namespace, "", "")?.into_iter().find(|pod| pod.status.pod_ip == host) {
            return self.call_pod(server, "TCP", port);
        }
        let blocked = blocks_egress(&policies, &view(snapshot, self.pod), &Peer::AnyAddress, "TCP", port)?;
        denial(&blocked, &format!("egress from {} to {host}:{port}", Target::of(self.pod)))
    }

    fn call_pod(&self, server: &Pod, protocol: &str, port: u16) -> Option<Finding> {
        let snapshot = self.workload.snapshot;
        let (from, to) = (view(snapshot, self.pod), view(snapshot, server));
        let call = format!("from {} to port {port} of {}", Target::of(self.pod), Target::of(server));
        let (ours, theirs) = (policies(snapshot, &from.namespace), policies(snapshot, &to.namespace));
        if let Some(blocked) = blocks_egress(&ours, &from, &Peer::Pod(to.clone()), protocol, port) {
            return denial(&blocked, &format!("egress {call}"));
        }
        let from = Peer::Pod(from);
        let finding = denial(&blocks_ingress(&theirs, &from, &to, protocol, port)?, &format!("ingress {call}"))?;
        // The caller and the server may be different revisions of one workload. Look for a policy that would allow the
        // call if the server had the caller's labels.
        let revision = PodView { labels: self.pod.metadata.labels.clone(), ..to };
        let narrow = theirs.iter().filter(|_| self.workload.owns(server)).find_map(|policy| {
            let allows = policy.isolates(&revision, squall_network_policy::Direction::Ingress)
                && blocks_ingress(std::slice::from_ref(policy), &from, &revision, protocol, port).is_none();
            allows.then(|| snapshot.find(&target_of(policy)?))??
        });
        Some(finding.because(narrow.and_then(|policy| narrow_policy(policy, server))))
    }

    fn blocked_lookup(&self) -> Option<Finding> {
        let snapshot = self.workload.snapshot;
        let policies = policies(snapshot, &self.pod.metadata.namespace);
        let blocked = blocks_egress(&policies, &view(snapshot, self.pod), &Peer::AnyPodElsewhere, "UDP", DNS_PORT)?;
        denial(&blocked, &format!("DNS lookups (egress to UDP port {DNS_PORT}) from {}", Target::of(self.pod)))
    }
}
