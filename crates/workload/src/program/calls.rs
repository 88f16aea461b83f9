//! Finds the addresses that a container connects to, by reading its settings: variables, arguments and mounted files.
//!
//! [`addresses`] is strict, because the simulation makes each of these calls and reports its failure.
//! [`possible_hosts`] reads the same words leniently, for callers that keep only the names of existing Services.

use std::collections::BTreeSet;

use squall_api::core::v1::Probe;
use squall_objects::hosts::{Hosts, is_local};

use super::model::{Address, Call};
use super::work::migrates;
use crate::content::json::text;
use crate::fact::Premise;
use crate::knowledge::{COMMANDS, PROGRAMS};
use crate::port_names::is_operational_port;
use crate::release::{ComponentKind, View};
use crate::settings::{Origin, Setting, Settings};
use crate::site::Site;

/// The maximum number of addresses that one simulated container calls.
pub(super) const MAX_CALLS: usize = 64;
/// The longest name in DNS.
const MAX_HOST_LEN: usize = 253;
/// How many lines of a file may be between a host and its port.
const MAX_PORT_DISTANCE: usize = 3;

/// A word of a setting, split as if it were an address.
struct Token<'a> {
    scheme: Option<&'a str>,
    host: &'a str,
    port: Option<&'a str>,
}

/// Returns the calls of a container. `local_ports` are the ports of the pod's other containers. If there is an old
/// version, these ports come from that version.
pub fn find(new: View<'_>, old: Option<View<'_>>, hosts: &Hosts, local_ports: &BTreeSet<u16>) -> Vec<Call> {
    let (settings, namespace) = (new.settings(), &new.app.id.namespace);
    let is_known = |address: &Address| match is_local(&address.host) {
        true => address.port.is_some_and(|port| local_ports.contains(&port)),
        false => hosts.find(&address.host, namespace).is_some(),
    };
    let upstreams =
        settings.all.iter().filter(|setting| setting.name == "upstream" && setting.origin > Origin::Variable);
    let aliases = upstreams.filter_map(|setting| setting.value.split([' ', '{']).next());
    let aliases: BTreeSet<&str> =
        aliases.chain(new.app.pod().host_aliases.iter().flat_map(|it| &it.hostnames).map(String::as_str)).collect();
    // Skip the addresses in a script, because the script may tolerate a failed call. The simulation runs the script,
    // which makes those calls itself.
    let is_script = new.member.script.is_compound();
    let mut seen = BTreeSet::new();
    let mut calls = Vec::new();
    for setting in settings.all.iter().filter(|setting| !is_script || setting.origin != Origin::Argument) {
        let before = old.and_then(|old| Some(addresses(old.settings().counterpart(setting)?, old.settings())));
        let is_internal = before.iter().flatten().any(is_known);
        let all = addresses(setting, settings);
        for address in all.iter().filter(|address| !aliases.contains(address.host.as_str())) {
            let is_url = setting.value.contains("://");
            let is_named = PROGRAMS.host_words.contains(setting.last_word());
            let is_plausible = match setting.origin {
                _ if is_local(&address.host) => false,
                Origin::File(_) => setting.last_word() == "pass" && is_url,
                Origin::Variable | Origin::Argument => {
                    (is_named && address.port.is_some()) || (setting.last_word() == "host" && setting.words.len() > 1)
                }
            };
            let is_call = is_internal || is_known(address) || address.host.contains(".svc") || is_plausible;
            // A host name with an underscore is a placeholder or an alias. Simulate a call to it only if the setting
            // points to a part of the application in the old version.
            if !is_call
                || (address.host.contains('_') && !is_internal)
                || calls.len() > MAX_CALLS
                || !seen.insert(address.clone())
            {
                continue;
            }
            let is_reader =
                |settings: &Settings| settings.counterpart(setting).is_some_and(|it| it.site == setting.site);
            let callees = new.release.behind(&address.host, namespace, hosts);
            let is_store = callees.iter().any(|app| app.id != new.app.id && app.traits.is_data_store);
            // A Job or an init container often gets all settings of its app, but needs only the database.
            let does_work = !new.member.is_init || migrates(new);
            calls.push(Call {
                is_prerequisite: does_work
                    && (is_store || callees.is_empty() || new.app.kind == ComponentKind::CronJob),
                setting: setting.title(),
                site: setting.site.clone(),
                address: address.clone(),
                is_internal,
                is_shared: new.release.apps.iter().filter(|app| is_reader(&app.main().settings)).count() > 1,
                premise: if all.len() > 1 {
                    Premise::only_if("the app needs each address of the list")
                } else {
                    Premise::presumed()
                },
            });
        }
    }
    calls.extend(peer_calls(new));
    calls
}

/// Returns the calls among the pods of a StatefulSet, which often discover each other without a setting. Only a
/// NetworkPolicy can break these calls. The calls are assumed to use the ports that no ordinary (non-headless) Service
/// exposes. If there are no such ports, they use the exposed ones.
fn peer_calls(view: View<'_>) -> Vec<Call> {
    let (app, service) = (view.app, text(&view.app.object.json, "/spec/serviceName"));
    let has_peers =
        view.member.is_main && app.replicas > 1 && app.services.get(service).is_some_and(|it| it.cluster_ip == "None");
    if !has_peers || !view.release.has_policies {
        return Vec::new();
    }
    let ports = view.container().ports.iter().filter(|it| it.protocol == "TCP" && !is_operational_port(&it.name));
    let (offered, internal): (Vec<_>, Vec<_>) = ports.partition(|port| {
        let mut offered = app.services.values().filter(|it| it.cluster_ip != "None").flat_map(|it| &it.ports);
        offered.any(|it| {
            it.target_port.as_int() == Some(port.container_port) || it.target_port.as_str() == Some(&port.name)
        })
    });
    let calls = if internal.is_empty() { offered } else { internal }.into_iter().map(|port| Call {
        setting: "its other members".to_owned(),
        site: Site::new(&app.id, "/spec/serviceName"),
        address: Address::new(service, port.container_port.try_into().ok()),
        is_internal: true,
        is_shared: false,
        is_prerequisite: false,
        premise: Premise::only_if("the members connect to each other on this port"),
    });
    calls.collect()
}

/// Returns the parts of a setting that look like addresses.
pub fn addresses(setting: &Setting, settings: &Settings) -> Vec<Address> {
    let is_own = |word: &String| PROGRAMS.own_address_words.contains(word) || PROGRAMS.listen_words.contains(word);
    if setting.words.iter().any(is_own) {
        return Vec::new();
    }
    let is_host = PROGRAMS.host_words.contains(setting.last_word()) && !setting.value.contains([' ', '=', '/']);
    let takes_bare_host = is_host && !["backend", "broker", "pass", "target"].contains(&setting.last_word());
    let found = tokens(&setting.value).filter_map(|Token { scheme, host, port }| {
        let port = match (port, scheme) {
            (Some(port), _) => Some(port.parse().ok()?),
            (None, Some(scheme)) => {
                Some(separate_port(setting, settings).unwrap_or(*PROGRAMS.scheme_ports.get(scheme)?))
            }
            (None, None) if takes_bare_host => separate_port(setting, settings),
            (None, None) => return None,
        };
        let is_name = (1..=MAX_HOST_LEN).contains(&host.len())
            && host.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || ".-_".contains(c))
            && !["true", "false", "none", "null", "0.0.0.0"].contains(&host);
        is_name.then(|| Address { is_secret: setting.is_secret(), ..Address::new(host, port) })
    });
    found.collect()
}

/// Returns each word of `text` that may be a host, whatever the name of its setting. The text may be a whole file.
pub fn possible_hosts(text: &str) -> impl Iterator<Item = String> {
    let words = text.split(|c: char| c.is_whitespace() || "(){}<>|&`".contains(c));
    words.flat_map(tokens).map(|token| token.host.to_ascii_lowercase())
}

/// Returns the hosts that the command of an `exec` probe names after an option or in a URL.
pub fn probed_hosts(probe: &Probe) -> Vec<&str> {
    let command = probe.handler.exec.iter().flat_map(|exec| &exec.command);
    let words = Vec::from_iter(command.flat_map(|it| it.split([' ', '=', '"', '\''])).filter(|word| !word.is_empty()));
    let after_flag = words.windows(2).filter(|pair| COMMANDS.host_flags.contains(pair[0])).map(|pair| pair[1]);
    let urls = words.iter().flat_map(|word| tokens(word)).filter(|token| token.scheme.is_some());
    after_flag.chain(urls.map(|token| token.host)).collect()
}

fn tokens(text: &str) -> impl Iterator<Item = Token<'_>> {
    text.split([' ', ',', ';', '"', '\'', '[', ']']).filter_map(|word| {
        let (scheme, rest) = word.split_once("://").map_or((None, word), |(scheme, rest)| (Some(scheme), rest));
        let scheme = scheme.and_then(|scheme| scheme.rsplit([':', '=']).next()?.split('+').next());
        let rest = if scheme == Some("dns") { rest.trim_start_matches('/') } else { rest };
        let authority = rest.rsplit('@').next()?.split(['/', '?']).next()?.rsplit('=').next()?;
        let authority = authority.strip_prefix("tcp(").map_or(authority, |inner| inner.trim_end_matches(')'));
        let (host, port) = authority.split_once(':').map_or((authority, None), |(host, port)| (host, Some(port)));
        Some(Token { scheme, host, port })
    })
}

/// Returns the port setting that belongs to a host setting, such as `DB_PORT` for `DB_HOST`.
pub fn port_setting<'a>(host: &Setting, settings: &'a Settings) -> Option<&'a Setting> {
    let (_, prefix) = host.words.split_last().filter(|(last, _)| !["url", "uri", "pass"].contains(&last.as_str()))?;
    let is_port = |other: &&Setting| {
        let rest = other.words.strip_prefix(prefix).unwrap_or_default();
        other.origin == host.origin && (rest == ["port"] || rest == ["port", "number"] || rest == ["port", "value"])
    };
    match host.origin {
        Origin::File(_) => {
            let following = settings.all.iter().skip_while(|other| !std::ptr::eq(*other, host)).skip(1);
            following.take(MAX_PORT_DISTANCE).take_while(|other| !other.name.is_empty()).find(is_port)
        }
        Origin::Argument | Origin::Variable => settings.all.iter().find(is_port),
    }
    .filter(|_| !prefix.is_empty() || host.origin > Origin::Variable || host.last_word() == "host")
}

fn separate_port(host: &Setting, settings: &Settings) -> Option<u16> {
    port_setting(host, settings).filter(|port| host.is_secret() || !port.is_secret())?.value.parse().ok()
}
