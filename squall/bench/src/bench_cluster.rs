//! A cluster that runs the Deployments of a benchmark. Its simulated containers start and stop without delay, so only
//! the control plane is measured.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::time::Duration;

use anyhow::Context;
use serde_json::json;
use squall_api::apps::v1::Deployment;
use squall_api::{Kind, Object, manifest};
use squall_client::{Api, Client, Event, Selection, WAIT_TIMEOUT, Watch};
use squall_cluster::{Cluster, Lifetime, Options, wait_until_ready};

/// The container name in every pod.
const CONTAINER: &str = "bench";
const IMAGES: &str = "images:
- {name: 'bench:v1', answer: {status: 200, body: v1}, shutdown: immediate}
- {name: 'bench:v2', answer: {status: 200, body: v2}, shutdown: immediate}
- {name: 'bench:v3', answer: {status: 200, body: v3}, shutdown: immediate}
";
const MANIFEST: &str = include_str!("rollout.yaml");
/// The timeout for starting large clusters and for rollouts.
const TIMEOUT: Duration = WAIT_TIMEOUT.saturating_mul(30);

/// A running benchmark cluster and a client for it.
pub struct BenchCluster {
    /// The cluster. It stops when dropped.
    pub cluster: Cluster,
    /// A client with admin credentials.
    pub client: Client,
}

impl BenchCluster {
    /// Starts a cluster in an empty directory and waits until it is ready.
    pub async fn start(dir: &Path, options: &Options) -> anyhow::Result<Self> {
        let images = dir.join("images.yaml");
        std::fs::write(&images, IMAGES).with_context(|| format!("writing {}", images.display()))?;
        let options = Options { images: Some(images), ..options.clone() };
        let mut cluster = Cluster::create(&dir.join("cluster"), options, Lifetime::Attached)?;
        cluster.start_all()?;
        let client = cluster.client()?;
        wait_until_ready(&mut cluster, &client, TIMEOUT).await?;
        Ok(Self { cluster, client })
    }

    fn deployments(&self) -> Api<Deployment> {
        Api::new(self.client.clone(), "default")
    }

    /// Watches the objects of `kind` in the default namespace.
    #[must_use]
    pub fn watch(&self, kind: Kind) -> Watch {
        Watch::new(self.client.clone(), Selection { namespace: "default".to_owned(), ..Selection::all(kind) })
    }

    /// Creates a Deployment and returns its `resourceVersion`.
    pub async fn create(&self, name: &str, pods: i32) -> anyhow::Result<u64> {
        let json = manifest::documents(MANIFEST).map_err(anyhow::Error::msg)?.remove(0);
        let mut deployment = Deployment::try_from(Object::from_json(Kind::Deployment, json)?)
            .map_err(|kind| anyhow::anyhow!("the manifest is a {}, not a Deployment", kind.info().kind))?;
        name.clone_into(&mut deployment.metadata.name);
        deployment.spec.replicas = Some(pods);
        let selector = deployment.spec.selector.get_or_insert_default();
        for labels in [&mut selector.match_labels, &mut deployment.spec.template.metadata.labels] {
            labels.insert("app".to_owned(), name.to_owned());
        }
        Ok(self.deployments().create(deployment).await?.metadata.resource_version.parse()?)
    }

    /// Changes the image of a Deployment and returns its new `resourceVersion`.
    pub async fn set_image(&self, name: &str, image: &str) -> anyhow::Result<u64> {
        let patch = json!({"spec": {"template": {"spec": {"containers": [{"name": CONTAINER, "image": image}]}}}});
        Ok(self.deployments().patch(name, &patch).await?.metadata.resource_version.parse()?)
    }

    /// Waits until all pods are deleted.
    pub async fn wait_for_no_pods(&self) -> anyhow::Result<()> {
        let mut watch = self.watch(Kind::Pod);
        let mut remaining = BTreeSet::<String>::new();
        let mut is_complete = false;
        let gone = async {
            while !is_complete || !remaining.is_empty() {
                match watch.next().await? {
                    Event::Begin => {
                        remaining.clear();
                        is_complete = false;
                    }
                    Event::Applied(pod, _) => {
                        remaining.insert(pod.meta().name.clone());
                    }
                    Event::Deleted(pod, _) => {
                        remaining.remove(&pod.meta().name);
                    }
                    Event::Complete(_) => is_complete = true,
                    Event::Progress(_) => {}
                }
            }
            anyhow::Ok(())
        };
        tokio::time::timeout(TIMEOUT, gone).await.with_context(|| format!("pods still existed after {TIMEOUT:?}"))?
    }

    /// Returns the CPU time of all cluster processes since they started, by role, such as `apiserver`.
    #[must_use]
    pub fn cpu(&self) -> BTreeMap<String, Duration> {
        let mut cpu = BTreeMap::new();
        for member in self.cluster.members() {
            if let Some(usage) = self.cluster.usage(member) {
                *cpu.entry(member.role.as_str().to_owned()).or_default() += usage.cpu;
            }
        }
        cpu
    }

    /// Returns the CPU time used since the reading `before`, by role, in seconds.
    #[must_use]
    pub fn cpu_since(&self, before: &BTreeMap<String, Duration>) -> BTreeMap<String, f64> {
        let since = |(role, cpu): (String, Duration)| {
            let earlier = before.get(&role).copied().unwrap_or_default();
            (role, cpu.saturating_sub(earlier).as_secs_f64())
        };
        self.cpu().into_iter().map(since).collect()
    }

    /// Returns the memory of all cluster processes, by role, in MiB.
    #[must_use]
    pub fn memory(&self) -> BTreeMap<String, f64> {
        let mut memory = BTreeMap::new();
        for member in self.cluster.members() {
            if let Some(usage) = self.cluster.usage(member) {
                *memory.entry(member.role.as_str().to_owned()).or_default() += usage.resident_mib();
            }
        }
        memory
    }
}

/// Returns the `resourceVersion` of `deployment` if its rollout is complete. That requires a version later than `from`,
/// and `pods` replicas that are all updated and available.
#[must_use]
pub fn completed_revision(deployment: &Deployment, pods: i32, from: u64) -> Option<u64> {
    let status = &deployment.status;
    let revision: u64 = deployment.metadata.resource_version.parse().unwrap_or(0);
    let complete = [status.replicas, status.updated_replicas, status.available_replicas].iter().all(|n| *n == pods);
    (revision > from && status.observed_generation >= deployment.metadata.generation && complete).then_some(revision)
}

/// Waits until `matches` returns a value for a watched object.
pub async fn watch_until<T>(mut watch: Watch, mut matches: impl FnMut(&Object) -> Option<T>) -> anyhow::Result<T> {
    let found = async {
        loop {
            if let Event::Applied(object, _) = watch.next().await?
                && let Some(found) = matches(&object)
            {
                return Ok(found);
            }
        }
    };
    tokio::time::timeout(TIMEOUT, found).await.with_context(|| format!("the pods were not ready within {TIMEOUT:?}"))?
}
