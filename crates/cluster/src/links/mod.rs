//! Links: the connections within a cluster, routed through one process, `link-proxy`, which can hold, delay or reset
//! each direction independently.
//!
//! A link connects an API server to a client or to any other process of the cluster, or connects two nodes. No
//! privileges are needed. To reach an API server, a process connects to another port of that server's address, where
//! the proxy listens. To reach a node or pod, it connects to the proxy's gateway and sends the destination address
//! first.
//!
//! - `direction` defines the ends and directions of links.
//! - `proxy` accepts connections to API servers and applies the faults.
//! - `gateway` accepts connections to nodes.
//! - `balancer` accepts connections to the address that all API servers share.

mod balancer;
mod direction;
mod gateway;
mod proxy;

pub use balancer::Backend;
pub use direction::{CLIENTS, Direction, End, check_ends};
pub use proxy::Proxy;
