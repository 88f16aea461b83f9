//! `squall label` and `squall annotate`.

use std::collections::BTreeMap;

use squall_api::{Object, names};

use super::change_cause::{CHANGE_CAUSE, Cause, record_cause, warn_record_deprecated};
use crate::cli::{DryRun, MetadataArgs};
use crate::context::Context;
use crate::failure::Failure;
use crate::modify::{OnExisting, modify};
use crate::output::{Changes, line};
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
    if args.list && field == MetadataField::Label && args.change.output.is_some() {
        return Err(Failure::error("--list and --output may not be specified together"));
    }
    let mut failures = Vec::new();
    let query = Query {
        resource,
        files: Some(&args.files),
        selector: args.selector.as_deref(),
        field_selector: args.field_selector.as_deref(),
        all: args.all,
        all_namespaces: args.all_namespaces,
    }
    .unambiguous()?;
    let is_single = query.is_single();
    if args.resource_version.is_some() && !is_single {
        return Err(Failure::error("--resource-version may only be used with a single resource"));
    }
    for mut object in selection::live(context, query, &mut failures).await? {
        let result = match args.list {
            true => change(field.map_mut(&mut object), &updates, OnExisting::of(args.overwrite), field)
                .map(|_| list(field, object, is_single)),
            false => update(context, &args, &changes, field, &updates, object).await,
        };
        failures.extend(result.err());
    }
    Failure::all(failures)
}

async fn update(
    context: &Context,
    args: &MetadataArgs,
    changes: &Changes,
    field: MetadataField,
    updates: &Updates,
    mut live: Object,
) -> Result<(), Failure> {
    let is_label = field == MetadataField::Label;
    if is_label && changes.dry_run != DryRun::Client {
        let missing = updates.remove.iter().filter(|key| !live.meta().labels.contains_key(*key));
        missing.for_each(|key| line(&format!("label {key:?} not found.")));
    }
    let mut outcome = "";
    let stored = modify(context, live.clone(), changes.dry_run, args.change.field_manager.as_deref(), |object| {
        let before = field.map_mut(object).clone();
        outcome = change(field.map_mut(object), updates, OnExisting::of(args.overwrite), field)?;
        let has_changed = *field.map_mut(object) != before;
        if has_changed {
            record_cause(object, Cause::of(args.change.record));
        }
        if let Some(version) = args.resource_version.clone().filter(|_| has_changed || !is_label) {
            object.meta_mut().resource_version = version;
        }
        live.clone_from(object);
        Ok(())
    });
    // As in kubectl, `label` prints the object that it has sent.
    let stored = stored.await?.filter(|_| !is_label);
    changes.report(&stored.unwrap_or(live), outcome)
}

fn list(field: MetadataField, mut object: Object, is_single: bool) {
    if !is_single {
        let info = object.kind().info();
        line(&format!("Listing {}s for {}.{}/{}:", field.noun(), info.kind, info.group, object.meta().name));
    }
    let indent = if is_single { "" } else { " " };
    field.map_mut(&mut object).iter().for_each(|(key, value)| line(&format!("{indent}{key}={value}")));
}

fn parse_updates(args: &[String], field: MetadataField) -> Result<Updates, Failure> {
    let mut updates = Updates::default();
    for arg in args {
        match (arg.split_once('='), arg.strip_suffix('-')) {
            (Some((key, value)), _) if !key.is_empty() => {
                if let Some(problem) = names::label_value(value).first().filter(|_| field == MetadataField::Label) {
                    return Err(Failure::error(format!("invalid label value: {arg:?}: {problem}")));
                }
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

/// Changes the entries, and returns the word for what has happened.
fn change(
    entries: &mut BTreeMap<String, String>,
    updates: &Updates,
    existing: OnExisting,
    field: MetadataField,
) -> Result<&'static str, Failure> {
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
    let adds = updates.set.iter().any(|(key, value)| entries.get(key) != Some(value));
    let removes = updates.remove.iter().any(|key| entries.contains_key(key));
    entries.retain(|key, _| !updates.remove.contains(key));
    entries.extend(updates.set.clone());
    Ok(match (field, adds, removes) {
        (MetadataField::Annotation, ..) => "annotated",
        (MetadataField::Label, true, true) => "modified",
        (MetadataField::Label, true, false) => "labeled",
        (MetadataField::Label, false, true) => "unlabeled",
        (MetadataField::Label, false, false) => "not labeled",
    })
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
        let mut label = |text, existing| {
            let updates = parse_updates(&args(text), MetadataField::Label).unwrap();
            change(&mut entries, &updates, existing, MetadataField::Label).ok()
        };
        assert_eq!(label("a=1", OnExisting::Fail), Some("not labeled"));
        assert_eq!(label("a=2", OnExisting::Fail), None);
        assert_eq!(label("a=2", OnExisting::Overwrite), Some("labeled"));
        assert_eq!(label("a- b=3", OnExisting::Fail), Some("modified"));
        assert_eq!(label("b- c-", OnExisting::Fail), Some("unlabeled"));
        assert!(entries.is_empty());
    }
}
