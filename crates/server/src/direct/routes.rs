//! The servers that take direct calls, and the links on the way to them.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use squall_platform::sim::{self, Process, State};
use tonic::Status;

/// The time that a call takes, as on the simulated network. Without it, a client that sends requests in a loop would
/// keep the clock from advancing.
pub const ROUND_TRIP: Duration = Duration::from_millis(1);

thread_local! {
    /// Which calls may be direct, or `None` if none may.
    static SCOPE: RefCell<Option<Scope>> = const { RefCell::new(None) };
}

enum Scope {
    All,
    /// Only unary calls, and only on a healthy link. The links are indexed by the URL that their clients dial.
    HealthyLinks(BTreeMap<String, Arc<Link>>),
}

/// A proxy in front of a server.
struct Link {
    /// The URL of the server.
    target: String,
    is_healthy: Box<dyn Fn() -> bool + Send + Sync>,
}

/// How many messages a call exchanges.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CallKind {
    /// One request and one response.
    Unary,
    /// Possibly more, for a long time.
    Streaming,
}

/// Lets the servers that start from now on take direct calls. Does nothing outside a simulation.
pub fn allow() {
    SCOPE.set(squall_platform::is_simulated().then_some(Scope::All));
}

/// Like [`allow`], for a simulation with any faults. Streams keep their real connections, so that a fault finds
/// connections to break. A unary call is direct only while no fault affects its link and its server is not frozen.
pub fn allow_on_healthy_links() {
    SCOPE.set(squall_platform::is_simulated().then(|| Scope::HealthyLinks(BTreeMap::new())));
}

#[cfg(test)]
pub fn allow_without_simulation() {
    SCOPE.set(Some(Scope::All));
}

/// Returns whether this thread runs a simulation in which all calls may be direct.
#[must_use]
pub fn is_allowed() -> bool {
    may_be_direct(CallKind::Streaming)
}

pub fn may_be_direct(kind: CallKind) -> bool {
    SCOPE.with_borrow(|scope| match scope {
        Some(Scope::All) => true,
        Some(Scope::HealthyLinks(_)) => kind == CallKind::Unary,
        None => false,
    })
}

/// Declares that a proxy at `address` forwards connections to the server at `target`.
pub fn add_link(address: SocketAddr, target: SocketAddr, is_healthy: impl Fn() -> bool + Send + Sync + 'static) {
    SCOPE.with_borrow_mut(|scope| {
        if let Some(Scope::HealthyLinks(links)) = scope {
            let link = Link { target: format!("https://{target}"), is_healthy: Box::new(is_healthy) };
            links.insert(format!("https://{address}"), Arc::new(link));
        }
    });
}

/// The servers of one kind, by address. `T` is the means to call a server.
pub struct Servers<T>(RefCell<BTreeMap<String, (T, Option<Process>)>>);

/// A server that can take a direct call now.
pub struct Route<T> {
    pub server: T,
    /// `None` only in tests without a simulation.
    pub process: Option<Process>,
    link: Option<Arc<Link>>,
}

impl<T: Clone> Servers<T> {
    pub const fn new() -> Self {
        Self(RefCell::new(BTreeMap::new()))
    }

    /// Adds a server of the current process, if any call may be direct.
    pub fn add(&self, address: String, server: T) {
        if may_be_direct(CallKind::Unary) {
            self.0.borrow_mut().insert(address, (server, sim::current()));
        }
    }

    /// Returns the route to the server that a client reaches by dialing `address`.
    pub fn route(&self, address: &str) -> Option<Route<T>> {
        self.healthy_route(address).filter(|route| route.state() == State::Running)
    }

    /// Returns whether `address` is that of a healthy link to a server that has exited. The proxy would accept a
    /// connection and close it, but only after the client has paid for the first half of a TLS handshake.
    pub fn is_dead_end(&self, address: &str) -> bool {
        self.healthy_route(address)
            .is_some_and(|route| route.link.is_some() && matches!(route.state(), State::Exited(_)))
    }

    fn healthy_route(&self, address: &str) -> Option<Route<T>> {
        let link = SCOPE.with_borrow(|scope| match scope {
            Some(Scope::HealthyLinks(links)) => links.get(address).cloned(),
            Some(Scope::All) | None => None,
        });
        let target = link.as_ref().map_or(address, |link| &link.target);
        let (server, process) = self.0.borrow().get(target)?.clone();
        Some(Route { server, process, link }).filter(|route| route.check_link().is_ok())
    }
}

impl<T> Route<T> {
    fn state(&self) -> State {
        self.process.as_ref().map_or(State::Running, Process::state)
    }

    /// Fails if a fault affects the link. The response to a call that such a fault has interrupted is lost.
    pub fn check_link(&self) -> Result<(), Status> {
        if self.link.as_ref().is_none_or(|link| (link.is_healthy)()) { Ok(()) } else { Err(connection_closed()) }
    }
}

pub fn connection_closed() -> Status {
    Status::unavailable("the connection was closed")
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicBool, Ordering};

    use super::*;

    #[test]
    fn fault_on_a_link_closes_its_route_and_no_other() {
        SCOPE.set(Some(Scope::HealthyLinks(BTreeMap::new())));
        assert!(may_be_direct(CallKind::Unary) && !is_allowed());
        let servers = Servers::new();
        servers.add("https://127.0.0.1:6443".to_owned(), "apiserver");
        let is_healthy = Arc::new(AtomicBool::new(true));
        let read = is_healthy.clone();
        let address = |port| SocketAddr::from(([127, 0, 0, 1], port));
        add_link(address(10_000), address(6_443), move || read.load(Ordering::Relaxed));
        add_link(address(10_001), address(6_443), || true);

        let in_flight = servers.route("https://127.0.0.1:10000").unwrap();
        assert_eq!(in_flight.server, "apiserver");
        is_healthy.store(false, Ordering::Relaxed);
        assert!(in_flight.check_link().is_err());
        assert!(servers.route("https://127.0.0.1:10000").is_none());
        assert!(servers.route("https://127.0.0.1:10001").is_some());
    }
}
