//! `squall doctor`: tries the features of this host that Squall uses, and says how to enable the missing ones.

use std::fs::File;
use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::os::fd::AsRawFd;
use std::os::unix::net::UnixListener;
use std::path::Path;
use std::time::Duration;

use rustix::fs::{Access, access};
use serde::Serialize;
use serde_json::json;
use squall_image::Store;
use squall_lab::host::{SandboxFeature, probe};
use squall_platform::linux;
use squall_server::ports::{self, API_PORT, COMMON_PORTS, Obstacle};

use crate::cli::{DoctorArgs, StatusOutput};
use crate::failure::Failure;
use crate::output::{indented, line};

/// A loopback address other than 127.0.0.1, like those of nodes and pods.
const LOOPBACK_ADDRESS: Ipv4Addr = Ipv4Addr::new(127, 0, 0, 2);
/// An address in the range of clusters, whose ports have substitutes.
const CLUSTER_ADDRESS: Ipv4Addr = Ipv4Addr::new(127, 64, 0, 1);
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

/// The result of trying one feature.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Check {
    name: &'static str,
    needed_for: &'static str,
    /// Whether no cluster can start without the feature.
    required: bool,
    available: bool,
    /// Why the feature is unavailable, and the remedy.
    #[serde(skip_serializing_if = "Option::is_none")]
    problem: Option<String>,
}

impl Check {
    fn optional(name: &'static str, needed_for: &'static str, result: Result<(), String>) -> Self {
        Self { name, needed_for, required: false, available: result.is_ok(), problem: result.err() }
    }

    fn required(name: &'static str, needed_for: &'static str, result: Result<(), String>) -> Self {
        Self { required: true, ..Self::optional(name, needed_for, result) }
    }
}

/// Prints every check. Fails if a required feature is unavailable.
pub fn run(args: &DoctorArgs) -> Result<(), Failure> {
    let checks = checks();
    match args.output {
        Some(StatusOutput::Json) => line(&indented(&json!({"checks": checks}))?),
        None => print(&checks),
    }
    if checks.iter().all(|check| check.available || !check.required) { Ok(()) } else { Err(Failure::silent()) }
}

fn checks() -> Vec<Check> {
    let namespaces = probe(SandboxFeature::Namespaces);
    let user_ids = match namespaces {
        Ok(()) => probe(SandboxFeature::UserIds),
        Err(_) => Err("needs namespaces".to_owned()),
    };
    let cache = Store::default_dir().map_err(|error| error.to_string()).and_then(|dir| {
        // The first pull creates the cache.
        try_writing(dir.ancestors().find(|dir| dir.exists()).unwrap_or(&dir), "SQUALL_IMAGE_CACHE")
    });
    vec![
        Check { required: linux::IS_AVAILABLE, ..Check::optional("loopback", "running clusters", try_loopback()) },
        Check::required("temp-directory", "running tests", try_temp_dir()),
        Check::optional(
            "sockets",
            "a cluster in this directory",
            try_sockets(Path::new("."), "name another one with --dir"),
        ),
        Check {
            required: !has_api_port(),
            ..Check::optional("ports", "the usual ports at a cluster's addresses", try_ports())
        },
        Check::optional("namespaces", "running container images", namespaces),
        Check::optional("user-ids", "containers with several users", user_ids),
        Check::optional("landlock", "--process-images landlock", probe(SandboxFeature::Landlock)),
        Check::optional("image-cache", "storing container images", cache),
        Check::optional("engine-client", "using images that Docker or Podman built", find_any(&["docker", "podman"])),
        Check::optional("helm", "testing charts", find_any(&["helm"])),
        Check::optional("git", "testing a change with --base", find_any(&["git"])),
    ]
}

fn print(checks: &[Check]) {
    let width = checks.iter().map(|check| check.name.len()).max().unwrap_or(0);
    line(&format!("{:width$}   AVAILABLE   NEEDED FOR", "FEATURE"));
    for check in checks {
        line(&format!(
            "{:width$}   {:9}   {}",
            check.name,
            if check.available { "yes" } else { "no" },
            check.needed_for
        ));
    }
    for check in checks {
        if let Some(problem) = &check.problem {
            line("");
            line(&format!("{}: {problem}", check.name));
        }
    }
}

fn try_loopback() -> Result<(), String> {
    linux::require("a cluster of real processes").map_err(|error| error.to_string())?;
    TcpListener::bind((LOOPBACK_ADDRESS, 0))
        .and_then(|listener| TcpStream::connect_timeout(&listener.local_addr()?, CONNECT_TIMEOUT))
        .map(drop)
        .map_err(|error| {
            format!("connecting to {LOOPBACK_ADDRESS}: {error}; bring the loopback interface up, and allow all of 127.0.0.0/8")
        })
}

fn try_temp_dir() -> Result<(), String> {
    let dir = std::env::temp_dir();
    try_writing(&dir, "TMPDIR")?;
    if linux::IS_AVAILABLE { try_sockets(&dir, "set TMPDIR to another directory") } else { Ok(()) }
}

/// The members of a cluster have Unix sockets in its directory. Some file systems have none, such as a Windows drive in WSL.
fn try_sockets(dir: &Path, remedy: &str) -> Result<(), String> {
    linux::require("a cluster of real processes").map_err(|error| error.to_string())?;
    let bind = || {
        let scratch = tempfile::tempdir_in(dir)?;
        // The path of a socket must be short.
        let opened = File::open(scratch.path())?;
        UnixListener::bind(format!("/proc/self/fd/{}/socket", opened.as_raw_fd())).map(drop)
    };
    let shown = std::path::absolute(dir).unwrap_or_else(|_| dir.to_owned());
    bind().map_err(|error| format!("creating a Unix socket in {}: {error}; {remedy}", shown.display()))
}

fn has_api_port() -> bool {
    Obstacle::of(ports::choose((CLUSTER_ADDRESS, API_PORT).into()).port()).is_none()
}

fn try_ports() -> Result<(), String> {
    let conflict = |port: u16| {
        let cause = match Obstacle::of(port)? {
            Obstacle::Taken => "another program listens on all addresses",
            Obstacle::Privileged => "this user may not listen there",
        };
        let remedy = match ports::choose((CLUSTER_ADDRESS, port).into()).port() {
            same if same == port => "its substitutes are taken too; stop one of those programs".to_owned(),
            substitute => format!("clusters use {substitute}"),
        };
        Some(format!("\n  {port}: {cause}; {remedy}"))
    };
    let conflicts: String = COMMON_PORTS.into_iter().filter_map(conflict).collect();
    if conflicts.is_empty() { Ok(()) } else { Err(format!("these ports are not available{conflicts}")) }
}

fn try_writing(dir: &Path, variable: &str) -> Result<(), String> {
    tempfile::tempfile_in(dir)
        .map(drop)
        .map_err(|error| format!("writing to {}: {error}; set {variable} to another directory", dir.display()))
}

fn find_any(programs: &[&str]) -> Result<(), String> {
    let search_path = std::env::var_os("PATH").unwrap_or_default();
    std::env::split_paths(&search_path)
        .flat_map(|dir| programs.iter().map(move |program| dir.join(program)))
        .find(|path| path.is_file() && access(path, Access::EXEC_OK).is_ok())
        .map(drop)
        .ok_or_else(|| format!("there is no {} in PATH", programs.join(" or ")))
}
