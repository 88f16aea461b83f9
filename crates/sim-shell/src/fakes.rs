//! A container for the tests of this crate: an image without predefined commands, in an otherwise empty cluster.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use parking_lot::Mutex;

use crate::environment::{Environment, PredefinedCommands};
use crate::network::{Connection, Lookup, PodIdentity, PodNetwork};
use crate::streams::ContainerLog;

/// Returns the environment of a container in the pod `p`. The host name `elsewhere` is outside the cluster.
pub fn environment() -> Environment {
    let pod = PodIdentity {
        namespace: "default".to_owned(),
        name: "p".to_owned(),
        address: Ipv4Addr::new(127, 99, 0, 2).into(),
        fqdn: String::new(),
        aliases: Vec::new(),
        node_address: String::new(),
        host_network_node: None,
    };
    Environment::for_test(Arc::new(PlainImage), Arc::new(EmptyCluster(pod)))
}

/// A log that records all output.
#[derive(Default)]
pub struct RecordedLog(pub Mutex<String>);

impl ContainerLog for RecordedLog {
    fn print(&self, text: &str) {
        self.0.lock().push_str(text);
    }
}

struct PlainImage;

impl PredefinedCommands for PlainImage {
    fn result(&self, _command: &str, _age: Duration) -> Option<(i32, &str)> {
        None
    }
}

struct EmptyCluster(PodIdentity);

impl PodNetwork for EmptyCluster {
    fn pod(&self) -> &PodIdentity {
        &self.0
    }

    fn look_up(&self, host: &str) -> Lookup {
        match host {
            "p" | "localhost" => Lookup::Found(host.to_owned(), vec![self.0.address]),
            "elsewhere" => Lookup::Outside,
            _ => Lookup::Missing,
        }
    }

    fn is_lookup_blocked(&self, _host: &str) -> bool {
        false
    }

    fn name_of(&self, _address: &str) -> Option<String> {
        None
    }

    fn destinations(&self, _: &str, _: u16) -> Vec<SocketAddr> {
        Vec::new()
    }

    fn has_endpoints(&self, _address: IpAddr) -> Option<bool> {
        None
    }

    fn connect<'a>(&'a self, host: &'a str, port: u16, _timeout: Duration) -> BoxFuture<'a, Connection> {
        Box::pin(std::future::ready(match self.look_up(host) {
            Lookup::Found(..) => Connection::Refused(SocketAddr::new(self.0.address, port)),
            Lookup::Missing => Connection::Unknown,
            Lookup::Outside => Connection::Outside,
        }))
    }
}
