//! The flags of a kubelet.

use std::path::PathBuf;

use clap::Args;

use crate::flags::Ipv4Net;
use crate::flags::arg_list::ArgList;
use crate::flags::containers::ContainerFlags;
use crate::flags::fault::FaultFlags;
use crate::flags::node_range::NodeRange;
use crate::flags::timing::TimingProfile;
use crate::flags::tls::TlsFlags;

/// The flag that carries the name of a kubelet's node.
pub const NODE: &str = "node";
/// The flag that carries the range of nodes, for a kubelet process that runs many nodes.
pub const NODES: &str = "nodes";

/// The flags of `kubelet-sim agent`.
#[derive(Debug, Clone, PartialEq, Eq, Args)]
pub struct KubeletFlags {
    /// The name of the node
    #[arg(long = NODE, required_unless_present = NODES, requires = "runtime")]
    pub node: Option<String>,

    /// Run a range of nodes and their runtimes in this process, like 0..5000 for node-0 to node-4999
    #[arg(long = NODES, value_name = "FROM..TO", conflicts_with_all = [NODE, "runtime"])]
    pub nodes: Option<NodeRange>,

    /// Address range of the node and its pods
    ///
    /// The node uses the first address. With --nodes, this is the range of the first node, and the other nodes use the
    /// ranges that follow it.
    #[arg(long, value_name = "CIDR")]
    pub pod_cidr: Ipv4Net,

    /// The Unix socket of the node's runtime
    #[arg(long, value_name = "FILE")]
    pub runtime: Option<PathBuf>,

    /// The container flags, which apply only with `--nodes`. Otherwise the runtime is a separate process, and these
    /// flags are passed to that process.
    #[command(flatten)]
    pub containers: ContainerFlags,

    /// Delay endpoint removal by up to one second, to imitate a slow kube-proxy
    ///
    /// The delay is ten times shorter with --timing fast.
    #[arg(long)]
    pub late_services: bool,

    /// Address of an apiserver; repeat the flag for each one
    #[arg(long, value_name = "URL", required = true)]
    pub apiserver: Vec<String>,

    /// Timing profile
    #[arg(long, value_enum, default_value_t)]
    pub timing: TimingProfile,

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

impl KubeletFlags {
    /// Converts the flags to command-line arguments.
    #[must_use]
    pub fn to_args(&self) -> ArgList {
        let Self {
            node,
            nodes,
            pod_cidr,
            runtime,
            containers,
            late_services,
            apiserver,
            timing,
            link_port,
            faults,
            tls,
        } = self;
        ArgList::default()
            .option(NODE, node.as_ref())
            .option(NODES, nodes.as_ref().map(NodeRange::to_string))
            .flag("pod-cidr", pod_cidr.to_string())
            .option("runtime", runtime.as_ref())
            .and(containers.to_args())
            .switch("late-services", *late_services)
            .repeated("apiserver", apiserver)
            .flag("timing", timing.as_str())
            .option("link-port", link_port.map(|port| port.to_string()))
            .and(faults.to_args())
            .and(tls.to_args())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::flags::arg_list::parse_args;
    use crate::flags::{containers, fault, tls};

    #[test]
    fn flags_round_trip() {
        let minimal = KubeletFlags {
            node: Some("node-2".to_owned()),
            nodes: None,
            pod_cidr: "127.64.66.0/24".parse().unwrap(),
            runtime: Some("run/node-2.sock".into()),
            containers: ContainerFlags::default(),
            late_services: false,
            apiserver: vec!["https://127.0.0.1:6443".to_owned()],
            timing: TimingProfile::K8s,
            link_port: None,
            faults: FaultFlags::default(),
            tls: tls::example(),
        };
        let full =
            KubeletFlags { late_services: true, link_port: Some(10_502), faults: fault::example(), ..minimal.clone() };
        let multi_node = KubeletFlags {
            node: None,
            nodes: Some(NodeRange(0..5000)),
            runtime: None,
            containers: containers::example(),
            ..minimal.clone()
        };
        for flags in [minimal, full, multi_node] {
            assert_eq!(parse_args::<KubeletFlags>(flags.to_args()), flags);
        }
    }
}
