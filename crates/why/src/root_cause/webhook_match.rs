//! Decides whether a webhook or an admission policy applies to a write, with the matching code of the apiserver.
//!
//! A diagnosis knows less than the apiserver: it does not know who sends the write, and may be unable to read the
//! namespace. A match that depends on such a fact is only [`Match::Possible`].

use serde::Deserialize;
use serde_json::{Value, json};
use squall_api::metav1::v1::ObjectMeta;
use squall_api::policy_expressions::Scope;
use squall_api::{Kind, Object};
use squall_objects::admission::{Attributes, Condition, EvalContext, Matcher, is_exempt};

use crate::snapshot::Snapshot;
use crate::text::items;

/// The label with its own name that the apiserver gives every namespace.
const NAME_LABEL: &str = "kubernetes.io/metadata.name";

/// Whether a webhook or a policy applies to a write.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Match {
    Never,
    Possible,
    Certain,
}

/// A write of an object.
#[derive(Clone, Copy)]
pub enum Write<'a> {
    Create,
    Update,
    /// An update that removes this finalizer.
    Finalize(&'a str),
    Delete,
    Evict,
}

/// What selects the requests of a webhook, a policy or a binding.
#[derive(Clone, Copy)]
pub struct Selection<'a> {
    /// The rules and the selectors.
    pub resources: &'a Value,
    pub conditions: &'a Value,
    pub scope: Scope,
}

impl<'a> Selection<'a> {
    pub fn of_webhook(webhook: &'a Value) -> Self {
        Self { resources: webhook, conditions: &webhook["matchConditions"], scope: Scope::Webhook }
    }

    /// Matches a write of `object`.
    pub fn write(self, snapshot: &Snapshot, object: &Object, write: Write<'_>) -> Match {
        let Some(matcher) = self.matcher().filter(|_| !is_exempt(object.kind())) else { return Match::Never };
        let (kind, meta) = (object.kind(), object.meta());
        let (operation, subresource) = write.operation();
        let attributes = Attributes { operation, subresource, name: &meta.name };
        if matcher.matched_version(attributes, &[kind], |kind| *kind).is_none() {
            return Match::Never;
        }
        let mut request = attributes.to_json(&meta.namespace, kind, kind);
        let (new, old) = write.objects(object);
        if matches!(write, Write::Evict) {
            request["kind"] = json!({"group": "policy", "version": "v1", "kind": "Eviction"});
            request["requestKind"] = request["kind"].clone();
        }
        request["dryRun"] = false.into();
        let metadata = |object: &Value| ObjectMeta::deserialize(object.get("metadata")?).ok();
        let own_namespace = (kind == Kind::Namespace).then_some(meta);
        if !matcher.selects(own_namespace, metadata(&new).as_ref(), metadata(&old).as_ref()) {
            return Match::Never;
        }
        self.namespace(snapshot, &matcher, &meta.namespace).min(self.conditions(&EvalContext::new(
            &new,
            &old,
            &request,
            &Value::Null,
        )))
    }

    /// Returns whether an `operation` on some object may match. An empty `namespace` stands for any, and so does `*`
    /// as the operation.
    pub fn may_match(self, snapshot: &Snapshot, namespace: &str, operation: &str) -> bool {
        let mut request = json!({});
        for (field, value) in [("namespace", namespace), ("operation", operation)] {
            if !["", "*"].contains(&value) {
                request[field] = value.into();
            }
        }
        self.matcher().is_some_and(|matcher| {
            (operation == "*" || matcher.has_operation(operation))
                && self.namespace(snapshot, &matcher, namespace) != Match::Never
        }) && self.conditions(&EvalContext::of_request(&request)) != Match::Never
    }

    fn matcher(self) -> Option<Matcher> {
        let matcher = Matcher::deserialize(self.resources).ok();
        matcher.filter(|matcher| self.scope != Scope::Webhook || !matcher.has_no_rules())
    }

    fn namespace(self, snapshot: &Snapshot, matcher: &Matcher, name: &str) -> Match {
        let selector = &self.resources["namespaceSelector"];
        let labels = selector["matchLabels"].as_object().into_iter().flatten().map(|(key, _)| key.as_str());
        let expressions = items(&selector["matchExpressions"]).iter().filter_map(|it| it["key"].as_str());
        let decide = |meta: &ObjectMeta| if matcher.selects_namespace(meta) { Match::Certain } else { Match::Never };
        if name.is_empty() {
            return Match::Certain;
        }
        if labels.chain(expressions).all(|key| key == NAME_LABEL) {
            let mut meta = ObjectMeta::default();
            meta.labels.insert(NAME_LABEL.into(), name.into());
            return decide(&meta);
        }
        snapshot.get(Kind::Namespace, "", name).map_or(Match::Possible, |namespace| decide(namespace.meta()))
    }

    /// An expression fails if it uses what `context` lacks, such as the user or the authorizer.
    fn conditions(self, context: &EvalContext) -> Match {
        let conditions = Vec::<Condition>::deserialize(self.conditions).unwrap_or_default();
        match context.matches(&conditions, self.scope) {
            Ok(true) => Match::Certain,
            Ok(false) => Match::Never,
            Err(_) => Match::Possible,
        }
    }
}

impl Write<'_> {
    /// Returns the operation and the subresource of the request.
    const fn operation(self) -> (&'static str, &'static str) {
        match self {
            Self::Create => ("CREATE", ""),
            Self::Update | Self::Finalize(_) => ("UPDATE", ""),
            Self::Delete => ("DELETE", ""),
            Self::Evict => ("CREATE", "eviction"),
        }
    }

    /// Returns the new and the old object of the request.
    fn objects(self, object: &Object) -> (Value, Value) {
        let meta = object.meta();
        match self {
            Self::Create => (object.to_json(), Value::Null),
            Self::Update => (object.to_json(), object.to_json()),
            Self::Finalize(finalizer) => {
                let mut new = object.clone();
                new.meta_mut().finalizers.retain(|known| known != finalizer);
                (new.to_json(), object.to_json())
            }
            Self::Delete => (Value::Null, object.to_json()),
            // An object selector sees the Eviction, which does not have the labels of its pod.
            Self::Evict => {
                let metadata = json!({"name": meta.name, "namespace": meta.namespace});
                (json!({"apiVersion": "policy/v1", "kind": "Eviction", "metadata": metadata}), Value::Null)
            }
        }
    }
}
