//! Chooses the kustomizations to test. Squall assumes that a kustomization is deployed if no other one includes it.

use std::collections::{HashMap, HashSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use parking_lot::Mutex;

use super::copy::Inputs;
use super::file::Kustomization;
use super::remote::Remote;
use crate::boundary::{self, Boundary};
use crate::customization::Customization;
use crate::files::{FileUse, FileUses};
use crate::sources::entry::Entry;
use crate::sources::helm::RemoteChart;
use crate::sources::{paths, workload};
use crate::target::{Document, Skipped};

/// The kustomizations that were found, and all kustomizations that they include. The key is the canonical path of the
/// directory.
#[derive(Debug, Default)]
pub struct Graph(HashMap<PathBuf, Kustomization>);

/// A kustomization to test.
#[derive(Debug, Clone)]
pub struct Overlay {
    /// The normalized path of its directory.
    pub path: PathBuf,
    /// Whether the user named it.
    pub is_named: bool,
    /// The canonical path of its directory.
    pub real: PathBuf,
    pub(super) graph: Arc<Graph>,
}

/// Reads the kustomizations that Flux and Argo CD apply. One that several owners apply alike is read once.
#[derive(Default)]
pub struct Overlays(Mutex<HashMap<String, Overlay>>);

/// The result of [`select`].
#[derive(Debug, Default)]
pub struct Selection {
    /// The kustomizations to test.
    pub overlays: Vec<Overlay>,
    /// The kustomizations that cannot be tested: unrendered templates, and unused components with workloads.
    pub skipped: Vec<Skipped>,
    /// Why the files of each unused kustomization are not tested. A kustomization is unused if it is neither tested nor
    /// included by a tested one.
    pub files: FileUses,
    inputs: HashSet<PathBuf>,
    inputs_of_named: HashSet<PathBuf>,
    disabled: HashSet<PathBuf>,
}

impl Overlays {
    /// Returns the kustomization in a directory, with the settings of Flux or Argo CD.
    pub fn get(&self, path: &Path, customization: Customization, boundary: &Boundary) -> Overlay {
        let key = format!("{:?}", (path, &customization, Vec::from_iter(boundary.paths())));
        let read = || {
            let graph = Graph::read_with(path, (!customization.is_empty()).then(|| Arc::new(customization)), boundary);
            Overlay { path: path.to_owned(), is_named: false, real: boundary::resolve(path), graph: Arc::new(graph) }
        };
        self.0.lock().entry(key).or_insert_with(read).clone()
    }
}

impl Overlay {
    /// Returns the canonical paths of the overlay's directory and of all directories that it includes.
    pub fn directories(&self) -> impl Iterator<Item = &PathBuf> {
        self.included().into_iter().flat_map(|it| &it.directories).map(|it| &it.real).chain([&self.real])
    }

    /// Returns the kustomization and all kustomizations that it includes.
    pub(super) fn included(&self) -> Vec<&Kustomization> {
        self.graph.visit([self.real.as_path()], &mut HashSet::new())
    }

    /// Returns everything that the kustomization is built from.
    pub fn inputs(&self, boundary: &Boundary) -> Inputs {
        Inputs::new(&self.real, &self.included(), boundary)
    }

    /// Returns the kustomization files, and the files that they list.
    pub fn listed_files(&self) -> impl Iterator<Item = &PathBuf> {
        self.included().into_iter().flat_map(|it| it.inputs.iter().chain([&it.file]))
    }

    /// Returns the objects in the resource files. They have only a kind, a name and a namespace.
    pub fn objects(&self) -> impl Iterator<Item = &Document> {
        self.included().into_iter().flat_map(|it| &it.objects)
    }

    /// Returns the canonical paths of the charts that `helmCharts` takes from the repository.
    pub fn local_charts(&self) -> impl Iterator<Item = &PathBuf> {
        self.included().into_iter().flat_map(|it| &it.local_charts)
    }

    /// Returns the charts that `helmCharts` downloads.
    pub fn remote_charts(&self) -> impl Iterator<Item = &RemoteChart> {
        self.included().into_iter().flat_map(|it| &it.remote_charts)
    }

    /// Returns the remote resources.
    pub fn remotes(&self) -> impl Iterator<Item = Remote> {
        self.included().into_iter().flat_map(|it| &it.remotes).filter_map(|entry| Remote::parse(entry))
    }
}

impl Selection {
    /// Returns whether a file is the input of a kustomization. Such a file is not a plain manifest. If the user named
    /// the file, only the kustomizations that the user named, and those that they include, are considered.
    pub fn uses(&self, file: &Entry) -> bool {
        if file.is_named { &self.inputs_of_named } else { &self.inputs }.contains(&file.real)
    }

    /// Returns whether a file's entry is commented out in a kustomization. Always false for a file that the user named.
    pub fn disables(&self, file: &Entry) -> bool {
        !file.is_named && self.disabled.contains(&file.real)
    }
}

/// Chooses the kustomizations to test. `found` lists the directories with a kustomization file.
pub fn select(found: &[Entry], boundary: &Boundary) -> Selection {
    let graph = Arc::new(Graph::read(found.iter().rev().cloned().collect(), boundary));
    let disabled = graph.disabled();
    let is_disabled = |entry: &Entry| !entry.is_named && entry.real.ancestors().any(|it| disabled.contains(it));
    // A component takes effect only when another kustomization includes it.
    let is_deployable = |entry: &&Entry| {
        !is_disabled(entry)
            && graph.get(&entry.real).is_some_and(|it| it.text("kind") != "Component" && !it.is_template)
    };
    let deployable = || found.iter().filter(is_deployable);
    let children = deployable().filter_map(|entry| graph.get(&entry.real)).flat_map(|it| &it.directories);
    let mut included = HashSet::new();
    graph.visit(children.map(|child| child.real.as_path()), &mut included);

    let is_root = |entry: &&Entry| entry.is_named || is_deployable(entry) && !included.contains(entry.real.as_path());
    let mut roots: Vec<&Entry> = found.iter().filter(is_root).collect();
    let mut covered = HashSet::new();
    graph.visit(roots.iter().map(|root| root.real.as_path()), &mut covered);
    // If kustomizations include each other, none of them has been chosen yet. Build one, so that kustomize reports the
    // cycle.
    for entry in deployable() {
        if !graph.visit([entry.real.as_path()], &mut covered).is_empty() {
            roots.push(entry);
        }
    }

    let uncovered = found.iter().filter(|entry| !covered.contains(entry.real.as_path()));
    let (mut unused, mut files) = (Vec::new(), FileUses::default());
    for (entry, kustomization) in uncovered.filter_map(|entry| Some((entry, graph.get(&entry.real)?))) {
        let skipped = skipped(entry, kustomization).filter(|_| !is_disabled(entry));
        let usage = match &skipped {
            Some(skipped) => FileUse::Skipped(skipped.reason.clone()),
            None if is_disabled(entry) => FileUse::LeftOut("a kustomization has its directory commented out"),
            None => FileUse::NoEffect("it belongs to a component that no kustomization includes"),
        };
        kustomization.inputs.iter().chain([&kustomization.file]).for_each(|file| files.record(file, usage.clone()));
        unused.extend(skipped);
    }
    let named = found.iter().filter(|entry| entry.is_named).map(|entry| entry.real.as_path());
    let overlay = |root: &Entry| Overlay {
        path: root.path.clone(),
        is_named: root.is_named,
        real: root.real.clone(),
        graph: Arc::clone(&graph),
    };
    Selection {
        overlays: roots.into_iter().map(overlay).collect(),
        skipped: unused,
        files,
        inputs: graph.0.values().flat_map(|it| it.inputs.iter().cloned()).collect(),
        disabled,
        inputs_of_named: graph.visit(named, &mut HashSet::new()).iter().flat_map(|it| it.inputs.clone()).collect(),
    }
}

fn skipped(entry: &Entry, kustomization: &Kustomization) -> Option<Skipped> {
    let reason = if kustomization.is_template {
        "it is an unrendered template; render it and test the result"
    } else if kustomization.objects.iter().any(workload::is_workload) {
        "it is a component that no kustomization includes; test an overlay that includes it"
    } else {
        return None;
    };
    Some(Skipped {
        what: format!("kustomization {}", entry.path.display()),
        location: paths::first_line(&kustomization.file),
        reason: reason.to_owned(),
    })
}

impl Graph {
    /// Reads the kustomizations in `pending`, and all kustomizations that they include. The last entry is read first.
    pub fn read(mut pending: Vec<Entry>, boundary: &Boundary) -> Self {
        let mut graph = Self::default();
        while let Some(Entry { path, real, .. }) = pending.pop() {
            if !graph.0.contains_key(&real)
                && let Some(kustomization) = Kustomization::read(&path, None, boundary)
            {
                pending.extend(kustomization.directories.iter().cloned());
                graph.0.insert(real, kustomization);
            }
        }
        graph
    }

    /// Reads one kustomization with the settings of Flux or Argo CD, and all kustomizations that it includes.
    pub fn read_with(directory: &Path, customization: Option<Arc<Customization>>, boundary: &Boundary) -> Self {
        let Some(root) = Kustomization::read(directory, customization, boundary) else { return Self::default() };
        let mut graph = Self::read(root.directories.clone(), boundary);
        graph.0.insert(boundary::resolve(directory), root);
        graph
    }

    /// Returns the files and directories whose entries are commented out in a kustomization.
    fn disabled(&self) -> HashSet<PathBuf> {
        self.0.iter().flat_map(|(own, it)| it.disabled.iter().filter(move |path| *path != own)).cloned().collect()
    }

    /// Returns the kustomization in a directory.
    pub fn get(&self, real: &Path) -> Option<&Kustomization> {
        self.0.get(real)
    }

    /// Returns the kustomizations in `starts` and all kustomizations that they include. Skips the directories that are
    /// already in `visited`.
    pub fn visit<'a>(
        &'a self,
        starts: impl IntoIterator<Item = &'a Path>,
        visited: &mut HashSet<&'a Path>,
    ) -> Vec<&'a Kustomization> {
        let mut pending: Vec<&Path> = starts.into_iter().collect();
        let mut reached = Vec::new();
        while let Some(real) = pending.pop() {
            if let Some(kustomization) = self.get(real).filter(|_| visited.insert(real)) {
                pending.extend(kustomization.directories.iter().map(|directory| directory.real.as_path()));
                reached.push(kustomization);
            }
        }
        reached
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sources::tests::{Tree, deployment};
    use crate::sources::walk;

    #[test]
    fn overlays_are_selected_and_their_inputs_are_not_plain_manifests() {
        let web = deployment("web");
        let tree = Tree::new(&[
            ("base/kustomization.yaml", "resources:\n- web.yaml\n # - ./off.yaml # later\n# - paused/\n# - ../dev\n"),
            ("base/paused/kustomization.yaml", "resources: [app]"),
            ("base/paused/app/kustomization.yaml", "resources: [web.yaml]"),
            ("base/paused/app/web.yaml", &web),
            ("base/off.yaml", &web),
            ("base/web.yaml", &web),
            ("base/unlisted.yaml", &web),
            ("dev/kustomization.yaml", "resources: [../base]\npatches: [{path: more.yaml}]"),
            ("dev/more.yaml", &web),
            ("prod/kustomization.yml", "bases: [../base]\nconfigMapGenerator: [{name: a, files: [key=a.json]}]"),
            ("prod/a.json", "{}"),
            ("extra/kustomization.yaml", "kind: Component\nresources: [web.yaml]"),
            ("extra/web.yaml", &web),
            ("loop/a/kustomization.yaml", "resources: [../b]"),
            ("loop/b/kustomization.yaml", "resources: [../a]"),
        ]);
        for (paths, expected) in [
            (vec![""], vec!["dev", "prod", "loop/a"]),
            (vec!["", "base"], vec!["base", "dev", "prod", "loop/a"]),
            (vec!["", "base/paused"], vec!["base/paused", "dev", "prod", "loop/a"]),
        ] {
            let found = walk::walk(&tree.request(&paths), &HashSet::new()).unwrap();
            let selection = select(&found.kustomizations, &tree.boundary());
            let overlays: Vec<_> = selection.overlays.iter().map(|it| tree.short(it.path.display())).collect();
            assert_eq!(overlays, expected);
            let paused = selection.files.of(&tree.path("base/paused/app/web.yaml"));
            assert_eq!(matches!(paused, Some(FileUse::LeftOut(_))), !paths.contains(&"base/paused"));
            let plain = found.files.iter().filter(|file| !selection.uses(file) && !selection.disables(file));
            assert_eq!(plain.map(|file| tree.short(file.path.display())).collect::<Vec<_>>(), ["base/unlisted.yaml"]);
            assert_eq!(
                selection.skipped.iter().map(|it| tree.short(&it.what)).collect::<Vec<_>>(),
                ["kustomization extra"]
            );
        }
    }
}
