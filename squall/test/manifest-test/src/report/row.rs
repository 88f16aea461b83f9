//! The rows of a workload's table, one for each check. A row counts the requests on new connections. Each additional
//! client, such as one that keeps its connection open, gets a sub-row.

use schemars::JsonSchema;
use serde::Serialize;

use crate::check::Check;
use crate::observation::{Cause, ClientKind, Evidence};

/// What happened to a workload in a check. If the check ran with several random seeds, the numbers are those of the
/// worst run.
#[derive(Debug, Clone, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Row {
    /// The check.
    #[serde(rename = "question")]
    pub check: Check,
    /// The title of the check.
    pub title: &'static str,
    /// The number of requests.
    pub requests: usize,
    /// The number of failed requests.
    pub lost: usize,
    /// The number of requests per second.
    pub rate: u32,
    /// The longest time in which every request failed, in seconds.
    pub outage_seconds: f64,
    /// Whether an upgrade or a rollback left the workload down. The outage then outlasts the check.
    pub stays_down: bool,
    /// The number of seeds that the check ran with.
    pub seeds: usize,
    /// The number of seeds with which a request failed or something did not finish.
    pub failed_seeds: usize,
    /// What went wrong; empty if nothing did.
    pub why: String,
    /// Whether the check exposed an error that `squall.yaml` does not ignore.
    pub is_bad: bool,
    /// The run that contains the check, and the check's start and end in that run.
    pub evidence: Evidence,
    /// The causes of the failed requests.
    pub causes: Vec<Cause>,
    /// What happened to the additional clients. The other numbers of the row do not include their requests.
    pub clients: Vec<ClientRow>,
}

/// What happened to an additional client, such as one that keeps its connection open. The main client opens a new
/// connection for each request.
#[derive(Debug, Clone, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ClientRow {
    /// The kind of client.
    pub client: ClientKind,
    /// The protocol that the client spoke.
    pub protocol: String,
    /// The number of requests.
    pub requests: usize,
    /// The number of failed requests.
    pub lost: usize,
    /// The number of failures that the server could have prevented. This excludes requests that reused an idle
    /// connection just as the server closed it.
    pub avoidable: usize,
    /// What went wrong; empty if nothing did.
    pub why: &'static str,
    /// The causes of the failed requests.
    pub causes: Vec<Cause>,
}

impl Row {
    /// Whether a request failed. For the additional clients, only avoidable failures count.
    #[must_use]
    pub fn has_losses(&self) -> bool {
        self.lost > 0 || self.clients.iter().any(|client| client.avoidable > 0)
    }

    /// Summarizes the row's failed requests in a few words.
    pub(super) fn brief(&self) -> String {
        let client = self.clients.iter().filter(|_| self.lost == 0).max_by_key(|client| client.avoidable);
        match client {
            Some(client) => format!("{} ({})", client.impact(), client.title()),
            None => self.outage().unwrap_or_else(|| self.losses()),
        }
    }

    /// Describes the failed requests, such as `12 of 840 requests (1.4%) at 10/s`.
    pub(super) fn losses(&self) -> String {
        let permille = (self.lost * 1_000).div_ceil(self.requests.max(1));
        match self.lost {
            _ if self.requests == 0 => "-".to_owned(),
            0 => format!("0 of {} requests at {}/s", self.requests, self.rate),
            lost => format!(
                "{lost} of {} requests ({}.{}%) at {}/s",
                self.requests,
                permille / 10,
                permille % 10,
                self.rate
            ),
        }
    }

    /// Describes the outage, such as `12 s outage`; `None` if there was none.
    pub(super) fn outage(&self) -> Option<String> {
        if self.stays_down {
            return Some("lasting outage".to_owned());
        }
        let decimals = usize::from(self.outage_seconds < 10.0);
        (self.outage_seconds > 0.0).then(|| format!("{:.decimals$} s outage", self.outage_seconds))
    }

    /// Describes the failed requests, the outage, and the number of seeds with which the check failed.
    pub(super) fn impact(&self) -> String {
        let has_seeds = self.seeds > 1 && self.failed_seeds > 0;
        let seeds = has_seeds.then(|| format!("{} of {} seeds", self.failed_seeds, self.seeds));
        [self.losses()].into_iter().chain(self.outage()).chain(seeds).collect::<Vec<_>>().join(", ")
    }
}

impl ClientRow {
    /// Returns the title of the sub-row.
    pub(super) const fn title(&self) -> &'static str {
        match self.client {
            ClientKind::Edge => "through the edge",
            client @ (ClientKind::Kept | ClientKind::Long | ClientKind::Stream) => client.title(),
        }
    }

    /// Describes the failed requests, such as `2 of 240 requests`.
    pub(super) fn impact(&self) -> String {
        if self.requests == 0 { "-".to_owned() } else { format!("{} of {} requests", self.lost, self.requests) }
    }
}
