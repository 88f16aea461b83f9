//! Diagnoses pods that a ResourceQuota rejects.

use std::collections::BTreeMap;

use serde_json::json;
use squall_api::Kind;
use squall_api::core::v1::{PodSpec, ResourceQuota};
use squall_api::kinds::is_pod_terminal;
use squall_api::kinds::pod_spec::{pod_limits, pod_requests, spec_during_resize};
use squall_api::quantity::{self, Milli};
use squall_api::resource::Quantity;

use super::change;
use super::workload::{Workload, container, containers, containers_mut, count};
use crate::finding::Finding;
use crate::reason::Reason;
use crate::remedy::{Action, Remedy, Target};
use crate::snapshot::typed;
use crate::text::{between, format_amount};

const MEBIBYTE: i128 = 1000 << 20;

/// The state of one resource of a quota.
struct Line {
    resource: String,
    hard: Milli,
    used: Milli,
    /// What one new pod takes.
    each: Milli,
    /// What the workload's present pods take.
    own: Milli,
}

impl Line {
    fn is_exceeded(&self) -> bool {
        self.used.plus(self.each) > self.hard
    }

    /// Returns the usage once the workload has `pods` new pods and no old ones.
    fn usage_with(&self, pods: i32) -> Milli {
        self.used.minus(self.own).max(Milli(0)).plus(Milli(self.each.0.saturating_mul(pods.into())))
    }
}

/// Diagnoses `rejection`, the error from creating a pod. Returns `None` if no quota caused it.
pub fn diagnose(workload: &Workload<'_>, rejection: &str) -> Option<Finding> {
    if let Some(scopes) = between(rejection, "insufficient quota to match these scopes: ", "\n") {
        let namespace = Target::new(Kind::Namespace, "", &workload.meta().namespace);
        return Some(
            Finding::stuck(Reason::Quota, namespace, format!("has no quota for {scopes}"))
                .remedies(change::remove_priority_class(workload))
                .external(),
        );
    }
    let name = between(rejection, "exceeded quota: ", ",").or_else(|| between(rejection, "failed quota: ", ":"))?;
    let target = workload.neighbor(Kind::ResourceQuota, name);
    let quota: ResourceQuota = match workload.snapshot.find(&target) {
        Some(None) => return Some(Finding::resolved(target, "no longer exists")),
        found => found.flatten().and_then(typed).unwrap_or_default(),
    };
    if let Some(demand) = between(rejection, "must specify ", "\n") {
        return Some(unspecified(workload, target, &quota, demand));
    }
    let lines = lines(workload, &quota, rejection);
    let Some(full) = lines.iter().find(|line| line.is_exceeded()) else {
        return Some(Finding::resolved(target, "has room now"));
    };
    let format = |amount| format_amount(&full.resource, amount);
    let has_old_pods = workload.old_pods().next().is_some();
    let message = format!(
        "has {} of {} {} in use, and the next pod needs {}",
        format(full.used),
        format(full.hard),
        full.resource,
        format(full.each)
    );
    let lacks_only_surge = has_old_pods && lines.iter().all(|line| line.usage_with(workload.desired) <= line.hard);
    let make_room = workload
        .stop_old_pod_first()
        .filter(|_| lacks_only_surge)
        .map(|remedy| remedy.but("the controller's back-off can delay the first new pod by minutes"));
    // With one replica, stopping the old pod first would cause an outage. So propose raising the quota first.
    let finding = Finding::stuck(Reason::Quota, target.clone(), message)
        .remedies(make_room.clone().filter(|_| workload.desired > 1))
        .remedies([raise(workload, target, &lines)])
        .remedies(make_room)
        .remedies(workload.scale_down(count(workload.active_pods())).filter(|_| !has_old_pods))
        .remedies(workload.rollback());
    Some(finding.only_if(!workload.is_freeing_room()))
}

/// Combines the quota's status with the amounts in the rejection. Unlike the template, the rejection includes the
/// defaults and sidecars that admission adds.
fn lines(workload: &Workload<'_>, quota: &ResourceQuota, rejection: &str) -> Vec<Line> {
    let amounts = |heading, current: &BTreeMap<String, Quantity>| -> BTreeMap<String, Milli> {
        let pairs =
            between(rejection, heading, " ").unwrap_or_default().split(',').filter_map(|pair| pair.split_once('='));
        let reported = pairs.map(|(resource, amount)| (resource.to_owned(), Quantity { string: amount.to_owned() }));
        reported
            .chain(current.clone())
            .filter_map(|(resource, amount)| Some((resource, quantity::parse(&amount)?)))
            .collect()
    };
    let requested = amounts("requested: ", &BTreeMap::new());
    let used = amounts("used: ", &quota.status.used);
    let line = |(resource, hard): (String, Milli)| {
        let each = requested.get(&resource).copied().or_else(|| usage(&workload.template.spec, &resource))?;
        let own = workload
            .pods()
            .filter(|pod| !is_pod_terminal(pod))
            .filter_map(|pod| usage(spec_during_resize(pod).as_ref().unwrap_or(&pod.spec), &resource))
            .fold(Milli(0), Milli::plus);
        Some(Line { used: used.get(&resource).copied().unwrap_or_default(), resource, hard, each, own })
    };
    amounts("limited: ", &quota.spec.hard).into_iter().filter_map(line).collect()
}

/// Returns how much of a quota's resource a pod takes.
fn usage(spec: &PodSpec, resource: &str) -> Option<Milli> {
    match resource.strip_prefix("limits.") {
        _ if matches!(resource, "pods" | "count/pods") => Some(Milli(1000)),
        Some(name) => pod_limits(spec).get(name).copied(),
        None => pod_requests(spec, &[]).get(resource.trim_start_matches("requests.")).copied(),
    }
}

/// Proposes to raise the quota so that all replicas fit, plus one surge pod during a rollout.
fn raise(workload: &Workload<'_>, quota: Target, lines: &[Line]) -> Remedy {
    let pods = workload.desired.saturating_add(workload.old_pods().next().is_some().into());
    let needed = lines.iter().map(|line| (line, line.usage_with(pods).max(line.used.plus(line.each))));
    let hard: BTreeMap<&str, String> = (needed.filter(|(line, needed)| *needed > line.hard))
        .map(|(line, needed)| (line.resource.as_str(), format_amount(&line.resource, needed)))
        .collect();
    Remedy::new(format!("raise the quota {}", quota.name), [Action::merge(quota, json!({"spec": {"hard": hard}}))])
        .but("the namespace may use more of the cluster, which is for the quota's owner to decide")
}

/// Diagnoses pods that lack a required request or limit. `demand` is the list in the rejection, like
/// `limits.cpu for: app,proxy; limits.memory for: app`.
fn unspecified(workload: &Workload<'_>, target: Target, quota: &ResourceQuota, demand: &str) -> Finding {
    let template = &workload.template.spec;
    let parts = || demand.split("; ").map(|part| part.split_once(" for: ").unwrap_or((part, "")));
    let is_injected = parts()
        .flat_map(|(_, names)| names.split(','))
        .any(|name| !name.is_empty() && container(template, name).is_none());
    let shares = i128::from(workload.desired.saturating_add(1).max(1)) * i128::from(count(containers(template)).max(1));
    let previous = workload.previous().map(|old| old.template.spec).unwrap_or_default();
    let set = workload.edit("set the missing requests and limits", |spec| {
        for one in containers_mut(spec) {
            let old = container(&previous, &one.name).map(|old| old.resources.clone()).unwrap_or_default();
            for resource in parts().flat_map(|(resources, _)| resources.split(',')) {
                let name = resource.rsplit('.').next().unwrap_or(resource);
                let amount = |amounts: &BTreeMap<String, Quantity>| amounts.get(name).and_then(quantity::parse);
                let guess = guess(quota, resource, shares);
                let (request, limit) = (amount(&one.resources.requests), amount(&one.resources.limits));
                let (amounts, value) = if resource.starts_with("limits.") {
                    (&mut one.resources.limits, amount(&old.limits).unwrap_or(guess).max(request.unwrap_or_default()))
                } else {
                    (
                        &mut one.resources.requests,
                        amount(&old.requests).unwrap_or(guess).min(limit.unwrap_or(Milli(i128::MAX))),
                    )
                };
                amounts.entry(name.to_owned()).or_insert_with(|| Quantity { string: format_amount(name, value) });
            }
        }
    });
    Finding::stuck(Reason::Quota, target, format!("requires each container to specify {demand}"))
        .remedies(
            set.filter(|_| !is_injected)
                .map(|remedy| remedy.but("the values are starting points, so compare them with what the app uses")),
        )
        .remedies(workload.rollback())
        .advise("a LimitRange can set defaults for all containers of the namespace, including injected ones")
}

/// Returns a modest request or limit for one container. If possible, the amount is small enough that `shares`
/// containers fit in the remaining quota.
fn guess(quota: &ResourceQuota, resource: &str, shares: i128) -> Milli {
    let (unit, request, limit) = if resource.ends_with("cpu") { (1, 100, 500) } else { (MEBIBYTE, 128, 512) };
    let usual = if resource.starts_with("limits.") { limit } else { request };
    let amount = |amounts: &BTreeMap<String, Quantity>| amounts.get(resource).and_then(quantity::parse);
    let free = amount(&quota.spec.hard).map(|hard| hard.minus(amount(&quota.status.used).unwrap_or_default()));
    Milli(
        free.map(|free| free.0 / shares / unit).filter(|share| *share > 0).map_or(usual, |share| share.min(usual))
            * unit,
    )
}
