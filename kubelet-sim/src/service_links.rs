//! The environment variables that tell a container about Services. Performs no I/O.
//!
//! Each container has seven or more variables for each Service of its namespace, as they were when it started. A copy for
//! each container would cost the product of pods and Services. So containers share a log of the changes to Services, and
//! each remembers how long the log was.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::Mutex;
use squall_api::core::v1::{Container, Pod, Service};
use squall_client::Change;
use squall_proto::squall::cri::v1 as cri;

use crate::environment;

/// The changes to the Services of each namespace.
#[derive(Default)]
pub struct ServiceLogs(Mutex<BTreeMap<String, Log>>);

/// The changes to the Services of one namespace, up to some time.
#[derive(Clone, Default)]
struct Log {
    /// The name and the new state of each changed Service. Entries are only appended.
    entries: Arc<Mutex<Vec<Entry>>>,
    /// The number of entries that belong to this log.
    len: usize,
    /// The number of Services that exist after these entries.
    existing: usize,
}

type Entry = (String, Option<Arc<Service>>);

/// The Services for which a container gets environment variables. The default has none.
#[derive(Clone, Default)]
pub struct ServiceLinks {
    own: Log,
    kubernetes: Option<Arc<Service>>,
}

impl ServiceLogs {
    /// Follows a change of a Service.
    pub fn record(&self, Change { old, new }: Change<Service>) {
        let Some(meta) = new.as_ref().or(old.as_ref()).map(|service| &service.metadata) else { return };
        let mut logs = self.0.lock();
        let mut log = logs.remove(&meta.namespace).unwrap_or_default();
        log.entries.lock().push((meta.name.clone(), new.clone()));
        log.len = log.len.saturating_add(1);
        log.existing = log.existing.saturating_add(new.is_some().into()).saturating_sub(old.is_some().into());
        if log.len > log.existing.saturating_mul(2) {
            let entries = Vec::from_iter(log.services().into_iter().map(|(name, service)| (name, Some(service))));
            log = Log { len: entries.len(), existing: entries.len(), entries: Arc::new(Mutex::new(entries)) };
        }
        logs.extend((log.len > 0).then(|| (meta.namespace.clone(), log)));
    }

    /// Returns the current Services of the pod's namespace (`enableServiceLinks`), and the `kubernetes` Service.
    pub fn links_of(&self, pod: &Pod, kubernetes: Option<Arc<Service>>) -> ServiceLinks {
        let own = self.0.lock().get(&pod.metadata.namespace).cloned();
        ServiceLinks {
            own: own.filter(|_| pod.spec.enable_service_links != Some(false)).unwrap_or_default(),
            kubernetes,
        }
    }
}

impl Log {
    fn services(&self) -> BTreeMap<String, Arc<Service>> {
        let mut services = BTreeMap::new();
        for (name, service) in self.entries.lock().iter().take(self.len) {
            match service {
                Some(service) => services.insert(name.clone(), service.clone()),
                None => services.remove(name),
            };
        }
        services
    }
}

impl ServiceLinks {
    /// Returns the variables, sorted by the name of the Service.
    pub fn variables(&self) -> Vec<(String, String)> {
        let has_address = |service: &Service| !matches!(service.spec.cluster_ip.as_str(), "" | "None");
        let mut chosen = self.own.services();
        chosen.retain(|_, service| has_address(service));
        if let Some(service) = self.kubernetes.as_ref().filter(|service| has_address(service)) {
            chosen.entry(service.metadata.name.clone()).or_insert_with(|| service.clone());
        }
        chosen.values().flat_map(|service| links(service)).collect()
    }

    /// Returns the variables, followed or overridden by a container's own.
    pub fn with(&self, own: Vec<cri::Variable>) -> Vec<cri::Variable> {
        let mut all = self.variables();
        if all.is_empty() {
            return own;
        }
        own.into_iter().for_each(|variable| environment::set(&mut all, variable.name, variable.value));
        all.into_iter().map(|(name, value)| cri::Variable { name, value }).collect()
    }
}

/// Returns whether the kubelet may need the variables of Services to expand a reference such as `$(DB_SERVICE_HOST)`.
pub fn may_refer_to_links(container: &Container) -> bool {
    let values = container.env.iter().map(|variable| &variable.value);
    let paths = container.volume_mounts.iter().map(|mount| &mount.sub_path_expr);
    let mut texts = container.command.iter().chain(&container.args).chain(values).chain(paths);
    texts.any(|text| text.contains("$(") && (text.contains("_SERVICE_") || text.contains("_PORT")))
}

fn links(service: &Service) -> Vec<(String, String)> {
    let upper = |name: &str| name.replace('-', "_").to_ascii_uppercase();
    let name = upper(&service.metadata.name);
    let ip = &service.spec.cluster_ip;
    let Some(first) = service.spec.ports.first() else { return Vec::new() };
    let mut links = vec![
        (format!("{name}_SERVICE_HOST"), ip.clone()),
        (format!("{name}_SERVICE_PORT"), first.port.to_string()),
        (format!("{name}_PORT"), format!("{}://{ip}:{}", first.protocol.to_ascii_lowercase(), first.port)),
    ];
    for port in &service.spec.ports {
        if !port.name.is_empty() {
            links.push((format!("{name}_SERVICE_PORT_{}", upper(&port.name)), port.port.to_string()));
        }
        let number = port.port;
        let protocol = port.protocol.to_ascii_lowercase();
        let prefix = format!("{name}_PORT_{number}_{}", port.protocol);
        links.extend([
            (prefix.clone(), format!("{protocol}://{ip}:{number}")),
            (format!("{prefix}_PROTO"), protocol),
            (format!("{prefix}_PORT"), number.to_string()),
            (format!("{prefix}_ADDR"), ip.clone()),
        ]);
    }
    links
}

#[cfg(test)]
mod tests {
    use super::*;

    fn service(namespace: &str, name: &str, ip: &str, port: &str) -> Arc<Service> {
        let text = format!(
            r#"{{"metadata": {{"namespace": "{namespace}", "name": "{name}"}}, "spec": {{"clusterIP": "{ip}",
               "ports": [{{"port": 80, "protocol": "TCP"{port}}}]}}}}"#
        );
        Arc::new(serde_json::from_str(&text).unwrap())
    }

    fn found(namespace: &str, links: Option<bool>) -> Vec<(String, String)> {
        let services = [
            service("default", "kubernetes", "127.0.0.1", ""),
            service("mine", "my-shop", "127.0.0.2", r#", "name": "http""#),
            service("mine", "headless", "None", ""),
            service("other", "hidden", "127.0.0.3", ""),
        ];
        let mut pod = Pod::default();
        namespace.clone_into(&mut pod.metadata.namespace);
        pod.spec.enable_service_links = links;
        let logs = ServiceLogs::default();
        services.iter().for_each(|service| logs.record(Change { old: None, new: Some(service.clone()) }));
        logs.links_of(&pod, Some(services[0].clone())).variables()
    }

    #[test]
    fn links_agree_with_copies_of_the_services_at_their_time() {
        let mut random = fastrand::Rng::with_seed(1);
        let mut pod = Pod::default();
        "mine".clone_into(&mut pod.metadata.namespace);
        let (logs, mut current, mut taken) = (ServiceLogs::default(), BTreeMap::new(), Vec::new());
        for step in 0..250 {
            let name = random.u8(..6).to_string();
            let new = random.bool().then(|| service("mine", &name, &format!("127.0.0.{step}"), ""));
            let old = current.remove(&name);
            current.extend(new.clone().map(|new| (name, new)));
            logs.record(Change { old, new });
            taken.push((logs.links_of(&pod, None), Vec::from_iter(current.values().flat_map(|it| links(it)))));
        }
        for (links, expected) in taken {
            assert_eq!(links.variables(), expected);
            assert!(links.own.len <= 12, "the log is compacted");
        }
    }

    #[test]
    fn own_variable_overrides_link_in_place() {
        let links =
            ServiceLinks { kubernetes: Some(service("default", "kubernetes", "127.0.0.1", "")), ..Default::default() };
        let own =
            ["OTHER", "KUBERNETES_SERVICE_HOST"].map(|name| cri::Variable { name: name.into(), value: "own".into() });
        let all = links.with(own.to_vec());
        assert_eq!((all.len(), all.first(), all.last()), (8, own.last(), own.first()));
    }

    #[test]
    fn service_links_follow_kubernetes_format() {
        let shop: Vec<_> = found("mine", None).into_iter().filter(|(name, _)| name.starts_with("MY_SHOP")).collect();
        let expected = [
            ("MY_SHOP_SERVICE_HOST", "127.0.0.2"),
            ("MY_SHOP_SERVICE_PORT", "80"),
            ("MY_SHOP_PORT", "tcp://127.0.0.2:80"),
            ("MY_SHOP_SERVICE_PORT_HTTP", "80"),
            ("MY_SHOP_PORT_80_TCP", "tcp://127.0.0.2:80"),
            ("MY_SHOP_PORT_80_TCP_PROTO", "tcp"),
            ("MY_SHOP_PORT_80_TCP_PORT", "80"),
            ("MY_SHOP_PORT_80_TCP_ADDR", "127.0.0.2"),
        ];
        assert_eq!(shop, expected.map(|(name, value)| (name.to_owned(), value.to_owned())));
    }

    #[test]
    fn headless_and_foreign_services_are_omitted() {
        let hosts = |namespace, links| -> Vec<String> {
            let names = found(namespace, links).into_iter().map(|(name, _)| name);
            names.filter(|name| name.ends_with("_SERVICE_HOST")).collect()
        };
        assert_eq!(hosts("mine", Some(true)), ["KUBERNETES_SERVICE_HOST", "MY_SHOP_SERVICE_HOST"]);
        assert_eq!(hosts("mine", Some(false)), ["KUBERNETES_SERVICE_HOST"]);
        assert_eq!(hosts("other", None), ["HIDDEN_SERVICE_HOST", "KUBERNETES_SERVICE_HOST"]);
    }
}
