//! The sandbox itself, which only Linux has.
//!
//! The container runtime starts a supervisor ([`run_supervisor`]): a small helper process that creates pod sandboxes
//! and is the parent of their processes. The supervisor is root in its own user namespace, so the runtime needs no
//! privileges. The supervisor is stateless: a sandbox lives while a descriptor of its namespaces is open.
//!
//! [`wire`] defines the messages between the runtime and the supervisor. [`namespaces`] creates the namespaces of a
//! pod, and [`netlink`] configures their network. Each program starts in [`enter()`]. That function builds the
//! container's root file system (see `root`), or applies [`landlock`](mod@crate::landlock) if namespaces are
//! unavailable. It then drops its `privileges` and installs the `seccomp` filter. `host_ids` and `id_map` decide which
//! users a container has.
//!
//! [`network_only`] gives a program the network of a sandbox, and leaves everything else as it is.

mod enter;
mod helper;
pub mod host;
mod host_ids;
mod id_map;
pub mod landlock;
pub mod namespaces;
pub mod netlink;
pub mod network_only;
mod privileges;
mod root;
mod seccomp;
mod streams;
mod supervisor;
pub mod wire;

pub use enter::enter;
pub use helper::{AvailableIds, Helper, remove_dir_all};
pub use host_ids::subordinate_ids_remedy;
pub use root::{check_image_path, volume_path};
pub use seccomp::deny_network;
pub use supervisor::run_supervisor;

/// Whether this build has the sandbox.
pub const IS_AVAILABLE: bool = true;
/// The first Linux version that counts processes per user namespace.
const MIN_KERNEL_VERSION: (u32, u32) = (5, 14);
