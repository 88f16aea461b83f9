//! The flags of a controller-manager.

use clap::Args;

use crate::flags::arg_list::ArgList;
use crate::flags::fault::FaultFlags;
use crate::flags::timing::TimingProfile;
use crate::flags::tls::TlsFlags;

/// The default name of the Lease for controller-manager leader election.
pub const LEASE: &str = "kube-controller-manager";

/// The flags of a controller-manager.
#[derive(Debug, Clone, PartialEq, Eq, Args)]
pub struct ControllerManagerFlags {
    /// Name of this process, like controller-manager-0; also used as its leader election identity
    #[arg(long = crate::flags::NAME)]
    pub name: String,

    /// Address of an apiserver; repeat the flag for each one
    #[arg(long, value_name = "URL", required = true)]
    pub apiserver: Vec<String>,

    /// Timing profile
    #[arg(long, value_enum, default_value_t)]
    pub timing: TimingProfile,

    /// Controllers to run: "*" enables all, "NAME" enables one, "-NAME" disables one
    #[arg(long, value_name = "NAMES", value_delimiter = ',', allow_hyphen_values = true, default_value = "*")]
    pub controllers: Vec<String>,

    /// Only publish the address of Ingresses and Gateways, because the nodes serve them
    #[arg(long)]
    pub edge_on_nodes: bool,

    /// Name of the Lease for leader election
    #[arg(long, value_name = "NAME", default_value = LEASE)]
    pub leader_elect_resource_name: String,

    /// Make the leader's Lease last, and the time between its renewals, this many times as long
    #[arg(long, value_name = "FACTOR", default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..=1_000))]
    pub leader_elect_slowdown: u32,

    /// Connect to apiservers through link proxies on this port
    ///
    /// A link proxy forwards traffic so that faults can cut or delay it. The proxy listens on the IP address of the
    /// apiserver.
    #[arg(long, value_name = "PORT")]
    pub link_port: Option<u16>,

    /// The fault injection flags.
    #[command(flatten)]
    pub faults: FaultFlags,

    /// The certificate files.
    #[command(flatten)]
    pub tls: TlsFlags,
}

impl ControllerManagerFlags {
    /// Converts the flags to command-line arguments.
    #[must_use]
    pub fn to_args(&self) -> ArgList {
        let Self {
            name,
            apiserver,
            timing,
            controllers,
            edge_on_nodes,
            leader_elect_resource_name,
            leader_elect_slowdown,
            link_port,
            faults,
            tls,
        } = self;
        ArgList::default()
            .flag(crate::flags::NAME, name)
            .repeated("apiserver", apiserver)
            .flag("timing", timing.as_str())
            .flag("controllers", controllers.join(","))
            .switch("edge-on-nodes", *edge_on_nodes)
            .flag("leader-elect-resource-name", leader_elect_resource_name)
            .option("leader-elect-slowdown", (*leader_elect_slowdown != 1).then(|| leader_elect_slowdown.to_string()))
            .option("link-port", link_port.map(|port| port.to_string()))
            .and(faults.to_args())
            .and(tls.to_args())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::flags::arg_list::parse_args;
    use crate::flags::{fault, tls};

    #[test]
    fn flags_round_trip() {
        let minimal = ControllerManagerFlags {
            name: "controller-manager-1".to_owned(),
            apiserver: vec!["https://127.0.0.1:6443".to_owned()],
            timing: TimingProfile::Fast,
            controllers: vec!["*".to_owned()],
            edge_on_nodes: false,
            leader_elect_resource_name: LEASE.to_owned(),
            leader_elect_slowdown: 1,
            link_port: None,
            faults: FaultFlags::default(),
            tls: tls::example(),
        };
        let full = ControllerManagerFlags {
            apiserver: vec!["https://127.0.0.1:6443".to_owned(), "https://127.0.0.2:6443".to_owned()],
            timing: TimingProfile::K8s,
            controllers: vec!["-scheduler".to_owned(), "*".to_owned()],
            leader_elect_resource_name: "other".to_owned(),
            leader_elect_slowdown: 30,
            edge_on_nodes: true,
            link_port: Some(10_401),
            faults: fault::example(),
            ..minimal.clone()
        };
        for flags in [minimal, full] {
            assert_eq!(parse_args::<ControllerManagerFlags>(flags.to_args()), flags);
        }
    }
}
