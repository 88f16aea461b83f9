//! Starts a user's program as a *confined* client: `kubelet-sim client` runs it in a sandbox, and is its only way to the
//! cluster. In a simulation, that way goes on over a [`Bridge`].

use anyhow::Context;
use squall_platform::bridge::Bridge;
use squall_server::flags::{ClientFlags, IsolateFlags};
use squall_watchdog::Guarded;

use crate::backend::ClientHandle;
use crate::clients::ClientProcess;
use crate::cluster::Cluster;
use crate::files::open_log;
use crate::programs::Programs;

impl Cluster {
    /// Starts a confined program. `log` names its output file in the cluster's `logs` directory.
    pub fn start_confined(&self, mut flags: ClientFlags, log: &str) -> anyhow::Result<ClientProcess> {
        let (run, output) = (self.dir().join("run"), self.dir().join("logs").join(log));
        // Both ends use a relative path, because the absolute one may be too long for a socket.
        flags.bridge = squall_platform::is_simulated().then(|| format!("{log}.sock").into());
        let bridge = flags.bridge.as_ref().map(|name| Bridge::open(&run.join(name), flags.server));
        let bridge = bridge.transpose().context("connecting the program to the simulation")?;
        let mut command = Programs::find()?.command("kubelet-sim")?;
        command.arg("client").args(flags.to_args()).current_dir(run);
        // `kubelet-sim client` ends the tree of its program itself.
        let handle = ClientHandle::spawn(command, Guarded::Tool, open_log(&output)?)?;
        Ok(ClientProcess { handle, output, is_confined: true, bridge })
    }

    /// Checks that this machine can give the program of a [`ClientCommand`](crate::ClientCommand) a network of its own.
    pub fn check_network_isolation(&self) -> anyhow::Result<()> {
        let flags = IsolateFlags { network: self.dir.network().ranges(), args: Vec::new() };
        let log = open_log(&self.dir().join("logs/sandbox.log"))?;
        ClientHandle::spawn_isolated(Programs::find()?.isolate(&flags)?, log).map(drop)
    }
}
