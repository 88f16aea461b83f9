//! The flags of an apiserver.

use std::net::SocketAddr;
use std::path::PathBuf;

use clap::Args;

use crate::flags::Ipv4Net;
use crate::flags::arg_list::ArgList;
use crate::flags::fault::FaultFlags;
use crate::flags::founder::{self, Founder};
use crate::flags::tls::TlsFlags;

/// The flags of `apiserver serve`.
#[derive(Debug, Clone, PartialEq, Eq, Args)]
#[expect(clippy::struct_excessive_bools, reason = "each is a switch on the command line")]
pub struct ApiserverFlags {
    /// Name of this member of the cluster, such as apiserver-0
    #[arg(long = crate::flags::NAME)]
    pub name: String,

    /// Raft ID of this member
    #[arg(long)]
    pub id: u64,

    /// Address to listen on for clients and other members
    #[arg(long, value_name = "ADDRESS")]
    pub listen: SocketAddr,

    /// Also listen on this address, which is shared by all apiservers on this machine
    ///
    /// Any running apiserver can accept a connection to this address, so clients do not depend on one apiserver.
    #[arg(long, value_name = "ADDRESS", requires = "handover")]
    pub shared_listen: Option<SocketAddr>,

    /// Unix socket over which the apiservers pass each other the listener of --shared-listen
    #[arg(long, value_name = "SOCKET", requires = "shared_listen")]
    pub handover: Option<PathBuf>,

    /// Data directory of this member
    #[arg(long, value_name = "DIR")]
    pub data_dir: PathBuf,

    /// Initial member of a new Raft group, like 1=https://127.0.0.1:6443; repeat for each member
    ///
    /// Used only until the group has started, which it does once all founders run.
    #[arg(long, value_name = "ID=URL")]
    pub founder: Vec<Founder>,

    /// Found a new cluster; give this to each founder for its first start only
    ///
    /// Without this flag, a founder with an empty data directory exits, because it may have lost its disk. With this
    /// flag, a founder that has run before exits, so that the flag does not stay in its usual command.
    #[arg(long, requires = "founder")]
    pub new_cluster: bool,

    /// Like --new-cluster, but also accept a founder that has run before
    ///
    /// This is for a supervisor that records by itself when the group has started, and omits the flag from then on.
    #[arg(long, hide = true, requires = "founder", conflicts_with = "new_cluster")]
    pub new_cluster_if_empty: bool,

    /// Further member that must confirm that an empty founder is new; repeat for each member
    #[arg(long, value_name = "URL")]
    pub peer: Vec<String>,

    /// Wait to be added to an existing Raft group if the data directory is empty
    #[arg(long, conflicts_with = "founder")]
    pub join: bool,

    /// Connect to other members through link proxies on this port
    ///
    /// A link proxy forwards traffic so that faults can cut or delay it. The proxy listens on the IP address of the
    /// destination member.
    #[arg(long, value_name = "PORT")]
    pub link_port: Option<u16>,

    /// Reach nodes and their pods through this gateway
    #[arg(long, value_name = "ADDRESS")]
    pub gateway: Option<SocketAddr>,

    /// The fault injection flags.
    #[command(flatten)]
    pub faults: FaultFlags,

    /// Address range of services
    #[arg(long, value_name = "CIDR", default_value = "127.64.0.0/20")]
    pub service_cidr: Ipv4Net,

    /// Milliseconds after which the Raft leader repeats an unacknowledged heartbeat [default: 100]
    #[arg(long)]
    pub heartbeat_ms: Option<u64>,

    /// Minimum election timeout in milliseconds; the maximum is twice as long [default: 250]
    #[arg(long)]
    pub election_ms: Option<u64>,

    /// Maximum size of the journal in MiB; 0 disables the journal
    ///
    /// The journal records every change and its author.
    #[arg(long, value_name = "MIB", default_value_t = 1024)]
    pub journal_mib: u64,

    /// Reject all writes; used to serve a replayed journal
    #[arg(long)]
    pub read_only: bool,

    /// Private key for signing service account tokens (PKCS #8 PEM); must be the same for all members
    #[arg(long, value_name = "FILE")]
    pub service_account_key: Option<PathBuf>,

    /// Also listen on this address, for an envtest suite that uses its own certificates
    #[arg(long, value_name = "ADDRESS", requires = "suite_certs")]
    pub suite_listen: Option<SocketAddr>,

    /// Directory with the envtest suite's server.crt, server.key and client CA (ca.crt)
    #[arg(long, value_name = "DIR", requires = "suite_listen")]
    pub suite_certs: Option<PathBuf>,

    /// Behave like a standalone kube-apiserver: do not create or require default service accounts
    #[arg(long)]
    pub bare: bool,

    /// The certificate files.
    #[command(flatten)]
    pub tls: TlsFlags,
}

impl ApiserverFlags {
    /// Converts the flags to command-line arguments.
    #[must_use]
    pub fn to_args(&self) -> ArgList {
        let Self {
            name,
            id,
            listen,
            shared_listen,
            handover,
            data_dir,
            founder,
            new_cluster,
            new_cluster_if_empty,
            peer,
            join,
            link_port,
            gateway,
            faults,
            service_cidr,
            heartbeat_ms,
            election_ms,
            journal_mib,
            read_only,
            service_account_key,
            suite_listen,
            suite_certs,
            bare,
            tls,
        } = self;
        ArgList::default()
            .flag(crate::flags::NAME, name)
            .flag("id", id.to_string())
            .flag("listen", listen.to_string())
            .option("shared-listen", shared_listen.map(|address| address.to_string()))
            .option("handover", handover.as_ref())
            .flag("data-dir", data_dir)
            .repeated("founder", founder::flag_values(founder))
            .switch("new-cluster", *new_cluster)
            .switch("new-cluster-if-empty", *new_cluster_if_empty)
            .repeated("peer", peer)
            .switch("join", *join)
            .option("link-port", link_port.map(|port| port.to_string()))
            .option("gateway", gateway.map(|address| address.to_string()))
            .and(faults.to_args())
            .flag("service-cidr", service_cidr.to_string())
            .option("heartbeat-ms", heartbeat_ms.map(|interval| interval.to_string()))
            .option("election-ms", election_ms.map(|timeout| timeout.to_string()))
            .flag("journal-mib", journal_mib.to_string())
            .switch("read-only", *read_only)
            .option("service-account-key", service_account_key.as_ref())
            .option("suite-listen", suite_listen.map(|address| address.to_string()))
            .option("suite-certs", suite_certs.as_ref())
            .switch("bare", *bare)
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
        let minimal = ApiserverFlags {
            name: "apiserver-0".to_owned(),
            id: 1,
            listen: "127.64.48.1:6443".parse().unwrap(),
            shared_listen: None,
            handover: None,
            data_dir: "data/apiserver-0".into(),
            founder: Vec::new(),
            new_cluster: false,
            new_cluster_if_empty: false,
            peer: Vec::new(),
            join: true,
            link_port: None,
            gateway: None,
            faults: FaultFlags::default(),
            service_cidr: "127.64.0.0/20".parse().unwrap(),
            heartbeat_ms: None,
            election_ms: None,
            journal_mib: 0,
            read_only: false,
            service_account_key: None,
            suite_listen: None,
            suite_certs: None,
            bare: false,
            tls: tls::example(),
        };
        let founders = ["1=https://127.0.0.1:6443", "2=https://127.0.0.2:6443"];
        let full = ApiserverFlags {
            founder: founders.map(|founder| founder.parse().unwrap()).to_vec(),
            new_cluster: true,
            peer: vec!["https://127.0.0.3:6443".to_owned()],
            join: false,
            shared_listen: Some("127.64.48.254:6443".parse().unwrap()),
            handover: Some("run/apiservers.sock".into()),
            link_port: Some(10_100),
            gateway: Some("127.64.47.1:10100".parse().unwrap()),
            faults: fault::example(),
            heartbeat_ms: Some(50),
            election_ms: Some(500),
            journal_mib: 64,
            read_only: true,
            service_account_key: Some("pki/sa.key".into()),
            suite_listen: Some("127.0.0.1:40001".parse().unwrap()),
            suite_certs: Some("pki/suite".into()),
            bare: true,
            ..minimal.clone()
        };
        let supervised = ApiserverFlags { new_cluster: false, new_cluster_if_empty: true, ..full.clone() };
        for flags in [minimal, supervised, full] {
            assert_eq!(parse_args::<ApiserverFlags>(flags.to_args()), flags);
        }
    }
}
