//! Finds the pods whose logs to show: by name, by label selector, or through a workload or Service.

use std::cmp::Reverse;

use serde_json::Value;
use squall_api::core::v1::Pod;
use squall_api::kinds::{is_pod_ready, pod_condition};
use squall_api::labels::Selector;
use squall_api::{Kind, Object};
use squall_client::{Api, Error};
use squall_collections::Order;

use crate::cli::PodLogsArgs;
use crate::context::Context;
use crate::failure::Failure;
use crate::output::line_error;
use crate::{selection, suggest};

/// Finds the pods.
pub async fn find(context: &Context, args: &PodLogsArgs) -> Result<Vec<Pod>, Failure> {
    let api: Api<Pod> = Api::new(context.client.clone(), &context.namespace);
    let Some(resource) = &args.resource else {
        let labels = args
            .selector
            .as_deref()
            .ok_or_else(|| Failure::usage("logs", "expected 'logs [-f] [-p] (POD | TYPE/NAME) [-c CONTAINER]'"))?;
        let found = api.list(labels, "").await?;
        if found.is_empty() {
            line_error(&format!("No resources found in {} namespace.", context.namespace));
        }
        return Ok(found);
    };
    if args.selector.is_some() {
        return Err(Failure::usage("logs", "only a selector (-l) or a POD name is allowed"));
    }
    let Some((_, name)) = resource.split_once('/') else {
        return match api.get(resource).await {
            Err(error) if error.is_not_found() => Err(pod_not_found(context, error, resource).await),
            pod => Ok(vec![pod?]),
        };
    };
    let targets = selection::parse_named(context, std::slice::from_ref(resource)).await?;
    let kind = targets.first().map_or(Kind::Pod, |target| target.kind);
    let object = selection::get(&context.client, kind, &context.namespace, name).await;
    let object = match object.map_err(|error| not_found(context, error))? {
        Object::Pod(pod) => return Ok(vec![*pod]),
        object => object,
    };
    let labels = selector_of(&object).ok_or_else(|| {
        Failure::error(format!("cannot get logs from {}: they have no pods", kind.info().plural_group()))
    })?;
    let mut found = api.list(&labels, "").await?;
    found.order_by_key(preference);
    let first = found.first().ok_or_else(|| Failure::error(format!("no pods found for {resource}")))?;
    if args.all_pods {
        return Ok(found);
    }
    if found.len() > 1 {
        line_error(&format!("Found {} pods, using pod/{}", found.len(), first.metadata.name));
    }
    found.truncate(1);
    Ok(found)
}

/// Converts a not-found error to kubectl's wording.
fn not_found(context: &Context, error: Error) -> Failure {
    match error {
        Error::Api(api) if api.is(squall_client::Reason::NotFound) => {
            let message = &api.status.message;
            let namespace = &context.namespace;
            Failure::error(format!("error from server (NotFound): {message} in namespace {namespace:?}"))
        }
        other => other.into(),
    }
}

/// Like [`not_found`], for a pod. Suggests an object of another kind with the same name.
async fn pod_not_found(context: &Context, error: Error, name: &str) -> Failure {
    let failure = not_found(context, error);
    match suggest::find_by_name(context, name).await {
        Some(object) => failure.with_hint(format!("did you mean {object}?")),
        None => failure,
    }
}

/// Returns the sort key for choosing the pod whose logs to show.
///
/// As in kubectl, the criteria are, in order: scheduled, running, ready, ready for the longest time, most restarts, and
/// oldest. Terminating pods sort last, because the user usually wants their replacements.
fn preference(pod: &Pod) -> impl Ord + use<> {
    let phase = match pod.status.phase.as_str() {
        "Running" => 0,
        "Unknown" => 1,
        "Pending" => 2,
        _ => 3,
    };
    let ready = pod_condition(pod, "Ready").filter(|_| is_pod_ready(pod));
    let restarts = pod.status.container_statuses.iter().map(|status| status.restart_count).max().unwrap_or(0);
    (
        pod.metadata.deletion_timestamp.is_some(),
        pod.spec.node_name.is_empty(),
        phase,
        ready.is_none(),
        ready.map(|condition| condition.last_transition_time.timestamp()),
        Reverse(restarts),
        pod.metadata.creation_timestamp.timestamp(),
    )
}

/// The pod selector of a workload or service.
fn selector_of(object: &Object) -> Option<String> {
    let text = |selector: Selector| selector.to_string();
    match object {
        Object::Deployment(deployment) => Selector::from_label_selector(deployment.spec.selector.as_ref()).map(text),
        Object::ReplicaSet(set) => Selector::from_label_selector(set.spec.selector.as_ref()).map(text),
        Object::ReplicationController(controller) => Some(text(Selector::from_map(&controller.spec.selector))),
        Object::Service(service) if !service.spec.selector.is_empty() => {
            Some(text(Selector::from_map(&service.spec.selector)))
        }
        // StatefulSets, DaemonSets and Jobs.
        Object::Kept(_) => {
            let selector = object.to_json().pointer_mut("/spec/selector/matchLabels").map(Value::take)?;
            serde_json::from_value(selector).ok().map(|labels| text(Selector::from_map(&labels)))
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn running_ready_pod_is_preferred() {
        let pod = |name: &str, node: &str, phase: &str, ready: &str, deleted: Value| {
            let since = if ready.is_empty() { "1970-01-01T00:00:00Z" } else { ready };
            let status = if ready.is_empty() { "False" } else { "True" };
            let conditions = json!([{"type": "Ready", "status": status, "lastTransitionTime": since}]);
            let json = json!({"metadata": {"name": name, "deletionTimestamp": deleted}, "spec": {"nodeName": node},
                "status": {"phase": phase, "conditions": conditions}});
            Pod::try_from(Object::from_json(Kind::Pod, json).unwrap()).unwrap()
        };
        let early = "1970-01-01T00:00:01Z";
        let late = "1970-01-01T00:00:02Z";
        let mut pods = [
            pod("ended", "n", "Succeeded", "", Value::Null),
            pod("going", "n", "Running", early, json!(late)),
            pod("unbound", "", "Pending", "", Value::Null),
            pod("waiting", "n", "Pending", "", Value::Null),
            pod("crashing", "n", "Running", "", Value::Null),
            pod("newer", "n", "Running", late, Value::Null),
            pod("older", "n", "Running", early, Value::Null),
        ];
        pods.sort_by_cached_key(preference);
        let names: Vec<&str> = pods.iter().map(|pod| pod.metadata.name.as_str()).collect();
        assert_eq!(names, ["older", "newer", "crashing", "waiting", "ended", "unbound", "going"]);
    }
}
