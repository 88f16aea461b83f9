//! The objects that clients have written, in a form that can be compared between runs. What the controllers derive from
//! these objects is left out.

use std::collections::BTreeMap;

use anyhow::{Context, bail};
use squall_client::Client;
use squall_journal::Step;

use super::{Aliases, Change, ObjectLog, State, fields};

/// The values of objects, by a name such as `Service default/web`, and by a path such as `.spec.type`.
pub type Snapshot = BTreeMap<String, BTreeMap<String, String>>;

/// The fields that the cluster maintains in the objects of clients.
const MAINTAINED_FIELDS: [&str; 3] = [".metadata.uid", ".spec.taints", ".status"];

/// Reads the journal, and returns the objects at each of these revisions.
pub async fn snapshots(client: &Client, revisions: &[u64]) -> anyhow::Result<Vec<Snapshot>> {
    let mut log = ObjectLog::default();
    let mut journal = client.journal(0, true);
    while journal.player().revision() < revisions.iter().max().copied() {
        match journal.next().await?.context("the stream ended")? {
            Step::Missing(missing) if !log.changes.is_empty() => bail!("revisions {missing:?} are missing"),
            Step::Changed(change) if is_client(&change.author.user) || log.state.contains_key(&change.key) => {
                log.record(*change)?;
            }
            Step::Missing(_) | Step::State | Step::Changed(_) => {}
        }
    }
    let aliases = Aliases::of(&log.changes, |_, _| false);
    let at = |revision: &u64| {
        let mut state = State::new();
        log.changes.iter().filter(|change| change.revision <= *revision).for_each(|change| change.apply(&mut state));
        snapshot(&state, &aliases)
    };
    Ok(revisions.iter().map(at).collect())
}

fn is_client(user: &str) -> bool {
    !["", "kube-apiserver"].contains(&user) && !user.starts_with("system:")
}

fn snapshot(state: &State, aliases: &Aliases) -> Snapshot {
    let mut snapshot = Snapshot::new();
    let mut revisions = Vec::new();
    for change in state.values().filter(|change| !is_controlled(change)) {
        if let Some(revision) = HelmRevision::of(change) {
            revisions.push(revision);
            continue;
        }
        let values = fields::of(change, aliases).into_iter().map(|(path, value)| (fields::dotted(&path), value));
        let is_compared = |path: &str| !MAINTAINED_FIELDS.iter().any(|field| path.starts_with(field));
        snapshot.insert(aliases.object_name(change), values.filter(|(path, _)| is_compared(path)).collect());
    }
    // The newest revision of a release comes last, and replaces the others.
    revisions.sort_unstable();
    snapshot.extend(revisions.into_iter().map(|it| (it.release, [(String::new(), it.status)].into())));
    snapshot
}

fn is_controlled(change: &Change) -> bool {
    let mut owners = change.object["metadata"]["ownerReferences"].as_array().into_iter().flatten();
    owners.any(|owner| owner["controller"] == true)
}

/// Helm keeps each attempt to deploy a release in a Secret or a ConfigMap. Only the newest has an effect.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct HelmRevision {
    number: u64,
    release: String,
    status: String,
}

impl HelmRevision {
    fn of(change: &Change) -> Option<Self> {
        let label = |name: &str| change.object["metadata"]["labels"][name].as_str();
        label("owner").filter(|owner| *owner == "helm")?;
        Some(Self {
            number: label("version")?.parse().ok()?,
            release: format!("Helm release {}/{}", change.meta("namespace"), label("name")?),
            status: label("status")?.to_owned(),
        })
    }
}
