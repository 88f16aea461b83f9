//! Replication. No other module uses openraft.
//!
//! From the bottom up: `types` and `codec` define entries, `log` keeps entries on disk, `snapshot` stores whole states,
//! `machine` applies entries to the store, and `compaction` decides when a snapshot is due. `network` and `service` are
//! the two ends of a link between members, `pipe` is the stream on it, and `takeover` replaces a leader whose stream
//! breaks. `member` is what the rest of the apiserver uses; `propose` is the way of its writes, `in_flight` bounds them,
//! and `reads` is what a read waits for.

mod backup;
mod check;
mod codec;
mod compaction;
mod config;
#[cfg(test)]
mod conformance;
pub mod decoders;
mod folder;
mod forward;
mod in_flight;
mod log;
mod machine;
mod member;
mod membership;
mod network;
mod notices;
mod pace;
mod peers;
mod pipe;
mod promises;
mod propose;
mod reads;
mod rounds;
mod service;
mod snapshot;
mod takeover;
mod tasks;
mod traced;
mod types;
mod wire;

pub use backup::{restore, save, summary};
pub use config::Config;
pub use folder::{DataFolder, Origin};
pub use log::{LogLimits, tear};
pub use member::{Member, MemberStatus, ProposeError};
pub use service::RaftService;
