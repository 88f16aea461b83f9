//! Asks the [workload model](squall_workload) what the program in a container does, and why it may fail to start.

use std::collections::BTreeSet;

use serde_json::json;
use squall_api::Kind;
use squall_api::core::v1::{Container, Pod, PodSpec, Service};
use squall_api::labels::Selector;
use squall_objects::hosts::Hosts;
use squall_objects::{ObjectId, Usage};
use squall_workload::fact::Premise;
use squall_workload::object::Object;
use squall_workload::program::{Address, Lifetime, Resource, infer, ports};
use squall_workload::release::{Release, Traits};
use squall_workload::service_ports;
use squall_workload::settings::{Objects, Settings};
use squall_workload::signs::OF_FAILED_START;

use super::workload::{Workload, container, containers};
use crate::finding::Finding;
use crate::reason::Reason;
use crate::remedy::Target;
use crate::snapshot::{ASSUMED_UID, Snapshot, typed};
use crate::status::container_statuses;

/// The ConfigMap that every pod mounts. It holds no settings.
const ROOT_CA: &str = "kube-root-ca.crt";

/// What the program in a container does.
#[derive(Default)]
pub struct Profile {
    /// The addresses in its variables, arguments and mounted files.
    pub calls: Vec<Address>,
    /// Whether the container is expected to exit, but its program runs forever.
    is_endless: bool,
    /// The problems that may keep the program from starting, as sentences.
    concerns: Vec<String>,
    ports: Ports,
}

/// The ports of a container.
#[derive(Default)]
pub struct Ports {
    /// The ports on which it is expected to listen.
    pub listening: BTreeSet<i32>,
    /// The same for the preceding revision. Empty if there is none.
    pub preceding: BTreeSet<i32>,
    /// The ports in the settings whose name says nothing more specific, such as `PORT` or `listen`.
    pub configured: BTreeSet<i32>,
}

/// Returns the failing container of `pod`. `own` is the pod's diagnosis so far.
pub fn suspect<'a>(pod: &'a Pod, own: &Finding) -> Option<&'a Container> {
    let started = container_statuses(pod).filter(|it| it.state.running.is_some() || it.restart_count > 0);
    let unready = started.min_by_key(|status| status.ready).map(|status| &status.name);
    container(&pod.spec, own.log.as_ref().map(|log| &log.container).or(unready)?)
}

/// Returns the Services of a namespace, and their host names.
pub fn services(snapshot: &Snapshot, namespace: &str) -> (Vec<Service>, Hosts) {
    let services: Vec<Service> = snapshot.all("services", namespace).into_iter().filter_map(typed).collect();
    let names = services.iter().map(|service| format!("{}.{namespace}", service.metadata.name)).collect();
    (services, Hosts { services: names, ..Hosts::default() })
}

/// Returns the profile of a container, or `None` while some of its objects have yet to be read.
pub fn profile(workload: &Workload<'_>, pod: &Pod, container: &Container) -> Option<Profile> {
    let previous = workload.previous().filter(|_| !workload.is_old(pod));
    profile_since(workload, pod, container, previous.map(|old| old.template.spec))
}

/// Returns the ports of the container that the requests for the port `number` of a pod are meant for.
pub fn ports(snapshot: &Snapshot, pod: &Pod, number: i32) -> Option<Ports> {
    let object = pod.clone().into();
    let workload = Workload::controlling(snapshot, &object)?;
    // An assumed pod has the newest template, but belongs to no stored revision.
    let preceding = workload.preceding().filter(|_| pod.metadata.uid.starts_with(ASSUMED_UID) || !workload.is_old(pod));
    let container = service_ports::owner(&pod.spec, number).or(pod.spec.containers.first())?;
    Some(profile_since(&workload, pod, container, preceding.map(|old| old.template.spec))?.ports)
}

fn profile_since(
    workload: &Workload<'_>,
    pod: &Pod,
    container: &Container,
    previous: Option<PodSpec>,
) -> Option<Profile> {
    let (snapshot, namespace) = (workload.snapshot, &pod.metadata.namespace);
    let mut others = config_maps(snapshot, namespace, previous.iter().chain([&pod.spec]));
    let (services, hosts) = services(snapshot, namespace);
    if !snapshot.is_settled() {
        return None;
    }
    let selecting = services.iter().filter(|it| Selector::from_map(&it.spec.selector).matches(&pod.metadata.labels));
    others.extend(selecting.map(|service| Object::live(Kind::Service, json!(service))));
    let metadata = json!({"namespace": namespace, "name": workload.meta().name, "labels": pod.metadata.labels});
    let with_spec = |spec: &PodSpec| Object::live(Kind::Pod, json!({"metadata": metadata, "spec": spec}));
    let (new, old) = (with_spec(&pod.spec), previous.as_ref().map(with_spec));
    let main_container = pod.spec.containers.iter().position(|it| it.name == container.name).unwrap_or(0);
    let release = |pod| Release::of_pod(pod, Traits { main_container, ..Traits::default() }, &others);
    let (new, old) = (release(&new), old.as_ref().map(release));
    let (view, before) =
        new.views(new.apps.first()?, old.as_ref()).find(|(it, _)| it.container().name == container.name)?;
    let program = infer(view, before, &hosts);
    let needs = program.needs.into_iter().filter(|need| !matches!(need.resource, Resource::WritableDirectory(_)));
    let needs = needs.map(|need| qualified(format!("its container {} {}", container.name, need.lack), &need.premise));
    let signs = OF_FAILED_START.iter().filter_map(|find| find(view, before));
    let configured = ports::configured(view).filter(|(setting, _)| setting.words.len() == 1);
    Some(Profile {
        ports: Ports {
            listening: program.ports.into_keys().map(i32::from).collect(),
            preceding: before.into_iter().flat_map(ports::expected).map(i32::from).collect(),
            configured: configured.map(|(_, port)| port.into()).collect(),
        },
        calls: program.calls.into_iter().map(|call| call.address).collect(),
        is_endless: matches!(program.lifetime, Lifetime::Endless(_)),
        concerns: needs.chain(signs.map(|sign| qualified(sign.message, &sign.premise))).collect(),
    })
}

/// Whether `test` holds for an argument, a variable or a mounted file of a pod. Secrets are not read.
pub fn any_setting(snapshot: &Snapshot, pod: &Pod, test: impl Fn(&str) -> bool) -> bool {
    let id = ObjectId::built_in("Pod", &pod.metadata.namespace, &pod.metadata.name);
    let config_maps = config_maps(snapshot, &id.namespace, [&pod.spec].into_iter());
    let objects: Objects<'_> = config_maps.iter().map(|it| (it.id(), it)).collect();
    containers(&pod.spec).any(|container| {
        let settings = Settings::unsplit(container, &pod.spec, &id, &objects);
        settings.line.iter().any(|argument| test(argument))
            || settings.all.iter().any(|variable| test(variable.text()))
            || settings.files.keys().filter_map(|path| settings.file(path, &objects)).any(|text| test(&text))
    })
}

/// Whether a pod takes variables or files from a Secret, or from a ConfigMap that could not be read.
pub fn has_unread_settings(snapshot: &Snapshot, pod: &Pod) -> bool {
    squall_objects::pod_references(&pod.spec).into_iter().any(|reference| {
        let target = Target::new(reference.kind, &pod.metadata.namespace, reference.name);
        matches!(reference.usage, Usage::Environment { .. } | Usage::Mount { .. })
            && reference.name != ROOT_CA
            && (reference.kind == Kind::Secret || snapshot.find(&target).is_none())
    })
}

fn config_maps<'a>(snapshot: &Snapshot, namespace: &str, pods: impl Iterator<Item = &'a PodSpec>) -> Vec<Object> {
    let references = pods.flat_map(squall_objects::pod_references);
    let references = references.filter(|it| it.kind == Kind::ConfigMap && it.name != ROOT_CA);
    let names: BTreeSet<&str> = references.map(|it| it.name).collect();
    let config_maps = names.into_iter().filter_map(|name| snapshot.get(Kind::ConfigMap, namespace, name));
    config_maps.map(|map| Object::live(Kind::ConfigMap, map.to_json())).collect()
}

fn qualified(message: String, premise: &Premise) -> String {
    if premise.is_guessed() { format!("{message} (if {})", premise.reason) } else { message }
}

/// Checks a failing container with the rules of `squall test`. Adds the results to `own`, the pod's diagnosis so far.
pub fn with_concerns(workload: &Workload<'_>, pod: &Pod, own: Finding) -> Finding {
    let Some(container) = suspect(pod, &own) else { return own };
    let Some(profile) = profile(workload, pod, container) else { return own };
    let endless = (profile.is_endless && matches!(own.reason, Reason::Init | Reason::Running)).then(|| {
        let message = format!(
            "needs its container {} to exit, but that seems to run a server or an endless command",
            container.name
        );
        Finding { outlook: own.outlook, ..Finding::stuck(own.reason, Target::of(pod), message) }
            .advise("give the container a command that ends, or make it a native sidecar (restartPolicy: Always)")
            .remedies(own.remedies.clone())
            .external()
    });
    let reason = own.reason;
    let concerns = profile.concerns.iter().filter(|_| reason != Reason::Running);
    own.because(endless)
        .also(concerns.map(|it| Finding::stuck(reason, Target::of(pod), format!("may fail because {it}"))))
}
