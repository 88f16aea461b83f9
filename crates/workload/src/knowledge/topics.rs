//! The Rust types for the YAML files of word lists. The documentation of each field says what its list means.

use serde::Deserialize;

use super::list::{List, Words};

/// Words in the names of images, containers, workloads, ports and paths. A match is only a guess.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Names {
    /// The words that mark an image as a data store.
    pub data_stores: Words,
    /// The endings that may follow a word of `data_stores`, as in `mongodb` and `postgresql`.
    pub data_store_endings: Words,
    /// The name suffixes of images that work with a data store but hold no data themselves.
    pub data_tools: Words,
    /// The final words of typical database names, such as `db` in `orders-db`.
    pub databases: Words,
    /// The names of images that by default keep sessions or a database inside the pod.
    pub local_state: Words,
    /// The endings of the paths at which apps keep data.
    pub data_path_suffixes: Words,
    /// The directories below which apps keep data.
    pub data_path_prefixes: Words,
    /// The words that mark a path below one of the `data_path_prefixes` as temporary.
    pub cache_paths: Words,
    /// The host directories that pods mount for sockets, devices and logs rather than for data.
    pub node_system_paths: Words,
    /// The words in the name or the image of a container that does not handle requests.
    pub bystanders: Words,
    /// The full names of images that do not handle requests.
    pub bystander_images: Words,
    /// The words in the name or the image of a container that only exports metrics.
    pub exporters: Words,
    /// The name suffixes of images that only export metrics.
    pub exporter_suffixes: Words,
    /// The name suffixes of Services that only expose metrics.
    pub metrics_service_suffixes: Words,
    /// The words that mark a name or a command as a worker's. A worker takes no requests.
    pub workers: Words,
    /// The words, such as `canary`, that mark a workload as a different version of another workload.
    pub versions: Words,
    /// The name suffixes that only indicate the kind of an object, such as `-svc`.
    pub kind_suffixes: Words,
    /// The words that mark a registry path as a mirror of Docker Hub's official images.
    pub mirrors: Words,
    /// The words that mark a tag as a variant without a shell.
    pub shell_less_tags: Words,
    /// The words that mark a tag as a variant with a shell. They matter when the default variant has no shell.
    pub shell_tags: Words,
    /// The names of labels that say what a pod does, such as `component`, in order of preference.
    pub role_labels: Words,
    /// The labels whose values change with each release.
    pub version_labels: Words,
    /// The endings of custom kinds whose pods run to completion.
    pub job_kinds: Words,
    /// The endings, such as `Template`, of custom kinds that run no pods. Such a kind only describes pods for other
    /// objects.
    pub pattern_kinds: Words,
    /// The words, such as `override`, that mark a pod template as a patch for generated pods. They occur in the
    /// template's field path.
    pub override_fields: Words,
    /// The well-known read-only RBAC roles, such as `view`. The manifests need not define them.
    pub read_only_roles: Words,
    /// The name suffixes of read-only RBAC roles.
    pub read_only_role_suffixes: Words,
}

/// The numbers and the names of ports. A match is only a guess.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Ports {
    /// The ports of SQL Server, Oracle, ZooKeeper, etcd, MySQL, PostgreSQL, AMQP, Redis, Cassandra, memcached and
    /// MongoDB.
    pub data_stores: List<i32>,
    /// The ports of protocols other than HTTP.
    pub tcp: List<i32>,
    /// The ports of HTTPS.
    pub https: List<i32>,
    /// The ports of gRPC.
    pub grpc: List<i32>,
    /// The words that name a protocol other than HTTP. They occur in port names and `appProtocol` values.
    pub tcp_names: Words,
    /// The words that name HTTP/1.
    pub http_names: Words,
    /// The words that name HTTP in TLS.
    pub https_names: Words,
    /// The words that name HTTP/2 without TLS.
    pub http2_names: Words,
    /// The key suffixes of annotations that name the pods' protocol. These annotations are on an Ingress or a Service.
    pub protocol_annotations: Words,
    /// The names of ports that serve users.
    pub user_names: Words,
    /// The words that mark a port as used for monitoring.
    pub operational_names: Words,
}

/// Programs, their options and their messages. Options are written in lower case and without separators.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Commands {
    /// The words that mark a setting as a credential. They occur in the setting's name.
    pub credential_words: Words,
    /// The utilities that hooks often run. An image without a shell lacks these too.
    pub utilities: Words,
    /// The commands that do nothing but print and exit.
    pub trivial: Words,
    /// The commands, such as `kill`, that return at once without waiting for their effect.
    pub brief: Words,
    /// The commands that run the rest of their command line, and pass signals on to it.
    pub wrappers: Words,
    /// The init programs, which pass a signal on to the rest of their command line.
    pub inits: Words,
    /// The programs, such as `gosu`, that switch to another user and then `exec` a command.
    pub user_switchers: Words,
    /// The programs that run the scripts of `package.json` with `sh -c`.
    pub script_runners: Words,
    /// The messages of a program that cannot reach a host outside the cluster.
    pub network_errors: Words,
    /// The installers that a container may run at startup to add programs.
    pub installers: Words,
    /// The flags that precede a host name in the commands of probes.
    pub host_flags: Words,
    /// The options that make servers keep serving for a while after SIGTERM.
    pub delay_options: Words,
    /// The options that make a database proxy wait for the pooled connections of its app.
    pub pool_delay_options: Words,
    /// The options that limit how long a server waits for open requests.
    pub timeout_options: Words,
    /// The options with which proxies name the server behind them.
    pub upstream_options: Words,
    /// The names of databases that run inside the app's pod. They are looked for in the app's settings.
    pub embedded_databases: Words,
    /// The options that turn leader election on or off. If one name is a prefix of another, the longer one comes first.
    pub leader_election_options: Words,
    /// The words that turn a feature on. In an option, they follow the feature's name.
    pub enabling_words: Words,
    /// The words that turn a feature off. In an option, they precede or follow the feature's name.
    pub disabling_words: Words,
    /// The words that suggest that a pod reloads changed files. They occur in a name, an image or a flag.
    pub reload_words: Words,
    /// The signs, such as `quitquitquit`, that a mesh proxy will exit with its app. Either the pod stops the proxy
    /// itself, or the mesh injects it as a native sidecar.
    pub proxy_stoppers: Words,
    /// How programs print the error `EROFS`.
    pub read_only_errors: Words,
    /// The substrings, such as `/proc/`, that link an `EROFS` error to the kernel's files.
    pub kernel_files: Words,
}

/// The names of what runs in a cluster beside the apps: controllers, load balancers and storage.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Infrastructure {
    /// The vendor-specific kinds of route. Squall reads only the Service names in such a route, and not its rules.
    pub route_kinds: Words,
    /// The namespaces into which ingress-nginx is usually installed.
    pub nginx_namespaces: Words,
    /// The namespaces into which Traefik is usually installed.
    pub traefik_namespaces: Words,
    /// The namespaces into which Envoy-based controllers are usually installed.
    pub envoy_namespaces: Words,
    /// The words that mark a NetworkPolicy peer as an ingress controller. They supplement the names of the ingress
    /// proxies in `proxies.yaml`.
    pub controller_peers: Words,
    /// The words that identify a load balancer as one that watches endpoints instead of checking the health of nodes.
    pub watching_balancers: Words,
    /// The prefixes of the readiness gates that load balancers set.
    pub readiness_gates: Words,
    /// The substrings that mark a reloader annotation. Such an annotation asks a controller to restart the workload
    /// after a configuration change.
    pub reloader_annotations: Words,
    /// The words, such as `pool`, that mark a node label as shared by many nodes.
    pub node_group_labels: Words,
    /// The words that reveal a node autoscaler. They occur in a node's labels, annotations or taints.
    pub node_autoscalers: Words,
    /// The words that mark volumes as usable from any node. They occur in the name of a provisioner, a driver or a
    /// class.
    pub shared_volumes: Words,
    /// Like `shared_volumes`, but for volumes that belong to one node.
    pub local_volumes: Words,
    /// Like `shared_volumes`, but for volumes that belong to one zone.
    pub zonal_volumes: Words,
}
