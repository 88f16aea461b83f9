//! A proposed fix, as command lines. A trial (the simulation of a fix) runs exactly the commands that are printed for
//! the user.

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
    /// The kubeconfig to pass to Helm. It is set for a Squall cluster if Helm would not find the kubeconfig by itself.
    pub implicit_kubeconfig: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Command {
    pub form: Form,
    pub arguments: Vec<String>,
    /// The text to pass on standard input.
    pub input: Option<String>,
}

/// How the arguments of a [`Command`] are run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Form {
    Kubectl,
    /// The arguments make kubectl wait for a rollout. The commands after a wait undo a temporary step.
    Wait,
    /// The arguments go to `squall`, because kubectl lacks this command.
    Squall,
    Helm,
    /// The arguments make kubectl print an object. The `sed` script edits that output, and the object is recreated from
    /// the result.
    Recreate {
        script: String,
    },
}

/// A proposed fix.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Candidate {
    /// What the fix does, with one clause for each blocker that it removes.
    pub steps: Vec<String>,
    pub commands: Vec<Command>,
    /// The commands that the user runs later, each with its condition.
    pub cleanup: Vec<(String, Command)>,
    /// The existing objects that the commands name.
    pub targets: Vec<Target>,
    pub trade_offs: Vec<String>,
    /// Whether the fix gives up the new version.
    pub is_rollback: bool,
    /// Whether the fix writes a ConfigMap or a Secret. A trial cannot verify such a fix, because the simulated cluster
    /// has no configuration values.
    pub writes_configuration: bool,
    /// Whether the fix works around a missing ConfigMap, Secret or key.
    pub replaces_configuration: bool,
}

/// The part of a [`Diagnosis`] that can be compared between the real cluster and its simulated copy.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Finding {
    /// The name of the root cause.
    pub reason: Reason,
    /// The type and name of the object that is the root cause.
    pub root: String,
    /// The root cause, for display only.
    pub cause: String,
    pub is_reproducible: bool,
    pub candidates: Vec<Candidate>,
}

impl CommandLine {
    /// Returns a command as the user must type it.
    pub(crate) fn format(&self, command: &Command) -> String {
        let line = |program: &[String], arguments: &[String], flags: &[String]| {
            [program, arguments, flags].concat().iter().map(|word| quote(word)).collect::<Vec<_>>().join(" ")
        };
        let kubectl = |arguments: &[String]| line(&self.program, arguments, &self.flags);
        let arguments = &command.arguments;
        let pipe = command.input.as_ref().map(|input| format!("printf %s {} | ", quote(input)));
        match &command.form {
            Form::Kubectl | Form::Wait => pipe.unwrap_or_default() + &kubectl(arguments),
            Form::Squall => line(&[squall_cluster::own_name().to_owned()], arguments, &self.flags),
            Form::Helm => {
                let environment = self.program.split_last().map_or(&[][..], |(_, before)| before);
                let file = self.implicit_kubeconfig.iter().map(|file| format!("--kubeconfig={file}"));
                let flags: Vec<String> = self.flags.iter().map(|flag| helm_flag(flag)).chain(file).collect();
                line(&[environment, &["helm".to_owned()]].concat(), arguments, &flags)
            }
            Form::Recreate { script } => {
                let object = arguments.iter().skip(1).take_while(|word| !word.starts_with("--")).cloned();
                let delete: Vec<String> =
                    ["delete", "--cascade=orphan"].map(str::to_owned).into_iter().chain(object).collect();
                let create = kubectl(&["create", "-f", "-"].map(str::to_owned));
                let (get, delete, script) = (kubectl(arguments), kubectl(&delete), quote(script));
                // Nothing is deleted unless the edited copy exists.
                let edit = format!("copy=$({get}) && copy=$(printf %s \"$copy\" | sed {script})");
                format!("{edit} && {delete} && printf %s \"$copy\" | {create}")
            }
        }
    }
}

/// Translates a kubectl flag to Helm's equivalent. A flag without an equivalent stays unchanged, so that Helm rejects
/// it. Dropping the flag could make Helm use the wrong cluster.
fn helm_flag(flag: &str) -> String {
    let Some((name, value)) = flag.trim_start_matches('-').split_once('=') else { return flag.to_owned() };
    let name = match name {
        "server" => "apiserver",
        "as" => "as-user",
        "certificate-authority" => "ca-file",
        "context" | "as-group" | "tls-server-name" | "insecure-skip-tls-verify" => name,
        _ => return flag.to_owned(),
    };
    format!("--kube-{name}={value}")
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
            cleanup: remedy.cleanup.iter().map(|it| (it.when.to_owned(), Command::of(&it.action))).collect(),
            targets: changes.filter_map(Action::target).cloned().collect(),
            trade_offs: remedy.trade_off.iter().cloned().collect(),
            is_rollback: remedy.is_rollback()
                || remedy.actions.iter().flat_map(Action::arguments).any(|word| word == "--rollback"),
            replaces_configuration: reason == Reason::Config && !remedy.is_rollback(),
            writes_configuration: remedy
                .actions
                .iter()
                .filter_map(Action::target)
                .any(|target| matches!(target.kind, Kind::ConfigMap | Kind::Secret)),
        }
    }

    /// Returns the fix that applies this one, and then `next`.
    pub fn followed_by(&self, next: &Self) -> Self {
        let mut both = self.clone();
        both.steps.extend_from_slice(&next.steps);
        // The rollout that this fix waits for cannot end before the next blocker is removed.
        let end = self.commands.iter().position(|command| command.form == Form::Wait).unwrap_or(self.commands.len());
        both.commands.splice(end..end, next.commands.iter().cloned());
        both.cleanup.extend_from_slice(&next.cleanup);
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

impl Command {
    fn of(action: &Action) -> Self {
        let form = match action {
            Action::Run { .. } => Form::Squall,
            Action::HelmRollback { .. } => Form::Helm,
            Action::AwaitRollout { .. } | Action::AwaitUpdated { .. } => Form::Wait,
            Action::Recreate { field, value, .. } => {
                let set = |field: &str, value: &str| format!(r#"s/"{field}": "[^"]*"/"{field}": "{value}"/"#);
                Form::Recreate { script: [set(field, value), set("resourceVersion", "")].join("; ") }
            }
            _ => Form::Kubectl,
        };
        Self { form, arguments: action.arguments(), input: action.stdin() }
    }
}

impl Finding {
    pub fn of(diagnosis: &Diagnosis) -> Self {
        Self {
            reason: diagnosis.reason,
            root: diagnosis.chain.first().map(|link| link.object.clone()).unwrap_or_default(),
            cause: diagnosis.chain.first().map(ToString::to_string).unwrap_or_default(),
            is_reproducible: diagnosis.is_reproducible,
            candidates: diagnosis.remedies.iter().map(|remedy| Candidate::of(remedy, diagnosis.reason)).collect(),
        }
    }

    /// Returns the candidates that keep the new version. Unlike a rollback, they are specific to the cause.
    pub fn repairs(&self) -> impl Iterator<Item = &Candidate> {
        self.candidates.iter().filter(|candidate| !candidate.is_rollback)
    }

    /// Returns whether `other` has the same kind of root cause. If this finding has [repairs](Self::repairs), the
    /// causes match only when both findings share a repair.
    pub fn has_same_cause(&self, other: &Self) -> bool {
        // Compare only the first command. A later one may contain a resource version, which differs between the real
        // cluster and the simulation.
        let is_shared =
            |repair: &Candidate| other.repairs().any(|theirs| theirs.commands.first() == repair.commands.first());
        self.reason == other.reason && (self.repairs().next().is_none() || self.repairs().any(is_shared))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn second_fix_runs_before_the_wait_of_the_first() {
        let command = |form, word: &str| Command { form, input: None, arguments: vec![word.to_owned()] };
        let commands =
            vec![command(Form::Kubectl, "raise"), command(Form::Wait, "wait"), command(Form::Kubectl, "restore")];
        let next = Candidate { commands: vec![command(Form::Kubectl, "resume")], ..Candidate::default() };
        let both = Candidate { commands, ..Candidate::default() }.followed_by(&next);
        assert_eq!(
            Vec::from_iter(both.commands.iter().map(|it| it.arguments.concat())),
            ["raise", "resume", "wait", "restore"]
        );
    }

    #[test]
    fn helm_reaches_the_diagnosed_cluster() {
        let line = CommandLine {
            program: vec!["squall".to_owned()],
            flags: vec!["--context=prod".to_owned()],
            implicit_kubeconfig: Some("config".to_owned()),
        };
        let command = Command { form: Form::Helm, input: None, arguments: vec!["rollback".to_owned()] };
        assert_eq!(line.format(&command), "helm rollback --kube-context=prod --kubeconfig=config");
    }

    #[test]
    fn shell_reads_the_printed_command_as_the_words_that_were_tried() {
        let line = CommandLine {
            program: vec!["kubectl".to_owned()],
            flags: vec!["--kubeconfig=/my files/config".to_owned()],
            implicit_kubeconfig: None,
        };
        let arguments = ["patch", r#"{"a":"it's $(id) `id` \n"}"#, "", "*", "a;b", "~"].map(str::to_owned).to_vec();
        let printed = line.format(&Command { form: Form::Kubectl, input: None, arguments: arguments.clone() });
        assert_eq!(shlex::split(&printed).unwrap(), [line.program, arguments, line.flags].concat());
        assert!(printed.contains(" '*' 'a;b' '~' "), "{printed}");
    }
}
