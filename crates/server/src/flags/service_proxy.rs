//! The flags with which a runtime watches Services itself, as kube-proxy does.

use std::path::PathBuf;

use clap::Args;

use crate::flags::Ipv4Net;
use crate::flags::arg_list::ArgList;
use crate::flags::kubelet::KubeletFlags;
use crate::flags::timing::TimingProfile;
use crate::flags::tls::TlsFlags;

/// The settings of a runtime's Service proxy. They are the same as those of the node's kubelet.
#[derive(Debug, Clone, Default, PartialEq, Eq, Args)]
pub struct ServiceProxyFlags {
    /// Watch Services as this node; otherwise the kubelet sends the routes
    #[arg(long, value_name = "NODE", requires_all = ["pod_cidr", "apiserver", "ca", "cert", "key"])]
    pub node_name: Option<String>,

    /// Address range of the node and its pods
    #[arg(long, value_name = "CIDR")]
    pub pod_cidr: Option<Ipv4Net>,

    /// Delay endpoint removal by up to one second, to imitate a slow kube-proxy
    #[arg(long)]
    pub late_services: bool,

    /// Address of an apiserver; repeat the flag for each one
    #[arg(long, value_name = "URL", requires = "node_name")]
    pub apiserver: Vec<String>,

    /// Timing profile
    #[arg(long, value_enum, default_value_t)]
    pub timing: TimingProfile,

    /// Connect to apiservers through link proxies on this port
    #[arg(long, value_name = "PORT")]
    pub link_port: Option<u16>,

    /// CA certificate of the cluster (PEM)
    #[arg(long, value_name = "FILE")]
    pub ca: Option<PathBuf>,

    /// Certificate of the node (PEM)
    #[arg(long, value_name = "FILE")]
    pub cert: Option<PathBuf>,

    /// Private key of the certificate (PEM)
    #[arg(long, value_name = "FILE")]
    pub key: Option<PathBuf>,
}

impl ServiceProxyFlags {
    /// Returns the flags for the node of a kubelet.
    #[must_use]
    pub fn of(kubelet: KubeletFlags) -> Self {
        let KubeletFlags { node, pod_cidr, late_services, apiserver, timing, link_port, tls, .. } = kubelet;
        let [ca, cert, key] = [tls.ca, tls.cert, tls.key].map(Some);
        Self { node_name: node, pod_cidr: Some(pod_cidr), late_services, apiserver, timing, link_port, ca, cert, key }
    }

    /// Returns the certificate files, if all are given.
    #[must_use]
    pub fn tls(&self) -> Option<TlsFlags> {
        Some(TlsFlags { ca: self.ca.clone()?, cert: self.cert.clone()?, key: self.key.clone()? })
    }

    /// Converts the flags to command-line arguments.
    #[must_use]
    pub fn to_args(&self) -> ArgList {
        let Self { node_name, pod_cidr, late_services, apiserver, timing, link_port, ca: _, cert: _, key: _ } = self;
        ArgList::default()
            .option("node-name", node_name.as_ref())
            .option("pod-cidr", pod_cidr.map(|range| range.to_string()))
            .switch("late-services", *late_services)
            .repeated("apiserver", apiserver)
            .flag("timing", timing.as_str())
            .option("link-port", link_port.map(|port| port.to_string()))
            .and(self.tls().map(|tls| tls.to_args()).unwrap_or_default())
    }
}
