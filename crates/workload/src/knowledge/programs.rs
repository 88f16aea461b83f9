//! The type of `programs.yaml`: word lists that classify settings and commands.
//!
//! A *setting* is a container's environment variable, an argument, or a line of a mounted file.

use std::collections::BTreeMap;

use serde::Deserialize;

use super::list::Words;

#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Programs {
    /// The options with which a daemon does one piece of work, and exits.
    pub one_shot_options: Words,
    /// A command with one of these words starts a program in the background.
    pub background_commands: Words,
    /// The images that are named after their command, such as `curl`. Squall's simulated shell implements these
    /// commands.
    pub entry_points: Words,
    /// The addresses of public name servers, which cannot resolve the name of a Service.
    pub public_name_servers: Words,
    /// The words with which a program of the app waits for something.
    pub waiting_commands: Words,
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
    /// The standard directories for disposable files.
    pub scratch_directories: Words,
    /// What a template prints for a missing or wrongly typed value, such as `<no value>`.
    pub template_errors: Words,
    /// The extensions of mounted files that contain no settings, such as `.pem`.
    pub other_files: Words,
    /// The capabilities that a runtime gives to root.
    pub default_capabilities: Words,
    /// The capability that each command needs, according to capabilities(7).
    pub capabilities: BTreeMap<String, String>,
    /// The words and URL schemes that mark the address of a database with a schema.
    pub database_words: Words,
    /// The default port of each URL scheme.
    pub scheme_ports: BTreeMap<String, u16>,
}
