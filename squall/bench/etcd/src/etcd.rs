//! Starts three etcd members on loopback, and runs load against the leader. Only the storage quota differs from etcd's
//! defaults.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::{Duration, Instant};

use anyhow::{Context, bail};
use pb::kv_client::KvClient;
use pb::maintenance_client::MaintenanceClient;
use squall_bench::load::{self, Load, Stats};
use squall_cluster::{Authority, Subject, Usage};
use tokio::process::{Child, Command};
use tonic::transport::{Certificate, Channel, ClientTlsConfig, Endpoint, Identity};

// Use `allow` instead of `expect`, because the generated code violates different lints in different versions.
#[allow(unused_qualifications, clippy::all, clippy::allow_attributes, missing_docs, reason = "generated code")]
mod pb {
    tonic::include_proto!("etcdserverpb");
}

const MEMBERS: u16 = 3;
const FIRST_PORT: u16 = 23790;
const TIMEOUT: Duration = Duration::from_secs(30);
/// The largest quota that etcd recommends. etcd keeps every revision, so 1 MB values fill the default of 2 GiB in seconds.
const QUOTA_BYTES: u64 = 8 << 30;

/// A running etcd cluster.
pub struct Etcd {
    members: Vec<Child>,
    /// `None` if the cluster does not use TLS.
    certificates: Option<Certificates>,
    _dir: tempfile::TempDir,
}

fn url(certificates: Option<&Certificates>, port: u16) -> String {
    format!("{}://127.0.0.1:{port}", if certificates.is_some() { "https" } else { "http" })
}

impl Etcd {
    /// Starts three etcd members from `binary` and waits for a leader. With `tls`, clients and peers use mutual TLS.
    pub async fn start(binary: &Path, tls: bool) -> anyhow::Result<Self> {
        let dir = tempfile::tempdir()?;
        let certificates = tls.then(|| Certificates::create(dir.path())).transpose()?;
        let client = |member: u16| url(certificates.as_ref(), FIRST_PORT + 2 * member);
        let peer = |member: u16| url(certificates.as_ref(), FIRST_PORT + 2 * member + 1);
        let cluster: Vec<String> = (0..MEMBERS).map(|member| format!("m{member}={}", peer(member))).collect();
        let start = |member: u16| {
            Command::new(binary)
                .args(["--name", &format!("m{member}"), "--initial-cluster", &cluster.join(",")])
                .args(["--listen-client-urls", &client(member), "--advertise-client-urls", &client(member)])
                .args(["--listen-peer-urls", &peer(member), "--initial-advertise-peer-urls", &peer(member)])
                .args(["--quota-backend-bytes", &QUOTA_BYTES.to_string()])
                .args(certificates.iter().flat_map(Certificates::flags))
                .arg("--data-dir")
                .arg(dir.path().join(format!("m{member}")))
                .stdout(Stdio::null())
                .stderr(Stdio::null())
                .kill_on_drop(true)
                .spawn()
                .with_context(|| format!("starting {} (Debian: apt-get install etcd-server)", binary.display()))
        };
        let members = (0..MEMBERS).map(start).collect::<Result<_, _>>()?;
        let etcd = Self { members, certificates, _dir: dir };
        etcd.leader().await?;
        Ok(etcd)
    }

    /// Returns the client endpoint of a member.
    fn endpoint(&self, member: u16) -> anyhow::Result<Endpoint> {
        let address = url(self.certificates.as_ref(), FIRST_PORT + 2 * member);
        let endpoint = Endpoint::from_shared(address)?.tcp_nodelay(true);
        match &self.certificates {
            Some(certificates) => Ok(endpoint.tls_config(certificates.client_config())?),
            None => Ok(endpoint),
        }
    }

    /// Waits for a leader and returns its client endpoint.
    async fn leader(&self) -> anyhow::Result<Endpoint> {
        let deadline = Instant::now() + TIMEOUT;
        while Instant::now() < deadline {
            for member in 0..MEMBERS {
                let endpoint = self.endpoint(member)?;
                if let Ok(reply) = MaintenanceClient::new(endpoint.connect_lazy()).status(pb::StatusRequest {}).await {
                    let reply = reply.into_inner();
                    if reply.leader != 0 && reply.header.is_some_and(|header| header.member_id == reply.leader) {
                        return Ok(endpoint);
                    }
                }
            }
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
        bail!("etcd had no leader after {TIMEOUT:?}")
    }

    fn cpu(&self) -> Duration {
        let pids = self.members.iter().filter_map(|member| i32::try_from(member.id()?).ok());
        pids.filter_map(Usage::of_process).map(|usage| usage.cpu).sum()
    }

    /// Returns the highest peak memory of any member, in MiB.
    pub fn peak_mib(&self) -> f64 {
        let pids = self.members.iter().filter_map(|member| i32::try_from(member.id()?).ok());
        pids.filter_map(Usage::of_process).map(|usage| usage.peak_mib()).fold(0.0, f64::max)
    }

    /// Runs one load against the leader. Returns the statistics of the load, and the CPU time that all members together
    /// used per operation, in microseconds.
    pub async fn run(
        &self,
        load: &Load,
        connections: usize,
        put: bool,
        keys: usize,
        value_bytes: usize,
    ) -> anyhow::Result<(Stats, f64)> {
        let leader = self.leader().await?;
        let channels: Vec<Channel> = (0..connections.clamp(1, load.clients)).map(|_| leader.connect_lazy()).collect();
        let mut filler = KvClient::new(channels[0].clone());
        for number in 0..keys {
            filler.put(pb::PutRequest { key: key(number), value: vec![b'x'; value_bytes] }).await?;
        }
        let clients = (0..load.clients).map(|number| LoadClient {
            client: KvClient::new(channels[number % channels.len()].clone()),
            put,
            keys,
            value: vec![b'x'; value_bytes],
            number,
            stride: load.clients,
            count: 0,
        });
        let mut before = Duration::ZERO;
        let stats = load::run(load, clients.collect(), async || before = self.cpu()).await?;
        let cpu = self.cpu().saturating_sub(before).as_secs_f64() * 1e6 / stats.operations.max(1) as f64;
        Ok((stats, cpu))
    }
}

fn key(number: usize) -> Vec<u8> {
    format!("/registry/configmaps/default/key-{number:08}").into_bytes()
}

struct LoadClient {
    client: KvClient<Channel>,
    put: bool,
    keys: usize,
    value: Vec<u8>,
    number: usize,
    stride: usize,
    count: usize,
}

impl load::Client for LoadClient {
    async fn send(&mut self) -> anyhow::Result<()> {
        self.count += 1;
        let key = key((self.number + self.count * self.stride) % self.keys);
        if self.put {
            self.client.put(pb::PutRequest { key, value: self.value.clone() }).await?;
        } else {
            let reply = self.client.range(pb::RangeRequest { key, range_end: Vec::new() }).await?;
            anyhow::ensure!(reply.into_inner().kvs.len() == 1, "the key does not exist");
        }
        Ok(())
    }
}

/// A CA, and one certificate that all members and clients share.
pub struct Certificates {
    dir: PathBuf,
    ca: String,
    certificate: String,
    key: String,
}

impl Certificates {
    /// Creates the CA and the certificate in `dir`.
    pub fn create(dir: &Path) -> anyhow::Result<Self> {
        let authority = Authority::create(dir)?;
        let addresses = ["127.0.0.1".to_owned()];
        let subject = Subject { user: "etcd", group: "etcd", addresses: &addresses, server_name: None };
        authority.issue_to(dir, "etcd", &subject)?;
        let read = |name: &str| fs::read_to_string(dir.join(name));
        let ca = read("ca.crt")?;
        let certificate = read("etcd.crt")?;
        let key = read("etcd.key")?;
        Ok(Self { dir: dir.to_owned(), ca, certificate, key })
    }

    /// Returns etcd's TLS flags for client and peer connections.
    pub fn flags(&self) -> Vec<String> {
        let cert_flags = |prefix: &str| {
            [("cert-file", "etcd.crt"), ("key-file", "etcd.key"), ("trusted-ca-file", "ca.crt")]
                .map(|(flag, file)| format!("--{prefix}{flag}={}", self.dir.join(file).display()))
        };
        let auth_flags = ["--client-cert-auth", "--peer-client-cert-auth"].map(str::to_owned);
        cert_flags("").into_iter().chain(cert_flags("peer-")).chain(auth_flags).collect()
    }

    /// Returns the TLS configuration for a client.
    pub fn client_config(&self) -> ClientTlsConfig {
        let identity = Identity::from_pem(&self.certificate, &self.key);
        ClientTlsConfig::new().ca_certificate(Certificate::from_pem(&self.ca)).identity(identity)
    }
}
