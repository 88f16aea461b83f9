//! The kubelet server, which handles requests from API servers at the node's address.

use std::future::ready;
use std::net::SocketAddr;
use std::sync::Arc;

use anyhow::Context;
use futures_util::stream::{self, BoxStream};
use futures_util::{Stream, StreamExt};
use squall_collections::Order;
use squall_proto::squall::cri::v1 as cri;
use squall_proto::squall::cri::v1::exec_input::Input as RuntimeInput;
use squall_proto::squall::node::v1 as proto;
use squall_proto::squall::node::v1::exec_input::Input;
use squall_proto::squall::node::v1::forward_input::Input as Forwarded;
use squall_proto::squall::node::v1::kubelet_server::{Kubelet, KubeletServer};
use squall_server::identity::{self, Caller};
use squall_server::tls::ServerConfig;
use squall_server::{grpc, ports};
use tokio::sync::watch;
use tonic::service::Routes;
use tonic::service::interceptor::InterceptedService;
use tonic::{Request, Response, Status, Streaming};

use super::bound_pods::BoundPods;
use super::context::WorkerContext;
use super::forward;

/// The standard kubelet port.
pub const PORT: u16 = 10_250;

struct KubeletService {
    context: WorkerContext,
    bound_pods: Arc<BoundPods>,
    /// A channel that carries no values. It closes when the kubelet stops.
    kubelet: watch::Receiver<()>,
}

impl KubeletService {
    /// Ties a response stream to the kubelet. The stream ends when the kubelet stops, even if the connection stays
    /// open, and stalls while the node is partitioned.
    fn tie_to_kubelet<T: Send + 'static>(
        &self,
        response: impl Stream<Item = T> + Send + 'static,
    ) -> BoxStream<'static, T> {
        let mut kubelet = self.kubelet.clone();
        let link = self.context.link.clone();
        let stopped = async move { while kubelet.changed().await.is_ok() {} };
        let gated = response.then(move |chunk| {
            let link = link.clone();
            async move {
                link.wait_until_up().await;
                chunk
            }
        });
        gated.take_until(Box::pin(stopped)).boxed()
    }
}

/// Serves at the node's address. Returns only on an error.
pub async fn serve(
    address: SocketAddr,
    tls: Arc<ServerConfig>,
    context: WorkerContext,
    bound_pods: Arc<BoundPods>,
) -> anyhow::Result<()> {
    let (_alive, kubelet) = watch::channel(());
    let service = KubeletService { context, bound_pods, kubelet };
    let listener = ports::listen(address).with_context(|| format!("listening on {address}"))?;
    let incoming = Box::pin(identity::incoming(identity::accepted(listener), tls));
    let service = InterceptedService::new(KubeletServer::new(service), apiservers_only);
    grpc::serve_tls(incoming, Routes::new(service)).await;
    Ok(())
}

fn apiservers_only(request: Request<()>) -> Result<Request<()>, Status> {
    match request.extensions().get::<Caller>() {
        Some(caller) if caller.is_master() => Ok(request),
        _ => Err(Status::permission_denied("only apiservers may call a kubelet")),
    }
}

#[tonic::async_trait]
impl Kubelet for KubeletService {
    type LogsStream = BoxStream<'static, Result<proto::LogLine, Status>>;

    async fn logs(&self, request: Request<proto::LogsRequest>) -> Result<Response<Self::LogsStream>, Status> {
        let request = request.into_inner();
        let mut runtime = self.context.runtime.clone();
        let state = runtime.state(cri::StateRequest {}).await?.into_inner();
        let container = find_container(&state.containers, &ContainerRef::from_logs_request(&request))?;
        let runtime_request = cri::LogsRequest {
            id: container.id.clone(),
            follow: request.follow,
            tail_lines: request.tail_lines,
            since: request.since,
        };
        let lines = runtime.logs(runtime_request).await?.into_inner();
        let lines = lines.map(|line| line.map(|line| proto::LogLine { at: line.at, text: line.text }));
        Ok(Response::new(self.tie_to_kubelet(lines)))
    }

    type ExecStream = BoxStream<'static, Result<cri::ExecOutput, Status>>;

    async fn exec(&self, request: Request<Streaming<proto::ExecInput>>) -> Result<Response<Self::ExecStream>, Status> {
        let mut input = request.into_inner();
        let Some(Input::Request(request)) = input.message().await?.and_then(|first| first.input) else {
            return Err(Status::invalid_argument("the first message must specify the command"));
        };
        let mut runtime = self.context.runtime.clone();
        let state = runtime.state(cri::StateRequest {}).await?.into_inner();
        let running = find_container(&state.containers, &ContainerRef::from_exec_request(&request))
            .ok()
            .filter(|c| c.exit.is_none());
        // The Kubernetes kubelet uses the same message.
        let missing = || Status::failed_precondition(format!("container not found ({:?})", request.container));
        let id = running.ok_or_else(missing)?.id.clone();
        if let Some(pod) = self.bound_pods.pods.get(&request.pod_namespace, &request.pod_name) {
            // The command may read the service account token.
            self.context.volumes.set_up_service_account(&self.context.client, &pod).await;
        }
        let command = cri::ExecRequest { id, command: request.command, stdin: request.stdin, tty: request.tty };
        let stdin_input = input.filter_map(|input| ready(input.ok().and_then(stdin_input)));
        let input = stream::iter([RuntimeInput::Request(command)]).chain(stdin_input);
        let output = runtime.exec(input.map(|input| cri::ExecInput { input: Some(input) })).await?;
        Ok(output.map(|output| self.tie_to_kubelet(output)))
    }

    type ForwardStream = BoxStream<'static, Result<proto::ForwardOutput, Status>>;

    async fn forward(
        &self,
        request: Request<Streaming<proto::ForwardInput>>,
    ) -> Result<Response<Self::ForwardStream>, Status> {
        let mut input = request.into_inner();
        let Some(Forwarded::Port(port)) = input.message().await?.and_then(|first| first.input) else {
            return Err(Status::invalid_argument("the first message must specify a port"));
        };
        let state = self.context.runtime.clone().state(cri::StateRequest {}).await?.into_inner();
        let (address, stream) = forward::connect(&state.containers, &port).await?;
        tracing::debug!(%address, "forwarding a port");
        Ok(Response::new(self.tie_to_kubelet(forward::relay(stream, input))))
    }

    async fn usage(&self, request: Request<cri::UsageRequest>) -> Result<Response<cri::UsageReply>, Status> {
        let usage = self.context.runtime.clone().usage(request.into_inner()).await?;
        self.context.link.wait_until_up().await;
        Ok(usage)
    }
}

fn stdin_input(input: proto::ExecInput) -> Option<RuntimeInput> {
    match input.input? {
        Input::Stdin(bytes) => Some(RuntimeInput::Stdin(bytes)),
        Input::Request(_) => None,
    }
}

/// The container that a request refers to.
struct ContainerRef<'a> {
    namespace: &'a str,
    pod: &'a str,
    name: &'a str,
    /// Whether the request refers to the previous attempt instead of the latest one.
    previous: bool,
}

impl<'a> ContainerRef<'a> {
    fn from_logs_request(request: &'a proto::LogsRequest) -> Self {
        let namespace = &request.pod_namespace;
        let pod = &request.pod_name;
        Self { namespace, pod, name: &request.container, previous: request.previous }
    }

    fn from_exec_request(request: &'a proto::ExecRequest) -> Self {
        let namespace = &request.pod_namespace;
        let pod = &request.pod_name;
        Self { namespace, pod, name: &request.container, previous: false }
    }
}

/// Returns the latest attempt (run) of the requested container, or the attempt before it if `target.previous` is set.
fn find_container<'a>(
    containers: &'a [cri::Container],
    target: &ContainerRef<'_>,
) -> Result<&'a cri::Container, Status> {
    let ContainerRef { namespace, pod, name, previous } = *target;
    let mut attempts: Vec<&cri::Container> =
        containers.iter().filter(|c| c.pod_namespace == namespace && c.pod_name == pod && c.name == name).collect();
    attempts.order_by_key(|container| (container.started_at, container.attempt));
    let last = attempts.pop();
    match (previous, last) {
        (false, Some(last)) => Ok(last),
        (false, None) => {
            Err(Status::failed_precondition(format!("container {name:?} in pod {pod:?} is waiting to start")))
        }
        (true, _) => attempts.pop().ok_or_else(|| {
            Status::failed_precondition(format!("previous terminated container {name:?} in pod {pod:?} not found"))
        }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn find_container_returns_latest_or_previous_attempt() {
        let attempt = |attempt: i32| cri::Container {
            id: attempt.to_string(),
            pod_namespace: "default".to_owned(),
            pod_name: "x".to_owned(),
            name: "c".to_owned(),
            attempt,
            started_at: attempt.into(),
            ..cri::Container::default()
        };
        let request = |previous| ContainerRef { namespace: "default", pod: "x", name: "c", previous };
        let containers = [attempt(1), attempt(0)];
        assert_eq!(find_container(&containers, &request(false)).unwrap().id, "1");
        assert_eq!(find_container(&containers, &request(true)).unwrap().id, "0");
        assert!(find_container(&containers[..1], &request(true)).is_err());
        assert!(find_container(&[], &request(false)).unwrap_err().message().contains("waiting to start"));
    }
}
