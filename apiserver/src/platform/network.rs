//! The network interface: connections to kubelets and to the other members (the other apiservers of the Raft group).

use std::io;

use futures_util::future::BoxFuture;
use squall_server::Gateway;
use tonic::transport::{Channel, Endpoint, Error};

/// Connects a member to the other members and to kubelets.
pub trait Network: Send + Sync + 'static {
    /// Returns a connection to a member. It connects on first use and reconnects when it breaks.
    fn channel(&self, endpoint: Endpoint) -> Result<Channel, Error>;
    /// Returns a connection to a kubelet. It connects on first use.
    fn kubelet(&self, endpoint: Endpoint) -> Result<Channel, Error>;
    /// Returns the route to nodes and their pods.
    fn gateway(&self) -> Gateway {
        Gateway::default()
    }
    /// Checks whether a process is listening at an address such as `127.0.0.1:6443`, by connecting and disconnecting
    /// again.
    fn probe(&self, address: String) -> BoxFuture<'static, io::Result<()>>;
}
