//! Forwards whole connections, as kube-proxy and network load balancers do.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use parking_lot::Mutex;
use squall_platform::net::TcpStream;
use tokio::io::copy_bidirectional;

use super::dial;
use crate::upstream::Upstream;

/// The number of clients in one generation of a [`ClientLog`].
const GENERATION_SIZE: usize = 16_384;

/// Remembers the pod of each recent client. A connection has no header that could name the pod.
#[derive(Default)]
pub struct ClientLog(Mutex<Generations>);

#[derive(Default)]
struct Generations {
    current: BTreeMap<SocketAddr, Option<IpAddr>>,
    previous: BTreeMap<SocketAddr, Option<IpAddr>>,
}

impl ClientLog {
    pub fn pod_of(&self, client: SocketAddr) -> Option<IpAddr> {
        let log = self.0.lock();
        *log.current.get(&client).or_else(|| log.previous.get(&client))?
    }

    fn record(&self, client: SocketAddr, pod: Option<IpAddr>) {
        let mut log = self.0.lock();
        if log.current.len() >= GENERATION_SIZE {
            log.previous = std::mem::take(&mut log.current);
        }
        log.current.insert(client, pod);
    }
}

/// Connects a client to a pod. On any failure the client sees a reset.
pub async fn forward(mut client: TcpStream, from: SocketAddr, upstream: Arc<Upstream>, log: Arc<ClientLog>) {
    let mut tried = Vec::new();
    for _ in 0..upstream.destination.profile.tries {
        let pod = upstream.pick(&tried);
        log.record(from, pod.map(|pod| pod.ip()));
        let Some(pod) = pod else { break };
        tried.push(pod);
        let cut = upstream.cut(pod);
        let Ok(mut server) = dial::tcp(&upstream, pod).await else { continue };
        let is_complete = tokio::select! {
            biased;
            () = cut => false,
            copied = copy_bidirectional(&mut client, &mut server) => copied.is_ok(),
        };
        if is_complete {
            return;
        }
        break;
    }
    // Best effort: if this fails, the client sees a normal close.
    drop(client.set_zero_linger());
}
