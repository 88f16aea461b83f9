//! The `kube-apiserver` replacement for envtest suites. It runs a cluster with one apiserver. That apiserver also
//! listens on the address that the test suite chose, and uses the suite's certificates there.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::Path;
use std::time::Duration;

use squall_cluster::{Cluster, Lifetime, Options, Suite, wait_until_ready, write_private};
use squall_ctl_commands::failure::Failure;
use squall_ctl_commands::output::line_error;
use squall_server::flags::Ipv4Net;

use super::Shutdown;
use super::flags::Flags;

/// The environment variable that selects the [`Mode`].
const MODE_ENV: &str = "SQUALL_ENVTEST";
/// How long to wait for the cluster to be ready. envtest gives up after 20 s.
const READY_TIMEOUT: Duration = Duration::from_secs(20);
/// How often to check that all processes are running.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The number of nodes in a full cluster. They share one process.
const NODES: usize = 3;

/// Which cluster components a suite gets.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Mode {
    /// Only the API, as with envtest's own binaries.
    Api,
    /// The API, garbage collection and namespace deletion.
    GarbageCollection,
    /// All controllers, and nodes that run pods.
    Full,
}

impl Mode {
    fn of(value: &str) -> Result<Self, Failure> {
        match value {
            "" | "api" => Ok(Self::Api),
            "gc" => Ok(Self::GarbageCollection),
            "all" => Ok(Self::Full),
            _ => Err(Failure::error(format!(
                "{MODE_ENV} is {value:?}; expected \"api\" (the default), \"gc\" or \"all\""
            ))),
        }
    }

    fn controllers(self) -> Option<Vec<String>> {
        let names: &[&str] = match self {
            Self::Api => &[],
            Self::GarbageCollection => &["garbage-collector-controller", "namespace-controller"],
            Self::Full => return None,
        };
        Some(names.iter().map(|name| (*name).to_owned()).collect())
    }

    fn options(self, suite: Suite) -> Options {
        let is_full = self == Self::Full;
        Options {
            apiservers: 1,
            controller_managers: usize::from(self != Self::Api),
            nodes: if is_full { NODES } else { 0 },
            crowd: is_full,
            journal: is_full,
            suite: Some(suite),
            ..Options::default()
        }
    }
}

/// Runs a new cluster until shutdown, and then deletes it.
pub async fn serve(flags: &Flags, mut shutdown: Shutdown) -> Result<(), Failure> {
    let mode = Mode::of(&std::env::var(MODE_ENV).unwrap_or_default())?;
    for (name, value) in flags.iter().filter(|(name, value)| !is_supported(name, value)) {
        line_error(&format!("Warning: Squall's kube-apiserver ignores --{name}={value}"));
    }
    let cert_dir = Path::new(required(flags, "cert-dir")?);
    let suite = Suite {
        listen: address(flags)?,
        // A full cluster ignores the suite's Service range. Its nodes serve Service IPs on this machine, which works
        // only with the cluster's own range.
        services: flags
            .get("service-cluster-ip-range")
            .filter(|range| mode != Mode::Full && is_usable_range(range))
            .map(str::to_owned),
        controllers: mode.controllers(),
    };
    let mut cluster = Cluster::create(&cert_dir.join("squall"), mode.options(suite), Lifetime::Attached)?;
    if cluster.options().suite.is_none() {
        let dir = cluster.dir().display();
        return Err(Failure::error(format!(
            "{dir} holds a cluster that no test suite created; use another --cert-dir"
        )));
    }
    copy_certificates(flags, cert_dir, &cluster.dir().join(Suite::CERTIFICATES))?;
    cluster.start_all()?;
    let client = cluster.client()?;
    let is_ready = tokio::select! {
        ready = wait_until_ready(&mut cluster, &client, READY_TIMEOUT) => ready.map(|()| true)?,
        () = shutdown.wait() => false,
    };
    if is_ready {
        supervise(&mut cluster, &mut shutdown).await?;
    }
    cluster.delete()?;
    Ok(())
}

/// Waits for shutdown. Fails if a cluster process exits first.
async fn supervise(cluster: &mut Cluster, shutdown: &mut Shutdown) -> Result<(), Failure> {
    loop {
        tokio::select! {
            () = shutdown.wait() => return Ok(()),
            () = tokio::time::sleep(POLL_INTERVAL) => {
                if let Some(failure) = cluster.first_failure() {
                    return Err(Failure::error(failure));
                }
            }
        }
    }
}

/// Returns whether a flag takes effect, asks for what Squall does anyway, or is one that envtest always sets.
fn is_supported(name: &str, value: &str) -> bool {
    match name {
        "advertise-address"
        | "bind-address"
        | "cert-dir"
        | "client-ca-file"
        | "etcd-servers"
        | "secure-port"
        | "service-account-issuer"
        | "service-account-key-file"
        | "service-account-signing-key-file"
        | "tls-cert-file"
        | "tls-private-key-file"
        | "v" => true,
        "allow-privileged" => value != "false",
        "authorization-mode" => value.split(',').all(|mode| matches!(mode, "Node" | "RBAC")),
        "disable-admission-plugins" => value == "ServiceAccount",
        "service-cluster-ip-range" => is_usable_range(value),
        _ => false,
    }
}

fn required<'a>(flags: &'a Flags, name: &str) -> Result<&'a str, Failure> {
    flags.get(name).ok_or_else(|| Failure::error(format!("--{name} is missing; envtest sets it")))
}

fn address(flags: &Flags) -> Result<SocketAddr, Failure> {
    let port = required(flags, "secure-port")?;
    let port = port.parse().map_err(|error| Failure::error(format!("--secure-port={port}: {error}")))?;
    let host = match flags.get("bind-address") {
        Some(host) => host.parse().map_err(|error| Failure::error(format!("--bind-address={host}: {error}")))?,
        None => IpAddr::from(Ipv4Addr::LOCALHOST),
    };
    Ok(SocketAddr::new(host, port))
}

/// Returns whether `range` can be used as the Service range, which must be IPv4 with a prefix from /12 to /30. For any
/// other range, the cluster uses its default.
fn is_usable_range(range: &str) -> bool {
    range.parse::<Ipv4Net>().is_ok_and(|range| (12..=30).contains(&range.prefix_len()))
}

/// Copies the suite's certificates to the directory where the apiserver expects them.
fn copy_certificates(flags: &Flags, cert_dir: &Path, dir: &Path) -> Result<(), Failure> {
    let read = |path: &Path| {
        squall_client::files::bytes(path).map_err(|error| Failure::error(format!("{}: {error}", path.display())))
    };
    let read_flag_or_default = |flag: &str, name: &str| match flags.get(flag) {
        Some(path) => read(Path::new(path)),
        None => read(&cert_dir.join(name)),
    };
    std::fs::create_dir_all(dir).map_err(Failure::error)?;
    write_private(&dir.join("server.crt"), &read_flag_or_default("tls-cert-file", "apiserver.crt")?)?;
    write_private(&dir.join("server.key"), &read_flag_or_default("tls-private-key-file", "apiserver.key")?)?;
    write_private(&dir.join("ca.crt"), &read(Path::new(required(flags, "client-ca-file")?))?)?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn address_comes_from_suite_flags() {
        let address = |args: &[&str]| address(&Flags::parse(args.iter().map(|arg| (*arg).to_owned())));
        assert_eq!(address(&["--secure-port=40001"]).unwrap(), "127.0.0.1:40001".parse().unwrap());
        assert_eq!(address(&["--bind-address=0.0.0.0", "--secure-port=1"]).unwrap(), "0.0.0.0:1".parse().unwrap());
        assert!(address(&[]).is_err() && address(&["--secure-port=many"]).is_err());
    }

    #[test]
    fn flags_that_would_change_behavior_are_unsupported() {
        for (name, supported, unsupported) in [
            ("authorization-mode", "Node,RBAC", "AlwaysAllow"),
            ("disable-admission-plugins", "ServiceAccount", "NamespaceLifecycle"),
            ("service-cluster-ip-range", "10.0.0.0/24", "fd00::/108"),
        ] {
            assert!(is_supported(name, supported) && !is_supported(name, unsupported), "{name}");
        }
        assert!(!is_supported("feature-gates", "A=true"));
    }

    #[test]
    fn only_small_ipv4_service_ranges_are_usable() {
        let ranges = ["10.0.0.0/24", "10.96.0.0/12", "10.0.0.0/8", "fd00::/108", "10.0.0.0/24,fd00::/108"];
        assert_eq!(ranges.map(is_usable_range), [true, true, false, false, false]);
    }
}
