//! Rust types for the schema-defined kinds (built-in kinds that are held as JSON) that Squall's controllers use. An
//! object is converted when a controller reads it. Validation and defaults still come from the schema, not from these
//! types.

use squall_proto::apiregistration::v1::ApiService;
use squall_proto::apps::v1::{ControllerRevision, DaemonSet, StatefulSet};
use squall_proto::autoscaling::v2::HorizontalPodAutoscaler;
use squall_proto::batch::v1::{CronJob, Job};
use squall_proto::core::v1::PersistentVolumeClaim;
use squall_proto::described::Described;
use squall_proto::meta::v1::ObjectMeta;

use super::SchemaDefinedKind;
use crate::kinds::{Kind, Meta, Object, OneKind};

macro_rules! typed {
    ($($kind:ident),* $(,)?) => {$(
        impl Meta for $kind {
            fn meta(&self) -> &ObjectMeta { &self.metadata }
            fn meta_mut(&mut self) -> &mut ObjectMeta { &mut self.metadata }
        }

        impl OneKind for $kind {
            fn kind() -> Kind { Kind::Kept(SchemaDefinedKind::of(Self::MESSAGE)) }
        }

        impl TryFrom<Object> for $kind {
            type Error = Kind;
            /// Returns the object if it is of this kind, otherwise its actual kind.
            fn try_from(object: Object) -> Result<Self, Kind> {
                let kind = object.kind();
                let bytes = bytes_of(object, Self::kind())?;
                Self::from_protobuf(&bytes).map_err(|_| kind)
            }
        }

        impl From<$kind> for Object {
            fn from(object: $kind) -> Self { of_bytes(<$kind as OneKind>::kind(), &object.to_protobuf()) }
        }
    )*};
}

typed! {
    ApiService, ControllerRevision, CronJob, DaemonSet, HorizontalPodAutoscaler, Job, PersistentVolumeClaim, StatefulSet,
}

fn bytes_of(object: Object, expected: Kind) -> Result<Vec<u8>, Kind> {
    match object {
        Object::Kept(inner) if Kind::Kept(inner.kind()) == expected => Ok(inner.to_protobuf()),
        other => Err(other.kind()),
    }
}

#[expect(clippy::expect_used, reason = "the bytes are those of a message of this kind")]
fn of_bytes(kind: Kind, bytes: &[u8]) -> Object {
    Object::decode(kind, bytes).expect("an encoded message can be decoded")
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn typed_conversion_round_trips() {
        let manifest = json!({"apiVersion": "apps/v1", "kind": "StatefulSet",
            "metadata": {"name": "db", "namespace": "default", "labels": {"app": "db"}},
            "spec": {"replicas": 0, "serviceName": "db", "selector": {"matchLabels": {"app": "db"}},
                "template": {"metadata": {"labels": {"app": "db"}},
                    "spec": {"containers": [{"name": "db", "image": "mysql", "ports": [{"containerPort": 3306}]}]}},
                "volumeClaimTemplates": [{"metadata": {"name": "data"},
                    "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}}]}});
        let mut object = Object::from_json(StatefulSet::kind(), manifest).unwrap();
        object.set_defaults();
        let typed = StatefulSet::try_from(object.clone()).unwrap();
        assert_eq!(typed.spec.replicas, Some(0));
        assert_eq!(typed.spec.update_strategy.r#type, "RollingUpdate");
        assert_eq!(typed.spec.volume_claim_templates[0].metadata.name, "data");
        assert_eq!(Object::from(typed).to_json(), object.to_json());
        assert_eq!(Job::try_from(object).unwrap_err(), StatefulSet::kind());
    }
}
