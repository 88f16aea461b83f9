//! Infers what the program in each container does.
//!
//! When a change is tested, the old version of the manifests runs in production, so it is known to work. A container
//! that keeps its image is assumed to listen on its old ports, and to need its old inputs. For any other container, the
//! manifests are assumed to be right.
//!
//! - `apps` reads the objects that have pods. `settings` reads each container's variables, arguments and mounted files.
//! - `calls`, `ports`, `needs`, `data` and `work` each infer one aspect, and `program` puts them together.
//! - `concerns` finds likely problems that the simulation cannot test.
//! - `knowledge` has the facts about well-known images, and the words that mark a kind of setting.

pub mod apps;
pub mod callbacks;
mod calls;
pub mod cilium;
pub mod concerns;
pub mod data;
pub mod knowledge;
mod needs;
mod ports;
pub mod program;
mod settings;
pub mod work;
