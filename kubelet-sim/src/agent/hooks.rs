//! Probe and lifecycle hook handlers: exec, HTTP, TCP and gRPC.

use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use anyhow::anyhow;
use bytes::Bytes;
use futures_util::stream;
use http_body_util::{BodyExt, Full, Limited};
use hyper::Request;
use prost::Message;
use squall_api::core::v1::{Container, ExecAction, GrpcAction, HttpGetAction, LifecycleHandler, TcpSocketAction};
use squall_api::intstr::IntOrString;
use squall_proto::squall::cri::v1 as cri;
use squall_proto::squall::cri::v1::exec_input::Input;
use squall_proto::squall::cri::v1::exec_output::Output as Chunk;
use squall_server::links::LinkStream;
use squall_server::transport;
use squall_server::{Timing, ports};
use tonic::Status;

use super::http_get::Get;
use super::runtime_client::Runtime;
use crate::lifecycle::HandlerError;
use crate::runtime::SIMULATED_NOTICE;

/// Maximum number of bytes of command output to keep (Kubernetes: 10 KiB).
const MAX_OUTPUT_BYTES: usize = 10 << 10;
/// How long a runtime that does not respond can delay the result of a probe or hook.
const SYNC_PORTS_TIMEOUT: Duration = Duration::from_secs(10);

/// A container as the target of probes and hooks.
#[derive(Clone)]
pub struct Target {
    pub container: Container,
    pub id: String,
    pub pod_ip: String,
    /// The address that stands for the node's `localhost`, which a pod with `hostNetwork` shares.
    pub localhost: String,
    pub runtime: Runtime,
    pub timing: Timing,
    /// Whether the container runs a real program. Only real programs are probed with TLS and gRPC.
    pub is_process: bool,
}

impl Target {
    /// Runs an exec probe. On failure, the error contains the command's output.
    ///
    /// The simulated shell does not implement every command, for example an application's own binary. A probe with such
    /// a command succeeds as soon as the container listens on its first TCP port.
    pub async fn exec(&self, action: &ExecAction) -> Result<(), HandlerError> {
        match self.run(&action.command).await? {
            (0, output) if output.contains(SIMULATED_NOTICE) => {
                let ports = &self.container.ports;
                match ports.iter().find(|port| port.protocol.is_empty() || port.protocol == "TCP") {
                    Some(port) => {
                        let port = IntOrString::int(port.container_port);
                        self.connect(&TcpSocketAction { port, host: String::new() }).await
                    }
                    None => Ok(()),
                }
            }
            (0, _) => Ok(()),
            (_, output) => Err(HandlerError::Failed(output)),
        }
    }

    /// Runs a command. Returns its exit code and its output.
    async fn run(&self, command: &[String]) -> Result<(i32, String), HandlerError> {
        let failed = |status: Status| HandlerError::Error(status.message().to_owned());
        let request = cri::ExecRequest { id: self.id.clone(), command: command.to_vec(), ..Default::default() };
        let request = cri::ExecInput { input: Some(Input::Request(request)) };
        let mut chunks = self.runtime.clone().exec(stream::iter([request])).await.map_err(failed)?.into_inner();
        let mut text = Vec::new();
        loop {
            match chunks.message().await.map_err(failed)?.and_then(|chunk| chunk.output) {
                Some(Chunk::Stdout(bytes) | Chunk::Stderr(bytes)) if text.len() < MAX_OUTPUT_BYTES => {
                    text.extend(bytes);
                }
                Some(Chunk::Stdout(_) | Chunk::Stderr(_)) => {}
                Some(Chunk::ExitCode(code)) => return Ok((code, String::from_utf8_lossy(&text).into_owned())),
                None => return Err(HandlerError::Error("the command exited without an exit code".to_owned())),
            }
        }
    }

    /// Runs a TCP probe.
    pub async fn connect(&self, action: &TcpSocketAction) -> Result<(), HandlerError> {
        let address = self.address(&action.host, &action.port)?;
        let connected = LinkStream::to_pod(None, address, ports::connect).await;
        connected.map(drop).map_err(|error| HandlerError::Failed(format!("dial tcp {address}: {error}")))
    }

    /// Runs an HTTP probe. As in Kubernetes, a status from 200 to 399 is a success and the body is ignored.
    pub async fn get(&self, action: &HttpGetAction) -> Result<(), HandlerError> {
        match self.request(action).await? {
            200..400 => Ok(()),
            status => Err(HandlerError::Failed(format!("HTTP probe failed with statuscode: {status}"))),
        }
    }

    /// Sends an HTTP request and returns the response status.
    async fn request(&self, action: &HttpGetAction) -> Result<u16, HandlerError> {
        let address = self.address(&action.host, &action.port)?;
        let path = if action.path.starts_with('/') { action.path.clone() } else { format!("/{}", action.path) };
        let uses_tls = self.is_process && action.scheme == "HTTPS";
        let get = Get { address, path, uses_tls, headers: action.http_headers.clone() };
        get.status().await.map_err(|error| HandlerError::Failed(format!("{error:#}")))
    }

    /// Runs a gRPC health check. Simulated images only speak HTTP, so for them a successful HTTP response counts as
    /// `SERVING`.
    pub async fn health(&self, action: &GrpcAction) -> Result<(), HandlerError> {
        let port = IntOrString::int(action.port);
        if self.is_process {
            let address = self.address("", &port)?;
            return match serving_status(address, action.service.as_deref().unwrap_or_default()).await {
                Ok("SERVING") => Ok(()),
                Ok(status) => Err(HandlerError::Failed(format!("service unhealthy (responded with {status:?})"))),
                Err(error) => {
                    Err(HandlerError::Failed(format!("error: health rpc probe of {address} failed: {error}")))
                }
            };
        }
        let action = HttpGetAction { port, path: "/".to_owned(), ..HttpGetAction::default() };
        match self.request(&action).await? {
            200..400 => Ok(()),
            _ => Err(HandlerError::Failed("service unhealthy (responded with \"NOT_SERVING\")".to_owned())),
        }
    }

    /// Runs a lifecycle hook. As in Kubernetes, any HTTP response counts as a success, and a `tcpSocket` hook always
    /// fails even though the API accepts it.
    pub async fn hook(&self, handler: &LifecycleHandler) -> Result<(), HandlerError> {
        match (&handler.exec, &handler.http_get, &handler.sleep) {
            (Some(exec), _, _) => match self.run(&exec.command).await? {
                (0, _) => Ok(()),
                (code, output) => {
                    let command = exec.command.join(" ");
                    Err(HandlerError::Failed(format!("command '{command}' exited with {code}, message: {output:?}")))
                }
            },
            (_, Some(get), _) => self.request(get).await.map(drop),
            (_, _, Some(sleep)) => {
                tokio::time::sleep(self.timing.seconds(sleep.seconds)).await;
                Ok(())
            }
            _ => Err(HandlerError::Error("a hook must be exec, httpGet or sleep".to_owned())),
        }
    }

    /// Waits until the container's ports are reachable. The runtime notices a real program's new port only after a
    /// delay, so call this before reporting a result that can make the pod ready.
    pub async fn sync_ports(&self) {
        if !self.is_process {
            return;
        }
        let syncing = async {
            let synced = self.runtime.clone().sync_ports(cri::SyncPortsRequest { id: self.id.clone() }).await;
            synced.map(drop).map_err(|status| HandlerError::Error(status.to_string()))
        };
        // The result is still valid, and the runtime opens the ports by itself.
        if let Err(error) = with_timeout(SYNC_PORTS_TIMEOUT, syncing).await {
            tracing::warn!(container = self.id, ?error, "could not wait for the container's ports");
        }
    }

    fn address(&self, host: &str, port: &IntOrString) -> Result<SocketAddr, HandlerError> {
        let ip = resolve_host(host, &self.pod_ip, &self.localhost)?;
        let ports = &self.container.ports;
        let named = |name: &str| ports.iter().find(|port| port.name == name).map(|port| port.container_port);
        let number = port.as_int().or_else(|| port.as_str().and_then(named));
        let number = number.and_then(|number| u16::try_from(number).ok());
        Ok(SocketAddr::new(ip, number.ok_or_else(|| HandlerError::Error("the container has no such port".to_owned()))?))
    }
}

/// Returns the cluster address for the `host` of a probe or hook. The node's `localhost` is not that of this machine, and
/// no request leaves the cluster.
fn resolve_host(host: &str, pod_ip: &str, localhost: &str) -> Result<IpAddr, HandlerError> {
    let parse = |text: &str| text.parse().map_err(|_| HandlerError::Error(format!("{text:?} is not an address")));
    let ip: IpAddr = match host {
        "" => return parse(pod_ip),
        "localhost" => return parse(localhost),
        _ => parse(host)?,
    };
    let is_in_pod_network = match (ip, parse(pod_ip)?) {
        (IpAddr::V4(ip), IpAddr::V4(pod)) => ip.octets()[..2] == pod.octets()[..2],
        _ => false,
    };
    if is_in_pod_network || ports::is_cluster_address(ip) {
        Ok(ip)
    } else if ip.is_loopback() || ip.is_unspecified() {
        parse(localhost)
    } else {
        Err(HandlerError::Failed(format!("dial tcp {ip}: the address is outside the cluster")))
    }
}

/// Calls `grpc.health.v1.Health/Check`. Each message has only field 1, so the request is encoded as a plain string (the
/// service name) and the response is decoded as a plain integer (the status).
async fn serving_status(address: SocketAddr, service: &str) -> anyhow::Result<&'static str> {
    let stream = transport::boxed(LinkStream::to_pod(None, address, ports::connect).await?);
    let (mut sender, connection) = transport::http2_client(stream).await?;
    let message = service.to_owned().encode_to_vec();
    let body = [&[0][..], &u32::try_from(message.len())?.to_be_bytes(), &message].concat();
    let request = Request::post(format!("http://{address}/grpc.health.v1.Health/Check"));
    let request = request.header("content-type", "application/grpc").header("te", "trailers");
    let exchange = async {
        let response = sender.send_request(request.body(Full::new(Bytes::from(body)))?).await?;
        let grpc_status = response.headers().get("grpc-status").cloned();
        let body =
            Limited::new(response.into_body(), MAX_OUTPUT_BYTES).collect().await.map_err(anyhow::Error::from_boxed)?;
        let body = body.to_bytes();
        let payload = body.get(5..).ok_or_else(|| anyhow!("empty response with gRPC status {grpc_status:?}"))?;
        let status = usize::try_from(u32::decode(payload)?)?;
        Ok(["UNKNOWN", "SERVING", "NOT_SERVING"].get(status).copied().unwrap_or("SERVICE_UNKNOWN"))
    };
    tokio::select! {
        found = exchange => found,
        Err(error) = connection => Err(error.into()),
    }
}

/// Runs `attempt` with a timeout. As in Kubernetes, a timeout counts as a failure.
pub async fn with_timeout(
    limit: Duration,
    attempt: impl Future<Output = Result<(), HandlerError>>,
) -> Result<(), HandlerError> {
    tokio::time::timeout(limit, attempt)
        .await
        .unwrap_or_else(|_| Err(HandlerError::Failed("context deadline exceeded".to_owned())))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn probes_stay_in_the_cluster() {
        let (pod, node) = ("127.70.64.2", "127.70.64.1");
        for (host, expected) in [
            ("", Some(pod)),
            ("127.70.65.9", Some("127.70.65.9")),
            ("localhost", Some(node)),
            ("127.0.0.1", Some(node)),
            ("127.0.1.1", Some(node)),
            ("0.0.0.0", Some(node)),
            ("::1", Some(node)),
            ("::ffff:127.0.0.1", None),
            ("192.0.2.1", None),
            ("example.com", None),
        ] {
            let resolved = resolve_host(host, pod, node).ok().map(|ip| ip.to_string());
            assert_eq!(resolved.as_deref(), expected, "{host}");
        }
    }
}
