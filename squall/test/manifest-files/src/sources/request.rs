//! The input and the result of [`discover`](super::discover), which finds the [`Target`]s to test. A target is a set of
//! objects that are deployed together.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::ignores::Exclusions;
use super::paths;
use super::workspace::Workspace;
use crate::base::Base;
use crate::boundary::Boundary;
use crate::deploy_tool::DeployTool;
use crate::files::FileUses;
use crate::operators::Operator;
pub use crate::target::HelmOptions;
use crate::target::{DEFAULT_NAMESPACE, Document, Skipped, Target};

/// Where to look for manifests, and how to render them.
#[derive(Debug, Clone, Default)]
pub struct Request {
    /// Files, directories and packaged charts. `-` is standard input.
    pub paths: Vec<PathBuf>,
    /// Whether to treat `paths` as if a directory search had found them, rather than as if the user had named them.
    pub has_found_paths: bool,
    /// The namespace for Helm releases, and for objects that do not specify one.
    pub namespace: Option<String>,
    /// The command that prints the manifests. It runs in the first of `paths`, and that directory is not searched.
    pub command: Option<Command>,
    /// The options for every chart.
    pub helm: HelmOptions,
    /// The values of `${VAR}` placeholders.
    pub variables: BTreeMap<String, String>,
    /// What to leave out of directories, as patterns in the syntax of `.gitignore`.
    pub exclude: Vec<String>,
    /// The directory that `exclude` is relative to; `None` for the working directory of the process.
    pub working_directory: Option<PathBuf>,
    /// The paths to skip, because another request covers them.
    pub left_out: Vec<PathBuf>,
    /// The absolute paths of the other version of the manifests, when two versions are compared. The search skips them.
    pub other_version: Vec<PathBuf>,
    /// A word that is added to the names of the targets.
    pub label: Option<String>,
    /// The deploy tool; `None` to infer it.
    pub tool: Option<DeployTool>,
    /// The files and servers that may be accessed while the manifests are read and rendered.
    pub boundary: Boundary,
    /// Whether `.gitignore` files are disregarded, because git tracks every file below the paths.
    pub is_tracked: bool,
    /// Whether unchanged targets are tested too. This is true if the change under test adds this request to
    /// `squall.yaml`, or if the user names the old version of a chart.
    pub is_new: bool,
    /// Whether a chart that is given no values is also tested with each of its own values files, such as `values-prod.yaml`.
    pub finds_values: bool,
    /// The [environment](Target::environment) that the user has stated for these paths.
    pub environment: Option<String>,
    /// The settings that all requests of a test have in common.
    pub shared: Arc<SharedSettings>,
}

/// The settings that apply to all paths of a test.
#[derive(Debug, Clone, Default)]
pub struct SharedSettings {
    /// The names of the environments to test; empty for everything.
    pub environments: Vec<String>,
    /// The files and directories with further `CustomResourceDefinitions`.
    pub definitions: Vec<PathBuf>,
    /// What the user's operators create.
    pub operators: Vec<Operator>,
}

/// A shell command that prints manifests. It comes from the project file (`squall.yaml`).
#[derive(Debug, Clone)]
pub struct Command {
    /// The text for `sh`.
    pub script: String,
    /// The path of the project file.
    pub file: PathBuf,
}

/// The role of one version of the manifests in a test. The role decides how many times a chart is rendered.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Role {
    /// There is no other version. To test an upgrade, each chart is also rendered with higher version numbers.
    Only,
    /// The version under test. Fixes edit this version.
    New,
    /// The version that is replaced.
    Old,
}

/// What was found.
#[derive(Debug, Default)]
pub struct Discovery {
    /// The targets that can be tested, sorted by name.
    pub targets: Vec<Target>,
    /// The files, charts and overlays that may contain workloads but cannot be tested.
    pub skipped: Vec<Skipped>,
    /// What became of each file that looks like a manifest. When two versions are compared, this lists the changed
    /// files instead.
    pub files: FileUses,
    /// Every file that the targets were read from, and the directories in which commands ran.
    pub inputs: BTreeSet<PathBuf>,
    /// What the targets were compared with; `None` if there is only one version.
    pub base: Option<Base>,
    /// The Secrets of both versions, including those of the targets that need no test. It is empty if there is only one version.
    pub secrets: Vec<Document>,
    /// The temporary files that the targets refer to. The workspace must be kept until the test ends.
    pub workspace: Workspace,
}

impl Request {
    /// Returns the request that renders the chart of a target again, with the given options.
    pub(super) fn repeating(target: &Target, helm: HelmOptions) -> Self {
        Self { namespace: Some(target.namespace.clone()), helm, boundary: target.boundary.clone(), ..Self::default() }
    }

    /// Returns whether the absolute path `file` is within the request's paths or values files, and is not excluded.
    pub(super) fn covers(&self, file: &Path) -> bool {
        let is_searched = |root: &PathBuf| {
            let Ok(exclusions) = Exclusions::new(&self.exclude, self.working_directory.clone(), root) else {
                return true;
            };
            file.starts_with(root) && !file.ancestors().take_while(|it| it != root).any(|it| exclusions.matches(it))
        };
        self.paths.iter().chain(&self.helm.values).map(|path| paths::absolute(path)).any(|root| is_searched(&root))
    }

    /// Returns the namespace for objects that do not specify one.
    #[must_use]
    pub fn default_namespace(&self) -> &str {
        self.namespace.as_deref().filter(|name| !name.is_empty()).unwrap_or(DEFAULT_NAMESPACE)
    }
}

/// Fails if the YAML aliases of everything that was read for the requests exceed their limit together.
pub(super) fn check_aliases(requests: &[Request]) -> anyhow::Result<()> {
    requests.iter().try_for_each(|request| request.boundary.aliases.check())
}
