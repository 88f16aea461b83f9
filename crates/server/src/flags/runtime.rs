//! The flags of a node's runtime.

use std::net::SocketAddr;
use std::path::PathBuf;

use clap::Args;

use crate::flags::arg_list::ArgList;
use crate::flags::containers::ContainerFlags;
use crate::flags::fault::FaultFlags;
use crate::flags::service_proxy::ServiceProxyFlags;

/// The flag that carries a runtime's socket path.
pub const SOCKET: &str = "socket";

/// The flags of `kubelet-sim runtime`.
#[derive(Debug, Clone, PartialEq, Eq, Args)]
pub struct RuntimeFlags {
    /// The Unix socket the kubelet connects to
    #[arg(long = SOCKET, value_name = "FILE")]
    pub socket: PathBuf,

    /// Reach nodes and their pods through this gateway
    #[arg(long, value_name = "ADDRESS")]
    pub gateway: Option<SocketAddr>,

    /// The flags with which the runtime watches Services.
    #[command(flatten)]
    pub proxy: ServiceProxyFlags,

    /// The container flags.
    #[command(flatten)]
    pub containers: ContainerFlags,

    /// The fault injection flags.
    #[command(flatten)]
    pub faults: FaultFlags,
}

impl RuntimeFlags {
    /// The suffix that turns the path of a runtime's socket into that of the socket which announces a pause.
    pub const PAUSE_SUFFIX: &str = ".pause";
    /// The same for the socket at which the other runtimes of the host check this one's health.
    pub const HEALTH_SUFFIX: &str = ".health";

    /// Converts the flags to command-line arguments.
    #[must_use]
    pub fn to_args(&self) -> ArgList {
        let Self { socket, gateway, proxy, containers, faults } = self;
        ArgList::default()
            .flag(SOCKET, socket)
            .option("gateway", gateway.map(|address| address.to_string()))
            .and(proxy.to_args())
            .and(containers.to_args())
            .and(faults.to_args())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::flags::arg_list::parse_args;
    use crate::flags::{TimingProfile, containers, fault};

    #[test]
    fn flags_round_trip() {
        let minimal = RuntimeFlags {
            socket: "run/node-0.sock".into(),
            gateway: None,
            proxy: ServiceProxyFlags::default(),
            containers: ContainerFlags::default(),
            faults: FaultFlags::default(),
        };
        let full = RuntimeFlags {
            gateway: Some("127.64.47.1:10500".parse().unwrap()),
            proxy: ServiceProxyFlags {
                node_name: Some("node-0".to_owned()),
                pod_cidr: "127.64.64.0/24".parse().ok(),
                late_services: true,
                apiserver: vec!["https://127.64.48.1:6443".to_owned()],
                timing: TimingProfile::K8s,
                link_port: Some(10_500),
                ca: Some("ca.crt".into()),
                cert: Some("a.crt".into()),
                key: Some("a.key".into()),
            },
            containers: containers::example(),
            faults: fault::example(),
            ..minimal.clone()
        };
        for flags in [minimal, full] {
            assert_eq!(parse_args::<RuntimeFlags>(flags.to_args()), flags);
        }
    }
}
