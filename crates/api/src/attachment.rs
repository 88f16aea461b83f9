//! Volumes that have to be attached to a node before its pods can use them.

use serde_json::Value;

use crate::kinds::SchemaDefinedObject;

/// The CSI drivers whose volumes need no attachment (Kubernetes: `attachRequired: false` in their `CSIDriver`).
const NO_ATTACH_DRIVERS: [&str; 8] = [
    "blob.csi.azure.com",
    "efs.csi.aws.com",
    "file.csi.azure.com",
    "filestore.csi.storage.gke.io",
    "fsx.csi.aws.com",
    "nfs.csi.k8s.io",
    "s3.csi.aws.com",
    "smb.csi.k8s.io",
];

/// Whether the volumes of a provisioner have to be attached.
#[must_use]
pub fn attaches(provisioner: &str) -> bool {
    // A name with a slash belongs to a provisioner that is not a CSI driver, such as `rancher.io/local-path`.
    !provisioner.is_empty() && !provisioner.contains('/') && !NO_ATTACH_DRIVERS.contains(&provisioner)
}

/// Returns the name of a persistent volume in a node's status, or `None` if the volume needs no attachment.
#[must_use]
pub fn attached_name(volume: &SchemaDefinedObject) -> Option<String> {
    let text = |path: &str| volume.at(path).and_then(Value::as_str);
    let (driver, handle) = text("spec.csi.driver").zip(text("spec.csi.volumeHandle"))?;
    attaches(driver).then(|| name_of(driver, handle))
}

/// Returns the name of a CSI volume in a node's status.
#[must_use]
pub fn name_of(driver: &str, handle: &str) -> String {
    format!("kubernetes.io/csi/{driver}^{handle}")
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::{Kind, Object};

    #[test]
    fn block_volumes_need_attachment_and_file_shares_do_not() {
        let name = |spec: Value| {
            let kind = Kind::find("", "persistentvolumes").unwrap();
            let object = Object::from_json(kind, json!({"metadata": {"name": "v"}, "spec": spec})).unwrap();
            let Object::Kept(volume) = object else { unreachable!() };
            attached_name(&volume)
        };
        let csi = |driver: &str| json!({"csi": {"driver": driver, "volumeHandle": "vol-1"}});
        assert_eq!(name(csi("ebs.csi.aws.com")).unwrap(), "kubernetes.io/csi/ebs.csi.aws.com^vol-1");
        assert_eq!(name(csi("efs.csi.aws.com")), None);
        assert_eq!(name(json!({"hostPath": {"path": "/data"}})), None);
        assert!(!attaches("rancher.io/local-path") && !attaches(""));
    }
}
