//! Computes the mounts of a container. Performs no I/O.

use std::collections::BTreeMap;

use squall_api::core::v1::{Container, Pod, Volume, VolumeMount};
use squall_objects::variables::expand_with;
use squall_proto::squall::cri::v1 as cri;
use squall_sim_shell::volumes::bundle::{Bundle, FilledBy, Mount, canonical_mount_path, normalize_path};
use squall_sim_shell::volumes::paths;

use super::payload::{Payload, VolumeInputs, sub_payload};
use super::sources::{claim_of, mounted, mounted_images};
use crate::environment::whole_units;

/// A volume that is ready to be mounted.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReadyVolume {
    /// The directory of the volume.
    pub dir: String,
    /// The path inside the directory, or empty for the whole directory.
    pub sub_path: String,
    /// Who writes the volume's files.
    pub filled_by: FilledBy,
    /// Whether the volume is read-only.
    pub is_read_only: bool,
    /// Whether a real node would keep the volume in memory.
    pub is_in_memory: bool,
    /// The `sizeLimit` of an `emptyDir` volume.
    pub bytes: Option<u64>,
    /// Whether a missing path is created as a file instead of a directory.
    pub is_file: bool,
    /// The files, if the kubelet writes them.
    pub payload: Payload,
}

/// The mounts of a container, and the files that must be written for this container only.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ContainerMounts {
    /// The description of the mounts that is written for the runtime.
    pub bundle: Bundle,
    /// The files for `subPath` mounts of volumes that the kubelet writes, keyed by the directory to copy them to. These
    /// copies are not updated after the container starts.
    pub parts: BTreeMap<String, Payload>,
}

/// Returns the volumes of a pod by name, or the reason why one cannot be mounted on the node.
pub fn volumes(inputs: VolumeInputs<'_>, node: &str) -> Result<BTreeMap<String, ReadyVolume>, String> {
    let mut volumes = BTreeMap::new();
    for volume in mounted(inputs.pod) {
        let name = &volume.name;
        let found = match inputs.payload(volume) {
            None => external_volume(inputs, volume, node)?,
            Some(Err(problem)) => return Err(format!("MountVolume.SetUp failed for volume {name:?} : {problem}")),
            Some(Ok(payload)) => {
                let dir = paths::pod_volume_dir(&inputs.pod.metadata.uid, name);
                let is_in_memory = volume.volume_source.config_map.is_none();
                ReadyVolume { is_read_only: true, is_in_memory, payload, ..ready(dir, FilledBy::Kubelet) }
            }
        };
        volumes.insert(name.clone(), found);
    }
    Ok(volumes)
}

/// Returns a volume whose files the kubelet does not write.
fn external_volume(inputs: VolumeInputs<'_>, volume: &Volume, node: &str) -> Result<ReadyVolume, String> {
    let pod = inputs.pod;
    let source = &volume.volume_source;
    let pod_dir = || paths::pod_volume_dir(&pod.metadata.uid, &volume.name);
    if let Some(name) = claim_of(pod, volume) {
        let is_read_only = source.persistent_volume_claim.as_ref().is_some_and(|claim| claim.read_only);
        let dir = paths::persistent_volume_dir(&bound_volume(inputs, volume, &name)?);
        return Ok(ReadyVolume { is_read_only, ..ready(dir, FilledBy::Containers) });
    }
    if let Some(empty) = &source.empty_dir {
        let bytes = empty.size_limit.as_ref().and_then(whole_units);
        return Ok(ReadyVolume {
            is_in_memory: empty.medium == "Memory",
            bytes,
            ..ready(pod_dir(), FilledBy::Containers)
        });
    }
    if let Some(host) = &source.host_path {
        // Host paths live in a directory per node. Keep the path separate from that directory, because containers may
        // have created symbolic links along the path, which must not lead outside.
        let sub_path = normalize_path(&host.path);
        let is_new = host.r#type.as_deref() == Some("DirectoryOrCreate") && is_temporary(&sub_path);
        let filled_by = if is_new { FilledBy::Containers } else { FilledBy::Others };
        let is_file = matches!(host.r#type.as_deref(), Some("File" | "FileOrCreate"));
        return Ok(ReadyVolume { sub_path, is_file, ..ready(paths::host_path_dir(node), filled_by) });
    }
    if source.image.is_some() {
        return Ok(ReadyVolume { is_read_only: true, ..ready(pod_dir(), FilledBy::Image) });
    }
    if let Some(server) = &source.nfs {
        let name = format!("{}{}", server.server, normalize_path(&server.path));
        return Ok(ReadyVolume {
            is_read_only: server.read_only,
            ..ready(paths::persistent_volume_dir(&name), FilledBy::Others)
        });
    }
    Ok(ready(pod_dir(), FilledBy::Others))
}

/// Returns whether a host path is below a temporary directory. Such a path is assumed to contain only what containers
/// have created.
fn is_temporary(path: &str) -> bool {
    ["tmp/", "var/tmp/"].iter().any(|dir| path.trim_start_matches('/').starts_with(dir))
}

fn ready(dir: String, filled_by: FilledBy) -> ReadyVolume {
    let sub_path = String::new();
    let payload = Payload::new();
    ReadyVolume {
        dir,
        sub_path,
        filled_by,
        is_read_only: false,
        is_in_memory: false,
        bytes: None,
        is_file: false,
        payload,
    }
}

/// Returns the name of the persistent volume that is bound to a claim.
fn bound_volume(inputs: VolumeInputs<'_>, volume: &Volume, name: &str) -> Result<String, String> {
    let namespace = &inputs.pod.metadata.namespace;
    let problem = match inputs.objects.claims.get(name) {
        // A running pod keeps a claim that is being deleted.
        Some(Ok(Some(claim))) if claim.is_deleted && inputs.pod.status.phase != "Running" => {
            "PVC is being deleted".to_owned()
        }
        Some(Ok(Some(claim))) if !claim.volume.is_empty() => return Ok(claim.volume.clone()),
        Some(Ok(Some(_))) => "PVC is not bound".to_owned(),
        Some(Ok(None)) | None => {
            format!("failed to fetch PVC from API server: persistentvolumeclaims {name:?} not found")
        }
        Some(Err(problem)) => format!("failed to fetch PVC from API server: {problem}"),
    };
    let volume = &volume.name;
    Err(format!(
        "Unable to attach or mount volumes: unmounted volumes=[{volume}], unattached volumes=[], failed to process \
         volumes=[{volume}]: error processing PVC {namespace}/{name}: {problem}"
    ))
}

/// Returns the mounts of a container, or an error message. `volumes` is keyed by volume name.
pub fn mounts(
    uid: &str,
    container: &Container,
    volumes: &BTreeMap<String, ReadyVolume>,
    variables: &[(String, String)],
) -> Result<ContainerMounts, String> {
    let mut mounted = ContainerMounts::default();
    let context = container.security_context.as_ref();
    mounted.bundle.is_read_only = context.is_some_and(|context| context.read_only_root_filesystem == Some(true));
    mounted.bundle.working_dir.clone_from(&container.working_dir);
    for (index, mount) in container.volume_mounts.iter().enumerate() {
        let Some(volume) = volumes.get(&mount.name) else { continue };
        let sub_path = resolve_sub_path(mount, variables)?;
        let is_part = !sub_path.is_empty() && volume.filled_by == FilledBy::Kubelet;
        let (dir, sub_path) = if is_part {
            let dir = paths::sub_path_dir(uid, &container.name, index);
            let files = sub_payload(&volume.payload, &sub_path);
            // A single file is mounted as a file.
            let name = sub_path.rsplit('/').next().unwrap_or_default().to_owned();
            let is_file = volume.payload.contains_key(normalize_path(&sub_path).trim_start_matches('/'));
            mounted.parts.insert(dir.clone(), files);
            (dir, if is_file { name } else { String::new() })
        } else {
            (volume.dir.clone(), format!("{}/{sub_path}", volume.sub_path).trim_matches('/').to_owned())
        };
        mounted.bundle.mounts.push(Mount {
            at: canonical_mount_path(&mount.mount_path),
            dir,
            sub_path,
            is_read_only: mount.read_only || volume.is_read_only,
            filled_by: volume.filled_by,
            is_in_memory: volume.is_in_memory,
            bytes: volume.bytes,
            is_file: volume.is_file,
        });
    }
    Ok(mounted)
}

/// Returns the mounts whose files the runtime takes from images, or an error message.
pub fn image_mounts(
    pod: &Pod,
    container: &Container,
    variables: &[(String, String)],
) -> Result<Vec<cri::ImageMount>, String> {
    let mounts = mounted_images(pod, container).map(|(mount, source)| {
        let sub_path = resolve_sub_path(mount, variables)?;
        Ok(cri::ImageMount { volume: mount.name.clone(), image: source.reference.clone(), sub_path })
    });
    mounts.collect()
}

/// Returns the expanded `subPath` of a mount, or an empty string for the whole volume.
fn resolve_sub_path(mount: &VolumeMount, variables: &[(String, String)]) -> Result<String, String> {
    let mut path = mount.sub_path.clone();
    if !mount.sub_path_expr.is_empty() {
        let mut missing = Vec::new();
        path = expand_with(&mount.sub_path_expr, &mut |name| {
            let found = variables.iter().find(|(known, value)| known == name && !value.is_empty());
            if found.is_none() {
                missing.push(name.to_owned());
            }
            found.map(|(_, value)| value.clone())
        });
        if !missing.is_empty() {
            missing.sort();
            missing.dedup();
            return Err(format!("missing value for {}", missing.join(", ")));
        }
    }
    if path.starts_with('/') {
        return Err(format!("error SubPath `{path}` must not be an absolute path"));
    }
    if path.split('/').any(|name| name == "..") {
        return Err(format!("unable to provision SubPath `{path}`: must not contain '..'"));
    }
    Ok(path.trim_end_matches('/').to_owned())
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};
    use squall_api::core::v1::Pod;
    use squall_api::quantity::Milli;

    use super::*;
    use crate::environment::Downward;
    use crate::volumes::payload::File;
    use crate::volumes::sources::{Claim, Objects};

    #[test]
    fn volume_dir_matches_volume_lifetime() {
        let claim =
            |volume: &str, is_deleted| Ok(Some(Claim { volume: volume.to_owned(), is_deleted, ..Claim::default() }));
        let mut objects = Objects::default();
        for (name, read) in [
            ("bound", claim("pv", false)),
            ("pending", claim("", false)),
            ("going", claim("pv", true)),
            ("p-v", claim("own", false)),
        ] {
            objects.claims.insert(name.to_owned(), read);
        }
        let dir = |source: Value| {
            let mut volume = source;
            volume["name"] = "v".into();
            let pod: Pod =
                serde_json::from_value(json!({"metadata": {"name": "p", "namespace": "n", "uid": "u"}, "spec": {
                "containers": [{"name": "c", "volumeMounts": [{"name": "v"}]}], "volumes": [volume]}}))
                .unwrap();
            let downward = Downward { pod_ip: "", host_ip: "", node: (Milli(0), Milli(0)) };
            let found = volumes(VolumeInputs { pod: &pod, objects: &objects, downward }, "node-0")?;
            Ok::<_, String>(format!("{}{}", found["v"].dir, found["v"].sub_path))
        };
        let of_claim = |name: &str| dir(json!({"persistentVolumeClaim": {"claimName": name}}));
        for (found, expected) in [
            (of_claim("bound"), "volumes/pv"),
            (dir(json!({"ephemeral": {}})), "volumes/own"),
            (dir(json!({"emptyDir": {}})), "pods/u/volumes/v"),
            (dir(json!({"downwardAPI": {"items": []}})), "pods/u/volumes/v"),
            (dir(json!({"hostPath": {"path": "/var/../data/"}})), "hosts/node-0/data"),
        ] {
            assert_eq!(found.unwrap(), expected);
        }
        let start = "Unable to attach or mount volumes: unmounted volumes=[v], unattached volumes=[], failed to process \
                     volumes=[v]: error processing PVC n/";
        assert_eq!(
            dir(json!({"configMap": {"name": "y"}})).unwrap_err(),
            "MountVolume.SetUp failed for volume \"v\" : configmap \"y\" not found"
        );
        for (name, problem) in [
            ("pending", "PVC is not bound"),
            ("going", "PVC is being deleted"),
            ("none", "failed to fetch PVC from API server: persistentvolumeclaims \"none\" not found"),
        ] {
            assert_eq!(of_claim(name).unwrap_err(), format!("{start}{name}: {problem}"));
        }
    }

    #[test]
    fn new_temporary_host_path_starts_empty() {
        for (path, kind, expected) in [
            ("/tmp/job/1", Some("DirectoryOrCreate"), FilledBy::Containers),
            ("/tmp/job/1", None, FilledBy::Others),
            ("/tmp", Some("DirectoryOrCreate"), FilledBy::Others),
            ("/var/log", Some("DirectoryOrCreate"), FilledBy::Others),
        ] {
            let volume = json!({"name": "v", "hostPath": {"path": path, "type": kind}});
            let pod: Pod =
                serde_json::from_value(json!({"metadata": {"name": "p"}, "spec": {"volumes": [volume]}})).unwrap();
            let downward = Downward { pod_ip: "", host_ip: "", node: (Milli(0), Milli(0)) };
            let inputs = VolumeInputs { pod: &pod, objects: &Objects::default(), downward };
            assert_eq!(
                external_volume(inputs, &pod.spec.volumes[0], "node-0").unwrap().filled_by,
                expected,
                "{path} {kind:?}"
            );
        }
    }

    #[test]
    fn sub_path_mounts_are_resolved_and_validated() {
        let file = |data: &str| File { data: data.into(), mode: 0o644 };
        let ready = |dir: &str, filled_by, payload| ReadyVolume { payload, ..ready(dir.to_owned(), filled_by) };
        let payload = Payload::from([("a".to_owned(), file("1")), ("b/c".to_owned(), file("2"))]);
        let volumes = BTreeMap::from([
            ("map".to_owned(), ready("m", FilledBy::Kubelet, payload)),
            ("data".to_owned(), ready("d", FilledBy::Containers, Payload::new())),
        ]);
        let variables = [("POD".to_owned(), "p-0".to_owned()), ("EMPTY".to_owned(), String::new())];
        let mounted = |mount: Value| {
            let container: Container = serde_json::from_value(json!({"name": "c", "volumeMounts": [mount]})).unwrap();
            let found = mounts("u", &container, &volumes, &variables)?;
            let Mount { at, dir, sub_path: inside, .. } = found.bundle.mounts[0].clone();
            let files: Vec<String> = found.parts.into_values().flat_map(BTreeMap::into_keys).collect();
            Ok::<_, String>(format!("{at} {dir} {inside:?} {}", files.join(",")))
        };
        let mount = |name: &str, path: &str| json!({"name": name, "mountPath": "/x/", "subPath": path});
        for (mount, expected) in [
            (mount("map", ""), Ok("/x m \"\" ")),
            (mount("map", "a"), Ok("/x pods/u/parts/c-0 \"a\" a")),
            (mount("map", "b"), Ok("/x pods/u/parts/c-0 \"\" c")),
            // As in Kubernetes, a missing key results in an empty directory.
            (mount("map", "z"), Ok("/x pods/u/parts/c-0 \"\" ")),
            (mount("data", "a/b/"), Ok("/x d \"a/b\" ")),
            (json!({"name": "data", "mountPath": "/x", "subPathExpr": "logs/$(POD)"}), Ok("/x d \"logs/p-0\" ")),
            (
                json!({"name": "data", "mountPath": "/x", "subPathExpr": "$(NO)/$(EMPTY)$(NO)"}),
                Err("missing value for EMPTY, NO"),
            ),
            (mount("data", "/a"), Err("error SubPath `/a` must not be an absolute path")),
            (mount("data", "a/../b"), Err("unable to provision SubPath `a/../b`: must not contain '..'")),
        ] {
            let found = mounted(mount.clone());
            assert_eq!(found.as_deref().map_err(String::as_str), expected, "{mount}");
        }
    }
}
