//! The gateway of the link proxy, which accepts connections to nodes and their pods. The client first sends the
//! destination address.

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use squall_platform::net::TcpStream;
use squall_server::links::Lanes;
use squall_server::{Gateway, confirm_connected, destination};

use super::direction::{Direction, End};
use super::proxy::{Proxy, accept_loop};

/// The time within which a client must send its destination.
const DESTINATION_TIMEOUT: Duration = Duration::from_secs(5);

impl Proxy {
    /// Accepts the connections that `from` opens to nodes and pods, for as long as the async runtime lives. `owner_of`
    /// returns the node or API server that an address belongs to.
    pub fn gateway(
        self: &Arc<Self>,
        from: End,
        listen_address: SocketAddr,
        owner_of: impl Fn(IpAddr) -> Option<End> + Copy + Send + 'static,
    ) -> anyhow::Result<()> {
        if self.has_gateway(from) {
            return Ok(());
        }
        let proxy = self.clone();
        accept_loop(listen_address, move |stream| {
            let proxy = proxy.clone();
            async move { proxy.connect_through(stream, from, owner_of).await }
        })?;
        self.add_gateway(from);
        Ok(())
    }

    async fn connect_through(
        &self,
        mut inbound: TcpStream,
        from: End,
        owner_of: impl Fn(IpAddr) -> Option<End>,
    ) -> io::Result<()> {
        let target = tokio::time::timeout(DESTINATION_TIMEOUT, destination(&mut inbound)).await??;
        if target == Gateway::OUTSIDE.into() {
            return if self.is_cut_off(from) { Gateway::report_cut_off(&mut inbound).await } else { Ok(()) };
        }
        let to = owner_of(target.ip()).ok_or_else(|| io::Error::other(format!("no node has the address {target}")))?;
        relay(inbound, target, &self.lanes(Direction { from, to })).await
    }
}

async fn relay(mut inbound: TcpStream, target: SocketAddr, lanes: &Lanes) -> io::Result<()> {
    let Lanes { forward, back } = lanes;
    let mut nothing = [0];
    let relaying = async {
        let outbound = tokio::select! {
            outbound = connect(target, lanes) => outbound?,
            // A client sends nothing more until it is connected, so `peek` returns only if the client has given up.
            gone = inbound.peek(&mut nothing) => return gone.map(drop),
        };
        confirm_connected(&mut inbound).await?;
        outbound.set_nodelay(true)?;
        inbound.set_nodelay(true)?;
        let (near_read, near_write) = inbound.into_split();
        let (far_read, far_write) = outbound.into_split();
        tokio::try_join!(forward.forward(near_read, far_write), back.forward(far_read, near_write)).map(drop)
    };
    lanes.until_reset(relaying).await
}

async fn connect(target: SocketAddr, Lanes { forward, back }: &Lanes) -> io::Result<TcpStream> {
    forward.wait_until_open(&forward.waiting, 1).await;
    let outbound = squall_server::ports::connect(target).await?;
    // The handshake also needs the reverse direction.
    back.wait_until_open(&back.waiting, 1).await;
    Ok(outbound)
}

#[cfg(test)]
mod tests {
    use squall_platform::net::TcpListener;
    use squall_server::faults::{Fault, LinkFault, Passage, Target, What};
    use tokio::io::{AsyncReadExt, AsyncWriteExt};

    use super::*;

    /// Starts a proxy through which node 0 reaches an echo server that belongs to node 1.
    async fn nodes() -> (Arc<Proxy>, Gateway, SocketAddr) {
        let listener = TcpListener::bind("127.0.0.1:0".parse().unwrap()).unwrap();
        let target = listener.local_addr().unwrap();
        squall_platform::task::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                squall_platform::task::spawn(async move {
                    let (mut read, mut write) = stream.into_split();
                    // Respond only after the end of the input, to check that half-closed connections work.
                    let mut all = Vec::new();
                    read.read_to_end(&mut all).await.unwrap();
                    write.write_all(&all).await.unwrap();
                });
            }
        });
        let proxy = Arc::new(Proxy::default());
        let free = std::net::TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap();
        let owner_of = |address: IpAddr| address.is_loopback().then(|| "kubelet-1".parse().unwrap());
        proxy.gateway("kubelet-0".parse().unwrap(), free, owner_of).unwrap();
        (proxy, Gateway::new(Some(free)), target)
    }

    async fn request_echo(gateway: Gateway, target: SocketAddr) -> io::Result<String> {
        let mut stream = gateway.dial(target).await?;
        stream.write_all(b"hello").await?;
        stream.shutdown().await?;
        let mut response = String::new();
        stream.read_to_string(&mut response).await?;
        Ok(response)
    }

    fn fault(from: &str, to: &str, passage: Passage) -> Fault {
        let from = from.to_owned();
        let to = to.to_owned();
        let passage = passage.into();
        let link = LinkFault { from, to, passage, one_way: true, ..LinkFault::default() };
        Fault { name: "fault".to_owned(), what: Some(What::Link(link)) }
    }

    #[tokio::test]
    async fn node_to_node_connections_can_be_held_and_reset() {
        let (proxy, gateway, target) = nodes().await;
        assert_eq!(request_echo(gateway, target).await.unwrap(), "hello");
        proxy.inject(fault("kubelet-0", "kubelet-1", Passage::Reset)).unwrap();
        assert!(request_echo(gateway, target).await.is_err());
        let receipt = proxy.heal("fault").unwrap();
        assert_eq!((receipt.count, receipt.text.as_str()), (1, "1 connections broken off"));
        // Only the reverse direction is held, which is enough to block the handshake.
        proxy.inject(fault("kubelet-1", "kubelet-0", Passage::Held)).unwrap();
        let request = squall_platform::task::spawn(request_echo(gateway, target));
        let waited = tokio::time::timeout(Duration::from_secs(30), async {
            while proxy.list()[0].receipt.as_ref().unwrap().count == 0 {
                tokio::task::yield_now().await;
            }
        });
        assert!(waited.await.is_ok(), "{:?}", proxy.list());
        assert!(!request.is_finished());
        assert!(!gateway.is_cut_off().await);
        proxy.inject(Fault { name: "all".to_owned(), ..fault("", "kubelet-0", Passage::Held) }).unwrap();
        assert!(gateway.is_cut_off().await);
        proxy.heal("all");
        assert_eq!(proxy.heal("fault").unwrap().text, "1 connections kept waiting");
        assert_eq!(request.await.unwrap().unwrap(), "hello");
        let unroutable = "192.0.2.1:80".parse().unwrap();
        assert!(request_echo(gateway, unroutable).await.is_err(), "the gateway leads only to nodes");
    }
}
