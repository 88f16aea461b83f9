//! Records the cause of a revision in annotations, both automatically and for `--record`.

use std::path::Path;

use clap::ArgAction;
use jiff::Timestamp;
use serde_json::Value;
use squall_api::{Kind, Object, manifest};
use squall_cluster::own_name;
use squall_platform::{is_simulated, process};

use crate::cli::DEFINITION;
use crate::modify::has_revisions;
use crate::output::line_error;

/// The Kubernetes annotation for a user-supplied change cause.
pub const CHANGE_CAUSE: &str = "kubernetes.io/change-cause";
/// Squall's annotation for the change that created a revision. It holds the time, the author and the command, and is
/// set even without `--record`.
pub const CHANGE: &str = "squall.dev/change";

/// Whether to record the command as the change cause (`--record`).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Cause {
    /// The command is recorded.
    Command,
    /// The existing change cause is left unchanged.
    Unchanged,
}

impl Cause {
    /// Converts the value of `--record`.
    pub const fn of(record: bool) -> Self {
        if record { Self::Command } else { Self::Unchanged }
    }
}

/// The maximum length of a recorded command, in characters. A patch on the command line can be long.
const MAX_COMMAND_LENGTH: usize = 1_000;

/// Returns the command line in canonical form, with long flags after the positional arguments. An example is `squall
/// create --filename=x.yaml --record=true`.
pub fn command_line() -> String {
    let full = canonical(process::args().iter().skip(1).map(|arg| arg.to_string_lossy().into_owned()));
    match full.char_indices().nth(MAX_COMMAND_LENGTH) {
        Some((end, _)) => format!("{}...", &full[..end]),
        None => full,
    }
}

/// Returns the value of the [`CHANGE`] annotation: time, author and command.
pub fn describe_change() -> String {
    let user = ["USER", "LOGNAME"].into_iter().find_map(|name| process::var(name)?.into_string().ok());
    let user = user.as_deref().unwrap_or("unknown");
    let now = Timestamp::from_second(squall_platform::time::now().as_second()).unwrap_or_default();
    format!("{now} {user}: {}", command_line())
}

/// Prints kubectl's warning that the flag is deprecated.
pub fn warn_record_deprecated(cause: Cause) {
    if cause == Cause::Command {
        line_error("Flag --record has been deprecated, --record will be removed in the future");
    }
}

/// Annotates an object whose pod template has changed. Sets [`CHANGE`] if the kind has revisions, and sets
/// [`CHANGE_CAUSE`] if `--record` was passed.
pub fn record_change(object: &mut Object, cause: Cause) {
    if has_revisions(object.kind()) {
        object.meta_mut().annotations.insert(CHANGE.to_owned(), describe_change());
    }
    record_cause(object, cause);
}

/// Returns whether `result`, to which a write would change `live`, makes a new revision.
pub fn makes_revision(live: &Object, result: &Value) -> bool {
    has_revisions(live.kind())
        && Object::from_json(live.kind(), result.clone()).is_ok_and(|mut result| {
            result.set_defaults();
            result.to_json()["spec"]["template"] != live.to_json()["spec"]["template"]
        })
}

/// Sets the command as the change cause, if `--record` is set.
pub fn record_cause(object: &mut Object, cause: Cause) {
    if cause == Cause::Command {
        object.meta_mut().annotations.insert(CHANGE_CAUSE.to_owned(), command_line());
    }
}

/// Like [`record_change`], for a manifest.
pub fn record_change_in_manifest(kind: Kind, json: &mut Value, cause: Cause) {
    if cause == Cause::Unchanged && !has_revisions(kind) {
        return;
    }
    let Some(annotations) = manifest::annotations_mut(json) else { return };
    if has_revisions(kind) {
        annotations.insert(CHANGE.to_owned(), Value::String(describe_change()));
    }
    if cause == Cause::Command {
        annotations.insert(CHANGE_CAUSE.to_owned(), Value::String(command_line()));
    }
}

fn canonical(arguments: impl Iterator<Item = String>) -> String {
    let root = &*DEFINITION;
    let mut command = root;
    let mut positional = vec![own_name().to_owned()];
    let mut flags = Vec::new();
    let mut arguments = arguments.peekable();
    while let Some(argument) = arguments.next() {
        if argument == "--" {
            positional.extend(arguments);
            break;
        }
        let Some((flag, value)) = read_flag(command, root, &argument) else {
            if let Some(next) = command.find_subcommand(&argument) {
                command = next;
            }
            positional.push(argument);
            continue;
        };
        let value = match (value, takes_value(flag)) {
            (Some(value), _) => value,
            (None, true) => arguments.next().unwrap_or_default(),
            (None, false) => "true".to_owned(),
        };
        // Anyone who may read the object can read the annotation. kubectl writes the same placeholder.
        let value = if flag.get_long() == Some("token") { "CLASSIFIED".to_owned() } else { value };
        flags.push(format!("--{}={}", flag.get_long().unwrap_or_default(), recorded_value(&value)));
    }
    positional.extend(flags);
    positional.join(" ")
}

/// Returns the value of a flag as it is recorded. A simulation must store the same objects in any directory, so it
/// records only the last component of an absolute path.
fn recorded_value(value: &str) -> &str {
    let is_shortened = is_simulated() && Path::new(value).is_absolute();
    value.rsplit('/').next().filter(|_| is_shortened).unwrap_or(value)
}

/// Returns whether the next argument is the flag's value.
fn takes_value(flag: &clap::Arg) -> bool {
    let optional = flag.get_num_args().is_some_and(|range| range.min_values() == 0);
    matches!(flag.get_action(), ArgAction::Set | ArgAction::Append) && !optional
}

/// Returns the flag that an argument refers to, and its inline value.
fn read_flag<'a>(
    command: &'a clap::Command,
    root: &'a clap::Command,
    arg: &str,
) -> Option<(&'a clap::Arg, Option<String>)> {
    let known = || command.get_arguments().chain(root.get_arguments());
    if let Some(long) = arg.strip_prefix("--") {
        let (name, value) = long.split_once('=').map_or((long, None), |(name, value)| (name, Some(value.to_owned())));
        return known().find(|flag| flag.get_long() == Some(name)).map(|flag| (flag, value));
    }
    let mut short = arg.strip_prefix('-')?.chars();
    let letter = short.next()?;
    let flag = known().find(|flag| flag.get_short() == Some(letter))?;
    let rest = short.as_str().trim_start_matches('=');
    Some((flag, (!rest.is_empty()).then(|| rest.to_owned())))
}

#[cfg(test)]
mod tests {
    fn canonical(text: &str) -> String {
        super::canonical(text.split(' ').map(str::to_owned))
    }

    #[test]
    fn canonical_command_has_long_flags_last() {
        for (typed, expected) in [
            ("create -f x.yaml --record", "ctl create --filename=x.yaml --record=true"),
            (
                "set image deployment kubia nodejs=luksa/kubia:v2 --record",
                "ctl set image deployment kubia nodejs=luksa/kubia:v2 --record=true",
            ),
            ("--token a apply --token=b", "ctl apply --token=CLASSIFIED --token=CLASSIFIED"),
            ("-n lab apply -fx.yaml", "ctl apply --namespace=lab --filename=x.yaml"),
            ("rollout undo deploy/kubia --to-revision 3", "ctl rollout undo deploy/kubia --to-revision=3"),
            ("patch deploy kubia -p {}", "ctl patch deploy kubia --patch={}"),
        ] {
            assert_eq!(canonical(typed), expected);
        }
    }
}
