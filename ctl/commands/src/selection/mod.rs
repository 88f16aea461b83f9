//! Selects the objects that a command works on: `TYPE`, `TYPE NAME...`, `TYPE/NAME...`, `TYPE,TYPE`.

mod query;

use std::collections::BTreeMap;

use squall_api::labels::Selector;
use squall_api::{Kind, Object};
use squall_client::{Reason, ResourceRef};
use squall_cluster::own_name;
use squall_collections::Order;

use crate::context::Context;
use crate::failure::{EXIT_USAGE, Failure};
use crate::kinds::Kinds;
use crate::suggest;

pub use crate::lookup::{Namespaces, get, namespace_of};
pub use query::{Query, Selected, Source, fetch, fetch_selected, live, reference, select, select_required};

/// Returns the types of `squall get all`, in the order of discovery: by group, and then by name.
fn all(known: &Kinds) -> Vec<Kind> {
    let mut kinds = Vec::from_iter(Kind::all_stored().filter(|kind| kind.info().in_all));
    kinds.order_by_key(|kind| (kind.info().group, kind.info().plural));
    kinds.into_iter().chain(known.in_category("all")).collect()
}

/// One resource type, with optional object names.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Target {
    pub kind: Kind,
    /// The object names. An empty list means all objects of the type.
    pub names: Vec<String>,
}

/// Returns whether the arguments name a type that is not built in.
fn may_be_custom(args: &[String]) -> bool {
    let has_slash = args.iter().any(|arg| arg.contains('/'));
    let kinds = args.iter().take(if has_slash { usize::MAX } else { 1 });
    kinds
        .flat_map(|arg| arg.split('/').next())
        .flat_map(|arg| arg.split(','))
        .any(|arg| Kind::from_user_name(arg).is_none())
}

/// Parses resource arguments. The error includes a "did you mean" hint.
pub async fn parse(context: &Context, args: &[String]) -> Result<Vec<Target>, Failure> {
    match targets(context, args).await {
        Err(failure) => Err(suggest::with_suggestion(context, failure, args).await),
        targets => targets,
    }
}

/// Like [`parse`], but without a hint, for commands that handle invalid arguments themselves.
pub async fn targets(context: &Context, args: &[String]) -> Result<Vec<Target>, Failure> {
    if may_be_custom(args) { parse_with(context.kinds().await?, args) } else { parse_with(&Kinds::default(), args) }
}

fn kind(kinds: &Kinds, arg: &str) -> Result<Kind, Failure> {
    kinds.resolve(arg).ok_or_else(|| Failure::error(format!("the server doesn't have a resource type {arg:?}")))
}

/// Parses resource arguments, given the known custom kinds.
fn parse_with(known: &Kinds, args: &[String]) -> Result<Vec<Target>, Failure> {
    let Some((first, rest)) = args.split_first() else {
        return Err(no_type());
    };
    if args.iter().any(|arg| arg.contains('/')) {
        return args.iter().map(|arg| parse_type_and_name(known, arg)).collect();
    }
    let mut targets: Vec<Target> = Vec::new();
    let spellings: Vec<&str> = first.split(',').collect();
    for (_, &arg) in spellings.iter().enumerate().filter(|(at, arg)| !spellings[..*at].contains(arg)) {
        let kinds = match arg {
            "all" => all(known),
            arg => vec![kind(known, arg)?],
        };
        for target in kinds.into_iter().map(|kind| Target { kind, names: rest.to_vec() }) {
            // Two spellings of a type are listed once, but each is an argument of its own if it has names.
            let is_repeated = rest.is_empty() && targets.contains(&target);
            targets.extend((!is_repeated).then_some(target));
        }
    }
    Ok(targets)
}

fn no_type() -> Failure {
    let name = own_name();
    Failure::plain(format!(
        "You must specify the type of resource to get. Use \"{name} api-resources\" for a complete list of supported \
         resources.\n\nerror: Required resource not specified.\nUse \"{name} explain <resource>\" for a detailed \
         description of that resource (e.g. {name} explain pods).\nSee '{name} get -h' for help and examples"
    ))
    .with_code(EXIT_USAGE)
}

fn parse_type_and_name(known: &Kinds, arg: &str) -> Result<Target, Failure> {
    match arg.split_once('/') {
        Some((type_name, name)) if !name.is_empty() && !name.contains('/') => {
            Ok(Target { kind: kind(known, type_name)?, names: vec![name.to_owned()] })
        }
        Some(_) => Err(Failure::error("arguments in resource/name form may not have more than one slash")),
        None => Err(Failure::error(format!(
            "there is no need to specify a resource type as a separate argument when passing arguments in \
             resource/name form (e.g. '{0} get resource/<resource_name>' instead of '{0} get resource \
             resource/<resource_name>'",
            own_name()
        ))),
    }
}

/// Like [`parse`], but every type must come with an object name.
pub async fn parse_named(context: &Context, args: &[String]) -> Result<Vec<Target>, Failure> {
    require_names(parse(context, args).await?)
}

fn require_names(targets: Vec<Target>) -> Result<Vec<Target>, Failure> {
    if targets.iter().any(|target| target.names.is_empty()) {
        return Err(Failure::error("resource(s) were provided, but no name was specified"));
    }
    Ok(targets)
}

/// Parses `app=kubia,tier=web`, which callers use either as labels or as a selector.
pub fn labels(text: &str) -> Result<BTreeMap<String, String>, Failure> {
    Selector::parse(text).map_err(Failure::error)?;
    let pairs = text.split(',').map(|pair| match pair.trim().split_once('=') {
        Some((key, value)) if !key.ends_with('!') && !value.starts_with('=') => Ok((key.to_owned(), value.to_owned())),
        _ => Err(Failure::error(format!("invalid labels {pair:?}: use KEY=VALUE,..."))),
    });
    pairs.collect()
}

/// The message for an empty result.
pub fn nothing_found(context: &Context, targets: &[Target], namespaces: Namespaces) -> String {
    match targets.iter().any(|target| target.kind.info().is_namespaced()) && namespaces == Namespaces::Current {
        true => format!("No resources found in {} namespace.", context.namespace),
        false => "No resources found".to_owned(),
    }
}

/// Lists the objects with these labels and fields.
pub async fn list(
    context: &Context,
    kind: Kind,
    namespace: &str,
    labels: Option<&str>,
    fields: Option<&str>,
) -> Result<Vec<Object>, Failure> {
    let labels = labels.unwrap_or_default();
    let fields = fields.unwrap_or_default();
    let listed = context.client.list(&ResourceRef::collection(kind, namespace), labels, fields, "").await;
    let with_columns =
        |objects: Vec<Object>| objects.into_iter().map(|object| context.with_printer_columns(object)).collect();
    listed.map(|(_, objects)| with_columns(objects)).map_err(|error| list_failure(kind, labels, fields, error))
}

/// Converts a list error. As in kubectl, if the server rejects the selectors, the message includes them.
fn list_failure(kind: Kind, labels: &str, fields: &str, error: squall_client::Error) -> Failure {
    let squall_client::Error::Api(api) = &error else { return error.into() };
    if !api.is(Reason::BadRequest) {
        return error.into();
    }
    let info = kind.info();
    let resource = format!("{}/{}, Resource={}", info.group, info.version, info.plural);
    let text = format!(
        "Unable to find {resource:?} that match label selector {labels:?}, field selector {fields:?}: {}",
        api.status.message
    );
    squall_client::Error::from(squall_api::Error::bad_request(text)).into()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(args: &[String]) -> Result<Vec<Target>, Failure> {
        parse_with(&Kinds::default(), args)
    }

    fn args(text: &str) -> Vec<String> {
        text.split(' ').map(str::to_owned).collect()
    }

    #[test]
    fn targets_parse_like_kubectl() {
        let target =
            |kind, names: &[&str]| Target { kind, names: names.iter().map(|name| (*name).to_owned()).collect() };
        assert_eq!(parse(&args("svc,po")).unwrap(), [target(Kind::Service, &[]), target(Kind::Pod, &[])]);
        assert_eq!(parse(&args("po a b")).unwrap(), [target(Kind::Pod, &["a", "b"])]);
        assert_eq!(parse(&args("po/a svc/b")).unwrap(), [target(Kind::Pod, &["a"]), target(Kind::Service, &["b"])]);
        assert_eq!(parse(&args("cm,all")).unwrap().len(), 1 + all(&Kinds::default()).len());
        for bad in ["foo", "po po/a", "po/", "po/a/b"] {
            assert!(parse(&args(bad)).is_err(), "{bad}");
        }
        assert!(require_names(parse(&args("po")).unwrap()).is_err());
        assert!(may_be_custom(&args("po,ct")) && may_be_custom(&args("ct/x")) && !may_be_custom(&args("po ct")));
    }
}
