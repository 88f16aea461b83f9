//! Chooses the network (the loopback address range) of a new cluster. Nothing may be listening in that network, and it
//! should not belong to a stopped cluster.
//!
//! A stopped cluster keeps its network, because its services and pods have addresses there. To record this, each
//! network has a file that names the directory of its cluster. These files are in the user's own temporary directory.
//! Clusters of other users, or with another temporary directory, are therefore only noticed while they are being
//! created, and while one of their members lives.
//!
//! There are two locks, which are taken by launchers (the processes that create or start clusters). A launcher briefly
//! holds the lock of the whole [`Registry`] while it inspects or changes any file. It holds the lock of a network's
//! file for as long as it has a [`Reservation`]. A launcher that finds a network locked therefore knows that the
//! network is reserved, and not just being inspected.

#![expect(clippy::disallowed_types, reason = "only real clusters reserve a network")]

use std::ffi::OsString;
use std::fs::{self, File};
use std::io::{self, ErrorKind, Read, Seek, SeekFrom, Write};
use std::os::unix::ffi::{OsStrExt, OsStringExt};
use std::path::{Path, PathBuf};

use anyhow::{Context, bail, ensure};
use parking_lot::Mutex;
use rustix::fs::{FlockOperation, flock};
use squall_collections::Order;
use squall_platform::process::ProcessLocal;
use squall_server::ports::{self, Obstacle};
use tokio::net::TcpSocket;

use crate::addresses::{MAX_NODES, Network, PORT};
use crate::description::Description;
use crate::discovery::working_in;
use crate::guard::{check_owner, open_lock, user_temp_dir, user_temp_path};
use crate::lock::{DirLock, LOCK};
use crate::process::poll_sleep;
use crate::programs::own_name;

/// The maximum length of the path in a network's file, in bytes.
const MAX_PATH_BYTES: u64 = 4096;
/// How often to look again at a network that an exiting member may still hold.
const RELEASE_POLLS: usize = 100;
/// How often to create the registry, if other launchers keep removing it.
const LOCK_ATTEMPTS: usize = 10;

/// The directories of the clusters for which this process has reserved a network.
static CREATED: ProcessLocal<Mutex<Vec<PathBuf>>> = ProcessLocal::new(Mutex::default);

/// What becomes of the clusters that this process has created.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Created {
    /// They may be started again, so they keep their networks.
    Lasting,
    /// At most their logs are kept.
    Temporary,
}

/// The files that record which cluster has which network. Other launchers wait while this value exists.
#[derive(Debug)]
pub struct Registry {
    directory: PathBuf,
    _lock: DirLock,
}

/// A network that is reserved for a new cluster. While this value exists, no other launcher of this user takes the
/// network. The reservation is needed because nothing else shows that the network is in use until the API servers
/// listen.
#[derive(Debug)]
pub struct Reservation {
    pub network: Network,
    _locked: NetworkFile,
    _claim: Option<TcpSocket>,
}

/// The open file of one network. Dropping it releases its lock.
#[derive(Debug)]
struct NetworkFile {
    network: Network,
    file: File,
}

/// Removes the records of clusters that will not run again, and the registry itself if that leaves it empty.
///
/// # Errors
/// Fails if the registry cannot be locked or changed.
pub fn remove_unused_records(created: Created) -> anyhow::Result<()> {
    let directory = user_temp_path();
    if check_owner(&directory).is_err() {
        return Ok(());
    }
    match Registry::lock_in(&directory) {
        Err(error) if is_not_found(&error) => Ok(()),
        registry => registry?.remove_unused(created),
    }
}

fn is_not_found(error: &anyhow::Error) -> bool {
    error.downcast_ref::<io::Error>().is_some_and(|error| error.kind() == ErrorKind::NotFound)
}

impl Registry {
    /// Locks this user's registry. The methods consume it, so that the lock is held for one operation only.
    pub fn lock() -> anyhow::Result<Self> {
        let attempt = || Self::lock_in(&user_temp_dir()?);
        let mut attempts = std::iter::repeat_with(attempt).take(LOCK_ATTEMPTS);
        attempts.find(|result| !result.as_ref().is_err_and(is_not_found)).unwrap_or_else(attempt)
    }

    fn lock_in(directory: &Path) -> anyhow::Result<Self> {
        let lock = DirLock::acquire(directory).context("locking the list of cluster networks")?;
        Ok(Self { directory: directory.to_owned(), _lock: lock })
    }

    /// Reserves an unused network for the cluster in the directory `owner`. If there is none, takes the network of a
    /// stopped cluster.
    pub fn reserve_unused(self, nodes: usize, owner: &Path) -> anyhow::Result<Reservation> {
        check_api_port()?;
        let mut networks: Vec<Network> = Network::all().collect();
        fastrand::shuffle(&mut networks);
        // Only a few networks (the wide ones) have enough addresses for very many nodes, so take those last.
        networks.order_by_key(|network| network.is_wide());
        networks.retain(|network| nodes <= MAX_NODES || network.is_wide());
        for include_stopped in [false, true] {
            for network in &networks {
                let file = self.open(*network)?;
                if (include_stopped || !file.has_owner()?)
                    && file.try_lock()?
                    && let Some(claim) = network.claim()
                    && !network.is_held()
                {
                    return file.into_reservation(owner, Some(claim));
                }
            }
        }
        bail!("every network that clusters use is in use; stop a cluster with \"{} cluster down\"", own_name())
    }

    /// Reserves this network for the cluster in `owner`, unless another cluster is using it.
    pub fn reserve(self, network: Network, nodes: usize, owner: &Path) -> anyhow::Result<Reservation> {
        ensure!(nodes <= MAX_NODES || network.is_wide(), "{network} has addresses for {MAX_NODES} nodes, not {nodes}");
        check_api_port()?;
        let file = self.open(network)?;
        ensure!(file.try_lock()? && !network.is_held(), "the addresses {network} are in use by another cluster");
        // The claim is optional here, because a forked child may briefly keep that of an earlier reservation.
        file.into_reservation(owner, network.claim())
    }

    /// Records again that the cluster in `owner` has its network. This is needed because the directory may have been
    /// moved, and because only this record protects the network while an apiserver restarts. Fails if the network is
    /// reserved for another cluster.
    pub fn renew(self, network: Network, owner: &Path) -> anyhow::Result<()> {
        let file = self.open(network)?;
        let recorded = file.owner()?;
        if recorded == owner {
            return Ok(());
        }
        // The network may be locked although the recorded directory is gone. Then this cluster was moved, and the lock
        // is held by the launcher that created it, so there is no conflict.
        ensure!(
            file.try_lock()? || !recorded.exists(),
            "the addresses {network} are in use by the cluster in {}; stop that cluster first",
            recorded.display()
        );
        file.set_owner(owner)
    }

    fn remove_unused(self, created: Created) -> anyhow::Result<()> {
        let remove = |path: PathBuf| fs::remove_file(&path).with_context(|| format!("removing {}", path.display()));
        let path_of = |network: Network| self.directory.join(network.lock_name());
        let mut is_empty = true;
        for network in Network::all().filter(|network| path_of(*network).is_file()) {
            let file = self.open(network)?;
            let is_temporary = created == Created::Temporary && CREATED.lock().contains(&file.owner()?);
            match file.try_lock()? && (is_temporary || !file.has_owner()?) {
                true => remove(path_of(network))?,
                false => is_empty = false,
            }
        }
        if is_empty {
            remove(self.directory.join(LOCK))?;
            // This fails if another launcher has already created a new lock.
            fs::remove_dir(&self.directory).ok();
        }
        Ok(())
    }

    fn open(&self, network: Network) -> anyhow::Result<NetworkFile> {
        let path = self.directory.join(network.lock_name());
        let file = open_lock(&path).with_context(|| format!("opening {}", path.display()))?;
        Ok(NetworkFile { network, file })
    }
}

impl NetworkFile {
    /// Locks the file. Returns false if another launcher has reserved the network.
    fn try_lock(&self) -> anyhow::Result<bool> {
        match flock(&self.file, FlockOperation::NonBlockingLockExclusive) {
            Ok(()) => Ok(true),
            Err(rustix::io::Errno::WOULDBLOCK) => Ok(false),
            Err(error) => Err(error).with_context(|| format!("locking the network {}", self.network)),
        }
    }

    /// Turns a locked file into a reservation.
    fn into_reservation(self, owner: &Path, claim: Option<TcpSocket>) -> anyhow::Result<Reservation> {
        self.set_owner(owner)?;
        CREATED.lock().push(owner.to_owned());
        Ok(Reservation { network: self.network, _locked: self, _claim: claim })
    }

    /// Returns whether the recorded directory contains a cluster with this network. The record may be outdated, so a
    /// directory that was moved or removed, or that cannot be read, does not count.
    fn has_owner(&self) -> anyhow::Result<bool> {
        let description = Description::read(&self.owner()?);
        Ok(description.is_ok_and(|description| description.network == self.network))
    }

    /// Returns the recorded directory; empty if there is none.
    fn owner(&self) -> anyhow::Result<PathBuf> {
        let mut path = Vec::new();
        let mut file = &self.file;
        file.seek(SeekFrom::Start(0)).context("reading a network's file")?;
        file.take(MAX_PATH_BYTES).read_to_end(&mut path).context("reading a network's file")?;
        Ok(OsString::from_vec(path).into())
    }

    fn set_owner(&self, owner: &Path) -> anyhow::Result<()> {
        let mut file = &self.file;
        file.set_len(0)
            .and_then(|()| file.seek(SeekFrom::Start(0)))
            .and_then(|_| file.write_all(owner.as_os_str().as_bytes()))
            .with_context(|| format!("recording that {} has {}", owner.display(), self.network))
    }
}

impl Drop for NetworkFile {
    fn drop(&mut self) {
        // Closing is not enough: a child that another thread has forked shares the lock until it calls exec.
        let _ = flock(&self.file, FlockOperation::Unlock);
    }
}

impl Network {
    /// Binds a socket in the network, unless another launcher has done so. Unlike the lock of a file, the socket is
    /// visible to launchers with another registry.
    fn claim(self) -> Option<TcpSocket> {
        let socket = TcpSocket::new_v4().ok()?;
        socket.bind(ports::choose(self.claim_address())).ok().map(|()| socket)
    }

    /// Returns whether a member of some cluster lives in the network.
    fn is_held(self) -> bool {
        self.anchor().and_then(ports::bound).is_some()
    }
}

/// Checks that the members that hold a network, if any, are those of the cluster in `dir`.
pub fn check_not_held_by_others(network: Network, dir: &Path) -> anyhow::Result<()> {
    for _ in 0..RELEASE_POLLS {
        if !network.is_held() || !working_in(dir).is_empty() {
            return Ok(());
        }
        poll_sleep();
    }
    bail!("the addresses {network} are in use by another cluster; stop that cluster first")
}

/// Checks that other programs have left a port for the apiservers.
fn check_api_port() -> anyhow::Result<()> {
    let all: Vec<u16> = ports::candidates(Network::BY_HAND.any_apiserver(PORT)).map(|at| at.port()).collect();
    ensure!(
        all.iter().any(|port| Obstacle::of(*port).is_none()),
        "the apiservers need one of the ports {all:?}, but other programs listen on all of them; stop one of those programs"
    );
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::thread;

    use super::*;
    use crate::options::Options;

    /// A temporary directory with a private registry.
    struct Machine(tempfile::TempDir);

    impl Machine {
        fn new() -> Self {
            Self(tempfile::tempdir().unwrap())
        }

        fn registry(&self) -> Registry {
            Registry::lock_in(self.0.path()).unwrap()
        }

        fn directory(&self, name: &str) -> PathBuf {
            let path = self.0.path().join(name);
            fs::create_dir(&path).unwrap();
            path
        }

        fn cluster(&self, name: &str, network: Network) -> PathBuf {
            let path = self.directory(name);
            Description::new(network, Options::default()).write(&path).unwrap();
            path
        }

        fn has_owner(&self, network: Network) -> bool {
            self.registry().open(network).unwrap().has_owner().unwrap()
        }
    }

    /// Returns a network outside [`Network::all`], in which no real cluster on this machine listens.
    fn private_network() -> Network {
        serde_json::from_str("61").unwrap()
    }

    #[test]
    fn concurrent_launchers_get_different_networks() {
        let machine = Machine::new();
        let reserve = || machine.registry().reserve_unused(3, Path::new("new")).unwrap();
        let taken = thread::scope(|scope| [(); 8].map(|()| scope.spawn(reserve)).map(|thread| thread.join().unwrap()));
        let names: BTreeSet<String> = taken.iter().map(|taken| taken.network.lock_name()).collect();
        assert_eq!(names.len(), taken.len());
    }

    #[test]
    fn launchers_with_separate_registries_get_different_networks() {
        let machines = [(); 32].map(|()| Machine::new());
        let taken = machines.each_ref().map(|it| it.registry().reserve_unused(3, Path::new("new")).unwrap());
        let names: BTreeSet<String> = taken.iter().map(|taken| taken.network.lock_name()).collect();
        assert_eq!(names.len(), taken.len());
    }

    #[test]
    fn stopped_cluster_owns_its_network() {
        let machine = Machine::new();
        let network = private_network();
        let directory = machine.directory("cluster");
        assert!(!machine.has_owner(network));
        drop(machine.registry().reserve(network, 3, &directory).unwrap());
        assert!(!machine.has_owner(network), "there is no cluster yet");
        Description::new(network, Options::default()).write(&directory).unwrap();
        assert!(machine.has_owner(network));
        Description::new(Network::all().next().unwrap(), Options::default()).write(&directory).unwrap();
        assert!(!machine.has_owner(network), "the cluster has another network now");
    }

    #[test]
    fn moved_cluster_keeps_its_network() {
        for creator_is_running in [false, true] {
            let machine = Machine::new();
            let network = private_network();
            let old = machine.cluster("old", network);
            let new = machine.0.path().join("new");
            let _reservation = creator_is_running.then_some(machine.registry().reserve(network, 3, &old).unwrap());
            fs::rename(&old, &new).unwrap();
            assert!(!machine.has_owner(network), "nothing is at the old path");
            machine.registry().renew(network, &new).unwrap();
            assert!(machine.has_owner(network));
        }
    }

    #[test]
    fn network_reserved_for_another_cluster_is_rejected() {
        let machine = Machine::new();
        let network = private_network();
        let creating = machine.directory("creating");
        let stopped = machine.cluster("stopped", network);
        let _reservation = machine.registry().reserve(network, 3, &creating).unwrap();
        let error = machine.registry().renew(network, &stopped).unwrap_err().to_string();
        assert!(error.contains(&format!("in use by the cluster in {}", creating.display())), "{error}");
        machine.registry().reserve(network, 3, &stopped).unwrap_err();
        machine.registry().renew(network, &creating).unwrap();
    }

    #[test]
    fn launchers_wait_for_one_that_only_inspects_the_network() {
        let machine = Machine::new();
        let network = private_network();
        let owner = machine.cluster("cluster", network);
        let inspector = machine.registry();
        let inspected = inspector.open(network).unwrap();
        assert!(inspected.try_lock().unwrap());
        thread::scope(|scope| {
            let reserving = scope.spawn(|| machine.registry().reserve(network, 3, &owner));
            let renewing = scope.spawn(|| machine.registry().renew(network, &owner));
            poll_sleep();
            assert!(!reserving.is_finished() && !renewing.is_finished());
            drop(inspected);
            drop(inspector);
            reserving.join().unwrap().unwrap();
            renewing.join().unwrap().unwrap();
        });
        assert!(machine.has_owner(network));
    }

    #[test]
    fn inherited_descriptor_does_not_keep_the_lock() {
        let machine = Machine::new();
        let network = private_network();
        let file = machine.registry().open(network).unwrap();
        assert!(file.try_lock().unwrap());
        // A duplicate shares the lock, as the descriptor of a forked child does.
        let _inherited = file.file.try_clone().unwrap();
        drop(file);
        machine.registry().reserve(network, 3, Path::new("new")).unwrap();
    }
}
