//! The strategy of an Argo Rollout: its steps, its Services, and how many users a new version reaches.

use std::collections::BTreeSet;
use std::time::Duration;

/// The label that Argo Rollouts adds to pods. The controller also adds the label to a Service's selector, to switch
/// that Service between versions.
pub const ROLLOUT_HASH_LABEL: &str = "rollouts-pod-template-hash";
/// The traffic router that sets the weights of HTTPRoutes.
pub const GATEWAY_PLUGIN: &str = "argoproj-labs/gatewayAPI";
/// The default of `scaleDownDelaySeconds`.
const SCALE_DOWN_DELAY: Duration = Duration::from_secs(30);

/// The strategy of an Argo Rollout.
#[derive(Debug, Clone)]
pub struct Rollout {
    /// How traffic moves to a new version.
    pub method: Method,
    /// The other fields of `strategy.canary` or `strategy.blueGreen`.
    pub options: RolloutOptions,
    /// The steps, except `setHeaderRoute` and `setMirrorRoute`, which do not affect ordinary requests. A blue-green
    /// strategy has at most one step: the wait before its promotion.
    pub steps: Vec<CanaryStep>,
}

/// The settings of a strategy.
#[derive(Debug, Clone)]
pub struct RolloutOptions {
    /// The Services that the strategy names. Each pair has the field's JSON pointer and the Service's name. The pointer
    /// is relative to [`Rollout::pointer`].
    pub services: Vec<(&'static str, String)>,
    /// The keys of the labels that the controller adds to pods.
    pub phase_labels: BTreeSet<String>,
    /// The HTTPRoutes in which [`GATEWAY_PLUGIN`] sets weights; `None` without that plugin.
    pub http_routes: Option<BTreeSet<String>>,
    /// `scaleDownDelaySeconds`.
    pub scale_down_delay: Option<Duration>,
    /// `previewReplicaCount`.
    pub preview_replicas: Option<i32>,
    /// Whether an analysis runs outside the steps.
    pub has_analysis: bool,
    /// Whether a step starts an experiment.
    pub has_experiment: bool,
    /// Whether `antiAffinity` keeps the versions apart.
    pub has_anti_affinity: bool,
    /// Whether `pingPong` is set, so that two Services take turns as the stable Service.
    pub has_ping_pong: bool,
    /// `dynamicStableScale`.
    pub has_dynamic_stable_scale: bool,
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
    /// `setCanaryScale`.
    Scale(CanaryScale),
    /// The rollout waits.
    Wait(Gate),
}

/// How many pods the new version gets. This number can be independent of its share of the requests.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CanaryScale {
    /// A fixed number of pods.
    Pods(i32),
    /// A percentage of the replicas.
    Weight(u64),
    /// The share of the pods equals the share of the requests.
    LikeTraffic,
}

/// What a Rollout waits for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Gate {
    /// The end of a timed pause.
    Timer(Duration),
    /// A manual promotion, by a person or a pipeline.
    Promotion,
    /// The result of an analysis, an experiment or a plugin.
    Analysis,
}

/// A point at which a Rollout waits, before the new version has reached all users.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Exposure {
    /// The weight of the new version, in percent.
    pub percent: u64,
    /// What the Rollout waits for.
    pub gate: Gate,
}

impl Rollout {
    /// Returns the JSON pointer of `strategy.canary` or `strategy.blueGreen`.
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

    fn name_at(&self, pointer: &str) -> Option<&str> {
        self.options.services.iter().find(|(own, _)| *own == pointer).map(|(_, name)| name.as_str())
    }

    /// Whether a rollout ends by switching a Service to a complete set of new pods. All old pods run until then.
    #[must_use]
    pub fn switches_service(&self) -> bool {
        self.method != Method::Canary
    }

    /// Returns how long the old pods keep running after their Service has been switched.
    #[must_use]
    pub fn scale_down_delay(&self) -> Duration {
        self.options.scale_down_delay.unwrap_or(if self.switches_service() { SCALE_DOWN_DELAY } else { Duration::ZERO })
    }

    /// Returns what the steps wait for.
    pub fn gates(&self) -> impl Iterator<Item = Gate> + Clone {
        self.steps.iter().filter_map(|step| if let CanaryStep::Wait(gate) = step { Some(*gate) } else { None })
    }

    /// Whether an analysis can abort a rollout.
    #[must_use]
    pub fn has_analysis(&self) -> bool {
        self.options.has_analysis || self.gates().any(|gate| gate == Gate::Analysis)
    }

    /// Returns where a rollout is waiting once it has spent a total of `time` in pauses. Returns `None` if the new
    /// version has reached all users by then.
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
