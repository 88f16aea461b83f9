//! The `kube-apiserver` replacement: a cluster with one apiserver, which also listens on the suite's address with the
//! suite's certificates.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::Path;
use std::time::Duration;

use squall_cluster::{Cluster, Lifetime, Options, Suite, wait_until_ready, write_private};
use squall_process::flags::Cidr;

use super::End;
use super::flags::Flags;
use crate::failure::Failure;

/// The environment variable that selects the [`Mode`].
const EXTENT: &str = "SQUALL_ENVTEST";
/// How long to wait for the cluster to be ready. envtest gives up after 20 s.
const PATIENCE: Duration = Duration::from_secs(20);
/// How often to check that all processes are running.
const LOOK: Duration = Duration::from_secs(1);
/// The number of nodes in a full cluster. They share one process.
const NODES: usize = 3;

/// Which cluster components a suite gets.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Extent {
    /// Only the API, as with envtest's own binaries.
    Api,
    /// The API, garbage collection and namespace deletion.
    Collected,
    /// All controllers, and nodes that run pods.
    Whole,
}

impl Extent {
    fn of(value: &str) -> Result<Self, Failure> {
        match value {
            "" | "api" => Ok(Self::Api),
            "gc" => Ok(Self::Collected),
            "all" => Ok(Self::Whole),
            _ => Err(Failure::error(format!(
                "{EXTENT} is {value:?}; expected \"api\" (the default), \"gc\" or \"all\""
            ))),
        }
    }

    fn controllers(self) -> Option<Vec<String>> {
        let some: &[&str] = match self {
            Self::Api => &[],
            Self::Collected => &["garbage-collector-controller", "namespace-controller"],
            Self::Whole => return None,
        };
        Some(some.iter().map(|name| (*name).to_owned()).collect())
    }

    fn options(self, suite: Suite) -> Options {
        let is_whole = self == Self::Whole;
        Options {
            apiservers: 1,
            controller_managers: usize::from(self != Self::Api),
            nodes: if is_whole { NODES } else { 0 },
            crowd: is_whole,
            journal: is_whole,
            suite: Some(suite),
            ..Options::default()
        }
    }
}

/// Runs a new cluster until shutdown, and then deletes it.
pub async fn serve(flags: &Flags, mut end: End) -> Result<(), Failure> {
    let extent = Extent::of(&std::env::var(EXTENT).unwrap_or_default())?;
    let files = Path::new(needed(flags, "cert-dir")?);
    let suite = Suite {
        listen: address(flags)?,
        // A full cluster keeps its own Service range, because its nodes can serve only that range on this machine.
        services: flags
            .get("service-cluster-ip-range")
            .filter(|range| extent != Extent::Whole && is_range(range))
            .map(str::to_owned),
        controllers: extent.controllers(),
    };
    let mut cluster = Cluster::create(&files.join("squall"), extent.options(suite), Lifetime::Attached)?;
    give_certificates(flags, files, &cluster.folder().join(Suite::CERTIFICATES))?;
    cluster.start_all()?;
    let client = cluster.client()?;
    let is_ready = tokio::select! {
        ready = wait_until_ready(&mut cluster, &client, PATIENCE) => ready.map(|()| true)?,
        () = end.come() => false,
    };
    if is_ready {
        guard(&mut cluster, &mut end).await?;
    }
    cluster.delete()?;
    Ok(())
}

/// Waits for shutdown. Fails if a cluster process exits first.
async fn guard(cluster: &mut Cluster, end: &mut End) -> Result<(), Failure> {
    loop {
        tokio::select! {
            () = end.come() => return Ok(()),
            () = tokio::time::sleep(LOOK) => {
                if let Some(failure) = cluster.first_failure() {
                    return Err(Failure::error(failure));
                }
            }
        }
    }
}

fn needed<'a>(flags: &'a Flags, name: &str) -> Result<&'a str, Failure> {
    flags.get(name).ok_or_else(|| Failure::error(format!("--{name} is missing; envtest sets it")))
}

fn address(flags: &Flags) -> Result<SocketAddr, Failure> {
    let port = needed(flags, "secure-port")?;
    let port = port.parse().map_err(|error| Failure::error(format!("--secure-port={port}: {error}")))?;
    let host = match flags.get("bind-address") {
        Some(host) => host.parse().map_err(|error| Failure::error(format!("--bind-address={host}: {error}")))?,
        None => IpAddr::from(Ipv4Addr::LOCALHOST),
    };
    Ok(SocketAddr::new(host, port))
}

/// Returns whether `range` can be used as the Service range. Other ranges, such as IPv6, are replaced by the cluster's
/// default.
fn is_range(range: &str) -> bool {
    range.parse::<Cidr>().is_ok_and(|range| (2..=20).contains(&range.bits()))
}

/// Copies the suite's certificates to the directory where the apiserver expects them.
fn give_certificates(flags: &Flags, files: &Path, folder: &Path) -> Result<(), Failure> {
    let read =
        |path: &Path| std::fs::read(path).map_err(|error| Failure::error(format!("{}: {error}", path.display())));
    let given = |flag: &str, name: &str| match flags.get(flag) {
        Some(path) => read(Path::new(path)),
        None => read(&files.join(name)),
    };
    std::fs::create_dir_all(folder).map_err(Failure::error)?;
    write_private(&folder.join("server.crt"), &given("tls-cert-file", "apiserver.crt")?)?;
    write_private(&folder.join("server.key"), &given("tls-private-key-file", "apiserver.key")?)?;
    write_private(&folder.join("ca.crt"), &read(Path::new(needed(flags, "client-ca-file")?))?)?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_address_is_the_one_that_a_suite_has_chosen() {
        let address = |words: &[&str]| address(&Flags::of(words.iter().map(|word| (*word).to_owned())));
        assert_eq!(address(&["--secure-port=40001"]).unwrap(), "127.0.0.1:40001".parse().unwrap());
        assert_eq!(address(&["--bind-address=0.0.0.0", "--secure-port=1"]).unwrap(), "0.0.0.0:1".parse().unwrap());
        assert!(address(&[]).is_err() && address(&["--secure-port=many"]).is_err());
    }

    #[test]
    fn services_have_the_range_of_the_suite_if_it_can_be_one() {
        let ranges = ["10.0.0.0/24", "10.96.0.0/12", "10.0.0.0/8", "fd00::/108", "10.0.0.0/24,fd00::/108"];
        assert_eq!(ranges.map(is_range), [true, true, false, false, false]);
    }
}
