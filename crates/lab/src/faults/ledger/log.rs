//! The file of the ledger. Each line is the whole state of one entry at one point, so the file also tells the past.

use std::collections::BTreeMap;
use std::io::{self, Write};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use anyhow::Context;
use serde::{Deserialize, Serialize};
use squall_cluster::MemberName;
use squall_referee::evidence::{Harm, Receipt};

use super::entry::{Entry, Mechanism, Nature};
use super::parts::base_name;
use super::state::State;

/// The contents of the file.
#[derive(Default)]
pub struct Log {
    /// The entries, by ID.
    pub entries: BTreeMap<u64, Entry>,
    /// Every state that an entry has had, oldest first.
    pub versions: Vec<(Written, Entry)>,
    /// The number of lines that could not be read, as after a full disk.
    pub damaged_lines: usize,
}

/// When a line was written.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize)]
pub struct Written {
    /// The time in milliseconds since 1970, by a clock that no fault skews.
    pub time: i64,
    /// The revision of the store, if an apiserver told it.
    pub revision: Option<u64>,
}

#[derive(Serialize, Deserialize)]
struct Stored {
    #[serde(flatten)]
    entry: Entry,
    /// Earlier releases stored neither this nor the entry's nature.
    written: Option<Written>,
}

/// Earlier releases wrote the lines other than `Entry`. Their `id` is a key, or the name of a member.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase", rename_all_fields = "camelCase")]
enum Line {
    Entry(Box<Stored>),
    Started {
        at: i64,
        id: String,
        text: String,
        victims: Vec<String>,
        harm: Harm,
        replaces_images: bool,
    },
    /// Without an ID, the whole cluster has started.
    Ended {
        at: i64,
        id: Option<String>,
        receipt: Option<Receipt>,
    },
    Summary {
        id: String,
        victims: Vec<String>,
        harm: Harm,
    },
}

impl Log {
    /// Returns the path of the file in the directory of a cluster.
    #[must_use]
    pub fn path(cluster_dir: &Path) -> PathBuf {
        cluster_dir.join("logs/faults.jsonl")
    }

    /// Reads the file. A missing file has no entries.
    pub fn read(cluster_dir: &Path) -> anyhow::Result<Self> {
        let path = Self::path(cluster_dir);
        match squall_server::files::large_bytes(&path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Self::default()),
            read => Ok(Self::parse(&read.with_context(|| format!("reading {}", path.display()))?)),
        }
    }

    /// Returns the entries that have not ended, oldest first.
    #[must_use]
    pub fn open(&self) -> Vec<Entry> {
        self.entries.values().filter(|entry| entry.state.is_open()).cloned().collect()
    }

    /// Returns an ID that no entry has had. An entry on a damaged line had one too.
    pub(super) fn next_id(&self) -> u64 {
        let last = self.entries.last_key_value().map_or(0, |(id, _)| *id);
        last.saturating_add(self.damaged_lines as u64).saturating_add(1)
    }

    pub(super) fn append(cluster_dir: &Path, entry: &Entry, written: Written) -> anyhow::Result<()> {
        let stored = Stored { entry: entry.clone(), written: Some(written) };
        let line = serde_json::to_string(&Line::Entry(Box::new(stored)))?;
        let path = Self::path(cluster_dir);
        let append = || {
            let mut file = std::fs::OpenOptions::new().create(true).read(true).append(true).open(&path)?;
            let mut last = [b'\n'];
            file.read_at(&mut last, file.metadata()?.len().saturating_sub(1))?;
            let separator = if last == [b'\n'] { "" } else { "\n" };
            file.write_all(format!("{separator}{line}\n").as_bytes())
        };
        append().with_context(|| format!("writing {}", path.display()))
    }

    fn parse(bytes: &[u8]) -> Self {
        let mut log = Self::default();
        // The last line may still be incomplete.
        for line in bytes.split_inclusive(|byte| *byte == b'\n').filter(|line| line.ends_with(b"\n")) {
            match serde_json::from_slice(line) {
                Ok(line) => log.apply(line),
                Err(_) => log.damaged_lines += 1,
            }
        }
        log
    }

    fn apply(&mut self, line: Line) {
        match line {
            Line::Entry(stored) => match *stored {
                Stored { entry, written: Some(written) } => self.insert(written, entry),
                Stored { entry, written: None } => self.migrate(entry),
            },
            Line::Started { at, id: key, text, victims, harm, replaces_images } => {
                let verb = text.split(' ').next().unwrap_or_default();
                let mechanism = match harm {
                    _ if replaces_images => Mechanism::Images,
                    Harm::Pods(_) => Mechanism::Pods,
                    _ if verb == key || ["kill", "terminate", "pause", "restart"].contains(&verb) => Mechanism::Signal,
                    _ => Mechanism::Members,
                };
                let members = victims.iter().filter_map(|victim| victim.parse().ok()).collect();
                // A restart was over at once, but its end was not recorded.
                let state = State::Active { from: at, until: None };
                let state = if verb == "restart" { state.ended(at) } else { state };
                let (id, name) = (self.next_id(), base_name(&key).to_owned());
                let known = Entry { id, name, key, text, mechanism, victims, members, harm, ..Entry::default() };
                self.migrate(Entry { state, ..known });
            }
            Line::Ended { at, id, receipt } => {
                let member = id.as_ref().and_then(|id| id.parse::<MemberName>().ok());
                for mut entry in self.open() {
                    let was_last = entry.members.extract_if(.., |own| Some(*own) == member).count() > 0
                        && entry.members.is_empty();
                    if was_last || id.as_ref().map_or(entry.mechanism != Mechanism::Images, |id| *id == entry.key) {
                        (entry.state, entry.receipt) = (entry.state.ended(at), receipt.clone());
                    }
                    self.insert(Written { time: at, revision: None }, entry);
                }
            }
            Line::Summary { id, victims, harm } => {
                if let Some(entry) = self.entries.values_mut().rfind(|entry| entry.key == id) {
                    (entry.victims, entry.harm) = (victims, harm);
                }
            }
        }
    }

    /// Adds an entry of an earlier release, whose description starts with the type of its fault.
    fn migrate(&mut self, entry: Entry) {
        let nature = match entry.text.split(' ').next() {
            Some("pause") => Nature::Freeze,
            Some("slow") => Nature::Delay,
            Some("restart") => Nature::Instant,
            _ => Nature::Outage,
        };
        let time = entry.state.end().or_else(|| entry.state.start()).unwrap_or(0);
        self.insert(Written { time, revision: None }, Entry { nature, ..entry });
    }

    fn insert(&mut self, written: Written, entry: Entry) {
        self.entries.insert(entry.id, entry.clone());
        self.versions.push((written, entry));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn file_of_an_earlier_release_is_continued_after_a_torn_line() {
        let dir = tempfile::tempdir().unwrap();
        std::fs::create_dir(dir.path().join("logs")).unwrap();
        let started = |id: &str, text: &str, victims: &str| {
            format!(
                r#"{{"started":{{"at":1,"id":"{id}","text":"{text}","victims":{victims},"harm":"controlPlane","replacesImages":false}}}}"#
            )
        };
        let lines = [
            started("apiserver-0", "apiserver-0 killed", r#"["apiserver-0"]"#),
            started("outage", "kill node-0", r#"["runtime-0","kubelet-0"]"#),
            started("cut-1", "cut client ↔ any", r#"["client-0 and any"]"#),
            r#"{"ended":{"at":2,"id":"apiserver-0","receipt":null}}"#.to_owned(),
            r#"{"ended":{"at":3,"id":"runtime-0","receipt":null}}"#.to_owned(),
            r#"{"entry":{"id":4,"na"#.to_owned(),
        ];
        std::fs::write(Log::path(dir.path()), lines.join("\n")).unwrap();
        let new = Entry { id: 4, name: "new".to_owned(), ..Entry::default() };
        Log::append(dir.path(), &new, Written::default()).unwrap();
        let log = Log::read(dir.path()).unwrap();
        let open = Vec::from_iter(
            log.open().into_iter().map(|it| format!("{} {:?} {}", it.name, it.mechanism, it.members.len())),
        );
        assert_eq!(open, ["outage Signal 1", "cut-1 Members 0", "new Members 0"]);
        assert_eq!((log.entries[&1].state.end(), log.damaged_lines), (Some(2), 1));
        assert!(log.next_id() > 4);
    }
}
