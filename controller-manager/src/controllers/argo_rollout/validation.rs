//! Reads and checks the spec of a Rollout. As in Argo, the apiserver accepts these mistakes, and the controller reports
//! the first one in the condition `InvalidSpec`.

use std::collections::BTreeSet;

use serde::Deserialize;
use squall_api::Object;
use squall_api::intstr::IntOrString;
use squall_api::kinds::CustomObject;
use squall_api::labels::Selector;
use squall_api::manifest::remove_nulls;

use super::observed::Observed;
use super::spec::{Canary, HASH_LABEL, MANAGED_BY, Spec, Step};

/// Returns the valid spec of a Rollout, with the template and the selector of the workload that it refers to.
pub fn read_spec(rollout: &CustomObject, observed: &Observed) -> Result<Spec, String> {
    let mut json = rollout.field("spec").cloned().unwrap_or_default();
    // An empty `steps:` is null. The apiserver removes nulls only where the definition has a schema.
    remove_nulls(&mut json);
    let mut spec = Spec::deserialize(&json).map_err(|error| format!("spec: {error}"))?;
    resolve_workload(&mut spec, observed.workload.as_ref())?;
    require(spec.replicas() >= 0, "spec.replicas: must not be negative")?;
    require(spec.min_ready_seconds >= 0, "spec.minReadySeconds: must not be negative")?;
    require(
        spec.progress_deadline_seconds() > spec.min_ready_seconds,
        "spec.progressDeadlineSeconds: must be greater than minReadySeconds",
    )?;
    require(selector(&spec)?.matches(&spec.template.metadata.labels), "spec.selector: does not match the template")?;
    match (&spec.strategy.canary, &spec.strategy.blue_green) {
        (Some(canary), None) => check_canary(canary).map_err(|error| format!("spec.strategy.canary.{error}"))?,
        (None, Some(blue_green)) => {
            require(!blue_green.active_service.is_empty(), "spec.strategy.blueGreen.activeService: is required")?;
        }
        _ => return Err("spec.strategy: needs either canary or blueGreen".to_owned()),
    }
    let mut names = BTreeSet::new();
    for (field, name) in spec.services() {
        require(names.insert(name) || has_ping_pong(&spec), "is used for two roles")
            .and_then(|()| check_service(&spec, name, observed))
            .map_err(|error| format!("spec.strategy.{field}: service {name:?} {error}"))?;
    }
    Ok(spec)
}

/// Returns the selector of a spec.
pub fn selector(spec: &Spec) -> Result<Selector, String> {
    let selector = Selector::from_label_selector(spec.selector.as_ref()).filter(|selector| !selector.is_everything());
    selector.ok_or_else(|| "spec.selector: must be a valid selector that is not empty".to_owned())
}

fn has_ping_pong(spec: &Spec) -> bool {
    spec.strategy.canary.as_ref().is_some_and(|canary| canary.ping_pong.is_some())
}

fn resolve_workload(spec: &mut Spec, workload: Option<&Object>) -> Result<(), String> {
    let Some(reference) = &spec.workload_ref else { return Ok(()) };
    require(spec.template.spec.containers.is_empty(), "spec.template: must be empty if workloadRef is set")?;
    let (template, selector) = match workload {
        Some(Object::Deployment(found)) => (found.spec.template.clone(), found.spec.selector.clone()),
        Some(Object::ReplicaSet(found)) => (found.spec.template.clone(), found.spec.selector.clone()),
        Some(found) if reference.kind == "PodTemplate" => {
            let template = Deserialize::deserialize(&found.to_json()["template"]);
            (template.map_err(|error| format!("spec.workloadRef: {error}"))?, None)
        }
        Some(_) => return Err("spec.workloadRef.kind: must be Deployment, ReplicaSet or PodTemplate".to_owned()),
        None => return Err(format!("spec.workloadRef: {} {:?} not found", reference.kind, reference.name)),
    };
    spec.template = template;
    spec.selector = spec.selector.take().or(selector);
    Ok(())
}

fn check_canary(canary: &Canary) -> Result<(), String> {
    let is_zero = |amount: &Option<IntOrString>| {
        amount.as_ref().is_some_and(|amount| amount.to_string().trim_end_matches('%') == "0")
    };
    require(
        !is_zero(&canary.max_surge) || !is_zero(&canary.max_unavailable),
        "maxSurge: must not be 0 if maxUnavailable is 0",
    )?;
    let has_delay = canary.options.scale_down_delay_seconds.is_some();
    if let Some(routing) = &canary.traffic_routing {
        let needs_services = routing.routers.iter().any(|(name, settings)| match name.as_str() {
            "plugins" | "managedRoutes" => false,
            _ => canary.ping_pong.is_none() && settings.get("destinationRule").is_none(),
        });
        let has_services = !canary.stable_service.is_empty() && !canary.canary_service.is_empty();
        require(has_services || !needs_services, "trafficRouting: needs stableService and canaryService")?;
        require(canary.max_weight() > 0, "trafficRouting.maxTrafficWeight: must be positive")?;
        require(!has_delay || !canary.dynamic_stable_scale, "dynamicStableScale: excludes scaleDownDelaySeconds")?;
    } else {
        require(!has_delay, "scaleDownDelaySeconds: needs trafficRouting")?;
        require(!canary.dynamic_stable_scale, "dynamicStableScale: needs trafficRouting")?;
    }
    let mut steps = canary.steps.iter().enumerate();
    steps.try_for_each(|(index, step)| check_step(canary, step).map_err(|error| format!("steps[{index}]: {error}")))
}

fn check_step(canary: &Canary, step: &Step) -> Result<(), String> {
    match step {
        Step::SetWeight(weight) => {
            let max = canary.max_weight();
            require((0..=max).contains(weight), &format!("setWeight must be between 0 and {max}"))
        }
        Step::Pause(pause) => require(
            pause.duration.is_none() || pause.seconds().is_some(),
            "the duration must be a number of seconds, or have the unit s, m or h",
        ),
        Step::SetCanaryScale(_) | Step::SetHeaderRoute(_) | Step::SetMirrorRoute(_) => {
            require(canary.traffic_routing.is_some(), &format!("{} needs trafficRouting", step.describe()))
        }
        Step::Analysis(_) | Step::Experiment(_) | Step::Plugin(_) => Ok(()),
    }
}

fn check_service(spec: &Spec, name: &str, observed: &Observed) -> Result<(), String> {
    let service = observed.services.iter().find(|service| service.metadata.name == name).ok_or("not found")?;
    for (key, value) in service.spec.selector.iter().filter(|(key, _)| *key != HASH_LABEL) {
        let is_matched = spec.template.metadata.labels.get(key) == Some(value);
        require(is_matched, &format!("selects {key}={value}, which the template does not have"))?;
    }
    let manager = service.metadata.annotations.get(MANAGED_BY);
    require(manager.is_none_or(|manager| *manager == observed.name), "is managed by another Rollout")
}

fn require(holds: bool, message: &str) -> Result<(), String> {
    if holds { Ok(()) } else { Err(message.to_owned()) }
}
