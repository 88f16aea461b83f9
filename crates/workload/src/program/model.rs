//! Describes how the program in one container behaves. The simulation imitates this behavior.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::fact::{Fact, Premise};
use crate::site::Site;

/// What runs in a container.
#[derive(Debug, Serialize, Deserialize)]
pub struct Program {
    pub name: String,
    /// The image in the manifests.
    pub image: String,
    /// The name of the container in the old version, or else `name`.
    pub old_name: String,
    pub site: Site,
    pub lifetime: Lifetime,
    /// Whether this is the main container of its pod.
    pub is_main: bool,
    /// Whether the old version has the same image and executable. If so, the program is known to work.
    pub is_proven: bool,
    /// Whether its command is a shell script.
    pub has_script: bool,
    /// Whether a script starts a background program. Such a program may listen on any port.
    pub starts_daemon: bool,
    /// Whether the manifests define all of the program's variables and mounted files.
    pub has_known_inputs: bool,
    /// Whether the test cluster has the real values of those variables and files, and no placeholders.
    pub has_real_values: bool,
    /// The ports that the program listens on. The value is true if the program fails when that port is already in use.
    pub ports: BTreeMap<u16, bool>,
    pub needs: Vec<Need>,
    pub calls: Vec<Call>,
    /// What exceeds a limit, and so is missing from this description.
    pub unread: Vec<String>,
    pub data: Vec<DataDirectory>,
    /// The probes and lifecycle hooks, by the name of their field.
    pub handlers: BTreeMap<String, Handler>,
    pub starts_in: Duration,
    /// The least time that the `preStop` hook takes.
    pub hook_time: Duration,
    /// How long it keeps listening after its stop signal.
    pub stop_delay: Duration,
    pub task: Option<Task>,
    /// Whether it migrates the database to the schema of its image.
    pub migrates: bool,
    /// `Some` if the program becomes ready only after a database migration. The premise says how certain this is.
    pub awaits_migration: Option<Premise>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Lifetime {
    /// It runs as long as its pod.
    Server,
    /// It is an init container or belongs to a Job, and exits.
    Once,
    /// It should exit, but does not.
    Endless(Premise),
}

/// Something that a program needs in order to start.
#[derive(Debug, Serialize, Deserialize)]
pub struct Need {
    pub resource: Resource,
    /// Describes the unmet need. The text follows the container's name in a sentence.
    pub lack: String,
    pub premise: Premise,
}

#[derive(Debug, Serialize, Deserialize)]
pub enum Resource {
    Variable(String),
    File(String),
    WritableDirectory(String),
}

/// A connection that a program opens.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Call {
    /// The name of the setting (a variable, an argument or a key in a file) that has the address.
    pub setting: String,
    pub site: Site,
    pub address: Address,
    /// Whether the setting points to a part of the application in the old version. If so, `address` is expected to be
    /// inside the application too.
    pub is_internal: bool,
    /// Whether several workloads get the setting. If so, this workload might not use it.
    pub is_shared: bool,
    /// Whether a Job or an init container cannot complete without this connection.
    pub is_prerequisite: bool,
    pub premise: Premise,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Address {
    pub host: String,
    /// `None` if the program chooses the port.
    pub port: Option<u16>,
    /// Whether it is from a Secret, and must not be shown.
    pub is_secret: bool,
}

/// A directory whose files must outlive the pod.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct DataDirectory {
    /// Identifies the data within its workload. The key stays the same across versions.
    pub key: String,
    pub path: String,
    /// The program's major version, if the program is known to read only the files of that version.
    pub format: Option<Fact<String>>,
    /// Where the files really are, as a clause for messages. An example is `no volume is mounted there`.
    pub storage: String,
    /// Whether the files stay on their node, although the pod may move to another.
    pub stays_on_node: bool,
    pub premise: Premise,
}

/// What a probe or a lifecycle hook does.
#[derive(Debug, Serialize, Deserialize)]
pub enum Handler {
    Connect(u16),
    Run(Vec<String>),
    /// It fails for this reason.
    Fail(String),
}

/// A program's longest task, such as a job that a worker takes from a queue.
#[derive(Debug, Serialize, Deserialize)]
pub struct Task {
    pub length: Duration,
    /// The grace period of the pod.
    pub grace: Duration,
    /// Whether a shell fails to forward the stop signal. If so, the worker keeps taking tasks until it is killed.
    pub misses_signal: bool,
    pub premise: Premise,
}

impl Address {
    pub fn new(host: &str, port: Option<u16>) -> Self {
        Self { host: host.trim_end_matches('.').to_ascii_lowercase(), port, is_secret: false }
    }
}

impl std::fmt::Display for Address {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self.port {
            _ if self.is_secret => f.write_str("an address from a Secret"),
            Some(port) => write!(f, "{}:{port}", self.host),
            None => f.write_str(&self.host),
        }
    }
}
