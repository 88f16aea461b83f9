//! Connections to the other members of the Raft group. There is one connection per member. It is opened on first use
//! and reconnects automatically.

use std::borrow::Cow;
use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use squall_proto::squall::raft::v1::raft_client::RaftClient;
use squall_server::direct::Channel;
use squall_server::identity::Caller;
use tonic::transport::{Endpoint, Error};

use super::commit_notices::LastForward;
use crate::platform::Network;

/// The maximum message size. It must fit an append of `MAX_APPEND_ENTRIES` entries that each hold a command of the
/// maximum size.
pub const MAX_MESSAGE_BYTES: usize = 256 << 20;
/// The interval of keepalive pings on an idle connection, and their timeout.
const KEEPALIVE: Duration = Duration::from_secs(1);

/// The connections of one member.
#[derive(Clone)]
pub struct Peers {
    network: Arc<dyn Network>,
    /// If set, connections use this port instead of the member's own port. A link listens there: a proxy that tests use
    /// to inject network faults.
    link_port: Option<u16>,
    channels: Arc<Mutex<HashMap<String, Channel>>>,
    last_forward: LastForward,
}

impl Peers {
    /// Creates an empty set of connections.
    #[must_use]
    pub fn new(network: Arc<dyn Network>, link_port: Option<u16>) -> Self {
        Self { network, link_port, channels: Arc::default(), last_forward: LastForward::default() }
    }

    /// Returns the time when a follower last forwarded a write to this member.
    pub fn last_forward(&self) -> &LastForward {
        &self.last_forward
    }

    /// Returns the address to dial for the member at `address`. The port is replaced with the link port, if there is
    /// one.
    pub fn route<'a>(&self, address: &'a str) -> Cow<'a, str> {
        match (self.link_port, address.rsplit_once(':')) {
            (Some(port), Some((host, _))) => format!("{host}:{port}").into(),
            _ => address.into(),
        }
    }

    /// Returns the network of these connections.
    pub fn network(&self) -> &dyn Network {
        self.network.as_ref()
    }

    /// Returns a client for the member at an address such as `https://127.0.0.1:6443`.
    pub fn client(&self, address: &str) -> Result<RaftClient<Channel>, Error> {
        let mut channels = self.channels.lock();
        let channel = match channels.get(address) {
            Some(channel) => channel.clone(),
            None => {
                let dialed = self.route(address);
                let channel = Channel::new(self.network.channel(endpoint(&dialed)?)?, &dialed, Some(&Caller::member()));
                channels.insert(address.to_owned(), channel.clone());
                channel
            }
        };
        Ok(RaftClient::new(channel)
            .max_decoding_message_size(MAX_MESSAGE_BYTES)
            .max_encoding_message_size(MAX_MESSAGE_BYTES))
    }
}

fn endpoint(address: &str) -> Result<Endpoint, Error> {
    Ok(Endpoint::from_shared(address.to_owned())?
        .http2_keep_alive_interval(KEEPALIVE)
        .keep_alive_timeout(KEEPALIVE)
        .keep_alive_while_idle(true))
}
