//! Replication. No other module uses openraft.
//!
//! From the bottom up: `types` and `codec` define entries, `log` stores entries on disk, `snapshot` stores whole
//! states, `machine` applies entries to the store, and `compaction` decides when a snapshot is due. `network` and
//! `service` are the client and server for messages between members, `pipe` is the append stream between them, and
//! `takeover` replaces a leader whose stream breaks. `member` is the interface for the rest of the apiserver: `propose`
//! handles its writes, `in_flight` limits their size, and `reads` provides the barrier for linearizable reads.

mod backup;
mod codec;
mod commit_notices;
mod compaction;
mod config;
#[cfg(test)]
mod conformance;
mod consistency;
mod data_dir;
pub mod decoders;
mod forward;
mod in_flight;
mod log;
mod machine;
mod member;
mod membership;
mod network;
mod peers;
mod pipe;
mod propose;
mod reads;
mod rounds;
mod service;
mod snapshot;
mod takeover;
mod tasks;
mod ticker;
mod traced;
mod types;
mod validate;
mod wire;

pub use backup::{restore, save, summary};
pub use config::Config;
pub use data_dir::{DataDirectory, Origin};
pub use log::{LogLimits, tear};
pub use member::{Member, MemberStatus, ProposeError};
pub use service::RaftService;
