//! The simulated commands: text, file and network tools.
//!
//! A value is assumed if it depends on a command that is not simulated, so that its real text is unknown.

mod archive;
pub(crate) mod contents;
mod databases;
mod dd;
mod dirs;
pub mod duration;
mod fields;
pub mod http;
mod kubectl;
mod lookups;
mod mounttest;
mod moves;
mod options;
pub(crate) mod pattern;
pub(crate) mod ports;
mod tar;
mod target;
mod test;
mod texts;
pub mod waits;

use std::time::Duration;

use futures_util::FutureExt;
use futures_util::future::BoxFuture;

use super::environment::Environment;
use super::files::{FileError, View};
use super::network::Connection;
use super::streams::Streams;
use super::value::{Outcome, Provenance, Value, text};
use super::variables::Variables;
use target::Target;
pub(crate) use test::regex_captures;

/// The default connect timeout. Linux gives up after six SYN retries.
const CONNECT_TIMEOUT_MILLIS: u64 = 127_000;

/// The programs that are servers and never exit by themselves.
const SERVERS: &[&str] = &[
    "apache2-foreground",
    "caddy",
    "envoy",
    "etcd",
    "gunicorn",
    "haproxy",
    "http-server",
    "httpd",
    "httpd-foreground",
    "mariadbd",
    "memcached",
    "minio",
    "mongod",
    "mysqld",
    "nats-server",
    "nginx",
    "php-fpm",
    "postgres",
    "puma",
    "redis-server",
    "redis-sentinel",
    "traefik",
    "uvicorn",
    "valkey-server",
];

/// The programs that are not simulated but are known not to write files.
const READ_ONLY_PROGRAMS: &[&str] = &[
    "awk", "base64", "cut", "df", "diff", "du", "find", "free", "id", "jq", "kubectl", "ps", "sed", "sort", "stat",
    "tr", "uname", "uniq", "whoami", "xargs", "yq",
];

/// The context of one command invocation.
#[derive(Clone, Copy)]
pub struct Call<'a> {
    /// The command name and arguments.
    pub argv: &'a [Value],
    pub environment: &'a Environment,
    pub variables: &'a Variables,
    pub streams: &'a Streams,
    /// The working directory, or empty for the container's default.
    pub dir: &'a str,
}

/// Returns the base name of a program.
pub fn base_name(word: &str) -> &str {
    word.rsplit('/').next().unwrap_or(word)
}

/// Returns the name of a program that is given without a directory or in a system directory such as `/usr/bin`. Returns
/// `None` for any other path.
pub(crate) fn system_program_name(word: &str) -> Option<&str> {
    let (dir, name) = word.rsplit_once('/').unwrap_or(("", word));
    ["", "/bin", "/usr/bin", "/sbin", "/usr/sbin", "/usr/local/bin"].contains(&dir).then_some(name)
}

/// Whether a command line runs a server.
pub fn is_server<T: AsRef<str>>(line: &[T]) -> bool {
    let argv: Vec<&str> = line.iter().map(text).collect();
    let Some((first, arguments)) = argv.split_first() else { return false };
    let name = base_name(first);
    let is_short = |word: &str| word.starts_with('-') && !word.starts_with("--");
    let has_flag = |flag: char| arguments.iter().any(|word| is_short(word) && word.contains(flag));
    match name {
        "nc" | "ncat" | "netcat" => has_flag('l') || arguments.contains(&"--listen"),
        // With these flags, the program does not run a server.
        "nginx" if has_flag('s') || has_flag('t') => false,
        "mysqld" | "postgres" | "php-fpm" if has_flag('V') || has_flag('t') => false,
        "python" | "python3" => arguments.starts_with(&["-m", "http.server"]),
        name => SERVERS.contains(&name),
    }
}

/// Whether a command is simulated.
pub fn simulates<T: AsRef<str>>(line: &[T]) -> bool {
    let argv: Vec<&str> = line.iter().map(text).collect();
    let name = argv.first().and_then(|first| system_program_name(first)).unwrap_or_default();
    let arguments = argv.get(1..).unwrap_or_default();
    texts::simulates(name, arguments)
        || test::NAMES.contains(&name)
        || uses_network(name)
        || contents::NAMES.contains(&name)
        || kubectl::parse_wait(line).is_some()
        || name == mounttest::NAME
        || match name {
            "tar" => tar::simulates(arguments),
            name if fields::NAMES.contains(&name) => fields::simulates(name, arguments),
            dd::NAME => dd::simulates(arguments),
            name => modifies_files(name),
        }
}

/// Whether a command reads its input.
pub(crate) fn reads_stdin<T: AsRef<str>>(line: &[T]) -> bool {
    let argv: Vec<&str> = line.iter().map(text).collect();
    let Some((first, arguments)) = argv.split_first() else { return false };
    let names_files = |min: usize| arguments.iter().filter(|word| !word.starts_with('-')).count() > min;
    match base_name(first) {
        "tee" => true,
        name if fields::NAMES.contains(&name) => !names_files(1),
        dd::NAME => !arguments.iter().any(|word| word.starts_with("if=")),
        "grep" | "egrep" | "fgrep" => !names_files(1),
        "tar" => tar::reads_stdin(arguments),
        "head" | "tail" => !names_files(usize::from(arguments.iter().any(|word| ["-n", "-c"].contains(word)))),
        name => contents::NAMES.contains(&name) && !names_files(0),
    }
}

/// Whether a command that is not simulated may write files.
pub(crate) fn may_write<T: AsRef<str>>(line: &[T]) -> bool {
    let name = line.first().map_or("", |first| base_name(first.as_ref()));
    !READ_ONLY_PROGRAMS.contains(&name) || line.iter().any(|word| word.as_ref().starts_with("-i"))
}

/// Returns whether a command uses the network.
fn uses_network(name: &str) -> bool {
    [lookups::NAMES, ports::NAMES, http::NAMES].iter().any(|names| names.contains(&name)) || databases::is_client(name)
}

/// Whether a command changes files.
fn modifies_files(name: &str) -> bool {
    [dirs::NAMES, moves::NAMES].iter().any(|names| names.contains(&name)) || ["tar", dd::NAME].contains(&name)
}

/// Runs a command, or returns `None` if it is not simulated. The future is boxed to keep the stack frames of nested
/// scripts small.
pub fn run<'c>(call: &'c Call<'_>) -> BoxFuture<'c, Option<Outcome>> {
    dispatch(call).boxed()
}

async fn dispatch(call: &Call<'_>) -> Option<Outcome> {
    if !simulates(call.argv) {
        return None;
    }
    let name = call.name();
    if (uses_network(name) || modifies_files(name))
        && call.argv.iter().any(|word| word.provenance == Provenance::Assumed)
    {
        // An argument is unknown, so the destination or the affected files are unknown too.
        if modifies_files(name) {
            call.environment.files.mark_unknown_writes();
        }
        return Some(call.assume());
    }
    Some(match name {
        name if test::NAMES.contains(&name) => test::run(call),
        name if lookups::NAMES.contains(&name) => lookups::run(call).await,
        name if ports::NAMES.contains(&name) => ports::run(call).await,
        name if http::NAMES.contains(&name) => http::run(call).await,
        name if databases::is_client(name) => databases::run(call).await,
        name if contents::NAMES.contains(&name) => contents::run(call),
        name if dirs::NAMES.contains(&name) => dirs::run(call),
        name if moves::NAMES.contains(&name) => moves::run(call),
        "tar" => tar::run(call),
        name if fields::NAMES.contains(&name) => fields::run(call),
        dd::NAME => dd::run(call),
        mounttest::NAME => mounttest::run(call).await,
        _ if kubectl::parse_wait(call.argv).is_some() => kubectl::run(call).await,
        _ => texts::run(call),
    })
}

impl Call<'_> {
    fn name(&self) -> &str {
        self.argv.first().map_or("", |first| base_name(&first.text))
    }

    fn arguments(&self) -> &[Value] {
        self.argv.get(1..).unwrap_or_default()
    }

    fn print(&self, text: &str) {
        self.streams.output.print(text);
    }

    /// Returns the file system as seen from the working directory.
    pub fn files(&self) -> View<'_> {
        self.environment.files.seen_from(self.dir)
    }

    /// Reads a file, or standard input if `path` refers to it.
    pub fn read(&self, path: &str) -> Result<Value, FileError> {
        match path {
            "-" | "/dev/stdin" => return Ok(self.streams.input.as_deref().cloned().unwrap_or_default()),
            "/dev/null" => return Ok(Value::default()),
            _ => {}
        }
        let host = || self.variables.get("HOSTNAME").unwrap_or_default().text;
        match (self.files().read(path), path) {
            (Err(FileError::Unknown), "/etc/hostname") => Ok(Value::known(host() + "\n")),
            (Err(FileError::Unknown), "/etc/hosts") => {
                Ok(Value::known(self.environment.network.pod().hosts_file(&host())))
            }
            (read, _) => read,
        }
    }

    /// Prints `message` to standard error and returns `code`.
    fn fail(&self, code: i32, message: &str) -> Outcome {
        if !message.is_empty() {
            self.streams.errors.print(&format!("{message}\n"));
        }
        Outcome::from_code(code)
    }

    /// Succeeds with unknown output.
    fn assume(&self) -> Outcome {
        self.streams.output.mark_unknown();
        Outcome::ASSUMED
    }

    /// Connects to a target, with an optional timeout in seconds.
    async fn connect(&self, target: &Target, seconds: Option<&str>) -> Connection {
        let millis = seconds.and_then(duration::millis).filter(|millis| *millis > 0).unwrap_or(CONNECT_TIMEOUT_MILLIS);
        if self.environment.network.is_lookup_blocked(&target.host) {
            tokio::time::sleep(self.environment.real_duration(millis.min(lookups::TIMEOUT_MILLIS))).await;
            return Connection::Unknown;
        }
        let limit: Duration = self.environment.real_duration(millis);
        self.environment.network.connect(&target.host, target.port, limit).await
    }
}
