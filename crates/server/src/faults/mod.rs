//! Fault injection into a process, over gRPC on a Unix socket in the cluster directory. A process that is started
//! without this socket accepts no faults.
//!
//! - `init` enables fault injection for a process.
//! - `registry` holds the active faults of this process. The `clock` and `watches` modules, and the apiserver's disk
//!   code, look up their faults there.
//! - `client` and `service` are the two sides of the gRPC protocol.
//! - `taps` lets an external process intercept individual requests.
//! - `mutants` disables safety mechanisms, to check that the tests then fail. `crash` kills a command between its steps.

mod client;
mod clock;
pub mod crash;
mod init;
pub mod mutants;
mod registry;
mod service;
pub mod taps;
mod watches;

pub use client::{FaultClient, FaultClientError};
pub use clock::now;
pub use init::{init, init_with};
pub use registry::{FaultMatch, FaultRegistry, Payload, process};
pub use service::{Target, serve};
pub use squall_proto::squall::faults::v1::fault::What;
pub use squall_proto::squall::faults::v1::{
    ClockFault, DiskFault, Fault, InForce, LinkFault, NodeFault, NodePart, Passage, PodEffect, PodFault,
    PodFaultStatus, Receipt, WatchFault,
};
pub use watches::wait_for_delivery;
