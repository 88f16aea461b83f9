//! Computes the mounts of a container. Performs no I/O.

use std::collections::BTreeMap;

use squall_api::core::v1::{Container, Volume, VolumeMount};

use super::bundle::{Bundle, Filled, Mount, place, plain};
use super::payload::{Made, Payload, part};
use super::places;
use super::sources::{claim_of, mounted};
use crate::environment::{expand_with, whole};

/// A volume that is ready to be mounted.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Ready {
    /// The directory of the volume.
    pub folder: String,
    /// The path inside the directory, or empty for the whole directory.
    pub inside: String,
    /// Who writes the volume's files.
    pub filled: Filled,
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
pub struct Mounted {
    /// The bundle.
    pub bundle: Bundle,
    /// The `subPath` copies of kubelet-written volumes, by directory. They are not updated after the container starts.
    pub parts: BTreeMap<String, Payload>,
}

/// Returns the volumes of a pod by name, or the reason why one cannot be mounted on the node.
pub fn volumes(made: Made<'_>, node: &str) -> Result<BTreeMap<String, Ready>, String> {
    let mut volumes = BTreeMap::new();
    for volume in mounted(made.pod) {
        let name = &volume.name;
        let found = match made.payload(volume) {
            None => folder_of(made, volume, node)?,
            Some(Err(problem)) => return Err(format!("MountVolume.SetUp failed for volume {name:?} : {problem}")),
            Some(Ok(payload)) => {
                let folder = places::of_pod(&made.pod.metadata.uid, name);
                let is_in_memory = volume.volume_source.config_map.is_none();
                Ready { is_read_only: true, is_in_memory, payload, ..ready(folder, Filled::Kubelet) }
            }
        };
        volumes.insert(name.clone(), found);
    }
    Ok(volumes)
}

/// Returns a volume whose files the kubelet does not write.
fn folder_of(made: Made<'_>, volume: &Volume, node: &str) -> Result<Ready, String> {
    let (pod, source) = (made.pod, &volume.volume_source);
    let own = || places::of_pod(&pod.metadata.uid, &volume.name);
    if let Some(name) = claim_of(pod, volume) {
        let is_read_only = source.persistent_volume_claim.as_ref().is_some_and(|claim| claim.read_only);
        let folder = places::of_claim(&bound(made, volume, &name)?);
        return Ok(Ready { is_read_only, ..ready(folder, Filled::Containers) });
    }
    if let Some(empty) = &source.empty_dir {
        let bytes = empty.size_limit.as_ref().and_then(whole);
        return Ok(Ready { is_in_memory: empty.medium == "Memory", bytes, ..ready(own(), Filled::Containers) });
    }
    if let Some(host) = &source.host_path {
        // Keep the path relative to the node's directory, because containers may have left links along it.
        let inside = plain(&host.path);
        let is_new = host.r#type.as_deref() == Some("DirectoryOrCreate") && is_temporary(&inside);
        let filled = if is_new { Filled::Containers } else { Filled::Others };
        let is_file = matches!(host.r#type.as_deref(), Some("File" | "FileOrCreate"));
        return Ok(Ready { inside, is_file, ..ready(places::of_node(node), filled) });
    }
    if let Some(server) = &source.nfs {
        let name = format!("{}{}", server.server, plain(&server.path));
        return Ok(Ready { is_read_only: server.read_only, ..ready(places::of_claim(&name), Filled::Others) });
    }
    Ok(ready(own(), Filled::Others))
}

/// Returns whether a host path is below a temporary directory, which only contains what containers created.
fn is_temporary(path: &str) -> bool {
    ["tmp/", "var/tmp/"].iter().any(|folder| path.trim_start_matches('/').starts_with(folder))
}

fn ready(folder: String, filled: Filled) -> Ready {
    let (inside, payload) = (String::new(), Payload::new());
    Ready { folder, inside, filled, is_read_only: false, is_in_memory: false, bytes: None, is_file: false, payload }
}

/// Returns the name of the persistent volume that is bound to a claim.
fn bound(made: Made<'_>, volume: &Volume, name: &str) -> Result<String, String> {
    let namespace = &made.pod.metadata.namespace;
    let problem = match made.objects.claims.get(name) {
        // A running pod keeps a claim that is being deleted.
        Some(Ok(Some(claim))) if claim.is_deleted && made.pod.status.phase != "Running" => {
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
    volumes: &BTreeMap<String, Ready>,
    variables: &[(String, String)],
) -> Result<Mounted, String> {
    let mut mounted = Mounted::default();
    let context = container.security_context.as_ref();
    mounted.bundle.is_read_only = context.is_some_and(|context| context.read_only_root_filesystem == Some(true));
    mounted.bundle.working_folder.clone_from(&container.working_dir);
    for (index, mount) in container.volume_mounts.iter().enumerate() {
        let Some(volume) = volumes.get(&mount.name) else { continue };
        let inside = inside(mount, variables)?;
        let is_part = !inside.is_empty() && volume.filled == Filled::Kubelet;
        let (folder, inside) = if is_part {
            let (folder, files) = (places::of_part(uid, &container.name, index), part(&volume.payload, &inside));
            // A single file is mounted as a file.
            let name = inside.rsplit('/').next().unwrap_or_default().to_owned();
            let is_file = volume.payload.contains_key(plain(&inside).trim_start_matches('/'));
            mounted.parts.insert(folder.clone(), files);
            (folder, if is_file { name } else { String::new() })
        } else {
            (volume.folder.clone(), format!("{}/{inside}", volume.inside).trim_matches('/').to_owned())
        };
        mounted.bundle.mounts.push(Mount {
            at: place(&mount.mount_path),
            folder,
            inside,
            is_read_only: mount.read_only || volume.is_read_only,
            filled: volume.filled,
            is_in_memory: volume.is_in_memory,
            bytes: volume.bytes,
            is_file: volume.is_file,
        });
    }
    Ok(mounted)
}

/// Returns the expanded `subPath` of a mount, or an empty string for the whole volume.
fn inside(mount: &VolumeMount, variables: &[(String, String)]) -> Result<String, String> {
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
    fn a_volume_has_a_folder_that_lives_as_long_as_it() {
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
        let folder = |source: Value| {
            let mut volume = source;
            volume["name"] = "v".into();
            let pod: Pod =
                serde_json::from_value(json!({"metadata": {"name": "p", "namespace": "n", "uid": "u"}, "spec": {
                "containers": [{"name": "c", "volumeMounts": [{"name": "v"}]}], "volumes": [volume]}}))
                .unwrap();
            let downward = Downward { pod_ip: "", host_ip: "", node: (Milli(0), Milli(0)) };
            let found = volumes(Made { pod: &pod, objects: &objects, downward }, "node-0")?;
            Ok::<_, String>(format!("{}{}", found["v"].folder, found["v"].inside))
        };
        let of_claim = |name: &str| folder(json!({"persistentVolumeClaim": {"claimName": name}}));
        for (found, expected) in [
            (of_claim("bound"), "volumes/pv"),
            (folder(json!({"ephemeral": {}})), "volumes/own"),
            (folder(json!({"emptyDir": {}})), "pods/u/volumes/v"),
            (folder(json!({"downwardAPI": {"items": []}})), "pods/u/volumes/v"),
            (folder(json!({"hostPath": {"path": "/var/../data/"}})), "hosts/node-0/data"),
        ] {
            assert_eq!(found.unwrap(), expected);
        }
        let start = "Unable to attach or mount volumes: unmounted volumes=[v], unattached volumes=[], failed to process \
                     volumes=[v]: error processing PVC n/";
        assert_eq!(
            folder(json!({"configMap": {"name": "y"}})).unwrap_err(),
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
    fn a_new_folder_for_temporary_files_of_a_node_begins_empty() {
        for (path, kind, expected) in [
            ("/tmp/job/1", Some("DirectoryOrCreate"), Filled::Containers),
            ("/tmp/job/1", None, Filled::Others),
            ("/tmp", Some("DirectoryOrCreate"), Filled::Others),
            ("/var/log", Some("DirectoryOrCreate"), Filled::Others),
        ] {
            let volume = json!({"name": "v", "hostPath": {"path": path, "type": kind}});
            let pod: Pod =
                serde_json::from_value(json!({"metadata": {"name": "p"}, "spec": {"volumes": [volume]}})).unwrap();
            let downward = Downward { pod_ip: "", host_ip: "", node: (Milli(0), Milli(0)) };
            let made = Made { pod: &pod, objects: &Objects::default(), downward };
            assert_eq!(folder_of(made, &pod.spec.volumes[0], "node-0").unwrap().filled, expected, "{path} {kind:?}");
        }
    }

    #[test]
    fn a_part_of_a_volume_is_mounted_as_it_is_now() {
        let file = |data: &str| File { data: data.into(), mode: 0o644 };
        let ready = |folder: &str, filled, payload| Ready { payload, ..ready(folder.to_owned(), filled) };
        let payload = Payload::from([("a".to_owned(), file("1")), ("b/c".to_owned(), file("2"))]);
        let volumes = BTreeMap::from([
            ("map".to_owned(), ready("m", Filled::Kubelet, payload)),
            ("data".to_owned(), ready("d", Filled::Containers, Payload::new())),
        ]);
        let variables = [("POD".to_owned(), "p-0".to_owned()), ("EMPTY".to_owned(), String::new())];
        let mounted = |mount: Value| {
            let container: Container = serde_json::from_value(json!({"name": "c", "volumeMounts": [mount]})).unwrap();
            let found = mounts("u", &container, &volumes, &variables)?;
            let Mount { at, folder, inside, .. } = found.bundle.mounts[0].clone();
            let files: Vec<String> = found.parts.into_values().flat_map(BTreeMap::into_keys).collect();
            Ok::<_, String>(format!("{at} {folder} {inside:?} {}", files.join(",")))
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
