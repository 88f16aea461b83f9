//! The address at which the apiserver calls the controller's webhooks, and the certificate that the controller serves.
//!
//! Like a Service, the address stays the same when the controller restarts. A call waits until the controller listens.

use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU16, AtomicUsize, Ordering};
use std::time::Duration;

use base64::prelude::{BASE64_STANDARD, Engine};
use squall_cluster::{Authority, Subject};
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::task::JoinSet;

use crate::project::{CERT_DIR_VARIABLE, PORT_VARIABLE};

/// Where controller-runtime looks for `tls.crt` and `tls.key`, below the temporary directory.
const CERT_DIR: &str = "k8s-webhook-server/serving-certs";
const RECONNECT_DELAY: Duration = Duration::from_millis(20);
/// The longest timeout that a webhook can have.
const CALL_TIMEOUT: Duration = Duration::from_secs(30);

/// Forwards webhook calls to the newest instance of the controller, until it is dropped.
pub struct Endpoint {
    /// The address that the apiserver calls.
    pub(super) address: SocketAddr,
    /// The CA of the controller's certificate, in base64.
    pub(super) ca_bundle: String,
    /// The controller's `TMPDIR`.
    pub temp_dir: PathBuf,
    /// The port of every instance, or `None` if each instance gets a free port.
    fixed_port: Option<u16>,
    shared: Arc<Shared>,
    _task: JoinSet<io::Result<()>>,
}

#[derive(Default)]
struct Shared {
    port: AtomicU16,
    calls: AtomicUsize,
}

impl Endpoint {
    /// Issues a certificate below `dir`, and starts to accept calls.
    pub async fn open(dir: &Path, fixed_port: Option<u16>) -> anyhow::Result<Self> {
        let temp_dir = dir.join("tmp");
        let cert_dir = temp_dir.join(CERT_DIR);
        std::fs::create_dir_all(&cert_dir)?;
        let authority = Authority::create(&cert_dir)?;
        let addresses = &[Ipv4Addr::LOCALHOST.to_string()];
        let subject = Subject { user: "webhook", group: "squall", addresses, server_name: Some("localhost") };
        authority.issue_to(&cert_dir, "tls", &subject)?;
        let listener = TcpListener::bind(loopback(0)).await?;
        let address = listener.local_addr()?;
        let shared = Arc::<Shared>::default();
        let mut task = JoinSet::new();
        task.spawn(accept(listener, shared.clone()));
        let ca_bundle = BASE64_STANDARD.encode(authority.certificate());
        Ok(Self { address, ca_bundle, temp_dir, fixed_port, shared, _task: task })
    }

    /// Chooses the port of a new instance of the controller. Later calls go to that port.
    pub fn assign_port(&self) -> io::Result<()> {
        let port = self.fixed_port.map_or_else(|| try_bind(0), Ok)?;
        self.shared.port.store(port, Ordering::Relaxed);
        Ok(())
    }

    /// Returns the port that the apiserver calls, and that of the newest instance.
    pub fn ports(&self) -> [u16; 2] {
        [self.address.port(), self.shared.port.load(Ordering::Relaxed)]
    }

    /// Replaces [`PORT_VARIABLE`] and [`CERT_DIR_VARIABLE`] in `text`.
    pub fn expand(&self, text: &str) -> String {
        text.replace(PORT_VARIABLE, &self.shared.port.load(Ordering::Relaxed).to_string())
            .replace(CERT_DIR_VARIABLE, &self.temp_dir.join(CERT_DIR).to_string_lossy())
    }

    /// Returns whether the controller listens on its port.
    pub fn is_served(&self) -> bool {
        is_port_in_use(self.shared.port.load(Ordering::Relaxed))
    }

    /// Returns the number of calls so far. The apiserver opens one connection for each call.
    pub fn calls(&self) -> usize {
        self.shared.calls.load(Ordering::Relaxed)
    }
}

/// Returns whether a process listens on a loopback port. It does not connect, so that process notices nothing.
pub fn is_port_in_use(port: u16) -> bool {
    try_bind(port).is_err_and(|error| error.kind() == io::ErrorKind::AddrInUse)
}

/// Binds a port and releases it. Returns its number, which the system chooses if `port` is 0.
fn try_bind(port: u16) -> io::Result<u16> {
    let socket = TcpSocket::new_v4()?;
    socket.set_reuseaddr(true)?;
    socket.bind(loopback(port))?;
    Ok(socket.local_addr()?.port())
}

fn loopback(port: u16) -> SocketAddr {
    (Ipv4Addr::LOCALHOST, port).into()
}

async fn accept(listener: TcpListener, shared: Arc<Shared>) -> io::Result<()> {
    let mut calls = JoinSet::new();
    loop {
        let (apiserver, _) = listener.accept().await?;
        shared.calls.fetch_add(1, Ordering::Relaxed);
        calls.spawn(tokio::time::timeout(CALL_TIMEOUT, forward(apiserver, shared.clone())));
        // The apiserver reports a broken call to its client, so the results are not needed.
        while calls.try_join_next().is_some() {}
    }
}

async fn forward(mut apiserver: TcpStream, shared: Arc<Shared>) -> io::Result<()> {
    let mut controller = loop {
        match TcpStream::connect(loopback(shared.port.load(Ordering::Relaxed))).await {
            Err(error) if error.kind() == io::ErrorKind::ConnectionRefused => tokio::time::sleep(RECONNECT_DELAY).await,
            result => break result?,
        }
    };
    apiserver.set_nodelay(true)?;
    controller.set_nodelay(true)?;
    tokio::io::copy_bidirectional(&mut apiserver, &mut controller).await.map(drop)
}
