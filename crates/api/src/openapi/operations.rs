//! The paths of the API and their operations.

use crate::kinds::{Kind, KindInfo, Subresource};

use super::definitions::{GroupVersion, GroupVersionKind};

/// A path and its operations.
#[derive(Debug)]
pub(super) struct Path {
    pub(super) path: String,
    pub(super) operations: Vec<Operation>,
}

/// An operation on a path.
#[derive(Debug)]
pub(super) struct Operation {
    /// The HTTP method in lower case, such as `get`.
    pub(super) method: &'static str,
    /// The unique ID, such as `listAppsV1NamespacedDeployment`.
    pub(super) id: String,
    /// The Kubernetes action, such as `list`.
    pub(super) action: &'static str,
    /// The kind of the objects.
    pub(super) kind: GroupVersionKind,
    /// The query parameters, as `(name, type)`.
    pub(super) parameters: &'static [(&'static str, &'static str)],
    /// The request body.
    pub(super) request: Content,
    /// The response body.
    pub(super) response: Content,
}

/// The content of a body.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Content {
    /// No body.
    Empty,
    /// A message of this name.
    Message(String),
    /// An object of a custom kind, whose schema has this name.
    Custom(String),
    /// A patch of any kind.
    Patch,
    /// Text, or an arbitrary response from a pod.
    Text,
}

impl Path {
    /// Returns the names of the path parameters, such as `namespace` and `name`.
    pub(super) fn parameters(&self) -> impl Iterator<Item = &str> {
        self.path.split('/').filter_map(|part| part.strip_prefix('{')?.strip_suffix('}'))
    }
}

impl Operation {
    /// Returns the status codes and descriptions of the successful responses.
    pub(super) fn responses(&self) -> &'static [(&'static str, &'static str)] {
        match self.method {
            "post" => &[("200", "OK"), ("201", "Created"), ("202", "Accepted")],
            "put" | "patch" => &[("200", "OK"), ("201", "Created")],
            "delete" => &[("200", "OK"), ("202", "Accepted")],
            _ => &[("200", "OK")],
        }
    }

    /// Returns whether the request body is required. The options of a delete request are optional.
    pub(super) fn needs_body(&self) -> bool {
        self.request != Content::Empty && self.method != "delete"
    }
}

const WRITE: &[(&str, &str)] =
    &[("pretty", "string"), ("dryRun", "string"), ("fieldManager", "string"), ("fieldValidation", "string")];
const PATCH: &[(&str, &str)] = &[
    ("pretty", "string"),
    ("dryRun", "string"),
    ("fieldManager", "string"),
    ("fieldValidation", "string"),
    ("force", "boolean"),
];
const READ: &[(&str, &str)] = &[("pretty", "string"), ("resourceVersion", "string")];
const LIST: &[(&str, &str)] = &[
    ("pretty", "string"),
    ("allowWatchBookmarks", "boolean"),
    ("continue", "string"),
    ("fieldSelector", "string"),
    ("labelSelector", "string"),
    ("limit", "integer"),
    ("resourceVersion", "string"),
    ("resourceVersionMatch", "string"),
    ("sendInitialEvents", "boolean"),
    ("timeoutSeconds", "integer"),
    ("watch", "boolean"),
];
const DELETE: &[(&str, &str)] =
    &[("pretty", "string"), ("dryRun", "string"), ("gracePeriodSeconds", "integer"), ("propagationPolicy", "string")];

/// Returns the root path of a group version, such as `api/v1` or `apis/apps/v1`.
pub(super) fn root(group: &str, version: &str) -> String {
    if group.is_empty() { format!("api/{version}") } else { format!("apis/{group}/{version}") }
}

/// Returns every path of the kinds in a group version.
pub(super) fn paths(group_version: GroupVersion) -> Vec<Path> {
    let described = |kind: &Kind| {
        let info = kind.info();
        let message = |name: String| Content::Message(name);
        paths_of(
            info,
            &kind.subresources(),
            &message(info.message.to_owned()),
            &message(format!("{}List", info.message)),
        )
    };
    Kind::ALL.iter().filter(|kind| group_version.contains(kind.info())).flat_map(described).collect()
}

/// Returns every path of a kind. `object` is the body for a single object, and `list` is the body for a list. `parts`
/// are the kind's subresources.
pub(super) fn paths_of(info: &'static KindInfo, parts: &[Subresource], object: &Content, list: &Content) -> Vec<Path> {
    let gvk = GroupVersionKind { group: info.group, version: info.version, kind: info.kind };
    let root = format!("/{}", root(info.group, info.version));
    let scope = if info.is_namespaced() { "Namespaced" } else { "" };
    let group = capitalized(info.group.split('.').next().unwrap_or_default());
    let group = if group.is_empty() { "Core".to_owned() } else { group };
    let operation = move |method, verb: &str, what: &str, action, parameters| {
        let (request, response) = contents(action, object, list);
        let id = format!("{verb}{group}{}{scope}{what}", capitalized(info.version));
        Operation { method, id, action, kind: gvk, parameters, request, response }
    };
    let namespace_segment = if info.is_namespaced() { "/namespaces/{namespace}" } else { "" };
    let collection = format!("{root}{namespace_segment}/{}", info.plural);
    let mut paths = vec![
        Path {
            path: collection.clone(),
            operations: vec![
                operation("get", "list", info.kind, "list", LIST),
                operation("post", "create", info.kind, "post", WRITE),
                operation("delete", "deleteCollection", info.kind, "deletecollection", DELETE),
            ],
        },
        Path {
            path: format!("{collection}/{{name}}"),
            operations: vec![
                operation("get", "read", info.kind, "get", READ),
                operation("put", "replace", info.kind, "put", WRITE),
                operation("patch", "patch", info.kind, "patch", PATCH),
                operation("delete", "delete", info.kind, "delete", DELETE),
            ],
        },
    ];
    if info.is_namespaced() {
        let everywhere = format!("{}ForAllNamespaces", info.kind);
        paths.push(Path {
            path: format!("{root}/{}", info.plural),
            operations: vec![Operation {
                id: format!("list{everywhere}"),
                ..operation("get", "list", &everywhere, "list", LIST)
            }],
        });
    }
    for part in parts {
        let part_operation = |method, verb: &str, action, parameters| {
            let what = format!("{}{}", info.kind, capitalized(part.name));
            let version = if part.group == info.group { info.version } else { "v1" };
            let kind = GroupVersionKind { group: part.group, version, kind: part.kind };
            let (request, response) = subresource_contents(part, action, object, list);
            Operation { kind, request, response, ..operation(method, verb, &what, action, parameters) }
        };
        let operations = subresource_operations(part, part_operation);
        paths.push(Path { path: format!("{collection}/{{name}}/{}", part.name), operations });
    }
    paths
}

/// Returns the request and response content of an action on objects.
fn contents(action: &str, object: &Content, list: &Content) -> (Content, Content) {
    let is_returned = |object: &Content| {
        let is = |kind: &Kind| matches!(object, Content::Message(name) if kind.info().message == *name);
        Kind::ALL.iter().any(|kind| is(kind) && kind.is_returned_when_deleted())
    };
    let status = || Content::Message("meta.v1.Status".to_owned());
    let options = || Content::Message("meta.v1.DeleteOptions".to_owned());
    match action {
        "list" => (Content::Empty, list.clone()),
        "post" | "put" => (object.clone(), object.clone()),
        "patch" => (Content::Patch, object.clone()),
        "delete" if is_returned(object) => (options(), object.clone()),
        "delete" => (options(), status()),
        "deletecollection" => (options(), list.clone()),
        _ => (Content::Empty, object.clone()),
    }
}

fn subresource_contents(part: &Subresource, action: &str, object: &Content, list: &Content) -> (Content, Content) {
    let for_message = |name: &str| contents(action, &Content::Message(name.to_owned()), &Content::Empty);
    match part.name {
        "attach" | "exec" | "log" | "portforward" | "proxy" => (Content::Empty, Content::Text),
        "token" => for_message("authentication.v1.TokenRequest"),
        "scale" => for_message("autoscaling.v1.Scale"),
        // The response is a `Status` that reports success.
        "binding" => (Content::Message("core.v1.Binding".to_owned()), Content::Message("meta.v1.Status".to_owned())),
        "eviction" => {
            (Content::Message("policy.v1.Eviction".to_owned()), Content::Message("meta.v1.Status".to_owned()))
        }
        _ => contents(action, object, list),
    }
}

type Parameters = &'static [(&'static str, &'static str)];

fn subresource_operations(
    part: &Subresource,
    operation: impl Fn(&'static str, &str, &'static str, Parameters) -> Operation,
) -> Vec<Operation> {
    let verbs = part.verbs.iter().filter_map(|verb| match *verb {
        "get" => Some(operation("get", "read", "get", READ)),
        "update" => Some(operation("put", "replace", "put", WRITE)),
        "patch" => Some(operation("patch", "patch", "patch", PATCH)),
        "create" => Some(operation("post", "create", "post", WRITE)),
        "delete" => Some(operation("delete", "delete", "delete", DELETE)),
        _ => None,
    });
    verbs.collect()
}

fn capitalized(word: &str) -> String {
    let mut chars = word.chars();
    chars.next().map_or_else(String::new, |first| first.to_uppercase().chain(chars).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn operation_ids_are_unique() {
        for group in ["", "apps", "policy"].map(|group| GroupVersion { group, version: "v1" }) {
            let mut ids: Vec<String> = paths(group).into_iter().flat_map(|p| p.operations).map(|o| o.id).collect();
            let count = ids.len();
            ids.sort();
            ids.dedup();
            assert_eq!(ids.len(), count);
        }
    }

    #[test]
    fn subresource_has_path() {
        let apps = GroupVersion { group: "apps", version: "v1" };
        let found = paths(apps).into_iter().find(|path| path.path.ends_with("deployments/{name}/scale")).unwrap();
        assert_eq!(found.path, "/apis/apps/v1/namespaces/{namespace}/deployments/{name}/scale");
        assert_eq!(found.operations[0].kind.kind, "Scale");
    }
}
