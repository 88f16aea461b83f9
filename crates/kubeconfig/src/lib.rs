//! Selects a cluster and a user by the rules of kubectl (client-go: `tools/clientcmd`). This crate opens no
//! connection.
//!
//! Start with [`Kubeconfigs`], which merges files and flags into a [`Target`].
#![cfg_attr(not(test), warn(clippy::arithmetic_side_effects))]

mod connection;
mod entries;
mod files;
mod overrides;
mod service_account;
mod target;

pub use connection::{Connection, Secrets, Warnings, connection_error, is_connection_error};
pub use entries::{AuthProvider, Cluster, Extension, InteractiveMode, LoginPlugin, User};
pub use files::Kubeconfigs;
pub use overrides::Overrides;
pub use service_account::ServiceAccount;
pub use target::{Target, inline_or_file};
