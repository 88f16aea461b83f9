//! The cluster and the namespace that a command works on.

use std::path::{Path, PathBuf};

use jiff::Timestamp;
use squall_api::{Kind, Object};
use squall_client::{Client, ClusterEntry, Kubeconfig};
use squall_cluster::{Cluster, own_name};
use squall_platform::{is_simulated, process};
use tokio::sync::OnceCell;

use crate::cli::{DirArgs, Global};
use crate::failure::Failure;
use crate::kinds::Kinds;
use crate::point_in_time::{self, PointInTime};
use crate::{request_log, rest};

/// The field manager for writes by commands. It does not depend on the binary name.
pub const FIELD_MANAGER: &str = "ctl";

/// A client and a namespace.
pub struct Context {
    pub client: Client,
    /// The cluster and the user of the kubeconfig.
    pub entry: ClusterEntry,
    /// The kubeconfig that contains `entry`. It also has the server address that standard Kubernetes clients use.
    pub config: Kubeconfig,
    pub namespace: String,
    /// The namespace given with `--namespace`, if any.
    pub explicit_namespace: Option<String>,
    /// Whether the cluster is not a Squall cluster. External clusters are read-only.
    pub is_external: bool,
    /// The point in the past at which objects are read, or `None` for the present.
    past: Option<PointInTime>,
    /// The custom resource kinds, fetched on first use.
    pub custom_kinds: OnceCell<Kinds>,
}

impl Context {
    /// Builds the context from the flags, the environment and the working directory.
    pub async fn find(global: &Global) -> Result<Self, Failure> {
        let (path, mut config) = kubeconfig(global)?;
        request_log::config_loaded(global.verbosity, &path);
        let external = if global.server.is_none() && !is_simulated() { rest::client(&config).await? } else { None };
        let is_external = external.as_ref().is_some_and(|found| !found.is_squall);
        let (entry, mut client) = match external {
            Some(rest::Connection { client, .. }) => (external_entry(&config, &client), client),
            None => {
                let mut entry = config.current()?;
                if let Some(server) = &global.server {
                    entry.endpoints = vec![server.clone()];
                    config = Kubeconfig::of(&entry);
                }
                let client = Client::new(&entry)?.with_field_manager(FIELD_MANAGER);
                (entry, client)
            }
        };
        // As in kubectl, zero means no explicit limit, so the client's default applies.
        if let Some(timeout) = global.request_timeout.filter(|timeout| !timeout.is_zero()) {
            client = client.with_deadline(timeout);
        }
        if let Some(observer) = request_log::observer(global.verbosity) {
            client = client.observed_by(observer);
        }
        let namespace = global.namespace.clone().unwrap_or_else(|| entry.namespace.clone());
        Ok(Self {
            client,
            entry,
            config,
            namespace,
            explicit_namespace: global.namespace.clone(),
            is_external,
            past: None,
            custom_kinds: OnceCell::new(),
        })
    }

    /// Returns a copy of the context that reads objects as of `moment`, which is the value of `--at`.
    pub async fn as_of(&self, moment: Option<&str>) -> Result<Self, Failure> {
        let past = match moment {
            Some(text) => Some(point_in_time::find(&self.client, text).await?),
            None => None,
        };
        let client = past.map_or_else(|| self.client.clone(), |past| self.client.at(past.revision));
        Ok(Self { client, past, ..self.fork() })
    }

    /// Returns a copy of the context for another task.
    pub fn fork(&self) -> Self {
        Self {
            client: self.client.clone(),
            entry: self.entry.clone(),
            config: self.config.clone(),
            namespace: self.namespace.clone(),
            explicit_namespace: self.explicit_namespace.clone(),
            is_external: self.is_external,
            past: self.past,
            custom_kinds: OnceCell::new(),
        }
    }

    /// Returns the time from which ages are computed.
    pub fn now(&self) -> Timestamp {
        self.past.map_or_else(squall_platform::time::now, |past| past.time)
    }

    /// Returns the custom resource kinds.
    pub async fn kinds(&self) -> Result<&Kinds, squall_client::Error> {
        self.custom_kinds.get_or_try_init(async || Ok(Kinds::of(&self.client.kinds("").await?))).await
    }

    /// Resolves a resource type name, such as `po` or `deployments`.
    pub async fn kind(&self, name: &str) -> Result<Kind, Failure> {
        let found = match Kind::from_user_name(name) {
            Some(kind) => Some(kind),
            None => self.kinds().await?.resolve(name),
        };
        found.ok_or_else(|| Failure::error(format!("the server doesn't have a resource type {name:?}")))
    }

    /// Attaches the printer columns of the object's CRD, if it is a custom resource.
    pub fn with_printer_columns(&self, mut object: Object) -> Object {
        if let Some(kinds) = self.custom_kinds.get() {
            kinds.attach_printer_columns(&mut object);
        }
        object
    }
}

/// Returns the entry for an external cluster. It has no credentials, because the client holds them.
fn external_entry(config: &Kubeconfig, client: &Client) -> ClusterEntry {
    ClusterEntry {
        name: config.server().unwrap_or_default().to_owned(),
        endpoints: client.endpoints(),
        ca: Vec::new(),
        certificate: Vec::new(),
        key: Vec::new(),
        token: String::new(),
        user: String::new(),
        namespace: config.namespace(),
    }
}

/// Returns the path of the first kubeconfig file and the merged kubeconfig.
pub fn kubeconfig(global: &Global) -> Result<(PathBuf, Kubeconfig), Failure> {
    let cwd = std::env::current_dir().map_err(anyhow::Error::from)?.join(process::resolve(""));
    let explicit = global.kubeconfig.as_deref();
    let paths = Kubeconfig::find(explicit, from_environment(), &cwd).map_err(|_| no_cluster())?;
    let paths: Vec<PathBuf> = paths.iter().map(process::resolve).collect();
    let (path, mut config) = Kubeconfig::read_all(&paths)?;
    if let Some(context) = &global.context {
        config = config.in_context(context)?;
    }
    Ok((path, config))
}

/// Returns the error for a missing kubeconfig.
fn no_cluster() -> Failure {
    Failure::error(format!(
        "no cluster found: no .squall/kubeconfig in this directory or its parents; start a cluster with \"{} cluster \
         up\", or pass a kubeconfig with --kubeconfig or KUBECONFIG",
        own_name()
    ))
}

/// Returns the files listed in `KUBECONFIG`.
fn from_environment() -> Vec<PathBuf> {
    let listed = process::var("KUBECONFIG").unwrap_or_default();
    std::env::split_paths(&listed).filter(|path| !path.as_os_str().is_empty()).collect()
}

/// Returns the directory of the cluster that a command works on. This is `--dir` if it is set. Otherwise, it is the
/// nearest `.squall` in the working directory or a parent. If there is none, it is `.squall` in the working directory.
pub fn cluster_dir(dir: &DirArgs) -> Result<PathBuf, Failure> {
    let cwd = std::env::current_dir().map_err(anyhow::Error::from)?;
    let default = Path::new(squall_client::DIR);
    Ok(match &dir.dir {
        Some(explicit) => explicit.clone(),
        None => squall_client::nearest_dir(&cwd)
            .filter(|nearest| *nearest != cwd.join(default))
            .unwrap_or_else(|| default.to_owned()),
    })
}

/// Returns the first file in `KUBECONFIG`, if it is not this cluster's kubeconfig.
pub fn other_kubeconfig(cluster: &Cluster) -> Option<PathBuf> {
    let first = from_environment().into_iter().next();
    first.filter(|path| path.canonicalize().ok().as_deref() != Some(&cluster.kubeconfig()))
}
