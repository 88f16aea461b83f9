//! The requests of an earlier run. They are stored next to its journal, which has only the changes of objects.

use std::fs;
use std::path::Path;

use anyhow::Context;
use serde::{Deserialize, Serialize};

use crate::environment::{Environment, Load};
use crate::history::History;
use crate::load::{Backends, PERIOD};
use crate::marks::MarkKind;
use crate::timeline::Timeline;

const FILE: &str = "requests.json";

/// The requests to one Service. Times are in Unix milliseconds.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct RecordedLoad {
    /// The Service: `namespace/name`.
    pub service: String,
    /// The time of each request, and why it failed if it did.
    pub requests: Vec<(i64, Option<String>)>,
    /// The revision at which the failure is at its worst.
    pub failure_revision: u64,
    /// The time to show with that revision. Requests may fail long after the last write.
    pub failure_time: i64,
    /// The last revision that was written while requests were sent.
    pub last_revision: u64,
}

impl RecordedLoad {
    /// Stores the requests in the directory of a journal.
    pub fn write(&self, journal: &Path) -> anyhow::Result<()> {
        let path = journal.join(FILE);
        fs::write(&path, serde_json::to_vec(self)?).with_context(|| format!("writing {}", path.display()))
    }

    /// Reads the requests that belong to a journal, if there are any.
    pub fn read(journal: &Path) -> anyhow::Result<Option<Self>> {
        let path = journal.join(FILE);
        let read = || {
            let load: Self = serde_json::from_slice(&squall_client::files::bytes(&path)?)?;
            for (time, _) in &load.requests {
                jiff::Timestamp::from_millisecond(*time)?;
            }
            anyhow::Ok(load)
        };
        let context = || format!("reading {} (remove it to see the journal without requests)", path.display());
        path.exists().then(read).transpose().with_context(context)
    }

    /// Counts the requests as if they were sent while the timeline grew, and marks where they start to fail.
    pub(crate) async fn into_history(mut self, timeline: &Timeline) -> History {
        timeline.wait_for_revision(self.last_revision).await;
        self.requests.sort();
        let mut history = History::default();
        if let Some((first, _)) = self.requests.first() {
            let load = Some(Load { service: self.service.clone(), is_replayed: true, ..Load::default() });
            history.record(timeline.estimate(*first), &Environment { load, ..Environment::default() });
        }
        for period in self.requests.chunk_by(|(one, _), (next, _)| one / PERIOD == next / PERIOD) {
            let records = period
                .iter()
                .flat_map(|(time, error)| [(*time, None), (*time, Some((error.clone().map_or(Ok(()), Err), None)))]);
            let outage = timeline.with_revision(timeline.estimate(period[0].0).revision, |view, _| {
                history.count(records.collect(), &Backends::of(view, &self.service), None)
            });
            outage.into_iter().for_each(|time| timeline.mark(timeline.estimate(time), MarkKind::Failures));
        }
        history
    }
}
