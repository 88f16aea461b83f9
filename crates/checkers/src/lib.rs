//! Test clients that verify every response from a cluster, and the recorder of a cluster's history. This crate does not
//! manage processes, so it works with both real and simulated clusters.
//!
//! - The [`clients`] write, read and watch keys. The [`ledger`] records their responses, and finds inconsistencies.
//! - `counter` has clients that increment a shared counter. Those of `contention` compete with every verb, and
//!   `linearizability` judges their whole replies. [`Checkers`] runs all these clients together.
//! - [`traffic`] sends requests to a [`Destination`], such as the address of a [`service`], at a fixed rate or in a
//!   closed loop. [`load`] sends and judges each request. [`closed_loop`] is such a loop for any kind of request.
//! - [`Recorder`] records the history of the store, and [`agreement`] compares the apiservers.
//! - A [`Subscription`] waits for selected changes of the recorded state.
//! - `marker` makes watches report their progress, and `pace` slows the clients down in a simulation.

pub mod agreement;
mod checkers;
pub mod clients;
pub mod closed_loop;
mod contention;
mod counter;
pub mod definitions;
pub mod journal_files;
pub mod ledger;
mod linearizability;
pub mod load;
mod marker;
mod pace;
mod recorder;
pub mod service;
mod subscription;
pub mod traffic;

pub use checkers::Checkers;
pub use load::{Destination, RequestError};
pub use pace::rely_on_network_latency;
pub use recorder::{Recorder, StateReader};
pub use subscription::{Subscription, Update};
