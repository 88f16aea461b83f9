//! Tests of whole clusters: processes, membership, disks, and the guarantees of the store.

mod crowd;
mod damage;
mod earlier_releases;
mod hosts;
mod journal;
mod launcher;
mod leftovers;
mod observing;
mod repeated_requests;
mod resources;
mod resumed_watch;
mod room;
mod scaling;
mod snapshots;
