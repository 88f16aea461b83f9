//! The link faults whose ends are pods. Each connection is handled by the process that opens it: a runtime for its
//! containers and its Service proxy, a kubelet for its probes, and likewise an edge or a load.

use std::net::IpAddr;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::Mutex;
use squall_platform::process::ProcessLocal;
use squall_proto::squall::faults::v1::{LinkFault, Receipt};

use super::lane::Lanes;
use super::table::{LinkTable, receipt};

/// The source of a connection that no pod has opened.
const NOT_A_POD: &str = "host";

static LINKS: ProcessLocal<PodLinks> = ProcessLocal::new(PodLinks::default);

/// The faults between pods that this process applies.
#[derive(Default)]
pub struct PodLinks {
    /// Counts the changes of the faults, so that a connection needs no lock to see that there was none.
    generation: AtomicU64,
    table: Mutex<LinkTable>,
}

/// Returns whether datagrams can pass in both directions between two pods.
#[must_use]
pub fn is_pod_link_open(from: IpAddr, to: IpAddr) -> bool {
    LINKS.faulty_lanes(Some(from), to).is_none_or(|lanes| lanes.is_open())
}

impl PodLinks {
    pub fn of_process() -> &'static Self {
        &LINKS
    }

    /// Returns 0 until the first fault.
    pub fn generation(&self) -> u64 {
        self.generation.load(Ordering::Acquire)
    }

    /// Activates, replaces or ends a fault.
    pub fn set(&self, name: &str, fault: Option<LinkFault>) {
        match fault {
            Some(fault) => {
                self.table.lock().insert(name, fault);
                self.generation.fetch_add(1, Ordering::Release);
            }
            None => drop(self.table.lock().remove(name)),
        }
    }

    pub fn receipt(&self, name: &str) -> Option<Receipt> {
        self.table.lock().faults().find(|(known, ..)| *known == name).map(|(.., effects)| receipt(&[effects]))
    }

    /// Returns the lanes of a connection if a fault affects them.
    pub fn faulty_lanes(&self, from: Option<IpAddr>, to: IpAddr) -> Option<Lanes> {
        if self.generation() == 0 {
            return None;
        }
        let (from, to) = (from.map_or_else(|| NOT_A_POD.to_owned(), |pod| pod.to_string()), to.to_string());
        let mut table = self.table.lock();
        table.is_faulty(&from, &to).then(|| table.lanes(&from, &to))
    }
}
