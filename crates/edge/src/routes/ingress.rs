//! Parses an Ingress, with the annotations of ingress-nginx and the AWS Load Balancer Controller that affect routing.

use std::collections::BTreeSet;
use std::time::Duration;

use serde_json::Value;

use super::MAX_STRING;
use super::filter::{Filter, PathEdit, Redirect};
use super::pattern::Pattern;
use super::rule::{Backend, BackendPort, Canary, RouteKind, Rule};
use crate::json::{annotation_pointer, list, number, stated, text};

const NGINX: &str = "nginx.ingress.kubernetes.io";
const ALB_ACTIONS: &str = "alb.ingress.kubernetes.io/actions";

/// How the paths of a host are written.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Syntax {
    Plain,
    Regex,
}

/// Returns the rules of an Ingress. The paths of `regex_hosts` are regular expressions, whatever its own annotations.
pub fn rules<'a>(
    ingress: &'a Value,
    namespace: &'a str,
    regex_hosts: &'a BTreeSet<&str>,
) -> impl Iterator<Item = Rule> + 'a {
    let explicit = list(ingress, "/spec/rules").iter().enumerate().flat_map(move |(rule_index, entry)| {
        let host = text(entry, "/host");
        let syntax = if uses_regex(ingress) || regex_hosts.contains(host) { Syntax::Regex } else { Syntax::Plain };
        list(entry, "/http/paths").iter().enumerate().map(move |(path_index, path)| {
            let pointer = format!("/spec/rules/{rule_index}/http/paths/{path_index}/backend");
            let rule = Rule::new(RouteKind::Ingress, host, pattern(path, syntax), Vec::new());
            with_rewrite(with_backend(rule, ingress, namespace, &pointer), ingress)
        })
    });
    let default = ["/spec/defaultBackend", "/spec/backend"].into_iter().filter_map(move |pointer| {
        ingress.pointer(pointer).filter(|backend| backend.is_object())?;
        let rule = Rule { is_default: true, ..Rule::new(RouteKind::Ingress, "", Pattern::elements(""), Vec::new()) };
        Some(with_backend(rule, ingress, namespace, pointer))
    });
    explicit.chain(default).map(move |rule| with_canary(with_timeout(rule, ingress), ingress).with_samples())
}

/// Returns the keys of the routing annotations that are ignored because of their length.
pub fn long_annotations(ingress: &Value) -> impl Iterator<Item = &str> {
    let annotations = ingress.pointer("/metadata/annotations").and_then(Value::as_object).into_iter().flatten();
    let long = annotations.filter(|(_, value)| value.as_str().is_some_and(|value| value.len() > MAX_STRING));
    long.map(|(key, _)| key.as_str()).filter(|key| key.starts_with(NGINX) || key.starts_with(ALB_ACTIONS))
}

/// Returns an annotation, unless it is too long.
fn annotation<'a>(ingress: &'a Value, key: &str) -> Option<&'a str> {
    let value = ingress.pointer("/metadata/annotations")?.get(key)?.as_str()?;
    (value.len() <= MAX_STRING).then(|| value.trim())
}

fn nginx<'a>(ingress: &'a Value, name: &str) -> Option<&'a str> {
    annotation(ingress, &format!("{NGINX}/{name}")).filter(|value| !value.is_empty())
}

/// Returns whether an annotation makes ingress-nginx read the paths of an Ingress as regular expressions.
#[must_use]
pub fn uses_regex(ingress: &Value) -> bool {
    nginx(ingress, "use-regex") == Some("true") || nginx(ingress, "rewrite-target").is_some()
}

/// Returns the further names that ingress-nginx accepts for the hosts of an Ingress.
pub fn aliases(ingress: &Value) -> impl Iterator<Item = String> {
    nginx(ingress, "server-alias").into_iter().flat_map(|list| list.split(',')).map(|it| it.trim().to_ascii_lowercase())
}

fn pattern(entry: &Value, syntax: Syntax) -> Pattern {
    let path = stated(entry, "/path").unwrap_or("/");
    match (text(entry, "/pathType"), path.strip_suffix('*')) {
        ("Exact", _) => Pattern::Exact(path.to_owned()),
        _ if syntax == Syntax::Regex => Pattern::nginx_regex(path),
        // The load balancers of AWS and Google take `/images/*`.
        (_, Some(prefix)) => Pattern::Prefix(prefix.trim_end_matches('.').to_owned()),
        ("Prefix", None) => Pattern::elements(path),
        (_, None) => Pattern::Prefix(path.to_owned()),
    }
}

/// Adds the backend at `pointer`, in the form of `networking.k8s.io/v1` or of the versions before it.
fn with_backend(mut rule: Rule, ingress: &Value, namespace: &str, pointer: &str) -> Rule {
    let Some(backend) = ingress.pointer(pointer) else { return rule };
    let Some(service) = stated(backend, "/service/name").or_else(|| stated(backend, "/serviceName")) else {
        return rule;
    };
    let port = ["/service/port/number", "/service/port/name", "/servicePort"]
        .into_iter()
        .map(|field| port_at(backend, field))
        .find(|port| *port != BackendPort::Unset)
        .unwrap_or(BackendPort::Unset);
    if matches!(&port, BackendPort::Name(name) if name == "use-annotation") {
        return with_alb_action(rule, ingress, namespace, service);
    }
    let (namespace, service, pointer) = (namespace.to_owned(), service.to_owned(), pointer.to_owned());
    rule.backends.push(Backend { namespace, service, port, weight: 1, pointer });
    rule
}

fn port_at(value: &Value, pointer: &str) -> BackendPort {
    match (number(value, pointer), stated(value, pointer)) {
        (Some(0), _) | (None, None) => BackendPort::Unset,
        (Some(number), _) => BackendPort::Number(number),
        (None, Some(name)) => BackendPort::Name(name.to_owned()),
    }
}

fn with_alb_action(mut rule: Rule, ingress: &Value, namespace: &str, name: &str) -> Rule {
    let key = format!("{ALB_ACTIONS}.{name}");
    let action = annotation(ingress, &key).and_then(|text| serde_json::from_str(text).ok());
    let action = with_lower_case_keys(action.unwrap_or_default());
    match text(&action, "/type") {
        "forward" => {
            let groups = list(&action, "/forwardconfig/targetgroups").iter().filter_map(|group| {
                Some(Backend {
                    namespace: namespace.to_owned(),
                    service: stated(group, "/servicename")?.to_owned(),
                    port: port_at(group, "/serviceport"),
                    weight: number(group, "/weight").unwrap_or(1),
                    pointer: annotation_pointer(&key),
                })
            });
            rule.backends.extend(groups);
        }
        "fixed-response" => rule.filters.push(Filter::Respond {
            status: number(&action, "/fixedresponseconfig/statuscode").unwrap_or(503),
            body: text(&action, "/fixedresponseconfig/messagebody").to_owned(),
        }),
        "redirect" => {
            // A placeholder such as `#{host}` keeps that part of the request.
            let part =
                |name: &str| stated(&action, &format!("/redirectconfig/{name}")).filter(|part| !part.contains('#'));
            // The usual redirect to HTTPS matches every path, but applies only to the HTTP listener. This edge has one
            // listener for both, so the rule must not hide the others.
            rule.is_default = part("host").is_none() && part("path").is_none();
            rule.filters.push(Filter::Redirect(Redirect {
                status: if part("statuscode") == Some("HTTP_301") { 301 } else { 302 },
                scheme: part("protocol").map(str::to_ascii_lowercase),
                host: part("host").map(str::to_owned),
                port: number(&action, "/redirectconfig/port"),
                path: part("path").map(|path| PathEdit::Full(path.to_owned())),
            }));
        }
        _ => {}
    }
    rule
}

/// The controller reads its annotations with Go's JSON parser, which ignores the case of keys.
fn with_lower_case_keys(value: Value) -> Value {
    match value {
        Value::Object(fields) => {
            fields.into_iter().map(|(key, value)| (key.to_ascii_lowercase(), with_lower_case_keys(value))).collect()
        }
        Value::Array(items) => items.into_iter().map(with_lower_case_keys).collect(),
        other => other,
    }
}

fn with_rewrite(mut rule: Rule, ingress: &Value) -> Rule {
    // A target that equals the path changes nothing in ingress-nginx.
    let target = nginx(ingress, "rewrite-target").filter(|target| *target != rule.path.source());
    let path = target.map(|target| PathEdit::Template(target.to_owned()));
    let host = nginx(ingress, "upstream-vhost").filter(|host| !host.contains('$')).map(str::to_owned);
    if path.is_some() || host.is_some() {
        rule.filters.push(Filter::Rewrite { host, path });
    }
    rule
}

fn with_timeout(rule: Rule, ingress: &Value) -> Rule {
    let Some(seconds) = nginx(ingress, "proxy-read-timeout").and_then(|seconds| seconds.parse().ok()) else {
        return rule;
    };
    Rule {
        timeout: Some(Duration::from_secs(seconds)).filter(|timeout| !timeout.is_zero()),
        timeout_pointer: Some(annotation_pointer(&format!("{NGINX}/proxy-read-timeout"))),
        ..rule
    }
}

/// A canary rule matches the requests that its header selects. The table adds its weight to the main rule.
fn with_canary(mut rule: Rule, ingress: &Value) -> Rule {
    if nginx(ingress, "canary") != Some("true") {
        return rule;
    }
    let count = |name| nginx(ingress, name).and_then(|count| count.parse::<u32>().ok());
    let total = count("canary-weight-total").unwrap_or(100).max(1);
    rule.canary = Some(Canary { weight: count("canary-weight").unwrap_or(0).min(total), total });
    if let Some(header) = nginx(ingress, "canary-by-header") {
        let value = nginx(ingress, "canary-by-header-value").unwrap_or("always");
        rule.headers.push((header.to_ascii_lowercase(), Pattern::Exact(value.to_owned())));
    }
    rule
}
