//! Tests of parsing routes. `table` tests which rule wins.

use std::time::Duration;

use serde_json::json;

use super::filter::{PathEdit, Redirect};
use super::pattern::Pattern;
use super::*;

fn ingress(annotations: Value, path: &str, path_type: &str, port: Value) -> Rule {
    let backend = json!({"service": {"name": "web", "port": port}});
    let rule = json!({"http": {"paths": [{"path": path, "pathType": path_type, "backend": backend}]}});
    let object = json!({"kind": "Ingress", "metadata": {"annotations": annotations}, "spec": {"rules": [rule]}});
    parse(&object, "shop").remove(0)
}

#[test]
fn sample_path_matches_its_rule() {
    let regex = json!({"nginx.ingress.kubernetes.io/use-regex": "true"});
    for (annotations, path, path_type, sample) in [
        (json!({}), "/", "Prefix", Some("/")),
        (json!({}), "/cart/", "Prefix", Some("/cart")),
        (json!({}), "/*", "ImplementationSpecific", Some("/")),
        (json!({}), "/a/", "Exact", Some("/a/")),
        (regex.clone(), "/api(/|$)(.*)", "ImplementationSpecific", Some("/api/")),
        (regex.clone(), "/(v1|v2)", "ImplementationSpecific", Some("/v1")),
        (regex.clone(), r"/users/\d+", "ImplementationSpecific", Some("/users/1")),
        (regex.clone(), "/(?!admin).*", "ImplementationSpecific", Some("/")),
        (regex, r"/(a)\1", "ImplementationSpecific", None),
    ] {
        let rule = ingress(annotations, path, path_type, json!({"number": 80}));
        assert_eq!(rule.sample_path.as_deref(), sample, "{path}");
        assert!(sample.is_none_or(|sample| rule.path.matches(sample)), "{path}");
    }
}

#[test]
fn lookahead_after_literal_text_is_evaluated() {
    for (source, matching, other) in [
        ("/(?!admin).*", "/cart", "/ADMIN/users"),
        (r"^/shop/((?!api(/|$)|\)).*)", "/shop/apis", "/shop/api"),
        (r"/(?=v\d)\w+", "/v2", "/va"),
    ] {
        let pattern = Pattern::nginx_regex(source);
        assert!(pattern.matches(matching) && !pattern.matches(other), "{source}");
    }
}

#[test]
fn alb_action_names_the_real_backends() {
    let action = r#"{"Type": "forward", "ForwardConfig": {"TargetGroups": [
        {"ServiceName": "blue", "ServicePort": "80", "Weight": 90}, {"serviceName": "green", "servicePort": "http"}]}}"#;
    let annotations = json!({"alb.ingress.kubernetes.io/actions.web": action});
    let rule = ingress(annotations, "/", "Prefix", json!({"name": "use-annotation"}));
    let backends: Vec<_> = rule.backends.iter().map(|b| (b.service.as_str(), b.port.clone(), b.weight)).collect();
    assert_eq!(backends, [("blue", BackendPort::Number(80), 90), ("green", BackendPort::Name("http".into()), 1)]);
    assert!(ingress(json!({}), "/", "Prefix", json!({"name": "use-annotation"})).backends.is_empty());
}

#[test]
fn http_route_yields_sample_request_timeout_and_pointers() {
    let route = json!({"kind": "HTTPRoute", "spec": {"hostnames": ["*.shop.example"], "rules": [{
        "matches": [{"path": {"value": "/cart"}, "method": "POST", "headers": [{"name": "X-Beta", "value": "1"}],
                     "queryParams": [{"name": "v", "value": "2"}]}],
        "timeouts": {"request": "0s", "backendRequest": "2s"},
        "retry": {"attempts": 2},
        "backendRefs": [{"kind": "Backend", "group": "other", "name": "x"}, {"name": "web", "port": 80}],
    }]}});
    let rule = parse(&route, "shop").remove(0);
    assert_eq!((rule.sample_host().as_str(), rule.sample_path.as_deref()), ("any.shop.example", Some("/cart?v=2")));
    assert_eq!((rule.sample_method.as_deref(), rule.sample_headers["x-beta"].as_str()), (Some("POST"), "1"));
    assert_eq!((rule.timeout, rule.tries), (Some(Duration::from_secs(2)), Some(3)));
    assert_eq!(rule.timeout_pointer.unwrap(), "/spec/rules/0/timeouts/backendRequest");
    assert_eq!((rule.backends.len(), rule.backends[0].pointer.as_str()), (1, "/spec/rules/0/backendRefs/1"));
}

#[test]
fn paths_are_rewritten() {
    for (edit, pattern, path, expected) in [
        (PathEdit::Prefix("/".into()), Pattern::elements("/api/"), "/api", "/"),
        (PathEdit::Prefix("/v2/".into()), Pattern::elements("/api"), "/api/cart", "/v2/cart"),
        (PathEdit::Template("/$2".into()), Pattern::nginx_regex("/api(/|$)(.*)"), "/API/cart", "/cart"),
        (PathEdit::Template("/$7$é$".into()), Pattern::nginx_regex("/"), "/a", "/$é$"),
    ] {
        assert_eq!(edit.apply(&pattern, path), expected);
    }
}

#[test]
fn redirect_keeps_port_unless_scheme_changes() {
    let redirect = Redirect { status: 302, scheme: None, host: Some("b".into()), port: None, path: None };
    let location = |redirect: &Redirect| redirect.location(&Pattern::elements(""), "a:40080", "/x");
    assert_eq!(location(&redirect), "http://b:40080/x");
    assert_eq!(location(&Redirect { scheme: Some("https".into()), ..redirect }), "https://b/x");
}

#[test]
fn malformed_and_huge_routes_are_bounded() {
    for kind in ["Ingress", "HTTPRoute", "GRPCRoute"] {
        let rules = parse(&json!({"kind": kind, "spec": {"rules": [7, null, {"matches": "x", "http": []}]}}), "");
        assert!(rules.iter().all(|rule| rule.backends.is_empty()));
    }
    let rules = vec![json!({"matches": vec![json!({}); 100]}); 100];
    let route = json!({"kind": "HTTPRoute", "spec": {"hostnames": vec!["a"; 100], "rules": rules}});
    assert_eq!(parse(&route, "").len(), MAX_RULES);
}

#[test]
fn long_strings_are_ignored() {
    for (length, count) in [(MAX_STRING, 1), (MAX_STRING + 1, 0)] {
        let text = "a".repeat(length);
        let annotations = json!({"nginx.ingress.kubernetes.io/rewrite-target": text});
        assert_eq!(ingress(annotations, "/", "Prefix", json!({"number": 80})).filters.len(), count);
        let route = json!({"kind": "HTTPRoute", "spec": {"hostnames": [text], "rules": [{}]}});
        assert_eq!(parse(&route, "").len(), count);
    }
}
