//! Computes a container's environment variables and expands them in its command. Performs no I/O.

use std::collections::{BTreeMap, HashMap};
use std::net::{Ipv4Addr, SocketAddrV4};

use squall_api::core::v1::{Container, EnvVarSource, Pod, ResourceFieldSelector};
use squall_api::quantity::{self, Milli};
use squall_objects::variables::expand_with;
use squall_proto::resource::Quantity;

/// The address of the cluster DNS server, as seen by a real program.
pub const NAME_SERVER: SocketAddrV4 = SocketAddrV4::new(Ipv4Addr::new(169, 254, 1, 10), 53);

/// The sources of a container's environment variables: config maps, secrets and Service links.
#[derive(Debug, Clone, Default)]
pub struct EnvSources {
    /// The data of each config map, by the config map's name.
    pub config_maps: HashMap<String, BTreeMap<String, String>>,
    /// The data of each secret, by the secret's name.
    pub secrets: HashMap<String, BTreeMap<String, String>>,
    /// The variables that describe Services, such as `KUBERNETES_SERVICE_HOST`, as (name, value) pairs.
    pub service_links: Vec<(String, String)>,
}

/// The downward API values that do not come from the pod object.
#[derive(Debug, Clone, Copy)]
pub struct Downward<'a> {
    /// The address of the pod.
    pub pod_ip: &'a str,
    /// The address of the node.
    pub host_ip: &'a str,
    /// The node's CPU and memory capacity, used for containers without limits.
    pub node: (Milli, Milli),
}

/// Returns the fully qualified host name of a pod, if it has a subdomain (Kubernetes: `GeneratePodHostNameAndDomain`).
#[must_use]
pub fn fqdn(pod: &Pod) -> Option<String> {
    let spec = &pod.spec;
    let meta = &pod.metadata;
    let host = if spec.hostname.is_empty() { &meta.name } else { &spec.hostname };
    let has_domain = !spec.subdomain.is_empty() && !spec.host_network && spec.hostname_override.is_none();
    has_domain.then(|| format!("{host}.{}.{}.svc.cluster.local", spec.subdomain, meta.namespace))
}

/// Returns the contents of a pod's `resolv.conf` (Kubernetes: `GetPodDNS`). The cluster DNS server is also the node's
/// only name server.
#[must_use]
pub fn resolv_conf(pod: &Pod) -> String {
    let mut servers = Vec::new();
    let mut searches = Vec::new();
    let mut options = BTreeMap::new();
    if pod.spec.dns_policy != "None" {
        servers.push(NAME_SERVER.ip().to_string());
    }
    if matches!(
        (pod.spec.dns_policy.as_str(), pod.spec.host_network),
        ("ClusterFirst", false) | ("ClusterFirstWithHostNet", _)
    ) {
        let own = format!("{}.svc.cluster.local", pod.metadata.namespace);
        searches.extend([own, "svc.cluster.local".to_owned(), "cluster.local".to_owned()]);
        options.insert("ndots", "ndots:5".to_owned());
    }
    if let Some(config) = &pod.spec.dns_config {
        servers.extend(config.nameservers.iter().cloned());
        searches.extend(config.searches.iter().cloned());
        for option in &config.options {
            let text =
                option.value.as_ref().map_or_else(|| option.name.clone(), |value| format!("{}:{value}", option.name));
            options.insert(&option.name, text);
        }
    }
    let line = |word: &str, values: &[String]| {
        if values.is_empty() { String::new() } else { format!("{word} {}\n", values.join(" ")) }
    };
    let servers: String = servers.chunks(1).map(|server| line("nameserver", server)).collect();
    [line("search", &searches), servers, line("options", &options.into_values().collect::<Vec<_>>())].concat()
}

/// Returns a quantity in whole units, or `None` if the result is not positive.
#[must_use]
pub fn whole_units(amount: &Quantity) -> Option<u64> {
    u64::try_from(quantity::parse(amount)?.0 / 1_000).ok().filter(|units| *units > 0)
}

/// Returns the environment variables of a container, in order. Later variables may refer to earlier ones.
#[must_use]
pub fn variables(
    pod: &Pod,
    container: &Container,
    contents: &EnvSources,
    downward: Downward<'_>,
) -> Vec<(String, String)> {
    let mut defined = contents.service_links.clone();
    // The runtime defaults `HOSTNAME` to the pod name, so set the variable only if the pod has another host name. A pod
    // with `hostNetwork` uses the node name.
    let own = pod.spec.hostname_override.as_ref().unwrap_or(&pod.spec.hostname);
    let host = if pod.spec.host_network { &pod.spec.node_name } else { own };
    let full_name = fqdn(pod).filter(|_| pod.spec.set_hostname_as_fqdn == Some(true));
    if let Some(host) = full_name.or_else(|| Some(host.clone()).filter(|host| !host.is_empty())) {
        set(&mut defined, "HOSTNAME".to_owned(), host);
    }
    for source in &container.env_from {
        let map = source.config_map_ref.as_ref().map(|it| (&contents.config_maps, &it.local_object_reference.name));
        let secret = source.secret_ref.as_ref().map(|it| (&contents.secrets, &it.local_object_reference.name));
        let found = map.or(secret).and_then(|(all, name)| all.get(name));
        for (key, value) in found.into_iter().flatten() {
            set(&mut defined, format!("{}{key}", source.prefix), value.clone());
        }
    }
    for variable in &container.env {
        let value = match &variable.value_from {
            Some(source) => source_value(source, pod, container, contents, downward),
            None => Some(expand(&variable.value, &defined)),
        };
        if let Some(value) = value {
            set(&mut defined, variable.name.clone(), value);
        }
    }
    defined
}

/// Defines a variable, or changes its value.
pub fn set(defined: &mut Vec<(String, String)>, name: String, value: String) {
    match defined.iter_mut().find(|(other, _)| *other == name) {
        Some((_, old)) => *old = value,
        None => defined.push((name, value)),
    }
}

/// Expands `$(NAME)` references in `text`. `$$` is a literal dollar sign, and references to unknown names are left
/// unchanged.
#[must_use]
pub fn expand(text: &str, variables: &[(String, String)]) -> String {
    let mut value = |name: &str| variables.iter().find(|(defined, _)| defined == name).map(|(_, value)| value.clone());
    expand_with(text, &mut value)
}

fn source_value(
    source: &EnvVarSource,
    pod: &Pod,
    container: &Container,
    contents: &EnvSources,
    downward: Downward<'_>,
) -> Option<String> {
    let key = |all: &HashMap<String, BTreeMap<String, String>>, name: &str, key: &str| all.get(name)?.get(key).cloned();
    if let Some(field) = &source.field_ref {
        return field_value(&field.field_path, pod, downward);
    }
    if let Some(resource) = &source.resource_field_ref {
        return resource_value(resource, container, downward);
    }
    if let Some(selector) = &source.config_map_key_ref {
        return key(&contents.config_maps, &selector.local_object_reference.name, &selector.key);
    }
    let selector = source.secret_key_ref.as_ref()?;
    key(&contents.secrets, &selector.local_object_reference.name, &selector.key)
}

/// Returns a pod field as a string, or `None` if the field is not supported.
#[must_use]
pub fn field_value(path: &str, pod: &Pod, downward: Downward<'_>) -> Option<String> {
    let metadata = &pod.metadata;
    if let Some((field, key)) = path.strip_suffix("']").and_then(|path| path.split_once("['")) {
        let map = if field == "metadata.labels" { &metadata.labels } else { &metadata.annotations };
        return Some(map.get(key).cloned().unwrap_or_default());
    }
    Some(match path {
        "metadata.name" => metadata.name.clone(),
        "metadata.namespace" => metadata.namespace.clone(),
        "metadata.uid" => metadata.uid.clone(),
        "metadata.labels" => format_map(&metadata.labels),
        "metadata.annotations" => format_map(&metadata.annotations),
        "spec.nodeName" => pod.spec.node_name.clone(),
        "spec.serviceAccountName" => pod.spec.service_account_name.clone(),
        "status.hostIP" | "status.hostIPs" => downward.host_ip.to_owned(),
        "status.podIP" | "status.podIPs" => downward.pod_ip.to_owned(),
        _ => return None,
    })
}

fn format_map(map: &BTreeMap<String, String>) -> String {
    map.iter().map(|(key, value)| format!("{key}={value:?}")).collect::<Vec<_>>().join("\n")
}

/// Returns a container resource as a string. As in Kubernetes, the value is divided by the divisor and rounded up, and
/// a missing limit defaults to the node's capacity.
#[must_use]
pub fn resource_value(
    selector: &ResourceFieldSelector,
    container: &Container,
    downward: Downward<'_>,
) -> Option<String> {
    let (list, name) = selector.resource.split_once('.')?;
    let (cpu, memory) = downward.node;
    let amounts = if list == "limits" { &container.resources.limits } else { &container.resources.requests };
    let given = amounts.get(name).and_then(quantity::parse);
    let amount = match (given, list, name) {
        (Some(amount), _, _) => amount,
        (None, "limits", "cpu") => cpu,
        (None, "limits", "memory") => memory,
        _ => Milli(0),
    };
    Some(quantity::divided(amount, &selector.divisor).to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    const DOWNWARD: Downward<'_> =
        Downward { pod_ip: "127.64.64.2", host_ip: "127.64.64.1", node: (Milli(32_000), Milli(1 << 40)) };

    fn variables_of(container: &str, contents: &EnvSources) -> Vec<(String, String)> {
        let container: Container = serde_json::from_str(container).unwrap();
        let mut pod = Pod::default();
        "p".clone_into(&mut pod.metadata.name);
        pod.metadata.labels.insert("app".to_owned(), "x".to_owned());
        variables(&pod, &container, contents, DOWNWARD)
    }

    #[test]
    fn resolv_conf_follows_dns_policy_and_config() {
        let default_conf =
            "search shop.svc.cluster.local svc.cluster.local cluster.local\nnameserver 169.254.1.10\noptions ndots:5\n";
        let own = r#""dnsConfig": {"nameservers": ["127.64.0.9"], "searches": ["a.b"], "options": [{"name": "ndots", "value": "1"}, {"name": "edns0"}]}"#;
        let both = "search shop.svc.cluster.local svc.cluster.local cluster.local a.b\nnameserver 169.254.1.10\n\
                    nameserver 127.64.0.9\noptions edns0 ndots:1\n";
        for (policy, more, expected) in [
            ("ClusterFirst", r#""hostNetwork": false"#, default_conf),
            ("ClusterFirst", r#""hostNetwork": true"#, "nameserver 169.254.1.10\n"),
            ("ClusterFirstWithHostNet", r#""hostNetwork": true"#, default_conf),
            ("ClusterFirst", own, both),
            ("None", own, "search a.b\nnameserver 127.64.0.9\noptions edns0 ndots:1\n"),
        ] {
            let text =
                format!(r#"{{"metadata": {{"namespace": "shop"}}, "spec": {{"dnsPolicy": "{policy}", {more}}}}}"#);
            assert_eq!(resolv_conf(&serde_json::from_str(&text).unwrap()), expected, "{policy} {more}");
        }
    }

    fn pairs(pairs: &[(&str, &str)]) -> Vec<(String, String)> {
        pairs.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect()
    }

    #[test]
    fn variables_combine_env_from_and_value_from() {
        let map = BTreeMap::from([("a".to_owned(), "1".to_owned()), ("b".to_owned(), "2".to_owned())]);
        let contents = EnvSources { config_maps: HashMap::from([("m".to_owned(), map)]), ..EnvSources::default() };
        let container = r#"{"envFrom": [{"prefix": "X_", "configMapRef": {"name": "m"}}], "env": [
            {"name": "X_a", "value": "own"}, {"name": "B", "valueFrom": {"configMapKeyRef": {"name": "m", "key": "b"}}},
            {"name": "NONE", "valueFrom": {"configMapKeyRef": {"name": "m", "key": "z"}}},
            {"name": "ME", "valueFrom": {"fieldRef": {"fieldPath": "metadata.name"}}},
            {"name": "APP", "valueFrom": {"fieldRef": {"fieldPath": "metadata.labels['app']"}}},
            {"name": "ALL", "value": "$(ME) $(B) $(LATER) $$(ME) 5$"}]}"#;
        let expected = pairs(&[
            ("X_a", "own"),
            ("X_b", "2"),
            ("B", "2"),
            ("ME", "p"),
            ("APP", "x"),
            ("ALL", "p 2 $(LATER) $(ME) 5$"),
        ]);
        assert_eq!(variables_of(container, &contents), expected);
    }

    #[test]
    fn host_network_pod_uses_node_name_as_hostname() {
        for (host_network, hostname, expected) in
            [(false, "", None), (false, "db-0", Some("db-0")), (true, "", Some("n"))]
        {
            let mut pod = Pod::default();
            (pod.spec.host_network, pod.spec.node_name, pod.spec.hostname) =
                (host_network, "n".into(), hostname.into());
            let found = variables(&pod, &Container::default(), &EnvSources::default(), DOWNWARD);
            assert_eq!(found.first().map(|(_, value)| value.as_str()), expected, "{host_network} {hostname}");
        }
    }

    #[test]
    fn resources_are_rounded_up_to_whole_divisors() {
        let container = r#"{"resources": {"limits": {"cpu": "1250m"}, "requests": {"memory": "33Mi"}}, "env": [
            {"name": "A", "valueFrom": {"resourceFieldRef": {"resource": "limits.cpu"}}},
            {"name": "B", "valueFrom": {"resourceFieldRef": {"resource": "limits.cpu", "divisor": "1m"}}},
            {"name": "C", "valueFrom": {"resourceFieldRef": {"resource": "requests.memory", "divisor": "32Mi"}}},
            {"name": "D", "valueFrom": {"resourceFieldRef": {"resource": "limits.memory", "divisor": "1Mi"}}}]}"#;
        let found = variables_of(container, &EnvSources::default());
        assert_eq!(found, pairs(&[("A", "2"), ("B", "1250"), ("C", "2"), ("D", "1049")]));
    }

    #[test]
    fn hostname_override_replaces_hostname_and_subdomain() {
        let spec = r#"{"spec": {"hostname": "a", "subdomain": "b", "hostnameOverride": "c.example"}}"#;
        let pod: Pod = serde_json::from_str(spec).unwrap();
        let downward = Downward { pod_ip: "", host_ip: "", node: Default::default() };
        let found = variables(&pod, &Container::default(), &EnvSources::default(), downward);
        assert_eq!((found, fqdn(&pod)), (vec![("HOSTNAME".to_owned(), "c.example".to_owned())], None));
    }
}
