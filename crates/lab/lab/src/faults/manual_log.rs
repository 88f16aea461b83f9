//! Records when the faults that a user injects by hand start and end, so that a verdict can name them as causes.

use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::Context;
use serde::{Deserialize, Serialize};
use squall_cluster::{MemberName, ProcessState};
use squall_platform::time;
use squall_referee::evidence::{FaultRecord, Harm, Receipt};

use super::harm::process_harm;
use super::manual::base_name;
use super::{Active, Fault};

/// The log in the directory of a cluster, with one event per line.
pub struct FaultLog(PathBuf);

/// A fault in the log.
pub struct LoggedFault {
    /// The name under which the members know the fault.
    pub id: String,
    /// An active fault ends at [`Duration::MAX`].
    pub record: FaultRecord,
    /// Whether healing must restore the images of pods.
    pub replaces_images: bool,
    /// The victims that have not come back one by one.
    remaining: Vec<String>,
}

/// Times are in milliseconds since 1970.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase", rename_all_fields = "camelCase")]
enum Event {
    Started {
        at: i64,
        id: String,
        text: String,
        victims: Vec<String>,
        harm: Harm,
        replaces_images: bool,
    },
    /// Ends the fault with this ID, or the faults of the member with this name. Without an ID, ends all faults.
    Ended {
        at: i64,
        id: Option<String>,
        receipt: Option<Receipt>,
    },
    /// All victims that a fault has had.
    Summary {
        id: String,
        victims: Vec<String>,
        harm: Harm,
    },
}

impl LoggedFault {
    /// Returns whether the fault has not been healed.
    #[must_use]
    pub fn is_active(&self) -> bool {
        self.record.to == Duration::MAX
    }

    fn end(&mut self, at: Duration, id: Option<&String>, receipt: Option<&Receipt>) {
        let has_ended = match id {
            // Images stay replaced through a restart.
            None => !self.replaces_images,
            Some(id) => {
                *id == self.id
                    || self.remaining.extract_if(.., |victim| victim == id).count() > 0 && self.remaining.is_empty()
            }
        };
        if has_ended {
            self.record.to = at;
            self.record.receipt = receipt.cloned().unwrap_or_else(|| confirmed(self.record.victims.join(", ")));
        }
    }
}

impl FaultLog {
    /// Returns the log of the cluster in a directory.
    #[must_use]
    pub fn of(cluster_dir: &Path) -> Self {
        Self(cluster_dir.join("logs/faults.jsonl"))
    }

    /// Records that a fault was injected.
    pub fn started(&self, id: &str, fault: &Fault, active: &Active) -> anyhow::Result<()> {
        let at = now().saturating_sub(active.since().elapsed().as_millis().try_into().unwrap_or(0));
        self.append(&Event::Started {
            at,
            id: id.to_owned(),
            replaces_images: matches!(fault, Fault::Fail(_)),
            text: fault.to_string(),
            victims: active.victims(),
            harm: active.harm(),
        })
    }

    /// Records that a command has put one of `all` members into a state.
    pub fn member_changed(
        &self,
        member: MemberName,
        state: ProcessState,
        text: String,
        all: &[MemberName],
    ) -> anyhow::Result<()> {
        let name = member.to_string();
        let harm = match state {
            ProcessState::Running => return self.ended(&name, None),
            ProcessState::Paused => process_harm(Harm::Stalls, &[member], all),
            ProcessState::Stopped => process_harm(Harm::Stops, &[member], all),
        };
        self.append(&Event::Started {
            at: now(),
            victims: vec![name.clone()],
            id: name,
            text,
            harm,
            replaces_images: false,
        })
    }

    /// Records that a fault or a member was healed.
    pub fn ended(&self, id: &str, receipt: Option<Receipt>) -> anyhow::Result<()> {
        self.append(&Event::Ended { at: now(), id: Some(id.to_owned()), receipt })
    }

    /// Records the end of a fault with all victims that it has had, even if another process has healed it.
    pub fn summarize(&self, id: &str, victims: Vec<String>, harm: Harm, receipt: Receipt) -> anyhow::Result<()> {
        self.ended(id, Some(receipt))?;
        self.append(&Event::Summary { id: id.to_owned(), victims, harm })
    }

    /// Records that the whole cluster has started, which ends the earlier faults.
    pub fn cluster_started(&self) -> anyhow::Result<()> {
        self.append(&Event::Ended { at: now(), id: None, receipt: None })
    }

    /// Returns the faults in the order of their injection, timed from `start_ms`.
    pub fn read(&self, start_ms: i64) -> anyhow::Result<Vec<LoggedFault>> {
        let text = match std::fs::read_to_string(&self.0) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => String::new(),
            read => read.with_context(|| format!("reading {}", self.0.display()))?,
        };
        let relative = |at: i64| Duration::from_millis(at.saturating_sub(start_ms).try_into().unwrap_or(0));
        let mut faults: Vec<LoggedFault> = Vec::new();
        // The last line may still be incomplete.
        for line in text.split_inclusive('\n').filter(|line| line.ends_with('\n')) {
            match serde_json::from_str(line).with_context(|| format!("{} is damaged; delete it", self.0.display()))? {
                Event::Started { at, id, text, victims, harm, replaces_images } => {
                    let (name, remaining, receipt) =
                        (base_name(&id).to_owned(), victims.clone(), confirmed("not healed".to_owned()));
                    let record = FaultRecord {
                        arm: String::new(),
                        name,
                        text,
                        victims,
                        from: relative(at),
                        to: Duration::MAX,
                        receipt,
                        harm,
                    };
                    faults.push(LoggedFault { id, record, replaces_images, remaining });
                }
                Event::Ended { at, id, receipt } => {
                    for fault in faults.iter_mut().filter(|fault| fault.is_active()) {
                        fault.end(relative(at), id.as_ref(), receipt.as_ref());
                    }
                }
                Event::Summary { id, victims, harm } => {
                    if let Some(LoggedFault { record, .. }) = faults.iter_mut().rfind(|fault| fault.id == id) {
                        (record.victims, record.harm) = (victims, harm);
                    }
                }
            }
        }
        Ok(faults)
    }

    fn append(&self, event: &Event) -> anyhow::Result<()> {
        let line = serde_json::to_string(event)? + "\n";
        let file = std::fs::OpenOptions::new().create(true).append(true).open(&self.0);
        file.and_then(|mut file| file.write_all(line.as_bytes()))
            .with_context(|| format!("writing {}", self.0.display()))
    }
}

fn now() -> i64 {
    time::now().as_millisecond()
}

fn confirmed(text: String) -> Receipt {
    Receipt { took_effect: true, failed: false, text }
}
