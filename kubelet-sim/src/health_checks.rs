//! Stands in for the health checks of a load balancer, so that a node which is cut off or frozen gets no connections. As in
//! Kubernetes, a node that has lost only its kubelet or its apiservers stays healthy.
//!
//! A node that is cut off withdraws by itself. A frozen process cannot close its sockets, so the other runtimes of the host
//! check it, and move their listeners away from its own. That works for one set of frozen nodes at a time. The command that
//! pauses a runtime therefore has it withdraw first.

use std::convert::Infallible;
use std::io::ErrorKind;
use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::Context;
use futures_util::future::join_all;
use squall_platform::net::{UnixListener, UnixStream};
use squall_server::flags::RuntimeFlags;
use squall_server::{Gateway, Timing};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::{sleep, timeout};

use crate::runtime::SharedProxy;

/// The time between two health checks, and the timeout of one.
const HEALTH_CHECK_SECONDS: i64 = 10;
/// The number of consecutive failed health checks after which a node gets no more connections.
const UNHEALTHY_THRESHOLD: u32 = 2;
/// The time between the end of a pause and the first new connection.
const REJOIN_SECONDS: i64 = 1;

/// Runs the checks of a node, and answers those of the others.
pub async fn follow(
    proxies: &[SharedProxy],
    node: IpAddr,
    flags: &RuntimeFlags,
    timing: Timing,
) -> anyhow::Result<Infallible> {
    let listen = |suffix: &str| {
        let socket = format!("{}{suffix}", flags.socket.display());
        UnixListener::bind(Path::new(&socket)).with_context(|| format!("listening on {socket}"))
    };
    let pauses = listen(RuntimeFlags::PAUSE_SUFFIX)?;
    let period = timing.seconds(HEALTH_CHECK_SECONDS);
    let (mut own_failures, mut other_failures) = (0_u32, 0_u32);
    let count = |failures: u32, has_failed: bool| if has_failed { failures.saturating_add(1) } else { 0 };
    loop {
        let checks = listen(RuntimeFlags::HEALTH_SUFFIX)?;
        let mut announcement = loop {
            let check = async {
                sleep(period).await;
                let is_cut_off = timeout(period, Gateway::new(flags.gateway).is_cut_off()).await == Ok(true);
                let others = join_all(health_sockets(flags).iter().map(|socket| is_frozen(socket, period))).await;
                (is_cut_off, others.contains(&true))
            };
            let (is_cut_off, has_frozen_nodes) = tokio::select! {
                results = check => results,
                never = answer(&checks) => match never {},
                Ok(announcement) = pauses.accept() => break announcement,
            };
            (own_failures, other_failures) = (count(own_failures, is_cut_off), count(other_failures, has_frozen_nodes));
            for proxy in proxies {
                let mut proxy = proxy.lock().await;
                if own_failures >= UNHEALTHY_THRESHOLD {
                    proxy.withdraw(node).await;
                } else {
                    proxy.rejoin();
                }
                proxy.regroup(node, other_failures >= UNHEALTHY_THRESHOLD).await;
            }
        };
        drop(checks);
        for proxy in proxies {
            proxy.lock().await.withdraw(node).await;
        }
        // The other side closes the stream after it has sent the signal, which may take a moment to arrive.
        drop((announcement.write_u8(0).await, timeout(period, announcement.read_u8()).await));
        sleep(timing.seconds(REJOIN_SECONDS)).await;
        for proxy in proxies.iter().filter(|_| own_failures < UNHEALTHY_THRESHOLD) {
            proxy.lock().await.rejoin();
        }
    }
}

/// Answers each check by closing its connection.
async fn answer(checks: &UnixListener) -> Infallible {
    while checks.accept().await.is_ok() {}
    // The listener is used again after the next check.
    std::future::pending().await
}

/// Returns the sockets at which the runtimes of this host answer. Those of a simulation are no files, and its network skips
/// frozen listeners by itself.
fn health_sockets(flags: &RuntimeFlags) -> Vec<PathBuf> {
    let dir = flags.socket.parent().filter(|_| !squall_platform::is_simulated());
    let files = dir.into_iter().flat_map(std::fs::read_dir).flatten().flatten().map(|entry| entry.path());
    files.filter(|path| path.to_string_lossy().ends_with(RuntimeFlags::HEALTH_SUFFIX)).collect()
}

/// Returns whether a runtime holds its sockets, but does not answer.
async fn is_frozen(socket: &Path, limit: Duration) -> bool {
    let check = async { UnixStream::connect(socket).await?.read(&mut [0]).await };
    match timeout(limit, check).await {
        Ok(result) => result.is_err_and(|error| error.kind() == ErrorKind::WouldBlock),
        Err(_) => true,
    }
}
