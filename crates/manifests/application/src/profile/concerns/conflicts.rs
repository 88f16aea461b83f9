//! Finds conflicts between an app's settings and its probes, Services, limits or variables.

use squall_manifest_model::{probes, repository_name};

use super::{Concern, capabilities, memory_limit_mib, name_words, user};
use crate::failure::{Failure, Outcome};
use crate::profile::apps::View;
use crate::profile::knowledge::KNOWLEDGE;
use crate::profile::ports;
use crate::profile::settings::{Origin, Setting};

/// The lowest port that any user may bind by default.
const FIRST_UNPRIVILEGED_PORT: u16 = 1_024;

struct Conflict {
    key: &'static str,
    /// Describes the conflict. The text follows the container's name in a sentence.
    text: String,
    condition: &'static str,
    hint: &'static str,
}

/// Returns the conflicts of a container. The old version is known to work, so a conflict is skipped if the old version
/// runs the same program and also has that conflict.
pub fn find(view: View<'_>, old: Option<View<'_>>) -> [Option<Failure>; 7] {
    // Many runtimes let any user bind a low port inside a pod. So report a low port only if the pod uses the host
    // network, or if the old version did not have the problem.
    let may_be_reserved = view.app.pod().host_network || old.is_some_and(|old| privileged_port(old).is_none());
    let low_port = if may_be_reserved { privileged_port } else { |_: View<'_>| None };
    [other_port, loopback, plain_probe, low_port, large_heap, service_link, late_variable].map(|check| {
        let Conflict { key, text, condition, hint } = check(view)?;
        if old.filter(|old| old.has_same_program(view)).and_then(check).is_some_and(|before| before.text == text) {
            return None;
        }
        let message = format!("container {} {text}", view.container().name);
        Concern { outcome: Outcome::PodsStart, key, field: "", message, condition, hint }.about(view)
    })
}

/// Returns whether a word in a setting's name may refer to the app's main server. For example, `shop`, `http` and
/// `port` all qualify if the image is `shop`.
fn is_own_word(view: View<'_>, word: &str) -> bool {
    KNOWLEDGE.generic_words.contains(word) || name_words(repository_name(&view.container().image)).eq([word])
}

/// Returns whether `setting` configures the app's main server. Returns false for a plain `host` or `port` in a file.
/// That key might be in a section about a database, and Squall does not read section headers.
fn is_about_server(view: View<'_>, setting: &Setting) -> bool {
    let is_clear = setting.origin <= Origin::Variable
        || setting.words.len() > 1
        || KNOWLEDGE.listen_words.contains(setting.last_word());
    is_clear
        && !setting.is_secret()
        && !setting.words.is_empty()
        && setting.words.iter().all(|it| is_own_word(view, it))
}

fn other_port(view: View<'_>) -> Option<Conflict> {
    let (setting, port) = ports::configured(view).find(|(it, _)| is_about_server(view, it))?;
    let is_configured = |port: &u16| {
        let number = port.to_string();
        view.settings().all.iter().any(|it| it.value.split(|c: char| !c.is_ascii_digit()).any(|word| word == number))
            || view.siblings().any(|other| ports::expected(other).contains(port))
    };
    let is_alone = view.member.is_main && view.siblings().next().is_none();
    // If the container declares both the configured port and another one, it probably listens on both.
    let declared = ports::declared(view);
    let is_served = |other: &u16| is_configured(other) || (declared.contains(other) && declared.contains(&port));
    let mut clients =
        [("probe", ports::probed(view))].into_iter().chain(is_alone.then(|| ("Service", ports::targets(view))));
    let (client, used) = clients.find(|(_, used)| !used.is_empty() && !used.iter().any(is_served))?;
    Some(Conflict {
        key: "port",
        text: format!("listens on port {port} ({}), but its {client} uses port {}", setting.title(), used.first()?),
        condition: "the app does not open that port too",
        hint: "Use the same port in the setting, the probes and the Service.",
    })
}

fn loopback(view: View<'_>) -> Option<Conflict> {
    let used = &ports::probed(view) | &ports::targets(view);
    let is_direct = !view.member.must_exit && !view.app.pod().host_network && view.siblings().next().is_none();
    let is_hidden = |setting: &&Setting| {
        let Some(rest) = ["127.0.0.1", "localhost"].iter().find_map(|host| setting.value.strip_prefix(host)) else {
            return false;
        };
        let is_listener = !setting.is_secret() && setting.words.iter().any(|it| KNOWLEDGE.listen_words.contains(it));
        match rest.strip_prefix(':').and_then(|port| port.parse().ok()) {
            Some(port) => used.contains(&port) && (is_listener || is_about_server(view, setting)),
            None => rest.is_empty() && !used.is_empty() && is_about_server(view, setting),
        }
    };
    let setting = view.settings().all.iter().find(is_hidden).filter(|_| is_direct)?;
    Some(Conflict {
        key: "loopback",
        text: format!(
            "listens on {} ({}), which neither a probe nor a Service reaches",
            setting.value,
            setting.title()
        ),
        condition: "the app binds that address",
        hint: "Listen on 0.0.0.0.",
    })
}

fn plain_probe(view: View<'_>) -> Option<Conflict> {
    let turns_on_tls = |setting: &&Setting| {
        let is_tls = |word: &String| ["https", "ssl", "tls"].contains(&word.as_str());
        let is_on = setting.words.iter().any(is_tls) && (setting.value == "true" || setting.value.starts_with('/'));
        (is_on || setting.value == "https")
            && (setting.words.len() > 1 || setting.origin <= Origin::Variable)
            && setting.words.iter().all(|it| is_tls(it) || KNOWLEDGE.tls_words.contains(it) || is_own_word(view, it))
    };
    let requests = Vec::from_iter(probes(view.container()).filter_map(|probe| probe.handler.http_get.as_ref()));
    let is_plain =
        requests.iter().any(|it| it.scheme == "HTTP") && (&ports::declared(view) | &ports::probed(view)).len() == 1;
    let setting = view.settings().all.iter().find(turns_on_tls).filter(|_| is_plain)?;
    Some(Conflict {
        key: "TLS",
        text: format!("serves TLS ({}), but a probe sends plain HTTP to its only port", setting.title()),
        condition: "the setting applies to that port",
        hint: "Set `scheme: HTTPS` in the probes.",
    })
}

fn privileged_port(view: View<'_>) -> Option<Conflict> {
    let mut sysctls = view.app.pod().security_context.iter().flat_map(|it| &it.sysctls);
    let is_allowed = capabilities(view)[0].contains("NET_BIND_SERVICE")
        || sysctls.any(|it| it.name == "net.ipv4.ip_unprivileged_port_start");
    let user = user(view).filter(|user| *user != 0 && !is_allowed)?;
    let port = ports::declared(view).into_iter().find(|port| *port < FIRST_UNPRIVILEGED_PORT)?;
    Some(Conflict {
        key: "privileged port",
        text: format!("runs as user {user}, who may not bind port {port}"),
        condition: "the container runtime keeps the ports below 1024 for root",
        hint: "Listen on a port from 1024 up, or set the sysctl `net.ipv4.ip_unprivileged_port_start` of the pod to 0.",
    })
}

fn large_heap(view: View<'_>) -> Option<Conflict> {
    let limit = memory_limit_mib(view)?;
    let mebibytes = |option: &str| {
        if let Some((_, size)) = option.replace('_', "-").split_once("max-old-space-size=") {
            return size.parse::<u64>().ok();
        }
        let size = option.split_once("-Xmx")?.1.to_ascii_lowercase();
        match size.strip_suffix('g') {
            Some(gibibytes) => gibibytes.parse::<u64>().ok()?.checked_mul(1_024),
            None => size.strip_suffix('m')?.parse().ok(),
        }
    };
    let public = view.settings().all.iter().filter(|it| !it.is_secret() && it.origin <= Origin::Variable);
    let mut heaps =
        public.filter_map(|it| Some((it, format!("{}={}", it.name, it.value).split(' ').rev().find_map(mebibytes)?)));
    let (setting, heap) = heaps.find(|(_, heap)| *heap >= limit)?;
    Some(Conflict {
        key: "heap",
        text: format!(
            "may use a heap of {heap} MiB ({}), but is killed at its memory limit of {limit} MiB",
            setting.title()
        ),
        condition: "the heap grows that far",
        hint: "Keep the heap at three quarters of the limit or less.",
    })
}

/// A kubelet sets `NAME_PORT=tcp://IP:PORT` for each Service. An app may mistake this variable for its own setting.
fn service_link(view: View<'_>) -> Option<Conflict> {
    let has_links = view.app.pod().enable_service_links != Some(false) && !view.member.is_init;
    let settings = Some(view.settings()).filter(|it| has_links && it.unknown_sources.is_empty())?;
    let services = view.release.model.services.iter().filter(|it| !it.is_headless()).map(|it| &it.object);
    services.filter(|it| it.namespace == view.app.id.namespace).find_map(|service| {
        let (name, prefix) = (&service.name, service.name.to_ascii_uppercase().replace('-', "_"));
        let is_read = match KNOWLEDGE.port_variables.get(repository_name(&view.container().image)) {
            Some(own) if *own == prefix => !view.app.services.is_empty(),
            _ if has_own_prefix(view, name, &prefix) => true,
            _ => settings.variable(&format!("{prefix}_HOST")).is_some_and(|host| !host.value.contains(':')),
        };
        let variable = format!("{prefix}_PORT");
        let is_set = settings.variable(&variable).is_some() || view.member.command_line().contains(&variable);
        (is_read && !is_set).then(|| Conflict {
            key: "service link",
            text: format!("gets {variable}=tcp://IP:PORT in place of a number, because a Service is named {name}"),
            condition: "the app reads that variable",
            hint: "Set `enableServiceLinks: false` in the pod.",
        })
    })
}

/// Returns whether the app probably reads `PREFIX_PORT`. This is assumed if the image is named after the app's Service,
/// and other variables start with `prefix`.
///
/// Data stores are excluded, because they ignore `PREFIX_PORT`.
fn has_own_prefix(view: View<'_>, service: &str, prefix: &str) -> bool {
    let is_named = name_words(repository_name(&view.container().image)).any(|word| word == service);
    let has_prefix = |it: &Setting| {
        it.origin == Origin::Variable && it.name.split_once('_').is_some_and(|(first, _)| first == prefix)
    };
    is_named
        && view.app.services.contains_key(service)
        && view.app.workload.is_some_and(|it| !it.is_back_end)
        && view.settings().all.iter().any(has_prefix)
}

fn late_variable(view: View<'_>) -> Option<Conflict> {
    let settings = Some(view.settings()).filter(|it| it.unknown_sources.is_empty())?;
    settings.all.iter().filter(|it| it.origin == Origin::Variable && !it.value.contains("$$(")).find_map(|setting| {
        let mut names = setting.value.split("$(").skip(1).filter_map(|rest| Some(rest.split_once(')')?.0));
        let name = &names.find_map(|name| settings.variable(name))?.name;
        Some(Conflict {
            key: "expansion",
            text: format!("gets the text $({name}) in {}, and not the value of that variable", setting.name),
            condition: "the app does not expand it itself",
            hint: "Kubernetes expands a reference only in a `value` in `env`, and only to a variable that comes earlier.",
        })
    })
}
