//! The flags for running a user's program, such as a deploy script, as a confined client of a cluster.

use std::ffi::OsString;
use std::net::SocketAddr;
use std::path::PathBuf;

use clap::Args;
use ipnet::Ipv4Net;

use crate::flags::arg_list::ArgList;

/// The flags of `kubelet-sim client`.
#[derive(Debug, Clone, PartialEq, Eq, Args)]
pub struct ClientFlags {
    /// Working directory of the user, at whose path the program finds the copy
    #[arg(long)]
    pub dir: PathBuf,
    /// Copy of that directory, which the program may change
    #[arg(long)]
    pub copy: PathBuf,
    /// Home directory of the program, with its kubeconfig
    #[arg(long)]
    pub home: PathBuf,
    /// Address of the server in that kubeconfig
    #[arg(long)]
    pub listen: SocketAddr,
    /// Address to which connections to that server are forwarded
    #[arg(long)]
    pub server: SocketAddr,
    /// Unix socket that leads to that address, if it is in a simulation
    #[arg(long)]
    pub bridge: Option<PathBuf>,
    /// What else the program may use.
    #[command(flatten)]
    pub access: ClientAccess,
    /// Program and its arguments
    #[arg(last = true, required = true)]
    pub args: Vec<String>,
}

/// What a program may use besides its cluster, the copy of its working directory, and the programs in `PATH`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Args)]
pub struct ClientAccess {
    /// Let the program read this file or directory, or connect to this Unix socket
    #[arg(long, value_name = "PATH")]
    pub allow_path: Vec<PathBuf>,
    /// Pass this environment variable to the program
    #[arg(long, value_name = "NAME")]
    pub allow_env: Vec<String>,
    /// Which parts of the sandbox are turned off.
    #[command(flatten)]
    pub sandbox: SandboxFlags,
}

/// The flags that turn off parts of the sandbox of a user's program.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Args)]
pub struct SandboxFlags {
    /// Let the program reach everything that this machine can, including your real clusters
    #[arg(long)]
    pub allow_network: bool,
    /// Run the program with all your rights, on a machine that allows no namespaces
    #[arg(long)]
    pub no_sandbox: bool,
}

/// The flags of `kubelet-sim isolate`, which confines only the network of a program.
#[derive(Debug, Clone, PartialEq, Eq, Args)]
pub struct IsolateFlags {
    /// Address range of the cluster
    #[arg(long, value_name = "CIDR")]
    pub network: Vec<Ipv4Net>,
    /// Program and its arguments [default: only check that the sandbox works]
    #[arg(last = true)]
    pub args: Vec<OsString>,
}

impl ClientFlags {
    /// The path of the kubeconfig in the program's home directory.
    pub const KUBECONFIG: &str = ".kube/config";

    /// Converts the flags to command-line arguments.
    #[must_use]
    pub fn to_args(&self) -> ArgList {
        let Self { dir, copy, home, listen, server, bridge, access, args } = self;
        let flags = ArgList::default()
            .flag("dir", dir)
            .flag("copy", copy)
            .flag("home", home)
            .flag("listen", listen.to_string())
            .flag("server", server.to_string())
            .option("bridge", bridge.as_ref())
            .and(access.to_args());
        args.iter().fold(flags.arg("--"), ArgList::arg)
    }
}

impl ClientAccess {
    /// Converts the flags to command-line arguments.
    #[must_use]
    pub fn to_args(&self) -> ArgList {
        let Self { allow_path, allow_env, sandbox } = self;
        ArgList::default().repeated("allow-path", allow_path).repeated("allow-env", allow_env).and(sandbox.to_args())
    }
}

impl SandboxFlags {
    /// Returns whether the program has a network of its own, from which it reaches only its cluster.
    #[must_use]
    pub const fn isolates_network(self) -> bool {
        !self.allow_network && !self.no_sandbox
    }

    /// Converts the flags to command-line arguments.
    #[must_use]
    pub fn to_args(self) -> ArgList {
        let Self { allow_network, no_sandbox } = self;
        ArgList::default().switch("allow-network", allow_network).switch("no-sandbox", no_sandbox)
    }
}

impl IsolateFlags {
    /// Converts the flags to command-line arguments.
    #[must_use]
    pub fn to_args(&self) -> ArgList {
        let Self { network, args } = self;
        let flags = ArgList::default().repeated("network", network.iter().map(Ipv4Net::to_string));
        args.iter().fold(flags.arg("--"), ArgList::arg)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::flags::arg_list::parse_args;

    #[test]
    fn flags_round_trip() {
        let flags = ClientFlags {
            bridge: Some("a.sock".into()),
            dir: "/src".into(),
            copy: "/run/files".into(),
            home: "/run/home".into(),
            listen: "127.0.0.1:1".parse().unwrap(),
            server: "127.0.0.1:2".parse().unwrap(),
            access: ClientAccess {
                allow_path: vec!["/opt".into()],
                allow_env: vec!["TAG".to_owned()],
                sandbox: SandboxFlags { allow_network: true, no_sandbox: true },
            },
            args: ["helm", "--", "--dir"].map(str::to_owned).into(),
        };
        assert_eq!(parse_args::<ClientFlags>(flags.to_args()), flags);
        let network = vec!["127.64.0.0/16".parse().unwrap()];
        let flags = IsolateFlags { network, args: flags.args.iter().map(OsString::from).collect() };
        assert_eq!(parse_args::<IsolateFlags>(flags.to_args()), flags);
    }
}
