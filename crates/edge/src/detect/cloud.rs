//! Reads the settings of the load balancers of AWS and Google Cloud.

use std::time::Duration;

use serde_json::Value;

use super::class::ingress_class;
use crate::json::{annotation, find, kind, name, namespace, number, of_kind, stated, text};
use crate::profile::{AWS_REGISTRATION, ProfileName, Targets};
use crate::settings::Settings;

const DEREGISTRATION_DELAY: &str = "deregistration_delay.timeout_seconds";
const NEG: &str = "cloud.google.com/neg";
/// The options of a Service that show that the AWS Load Balancer Controller is installed.
const CONTROLLER_OPTIONS: [&str; 4] = ["nlb-target-type", "scheme", "attributes", "target-group-attributes"];

/// Returns the load balancer that reaches a Service without a route.
pub fn of_service(service: &Value, related: &[&Value]) -> Option<Settings> {
    let class = text(service, "/spec/loadBalancerClass");
    // The controller's webhook gives its class to each new Service that has none.
    let gets_class = class.is_empty() && CONTROLLER_OPTIONS.iter().any(|name| nlb_option(service, name).is_some());
    let is_nlb = gets_class
        || matches!(nlb_option(service, "type"), Some("nlb" | "nlb-ip" | "external"))
        || ["service.k8s.aws/nlb", "eks.amazonaws.com/nlb"].contains(&class);
    if is_nlb && text(service, "/spec/type") == "LoadBalancer" {
        return Some(nlb(service, related));
    }
    // GKE adds `{"ingress": true}` to Services by itself, so that alone does not show that a load balancer exists.
    let is_standalone_neg = json_annotation(service, NEG).get("exposed_ports").is_some();
    if is_standalone_neg || (has_ingress_neg(service) && backend_config_name(service).is_some()) {
        return Some(gce(None, service, related));
    }
    of_target_group_binding(service, related)
}

/// A TargetGroupBinding does not say which kind of load balancer uses it, so this assumes an ALB.
pub fn of_target_group_binding(service: &Value, related: &[&Value]) -> Option<Settings> {
    let bindings = of_kind(related, "TargetGroupBinding", namespace(service));
    let binding = bindings.into_iter().find(|binding| text(binding, "/spec/serviceRef/name") == name(service))?;
    Some(aws(Settings::of(ProfileName::AwsAlb), text(binding, "/spec/targetType"), service, related))
}

pub fn alb(route: &Value, service: &Value, related: &[&Value]) -> Settings {
    let option = |name| alb_option(route, service, name);
    let interval = option("healthcheck-interval-seconds").and_then(seconds);
    let settings = Settings {
        registration_delay: interval.map(|interval| AWS_REGISTRATION.saturating_add(interval)),
        drain_timeout: attribute(option("target-group-attributes"), DEREGISTRATION_DELAY).and_then(seconds),
        request_timeout: attribute(option("load-balancer-attributes"), "idle_timeout.timeout_seconds")
            .and_then(seconds),
        ..Settings::of(ProfileName::AwsAlb)
    };
    aws(settings, alb_target_type(route, service, related).unwrap_or_default(), service, related)
}

/// Returns the stated target type. That of the class's IngressClassParams overrides the annotations.
pub fn alb_target_type<'a>(route: &'a Value, service: &'a Value, related: &[&'a Value]) -> Option<&'a str> {
    let of_class = || {
        let class = ingress_class(route, related).filter(|_| kind(route) == "Ingress")?;
        stated(find(related, "IngressClassParams", "", text(class, "/spec/parameters/name"))?, "/spec/targetType")
    };
    of_class().or_else(|| alb_option(route, service, "target-type"))
}

pub fn nlb(service: &Value, related: &[&Value]) -> Settings {
    let option = |name| nlb_option(service, name);
    let interval = option("healthcheck-interval").and_then(seconds);
    let threshold = option("healthcheck-healthy-threshold").and_then(|count| count.parse().ok());
    let checks = interval.unwrap_or(Duration::from_secs(10)).saturating_mul(threshold.unwrap_or(3));
    // An NLB leaves established connections open, unless it is told to terminate them.
    let attributes = option("target-group-attributes");
    let terminates = attribute(attributes, "deregistration_delay.connection_termination.enabled") == Some("true");
    let delay = attribute(attributes, DEREGISTRATION_DELAY).and_then(seconds).unwrap_or(Duration::from_secs(300));
    let settings = Settings {
        registration_delay: (interval.is_some() || threshold.is_some())
            .then(|| AWS_REGISTRATION.saturating_add(checks)),
        drain_timeout: terminates.then_some(delay),
        ..Settings::of(ProfileName::AwsNlb)
    };
    let target_type = if option("type") == Some("nlb-ip") { Some("ip") } else { option("nlb-target-type") };
    aws(settings, target_type.unwrap_or_default(), service, related)
}

/// Applies the target type. The default is `instance`, but that needs a node port, so a Service without one must be
/// behind a controller whose default is `ip`.
fn aws(settings: Settings, target_type: &str, service: &Value, related: &[&Value]) -> Settings {
    if target_type == "instance" || (target_type != "ip" && has_node_port(service)) {
        return through_service(settings);
    }
    let injects_gates = |object: &Value| {
        let label = text(object, "/metadata/labels/elbv2.k8s.aws~1pod-readiness-gate-inject");
        label == "enabled" && ["", name(object)].contains(&namespace(service))
    };
    let has_gates = of_kind(related, "Namespace", "").into_iter().any(injects_gates);
    Settings { readiness_gates: has_gates.then_some(true), ..settings }
}

pub fn gce(route: Option<&Value>, service: &Value, related: &[&Value]) -> Settings {
    let config =
        backend_config_name(service).and_then(|name| find(related, "BackendConfig", namespace(service), &name));
    let policy = of_kind(related, "GCPBackendPolicy", namespace(service))
        .into_iter()
        .find(|policy| text(policy, "/spec/targetRef/name") == name(service));
    let options = config.and_then(|config| config.get("spec")).or_else(|| policy?.pointer("/spec/default"));
    let duration = |pointer| number(options?, pointer).filter(|seconds| *seconds > 0).map(Duration::from_secs);
    let settings = Settings {
        drain_timeout: duration("/connectionDraining/drainingTimeoutSec"),
        request_timeout: duration("/timeoutSec"),
        ..Settings::of(ProfileName::Gce)
    };
    // Only an Ingress can use instance groups instead of network endpoint groups.
    let is_ingress = route.is_some_and(|route| kind(route) == "Ingress");
    // By default, GKE adds `{"ingress": true}` to a Service without the annotation.
    let declines_neg = annotation(service, NEG).is_some() && !has_ingress_neg(service);
    if is_ingress && has_node_port(service) && declines_neg { through_service(settings) } else { settings }
}

/// The load balancer registers nodes instead of pods, so its delays do not apply to a rollout.
fn through_service(settings: Settings) -> Settings {
    Settings { targets: Some(Targets::Service), registration_delay: None, drain_timeout: None, ..settings }
}

pub fn has_ingress_neg(service: &Value) -> bool {
    json_annotation(service, NEG).get("ingress") == Some(&Value::Bool(true))
}

fn backend_config_name(service: &Value) -> Option<String> {
    ["cloud.google.com/backend-config", "beta.cloud.google.com/backend-config"].into_iter().find_map(|key| {
        let names = json_annotation(service, key);
        let name = names.get("default").or_else(|| names.get("ports")?.as_object()?.values().next())?;
        name.as_str().map(str::to_owned)
    })
}

pub fn has_node_port(service: &Value) -> bool {
    ["NodePort", "LoadBalancer"].contains(&text(service, "/spec/type"))
}

fn alb_option<'a>(route: &'a Value, service: &'a Value, name: &str) -> Option<&'a str> {
    let key = format!("alb.ingress.kubernetes.io/{name}");
    annotation(service, &key).or_else(|| annotation(route, &key))
}

fn nlb_option<'a>(service: &'a Value, name: &str) -> Option<&'a str> {
    annotation(service, &format!("service.beta.kubernetes.io/aws-load-balancer-{name}"))
}

fn json_annotation(object: &Value, key: &str) -> Value {
    annotation(object, key).and_then(|text| serde_json::from_str(text).ok()).unwrap_or_default()
}

/// Returns a value from a list such as `a=1, b=2`.
fn attribute<'a>(attributes: Option<&'a str>, wanted: &str) -> Option<&'a str> {
    let mut pairs = attributes?.split(',').filter_map(|pair| pair.split_once('='));
    pairs.find(|(key, _)| key.trim() == wanted).map(|(_, value)| value.trim())
}

fn seconds(text: &str) -> Option<Duration> {
    text.parse::<u32>().ok().map(|seconds| Duration::from_secs(seconds.into()))
}
