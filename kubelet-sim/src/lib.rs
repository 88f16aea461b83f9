//! A simulated kubelet and its container runtime.
//!
//! A node consists of two processes. The [`agent`] is the kubelet: it manages the pods bound to its node and reports
//! their status. The decisions about each pod are made in [`lifecycle`]. The [`runtime`] runs the containers and
//! forwards Service traffic. The two processes communicate over a Unix socket, so pods keep serving if the kubelet
//! dies. `runtime_process` watches Services for the runtime, and `edge` serves Ingresses and Gateways.
//!
//! The [`catalog`] says whether an image is simulated or is a real program. Simulated containers run their commands
//! with [`squall_sim_shell`]. For real programs, the runtime starts a third process, the sandbox supervisor from
//! [`squall_sandbox`].
//!
//! The [`multi_node`] kubelet runs many nodes in one process. It uses the same kubelet and runtime code, and shares one
//! API server connection between the nodes. [`program`] defines the command line of the binary.

// This crate does arithmetic on untrusted input, so overflow must be handled. Tests are exempt.
#![cfg_attr(not(test), warn(clippy::arithmetic_side_effects))]
#![cfg_attr(
    any(not(target_os = "linux"), feature = "portable"),
    expect(dead_code, reason = "only real containers use some of the shared code")
)]

pub mod agent;
pub mod catalog;
mod edge;
mod environment;
mod firewall_rules;
mod health_checks;
pub mod lifecycle;
pub mod multi_node;
mod node_link;
pub mod program;
pub mod runtime;
mod runtime_process;
mod service_links;
mod volumes;
