//! Decides which ports a container listens on, and therefore whether its probes succeed.

use std::collections::{BTreeMap, BTreeSet};

use squall_api::core::v1::Probe;
use squall_objects::hosts::is_local;

use super::calls::{addresses, port_setting};
use super::model::Handler;
use crate::knowledge::PROGRAMS;
use crate::known_images;
use crate::probes::{probe_port, probes};
use crate::release::View;
use crate::settings::Setting;

type Ports = BTreeSet<u16>;

/// Returns the ports that a container listens on. A port maps to true if the container fails when that port is already
/// in use.
pub fn listening(new: View<'_>, old: Option<View<'_>>) -> BTreeMap<u16, bool> {
    if new.member.must_exit {
        return BTreeMap::new();
    }
    let mut ports = match old.filter(|old| old.has_same_program(new) && !old.member.must_exit) {
        Some(old) => &expected(old) | &credible_additions(new, old),
        None => expected(new),
    };
    let mut firm = claimed(new);
    if let Some(old) = old {
        follow_settings(&mut ports, new, old);
        let before = Ports::from_iter(configured(old).map(|(_, port)| port));
        firm.extend(configured(new).map(|(_, port)| port).filter(|port| !before.contains(port) && !before.is_empty()));
    }
    let taken: Ports = new.siblings().flat_map(claimed).collect();
    let kept = ports.into_iter().filter(|port| firm.contains(port) || !taken.contains(port));
    kept.map(|port| (port, firm.contains(&port))).collect()
}

/// Returns the ports on which the manifests expect a container to listen.
pub fn expected(view: View<'_>) -> Ports {
    let of_siblings: Ports = view.siblings().flat_map(|other| &claimed(other) | &probed(other)).collect();
    let targets = targets(view).into_iter().filter(|port| view.member.is_main && !of_siblings.contains(port));
    let called = probes(view.container()).flat_map(called_by);
    claimed(view)
        .into_iter()
        .chain(probed(view))
        .chain(defaults(view))
        .chain(targets)
        .chain(called.filter(|port| !of_siblings.contains(port)))
        .collect()
}

/// Returns each number in `text` that may be a port, whatever the name of its setting.
pub fn mentioned(text: &str) -> impl Iterator<Item = u16> {
    text.split(|c: char| !c.is_ascii_alphanumeric() && c != '.' && c != '-').filter_map(|word| word.parse().ok())
}

/// Returns the local ports in a probe's command, such as 8080 in `localhost:8080`.
fn called_by(probe: &Probe) -> impl Iterator<Item = u16> {
    let words = probe.handler.exec.iter().flat_map(|exec| &exec.command).flat_map(|it| it.split([' ', '/', '"', '\'']));
    words.filter_map(|word| word.split_once(':').filter(|(host, _)| is_local(host))?.1.parse().ok())
}

/// Returns what a probe does, or `None` if Kubernetes cannot run the probe.
pub fn probe_handler(probe: &Probe, new: View<'_>, old: Option<View<'_>>) -> Option<Handler> {
    if let Some(exec) = &probe.handler.exec {
        return Some(Handler::Run(exec.command.clone()));
    }
    let port = port_of(probe, new)?;
    let protocol = |probe: &Probe| {
        let http = probe.handler.http_get.as_ref().map(|http| http.scheme.clone());
        http.or(probe.handler.grpc.as_ref().map(|_| "gRPC".to_owned()))
    };
    let old = old.filter(|old| old.has_same_program(new) && !is_reconfigured(new, *old));
    let earlier = old.iter().flat_map(|old| probes(old.container()).filter(|it| port_of(it, *old) == Some(port)));
    let spoken: Vec<String> = earlier.filter_map(protocol).collect();
    Some(match protocol(probe).filter(|used| !spoken.contains(used)).zip(spoken.first()) {
        Some((used, spoken)) => Handler::Fail(format!("it uses {used}, but port {port} serves {spoken}")),
        None => Handler::Connect(port),
    })
}

/// Returns the settings (variables, arguments and lines of files) that may set a listening port, each with its port.
pub fn configured(view: View<'_>) -> impl Iterator<Item = (&Setting, u16)> {
    let settings = view.settings();
    let remote = settings.all.iter().filter(|it| addresses(it, settings).iter().any(|to| !is_local(&to.host)));
    let remote_ports: Vec<&Setting> = remote.filter_map(|host| port_setting(host, settings)).collect();
    settings.all.iter().filter_map(move |setting| {
        let value = setting.value.split(' ').next()?;
        let (host, port) = value.rsplit_once(':').map_or((None, value), |(host, port)| (host.rsplit('/').next(), port));
        let port = port.parse().ok()?;
        let is_listener = match host {
            Some(host) => ["", "0.0.0.0", "[::]", "*", "+"].contains(&host),
            None => {
                setting.last_word() == "port" || setting.words.iter().any(|word| PROGRAMS.listen_words.contains(word))
            }
        };
        let is_other = setting.is_secret()
            || setting.words.iter().any(|word| PROGRAMS.own_address_words.contains(word))
            || remote_ports.iter().any(|remote| std::ptr::eq(*remote, setting));
        (is_listener && !is_other).then_some((setting, port))
    })
}

/// Returns the additional ports that an unchanged program plausibly listens on in the new version. Either a setting
/// opens such a port, or the old manifests just did not mention it. Changing the number in a `containerPort`, a probe
/// or a Service is not enough to open a port.
fn credible_additions(new: View<'_>, old: View<'_>) -> Ports {
    let keeps = |ports: fn(View<'_>) -> Ports| ports(old).is_subset(&ports(new));
    let was_used = &probed(old) | &targets(old);
    let mut credible: Ports = configured(new).map(|(_, port)| port).chain(defaults(new)).collect();
    if is_reconfigured(new, old) || (&declared(old) & &was_used).is_subset(&declared(new)) {
        credible.extend(declared(new));
    }
    let count = |view: View<'_>| view.app.services.values().map(|service| service.ports.len()).sum::<usize>();
    let is_captured = |name: &&str| {
        !old.app.services.contains_key(name)
            && old
                .release
                .apps
                .iter()
                .any(|app| app.id.namespace == old.app.id.namespace && app.services.contains_key(name))
    };
    if count(new) > count(old) && keeps(targets) && !new.app.services.keys().any(is_captured) {
        credible.extend(targets(new));
    }
    if probed(old).is_empty() && declared(old).is_empty() {
        credible.extend(probed(new));
    }
    &credible & &expected(new)
}

/// Updates `ports` to match the changed settings. A server that moves to the loopback address becomes unreachable for
/// other pods.
fn follow_settings(ports: &mut Ports, new: View<'_>, old: View<'_>) {
    let (before, now) = (expected(old), Vec::from_iter(configured(new)));
    let is_loopback = |setting: &Setting| setting.value.contains("127.0.0.1") || setting.value.contains("localhost");
    let is_proxied = new.siblings().next().is_some();
    for (setting, port) in configured(old).filter(|(_, port)| before.contains(port)) {
        let Some(successor) = new.settings().counterpart(setting) else { continue };
        let moved = now.iter().find(|(other, _)| std::ptr::eq(*other, successor)).map(|(_, port)| *port);
        if now.iter().all(|(_, other)| *other != port) && (moved.is_some() || (is_loopback(successor) && !is_proxied)) {
            ports.remove(&port);
            ports.extend(moved);
        }
    }
    // If a setting and a declared port both change, say from 80 to 8080, assume that the setting configures that port.
    let number = |setting: &Setting| setting.value.parse::<u16>().ok().filter(|_| !setting.is_secret());
    let (dropped, added) = (&declared(old) - &declared(new), &declared(new) - &declared(old));
    for setting in &old.settings().all {
        if let Some(port) = number(setting).filter(|port| dropped.contains(port))
            && new.settings().counterpart(setting).and_then(number).is_some_and(|moved| added.contains(&moved))
            && !new.settings().all.iter().any(|other| other.value.contains(&setting.value))
            && old.has_same_program(new)
        {
            ports.remove(&port);
        }
    }
    let is_main_host = |setting: &&Setting| {
        setting.value == "0.0.0.0" && setting.words.iter().all(|word| PROGRAMS.generic_words.contains(word))
    };
    let mut hosts = old.settings().all.iter().filter(is_main_host);
    if !is_proxied && hosts.any(|host| new.settings().counterpart(host).is_some_and(is_loopback)) {
        ports.clear();
    }
}

pub fn is_reconfigured(new: View<'_>, old: View<'_>) -> bool {
    new.settings().adds_to(old.settings()) || old.settings().adds_to(new.settings())
}

/// Returns the ports in the container's `ports` field. If the container has no ports, settings or mounts, returns the
/// known default ports of its image.
fn claimed(view: View<'_>) -> Ports {
    let is_unconfigured = view.settings().all.is_empty() && view.container().volume_mounts.is_empty();
    if is_unconfigured && view.container().ports.is_empty() { defaults(view) } else { declared(view) }
}

pub fn declared(view: View<'_>) -> Ports {
    let tcp = view.container().ports.iter().filter(|port| port.protocol == "TCP");
    tcp.filter_map(|port| port.container_port.try_into().ok()).collect()
}

pub fn probed(view: View<'_>) -> Ports {
    probes(view.container()).filter_map(|probe| port_of(probe, view)).collect()
}

fn defaults(view: View<'_>) -> Ports {
    let known = known_images::find(&view.container().image).filter(|_| configured(view).next().is_none());
    known.iter().flat_map(|known| &known.ports).filter_map(|port| u16::try_from(*port).ok()).collect()
}

/// Returns the ports of the pod to which its Services send requests.
pub fn targets(view: View<'_>) -> Ports {
    let ports = view.app.services.values().flat_map(|service| &service.ports).filter(|port| port.protocol == "TCP");
    ports.filter_map(|port| view.app.resolve_port(&port.target_port)).collect()
}

fn port_of(probe: &Probe, view: View<'_>) -> Option<u16> {
    let port = probe_port(probe)?;
    let number = |name| view.container().ports.iter().find(|port| port.name == name).map(|port| port.container_port);
    port.as_str().map_or(port.as_int(), number)?.try_into().ok()
}
