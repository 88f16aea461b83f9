//! Cluster clients that verify every response, and the recorder of a cluster's history. They do not manage processes,
//! so the lab, the soak test and the simulation all use them.
//!
//! - [`clients`] write, read and watch keys, and [`ledger`] records their responses.
//! - `counter` is a number that several clients increment. [`Checkers`] runs all these clients together.
//! - [`traffic`] sends requests in a [`closed_loop`] to a [`Destination`], such as the address of a [`service`].
//! - [`Recorder`] records the history of the store, and [`agreement`] compares the apiservers.
//! - `marker` makes watches report their progress.

pub mod agreement;
mod checkers;
pub mod clients;
pub mod closed_loop;
mod counter;
pub mod definitions;
mod destination;
pub mod ledger;
mod marker;
mod recorder;
pub mod service;
pub mod traffic;

pub use checkers::Checkers;
pub use destination::{Destination, RequestError};
pub use recorder::{Recorder, StateReader};
