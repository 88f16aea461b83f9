//! The client and the namespace of a command, for the cluster that [`crate::cluster_selection`] has selected.

use std::io::IsTerminal;
use std::path::PathBuf;
use std::sync::{Arc, Once};
use std::time::Duration;

use jiff::Timestamp;
use squall_api::{Kind, Object};
use squall_client::{Client, ClusterEntry, Kubeconfig};
use squall_kubeconfig::{Connection, Secrets, Target, Warnings};
use squall_platform::is_simulated;
use squall_platform::process::ProcessLocal;
use squall_server::ports;
use tokio::sync::OnceCell;

use crate::cli::{Global, Intent, not_in_this_build};
use crate::failure::Failure;
use crate::full_binary;
use crate::kinds::Kinds;
use crate::output::line_error;
use crate::point_in_time::{self, PointInTime};
use crate::{kubeconfig, request_log};

/// The field manager of commands that have none of their own. The server hands the fields of client-side apply over to this
/// name only.
pub const FIELD_MANAGER: &str = "kubectl";

/// A client and a namespace.
pub struct Context {
    pub client: Client,
    /// The cluster and the user.
    target: Arc<Target>,
    /// The REST connection behind `client`, if the cluster is external.
    pub connection: Option<Arc<dyn Connection>>,
    /// The flags that select this cluster in a command that is shown to the user. They are not quoted.
    pub connection_flags: Vec<String>,
    /// The name of the kubeconfig context, or empty.
    pub name: String,
    global: Arc<Global>,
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
        let target = Arc::new(kubeconfig::target(global)?);
        let (mut client, connection) = Box::pin(connect(global, &target)).await?;
        if let Some(observer) = request_log::observer(global.verbosity) {
            client = client.observed_by(observer);
        }
        if !is_simulated() && global.intent != Intent::Monitor && std::io::stderr().is_terminal() {
            client = client.with_retry_hook(warn_about_outage);
        }
        let mut flags = global.connection.clone();
        if connection.is_some() {
            // A pasted command must reach the same cluster, even if the current context has changed since.
            flags.context.clone_from(&target.context);
        }
        let file = global.kubeconfig.iter().map(|path| format!("--kubeconfig={}", path.display()));
        let namespace = global.namespace.as_ref().or(target.namespace.as_ref());
        Ok(Self {
            client,
            namespace: namespace.map_or("default", String::as_str).to_owned(),
            explicit_namespace: global.namespace.clone(),
            is_external: connection.is_some(),
            name: target.context.clone().unwrap_or_default(),
            target,
            connection,
            connection_flags: file.chain(flags.to_args()).collect(),
            global: Arc::new(global.clone()),
            past: None,
            custom_kinds: OnceCell::new(),
        })
    }

    /// Returns a client that reads only the names and types of Secrets. It needs the REST API, so there is none in a
    /// simulation, in `ctl` without `squall`, or with settings that only the gRPC client accepts.
    pub fn secret_names(&self) -> Option<Client> {
        if is_simulated() {
            return None;
        }
        let connection = self.connection.clone().or_else(|| rest_connection(&self.global, &self.target).ok())?;
        connection.client(Secrets::NamesOnly).ok()
    }

    /// Returns the flags that every command has.
    pub fn global(&self) -> &Global {
        &self.global
    }

    /// Returns `--request-timeout`, if it is set.
    pub fn request_timeout(&self) -> Option<Duration> {
        request_timeout(&self.global)
    }

    /// Returns the first kubeconfig file of the command, if it has one.
    pub fn kubeconfig_file(&self) -> Option<PathBuf> {
        kubeconfig::files(&self.global).ok()?.into_iter().next()
    }

    /// Returns a kubeconfig with only this cluster and user.
    pub fn kubeconfig(&self) -> Result<Kubeconfig, Failure> {
        native_kubeconfig(&self.global, &self.target)
    }

    /// Fails under impersonation, which Squall's gRPC client applies only to requests for objects.
    pub fn require_own_identity(&self, feature: &str) -> Result<(), Failure> {
        match self.target.is_impersonating() {
            true => Err(Failure::error(format!("{feature} does not support impersonation (--as)"))),
            false => Ok(()),
        }
    }

    /// Returns a copy of the context that reads objects as of `moment`, which is the value of `--at`.
    pub async fn as_of(&self, moment: Option<&str>) -> Result<Self, Failure> {
        let past = match moment {
            Some(_) if self.is_external => return Err(Failure::error("--at needs the journal of a Squall cluster")),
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
            target: self.target.clone(),
            connection: self.connection.clone(),
            connection_flags: self.connection_flags.clone(),
            global: self.global.clone(),
            name: self.name.clone(),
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

    /// Returns a copy of the context that knows the printer columns of these kinds. The discovery of an external cluster
    /// does not include them, so their definitions are fetched.
    pub async fn for_table_of(&self, kinds: impl Iterator<Item = Kind>) -> Result<Self, Failure> {
        let mut definitions = Vec::new();
        for kind in kinds.filter(|kind| kind.is_custom()) {
            definitions.extend(self.client.kinds(&kind.info().plural_group()).await?);
        }
        Ok(Self { custom_kinds: Kinds::of(&definitions).into(), ..self.fork() })
    }

    /// Attaches the printer columns of the object's CRD, if it is a custom resource.
    pub fn with_printer_columns(&self, mut object: Object) -> Object {
        if let Some(kinds) = self.custom_kinds.get() {
            kinds.attach_printer_columns(&mut object);
        }
        object
    }
}

/// Tells a waiting user once why the command makes no progress.
fn warn_about_outage(error: &squall_client::Error) {
    static WARNED: ProcessLocal<Once> = ProcessLocal::new(Once::new);
    if let squall_client::Error::Unreachable { reason, .. } = error {
        WARNED.call_once(|| line_error(&format!("warning: retrying: {reason}")));
    }
}

/// Returns the client of a cluster. For an external cluster, also returns the connection that the client uses.
async fn connect(global: &Global, target: &Target) -> Result<(Client, Option<Arc<dyn Connection>>), Failure> {
    let native = |client: Client| {
        let client = target.impersonate(client)?.with_field_manager(FIELD_MANAGER).following_recovery(true);
        Ok((request_timeout(global).map(|timeout| client.with_deadline(timeout)).unwrap_or(client), None))
    };
    if target.is_squall() || is_simulated() {
        return native(Client::new(&native_kubeconfig(global, target)?.current()?)?);
    }
    if global.extension.is_none() {
        full_binary::hand_over()?;
    }
    let connection = rest_connection(global, target)?;
    // Other commands work with any server, so they do not spend a request on finding out whether it is Squall.
    if matches!(global.intent, Intent::SquallOnly | Intent::History)
        && let Some(client) = connection.squall_client().await?
    {
        return native(client);
    }
    line_error(&match &target.context {
        Some(context) => format!("Using context {context:?} ({})", connection.server()),
        None => format!("Using the server {}", connection.server()),
    });
    // Do not prompt for a login only to refuse a write.
    if global.intent != Intent::SquallOnly {
        connection.log_in().await?;
    }
    let secrets = match global.intent {
        Intent::Diagnose | Intent::Monitor => Secrets::NamesOnly,
        Intent::SquallOnly | Intent::Read | Intent::History => Secrets::Complete,
    };
    Ok((connection.client(secrets)?, Some(connection)))
}

fn rest_connection(global: &Global, target: &Target) -> anyhow::Result<Arc<dyn Connection>> {
    let warnings = if global.intent == Intent::Monitor { Warnings::FullScreen } else { Warnings::Print(line_error) };
    let missing = || anyhow::anyhow!(not_in_this_build("the client for clusters that it did not create"));
    // `--server` may be the address of an apiserver as the cluster's objects show it.
    let mut target = target.clone();
    let address = target.cluster.server.as_deref().and_then(|url| url.strip_prefix("https://")?.parse().ok());
    if let Some(address) = address.filter(|_| target.is_squall()) {
        target.cluster.server = Some(format!("https://{}", ports::locate(address)));
    }
    (global.extension.ok_or_else(missing)?.connect)(&target, request_timeout(global), warnings)
}

/// Returns the kubeconfig of a Squall cluster. `--server` replaces its list of apiservers.
fn native_kubeconfig(global: &Global, target: &Target) -> Result<Kubeconfig, Failure> {
    let config = target.to_squall_kubeconfig()?;
    Ok(match &global.connection.server {
        Some(server) => Kubeconfig::of(&ClusterEntry { endpoints: vec![server.clone()], ..config.current()? }),
        None => config,
    })
}

/// Returns `--request-timeout`. As in kubectl, zero means that the flag is not set.
fn request_timeout(global: &Global) -> Option<Duration> {
    global.request_timeout.filter(|timeout| !timeout.is_zero())
}
