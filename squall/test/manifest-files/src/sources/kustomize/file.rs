//! Reads a kustomization file and finds its inputs. Only the paths that the [`Boundary`] permits are read.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use serde_json::{Value, json};
use squall_api::location::SourceLocation;
use squall_api::manifest;
use squall_client::files;

use super::charts::Inflation;
use super::ksops;
use crate::boundary::{self, Boundary, Outside};
use crate::customization::Customization;
use crate::sources::entry::Entry;
use crate::sources::helm::RemoteChart;
use crate::sources::workload::items;
use crate::sources::{paths, separators, template};
use crate::target::{Document, Location, ReadError};

/// The files that make a directory a kustomization.
pub const FILE_NAMES: [&str; 3] = ["kustomization.yaml", "kustomization.yml", "Kustomization"];
/// The fields that list files and directories with objects.
pub const RESOURCE_FIELDS: [&str; 3] = ["resources", "bases", "components"];
/// The fields that configure plugins, besides `generators`. Squall cannot tell which files a plugin reads.
const PLUGIN_FIELDS: [&str; 3] = ["helmChartInflationGenerator", "transformers", "validators"];
/// The nested keys whose values are paths. As in kustomize, the keys are case-insensitive.
const PATH_KEYS: [&str; 6] = ["additionalValuesFiles", "env", "envs", "files", "path", "valuesFile"];

/// A kustomization file and the resource files that it lists.
#[derive(Debug, Default, Clone)]
pub struct Kustomization {
    /// The path of the file.
    pub file: PathBuf,
    /// The content of the file.
    pub json: Value,
    /// The Flux or Argo CD settings that were merged into `json`.
    pub customization: Option<Arc<Customization>>,
    /// Whether the file looks like an unrendered template: it contains `{{` and is not valid YAML.
    pub is_template: bool,
    /// Whether it configures plugins, which may read any file below its directory.
    pub has_plugins: bool,
    /// The directories that it includes.
    pub directories: Vec<Entry>,
    /// The canonical paths of all files that the kustomization lists.
    pub inputs: Vec<PathBuf>,
    /// The absolute paths of the entries that are commented out, such as `# - web.yaml`.
    pub disabled: Vec<PathBuf>,
    /// The listed paths that contain a symbolic link, each with its canonical path.
    pub links: BTreeMap<PathBuf, PathBuf>,
    /// The resources that are fetched from the network.
    pub remotes: Vec<String>,
    /// The canonical paths of its `helmCharts` in the repository.
    pub local_charts: Vec<PathBuf>,
    /// Its other `helmCharts`.
    pub remote_charts: Vec<RemoteChart>,
    /// The listed paths that do not exist.
    pub missing: Vec<String>,
    /// The lines of the fields.
    pub position: SourceLocation,
    /// The listed paths that were not read because the [`Boundary`] does not permit them.
    pub refused: Vec<Outside>,
    /// The objects from the resource files and the generators. Only their kind, name and namespace are kept.
    pub objects: Vec<Document>,
    /// The syntax errors in the file and in its resource files.
    pub errors: Vec<ReadError>,
    /// An error for each missing `---` in a resource file. Without the separator, one object overwrites another.
    pub merged_objects: Vec<ReadError>,
}

/// Returns the kustomization file of a directory.
pub fn file_in(directory: &Path) -> Option<PathBuf> {
    let file = FILE_NAMES.iter().map(|name| directory.join(name)).find(|file| file.is_file())?;
    // The file may hold a Flux `Kustomization` instead, so check its `apiVersion`. Do not read through a symbolic link,
    // which may lead anywhere.
    let text = if file.is_symlink() { String::new() } else { files::text(&file).unwrap_or_default() };
    let version = text.lines().find_map(|line| template::top_level_value(line, "apiVersion"));
    let is_flux = version.is_some_and(|version| version.starts_with("kustomize.toolkit.fluxcd.io/"));
    (!is_flux).then(|| paths::normalize(&file))
}

/// Returns the canonical paths of the files that a directory's kustomization lists; empty if it has no kustomization.
pub fn inputs_of(directory: &Path, boundary: &Boundary) -> Vec<PathBuf> {
    Kustomization::read(directory, None, boundary).map(|kustomization| kustomization.inputs).unwrap_or_default()
}

/// Returns `directory` and the directories of its direct and indirect bases. `directory` is a canonical path. Symbolic
/// links are not followed.
pub fn bases_of(directory: &Path) -> Vec<PathBuf> {
    let mut found = vec![directory.to_owned()];
    let mut next = 0;
    while let Some(directory) = found.get(next).cloned() {
        next += 1;
        let Some(own) = Kustomization::read(&directory, None, &Boundary::default().with([&directory])) else {
            continue;
        };
        for Outside { path } in own.refused {
            if boundary::resolve(&path) == path && file_in(&path).is_some() && !found.contains(&path) {
                found.push(path);
            }
        }
    }
    found
}

/// Returns the name in a line such as `# - web.yaml`.
fn disabled_entry(line: &str) -> Option<&str> {
    let entry = line.trim_start().strip_prefix('#')?.trim_start_matches(['#', ' ']).strip_prefix("- ")?;
    Some(entry.split_whitespace().next()?.trim_matches(['"', '\'']))
}

/// Reads one kustomization.
struct Reader<'a> {
    directory: Entry,
    boundary: &'a Boundary,
    result: Kustomization,
}

impl Kustomization {
    /// Returns a top-level string field, such as `namePrefix`. It is empty if the field is not set.
    pub fn text(&self, field: &str) -> &str {
        self.json[field].as_str().unwrap_or_default()
    }

    /// Reads the kustomization in a directory. Missing inputs are skipped, because kustomize reports them.
    ///
    /// With a `customization` of Flux or Argo CD, the directory needs no kustomization file.
    pub fn read(directory: &Path, customization: Option<Arc<Customization>>, boundary: &Boundary) -> Option<Self> {
        let directory = Entry { path: directory.to_owned(), real: boundary.check(directory).ok()?, is_named: false };
        let existing = file_in(&directory.path);
        let file = existing.clone().or_else(|| customization.is_some().then(|| directory.path.join(FILE_NAMES[0])))?;
        let mut reader = Reader { directory, boundary, result: Self { file: file.clone(), ..Self::default() } };
        if reader.locate(&file.file_name()?.to_string_lossy()).is_none() {
            return Some(reader.result);
        }
        let mut config = match existing {
            Some(_) => reader.parse(&file).into_iter().next().unwrap_or_default(),
            None => Document { json: json!({}), ..Document::default() },
        };
        customization.iter().for_each(|it| it.apply(&mut config.json));
        // If the file cannot be read, `parse` has already recorded the error.
        let text = boundary.text(&file).unwrap_or_default();
        reader.result.is_template = !reader.result.errors.is_empty() && text.contains("{{");
        reader.result.disabled =
            text.lines().filter_map(disabled_entry).map(|name| reader.directory.real.join(name)).collect();
        reader.add_entries(&mut config.json);
        reader.result.objects.extend(generated_objects(&config));
        let has = |field: &&str| config.json.as_object().is_some_and(|all| all.keys().any(|it| is_key(it, &[field])));
        Some(Self {
            has_plugins: reader.result.has_plugins || PLUGIN_FIELDS.iter().any(has),
            json: config.json,
            position: config.position,
            customization,
            ..reader.result
        })
    }
}

impl Reader<'_> {
    /// Records the entries of all fields, and the files of ksops and `helmCharts`.
    fn add_entries(&mut self, config: &mut Value) {
        for_each_path(config, &mut |field, entry| {
            let Some(file) = self.add_input(entry) else {
                self.result.has_plugins |= is_key(field, &["generators"]);
                return;
            };
            if is_key(field, &RESOURCE_FIELDS) {
                let objects = self.parse(&file);
                self.result.objects.extend(objects.into_iter().map(identity_only));
            } else if is_key(field, &["generators"]) {
                let configs = self.parse(&file);
                self.result.has_plugins |= configs.iter().any(|config| !ksops::is_config(&config.json));
                for config in configs.iter().filter(|config| ksops::is_config(&config.json)) {
                    for file in Vec::from_iter(ksops::files(&config.json).filter_map(|path| self.add_input(path))) {
                        let text = self.boundary.text(&file).unwrap_or_default();
                        let objects = manifest::located_documents_lenient(&text).0.into_iter();
                        self.result.objects.extend(objects.map(|(json, position)| {
                            identity_only(Document::parsed(json, &paths::display(&file), position))
                        }));
                    }
                }
            }
        });
        for chart in Inflation::all(config, &self.directory.real) {
            match chart.local().map(|path| self.boundary.check(&path)) {
                Some(Ok(path)) => self.result.local_charts.push(path),
                Some(Err(outside)) => self.result.refused.push(outside),
                None => self.result.remote_charts.push(chart.remote()),
            }
        }
    }

    /// Records a file, directory or remote resource that the kustomization lists. Returns the path if the entry is a
    /// file.
    fn add_input(&mut self, entry: &str) -> Option<PathBuf> {
        let listed = boundary::clean(&self.directory.real.join(entry));
        if is_remote(entry, &listed) {
            self.result.remotes.push(entry.to_owned());
            return None;
        }
        let real = self.locate(entry)?;
        let path = Some(paths::normalize(&self.directory.path.join(entry)));
        let path = path.filter(|path| boundary::resolve(path) == real).unwrap_or(listed);
        if real.is_dir() {
            self.result.directories.push(Entry { path, real, is_named: false });
            return None;
        }
        self.result.missing.extend((!real.exists()).then(|| entry.to_owned()));
        real.is_file().then(|| self.result.inputs.push(real)).map(|()| path)
    }

    /// Returns the canonical path of an entry, if it is permitted. As in kustomize, `a/../b` means `b` even if `a` is a
    /// symbolic link.
    fn locate(&mut self, entry: &str) -> Option<PathBuf> {
        let listed = boundary::clean(&self.directory.real.join(entry));
        let real = self.boundary.check(&listed).map_err(|outside| self.result.refused.push(outside)).ok()?;
        if real != listed && real.exists() {
            self.result.links.insert(listed, real.clone());
        }
        Some(real)
    }

    fn parse(&mut self, path: &Path) -> Vec<Document> {
        let file = paths::display(path);
        let locate = |error: manifest::SyntaxError| ReadError {
            location: Location { file: file.clone(), line: error.line },
            message: error.message,
        };
        let text = self.boundary.text(path).unwrap_or_else(|error| {
            self.result.errors.push(locate(manifest::SyntaxError { line: 1, message: error.to_string() }));
            String::new()
        });
        let (documents, errors) = manifest::located_documents_lenient(&text);
        self.result.errors.extend(errors.into_iter().map(locate));
        self.result.merged_objects.extend(separators::missing(&text).into_iter().map(locate));
        documents
            .into_iter()
            .map(|(json, position)| Document { json, file: file.clone(), position, ..Document::default() })
            .collect()
    }
}

/// Calls `visit` with each path in a kustomization, and with the top-level field that has it. Any string in a top-level
/// list counts as a path, whatever the field's name.
pub fn for_each_path(config: &mut Value, visit: &mut dyn FnMut(&str, &mut String)) {
    fn elements(value: &mut Value) -> &mut [Value] {
        match value {
            Value::Array(items) => items,
            single => std::slice::from_mut(single),
        }
    }
    let fields = config.as_object_mut().into_iter().flatten();
    for (field, value) in fields.filter(|(field, value)| value.is_array() || is_key(field, &["openapi"])) {
        for entry in elements(value) {
            if let Value::String(path) = entry {
                visit(field, path);
            }
            for (key, value) in entry.as_object_mut().into_iter().flatten().filter(|it| is_key(it.0, &PATH_KEYS)) {
                for entry in elements(value) {
                    let Value::String(text) = entry else { continue };
                    let name_len = text.find('=').filter(|_| is_key(key, &["files"])).map_or(0, |end| end + 1);
                    let mut path = text.split_off(name_len);
                    visit(field, &mut path);
                    text.push_str(&path);
                }
            }
        }
    }
}

/// Returns whether a generator edits an object that a base has generated.
pub fn is_override(generator: &Value) -> bool {
    generator["behavior"] == "merge" || generator["behavior"] == "replace"
}

fn is_key(key: &str, known: &[&str]) -> bool {
    known.iter().any(|known| known.eq_ignore_ascii_case(key))
}

fn generated_objects(config: &Document) -> Vec<Document> {
    let mut objects = Vec::new();
    for (field, kind) in [("/configMapGenerator", "ConfigMap"), ("/secretGenerator", "Secret")] {
        objects.extend(items(&config.json, field).iter().enumerate().map(|(number, generator)| Document {
            json: json!({"kind": kind, "metadata": {"name": generator["name"]}, "behavior": generator["behavior"]}),
            file: config.file.clone(),
            position: template::position_at(config.position.line(&format!("{field}/{number}"))),
            ..Document::default()
        }));
    }
    objects
}

fn identity_only(document: Document) -> Document {
    let metadata = json!({"name": document.name(), "namespace": document.namespace_or("")});
    Document { json: json!({"kind": document.kind(), "metadata": metadata}), ..document }
}

/// Returns whether kustomize would fetch an entry from a remote location. `local` is the entry read as a local path.
fn is_remote(entry: &str, local: &Path) -> bool {
    let is_word = |text: &str| !text.is_empty() && text.chars().all(|c| c.is_ascii_alphanumeric() || "+-:".contains(c));
    let starts_with_word_and = |sign: &str| entry.split_once(sign).is_some_and(|(start, _)| is_word(start));
    let lowercase = entry.to_lowercase();
    // An entry may look like a repository and also name a local path. kustomize then prefers a local file to the
    // repository, but prefers the repository to a local directory.
    let is_repository = starts_with_word_and("@") || lowercase.trim_start_matches("git::").starts_with("github.com");
    let is_host = |first: &str| first.contains('.') && !first.starts_with('.') && !first.contains(char::is_whitespace);
    starts_with_word_and("://")
        || (is_repository && entry.contains(['/', ':']) && !local.is_file())
        || (entry.split_once('/').is_some_and(|(first, _)| is_host(first))
            && !entry.starts_with(['{', '['])
            && !local.exists())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn remote_resources_are_recognized() {
        for (entry, expected) in [
            ("https://example.com/a.yaml", true),
            ("git::SSH://example.com/org/repo", true),
            ("file:///srv/repo", true),
            ("example.com/org/repo//base?ref=v1", true),
            ("git@example.com:org/repo.git", true),
            ("GitHub.com:org/repo", true),
            ("../base", false),
            ("missing.yaml", false),
            ("worker@prod.yaml", false),
            ("base/missing.yaml", false),
            ("kind: Ingress\nurl: https://example.com/a", false),
        ] {
            assert_eq!(is_remote(entry, Path::new("/nonexistent")), expected, "{entry}");
        }
    }
}
