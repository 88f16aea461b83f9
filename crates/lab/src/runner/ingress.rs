//! Determines the Service to which an Ingress routes a request, by host and path.

use serde_json::Value;

/// A Service behind an Ingress.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Backend {
    /// The Service's name.
    pub service: String,
    /// The name or number of the Service port.
    pub port: String,
}

/// The precedence of a matching rule, as `(host precedence, path length, path is exact)`. A greater value wins. As in
/// Kubernetes, an exact host beats a wildcard, a longer path beats a shorter one, and an exact path beats a prefix.
type Precedence = (u8, usize, bool);

/// Returns the backend for a request from the `specs` of all Ingresses: the best matching rule, or else a default
/// backend.
pub fn backend(specs: &[&Value], host: &str, path: &str) -> Option<Backend> {
    let host = host.split(':').next().unwrap_or_default().to_ascii_lowercase();
    let path = path.split('?').next().unwrap_or_default();
    let rules = specs.iter().flat_map(|spec| list(spec, "/rules")).filter_map(|rule| {
        let precedence = match_host(rule.pointer("/host").and_then(Value::as_str).unwrap_or_default(), &host)?;
        Some((precedence, rule))
    });
    let paths = rules.flat_map(|(host_precedence, rule)| {
        list(rule, "/http/paths").iter().filter_map(move |entry| {
            let (length, is_exact) = match_path(entry, path)?;
            Some(((host_precedence, length, is_exact), entry.pointer("/backend")?))
        })
    });
    let best = paths.max_by_key(|(precedence, _): &(Precedence, _)| *precedence).map(|(_, backend)| backend);
    parse_backend(best.or_else(|| specs.iter().find_map(|spec| spec.pointer("/defaultBackend")))?)
}

fn list<'a>(value: &'a Value, path: &str) -> &'a [Value] {
    value.pointer(path).and_then(Value::as_array).map_or(&[], Vec::as_slice)
}

fn parse_backend(backend: &Value) -> Option<Backend> {
    let service = backend.pointer("/service/name")?.as_str()?.to_owned();
    let port = backend.pointer("/service/port")?;
    let name = port.get("name").and_then(Value::as_str).filter(|name| !name.is_empty()).map(str::to_owned);
    Some(Backend { service, port: name.or_else(|| Some(port.get("number")?.to_string()))? })
}

/// Returns the precedence of a host rule that matches `host`. A wildcard matches exactly one DNS label.
fn match_host(rule: &str, host: &str) -> Option<u8> {
    match rule.strip_prefix("*.") {
        _ if rule.is_empty() => Some(0),
        _ if rule == host => Some(2),
        Some(rest) => {
            host.split_once('.').is_some_and(|(label, domain)| !label.is_empty() && domain == rest).then_some(1)
        }
        None => None,
    }
}

/// Returns the length of a matching path rule and whether it is exact. A prefix matches whole path elements: `/a`
/// matches `/a/b` but not `/ab`.
fn match_path(entry: &Value, path: &str) -> Option<(usize, bool)> {
    let rule = entry.get("path").and_then(Value::as_str).unwrap_or("/");
    if entry.get("pathType").and_then(Value::as_str) == Some("Exact") {
        return (rule == path).then_some((rule.len(), true));
    }
    let rule = rule.trim_end_matches('/');
    let rest = path.strip_prefix(rule)?;
    (rest.is_empty() || rest.starts_with('/')).then_some((rule.len(), false))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn backend_is_selected_by_host_and_path() {
        let path = |path: &str, kind: &str, service: &str| json!({"path": path, "pathType": kind, "backend": {"service": {"name": service, "port": {"number": 80}}}});
        let shop = json!({"rules": [
            {"host": "shop.example.com", "http": {"paths": [
                path("/", "Prefix", "web"), path("/cart", "Prefix", "cart"), path("/cart/", "Exact", "exact"),
            ]}},
            {"host": "*.example.com", "http": {"paths": [path("/", "ImplementationSpecific", "any")]}},
        ]});
        let other = json!({"defaultBackend": {"service": {"name": "rest", "port": {"name": "http"}}}});
        for (host, path, service) in [
            ("shop.example.com", "/", "web"),
            ("Shop.example.com:443", "/about?x=/cart", "web"),
            ("shop.example.com", "/cart", "cart"),
            ("shop.example.com", "/cart/1", "cart"),
            ("shop.example.com", "/cart/", "exact"),
            ("shop.example.com", "/carts", "web"),
            ("blog.example.com", "/cart", "any"),
            ("a.b.example.com", "/", "rest"),
            ("example.com", "/", "rest"),
        ] {
            assert_eq!(backend(&[&shop, &other], host, path).unwrap().service, service, "{host}{path}");
        }
        assert_eq!(backend(&[&other], "x", "/"), Some(Backend { service: "rest".to_owned(), port: "http".to_owned() }));
        assert_eq!(backend(&[&shop], "example.com", "/"), None);
    }
}
