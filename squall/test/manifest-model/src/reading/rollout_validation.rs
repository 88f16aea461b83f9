//! Finds the mistakes in a Rollout's strategy that make Argo Rollouts mark the Rollout as degraded.
//!
//! The module `stand_in` validates the fields that a Rollout shares with a Deployment. A rule of `squall test` later
//! checks the references to other objects.

use serde_json::Value;
use squall_workload::content::json::items;

use super::rollout::{max_weight, pause_duration};

/// The actions of a canary step.
const ACTIONS: [&str; 8] =
    ["setWeight", "pause", "analysis", "experiment", "plugin", "setCanaryScale", "setHeaderRoute", "setMirrorRoute"];
/// The actions that are mutually exclusive within one step.
const EXCLUSIVE_ACTIONS: [&str; 4] = ["setWeight", "pause", "analysis", "experiment"];
/// The actions that need a traffic router.
const ROUTER_ACTIONS: [&str; 3] = ["setCanaryScale", "setHeaderRoute", "setMirrorRoute"];
/// The traffic routers that always need a stable and a canary Service.
const SERVICE_ROUTERS: [&str; 6] = ["ambassador", "apisix", "appMesh", "nginx", "smi", "traefik"];

/// A mistake in a Rollout.
pub struct Mistake {
    /// The JSON pointer of the field.
    pub pointer: String,
    pub message: String,
}

impl Mistake {
    fn below(self, parent: &str) -> Self {
        Self { pointer: format!("{parent}{}", self.pointer), ..self }
    }
}

/// Returns the first mistake in the `spec` of a Rollout.
pub fn validate(spec: &Value) -> Result<(), Mistake> {
    let has_two_templates = spec["workloadRef"].is_object() && items(spec, "/template/spec/containers").len() > 0;
    forbid(has_two_templates, "/spec/template", "`template` must be empty if `workloadRef` is set")?;
    let (canary, blue_green) = (&spec["strategy"]["canary"], &spec["strategy"]["blueGreen"]);
    let is_ambiguous = canary.is_object() == blue_green.is_object();
    forbid(is_ambiguous, "/spec/strategy", "the strategy needs exactly one of `canary` and `blueGreen`")?;
    match canary.is_object() {
        true => validate_canary(canary).map_err(|mistake| mistake.below("/spec/strategy/canary")),
        false => validate_blue_green(blue_green).map_err(|mistake| mistake.below("/spec/strategy/blueGreen")),
    }
}

fn validate_blue_green(options: &Value) -> Result<(), Mistake> {
    forbid(!is_name(&options["activeService"]), "", "`activeService` is required")?;
    let is_same = options["activeService"] == options["previewService"];
    forbid(is_same, "/previewService", "`activeService` and `previewService` must be different Services")
}

fn validate_canary(options: &Value) -> Result<(), Mistake> {
    let (stable, canary) = (&options["stableService"], &options["canaryService"]);
    let is_same = is_name(stable) && stable == canary;
    forbid(is_same, "/canaryService", "`stableService` and `canaryService` must be different Services")?;
    let routing = &options["trafficRouting"];
    let splits_hosts = routing["istio"].is_object() && routing["istio"]["destinationRule"].is_null();
    let needs_services = SERVICE_ROUTERS.iter().any(|router| routing[router].is_object())
        || ((splits_hosts || routing["alb"].is_object()) && options["pingPong"].is_null());
    let lacks_services = needs_services && !(is_name(stable) && is_name(canary));
    forbid(lacks_services, "/trafficRouting", "this traffic router needs `stableService` and `canaryService`")?;
    let has_delay = !options["scaleDownDelaySeconds"].is_null();
    let is_dynamic = options["dynamicStableScale"] == true;
    forbid(has_delay && routing.is_null(), "/scaleDownDelaySeconds", "`scaleDownDelaySeconds` needs `trafficRouting`")?;
    forbid(is_dynamic && routing.is_null(), "/dynamicStableScale", "`dynamicStableScale` needs `trafficRouting`")?;
    forbid(has_delay && is_dynamic, "/dynamicStableScale", "`dynamicStableScale` excludes `scaleDownDelaySeconds`")?;
    forbid(!options["steps"].is_null() && !options["steps"].is_array(), "/steps", "`steps` must be a list")?;
    for (index, step) in items(options, "/steps").enumerate() {
        validate_step(step, options).map_err(|mistake| mistake.below(&format!("/steps/{index}")))?;
    }
    Ok(())
}

fn validate_step(step: &Value, options: &Value) -> Result<(), Mistake> {
    let count = |actions: &[&str]| actions.iter().filter(|action| !step[action].is_null()).count();
    let is_ambiguous = count(&ACTIONS) == 0 || count(&EXCLUSIVE_ACTIONS) > 1;
    forbid(is_ambiguous, "", "a step needs exactly one action, such as `setWeight: 20` or `pause: {}`")?;
    forbid(count(&ROUTER_ACTIONS) > 0 && options["trafficRouting"].is_null(), "", "this step needs `trafficRouting`")?;
    let (weight, max) = (&step["setWeight"], max_weight(options));
    let is_out_of_range = !weight.is_null() && weight.as_u64().is_none_or(|weight| weight > max);
    forbid(is_out_of_range, "/setWeight", &format!("`setWeight` must be a whole number from 0 to {max}"))?;
    let pause = &step["pause"];
    forbid(!pause.is_null() && !pause.is_object(), "/pause", "`pause` must be a mapping, such as `{duration: 10m}`")?;
    let is_malformed = !pause["duration"].is_null() && pause_duration(&pause["duration"]).is_none();
    forbid(is_malformed, "/pause/duration", "`duration` must be a number of seconds, or have the unit s, m or h")
}

fn is_name(value: &Value) -> bool {
    value.as_str().is_some_and(|name| !name.is_empty())
}

fn forbid(is_wrong: bool, pointer: &str, message: &str) -> Result<(), Mistake> {
    if is_wrong { Err(Mistake { pointer: pointer.to_owned(), message: message.to_owned() }) } else { Ok(()) }
}
