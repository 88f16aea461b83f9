//! Checks that each HorizontalPodAutoscaler names an existing workload, and that the pods have a resource request for
//! each utilization metric.

use serde_json::Value;
use squall_manifest_model::{items, text};
use squall_objects::ObjectId;
use squall_workload::release::{App, Member};
use squall_workload::site::Site;

use crate::failure::{Failure, Outcome};
use crate::planning::{Rendered, Versions};

/// Finds the autoscalers that cannot work.
pub fn find(versions: &Versions<'_>) -> Vec<Failure> {
    let (release, old) = (&versions.new, versions.old.as_ref());

    let autoscalers = release.objects.iter().filter(|(id, _)| id.is("HorizontalPodAutoscaler"));
    let failures = autoscalers.filter_map(|(id, object)| {
        let Some(app) = scaled(id, release) else {
            let meant = old.and_then(|old| scaled(id, old)).or(release.apps.first())?;
            let [kind, name] = ["kind", "name"].map(|field| text(&object.json["spec"]["scaleTargetRef"][field], ""));
            let message = format!("the autoscaler scales {kind} {name}, which the manifests do not have");
            let hint = format!("Name one of the workloads, such as {}.", meant.id);
            let is_defined = release.model.target.documents.iter().any(|it| it.kind() == kind && it.name() == name);
            let site = Site::new(id, "/spec/scaleTargetRef");
            return (!is_defined).then(|| Failure::new(Outcome::AutoscalerWorks, site, "target", message, &hint));
        };
        let (site, problem) =
            utilizations(&object.json).into_iter().find_map(|metric| problem(metric, app, release))?;
        let message = format!("the autoscaler {} cannot compute its metric: {problem}", id.name);
        let hint = "Give each container of the pod a request, or use a `ContainerResource` metric of one that has it.";
        Some(Failure::new(Outcome::AutoscalerWorks, site, "metric", message, hint))
    });
    failures.collect()
}

fn scaled<'a>(autoscaler: &ObjectId, release: &'a Rendered<'a>) -> Option<&'a App<'a>> {
    let target = &release.objects.get(autoscaler)?.json["spec"]["scaleTargetRef"];
    let mut apps = release.apps.iter().filter(|app| app.id.namespace == autoscaler.namespace);
    apps.find(|app| target["kind"] == *app.id.kind && target["name"] == *app.id.name)
}

/// Returns the resource and the container name of each utilization metric. An empty name means the whole pod.
fn utilizations(autoscaler: &Value) -> Vec<[&str; 2]> {
    if items(autoscaler, "/spec/metrics").len() == 0 {
        return vec![["cpu", ""]];
    }
    let sources =
        items(autoscaler, "/spec/metrics").flat_map(|metric| [&metric["resource"], &metric["containerResource"]]);
    sources
        .filter(|it| it["target"]["type"] == "Utilization")
        .map(|it| [text(it, "/name"), text(it, "/container")])
        .collect()
}

fn problem([resource, container]: [&str; 2], app: &App<'_>, release: &Rendered<'_>) -> Option<(Site, String)> {
    let is_measured = |member: &&Member<'_>| !member.must_exit && ["", &member.container.name].contains(&container);
    let mut measured = app.members.iter().filter(is_measured).peekable();
    if measured.peek().is_none() {
        return Some((app.site.join("/containers"), format!("the pod has no container {container}")));
    }
    let ranges = release.model.objects_of("LimitRange").filter(|range| range.namespace == app.id.namespace);
    let has_default =
        ranges.flat_map(|it| items(&it.json, "/spec/limits")).any(|it| !it["defaultRequest"][resource].is_null());
    let lacking = measured.filter(|_| !has_default && app.pod().resources.is_none()).find(|member| {
        let resources = &member.container.resources;
        !resources.requests.contains_key(resource) && !resources.limits.contains_key(resource)
    })?;
    Some((lacking.site.join("/resources"), format!("container {} has no {resource} request", lacking.container.name)))
}
