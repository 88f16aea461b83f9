//! An apiserver in this process, without a network.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use http::{Request, Response};
use http_body_util::BodyExt;
use serde_json::{Value, json};
use squall_apiserver::admission::Range;
use squall_apiserver::front_proxy::FrontProxy;
use squall_apiserver::grpc::ObjectsService;
use squall_apiserver::platform::{LocalDisk, Network};
use squall_apiserver::raft::{Config, DataDirectory, LogLimits, Member, Origin};
use squall_apiserver::registry::Registry;
use squall_apiserver::rest;
use squall_apiserver::tokens::Tokens;
use squall_server::grpc;
use squall_server::identity::Caller;
use tempfile::TempDir;
use tonic::transport::{Channel, Endpoint, Error};
use tower::ServiceExt;

/// A network with no other hosts.
struct EmptyNetwork;

impl Network for EmptyNetwork {
    fn channel(&self, endpoint: Endpoint) -> Result<Channel, Error> {
        Ok(grpc::channel(endpoint, grpc::connect_tcp))
    }

    fn kubelet(&self, endpoint: Endpoint) -> Result<Channel, Error> {
        Ok(grpc::channel(endpoint, grpc::connect_tcp))
    }

    fn probe(&self, _: String) -> BoxFuture<'static, io::Result<()>> {
        async { Err(io::ErrorKind::ConnectionRefused.into()) }.boxed()
    }
}

pub const FOUNDER_URL: &str = "https://127.0.0.1:1";

/// Starts a member in an empty directory. Member 1 founds a group alone, and any other waits to be added.
pub async fn start_member(id: u64, dir: &Path) -> Member {
    let config = Config {
        id,
        dir: DataDirectory::open(Arc::new(LocalDisk), dir, id, Origin::New).unwrap(),
        initial_members: BTreeMap::from_iter((id == 1).then(|| (1, FOUNDER_URL.to_owned()))),
        peers: vec![FOUNDER_URL.to_owned()],
        network: Arc::new(EmptyNetwork),
        link_port: None,
        heartbeat: Duration::from_millis(50),
        election: (Duration::from_millis(100), Duration::from_millis(200)),
        log: LogLimits::default(),
        skips_log: false,
    };
    Member::start(config).await.unwrap()
}

/// An apiserver whose Raft group has one member.
pub struct Server {
    pub registry: Registry,
    rest: axum::Router,
    pub grpc: ObjectsService,
    _dir: TempDir,
}

impl Server {
    pub async fn start() -> Self {
        let dir = tempfile::tempdir().unwrap();
        let member = start_member(1, dir.path()).await;
        let range = Range::parse("127.64.0.0/20").unwrap();
        let tokens = Tokens::from_key(&rcgen::KeyPair::generate().unwrap().serialize_der()).unwrap();
        let registry = Registry::new(member, Arc::new(EmptyNetwork), range, squall_platform::time::now, None)
            .with_front_proxy(Some(FrontProxy::derive(&tokens).unwrap()))
            .with_tokens(Some(tokens));
        while registry.bootstrap().await.is_err() {
            tokio::task::yield_now().await;
        }
        let rest = rest::router(registry.clone());
        let grpc = ObjectsService::new(registry.clone());
        let server = Self { registry, rest, grpc, _dir: dir };
        for name in ["grpc", "rest"] {
            let namespace = json!({"metadata": {"name": name}});
            server.http("POST", "/api/v1/namespaces", "application/json", namespace.to_string()).await;
        }
        server
    }

    pub async fn send(&self, method: &str, path: &str, content_type: &str, body: impl Into<Body>) -> Response<Body> {
        let request = Request::builder().method(method).uri(path).header("content-type", content_type);
        self.call(request.body(body.into()).unwrap()).await
    }

    /// Sends a GET request with these headers.
    pub async fn get(&self, path: &str, headers: &[(&str, &str)]) -> Response<Body> {
        let request = headers.iter().fold(Request::get(path), |request, (name, value)| request.header(*name, *value));
        self.call(request.body(Body::empty()).unwrap()).await
    }

    /// Returns the JSON body of the response to a GET request.
    pub async fn read(&self, path: &str, headers: &[(&str, &str)]) -> Value {
        serde_json::from_slice(&self.get(path, headers).await.collect().await.unwrap().to_bytes()).unwrap()
    }

    /// Creates an object and returns it.
    pub async fn create(&self, path: &str, object: Value) -> Value {
        let (code, created) = self.http("POST", path, "application/json", object.to_string()).await;
        assert_eq!(code, 201, "{created}");
        created
    }

    /// Applies a merge patch.
    pub async fn patch(&self, path: &str, patch: Value) {
        let (code, patched) = self.http("PATCH", path, "application/merge-patch+json", patch.to_string()).await;
        assert_eq!(code, 200, "{patched}");
    }

    /// Waits until the response for a path has a value at a JSON pointer.
    pub async fn wait_for(&self, path: &str, pointer: &str, expected: &str) {
        let mut revisions = self.registry.member().view().watch_revision();
        loop {
            let found = self.read(path, &[]).await;
            if found.pointer(pointer).is_some_and(|value| value == expected) {
                return;
            }
            let changed = tokio::time::timeout(Duration::from_secs(30), revisions.changed()).await;
            assert!(changed.is_ok(), "{pointer} is not {expected} in {found}");
        }
    }

    async fn call(&self, mut request: Request<Body>) -> Response<Body> {
        request.extensions_mut().insert(Caller::server());
        self.rest.clone().oneshot(request).await.unwrap()
    }

    /// Returns the status code and the body of a response.
    pub async fn http(&self, method: &str, path: &str, content_type: &str, body: impl Into<Body>) -> (u16, Value) {
        let response = self.send(method, path, content_type, body).await;
        let code = response.status().as_u16();
        let bytes = response.into_body().collect().await.unwrap().to_bytes();
        (code, serde_json::from_slice(&bytes).unwrap_or(Value::Null))
    }
}
