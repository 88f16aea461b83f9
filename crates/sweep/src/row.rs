//! The faults of a sweep. Each is a row of the map.

use std::time::Duration;

use squall_api::manifest;
use squall_cluster::TimingProfile;
use squall_lab::faults::Fault;
use squall_lab::runner::FAST_TIMING_DIVISOR;

use crate::cell::Afterwards;

/// Long enough for a new leader to take over, with `fast` timing.
const ELECTION: Lasts = Lasts::For(Duration::from_secs(3));
/// Long enough for a node to be marked as not ready, with `fast` timing.
const NODE_LOSS: Lasts = Lasts::For(Duration::from_secs(6));
const MOMENT: Lasts = Lasts::For(Duration::from_millis(100));

/// A standard row: its name, its fault, and what happens in the words of a summary.
type Standard = (&'static str, &'static str, Lasts, &'static str);

/// How many of the standard rows concern the client. They come first.
const ROWS_OF_CLIENT: usize = 5;
const STANDARD: [Standard; 15] = [
    ("kill-client", "kill: client", MOMENT, "the client is killed"),
    (SIGNALS[0], "cancel: client", MOMENT, "the client is cancelled"),
    (SIGNALS[1], "terminate: client", MOMENT, "the client is interrupted"),
    (PROGRAM_CUT.0, "cut: {from: client}", Lasts::UntilClientEnds, PROGRAM_CUT.3),
    // Each cell puts its own write here.
    ("lose-response", "loseResponse: POST pods", MOMENT, "a response is lost"),
    ("kill-raft-leader", "kill: raft-leader", ELECTION, "the leading apiserver dies"),
    ("freeze-raft-leader", "pause: raft-leader", ELECTION, "the leading apiserver freezes"),
    ("isolate-raft-leader", "cut: {from: raft-leader, to: apiservers}", ELECTION, "the leading apiserver is cut off"),
    ("kill-controller", "kill: controller-leader", ELECTION, "the leading controller-manager dies"),
    ("freeze-controller", "pause: controller-leader", ELECTION, "the leading controller-manager freezes"),
    ("isolate-controller", "cut: {from: controller-leader}", ELECTION, "the leading controller-manager is cut off"),
    ("lose-quorum", "kill: quorum", ELECTION, "the quorum is lost"),
    ("kill-kubelet", "kill: busiest-kubelet", NODE_LOSS, "a kubelet dies"),
    ("kill-node", "kill: busiest-node", NODE_LOSS, "a node dies"),
    ("isolate-node", "cut: {from: busiest-node}", NODE_LOSS, "a node is cut off"),
];
/// The row in which the next run starts during the first. It is a default if that run deploys a newer version.
pub const OVERLAP: &str = "overlap";
/// The name that stands for the default rows of the client.
const CLIENT_ROWS: &str = "client";
/// Squall's own commands handle no signals, so only programs have these rows by default.
const SIGNALS: [&str; 2] = ["cancel-client", "interrupt-client"];
/// A program would take minutes of real time to give up on a connection that hangs. This cut passes in real time.
const PROGRAM_CUT: Standard = (
    "cut-client",
    "cut: {from: client, reset: true}",
    Lasts::For(Duration::from_secs(6)),
    "the client loses its network",
);

/// What runs the update.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ClientKind {
    /// Squall's own commands, which a simulation can run.
    Commands,
    /// Another program.
    Program,
}

impl ClientKind {
    /// Returns the timing of the cluster. A second of a program must be a second of the cluster.
    #[must_use]
    pub const fn timing(self) -> TimingProfile {
        match self {
            Self::Commands => TimingProfile::Fast,
            Self::Program => TimingProfile::K8s,
        }
    }

    /// Converts a duration that suits the `fast` timing to [`Self::timing`].
    #[must_use]
    pub const fn scaled(self, fast: Duration) -> Duration {
        match self {
            Self::Commands => fast,
            Self::Program => fast.saturating_mul(FAST_TIMING_DIVISOR),
        }
    }
}

/// A fault that strikes at every step.
#[derive(Debug, Clone)]
pub struct Row {
    /// The name in the map and in the IDs of cells.
    pub name: String,
    /// What happens.
    pub effect: Effect,
    /// When the fault is healed.
    pub lasts: Lasts,
}

/// What happens at a step.
#[derive(Debug, Clone)]
pub enum Effect {
    /// A fault of the lab is injected.
    Fault(Fault),
    /// The response to the client is held, and the next run starts.
    Overlap,
}

/// How long a fault lasts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Lasts {
    /// For a fixed time.
    For(Duration),
    /// Until the commands of the update have given up.
    UntilClientEnds,
}

/// Returns the names of the rows that a sweep has unless the user selects others.
#[must_use]
pub fn defaults(client: ClientKind, afterwards: Afterwards) -> Vec<&'static str> {
    let mut names = Vec::from(STANDARD.map(|(name, ..)| name));
    names.splice(ROWS_OF_CLIENT..ROWS_OF_CLIENT, (afterwards == Afterwards::Next).then_some(OVERLAP));
    names.retain(|name| client == ClientKind::Program || !SIGNALS.contains(name));
    names
}

/// Returns the rows that are `requested`, by name or as a fault in the syntax of a scenario, or else the `defaults`.
pub fn select(
    requested: &[String],
    defaults: &[&str],
    duration: Option<Duration>,
    client: ClientKind,
) -> Result<Vec<Row>, String> {
    let of_client = || defaults.iter().copied().filter(|name| is_of_client(name)).collect();
    let names = requested.iter().flat_map(|text| if text == CLIENT_ROWS { of_client() } else { vec![text.as_str()] });
    let mut rows: Vec<Row> = Vec::new();
    for text in if requested.is_empty() { defaults.to_vec() } else { names.collect() } {
        let mut known = (client == ClientKind::Program).then_some(&PROGRAM_CUT).into_iter().chain(&STANDARD);
        let (name, effect, lasts) = match known.find(|(name, ..)| *name == text) {
            Some((_, fault, lasts, _)) => (text.to_owned(), Effect::Fault(parse(fault)?), *lasts),
            None if text == OVERLAP => (text.to_owned(), Effect::Overlap, ELECTION),
            None if text.contains(':') => {
                let fault = parse(text)?;
                (format!("{}-{}", fault.name(), rows.len() + 1), Effect::Fault(fault), ELECTION)
            }
            None => {
                return Err(format!(
                    "unknown fault {text:?}; use {CLIENT_ROWS}, one of {}, or write one as in a scenario",
                    self::defaults(ClientKind::Program, Afterwards::Next).join(", ")
                ));
            }
        };
        if rows.iter().all(|row| row.name != name) {
            let lasts = match (lasts, duration) {
                (MOMENT, _) => lasts,
                (_, Some(time)) => Lasts::For(time),
                (Lasts::For(time), None) if name != PROGRAM_CUT.0 => Lasts::For(client.scaled(time)),
                (Lasts::For(_) | Lasts::UntilClientEnds, None) => lasts,
            };
            rows.push(Row { name, effect, lasts });
        }
    }
    Ok(rows)
}

/// Says what happens in a row, as in "the client is killed".
#[must_use]
pub fn event(name: &str) -> String {
    match STANDARD.iter().find(|(known, ..)| *known == name) {
        Some((.., event)) => (*event).to_owned(),
        None if name == OVERLAP => "the next run starts".to_owned(),
        None => format!("the fault {name} strikes"),
    }
}

/// Returns whether the row with this name is one of the client's.
#[must_use]
pub fn is_of_client(name: &str) -> bool {
    name == OVERLAP || STANDARD[..ROWS_OF_CLIENT].iter().any(|(known, ..)| *known == name)
}

impl Row {
    /// Returns how long the fault lasts, unless the client decides that.
    #[must_use]
    pub const fn length(&self) -> Option<Duration> {
        match self.lasts {
            Lasts::For(time) => Some(time),
            Lasts::UntilClientEnds => None,
        }
    }

    /// Returns whether the row needs a client that is still running.
    #[must_use]
    pub fn is_on_client(&self) -> bool {
        match &self.effect {
            Effect::Fault(fault) => fault.is_on_client(),
            Effect::Overlap => true,
        }
    }

    /// Returns whether the fault means nothing without an update, because it needs a client or a write.
    #[must_use]
    pub fn needs_update(&self) -> bool {
        self.is_on_client() || matches!(self.effect, Effect::Fault(Fault::LoseResponse(_)))
    }
}

fn parse(text: &str) -> Result<Fault, String> {
    let fault = manifest::parse(text)
        .and_then(|value| serde_json::from_value::<Fault>(value).map_err(|error| error.to_string()));
    fault
        .and_then(|fault| fault.check().map(|()| fault))
        .map_err(|problem| format!("invalid fault {text:?}: {problem}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn client_stands_for_its_default_rows() {
        for (client, afterwards, expected) in [
            (ClientKind::Commands, Afterwards::Repeat, "kill-client cut-client lose-response"),
            (
                ClientKind::Program,
                Afterwards::Next,
                "kill-client cancel-client interrupt-client cut-client lose-response overlap",
            ),
        ] {
            let rows = select(&["client".to_owned()], &defaults(client, afterwards), None, client).unwrap();
            assert_eq!(Vec::from_iter(rows.iter().map(|row| row.name.as_str())).join(" "), expected);
            assert!(rows.iter().all(Row::needs_update));
        }
    }
}
