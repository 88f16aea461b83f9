//! Reads the settings of the proxies that run inside a cluster.

use std::time::Duration;

use serde_json::Value;
use squall_api::duration;

use crate::json::{annotation, kind, list, name, namespace, number, of_kind, text};
use crate::profile::{ProfileName, Targets};
use crate::settings::Settings;

/// Envoy's retry conditions that cover a connection which ends after the request was sent.
const RESET_CONDITIONS: [&str; 3] = ["5xx", "gateway-error", "reset"];

pub fn nginx(route: &Value) -> Settings {
    let option = |name: &str| annotation(route, &format!("nginx.ingress.kubernetes.io/{name}"));
    // Zero tries means no limit.
    let tries = option("proxy-next-upstream-tries").and_then(|tries| tries.parse().ok());
    let tries = tries.map(|tries| if tries == 0 { u32::MAX } else { tries });
    Settings {
        targets: (option("service-upstream") == Some("true")).then_some(Targets::Service),
        tries: if option("proxy-next-upstream") == Some("off") { Some(1) } else { tries },
        request_timeout: option("proxy-read-timeout").and_then(|text| text.parse().ok()).map(Duration::from_secs),
        ..Settings::of(ProfileName::IngressNginx)
    }
}

/// Reads Envoy Gateway's BackendTrafficPolicy and Contour's annotations.
pub fn envoy(route: &Value, related: &[&Value]) -> Settings {
    let policy_for = |wanted_kind: &str, wanted_name: &str, namespace: &str| {
        of_kind(related, "BackendTrafficPolicy", namespace).into_iter().find(|policy| {
            let mut targets = list(policy, "/spec/targetRefs").iter().chain(policy.pointer("/spec/targetRef"));
            targets.any(|target| text(target, "/kind") == wanted_kind && text(target, "/name") == wanted_name)
        })
    };
    let of_gateway = || {
        let mut parents = list(route, "/spec/parentRefs").iter();
        parents.find_map(|parent| policy_for("Gateway", text(parent, "/name"), text(parent, "/namespace")))
    };
    let policy = policy_for(kind(route), name(route), namespace(route)).or_else(of_gateway).unwrap_or(&Value::Null);
    let contour = |name: &str| annotation(route, &format!("projectcontour.io/{name}"));
    let retries = match policy.pointer("/spec/retry") {
        Some(retry) => Some(number::<u32>(retry, "/numRetries").unwrap_or(2)),
        None => contour("retry-on").map(|_| contour("num-retries").and_then(|text| text.parse().ok()).unwrap_or(1)),
    };
    let request_timeout = match contour("response-timeout") {
        Some("infinity" | "infinite") => Some(Duration::ZERO),
        timeout => duration::parse(timeout.unwrap_or(text(policy, "/spec/timeout/http/requestTimeout"))).ok(),
    };
    let triggers = list(policy, "/spec/retry/retryOn/triggers").iter().filter_map(Value::as_str);
    let mut conditions = triggers.chain(contour("retry-on").unwrap_or_default().split(','));
    Settings {
        retries_sent_requests: conditions.any(|condition| RESET_CONDITIONS.contains(&condition.trim())).then_some(true),
        tries: retries.map(|retries| retries.saturating_add(1)),
        request_timeout,
        ..Settings::of(ProfileName::Envoy)
    }
}

/// Istio configures Envoy with two retries and no timeout.
pub fn istio() -> Settings {
    Settings { tries: Some(3), request_timeout: Some(Duration::ZERO), ..Settings::of(ProfileName::Envoy) }
}

pub fn traefik(route: &Value, service: &Value, related: &[&Value]) -> Settings {
    let listed = annotation(route, "traefik.ingress.kubernetes.io/router.middlewares").unwrap_or_default();
    let filters = || list(route, "/spec/rules").iter().flat_map(|rule| list(rule, "/filters"));
    let is_used = |middleware: &&Value| {
        // An Ingress refers to a Middleware as `NAMESPACE-NAME@kubernetescrd`.
        listed.contains(&format!("{}-{}@kubernetescrd", namespace(middleware), name(middleware)))
            || filters().any(|filter| text(filter, "/extensionRef/name") == name(middleware))
    };
    let mut middlewares = of_kind(related, "Middleware", "").into_iter().filter(is_used);
    let is_native = annotation(service, "traefik.ingress.kubernetes.io/service.nativelb") == Some("true");
    Settings {
        targets: is_native.then_some(Targets::Service),
        tries: middlewares.find_map(|middleware| number(middleware, "/spec/retry/attempts")),
        ..Settings::of(ProfileName::Traefik)
    }
}
