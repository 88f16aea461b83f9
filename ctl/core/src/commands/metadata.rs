//! `squall label` and `squall annotate`.

use std::collections::BTreeMap;

use squall_api::Object;

use super::change_cause::{CHANGE_CAUSE, Cause, record_cause, warn_record_deprecated};
use crate::cli::MetadataArgs;
use crate::context::Context;
use crate::failure::Failure;
use crate::modify::{OnExisting, modify};
use crate::output::{Changes, line, named};
use crate::selection::{self, Query};

/// The kind of metadata to set on objects.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MetadataField {
    Label,
    Annotation,
}

/// The keys to set and the keys to remove.
#[derive(Debug, Default, PartialEq, Eq)]
struct Updates {
    set: BTreeMap<String, String>,
    remove: Vec<String>,
}

impl MetadataField {
    fn map_mut(self, object: &mut Object) -> &mut BTreeMap<String, String> {
        match self {
            Self::Label => &mut object.meta_mut().labels,
            Self::Annotation => &mut object.meta_mut().annotations,
        }
    }

    const fn noun(self) -> &'static str {
        match self {
            Self::Label => "label",
            Self::Annotation => "annotation",
        }
    }
}

/// Sets and removes labels or annotations on each object.
pub async fn run(context: &Context, field: MetadataField, args: MetadataArgs) -> Result<(), Failure> {
    warn_record_deprecated(Cause::of(args.change.record));
    let changes = Changes::of(&args.change)?;
    let is_update = |arg: &&String| arg.contains('=') || arg.ends_with('-');
    let split = args.args.iter().position(|arg| is_update(&arg)).unwrap_or(args.args.len());
    let (resource, update_args) = args.args.split_at(split);
    let updates = parse_updates(update_args, field)?;
    if !args.list && updates == Updates::default() {
        return Err(Failure::error(format!("at least one {} update is required", field.noun())));
    }
    if resource.is_empty() && args.files.filename.is_empty() {
        return Err(Failure::error(
            "one or more resources must be specified as <resource> <name> or <resource>/<name>",
        ));
    }
    let mut failures = Vec::new();
    let query = Query {
        resource,
        files: Some(&args.files),
        selector: args.selector.as_deref(),
        field_selector: args.field_selector.as_deref(),
        all: args.all,
        all_namespaces: args.all_namespaces,
    };
    for selected in selection::select(context, query, &mut failures).await? {
        let resource = &selected.resource;
        let mut missing = Vec::new();
        let changed = modify(context, resource, changes.dry_run, args.change.field_manager.as_deref(), |object| {
            if let Some(version) = args.resource_version.clone() {
                object.meta_mut().resource_version = version;
            }
            let before = object.clone();
            change(field.map_mut(object), &updates, OnExisting::of(args.overwrite), field, &mut missing)?;
            if *object != before {
                record_cause(object, Cause::of(args.change.record));
            }
            Ok(())
        })
        .await;
        missing.iter().for_each(|key| line(&format!("{} {key:?} not found.", field.noun())));
        match changed {
            Ok(Some(object)) => changes.report(&object, outcome(field, &updates, missing.len()))?,
            Ok(None) => {
                let object =
                    selection::get(&context.client, resource.kind, &resource.namespace, &resource.name).await?;
                if args.list {
                    list(field, object);
                } else {
                    changes.report(&object, if field == MetadataField::Label { "not labeled" } else { "annotated" })?;
                }
            }
            Err(failure) => failures.push(failure),
        }
    }
    Failure::all(failures)
}

fn outcome(field: MetadataField, updates: &Updates, missing: usize) -> &'static str {
    match field {
        MetadataField::Annotation => "annotated",
        MetadataField::Label if updates.set.is_empty() && missing < updates.remove.len() => "unlabeled",
        MetadataField::Label => "labeled",
    }
}

fn list(field: MetadataField, mut object: Object) {
    let name = named(&object);
    line(&format!("Listing {}s for {name}:", field.noun()));
    field.map_mut(&mut object).iter().for_each(|(key, value)| line(&format!("{key}={value}")));
}

fn parse_updates(args: &[String], field: MetadataField) -> Result<Updates, Failure> {
    let mut updates = Updates::default();
    for arg in args {
        match (arg.split_once('='), arg.strip_suffix('-')) {
            (Some((key, value)), _) if !key.is_empty() => {
                updates.set.insert(key.to_owned(), value.to_owned());
            }
            (None, Some(key)) if !key.is_empty() => updates.remove.push(key.to_owned()),
            _ => {
                return Err(Failure::error(format!(
                    "unexpected {} {arg:?}: KEY=VALUE sets one, KEY- removes one",
                    field.noun()
                )));
            }
        }
    }
    match updates.remove.iter().find(|key| updates.set.contains_key(*key)) {
        Some(both) => Err(Failure::error(format!(
            "cannot modify {} {both:?} and also remove it in the same command",
            field.noun()
        ))),
        None => Ok(updates),
    }
}

fn change(
    entries: &mut BTreeMap<String, String>,
    updates: &Updates,
    existing: OnExisting,
    field: MetadataField,
    missing: &mut Vec<String>,
) -> Result<(), Failure> {
    missing.clear();
    let other = |(key, value): (&String, &String)| {
        // As in kubectl, the change cause can always be overwritten.
        let replaceable = field == MetadataField::Annotation && key == CHANGE_CAUSE;
        let old = entries.get(key).filter(|old| *old != value && !replaceable);
        old.map(|old| (key.clone(), old.clone()))
    };
    let conflicts: Vec<(String, String)> = updates.set.iter().filter_map(other).collect();
    if existing == OnExisting::Fail && !conflicts.is_empty() {
        let texts: Vec<String> =
            conflicts.iter().map(|(key, old)| format!("'{key}' already has a value ({old})")).collect();
        return Err(Failure::error(match field {
            MetadataField::Label => format!("{}, and --overwrite is false", texts.join(", ")),
            MetadataField::Annotation => {
                format!("--overwrite is false but found the following declared annotation(s): {}", texts.join("; "))
            }
        }));
    }
    for key in &updates.remove {
        if entries.remove(key).is_none() {
            missing.push(key.clone());
        }
    }
    entries.extend(updates.set.clone());
    if field == MetadataField::Annotation {
        missing.clear();
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn args(text: &str) -> Vec<String> {
        text.split(' ').map(str::to_owned).collect()
    }

    #[test]
    fn parses_set_and_remove_arguments() {
        let read = parse_updates(&args("a=b c- d="), MetadataField::Label).unwrap();
        assert_eq!((read.set.len(), read.remove), (2, vec!["c".to_owned()]));
        for bad in ["=b", "-", "a=b a-"] {
            assert!(parse_updates(&args(bad), MetadataField::Label).is_err(), "{bad}");
        }
    }

    #[test]
    fn existing_value_is_replaced_only_with_overwrite() {
        let mut entries = BTreeMap::from([("a".to_owned(), "1".to_owned())]);
        let same = parse_updates(&args("a=1"), MetadataField::Label).unwrap();
        let other = parse_updates(&args("a=2"), MetadataField::Label).unwrap();
        let mut missing = Vec::new();
        assert!(change(&mut entries, &same, OnExisting::Fail, MetadataField::Label, &mut missing).is_ok());
        assert!(change(&mut entries, &other, OnExisting::Fail, MetadataField::Label, &mut missing).is_err());
        assert!(change(&mut entries, &other, OnExisting::Overwrite, MetadataField::Label, &mut missing).is_ok());
        assert_eq!(entries["a"], "2");
        change(
            &mut entries,
            &parse_updates(&args("a- b-"), MetadataField::Label).unwrap(),
            OnExisting::Fail,
            MetadataField::Label,
            &mut missing,
        )
        .unwrap();
        assert_eq!((entries.len(), missing), (0, vec!["b".to_owned()]));
    }
}
