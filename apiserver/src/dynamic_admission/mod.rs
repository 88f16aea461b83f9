//! Dynamic admission: user-defined webhooks and policies that mutate requests, reject them or add warnings.
//!
//! `handlers/slow_path.rs` runs them before a write. `rules` matches requests, `request` builds the admission request,
//! `webhook` parses webhook responses, and `policy` evaluates CEL expressions (`conditions`). All of these modules are
//! pure.

mod conditions;
mod params;
mod permissions;
mod policies;
mod policy;
mod request;
mod rules;
mod webhook;

use std::time::Duration;

use futures_util::future::join_all;
use serde::de::DeserializeOwned;
use serde_json::Value as Json;
use squall_api::cel::Value;
use squall_api::kinds::KeptObject;
use squall_api::metav1::v1::ObjectMeta;
use squall_api::patch::{Patch, Problem};
use squall_api::policy_expressions::{NAMESPACE, Scope};
use squall_api::schema::Message;
use squall_api::{Error, Kind, Object};
use tracing::warn;
use uuid::Uuid;

use crate::conversion::convert_one;
use crate::keys;
use crate::registry::{Registry, decode_stored, kept};
use crate::request::{ResourceRef, Served};
use conditions::Values;
pub use request::{Operation, Request};
use rules::Choice;
use webhook::{OnFailure, Reinvocation, Role, Webhook};

const GROUP: &str = "admissionregistration.k8s.io";
const MUTATING: &str = "mutatingwebhookconfigurations";
const VALIDATING: &str = "validatingwebhookconfigurations";
/// The default webhook timeout in seconds, as in Kubernetes.
const PATIENCE: u64 = 10;

/// The store key prefixes of all admission configurations, checked on every write. A custom kind with the same prefix
/// is harmless: it only sends writes down the slow path.
const SAYS: [&str; 2] = ["mutating", "validating"];

/// Returns whether webhooks or policies may apply to a kind. They never apply to admission configurations, so that a
/// broken configuration can be repaired.
pub fn has_say(registry: &Registry, kind: Kind) -> bool {
    let state = registry.member().view().state();
    kind.info().group != GROUP && SAYS.iter().any(|prefix| state.range(prefix).next().is_some())
}

/// The state of one request as it passes through webhooks and policies.
pub struct Admission<'a> {
    registry: &'a Registry,
    request: Request<'a>,
    stored: Served,
    /// The versions of the object: the requested version, the storage version, then all other served versions.
    versions: Vec<Served>,
    namespace: Option<Object>,
    /// Warnings for the client.
    pub warnings: Vec<String>,
}

/// The new and the old object. A create has no old object, and a delete has no new object.
#[derive(Clone, Copy)]
pub struct Pair<'a> {
    /// The object after the change.
    pub new: Option<&'a Object>,
    /// The currently stored object.
    pub old: Option<&'a Object>,
}

/// The result of a webhook that matched and allowed the request.
struct Admitted {
    changed: Option<Object>,
    warnings: Vec<String>,
}

impl<'a> Admission<'a> {
    /// Starts admission of `request`. `stored` is the same resource in its storage version.
    pub fn new(registry: &'a Registry, request: Request<'a>, stored: &ResourceRef) -> Result<Self, Error> {
        let mut versions = vec![request.resource.served()];
        let info = stored.kind.info();
        let definitions = registry.definitions();
        let own = definitions.iter().filter(|known| known.group() == info.group && known.names().plural == info.plural);
        let others = own.flat_map(|definition| definition.served().cloned().map(Served::from));
        let shown = Kind::ALL.iter().filter(|kind| kind.stored() == stored.kind).map(|kind| Served::from(*kind));
        let shown = shown.filter(|_| !stored.kind.is_custom());
        for version in std::iter::once(stored.served()).chain(others).chain(shown) {
            if versions.iter().all(|known| known.kind != version.kind) {
                versions.push(version);
            }
        }
        let key = keys::object(Kind::Namespace, "", &stored.namespace);
        let state = registry.member().view().state();
        let namespace = state.get(&key).map(|entry| decode_stored(Kind::Namespace, entry)).transpose()?;
        Ok(Self { registry, request, stored: stored.served(), versions, namespace, warnings: Vec::new() })
    }

    /// Runs the mutating policies and then the mutating webhooks, in order. Returns the mutated object, or `None` for a
    /// delete.
    pub async fn mutate(&mut self, mut object: Option<Object>, old: Option<&Object>) -> Result<Option<Object>, Error> {
        if let Some(new) = object.take() {
            object = Some(self.change(new, old, Reinvocation::Never).await?);
        }
        let before = object.clone();
        let hooks = self.webhooks(MUTATING)?;
        let mut again = Vec::new();
        for hook in &hooks {
            if let Some(admitted) = self.ask(Role::Mutating, hook, Pair { new: object.as_ref(), old }).await? {
                object = self.taken(admitted).or(object);
                if hook.reinvocation == Reinvocation::IfNeeded {
                    again.push((hook, object.clone()));
                }
            }
        }
        if before != object
            && let Some(new) = object.take()
        {
            object = Some(self.change(new, old, Reinvocation::IfNeeded).await?);
        }
        for (hook, left) in again {
            if left != object
                && let Some(admitted) = self.ask(Role::Mutating, hook, Pair { new: object.as_ref(), old }).await?
            {
                object = self.taken(admitted).or(object);
            }
        }
        Ok(object)
    }

    /// Runs the validating policies and webhooks on the object as it would be stored.
    pub async fn validate(&mut self, pair: Pair<'_>) -> Result<(), Error> {
        self.judge(pair).await?;
        let hooks = self.webhooks(VALIDATING)?;
        let answers = join_all(hooks.iter().map(|hook| self.ask(Role::Validating, hook, pair))).await;
        for admitted in answers.into_iter().collect::<Result<Vec<_>, Error>>()?.into_iter().flatten() {
            self.taken(admitted);
        }
        Ok(())
    }

    fn taken(&mut self, admitted: Admitted) -> Option<Object> {
        self.warnings.extend(admitted.warnings);
        admitted.changed
    }

    /// Reads all configurations of a kind, sorted by name.
    fn read<T: DeserializeOwned>(&self, plural: &str, field: &str) -> Result<Vec<(String, T)>, Error> {
        let found = kept(&self.registry.member().view().state(), (GROUP, plural), "")?;
        let parse = |object: KeptObject| {
            let json = object.at(field).cloned().unwrap_or_default();
            // Validation has already rejected configurations that cannot be parsed.
            serde_json::from_value(json).ok().map(|config| (object.metadata.name, config))
        };
        Ok(found.into_iter().filter_map(parse).collect())
    }

    fn webhooks(&self, plural: &str) -> Result<Vec<Webhook>, Error> {
        let configurations: Vec<(String, Vec<Webhook>)> = self.read(plural, "webhooks")?;
        Ok(configurations.into_iter().flat_map(|(_, webhooks)| webhooks).collect())
    }

    /// Returns the version in which a webhook or policy expects the object, or `None` if it does not match the request.
    fn chosen(&self, choice: &Choice, pair: Pair<'_>) -> Option<&Served> {
        let [new, old] = [pair.new, pair.old].map(|object| object.map(Object::meta));
        let namespace: Option<&ObjectMeta> = match self.stored.kind {
            Kind::Namespace => new.or(old),
            kind if kind.info().is_namespaced() => self.namespace.as_ref().map(Object::meta),
            _ => None,
        };
        let name = if self.request.name().is_empty() { new.map_or("", |new| &new.name) } else { self.request.name() };
        choice.version(&self.request, name, &self.versions).filter(|_| choice.selects(namespace, [new, old]))
    }

    /// Converts both objects to the `served` version, as JSON.
    async fn shown(&self, pair: Pair<'_>, served: &Served) -> Result<[Json; 2], Error> {
        let mut objects = [Json::Null, Json::Null];
        for (place, object) in objects.iter_mut().zip([pair.new, pair.old]) {
            if let Some(object) = object {
                *place = convert_one(self.registry, object.clone(), served).await?.to_json();
            }
        }
        Ok(objects)
    }

    fn values(&self, [new, old]: &[Json; 2], request: &Json) -> Values {
        let values = Values::of(new, old, request, &self.namespace.as_ref().map(Object::to_json).unwrap_or_default());
        self.permissions().into_iter().fold(values, |values, (name, value)| values.with(name, value))
    }

    /// Calls a webhook. Returns `None` if the webhook does not match the request, or if its failure is ignored.
    async fn ask(&self, role: Role, hook: &Webhook, pair: Pair<'_>) -> Result<Option<Admitted>, Error> {
        let Some(served) = self.chosen(&hook.choice, pair).filter(|_| !hook.choice.has_no_rules()) else {
            return Ok(None);
        };
        let shown = self.shown(pair, served).await?;
        let request = self.request.fields(served, pair.new.or(pair.old));
        if !hook.conditions.is_empty() {
            let values = self.values(&shown, &request).with(NAMESPACE, Value::Null);
            match values.meet(&hook.conditions, Scope::Webhook) {
                Ok(true) => {}
                Err(problem) if hook.on_failure == OnFailure::Fail => {
                    return Err(Error::forbidden(self.stored.kind, self.request.name(), &problem));
                }
                Ok(false) | Err(_) => return Ok(None),
            }
        }
        let uid = Uuid::new_v4().to_string();
        let object = shown[0].clone();
        let document = hook.review(request, &uid, shown);
        let patience = Duration::from_secs(hook.timeout_seconds.unwrap_or(PATIENCE));
        let called = crate::webhook::call(self.registry, &hook.client_config, patience, &document).await;
        let answer = called.map_err(|problem| format!("failed to call webhook: {problem}"));
        let answer = match answer.and_then(|bytes| hook.answer(role, &uid, &bytes)) {
            Ok(answer) => answer,
            Err(problem) => {
                let problem = format!("failed calling webhook {:?}: {problem}", hook.name);
                if hook.on_failure == OnFailure::Fail {
                    return Err(Error::internal(problem));
                }
                warn!(problem, "ignoring failed webhook");
                return Ok(None);
            }
        };
        if let Some(refusal) = answer.refusal {
            return Err(refusal);
        }
        let changed = match answer.patch {
            None => None,
            Some(_) if object.is_null() => {
                return Err(Error::internal(format!(
                    "admission webhook {:?} attempted to modify the object, which is not supported for this operation",
                    hook.name
                )));
            }
            Some(patch) => Some(self.read_back(Self::patched(object, &patch, served)?, served).await?),
        };
        Ok(Some(Admitted { changed, warnings: answer.warnings }))
    }

    fn patched(mut json: Json, patch: &Patch, served: &Served) -> Result<Json, Error> {
        let schema = Message::find(served.kind.info().message);
        patch.apply(&mut json, schema).map_err(|problem| match problem {
            Problem::Malformed(text) | Problem::Inapplicable(text) => Error::internal(text),
        })?;
        Ok(json)
    }

    /// Decodes a mutated object and converts it to the storage version.
    async fn read_back(&self, json: Json, served: &Served) -> Result<Object, Error> {
        let mut object = Object::from_json(served.kind, json).map_err(Error::internal)?;
        object.follow(served.version.as_ref());
        object.set_defaults();
        convert_one(self.registry, object, &self.stored).await
    }
}
