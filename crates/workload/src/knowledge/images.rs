//! The types of `images.yaml` and `proxies.yaml`.

use std::collections::BTreeMap;

use serde::Deserialize;

use super::list::Words;
use crate::behavior::{ContainerRole, Shutdown};

/// The default stop signal of a container. An image or a manifest can override it.
pub const DEFAULT_SIGNAL: &str = "SIGTERM";

/// What is known about specific images and servers. An image is matched by its exact repository, and a server by its
/// exact command.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Images {
    /// The well-known images. The first match applies.
    pub images: Vec<Known>,
    /// The servers that are recognized by their command, in any image.
    pub servers: Vec<Known>,
    /// Chainguard's images without a shell. Many other Chainguard images include a shell, because their entry point
    /// needs it.
    pub shell_less_chainguard: Words,
}

/// A well-known image or server.
#[derive(Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Known {
    /// For an image, its repository names without the registry. For a server, its commands.
    pub names: Vec<String>,
    /// A word that the tag must contain; empty for any tag.
    pub tag: String,
    /// The commands that start the server, in addition to the last part of each repository in `names`.
    pub programs: Vec<String>,
    /// The first major version to which the entry applies.
    pub since: Option<u32>,
    /// Whether the image has a shell. Without this field, nothing is known about how the image starts and stops.
    pub shell: Option<Shell>,
    /// The major and minor version since which the image has no shell.
    pub no_shell_since: Option<[u32; 2]>,
    /// What the server does on `signal`.
    pub behavior: Option<Shutdown>,
    /// What the server does on `signal` if its configuration has `mode tcp`.
    pub behavior_in_tcp_mode: Option<Shutdown>,
    /// Whether `behavior` holds only if the image's `sh` is Debian's dash. With another shell, the behavior depends on
    /// the app.
    pub needs_dash: bool,
    /// How long the server keeps serving after `signal`, in seconds.
    pub delay_seconds: u64,
    /// The argument that turns this delay off.
    pub no_delay_with: Option<String>,
    /// How long the server waits for open requests, in seconds.
    pub timeout_seconds: Option<u64>,
    /// The stop signal.
    #[serde(default = "default_signal")]
    pub signal: String,
    /// The ports on which it serves by default.
    pub ports: Vec<i32>,
    /// Its usual role when it runs in the same pod as an app.
    pub role: Option<ContainerRole>,
    /// What the server remembers between requests.
    pub state: Option<State>,
    /// Whether it only exports metrics.
    pub is_exporter: bool,
    /// Whether the default command is a shell. Without a terminal, that shell exits at once.
    pub starts_shell: bool,
    /// Whether the default command runs until it is stopped.
    pub never_exits: bool,
    /// The `USER` of the image: a name or a number.
    pub user: Option<String>,
    /// Whether the default command needs the capability `SETUID` if it starts as root.
    pub needs_setuid: bool,
    /// The directories that must outlive the pod. The main one is first.
    pub data: Vec<KnownDirectory>,
    /// The `VOLUME`s of the image. A runtime mounts a new directory at each, unless the pod mounts exactly that path.
    pub volumes: Vec<String>,
    /// Whether each major version can read only its own data.
    pub has_versioned_data: bool,
    /// The directories, besides `data`, to which the image writes by default.
    pub writes: Vec<String>,
    /// A mount at this path makes the entry point exit, unless a setting names the data directory.
    pub refused_mount: Option<String>,
    /// The variables of which the entry point needs one to initialize an empty data directory.
    pub needs_one_of: Vec<String>,
    /// The values of variables with which the entry point does not initialize a data directory.
    pub refused_values: BTreeMap<String, String>,
    /// The variables that the entry point reads only if the data directory is empty.
    pub initial_variables: Vec<String>,
    /// The variable of the program that a kubelet overwrites if a Service has the matching name.
    pub port_variable: Option<String>,
    /// A probe that names one of these succeeds only if the pods have a quorum. `None` if the pods form no quorum.
    pub quorum_probes: Option<Vec<String>>,
    /// Whether the first member of a new cluster is ready without the others.
    pub starts_alone: bool,
    /// The image stores its data under the pod's host name, unless this variable is set.
    pub host_name_override: Option<String>,
    /// Whether the image requires an empty data directory at its first start.
    pub needs_own_directory: bool,
    /// The documents that these facts come from.
    pub source: String,
}

/// What a server remembers between requests, with its default settings.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum State {
    /// It is a data store.
    Store,
    /// It keeps sessions or a database inside its pod.
    Local,
    /// Nothing, so a second pod is safe.
    None,
}

/// A directory in which a well-known image keeps data. `{version}` in a path stands for the major version.
#[derive(Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct KnownDirectory {
    /// The default path.
    pub path: Option<String>,
    /// The settings that override the path, in order of precedence.
    pub settings: Vec<String>,
    /// The default path once `args` replaces the `CMD` of the image.
    pub path_with_arguments: Option<String>,
    /// The default path that each flag selects.
    pub path_with_flag: BTreeMap<String, String>,
}

/// Whether an image has a shell.
#[derive(Debug, Clone, Copy, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Shell {
    /// Every variant has `sh` and `bash`.
    Present,
    /// The variant that is based on Alpine has `sh` but not `bash`. The other variants are based on Debian.
    Lean,
    /// The usual variant has the `sh` of BusyBox, but not `bash`.
    BusyBox,
    /// The usual variant has no shell.
    None,
}

/// The name of a proxy.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Proxy {
    /// The name, or a part of it.
    pub name: String,
    /// The kinds of proxy that this name suggests.
    pub kinds: Vec<ProxyKind>,
    /// Where the name comes from.
    pub source: String,
}

/// What a proxy does. Each variant also says where [`Proxy::name`] is looked for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum ProxyKind {
    /// Passes requests on to an app in its pod. Matched against whole words in the container name or the image name.
    Reverse,
    /// Forwards external requests to other pods. Matched anywhere in the image reference.
    Ingress,
    /// Answers its health checks by itself, without the server behind it. Matched anywhere in the image reference.
    SelfChecking,
    /// Connects an app to its database. Matched anywhere in the container name or the image name, ignoring separators.
    Database,
}

fn default_signal() -> String {
    DEFAULT_SIGNAL.to_owned()
}
