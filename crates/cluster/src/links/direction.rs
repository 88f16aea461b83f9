//! The ends and directions of links, and the ports that identify where a connection comes from. A link is the proxied
//! network path between two ends, each of which is a client or a cluster process (a member).

use std::fmt::{self, Display};
use std::str::FromStr;

use squall_server::faults::LinkFault;

use crate::member::{MemberName, Role};

/// The number of clients that the proxy can tell apart, so that their connections can be broken separately.
pub const CLIENTS: usize = 16;
/// The first port for each kind of end. When an end connects to the proxy, the IP address selects the destination API
/// server, and the port identifies the end that connects.
const CLIENT_PORTS: u16 = 10_000;
const APISERVER_PORTS: u16 = 10_100;
const CONTROLLER_MANAGER_PORTS: u16 = 10_400;
const KUBELET_PORTS: u16 = 10_500;

/// One end of a link.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum End {
    /// A client outside the cluster, such as `client-3`. It has its own kubeconfig.
    Client(usize),
    /// A member of the cluster, such as `kubelet-1`.
    Member(MemberName),
}

impl End {
    /// Returns the end as which a member connects to nodes and pods, or `None` if the member makes no such connections.
    /// A runtime uses the same end as its kubelet.
    pub fn at_gateway(member: MemberName) -> Option<Self> {
        match member.role {
            Role::Apiserver => Some(Self::Member(member)),
            Role::Runtime => Some(Self::Member(MemberName { role: Role::Kubelet, ..member })),
            Role::ControllerManager | Role::Kubelet | Role::Crowd | Role::Links => None,
        }
    }

    /// Returns the port on which the proxy accepts this end's connections, or `None` if this end opens no connections.
    pub fn port(self) -> Option<u16> {
        let (first, index) = match self {
            Self::Client(index) => (CLIENT_PORTS, index),
            Self::Member(MemberName { role: Role::Apiserver, index }) => (APISERVER_PORTS, index),
            Self::Member(MemberName { role: Role::ControllerManager, index }) => (CONTROLLER_MANAGER_PORTS, index),
            Self::Member(MemberName { role: Role::Kubelet, index }) => (KUBELET_PORTS, index),
            Self::Member(MemberName { role: Role::Runtime | Role::Crowd | Role::Links, .. }) => return None,
        };
        Some(first + u16::try_from(index).ok()?)
    }
}

impl Display for End {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Client(index) => write!(f, "client-{index}"),
            Self::Member(member) => member.fmt(f),
        }
    }
}

impl FromStr for End {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        match text.strip_prefix("client-").and_then(|index| index.parse().ok()) {
            Some(index) if index < CLIENTS => Ok(Self::Client(index)),
            Some(_) => Err(format!("there is no {text}; use client-0 to client-{}", CLIENTS - 1)),
            None => text.parse().map(Self::Member),
        }
    }
}

/// One direction of a link.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Direction {
    /// The sender.
    pub from: End,
    /// The receiver.
    pub to: End,
}

/// Checks that the ends of a fault exist, and that there is a link between them.
pub fn check_ends(fault: &LinkFault, exists: impl Fn(End) -> bool) -> Result<(), String> {
    let parse = |text: &str| if text.is_empty() { Ok(None) } else { text.parse().map(Some) };
    let ends = [parse(&fault.from)?, parse(&fault.to)?];
    if let [Some(from), Some(to)] = ends
        && !(Direction { from, to }).is_link()
    {
        return Err(format!(
            "there is no link between {from} and {to}: one of them must be an apiserver, or both must be nodes"
        ));
    }
    match ends.into_iter().flatten().find(|end| !exists(*end)) {
        Some(missing) => Err(format!("{missing} has no links in this cluster")),
        None => Ok(()),
    }
}

impl Direction {
    /// Returns whether one end is an apiserver, or both are nodes.
    fn is_link(self) -> bool {
        let count = |role| {
            [self.from, self.to].iter().filter(|end| matches!(end, End::Member(member) if member.role == role)).count()
        };
        self.from != self.to && (count(Role::Apiserver) > 0 || count(Role::Kubelet) == 2)
    }

    /// Returns the opposite direction.
    #[must_use]
    pub fn reversed(self) -> Self {
        Self { from: self.to, to: self.from }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn ends_round_trip_and_have_distinct_ports() {
        let mut ports = BTreeSet::new();
        let names = ["client-0", "client-15", "apiserver-0", "apiserver-199", "controller-manager-8", "kubelet-191"];
        for name in names {
            let end: End = name.parse().unwrap();
            assert_eq!(end.to_string(), name);
            ports.insert(end.port().unwrap());
        }
        assert_eq!(ports.len(), names.len());
        assert!("client-16".parse::<End>().is_err() && "nobody".parse::<End>().is_err());
        assert_eq!("runtime-0".parse::<End>().unwrap().port(), None);
    }
}
