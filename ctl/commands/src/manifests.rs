//! Reads a command's manifests from files, directories, local URLs and standard input.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use serde_json::Value;
use squall_api::labels::Selector;
use squall_api::manifest::Footprint;
use squall_api::{Kind, Object, decode, manifest};
use squall_client::{Encoding, Manifest, ResourceRef, files};
use squall_collections::CollectMap;
use squall_objects::api_versions::{self, Unserved};
use squall_platform::is_simulated;
use squall_platform::process::resolve;

use crate::cli::ManifestArgs;
use crate::context::Context;
use crate::download;
use crate::failure::Failure;

const STRICT: &str = "Strict";

/// One document, with the namespace that it is meant for, and the file that contains it.
#[derive(Debug, Clone)]
pub struct Document {
    pub json: Value,
    pub file: String,
    /// The first line of the `List` that it is an item of.
    list: Option<u64>,
    pub kind: Kind,
    pub namespace: String,
}

impl Document {
    /// The name of the object; empty if the server generates one.
    pub fn name(&self) -> &str {
        manifest::meta(&self.json, "name")
    }

    pub fn labels(&self) -> BTreeMap<String, String> {
        let labels = self.json.pointer("/metadata/labels").and_then(Value::as_object);
        let text = |(key, value): (&String, &Value)| Some((key.clone(), value.as_str()?.to_owned()));
        labels.into_iter().flatten().filter_map(text).collect_map()
    }

    pub fn collection(&self) -> ResourceRef {
        ResourceRef::collection(self.kind, &self.namespace)
    }

    pub fn object(&self) -> ResourceRef {
        ResourceRef::object(self.kind, &self.namespace, self.name())
    }

    /// Returns the document for a request body. It is not decoded, so the server sees exactly what the user wrote.
    pub fn manifest(&self) -> Manifest {
        Manifest { encoding: Some(Encoding::Json(self.json.to_string().into())) }
    }
}

/// Returns the body of a request that creates an object. As in kubectl, it lacks the `resourceVersion`, which an exported
/// object has and the server would refuse.
pub fn for_creation(mut json: Value) -> Manifest {
    if let Some(metadata) = json.get_mut("metadata").and_then(Value::as_object_mut) {
        metadata.remove("resourceVersion");
    }
    Manifest { encoding: Some(Encoding::Json(json.to_string().into())) }
}

/// How deep to search a directory.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Depth {
    /// Only the files directly in the directory.
    Shallow,
    /// The files in all subdirectories too.
    Recursive,
}

impl Depth {
    /// Converts the value of `--recursive`.
    pub const fn of(recursive: bool) -> Self {
        if recursive { Self::Recursive } else { Self::Shallow }
    }
}

/// Reads the documents that match the label selector. Invalid ones are added to `failures`.
pub async fn read(
    context: &Context,
    paths: &[PathBuf],
    depth: Depth,
    selector: Option<&str>,
    failures: &mut Vec<Failure>,
) -> Result<Vec<Document>, Failure> {
    let selector = Selector::parse(selector.unwrap_or_default()).map_err(Failure::error)?;
    let mut documents = Vec::new();
    let mut footprint = Footprint::default();
    for path in files_of(paths, depth)? {
        let (file, text) = read_file(&path).await?;
        let values = manifest::located_documents_within(&text, &mut footprint)
            .map_err(|problem| Failure::error(format!("error parsing {file}: {problem}")))?;
        for (json, location) in values {
            match document(context, json, &file).await {
                Ok(document) => documents.push(Document { list: location.list(), ..document }),
                Err(failure) => failures.push(failure),
            }
        }
    }
    documents.retain(|document| selector.matches(&document.labels()));
    Ok(documents)
}

/// Returns the files that the values of `-f` stand for.
pub fn files_of(paths: &[PathBuf], depth: Depth) -> Result<Vec<PathBuf>, Failure> {
    let lists = paths.iter().flat_map(|path| expand_paths(path)).map(|path| list_files(&path, depth));
    match lists.collect::<Result<Vec<_>, _>>()?.concat() {
        files if files.is_empty() => {
            Err(Failure::error(format!("error reading {paths:?}: recognized file extensions are [.json .yaml .yml]")))
        }
        files => Ok(files),
    }
}

/// Like [`read`], but fails if there are no documents. `command` is the command name to use in the error.
pub async fn read_required(
    context: &Context,
    args: &ManifestArgs,
    selector: Option<&str>,
    command: &str,
    failures: &mut Vec<Failure>,
) -> Result<Vec<Document>, Failure> {
    if args.filename.is_empty() {
        return Err(Failure::error("must specify -f: a file, a directory, a URL or - for standard input"));
    }
    let mut documents = read(context, &args.filename, Depth::of(args.recursive), selector, failures).await?;
    if validation(&args.validate)? == STRICT {
        refuse_invalid_lists(&mut documents, failures);
    }
    if documents.is_empty() && failures.is_empty() {
        return Err(Failure::error(format!("no objects passed to {command}")));
    }
    Ok(documents)
}

/// As in kubectl, a `List` with an unknown field is refused as a whole. The server checks all other documents.
fn refuse_invalid_lists(documents: &mut Vec<Document>, failures: &mut Vec<Failure>) {
    let mut invalid = BTreeSet::new();
    for Document { json, file, list, kind, .. } in documents.iter().filter(|document| document.list.is_some()) {
        if let Some(field) = decode::unknown_fields(*kind, json).first() {
            let name = manifest::meta(json, "name");
            failures.push(Failure::error(format!(
                "error validating {file:?}: {} {name:?} has the unknown field {field:?}; if you choose to ignore these \
                 errors, turn validation off with --validate=false",
                kind.info().kind
            )));
            invalid.insert((file.clone(), *list));
        }
    }
    documents.retain(|document| !invalid.contains(&(document.file.clone(), document.list)));
}

/// Decodes a manifest on the client, without applying defaults.
pub fn decode_locally(kind: Kind, json: Value) -> Result<Object, squall_client::Error> {
    Object::from_json(kind, json).map_err(|problem| squall_api::Error::bad_request(problem.to_string()).into())
}

/// Translates `--validate` to the value that the API uses.
pub fn validation(text: &str) -> Result<&'static str, Failure> {
    match text {
        "strict" | "true" => Ok(STRICT),
        "warn" => Ok("Warn"),
        "ignore" | "false" => Ok("Ignore"),
        other => Err(Failure::error(format!("invalid - validate option {other:?}"))),
    }
}

/// Expands a comma-separated list, such as `a.yaml,b.yaml`, or a glob, such as `*.yaml`, to paths. If a file with that
/// exact name exists, the name is not expanded.
fn expand_paths(path: &Path) -> Vec<PathBuf> {
    match path.to_str() {
        Some(text) if text.contains(',') && !resolve(path).exists() => {
            text.split(',').map(Path::new).flat_map(expand_glob).collect()
        }
        _ => expand_glob(path),
    }
}

/// Expands a pattern with `*` or `?` in the last path component, as a shell does. Returns the path itself if nothing matches.
fn expand_glob(path: &Path) -> Vec<PathBuf> {
    let name = path.file_name().and_then(|name| name.to_str()).filter(|name| name.contains(['*', '?']));
    let glob = name.filter(|_| !resolve(path).exists()).and_then(|name| globset::Glob::new(name).ok());
    let Some(pattern) = glob.map(|glob| glob.compile_matcher()) else { return vec![path.to_owned()] };
    let dir = path.parent().unwrap_or(Path::new(""));
    let listed = std::fs::read_dir(resolve(if dir.as_os_str().is_empty() { Path::new(".") } else { dir }));
    let names = listed.into_iter().flatten().flatten().filter_map(|entry| entry.file_name().into_string().ok());
    let mut found: Vec<PathBuf> = names.filter(|name| pattern.is_match(name)).map(|name| dir.join(name)).collect();
    found.sort();
    if found.is_empty() { vec![path.to_owned()] } else { found }
}

/// Returns the manifest files in a directory, or else the path itself.
fn list_files(path: &Path, depth: Depth) -> Result<Vec<PathBuf>, Failure> {
    if path == Path::new("-") || !resolve(path).is_dir() {
        return Ok(vec![path.to_owned()]);
    }
    let mut paths = Vec::new();
    collect(path, depth, &mut BTreeSet::new(), &mut paths)
        .map_err(|error| Failure::error(format!("reading {}: {error}", path.display())))?;
    paths.sort();
    Ok(paths)
}

/// Collects the manifest files in a directory. Each directory is listed once, because links can form cycles.
fn collect(dir: &Path, depth: Depth, listed: &mut BTreeSet<PathBuf>, files: &mut Vec<PathBuf>) -> std::io::Result<()> {
    if !listed.insert(resolve(dir).canonicalize()?) {
        return Ok(());
    }
    let names = std::fs::read_dir(resolve(dir))?.map(|entry| Ok(entry?.file_name()));
    for name in names.collect::<std::io::Result<BTreeSet<_>>>()? {
        let path = dir.join(name);
        let extension = path.extension().and_then(|extension| extension.to_str());
        if depth == Depth::Recursive && resolve(&path).is_dir() {
            collect(&path, depth, listed, files)?;
        } else if matches!(extension, Some("yaml" | "yml" | "json")) {
            files.push(path);
        }
    }
    Ok(())
}

/// Reads a file, a URL or standard input. Returns its name and its text.
async fn read_file(path: &Path) -> Result<(String, String), Failure> {
    let name = path.display().to_string();
    let unreadable = |error: std::io::Error| Failure::error(format!("reading {name}: {error}"));
    let is_url = name.starts_with("http://") || name.starts_with("https://");
    if name == "-" {
        return Ok(("STDIN".to_owned(), read_stdin()?));
    }
    if is_url {
        require_real_input(&name)?;
        return Ok((name.clone(), download::text(&name).await?));
    }
    if !resolve(path).exists() {
        return Err(Failure::error(format!("the path {name:?} does not exist")));
    }
    Ok((name.clone(), files::text(resolve(path)).map_err(unreadable)?))
}

/// Reads standard input.
pub fn read_stdin() -> Result<String, Failure> {
    require_real_input("-")?;
    files::text_of(std::io::stdin()).map_err(|error| Failure::error(format!("reading -: {error}")))
}

fn require_real_input(name: &str) -> Result<(), Failure> {
    match is_simulated() {
        true => Err(Failure::error(format!("reading {name}: a command in a simulation can only read files"))),
        false => Ok(()),
    }
}

async fn document(context: &Context, mut json: Value, file: &str) -> Result<Document, Failure> {
    let text = |field: &str| json.get(field).and_then(Value::as_str).unwrap_or_default().to_owned();
    let api_version = text("apiVersion");
    let kind_name = text("kind");
    for (field, value) in [("kind", &kind_name), ("apiVersion", &api_version)] {
        if value.is_empty() {
            return Err(Failure::error(format!(
                "error validating {file:?}: error validating data: {field} not set; if you choose to ignore these \
                 errors, turn validation off with --validate=false"
            )));
        }
    }
    let found = match Kind::of_manifest(&api_version, &kind_name) {
        Some(kind) => Some(kind),
        None => context.kinds().await?.of_manifest(&api_version, &kind_name),
    };
    let Some(kind) = found else {
        return Err(Failure::error(format!(
            "resource mapping not found for name: {:?} namespace: {:?} from {file:?}: no matches for kind \
             {kind_name:?} in version {api_version:?}\n{}",
            manifest::meta(&json, "name"),
            manifest::meta(&json, "namespace"),
            unknown_kind_hint(&api_version, &kind_name),
        )));
    };
    if let Some(value) = json.pointer("/metadata/namespace").filter(|value| !value.is_null() && !value.is_string()) {
        return Err(Failure::error(format!(
            "unable to decode {file:?}: metadata.namespace is {value}, which is not a string; put it in quotes"
        )));
    }
    let manifest_namespace = manifest::meta(&json, "namespace").to_owned();
    if let Some(requested) = context.explicit_namespace.as_ref().filter(|requested| {
        !manifest_namespace.is_empty() && manifest_namespace != **requested && kind.info().is_namespaced()
    }) {
        return Err(Failure::error(format!(
            "the namespace from the provided object {manifest_namespace:?} does not match the namespace \
             {requested:?}. You must pass '--namespace={manifest_namespace}' to perform this operation."
        )));
    }
    let namespace = match (kind.info().is_namespaced(), manifest_namespace.is_empty()) {
        (false, _) => String::new(),
        (true, false) => manifest_namespace,
        (true, true) => context.namespace.clone(),
    };
    if let Some(metadata) = json.get_mut("metadata").and_then(Value::as_object_mut) {
        metadata.remove("namespace");
        metadata.extend((!namespace.is_empty()).then(|| ("namespace".to_owned(), namespace.as_str().into())));
    }
    Ok(Document { json, file: file.to_owned(), list: None, kind, namespace })
}

/// Says what to do about a kind that the server does not have. kubectl always suggests that a CRD is missing.
fn unknown_kind_hint(api_version: &str, kind: &str) -> String {
    let Unserved::Invalid(problem) = api_versions::classify(api_version, kind, None) else {
        return "ensure CRDs are installed first".to_owned();
    };
    let further_changes = match api_versions::removed_in(api_version, kind).map(|_| kind) {
        Some("DaemonSet" | "Deployment" | "ReplicaSet" | "StatefulSet") => ", which requires spec.selector",
        Some("Ingress") => ", in which a path has a pathType, and a backend has service.name and service.port",
        _ => "",
    };
    problem + further_changes
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn removed_api_version_is_refused_with_its_replacement() {
        for (api_version, kind, expected) in [
            ("apps/v1beta1", "Deployment", "1.16; use apiVersion apps/v1, which requires spec.selector"),
            ("batch/v1beta1", "CronJob", "1.25; use apiVersion batch/v1"),
            ("extensions/v1beta1", "Ingress", "networking.k8s.io/v1, in which a path has a pathType"),
            ("example.com/v1", "Robot", "ensure CRDs are installed first"),
        ] {
            assert!(unknown_kind_hint(api_version, kind).contains(expected), "{kind}");
        }
    }

    #[test]
    fn filename_expands_commas_and_globs() {
        let dir = tempfile::tempdir().unwrap();
        let comma_file = dir.path().join("a,b.yaml");
        std::fs::write(&comma_file, "").unwrap();
        assert_eq!(expand_paths(&comma_file), std::slice::from_ref(&comma_file));
        assert_eq!(expand_paths(Path::new("a.yaml,-")), ["a.yaml", "-"].map(PathBuf::from));
        assert_eq!(expand_paths(Path::new("a.yaml")), [PathBuf::from("a.yaml")]);
        let other = dir.path().join("b.yaml");
        std::fs::write(&other, "").unwrap();
        assert_eq!(expand_paths(&dir.path().join("*.y?ml")), [comma_file, other]);
        assert_eq!(expand_paths(Path::new("no*.yaml")), [PathBuf::from("no*.yaml")]);
    }

    #[test]
    fn cycles_of_links_are_listed_once() {
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join("web.yaml"), "").unwrap();
        for name in ["a", "b"] {
            std::os::unix::fs::symlink(".", dir.path().join(name)).unwrap();
        }
        assert_eq!(list_files(dir.path(), Depth::Recursive).unwrap(), [dir.path().join("web.yaml")]);
    }

    #[test]
    fn glob_matches_like_shell() {
        for (name, pattern, expected) in [
            ("a.yaml", "*.yaml", true),
            ("a.yaml.yaml", "*.yaml", true),
            ("a.yml", "*.yaml", false),
            ("web-1.yaml", "web-?.*", true),
            ("web-.yaml", "web-?.*", false),
            ("aab", "*ab*", true),
            ("web-1.yaml", "web-[12].*", true),
        ] {
            let dir = tempfile::tempdir().unwrap();
            std::fs::write(dir.path().join(name), "").unwrap();
            assert_eq!(expand_glob(&dir.path().join(pattern)) == [dir.path().join(name)], expected, "{name} {pattern}");
        }
    }
}
