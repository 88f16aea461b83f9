//! A per-test cluster in a temporary directory. The cluster stops with the test; its logs are kept if the test fails.

use std::net::SocketAddr;

use anyhow::bail;
use squall_api::apps::v1::Deployment;
use squall_api::core::v1::{Pod, Service};
use squall_api::{Kind, Object, manifest};
use squall_checkers::agreement;
use squall_client::{Api, Client, Encoding, Manifest, ResourceRef, WAIT_TIMEOUT, WriteOptions, wait_for};
use squall_cluster::{Cluster, Lifetime, MemberName, Options, Recovery, leaders, wait_until_ready};
use squall_server::ports;
use tempfile::TempDir;

use crate::binaries;
use crate::ctl::Ctl;

/// A cluster owned by one test.
pub struct Lab {
    /// The running cluster.
    pub cluster: Cluster,
    /// A client with admin rights.
    pub client: Client,
    dir: Option<TempDir>,
}

impl Drop for Lab {
    fn drop(&mut self) {
        if std::thread::panicking()
            && let Some(dir) = self.dir.take()
        {
            #[expect(clippy::print_stderr, reason = "shows where the logs of a failed test are")]
            {
                eprintln!("the cluster's logs are in {}", dir.keep().display());
            }
        }
    }
}

impl Lab {
    /// Starts three apiservers, two controller-managers and three nodes, and waits until they are ready.
    pub async fn start() -> anyhow::Result<Self> {
        Self::with_size(3, 2, 3).await
    }

    /// Starts a cluster of this size and waits until it is ready.
    pub async fn with_size(apiservers: usize, controller_managers: usize, nodes: usize) -> anyhow::Result<Self> {
        let options = Options { apiservers, controller_managers, nodes, ..Options::default() };
        Self::start_in(tempfile::tempdir()?, options, Recovery::default()).await
    }

    /// Like [`Self::with_size`], with the mechanisms of `--recovery squall`.
    pub async fn sturdy(apiservers: usize, controller_managers: usize, nodes: usize) -> anyhow::Result<Self> {
        let options = Options { apiservers, controller_managers, nodes, ..Options::default() };
        Self::start_in(tempfile::tempdir()?, options, Recovery::Squall).await
    }

    /// Starts one apiserver, one controller-manager and two nodes. `images` is the YAML text of an image catalog, which
    /// is added to the built-in images.
    pub async fn with_images(images: &str) -> anyhow::Result<Self> {
        let dir = tempfile::tempdir()?;
        let file = dir.path().join("images.yaml");
        std::fs::write(&file, images)?;
        let options =
            Options { apiservers: 1, controller_managers: 1, nodes: 2, images: Some(file), ..Options::default() };
        Self::start_in(dir, options, Recovery::default()).await
    }

    async fn start_in(dir: TempDir, options: Options, recovery: Recovery) -> anyhow::Result<Self> {
        binaries::directory()?;
        let mut cluster = Cluster::create(&dir.path().join(".squall"), options, Lifetime::Attached)?;
        cluster.set_recovery(recovery)?;
        cluster.start_all()?;
        let client = cluster.client()?;
        wait_until_ready(&mut cluster, &client, WAIT_TIMEOUT).await?;
        Ok(Self { cluster, client, dir: Some(dir) })
    }

    /// Returns a [`Ctl`] whose working directory contains this cluster.
    pub fn ctl(&self) -> anyhow::Result<Ctl> {
        Ctl::in_dir(self.cluster.dir().parent().unwrap_or(self.cluster.dir()))
    }

    /// Creates the objects of a manifest in the namespace `default`.
    pub async fn create(&self, text: &str) -> anyhow::Result<()> {
        for json in manifest::documents(text).map_err(anyhow::Error::msg)? {
            let string_field =
                |field: &str| json.get(field).and_then(|value| value.as_str()).unwrap_or_default().to_owned();
            let Some(kind) = Kind::of_manifest(&string_field("apiVersion"), &string_field("kind")) else {
                bail!("unknown kind")
            };
            let manifest = Manifest { encoding: Some(Encoding::Json(json.to_string().into())) };
            self.client.create(&ResourceRef::collection(kind, "default"), manifest, WriteOptions::default()).await?;
        }
        Ok(())
    }

    /// Returns the Deployment API of the namespace `default`.
    #[must_use]
    pub fn deployments(&self) -> Api<Deployment> {
        Api::new(self.client.clone(), "default")
    }

    /// Returns the Pod API of the namespace `default`.
    #[must_use]
    pub fn pods(&self) -> Api<Pod> {
        Api::new(self.client.clone(), "default")
    }

    /// Returns the objects of a kind in the namespace `default`.
    pub async fn list(&self, kind: Kind) -> Result<Vec<Object>, squall_client::Error> {
        Ok(self.client.list(&ResourceRef::collection(kind, "default"), "", "", "").await?.1)
    }

    /// Changes a Deployment's image.
    pub async fn set_image(&self, name: &str, image: &str) -> anyhow::Result<()> {
        let mut deployment = self.deployments().get(name).await?;
        deployment.spec.template.spec.containers[0].image = image.to_owned();
        deployment.metadata.resource_version.clear();
        self.deployments().update(deployment).await?;
        Ok(())
    }

    /// Waits until all replicas of a Deployment are updated and available.
    pub async fn wait_for_rollout(&self, name: &str) -> anyhow::Result<Deployment> {
        let rollout = wait_for("the rollout to finish", || async {
            match self.deployments().get(name).await {
                Ok(deployment) => {
                    let status = &deployment.status;
                    let desired = deployment.spec.replicas.unwrap_or(1);
                    let counts = [status.replicas, status.updated_replicas, status.available_replicas];
                    let observed = status.observed_generation == deployment.metadata.generation;
                    if observed && counts == [desired; 3] { Ok(deployment) } else { Err(format!("{status:?}")) }
                }
                Err(error) => Err(error.to_string()),
            }
        });
        Ok(rollout.await?)
    }

    /// Returns the external address of the service `kubia`, once it accepts connections.
    pub async fn service_address(&self) -> anyhow::Result<SocketAddr> {
        let services: Api<Service> = Api::new(self.client.clone(), "default");
        let reachable = wait_for("the service to accept connections", || async {
            let service = services.get("kubia").await.map_err(|error| error.to_string())?;
            let ingress =
                service.status.load_balancer.ingress.first().ok_or_else(|| "no external address".to_owned())?;
            let address: SocketAddr = format!("{}:80", ingress.ip).parse().map_err(|error| format!("{error}"))?;
            // For an ordinary user, the service listens on a fallback port.
            ports::connect(address).await.and_then(|stream| stream.peer_addr()).map_err(|error| error.to_string())
        });
        Ok(reachable.await?)
    }

    /// Waits for a Raft leader among the apiservers and returns its name.
    pub async fn raft_leader(&self) -> anyhow::Result<MemberName> {
        Ok(wait_for("a Raft leader", || leaders::raft_leader(&self.client)).await?.0)
    }

    /// Waits for a controller-manager to win the leader election and returns its name.
    pub async fn controller_leader(&self) -> anyhow::Result<MemberName> {
        Ok(wait_for("a controller-manager to lead", || leaders::elected(&self.client)).await?.0)
    }

    /// Waits until all apiservers are running and have the same state.
    pub async fn wait_for_agreement(&self) -> anyhow::Result<()> {
        wait_for("all members to agree", || agreement::check_agreement(&self.client)).await?;
        Ok(())
    }
}
