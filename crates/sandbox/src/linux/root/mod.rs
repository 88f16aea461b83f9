//! The file system of a container. `build` has the order of the steps, and the other modules perform them.

mod build;
mod cgroups;
mod files;
mod layers;
mod mounts;
mod volumes;

pub use build::{MAX_PROCESSES, UMASK, build};
pub use mounts::bind_read_only;
pub use volumes::{check_image_path, exceeds_disk_limit, open_volume, volume_path};
