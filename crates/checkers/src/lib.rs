//! Test clients that verify every response from a cluster, and the recorder of a cluster's history. This crate does not
//! manage processes, so it works with both real and simulated clusters.
//!
//! - The [`clients`] write, read and watch keys. The [`ledger`] records their responses, and finds inconsistencies.
//! - `counter` has clients that increment a shared counter. [`Checkers`] runs all these clients together.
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
