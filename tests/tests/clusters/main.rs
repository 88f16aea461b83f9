//! Clusters as a whole: their processes, their members, their disks, and the promises of their store.

mod crowd;
mod damage;
mod earlier_releases;
mod full_disk;
mod hosts;
mod journal;
mod launcher;
mod leftovers;
mod long_lists;
mod memory;
mod metrics;
mod repeated_requests;
mod resources;
mod resumed_watch;
mod scaling;
mod shared_address;
mod snapshots;
mod traces;
