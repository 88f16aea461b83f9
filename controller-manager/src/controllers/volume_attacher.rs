//! A simulated CSI attacher, which completes every VolumeAttachment immediately. In Kubernetes, each storage driver
//! provides its own attacher.

use jiff::Timestamp;
use serde_json::{Value, json};
use squall_api::patch::Patch;
use squall_api::{Kind, Object};

use super::persistent_volume::volume::Volume;
use crate::runtime::{Action, CachedKind, Caches, Controller, Key, ObjectChange, Plan};

/// Marks VolumeAttachments as attached.
pub struct VolumeAttacher;

/// A pending VolumeAttachment.
pub struct Observed {
    attachment: Object,
    /// The driver's ID for the volume.
    handle: String,
}

/// Returns the VolumeAttachment kind.
pub fn attachment_kind() -> Option<Kind> {
    Kind::find("storage.k8s.io", "volumeattachments")
}

impl Controller for VolumeAttacher {
    type Observed = Observed;
    const NAME: &'static str = "volume-attacher";

    fn schema_defined_kinds(&self) -> Vec<Kind> {
        [attachment_kind(), Volume::kind()].into_iter().flatten().collect()
    }

    fn keys(&self, change: &ObjectChange, caches: &Caches) -> Vec<Key> {
        let Some(meta) = &change.new else { return Vec::new() };
        match change.kind {
            CachedKind::Untyped(kind) if Some(kind) == attachment_kind() => vec![Key::new("", &meta.name)],
            // An attachment can be observed before its volume.
            CachedKind::Untyped(kind) if Some(kind) == Volume::kind() => self.all_keys(caches),
            _ => Vec::new(),
        }
    }

    fn all_keys(&self, caches: &Caches) -> Vec<Key> {
        attachment_kind().map(|kind| caches.untyped_keys(kind)).unwrap_or_default()
    }

    fn observe(&self, caches: &Caches, key: &Key, _: Option<&str>) -> Option<Observed> {
        let attachment = caches.find(CachedKind::Untyped(attachment_kind()?), "", &key.name)?;
        let Object::Kept(fields) = &attachment else { return None };
        let is_attached = fields.at("status.attached").and_then(Value::as_bool) == Some(true);
        if is_attached || fields.metadata.deletion_timestamp.is_some() {
            return None;
        }
        let volume = fields.at("spec.source.persistentVolumeName")?.as_str()?;
        let volume = caches.find(CachedKind::Untyped(Volume::kind()?), "", volume)?;
        let Object::Kept(volume) = &volume else { return None };
        let handle = volume.at("spec.csi.volumeHandle")?.as_str()?.to_owned();
        Some(Observed { attachment, handle })
    }

    fn plan(&self, observed: Observed, _: Timestamp) -> Plan {
        let Observed { attachment, handle } = observed;
        let mut json = attachment.to_json();
        let patch = json!({"status": {"attached": true, "attachmentMetadata": {"volumeHandle": handle}}});
        // A merge patch cannot fail, and this patch matches the kind's schema.
        drop(Patch::Merge(patch).apply(&mut json, None));
        let attached = Object::from_json(attachment.kind(), json).ok();
        Plan::of(attached.into_iter().map(|attached| Action::UpdateStatus(Box::new(attached))).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn attachment_is_completed_immediately() {
        let json = json!({"metadata": {"name": "a"}, "spec": {"attacher": "d", "nodeName": "node-0",
            "source": {"persistentVolumeName": "v"}}});
        let attachment = Object::from_json(attachment_kind().unwrap(), json).unwrap();
        let plan = VolumeAttacher.plan(Observed { attachment, handle: "h".to_owned() }, Timestamp::UNIX_EPOCH);
        let [Action::UpdateStatus(written)] = plan.actions.as_slice() else { unreachable!("{plan:?}") };
        let Object::Kept(written) = written.as_ref() else { unreachable!("{written:?}") };
        assert_eq!(written.at("status.attached"), Some(&json!(true)));
        assert_eq!(written.at("status.attachmentMetadata.volumeHandle"), Some(&json!("h")));
    }
}
