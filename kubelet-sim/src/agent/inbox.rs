//! The messages that a pod worker receives from the kubelet and from its own tasks.

use std::sync::Arc;

use squall_api::core::v1::Pod;
use squall_proto::squall::cri::v1 as cri;
use tokio::sync::mpsc;

use super::status_write::StatusWrite;
use crate::lifecycle::{ProbeReport, PullFailure, ResizeReport, StartError};

/// The sender of a worker's queue. Messages are boxed because a channel preallocates space for many of them.
pub type Inbox = mpsc::Sender<Box<Message>>;

/// A message to a worker. Containers are identified by their index among all containers of the pod.
pub enum Message {
    /// The pod has changed.
    Pod(Arc<Pod>),
    /// The complete list of the pod's containers in the runtime.
    Containers(Vec<cri::Container>),
    /// A container has started or exited.
    Container(cri::Container),
    /// An image pull has finished. On success, the result is the image ID.
    Pulled(usize, Result<String, PullFailure>),
    /// Starting a container has succeeded or failed.
    Started(usize, Result<cri::Container, StartError>),
    /// The postStart hook of the container with this ID has succeeded or failed.
    PostStarted(usize, String, Result<(), String>),
    /// The preStop hook of the container with this ID has finished.
    PreStopped(usize, String),
    /// Resizing a container has succeeded or failed.
    Resized(ResizeReport),
    /// A probe has a result.
    Probed(ProbeReport),
    /// A write of the pod's status has ended.
    StatusWritten(StatusWrite),
}
