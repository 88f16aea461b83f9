//! Link faults, which hold, delay or reset the traffic between two *ends*, such as `client-0` and `apiserver-1`.
//!
//! - `condition` combines the faults that affect one direction.
//! - `lane` forwards the bytes of one direction.
//! - `table` applies named faults to lanes, and counts their effects.
//! - `member` applies a cluster's faults to the connections of this process. A cluster with a link proxy (see
//!   `squall-cluster`) leaves that to the proxy.
//! - `pods` applies the faults whose ends are pods.
//! - `stream` is a connection that uses lanes only once a fault affects it.

mod condition;
mod lane;
mod member;
mod pods;
mod stream;
mod table;

pub use lane::{Lane, Lanes};
pub use member::{OUTSIDE, can_clients_connect, read_faults};
pub(crate) use member::{init, is_outside_link_open, sync};
pub(crate) use pods::PodLinks;
pub use pods::is_pod_link_open;
pub use squall_proto::squall::faults::v1::{LinkEffects, LinkFaults};
pub use stream::LinkStream;
pub use table::{LinkTable, receipt};
