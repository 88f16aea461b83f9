//! Finds the nodes, classes (such as a StorageClass), gateways and images that only the new version requires. The
//! simulation cannot test these requirements.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::json;
use squall_api::core::v1::Container;
use squall_api::names::image::NameParts;
use squall_api::quantity;
use squall_manifest_model::{Exclusion, items, probes, text};
use squall_objects::ObjectId;
use squall_objects::hosts::is_misspelling;
use squall_sim_shell::shell::names_shell;
use squall_workload::fact::Premise;
use squall_workload::release::{App, View};
use squall_workload::site::Site;

use crate::failure::Failure;
use crate::planning::{Rendered, Versions};

/// Resource requests up to these amounts are assumed to fit on any node. They are in thousandths of a CPU or of a byte.
const ORDINARY_REQUESTS: [(&str, i128); 3] =
    [("cpu", 4_000), ("memory", 8_000 << 30), ("ephemeral-storage", 20_000 << 30)];

/// Returns the new requirements. If a required name looks like a typo for an object in the manifests, the failure is
/// certain.
pub fn find(versions: &Versions<'_>) -> Vec<Failure> {
    let (new, Some(old)) = (&versions.new, &versions.old) else { return Vec::new() };
    let known: BTreeSet<String> = demands(old, old).into_iter().map(|(what, _)| what).collect();
    let mut all = demands(new, old);
    all.retain(|(what, _)| !known.contains(what));
    let defined = Vec::from_iter(new.model.target.documents.iter().map(|document| document.title()));
    let requirement = |(what, site): (String, Site)| {
        let failure = Failure::requirement(site, &what);
        match defined.iter().find(|title| is_misspelling(title, &what)) {
            Some(meant) => Failure {
                hint: format!("Correct the name. The manifests have {meant}."),
                premise: Premise::certain(),
                ..failure
            },
            None => failure,
        }
    };

    let of_images = versions.containers().flat_map(|(container, before)| image_demands(container, before, old));
    all.into_iter().map(requirement).chain(of_images).collect()
}

/// Finds the image repositories, programs and probe paths that only the new version uses. Squall cannot tell whether
/// they exist.
///
/// `before` is the container's old version. For a newly added container, only the probe paths are checked.
fn image_demands(new: View<'_>, before: Option<View<'_>>, old: &Rendered<'_>) -> Vec<Failure> {
    let (container, image) = (new.container(), &new.container().image);
    let deployed = || old.apps.iter().flat_map(|app| &app.members).map(|member| member.container);
    let same_image = Vec::from_iter(deployed().filter(|other| other.image == *image));
    let mut demands = Vec::new();
    if before.is_some() && deployed().all(|other| repository(other) != repository(container)) {
        demands.push(("/image", format!("an image from the repository {}", NameParts::split(image).name)));
    }
    let keeps_image = before.map(|before| before.container().image == *image);
    if keeps_image == Some(true)
        && let Some(command) = container.command.first().filter(|command| !names_shell(command))
        && same_image.iter().flat_map(|other| other.command.iter().chain(&other.args)).all(|it| !it.contains(command))
    {
        let program = command.split(' ').next().unwrap_or_default();
        demands.push(("/command", format!("the program {program} in the image {image}")));
    }
    if keeps_image.unwrap_or(!same_image.is_empty()) {
        let known = BTreeSet::from_iter(same_image.iter().flat_map(|other| probed_paths(other)));
        let paths = BTreeSet::from_iter(probed_paths(container).filter(|path| !known.contains(path)));
        demands.extend(paths.iter().map(|path| ("", format!("a handler for {path} in the image {image}"))));
    }
    let failure = |(field, what): (&str, String)| Failure {
        message: format!("{} needs {what}; the old version does not show that it exists", new.app.id.name),
        ..Failure::requirement(new.member.site.join(field), &what)
    };
    demands.into_iter().map(failure).collect()
}

/// Returns the registry and the repository of a container's image, normalized for comparison.
fn repository(container: &Container) -> [&str; 2] {
    let parts = NameParts::split(&container.image);
    [parts.registry, parts.official().unwrap_or(parts.repository)]
}

/// Returns the paths of the HTTP probes without their queries, which may contain a token.
fn probed_paths(container: &Container) -> impl Iterator<Item = &str> {
    probes(container).filter_map(|probe| probe.handler.http_get.as_ref()?.path.split('?').next())
}

fn demands(release: &Rendered<'_>, old: &Rendered<'_>) -> Vec<(String, Site)> {
    let mut all = Vec::new();
    let mut class = |kind: &str, name: &str, site: Site| {
        let id = ObjectId::built_in(kind, "", name);
        let is_known = name.is_empty()
            || name.starts_with("system-")
            || release.model.target.documents.iter().any(|it| it.kind() == kind && it.name() == name);
        all.extend(
            (!is_known && !release.model.cluster.storage_classes.contains_key(name)).then(|| (id.to_string(), site)),
        );
    };
    for (id, object) in release.objects.iter().filter(|(id, _)| !id.is("PersistentVolume")) {
        let templates = (0..items(&object.json, "/spec/volumeClaimTemplates").len())
            .map(|it| format!("/spec/volumeClaimTemplates/{it}"));
        for pointer in templates.chain([String::new()]).map(|claim| claim + "/spec/storageClassName") {
            class("StorageClass", text(&object.json, &pointer), Site::new(id, &pointer));
        }
        class("IngressClass", text(&object.json, "/spec/ingressClassName"), Site::new(id, "/spec/ingressClassName"));
    }
    for route in release.model.target.documents.iter().filter(|it| it.group() == "gateway.networking.k8s.io") {
        for (index, parent) in items(&route.json, "/spec/parentRefs").enumerate() {
            let site = Site::new(&route.id(&release.model.target.namespace), format!("/spec/parentRefs/{index}/name"));
            class(parent["kind"].as_str().unwrap_or("Gateway"), text(parent, "/name"), site);
        }
    }
    for app in &release.apps {
        class("PriorityClass", &app.pod().priority_class_name, app.site.join("/priorityClassName"));
        class(
            "RuntimeClass",
            app.pod().runtime_class_name.as_deref().unwrap_or_default(),
            app.site.join("/runtimeClassName"),
        );
    }
    for app in &release.apps {
        if !release.model.cluster.is_stated() {
            all.extend(node_demands(app, old).into_iter().chain(separate_places(app, release, old)));
        }
    }
    all
}

/// If an app's pods cannot share a node or zone, returns a requirement for one node or zone per pod. Returns `None` if
/// a workload of the old version already needs at least as many.
fn separate_places(app: &App<'_>, release: &Rendered<'_>, old: &Rendered<'_>) -> Option<(String, Site)> {
    let exclusion =
        |app: &App<'_>, release: &Rendered<'_>| release.workload(app).filter(|_| !app.id.is("DaemonSet"))?.exclusion();
    let own = exclusion(app, release)?;
    let proven = old.apps.iter().filter(|it| exclusion(it, old).is_some_and(|it| it == own || it == Exclusion::Zone));
    let places = if own == Exclusion::Zone { "zones" } else { "nodes" };
    let what = format!("{} {places} (anti-affinity or a host port keeps its pods apart)", app.replicas);
    (app.replicas > proven.map(|it| it.replicas).fold(1, usize::max)).then(|| (what, app.site.join("/affinity")))
}

fn node_demands(app: &App<'_>, old: &Rendered<'_>) -> Vec<(String, Site)> {
    let pod = app.pod();
    let mut labels =
        Vec::from_iter(pod.node_selector.iter().map(|(key, value)| (format!("{key}={value}"), "/nodeSelector")));
    let affinity = json!(pod.affinity);
    let terms = items(&affinity, "/nodeAffinity/requiredDuringSchedulingIgnoredDuringExecution/nodeSelectorTerms");
    for term in terms
        .flat_map(|term| items(term, "/matchExpressions"))
        .filter(|it| ["In", "Exists"].contains(&text(it, "/operator")))
    {
        let values = Vec::from_iter(items(term, "/values").filter_map(|value| value.as_str())).join(" or ");
        labels.push((
            format!("{}={values}", text(term, "/key")).trim_end_matches('=').to_owned(),
            "/affinity/nodeAffinity",
        ));
    }
    labels.retain(|(label, _)| !label.ends_with("kubernetes.io/os=linux"));
    let mut all =
        Vec::from_iter(labels.iter().map(|(label, at)| (format!("a node with the label {label}"), app.site.join(at))));
    all.extend(
        (!pod.node_name.is_empty()).then(|| (format!("the node {}", pod.node_name), app.site.join("/nodeName"))),
    );
    if !["", "default-scheduler"].contains(&&*pod.scheduler_name) {
        all.push((format!("the scheduler {}", pod.scheduler_name), app.site.join("/schedulerName")));
    }
    for member in &app.members {
        let host_ports = member.container.ports.iter().map(|port| port.host_port).filter(|port| *port != 0);
        all.extend(host_ports.map(|port| (format!("a node on which port {port} is free"), member.site.join("/ports"))));
        let resources = &member.container.resources;
        for (name, amount) in BTreeMap::from_iter(resources.limits.iter().chain(&resources.requests)) {
            let earlier = old.apps.iter().flat_map(|app| &app.members).map(|member| &member.container.resources);
            let earlier = earlier.filter_map(|it| quantity::parse(it.requests.get(name).or(it.limits.get(name))?));
            let ordinary = ORDINARY_REQUESTS.iter().filter(|(resource, _)| resource == name).map(|(_, amount)| *amount);
            if quantity::parse(amount).map(|it| it.0) > earlier.map(|it| it.0).chain(ordinary).max() {
                all.push((format!("a node with {} {name} free", amount.string), member.site.join("/resources")));
            }
        }
    }
    all
}
