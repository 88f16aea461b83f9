//! Runs an Argo Rollout on the test cluster.
//!
//! The Rollout's strategy is rebuilt to use only what the test cluster provides. An analysis becomes a pause. Every
//! traffic router becomes an HTTPRoute, whose weights split the workload's requests.

use std::time::Duration;

use serde_json::{Value, json};
use squall_edge::{ProfileName, Settings};
use squall_lab::argo::{self, PROMOTE_AFTER};
use squall_lab::scenario::{ArgoRolloutCondition, ArgoState, Condition, Load, Protocol, Step};
use squall_manifest_model::{CanaryScale, CanaryStep, GATEWAY_PLUGIN, Gate, Method, Model, Rollout, Workload};

use super::batch::Batch;
use super::network;
use super::pods::WORKLOAD_ANNOTATION;
use super::size::{self, tested_replicas};
use super::step::apply_objects;
use super::timing::{self, MAX_STEPS, scale_down_delay};

/// The request header that selects the HTTPRoute of a workload.
const ROUTE_HEADER: &str = "x-squall-workload";

/// Returns the step that installs the CRDs for the Rollouts in `batch`; `None` if there are no Rollouts.
pub fn definitions(model: &Model, batch: &Batch) -> Option<Step> {
    let mut rollouts = batch.workloads(model).filter_map(|workload| workload.rollout()).peekable();
    rollouts.peek()?;
    let routes = rollouts.any(|rollout| rollout.method == Method::RoutedCanary).then(argo::http_route_definition);
    Some(apply_objects([argo::rollout_definition()].into_iter().chain(routes)))
}

/// Turns `object` back into a Rollout. Up to this point, Squall treats a Rollout as a Deployment. If `workload` is not
/// a Rollout, returns `object` unchanged.
pub fn convert(model: &Model, workload: &Workload, mut object: Value) -> Value {
    let Some(rollout) = workload.rollout() else { return object };
    let scaled = |pods: i32| size::scale(pods, workload.replicas, tested_replicas(workload));
    let steps = rollout.steps.iter().take(MAX_STEPS).map(|step| match step {
        CanaryStep::Weight(percent) => json!({"setWeight": percent}),
        CanaryStep::Scale(CanaryScale::Pods(pods)) => json!({"setCanaryScale": {"replicas": scaled(*pods)}}),
        CanaryStep::Scale(CanaryScale::Weight(weight)) => json!({"setCanaryScale": {"weight": weight.min(&100)}}),
        CanaryStep::Scale(CanaryScale::LikeTraffic) => json!({"setCanaryScale": {"matchTrafficWeight": true}}),
        CanaryStep::Wait(Gate::Timer(time)) => json!({"pause": {"duration": timing::MAX_DELAY.min(*time).as_secs()}}),
        CanaryStep::Wait(Gate::Promotion | Gate::Analysis) => json!({"pause": {}}),
    });
    let own_stable = own_stable_service(model, workload);
    let stable = own_stable.map_or_else(|| generated_name(workload, "stable"), str::to_owned);
    let delay = scale_down_delay(workload).as_secs();
    let is_dynamic = rollout.options.has_dynamic_stable_scale;
    let limits = &object["spec"]["strategy"]["rollingUpdate"];
    let mut options = match rollout.method {
        Method::Canary => json!({
            "steps": steps.collect::<Value>(),
            "stableService": own_stable,
            "maxSurge": limits["maxSurge"],
            "maxUnavailable": limits["maxUnavailable"],
        }),
        Method::RoutedCanary => json!({
            "steps": steps.collect::<Value>(),
            "stableService": stable,
            "canaryService": generated_name(workload, "canary"),
            "dynamicStableScale": is_dynamic,
            "scaleDownDelaySeconds": (!is_dynamic).then_some(delay),
            "trafficRouting": {"plugins": {GATEWAY_PLUGIN: {
                "httpRoute": generated_name(workload, "route"),
                "namespace": workload.object.namespace,
            }}},
        }),
        Method::BlueGreen => json!({
            "activeService": stable,
            "autoPromotionEnabled": rollout.gates().all(|gate| matches!(gate, Gate::Timer(_))),
            "autoPromotionSeconds": rollout.gates().find_map(|gate| match gate {
                Gate::Timer(time) => Some(time.min(timing::MAX_DELAY).as_secs()),
                Gate::Promotion | Gate::Analysis => None,
            }),
            "previewReplicaCount": rollout.options.preview_replicas.map(scaled),
            "scaleDownDelaySeconds": delay,
        }),
    };
    options.as_object_mut().into_iter().for_each(|fields| fields.retain(|_, value| !value.is_null()));
    let name = if rollout.method == Method::BlueGreen { "blueGreen" } else { "canary" };
    object["spec"]["strategy"] = json!({name: options});
    object["apiVersion"] = "argoproj.io/v1alpha1".into();
    object["metadata"]["annotations"] = json!({WORKLOAD_ANNOTATION: workload.title});
    object["kind"] = "Rollout".into();
    object
}

/// Returns the additional Services and the HTTPRoute that the rebuilt strategy needs.
pub fn generated_objects(model: &Model, workload: &Workload) -> Vec<Value> {
    let Some(rollout) = workload.rollout().filter(|rollout| rollout.switches_service()) else { return Vec::new() };
    let metadata = |role| json!({"name": generated_name(workload, role), "namespace": workload.object.namespace});
    let port = workload.entry.as_ref().map_or(80, |entry| entry.port.port);
    let spec = match &workload.entry {
        Some(entry) => network::adapted_service(&model.services[entry.service])["spec"].take(),
        None => json!({"selector": workload.fields.selector.match_labels, "ports": [{"port": port}]}),
    };
    let service = |role| json!({"apiVersion": "v1", "kind": "Service", "metadata": metadata(role), "spec": spec});
    let own_stable = own_stable_service(model, workload);
    let mut objects = Vec::from_iter(own_stable.is_none().then(|| service("stable")));
    if rollout.method == Method::RoutedCanary {
        let stable = own_stable.map_or_else(|| generated_name(workload, "stable"), str::to_owned);
        let rule = json!({
            "matches": [{"headers": [{"name": ROUTE_HEADER, "value": workload.title}]}],
            "backendRefs": [
                {"name": stable, "port": port, "weight": 100},
                {"name": generated_name(workload, "canary"), "port": port, "weight": 0},
            ],
        });
        objects.push(service("canary"));
        objects.push(json!({
            "apiVersion": "gateway.networking.k8s.io/v1",
            "kind": "HTTPRoute",
            "metadata": metadata("route"),
            "spec": {"rules": [rule]},
        }));
    }
    objects
}

/// If the test sends its requests to the Rollout's stable or active Service, returns the name of that Service.
fn own_stable_service<'a>(model: &Model, workload: &'a Workload) -> Option<&'a str> {
    let entry = &model.services[workload.entry.as_ref()?.service].object;
    workload.rollout()?.stable_service().filter(|name| *name == entry.name)
}

/// Returns a name that is valid for a Service. The name does not change between the old and the new manifests.
fn generated_name(workload: &Workload, role: &str) -> String {
    let name = &workload.object.name;
    let checksum = name.bytes().fold(0_u32, |sum, byte| sum.wrapping_mul(31).wrapping_add(byte.into()));
    let stem: String = name.replace('.', "-").chars().take(40).collect();
    format!("{role}-{stem}-{checksum:x}")
}

/// If a Rollout has a traffic router, sends the requests of `load` through its HTTPRoute. The route's proxy opens a
/// connection for each request and never retries, so it hides no failure.
pub fn through_router(workload: &Workload, mut load: Load) -> Load {
    if has_router(workload) && load.protocol != Protocol::Tcp {
        load.headers.insert(ROUTE_HEADER.to_owned(), workload.title.clone());
        let envoy = Settings::of(ProfileName::Envoy);
        load.edge = Some(Settings { request_timeout: Some(Duration::ZERO), keep_alive: Some(false), ..envoy });
    }
    load
}

/// Whether a workload is a Rollout with a traffic router.
pub fn has_router(workload: &Workload) -> bool {
    workload.rollout().is_some_and(|rollout| rollout.method == Method::RoutedCanary)
}

/// Whether a canary pauses before it creates its first new pod.
pub fn starts_paused(workload: &Workload) -> bool {
    let canary = workload.rollout().filter(|rollout| rollout.method != Method::BlueGreen);
    let first = canary.and_then(|canary| canary.steps.iter().find(|step| **step != CanaryStep::Weight(0)));
    matches!(first, Some(CanaryStep::Wait(_)))
}

/// Returns a condition that holds while a Rollout is paused.
pub fn paused(workload: &Workload) -> Condition {
    let name = workload.object.name.clone();
    Condition::ArgoRollout(ArgoRolloutCondition { name, image: None, is: ArgoState::Paused, promote: false })
}

/// Whether the test ends a pause sooner than the user's cluster would.
#[must_use]
pub fn shortens_pauses(rollout: &Rollout) -> bool {
    rollout.gates().any(|gate| !matches!(gate, Gate::Timer(time) if time <= PROMOTE_AFTER))
}

/// Describes how the test differs from the user's strategy.
pub fn assumptions(workload: &Workload) -> Vec<String> {
    let Some(rollout) = workload.rollout() else { return Vec::new() };
    let seconds = PROMOTE_AFTER.as_secs();
    let delay = scale_down_delay(workload);
    let has_long_pause = rollout.gates().any(|gate| matches!(gate, Gate::Timer(time) if time > PROMOTE_AFTER));
    let is_manual = rollout.gates().any(|gate| gate == Gate::Promotion);
    let is_other_router = has_router(workload) && rollout.options.http_routes.is_none();
    let assumptions = [
        (has_long_pause, format!("its pauses are shortened to {seconds} s")),
        (is_manual, format!("it is promoted after {seconds} s wherever it waits for a promotion")),
        (rollout.has_analysis(), "its analyses and experiments, which Squall does not run, succeed".to_owned()),
        (is_other_router, "its traffic router splits requests as the weights of an HTTPRoute do".to_owned()),
        (rollout.options.has_anti_affinity, "the cluster has the nodes for its `antiAffinity`".to_owned()),
        (rollout.steps.len() > MAX_STEPS, format!("it is fully promoted after {MAX_STEPS} of its steps")),
        (delay < rollout.scale_down_delay(), format!("its scaleDownDelaySeconds is shortened to {}", delay.as_secs())),
    ];
    assumptions.into_iter().filter_map(|(applies, text)| applies.then_some(text)).collect()
}
