//! The disk, network and clock of an apiserver. They are passed as arguments, so that the same code also runs in
//! simulation tests. `disk` and `network` define the interfaces. `local_disk` and `local_network` are the real
//! implementations. `faulty_disk` injects faults into the local disk, and `disk_delay` makes it slow.

mod disk;
mod disk_delay;
mod faulty_disk;
mod local_disk;
mod local_network;
mod network;

pub use disk::{Disk, InPlaceFile, Work, WritableFile, read_all, run_blocking};
pub(crate) use disk_delay::DiskDelay;
pub use faulty_disk::FaultyDisk;
pub use local_disk::LocalDisk;
pub use local_network::LocalNetwork;
pub use network::Network;

/// Returns the current time.
pub type Clock = fn() -> jiff::Timestamp;
