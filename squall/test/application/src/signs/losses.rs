//! Finds what a container or an object had in the old version and loses in the new one.
//!
//! Users often remove things on purpose. Each report therefore says that the loss matters only if the app still needs
//! what it lost.

use std::collections::BTreeMap;

use squall_manifest_model::{items, text};
use squall_objects::hosts::Hosts;
use squall_workload::fact::Premise;
use squall_workload::program::calls::addresses;
use squall_workload::program::data::lasting_mounts;
use squall_workload::release::{Member, Resolver, View};
use squall_workload::settings::{Origin, Setting};
use squall_workload::site::Site;

use crate::failure::{Failure, Outcome};
use crate::planning::{Rendered, Versions};

/// The maximum number of losses to report for one container.
const MAX_LOSSES: usize = 4;
const DEFAULT_GRACE_SECONDS: u64 = 30;

/// Returns the losses of all containers, Services and Ingresses.
#[must_use]
pub fn find(versions: &Versions<'_>) -> Vec<Failure> {
    let Some(old) = &versions.old else { return Vec::new() };
    let pairs = versions.containers().filter_map(|(new, old)| Some(of_container(new, old?, &versions.hosts)));
    pairs.flatten().chain(of_objects(&versions.new, old)).collect()
}

/// Returns what a container loses. Losses of the whole pod are reported for its main container.
fn of_container(new: View<'_>, old: View<'_>, hosts: &Hosts) -> Vec<Failure> {
    let kept = grants(new);
    let tolerates_all = new.app.pod().tolerations.iter().any(|it| it.key.is_empty());
    let dropped = grants(old).into_iter().filter(|(what, field)| {
        !(kept.contains_key(what) || (tolerates_all && *field == "/tolerations"))
            && new.member.is_main == old.member.is_main
    });
    let dropped = dropped.map(|(what, field)| {
        let site = if field.is_empty() { new.member.site.clone() } else { new.app.site.join(field) };
        (site, format!("loses {what}"))
    });
    let others = lower_limits(new, old).chain(other_user(new, old)).chain(lost_input(new, old, hosts));
    let subject = match new.member.is_main {
        true => new.app.id.name.clone(),
        false => format!("container {} of {}", new.container().name, new.app.id.name),
    };
    let all = dropped.chain(others.map(|loss| (new.member.site.clone(), loss)));
    all.take(MAX_LOSSES).map(|(site, loss)| failure(site, format!("{subject} {loss}"))).collect()
}

/// Returns the first loss of each Service and Ingress.
fn of_objects(new: &Rendered<'_>, old: &Rendered<'_>) -> Vec<Failure> {
    let losses = new.objects.iter().filter(|(id, _)| id.is("Service") || id.is("Ingress")).filter_map(|(id, now)| {
        let [before, after] = [old.objects.get(id)?, now].map(|object| {
            let (json, mut all) = (&object.json, Vec::new());
            let has_affinity = text(json, "/spec/sessionAffinity") == "ClientIP";
            all.extend(has_affinity.then(|| "its session affinity".to_owned()));
            all.extend(items(json, "/spec/tls").next().map(|_| "its TLS settings".to_owned()));
            all
        });
        let lost = before.iter().find(|what| !after.contains(what))?;
        Some(failure(Site::new(id, ""), format!("{id} loses {lost}")))
    });
    losses.collect()
}

fn failure(site: Site, message: String) -> Failure {
    let hint = "Restore it unless you mean to change it. A new version of a chart may have other defaults.";
    Failure::new(Outcome::LosesNothing, site, message.clone(), message, hint)
        .resting_on(Premise::only_if("the app depends on what the old version has"))
}

/// Lists what the manifests give a container, such as a host path or a toleration. The result maps the description of
/// each item to its field in the pod spec. An empty field means the container itself.
fn grants(view: View<'_>) -> BTreeMap<String, &'static str> {
    let (container, pod) = (view.container(), view.app.pod());
    let mut all = BTreeMap::new();
    let mut add = |field, names: &mut dyn Iterator<Item = String>| all.extend(names.map(|name| (name, field)));
    let only_if = |applies: bool, name: &str| applies.then(|| name.to_owned()).into_iter();
    let is_privileged = container.security_context.as_ref().is_some_and(|it| it.privileged == Some(true));
    add("", &mut only_if(is_privileged, "its privileged mode"));
    let can_write = !view.has_read_only_root() || view.member.mount_of("/tmp").is_some();
    add("", &mut only_if(can_write, "its writable /tmp"));
    let host_ports = container.ports.iter().filter(|it| it.host_port != 0 && !pod.host_network);
    add("", &mut host_ports.map(|it| format!("the host port {}", it.host_port)));
    let mounted = pod.volumes.iter().filter(|volume| container.volume_mounts.iter().any(|it| it.name == volume.name));
    let host_paths = mounted.filter_map(|volume| volume.volume_source.host_path.as_ref());
    add("/volumes", &mut host_paths.map(|it| format!("the host path {}", it.path.trim_end_matches('/'))));
    if view.member.is_main {
        add("/hostNetwork", &mut only_if(pod.host_network, "the network of its node"));
        let resolver = view.app.resolver();
        let asks_cluster = matches!(resolver, Resolver::Cluster | Resolver::WithoutSearchDomains);
        add("/dnsPolicy", &mut only_if(asks_cluster, "the DNS names of Services"));
        add("/dnsPolicy", &mut only_if(resolver == Resolver::Cluster, "the search domains of the cluster"));
        add("/hostPID", &mut only_if(pod.host_pid, "access to the processes of its node"));
        add("/imagePullSecrets", &mut only_if(!pod.image_pull_secrets.is_empty(), "its image pull secrets"));
        let has_node_affinity = pod.affinity.as_ref().is_some_and(|it| it.node_affinity.is_some());
        add("/nodeSelector", &mut only_if(has_node_affinity || !pod.node_selector.is_empty(), "its choice of nodes"));
        let taints = pod.tolerations.iter().map(|it| if it.key.is_empty() { "all taints" } else { &it.key });
        add("/tolerations", &mut taints.map(|taint| format!("its toleration of {taint}")));
        let aliases = pod.host_aliases.iter().flat_map(|it| &it.hostnames);
        add("/hostAliases", &mut aliases.map(|host| format!("the host alias {host}")));
        let prepares_data = |it: &Member<'_>| {
            it.is_init && it.must_exit && lasting_mounts(View { member: it, ..view }).next().is_some()
        };
        add(
            "/initContainers",
            &mut only_if(view.app.members.iter().any(prepares_data), "the init container that prepares its volume"),
        );
    }
    all
}

/// Describes each memory or time limit that shrinks by a third or more, and a newly added memory limit.
fn lower_limits(new: View<'_>, old: View<'_>) -> impl Iterator<Item = String> {
    type Limit = fn(View<'_>) -> Option<u64>;
    let limits: [(&str, &str, Limit); 4] = [
        ("a memory limit", "MiB", |view| view.memory_limit_mib()),
        ("a grace period", "s", |view| view.member.is_main.then(|| grace_seconds(view))),
        ("a probe deadline for its start", "s", start_seconds),
        ("a liveness timeout", "s", |view| view.container().liveness_probe.as_ref()?.timeout_seconds.try_into().ok()),
    ];
    let lowered = limits.into_iter().filter_map(move |(name, unit, limit)| {
        let (before, now) = limit(old).zip(limit(new))?;
        (now < before && now <= before - before / 3)
            .then(|| format!("gets {name} of {now} {unit} instead of {before} {unit}"))
    });
    let first = new.memory_limit_mib().filter(|_| old.memory_limit_mib().is_none());
    lowered.chain(first.map(|limit| format!("gets a memory limit of {limit} MiB, and had none")))
}

/// Describes a container that runs as a different, non-root user in the new version. The files in the image and the
/// volumes still belong to the old user.
fn other_user(new: View<'_>, old: View<'_>) -> Option<String> {
    let now = new.user().filter(|now| *now != 0 && old.user() != Some(*now))?;
    let before = old.user().map_or("the user of its image".to_owned(), |id| format!("user {id}"));
    Some(format!("runs as user {now} instead of {before}, who owns its files"))
}

/// Describes a variable or a mounted file that the container no longer gets under any name.
///
/// If the program has changed or has new settings, it might not need the old variables. A lost variable is then
/// reported only if it holds a secret or an address.
fn lost_input(new: View<'_>, old: View<'_>, hosts: &Hosts) -> Option<String> {
    let (before, after) = (old.settings(), new.settings());
    if !after.unknown_sources.is_subset(&before.unknown_sources) {
        return None;
    }
    let is_kept = |setting: &Setting| {
        let carries = |it: &Setting| match setting.is_known() {
            true => it.value.contains(&setting.value),
            false => it.source == setting.source && before.counterpart(it).is_none(),
        };
        after.counterpart(setting).is_some()
            || after.all.iter().any(carries)
            || after.files.values().any(|source| setting.source.as_ref() == Some(source))
    };
    let is_same_program = old.has_same_program(new) && !after.adds_to(before);
    let is_needed = |setting: &Setting| {
        let is_lost = |host: &str| {
            !new.release.behind(host, &new.app.id.namespace, hosts).is_empty()
                && !after.all.iter().any(|it| it.value.contains(host))
        };
        (setting.origin == Origin::Variable && (setting.is_secret() || is_same_program))
            || addresses(setting, before).iter().any(|to| is_lost(&to.host))
    };
    let setting = before.all.iter().find(|it| it.origin <= Origin::Variable && !is_kept(it) && is_needed(it));
    let is_unread = |source| {
        new.release.objects.contains_key(source)
            && !after.files.values().chain(after.all.iter().flat_map(|it| &it.source)).any(|it| it == source)
    };
    let file = || before.files.iter().find(|(path, source)| !after.files.contains_key(*path) && is_unread(*source));
    let source = || before.unknown_sources.difference(&after.unknown_sources).find(|_| !after.adds_to(before));
    (setting.map(|it| format!("loses {}", it.title())))
        .or_else(|| file().map(|(path, _)| format!("loses the file {path}")))
        .or_else(|| source().map(|id| format!("loses the entries of {id}")))
}

/// Returns how many seconds a container may take to start before a probe restarts it.
fn start_seconds(view: View<'_>) -> Option<u64> {
    let probe = view.container().startup_probe.as_ref().or(view.container().liveness_probe.as_ref())?;
    let [delay, period, failures] = [probe.initial_delay_seconds, probe.period_seconds, probe.failure_threshold]
        .map(|number| u64::from(number.unsigned_abs()));
    Some(delay.saturating_add(period.saturating_mul(failures)))
}

fn grace_seconds(view: View<'_>) -> u64 {
    view.app.pod().termination_grace_period_seconds.map_or(DEFAULT_GRACE_SECONDS, i64::unsigned_abs)
}
