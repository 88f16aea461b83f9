//! Merges a manifest into a live object, as Helm, kubectl or another deploy tool does. The merge uses the code of
//! Squall's apiserver and client.

use serde_json::Value;
use squall_api::apply::{self, Manager, OnConflict};
use squall_api::decode::{self, FieldValidation};
use squall_api::metav1::v1::Time;
use squall_api::patch::{Patch, three_way};
use squall_api::schema::Message;
use squall_api::{Kind, Object};

/// How a deploy tool sends an object.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Method {
    /// As a patch. The tool computes the patch from the previous manifest, the new manifest and the live object.
    ClientSide,
    /// By server-side apply.
    ServerSide(OnConflict),
}

/// An object in a cluster, with its defaults and the owners of its fields.
pub struct LiveObject<'a> {
    object: Object,
    manifest: &'a Value,
    method: Method,
}

/// The JSON pointer of a field that an autoscaler owns.
pub struct Conflict(pub String);

impl<'a> LiveObject<'a> {
    /// Returns the object that a manifest creates; `None` if the manifest is malformed.
    pub fn create(kind: Kind, manifest: &'a Value, method: Method) -> Option<Self> {
        let json = match method {
            Method::ClientSide => manifest.clone(),
            Method::ServerSide(on_conflict) => {
                apply::applied(&Object::decode(kind, &[]).ok()?, manifest, &manager("tool"), on_conflict).ok()?
            }
        };
        Some(Self { object: with_defaults(kind, json)?, manifest, method })
    }

    /// Sets the number of replicas as an autoscaler does.
    pub fn scale(&mut self, replicas: i32) {
        let mut json = self.object.to_json();
        json["spec"]["replicas"] = replicas.into();
        if let Some(mut scaled) = with_defaults(self.object.kind(), json) {
            apply::updated(Some(&self.object), &mut scaled, &manager("autoscaler"));
            self.object = scaled;
        }
    }

    /// Returns the live object with `manifest` merged in; `None` if the manifest is malformed. The apiserver validates
    /// this merged object.
    pub fn merge(&self, manifest: &Value) -> Result<Option<Value>, Conflict> {
        let kind = self.object.kind();
        let merged = match self.method {
            Method::ClientSide => {
                let mut json = self.object.to_json();
                let patch = Patch::Strategic(three_way(kind, self.manifest, manifest, &json));
                patch.apply(&mut json, Message::find(kind.info().message)).ok().map(|()| json)
            }
            Method::ServerSide(on_conflict) => {
                let merged = apply::applied(&self.object, manifest, &manager("tool"), on_conflict);
                Some(merged.map_err(|all| Conflict(all.iter().take(1).map(|it| it.path.replace('.', "/")).collect()))?)
            }
        };
        Ok(merged.and_then(|json| with_defaults(kind, json)).map(|object| object.to_json()))
    }
}

fn manager(name: &str) -> Manager<'_> {
    Manager { name, subresource: "", now: Time::default() }
}

fn with_defaults(kind: Kind, json: Value) -> Option<Object> {
    let mut object = decode::from_json(kind, json, FieldValidation::Ignore).ok()?.object;
    object.set_defaults();
    Some(object)
}
