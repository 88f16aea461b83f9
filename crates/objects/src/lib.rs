//! What `squall test` and `squall why` both need to know about objects of any kind. The crate does no I/O.
//!
//! - [`ObjectId`] identifies an object, and [`escape`] makes its name safe to print.
//! - [`pod_references`] lists the objects that a pod names.
//! - [`difference`] compares two versions of an object, and [`pointer`](mod@pointer) addresses their fields.
//! - [`variables`] expands `$(NAME)`. The kubelet uses it too.
//! - [`api_versions`] names the replacement of a removed API version. `squall apply` uses it too.
//! - [`hosts`] decides which Service a host name means.
//! - [`admission`] matches requests to webhooks, and evaluates admission policies. The apiserver uses it too.

pub mod admission;
pub mod api_versions;
pub mod difference;
pub mod escape;
pub mod hosts;
mod identity;
pub mod pointer;
mod references;
pub mod variables;

pub use identity::ObjectId;
pub use references::{PodReference, Usage, pod_references};
