//! Typed requests: the resource, its subresource, and write options. These are plain values, shared by all layers below
//! gRPC and REST.

mod options;
mod percent;
mod resource;
mod served;
mod subresource;

pub use options::{Ownership, Protocol, WriteOptions};
pub use percent::percent_decode;
pub use resource::ResourceRef;
pub use served::{BuiltInKinds, KindResolver, ServedKind};
pub use subresource::{StreamKind, Subresource};
