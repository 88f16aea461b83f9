//! The listeners of the in-memory network, and the table in which clients find them.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::ops::RangeInclusive;
use std::path::PathBuf;

use rustix::io::Errno;
use tokio::sync::{Mutex, mpsc};

use super::stream::{ROUND_TRIP, Stream};
use crate::sim::process::{Process, State, current};

/// The ports of clients, and of listeners that ask for port 0. Linux uses the same range.
const EPHEMERAL_PORTS: RangeInclusive<u16> = 32_768..=60_999;

/// What a listener listens on.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Address {
    Tcp(SocketAddr),
    Unix(PathBuf),
}

/// Whether other listeners may use the same address (`SO_REUSEPORT`).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Sharing {
    Exclusive,
    Shared,
}

/// The listeners of one address. Each connection goes to a random one of them. Like a load balancer, the group skips
/// the listeners of paused processes while it has others.
struct Group {
    sharing: Sharing,
    queues: Vec<Queue>,
}

/// The accept queue of a listener.
struct Queue {
    /// Closed once the listener has been dropped.
    sender: mpsc::Sender<Stream>,
    owner: Option<Process>,
}

#[derive(Default)]
struct Table {
    groups: BTreeMap<Address, Group>,
    last_port: u16,
}

thread_local! {
    static TABLE: RefCell<Table> = RefCell::default();
}

impl Table {
    /// Returns the open listeners of an address, if it has any.
    fn group(&mut self, address: &Address) -> Option<&mut Group> {
        let group = self.groups.get_mut(address)?;
        group.queues.retain(|queue| !queue.sender.is_closed());
        (!group.queues.is_empty()).then_some(group)
    }

    fn check_free(&mut self, address: &Address, sharing: Sharing) -> io::Result<()> {
        match self.group(address) {
            Some(group) if group.sharing == Sharing::Exclusive || sharing == Sharing::Exclusive => {
                Err(Errno::ADDRINUSE.into())
            }
            _ => Ok(()),
        }
    }

    fn pick_queue(&mut self, address: &Address) -> Option<mpsc::Sender<Stream>> {
        let is_paused = |queue: &&Queue| queue.owner.as_ref().is_some_and(|owner| owner.state() == State::Paused);
        let (paused, running): (Vec<_>, Vec<_>) = self.group(address)?.queues.iter().partition(is_paused);
        fastrand::choice(if running.is_empty() { paused } else { running }).map(|queue| queue.sender.clone())
    }

    fn next_port(&mut self) -> u16 {
        let next = self.last_port.wrapping_add(1);
        self.last_port = if EPHEMERAL_PORTS.contains(&next) { next } else { *EPHEMERAL_PORTS.start() };
        self.last_port
    }
}

/// Checks that a listener could use `address`, as `bind` does. Returns the address, with a port in place of port 0.
pub fn reserve(mut address: SocketAddr, sharing: Sharing) -> io::Result<SocketAddr> {
    TABLE.with_borrow_mut(|table| {
        if address.port() == 0 {
            address.set_port(table.next_port());
        }
        table.check_free(&Address::Tcp(address), sharing).map(|()| address)
    })
}

/// Connects to a listener. The client's address is `from`, or else a new port on the loopback address.
pub async fn connect(from: Option<SocketAddr>, to: &Address) -> io::Result<Stream> {
    let (queue, client) = TABLE.with_borrow_mut(|table| {
        let queue = table.pick_queue(to).or_else(|| match to {
            Address::Tcp(to) => table.pick_queue(&Address::Tcp((Ipv4Addr::UNSPECIFIED, to.port()).into())),
            Address::Unix(_) => None,
        });
        (queue, from.unwrap_or_else(|| (Ipv4Addr::LOCALHOST, table.next_port()).into()))
    });
    // While the accept queue is full, the attempt gets no response.
    if let Some(queue) = queue
        && let Ok(slot) = queue.reserve().await
    {
        let server = match to {
            Address::Tcp(address) => *address,
            Address::Unix(_) => client,
        };
        let (client, server) = Stream::pair(client, server);
        slot.send(server);
        return Ok(client);
    }
    tokio::time::sleep(ROUND_TRIP).await;
    Err(Errno::CONNREFUSED.into())
}

/// A listening socket. Dropping it resets the connections that have not been accepted.
#[derive(Debug)]
pub struct Listener {
    queue: Mutex<mpsc::Receiver<Stream>>,
}

impl Listener {
    pub fn open(address: Address, sharing: Sharing, backlog: u32) -> io::Result<Self> {
        let (sender, receiver) = mpsc::channel(backlog.max(1) as usize);
        TABLE.with_borrow_mut(|table| {
            table.check_free(&address, sharing)?;
            let group = table.groups.entry(address).or_insert_with(|| Group { sharing, queues: Vec::new() });
            group.sharing = sharing;
            group.queues.push(Queue { sender, owner: current() });
            Ok(Self { queue: Mutex::new(receiver) })
        })
    }

    pub fn try_accept(&mut self) -> Option<Stream> {
        self.queue.get_mut().try_recv().ok()
    }

    pub async fn accept(&self) -> io::Result<Stream> {
        self.queue.lock().await.recv().await.ok_or_else(|| Errno::INVAL.into())
    }
}

impl Drop for Listener {
    fn drop(&mut self) {
        while let Some(waiting) = self.try_accept() {
            waiting.reset_on_close();
        }
    }
}
