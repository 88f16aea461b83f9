//! Connections to nodes and their pods.
//!
//! In a cluster that was created with `--links`, these connections go through a gateway, so that faults can cut them.
//! The client first sends the address of its target. The gateway sends a confirmation once it has connected to the
//! target.

use std::io;
use std::net::{Ipv4Addr, SocketAddr, SocketAddrV4};

use squall_platform::net::TcpStream;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use crate::links::{LinkStream, is_outside_link_open};
use crate::ports;

/// The byte that the gateway sends when it is connected to the target.
const CONNECTED: u8 = 1;
/// The byte that the gateway sends for [`Gateway::OUTSIDE`] if the client is cut off.
const CUT_OFF: u8 = 0;

/// How to reach nodes and pods: through a gateway, or directly if there is no address.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Gateway {
    address: Option<SocketAddr>,
}

impl Gateway {
    /// The target that stands for everything outside the cluster. The gateway only says whether the link to it is open.
    pub const OUTSIDE: SocketAddrV4 = SocketAddrV4::new(Ipv4Addr::UNSPECIFIED, 0);

    /// Creates a gateway that listens at this address; without an address, connections are direct.
    #[must_use]
    pub const fn new(address: Option<SocketAddr>) -> Self {
        Self { address }
    }

    /// Connects to a target.
    ///
    /// # Errors
    /// If nothing listens at the target. The gateway signals this by closing the connection.
    pub async fn dial(self, target: SocketAddr) -> io::Result<LinkStream> {
        let (Some(gateway), SocketAddr::V4(target)) = (self.address, target) else {
            return LinkStream::connect(target).await;
        };
        let mut stream = ports::connect(gateway).await?;
        stream.set_nodelay(true)?;
        stream.write_all(&encode(target)).await?;
        match stream.read_u8().await? {
            CONNECTED => Ok(stream.into()),
            other => Err(io::Error::other(format!("unexpected byte {other} from the gateway {gateway}"))),
        }
    }

    /// Returns whether a fault cuts this process off from everything outside the cluster.
    pub async fn is_cut_off(self) -> bool {
        let Some(gateway) = self.address else { return !is_outside_link_open() };
        let asking = async {
            let mut stream = ports::connect(gateway).await?;
            stream.write_all(&encode(Self::OUTSIDE)).await?;
            stream.read_u8().await
        };
        asking.await.is_ok_and(|reply| reply == CUT_OFF)
    }

    /// Answers [`Self::is_cut_off`] with `true`, on the gateway's side.
    ///
    /// # Errors
    /// If the client has disconnected.
    pub async fn report_cut_off(stream: &mut TcpStream) -> io::Result<()> {
        stream.write_u8(CUT_OFF).await
    }
}

fn encode(target: SocketAddrV4) -> [u8; 6] {
    let [a, b, c, d] = target.ip().octets();
    let [high, low] = target.port().to_be_bytes();
    [a, b, c, d, high, low]
}

/// Reads the target address of a connection, on the gateway's side.
///
/// # Errors
/// If the connection ends before the address is complete.
pub async fn destination(stream: &mut TcpStream) -> io::Result<SocketAddr> {
    let mut bytes = [0; 6];
    stream.read_exact(&mut bytes).await?;
    let [a, b, c, d, high, low] = bytes;
    Ok(SocketAddr::from((Ipv4Addr::new(a, b, c, d), u16::from_be_bytes([high, low]))))
}

/// Confirms that the target is connected, on the gateway's side.
///
/// # Errors
/// If the client has disconnected.
pub async fn confirm_connected(stream: &mut TcpStream) -> io::Result<()> {
    stream.write_u8(CONNECTED).await
}

#[cfg(test)]
mod tests {
    use squall_platform::net::TcpListener;

    use super::*;

    #[tokio::test]
    async fn gateway_reads_target_and_confirms_connection() {
        let listener = TcpListener::bind("127.0.0.1:0".parse().unwrap()).unwrap();
        let gateway = Gateway::new(listener.local_addr().ok());
        let target: SocketAddr = "127.91.65.7:8080".parse().unwrap();
        let serving = squall_platform::task::spawn(async move {
            let mut first = listener.accept().await.unwrap().0;
            let requested = destination(&mut first).await.unwrap();
            confirm_connected(&mut first).await.unwrap();
            first.write_all(b"hello").await.unwrap();
            drop(first);
            // The second connection is closed without a confirmation.
            destination(&mut listener.accept().await.unwrap().0).await.unwrap();
            requested
        });
        let mut text = String::new();
        gateway.dial(target).await.unwrap().read_to_string(&mut text).await.unwrap();
        assert_eq!(text, "hello");
        assert!(gateway.dial(target).await.is_err());
        assert_eq!(serving.await.unwrap(), target);
    }
}
