//! Reads and replaces files in order to apply fixes. Nothing outside the user's project directory is ever written.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, Permissions};
use std::io::{ErrorKind, Write};
use std::os::unix::fs::{MetadataExt, PermissionsExt, fchown};
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::time::SystemTime;

use anyhow::{Context, Result, ensure};
use similar::TextDiff;
use squall_collections::Order;
use squall_objects::escape::{is_invisible, octal, visible};
use tempfile::NamedTempFile;

use crate::base::Inputs;
use crate::change::Change;
use crate::target::Document;
use crate::yaml::YamlText;

const CHANGED: &str = "it has changed since it was tested";
const SHARED: &str = "an unchanged target, which was not tested, also uses it";
/// The mode of a new file, before the umask.
const NEW_FILE_MODE: u32 = 0o666;

/// The files of a project. Each is read once.
pub struct Files {
    root: PathBuf,
    /// When the test started to read the manifests.
    started: SystemTime,
    protected: BTreeSet<PathBuf>,
    /// The file and the line of each `HelmRelease` or `Application` whose values must not be edited.
    protected_releases: BTreeSet<(PathBuf, u64)>,
    opened: BTreeMap<PathBuf, Rc<File>>,
}

/// A file in the project, which may not exist yet.
#[derive(Debug)]
pub struct File {
    /// The absolute path with symbolic links resolved.
    pub real: PathBuf,
    /// The path from the root of the project.
    pub name: String,
    pub exists: bool,
    pub content: YamlText,
}

/// A list of changes to the objects in one file.
#[derive(Debug, Clone)]
pub struct FileChanges {
    pub file: Rc<File>,
    pub changes: Vec<Change>,
}

/// The new text of a file.
#[derive(Debug)]
pub struct Rewrite {
    pub file: Rc<File>,
    pub text: String,
}

impl Files {
    pub fn new(root: &Path, started: SystemTime) -> Self {
        Self {
            root: real_path(root),
            started,
            opened: BTreeMap::new(),
            protected: BTreeSet::new(),
            protected_releases: BTreeSet::new(),
        }
    }

    /// Forbids edits to the inputs of a target that was not tested.
    pub fn protect(&mut self, inputs: &Inputs) {
        self.protected.extend(inputs.files.iter().map(|path| real_path(path)));
        self.protected_releases.extend(inputs.release.iter().map(|it| (real_path(Path::new(&it.file)), it.line)));
    }

    /// Whether a path leads to a place in the project.
    pub fn contains(&self, path: &Path) -> bool {
        real_path(path).strip_prefix(&self.root).is_ok_and(|inner| inner.iter().all(|part| part != ".git"))
    }

    /// Reads a file. Fails if Squall may not edit the file.
    pub fn open(&mut self, path: &Path) -> Result<Rc<File>> {
        ensure!(!self.protected.contains(&real_path(path)), "cannot edit {}: {SHARED}", path.display());
        self.load(path)
    }

    /// Reads the file of a `HelmRelease` or an `Application`, in order to edit the object's values. Such an edit changes
    /// only the targets that the object installs, whichever other targets read the file.
    pub fn open_release(&mut self, release: &Document) -> Result<Rc<File>> {
        let path = Path::new(&release.file);
        let is_shared = self.protected_releases.contains(&(real_path(path), release.location("").line));
        ensure!(!is_shared, "cannot edit {} in {}: {SHARED}", release.title(), release.file);
        self.load(path)
    }

    fn load(&mut self, path: &Path) -> Result<Rc<File>> {
        let real = real_path(path);
        if let Some(file) = self.opened.get(&real) {
            return Ok(Rc::clone(file));
        }
        let text = self.read(&real).with_context(|| format!("cannot edit {}", path.display()))?;
        let name = real.strip_prefix(&self.root)?.display().to_string();
        let file =
            File { real: real.clone(), name, exists: text.is_some(), content: YamlText::new(text.unwrap_or_default()) };
        let is_encrypted = file.content.objects.iter().any(|object| !object["sops"]["mac"].is_null());
        ensure!(!is_encrypted, "cannot edit {}: it is encrypted with SOPS", path.display());
        Ok(Rc::clone(self.opened.entry(real).or_insert(Rc::new(file))))
    }

    /// Returns the file that contains `document`, and the document's index among the objects of that file.
    pub fn locate(&mut self, document: &Document) -> Result<(Rc<File>, usize)> {
        let path = Path::new(&document.file);
        ensure!(path.is_file(), "cannot edit {}: it is not a file", document.file);
        let file = self.open(path)?;
        let written = document.written();
        let index = file.content.objects.iter().rposition(|object| object == written);
        Ok((file, index.with_context(|| format!("cannot edit {}: {CHANGED}", document.file))?))
    }

    fn read(&self, real: &Path) -> Result<Option<String>> {
        ensure!(self.contains(real), "it is outside the project");
        let metadata = match real.symlink_metadata() {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
            metadata => metadata?,
        };
        ensure!(metadata.is_file(), "it is not a file");
        ensure!(!metadata.permissions().readonly(), "it is read-only");
        ensure!(!(self.started..SystemTime::now()).contains(&metadata.modified()?), CHANGED);
        let text = String::from_utf8(squall_client::files::bytes(real)?).ok().filter(|text| !text.contains('\0'));
        text.map(Some).context("it is not in UTF-8")
    }
}

/// Resolves the symbolic links in a path. The file need not exist. If the parent directory is missing, returns the path
/// unchanged.
pub fn real_path(path: &Path) -> PathBuf {
    let in_directory = || Some(Path::new(".").join(path).parent()?.canonicalize().ok()?.join(path.file_name()?));
    path.canonicalize().ok().or_else(in_directory).unwrap_or_else(|| path.to_owned())
}

/// Returns the new text of each file that changes. A change that is listed twice is made once.
pub fn rewrites<'a>(all: impl IntoIterator<Item = &'a FileChanges>) -> Result<Vec<Rewrite>> {
    let mut by_file: BTreeMap<&Path, FileChanges> = BTreeMap::new();
    for FileChanges { file, changes } in all {
        let merged = by_file.entry(&file.real).or_insert(FileChanges { file: Rc::clone(file), changes: Vec::new() });
        for change in changes {
            if !merged.changes.contains(change) {
                merged.changes.push(change.clone());
            }
        }
    }
    let mut rewrites = Vec::new();
    for FileChanges { file, changes } in by_file.into_values() {
        let text = file.content.apply(&changes).with_context(|| format!("cannot edit {}", file.name))?;
        if text != file.content.text {
            rewrites.push(Rewrite { file, text });
        }
    }
    Ok(rewrites)
}

/// Replaces files. All new texts are on disk before the first file is replaced, so that a full disk changes nothing.
pub fn write(rewrites: &[Rewrite]) -> Result<()> {
    let mut staged = Vec::new();
    for rewrite in rewrites {
        let context = || format!("no file was changed: writing {}", rewrite.file.name);
        staged.push((&rewrite.file, rewrite.stage().with_context(context)?));
    }
    // New files come first, because the other files may refer to them.
    staged.order_by_key(|(file, _)| file.exists);
    for (file, temporary) in staged {
        let result = if file.exists { temporary.persist(&file.real) } else { temporary.persist_noclobber(&file.real) };
        result.map_err(|failure| failure.error).with_context(|| format!("replacing {}", file.name))?;
    }
    Ok(())
}

impl Rewrite {
    /// Returns the lines that start a unified diff of the edit.
    pub fn file_names(&self) -> String {
        let old = if self.file.exists { self.label("a") } else { "/dev/null".to_owned() };
        format!("--- {old}\n+++ {}\n", self.label("b"))
    }

    /// Returns the edit as a unified diff, without the lines of [`Self::file_names`].
    pub fn hunks(&self) -> String {
        TextDiff::from_lines(&self.file.content.text, &self.text).unified_diff().to_string()
    }

    /// Returns the name of the file in a diff. A name that is not safe to print (see [`visible`]) is quoted in git's
    /// style.
    pub fn label(&self, side: &str) -> String {
        let label = format!("{side}/{}", self.file.name);
        if visible(&label) == label && !label.contains(['"', '\\']) {
            return label;
        }
        let escape = |c: char| if is_invisible(c) || matches!(c, '"' | '\\' | '[') { octal(c) } else { c.to_string() };
        format!("\"{}\"", label.chars().map(escape).collect::<String>())
    }

    /// Writes the new text to a temporary file in the same directory as the original, with the same owner and mode.
    fn stage(&self) -> Result<NamedTempFile> {
        let File { real, exists, content, .. } = &*self.file;
        ensure!(real_path(real) == *real && real.exists() == *exists, CHANGED);
        let mut builder = tempfile::Builder::new();
        if !exists {
            builder.permissions(Permissions::from_mode(NEW_FILE_MODE));
        }
        let mut temporary = builder.prefix(".squall-").tempfile_in(real.parent().unwrap_or(real))?;
        if *exists {
            ensure!(squall_client::files::bytes(real)? == content.text.as_bytes(), CHANGED);
            let metadata = fs::metadata(real)?;
            fchown(temporary.as_file(), Some(metadata.uid()), Some(metadata.gid())).context("keeping its owner")?;
            temporary.as_file().set_permissions(metadata.permissions())?;
        }
        temporary.write_all(self.text.as_bytes())?;
        temporary.as_file().sync_all()?;
        Ok(temporary)
    }
}
