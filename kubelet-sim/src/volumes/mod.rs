//! Pod volumes. Their contents are computed from the pod and the objects that it refers to.
//!
//! `sources` lists the objects that a pod needs, and `payload` turns them into files. `mounts` computes the mounts of a
//! container, and `writer` updates a directory atomically. The layout on disk is defined in
//! [`squall_sim_shell::volumes`], because the file system of simulated containers uses it too.

pub mod mounts;
pub mod payload;
pub mod sources;
pub mod writer;
