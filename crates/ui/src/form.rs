//! Parses the UI's form submissions into [`Action`]s.

use serde::Deserialize;
use squall_lab::faults::Fault;

/// The maximum length of a command line, in bytes.
const MAX_COMMAND_BYTES: usize = 4 << 10;

/// A JSON template for each fault, with default parameters. `OF` is replaced by the victim, which is the process or
/// node to affect.
const FAULT_TEMPLATES: [(&str, &str); 12] = [
    ("kill", r#"{"kill":OF}"#),
    ("terminate", r#"{"terminate":OF}"#),
    ("pause", r#"{"pause":OF}"#),
    ("restart", r#"{"restart":OF}"#),
    ("tear", r#"{"tear":OF}"#),
    ("cut", r#"{"cut":{"from":OF}}"#),
    ("slow", r#"{"slow":{"from":OF,"delay":"100ms"}}"#),
    ("slowDisk", r#"{"slowDisk":{"of":OF,"sync":"200ms"}}"#),
    ("fullDisk", r#"{"fullDisk":OF}"#),
    ("clock", r#"{"clock":{"of":OF,"skew":"1h"}}"#),
    ("hang", r#"{"hang":OF}"#),
    ("hold", r#"{"hold":{"of":OF}}"#),
];

/// An action requested by the user.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Action {
    /// Inject a fault, optionally with a name.
    Inject(Box<Fault>, Option<String>),
    /// Heal the faults with this name, or all faults.
    Heal(Option<String>),
    /// Run `squall`. Holds the line as the user typed it, and the parsed arguments.
    Run(String, Vec<String>),
    /// Kill the command with this ID.
    Kill(u64),
    /// Start sending requests to a Service (`namespace/name`), or stop if `None`.
    Load(Option<String>),
    /// Control a lesson, with the text that the user entered for it.
    Lesson(LessonAction, Option<String>),
}

/// An action that controls a lesson.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum LessonAction {
    /// Start the lesson on rolling updates.
    Begin,
    /// Start the lesson on testing manifests.
    Test,
    /// Restore the cluster to the state that the current step needs.
    Again,
    /// Perform the current step.
    Do,
    /// End the lesson and leave the cluster as it is.
    End,
    /// End the lesson and clean up any unfinished work.
    Leave,
}

/// A submitted form. The field that is set selects the action.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Form {
    fault: Option<String>,
    name: Option<String>,
    inject: Option<String>,
    of: Option<String>,
    heal: Option<String>,
    run: Option<String>,
    kill: Option<u64>,
    load: Option<String>,
    lesson: Option<LessonAction>,
    /// The text of an input field. For a command, the text is appended to the last argument. For a lesson, it is the
    /// path of the manifests.
    word: Option<String>,
}

impl Form {
    /// Converts the form to an action. The error is a message for the user.
    pub fn into_action(self) -> Result<Action, String> {
        let non_empty = |text: String| Some(text).filter(|text| !text.is_empty());
        match self {
            Self { fault: Some(fault), name, .. } => {
                let fault = serde_json::from_str(&fault).map_err(|error| format!("invalid fault: {error}"))?;
                Ok(Action::Inject(Box::new(fault), name.and_then(non_empty)))
            }
            Self { inject: Some(word), of, .. } => {
                let entry = FAULT_TEMPLATES.iter().find(|(entry, _)| *entry == word);
                let (_, form) = entry.ok_or_else(|| format!("unknown fault {word:?}"))?;
                let victim = serde_json::Value::from(of.unwrap_or_default()).to_string();
                let fault = serde_json::from_str(&form.replace("OF", &victim)).map_err(|error| error.to_string())?;
                Ok(Action::Inject(Box::new(fault), None))
            }
            Self { heal: Some(name), .. } => Ok(Action::Heal(non_empty(name))),
            Self { run: Some(line), word: Some(word), .. } => {
                let word = non_empty(word.trim().to_owned()).ok_or("the field is empty")?;
                parse_command(&format!("{line}{}", shlex::try_quote(&word).map_err(|error| error.to_string())?))
            }
            Self { run: Some(line), .. } => parse_command(&line),
            Self { kill: Some(id), .. } => Ok(Action::Kill(id)),
            Self { load: Some(service), .. } => Ok(Action::Load(non_empty(service))),
            Self { lesson: Some(lesson), word, .. } => Ok(Action::Lesson(lesson, word.and_then(non_empty))),
            _ => Err("the form specifies no action".to_owned()),
        }
    }
}

/// Splits a command line with shell quoting rules. The line is never passed to a shell.
pub fn parse_command(line: &str) -> Result<Action, String> {
    let line = line.trim();
    let line = ["ctl ", "squall ", "kubectl "].iter().find_map(|name| line.strip_prefix(name)).unwrap_or(line).trim();
    if line.len() > MAX_COMMAND_BYTES {
        return Err(format!("the command is longer than {MAX_COMMAND_BYTES} bytes"));
    }
    match shlex::split(line) {
        Some(args) if !args.is_empty() => Ok(Action::Run(line.to_owned(), args)),
        Some(_) => Err("type a command, like: get pods".to_owned()),
        None => Err("the command has an unterminated quote".to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_lab_fault_can_be_injected() {
        let inject = |word: &str, of: &str| {
            Form { inject: Some(word.to_owned()), of: Some(of.to_owned()), ..Form::default() }.into_action()
        };
        // The form has only a field for a member. Faults on pods run as commands, and only a scenario has a client to cancel.
        for row in squall_lab::faults::all()
            .into_iter()
            .filter(|row| !matches!(&*row.key, "api" | "cancel" | "loseResponse" | "unready" | "fail" | "delete"))
        {
            let victim = if matches!(&*row.key, "hold" | "hang") { "node-1" } else { "raft-leader" };
            assert!(
                matches!(inject(&row.key, victim), Ok(Action::Inject(..))),
                "{}: {:?}",
                row.key,
                inject(&row.key, victim)
            );
        }
        assert!(inject("kill", "the-moon").unwrap_err().contains("raft-leader"));
        assert!(inject("meteor", "raft-leader").is_err());
    }

    #[test]
    fn form_parses_to_one_action() {
        let fault = |json: &str| Form { fault: Some(json.to_owned()), ..Form::default() }.into_action();
        assert!(matches!(fault(r#"{"kill":"apiserver-1"}"#), Ok(Action::Inject(_, None))));
        assert!(fault(r#"{"kill":"the-moon"}"#).unwrap_err().contains("raft-leader"));
        assert!(fault("").is_err() && Form::default().into_action().is_err());
        let args = ["get", "pods", "-l", "app=a b"].map(str::to_owned).to_vec();
        assert_eq!(
            parse_command(" ctl get pods -l 'app=a b' "),
            Ok(Action::Run("get pods -l 'app=a b'".to_owned(), args))
        );
        assert!(parse_command("get 'pods").is_err() && parse_command("  ").is_err());
        let typed = |word: &str| {
            Form { run: Some("set image x c=".to_owned()), word: Some(word.to_owned()), ..Form::default() }
                .into_action()
        };
        assert!(matches!(typed("a -n b"), Ok(Action::Run(_, args)) if args == ["set", "image", "x", "c=a -n b"]));
        assert!(typed(" ").is_err());
    }
}
