//! The types of `images.yaml` and `proxies.yaml`.

use serde::Deserialize;

use super::list::Words;
use crate::facts::{ContainerRole, Shutdown};

/// The default stop signal of a container. An image or a manifest can override it.
pub const DEFAULT_SIGNAL: &str = "SIGTERM";

/// What is known about specific images and servers. An image is matched by its exact repository, and a server by its
/// exact command.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Images {
    /// The images whose behavior or ports are known. The first match applies.
    pub images: Vec<Known>,
    /// The servers that are recognized by their command, in any image.
    pub servers: Vec<Known>,
    /// The repositories of data stores, in addition to the entries of `images` that have `is_store`.
    pub data_stores: Words,
    /// The repositories that by default keep sessions or a database inside the pod.
    pub local_state: Words,
    /// The repositories of servers without local state. A second pod of such a server is safe.
    pub stateless: Words,
    /// The repositories that only export metrics.
    pub exporters: Words,
    /// The official images whose default command is a shell. Without a terminal, that shell exits at once.
    pub base_images: Words,
    /// Chainguard's images without a shell. Many other Chainguard images include a shell, because their entry point
    /// needs it.
    pub shell_less_chainguard: Words,
}

/// A well-known image or server.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Known {
    /// For an image, its repository names without the registry. For a server, its commands.
    pub names: Vec<String>,
    /// A word that the tag must contain; empty for any tag.
    #[serde(default)]
    pub tag: String,
    /// The commands that start the server, in addition to the last part of each repository in `names`.
    #[serde(default)]
    pub programs: Vec<String>,
    /// Whether the image has a shell.
    #[serde(default)]
    pub shell: Shell,
    /// The major and minor version since which the image has no shell.
    pub no_shell_since: Option<[u32; 2]>,
    /// What the server does on `signal`.
    pub behavior: Option<Shutdown>,
    /// What the server does on `signal` if its configuration has `mode tcp`.
    pub behavior_in_tcp_mode: Option<Shutdown>,
    /// Whether `behavior` holds only if the image's `sh` is Debian's dash. With another shell, the behavior depends on
    /// the app.
    #[serde(default)]
    pub needs_dash: bool,
    /// How long the server keeps serving after `signal`, in seconds.
    #[serde(default)]
    pub delay_seconds: u64,
    /// The argument that turns this delay off.
    pub no_delay_with: Option<String>,
    /// How long the server waits for open requests, in seconds.
    pub timeout_seconds: Option<u64>,
    /// The stop signal.
    #[serde(default = "default_signal")]
    pub signal: String,
    /// The ports on which it serves by default.
    #[serde(default)]
    pub ports: Vec<i32>,
    /// Its usual role when it runs in the same pod as an app.
    pub role: Option<ContainerRole>,
    /// Whether it stores data. Such a container counts as a back end of the app in its pod only if the app's settings
    /// name its port.
    #[serde(default)]
    pub is_store: bool,
    /// The documents that these facts come from.
    pub source: String,
}

/// Whether an image has a shell.
#[derive(Debug, Clone, Copy, Default, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Shell {
    /// Every variant has `sh` and `bash`.
    #[default]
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
    /// Runs in a Job's pod, and never exits by itself. Matched against the last part of the repository.
    NeverExits,
}

fn default_signal() -> String {
    DEFAULT_SIGNAL.to_owned()
}
