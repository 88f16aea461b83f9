//! The link faults that this process applies to its own connections.
//!
//! A file in the cluster directory lists the faults, so they also hold for a member that starts or resumes later. Each
//! connection is handled at one end: by the member that opens it, or else by the apiserver that accepts it from a client.

use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::net::{IpAddr, Ipv4Addr};
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, Ordering};

use anyhow::Context;
use parking_lot::Mutex;
use prost::Message;
use rustix::process::Signal;
use squall_platform::process::ProcessLocal;
use squall_platform::task;
use squall_proto::squall::faults::v1::{LinkEffects, LinkFaults};
use tokio::signal::unix::{SignalKind, signal};

use super::lane::Lanes;
use super::table::LinkTable;

/// The end that stands for all clients, which an apiserver cannot tell apart before the TLS handshake.
const CLIENT: &str = "client-0";
/// The end of an address that belongs to no member. Only a fault on any peer affects it.
pub const OUTSIDE: &str = "outside";

static LINKS: ProcessLocal<OnceLock<MemberLinks>> = ProcessLocal::new(OnceLock::new);

/// The other end of a connection.
#[derive(Debug, Clone, Copy)]
pub enum Peer {
    Client,
    Server(IpAddr),
}

/// The links of one member.
pub struct MemberLinks {
    file: PathBuf,
    own_end: String,
    /// Counts the changes of the faults, so that a connection needs no lock to see that there was none.
    generation: AtomicU64,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    applied: LinkFaults,
    table: LinkTable,
}

/// Makes this process apply the faults in `file`, as the end `own_end`.
pub fn init(file: &Path, own_end: &str) -> anyhow::Result<()> {
    let links = LINKS.get_or_init(|| MemberLinks::new(file, own_end));
    // A frozen process cannot be told that the file has changed.
    let mut resumed = signal(SignalKind::from_raw(Signal::CONT.as_raw())).context("listening for SIGCONT")?;
    task::spawn(async move {
        while resumed.recv().await.is_some() {
            links.reload().unwrap_or_else(|error| tracing::error!("{error:#}"));
        }
    });
    links.reload()
}

/// Reads the file again, and returns the effects of each fault in this process.
pub fn sync() -> anyhow::Result<BTreeMap<String, LinkEffects>> {
    let links = MemberLinks::of_process().context("this process was started without --link-faults")?;
    links.reload()?;
    let mut all = BTreeMap::new();
    all.extend(links.state.lock().table.faults().map(|(name, _, effects)| (name.to_owned(), effects)));
    Ok(all)
}

/// Returns whether the link between this process and its clients is open.
#[must_use]
pub fn can_clients_connect() -> bool {
    MemberLinks::of_process().and_then(|links| links.faulty_lanes(Peer::Client)).is_none_or(|lanes| lanes.is_open())
}

/// Returns whether the link between this process and [`OUTSIDE`] is open.
pub fn is_outside_link_open() -> bool {
    let outside = Peer::Server(Ipv4Addr::UNSPECIFIED.into());
    MemberLinks::of_process().and_then(|links| links.faulty_lanes(outside)).is_none_or(|lanes| lanes.is_open())
}

/// Reads a file of link faults. A missing file has none.
pub fn read_faults(file: &Path) -> anyhow::Result<LinkFaults> {
    let bytes = match crate::files::bytes(file) {
        Err(error) if error.kind() == ErrorKind::NotFound => Vec::new(),
        read => read.with_context(|| format!("reading {}", file.display()))?,
    };
    LinkFaults::decode(bytes.as_slice()).with_context(|| format!("{} is damaged; delete it", file.display()))
}

impl MemberLinks {
    pub fn new(file: &Path, own_end: &str) -> Self {
        Self {
            file: file.to_owned(),
            own_end: own_end.to_owned(),
            generation: AtomicU64::new(0),
            state: Mutex::default(),
        }
    }

    pub fn of_process() -> Option<&'static Self> {
        LINKS.get()
    }

    /// Returns 0 until the first fault.
    pub fn generation(&self) -> u64 {
        self.generation.load(Ordering::Acquire)
    }

    /// Returns the lanes to a peer if a fault affects them.
    pub fn faulty_lanes(&self, peer: Peer) -> Option<Lanes> {
        let State { applied, table } = &mut *self.state.lock();
        if applied.faults.is_empty() {
            return None;
        }
        let end = match peer {
            Peer::Client => CLIENT,
            Peer::Server(address) => {
                let has_address = |range: &str| range.parse().is_ok_and(|range: ipnet::IpNet| range.contains(&address));
                applied.ranges.iter().find(|(_, range)| has_address(range)).map_or(OUTSIDE, |(end, _)| end)
            }
        };
        Some(table.lanes(&self.own_end, end)).filter(|lanes| !lanes.is_healthy())
    }

    pub fn reload(&self) -> anyhow::Result<()> {
        let State { applied, table } = &mut *self.state.lock();
        let current = read_faults(&self.file)?;
        if current == *applied {
            return Ok(());
        }
        for (name, fault) in current.faults.iter().filter(|(name, fault)| applied.faults.get(*name) != Some(fault)) {
            table.insert(name, fault.clone());
        }
        for name in applied.faults.keys().filter(|name| !current.faults.contains_key(*name)) {
            table.remove(name);
        }
        *applied = current;
        self.generation.fetch_add(1, Ordering::Release);
        Ok(())
    }
}
