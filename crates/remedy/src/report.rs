//! The result of `squall why` for one object. Its JSON form is a stable interface.

use schemars::JsonSchema;
use serde::Serialize;
use squall_collections::Order;
use squall_why::{Diagnosis, Target};

use crate::candidate::{Command, CommandLine, Form};
use crate::judge::Verdict;
use crate::operation::Operation;
use crate::search::Attempt;

/// The explanation of one object. The output has one such JSON object on each line.
#[derive(Debug, Default, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Report {
    #[serde(skip)]
    pub(crate) operation: Operation,
    /// The type and name of the object, like `deployment.apps/web`.
    pub(crate) object: String,
    /// The namespace of the object. Empty if its kind has no namespaces.
    pub(crate) namespace: String,
    /// The version of the object that was diagnosed.
    pub(crate) resource_version: String,
    /// The name of the kubeconfig context.
    pub(crate) context: String,
    /// Whether the object is complete, may still complete by itself, waits for a person, or is stuck.
    #[schemars(extend("enum" = ["complete", "progressing", "needs-person", "stuck"]))]
    pub(crate) outlook: &'static str,
    /// A one-word name for what blocks the object, like `Scheduling`. Null if nothing does.
    pub(crate) gate: Option<String>,
    /// A one-word name for the root cause, like `HostPort`. Empty if nothing blocks the object.
    pub(crate) reason: String,
    /// What the object is waiting for, as a sentence without its subject.
    pub(crate) answer: String,
    /// The faults that are active in a Squall cluster on this machine. Any of them may be the real cause.
    pub faults: Vec<InjectedFault>,
    /// The root cause, followed by its consequences.
    pub(crate) chain: Vec<Link>,
    /// Further root causes that also block the object.
    pub(crate) other_causes: Vec<Link>,
    /// How the failing revision differs from the last one that worked.
    pub(crate) changes: Vec<String>,
    /// The facts that support the answer.
    pub(crate) evidence: Vec<Evidence>,
    /// The end of the log of a failing container.
    pub(crate) log: Option<Log>,
    /// If the object is complete, what was examined, and what the objects cannot show. Otherwise null.
    pub(crate) examined: Option<String>,
    /// What could not be read, and is therefore missing from the diagnosis.
    pub(crate) unread: Vec<String>,
    /// The summary of the first fix, or else the first advice.
    pub(crate) remedy: Option<String>,
    /// The recommended fixes, which are alternatives. Verified fixes that keep the new version come first.
    pub fixes: Vec<Fix>,
    /// The fixes that failed in the simulation.
    pub(crate) rejected_fixes: Vec<Fix>,
    /// Suggestions that have no command. They are never verified.
    pub(crate) advice: Vec<String>,
}

/// A fault in force.
#[derive(Debug, Serialize, JsonSchema)]
pub struct InjectedFault {
    /// The name of the fault.
    pub name: String,
    /// What was done, like `pause deployment/web`.
    pub description: String,
    /// The processes, links or pods that it has hit.
    pub victims: Vec<String>,
    /// The command that heals it.
    pub command: String,
}

/// One step in the chain of causes.
#[derive(Debug, Serialize, JsonSchema)]
pub struct Link {
    /// The type and name of an object.
    pub object: String,
    /// A sentence about the object, without its subject.
    pub message: String,
}

/// A fact taken from an object.
#[derive(Debug, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Evidence {
    /// The type and name of the object.
    pub object: String,
    /// The version of the object that was read.
    pub resource_version: String,
    /// The fact.
    pub says: String,
}

/// The last lines of a container's log.
#[derive(Debug, Serialize, JsonSchema)]
pub struct Log {
    /// The name of the pod.
    pub pod: String,
    /// The name of the container.
    pub container: String,
    /// Whether the lines are from before the last restart.
    pub previous: bool,
    /// The lines, oldest first.
    pub lines: Vec<String>,
    /// Whether the lines are what the container wrote, as with `--show-container-output`. Otherwise they are only the
    /// errors that were recognized, and may be none.
    pub verbatim: bool,
    /// The command that shows the log, for a POSIX shell.
    pub command: String,
}

/// A fix, with its commands.
#[derive(Debug, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Fix {
    /// What the fix does.
    pub summary: String,
    /// The commands for a POSIX shell, in order. Run each only if the previous one succeeded.
    pub commands: Vec<String>,
    /// Whether each command is one of the program alone, which needs no shell.
    #[serde(skip)]
    pub is_plain: bool,
    /// The commands that undo a temporary step later. They are not part of the verification.
    pub cleanup: Vec<Cleanup>,
    /// The drawbacks of the fix.
    pub trade_offs: Vec<String>,
    /// Whether the fix gives up the new version.
    pub rollback: bool,
    #[serde(flatten)]
    pub verdict: Verdict,
}

/// A command to run some time after a fix.
#[derive(Debug, Serialize, JsonSchema)]
pub struct Cleanup {
    /// The condition to wait for, like `the node is repaired`.
    pub when: String,
    /// The command for a POSIX shell.
    pub command: String,
}

impl Report {
    /// Returns the report of a diagnosis, without fixes. `context` names the cluster.
    #[must_use]
    pub fn new(diagnosis: &Diagnosis, context: &str, command_line: &CommandLine) -> Self {
        let Diagnosis { object, explanation, .. } = diagnosis;
        let link = |link: &squall_why::Link| Link { object: link.object.clone(), message: link.message.clone() };
        let evidence = explanation.evidence.iter().map(|fact| Evidence {
            object: fact.object.clone(),
            resource_version: fact.resource_version.clone(),
            says: fact.message.clone(),
        });
        Self {
            object: Target::from(object).to_string(),
            namespace: object.meta().namespace.clone(),
            resource_version: object.meta().resource_version.clone(),
            context: context.to_owned(),
            operation: Operation::of(object),
            outlook: diagnosis.outlook.as_str(),
            gate: explanation.gate.map(|gate| gate.to_string()),
            reason: diagnosis.reason.to_string(),
            answer: explanation.message.clone(),
            chain: diagnosis.chain.iter().map(link).collect(),
            other_causes: diagnosis.other_causes.iter().map(link).collect(),
            changes: diagnosis.changes.clone(),
            evidence: evidence.collect(),
            log: diagnosis.log.clone().map(|log| Log {
                command: command_line.format(&Command { form: Form::Kubectl, arguments: log.arguments(), input: None }),
                verbatim: log.is_verbatim,
                pod: log.pod,
                container: log.container,
                previous: log.is_previous,
                lines: log.lines,
            }),
            examined: diagnosis.examined.clone(),
            unread: diagnosis.unread.iter().map(ToString::to_string).collect(),
            advice: diagnosis.advice.clone(),
            ..Self::default()
        }
    }

    /// Advises healing a fault, in place of any fix.
    pub fn blame_fault(&mut self, name: &str) {
        self.advice = vec![format!("heal the fault {name}, which has hit this pod, before you change anything")];
        self.remedy = self.advice.first().cloned();
    }

    /// Adds the fixes.
    pub fn set_fixes(&mut self, attempts: Vec<Attempt>, command_line: &CommandLine) {
        let fixes = attempts.into_iter().map(|Attempt { candidate, verdict }| Fix {
            summary: candidate.steps.join(", and then "),
            commands: candidate.commands.iter().map(|command| command_line.format(command)).collect(),
            is_plain: (candidate.commands.iter())
                .all(|it| matches!(it.form, Form::Kubectl | Form::Wait | Form::Squall) && it.input.is_none()),
            cleanup: candidate
                .cleanup
                .into_iter()
                .map(|(when, command)| Cleanup { when, command: command_line.format(&command) })
                .collect(),
            trade_offs: candidate.trade_offs,
            rollback: candidate.is_rollback,
            verdict,
        });
        (self.rejected_fixes, self.fixes) = fixes.partition(|fix| matches!(fix.verdict, Verdict::Failed { .. }));
        self.fixes.order_by_key(|fix| !fix.is_verified() || fix.rollback);
        self.remedy = self.fixes.first().map(|fix| &fix.summary).or(self.advice.first()).cloned();
    }
}

impl Fix {
    pub const fn is_verified(&self) -> bool {
        matches!(self.verdict, Verdict::Verified { .. })
    }
}

#[cfg(test)]
mod tests {
    use schemars::generate::SchemaSettings;

    use super::*;

    #[test]
    fn published_schema_is_current() {
        let mut schema =
            SchemaSettings::draft2020_12().for_serialize().into_generator().into_root_schema_for::<Report>();
        schema.insert("title".to_owned(), "Output of squall why -o json".into());
        let text = serde_json::to_string_pretty(&schema).unwrap() + "\n";
        expect_test::expect_file!["../../../docs/reference/schemas/why-result.json"].assert_eq(&text);
    }
}
