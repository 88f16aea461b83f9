//! Resolves `--at` to a point in the cluster's history. The value is a revision, a time, or a duration such as `30s`,
//! which means 30 seconds ago.

use jiff::{SignedDuration, Timestamp};
use squall_client::Client;
use squall_journal::Step;

use crate::failure::Failure;

/// A revision and the time at which it was written.
#[derive(Debug, Clone, Copy)]
pub struct PointInTime {
    pub revision: u64,
    pub time: Timestamp,
}

enum Spec {
    Revision(u64),
    Time(Timestamp),
}

fn parse(text: &str, now: Timestamp) -> Option<Spec> {
    if let Ok(revision) = text.parse() {
        // Revisions start at 1.
        return Some(Spec::Revision(revision)).filter(|_| revision > 0);
    }
    if let Ok(time) = text.parse() {
        return Some(Spec::Time(time));
    }
    let ago = squall_api::duration::parse(text).ok().and_then(|ago| SignedDuration::try_from(ago).ok())?;
    now.checked_sub(ago).ok().map(Spec::Time)
}

/// Resolves `text` using the journal, in which the apiservers record every change.
pub async fn find(client: &Client, text: &str) -> Result<PointInTime, Failure> {
    let invalid = || {
        Failure::error(format!(
            "invalid --at value {text:?}: use a revision, a time (RFC 3339), or a duration ago, like 30s"
        ))
    };
    let spec = parse(text, squall_platform::time::now()).ok_or_else(invalid)?;
    let mut journal = client.journal(if let Spec::Revision(revision) = spec { revision } else { 0 }, false);
    let mut last = None;
    while let Some(step) = journal.next().await? {
        let Step::Changed(change) = step else { continue };
        let time = Timestamp::from_millisecond(change.author.time_ms).map_err(anyhow::Error::from)?;
        let found = PointInTime { revision: change.revision, time };
        match spec {
            Spec::Revision(revision) if change.revision >= revision => return Ok(PointInTime { revision, time }),
            // The apiservers' clocks can differ slightly, so the times may not be in order. Stop at the first change
            // that is too new, and use the revision before it.
            Spec::Time(spec) if time > spec => break,
            _ => last = Some(found),
        }
    }
    match (spec, last) {
        // The revision exists although no change was read. It is the revision at which a journal file starts, and
        // nothing has changed since.
        (Spec::Revision(revision), _) if journal.player().revision() == Some(revision) => {
            Ok(PointInTime { revision, time: squall_platform::time::now() })
        }
        (Spec::Time(_), Some(last)) => Ok(last),
        (Spec::Revision(revision), last) => {
            let newest = last.map_or(0, |last| last.revision);
            Err(Failure::error(format!("revision {revision} does not exist yet: the latest is {newest}")))
        }
        (Spec::Time(_), None) => Err(Failure::error(format!("the journal starts after {text}"))),
    }
}
