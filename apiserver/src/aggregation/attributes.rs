//! Reads what must be authorized from a request whose resource the apiserver does not know (Kubernetes: `RequestInfo`).
//! Pure functions.

use http::Method;
use squall_api::Error;

use crate::authorization::{Action, Target, Verb, selected_name};
use crate::request::percent_decode;

/// The parts of a request below `/apis/GROUP/VERSION` that decide which permission it needs.
#[derive(Debug)]
pub struct Attributes<'a> {
    /// The HTTP method.
    pub method: &'a Method,
    /// The percent-encoded path.
    pub path: &'a str,
    /// The `watch` parameter.
    pub is_watch: bool,
    /// The `fieldSelector` parameter.
    pub fields: &'a str,
}

impl Attributes<'_> {
    /// Calls `authorize` with the requested action. Rejects a path that the backend might normalize to another one.
    pub fn authorize<T>(&self, authorize: impl FnOnce(&Action<'_>) -> Result<T, Error>) -> Result<T, Error> {
        let path = percent_decode(self.path).ok_or_else(Error::no_such_path)?;
        let segments: Vec<&str> = path.trim_matches('/').split('/').collect();
        if segments.iter().any(|segment| ["", ".", ".."].contains(segment)) {
            return Err(Error::no_such_path());
        }
        let (group, is_watch_path, rest) = match segments.as_slice() {
            [_, group, _, "watch", rest @ ..] if !rest.is_empty() => (*group, true, rest),
            [_, group, _, rest @ ..] if !rest.is_empty() => (*group, false, rest),
            _ => return authorize(&Action { verb: &self.method.as_str().to_lowercase(), target: Target::Path(&path) }),
        };
        let (namespace, rest) = match rest {
            ["namespaces", name] | ["namespaces", name, "status" | "finalize", ..] => (*name, rest),
            ["namespaces", name, inner @ ..] => (*name, inner),
            _ => ("", rest),
        };
        let [resource, name, subresource] = [0, 1, 2].map(|index: usize| rest.get(index).copied().unwrap_or_default());
        let verb = match Verb::of_method(self.method) {
            Verb::Get if is_watch_path || (name.is_empty() && self.is_watch) => Verb::Watch,
            Verb::Get if name.is_empty() => Verb::List,
            Verb::Delete if name.is_empty() => Verb::DeleteCollection,
            verb => verb,
        };
        let selected = selected_name(verb, self.fields).filter(|_| name.is_empty());
        let name = selected.as_deref().unwrap_or(name);
        authorize(&Action {
            verb: verb.as_str(),
            target: Target::Resource { group, resource, subresource, namespace, name },
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn describe(action: &Action<'_>) -> String {
        match action.target {
            Target::Path(path) => format!("{} {path}", action.verb),
            Target::Resource { resource, subresource, namespace, name, .. } => {
                format!("{} {namespace}:{resource}:{name}:{subresource}", action.verb)
            }
        }
    }

    #[test]
    fn method_and_path_give_the_action() {
        for (method, path, query, expected) in [
            (Method::GET, "", "", Some("get /apis/g/v1")),
            (Method::POST, "/", "", Some("post /apis/g/v1/")),
            (Method::GET, "/fish", "", Some("list :fish::")),
            (Method::GET, "/fish", "watch", Some("watch :fish::")),
            (Method::GET, "/fish", "metadata.name=a", Some("list :fish:a:")),
            (Method::GET, "/fish", "metadata.name!=a", Some("list :fish::")),
            (Method::GET, "/watch/namespaces/n/fish/a", "metadata.name=b", Some("watch n:fish:a:")),
            (Method::GET, "/namespaces/n", "", Some("get n:namespaces:n:")),
            (Method::GET, "/namespaces/n/fish/a%2Flog/x", "", Some("get n:fish:a:log")),
            (Method::PUT, "/namespaces/n/fish/a/status", "", Some("update n:fish:a:status")),
            (Method::DELETE, "/namespaces/n/fish/", "metadata.name=a", Some("deletecollection n:fish::")),
            (Method::GET, "/fish/a/%2E%2E/b", "", None),
            (Method::GET, "/namespaces//fish", "", None),
        ] {
            let path = &format!("/apis/g/v1{path}");
            let attributes = Attributes { method: &method, path, is_watch: query == "watch", fields: query };
            assert_eq!(attributes.authorize(|action| Ok(describe(action))).ok().as_deref(), expected, "{path}");
        }
    }
}
