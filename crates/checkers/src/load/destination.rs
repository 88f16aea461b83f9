//! The destination of client requests: an address, a host name and a path.

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

/// The address, host and path to which requests are sent.
#[derive(Clone)]
pub struct Destination {
    pub(super) route: Route,
    pub(super) host: String,
    pub(super) path: String,
    pub(crate) pods: Option<Arc<dyn Pods>>,
}

/// What a client knows about the pods behind its destination.
pub trait Pods: Send + Sync {
    /// Returns the version of the pod at an address, unless the pod is not known yet.
    fn version(&self, pod: IpAddr) -> Option<String>;

    /// Returns the name of a NetworkPolicy that blocks a new connection to a pod.
    fn blocking_policy(&self, pod: SocketAddr) -> Option<String>;
}

/// How a client finds the address to connect to.
#[derive(Clone)]
pub enum Route {
    /// The name has at most one address.
    Single(Arc<dyn Fn() -> Option<SocketAddr> + Send + Sync>),
    /// The address is that of a Service, whose proxy announces the pod of each connection.
    Service(SocketAddr),
    /// The name has the addresses of all ready pods.
    Headless {
        resolve: Arc<dyn Fn() -> Vec<SocketAddr> + Send + Sync>,
        /// The minimum time between two lookups of a client that keeps the addresses.
        lookup_interval: Duration,
    },
    /// Requests go through an ingress controller or a load balancer.
    Edge {
        address: SocketAddr,
        /// Returns the pod to which the edge forwarded a client's connection.
        pod_of: Arc<dyn Fn(SocketAddr) -> Option<IpAddr> + Send + Sync>,
    },
}

impl From<SocketAddr> for Destination {
    fn from(address: SocketAddr) -> Self {
        Self::new(move || Some(address), &address.to_string(), "/")
    }
}

impl Destination {
    /// Creates a destination for `path` on `host`. Each connection resolves its address again, as with cluster DNS.
    pub fn new(resolve: impl Fn() -> Option<SocketAddr> + Send + Sync + 'static, host: &str, path: &str) -> Self {
        Self::with_route(Route::Single(Arc::new(resolve)), host, path)
    }

    /// Creates a destination for the cluster IP or a node port of a Service.
    #[must_use]
    pub fn service(address: SocketAddr, host: &str, path: &str) -> Self {
        Self::with_route(Route::Service(address), host, path)
    }

    /// Creates a destination for a headless Service. Each connection goes to a random address from `resolve`. A kept
    /// gRPC client keeps the addresses instead, and calls `resolve` at most once per `lookup_interval`.
    pub fn headless(
        resolve: impl Fn() -> Vec<SocketAddr> + Send + Sync + 'static,
        lookup_interval: Duration,
        host: &str,
        path: &str,
    ) -> Self {
        Self::with_route(Route::Headless { resolve: Arc::new(resolve), lookup_interval }, host, path)
    }

    /// Creates a destination behind the edge at `address`. `pod_of` returns the pod to which the edge forwarded the
    /// connection from a client address.
    pub fn behind_edge(
        address: SocketAddr,
        pod_of: impl Fn(SocketAddr) -> Option<IpAddr> + Send + Sync + 'static,
        host: &str,
        path: &str,
    ) -> Self {
        Self::with_route(Route::Edge { address, pod_of: Arc::new(pod_of) }, host, path)
    }

    /// Makes the clients obey NetworkPolicies, and count each response for the version of its pod.
    #[must_use]
    pub fn with_pods(self, pods: Arc<dyn Pods>) -> Self {
        Self { pods: Some(pods), ..self }
    }

    fn with_route(route: Route, host: &str, path: &str) -> Self {
        Self { route, host: host.to_owned(), path: path.to_owned(), pods: None }
    }
}

#[cfg(test)]
mod tests {
    use squall_platform::net::{TcpListener, TcpStream};
    use squall_referee::evidence::FailureMode;
    use tokio::io::{AsyncReadExt, AsyncWriteExt};

    use super::*;

    #[tokio::test]
    async fn request_uses_host_and_path() {
        let listener = TcpListener::bind(([127, 0, 0, 1], 0).into()).unwrap();
        let address = listener.local_addr().unwrap();
        let serving = squall_platform::task::spawn(async move {
            let (mut stream, _) = listener.accept().await.unwrap();
            let mut request = vec![0; 1_000];
            let read = stream.read(&mut request).await.unwrap();
            stream.write_all(b"HTTP/1.1 200 OK\r\ncontent-length: 3\r\n\r\nyes").await.unwrap();
            String::from_utf8(request[..read].to_vec()).unwrap()
        });
        let shop = Destination::new(move || Some(address), "shop.example.com", "/cart?id=1");
        assert_eq!(shop.get().await.unwrap(), "yes");
        let request = serving.await.unwrap();
        assert!(request.starts_with("GET /cart?id=1 HTTP/1.1\r\nhost: shop.example.com\r\n"), "{request}");
        let nowhere = Destination::new(|| None, "web", "/");
        let error = nowhere.get().await.unwrap_err();
        assert_eq!(error.to_string(), "web has no address");
        assert_eq!(error.mode, FailureMode::ConnectionError);
    }

    #[tokio::test]
    async fn error_response_names_its_pod_if_possible() {
        for (body, pod) in [("Failed! This is pod kubia-x", Some("kubia-x")), ("no", None)] {
            let listener = TcpListener::bind(([127, 0, 0, 1], 0).into()).unwrap();
            let destination = Destination::from(listener.local_addr().unwrap());
            let serve = async {
                let (mut stream, _) = listener.accept().await.unwrap();
                assert!(stream.read(&mut [0; 1_000]).await.unwrap() > 0);
                let response = format!("HTTP/1.1 500 Failed\r\ncontent-length: {}\r\n\r\n{body}", body.len());
                stream.write_all(response.as_bytes()).await.unwrap();
            };
            let (response, ()) = tokio::join!(destination.get(), serve);
            let error = response.unwrap_err();
            assert_eq!(error.to_string(), format!("HTTP 500 Internal Server Error: {body}"));
            assert_eq!(error.mode, FailureMode::ErrorResponse { pod: pod.map(str::to_owned) });
        }
    }

    #[tokio::test]
    async fn connect_reports_local_address_after_immediate_reset() {
        let listener = TcpListener::bind(([127, 0, 0, 1], 0).into()).unwrap();
        let mut local_address = None;
        let mut connecting = Box::pin(TcpStream::connect_and_report(listener.local_addr().unwrap(), |local| {
            local_address = Some(local);
        }));
        assert!(futures_util::poll!(&mut connecting).is_pending());
        let (stream, from) = listener.accept().await.unwrap();
        stream.set_zero_linger().unwrap();
        drop(stream);
        drop(connecting.await);
        assert_eq!(local_address, Some(from));
    }
}
