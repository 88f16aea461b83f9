//! The project file, `squall.yaml`: what to test, what is known about the apps and the cluster, and which findings to
//! ignore.

mod errors;
mod ignore;
mod template;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::{Context as _, anyhow, bail, ensure};
use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, de};
use squall_api::manifest;
use squall_api::pod_security::Standard;
use squall_manifest_files::boundary::{Boundary, PROJECT_FILE};
use squall_manifest_files::deploy_tool::DeployTool;
use squall_manifest_files::operators::Operator;
use squall_manifest_files::repository::Repository;
use squall_manifest_files::sources::{self, Command, HelmOptions, OldTree, Request};
use squall_manifest_model::{Assumptions, Availability, ClusterShape, Facts, Model, replace_cluster_block};

pub use self::ignore::Ignore;
pub use self::template::{WORKFLOW, coverage, template};
use crate::real_images::RealImages;
use crate::rule::Rule;

/// The name of the project file.
pub const FILE_NAME: &str = PROJECT_FILE;
/// The keys that only decide which findings fail a test.
const SEVERITY_KEYS: [&str; 3] = ["assumptions", "enforce", "ignore"];
const POD_SECURITY_PATTERN: &str = r"^(privileged|baseline|restricted)(:(latest|v1\.(0|[1-9][0-9]*)))?$";

/// The contents of a project file.
#[derive(Debug, Clone, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[schemars(title = "Squall project file", extend("type" = ["object", "null"]))]
pub struct Project {
    /// The directory of the file, relative to the working directory. All paths in the file are relative to it.
    #[serde(skip)]
    pub directory: PathBuf,
    /// The file as it is written.
    #[serde(skip)]
    written: serde_json::Value,
    /// What to test when no path is given.
    #[serde(default, deserialize_with = "or_default")]
    #[schemars(with = "Option<Vec<TargetEntry>>")]
    targets: Vec<TargetEntry>,
    /// The paths to exclude, in `.gitignore` syntax.
    #[serde(default, deserialize_with = "or_default")]
    #[schemars(with = "Option<Vec<String>>")]
    exclude: Vec<String>,
    /// Files and directories with the `CustomResourceDefinitions` that your clusters have, but the manifests do not.
    #[serde(default, deserialize_with = "or_default")]
    #[schemars(with = "Option<Vec<PathBuf>>")]
    crds: Vec<PathBuf>,
    /// The objects that your operators create for custom objects.
    #[serde(default, deserialize_with = "or_default")]
    #[schemars(with = "Option<Vec<Operator>>")]
    operators: Vec<Operator>,
    /// The Kubernetes version of the user's cluster.
    #[serde(default, deserialize_with = "read_version")]
    #[schemars(extend("type" = ["string", "number", "null"], "pattern" = r"^v*1\.[0-9]+(\..*)?$"))]
    pub kube_version: Option<String>,
    /// The nodes and the storage of the user's cluster.
    #[serde(default, deserialize_with = "or_default")]
    #[schemars(with = "Option<ClusterShape>")]
    pub cluster: ClusterShape,
    /// The Pod Security level of namespaces that the manifests do not label. Each key is a namespace, or `*` for all
    /// others.
    #[serde(default, deserialize_with = "or_default")]
    #[schemars(with = "Option<BTreeMap<String, String>>")]
    #[schemars(extend("additionalProperties" = {"type": "string", "pattern": POD_SECURITY_PATTERN}))]
    pub pod_security: BTreeMap<String, Standard>,
    /// The ingress controller or load balancer in front of every app.
    #[serde(default, deserialize_with = "or_default")]
    #[schemars(with = "Option<squall_edge::Settings>")]
    pub edge: squall_edge::Settings,
    /// The facts about each app, by workload name or `namespace/name`.
    #[serde(default, deserialize_with = "or_default")]
    #[schemars(with = "Option<BTreeMap<String, Facts>>")]
    pub apps: BTreeMap<String, Facts>,
    /// The real images to use: `true` to run all, a list of image patterns to run, or a mapping with `run`, `facts` and
    /// `sources`.
    #[serde(default, deserialize_with = "RealImages::read")]
    #[schemars(schema_with = "RealImages::schema")]
    pub real_images: RealImages,
    /// How much downtime each workload may have. The last entry that matches a workload applies to it.
    #[serde(default, deserialize_with = "or_default")]
    #[schemars(with = "Option<Vec<Availability>>")]
    pub availability: Vec<Availability>,
    /// What a finding counts as if it rests on an assumption.
    #[serde(default, deserialize_with = "or_default")]
    #[schemars(with = "Option<Assumptions>")]
    pub assumptions: Assumptions,
    /// The rules whose advice counts as an error.
    #[serde(default, deserialize_with = "or_default")]
    #[schemars(with = "Option<Vec<Rule>>")]
    pub enforce: Vec<Rule>,
    /// The findings to ignore.
    #[serde(default, deserialize_with = "or_default")]
    #[schemars(with = "Option<Vec<Ignore>>")]
    pub ignore: Vec<Ignore>,
}

/// A path, with the settings for rendering its contents.
#[derive(Debug, Clone, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
struct TargetEntry {
    /// A manifest file, a chart, a kustomization, or a directory to search.
    path: PathBuf,
    /// A shell command that prints the manifests. It runs in the directory `path`, and only with `--allow-commands`.
    command: Option<String>,
    /// A name that distinguishes this entry from other entries with the same path.
    name: Option<String>,
    /// The cluster that the manifests are deployed to. Targets of one environment can refer to each other's objects.
    environment: Option<String>,
    /// The namespace for Helm releases and for objects without a namespace.
    namespace: Option<String>,
    /// The release name for Helm charts.
    release: Option<String>,
    /// The values files for Helm charts.
    #[serde(default, deserialize_with = "or_default")]
    #[schemars(with = "Option<Vec<PathBuf>>")]
    values: Vec<PathBuf>,
    /// Values for Helm charts, such as `image.tag=v2`.
    #[serde(default, deserialize_with = "or_default")]
    #[schemars(with = "Option<Vec<String>>")]
    set: Vec<String>,
    /// Additional API versions to report to Helm charts.
    #[serde(default, deserialize_with = "or_default")]
    #[schemars(with = "Option<Vec<String>>")]
    api_versions: Vec<String>,
    /// The values of `${NAME}` placeholders in plain manifests, and the environment of a command or a helmfile.
    #[serde(default, deserialize_with = "or_default")]
    #[schemars(with = "Option<BTreeMap<String, String>>")]
    #[schemars(extend("additionalProperties" = {"type": ["string", "number", "boolean"]}))]
    variables: BTreeMap<String, String>,
    /// The tool that deploys the manifests; without it, the tool is inferred.
    deploy_tool: Option<DeployTool>,
    /// Whether the old version of the project file lacks this entry.
    #[serde(skip)]
    is_new: bool,
}

impl Project {
    /// Reads the closest project file in the working directory or above it, up to the root of the repository.
    ///
    /// # Errors
    /// If the file cannot be read, is invalid, or names a path or URL that `boundary` forbids.
    pub fn find(working_directory: &Path, boundary: &Boundary) -> anyhow::Result<Option<Self>> {
        let Some(directory) = locate(working_directory) else { return Ok(None) };
        let name = directory.join(FILE_NAME).display().to_string();
        let text = boundary.text(Path::new(&name)).with_context(|| format!("reading {name}"))?;
        let Some(project) = Self::parse(&text, &name)? else { return Ok(None) };
        let project = Self { directory, ..project };
        project.check_sources(boundary).context(name)?;
        Ok(Some(project))
    }

    /// Fails if the project file names a path or URL that `boundary` forbids.
    fn check_sources(&self, boundary: &Boundary) -> anyhow::Result<()> {
        for entry in &self.targets {
            let request = self.request(entry, &Request { boundary: boundary.clone(), ..Request::default() });
            request.paths.iter().try_for_each(|path| sources::check_source(path, boundary))?;
            request.helm.values_files().iter().try_for_each(|file| sources::check_values_source(file, &request))?;
        }
        for source in self.real_images.sources.iter().map(|source| self.resolve(&source.path)) {
            // The other files of an OCI layout need no check, because they are used only if they match their digests.
            for path in
                ["index.json", "manifest.json", "oci-layout"].map(|name| source.join(name)).iter().chain([&source])
            {
                boundary.check(path)?;
            }
        }
        Ok(())
    }

    /// Parses a project file. Returns `None` if the file is really a Kubernetes manifest or a Squall scenario.
    fn parse(text: &str, name: &str) -> anyhow::Result<Option<Self>> {
        let documents = manifest::documents(text);
        match documents.as_ref().map(|documents| documents.first()) {
            Ok(None) => Ok(Some(Self::default())),
            Ok(Some(first)) if first.get("apiVersion").or(first.get("arms")).is_some() => Ok(None),
            _ => {
                let project: Self = errors::read(text, name).map_err(|error| anyhow!(error))?;
                // Reject a repeated `availability`. Users paste that key from the report, and a second copy would
                // silently replace the first. If any other key is repeated, the last value wins, as in kubectl.
                let repeated = manifest::duplicate_keys(text).into_iter().find(|it| it.contains("\"availability\""));
                if let Some(repeated) = repeated {
                    bail!("{name}: {repeated}; put all entries in one list");
                }
                project.cluster.validate().map_err(|problem| anyhow!("{name}: {problem}"))?;
                Ok(Some(Self { written: documents.into_iter().flatten().next().unwrap_or_default(), ..project }))
            }
        }
    }

    /// Reads the old version of the project file. If the old revision has no such file, the result is an empty project.
    ///
    /// # Errors
    /// If the old project file is invalid, or names a path or URL that `tree.boundary` forbids.
    pub fn read_old(&self, tree: &OldTree) -> anyhow::Result<Self> {
        let Some(file) = tree.to_old(&self.resolve(FILE_NAME.as_ref())) else { return Ok(self.clone()) };
        let name = tree.describe(&file.to_string_lossy());
        let text = match file.is_file() {
            true => tree.boundary.text(&file).with_context(|| format!("reading {name}"))?,
            false if tree.is_revision() => String::new(),
            false => return Ok(self.clone()),
        };
        let old = Self { directory: self.directory.clone(), ..Self::parse(&text, &name)?.unwrap_or_default() };
        old.check_sources(&tree.boundary).context(name)?;
        Ok(old)
    }

    /// Returns the keys that differ from `old`, except those that only select targets or findings.
    #[must_use]
    pub fn changed_settings<'a>(&'a self, old: &'a Self) -> BTreeSet<&'a str> {
        let keys =
            [self, old].into_iter().filter_map(|it| it.written.as_object()).flatten().map(|(key, _)| key.as_str());
        keys.filter(|key| {
            !matches!(*key, "targets" | "exclude")
                && !SEVERITY_KEYS.contains(key)
                && self.written[key] != old.written[key]
        })
        .collect()
    }

    /// Whether a setting that decides what is an error differs from `old`.
    #[must_use]
    pub fn judges_differently(&self, old: &Self) -> bool {
        !self.changed_settings(old).is_empty() || SEVERITY_KEYS.iter().any(|key| self.written[key] != old.written[key])
    }

    /// Returns the project for rendering the old manifests. Also sets `is_new` on the `targets` entries that `old`
    /// lacks.
    ///
    /// If both project files have an entry, the old manifests are rendered with its old settings. An added entry is
    /// used for both versions, because adding an entry changes only the test, not the deployment.
    ///
    /// A removed entry stays in the returned project if its path was deleted too. Otherwise the second result lists the
    /// entry, by path and name.
    #[must_use]
    pub fn pair_with(&mut self, old: &Self) -> (Self, Vec<String>) {
        let mut old = old.targets.clone();
        let mut take = |entry: &TargetEntry, is_match: &dyn Fn(&TargetEntry) -> bool| {
            let is_same = |other: &TargetEntry| other.path == entry.path && other.name == entry.name && is_match(other);
            old.iter().position(is_same).map(|index| old.remove(index))
        };
        // Two entries for one path may differ only in their values files. So first pair the old and new entries whose
        // values files match.
        let exact: Vec<_> = self.targets.iter().map(|entry| take(entry, &|old| old.values == entry.values)).collect();
        let mut targets = Vec::new();
        for (entry, exact) in self.targets.iter_mut().zip(exact) {
            let earlier = exact.or_else(|| take(entry, &|_| true));
            targets.push(earlier.clone().unwrap_or_else(|| entry.clone()));
            entry.is_new = earlier.is_none();
        }
        let (dropped, removed): (Vec<_>, Vec<_>) =
            old.into_iter().partition(|entry| self.resolve(&entry.path).exists());
        if !targets.is_empty() {
            targets.extend(removed);
        }
        let describe = |entry: TargetEntry| {
            format!("{}{}", entry.path.display(), entry.name.map(|name| format!(" ({name})")).unwrap_or_default())
        };
        (Self { targets, ..self.clone() }, dropped.into_iter().map(describe).collect())
    }

    /// Returns a [`Request`] for each selected entry under `targets`. If `request` has paths, they replace the paths in
    /// the project file. The options of `request` override the options in the project file.
    #[must_use]
    pub fn requests(&self, request: &Request, repository: &Repository) -> Vec<Request> {
        let key = |path: &Path| repository.relative(&path.to_string_lossy());
        let named: Vec<String> = request.paths.iter().map(|path| key(path)).collect();
        let default = [TargetEntry { path: ".".into(), ..TargetEntry::default() }];
        let entries = if self.targets.is_empty() && named.is_empty() { &default } else { self.targets.as_slice() };
        let is_selected = |entry: &&TargetEntry| {
            let path = key(&self.resolve(&entry.path));
            named.is_empty()
                || named
                    .iter()
                    .any(|name| (name == "." && !path.starts_with('/')) || Path::new(&path).starts_with(name))
        };
        let selected: Vec<&TargetEntry> = entries.iter().filter(is_selected).collect();
        let configured: BTreeSet<String> = selected.iter().map(|entry| key(&self.resolve(&entry.path))).collect();
        let unconfigured: Vec<PathBuf> =
            request.paths.iter().filter(|path| !configured.contains(&key(path))).cloned().collect();
        let mut requests: Vec<Request> = selected.iter().map(|entry| self.request(entry, request)).collect();
        if !unconfigured.is_empty() {
            requests.push(Request { paths: unconfigured, ..self.request(&TargetEntry::default(), request) });
        }
        // A path that has its own entry is tested only with that entry's settings.
        for request in &mut requests {
            let own: Vec<String> = request.paths.iter().map(|path| key(path)).collect();
            let is_deeper = |other: &String| other != "." && own.iter().all(|own| !Path::new(own).starts_with(other));
            let paths = selected.iter().map(|entry| self.resolve(&entry.path));
            request.left_out = paths.filter(|path| is_deeper(&key(path))).collect();
        }
        requests
    }

    /// Lists the project file's workloads, namespaces and labels that appear in none of the `models`. They are probably
    /// misspelled.
    #[must_use]
    pub fn unknown_names(&self, models: &[Model]) -> Vec<String> {
        let known = BTreeSet::from_iter(models.iter().flat_map(|model| {
            model
                .objects
                .iter()
                .flat_map(|object| sources::migration::project_names(&model.target, &object.namespace, &object.name))
        }));
        let names = self.apps.keys().chain(self.ignore.iter().filter_map(|entry| entry.workload.as_ref()));
        let names = names.chain(self.availability.iter().flat_map(|entry| entry.workloads.iter().flatten()));
        let mut unknown = Vec::from_iter(names.filter(|it| !known.contains(*it)).map(|it| format!("workload {it}")));
        let workloads = Vec::from_iter(models.iter().flat_map(|model| &model.workloads));
        unknown.extend(self.availability.iter().flat_map(|entry| entry.unknown_selectors(&workloads)));
        unknown
    }

    fn resolve(&self, path: &Path) -> PathBuf {
        self.directory.join(path)
    }

    fn request(&self, entry: &TargetEntry, flags: &Request) -> Request {
        let values = entry.values.iter().map(|file| self.resolve(file));
        let mut shared = (*flags.shared).clone();
        shared.definitions.extend(self.crds.iter().map(|path| self.resolve(path)));
        shared.operators.clone_from(&self.operators);
        Request {
            shared: Arc::new(shared),
            environment: entry.environment.clone(),
            finds_values: flags.finds_values && entry.name.is_none() && entry.environment.is_none(),
            paths: vec![self.resolve(&entry.path)],
            namespace: flags.namespace.clone().or_else(|| entry.namespace.clone()),
            helm: HelmOptions {
                values: values.chain(flags.helm.values.clone()).collect(),
                set: [entry.set.clone(), flags.helm.set.clone()].concat(),
                release: flags.helm.release.clone().or_else(|| entry.release.clone()),
                kube_version: flags.helm.kube_version.clone().or_else(|| self.kube_version.clone()),
                api_versions: [entry.api_versions.clone(), flags.helm.api_versions.clone()].concat(),
                ..HelmOptions::default()
            },
            variables: entry.variables.clone().into_iter().chain(flags.variables.clone()).collect(),
            exclude: [self.exclude.clone(), flags.exclude.clone()].concat(),
            command: entry.command.clone().map(|script| Command { script, file: self.resolve(FILE_NAME.as_ref()) }),
            label: entry.name.clone(),
            is_new: entry.is_new,
            tool: flags.tool.or(entry.deploy_tool),
            ..flags.clone()
        }
    }
}

/// Returns the closest directory with a project file, relative to the working directory. The search ends at the root of
/// the repository.
#[must_use]
pub fn locate(working_directory: &Path) -> Option<PathBuf> {
    let mut relative = PathBuf::new();
    for directory in working_directory.ancestors() {
        if directory.join(FILE_NAME).is_file() {
            return Some(relative);
        }
        if directory.join(".git").exists() {
            break;
        }
        relative.push("..");
    }
    None
}

/// Replaces the `cluster` block in the `text` of a project file. `name` is the file name for error messages. An
/// existing `autoscaled: true` is kept, because Squall cannot always detect an autoscaler.
///
/// # Errors
/// If the result would not be a valid project file, or if any key other than `cluster` would change.
pub fn with_cluster(text: &str, name: &str, mut cluster: ClusterShape) -> anyhow::Result<String> {
    let keys = |text: &str| {
        let first = manifest::documents(text).ok()?.into_iter().next();
        first.map_or_else(|| Some(serde_json::Map::new()), |first| first.as_object().cloned())
    };
    let mut old = keys(text).with_context(|| format!("updating {name}: it is not a YAML mapping"))?;
    cluster.autoscaled |= old.remove("cluster").is_some_and(|block| block["autoscaled"] == true);
    let updated = replace_cluster_block(text, &cluster);
    let is_intact = keys(&updated).is_some_and(|mut new| new.remove("cluster").is_some() && new == old);
    ensure!(is_intact, "updating {name}: the other keys would change; start each top-level key on a line of its own");
    Project::parse(&updated, name)?.with_context(|| format!("updating {name}: it is not a project file"))?;
    Ok(updated)
}

/// Deserializes a value, and returns the default if the YAML key has no value.
fn or_default<'de, D: Deserializer<'de>, T: Deserialize<'de> + Default>(deserializer: D) -> Result<T, D::Error> {
    Ok(Option::deserialize(deserializer)?.unwrap_or_default())
}

fn read_version<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<String>, D::Error> {
    let version = Option::<String>::deserialize(deserializer)?;
    version.as_deref().map(minor_version).transpose().map_err(de::Error::custom)?;
    Ok(version)
}

/// Returns the minor number of a Kubernetes version, for example 31 for `v1.31.2`.
///
/// # Errors
/// If the text is not such a version.
pub fn minor_version(version: &str) -> Result<u32, String> {
    let minor =
        version.trim_start_matches('v').strip_prefix("1.").and_then(|rest| rest.split('.').next()?.parse().ok());
    minor.ok_or_else(|| format!("{version:?} is not a Kubernetes version like 1.31"))
}
