//! Reads the strategy of an Argo Rollout.

use std::time::Duration;

use serde_json::Value;
use squall_api::duration;
use squall_manifest_files::change::escape;
use squall_workload::content::json::{field, items, string_map, text};

use crate::rollout::{CanaryScale, CanaryStep, GATEWAY_PLUGIN, Gate, Method, Rollout, RolloutOptions};

/// The strategy fields that name a Service.
const SERVICE_FIELDS: [&str; 6] = [
    "/activeService",
    "/stableService",
    "/previewService",
    "/canaryService",
    "/pingPong/pingService",
    "/pingPong/pongService",
];
/// The strategy fields that add temporary labels to pods, for example while the pods are canaries.
const PHASE_METADATA: [&str; 4] = ["activeMetadata", "canaryMetadata", "previewMetadata", "stableMetadata"];
const ANALYSIS_FIELDS: [&str; 3] = ["analysis", "postPromotionAnalysis", "prePromotionAnalysis"];

/// Reads a valid `spec.strategy`.
pub(super) fn read(strategy: &Value) -> Rollout {
    if let Some(options) = strategy.get("blueGreen").filter(|options| options.is_object()) {
        let analysis = options["prePromotionAnalysis"].is_object().then_some(Gate::Analysis);
        let timer = options["autoPromotionSeconds"].as_u64().filter(|seconds| *seconds > 0);
        let manual = (options["autoPromotionEnabled"] == false).then_some(Gate::Promotion);
        let gate = manual.or(analysis).or(timer.map(|seconds| Gate::Timer(Duration::from_secs(seconds))));
        let steps = Vec::from_iter(gate.map(CanaryStep::Wait));
        return Rollout { method: Method::BlueGreen, options: read_options(options), steps };
    }
    let options = &strategy["canary"];
    let method = if options["trafficRouting"].is_object() { Method::RoutedCanary } else { Method::Canary };
    let steps = items(options, "/steps").filter_map(|step| read_step(step, max_weight(options))).collect();
    Rollout { method, options: read_options(options), steps }
}

fn read_options(options: &Value) -> RolloutOptions {
    let services = SERVICE_FIELDS.into_iter().map(|pointer| (pointer, text(options, pointer).to_owned()));
    let labels = PHASE_METADATA.iter().flat_map(|phase| string_map(&options[phase], "/labels").into_keys());
    let plugin = options.pointer(&format!("/trafficRouting/plugins/{}", escape(GATEWAY_PLUGIN)));
    let http_routes = plugin.filter(|plugin| !plugin.is_null()).map(|plugin| {
        let listed = items(plugin, "/httpRoutes").map(|route| text(route, "/name"));
        listed.chain(plugin["httpRoute"].as_str()).map(str::to_owned).collect()
    });
    RolloutOptions {
        services: services.filter(|(_, name)| !name.is_empty()).collect(),
        phase_labels: labels.collect(),
        http_routes,
        scale_down_delay: options["scaleDownDelaySeconds"].as_u64().map(Duration::from_secs),
        preview_replicas: field(options, "/previewReplicaCount"),
        has_analysis: ANALYSIS_FIELDS.iter().any(|name| options[name].is_object()),
        has_experiment: items(options, "/steps").any(|step| step["experiment"].is_object()),
        has_anti_affinity: options["antiAffinity"].is_object(),
        has_ping_pong: options["pingPong"].is_object(),
        has_dynamic_stable_scale: field(options, "/dynamicStableScale"),
    }
}

/// Reads a valid step. Returns `None` for `setHeaderRoute` and `setMirrorRoute`, which do not affect ordinary requests.
fn read_step(step: &Value, max_weight: u64) -> Option<CanaryStep> {
    if let Some(weight) = step["setWeight"].as_u64() {
        Some(CanaryStep::Weight(weight.saturating_mul(100).div_ceil(max_weight)))
    } else if step["setCanaryScale"].is_object() {
        let pods = field::<Option<i32>>(step, "/setCanaryScale/replicas").map(CanaryScale::Pods);
        let weight = step["setCanaryScale"]["weight"].as_u64().map(CanaryScale::Weight);
        Some(CanaryStep::Scale(pods.or(weight).unwrap_or(CanaryScale::LikeTraffic)))
    } else if step["pause"].is_object() {
        Some(CanaryStep::Wait(pause_duration(&step["pause"]["duration"]).map_or(Gate::Promotion, Gate::Timer)))
    } else {
        let waits = ["analysis", "experiment", "plugin"].iter().any(|name| step[name].is_object());
        waits.then_some(CanaryStep::Wait(Gate::Analysis))
    }
}

/// Returns the weight that means 100% of the requests.
pub(super) fn max_weight(canary: &Value) -> u64 {
    canary["trafficRouting"]["maxTrafficWeight"].as_u64().unwrap_or(100).max(1)
}

/// Parses the duration of a pause: a number of seconds, or a text such as `10m`.
pub(super) fn pause_duration(value: &Value) -> Option<Duration> {
    let seconds = value.as_u64().or_else(|| value.as_str()?.parse().ok());
    seconds.map(Duration::from_secs).or_else(|| duration::parse(value.as_str()?).ok())
}
