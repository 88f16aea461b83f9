//! Looks up programs in an image, as a container would. The contents of paths under a volume mount are unknown.

use std::path::{Path, PathBuf};

use squall_api::core::v1::Container;
use squall_image::{DEFAULT_PATH, Image};

/// The maximum size of a script to analyze.
const MAX_SCRIPT_BYTES: usize = 256 << 10;
/// How many bytes of a shell's binary are searched for a string, such as the name of a BusyBox applet.
const MAX_BUSYBOX_BYTES: u64 = 4 << 20;
/// The directories whose files appear only when a container runs.
const RUNTIME_DIRECTORIES: [&str; 5] = ["/dev", "/proc", "/run", "/tmp", "/var/run"];
/// The maximum number of directories in `PATH`. A longer `PATH` is treated as unknown.
const MAX_SEARCH_DIRECTORIES: usize = 64;

/// The files of a container.
pub struct Files<'a> {
    pub image: &'a Image,
    /// The value of `PATH`; `None` if the manifests do not show it.
    search_path: Option<&'a str>,
    working_directory: &'a str,
    /// The paths whose contents do not come from the image.
    mounts: Vec<PathBuf>,
}

/// The result of looking a program up.
#[derive(Debug, PartialEq, Eq)]
pub enum Lookup {
    /// The program has this path in the image, with all links followed.
    Found(PathBuf),
    /// The container has no such executable file.
    Missing,
    /// The result depends on a volume or a variable, or the file cannot be read.
    Unknown,
}

/// A file that starts with `#!`.
pub struct Script {
    /// The program that runs the script, such as `bash` for `#!/usr/bin/env bash`.
    pub interpreter: String,
    pub text: String,
}

impl<'a> Files<'a> {
    /// `may_import_path` says whether the container's `envFrom` may set `PATH`.
    pub fn new(image: &'a Image, container: &'a Container, may_import_path: bool) -> Self {
        let config = image.config();
        let search_path = match container.env.iter().rfind(|variable| variable.name == "PATH") {
            Some(variable) => Some(&*variable.value).filter(|path| !path.is_empty() && !path.contains('$')),
            None if may_import_path => None,
            None => Some(config.env_var("PATH").unwrap_or(DEFAULT_PATH)),
        };
        let declared = Some(&*container.working_dir).filter(|directory| !directory.is_empty());
        let mounted = container.volume_mounts.iter().map(|mount| &*mount.mount_path).chain(RUNTIME_DIRECTORIES);
        Self {
            image,
            search_path: search_path.filter(|path| path.split(':').count() <= MAX_SEARCH_DIRECTORIES),
            working_directory: declared.or(config.working_dir.as_deref()).unwrap_or("/"),
            mounts: mounted.map(|path| canonical(image, &Path::new("/").join(path))).collect(),
        }
    }

    /// Looks up the first word of a command.
    pub fn find(&self, program: &str) -> Lookup {
        let directories = if program.contains('/') { Some("") } else { self.search_path };
        let Some(directories) = directories.filter(|_| !program.contains('$')) else { return Lookup::Unknown };
        for directory in directories.split(':') {
            let path = Path::new(self.working_directory).join(directory).join(program);
            let Some(path) = self.unmounted(&path) else { return Lookup::Unknown };
            match self.image.find_program(&path.to_string_lossy(), None, None) {
                Ok(Some(_)) => return Lookup::Found(path),
                Ok(None) if !self.passes_broken_link(&path) => {}
                Ok(None) | Err(_) => return Lookup::Unknown,
            }
        }
        Lookup::Missing
    }

    /// Returns a text file of the image; `None` if the file is missing, hidden by a volume, binary or too long.
    pub fn text(&self, path: impl AsRef<Path>) -> Option<String> {
        let path = self.unmounted(&Path::new(self.working_directory).join(path))?;
        let bytes = self.image.read_file(path, MAX_SCRIPT_BYTES as u64).ok()??;
        String::from_utf8(bytes).ok().filter(|text| text.len() < MAX_SCRIPT_BYTES)
    }

    /// Returns the script at `path`; `None` if the file is not a script.
    pub fn script(&self, path: &Path) -> Option<Script> {
        let text = self.text(path)?;
        // Linux treats a carriage return as part of the interpreter's name, so do not strip it.
        let words = text.strip_prefix("#!")?.split('\n').next()?.split([' ', '\t']);
        let mut words = words.filter(|word| !word.is_empty() && !word.starts_with('-') && !word.contains('='));
        let interpreter = words.find(|word| !word.ends_with("/env"))?.to_owned();
        Some(Script { interpreter, text })
    }

    /// Whether `shell` may be a BusyBox with `program` built in, so that `program` needs no file of its own.
    pub fn may_have_applet(&self, shell: &Path, program: &str) -> bool {
        let Ok(Some(binary)) = self.image.read_file(shell, MAX_BUSYBOX_BYTES) else { return true };
        let mut strings = binary.split(|byte| *byte == 0);
        strings.clone().any(|text| text.starts_with(b"BusyBox")) && strings.any(|text| text == program.as_bytes())
    }

    /// Whether `shell` is a copy of dash. Only dash contains the message "Illegal option" with a capital I.
    pub fn is_dash(&self, shell: &Path) -> bool {
        let Ok(Some(binary)) = self.image.read_file(shell, MAX_BUSYBOX_BYTES) else { return false };
        binary.split(|byte| *byte == 0).any(|text| text == b"Illegal option -o %s")
    }

    /// Follows the links in a path. Returns `None` if the path is under a mount.
    fn unmounted(&self, path: &Path) -> Option<PathBuf> {
        let resolved = canonical(self.image, path);
        let is_mounted = self.mounts.iter().any(|mount| resolved.starts_with(mount) || path.starts_with(mount));
        (!is_mounted).then_some(resolved)
    }

    /// Whether a canonical path goes through a dangling symbolic link. Such a link may lead into a volume.
    fn passes_broken_link(&self, path: &Path) -> bool {
        let entry = path.ancestors().find_map(|path| {
            let parent = self.image.host_path(path.parent()?).ok()??;
            Some(parent.join(path.file_name()?))
        });
        entry.is_some_and(|entry| entry.is_symlink())
    }
}

/// Resolves the symbolic links in the existing part of a path.
fn canonical(image: &Image, path: &Path) -> PathBuf {
    let resolve = |ancestor: &Path| {
        let mut resolved = image.resolve(ancestor).ok()??;
        resolved.extend(path.strip_prefix(ancestor).ok()?);
        Some(resolved)
    };
    path.ancestors().take(MAX_SEARCH_DIRECTORIES).find_map(resolve).unwrap_or_else(|| path.to_owned())
}
