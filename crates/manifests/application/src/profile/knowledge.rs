//! Loads `knowledge.yaml`: facts about well-known images, and word lists that classify settings and commands.
//!
//! A *setting* is a container's environment variable, an argument, or a line of a mounted file.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use serde::Deserialize;
use squall_api::names::image::NameParts;
use squall_manifest_model::is_repository;
use squall_manifest_model::knowledge::Words;

#[expect(clippy::expect_used, reason = "the file is compiled in, and a test parses it")]
pub static KNOWLEDGE: LazyLock<Knowledge> =
    LazyLock::new(|| squall_api::manifest::typed(include_str!("knowledge.yaml")).expect("the file is valid"));

#[derive(Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Knowledge {
    images: Vec<Image>,
    /// The images whose programs run until they are stopped. Each entry is the last part of an image name.
    pub daemons: Words,
    /// Substrings that mark a script as endless.
    pub endless_scripts: Words,
    /// Substrings such as `break`, which show that a script can end. They take precedence over `endless_scripts`.
    pub script_endings: Words,
    /// A script with one of these substrings starts a program in the background.
    pub background_commands: Words,
    /// The images that are named after their command, such as `curl`. Squall's simulated shell implements these
    /// commands.
    pub entry_points: Words,
    /// A registry probably needs credentials if its host name contains one of these, such as `.azurecr.io`.
    pub private_registries: Words,
    /// The addresses of public name servers, which cannot resolve the name of a Service.
    pub public_name_servers: Words,
    /// A Job sets up or migrates a database if its name contains one of these.
    pub setup_jobs: Words,
    /// A command is a database migration if it contains one of these.
    pub migrations: Words,
    /// A command checks for pending migrations if it contains one of these, such as `migrate --check`.
    pub migration_checks: Words,
    /// The options that limit the length of a worker's tasks, in seconds.
    pub task_limits: Words,
    /// A setting holds an address if its name ends in one of these words, such as `host` or `url`.
    pub host_words: Words,
    /// Words such as `advertise` or `cors`. In a setting's name, they mark an address that the program does not call.
    pub own_address_words: Words,
    /// The words that mark an address on which the program listens.
    pub listen_words: Words,
    /// A setting is about the program's main server if its name has only these words, as in `HTTP_PORT`.
    pub generic_words: Words,
    /// The words in a setting's name that suggest a data directory.
    pub data_words: Words,
    /// A setting almost certainly holds a data directory if its name ends in one of these. Separators are ignored.
    pub data_settings: Words,
    /// A replacement pod probably needs a volume's files if the volume's name or path has one of these words.
    pub state_words: Words,
    /// The words in a path that mark disposable files, such as `cache` or `tmp`.
    pub scratch_words: Words,
    /// Files must not be group-writable if their path contains one of these, such as `pgdata`.
    pub private_paths: Words,
    /// A program with all of these variables is assumed to hold a leader lock for as long as its pod exists.
    pub lock_variables: Words,
    /// What a template prints for a missing or wrongly typed value, such as `<no value>`.
    pub template_errors: Words,
    /// The extensions of mounted files that contain no settings, such as `.pem`.
    pub other_files: Words,
    /// A variable holds a credential if its name ends in one of these. A program may store the credential with its
    /// data.
    pub credential_endings: Words,
    /// The capabilities that a runtime gives to root.
    pub default_capabilities: Words,
    /// The capability that each command needs, according to capabilities(7).
    pub capabilities: BTreeMap<String, String>,
    /// A controller acts on a label or annotation if its key contains one of these.
    pub directives: Words,
    /// The labels and annotations that make a mesh add its proxy.
    pub injection_switches: Words,
    /// The words and URL schemes that mark the address of a database with a schema.
    pub database_words: Words,
    /// The file extensions of embedded databases.
    pub database_files: Words,
    /// The commands that take seconds to start.
    pub slow_commands: Words,
    /// A setting is about the shutdown if its name contains one of these.
    pub shutdown_words: Words,
    /// A setting holds a duration if its name contains one of these.
    pub duration_words: Words,
    /// Words that suggest long tasks, such as `worker`. They may occur in a workload's name, image or command.
    pub task_runners: Words,
    /// The parts of a script that send a request or a signal.
    pub notifying_commands: Words,
    /// The parts of a script that wait.
    pub waiting_commands: Words,
    /// The words that may accompany `tls`, `ssl` or `https` in a setting that turns on TLS, as in `TLS_ENABLED`.
    pub tls_words: Words,
    /// A variable identifies a cluster member if its name ends in one of these, such as `_NODE_ID`.
    pub identity_endings: Words,
    /// A data store reads a variable only at its first start if the variable's name ends in one of these.
    pub initial_endings: Words,
    /// The durable data stores, as opposed to caches, each with its usual port. The list is from general knowledge.
    pub durable_stores: BTreeMap<String, i32>,
    /// Maps an image to the prefix of its port variable, such as `N8N` for `N8N_PORT`. The list is from general
    /// knowledge.
    pub port_variables: BTreeMap<String, String>,
    /// The default port of each URL scheme.
    pub scheme_ports: BTreeMap<String, u16>,
}

/// A well-known image.
#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Image {
    names: Vec<String>,
    /// The first major version to which the entry applies.
    since: Option<u32>,
    /// The default directory of the data.
    pub data: Option<String>,
    /// The settings that override the data directory, in order of precedence.
    pub data_settings: Vec<String>,
    /// The `VOLUME` of the image. A runtime mounts a new directory there, unless the pod has a mount at exactly this path.
    pub volume: Option<String>,
    /// Whether each major version can read only its own data.
    pub has_versioned_data: bool,
    /// The directories, besides `data`, to which the image writes by default.
    pub writes: Vec<String>,
    /// Whether the image starts as root.
    pub is_root: bool,
    /// The user, if it is not root.
    pub user: Option<i64>,
    /// A probe with one of these substrings succeeds only if the pods have a quorum. `None` means that the image's pods
    /// form no quorum.
    pub quorum_probes: Option<Vec<String>>,
    /// Whether the first member of a new cluster is ready without the others.
    pub starts_alone: bool,
    /// Whether the image stores its data under the pod's host name by default.
    pub is_named_after_host: bool,
    /// Whether the image requires an empty data directory at its first start.
    pub needs_own_directory: bool,
    source: String,
}

/// Returns what is known about an image.
pub fn image(name: &str) -> Option<&'static Image> {
    let repository = NameParts::split(name).repository;
    let mut entries = KNOWLEDGE.images.iter().filter(|entry| entry.since <= major_version(name));
    entries.find(|entry| entry.names.iter().any(|known| is_repository(repository, known)))
}

/// Returns the major version in a tag such as `16.2-alpine` or `0.8.0-pg16`.
pub fn major_version(image: &str) -> Option<u32> {
    NameParts::split(image).tag?.rsplit("pg").next()?.split(['.', '-']).next()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn entries_have_sources_and_apply_by_version() {
        assert!(KNOWLEDGE.images.iter().all(|image| !image.source.is_empty()));
        let volume = |name| image(name).and_then(|image| image.volume.as_deref());
        assert_eq!(volume("docker.io/library/postgres:17.2"), Some("/var/lib/postgresql/data"));
        assert_eq!(volume("pgvector/pgvector:0.8.1-pg18"), Some("/var/lib/postgresql"));
        assert_eq!(volume("acme/postgres:17"), None);
    }
}
