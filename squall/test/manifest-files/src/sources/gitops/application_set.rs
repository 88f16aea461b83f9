//! Expands an Argo CD `ApplicationSet` into `Application` objects. A *generator* yields sets of parameters, called rows
//! here, and the template is filled in once for each row.

use std::collections::{BTreeSet, HashSet};
use std::path::{Path, PathBuf};

use anyhow::{Context, Error, Result, bail, ensure};
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use serde_json::{Value, json};
use squall_api::labels::Selector;
use squall_collections::CollectMap;

use super::argo::{self, merge};
use super::scope::Roots;
use super::templating::{Templates, flatten, parse_optional};
use crate::sources::patterns::{Pattern, Wildcard, is_pattern};
use crate::sources::request::Request;
use crate::sources::workload::items;
use crate::sources::workspace::Workspace;
use crate::sources::{appearance, placeholders, template};
use crate::target::{Document, Objection, ObjectionKind, ReadError, Target};

/// The maximum number of rows of a generator. It also limits how many generators run.
const MAX_ROWS: usize = 1_000;

/// Returns whether an object is an `ApplicationSet`.
pub fn is_application_set(document: &Document) -> bool {
    document.kind() == "ApplicationSet" && document.group() == "argoproj.io"
}

/// Returns a [target](crate::target) with the generated objects, and adds the generators' input files to `files`.
pub async fn expand(
    set: &Document,
    request: &Request,
    workspace: &Workspace,
    files: &mut Vec<PathBuf>,
) -> Result<Target> {
    // Squall replaces `envsubst` placeholders, and may mistake a Go template variable such as `$name` for one. So use
    // the object as it was written, unless it has a real `${VAR}` placeholder.
    let spec = &set.symbolic.as_ref().filter(|it| !it.to_string().contains("${")).unwrap_or(&set.json)["spec"];
    let templates = Templates::new(spec, workspace);
    let mut generators = Generators {
        templates,
        request,
        files,
        runs: 0,
        has_unmatched_pattern: false,
        missing: Vec::new(),
        refusal: None,
    };
    let mut documents = Vec::new();
    for generator in items(spec, "/generators") {
        let rows = generators.rows(generator, &json!({})).await?;
        let mut template = spec["template"].clone();
        let own = generator.as_object().into_iter().flatten().find_map(|(_, settings)| settings.get("template"));
        merge(&mut template, &own.map(without_empty_fields).unwrap_or_default());
        for filled in generators.templates.fill(&json!([template, spec["templatePatch"]]), &rows).await? {
            documents.push(application(set, &filled[0], filled[1].as_str().unwrap_or_default())?);
        }
        ensure!(documents.len() <= MAX_ROWS, "it generates more than {MAX_ROWS} Applications");
    }
    ensure!(
        !documents.is_empty() || !generators.has_unmatched_pattern,
        "its git generator matches nothing in this repository"
    );
    let mut names = HashSet::new();
    if let Some(duplicate) = documents.iter().find(|document| !names.insert(document.name())) {
        generators.refusal = Some(format!("it generates {} twice", duplicate.title()));
    }
    if let Some(cause) = generators.refusal {
        let message = format!("Argo CD rejects {}: {cause}", set.title());
        return Ok(Target {
            errors: vec![ReadError { location: set.location("/spec/generators"), message }],
            ..Target::default()
        });
    }
    let objections = generators.missing.iter().map(|path| {
        let message = format!("it generates no Application for {path}, because that path does not exist");
        Objection::to(ObjectionKind::NotDeployed, set, "/spec/generators", message)
    });
    let assumptions = placeholders::fill(&mut documents, request).describe();
    Ok(Target { documents, assumptions, objections: objections.collect(), ..Target::default() })
}

/// Removes the empty fields from a generator's template. Argo CD requires some fields in every template. Users leave
/// such a field empty to inherit its value from the main template.
fn without_empty_fields(template: &Value) -> Value {
    let Value::Object(fields) = template else { return template.clone() };
    let stated = fields.iter().filter(|(_, value)| !value.is_null() && *value != "");
    stated.map(|(key, value)| (key, without_empty_fields(value))).collect_map()
}

fn application(set: &Document, filled: &Value, patch: &str) -> Result<Document> {
    let mut json = filled.clone();
    let preserves = set.json["spec"]["syncPolicy"]["preserveResourcesOnDeletion"] == true;
    if !preserves && items(&json, "/metadata/finalizers").is_empty() {
        merge(&mut json, &json!({"metadata": {"finalizers": [argo::FINALIZER]}}));
    }
    merge(&mut json, &parse_optional(patch).context("reading its templatePatch")?);
    let owner = json!({"kind": set.kind(), "name": set.name()});
    let metadata = json!({"namespace": set.json["metadata"]["namespace"], "ownerReferences": [owner]});
    merge(&mut json, &json!({"apiVersion": set.json["apiVersion"], "kind": "Application", "metadata": metadata}));
    let position = template::position_at(set.location("/spec/template").line);
    let document = Document { json, file: set.file.clone(), position, ..Document::default() };
    let name = document.name();
    ensure!(!name.is_empty() && !name.contains(['{', '<']), "it generates the invalid name {name:?}");
    Ok(document)
}

struct Generators<'a> {
    templates: Templates<'a>,
    request: &'a Request,
    files: &'a mut Vec<PathBuf>,
    runs: usize,
    /// Whether a git generator found nothing. The generator may be meant for another repository.
    has_unmatched_pattern: bool,
    /// The paths without wildcards that a git generator lists in vain, although it finds others.
    missing: Vec<String>,
    /// Why Argo CD generates nothing.
    refusal: Option<String>,
}

impl Generators<'_> {
    /// Runs a generator. For the second generator of a matrix, `outer` is the current row of the first generator.
    fn rows<'a>(&'a mut self, generator: &'a Value, outer: &'a Value) -> BoxFuture<'a, Result<Vec<Value>>> {
        async move {
            self.runs += 1;
            ensure!(self.runs <= MAX_ROWS, "it runs more than {MAX_ROWS} generators");
            let mut fields = generator.as_object().into_iter().flatten();
            let (kind, settings) = fields.find(|(key, _)| *key != "selector").context("it has an empty generator")?;
            let mut rows = match kind.as_str() {
                "list" => self.list(settings)?,
                "git" => self.git(settings, outer).await?,
                "matrix" => self.matrix(settings, outer).await?,
                _ => bail!(
                    "Squall does not expand its {kind} generator; test the output of `argocd appset generate -o yaml`"
                ),
            };
            if let Some(selector) = generator.get("selector").filter(|it| !it.is_null()) {
                let selector = Selector::from_label_selector(serde_json::from_value(selector.clone()).ok().as_ref());
                let selector = selector.context("the selector of a generator is invalid")?;
                rows.retain(|row| selector.matches(&flatten(row)));
            }
            ensure!(rows.len() <= MAX_ROWS, "it generates more than {MAX_ROWS} Applications");
            Ok(rows)
        }
        .boxed()
    }

    fn list(&mut self, settings: &Value) -> Result<Vec<Value>> {
        // See `applicationset/generators/list.go` in argoproj/argo-cd.
        let elements = items(settings, "/elements").iter().flat_map(|element| [element, &element["values"]]);
        let mut fields = elements.filter_map(Value::as_object).flatten().filter(|_| !self.templates.is_go);
        if let Some((key, _)) = fields.find(|(key, value)| *key != "values" && !value.is_string()) {
            self.refusal = Some(format!("without goTemplate, the value of {key} must be a string; quote it"));
        }
        let more = parse_optional(settings["elementsYaml"].as_str().unwrap_or_default());
        let more = more.context("reading its elementsYaml")?;
        Ok(items(settings, "/elements").iter().chain(items(&more, "")).map(|element| self.row(element)).collect())
    }

    async fn matrix(&mut self, settings: &Value, outer: &Value) -> Result<Vec<Value>> {
        let [first, second] = items(settings, "/generators") else { bail!("a matrix needs exactly two generators") };
        let left = self.rows(first, outer).await?;
        // Fill in the second generator's `values` later, because they may use that generator's own parameters.
        let mut second = second.clone();
        let values = second.pointer_mut("/git/values").map(|values| json!({"git": {"values": values.take()}}));
        let mut rows = Vec::new();
        for (left, mut second) in left.iter().zip(self.templates.fill(&second, &left).await?) {
            merge(&mut second, values.as_ref().unwrap_or(&Value::Null));
            for mut row in self.rows(&second, left).await? {
                for (key, value) in left.as_object().into_iter().flatten().filter(|_| !self.templates.is_go) {
                    ensure!(row.get(key).is_none_or(|it| it == value), "both generators of its matrix set {key}");
                }
                merge(&mut row, left);
                self.templates.count(row.to_string().len())?;
                rows.push(row);
            }
        }
        Ok(rows)
    }

    async fn git(&mut self, settings: &Value, outer: &Value) -> Result<Vec<Value>> {
        let revision = settings["revision"].as_str().unwrap_or_default();
        ensure!(!argo::is_pinned(revision), "its generator reads the git revision {revision}; check that out");
        let mut rows = Vec::new();
        for root in Roots::of(self.request).directories {
            rows = self.git_rows(settings, &root)?;
            if !rows.is_empty() {
                break;
            }
        }
        self.has_unmatched_pattern |= rows.is_empty();
        let entries = items(settings, "/directories").iter().chain(items(settings, "/files"));
        let listed = entries.filter(|it| it["exclude"] != true).filter_map(|it| it["path"].as_str());
        // In a matrix, a path need not exist for every row.
        let is_fixed = |path: &&str| !rows.is_empty() && *outer == json!({}) && !is_pattern(path);
        self.missing.extend(listed.filter(is_fixed).filter(|it| Roots::of(self.request).lacks(it)).map(str::to_owned));
        if settings["values"].is_object() {
            self.templates.count(outer.to_string().len().saturating_mul(rows.len()))?;
            let mut visible = rows.clone();
            visible.iter_mut().for_each(|row| merge(row, outer));
            for (row, values) in rows.iter_mut().zip(self.templates.fill(&settings["values"], &visible).await?) {
                merge(row, &self.row(&json!({"values": values})));
            }
        }
        Ok(rows)
    }

    fn git_rows(&mut self, settings: &Value, root: &Path) -> Result<Vec<Value>> {
        let prefix = settings["pathParamPrefix"].as_str().unwrap_or_default();
        if let entries @ [_, ..] = items(settings, "/directories") {
            let directories = self.matches(entries, root, Wildcard::Name)?;
            return Ok(directories.iter().map(|directory| self.path_parameters(prefix, directory, None)).collect());
        }
        let mut rows = Vec::new();
        for file in self.matches(items(settings, "/files"), root, Wildcard::Path)? {
            self.files.push(root.join(&file));
            let reading = || format!("reading {}", file.display());
            let text = self.request.boundary.text(&root.join(&file)).with_context(reading)?;
            let content = parse_optional(&text).with_context(reading)?;
            let name = file.file_name().and_then(|name| name.to_str());
            for object in content.as_array().map_or(std::slice::from_ref(&content), Vec::as_slice) {
                let mut row = self.row(object);
                merge(&mut row, &self.path_parameters(prefix, file.parent().unwrap_or(&file), name));
                self.templates.count(row.to_string().len())?;
                rows.push(row);
            }
        }
        Ok(rows)
    }

    /// Returns the files that match the entries of a git generator. With [`Wildcard::Name`], returns directories.
    fn matches(&self, entries: &[Value], root: &Path, wildcard: Wildcard) -> Result<BTreeSet<PathBuf>> {
        let (mut found, mut excluded) = (BTreeSet::new(), Vec::new());
        for entry in entries {
            let text = entry["path"].as_str().unwrap_or_default().replace("**", "*");
            let pattern = Pattern::new(&text, wildcard).map_err(Error::msg)?;
            if entry["exclude"] == true {
                excluded.push(pattern);
                continue;
            }
            for file in pattern.candidates(root, &self.request.boundary).map_err(Error::msg)? {
                let is_listed = |path: &&Path| match wildcard {
                    Wildcard::Path => *path == file,
                    // Skip a directory without manifests, because it deploys nothing. It would also look new in every
                    // comparison with an old git revision, because Squall does not export it from that revision.
                    Wildcard::Name => *path != file && is_visible(path) && appearance::has_manifest_extension(&file),
                };
                found.extend(file.ancestors().filter(is_listed).filter(|it| pattern.matches(it)).map(Path::to_owned));
            }
        }
        found.retain(|path| !excluded.iter().any(|pattern| pattern.matches(path)));
        Ok(found)
    }

    fn path_parameters(&self, prefix: &str, directory: &Path, file: Option<&str>) -> Value {
        let path = directory.to_str().filter(|path| !path.is_empty()).unwrap_or(".");
        let segments: Vec<&str> = path.split('/').collect();
        let mut names = json!({});
        for (key, name) in [("basename", segments.last().copied()), ("filename", file)] {
            merge(&mut names, &json!({key: name, format!("{key}Normalized"): name.map(normalize)}));
        }
        let parameters = if self.templates.is_go {
            merge(&mut names, &json!({"path": path, "segments": segments}));
            json!({"path": names})
        } else {
            let segments = segments.iter().enumerate().map(|(index, it)| (format!("path[{index}]"), (*it).to_owned()));
            let all = flatten(&json!({"path": names})).into_iter().chain(segments);
            all.chain([("path".to_owned(), path.to_owned())]).collect()
        };
        if prefix.is_empty() { parameters } else { self.row(&json!({prefix: parameters})) }
    }

    fn row(&self, parameters: &Value) -> Value {
        if self.templates.is_go { parameters.clone() } else { flatten(parameters).into_iter().collect() }
    }
}

fn is_visible(directory: &Path) -> bool {
    directory.file_name().is_some() && !directory.iter().any(|name| name.as_encoded_bytes().starts_with(b"."))
}

/// Turns a text into a DNS name.
fn normalize(name: &str) -> String {
    let valid = name.to_lowercase().replace(|c: char| !c.is_ascii_alphanumeric() && c != '.', "-");
    format!("{valid:.253}").trim_matches(['-', '.']).to_owned()
}
