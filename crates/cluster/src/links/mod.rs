//! Links: the connections within a cluster, routed through one process, `link-proxy`, which can hold, delay or reset
//! each direction independently.
//!
//! A link connects an API server to a client or to any other process of the cluster, or connects two nodes. No
//! privileges are needed. To reach an API server, a process connects to another port of that server's address, where
//! the proxy listens. To reach a node or pod, it connects to the proxy's gateway and sends the destination address
//! first.
//!
//! - `direction` defines the ends and directions of links.
//! - `condition` combines the faults that affect one direction.
//! - `lane` forwards the bytes of one direction.
//! - `proxy` accepts connections to API servers and applies the faults.
//! - `gateway` accepts connections to nodes.
//! - `balancer` accepts connections to the address that all API servers share.

mod balancer;
mod condition;
mod direction;
mod gateway;
mod lane;
mod proxy;

pub use balancer::Backend;
pub use direction::{CLIENTS, Direction, End};
pub use proxy::Proxy;
