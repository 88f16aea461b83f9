//! `squall taint`.

use squall_api::Object;
use squall_api::core::v1::Taint;

use crate::cli::TaintArgs;
use crate::context::Context;
use crate::failure::Failure;
use crate::modify::{OnExisting, modify};
use crate::output::Changes;
use crate::selection::{self, Query};

const EFFECTS: [&str; 3] = ["NoSchedule", "PreferNoSchedule", "NoExecute"];

/// A requested change to a node's taints.
#[derive(Debug, Clone, PartialEq, Eq)]
enum TaintUpdate {
    Set(Taint),
    /// Removes the taints with this key (first field) and effect (second field). An empty effect matches every effect.
    Remove(String, String),
}

/// Sets and removes taints of nodes.
pub async fn taint(context: &Context, args: TaintArgs) -> Result<(), Failure> {
    let is_update = |arg: &String| arg.contains(['=', ':']) || arg.ends_with('-');
    let split = args.args.iter().position(is_update).unwrap_or(args.args.len());
    let (resource, update_args) = args.args.split_at(split);
    let updates: Vec<TaintUpdate> = update_args.iter().map(|arg| parse_update(arg)).collect::<Result<_, _>>()?;
    if updates.is_empty() {
        return Err(Failure::error("at least one taint update is required"));
    }
    let changes = Changes::new(None, args.dry_run)?;
    let mut failures = Vec::new();
    let query = Query { resource, selector: args.selector.as_deref(), all: args.all, ..Query::default() };
    for node in selection::live(context, query, &mut failures).await? {
        let name = node.meta().name.clone();
        let mut outcome = "";
        let changed = modify(context, node, args.dry_run, None, |object| match object {
            Object::Node(node) => {
                outcome = apply(&mut node.spec.taints, &updates, OnExisting::of(args.overwrite), &name)?;
                Ok(())
            }
            other => Err(Failure::error(format!("{} cannot have taints, only nodes can", other.kind().info().plural))),
        })
        .await;
        match changed {
            Ok(Some(object)) => changes.report(&object, outcome)?,
            Ok(None) => changes.print_line(&format!("node/{name} not tainted")),
            Err(failure) => failures.push(failure),
        }
    }
    Failure::all(failures)
}

/// Parses `key=value:effect`, `key:effect`, `key-` or `key:effect-`.
fn parse_update(arg: &str) -> Result<TaintUpdate, Failure> {
    let invalid = || {
        Failure::error(format!("invalid taint spec: {arg}: use KEY=VALUE:EFFECT, or KEY[:EFFECT]- to remove a taint"))
    };
    let effect = |effect: &str| match EFFECTS.contains(&effect) {
        true => Ok(effect.to_owned()),
        false => Err(Failure::error(format!(
            "invalid taint effect: {effect}, unsupported taint effect: use one of {}",
            EFFECTS.join(", ")
        ))),
    };
    if let Some(removed) = arg.strip_suffix('-') {
        let (key, effect_name) = removed.split_once(':').map_or((removed, ""), |(key, effect_name)| (key, effect_name));
        let key = key.split('=').next().unwrap_or(key);
        let effect_name = if effect_name.is_empty() { String::new() } else { effect(effect_name)? };
        return if key.is_empty() { Err(invalid()) } else { Ok(TaintUpdate::Remove(key.to_owned(), effect_name)) };
    }
    let (pair, effect_name) = arg.rsplit_once(':').ok_or_else(invalid)?;
    let (key, value) = pair.split_once('=').unwrap_or((pair, ""));
    if key.is_empty() {
        return Err(invalid());
    }
    Ok(TaintUpdate::Set(Taint {
        key: key.to_owned(),
        value: value.to_owned(),
        effect: effect(effect_name)?,
        ..Taint::default()
    }))
}

/// Applies the updates to `taints`. Returns the outcome to print: `tainted`, `untainted` or `modified`.
fn apply(
    taints: &mut Vec<Taint>,
    updates: &[TaintUpdate],
    existing: OnExisting,
    node: &str,
) -> Result<&'static str, Failure> {
    let mut set = false;
    let mut removed = false;
    let mut modified = false;
    for update in updates {
        match update {
            TaintUpdate::Remove(key, effect) => {
                let before = taints.len();
                taints.retain(|taint| taint.key != *key || !(effect.is_empty() || taint.effect == *effect));
                if taints.len() == before {
                    let effect_name = if effect.is_empty() { String::new() } else { format!(":{effect}") };
                    return Err(Failure::error(format!("taint \"{key}{effect_name}\" not found")));
                }
                removed = true;
            }
            TaintUpdate::Set(taint) => {
                match taints.iter_mut().find(|old| old.key == taint.key && old.effect == taint.effect) {
                    Some(old) if old.value == taint.value => {}
                    Some(old) if existing == OnExisting::Overwrite => {
                        old.value.clone_from(&taint.value);
                        modified = true;
                    }
                    Some(_) => {
                        return Err(Failure::error(format!(
                            "node {node} already has {} taint(s) with same effect(s) and --overwrite is false",
                            taint.key
                        )));
                    }
                    None => {
                        taints.push(taint.clone());
                        set = true;
                    }
                }
            }
        }
    }
    Ok(match (set, modified, removed) {
        (false, false, true) => "untainted",
        (true, false, false) => "tainted",
        _ => "modified",
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(update_args: &[&str]) -> Vec<TaintUpdate> {
        update_args.iter().map(|arg| parse_update(arg).unwrap()).collect()
    }

    #[test]
    fn taints_are_set_replaced_and_removed() {
        let mut taints = Vec::new();
        assert_eq!(apply(&mut taints, &read(&["disk=slow:NoSchedule"]), OnExisting::Fail, "n").unwrap(), "tainted");
        assert!(apply(&mut taints, &read(&["disk=fast:NoSchedule"]), OnExisting::Fail, "n").is_err());
        assert_eq!(
            apply(&mut taints, &read(&["disk=fast:NoSchedule"]), OnExisting::Overwrite, "n").unwrap(),
            "modified"
        );
        assert_eq!(apply(&mut taints, &read(&["disk:NoExecute"]), OnExisting::Fail, "n").unwrap(), "tainted");
        assert_eq!(apply(&mut taints, &read(&["disk:NoExecute-"]), OnExisting::Fail, "n").unwrap(), "untainted");
        assert_eq!(apply(&mut taints, &read(&["disk-"]), OnExisting::Fail, "n").unwrap(), "untainted");
        assert!(apply(&mut taints, &read(&["disk-"]), OnExisting::Fail, "n").is_err());
        assert!(taints.is_empty());
    }

    #[test]
    fn invalid_taint_is_rejected() {
        for bad in ["x", "=a:NoSchedule", "a=b:Never", "-", "a:Never-"] {
            assert!(parse_update(bad).is_err(), "{bad}");
        }
    }
}
