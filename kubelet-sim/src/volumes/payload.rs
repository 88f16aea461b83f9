//! Computes the files of the volumes that the kubelet writes: config maps, secrets, tokens and downward API fields.
//! Performs no I/O.

use std::collections::BTreeMap;

use squall_api::core::v1::{
    ConfigMap, DownwardApiVolumeFile, KeyToPath, Pod, Secret, ServiceAccountTokenProjection, Volume, VolumeProjection,
};
use squall_collections::CollectMap;
use squall_sim_shell::volumes::bundle::normalize_path;

use super::sources::{DEFAULT_TOKEN_SECONDS, Objects, Read, TokenSpec};
use crate::environment::{Downward, field_value, resource_value};

/// The default file mode.
const DEFAULT_MODE: i32 = 0o644;

/// A file in a volume.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct File {
    /// The content.
    pub data: Vec<u8>,
    /// The permission bits.
    pub mode: u32,
}

/// The files of a volume, by relative path.
pub type Payload = BTreeMap<String, File>;

/// The inputs from which volume files are computed.
#[derive(Clone, Copy)]
pub struct VolumeInputs<'a> {
    /// The pod.
    pub pod: &'a Pod,
    /// The objects that the pod refers to.
    pub objects: &'a Objects,
    /// The downward API values that do not come from the pod object.
    pub downward: Downward<'a>,
}

impl VolumeInputs<'_> {
    /// Returns the files of a volume, or the reason why it cannot be set up. Returns `None` if the kubelet does not
    /// write the files of this type of volume.
    pub fn payload(&self, volume: &Volume) -> Option<Result<Payload, String>> {
        let source = &volume.volume_source;
        let payload = if let Some(map) = &source.config_map {
            let selection = KeySelection::new(&map.items, map.default_mode, map.optional);
            self.config_map(&map.local_object_reference.name, selection)
        } else if let Some(secret) = &source.secret {
            self.secret(&secret.secret_name, KeySelection::new(&secret.items, secret.default_mode, secret.optional))
        } else if let Some(fields) = &source.downward_api {
            self.fields(&fields.items, fields.default_mode)
        } else {
            let projected = source.projected.as_ref()?;
            self.projected(&projected.sources, projected.default_mode)
        };
        Some(payload.map(|payload| self.apply_fs_group(payload)))
    }

    /// Combines the sources of a projected volume. A later file replaces an earlier one with the same name.
    fn projected(&self, sources: &[VolumeProjection], mode: Option<i32>) -> Result<Payload, String> {
        let mut payload = Payload::new();
        let mut problems = Vec::new();
        for source in sources {
            let files = if let Some(secret) = &source.secret {
                self.secret(
                    &secret.local_object_reference.name,
                    KeySelection::new(&secret.items, mode, secret.optional),
                )
            } else if let Some(map) = &source.config_map {
                self.config_map(&map.local_object_reference.name, KeySelection::new(&map.items, mode, map.optional))
            } else if let Some(fields) = &source.downward_api {
                self.fields(&fields.items, mode)
            } else if let Some(token) = &source.service_account_token {
                self.token(token, mode)
            } else {
                // Skip certificate sources, which Squall does not issue.
                continue;
            };
            match files {
                Ok(files) => payload.extend(files),
                Err(problem) => problems.push(problem),
            }
        }
        match problems.as_slice() {
            [] => Ok(payload),
            [problem] => Err(problem.clone()),
            several => Err(format!("[{}]", several.join(", "))),
        }
    }

    fn config_map(&self, name: &str, selection: KeySelection<'_>) -> Result<Payload, String> {
        let contents = |map: &ConfigMap| -> BTreeMap<String, Vec<u8>> {
            let texts = map.data.iter().map(|(key, text)| (key.clone(), text.clone().into_bytes()));
            // Keys cannot collide, because Kubernetes allows each key in only one of `data` and `binaryData`.
            map.binary_data.clone().into_iter().chain(texts).collect_map()
        };
        let missing = |key: &str| format!("configmap references non-existent config key: {key}");
        selection.choose(
            find_object(&self.objects.config_maps, "configmap", name, selection.is_optional)?.map(contents),
            missing,
        )
    }

    fn secret(&self, name: &str, selection: KeySelection<'_>) -> Result<Payload, String> {
        let missing = |key: &str| format!("references non-existent secret key: {key}");
        let secret = find_object(&self.objects.secrets, "secret", name, selection.is_optional)?;
        selection.choose(secret.map(|secret: &Secret| secret.data.clone()), missing)
    }

    fn token(&self, token: &ServiceAccountTokenProjection, mode: Option<i32>) -> Result<Payload, String> {
        let seconds = token.expiration_seconds.unwrap_or(DEFAULT_TOKEN_SECONDS);
        let issued = self.objects.tokens.get(&TokenSpec { audience: token.audience.clone(), seconds });
        let text = issued.cloned().unwrap_or_else(|| Err("no token was requested".to_owned()))?;
        let mut contexts = self.pod.spec.containers.iter().map(|container| container.security_context.as_ref());
        let all_set_a_user = contexts.all(|context| context.is_some_and(|context| context.run_as_user.is_some()));
        let mode = match self.pod.spec.security_context.as_ref() {
            Some(context) if context.fs_group.is_some() => 0o600,
            // Kubernetes gives the token to that user. This kubelet may lack the privilege to change an owner.
            Some(context) if context.run_as_user.is_some() => 0o604,
            Some(_) | None if all_set_a_user => 0o604,
            Some(_) | None => mode_of(mode),
        };
        Ok(Payload::from([(relative(&token.path), File { data: text.into_bytes(), mode })]))
    }

    fn fields(&self, items: &[DownwardApiVolumeFile], mode: Option<i32>) -> Result<Payload, String> {
        let mut payload = Payload::new();
        for item in items {
            let text = match (&item.field_ref, &item.resource_field_ref) {
                (Some(field), _) => field_value(&field.field_path, self.pod, self.downward)
                    .ok_or_else(|| format!("unsupported fieldPath: {}", field.field_path))?,
                (None, Some(resource)) => {
                    let spec = &self.pod.spec;
                    let mut containers = spec.containers.iter().chain(&spec.init_containers);
                    let container = containers.find(|container| container.name == resource.container_name);
                    let container =
                        container.ok_or_else(|| format!("container {} not found", resource.container_name))?;
                    resource_value(resource, container, self.downward)
                        .ok_or_else(|| format!("unsupported container resource : {}", resource.resource))?
                }
                (None, None) => String::new(),
            };
            // Kubernetes sorts the lines of every downward API file.
            let mut lines: Vec<&str> = text.split('\n').collect();
            lines.sort_unstable();
            let data = lines.join("\n").into_bytes();
            payload.insert(relative(&item.path), File { data, mode: mode_of(item.mode.or(mode)) });
        }
        Ok(payload)
    }

    /// Makes the files group-readable if the pod sets `fsGroup`, as Kubernetes does.
    fn apply_fs_group(&self, mut payload: Payload) -> Payload {
        if self.pod.spec.security_context.as_ref().is_some_and(|context| context.fs_group.is_some()) {
            payload.values_mut().for_each(|file| file.mode |= 0o440);
        }
        payload
    }
}

/// Looks up an object. Returns `None` if it is optional and missing.
fn find_object<'a, T>(
    objects: &'a BTreeMap<String, Read<T>>,
    kind: &str,
    name: &str,
    is_optional: bool,
) -> Result<Option<&'a T>, String> {
    match objects.get(name) {
        Some(Ok(Some(object))) => Ok(Some(object)),
        Some(Err(problem)) => Err(problem.clone()),
        Some(Ok(None)) | None if is_optional => Ok(None),
        Some(Ok(None)) | None => Err(format!("{kind} {name:?} not found")),
    }
}

/// Selects which keys of an object become files.
#[derive(Clone, Copy)]
struct KeySelection<'a> {
    /// The keys to project, or empty for all keys.
    items: &'a [KeyToPath],
    mode: Option<i32>,
    is_optional: bool,
}

impl<'a> KeySelection<'a> {
    fn new(items: &'a [KeyToPath], mode: Option<i32>, optional: Option<bool>) -> Self {
        Self { items, mode, is_optional: optional == Some(true) }
    }

    fn choose(
        self,
        contents: Option<BTreeMap<String, Vec<u8>>>,
        missing: impl Fn(&str) -> String,
    ) -> Result<Payload, String> {
        let contents = contents.unwrap_or_default();
        if self.items.is_empty() {
            let mode = mode_of(self.mode);
            return Ok(contents.into_iter().map(|(key, data)| (key, File { data, mode })).collect());
        }
        let mut payload = Payload::new();
        for item in self.items {
            match contents.get(&item.key) {
                Some(data) => {
                    let file = File { data: data.clone(), mode: mode_of(item.mode.or(self.mode)) };
                    payload.insert(relative(&item.path), file);
                }
                None if self.is_optional => {}
                None => return Err(missing(&item.key)),
            }
        }
        Ok(payload)
    }
}

fn mode_of(mode: Option<i32>) -> u32 {
    u32::try_from(mode.unwrap_or(DEFAULT_MODE)).unwrap_or_default() & 0o777
}

/// Normalizes a path so that it stays inside the volume.
fn relative(path: &str) -> String {
    normalize_path(path).trim_start_matches('/').to_owned()
}

/// Returns the part of a volume at `path`: the files below it, or the single file that it names.
pub fn sub_payload(payload: &Payload, path: &str) -> Payload {
    let path = relative(path);
    if path.is_empty() {
        return payload.clone();
    }
    if let Some(file) = payload.get(&path) {
        let name = path.rsplit('/').next().unwrap_or_default().to_owned();
        return Payload::from([(name, file.clone())]);
    }
    let below = payload.iter().filter_map(|(name, file)| {
        let rest = name.strip_prefix(&path)?.strip_prefix('/')?;
        Some((rest.to_owned(), file.clone()))
    });
    below.collect_map()
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};
    use squall_api::quantity::Milli;

    use super::*;

    const DOWNWARD: Downward<'_> =
        Downward { pod_ip: "127.64.64.2", host_ip: "127.64.64.1", node: (Milli(32_000), Milli(1 << 40)) };

    fn objects() -> Objects {
        let map: ConfigMap =
            serde_json::from_value(json!({"data": {"a": "1", "b": "2"}, "binaryData": {"c": "/w=="}})).unwrap();
        let secret: Secret = serde_json::from_value(json!({"data": {"key": "aw=="}})).unwrap();
        let spec = TokenSpec { audience: String::new(), seconds: 3_600 };
        Objects {
            config_maps: BTreeMap::from([
                ("m".to_owned(), Ok(Some(map))),
                ("gone".to_owned(), Ok(None)),
                ("forbidden".to_owned(), Err("no".to_owned())),
            ]),
            secrets: BTreeMap::from([("s".to_owned(), Ok(Some(secret)))]),
            tokens: BTreeMap::from([(spec, Ok("token".to_owned()))]),
            ..Objects::default()
        }
    }

    /// Formats the files of a volume as `a=1 644`, or returns the error.
    fn files(volume: &Value, context: &Value) -> String {
        let pod: Pod = serde_json::from_value(json!({
            "metadata": {"name": "p", "labels": {"b": "2", "a": "1\n"}, "annotations": {"x": "z\ny"}},
            "spec": {"securityContext": context,
                "containers": [{"name": "c", "resources": {"limits": {"cpu": "1500m"}}}]}}))
        .unwrap();
        let volume: Volume = serde_json::from_value(volume.clone()).unwrap();
        let objects = objects();
        match (VolumeInputs { pod: &pod, objects: &objects, downward: DOWNWARD }).payload(&volume) {
            None => "not the kubelet's".to_owned(),
            Some(Err(problem)) => problem,
            Some(Ok(payload)) => {
                let shown = payload.iter().map(|(name, file)| {
                    format!("{name}={} {:o}", String::from_utf8_lossy(&file.data).replace('\n', "|"), file.mode)
                });
                shown.collect::<Vec<_>>().join(", ")
            }
        }
    }

    #[test]
    fn config_map_and_secret_become_files() {
        let item = |key: &str, path: &str, mode: Option<i32>| json!({"key": key, "path": path, "mode": mode});
        for (source, expected) in [
            (json!({"configMap": {"name": "m"}}), "a=1 644, b=2 644, c=\u{fffd} 644"),
            (json!({"configMap": {"name": "m", "defaultMode": 256}}), "a=1 400, b=2 400, c=\u{fffd} 400"),
            (
                json!({"configMap": {"name": "m", "defaultMode": 256, "items": [item("a", "x/y", None), item("b", "b", Some(511))]}}),
                "b=2 777, x/y=1 400",
            ),
            (json!({"configMap": {"name": "m", "items": [item("a", "../../x", None)]}}), "x=1 644"),
            (json!({"configMap": {"name": "gone"}}), "configmap \"gone\" not found"),
            (json!({"configMap": {"name": "gone", "optional": true}}), ""),
            (json!({"configMap": {"name": "forbidden", "optional": true}}), "no"),
            (
                json!({"configMap": {"name": "m", "items": [item("z", "z", None)]}}),
                "configmap references non-existent config key: z",
            ),
            (json!({"configMap": {"name": "m", "optional": true, "items": [item("z", "z", None)]}}), ""),
            (json!({"secret": {"secretName": "s"}}), "key=k 644"),
            (json!({"secret": {"secretName": "t"}}), "secret \"t\" not found"),
            (
                json!({"secret": {"secretName": "s", "items": [item("z", "z", None)]}}),
                "references non-existent secret key: z",
            ),
            (json!({"emptyDir": {}}), "not the kubelet's"),
        ] {
            let mut volume = source.clone();
            volume["name"] = "v".into();
            assert_eq!(files(&volume, &Value::Null), expected, "{source}");
        }
    }

    #[test]
    fn downward_api_lines_are_sorted() {
        let field = |path: &str, field: &str| json!({"path": path, "fieldRef": {"fieldPath": field}});
        let cpu = json!({"path": "cpu", "resourceFieldRef": {"containerName": "c", "resource": "limits.cpu"}});
        let items = [
            field("name", "metadata.name"),
            field("labels", "metadata.labels"),
            field("label", "metadata.labels['b']"),
            field("x", "metadata.annotations['x']"),
            cpu,
        ];
        let volume = json!({"name": "v", "downwardAPI": {"items": items}});
        let expected = "cpu=2 644, label=2 644, labels=a=\"1\\n\"|b=\"2\" 644, name=p 644, x=y|z 644";
        assert_eq!(files(&volume, &Value::Null), expected);
    }

    #[test]
    fn projected_volume_combines_sources() {
        let projected = |sources: Value| json!({"name": "v", "projected": {"defaultMode": 292, "sources": sources}});
        let token = json!({"serviceAccountToken": {"path": "token", "expirationSeconds": 3600}});
        let all = projected(json!([{"configMap": {"name": "m", "items": [{"key": "a", "path": "key"}]}},
            {"secret": {"name": "s"}}, token]));
        assert_eq!(files(&all, &Value::Null), "key=k 444, token=token 444");
        assert_eq!(files(&all, &json!({"runAsUser": 1_000})), "key=k 444, token=token 604");
        assert_eq!(files(&all, &json!({"fsGroup": 1_000})), "key=k 444, token=token 640");
        let missing = projected(json!([{"configMap": {"name": "gone"}}, {"secret": {"name": "t"}}]));
        assert_eq!(files(&missing, &Value::Null), "[configmap \"gone\" not found, secret \"t\" not found]");
    }

    #[test]
    fn sub_payload_is_directory_or_single_file() {
        let file = File { data: Vec::new(), mode: 0 };
        let payload: Payload = ["a", "b/c", "b/d/e"].map(|name| (name.to_owned(), file.clone())).into();
        let names = |path: &str| sub_payload(&payload, path).into_keys().collect::<Vec<_>>().join(" ");
        assert_eq!([names("a"), names("b"), names("b/d/"), names("b/c"), names("z")], ["a", "c d/e", "e", "c", ""]);
    }
}
