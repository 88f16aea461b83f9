//! Tests of detection. Each case compares all detected settings.

use serde_json::json;

use super::*;

fn detected(route: Option<&Value>, service: &Value, related: &[&Value]) -> Value {
    json!(detect(route, service, related))
}

fn ingress(class: &str, annotations: Value) -> Value {
    json!({"kind": "Ingress", "metadata": {"annotations": annotations}, "spec": {"ingressClassName": class}})
}

fn service(service_type: &str, annotations: Value) -> Value {
    json!({"metadata": {"name": "web", "annotations": annotations}, "spec": {"type": service_type}})
}

#[test]
fn class_names_select_profiles() {
    for (class, profile) in [
        ("nginx-internal", Some("ingress-nginx")),
        ("nginx-nlb", Some("ingress-nginx")),
        ("traefik", Some("traefik")),
        ("eg", Some("envoy")),
        ("cilium", Some("envoy")),
        ("alb", Some("aws-alb")),
        ("gke-l7-global-external-managed", Some("gce")),
        ("azure-alb-external", None),
        ("legacy", None),
    ] {
        let gateway = json!({"kind": "Gateway", "metadata": {"name": "g"}, "spec": {"gatewayClassName": class}});
        let route = json!({"kind": "HTTPRoute", "spec": {"parentRefs": [{"name": "g"}]}});
        for route in [route, ingress(class, json!({}))] {
            let settings = detected(Some(&route), &json!({}), &[&gateway]);
            assert_eq!(settings["profile"].as_str(), profile, "{route}");
        }
    }
}

#[test]
fn class_object_beats_class_name_and_annotations() {
    let route = ingress("public", json!({"nginx.ingress.kubernetes.io/service-upstream": "true"}));
    let class = |name| json!({"kind": "IngressClass", "metadata": {"name": "public"}, "spec": {"controller": name}});
    let with = |related: &[&Value]| detected(Some(&route), &json!({}), related);
    assert_eq!(with(&[]), json!({"profile": "ingress-nginx", "targets": "service"}));
    assert_eq!(with(&[&class("traefik.io/ingress-controller")]), json!({"profile": "traefik"}));
    assert_eq!(with(&[&class("example.com/own")]), Value::Null);
}

#[test]
fn alb_target_type_decides_whether_its_delays_apply() {
    let attributes = "stickiness.enabled=true, deregistration_delay.timeout_seconds=30";
    let route = ingress("alb", json!({"alb.ingress.kubernetes.io/target-group-attributes": attributes}));
    let with = |service: Value| detected(Some(&route), &service, &[]);
    let to_pods = json!({"profile": "aws-alb", "drainTimeout": "30s"});
    assert_eq!(with(service("NodePort", json!({}))), json!({"profile": "aws-alb", "targets": "service"}));
    assert_eq!(with(service("NodePort", json!({"alb.ingress.kubernetes.io/target-type": "ip"}))), to_pods);
    assert_eq!(with(service("ClusterIP", json!({}))), to_pods);
}

#[test]
fn load_balancers_are_found_without_a_route() {
    let nlb = json!({"service.beta.kubernetes.io/aws-load-balancer-type": "nlb-ip"});
    assert_eq!(detected(None, &service("LoadBalancer", nlb.clone()), &[]), json!({"profile": "aws-nlb"}));
    assert_eq!(detected(None, &service("ClusterIP", nlb), &[]), Value::Null);

    let binding = json!({"kind": "TargetGroupBinding", "spec": {"serviceRef": {"name": "web"}}});
    let labels = json!({"elbv2.k8s.aws/pod-readiness-gate-inject": "enabled"});
    let namespace = json!({"kind": "Namespace", "metadata": {"name": "shop", "labels": labels}});
    let settings = detected(None, &service("ClusterIP", json!({})), &[&binding, &namespace]);
    assert_eq!(settings, json!({"profile": "aws-alb", "readinessGates": true}));

    let mut neg = json!({"cloud.google.com/neg": r#"{"ingress": true}"#});
    assert_eq!(detected(None, &service("ClusterIP", neg.clone()), &[]), Value::Null);
    neg["cloud.google.com/backend-config"] = json!(r#"{"default": "c"}"#);
    let spec = json!({"connectionDraining": {"drainingTimeoutSec": 45}});
    let config = json!({"kind": "BackendConfig", "metadata": {"name": "c"}, "spec": spec});
    let settings = detected(None, &service("ClusterIP", neg), &[&config]);
    assert_eq!(settings, json!({"profile": "gce", "drainTimeout": "45s"}));
}

#[test]
fn envoy_retries_only_with_a_policy() {
    let route = json!({"kind": "HTTPRoute", "metadata": {"name": "web"}, "spec": {"parentRefs": [{"name": "eg"}]}});
    let spec = json!({"targetRefs": [{"kind": "HTTPRoute", "name": "web"}], "retry": {}});
    let policy = json!({"kind": "BackendTrafficPolicy", "spec": spec});
    assert_eq!(detected(Some(&route), &json!({}), &[]), json!({"profile": "envoy"}));
    assert_eq!(detected(Some(&route), &json!({}), &[&policy]), json!({"profile": "envoy", "tries": 3}));
}

#[test]
fn retry_conditions_decide_whether_sent_requests_are_retried() {
    let retries = |route, policy| detect(Some(&route), &json!({}), &[&policy]).unwrap().resolve().retries_sent_requests;
    for (class, expected) in [("nginx", true), ("istio", false), ("traefik", false)] {
        assert_eq!(retries(ingress(class, json!({})), Value::Null), expected, "{class}");
    }
    for (condition, expected) in [("reset", true), ("5xx", true), ("reset-before-request", false)] {
        let contour = ingress("contour", json!({"projectcontour.io/retry-on": format!("cancelled, {condition}")}));
        assert_eq!(retries(contour, Value::Null), expected, "{condition}");
        let route = json!({"kind": "HTTPRoute", "spec": {"parentRefs": [{"name": "eg"}]}});
        let spec = json!({"targetRef": {"kind": "HTTPRoute"}, "retry": {"retryOn": {"triggers": [condition]}}});
        assert_eq!(retries(route, json!({"kind": "BackendTrafficPolicy", "spec": spec})), expected, "{condition}");
    }
}

#[test]
fn options_of_the_aws_controller_imply_an_nlb() {
    for (option, value, class, expected) in [
        ("nlb-target-type", "ip", "", json!({"profile": "aws-nlb"})),
        ("scheme", "internal", "", json!({"profile": "aws-nlb", "targets": "service"})),
        ("nlb-target-type", "ip", "example.com/own", Value::Null),
        ("internal", "true", "", Value::Null),
    ] {
        let key = format!("service.beta.kubernetes.io/aws-load-balancer-{option}");
        let mut service = service("LoadBalancer", json!({key: value}));
        service["spec"]["loadBalancerClass"] = class.into();
        assert_eq!(detected(None, &service, &[]), expected, "{service}");
    }
}

#[test]
fn gke_sends_to_pods_unless_the_service_declines() {
    let route = ingress("", json!({"kubernetes.io/ingress.class": "gce"}));
    let with = |annotations| detected(Some(&route), &service("NodePort", annotations), &[]);
    assert_eq!(with(json!({})), json!({"profile": "gce"}));
    assert_eq!(with(json!({"cloud.google.com/neg": r#"{"ingress": false}"#}))["targets"], "service");
}

#[test]
fn target_type_of_the_class_beats_the_annotation() {
    let route = ingress("public", json!({"alb.ingress.kubernetes.io/target-type": "instance"}));
    let spec = json!({"controller": "ingress.k8s.aws/alb", "parameters": {"name": "pods"}});
    let class = json!({"kind": "IngressClass", "metadata": {"name": "public"}, "spec": spec});
    let parameters = json!({"kind": "IngressClassParams", "metadata": {"name": "pods"}, "spec": {"targetType": "ip"}});
    let related = [&class, &parameters];
    assert_eq!(detected(Some(&route), &service("NodePort", json!({})), &related), json!({"profile": "aws-alb"}));
    assert_eq!(refusal(&route, "", &service("ClusterIP", json!({})), &related), None);
}

#[test]
fn each_controller_refuses_only_what_it_cannot_serve() {
    let none = json!({});
    let gce = json!({"kubernetes.io/ingress.class": "gce"});
    let instance = json!({"alb.ingress.kubernetes.io/target-type": "instance"});
    let regex = json!({"nginx.ingress.kubernetes.io/use-regex": "true"});
    for (class, annotations, path, path_type, service_type, expected) in [
        ("gce", &none, "/", "Prefix", "ClusterIP", Some(Refusal::ClassField("gce".into()))),
        ("gce", &gce, "/", "Prefix", "ClusterIP", None),
        ("alb", &instance, "/", "Prefix", "ClusterIP", Some(Refusal::NoNodePort)),
        ("alb", &instance, "/", "Prefix", "NodePort", None),
        ("alb", &none, "/", "Prefix", "ClusterIP", None),
        ("public", &instance, "/", "Prefix", "ClusterIP", None),
        ("nginx", &regex, "/(.*)", "Prefix", "ClusterIP", Some(Refusal::PathType("/(.*)".into()))),
        ("nginx", &regex, "/(.*)", "ImplementationSpecific", "ClusterIP", None),
        ("nginx", &regex, "/.well-known/a_b", "Exact", "ClusterIP", None),
        ("nginx", &none, "/(.*)", "Prefix", "ClusterIP", None),
        ("traefik", &regex, "/(.*)", "Prefix", "ClusterIP", None),
    ] {
        let mut route = ingress(class, annotations.clone());
        route["spec"]["rules"] = json!([{"http": {"paths": [{"path": path, "pathType": path_type}]}}]);
        let found = refusal(&route, "/spec/rules/0/http/paths/0/backend", &service(service_type, json!({})), &[]);
        assert_eq!(found, expected, "{route} {service_type}");
    }
}
