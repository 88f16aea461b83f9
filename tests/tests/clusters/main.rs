//! Tests of whole clusters: processes, membership, disks, and the guarantees of the store.

mod capacity;
mod damage;
mod earlier_releases;
mod hosts;
mod journal;
mod launcher;
mod leftovers;
mod multi_node;
mod observability;
mod repeated_requests;
mod resources;
mod resumed_watch;
mod scaling;
mod snapshots;
