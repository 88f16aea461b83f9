//! Decides which connections NetworkPolicies allow. The crate does no I/O.
//!
//! [`Policy`] is a parsed NetworkPolicy. There are two ways to apply policies:
//!
//! - [`blocks_ingress`] and [`blocks_egress`] judge one connection by labels, and name the policies that block it.
//! - [`compile()`] turns the policies and all pods into [`Rules`] by address, which a [`Filter`] applies.
//!
//! A [`User`] stands for the clients that the policies of a pod allow.

mod addresses;
mod compile;
mod evaluate;
mod filter;
mod pod;
mod policy;
#[cfg(test)]
mod tests;
mod users;
mod watched;

pub use addresses::Block;
pub use compile::{Cluster, compile};
pub use evaluate::{Blocked, Peer, blocks_egress, blocks_ingress};
pub use filter::{AddressRule, Filter, IsolatedPods, PortRange, Rules};
pub use pod::PodView;
pub use policy::{Direction, Policy};
pub use squall_api::labels::Labels;
pub use users::{Member, User};
pub use watched::WatchedPolicy;
