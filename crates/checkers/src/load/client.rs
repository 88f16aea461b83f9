//! One client of a load. It opens connections, and keeps one if the load says so. It never repeats a request that the
//! server may have processed.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use anyhow::anyhow;
use squall_platform::net::{TcpSocket, TcpStream};
use squall_platform::time::Instant;
use squall_server::links::LinkStream;
use squall_server::{announcement, ports};

use super::connection::{Connection, ExchangeError};
use super::destination::{Destination, Route};
use super::judge::{Attempt, End, RequestError, judge, pod_of};
use super::plan::Plan;
use super::spec::{Connections, RequestSpec};

/// How often a request that the server did not process is sent again on a new connection.
const MAX_RESENDS: usize = 3;
/// The time after which a client tries again to open a connection whose packets are dropped.
const RETRANSMISSION: Duration = Duration::from_secs(1);

/// A client that sends one request at a time.
pub struct Client {
    plan: Arc<Plan>,
    kept: Option<Connection>,
    /// The local and remote address of the latest connection.
    addresses: OnceLock<(SocketAddr, SocketAddr)>,
    /// The pod that the proxy of a Service has announced for the latest connection.
    announced: Option<IpAddr>,
    /// The NetworkPolicy that keeps the latest connection from being established.
    blocked_by: Option<String>,
    /// The pod that responded on the kept connection, if it said its name.
    pod_name: Option<String>,
    cache: AddressCache,
}

/// The addresses of a headless Service, as the DNS resolver of grpc-go keeps them: it looks the name up again when a
/// connection is lost, but only once per interval.
#[derive(Default)]
struct AddressCache {
    addresses: Vec<SocketAddr>,
    /// The time before which there is no other lookup.
    valid_until: Option<Instant>,
}

impl Destination {
    /// Sends one request on a new connection. Any status other than 2xx is an error.
    pub async fn get(&self) -> Result<String, RequestError> {
        self.get_with_pod().await.0
    }

    /// Like [`Self::get`], but also returns the address of the pod that got the request, if it is known.
    pub async fn get_with_pod(&self) -> (Result<String, RequestError>, Option<IpAddr>) {
        Client::new(Arc::new(Plan::new(self.clone(), RequestSpec::default()))).send_with_pod().await
    }
}

impl Client {
    /// Creates a client without a connection.
    pub fn new(plan: Arc<Plan>) -> Self {
        let (addresses, cache) = (OnceLock::new(), AddressCache::default());
        Self { plan, kept: None, addresses, announced: None, blocked_by: None, pod_name: None, cache }
    }

    /// Sends one request, and returns the text of a healthy response.
    #[cfg(test)]
    pub async fn send(&mut self) -> Result<String, RequestError> {
        self.send_with_pod().await.0
    }

    /// Sends one request. Returns the text of a healthy response, and the pod that got the request.
    pub async fn send_with_pod(&mut self) -> (Result<String, RequestError>, Option<IpAddr>) {
        let attempt = self.attempt().await;
        (judge(&self.plan, &attempt), pod_of(&self.plan, &attempt))
    }

    /// Sends one request, and returns what happened without judging it.
    pub(super) async fn attempt(&mut self) -> Attempt {
        let start = Instant::now();
        let mut attempt = Attempt::default();
        let result = tokio::time::timeout(self.plan.spec.time_limit(), self.exchange(&mut attempt)).await;
        attempt.end = match result {
            Ok(Ok(())) => End::Complete,
            Ok(Err(error)) => End::Broken(format!("{error:#}")),
            Err(_) => self.blocked_by.take().map_or(End::TimedOut, End::Blocked),
        };
        attempt.duration = start.elapsed();
        (attempt.connection, attempt.announced) = (self.addresses.get().copied(), self.announced);
        if self.kept.is_none() {
            attempt.earlier_pod = self.pod_name.take();
        } else if !attempt.is_reused && !matches!(self.plan.to.route, Route::Edge { .. }) {
            // An edge may send each request on a connection to another pod.
            self.pod_name = attempt.response.pod_name();
        }
        attempt
    }

    async fn exchange(&mut self, attempt: &mut Attempt) -> anyhow::Result<()> {
        let mut resends = 0;
        loop {
            let kept = self.kept.take().and_then(Connection::into_usable);
            attempt.is_reused = kept.is_some();
            let mut connection = match kept {
                Some(connection) => connection,
                None => Connection::start(self.connect().await?, self.plan.spec.protocol).await?,
            };
            match connection.exchange(&self.plan, &mut attempt.response).await {
                Ok(()) => {
                    if self.plan.spec.connections == Connections::Kept {
                        self.kept = connection.into_usable();
                    }
                    return Ok(());
                }
                // A new connection that is closed at once was refused by its pod, which is a failure.
                Err(ExchangeError::Unsent(_)) if attempt.is_reused => {}
                Err(ExchangeError::Refused(_)) if resends < MAX_RESENDS => resends += 1,
                Err(ExchangeError::Unsent(error) | ExchangeError::Refused(error) | ExchangeError::Broken(error)) => {
                    return Err(error);
                }
            }
        }
    }

    /// Opens a TCP connection to the destination.
    pub(super) async fn connect(&mut self) -> anyhow::Result<LinkStream> {
        (self.pod_name, self.announced) = (None, None);
        self.addresses.take();
        let candidates = match (&self.plan.to.route, self.plan.lookup_interval()) {
            (Route::Service(address), _) => return self.connect_to_service(*address).await,
            (Route::Single(resolve), _) => resolve().into_iter().collect(),
            (Route::Edge { address, .. }, _) => vec![*address],
            (Route::Headless { resolve, .. }, None) => fastrand::choice(resolve()).into_iter().collect(),
            (Route::Headless { resolve, .. }, Some(interval)) => self.cache.get(resolve.as_ref(), interval),
        };
        let mut last_error = None;
        for address in candidates {
            self.addresses.take();
            if matches!(self.plan.to.route, Route::Headless { .. }) {
                self.wait_until_allowed(address).await;
            }
            // An edge knows the pod of a connection by its local address.
            let addresses = &self.addresses;
            let on_local_address = |local| {
                addresses.get_or_init(|| (local, address));
            };
            let connect = |address| TcpStream::connect_and_report(address, on_local_address);
            match LinkStream::to_pod(None, address, |address| ports::connect_with(address, connect)).await {
                Ok(stream) => return Ok(stream),
                Err(error) => {
                    if matches!(self.plan.to.route, Route::Headless { .. }) {
                        // A refused connection has no local address, but the remote address identifies the pod.
                        addresses.get_or_init(|| ((Ipv4Addr::UNSPECIFIED, 0).into(), address));
                    }
                    last_error = Some(error);
                }
            }
        }
        Err(last_error.map_or_else(|| anyhow!("{} has no address", self.plan.to.host), anyhow::Error::new))
    }

    async fn connect_to_service(&mut self, service: SocketAddr) -> anyhow::Result<LinkStream> {
        let connect = async |address| TcpSocket::bind(announcement::source())?.connect(address).await;
        let mut socket = ports::connect_with(service, connect).await?;
        // The request must not wait for the acknowledgement of the confirmation.
        socket.set_nodelay(true)?;
        let local = socket.local_addr()?;
        self.addresses.get_or_init(|| (local, service));
        let pod = announcement::receive(&mut socket).await?;
        self.announced = Some(pod.ip());
        self.wait_until_allowed(pod).await;
        announcement::confirm(&mut socket).await?;
        Ok(socket.into())
    }

    async fn wait_until_allowed(&mut self, pod: SocketAddr) {
        loop {
            self.blocked_by = self.plan.to.pods.as_ref().and_then(|pods| pods.blocking_policy(pod));
            if self.blocked_by.is_none() {
                return;
            }
            tokio::time::sleep(RETRANSMISSION).await;
        }
    }
}

impl AddressCache {
    /// Returns the addresses to try, in order.
    fn get(&mut self, resolve: impl FnOnce() -> Vec<SocketAddr>, interval: Duration) -> Vec<SocketAddr> {
        let now = Instant::now();
        if self.addresses.is_empty() || self.valid_until.is_none_or(|until| until <= now) {
            // The first lookup does not delay the second, because a real client connected long before a rollout.
            self.valid_until = Some(if self.valid_until.is_some() { now + interval } else { now });
            self.addresses = resolve();
            fastrand::shuffle(&mut self.addresses);
        }
        self.addresses.clone()
    }
}
