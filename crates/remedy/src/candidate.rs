//! A proposed fix as the words of its commands. The same words are run in a trial and printed for the user.

use serde::{Deserialize, Serialize};
use squall_api::Kind;
use squall_why::{Action, Diagnosis, Reason, Remedy, Target};

/// How the user's commands reach the diagnosed cluster.
#[derive(Debug, Clone)]
pub struct CommandLine {
    /// The words that start the program, such as `kubectl`.
    pub program: Vec<String>,
    /// The flags that select the cluster and the user, such as `--context=prod`.
    pub flags: Vec<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Command {
    /// Whether kubectl lacks this command.
    pub needs_squall: bool,
    pub arguments: Vec<String>,
    /// The text on its standard input.
    pub input: Option<String>,
}

/// A proposed fix.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Candidate {
    /// What the fix does, with one clause for each blocker that it removes.
    pub steps: Vec<String>,
    pub commands: Vec<Command>,
    /// The existing objects that the commands name.
    pub targets: Vec<Target>,
    pub trade_offs: Vec<String>,
    /// Whether the fix gives up the new version.
    pub is_rollback: bool,
    /// Whether the fix writes a ConfigMap or a Secret. The copy does not have their values.
    pub writes_configuration: bool,
    /// Whether the fix substitutes something for a missing ConfigMap, Secret or key.
    pub replaces_configuration: bool,
}

/// The part of a [`Diagnosis`] that can be compared between the cluster and its copy.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Finding {
    /// The name of the root cause.
    pub reason: Reason,
    /// The root cause, for display only.
    pub cause: String,
    pub is_reproducible: bool,
    pub candidates: Vec<Candidate>,
}

impl CommandLine {
    /// Returns a command as the user must type it.
    pub(crate) fn format(&self, command: &Command) -> String {
        let squall = [squall_cluster::own_name().to_owned()];
        let program = if command.needs_squall { squall.as_slice() } else { self.program.as_slice() };
        let words = program.iter().chain(&command.arguments).chain(&self.flags).map(String::as_str);
        let pipe = command.input.as_ref().map(|input| format!("printf %s {} | ", quote(input)));
        pipe.unwrap_or_default() + &words.map(quote).collect::<Vec<_>>().join(" ")
    }
}

/// Quotes a word for a POSIX shell. Single quotes keep a JSON patch readable.
fn quote(word: &str) -> String {
    let is_plain =
        !word.is_empty() && word.chars().all(|letter| letter.is_ascii_alphanumeric() || "-_=/.,:@".contains(letter));
    if is_plain { word.to_owned() } else { format!("'{}'", word.replace('\'', r"'\''")) }
}

impl Candidate {
    fn of(remedy: &Remedy, reason: Reason) -> Self {
        let changes = remedy.actions.iter().filter(|action| !matches!(action, Action::Create { .. }));
        Self {
            steps: vec![remedy.summary.clone()],
            commands: remedy.actions.iter().map(Command::of).collect(),
            targets: changes.filter_map(target).cloned().collect(),
            trade_offs: remedy.trade_off.iter().cloned().collect(),
            is_rollback: remedy.is_rollback()
                || remedy.actions.iter().flat_map(Action::arguments).any(|word| word == "--rollback"),
            replaces_configuration: reason == Reason::Config && !remedy.is_rollback(),
            writes_configuration: remedy
                .actions
                .iter()
                .filter_map(target)
                .any(|target| matches!(target.kind, Kind::ConfigMap | Kind::Secret)),
        }
    }

    /// Returns the fix that applies this one, and then `next`.
    pub fn followed_by(&self, next: &Self) -> Self {
        let mut both = self.clone();
        both.steps.extend_from_slice(&next.steps);
        both.commands.extend_from_slice(&next.commands);
        both.targets.extend_from_slice(&next.targets);
        both.trade_offs.extend(next.trade_offs.iter().filter(|text| !self.trade_offs.contains(text)).cloned());
        both.is_rollback |= next.is_rollback;
        both.writes_configuration |= next.writes_configuration;
        both.replaces_configuration |= next.replaces_configuration;
        both
    }

    /// Returns whether this fix runs every command of `other`.
    pub fn includes(&self, other: &Self) -> bool {
        other.commands.iter().all(|command| self.commands.contains(command))
    }
}

const fn target(action: &Action) -> Option<&Target> {
    match action {
        Action::Patch { target, .. }
        | Action::Delete { target }
        | Action::ForceDelete { target }
        | Action::Orphan { target }
        | Action::Create { target, .. }
        | Action::Scale { target, .. }
        | Action::Undo { target, .. }
        | Action::Resume { target }
        | Action::Uncordon { target } => Some(target),
        Action::Run { .. } => None,
    }
}

impl Command {
    fn of(action: &Action) -> Self {
        let needs_squall = matches!(action, Action::Run { .. });
        Self { needs_squall, arguments: action.arguments(), input: action.stdin() }
    }
}

impl Finding {
    pub fn of(diagnosis: &Diagnosis) -> Self {
        Self {
            reason: diagnosis.reason,
            cause: diagnosis.chain.first().map(ToString::to_string).unwrap_or_default(),
            is_reproducible: diagnosis.is_reproducible,
            candidates: diagnosis.remedies.iter().map(|remedy| Candidate::of(remedy, diagnosis.reason)).collect(),
        }
    }

    /// Returns the candidates that keep the new version. Unlike a rollback, they are specific to the cause.
    pub fn repairs(&self) -> impl Iterator<Item = &Candidate> {
        self.candidates.iter().filter(|candidate| !candidate.is_rollback)
    }

    /// Returns whether `other` has the same kind of root cause, and calls for one of the same repairs.
    pub fn has_same_cause(&self, other: &Self) -> bool {
        // A later command may contain a resource version, which differs in the copy.
        let is_shared =
            |repair: &Candidate| other.repairs().any(|theirs| theirs.commands.first() == repair.commands.first());
        self.reason == other.reason && (self.repairs().next().is_none() || self.repairs().any(is_shared))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shell_reads_the_printed_command_as_the_words_that_were_tried() {
        let line = CommandLine {
            program: vec!["kubectl".to_owned()],
            flags: vec!["--kubeconfig=/my files/config".to_owned()],
        };
        let arguments = ["patch", r#"{"a":"it's $(id) `id` \n"}"#, "", "*", "a;b", "~"].map(str::to_owned).to_vec();
        let printed = line.format(&Command { needs_squall: false, input: None, arguments: arguments.clone() });
        assert_eq!(shlex::split(&printed).unwrap(), [line.program, arguments, line.flags].concat());
        assert!(printed.contains(" '*' 'a;b' '~' "), "{printed}");
    }
}
