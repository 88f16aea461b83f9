//! A complete apiserver, from start to clean shutdown: its Raft member, and its gRPC and REST services.

use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, bail};
use futures_util::{Stream, StreamExt, TryStreamExt, stream};
use squall_collections::CollectMap;
use squall_platform::is_simulated;
use squall_platform::net::TcpListener;
use squall_server::flags::{ApiserverFlags, TlsFlags};
use squall_server::identity::{self, Caller};
use squall_server::links::{LinkStream, can_clients_connect};
use squall_server::tls::{self, ServerConfig};
use squall_server::{Gateway, Work, accept_shared, direct, lean, ports};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::runtime::Handle;
use tokio_util::sync::CancellationToken;
use tonic::service::Routes;
use tonic::service::interceptor::InterceptedService;
use tonic::transport::server::Connected;
use tower::Layer;

use crate::admission::Range;
use crate::aggregation::monitor_availability;
use crate::conversion;
use crate::front::connections::{self, ServeContext};
use crate::front::fairness::Fairness;
use crate::front::panics::CatchPanicLayer;
use crate::front_proxy::FrontProxy;
use crate::grpc::{AccessService, AdminService, ObjectsService, masters_only, members_only, with_standard_services};
use crate::heavy::HeavyThread;
use crate::journal::Journal;
use crate::platform::{Clock, FaultyDisk, LocalNetwork};
use crate::raft::{self, LogLimits, Member, RaftService};
use crate::raft::{DataDirectory, Origin};
use crate::registry::Registry;
use crate::rest;
use crate::tokens::Tokens;

/// Time limit for a clean stop of the member. Open requests are served until then.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(2);
/// Heartbeat interval of the Raft leader, if no flag sets it.
const DEFAULT_HEARTBEAT: Duration = Duration::from_millis(100);
/// Minimum election timeout, if no flag sets it.
const DEFAULT_ELECTION_TIMEOUT: Duration = Duration::from_millis(250);

/// The configuration and parts of an apiserver. They are independent of the machine, so simulation tests can supply
/// their own.
pub struct ServerSetup {
    /// Name of the member, such as `apiserver-0`.
    pub name: String,
    /// The URL at which the member takes direct calls in a simulation.
    pub url: String,
    /// Raft configuration.
    pub member: raft::Config,
    /// Address range of services.
    pub service_range: Range,
    /// Source of object timestamps.
    pub clock: Clock,
    /// The cluster's CA (PEM), if there is one.
    pub ca: Option<String>,
    /// The maximum size of the journal (the on-disk record of all changes), in bytes. 0 disables the journal.
    pub journal_bytes: u64,
    /// Whether to reject all writes.
    pub read_only: bool,
    /// Whether to create only what kube-apiserver creates without controllers.
    pub bare: bool,
    /// The signing key for service account tokens, if configured.
    pub tokens: Option<Tokens>,
    /// The runtime for writes of large objects. With `None`, they run on the main thread.
    pub heavy: Option<Handle>,
}

/// Serves on this machine until `stopping` becomes true or raft stops.
pub fn serve(flags: ApiserverFlags, stopping: CancellationToken) -> Work {
    Box::pin(serve_locally(flags, stopping))
}

async fn serve_locally(flags: ApiserverFlags, stopping: CancellationToken) -> anyhow::Result<()> {
    let listener = listen(flags.listen)?;
    squall_server::faults::init(&flags.faults)?;
    // envtest runs etcd with `--unsafe-no-fsync`, and some suites depend on writes being that fast.
    let disk = FaultyDisk { is_temporary: flags.suite_listen.is_some() };
    let dir = DataDirectory::open(Arc::new(disk), &flags.data_dir, flags.id, origin(&flags))?;
    if flags.new_cluster {
        tracing::warn!(
            "remove --new-cluster from this command now: if this apiserver loses its disk and starts with that flag, \
             it founds a second cluster, whose writes are lost"
        );
    }
    let heartbeat = flags.heartbeat_ms.map_or(DEFAULT_HEARTBEAT, Duration::from_millis);
    let election = flags.election_ms.map_or(DEFAULT_ELECTION_TIMEOUT, Duration::from_millis);
    let member = raft::Config {
        id: flags.id,
        dir,
        initial_members: flags.founder.iter().map(|founder| (founder.id, founder.url.clone())).collect_map(),
        peers: flags.peer,
        network: Arc::new(LocalNetwork {
            members: tls::client(&flags.tls)?,
            kubelets: tls::kubelet_client(&flags.tls)?,
            gateway: Gateway::new(flags.gateway),
        }),
        link_port: flags.link_port,
        heartbeat,
        election: (election, election.saturating_mul(2)),
        log: LogLimits::default(),
        skips_log: lean::is_without_network_faults() && flags.founder.len() == 1,
    };
    let tls = tls::server(&flags.tls).context("loading the certificate")?;
    let shared = flags.shared_listen.zip(flags.handover);
    let suite = match flags.suite_listen.zip(flags.suite_certs) {
        Some((address, certificates)) => Some(bind_suite_listener(address, &certificates)?),
        None => None,
    };
    let draining = stopping.clone();
    let incoming = |registry: &Registry| {
        let registry = registry.clone();
        let is_healthy = move || registry.is_ready() && !draining.is_cancelled() && can_clients_connect();
        let shared = stream::iter(shared)
            .flat_map(move |(address, handover)| accept_shared(address, handover, is_healthy.clone()));
        let suite =
            stream::iter(suite).flat_map(|(listener, tls)| identity::incoming(identity::accepted(listener), tls));
        let accepted = stream::select(identity::accepted(listener), shared).map_ok(LinkStream::accepted);
        Box::pin(stream::select(identity::incoming(accepted, tls), suite))
    };
    let heavy = (!is_simulated()).then(HeavyThread::start).transpose()?;
    let setup = ServerSetup {
        heavy: heavy.as_ref().map(HeavyThread::handle),
        name: flags.name,
        url: format!("https://{}", flags.listen),
        member,
        service_range: Range::from_cidr(flags.service_cidr).map_err(anyhow::Error::msg)?,
        clock: squall_server::faults::now,
        ca: Some(tls::ca_text(&flags.tls)?),
        journal_bytes: flags.journal_mib.saturating_mul(1 << 20),
        read_only: flags.read_only,
        bare: flags.bare,
        tokens: flags.service_account_key.as_deref().map(read_key).transpose()?,
    };
    run(setup, incoming, stopping).await
}

/// Returns what the flags say about the data directory.
fn origin(flags: &ApiserverFlags) -> Origin {
    if flags.new_cluster {
        Origin::NewCluster
    } else if flags.join || flags.new_cluster_if_empty {
        Origin::New
    } else if flags.founder.is_empty() {
        Origin::Existing
    } else {
        Origin::ExistingFounder
    }
}

/// Opens an additional listener for an external test suite. The suite uses its own certificates, which come from a
/// different CA than the cluster's.
fn bind_suite_listener(address: SocketAddr, certificates: &Path) -> anyhow::Result<(TcpListener, ServerConfig)> {
    let file = |name| certificates.join(name);
    let files = TlsFlags { ca: file("ca.crt"), cert: file("server.crt"), key: file("server.key") };
    let tls = tls::server(&files).context("loading the certificate for the suite")?;
    Ok((listen(address)?, tls))
}

fn listen(address: SocketAddr) -> anyhow::Result<TcpListener> {
    ports::listen(address).with_context(|| format!("listening on {address}"))
}

fn read_key(path: &Path) -> anyhow::Result<Tokens> {
    Tokens::from_key(&tls::key_der(path)?).with_context(|| format!("loading the key {}", path.display()))
}

/// Serves all incoming connections, over gRPC and HTTP.
pub async fn run<I, C, E>(
    setup: ServerSetup,
    incoming: impl FnOnce(&Registry) -> I,
    stopping: CancellationToken,
) -> anyhow::Result<()>
where
    I: Stream<Item = Result<C, E>> + Send,
    C: AsyncRead + AsyncWrite + Connected<ConnectInfo = Caller> + Unpin + Send + 'static,
    E: Into<Box<dyn std::error::Error + Send + Sync>>,
{
    let network = setup.member.network.clone();
    let journal_dir = setup.member.dir.path().join("journal");
    let member = Member::start(setup.member).await?;
    let start_journal = || Journal::start(member.view().clone(), journal_dir, setup.journal_bytes).map(Arc::new);
    let journal = (setup.journal_bytes > 0).then(start_journal).transpose().context("starting the journal")?;
    tracing::info!(name = setup.name, "serving");
    let ServerSetup { service_range, clock, ca, tokens, .. } = setup;
    // The objects of a simulation that must repeat exactly cannot depend on a key that is not seeded.
    let front_proxy = tokens.as_ref().filter(|_| !squall_platform::is_seeded()).map(FrontProxy::derive).transpose();
    let registry = Registry::new(member.clone(), network, service_range, clock, ca)
        .with_journal(journal)
        .with_converter(conversion::converter)
        .read_only(setup.read_only)
        .bare(setup.bare)
        .with_heavy_thread(setup.heavy)
        .with_front_proxy(front_proxy.context("creating the client certificate for extension apiservers")?)
        .with_tokens(tokens);
    let routes = Routes::from(with_standard_services(rest::router(registry.clone()), registry.clone()))
        .add_service(InterceptedService::new(RaftService::server(member.clone()), members_only))
        .add_service(ObjectsService::server(registry.clone()))
        .add_service(AccessService::server(registry.clone()))
        .add_service(InterceptedService::new(AdminService::server(setup.name, registry.clone()), masters_only));
    let service = CatchPanicLayer { panics: member.metrics().panics.clone() }.layer(routes.prepare());
    let context = ServeContext { service, fairness: Fairness::default(), registry: registry.clone() };
    let direct_context = context.clone();
    let direct_objects = direct::serve_objects(setup.url.clone(), Arc::new(ObjectsService::new(registry.clone())));
    let direct_calls = direct::serve(setup.url, move |caller, request| {
        connections::handle_request(direct_context.clone(), caller, request)
    });
    let connections = connections::serve(incoming(&registry), context);
    let server = async {
        tokio::select! {
            () = connections => {}
            never = direct_calls => match never {},
            never = direct_objects => match never {},
        }
    };
    tokio::pin!(server);
    tokio::select! {
        () = &mut server => return Ok(()),
        reason = member.stopped() => bail!(reason),
        never = registry.run_background_tasks() => match never {},
        never = monitor_availability(&registry) => match never {},
        () = stopping.cancelled() => {}
    }
    // Keep serving requests until leadership is handed over, then stop. Do not wait for open watches, which never end
    // by themselves.
    tokio::select! {
        () = &mut server => Ok(()),
        stopped = tokio::time::timeout(DRAIN_TIMEOUT, member.stop()) => stopped.context("stopping the member"),
    }
}
