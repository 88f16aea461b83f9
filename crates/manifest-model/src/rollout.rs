//! The strategy of an Argo Rollout: its steps, its Services, and how many users a new version reaches.

use std::collections::BTreeSet;
use std::time::Duration;

use serde_json::Value;
use squall_api::duration;

use super::object::items;

/// The label that Argo Rollouts adds to pods, and to the selectors of the Services that it switches.
pub const ROLLOUT_HASH_LABEL: &str = "rollouts-pod-template-hash";
/// The traffic router that sets the weights of HTTPRoutes.
pub const GATEWAY_PLUGIN: &str = "argoproj-labs/gatewayAPI";
/// The fields of a strategy with labels that pods have only in one phase.
const PHASE_METADATA: [&str; 4] = ["activeMetadata", "canaryMetadata", "previewMetadata", "stableMetadata"];
/// The default of `scaleDownDelaySeconds`.
const SCALE_DOWN_DELAY: Duration = Duration::from_secs(30);

/// The strategy of an Argo Rollout.
#[derive(Debug, Clone)]
pub struct Rollout {
    /// How traffic moves to a new version.
    pub method: Method,
    /// The content of `strategy.canary` or `strategy.blueGreen`.
    pub options: Value,
    /// The steps that affect ordinary requests. Blue-green has only the gates before its promotion.
    pub steps: Vec<CanaryStep>,
}

/// How a Rollout moves traffic to a new version.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Method {
    /// The new version gets a share of the pods.
    Canary,
    /// A traffic router gives the new version a share of the requests.
    RoutedCanary,
    /// A Service switches to a complete set of new pods.
    BlueGreen,
}

/// A step of a Rollout.
#[derive(Debug, Clone, PartialEq)]
pub enum CanaryStep {
    /// `setWeight`, in percent.
    Weight(u64),
    /// The content of `setCanaryScale`.
    Scale(Value),
    /// The rollout waits.
    Wait(Gate),
}

/// What a Rollout waits for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Gate {
    /// The end of a timed pause.
    Timer(Duration),
    /// A person or a pipeline.
    Promotion,
    /// The result of an analysis, an experiment or a plugin.
    Analysis,
}

/// Where a Rollout holds a new version back from some of its users.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Exposure {
    /// The weight of the new version, in percent.
    pub percent: u64,
    /// What the Rollout waits for.
    pub gate: Gate,
}

impl Rollout {
    /// Reads a valid `spec.strategy`.
    pub(super) fn new(strategy: &Value) -> Self {
        if let Some(options) = strategy.get("blueGreen").filter(|options| options.is_object()) {
            let analysis = options["prePromotionAnalysis"].is_object().then_some(Gate::Analysis);
            let timer = options["autoPromotionSeconds"].as_u64().filter(|seconds| *seconds > 0);
            let manual = (options["autoPromotionEnabled"] == false).then_some(Gate::Promotion);
            let gate = manual.or(analysis).or(timer.map(|seconds| Gate::Timer(Duration::from_secs(seconds))));
            let steps = Vec::from_iter(gate.map(CanaryStep::Wait));
            return Self { method: Method::BlueGreen, options: options.clone(), steps };
        }
        let options = &strategy["canary"];
        let method = if options["trafficRouting"].is_object() { Method::RoutedCanary } else { Method::Canary };
        let steps = items(options, "/steps").filter_map(|step| CanaryStep::new(step, max_weight(options))).collect();
        Self { method, options: options.clone(), steps }
    }

    /// Returns the JSON pointer of [`Rollout::options`].
    #[must_use]
    pub const fn pointer(&self) -> &'static str {
        match self.method {
            Method::Canary | Method::RoutedCanary => "/spec/strategy/canary",
            Method::BlueGreen => "/spec/strategy/blueGreen",
        }
    }

    /// Returns the Service that selects only the released version.
    #[must_use]
    pub fn stable_service(&self) -> Option<&str> {
        self.name_at("/activeService").or_else(|| self.name_at("/stableService"))
    }

    /// Returns the Service that selects only the newest version.
    #[must_use]
    pub fn preview_service(&self) -> Option<&str> {
        self.name_at("/previewService").or_else(|| self.name_at("/canaryService"))
    }

    /// Returns the name at a JSON pointer of the options, unless it is empty.
    #[must_use]
    pub fn name_at(&self, pointer: &str) -> Option<&str> {
        self.options.pointer(pointer)?.as_str().filter(|name| !name.is_empty())
    }

    /// Whether a rollout keeps all old pods until a complete set of new pods runs, and then switches a Service to it.
    #[must_use]
    pub fn switches_service(&self) -> bool {
        self.method != Method::Canary
    }

    /// Returns how long the old pods keep running after their Service has been switched.
    #[must_use]
    pub fn scale_down_delay(&self) -> Duration {
        let stated = self.options["scaleDownDelaySeconds"].as_u64().map(Duration::from_secs);
        stated.unwrap_or(if self.switches_service() { SCALE_DOWN_DELAY } else { Duration::ZERO })
    }

    /// Returns the keys of the labels that the controller adds to pods.
    #[must_use]
    pub fn phase_labels(&self) -> BTreeSet<&str> {
        let labels = PHASE_METADATA.iter().filter_map(|field| self.options[field]["labels"].as_object());
        labels.flat_map(|labels| labels.keys().map(String::as_str)).collect()
    }

    /// Returns what the steps wait for.
    pub fn gates(&self) -> impl Iterator<Item = Gate> + Clone {
        self.steps.iter().filter_map(|step| if let CanaryStep::Wait(gate) = step { Some(*gate) } else { None })
    }

    /// Whether an analysis can abort a rollout.
    #[must_use]
    pub fn has_analysis(&self) -> bool {
        let fields = ["analysis", "postPromotionAnalysis", "prePromotionAnalysis"];
        fields.iter().any(|field| self.options[field].is_object()) || self.gates().any(|gate| gate == Gate::Analysis)
    }

    /// Returns where a rollout is after its pauses have lasted for `time`; `None` if it has reached all users.
    #[must_use]
    pub fn exposure_after(&self, mut time: Duration) -> Option<Exposure> {
        let mut percent = 0;
        for step in &self.steps {
            match step {
                CanaryStep::Weight(weight) => percent = percent.max(*weight),
                CanaryStep::Scale(_) => {}
                CanaryStep::Wait(Gate::Timer(pause)) if *pause < time => time -= *pause,
                CanaryStep::Wait(gate) => return (percent < 100).then_some(Exposure { percent, gate: *gate }),
            }
        }
        None
    }
}

impl CanaryStep {
    /// Reads a valid step. Returns `None` for the steps that add routes for marked or mirrored requests.
    fn new(step: &Value, max_weight: u64) -> Option<Self> {
        if let Some(weight) = step["setWeight"].as_u64() {
            Some(Self::Weight(weight.saturating_mul(100).div_ceil(max_weight)))
        } else if step["setCanaryScale"].is_object() {
            Some(Self::Scale(step["setCanaryScale"].clone()))
        } else if step["pause"].is_object() {
            Some(Self::Wait(pause_duration(&step["pause"]["duration"]).map_or(Gate::Promotion, Gate::Timer)))
        } else {
            let waits = ["analysis", "experiment", "plugin"].iter().any(|field| step[field].is_object());
            waits.then_some(Self::Wait(Gate::Analysis))
        }
    }
}

/// Returns the weight that stands for all requests.
pub(super) fn max_weight(canary: &Value) -> u64 {
    canary["trafficRouting"]["maxTrafficWeight"].as_u64().unwrap_or(100).max(1)
}

/// Parses the duration of a pause: a number of seconds, or a text such as `10m`.
pub(super) fn pause_duration(value: &Value) -> Option<Duration> {
    let seconds = value.as_u64().or_else(|| value.as_str()?.parse().ok());
    seconds.map(Duration::from_secs).or_else(|| duration::parse(value.as_str()?).ok())
}
