//! The link proxy, which accepts the connections within a cluster and forwards their bytes, subject to the active
//! faults. A link connects two ends, such as a kubelet and an API server, and has one lane for each direction. A
//! fault's [`Receipt`] counts the traffic that the fault has affected.

use std::collections::BTreeSet;
use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use anyhow::Context;
use parking_lot::{Mutex, MutexGuard};
use squall_platform::net::TcpStream;
use squall_platform::task;
use squall_server::faults::{Fault, InForce, Receipt, Target, What};
use squall_server::links::{Lanes, LinkTable, OUTSIDE, receipt};
use squall_server::{direct, ports};

use super::direction::{Direction, End, check_ends};

/// The delay after a failed `accept`.
const RETRY_DELAY: Duration = Duration::from_millis(20);

/// The proxy for all links of a cluster.
#[derive(Default)]
pub struct Proxy(Mutex<State>);

#[derive(Default)]
struct State {
    table: LinkTable,
    /// The directions that have a listener.
    listening: BTreeSet<Direction>,
    /// The ends that have a gateway to nodes.
    gateways: BTreeSet<End>,
    /// The ends that have a listener on the shared API server address.
    balanced: BTreeSet<End>,
}

impl Proxy {
    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock()
    }

    /// Accepts the connections from `direction.from` to the API server at `target`, for as long as the async runtime
    /// lives.
    pub fn connect(&self, direction: Direction, listen_address: SocketAddr, target: SocketAddr) -> anyhow::Result<()> {
        let mut state = self.state();
        if state.listening.contains(&direction) {
            return Ok(());
        }
        let lanes = state.lanes(direction);
        let observed = lanes.clone();
        direct::add_link(listen_address, target, move || observed.is_healthy());
        accept_loop(listen_address, move |stream| {
            let lanes = lanes.clone();
            async move { relay(stream, target, &lanes).await }
        })?;
        state.listening.insert(direction);
        Ok(())
    }
}

impl Proxy {
    pub(super) fn has_gateway(&self, from: End) -> bool {
        self.state().gateways.contains(&from)
    }

    pub(super) fn add_gateway(&self, from: End) {
        self.state().gateways.insert(from);
    }

    pub(super) fn is_balanced(&self, from: End) -> bool {
        self.state().balanced.contains(&from)
    }

    pub(super) fn add_balanced(&self, from: End) {
        self.state().balanced.insert(from);
    }

    /// Returns whether a fault cuts an end off from everything outside the cluster.
    pub(super) fn is_cut_off(&self, end: End) -> bool {
        !self.state().table.lanes(&end.to_string(), OUTSIDE).is_open()
    }

    /// Returns the lanes of both directions, with the active faults applied.
    pub(super) fn lanes(&self, direction: Direction) -> Lanes {
        self.state().lanes(direction)
    }
}

impl State {
    fn lanes(&mut self, Direction { from, to }: Direction) -> Lanes {
        self.table.lanes(&from.to_string(), &to.to_string())
    }
}

impl Target for Proxy {
    fn inject(&self, fault: Fault) -> Result<(), String> {
        let Some(What::Link(link)) = fault.what else {
            return Err("the link proxy accepts only link faults".to_owned());
        };
        let table = &mut self.state().table;
        check_ends(&link, |end| table.has_end(&end.to_string()))?;
        table.insert(&fault.name, link);
        Ok(())
    }

    fn heal(&self, name: &str) -> Option<Receipt> {
        Some(receipt(&[self.state().table.remove(name)?]))
    }

    fn list(&self) -> Vec<InForce> {
        let state = self.state();
        let faults = state.table.faults().map(|(name, link, effects)| InForce {
            fault: Some(Fault { name: name.to_owned(), what: Some(What::Link(link.clone())) }),
            receipt: Some(receipt(&[effects])),
        });
        faults.collect()
    }
}

/// Accepts all connections to an address, for as long as the async runtime lives.
pub(super) fn accept_loop<F>(
    listen_address: SocketAddr,
    mut serve: impl FnMut(TcpStream) -> F + Send + 'static,
) -> anyhow::Result<()>
where
    F: Future<Output = io::Result<()>> + Send + 'static,
{
    let listener = ports::listen(listen_address).with_context(|| format!("listening on {listen_address}"))?;
    task::spawn(async move {
        loop {
            let Ok((stream, _)) = listener.accept().await else {
                // Either the connection is already gone, or the process is out of file descriptors. The latter may last
                // a while, so wait before trying again.
                tokio::time::sleep(RETRY_DELAY).await;
                continue;
            };
            let serving = serve(stream);
            // Ignore errors, because both ends notice a broken connection themselves.
            task::spawn(async move { drop(serving.await) });
        }
    });
    Ok(())
}

pub(super) async fn relay(inbound: TcpStream, target: SocketAddr, lanes: &Lanes) -> io::Result<()> {
    let Lanes { forward, back } = lanes;
    let relaying = async {
        forward.wait_until_open(&forward.waiting, 1).await;
        let outbound = ports::connect(target).await?;
        outbound.set_nodelay(true)?;
        inbound.set_nodelay(true)?;
        let (near_read, near_write) = inbound.into_split();
        let (far_read, far_write) = outbound.into_split();
        // When one direction ends, the other has nothing left to send, because TLS sends its close notification before
        // closing.
        tokio::select! {
            result = forward.forward(near_read, far_write) => result,
            result = back.forward(far_read, near_write) => result,
        }
    };
    lanes.until_reset(relaying).await
}

#[cfg(test)]
mod tests {
    use squall_platform::net::TcpListener;
    use squall_server::faults::{LinkFault, Passage};
    use tokio::io::{AsyncReadExt, AsyncWriteExt};

    use super::*;

    async fn echo() -> SocketAddr {
        let listener = TcpListener::bind("127.0.0.1:0".parse().unwrap()).unwrap();
        let address = listener.local_addr().unwrap();
        task::spawn(async move {
            loop {
                let (stream, _) = listener.accept().await.unwrap();
                task::spawn(async move {
                    let (mut read, mut write) = stream.into_split();
                    tokio::io::copy(&mut read, &mut write).await
                });
            }
        });
        address
    }

    fn cut(from: &str, to: &str, passage: Passage) -> Fault {
        let link = LinkFault {
            from: from.to_owned(),
            to: to.to_owned(),
            passage: passage.into(),
            one_way: true,
            ..LinkFault::default()
        };
        Fault { name: "cut".to_owned(), what: Some(What::Link(link)) }
    }

    #[tokio::test]
    async fn link_holds_releases_and_resets_with_receipts() {
        let proxy = Proxy::default();
        let target = echo().await;
        let direction = Direction { from: "client-0".parse().unwrap(), to: "apiserver-0".parse().unwrap() };
        // Find a free address.
        let listen_address = TcpListener::bind("127.0.0.1:0".parse().unwrap()).unwrap().local_addr().unwrap();
        proxy.connect(direction, listen_address, target).unwrap();
        let mut stream = TcpStream::connect(listen_address).await.unwrap();
        let mut response = [0];
        stream.write_all(b"a").await.unwrap();
        stream.read_exact(&mut response).await.unwrap();
        for (from, to) in [("client-0", "apiserver-0"), ("apiserver-0", "client-0")] {
            proxy.inject(cut(from, to, Passage::Held)).unwrap();
            stream.write_all(b"b").await.unwrap();
            let silent = tokio::time::timeout(Duration::from_millis(50), stream.read_exact(&mut response)).await;
            assert!(silent.is_err(), "bytes came through from {from} to {to}");
            assert_eq!(proxy.heal("cut").unwrap().text, "1 bytes held back");
            stream.read_exact(&mut response).await.unwrap();
            assert_eq!(&response, b"b");
        }
        proxy.inject(cut("client-0", "", Passage::Reset)).unwrap();
        assert!(matches!(stream.read(&mut response).await, Ok(0) | Err(_)), "the connection is still open");
        assert_eq!(proxy.list()[0].receipt.as_ref().unwrap().text, "1 connections broken off");
        for (from, to) in [("client-0", "client-1"), ("kubelet-0", ""), ("moon", "")] {
            assert!(proxy.inject(cut(from, to, Passage::Held)).is_err(), "{from} {to}");
        }
    }

    #[tokio::test]
    async fn delay_and_throttle_slow_down_bytes() {
        let proxy = Proxy::default();
        let target = echo().await;
        let direction = Direction { from: "kubelet-0".parse().unwrap(), to: "apiserver-0".parse().unwrap() };
        let listen_address = TcpListener::bind("127.0.0.1:0".parse().unwrap()).unwrap().local_addr().unwrap();
        proxy.connect(direction, listen_address, target).unwrap();
        let mut stream = TcpStream::connect(listen_address).await.unwrap();
        let mut response = [0; 10];
        for (delay_ms, bytes_per_second) in [(40, 0), (0, 250)] {
            let link = LinkFault {
                from: "kubelet-0".to_owned(),
                delay_ms,
                bytes_per_second,
                one_way: true,
                ..LinkFault::default()
            };
            proxy.inject(Fault { name: "slow".to_owned(), what: Some(What::Link(link)) }).unwrap();
            let start = tokio::time::Instant::now();
            stream.write_all(b"0123456789").await.unwrap();
            stream.read_exact(&mut response).await.unwrap();
            assert!(start.elapsed() >= Duration::from_millis(40), "only {:?} late", start.elapsed());
            assert_eq!(proxy.heal("slow").unwrap().text, "10 bytes delayed");
        }
    }
}
