//! Streams to a pod through its node's kubelet: exec, attach and port forwarding.

use bytes::Bytes;
use futures_util::stream::{self, BoxStream, StreamExt};
use squall_api::Error;
use squall_proto::squall::cri::v1::exec_output::Output as OutputChunk;
use squall_proto::squall::node::v1 as proto;
use squall_proto::squall::node::v1::exec_input::Input;
use squall_proto::squall::node::v1::forward_input::Input as Forwarded;
use squall_proto::squall::node::v1::kubelet_client::KubeletClient;
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::transport::Channel;

use super::Handlers;
use super::kubelet::resolve_container;
use crate::authorization::Verb;
use crate::request::ResourceRef;

/// A command to run in a container.
#[derive(Debug, Clone, Default)]
pub struct Command {
    /// Container name; may be empty if the pod has only one container.
    pub container: String,
    /// The command and its arguments. If empty, the streams attach to the container's main process.
    pub args: Vec<String>,
    /// Whether to forward stdin.
    pub stdin: bool,
    /// Whether the client is a terminal.
    pub tty: bool,
}

/// The output of a command, followed by its exit code.
pub type Output = BoxStream<'static, Result<OutputChunk, Error>>;

/// A handle for connecting to the ports of a pod.
#[derive(Clone)]
pub struct Ports {
    kubelet: KubeletClient<Channel>,
    namespace: String,
    pod: String,
    /// The uid of the pod.
    pub uid: String,
}

impl Handlers {
    /// Runs a command in a container. Dropping the output stops the command.
    pub async fn run(
        &self,
        resource: &ResourceRef,
        command: Command,
        stdin: mpsc::Receiver<Bytes>,
    ) -> Result<Output, Error> {
        self.authorize(Verb::Create, resource)?;
        let pod = self.pod_of(resource).await?;
        let container = resolve_container(&pod, &command.container)?;
        let request = Input::Request(proto::ExecRequest {
            pod_namespace: pod.metadata.namespace.clone(),
            pod_name: pod.metadata.name.clone(),
            container,
            command: command.args,
            stdin: command.stdin,
            tty: command.tty,
        });
        let input = stream::iter([request]).chain(ReceiverStream::new(stdin).map(Input::Stdin));
        let input = input.map(|input| proto::ExecInput { input: Some(input) });
        let output = self.kubelet_for_pod(&pod).await?.exec(input).await.map_err(upgrade_error)?.into_inner();
        Ok(output
            .filter_map(|chunk| async { chunk.map(|chunk| chunk.output).map_err(stream_error).transpose() })
            .boxed())
    }

    /// Prepares port forwarding to a pod, without connecting yet.
    pub async fn ports(&self, resource: &ResourceRef) -> Result<Ports, Error> {
        self.authorize(Verb::Create, resource)?;
        let pod = self.pod_of(resource).await?;
        let kubelet = self.kubelet_for_pod(&pod).await?;
        let meta = pod.metadata;
        Ok(Ports { kubelet, namespace: meta.namespace, pod: meta.name, uid: meta.uid })
    }
}

impl Ports {
    /// Connects to a port and returns the bytes received from it. Errors are messages for the client.
    pub async fn connect(
        &self,
        port: u16,
        input: mpsc::Receiver<Bytes>,
    ) -> Result<BoxStream<'static, Result<Bytes, String>>, String> {
        let forward_error =
            |reason: &str| format!("error forwarding port {port} to pod {}, uid {}: {reason}", self.pod, self.uid);
        let port =
            proto::PodPort { pod_namespace: self.namespace.clone(), pod_name: self.pod.clone(), port: port.into() };
        let input = stream::iter([Forwarded::Port(port)]).chain(ReceiverStream::new(input).map(Forwarded::Data));
        let input = input.map(|input| proto::ForwardInput { input: Some(input) });
        let output = self.kubelet.clone().forward(input).await.map_err(|status| forward_error(status.message()))?;
        Ok(output.into_inner().map(|chunk| chunk.map(|chunk| chunk.data).map_err(|s| s.message().to_owned())).boxed())
    }
}

/// Converts an error that the kubelet returned before the connection was upgraded, worded as in Kubernetes.
fn upgrade_error(status: tonic::Status) -> Error {
    Error::internal(format!("unable to upgrade connection: {}", status.message()))
}

fn stream_error(status: tonic::Status) -> Error {
    Error::internal(format!("the connection to the container failed: {}", status.message()))
}
