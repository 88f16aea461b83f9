//! Builds the Ingress of `squall create ingress`.

use serde_json::{Map, Value, json};

use super::object;
use crate::cli::CreateIngressArgs;
use crate::failure::Failure;

pub fn ingress(args: &CreateIngressArgs) -> Result<Value, Failure> {
    if args.rule.is_empty() && args.default_backend.is_none() {
        return Err(Failure::error(
            "not enough information provided: every ingress has to either specify a default-backend (which catches all \
             traffic) or a list of rules (which catch specific paths)",
        ));
    }
    let rules = args.rule.iter().map(|text| rule(text)).collect::<Result<Vec<Rule<'_>>, Failure>>()?;
    let annotations =
        args.annotation.iter().map(|text| annotation(text)).collect::<Result<Map<String, Value>, Failure>>()?;

    let mut spec = json!({});
    if let Some(class) = args.class.as_deref().filter(|class| !class.is_empty()) {
        spec["ingressClassName"] = class.into();
    }
    if let Some(service) = &args.default_backend {
        spec["defaultBackend"] = backend(service)
            .ok_or_else(|| Failure::error("default-backend should be in format servicename:serviceport"))?;
    }
    for (field, items) in [("rules", by_host(&rules)), ("tls", by_secret(&rules))] {
        if !items.is_empty() {
            spec[field] = items.into();
        }
    }
    let mut ingress = object("networking.k8s.io/v1", "Ingress", &args.name, json!({"spec": spec}));
    if !annotations.is_empty() {
        ingress["metadata"]["annotations"] = annotations.into();
    }
    Ok(ingress)
}

fn rule(text: &str) -> Result<Rule<'_>, Failure> {
    let invalid = || format!("rule {text} is invalid and should be in format host/path=svcname:svcport[,tls[=secret]]");
    Rule::parse(text).ok_or_else(|| Failure::error(invalid()))
}

fn annotation(text: &str) -> Result<(String, Value), Failure> {
    let invalid = || Failure::error(format!("annotation {text} is invalid and should be in format key=[value]"));
    text.split_once('=').map(|(key, value)| (key.to_owned(), value.into())).ok_or_else(invalid)
}

struct Rule<'a> {
    /// Empty for all hosts.
    host: &'a str,
    path: Value,
    /// The secret name in `tls=SECRET`. It is empty for a bare `tls`, and `None` if the rule does not use TLS.
    secret: Option<&'a str>,
}

impl<'a> Rule<'a> {
    /// Parses `HOST/PATH=SERVICE:PORT[,tls[=SECRET]]`.
    fn parse(text: &'a str) -> Option<Self> {
        let (target, tls) = text.split_once(',').map_or((text, None), |(target, tls)| (target, Some(tls)));
        let secret = match tls {
            Some("tls") => Some(""),
            Some(tls) => Some(tls.strip_prefix("tls=")?),
            None => None,
        };
        let (host, rest) = target.split_once('/')?;
        let (path, service) = rest.split_once('=')?;
        let (path, path_type) = path.strip_suffix('*').map_or((path, "Exact"), |path| (path, "Prefix"));
        let is_host = host.chars().all(|letter| letter.is_ascii_alphanumeric() || "_*-.".contains(letter));
        let path = json!({"path": format!("/{path}"), "pathType": path_type, "backend": backend(service)?});
        is_host.then_some(Self { host, path, secret })
    }
}

/// Parses `SERVICE:PORT`, where the port is a number or a name.
fn backend(text: &str) -> Option<Value> {
    let (service, port) = text.split_once(':')?;
    let is_name = |name: &str| {
        !name.is_empty() && name.chars().all(|letter| letter.is_ascii_alphanumeric() || "_-".contains(letter))
    };
    let port_field = if port.parse::<i32>().is_ok() { "number" } else { "name" };
    let number = port.parse::<i32>().map_or_else(|_| Value::from(port), Value::from);
    (is_name(service) && is_name(port)).then(|| json!({"service": {"name": service, "port": {port_field: number}}}))
}

/// Returns a rule for each host, with all its paths.
fn by_host(rules: &[Rule<'_>]) -> Vec<Value> {
    let mut hosts: Vec<(&str, Vec<Value>)> = Vec::new();
    for rule in rules {
        match hosts.iter_mut().find(|(host, _)| *host == rule.host) {
            Some((_, paths)) => paths.push(rule.path.clone()),
            None => hosts.push((rule.host, vec![rule.path.clone()])),
        }
    }
    let of_host = |(host, paths): (&str, Vec<Value>)| match host {
        "" => json!({"http": {"paths": paths}}),
        host => json!({"host": host, "http": {"paths": paths}}),
    };
    hosts.into_iter().map(of_host).collect()
}

/// Returns the TLS entries, one for each secret. If a host has several secrets, the first is used.
fn by_secret(rules: &[Rule<'_>]) -> Vec<Value> {
    let mut secrets: Vec<(&str, Vec<&str>)> = Vec::new();
    for rule in rules {
        let Some(secret) = rule.secret else { continue };
        if secrets.iter().any(|(_, hosts)| hosts.contains(&rule.host)) {
            continue;
        }
        match secrets.iter_mut().find(|(other, _)| *other == secret) {
            Some((_, hosts)) => hosts.push(rule.host),
            None => secrets.push((secret, vec![rule.host])),
        }
    }
    let of_secret = |(secret, mut hosts): (&str, Vec<&str>)| {
        hosts.retain(|host| !host.is_empty());
        let mut tls = Map::new();
        if !hosts.is_empty() {
            tls.insert("hosts".to_owned(), json!(hosts));
        }
        if !secret.is_empty() {
            tls.insert("secretName".to_owned(), secret.into());
        }
        (!tls.is_empty()).then_some(Value::Object(tls))
    };
    secrets.into_iter().filter_map(of_secret).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::CreationArgs;

    fn build(rules: &[&str], default_backend: Option<&str>) -> Result<Value, String> {
        let creation = CreationArgs::default();
        let rule = rules.iter().map(|rule| (*rule).to_owned()).collect();
        let default_backend = default_backend.map(ToOwned::to_owned);
        let class = Some("nginx".to_owned());
        let annotation = vec!["a=b=c".to_owned()];
        let args = CreateIngressArgs { name: "web".to_owned(), rule, default_backend, class, annotation, creation };
        ingress(&args).map_err(|failure| failure.text())
    }

    #[test]
    fn ingress_matches_kubectl() {
        let path = |path: &str, path_type: &str, service: &str, port: Value| json!({"path": path, "pathType": path_type, "backend": {"service": {"name": service, "port": port}}});
        let rules = ["a.b/*=s:8080,tls=cert", "a.b/c=s:web,tls", "/d*=t:1", "*.e/=s:1,tls=cert", "f/=s:1,tls"];
        let built = build(&rules, Some("u:http")).unwrap();
        assert_eq!(built["metadata"], json!({"name": "web", "annotations": {"a": "b=c"}}));
        let number = json!({"number": 1});
        assert_eq!(
            built["spec"],
            json!({
                "ingressClassName": "nginx",
                "defaultBackend": {"service": {"name": "u", "port": {"name": "http"}}},
                "rules": [
                    {"host": "a.b", "http": {"paths": [
                        path("/", "Prefix", "s", json!({"number": 8080})),
                        path("/c", "Exact", "s", json!({"name": "web"})),
                    ]}},
                    {"http": {"paths": [path("/d", "Prefix", "t", number.clone())]}},
                    {"host": "*.e", "http": {"paths": [path("/", "Exact", "s", number.clone())]}},
                    {"host": "f", "http": {"paths": [path("/", "Exact", "s", number)]}},
                ],
                "tls": [{"hosts": ["a.b", "*.e"], "secretName": "cert"}, {"hosts": ["f"]}],
            })
        );
    }

    #[test]
    fn invalid_rule_is_rejected() {
        for rule in ["a", "a=s:1", "a/=s", "a/=s:", "a/=:1", "a b/=s:1", "a/=s:1,ssl", "a/=s:1,tlsx"] {
            let problem = build(&[rule], None).unwrap_err();
            assert!(problem.starts_with(&format!("error: rule {rule} is invalid")), "{problem}");
        }
        assert!(build(&[], None).unwrap_err().contains("not enough information provided"));
        assert!(build(&[], Some("s")).unwrap_err().contains("default-backend should be in format"));
    }
}
