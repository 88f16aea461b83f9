//! Lets Squall's gRPC client read any Kubernetes cluster. The bridge serves the gRPC API inside this process, and turns
//! each read into a REST request.

mod discovery;
mod objects;
mod protobuf;
mod reader;
mod resumable;
mod secrets;
mod services;
mod watch;

pub use services::Bridge;
