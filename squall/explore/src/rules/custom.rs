//! Evaluates the CEL rules of a project.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};
use squall_api::cel;
use squall_lab::objects::State;

use super::violation::Violation;
use crate::project::{Project, Rule};
use crate::trace::Trace;

/// Checks the user-defined CEL rules, starting at the first step.
pub fn custom_rules(trace: &Trace, project: &Project) -> Option<Violation> {
    let start = trace.phases.first().filter(|_| !project.rules.is_empty())?.changes.end;
    let settled_at: BTreeSet<usize> =
        trace.phases.iter().filter(|it| it.settled.is_some()).map(|it| it.changes.end).collect();
    let mut state = State::new();
    let mut values = BTreeMap::new();
    let mut history = Vec::new();
    for (change, count) in trace.changes.iter().zip(1..) {
        let old = state.get(&change.key).map_or(Value::Null, |old| Value::clone(&old.object));
        change.apply(&mut state);
        match change.is_deleted {
            true => values.remove(&change.key),
            false => values.insert(change.key.clone(), cel::Value::from(&*change.object)),
        };
        if count <= start {
            continue;
        }
        let revision = change.revision;
        let user = &change.user;
        let object = &*change.object;
        history.push(cel::Value::from(
            &json!({"revision": revision, "user": user, "object": object, "deleted": change.is_deleted}),
        ));
        let variable = |name: &str| match name {
            "object" => cel::Value::from(object),
            "oldObject" => cel::Value::from(&old),
            "objects" => cel::Value::List(values.values().cloned().collect()),
            _ => cel::Value::List(history.as_slice().into()),
        };
        for Rule { name, always, when_settled } in &project.rules {
            for expression in always.iter().chain(when_settled.iter().filter(|_| settled_at.contains(&count))) {
                let problem_text = match expression.holds(variable) {
                    Ok(true) => continue,
                    Ok(false) => "is false".to_owned(),
                    Err(problem) => format!("cannot be evaluated ({problem})"),
                };
                let text = format!(
                    "{expression} {problem_text} at revision {revision}, after a change to {} by {user}",
                    change.key
                );
                return Some(Violation::new(name, "", text));
            }
        }
    }
    None
}
