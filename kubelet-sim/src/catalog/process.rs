//! Process images, which are images that run a real program from the host. Also locates the program and its files.

use std::collections::BTreeMap;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use serde::Deserialize;
use serde_json::Value;

pub use squall_api::names::image::{PROCESS_PREFIX, process_path_and_tag as path_and_tag};

use super::stop_signal::StopSignal;

/// The default `PATH` of a container.
pub const SEARCH_PATH: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

/// A program as described in the catalog.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Process {
    /// The entry point.
    #[serde(deserialize_with = "read_args")]
    command: Vec<String>,
    /// The default arguments.
    #[serde(default, deserialize_with = "read_args")]
    args: Vec<String>,
    /// The default environment variables.
    #[serde(default, deserialize_with = "read_variables")]
    env: BTreeMap<String, String>,
    /// The working directory.
    #[serde(default)]
    workdir: Option<PathBuf>,
    /// Additional files and directories that the program may read.
    #[serde(default)]
    files: Vec<PathBuf>,
    /// A directory with the image's root file system. If set, `command` and `workdir` are paths inside it.
    #[serde(default)]
    root: Option<PathBuf>,
    /// The signal that asks the program to stop, like `STOPSIGNAL` in a Dockerfile.
    #[serde(default)]
    stop_signal: StopSignal,
    /// Whether the program's path comes from an image name (`process:PATH`) instead of from the user's catalog. Any
    /// manifest can choose an image name, so such a path is trusted less.
    #[serde(skip)]
    pub is_from_image_name: bool,
}

/// A program that has been located on the host. All paths are absolute.
#[derive(Debug, Clone, Default)]
pub struct ResolvedProcess {
    /// The entry point.
    pub command: Vec<String>,
    /// The default arguments.
    pub args: Vec<String>,
    /// The default environment variables.
    pub env: BTreeMap<String, String>,
    /// The working directory.
    pub workdir: Option<PathBuf>,
    /// The host files and directories that the program may read, including the program itself.
    pub files: Vec<PathBuf>,
    /// The directory with the image's root file system.
    pub root: Option<PathBuf>,
    /// The signal that asks the program to stop.
    pub stop_signal: StopSignal,
}

impl Process {
    /// Describes the program at `path`, taken from an image name, with default settings.
    #[must_use]
    pub fn at(path: &str) -> Self {
        Self { command: vec![path.to_owned()], is_from_image_name: true, ..Self::default() }
    }

    /// Locates the program and its files. Relative paths are resolved against `dir`.
    ///
    /// # Errors
    /// Returns a user-facing message if a file is missing.
    pub fn find(&self, dir: &Path) -> Result<ResolvedProcess, String> {
        let resolve = |field: &str, path: &PathBuf| {
            let full_path = dir.join(path);
            full_path
                .canonicalize()
                .map_err(|error| format!("could not resolve `{field}` {}: {error}", full_path.display()))
        };
        let Self { mut command, args, env, workdir, files, root, stop_signal, .. } = self.clone();
        let first = command.first_mut().filter(|first| !first.is_empty()).ok_or("`command` is empty")?;
        let mut files = files.iter().map(|path| resolve("files", path)).collect::<Result<Vec<_>, _>>()?;
        if let Some(root) = root.as_ref().map(|path| resolve("root", path)).transpose()? {
            return Ok(ResolvedProcess { command, args, env, workdir, files, root: Some(root), stop_signal });
        }
        let workdir = workdir.as_ref().map(|path| resolve("workdir", path)).transpose()?;
        let program = locate_program(first, workdir.as_deref(), dir)?;
        *first = program.to_string_lossy().into_owned();
        files.extend(workdir.clone());
        files.sort();
        files.push(program);
        Ok(ResolvedProcess { command, args, env, workdir, files, root: None, stop_signal })
    }
}

/// Finds a program as a shell would. If the program is a symbolic link, the link is not resolved, because a program may
/// behave differently depending on the name that it is called by.
fn locate_program(name: &str, workdir: Option<&Path>, dir: &Path) -> Result<PathBuf, String> {
    let mut dirs: Vec<PathBuf> = workdir.into_iter().chain([dir]).map(Path::to_owned).collect();
    if dirs.iter().any(|dir| is_container_image(&dir.join(name))) {
        return Err(format!(
            "{name} looks like a container image, not a program; run \"squall image load {name}\", put the name that it \
             prints into the pod, and start the cluster with --real-images"
        ));
    }
    if !name.contains('/') {
        dirs.extend(search_directories());
    }
    let Some(path) = dirs.iter().map(|dir| dir.join(name)).find(|path| path.is_file()) else {
        if dir.join(name).is_dir() {
            return Err(format!(
                "{name} is a directory; name a program in it, or make it the `root` of a catalog entry"
            ));
        }
        let hint = if Path::new(name).is_absolute() { String::new() } else { format!(" in {}", dir.display()) };
        let advice = if name.contains(' ') {
            "write a command with arguments as a list"
        } else {
            "build it, or give its full path"
        };
        return Err(format!("there is no file {name}{hint}; {advice}"));
    };
    let full_path =
        path.parent().and_then(|parent| Some(parent.canonicalize().ok()?.join(path.file_name()?))).unwrap_or(path);
    match full_path.metadata() {
        Ok(file) if file.permissions().mode() & 0o111 != 0 => Ok(full_path),
        _ => Err(format!("{} is not executable; use chmod +x", full_path.display())),
    }
}

/// Returns whether a path is an OCI layout, or has the name of an archive.
fn is_container_image(path: &Path) -> bool {
    let is_archive =
        [".tar", ".tar.gz", ".tgz", ".tar.zst"].iter().any(|suffix| path.to_string_lossy().ends_with(suffix));
    is_archive && path.is_file() || path.join("oci-layout").is_file()
}

/// Returns the directories in which a program name without a slash is looked up.
pub(super) fn search_directories() -> Vec<PathBuf> {
    let path = format!("{SEARCH_PATH}:{}", std::env::var("PATH").unwrap_or_default());
    std::env::split_paths(&path).filter(|directory| directory.is_absolute()).collect()
}

/// Converts a scalar to a string, because users write `8080` and `true` without quotes.
fn scalar<E: serde::de::Error>(value: Value) -> Result<String, E> {
    match value {
        Value::String(text) => Ok(text),
        Value::Number(_) | Value::Bool(_) => Ok(value.to_string()),
        Value::Null | Value::Array(_) | Value::Object(_) => Err(E::custom(format!("{value} is not a string"))),
    }
}

fn read_args<'de, D: serde::Deserializer<'de>>(deserializer: D) -> Result<Vec<String>, D::Error> {
    match Value::deserialize(deserializer)? {
        Value::Array(args) => args.into_iter().map(scalar).collect(),
        word => Ok(vec![scalar(word)?]),
    }
}

/// Reads either a map or a list of `name` and `value` pairs, as in a container spec.
fn read_variables<'de, D: serde::Deserializer<'de>>(deserializer: D) -> Result<BTreeMap<String, String>, D::Error> {
    let part = |entry: &Value, name: &str| scalar(entry.get(name).cloned().unwrap_or_default());
    match Value::deserialize(deserializer)? {
        Value::Object(map) => map.into_iter().map(|(name, value)| Ok((name, scalar(value)?))).collect(),
        Value::Array(list) => list.iter().map(|entry| Ok((part(entry, "name")?, part(entry, "value")?))).collect(),
        other => Err(serde::de::Error::custom(format!("{other} is not a map of names to values"))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn container_image_is_not_mistaken_for_a_program() {
        let dir = tempfile::tempdir().unwrap();
        for file in ["app.tar", "oci-layout"] {
            std::fs::write(dir.path().join(file), "").unwrap();
        }
        for path in ["./app.tar", "./"] {
            assert!(Process::at(path).find(dir.path()).unwrap_err().contains("squall image load"), "{path}");
        }
    }

    #[test]
    fn path_and_tag_splits_image_name() {
        for (image, expected) in [
            ("process:./web", Some(("./web", ""))),
            ("process:./web:v2", Some(("./web", "v2"))),
            ("process:/a:b/web", Some(("/a:b/web", ""))),
            ("process:python3", Some(("python3", ""))),
            ("processor:v1", None),
        ] {
            assert_eq!(path_and_tag(image), expected);
        }
    }

    #[test]
    fn find_locates_program_or_explains_failure() {
        let here = Path::new(env!("CARGO_MANIFEST_DIR"));
        let found = |json: &str| serde_json::from_str::<Process>(json).unwrap().find(here);
        let shell = found(r#"{"command": "sh", "args": ["-c", 1], "env": {"A": 1}, "workdir": "src"}"#).unwrap();
        assert!(shell.command[0].ends_with("/bin/sh") && shell.files[0].ends_with("src"), "{shell:?}");
        assert_eq!((shell.args.join(" "), shell.env["A"].as_str()), ("-c 1".to_owned(), "1"));
        for (json, reason) in [
            (r#"{"command": []}"#, "`command` is empty"),
            (r#"{"command": "./web"}"#, "there is no file ./web in /"),
            (r#"{"command": "sh -c true"}"#, "as a list"),
            (r#"{"command": "sh", "workdir": "none"}"#, "could not resolve `workdir`"),
            (r#"{"command": "./src"}"#, "is a directory"),
            (r#"{"command": "./Cargo.toml"}"#, "is not executable"),
            (r#"{"command": "sh", "files": ["none"]}"#, "/none: No such file"),
        ] {
            assert!(found(json).unwrap_err().contains(reason), "{json}");
        }
    }
}
