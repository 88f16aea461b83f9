//! Pod volumes. Their contents are computed from the pod and the objects that it refers to.
//!
//! `sources` lists the objects that a pod needs, and `payload` turns them into files. `mounts` computes the mounts of a
//! container, which the kubelet writes into a `bundle` for the runtime. `paths` defines the directory layout, and
//! `writer` updates a directory atomically.

pub mod mounts;
pub mod payload;
pub mod sources;
pub mod writer;
