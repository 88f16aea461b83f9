//! Port forwarding from API servers to the pods of this node.

use std::net::{IpAddr, SocketAddr};

use bytes::Bytes;
use squall_platform::net::TcpStream;
use squall_platform::task;
use squall_proto::squall::cri::v1 as cri;
use squall_proto::squall::node::v1 as proto;
use squall_proto::squall::node::v1::forward_input::Input;
use squall_server::ports;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Status, Streaming};

/// Maximum size of a forwarded chunk, in bytes.
const CHUNK_SIZE: usize = 16 << 10;
/// Maximum number of chunks buffered for the client.
const MAX_BUFFERED_CHUNKS: usize = 16;

/// Connects to a port of a pod, as if from inside the pod.
pub async fn connect(containers: &[cri::Container], port: &proto::PodPort) -> Result<(SocketAddr, TcpStream), Status> {
    let of_pod = |c: &&cri::Container| c.pod_namespace == port.pod_namespace && c.pod_name == port.pod_name;
    let container = containers.iter().filter(|container| container.exit.is_none()).find(of_pod);
    let container = container.ok_or_else(|| Status::failed_precondition("the pod has no running container"))?;
    let ip: IpAddr = container.pod_ip.parse().map_err(|_| Status::internal("the pod has no address"))?;
    let number = u16::try_from(port.port).map_err(|_| Status::invalid_argument("the port must be at most 65535"))?;
    let address = SocketAddr::new(ip, number);
    match ports::connect(address).await {
        Ok(stream) => Ok((address, stream)),
        Err(error) => Err(Status::unavailable(format!(
            "failed to connect to localhost:{number} inside the pod: dial tcp {address}: {error}"
        ))),
    }
}

/// Copies data in both directions until the pod closes the connection or the client drops the response stream.
pub fn relay(
    connection: TcpStream,
    mut input: Streaming<proto::ForwardInput>,
) -> ReceiverStream<Result<proto::ForwardOutput, Status>> {
    let (output, chunks) = mpsc::channel(MAX_BUFFERED_CHUNKS);
    task::spawn(async move {
        let (mut reader, mut writer) = connection.into_split();
        let writing = async {
            while let Ok(Some(proto::ForwardInput { input: Some(Input::Data(bytes)) })) = input.message().await {
                if writer.write_all(&bytes).await.is_err() {
                    break;
                }
            }
            // Half-close only: the pod may still respond.
            drop(writer.shutdown().await);
            std::future::pending::<()>().await;
        };
        let reading = async {
            let mut chunk = vec![0; CHUNK_SIZE];
            while let Ok(length @ 1..) = reader.read(&mut chunk).await {
                let data = Bytes::copy_from_slice(chunk.get(..length).unwrap_or_default());
                if output.send(Ok(proto::ForwardOutput { data })).await.is_err() {
                    break;
                }
            }
        };
        tokio::select! {
            () = reading => {}
            () = writing => {}
            () = output.closed() => {}
        }
    });
    ReceiverStream::new(chunks)
}
