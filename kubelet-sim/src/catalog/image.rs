//! An entry of the catalog: the behavior of one image, with its defaults and what it inherits from another image.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::Deserialize;
use squall_api::duration;
use squall_api::names::image::NameParts;

use super::process::{Process, path_and_tag};
use super::real::RealField;

/// The description of an image.
#[derive(Debug, Clone, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Image {
    /// The image name and tag. The tag `*` matches every tag.
    pub name: String,
    /// The image from which this image inherits its unset fields.
    #[serde(default)]
    pub(super) like: Option<String>,
    /// Whether pulling the image fails.
    #[serde(default)]
    pub missing: bool,
    /// The real program to run. If set, the pull is the only part of the image that is simulated.
    #[serde(default)]
    pub process: Option<Box<Process>>,
    /// Whether a real container image runs, or which one.
    #[serde(default)]
    pub(super) real: Option<RealField>,
    /// The kind of program that the image contains.
    #[serde(default)]
    pub nature: ProgramKind,
    /// The command that runs unless the container has its own. It is empty if [`Self::nature`] decides.
    #[serde(default)]
    pub entrypoint: Vec<String>,
    /// The paths at which the image is known to have no file.
    #[serde(default)]
    pub missing_files: Vec<String>,
    /// How long the first pull on a node takes.
    #[serde(default, deserialize_with = "read_duration")]
    pub pull_time: Duration,
    /// How long a running container takes to start listening.
    #[serde(default, deserialize_with = "read_duration")]
    pub start_time: Duration,
    /// The port to listen on, or `None` to listen on the ports that the container declares.
    #[serde(default)]
    pub port: Option<u16>,
    /// How long a response takes.
    #[serde(default, deserialize_with = "read_duration")]
    #[serde(rename = "answerTime")]
    pub response_time: Duration,
    /// The CPU time used per request, or `None` for the default.
    #[serde(default, deserialize_with = "read_optional_duration")]
    request_cost: Option<Duration>,
    /// The response to each HTTP request.
    #[serde(default)]
    #[serde(rename = "answer")]
    pub response: HttpResponse,
    /// The number of requests after which the container starts failing, or `None` if it never fails.
    #[serde(default)]
    pub fail_after_requests: Option<u64>,
    /// The response while the container is failing, or `None` for the normal response.
    #[serde(default)]
    pub failure: Option<HttpResponse>,
    /// Whether probes get the normal response at once, even while the container is failing or slow.
    #[serde(default)]
    pub spares_probes: bool,
    /// The Services that must be reachable for probes to succeed. Each is given as a DNS name, as the pod would resolve
    /// it.
    #[serde(default)]
    pub probes_need: Vec<String>,
    /// The time after which the container exits by itself, or `None` if it never does.
    #[serde(default, deserialize_with = "read_optional_duration")]
    pub exit_after: Option<Duration>,
    /// The exit code when the container exits by itself.
    #[serde(default)]
    pub exit_code: i32,
    /// The reaction to SIGTERM.
    #[serde(default)]
    pub shutdown: Shutdown,
    /// How long [`Shutdown::Delay`] serves as usual, or how long [`Shutdown::Drain`] accepts connections at least.
    #[serde(default, deserialize_with = "read_optional_duration")]
    shutdown_delay: Option<Duration>,
    /// How long a shutdown waits for clients, not counting the delay, or `None` if it waits until it is killed.
    #[serde(default, deserialize_with = "read_optional_duration")]
    pub shutdown_timeout: Option<Duration>,
    /// Whether [`Shutdown::Finish`] and [`Shutdown::Delay`] send no `Connection: close` with the last responses, so
    /// that the next request on each connection is cut.
    #[serde(default)]
    pub closes_silently: bool,
    /// The other containers of the pod that each request depends on.
    #[serde(default)]
    pub forwards_to: Vec<Upstream>,
    /// The paths and contents of the files in a volume of this image, or `None` if they are unknown.
    #[serde(default)]
    pub volume_files: Option<BTreeMap<String, String>>,
    /// The predefined results of commands that run in the container.
    #[serde(default)]
    exec: Vec<Exec>,
    /// Whether this description was generated because the image is not in the catalog.
    #[serde(skip)]
    is_fallback: bool,
}

/// The kind of program in an image.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum ProgramKind {
    /// The entry point is a server.
    #[default]
    Server,
    /// The entry point is a shell that runs `args`. Without a command, it exits immediately.
    Shell,
    /// The entry point does nothing until it is stopped.
    Pause,
    /// The entry point is agnhost, the Kubernetes test image. `args` selects the subcommand.
    Agnhost,
}

/// The predefined result of a command. A command without a predefined result runs in the simulated shell, and does
/// nothing if that shell does not implement it.
#[derive(Debug, Clone, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
struct Exec {
    /// The command with its arguments, separated by single spaces.
    command: String,
    #[serde(default)]
    exit_code: i32,
    #[serde(default)]
    output: String,
    /// How long the container must have run for this entry to apply.
    #[serde(default, deserialize_with = "read_duration")]
    after: Duration,
}

impl Image {
    /// The port used if neither the image nor the container specifies one.
    pub const DEFAULT_PORT: u16 = 8080;
    /// The CPU time per request if the image does not specify it.
    const DEFAULT_REQUEST_COST: Duration = Duration::from_millis(5);
    /// The delay of [`Shutdown::Delay`] if the image does not specify it.
    const DEFAULT_SHUTDOWN_DELAY: Duration = Duration::from_secs(5);

    /// Returns the description of an image that is not in the catalog. A name of the form `process:PATH` runs the real
    /// program at that path. Any other image is a small server that responds with its tag.
    pub(super) fn fallback(name: &str) -> Self {
        let process = path_and_tag(name).map(|(path, _)| Box::new(Process::at(path)));
        let tag = NameParts::split(name).suffix.get(1..).unwrap_or("latest");
        Self {
            name: name.to_owned(),
            like: None,
            missing: false,
            pull_time: Duration::from_millis(if process.is_some() { 0 } else { 300 }),
            process,
            real: None,
            nature: ProgramKind::Server,
            entrypoint: Vec::new(),
            missing_files: Vec::new(),
            start_time: Duration::from_millis(100),
            port: None,
            response_time: Duration::ZERO,
            request_cost: None,
            response: HttpResponse { status: 200, body: format!("This is {tag} running in pod {{pod}}\n") },
            fail_after_requests: None,
            failure: None,
            spares_probes: false,
            probes_need: Vec::new(),
            exit_after: None,
            exit_code: 0,
            shutdown: Shutdown::default(),
            shutdown_delay: None,
            shutdown_timeout: None,
            closes_silently: false,
            forwards_to: Vec::new(),
            volume_files: None,
            exec: Vec::new(),
            is_fallback: true,
        }
    }

    /// Returns this image with its unset fields taken from `base`.
    pub(super) fn inheriting_from(&self, base: Self) -> Self {
        let time = |own: Duration, inherited: Duration| if own.is_zero() { inherited } else { own };
        let has_response = self.response.status != 200 || !self.response.body.is_empty();
        let has_own_exit = self.exit_after.is_some();
        Self {
            name: self.name.clone(),
            like: None,
            missing: self.missing,
            process: self.process.clone().or(base.process),
            real: self.real.clone().or(base.real),
            nature: if self.nature == ProgramKind::Server { base.nature } else { self.nature },
            entrypoint: if self.entrypoint.is_empty() { base.entrypoint } else { self.entrypoint.clone() },
            missing_files: [self.missing_files.clone(), base.missing_files].concat(),
            pull_time: time(self.pull_time, base.pull_time),
            start_time: time(self.start_time, base.start_time),
            port: self.port.or(base.port),
            response_time: time(self.response_time, base.response_time),
            request_cost: self.request_cost.or(base.request_cost),
            response: if has_response { self.response.clone() } else { base.response },
            fail_after_requests: self.fail_after_requests.or(base.fail_after_requests),
            failure: self.failure.clone().or(base.failure),
            spares_probes: self.spares_probes || base.spares_probes,
            probes_need: if self.probes_need.is_empty() { base.probes_need } else { self.probes_need.clone() },
            exit_after: self.exit_after.or(base.exit_after),
            exit_code: if has_own_exit { self.exit_code } else { base.exit_code },
            shutdown: if self.shutdown == Shutdown::Immediate { base.shutdown } else { self.shutdown },
            shutdown_delay: self.shutdown_delay.or(base.shutdown_delay),
            shutdown_timeout: self.shutdown_timeout.or(base.shutdown_timeout),
            closes_silently: self.closes_silently || base.closes_silently,
            forwards_to: if self.forwards_to.is_empty() { base.forwards_to } else { self.forwards_to.clone() },
            volume_files: self.volume_files.clone().or(base.volume_files),
            exec: self.exec.iter().cloned().chain(base.exec).collect(),
            is_fallback: base.is_fallback,
        }
    }

    /// Returns whether the image is known to be a server. Other images may be tasks that run to completion.
    #[must_use]
    pub fn is_server(&self) -> bool {
        let serves = self.port.is_some() || !self.response.body.is_empty() || self.exit_after.is_some();
        serves && !self.is_fallback
    }

    /// Returns the CPU time used per request.
    #[must_use]
    pub fn request_cost(&self) -> Duration {
        self.request_cost.unwrap_or(Self::DEFAULT_REQUEST_COST)
    }

    /// Returns how long [`Shutdown::Delay`] serves as usual.
    #[must_use]
    pub fn shutdown_delay(&self) -> Duration {
        self.shutdown_delay.unwrap_or(Self::DEFAULT_SHUTDOWN_DELAY)
    }

    /// Returns how long [`Shutdown::Drain`] keeps accepting connections even if none arrive.
    #[must_use]
    pub fn min_drain_time(&self) -> Duration {
        self.shutdown_delay.unwrap_or_default()
    }

    /// Returns the exit code and output of a command in a container of the given age, or `None` if no entry applies. If
    /// several entries apply, the one with the highest `after` wins.
    #[must_use]
    pub fn exec(&self, command: &str, age: Duration) -> Option<(i32, &str)> {
        let entries = self.exec.iter().filter(|exec| exec.command == command && exec.after <= age);
        entries.max_by_key(|exec| exec.after).map(|exec| (exec.exit_code, exec.output.as_str()))
    }

    /// Returns whether the image has an entry for `command`.
    #[must_use]
    pub fn describes(&self, command: &str) -> bool {
        self.exec.iter().any(|exec| exec.command == command)
    }
}

/// An HTTP response. `{pod}` in the body is replaced with the pod name.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct HttpResponse {
    /// The HTTP status, 200 to 599.
    #[serde(deserialize_with = "read_status")]
    pub status: u16,
    /// The body, with `{pod}` as a placeholder.
    pub body: String,
}

impl Default for HttpResponse {
    fn default() -> Self {
        Self { status: 200, body: String::new() }
    }
}

/// The reaction of a container to SIGTERM.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Shutdown {
    /// Exits immediately, as a program without a signal handler does.
    #[default]
    Immediate,
    /// Closes its listeners and idle connections, finishes open requests, then exits.
    Finish,
    /// Closes its listeners, and serves open connections until their clients close them.
    Linger,
    /// Serves as usual for [`Image::shutdown_delay`], then continues like [`Self::Finish`].
    Delay,
    /// Keeps accepting connections and asks each client to close. Exits when no request is open and none arrives.
    Drain,
    /// Keeps running until it is killed.
    Ignore,
}

/// A container in the same pod to which a server forwards its requests.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Upstream {
    /// The name under which a failure is reported.
    pub container: String,
    /// The port that the container listens on.
    pub port: u16,
}

fn read_status<'de, D: serde::Deserializer<'de>>(deserializer: D) -> Result<u16, D::Error> {
    let status = u16::deserialize(deserializer)?;
    match status {
        200..=599 => Ok(status),
        other => Err(serde::de::Error::custom(format!("invalid HTTP status {other}: use 200 to 599"))),
    }
}

fn read_duration<'de, D: serde::Deserializer<'de>>(deserializer: D) -> Result<Duration, D::Error> {
    duration::parse(&String::deserialize(deserializer)?).map_err(serde::de::Error::custom)
}

fn read_optional_duration<'de, D: serde::Deserializer<'de>>(deserializer: D) -> Result<Option<Duration>, D::Error> {
    let text = Option::<String>::deserialize(deserializer)?;
    text.map(|text| duration::parse(&text).map_err(serde::de::Error::custom)).transpose()
}
