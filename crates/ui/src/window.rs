//! The web UI of a running cluster.

use std::net::SocketAddr;
use std::sync::Arc;

use anyhow::ensure;
use squall_cluster::Cluster;
use tokio::net::TcpListener;
use tokio::sync::{Notify, Semaphore, mpsc, watch};

use crate::door::Door;
use crate::film::{Film, MOST};
use crate::hands::{Hands, Senses};
use crate::sentence::keep_asking;
use crate::server::{Page, bind, serve};
use crate::surroundings::{Answers, Surroundings, keep_looking};

/// The maximum number of queued actions.
const WAITING: usize = 16;
/// The maximum number of concurrent read-only browsers.
const WATCHERS: usize = 64;

/// The web UI of a cluster. It is bound to a port, and starts serving with [`Self::serve`].
pub struct Window {
    listener: TcpListener,
    /// The listener for read-only viewers on other machines.
    shared: Option<TcpListener>,
    /// The address in the read-only link.
    watched: SocketAddr,
    door: Door,
    cluster: Cluster,
}

impl Window {
    /// Binds a port on the loopback interface. Port 0 selects any free port.
    pub async fn open(cluster: Cluster, port: u16) -> anyhow::Result<Self> {
        let listener = bind(SocketAddr::from(([127, 0, 0, 1], port))).await?;
        let watched = listener.local_addr()?;
        Ok(Self { listener, shared: None, watched, door: Door::of(&watched.to_string()), cluster })
    }

    /// Also serves the read-only view at `address`, and returns its link.
    pub async fn share(&mut self, address: SocketAddr) -> anyhow::Result<String> {
        ensure!(
            !address.ip().is_unspecified(),
            "cannot link to {address}: specify the address at which others can reach this machine"
        );
        self.watched = self.shared.insert(bind(address).await?).local_addr()?;
        Ok(self.gallery())
    }

    /// Returns the single-use link for the first browser.
    #[must_use]
    pub fn link(&self) -> String {
        self.door.link()
    }

    fn gallery(&self) -> String {
        format!("http://{}{}", self.watched, self.door.gallery())
    }

    /// Serves the UI. Each time a link is used, calls `opened` with the next link. Returns only on error.
    pub async fn serve(self, opened: impl Fn(&str) + Send + Sync + 'static) -> anyhow::Result<()> {
        let (client, folder, gallery) = (self.cluster.client()?, self.cluster.folder().to_owned(), self.gallery());
        let (shown, around) = watch::channel(Surroundings::default());
        let (seen, processes) = watch::channel(Surroundings::default());
        let (answered, answers) = watch::channel(Answers::default());
        let ((ask, asked), acted) = (mpsc::channel(WAITING), Notify::new());
        let page = Arc::new(Page {
            door: self.door,
            gallery,
            watchers: Arc::new(Semaphore::new(WATCHERS)),
            film: Arc::new(Film::of_size(MOST)),
            history: parking_lot::Mutex::default(),
            around,
            hands: ask,
            client: client.clone(),
            opened: Box::new(opened),
        });
        let (film, history) = (&*page.film, &page.history);
        let hands = Hands::of(self.cluster, Senses { film, history, processes, acted: &acted, answers })?;
        tokio::select! {
            served = serve(self.listener, self.shared, page.clone()) => served,
            error = film.follow(client.journal(0, true)) => Err(error.into()),
            () = keep_looking(&folder, &client, &seen, &acted) => Ok(()),
            () = keep_asking(film, &client, &answered) => Ok(()),
            () = hands.work(asked, &shown) => Ok(()),
        }
    }
}
