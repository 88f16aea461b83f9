//! Faults that are injected into a process on purpose, over gRPC on a Unix socket in its cluster's folder. A process
//! that is started without such a socket cannot be broken.
//!
//! `board` holds the active faults of this process; `clock`, `watches` and an apiserver's disk look them up. `switch`
//! is the client and `service` the server of the protocol. By `taps`, somebody rules on single requests. `begin` makes a process breakable. `mutants` are protections
//! that can be disabled, to check that their absence is detected.

mod begin;
mod board;
mod clock;
pub mod mutants;
mod service;
mod switch;
pub mod taps;
mod watches;

pub use begin::{begin, begin_with};
pub use board::{Bite, Board, process};
pub use clock::now;
pub use service::{Target, serve};
pub use squall_proto::squall::faults::v1::fault::What;
pub use squall_proto::squall::faults::v1::{
    ClockFault, DiskFault, Fault, InForce, LinkFault, NodeFault, NodePart, Passage, Receipt, WatchFault,
};
pub use switch::{Switch, SwitchError};
pub use watches::may_see;
