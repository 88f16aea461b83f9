//! Reads and edits the files of a repository for `squall test`. This crate contains no checks or rules.
//!
//! [`sources`] finds and renders charts, overlays and manifests. It reads only the files that the [`boundary`] permits,
//! and gets remote ones through [`downloads`]. [`operators`] says which objects a custom object creates.
//! It groups the objects into [`target`]s, the units that are tested together. It also finds each target's old version
//! (the [`base`]) and its [`deploy_tool`], which determines the [`deploy_order`]. [`files`] records how each file was
//! used, [`gap`] says why a part of a change is not tested, and [`stamps`] detects when the files have to be read again.
//!
//! To apply a fix, a [`change`] edits an object, [`yaml`] makes that edit in the text of a file, and [`rewrite`]
//! replaces the file.

mod aliases;
pub mod base;
pub mod boundary;
pub mod change;
mod chart;
pub mod config;
pub mod customization;
pub mod deploy_order;
mod deploy_settings;
pub mod deploy_tool;
mod document;
pub mod downloads;
pub mod files;
pub mod gap;
pub mod inline_yaml;
mod location;
mod objection;
pub mod operators;
mod outcomes;
pub mod pod_template;
pub mod quoted_input;
pub mod repository;
pub mod rewrite;
pub mod sources;
pub mod stamps;
pub mod target;
mod user_cache;
pub mod yaml;

pub use user_cache::user_cache;
