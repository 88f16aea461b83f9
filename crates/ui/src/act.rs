//! The acts of users, as the forms of the page say them.

use serde::Deserialize;
use squall_lab::faults::Fault;

/// The longest command line.
const LONGEST: usize = 4 << 10;

/// Each fault of the lab with usual parameters. `OF` stands for its victim.
const OFFERED: [(&str, &str); 11] = [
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
    ("hold", r#"{"hold":{"of":OF}}"#),
];

/// Something to do.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Act {
    /// Inject a fault, under a name if it has one.
    Inject(Box<Fault>, Option<String>),
    /// Heal the faults with a name, or all.
    Heal(Option<String>),
    /// Run `squall` with these words. The line is as the user typed it.
    Run(String, Vec<String>),
    /// Kill the command with this number.
    Kill(u64),
    /// Send requests to a service (`namespace/name`), or to none any more.
    Load(Option<String>),
    /// An act of a lesson, with what the reader has typed for it.
    Lesson(Lesson, Option<String>),
}

/// An act of the lesson.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Lesson {
    /// Begin the lesson of the chapter.
    Begin,
    /// Begin the lesson on testing manifests.
    Test,
    /// Bring the cluster into the state of the current step again.
    Again,
    /// Do the current step.
    Do,
    /// End it, and leave everything as it is.
    End,
    /// End it, and remove what is half done.
    Leave,
}

/// A submitted form: one field says what to do.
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
    lesson: Option<Lesson>,
    /// The text of an input field: the end of a command's last word, or a path for a lesson.
    word: Option<String>,
}

impl Form {
    /// Returns what the form asks for. The error says what is wrong with it.
    pub fn act(self) -> Result<Act, String> {
        let some = |text: String| Some(text).filter(|text| !text.is_empty());
        match self {
            Self { fault: Some(fault), name, .. } => {
                let fault = serde_json::from_str(&fault).map_err(|error| format!("this is no fault: {error}"))?;
                Ok(Act::Inject(Box::new(fault), name.and_then(some)))
            }
            Self { inject: Some(word), of, .. } => {
                let offered = OFFERED.iter().find(|(offered, _)| *offered == word);
                let (_, form) = offered.ok_or_else(|| format!("there is no fault {word:?}"))?;
                let victim = serde_json::Value::from(of.unwrap_or_default()).to_string();
                let fault = serde_json::from_str(&form.replace("OF", &victim)).map_err(|error| error.to_string())?;
                Ok(Act::Inject(Box::new(fault), None))
            }
            Self { heal: Some(name), .. } => Ok(Act::Heal(some(name))),
            Self { run: Some(line), word: Some(word), .. } => {
                let word = some(word.trim().to_owned()).ok_or("the field is empty")?;
                command(&format!("{line}{}", shlex::try_quote(&word).map_err(|error| error.to_string())?))
            }
            Self { run: Some(line), .. } => command(&line),
            Self { kill: Some(id), .. } => Ok(Act::Kill(id)),
            Self { load: Some(service), .. } => Ok(Act::Load(some(service))),
            Self { lesson: Some(lesson), word, .. } => Ok(Act::Lesson(lesson, word.and_then(some))),
            _ => Err("the form asks for nothing".to_owned()),
        }
    }
}

/// Splits a command line as a shell does. No shell ever sees it.
pub fn command(line: &str) -> Result<Act, String> {
    let line = line.trim();
    let line = ["ctl ", "squall ", "kubectl "].iter().find_map(|name| line.strip_prefix(name)).unwrap_or(line).trim();
    if line.len() > LONGEST {
        return Err(format!("the command is longer than {LONGEST} bytes"));
    }
    match shlex::split(line) {
        Some(words) if !words.is_empty() => Ok(Act::Run(line.to_owned(), words)),
        Some(_) => Err("type a command, like: get pods".to_owned()),
        None => Err("the command has a quote that does not end".to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_fault_of_the_lab_can_be_injected() {
        let inject = |word: &str, of: &str| {
            Form { inject: Some(word.to_owned()), of: Some(of.to_owned()), ..Form::default() }.act()
        };
        // Those at the API need more words than a victim.
        for row in squall_lab::faults::all().into_iter().filter(|row| row.word != "api") {
            let victim = if row.word == "hold" { "controller-leader" } else { "raft-leader" };
            assert!(
                matches!(inject(&row.word, victim), Ok(Act::Inject(..))),
                "{}: {:?}",
                row.word,
                inject(&row.word, victim)
            );
        }
        assert!(inject("kill", "the-moon").unwrap_err().contains("raft-leader"));
        assert!(inject("meteor", "raft-leader").is_err());
    }

    #[test]
    fn forms_ask_for_one_thing() {
        let fault = |json: &str| Form { fault: Some(json.to_owned()), ..Form::default() }.act();
        assert!(matches!(fault(r#"{"kill":"apiserver-1"}"#), Ok(Act::Inject(_, None))));
        assert!(fault(r#"{"kill":"the-moon"}"#).unwrap_err().contains("raft-leader"));
        assert!(fault("").is_err() && Form::default().act().is_err());
        let words = ["get", "pods", "-l", "app=a b"].map(str::to_owned).to_vec();
        assert_eq!(command(" ctl get pods -l 'app=a b' "), Ok(Act::Run("get pods -l 'app=a b'".to_owned(), words)));
        assert!(command("get 'pods").is_err() && command("  ").is_err());
        let typed = |word: &str| {
            Form { run: Some("set image x c=".to_owned()), word: Some(word.to_owned()), ..Form::default() }.act()
        };
        assert!(matches!(typed("a -n b"), Ok(Act::Run(_, words)) if words == ["set", "image", "x", "c=a -n b"]));
        assert!(typed(" ").is_err());
    }
}
