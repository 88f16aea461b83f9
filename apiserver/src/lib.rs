//! The apiserver: a Raft-replicated store of Kubernetes objects.
//!
//! A request first passes through `front`, which authenticates the caller and limits concurrent requests. The request
//! then reaches `grpc` or `rest`, and both modules call `handlers` on behalf of the caller. `authorization` checks
//! permissions, and `dynamic_admission` runs user-defined webhooks and policies. `registry` calls `admission` to
//! compute the change, and then writes the change through `raft` to the `store`. Finally, `watch` sends the change to
//! watchers. `streams` carries container input and output. `aggregation` forwards the requests for some API groups
//! to extension apiservers instead.

// This crate handles untrusted numbers, so arithmetic must be checked. Tests are exempt.
#![cfg_attr(not(test), warn(clippy::arithmetic_side_effects))]

pub mod admission;
pub mod aggregation;
pub mod authorization;
mod body_timeout;
pub mod conversion;
mod dynamic_admission;
mod front;
pub mod front_proxy;
pub mod grpc;
pub mod handlers;
mod heavy;
mod journal;
pub mod keys;
pub mod metrics;
pub mod platform;
pub mod program;
pub mod raft;
pub mod registry;
pub mod request;
pub mod rest;
pub mod restore;
pub mod scan;
pub mod server;
pub mod store;
mod streams;
pub mod tokens;
mod upstream;
pub mod watch;
mod webhook;
