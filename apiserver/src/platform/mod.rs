//! The disk, network and clock of a member. They are passed as arguments, so that the same code runs in simulation.
//! `disk` and `network` define the interfaces, `local_disk` and `local_network` are the real implementations, and
//! `faulty_disk` injects faults into the local disk.

mod breakable_disk;
mod disk;
mod local_disk;
mod local_network;
mod network;

pub use breakable_disk::BreakableDisk;
pub use disk::{Disk, Note, Output, Work, read_all, waited};
pub use local_disk::LocalDisk;
pub use local_network::LocalNetwork;
pub use network::Network;

/// Returns the current time.
pub type Clock = fn() -> jiff::Timestamp;
