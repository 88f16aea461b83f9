//! Tests of the data path, against servers on loopback ports.

use std::convert::Infallible;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use http_body_util::{BodyExt, Full};
use hyper::service::service_fn;
use hyper::{HeaderMap, Request, Response};
use hyper_util::rt::TokioIo;
use serde_json::{Value, json};
use squall_client::Cache;
use squall_platform::net::{TcpListener, TcpSocket, TcpStream};
use squall_platform::task::{self, Executor, JoinSet};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use crate::inputs::Inputs;
use crate::pod_network::PodNetwork;
use crate::profile::ProfileName;
use crate::router::Router;
use crate::routes::{Backend, BackendPort};
use crate::settings::Settings;
use crate::table::Overrides;

fn any_port() -> SocketAddr {
    SocketAddr::from(([127, 0, 0, 1], 0))
}

/// An edge in front of the Service `web`.
struct Fixture {
    address: SocketAddr,
    slices: Cache<squall_api::discovery::v1::EndpointSlice>,
    changes: Arc<crate::inputs::Changes>,
    _tasks: JoinSet<()>,
}

impl Fixture {
    fn start(settings: Settings, objects: Vec<Value>, pods: &[SocketAddr]) -> Self {
        let inputs = Inputs {
            services: Cache::new(),
            slices: Cache::new(),
            pods: Cache::new(),
            namespaces: Cache::new(),
            objects: Box::new(move || objects.clone()),
            changes: Arc::default(),
            divisor: 1,
        };
        let service = json!({"metadata": {"namespace": "default", "name": "web"}, "spec": {"ports": [{"port": 80}]}});
        inputs.services.insert_for_test(serde_json::from_value(service).unwrap(), 1);
        for pod in pods {
            inputs.slices.insert_for_test(serde_json::from_value(slice(*pod, &pod.ip().to_string())).unwrap(), 1);
        }
        let (slices, changes) = (inputs.slices.clone(), inputs.changes.clone());
        let (namespace, service) = ("default".to_owned(), "web".to_owned());
        let backend = Backend { namespace, service, port: BackendPort::Unset, weight: 1, pointer: String::new() };
        let overrides = Overrides { settings, default_backend: Some(backend) };
        let router = Router::new(inputs, overrides, PodNetwork::localhost(), None);
        let listener = TcpListener::bind(any_port()).unwrap();
        let address = listener.local_addr().unwrap();
        let mut tasks = JoinSet::new();
        tasks.spawn(super::serve(listener, router.routing(), Arc::default()));
        tasks.spawn(router.run());
        Self { address, slices, changes, _tasks: tasks }
    }

    fn remove(&self, pod: SocketAddr) {
        self.slices.insert_for_test(serde_json::from_value(slice(pod, "")).unwrap(), 2);
        self.changes.endpoints();
    }

    /// Sends a request that starts with `line`, and returns the whole response.
    fn send(&self, line: &str) -> task::JoinHandle<String> {
        let (address, request) = (self.address, format!("{line} HTTP/1.1\r\nhost: a\r\nconnection: close\r\n\r\n"));
        task::spawn(async move {
            let mut stream = TcpStream::connect(address).await.unwrap();
            stream.write_all(request.as_bytes()).await.unwrap();
            let mut response = String::new();
            stream.read_to_string(&mut response).await.unwrap();
            response
        })
    }
}

fn slice(pod: SocketAddr, address: &str) -> Value {
    let labels = json!({"kubernetes.io/service-name": "web"});
    json!({
        "metadata": {"namespace": "default", "name": pod.port().to_string(), "labels": labels},
        "ports": [{"port": pod.port()}],
        "endpoints": [{"addresses": [address]}],
    })
}

fn pod() -> (TcpListener, SocketAddr) {
    let listener = TcpListener::bind(any_port()).unwrap();
    let address = listener.local_addr().unwrap();
    (listener, address)
}

async fn read_head(stream: &mut TcpStream) -> String {
    let mut head = String::new();
    while !head.ends_with("\r\n\r\n") {
        head.push(stream.read_u8().await.unwrap().into());
    }
    head
}

/// Accepts a connection and reads the head of its first request.
async fn accept(pod: &TcpListener) -> (TcpStream, String) {
    let mut stream = pod.accept().await.unwrap().0;
    let head = read_head(&mut stream).await;
    (stream, head)
}

const OK: &[u8] = b"HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n";

#[tokio::test]
async fn refused_connection_is_retried_only_with_tries() {
    // A socket that is bound but does not listen refuses connections.
    let dead = TcpSocket::bind(any_port()).unwrap();
    for (profile, failures) in [(ProfileName::IngressNginx, 0), (ProfileName::Envoy, 1)] {
        let (live, address) = pod();
        let edge = Fixture::start(Settings::of(profile), vec![], &[dead.local_addr().unwrap(), address]);
        task::spawn(async move {
            loop {
                let close = b"HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-length: 0\r\n\r\n";
                accept(&live).await.0.write_all(close).await.unwrap();
            }
        });
        let responses = edge.send("POST /").await.unwrap() + edge.send("POST /").await.unwrap().as_str();
        assert_eq!(responses.matches("squall-edge-failure: refused").count(), failures, "{responses}");
        assert_eq!(responses.matches("200 OK").count(), 2 - failures, "{responses}");
    }
}

#[tokio::test]
async fn endpoint_outside_pod_network_is_ignored() {
    let outside = TcpSocket::bind(SocketAddr::from(([127, 0, 0, 2], 0))).unwrap();
    let edge = Fixture::start(Settings::of(ProfileName::Envoy), vec![], &[outside.local_addr().unwrap()]);
    assert!(edge.send("GET /").await.unwrap().contains("squall-edge-failure: no-target"));
}

#[tokio::test]
async fn received_request_is_repeated_only_if_idempotent() {
    let (pod, address) = pod();
    let edge = Fixture::start(Settings::of(ProfileName::IngressNginx), vec![], &[address]);
    let response = edge.send("POST /");
    drop(accept(&pod).await);
    assert!(response.await.unwrap().starts_with("HTTP/1.1 502"));
    let response = edge.send("GET /");
    drop(accept(&pod).await);
    accept(&pod).await.0.write_all(OK).await.unwrap();
    assert!(response.await.unwrap().starts_with("HTTP/1.1 200"));
}

#[tokio::test]
async fn envoy_repeats_a_sent_request_only_if_configured() {
    for (retries_sent_requests, expected) in [(None, "HTTP/1.1 502"), (Some(true), "HTTP/1.1 200")] {
        let (pod, address) = pod();
        let settings = Settings { tries: Some(3), retries_sent_requests, ..Settings::of(ProfileName::Envoy) };
        let edge = Fixture::start(settings, vec![], &[address]);
        // The pod drops the second request of a connection. Dropping the first at once would count as a refusal.
        task::spawn(async move {
            let (mut connection, _) = accept(&pod).await;
            connection.write_all(OK).await.unwrap();
            read_head(&mut connection).await;
            drop(connection);
            accept(&pod).await.0.write_all(OK).await.unwrap();
        });
        edge.send("GET /first").await.unwrap();
        let response = edge.send("GET /second").await.unwrap();
        assert!(response.starts_with(expected), "{response}");
    }
}

#[tokio::test]
async fn kept_connection_is_reused_and_cut_after_drain_timeout() {
    let (pod, address) = pod();
    let zero = Some(Duration::ZERO);
    let settings = Settings { removal_delay: zero, drain_timeout: zero, ..Settings::of(ProfileName::AwsAlb) };
    let edge = Fixture::start(settings, vec![], &[address]);
    let response = edge.send("GET /first");
    let (mut connection, _) = accept(&pod).await;
    connection.write_all(OK).await.unwrap();
    assert!(response.await.unwrap().contains("squall-edge-pod: 127.0.0.1"));
    let response = edge.send("GET /second");
    assert!(read_head(&mut connection).await.starts_with("GET /second "));
    edge.remove(address);
    assert!(response.await.unwrap().contains("squall-edge-failure: cut"));
    assert!(edge.send("GET /").await.unwrap().contains("squall-edge-failure: no-target"));
}

#[tokio::test]
async fn route_rewrites_request_and_limits_its_time() {
    let rewrite = json!({"hostname": "b", "path": {"type": "ReplacePrefixMatch", "replacePrefixMatch": "/v2"}});
    let backends = json!([{"name": "web"}]);
    let route = json!({"kind": "HTTPRoute", "spec": {"rules": [
        {"matches": [{"path": {"value": "/api"}}], "backendRefs": backends,
         "filters": [{"type": "URLRewrite", "urlRewrite": rewrite}]},
        {"timeouts": {"request": "1ms"}, "backendRefs": backends},
    ]}});
    let (pod, address) = pod();
    let edge = Fixture::start(Settings::default(), vec![route], &[address]);
    let response = edge.send("GET /api/cart?a=1");
    let (mut connection, head) = accept(&pod).await;
    assert!(head.starts_with("GET /v2/cart?a=1 ") && head.contains("\r\nhost: b\r\n"), "{head}");
    connection.write_all(OK).await.unwrap();
    assert!(response.await.unwrap().starts_with("HTTP/1.1 200"));
    assert!(edge.send("GET /").await.unwrap().contains("squall-edge-failure: route-timeout"));
}

#[tokio::test]
async fn upgraded_and_tcp_connections_carry_bytes() {
    for profile in [ProfileName::Traefik, ProfileName::AwsNlb] {
        let (pod, address) = pod();
        let edge = Fixture::start(Settings::of(profile), vec![], &[address]);
        let upgrade = "connection: upgrade\r\nupgrade: websocket\r\n\r\n";
        let mut client = TcpStream::connect(edge.address).await.unwrap();
        client.write_all(format!("GET / HTTP/1.1\r\nhost: a\r\n{upgrade}").as_bytes()).await.unwrap();
        let (mut server, head) = accept(&pod).await;
        assert!(head.contains("upgrade: websocket"), "{head}");
        server.write_all(format!("HTTP/1.1 101 Switching Protocols\r\n{upgrade}").as_bytes()).await.unwrap();
        assert!(read_head(&mut client).await.starts_with("HTTP/1.1 101"));
        client.write_u8(7).await.unwrap();
        assert_eq!(server.read_u8().await.unwrap(), 7);
    }
}

#[tokio::test]
async fn grpc_call_keeps_its_trailers() {
    let (pod, address) = pod();
    let edge = Fixture::start(Settings::of(ProfileName::Envoy), vec![], &[address]);
    task::spawn(async move {
        let service = service_fn(|_| async {
            let mut trailers = HeaderMap::new();
            trailers.insert("grpc-status", 0.into());
            let body = Full::new(Bytes::from("reply")).with_trailers(std::future::ready(Some(Ok(trailers))));
            Ok::<_, Infallible>(Response::new(body))
        });
        let stream = TokioIo::new(pod.accept().await.unwrap().0);
        drop(hyper::server::conn::http2::Builder::new(Executor).serve_connection(stream, service).await);
    });
    let stream = TokioIo::new(TcpStream::connect(edge.address).await.unwrap());
    let (mut sender, connection) = hyper::client::conn::http2::handshake(Executor, stream).await.unwrap();
    task::spawn(connection);
    let request = Request::post("http://a/shop.Cart/Get").header("content-type", "application/grpc");
    let response = sender.send_request(request.body(Full::new(Bytes::from("call"))).unwrap()).await.unwrap();
    let body = response.into_body().collect().await.unwrap();
    assert_eq!(body.trailers().unwrap()["grpc-status"], "0");
    assert_eq!(body.to_bytes(), "reply");
}
