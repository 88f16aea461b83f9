//! Infers what the program in a container does.
//!
//! The old version of a workload is known to work. A container that keeps its image is assumed to listen on its old
//! ports, and to need its old inputs. For any other container, the objects are assumed to be right.
//!
//! `calls`, `ports`, `needs`, `data` and `work` each infer one aspect, and [`infer`] puts them together.

pub mod calls;
pub mod data;
mod inference;
mod model;
pub mod needs;
pub mod ports;
pub mod work;

pub use inference::infer;
pub use model::{Address, Call, DataDirectory, Handler, Lifetime, Need, Program, Resource, Task};
