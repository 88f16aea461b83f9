//! The changing state of one destination: its targets, and the kept connections to them.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::net::SocketAddr;
use std::time::Duration;

use hyper::client::conn::{http1, http2};
use parking_lot::Mutex;
use squall_platform::time::Instant;
use tokio::sync::watch;

use crate::body::ProxyBody;
use crate::endpoints::Endpoints;
use crate::profile::Targets;
use crate::table::Destination;
use crate::targets::{Delays, Effect, TargetSet};

/// The limit on the kept connections of one destination.
const MAX_KEPT_CONNECTIONS: usize = 256;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Protocol {
    Http1,
    Http2,
}

/// A connection to a pod. After it is dropped, it closes as soon as its open responses are complete.
pub enum Connection {
    Http1(http1::SendRequest<ProxyBody>),
    Http2(http2::SendRequest<ProxyBody>),
}

pub struct Upstream {
    pub destination: Destination,
    state: Mutex<State>,
}

struct State {
    targets: TargetSet,
    blocked: BTreeSet<SocketAddr>,
    /// The least recently used connection comes first.
    kept: VecDeque<(SocketAddr, Connection)>,
    /// Tells the open requests to a target that its drain timeout has passed.
    cuts: BTreeMap<SocketAddr, watch::Sender<bool>>,
}

impl Connection {
    fn is_closed(&self) -> bool {
        match self {
            Self::Http1(sender) => sender.is_closed(),
            Self::Http2(sender) => sender.is_closed(),
        }
    }

    fn is_free_for(&self, protocol: Protocol) -> bool {
        match self {
            Self::Http1(sender) => protocol == Protocol::Http1 && sender.is_ready(),
            Self::Http2(sender) => protocol == Protocol::Http2 && sender.is_ready(),
        }
    }
}

impl Upstream {
    /// Creates an upstream without targets. The profile's delays are divided by `divisor`.
    pub fn new(destination: Destination, divisor: u32) -> Self {
        let scale = |delay: Duration| delay.checked_div(divisor).unwrap_or(delay);
        let profile = &destination.profile;
        let targets = TargetSet::new(Delays {
            registration: scale(profile.registration_delay),
            removal: scale(profile.removal_delay),
            drain: profile.drain_timeout.map(scale),
        });
        let state = State { targets, blocked: BTreeSet::new(), kept: VecDeque::new(), cuts: BTreeMap::new() };
        Self { destination, state: Mutex::new(state) }
    }

    /// Applies the current endpoints. Returns when this must be called again, even if they do not change.
    pub fn update(&self, endpoints: &Endpoints, now: Instant) -> Option<Instant> {
        let State { targets, blocked, kept, cuts } = &mut *self.state.lock();
        for effect in targets.update(&endpoints.wanted, now) {
            match effect {
                Effect::Retire(target) => kept.retain(|(pod, _)| *pod != target || self.is_through_service()),
                Effect::Cut(target) => {
                    if let Some(cut) = cuts.get(&target) {
                        cut.send_replace(true);
                    }
                }
            }
        }
        cuts.retain(|target, _| targets.contains(*target));
        // A pod that is gone stays blocked for as long as it is a target.
        blocked.retain(|target| targets.contains(*target) && !endpoints.wanted.contains(target));
        blocked.extend(&endpoints.blocked);
        targets.next_change()
    }

    /// Returns whether the edge connects to the Service, and so does not know which pod a connection leads to.
    pub fn is_through_service(&self) -> bool {
        self.destination.profile.targets == Targets::Service
    }

    pub fn is_registered(&self, pod: SocketAddr) -> bool {
        self.state.lock().targets.is_used(pod)
    }

    pub fn is_blocked(&self, pod: SocketAddr) -> bool {
        self.state.lock().blocked.contains(&pod)
    }

    /// Picks the pod for a request or connection, avoiding those in `tried`.
    pub fn pick(&self, tried: &[SocketAddr]) -> Option<SocketAddr> {
        self.state.lock().targets.pick(tried)
    }

    /// Takes a kept connection to `pod`, or to any pod. An HTTP/2 connection also remains available to others.
    pub fn reuse(&self, pod: Option<SocketAddr>, protocol: Protocol) -> Option<(SocketAddr, Connection)> {
        let kept = &mut self.state.lock().kept;
        kept.retain(|(_, connection)| !connection.is_closed());
        let index = kept
            .iter()
            .position(|(to, connection)| pod.is_none_or(|pod| pod == *to) && connection.is_free_for(protocol))?;
        let (pod, connection) = kept.remove(index)?;
        if let Connection::Http2(sender) = &connection {
            kept.push_back((pod, Connection::Http2(sender.clone())));
        }
        Some((pod, connection))
    }

    /// Keeps a connection for later requests. It may still be receiving a response.
    pub fn keep(&self, pod: SocketAddr, connection: Connection) {
        let mut state = self.state.lock();
        if self.destination.profile.keep_alive && (self.is_through_service() || state.targets.is_used(pod)) {
            if state.kept.len() >= MAX_KEPT_CONNECTIONS {
                state.kept.pop_front();
            }
            state.kept.push_back((pod, connection));
        }
    }

    /// Returns a future that completes if the drain timeout of `pod` passes.
    pub fn cut(&self, pod: SocketAddr) -> impl Future<Output = ()> + Send + use<> {
        let receiver = self.destination.profile.drain_timeout.map(|_| {
            let cuts = &mut self.state.lock().cuts;
            cuts.entry(pod).or_insert_with(|| watch::Sender::new(false)).subscribe()
        });
        async move {
            let is_cut = match receiver {
                Some(mut receiver) => receiver.wait_for(|is_cut| *is_cut).await.is_ok(),
                None => false,
            };
            if !is_cut {
                std::future::pending::<()>().await;
            }
        }
    }
}
