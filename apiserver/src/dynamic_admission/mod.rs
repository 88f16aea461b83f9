//! Dynamic admission: user-defined webhooks and policies that mutate requests, reject them or add warnings.
//!
//! `handlers/slow_path.rs` runs the webhooks and policies before a write. Two submodules are pure: `request` builds
//! the admission request, and `webhook` parses webhook responses. [`squall_objects::admission`] matches requests and
//! evaluates policies.

mod params;
mod permissions;
mod policies;
mod request;
mod webhook;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::Value as Json;
use squall_api::cel::Value;
use squall_api::metav1::v1::ObjectMeta;
use squall_api::patch::{Patch, Problem};
use squall_api::policy_expressions::{NAMESPACE, Scope};
use squall_api::schema::Message;
use squall_api::{Error, Kind, Object};
use squall_objects::admission::{Attributes, EvalContext, FailurePolicy, Matcher, Reinvocation, is_exempt};
use tracing::warn;
use uuid::Uuid;

use crate::conversion::convert_one;
use crate::keys;
use crate::registry::{GroupResource, Registry, decode_stored};
use crate::request::{ResourceRef, ServedKind};
pub use request::{Operation, Request};
use webhook::{JsonPair, Webhook, WebhookType};

const GROUP: &str = "admissionregistration.k8s.io";
const MUTATING: &str = "mutatingwebhookconfigurations";
const VALIDATING: &str = "validatingwebhookconfigurations";
/// The default webhook timeout in seconds, as in Kubernetes.
const DEFAULT_TIMEOUT_SECONDS: u64 = 10;

/// The store key prefixes of all admission configurations. Every write checks whether a key with such a prefix exists.
/// A custom kind with the same prefix is harmless: writes then look for webhooks and policies and find none.
const CONFIG_KEY_PREFIXES: [&str; 2] = ["mutating", "validating"];

/// Returns whether webhooks or policies may apply to a kind.
pub fn may_apply(registry: &Registry, kind: Kind) -> bool {
    let state = registry.member().view().state();
    !is_exempt(kind) && CONFIG_KEY_PREFIXES.iter().any(|prefix| state.range(prefix).next().is_some())
}

/// The state of one request as it passes through webhooks and policies.
pub struct Admission<'a> {
    registry: &'a Registry,
    request: Request<'a>,
    stored: ServedKind,
    /// The versions of the object: the requested version, the storage version, then all other served versions.
    versions: Vec<ServedKind>,
    namespace: Option<Object>,
    /// What a subresource takes in place of the object, such as a `Scale` or the parameters of a connection. Otherwise null.
    payload: JsonPair,
    /// Warnings for the client.
    pub warnings: Vec<String>,
}

/// The new and the old object. A create has no old object, and a delete has no new object.
#[derive(Clone, Copy)]
pub struct ObjectPair<'a> {
    /// The object after the change.
    pub new: Option<&'a Object>,
    /// The currently stored object.
    pub old: Option<&'a Object>,
}

/// The result of a webhook that matched and allowed the request.
struct WebhookOutcome {
    changed: Option<Object>,
    changed_payload: Option<Json>,
    warnings: Vec<String>,
}

impl<'a> Admission<'a> {
    /// Starts admission of `request`. `stored` is the same resource in its storage version.
    pub fn new(registry: &'a Registry, request: Request<'a>, stored: &ResourceRef) -> Result<Self, Error> {
        let mut versions = vec![request.resource.served()];
        let info = stored.kind.info();
        let definitions = registry.definitions();
        let matching =
            definitions.iter().filter(|known| known.group() == info.group && known.names().plural == info.plural);
        let others = matching.flat_map(|definition| definition.served().cloned().map(ServedKind::from));
        let builtin_versions =
            Kind::ALL.iter().filter(|kind| kind.stored() == stored.kind).map(|kind| ServedKind::from(*kind));
        let builtin_versions = builtin_versions.filter(|_| !stored.kind.is_custom());
        for version in std::iter::once(stored.served()).chain(others).chain(builtin_versions) {
            if versions.iter().all(|known| known.kind != version.kind) {
                versions.push(version);
            }
        }
        let key = keys::object(Kind::Namespace, "", &stored.namespace);
        let state = registry.member().view().state();
        let namespace = state.get(&key).map(|entry| decode_stored(Kind::Namespace, entry)).transpose()?;
        Ok(Self {
            registry,
            request,
            stored: stored.served(),
            versions,
            namespace,
            payload: JsonPair { new: Json::Null, old: Json::Null },
            warnings: Vec::new(),
        })
    }

    /// Runs the mutating policies and then the mutating webhooks, in order. Returns the mutated object, or `None` for a
    /// delete.
    pub async fn mutate(&mut self, mut object: Option<Object>, old: Option<&Object>) -> Result<Option<Object>, Error> {
        object = self.run_mutating_policies(object, old, Reinvocation::Never).await?;
        let before = (object.clone(), self.payload.new.clone());
        let configurations = self.read_configs::<Vec<Webhook>>(MUTATING, "webhooks")?;
        let hooks = Vec::from_iter(configurations.values().flatten());
        let mut reinvoke = Vec::new();
        for hook in hooks {
            if let Some(outcome) =
                self.call_webhook(WebhookType::Mutating, hook, ObjectPair { new: object.as_ref(), old }).await?
            {
                object = self.record_outcome(outcome).or(object);
                if hook.reinvocation == Reinvocation::IfNeeded {
                    reinvoke.push((hook, object.clone()));
                }
            }
        }
        if before.0 != object || before.1 != self.payload.new {
            object = self.run_mutating_policies(object, old, Reinvocation::IfNeeded).await?;
        }
        for (hook, last_output) in reinvoke {
            if last_output != object
                && let Some(outcome) =
                    self.call_webhook(WebhookType::Mutating, hook, ObjectPair { new: object.as_ref(), old }).await?
            {
                object = self.record_outcome(outcome).or(object);
            }
        }
        Ok(object)
    }

    /// Runs the validating policies and webhooks on the object as it would be stored.
    pub async fn validate(&mut self, pair: ObjectPair<'_>) -> Result<(), Error> {
        self.run_validating_policies(pair).await?;
        let configurations = self.read_configs::<Vec<Webhook>>(VALIDATING, "webhooks")?;
        let hooks = Vec::from_iter(configurations.values().flatten());
        let responses = join_all(hooks.iter().map(|hook| self.call_webhook(WebhookType::Validating, hook, pair))).await;
        for outcome in responses.into_iter().collect::<Result<Vec<_>, Error>>()?.into_iter().flatten() {
            self.record_outcome(outcome);
        }
        Ok(())
    }

    /// Runs the webhooks and the validating policies on the parameters of a connection.
    pub async fn connect(mut self, mut parameters: Json) -> Result<(), Error> {
        parameters["apiVersion"] = "v1".into();
        parameters["kind"] = self.request.connect_kind().into();
        self.admit_payload(parameters, Json::Null).await.map(drop)
    }

    /// Runs all webhooks and policies on what a subresource takes in place of the object, and returns that as they left it.
    pub async fn admit_payload(&mut self, new: Json, old: Json) -> Result<Json, Error> {
        self.payload = JsonPair { new, old };
        self.mutate(None, None).await?;
        self.validate(ObjectPair { new: None, old: None }).await?;
        Ok(self.payload.new.clone())
    }

    /// Returns whether a mutation applies to the payload.
    fn has_mutable_payload(&self) -> bool {
        !self.payload.new.is_null() && self.request.operation != Operation::Connect
    }

    fn record_outcome(&mut self, outcome: WebhookOutcome) -> Option<Object> {
        self.warnings.extend(outcome.warnings);
        if let Some(changed) = outcome.changed_payload {
            self.payload.new = changed;
        }
        outcome.changed
    }

    /// Returns the parsed `field` of each configuration of the resource `plural`, by name.
    fn read_configs<T: DeserializeOwned + Send + Sync + 'static>(
        &self,
        plural: &str,
        field: &str,
    ) -> Result<Arc<BTreeMap<String, T>>, Error> {
        self.registry.parsed(GroupResource { group: GROUP, plural }, field)
    }

    /// Returns the version in which a webhook or policy expects the object, or `None` if `matcher` does not match the
    /// request.
    fn matched_version(&self, matcher: &Matcher, pair: ObjectPair<'_>) -> Option<&ServedKind> {
        let metadata = |payload: &Json| ObjectMeta::deserialize(payload.get("metadata")?).ok();
        let of_payload = self.has_mutable_payload().then(|| metadata(&self.payload.new).unwrap_or_default());
        let new = pair.new.map(Object::meta).or(of_payload.as_ref());
        let old = pair.old.map(Object::meta);
        let namespace: Option<&ObjectMeta> = match self.stored.kind {
            Kind::Namespace => new.or(old),
            kind if kind.info().is_namespaced() => self.namespace.as_ref().map(Object::meta),
            _ => None,
        };
        let name = if self.request.name().is_empty() { new.map_or("", |new| &new.name) } else { self.request.name() };
        let request =
            Attributes { operation: self.request.operation.as_str(), subresource: self.request.subresource(), name };
        matcher
            .matched_version(request, &self.versions, |served| served.kind)
            .filter(|_| matcher.selects(namespace, new, old))
    }

    /// Converts both objects to the `served` version, as JSON.
    async fn to_json(&self, pair: ObjectPair<'_>, served: &ServedKind) -> Result<JsonPair, Error> {
        let mut objects = JsonPair { new: self.payload.new.clone(), old: self.payload.old.clone() };
        if let Some(new) = pair.new {
            objects.new = convert_one(self.registry, new.clone(), served).await?.to_json();
        }
        if let Some(old) = pair.old {
            objects.old = convert_one(self.registry, old.clone(), served).await?.to_json();
        }
        Ok(objects)
    }

    fn eval_context(&self, JsonPair { new, old }: &JsonPair, request: &Json) -> EvalContext {
        let eval_context =
            EvalContext::new(new, old, request, &self.namespace.as_ref().map(Object::to_json).unwrap_or_default());
        self.authorizer_variables()
            .into_iter()
            .fold(eval_context, |eval_context, (name, value)| eval_context.with(name, value))
    }

    /// Calls a webhook. Returns `None` if the webhook does not match the request, or if its failure is ignored.
    async fn call_webhook(
        &self,
        webhook_type: WebhookType,
        hook: &Webhook,
        pair: ObjectPair<'_>,
    ) -> Result<Option<WebhookOutcome>, Error> {
        let Some(served) = self.matched_version(&hook.matcher, pair).filter(|_| !hook.matcher.has_no_rules()) else {
            return Ok(None);
        };
        let objects = self.to_json(pair, served).await?;
        let request = self.request.fields(served, pair.new.or(pair.old), &self.payload.new);
        if !hook.conditions.is_empty() {
            let eval_context = self.eval_context(&objects, &request).with(NAMESPACE, Value::Null);
            match eval_context.matches(&hook.conditions, Scope::Webhook) {
                Ok(true) => {}
                Err(problem) if hook.on_failure == FailurePolicy::Fail => {
                    return Err(Error::forbidden(self.stored.kind, self.request.name(), &problem));
                }
                Ok(false) | Err(_) => return Ok(None),
            }
        }
        let uid = Uuid::new_v4().to_string();
        let object = objects.new.clone();
        let document = hook.review(request, &uid, objects);
        let timeout = Duration::from_secs(hook.timeout_seconds.unwrap_or(DEFAULT_TIMEOUT_SECONDS));
        let result = crate::webhook::call(self.registry, &hook.client_config, timeout, &document).await;
        let response = result.map_err(|problem| format!("failed to call webhook: {problem}"));
        let response = match response.and_then(|bytes| hook.parse_response(webhook_type, &uid, &bytes)) {
            Ok(response) => response,
            Err(problem) => {
                let problem = format!("failed calling webhook {:?}: {problem}", hook.name);
                if hook.on_failure == FailurePolicy::Fail {
                    return Err(Error::internal(problem));
                }
                warn!(problem, "ignoring failed webhook");
                return Ok(None);
            }
        };
        if let Some(rejection) = response.rejection {
            return Err(rejection);
        }
        let mut changed_payload = None;
        let changed = match response.patch {
            None => None,
            Some(patch) if self.has_mutable_payload() => {
                changed_payload = Some(Self::patched(object, &patch, served)?);
                None
            }
            Some(_) if pair.new.is_none() => {
                return Err(Error::internal(format!(
                    "admission webhook {:?} attempted to modify the object, which is not supported for this operation",
                    hook.name
                )));
            }
            Some(patch) => Some(self.decode_mutated(Self::patched(object, &patch, served)?, served).await?),
        };
        Ok(Some(WebhookOutcome { changed, changed_payload, warnings: response.warnings }))
    }

    fn patched(mut json: Json, patch: &Patch, served: &ServedKind) -> Result<Json, Error> {
        let schema = Message::find(served.kind.info().message);
        patch.apply(&mut json, schema).map_err(|problem| match problem {
            Problem::Malformed(text) | Problem::Inapplicable(text) => Error::internal(text),
        })?;
        Ok(json)
    }

    /// Decodes a mutated object and converts it to the storage version.
    async fn decode_mutated(&self, json: Json, served: &ServedKind) -> Result<Object, Error> {
        let mut object = Object::from_json(served.kind, json).map_err(Error::internal)?;
        object.attach_version(served.version.as_ref());
        object.set_defaults();
        convert_one(self.registry, object, &self.stored).await
    }
}
