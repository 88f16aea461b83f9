//! Builds a kustomization in a temporary copy. The copy has only the files that the [`Boundary`] permits.
//!
//! kustomize reads only the files below a kustomization's directory, and the directories that a kustomization lists.
//! Squall writes each kustomization file from its parsed form instead of copying it, so that kustomize sees only the
//! entries that Squall has checked.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Read;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::{fs, io};

use ring::digest::{Context, SHA256};
use serde_json::Value;
use squall_api::manifest::{self, Footprint};
use squall_objects::escape::shell_word;

use super::file::{FILE_NAMES, Kustomization, is_override};
use crate::boundary::{self, Boundary, Outside};
use crate::sources::tool::{Invocation, KUSTOMIZE_COMMANDS, Network, Outcome};
use crate::sources::workspace::Workspace;
use crate::sources::{background, paths, patterns};

/// Plugins may read files that no kustomization lists. Such a file is not copied if it exceeds this size.
const MAX_UNLISTED_BYTES: u64 = 4 << 20;
/// The maximum number of files and directories that are searched for the inputs of plugins.
const MAX_UNLISTED_ENTRIES: usize = 20_000;
/// A git setting that makes every `file://` URL fail. It also covers the URLs inside a remote base.
const NO_LOCAL_REPOSITORIES: &str = "'url.refused://.insteadOf=file://'";

/// Everything that a kustomization is built from. All paths are canonical.
#[derive(Debug, Clone, Default)]
pub struct Inputs {
    pub(super) directory: PathBuf,
    pub(super) boundary: Boundary,
    /// The content of each kustomization file.
    pub(super) kustomizations: BTreeMap<PathBuf, Value>,
    directories: BTreeSet<PathBuf>,
    /// All files, including the kustomization files.
    pub files: BTreeSet<PathBuf>,
    /// Where each symbolic link leads.
    pub links: BTreeMap<PathBuf, PathBuf>,
    pub(super) remotes: Vec<String>,
    pub(super) refused: Vec<Outside>,
    /// The files that are added, or whose content is replaced.
    pub(super) texts: BTreeMap<PathBuf, String>,
    /// The further places to which files are copied, each with its file.
    pub(super) imports: BTreeMap<PathBuf, PathBuf>,
    /// What each kustomization consists of, by its directory.
    pub(super) outlines: BTreeMap<PathBuf, Outline>,
}

/// What one kustomization consists of.
#[derive(Debug, Clone, Default)]
pub struct Outline {
    /// The directories that it includes.
    pub bases: Vec<PathBuf>,
    /// The kind and the name of each object in its own files.
    pub objects: Vec<[String; 2]>,
    /// The files with its downloaded and rendered objects.
    pub added_files: Vec<PathBuf>,
    /// Whether a part of it cannot be rendered.
    pub is_partial: bool,
}

impl Inputs {
    /// Collects the inputs of the kustomization in `directory`, and of the kustomizations in `included`.
    pub fn new(directory: &Path, included: &[&Kustomization], boundary: &Boundary) -> Self {
        let mut inputs = Self { directory: directory.to_owned(), boundary: boundary.clone(), ..Self::default() };
        inputs.directories.insert(directory.to_owned());
        for kustomization in included {
            if let Ok(file) = boundary.check(&kustomization.file) {
                inputs.files.insert(file.clone());
                let outline = inputs.outline(&file.with_file_name(""));
                outline.bases.extend(kustomization.directories.iter().map(|child| child.real.clone()));
                outline.objects.extend(
                    kustomization
                        .objects
                        .iter()
                        .filter(|it| !is_override(&it.json))
                        .map(|it| [it.kind(), it.name()].map(Into::into)),
                );
                inputs.kustomizations.insert(file, kustomization.json.clone());
            }
            inputs.directories.extend(kustomization.directories.iter().map(|child| child.real.clone()));
            inputs.files.extend(kustomization.inputs.iter().cloned());
            inputs.links.extend(kustomization.links.clone());
            inputs.remotes.extend(kustomization.remotes.iter().cloned());
            inputs.refused.extend(kustomization.refused.iter().cloned());
            if kustomization.has_plugins {
                inputs.add_files_below(&boundary::resolve(&kustomization.file.with_file_name(".")));
            }
        }
        inputs
    }

    /// Adds the inputs of a remote base.
    pub(super) fn merge(&mut self, base: Self) {
        self.kustomizations.extend(base.kustomizations);
        self.directories.extend(base.directories);
        self.files.extend(base.files);
        self.remotes.extend(base.remotes);
        self.outlines.extend(base.outlines);
    }

    pub(super) fn outline(&mut self, directory: &Path) -> &mut Outline {
        self.outlines.entry(directory.to_owned()).or_default()
    }

    /// Replaces the contents of files, by canonical path.
    pub(super) fn edit(&mut self, texts: BTreeMap<PathBuf, String>) -> anyhow::Result<()> {
        for (file, text) in texts {
            match self.kustomizations.get_mut(&file) {
                Some(json) => {
                    *json =
                        manifest::documents(&text).map_err(anyhow::Error::msg)?.into_iter().next().unwrap_or_default();
                }
                None => drop(self.texts.insert(file, text)),
            }
        }
        Ok(())
    }

    /// Returns the text of a patch that the kustomization in `directory` lists, inline or by its path.
    pub(super) fn patch_text(&self, entry: &Value, directory: &Path) -> String {
        let written = [entry, &entry["path"], &entry["patch"]].into_iter().find_map(Value::as_str).unwrap_or_default();
        let file = boundary::clean(&directory.join(written));
        let stored = || squall_client::files::text(self.files.get(self.links.get(&file).unwrap_or(&file))?).ok();
        self.texts.get(&file).cloned().or_else(stored).unwrap_or_else(|| written.to_owned())
    }

    fn add_files_below(&mut self, directory: &Path) {
        for entry in patterns::walk(directory, &self.boundary).flatten().take(MAX_UNLISTED_ENTRIES) {
            let real = boundary::resolve(entry.path());
            if real.metadata().is_ok_and(|file| file.is_file() && file.len() <= MAX_UNLISTED_BYTES) {
                self.links.extend(entry.path_is_symlink().then(|| (entry.path().to_owned(), real.clone())));
                self.files.insert(real);
            }
        }
    }

    /// Returns the reason not to run kustomize; `None` if running it is safe.
    fn obstacle(&self) -> Option<String> {
        let outside = |path: &Path| Outside { path: paths::shorten(path) }.to_string();
        let of_remote = |remote: &String| match local_repository(remote) {
            _ if self.boundary.is_offline => {
                Some(format!("the remote resource {remote} is not fetched, because --offline is set"))
            }
            // kustomize passes the revision to git. With a leading dash, the revision would act as a git option.
            _ if remote.contains("=-") || remote.to_lowercase().contains("=%2d") => {
                Some(format!("the revision of the remote resource {} starts with a dash", shell_word(remote)))
            }
            Some(path) if remote.contains('%') || !self.boundary.permits(&path) => Some(outside(&path)),
            _ => None,
        };
        self.refused.first().map(|it| outside(&it.path)).or_else(|| self.remotes.iter().find_map(of_remote))
    }

    /// Runs kustomize, unless it has already built the same input. Several owners may apply one directory, and most trial
    /// edits leave most overlays as they are.
    pub(super) async fn build(&self) -> anyhow::Result<Outcome> {
        if let Some(obstacle) = self.obstacle() {
            return Ok(Outcome::Aborted(obstacle));
        }
        let inputs = self.clone();
        let hash = match background::run(move || inputs.hash()).await? {
            Ok(hash) => hash,
            Err(error) => return Ok(Outcome::Aborted(format!("its files cannot be read: {error}"))),
        };
        self.boundary.builds.get_or_run(hash, self.run_kustomize()).await
    }

    /// Hashes all that kustomize gets to see.
    fn hash(&self) -> io::Result<Vec<u8>> {
        let Self { directory, kustomizations, directories, files, links, remotes, texts, imports, .. } = self;
        let layout = (directory, kustomizations, directories, files, links, remotes, texts, imports);
        let mut context = Context::new(&SHA256);
        context.update(format!("{layout:?}").as_bytes());
        let mut buffer = vec![0; 64 << 10];
        for path in files.iter().filter(|it| !kustomizations.contains_key(*it) && !texts.contains_key(*it)) {
            let mut file = fs::File::open(path)?;
            context.update(&file.metadata()?.len().to_le_bytes());
            while let length @ 1.. = file.read(&mut buffer)? {
                context.update(&buffer[..length]);
            }
        }
        Ok(context.finish().as_ref().to_vec())
    }

    async fn run_kustomize(&self) -> anyhow::Result<Outcome> {
        let inputs = self.clone();
        if let Err(problem) = background::run(move || inputs.check_aliases()).await? {
            return Ok(Outcome::Failed(problem));
        }
        let workspace = Workspace::default();
        let root = workspace.directory()?;
        let (inputs, destination) = (self.clone(), root.clone());
        if let Err(error) = background::run(move || inputs.copy_to(&destination)).await? {
            return Ok(Outcome::Aborted(format!("its files cannot be copied: {error:#}")));
        }
        for (tool, subcommand) in KUSTOMIZE_COMMANDS {
            let mut command = Invocation::new(tool, Network::unless_offline(self.boundary.is_offline))
                .arg(subcommand)
                .arg(below(&root, &self.directory))
                // If kustomize is killed, it leaves its clones behind. Put them in the workspace, which Squall removes.
                .env("TMPDIR", workspace.directory()?);
            if !self.remotes.iter().any(|remote| local_repository(remote).is_some()) {
                command = command.env("GIT_CONFIG_PARAMETERS", NO_LOCAL_REPOSITORIES);
            }
            match command.run().await {
                Outcome::NotInstalled => {}
                // Remove the temporary path, so that the message does not change between runs.
                Outcome::Failed(message) => return Ok(Outcome::Failed(message.replace(&*root.to_string_lossy(), ""))),
                outcome => return Ok(outcome),
            }
        }
        Ok(Outcome::NotInstalled)
    }

    /// Fails if the YAML aliases of the files and inline patches exceed their limit. kustomize has no such limit.
    fn check_aliases(&self) -> Result<(), String> {
        let copied_bytes =
            |text: &str| if text.contains('&') { Footprint::of_document(text).copied_bytes() } else { 0 };
        let stored = self.files.iter().chain(self.imports.values()).filter(|file| !self.texts.contains_key(*file));
        let in_files = stored.map(|file| squall_client::files::text(file).map_or(0, |text| copied_bytes(&text)));
        let lists = self.kustomizations.values().filter_map(Value::as_object).flat_map(|fields| fields.values());
        let inline = lists.filter_map(Value::as_array).flatten().filter_map(|it| it.as_str().or(it["patch"].as_str()));
        let in_texts = self.texts.values().map(String::as_str).chain(inline).map(copied_bytes);
        Footprint::check_copies(in_files.chain(in_texts).fold(0, usize::saturating_add))
    }

    fn copy_to(&self, root: &Path) -> anyhow::Result<()> {
        for directory in &self.directories {
            fs::create_dir_all(below(root, directory))?;
        }
        for (place, source) in self.files.iter().chain(self.texts.keys()).map(|file| (file, file)).chain(&self.imports)
        {
            let destination = below(root, place);
            fs::create_dir_all(destination.parent().unwrap_or(root))?;
            match (self.kustomizations.get(place), self.texts.get(source)) {
                (Some(json), _) => fs::write(destination, manifest::to_yaml(json))?,
                (None, _) if self.is_unchecked_kustomization(place) => {}
                (None, Some(text)) => fs::write(destination, text)?,
                (None, None) => drop(fs::copy(source, destination)?),
            }
        }
        for (link, real) in &self.links {
            let is_unchecked = self.is_unchecked_kustomization(link) && !self.kustomizations.contains_key(real);
            let link = below(root, link);
            if link.symlink_metadata().is_err() && !is_unchecked {
                fs::create_dir_all(link.parent().unwrap_or(root))?;
                symlink(below(root, real), link)?;
            }
        }
        Ok(())
    }

    /// Returns whether kustomize would read `file` as the kustomization of an included directory. Squall may have seen
    /// the file only as an ordinary input, without checking its entries.
    fn is_unchecked_kustomization(&self, file: &Path) -> bool {
        let is_included = |directory: &Path| self.directories.contains(&boundary::resolve(directory));
        FILE_NAMES.iter().any(|name| file.ends_with(name)) && file.parent().is_some_and(is_included)
    }
}

/// Returns the path of the repository in a `file://` URL.
fn local_repository(remote: &str) -> Option<PathBuf> {
    let (scheme, rest) = remote.split_once("://")?;
    let path = rest.split('?').next()?.split("//").next()?;
    scheme.to_lowercase().ends_with("file").then(|| Path::new("/").join(path))
}

/// Returns where the absolute `path` is in the copy below `root`.
fn below(root: &Path, path: &Path) -> PathBuf {
    root.join(path.iter().filter(|part| *part != "/" && *part != "..").collect::<PathBuf>())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sources::kustomize::Overlays;
    use crate::sources::tests::Tree;

    #[test]
    fn build_is_reused_only_for_the_same_input() {
        let tree = Tree::new(&[
            ("base/kustomization.yaml", "resources: [web.yaml]"),
            ("base/web.yaml", "kind: Service"),
            ("prod/kustomization.yaml", "resources: [../base]"),
            ("other.yaml", "kind: Secret"),
        ]);
        let boundary = tree.boundary();
        let inputs = || Overlays::default().get(&tree.path("prod"), <_>::default(), &boundary).inputs(&boundary);
        for (file, text, is_same) in [
            ("other.yaml", "kind: Job", true),
            ("base/web.yaml", "kind: Ingress", false),
            ("base/kustomization.yaml", "resources: [web.yaml]\nnamespace: shop", false),
        ] {
            let (path, before) = (boundary::resolve(&tree.path(file)), inputs().hash().unwrap());
            if !is_same {
                let mut edited = inputs();
                edited.edit([(path.clone(), text.to_owned())].into()).unwrap();
                assert_ne!(edited.hash().unwrap(), before, "{file}");
            }
            fs::write(path, text).unwrap();
            assert_eq!(inputs().hash().unwrap() == before, is_same, "{file}");
        }
    }
}
