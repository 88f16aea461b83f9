//! Reads and edits the files of a repository for `squall test`. This crate knows no check and no rule.
//!
//! [`sources`] finds and renders charts, overlays and manifests within the [`boundary`], and divides them into
//! [`target`]s. It also finds their other [`versions`] and their [`deploy_tool`], and records in [`files`] what became of
//! each file.
//!
//! In the other direction, a [`change`] edits an object, [`yaml`] makes that edit in the text of a file, and [`rewrite`]
//! replaces the file.

pub mod boundary;
pub mod change;
pub mod deploy_tool;
pub mod files;
pub mod inline_yaml;
pub mod pod_template;
pub mod quoted_input;
pub mod repository;
pub mod rewrite;
pub mod sources;
pub mod target;
pub mod versions;
pub mod yaml;
