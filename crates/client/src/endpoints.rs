//! The apiservers that a client knows, the connections to them, and which apiserver responded last.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use arc_swap::ArcSwap;
use hyper_util::client::legacy::connect::HttpConnector;
use squall_platform::is_simulated;
use squall_platform::net::TcpStream;
use squall_server::identity::Caller;
use squall_server::ports;
use squall_server::{direct, grpc, recovery};
use tonic::transport::{Channel, ClientTlsConfig, Endpoint, Error as TransportError, Uri};
use tower::Service as _;

use crate::bearer::{AuthChannel, Bearer};
use crate::error::Error;
use crate::stub::Stub;

/// The connect timeout. It includes the TLS handshake, because the kernel accepts TCP connections for a frozen process.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);
/// How long a connection may be silent before it gets a ping, and how long the answer may take.
const KEEPALIVE: [Duration; 2] = [Duration::from_secs(2); 2];
/// The same in client-go: `readIdleTimeoutSeconds` and `pingTimeoutSeconds`.
const CLIENT_GO_KEEPALIVE: [Duration; 2] = [Duration::from_secs(30), Duration::from_secs(15)];

/// A function that creates a channel to an endpoint. The channel connects on first use and reconnects whenever it
/// breaks.
pub type Connect = Arc<dyn Fn(Endpoint) -> Result<Channel, TransportError> + Send + Sync>;

/// An address, such as `https://127.64.48.1:6443`, and its channel, which connects on first use.
type Connection = (String, direct::Channel);

/// The origin of direct calls in a simulation.
#[derive(Clone)]
pub struct Origin {
    pub caller: Caller,
    /// The port that replaces the port of each apiserver.
    pub link_port: Option<u16>,
}

/// The known apiservers; never empty.
pub struct Endpoints {
    list: ArcSwap<Vec<Connection>>,
    /// The index of the apiserver that responded last.
    current: AtomicUsize,
    connect: Connect,
    origin: Option<Origin>,
    bearer: Bearer,
}

impl Endpoints {
    /// Starts with a random apiserver to spread the load.
    pub fn new(addresses: &[String], connect: Connect, origin: Option<Origin>) -> Result<Self, Error> {
        let list = addresses.iter().map(|address| new_connection(address, &connect, origin.as_ref()));
        let list = list.collect::<Result<Vec<_>, _>>()?;
        if list.is_empty() {
            return Err(Error::Config("the kubeconfig lists no apiserver".to_owned()));
        }
        let current = AtomicUsize::new(fastrand::usize(..list.len()));
        Ok(Self { list: ArcSwap::from_pointee(list), current, connect, origin, bearer: Bearer::default() })
    }

    /// Sends this bearer token with each request.
    pub fn with_bearer(self, bearer: Bearer) -> Self {
        Self { bearer, ..self }
    }

    /// Returns a copy that shares the connections and starts at `index`.
    pub fn starting_at(&self, index: usize) -> Self {
        let list = ArcSwap::new(self.list.load_full());
        Self {
            list,
            current: AtomicUsize::new(index),
            connect: self.connect.clone(),
            origin: self.origin.clone(),
            bearer: self.bearer.clone(),
        }
    }

    pub fn addresses(&self) -> Vec<String> {
        self.list.load().iter().map(|(address, _)| address.clone()).collect()
    }

    pub fn len(&self) -> usize {
        self.list.load().len()
    }

    /// Returns the index of the current apiserver, and its connection.
    pub fn current(&self) -> (usize, Stub) {
        let list = self.list.load();
        let index = self.current.load(Ordering::Relaxed).checked_rem(list.len()).unwrap_or(0);
        (index, Stub { channel: list[index].1.clone(), bearer: self.bearer.clone() })
    }

    /// Returns all apiservers, starting with the apiserver that responded last.
    pub fn in_order(&self) -> Vec<(String, AuthChannel)> {
        let list = self.list.load();
        let current = self.current.load(Ordering::Relaxed).checked_rem(list.len()).unwrap_or(0);
        let mut channels: Vec<_> =
            list.iter().map(|(address, channel)| (address.clone(), self.authenticated(channel))).collect();
        channels.rotate_left(current);
        channels
    }

    fn authenticated(&self, channel: &direct::Channel) -> AuthChannel {
        AuthChannel::new(channel.clone(), self.bearer.clone())
    }

    /// Switches from the apiserver at `index` to the next, unless another caller already has.
    pub fn fail_over(&self, index: usize) {
        let len = self.len();
        // The list may have become shorter since the index was stored.
        let advance = |current: usize| {
            let is_current = current.checked_rem(len) == index.checked_rem(len);
            index.saturating_add(1).checked_rem(len).filter(|_| is_current)
        };
        // If the update fails, another caller has already switched.
        let _ = self.current.fetch_update(Ordering::Relaxed, Ordering::Relaxed, advance);
    }

    /// Replaces the list of apiservers, unless the new list is empty. Existing connections are reused.
    pub fn replace(&self, addresses: &[String]) -> Result<(), Error> {
        let old = self.list.load();
        if addresses.is_empty() || old.iter().map(|(address, _)| address).eq(addresses) {
            return Ok(());
        }
        let existing = |address: &String| old.iter().find(|(old, _)| old == address).cloned();
        let list = addresses.iter().map(|address| {
            existing(address).map_or_else(|| new_connection(address, &self.connect, self.origin.as_ref()), Ok)
        });
        self.list.store(Arc::new(list.collect::<Result<_, _>>()?));
        Ok(())
    }
}

fn new_connection(address: &str, connect: &Connect, origin: Option<&Origin>) -> Result<Connection, Error> {
    let [idle, ping] =
        recovery::timing().map_or(KEEPALIVE, |timing| CLIENT_GO_KEEPALIVE.map(|it| timing.real_time(it)));
    let channel = || -> Result<Channel, TransportError> {
        connect(
            Endpoint::from_shared(address.to_owned())?
                .connect_timeout(CONNECT_TIMEOUT)
                .http2_keep_alive_interval(idle)
                .keep_alive_timeout(ping)
                .keep_alive_while_idle(true),
        )
    };
    let channel = channel().map_err(|error| Error::Config(format!("setting up a connection to {address}: {error}")))?;
    let dialed = match origin.and_then(|origin| origin.link_port).zip(address.rsplit_once(':')) {
        Some((port, (host, _))) => format!("{host}:{port}"),
        None => address.to_owned(),
    };
    Ok((address.to_owned(), direct::Channel::new(channel, &dialed, origin.map(|origin| &origin.caller))))
}

/// How a client reaches the apiservers, which decides the link faults that apply to it.
#[derive(Clone, Copy)]
pub enum Route {
    /// From outside the cluster.
    External,
    /// From a member, or from a tool that manages the members.
    Internal,
    /// Through the link proxy, which listens on this port of each apiserver's address.
    Proxied(u16),
}

/// Connects over TCP with TLS. A `link_port` replaces the port of each apiserver, in order to reach the link proxy.
pub fn over_tls(tls: ClientTlsConfig, link_port: Option<u16>) -> Connect {
    connector(tls, link_port.map_or(Route::External, Route::Proxied))
}

/// Connects over TCP with TLS, on a route.
pub fn connector(tls: ClientTlsConfig, route: Route) -> Connect {
    // With tonic's own connector, the connect timeout would cover only TCP.
    Arc::new(move |endpoint| {
        let endpoint = endpoint.tls_config(tls.clone())?;
        Ok(grpc::channel(endpoint, move |address: Uri| async move {
            match route {
                Route::External => connect(address).await.map(Into::into),
                Route::Internal => Ok(grpc::connect_internal(address).await?),
                Route::Proxied(port) => connect(with_port(address, port)?).await.map(Into::into),
            }
        }))
    })
}

fn with_port(address: Uri, port: u16) -> Result<Uri, http::Error> {
    let host = address.host().unwrap_or_default().to_owned();
    let mut parts = address.into_parts();
    parts.authority = Some(format!("{host}:{port}").parse()?);
    Ok(Uri::from_parts(parts)?)
}

type BoxError = Box<dyn std::error::Error + Send + Sync>;

async fn connect(address: Uri) -> Result<TcpStream, BoxError> {
    let is_local = address.host().and_then(|host| host.parse().ok()).is_some_and(ports::is_cluster_address);
    if is_local || is_simulated() {
        return Ok(grpc::connect_tcp(address).await?);
    }
    // If a name has several addresses, this connector tries them concurrently.
    let mut connector = HttpConnector::new();
    connector.enforce_http(false);
    connector.set_nodelay(true);
    Ok(connector.call(address).await?.into_inner().into())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn list(text: &str) -> Vec<String> {
        text.split_whitespace().map(|host| format!("https://{host}:6443")).collect()
    }

    #[tokio::test]
    async fn replace_ignores_empty_list() {
        let endpoints = Endpoints::new(&list("a b c"), over_tls(ClientTlsConfig::new(), None), None).unwrap();
        endpoints.current.store(2, Ordering::Relaxed);
        endpoints.replace(&list("b")).unwrap();
        assert_eq!((endpoints.addresses(), endpoints.current().0), (list("b"), 0));
        endpoints.replace(&[]).unwrap();
        assert_eq!(endpoints.addresses(), list("b"));
        endpoints.replace(&list("b d")).unwrap();
        endpoints.fail_over(endpoints.current().0);
        assert_eq!(endpoints.in_order().into_iter().map(|(address, _)| address).collect::<Vec<_>>(), list("d b"));
        assert!(Endpoints::new(&[], over_tls(ClientTlsConfig::new(), None), None).is_err());
    }
}
