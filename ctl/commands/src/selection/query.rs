//! Resolves the arguments, selectors and files of a command to objects, by the rules of kubectl.

use serde_json::Value;
use squall_api::Object;
use squall_api::labels::Selector;
use squall_client::{Error, ResourceRef};

use super::{Namespaces, Target, get, list, namespace_of, parse};
use crate::cli::{FileArgs, SelectArgs};
use crate::context::Context;
use crate::failure::Failure;
use crate::manifests::{self, Depth, Document};

/// A selection of objects by arguments, labels, fields or files.
#[derive(Debug, Clone, Copy, Default)]
pub struct Query<'a> {
    pub resource: &'a [String],
    pub files: Option<&'a FileArgs>,
    pub selector: Option<&'a str>,
    pub field_selector: Option<&'a str>,
    /// Whether a type without a name selects all objects of that type.
    pub all: bool,
    pub all_namespaces: bool,
}

/// A selected object.
#[derive(Debug, Clone)]
pub struct Selected {
    pub resource: ResourceRef,
    pub source: Source,
}

/// How an object was selected.
#[derive(Debug, Clone)]
pub enum Source {
    /// By its name. It may not exist.
    Name,
    /// By a selector, or as one of all.
    Listed(Box<Object>),
    /// By its manifest. It may not exist.
    File(Document),
}

impl<'a> Query<'a> {
    /// Builds a query from the selection and file flags.
    pub fn of(select: &'a SelectArgs, files: &'a FileArgs) -> Self {
        Self {
            resource: &select.resource,
            files: Some(files),
            selector: select.selector.as_deref(),
            field_selector: select.field_selector.as_deref(),
            all: false,
            all_namespaces: select.all_namespaces,
        }
    }

    /// Returns whether there is a selector. An empty one, as from an unset variable, is none and selects nothing.
    pub fn has_selector(&self) -> bool {
        [self.selector, self.field_selector].into_iter().flatten().any(|text| !text.trim().is_empty())
    }

    /// Fails if `--all` comes with a selector, for the commands that do not let the selector win.
    pub fn unambiguous(self) -> Result<Self, Failure> {
        match self.all && self.has_selector() {
            true => Err(Failure::error("cannot set --all and a selector at the same time")),
            false => Ok(self),
        }
    }

    /// Returns whether the query has one name or one file, in which case its object is printed without a list around it.
    pub fn is_single(&self) -> bool {
        match (self.files(), self.resource) {
            (Some(files), _) => manifests::files_of(&files.filename, Depth::of(files.recursive))
                .is_ok_and(|files| files.len() == 1 && files[0].as_os_str() != "-"),
            (None, [one]) => one.contains('/'),
            (None, [types, _]) => !types.contains(['/', ',']),
            (None, _) => false,
        }
    }

    fn files(&self) -> Option<&'a FileArgs> {
        self.files.filter(|files| !files.filename.is_empty())
    }

    async fn select_target(&self, context: &Context, target: &Target) -> Result<Vec<Selected>, Failure> {
        let namespace = namespace_of(target.kind, context, Namespaces::of(self.all_namespaces));
        let refusal = match (target.names.is_empty(), self.has_selector()) {
            (true, false) if !self.all => "resource(s) were provided, but no name was specified",
            (true, _) => {
                let objects = list(context, target.kind, &namespace, self.selector, self.field_selector).await?;
                let listed = |it: Object| Selected { resource: reference(&it), source: Source::Listed(Box::new(it)) };
                return Ok(objects.into_iter().map(listed).collect());
            }
            (false, true) => "name cannot be provided when a selector is specified",
            (false, false) if self.all_namespaces && target.kind.info().is_namespaced() => {
                "a resource cannot be retrieved by name across all namespaces"
            }
            (false, false) => {
                let resources = target.names.iter().map(|name| ResourceRef::object(target.kind, &namespace, name));
                return Ok(resources.map(|resource| Selected { resource, source: Source::Name }).collect());
            }
        };
        Err(Failure::error(refusal))
    }
}

impl Selected {
    /// Returns the object as the server has it.
    pub async fn live(&self, context: &Context) -> Result<Object, Error> {
        let ResourceRef { kind, namespace, name, .. } = &self.resource;
        Ok(match &self.source {
            Source::Listed(object) => Object::clone(object),
            Source::Name | Source::File(_) => {
                context.with_printer_columns(get(&context.client, *kind, namespace, name).await?)
            }
        })
    }

    /// Returns the manifest, if a file has selected the object. Some commands of kubectl work on that.
    pub fn manifest(&self) -> Option<&Value> {
        match &self.source {
            Source::File(document) => Some(&document.json),
            Source::Name | Source::Listed(_) => None,
        }
    }
}

/// Returns the reference to an object.
pub fn reference(object: &Object) -> ResourceRef {
    ResourceRef::object(object.kind(), &object.meta().namespace, &object.meta().name)
}

/// Returns the selected objects, in the order of the arguments. A type without a name requires `--all` or a selector.
pub async fn select(
    context: &Context,
    query: Query<'_>,
    failures: &mut Vec<Failure>,
) -> Result<Vec<Selected>, Failure> {
    let Some(files) = query.files() else {
        let mut selected = Vec::new();
        for target in parse(context, query.resource).await? {
            selected.extend(query.select_target(context, &target).await?);
        }
        return Ok(selected);
    };
    if !query.resource.is_empty() {
        return Err(Failure::error(
            "when paths, URLs, or stdin is provided as resource input, you may not specify resource arguments as well",
        ));
    }
    if query.field_selector.is_some() {
        return Err(Failure::error("--field-selector cannot be used with -f"));
    }
    let depth = Depth::of(files.recursive);
    let documents = manifests::read(context, &files.filename, depth, query.selector, failures).await?;
    Ok(documents.into_iter().map(|it| Selected { resource: it.object(), source: Source::File(it) }).collect())
}

/// Like [`select`], but fails if nothing is selected. `command` is the command name to use in the error.
pub async fn select_required(
    context: &Context,
    query: Query<'_>,
    command: &str,
    failures: &mut Vec<Failure>,
) -> Result<Vec<Selected>, Failure> {
    let selected = select(context, query, failures).await?;
    if selected.is_empty() && failures.is_empty() {
        return Err(Failure::error(format!("no objects passed to {command}")));
    }
    Ok(selected)
}

/// Selects and fetches objects. With files, the selector applies to the labels that the objects have in the cluster.
pub async fn live(context: &Context, query: Query<'_>, failures: &mut Vec<Failure>) -> Result<Vec<Object>, Failure> {
    let (early, late) = if query.files().is_some() { (None, query.selector) } else { (query.selector, None) };
    let selector = Selector::parse(late.unwrap_or_default()).map_err(Failure::error)?;
    let selected = select(context, Query { selector: early, ..query }, failures).await?;
    let mut objects = fetch_selected(context, selected, failures).await?;
    objects.retain(|object| selector.matches(&object.meta().labels));
    Ok(objects)
}

/// Fetches the objects of one target, like [`live`].
pub async fn fetch(
    context: &Context,
    target: &Target,
    query: Query<'_>,
    failures: &mut Vec<Failure>,
) -> Result<Vec<Object>, Failure> {
    fetch_selected(context, Query { all: true, ..query }.select_target(context, target).await?, failures).await
}

/// Fetches the selected objects. API errors, such as a missing object, are added to `failures`.
pub async fn fetch_selected(
    context: &Context,
    selected: Vec<Selected>,
    failures: &mut Vec<Failure>,
) -> Result<Vec<Object>, Failure> {
    let mut objects = Vec::new();
    for selected in selected {
        let live = match selected.source {
            Source::Listed(object) => Ok(*object),
            Source::Name | Source::File(_) => selected.live(context).await,
        };
        match live {
            Ok(object) => objects.push(object),
            Err(error @ Error::Api(_)) => failures.push(error.into()),
            Err(error) => return Err(error.into()),
        }
    }
    Ok(objects)
}
