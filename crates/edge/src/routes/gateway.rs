//! Parses an HTTPRoute or a GRPCRoute.

use std::time::Duration;

use serde_json::Value;
use squall_api::duration;

use super::filter::{Filter, HeaderEdit, PathEdit, Redirect};
use super::pattern::Pattern;
use super::rule::{Backend, BackendPort, RouteKind, Rule};
use crate::json::{list, number, stated, text};

/// Gateway API allows 16 items in each list of a rule, and 64 matches or hosts at most.
const MAX_ITEMS: usize = 64;

pub fn rules<'a>(route: &'a Value, namespace: &'a str, kind: RouteKind) -> impl Iterator<Item = Rule> + 'a {
    // A route whose parents are all Services configures a service mesh, not an edge.
    let parents = list(route, "/spec/parentRefs");
    let is_for_mesh = !parents.is_empty() && parents.iter().all(|parent| text(parent, "/kind") == "Service");
    let entries = if is_for_mesh { &[][..] } else { list(route, "/spec/rules") };
    let for_any_host = entries.iter().enumerate().flat_map(move |(index, entry)| {
        let action = action(entry, &format!("/spec/rules/{index}"), namespace, kind);
        items_or_null(entry, "/matches").map(move |matcher| with_match(action.clone(), matcher).with_samples())
    });
    for_any_host.flat_map(move |rule| {
        let hosts = items_or_null(route, "/spec/hostnames").map(|host| text(host, "").to_ascii_lowercase());
        hosts.map(move |host| Rule { host, ..rule.clone() })
    })
}

fn items<'a>(value: &'a Value, pointer: &str) -> impl Iterator<Item = &'a Value> + use<'a> {
    list(value, pointer).iter().take(MAX_ITEMS)
}

/// Returns the items of a list. An empty list matches everything, and so does the null that stands in for it.
fn items_or_null<'a>(value: &'a Value, pointer: &str) -> impl Iterator<Item = &'a Value> + use<'a> {
    items(value, pointer).chain(list(value, pointer).is_empty().then_some(&Value::Null))
}

/// Returns a rule that does what `entry` says, and matches every request.
fn action(entry: &Value, pointer: &str, namespace: &str, kind: RouteKind) -> Rule {
    let services = items(entry, "/backendRefs")
        .enumerate()
        .filter(|(_, backend)| text(backend, "/group").is_empty() && ["", "Service"].contains(&text(backend, "/kind")));
    let backends = services.map(|(index, backend)| Backend {
        namespace: stated(backend, "/namespace").unwrap_or(namespace).to_owned(),
        service: text(backend, "/name").to_owned(),
        port: number(backend, "/port").map_or(BackendPort::Unset, BackendPort::Number),
        weight: number(backend, "/weight").unwrap_or(1),
        pointer: format!("{pointer}/backendRefs/{index}"),
    });
    let timeouts = ["/timeouts/request", "/timeouts/backendRequest"]
        .into_iter()
        .filter_map(|field| Some((duration::parse(text(entry, field)).ok()?, field)));
    // Zero disables a timeout, so it counts as the longest.
    let shortest = timeouts.min_by_key(|(timeout, _)| if timeout.is_zero() { Duration::MAX } else { *timeout });
    let retry = entry.get("retry").filter(|retry| retry.is_object());
    Rule {
        timeout: shortest.map(|(timeout, _)| timeout).filter(|timeout| !timeout.is_zero()),
        timeout_pointer: shortest.map(|(_, field)| format!("{pointer}{field}")),
        filters: items(entry, "/filters").filter_map(filter).collect(),
        // `attempts` counts only the retries.
        tries: retry.map(|retry| number::<u32>(retry, "/attempts").unwrap_or(1).saturating_add(1)),
        retry_statuses: items(entry, "/retry/codes").filter_map(|code| number(code, "")).collect(),
        ..Rule::new(kind, "", Pattern::elements(""), backends.collect())
    }
}

fn with_match(rule: Rule, matcher: &Value) -> Rule {
    let value = |entry: &Value| match text(entry, "/type") {
        "RegularExpression" => Pattern::whole_regex(text(entry, "/value")),
        _ => Pattern::Exact(text(entry, "/value").to_owned()),
    };
    let headers = items(matcher, "/headers").map(|entry| (text(entry, "/name").to_ascii_lowercase(), value(entry)));
    let query = items(matcher, "/queryParams").map(|entry| (text(entry, "/name").to_owned(), value(entry)));
    Rule {
        path: if rule.kind == RouteKind::Grpc { grpc_path(matcher) } else { http_path(matcher) },
        sample_method: stated(matcher, "/method").map(str::to_owned),
        headers: headers.collect(),
        query: query.collect(),
        ..rule
    }
}

fn http_path(matcher: &Value) -> Pattern {
    let path = stated(matcher, "/path/value").unwrap_or("/");
    match text(matcher, "/path/type") {
        "Exact" => Pattern::Exact(path.to_owned()),
        "RegularExpression" => Pattern::whole_regex(path),
        _ => Pattern::elements(path),
    }
}

/// The path of a gRPC call is `/SERVICE/METHOD`.
fn grpc_path(matcher: &Value) -> Pattern {
    let (service, method) = (stated(matcher, "/method/service"), stated(matcher, "/method/method"));
    if text(matcher, "/method/type") == "RegularExpression" {
        return Pattern::whole_regex(&format!("/(?:{})/(?:{})", service.unwrap_or(".+"), method.unwrap_or(".+")));
    }
    match (service, method) {
        (Some(service), Some(method)) => Pattern::Exact(format!("/{service}/{method}")),
        (Some(service), None) => Pattern::Prefix(format!("/{service}/")),
        (None, Some(method)) => Pattern::Suffix(format!("/{method}")),
        (None, None) => Pattern::elements(""),
    }
}

fn filter(filter: &Value) -> Option<Filter> {
    let owned = |value: &Value, pointer| stated(value, pointer).map(str::to_owned);
    Some(match text(filter, "/type") {
        "RequestHeaderModifier" => Filter::RequestHeaders(header_edits(filter.get("requestHeaderModifier")?)),
        "ResponseHeaderModifier" => Filter::ResponseHeaders(header_edits(filter.get("responseHeaderModifier")?)),
        "URLRewrite" => {
            let rewrite = filter.get("urlRewrite")?;
            Filter::Rewrite { host: owned(rewrite, "/hostname"), path: path_edit(rewrite) }
        }
        "RequestRedirect" => {
            let redirect = filter.get("requestRedirect")?;
            Filter::Redirect(Redirect {
                status: number(redirect, "/statusCode").unwrap_or(302),
                scheme: owned(redirect, "/scheme"),
                host: owned(redirect, "/hostname"),
                port: number(redirect, "/port"),
                path: path_edit(redirect),
            })
        }
        _ => return None,
    })
}

fn header_edits(modifier: &Value) -> Vec<HeaderEdit> {
    let pair = |entry: &Value| Some((text(entry, "/name").parse().ok()?, text(entry, "/value").parse().ok()?));
    let set = items(modifier, "/set").filter_map(pair).map(|(name, value)| HeaderEdit::Set(name, value));
    let add = items(modifier, "/add").filter_map(pair).map(|(name, value)| HeaderEdit::Add(name, value));
    let remove = items(modifier, "/remove").filter_map(|name| name.as_str()?.parse().ok()).map(HeaderEdit::Remove);
    set.chain(add).chain(remove).collect()
}

fn path_edit(filter: &Value) -> Option<PathEdit> {
    match text(filter, "/path/type") {
        "ReplaceFullPath" => Some(PathEdit::Full(text(filter, "/path/replaceFullPath").to_owned())),
        "ReplacePrefixMatch" => Some(PathEdit::Prefix(text(filter, "/path/replacePrefixMatch").to_owned())),
        _ => None,
    }
}
