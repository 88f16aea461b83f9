//! The faults of a sweep. Each is a row of the map.

use std::time::Duration;

use squall_api::manifest;
use squall_lab::faults::Fault;

/// Long enough for a new leader to take over, with `fast` timing.
const ELECTION: Lasts = Lasts::For(Duration::from_secs(3));
/// Long enough for a node to be marked as not ready, with `fast` timing.
const NODE_LOSS: Lasts = Lasts::For(Duration::from_secs(6));
const MOMENT: Lasts = Lasts::For(Duration::from_millis(100));

const STANDARD: [(&str, &str, Lasts); 13] = [
    ("kill-client", "kill: client", MOMENT),
    ("cut-client", "cut: {from: client}", Lasts::UntilClientEnds),
    // Each cell puts its own write here.
    ("lose-response", "loseResponse: POST pods", MOMENT),
    ("kill-raft-leader", "kill: raft-leader", ELECTION),
    ("freeze-raft-leader", "pause: raft-leader", ELECTION),
    ("isolate-raft-leader", "cut: {from: raft-leader, to: apiservers}", ELECTION),
    ("kill-controller", "kill: controller-leader", ELECTION),
    ("freeze-controller", "pause: controller-leader", ELECTION),
    ("isolate-controller", "cut: {from: controller-leader}", ELECTION),
    ("lose-quorum", "kill: quorum", ELECTION),
    ("kill-kubelet", "kill: busiest-kubelet", NODE_LOSS),
    ("kill-node", "kill: busiest-node", NODE_LOSS),
    ("isolate-node", "cut: {from: busiest-node}", NODE_LOSS),
];

/// A fault that strikes at every step.
#[derive(Debug, Clone)]
pub struct Row {
    /// The name in the map and in the IDs of cells.
    pub name: String,
    /// What happens.
    pub fault: Fault,
    /// When the fault is healed.
    pub lasts: Lasts,
}

/// How long a fault lasts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Lasts {
    /// For a fixed time.
    For(Duration),
    /// Until the commands of the update have given up.
    UntilClientEnds,
}

/// Returns the standard rows, or those that are `requested`: by name, or as a fault in the syntax of a scenario.
pub fn select(requested: &[String], duration: Option<Duration>) -> Result<Vec<Row>, String> {
    let standard = STANDARD.map(|(name, ..)| name.to_owned());
    let mut rows: Vec<Row> = Vec::new();
    for text in if requested.is_empty() { &standard } else { requested } {
        let (name, fault, lasts) = match STANDARD.iter().find(|(name, ..)| name == text) {
            Some((_, fault, lasts)) => (text.clone(), parse(fault)?, *lasts),
            None if text.contains(':') => {
                parse(text).map(|fault| (format!("{}-{}", fault.name(), rows.len() + 1), fault, ELECTION))?
            }
            None => {
                return Err(format!(
                    "unknown fault {text:?}; use one of {}, or write one as in a scenario",
                    standard.join(", ")
                ));
            }
        };
        if rows.iter().all(|row| row.name != name) {
            rows.push(Row { name, fault, lasts: duration.filter(|_| lasts != MOMENT).map_or(lasts, Lasts::For) });
        }
    }
    Ok(rows)
}

fn parse(text: &str) -> Result<Fault, String> {
    let fault = manifest::parse(text)
        .and_then(|value| serde_json::from_value::<Fault>(value).map_err(|error| error.to_string()));
    fault
        .and_then(|fault| fault.check().map(|()| fault))
        .map_err(|problem| format!("invalid fault {text:?}: {problem}"))
}
