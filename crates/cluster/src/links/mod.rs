//! Links route traffic through one process, `link-proxy`, which can hold, delay or reset each direction independently.
//! They cover all traffic between a member or client and an API server, between an API server and a node, and between
//! nodes. No privileges are needed: links reach an API server on another port of its address, and reach nodes and pods
//! through a gateway that is sent the destination.
//!
//! `direction` defines the ends and directions of links, and `condition` is the state of a direction. `lane` forwards
//! the bytes. `proxy` accepts connections and applies the faults, `gateway` accepts connections to nodes, and
//! `balancer` accepts connections to the shared API server address.

mod balancer;
mod condition;
mod direction;
mod gateway;
mod lane;
mod proxy;

pub use balancer::Backend;
pub use direction::{CLIENTS, Direction, End};
pub use proxy::Proxy;
