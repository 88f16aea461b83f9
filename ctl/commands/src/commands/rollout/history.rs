//! `squall rollout history`: shows the revisions and the cause of each.

use squall_api::describe::describe_template;
use squall_api::{Object, revision};

use super::revisions::{Revision, Workload};
use super::{select_targets, undo};
use crate::cli::RolloutHistoryArgs;
use crate::commands::change_cause::{CHANGE, CHANGE_CAUSE};
use crate::context::Context;
use crate::failure::Failure;
use crate::modify::has_revisions;
use crate::output::{Format, PrintOptions, escaped, line, named, print_objects, rows_as_text, text};

/// The column gap. kubectl's revision tables are narrower than its other tables.
const GAP: usize = 2;

/// Shows the revisions of each workload.
pub async fn run(context: &Context, args: RolloutHistoryArgs) -> Result<(), Failure> {
    if args.revision < 0 {
        return Err(Failure::error(format!("revision must be a positive integer: {}", args.revision)));
    }
    let format = match args.output.as_deref() {
        Some("wide") => Format::Wide,
        output => Format::parse_without_tables(output)?,
    };
    let unsupported = |object: &Object| {
        Failure::error(format!("no history viewer has been implemented for {:?}", object.kind().info().kind))
    };
    let (objects, mut failures) = select_targets(context, &args.targets, has_revisions, unsupported).await?;
    for object in objects {
        failures.extend(Workload::read(context, object).await.and_then(|it| show(&it, &args, &format)).err());
    }
    Failure::all(failures)
}

fn show(
    Workload { object, revisions, .. }: &Workload,
    args: &RolloutHistoryArgs,
    format: &Format,
) -> Result<(), Failure> {
    if let Some(range) = &args.diff {
        return diff(revisions, range);
    }
    let name = named(object);
    if args.revision > 0 {
        return show_revision(&name, find(revisions, args.revision)?, format);
    }
    if !format.is_table() {
        return revisions.iter().try_for_each(|revision| show_revision(&name, revision, format));
    }
    line(&format!("{name} "));
    let entries = entries(revisions);
    match format {
        _ if entries.is_empty() => text("No rollout history found."),
        Format::Wide => print(&WIDE, entries.iter().map(wide)),
        _ => print(&NARROW, entries.iter().map(narrow)),
    }
    line("");
    Ok(())
}

fn find(revisions: &[Revision], number: i64) -> Result<&Revision, Failure> {
    let found = revisions.iter().find(|revision| revision.number == number);
    found.ok_or_else(|| Failure::error("unable to find the specified revision"))
}

fn show_revision(name: &str, revision: &Revision, format: &Format) -> Result<(), Failure> {
    if !format.is_table() {
        let object = std::slice::from_ref(&revision.object);
        return print_objects(object, PrintOptions { single: true, ..PrintOptions::default() }, format);
    }
    let mut template = revision.template.clone();
    if let Some(cause) = revision.metadata.annotations.get(CHANGE_CAUSE)
        && matches!(revision.object, Object::ReplicaSet(_))
    {
        template.metadata.annotations.insert(CHANGE_CAUSE.to_owned(), cause.clone());
    }
    line(&format!("{name} with revision #{}", revision.number));
    text(&escaped(&describe_template(&template)));
    line("");
    Ok(())
}

fn diff(revisions: &[Revision], range: &str) -> Result<(), Failure> {
    let invalid = || Failure::error(format!("--diff: invalid range {range:?}, use revisions like 2..3"));
    let (from, to) = range.split_once("..").ok_or_else(invalid)?;
    let number = |text: &str| text.parse::<i64>().map_err(|_| invalid());
    let from = find(revisions, number(from)?)?;
    let to = find(revisions, number(to)?)?;
    let name = |revision: &Revision| format!("revision {}", revision.number);
    let template = |revision: &Revision| revision::without_hash(&revision.template);
    text(&undo::differences(&template(from), &template(to), &name(from), &name(to))?);
    Ok(())
}

/// One revision of a workload.
#[derive(Debug, PartialEq, Eq)]
struct Entry {
    revision: i64,
    images: Vec<String>,
    cause: Option<String>,
    /// The change that created the template, if it was recorded.
    change: Option<ChangeRecord>,
}

/// The record of a change.
#[derive(Debug, Clone, PartialEq, Eq)]
struct ChangeRecord {
    time: String,
    author: String,
    command: String,
}

/// Returns the revisions in order.
///
/// A change made without `--record` inherits the change cause of the previous revision, and kubectl shows that stale
/// cause. This function shows the command that actually created the revision instead.
fn entries(revisions: &[Revision]) -> Vec<Entry> {
    let mut entries: Vec<Entry> = Vec::new();
    let mut changes: Vec<String> = Vec::new();
    for revision in revisions {
        let annotation = |key: &str| revision.metadata.annotations.get(key).cloned();
        let recorded = annotation(CHANGE).filter(|change| !changes.contains(change));
        let cause = annotation(CHANGE_CAUSE);
        let inherited = entries.iter().any(|entry| entry.cause.is_some() && entry.cause == cause);
        changes.extend(recorded.clone());
        let change = recorded.as_deref().and_then(parse_change);
        let cause = match (&change, inherited) {
            // Replace an inherited cause, unless the user really ran the same command again.
            (Some(change), true) if cause.as_ref() != Some(&change.command) => Some(change.command.clone()),
            _ => cause,
        };
        let images = revision.template.spec.containers.iter().map(|container| container.image.clone()).collect();
        entries.push(Entry { revision: revision.number, images, cause, change });
    }
    entries
}

/// Parses `2026-11-25T16:00:00Z anna: ctl set image ...`.
fn parse_change(text: &str) -> Option<ChangeRecord> {
    let (head, command) = text.split_once(": ")?;
    let (time, author) = head.split_once(' ')?;
    Some(ChangeRecord { time: time.to_owned(), author: author.to_owned(), command: command.to_owned() })
}

const NONE: &str = "<none>";
const NARROW: [&str; 2] = ["REVISION", "CHANGE-CAUSE"];
const WIDE: [&str; 5] = ["REVISION", "TIME", "BY", "IMAGES", "CHANGE-CAUSE"];

fn narrow(entry: &Entry) -> Vec<String> {
    vec![entry.revision.to_string(), entry.cause.clone().unwrap_or_else(|| NONE.to_owned())]
}

fn wide(entry: &Entry) -> Vec<String> {
    let recorded = |part: fn(&ChangeRecord) -> &String| entry.change.as_ref().map(part).cloned();
    let or_none = |text: Option<String>| text.unwrap_or_else(|| NONE.to_owned());
    vec![
        entry.revision.to_string(),
        or_none(recorded(|change| &change.time)),
        or_none(recorded(|change| &change.author)),
        entry.images.join(","),
        or_none(entry.cause.clone().or(recorded(|change| &change.command))),
    ]
}

fn print(headings: &[&str], rows: impl Iterator<Item = Vec<String>>) {
    let headings = headings.iter().map(|heading| (*heading).to_owned()).collect();
    let rows: Vec<Vec<String>> = std::iter::once(headings).chain(rows).collect();
    rows_as_text(&rows, GAP).iter().for_each(|row| line(row));
}

#[cfg(test)]
mod tests {
    use squall_api::apps::v1::ReplicaSet;
    use squall_api::metav1::v1::ObjectMeta;

    use super::*;

    fn set(number: i64, cause: Option<&str>, change: Option<&str>) -> Revision {
        let mut metadata = ObjectMeta::default();
        metadata.annotations.extend(cause.map(|cause| (CHANGE_CAUSE.to_owned(), cause.to_owned())));
        metadata.annotations.extend(change.map(|change| (CHANGE.to_owned(), change.to_owned())));
        Revision { number, metadata, template: Default::default(), object: ReplicaSet::default().into() }
    }

    fn causes(revisions: &[Revision]) -> Vec<Option<String>> {
        entries(revisions).into_iter().map(|entry| entry.cause).collect()
    }

    #[test]
    fn each_revision_shows_its_own_cause() {
        let created = "2026-11-25T16:00:00Z anna: ctl create --filename=x";
        let updated = "2026-11-25T16:01:00Z anna: ctl set image deployment kubia a=b";
        let sets = [
            set(1, Some("ctl create --filename=x --record=true"), Some(created)),
            set(2, Some("ctl create --filename=x --record=true"), Some(updated)),
        ];
        let expected = ["ctl create --filename=x --record=true", "ctl set image deployment kubia a=b"];
        assert_eq!(causes(&sets), expected.map(|cause| Some(cause.to_owned())));
        assert_eq!(entries(&sets)[1].change.as_ref().unwrap().author, "anna");
    }

    #[test]
    fn missing_and_kubectl_causes_are_unchanged() {
        assert_eq!(causes(&[set(1, None, Some("2026-11-25T16:00:00Z anna: ctl create"))]), [None]);
        let by_kubectl = [set(1, Some("kubectl create"), None), set(2, Some("kubectl create"), None)];
        assert_eq!(causes(&by_kubectl), [Some("kubectl create".to_owned()), Some("kubectl create".to_owned())]);
    }

    #[test]
    fn inherited_change_is_shown_once() {
        let change = "2026-11-25T16:00:00Z anna: ctl create";
        let entries = entries(&[set(1, None, Some(change)), set(2, None, Some(change))]);
        assert!(entries[0].change.is_some() && entries[1].change.is_none());
    }
}
