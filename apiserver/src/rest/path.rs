//! Parses the path of a URL. Pure functions.

use squall_api::Kind;

use crate::handlers::metrics_kind;
use crate::request::{KindResolver, ResourceRef, ServedKind, Subresource, percent_decode};

/// The target of a path.
#[derive(Debug, Clone)]
pub enum Target {
    /// An object, a subresource or a collection.
    Objects(ResourceRef),
    /// The create-only `bindings` resource of a namespace.
    Bindings(String),
    /// An access or authentication review.
    Review(Review),
    /// The usage of pods or nodes.
    Metrics(ResourceRef),
}

/// The review resources.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Review {
    /// `SelfSubjectAccessReview`: whether the caller may perform an action.
    Access,
    /// `SelfSubjectRulesReview`: the caller's permissions.
    Rules,
    /// `SelfSubjectReview`: the caller's identity.
    Subject,
    /// `SubjectAccessReview`: whether another user may perform an action.
    AccessOfOthers,
    /// `LocalSubjectAccessReview`: whether another user may perform an action in this namespace.
    LocalAccess(String),
    /// `TokenReview`: the user that a token belongs to.
    Token,
}

/// Parses a path. Returns `None` if it does not resolve to a target.
#[must_use]
pub fn parse(path: &str, kinds: &impl KindResolver) -> Option<Target> {
    let parts: Vec<String> = path.strip_prefix('/')?.split('/').map(percent_decode).collect::<Option<_>>()?;
    let parts: Vec<&str> = parts.iter().map(String::as_str).collect();
    let (group, version, segments) = match parts.as_slice() {
        ["api", version, segments @ ..] => ("", *version, segments),
        ["apis", group, version, segments @ ..] => (*group, *version, segments),
        _ => return None,
    };
    // Kubernetes ignores a trailing slash, except in a proxied path.
    let segments = match segments {
        [segments @ .., ""] if !segments.contains(&"proxy") => segments,
        segments => segments,
    };
    if let ("", "v1", ["namespaces", namespace, "bindings"]) = (group, version, segments) {
        return Some(Target::Bindings((*namespace).to_owned()));
    }
    if let Some(review) = review(group, version, segments) {
        return Some(Target::Review(review));
    }
    if let Some(resource) = metrics(group, version, segments) {
        return Some(Target::Metrics(resource));
    }
    let (namespace, segments) = match segments {
        // In `namespaces/a/pods`, the first two segments select a namespace. In `namespaces/a/status`, they name a
        // Namespace object. The two cases differ in whether the third segment is a known plural.
        ["namespaces", namespace, plural, more @ ..]
            if !namespace.is_empty() && kinds.find(group, version, plural).is_some() =>
        {
            (*namespace, [&[*plural][..], more].concat())
        }
        segments => ("", segments.to_vec()),
    };
    let ServedKind { kind, version } = kinds.find(group, version, segments.first()?)?;
    let (name, part) = match segments.get(1..)? {
        [] => ("", String::new()),
        [name] => (*name, String::new()),
        [name, part @ ..] => (*name, part.join("/")),
    };
    // An unknown subresource of a namespace is treated as a namespaced collection that does not exist.
    let subresource = Subresource::parse(kind, version.as_deref(), &part);
    if kind == Kind::Namespace && !part.is_empty() && kind.subresources().iter().all(|known| known.name != part) {
        return None;
    }
    let is_scope_valid = match (kind.info().is_namespaced(), namespace, name) {
        (true, "", "") | (false, "", _) => true,
        (true, namespace, _) => !namespace.is_empty(),
        (false, _, _) => false,
    };
    // Only the path of a collection has no name.
    if !is_scope_valid || (name.is_empty() && segments.len() > 1) {
        return None;
    }
    let namespace = namespace.to_owned();
    let name = name.to_owned();
    Some(Target::Objects(ResourceRef { kind, namespace, name, subresource, version }))
}

fn review(group: &str, version: &str, segments: &[&str]) -> Option<Review> {
    match (group, version, segments) {
        ("authorization.k8s.io", "v1", ["selfsubjectaccessreviews"]) => Some(Review::Access),
        ("authorization.k8s.io", "v1", ["selfsubjectrulesreviews"]) => Some(Review::Rules),
        ("authorization.k8s.io", "v1", ["subjectaccessreviews"]) => Some(Review::AccessOfOthers),
        ("authorization.k8s.io", "v1", ["namespaces", namespace, "localsubjectaccessreviews"]) => {
            Some(Review::LocalAccess((*namespace).to_owned()))
        }
        ("authentication.k8s.io", "v1", ["selfsubjectreviews"]) => Some(Review::Subject),
        ("authentication.k8s.io", "v1", ["tokenreviews"]) => Some(Review::Token),
        _ => None,
    }
}

fn metrics(group: &str, version: &str, segments: &[&str]) -> Option<ResourceRef> {
    let (namespace, plural, name) = match segments {
        ["namespaces", namespace, plural] => (*namespace, *plural, ""),
        ["namespaces", namespace, plural, name] => (*namespace, *plural, *name),
        [plural] => ("", *plural, ""),
        [plural, name] => ("", *plural, *name),
        _ => return None,
    };
    let kind = metrics_kind(group, version, plural)?;
    let is_complete = segments.iter().all(|part| !part.is_empty());
    // Pods are namespaced, and nodes are not.
    let is_scope_valid =
        if kind.info().is_namespaced() { !namespace.is_empty() || name.is_empty() } else { namespace.is_empty() };
    (is_complete && is_scope_valid).then(|| ResourceRef::object(kind, namespace, name))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn part(subresource: &Subresource) -> String {
        match subresource {
            Subresource::Proxy(path) if !path.is_empty() => format!("proxy/{path}"),
            other => other.as_str().to_owned(),
        }
    }

    fn describe(path: &str) -> Option<String> {
        match parse(path, &crate::request::BuiltInKinds)? {
            Target::Objects(r) => {
                Some(format!("{} {:?} {:?} {:?}", r.kind.info().kind, r.namespace, r.name, part(&r.subresource)))
            }
            Target::Bindings(namespace) => Some(format!("Bindings {namespace:?}")),
            Target::Review(review) => Some(format!("{review:?}")),
            Target::Metrics(r) => Some(format!("Metrics {} {:?} {:?}", r.kind.info().kind, r.namespace, r.name)),
        }
    }

    #[test]
    fn paths_resolve_to_objects_collections_and_subresources() {
        for (path, expected) in [
            ("/api/v1/pods", "Pod \"\" \"\" \"\""),
            ("/api/v1/namespaces/default/pods", "Pod \"default\" \"\" \"\""),
            ("/api/v1/namespaces/default/pods/x%2Dy", "Pod \"default\" \"x-y\" \"\""),
            ("/api/v1/namespaces/default/pods/x/log", "Pod \"default\" \"x\" \"log\""),
            ("/api/v1/namespaces/default/pods/x:80/proxy/a/b", "Pod \"default\" \"x:80\" \"proxy/a/b\""),
            ("/api/v1/namespaces", "Namespace \"\" \"\" \"\""),
            ("/api/v1/namespaces/default", "Namespace \"\" \"default\" \"\""),
            ("/api/v1/namespaces/default/finalize", "Namespace \"\" \"default\" \"finalize\""),
            ("/api/v1/nodes/node-0/status", "Node \"\" \"node-0\" \"status\""),
            ("/apis/apps/v1/namespaces/a/deployments/b/scale", "Deployment \"a\" \"b\" \"scale\""),
            ("/apis/authorization.k8s.io/v1/selfsubjectaccessreviews", "Access"),
            ("/api/v1/namespaces/default/bindings", "Bindings \"default\""),
            ("/apis/metrics.k8s.io/v1beta1/pods", "Metrics Pod \"\" \"\""),
            ("/apis/metrics.k8s.io/v1beta1/namespaces/a/pods/", "Metrics Pod \"a\" \"\""),
            ("/apis/metrics.k8s.io/v1beta1/namespaces/a/pods/x", "Metrics Pod \"a\" \"x\""),
            ("/apis/metrics.k8s.io/v1beta1/nodes/a", "Metrics Node \"\" \"a\""),
            ("/api/v1/pods/", "Pod \"\" \"\" \"\""),
            ("/api/v1/namespaces/default/pods/x/", "Pod \"default\" \"x\" \"\""),
            ("/apis/apps/v1/namespaces/a/deployments/b/scale/", "Deployment \"a\" \"b\" \"scale\""),
            ("/api/v1/namespaces/default/pods/x/proxy/a/", "Pod \"default\" \"x\" \"proxy/a/\""),
        ] {
            assert_eq!(describe(path).as_deref(), Some(expected), "{path}");
        }
    }

    #[test]
    fn invalid_paths_do_not_resolve() {
        for path in [
            "",
            "/",
            "/x",
            "/api/v2/pods",
            "/api/v1/deployments",
            "/apis/apps/v1/nosuch",
            "/api/v1/namespaces/default/nodes",
            "/api/v1/namespaces/default/persistentvolumes",
            "/api/v1/pods/x",
            "/api/v1/bindings",
            "/apis/metrics.k8s.io/v1beta1/pods/x",
            "/apis/metrics.k8s.io/v1beta1/namespaces/a/nodes",
            "/apis/metrics.k8s.io/v1beta1/namespaces//pods",
            "/apis/metrics.k8s.io/v1/pods",
            "/api/v1/namespaces/default/bindings/x",
            "/api/v1/namespaces/default/pods//log",
            "/api/v1/namespaces//pods",
            "/api/v1/pods/%ff",
            "/api/v1/pods%",
        ] {
            assert_eq!(describe(path), None, "{path}");
        }
    }
}
