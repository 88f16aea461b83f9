//! The layout of volumes on disk, which the kubelet writes and the simulated file system reads.

pub mod bundle;
pub mod paths;
