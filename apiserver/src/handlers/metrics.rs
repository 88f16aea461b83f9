//! Pod and node resource usage (`metrics.k8s.io`), collected from the kubelets as metrics-server does.

use std::collections::{BTreeMap, BTreeSet};
use std::future::ready;
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream;
use squall_api::core::v1::{Node, Pod};
use squall_api::error::Reason;
use squall_api::metav1::v1::StatusDetails;
use squall_api::metrics::{GROUP, Metrics, VERSION};
use squall_api::{Error, Kind, Object, timing};
use squall_proto::squall::cri::v1::UsageRequest;

use super::Handlers;
use super::usage::{PodUsage, Reading, node_usage};
use crate::authorization::{Action, Target, Verb};
use crate::registry::{ListOptions, Selection, VersionOptions, decode_stored};
use crate::request::ResourceRef;

/// The measurement window, in seconds of cluster time. Cluster time can run faster than real time.
const WINDOW_SECONDS: i64 = 15;
/// The timeout for a kubelet's response.
const KUBELET_TIMEOUT: Duration = Duration::from_secs(2);
/// The maximum number of kubelets queried concurrently.
const MAX_CONCURRENT_QUERIES: usize = 32;

/// Returns the kind that a `metrics.k8s.io` resource reports on.
#[must_use]
pub fn metrics_kind(group: &str, version: &str, plural: &str) -> Option<Kind> {
    match plural {
        "pods" if group == GROUP && version == VERSION => Some(Kind::Pod),
        "nodes" if group == GROUP && version == VERSION => Some(Kind::Node),
        _ => None,
    }
}

impl Handlers {
    /// Returns the usage of the pods or nodes that match the selectors. If `resource` has a name, returns only the
    /// usage of that object. Objects without measurements are omitted.
    pub async fn metrics(&self, resource: &ResourceRef, labels: &str, fields: &str) -> Result<Vec<Metrics>, Error> {
        let verb = if resource.name.is_empty() { Verb::List } else { Verb::Get };
        let kind = resource.kind;
        let namespace = resource.namespace.as_str();
        let name = resource.name.as_str();
        let target = Target::Resource { group: GROUP, resource: kind.info().plural, subresource: "", namespace, name };
        self.authorize_action(&Action { verb: verb.as_str(), target })?;
        let objects = self.list_local(resource, labels, fields).await?;
        if !name.is_empty() && objects.is_empty() {
            return Err(Error::not_found(kind, name));
        }
        let metrics = if kind == Kind::Node {
            self.node_metrics(typed(objects), name).await?
        } else {
            self.pod_metrics(&typed::<Pod>(objects)).await
        };
        if !name.is_empty() && metrics.is_empty() {
            return Err(metrics_not_found(resource));
        }
        Ok(metrics)
    }

    async fn pod_metrics(&self, pods: &[Pod]) -> Vec<Metrics> {
        let readings = self.readings(pods.iter().map(|pod| pod.spec.node_name.clone()).collect()).await;
        let now = self.registry().now();
        let metrics = |pod: &Pod| {
            let reading = readings.get(&pod.spec.node_name)?;
            Some(PodUsage::from_reading(pod, reading, now)?.metrics(pod, now))
        };
        pods.iter().filter_map(metrics).collect()
    }

    /// Returns the usage of these nodes. `only` is the node name if a single node was requested. Otherwise it is empty.
    async fn node_metrics(&self, nodes: Vec<Node>, only: &str) -> Result<Vec<Metrics>, Error> {
        let fields = if only.is_empty() { String::new() } else { format!("spec.nodeName={only}") };
        let pods = typed::<Pod>(self.list_local(&ResourceRef::collection(Kind::Pod, ""), "", &fields).await?);
        let readings = self.readings(nodes.iter().map(|node| node.metadata.name.clone()).collect()).await;
        let mut on_node = BTreeMap::<&str, Vec<&Pod>>::new();
        pods.iter().for_each(|pod| on_node.entry(&pod.spec.node_name).or_default().push(pod));
        let now = self.registry().now();
        let metrics = |node: &Node| {
            let name = node.metadata.name.as_str();
            let reading = readings.get(&node.metadata.name)?;
            node_usage(node, on_node.get(name).into_iter().flatten().copied(), reading, now)
        };
        Ok(nodes.iter().filter_map(metrics).collect())
    }

    /// Lists the matching objects from this apiserver's local state, which may be stale.
    async fn list_local(&self, resource: &ResourceRef, labels: &str, fields: &str) -> Result<Vec<Object>, Error> {
        let selection = Selection::parse(resource, labels, fields)?;
        let versions = VersionOptions { version: "0", ..VersionOptions::default() };
        let options = ListOptions { versions, max_bytes: usize::MAX, ..ListOptions::default() };
        let listing = self.registry().list(&selection, &options).await?;
        listing.entries.iter().map(|entry| decode_stored(resource.kind, entry)).collect()
    }

    /// Collects the measurements of these nodes. Nodes that do not exist are omitted.
    async fn readings(&self, nodes: BTreeSet<String>) -> BTreeMap<String, Reading> {
        let reading = |name: String| async move {
            let reading = self.reading_of(&name).await.ok()?;
            Some((name, reading))
        };
        let readings = stream::iter(nodes.into_iter().filter(|name| !name.is_empty()).map(reading));
        readings.buffer_unordered(MAX_CONCURRENT_QUERIES).filter_map(ready).collect().await
    }

    async fn reading_of(&self, name: &str) -> Result<Reading, Error> {
        let node = self.node(name).await?;
        let mut kubelet = self.kubelet_for_node(&node)?;
        let containers = match tokio::time::timeout(KUBELET_TIMEOUT, kubelet.usage(UsageRequest {})).await {
            Ok(Ok(usage)) => Some(usage.into_inner().containers),
            Ok(Err(error)) => {
                tracing::debug!(node = name, %error, "failed to read container usage");
                None
            }
            Err(_) => {
                tracing::debug!(node = name, "timed out reading container usage");
                None
            }
        };
        Ok(Reading { window: timing::lasts(WINDOW_SECONDS, Some(&node)), containers })
    }
}

fn typed<K: TryFrom<Object>>(objects: Vec<Object>) -> Vec<K> {
    objects.into_iter().filter_map(|object| K::try_from(object).ok()).collect()
}

/// Returns metrics-server's error for missing metrics, for example `podmetrics.metrics.k8s.io "default/web" not found`.
fn metrics_not_found(resource: &ResourceRef) -> Error {
    let kind = format!("{}metrics", resource.kind.info().singular);
    let name = match resource.namespace.as_str() {
        "" => resource.name.clone(),
        namespace => format!("{namespace}/{}", resource.name),
    };
    let message = format!("{kind}.{GROUP} {name:?} not found");
    let details = StatusDetails { name, group: GROUP.to_owned(), kind, ..StatusDetails::default() };
    Error::new(Reason::NotFound, message, Some(details))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn not_found_error_matches_metrics_server() {
        let text = |kind, namespace| metrics_not_found(&ResourceRef::object(kind, namespace, "a")).to_string();
        assert_eq!(text(Kind::Pod, "default"), "podmetrics.metrics.k8s.io \"default/a\" not found");
        assert_eq!(text(Kind::Node, ""), "nodemetrics.metrics.k8s.io \"a\" not found");
    }

    #[test]
    fn only_pods_and_nodes_have_metrics() {
        assert_eq!(metrics_kind("metrics.k8s.io", "v1beta1", "pods"), Some(Kind::Pod));
        assert_eq!(metrics_kind("metrics.k8s.io", "v1beta1", "nodes"), Some(Kind::Node));
        for (group, version, plural) in
            [("", "v1", "pods"), ("metrics.k8s.io", "v1", "pods"), ("metrics.k8s.io", "v1beta1", "services")]
        {
            assert_eq!(metrics_kind(group, version, plural), None, "{group}/{version} {plural}");
        }
    }
}
