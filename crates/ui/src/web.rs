//! The web UI of a running cluster.

use std::net::SocketAddr;
use std::sync::Arc;

use anyhow::ensure;
use parking_lot::Mutex;
use squall_cluster::Cluster;
use squall_why::ContainerOutput;
use tokio::net::TcpListener;
use tokio::sync::{Notify, Semaphore, mpsc, watch};

use crate::actions::perform_actions;
use crate::auth::Auth;
use crate::commands::Commands;
use crate::environment::{Environment, Explanations};
use crate::lesson;
use crate::marks::Stamp;
use crate::member_poller::poll_members;
use crate::present::Present;
use crate::recorded_load::RecordedLoad;
use crate::server::{AppState, bind, serve};
use crate::stalled::explain_stalled;
use crate::timeline::{DEFAULT_MAX_BYTES, Timeline};

/// The maximum number of queued actions.
const MAX_QUEUED_ACTIONS: usize = 16;
/// The maximum number of concurrent read-only browsers.
const MAX_READ_ONLY_VIEWERS: usize = 64;

/// The web UI of a cluster. It is bound to a port, and starts serving with [`Self::serve`].
pub struct Ui {
    listener: TcpListener,
    /// The listener for read-only viewers on other machines.
    shared: Option<TcpListener>,
    /// The address in the read-only link.
    read_only_address: SocketAddr,
    auth: Auth,
    cluster: Cluster,
    recorded: Option<RecordedLoad>,
    container_output: ContainerOutput,
}

impl Ui {
    /// Binds a port on the loopback interface. Port 0 selects any free port.
    pub async fn open(cluster: Cluster, port: u16) -> anyhow::Result<Self> {
        let listener = bind(SocketAddr::from(([127, 0, 0, 1], port))).await?;
        let read_only_address = listener.local_addr()?;
        Ok(Self {
            listener,
            shared: None,
            read_only_address,
            auth: Auth::new(&read_only_address.to_string()),
            cluster,
            recorded: None,
            container_output: ContainerOutput::Recognized,
        })
    }

    /// Shows the requests of the run whose journal the cluster replays.
    #[must_use]
    pub fn with_requests(self, recorded: Option<RecordedLoad>) -> Self {
        Self { recorded, ..self }
    }

    /// Sets how much of a container's own text the page shows. The read-only view never shows any.
    #[must_use]
    pub fn showing(self, container_output: ContainerOutput) -> Self {
        Self { container_output, ..self }
    }

    /// Also serves the read-only view at `address`, and returns its link.
    pub async fn share(&mut self, address: SocketAddr) -> anyhow::Result<String> {
        ensure!(
            !address.ip().is_unspecified(),
            "cannot link to {address}: specify the address at which others can reach this machine"
        );
        self.read_only_address = self.shared.insert(bind(address).await?).local_addr()?;
        Ok(self.read_only_link())
    }

    /// Returns the single-use link for the first browser.
    #[must_use]
    pub fn link(&self) -> String {
        self.auth.link()
    }

    fn read_only_link(&self) -> String {
        format!("http://{}{}", self.read_only_address, self.auth.read_only_path())
    }

    /// Serves the UI. Each time a link is used, calls `opened` with the next link. Returns only on error.
    pub async fn serve(self, opened: impl Fn(&str) + Send + Sync + 'static) -> anyhow::Result<()> {
        let client = self.cluster.client()?;
        let dir = self.cluster.dir().to_owned();
        let read_only_link = self.read_only_link();
        let (env_sender, env) = watch::channel(Environment::default());
        let (processes_sender, processes) = watch::channel(Environment::default());
        let (explanations_sender, explanations) = watch::channel(Explanations::default());
        let (actions, requests) = mpsc::channel(MAX_QUEUED_ACTIONS);
        let poll_now = Notify::new();
        let state = Arc::new(AppState {
            auth: self.auth,
            read_only_link,
            read_only_permits: Arc::new(Semaphore::new(MAX_READ_ONLY_VIEWERS)),
            timeline: Arc::new(Timeline::with_max_bytes(DEFAULT_MAX_BYTES)),
            history: Arc::default(),
            env,
            actions,
            client: client.clone(),
            container_output: self.container_output,
            on_link_used: Box::new(opened),
        });
        let timeline = &*state.timeline;
        let history = &*state.history;
        // The apiserver of a replay took no part in the run that it shows.
        if !self.cluster.options().read_only {
            history.lock().members = self.cluster.members();
        }
        let present = Present {
            cluster: &self.cluster,
            timeline,
            history,
            processes,
            poll_now: &poll_now,
            explanations,
            commands: Mutex::new(Commands::with(&lesson::files())?),
            load: Mutex::default(),
            lesson: Mutex::default(),
            changed: Notify::new(),
        };
        let following = async {
            let error = timeline.follow(client.journal(0, true)).await;
            if self.cluster.check_present().is_err() {
                // The page goes on, to say that its cluster was removed.
                std::future::pending::<()>().await;
            }
            error
        };
        let serving = async {
            if let Some(recorded) = self.recorded {
                history.lock().failure =
                    Some(Stamp { revision: recorded.failure_revision, time: recorded.failure_time });
                let replayed = recorded.into_history(timeline).await;
                history.lock().replayed = Some(Box::new(replayed));
            }
            serve(self.listener, self.shared, state.clone()).await
        };
        tokio::select! {
            served = serving => served,
            error = following => Err(error.into()),
            () = poll_members(&dir, &client, &processes_sender, &poll_now) => Ok(()),
            () = explain_stalled(timeline, &client, state.container_output, &explanations_sender) => Ok(()),
            () = present.publish(&env_sender) => Ok(()),
            () = perform_actions(&present, &client, requests) => Ok(()),
        }
    }
}
