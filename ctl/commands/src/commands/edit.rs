//! `squall edit`: opens objects in the user's editor until they are valid or the user gives up.

use std::io::Write;
use std::path::Path;
use std::process::Command;

use serde_json::Value;
use squall_api::error::Reason;
use squall_api::{Object, manifest, patch};
use squall_client::{Error, ResourceRef};
use squall_cluster::own_name;

use super::change_cause::{CHANGE_CAUSE, Cause, command_line, record_change_in_manifest, warn_record_deprecated};
use crate::cli::EditArgs;
use crate::context::Context;
use crate::failure::Failure;
use crate::modify::{patch_type, write_options};
use crate::output::{Changes, ManagedFields, json_of, line_error, list_of, warnings};
use crate::selection;

const HEADER: &str = "# Please edit the object below. Lines beginning with a '#' will be ignored,\n# and an empty \
                      file will abort the edit. If an error occurs while saving this file will be\n# reopened with \
                      the relevant failures.\n#\n";

/// Opens the editor and writes the changes.
pub async fn run(context: &Context, args: EditArgs) -> Result<(), Failure> {
    warn_record_deprecated(Cause::of(args.change.record));
    let objects = objects(context, &args).await?;
    let changes = Changes::of(&args.change)?;
    let mut session = Session { context, args: &args, changes, originals: objects.iter().map(original).collect() };
    session.edit().await
}

/// An object before the edit, as the editor shows it.
struct Original {
    resource: ResourceRef,
    json: Value,
}

fn original(object: &Object) -> Original {
    let meta = object.meta();
    Original {
        resource: ResourceRef::object(object.kind(), &meta.namespace, &meta.name),
        json: json_of(object, ManagedFields::Hidden),
    }
}

async fn objects(context: &Context, args: &EditArgs) -> Result<Vec<Object>, Failure> {
    let mut failures = Vec::new();
    let query = selection::Query { all: true, ..selection::Query::of(&args.select, &args.files) };
    let objects = selection::live(context, query, &mut failures).await?;
    Failure::all(failures)?;
    if objects.is_empty() { Err(Failure::plain("edit cancelled, no objects found")) } else { Ok(objects) }
}

struct Session<'a> {
    context: &'a Context,
    args: &'a EditArgs,
    changes: Changes,
    originals: Vec<Original>,
}

/// The outcome of saving the edited text.
enum SaveOutcome {
    Done,
    /// Reopen the editor with these error lines above the text.
    Reopen(Vec<String>),
}

impl Session<'_> {
    async fn edit(&mut self) -> Result<(), Failure> {
        let mut body: String = self.text();
        let mut problems: Vec<String> = Vec::new();
        loop {
            let shown = with_header(&problems, &body);
            let prefix = format!("{}-edit-", own_name());
            let mut file =
                tempfile::Builder::new().prefix(&prefix).suffix(".yaml").tempfile().map_err(Failure::error)?;
            file.write_all(shown.as_bytes()).map_err(Failure::error)?;
            let saved =
                open_editor(file.path()).and_then(|()| squall_client::files::text(file.path()).map_err(Failure::error));
            let saved = match saved {
                Ok(saved) => saved,
                // If the editor fails, keep a copy of the file, unless the user has not changed anything.
                Err(failure) if is_unchanged(file.path(), &shown) && problems.is_empty() => return Err(failure),
                Err(failure) => {
                    let copy_path = keep(file)?;
                    line_error(&format!("A copy of your changes has been stored to {copy_path:?}"));
                    return Err(failure);
                }
            };
            let edited = without_comments(&saved);
            if edited == body && !problems.is_empty() {
                let copy_path = keep(file)?;
                line_error(&format!("A copy of your changes has been stored to {copy_path:?}"));
                return Err(Failure::error("Edit cancelled, no valid changes were saved."));
            }
            // Compare with the current objects, because an earlier save in this session may have written some of them.
            if edited == self.text() {
                line_error("Edit cancelled, no changes made.");
                return Ok(());
            }
            if edited.trim().is_empty() {
                line_error("Edit cancelled, saved file was empty.");
                return Ok(());
            }
            match self.save(&edited).await {
                Ok(SaveOutcome::Done) => return Ok(()),
                Ok(SaveOutcome::Reopen(errors)) => (problems, body) = (errors, edited),
                Err(failure) => {
                    let copy_path = keep(file)?;
                    line_error(&failure.text());
                    let name = own_name();
                    line_error(&format!("You can run `{name} replace -f {copy_path}` to try this update again."));
                    return Err(Failure::silent());
                }
            }
        }
    }

    fn text(&self) -> String {
        let value = match self.originals.as_slice() {
            [one] => one.json.clone(),
            many => list_of(many.iter().map(|original| original.json.clone()).collect()),
        };
        manifest::to_yaml(&value)
    }

    async fn save(&mut self, edited: &str) -> Result<SaveOutcome, Failure> {
        let values = match manifest::documents(edited) {
            Ok(values) => values,
            Err(problem) => {
                return Ok(SaveOutcome::Reopen(vec![format!("The edited file had a syntax error: {problem}")]));
            }
        };
        let mut problems = Vec::new();
        for value in values {
            let Some(original) = self.originals.iter_mut().find(|original| is_same_object(&original.json, &value))
            else {
                return Ok(SaveOutcome::Reopen(vec![
                    "At least one of apiVersion, kind and name was changed".to_owned(),
                ]));
            };
            if original.json == value {
                // As in kubectl, report each object that was not edited.
                self.changes.print_line(&format!("{} skipped", name_of(&original.resource)));
                continue;
            }
            match write(self.context, self.args, &self.changes, original, &value).await {
                Ok(object) => {
                    original.json = value;
                    self.changes.report(&object, "edited")?;
                }
                Err(error) => problems.extend(fixable_problems(&error, &original.resource)?),
            }
        }
        Ok(if problems.is_empty() { SaveOutcome::Done } else { SaveOutcome::Reopen(problems) })
    }
}

async fn write(
    context: &Context,
    args: &EditArgs,
    changes: &Changes,
    original: &Original,
    edited: &Value,
) -> Result<Object, Error> {
    let kind = original.resource.kind;
    // Passing the original as the live object makes this a two-way patch. It contains only the edited fields, so
    // concurrent changes to other fields are preserved.
    let mut patch = patch::three_way(kind, &original.json, edited, &original.json);
    if patch.pointer("/spec/template").is_some() {
        record_change_in_manifest(kind, &mut patch, Cause::Unchanged);
    }
    if args.change.record
        && let Some(annotations) = manifest::annotations_mut(&mut patch)
    {
        annotations.insert(CHANGE_CAUSE.to_owned(), command_line().into());
    }
    let options = write_options(changes.dry_run, args.change.field_manager.as_deref());
    let reply = context
        .client
        .patch_as(&original.resource, patch_type(original.resource.kind), patch.to_string().into_bytes(), options)
        .await?;
    warnings(&reply.warnings);
    reply.object()
}

/// Returns the problems that can be fixed in the editor. Fails for any other error.
fn fixable_problems(error: &Error, resource: &ResourceRef) -> Result<Vec<String>, Failure> {
    let name = format!("{} {:?}", resource.kind.info().plural_group(), resource.name);
    let Error::Api(api) = error else { return Err(error.clone().into()) };
    let causes = api.status.details.as_ref().map(|details| details.causes.clone()).unwrap_or_default();
    if api.is(Reason::Invalid) && !causes.is_empty() {
        line_error(&format!("error: {name} is invalid"));
        let lines = causes.iter().map(|cause| format!("* {}: {}", cause.field, cause.message));
        return Ok(std::iter::once(format!("{name} was not valid:")).chain(lines).collect());
    }
    if api.is(Reason::Invalid) || api.is(Reason::BadRequest) {
        line_error(&format!("error: {name} is invalid"));
        return Ok(vec![format!("{name} was not valid:"), format!("* {}", api.status.message)]);
    }
    Err(Failure::error(format!("{name} could not be patched: {}", api.status.message)))
}

fn name_of(resource: &ResourceRef) -> String {
    format!("{}/{}", resource.kind.info().singular_group(), resource.name)
}

fn is_same_object(one: &Value, other: &Value) -> bool {
    let kind = |value: &Value| {
        let text = |key: &str| value.get(key).and_then(Value::as_str).unwrap_or_default().to_owned();
        (text("apiVersion"), text("kind"))
    };
    kind(one) == kind(other)
        && manifest::meta(one, "name") == manifest::meta(other, "name")
        && manifest::meta(one, "namespace") == manifest::meta(other, "namespace")
}

fn with_header(problems: &[String], body: &str) -> String {
    let mut text = HEADER.to_owned();
    for problem in problems.iter().flat_map(|problem| problem.lines()) {
        text.push_str(&format!("# {problem}\n"));
    }
    text.push_str(if problems.is_empty() { "" } else { "#\n" });
    text + body
}

fn without_comments(text: &str) -> String {
    text.split_inclusive('\n').filter(|line| !line.starts_with('#')).collect()
}

fn open_editor(file: &Path) -> Result<(), Failure> {
    let configured =
        std::env::var("KUBE_EDITOR").or_else(|_| std::env::var("EDITOR")).ok().filter(|editor| !editor.is_empty());
    let editor = configured.unwrap_or_else(|| "vi".to_owned());
    // The variable may include flags for the editor, so a shell has to parse it.
    let status = Command::new("sh").arg("-c").arg(format!("{editor} \"$1\"")).arg("sh").arg(file).status();
    match status {
        Ok(status) if status.success() => Ok(()),
        Ok(status) => Err(Failure::error(format!("there was a problem with the editor {editor:?}: {status}"))),
        Err(error) => Err(Failure::error(format!("unable to launch the editor {editor:?}: {error}"))),
    }
}

/// Whether the file is unchanged.
fn is_unchanged(path: &Path, shown: &str) -> bool {
    squall_client::files::bytes(path).is_ok_and(|bytes| bytes == shown.as_bytes())
}

fn keep(file: tempfile::NamedTempFile) -> Result<String, Failure> {
    let (_, path) = file.keep().map_err(Failure::error)?;
    Ok(path.display().to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn errors_are_prepended_as_comments_and_stripped_on_save() {
        let shown = with_header(&["rcs \"x\" was not valid:".to_owned(), "* spec: bad".to_owned()], "kind: x\n");
        assert!(shown.contains("#\n# rcs \"x\" was not valid:\n# * spec: bad\n#\nkind: x\n"));
        assert_eq!(without_comments(&shown), "kind: x\n");
    }
}
