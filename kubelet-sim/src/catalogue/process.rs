//! Images that are real programs, and where these are on the machine.

use std::collections::BTreeMap;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use serde::Deserialize;
use serde_json::Value;

/// The beginning of the name of an image that is a program, and of its id.
pub const PROCESS: &str = "process:";
/// The folders in which a container looks for commands.
pub const SEARCH_PATH: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

/// A program, as a catalogue describes it.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Process {
    /// The entry point.
    #[serde(deserialize_with = "read_words")]
    command: Vec<String>,
    /// Its usual arguments.
    #[serde(default, deserialize_with = "read_words")]
    args: Vec<String>,
    /// Its usual variables.
    #[serde(default, deserialize_with = "read_variables")]
    env: BTreeMap<String, String>,
    /// Its working folder.
    #[serde(default)]
    workdir: Option<PathBuf>,
    /// Further files and folders that it may read.
    #[serde(default)]
    files: Vec<PathBuf>,
    /// A folder with all files of the image. The command and the working folder are then paths in there.
    #[serde(default)]
    root: Option<PathBuf>,
    /// Whether the path comes from an image name, which a manifest controls, and not from the user's catalogue.
    #[serde(skip)]
    pub is_from_image_name: bool,
}

/// A program that was found. All paths are absolute.
#[derive(Debug, Clone, Default)]
pub struct Installed {
    /// The entry point.
    pub command: Vec<String>,
    /// Its usual arguments.
    pub args: Vec<String>,
    /// Its usual variables.
    pub env: BTreeMap<String, String>,
    /// Its working folder.
    pub workdir: Option<PathBuf>,
    /// All files and folders of the machine that it is given, itself included.
    pub files: Vec<PathBuf>,
    /// The folder with all files of its image.
    pub root: Option<PathBuf>,
}

/// Splits `process:PATH:TAG` into the path and the tag, which may be empty; `None` for the name of another image.
#[must_use]
pub fn path_and_tag(image: &str) -> Option<(&str, &str)> {
    let rest = image.strip_prefix(PROCESS)?;
    Some(rest.rsplit_once(':').filter(|(_, tag)| !tag.contains('/')).unwrap_or((rest, "")))
}

impl Process {
    /// The program at the path in an image name, and nothing else.
    #[must_use]
    pub fn at(path: &str) -> Self {
        Self { command: vec![path.to_owned()], is_from_image_name: true, ..Self::default() }
    }

    /// Finds its files. Relative paths begin in `folder`.
    ///
    /// # Errors
    /// If one is missing: a sentence for users.
    pub fn find(&self, folder: &Path) -> Result<Installed, String> {
        let found = |field: &str, path: &PathBuf| {
            let whole = folder.join(path);
            whole.canonicalize().map_err(|error| format!("its `{field}`, {}: {error}", whole.display()))
        };
        let Self { mut command, args, env, workdir, files, root, .. } = self.clone();
        let first = command.first_mut().filter(|first| !first.is_empty()).ok_or("it names no program")?;
        let mut files = files.iter().map(|path| found("files", path)).collect::<Result<Vec<_>, _>>()?;
        if let Some(root) = root.as_ref().map(|path| found("root", path)).transpose()? {
            return Ok(Installed { command, args, env, workdir, files, root: Some(root) });
        }
        let workdir = workdir.as_ref().map(|path| found("workdir", path)).transpose()?;
        let program = program(first, workdir.as_deref(), folder)?;
        *first = program.to_string_lossy().into_owned();
        files.extend(workdir.clone());
        files.sort();
        files.push(program);
        Ok(Installed { command, args, env, workdir, files, root: None })
    }
}

/// Finds a program as a shell would. One that is a link keeps its name, by which it may go.
fn program(word: &str, workdir: Option<&Path>, folder: &Path) -> Result<PathBuf, String> {
    let mut folders: Vec<PathBuf> = workdir.into_iter().chain([folder]).map(Path::to_owned).collect();
    if !word.contains('/') {
        folders.extend(search_directories());
    }
    let Some(path) = folders.iter().map(|folder| folder.join(word)).find(|path| path.is_file()) else {
        let hint = if Path::new(word).is_absolute() { String::new() } else { format!(" in {}", folder.display()) };
        let advice = if word.contains(' ') {
            "write a command with arguments as a list"
        } else {
            "build it, or give its whole path"
        };
        return Err(format!("there is no file {word}{hint}; {advice}"));
    };
    let whole =
        path.parent().and_then(|parent| Some(parent.canonicalize().ok()?.join(path.file_name()?))).unwrap_or(path);
    match whole.metadata() {
        Ok(file) if file.permissions().mode() & 0o111 != 0 => Ok(whole),
        _ => Err(format!("{} is not executable; use chmod +x", whole.display())),
    }
}

/// Returns the directories in which a program name without a slash is looked up.
pub(super) fn search_directories() -> Vec<PathBuf> {
    let path = format!("{SEARCH_PATH}:{}", std::env::var("PATH").unwrap_or_default());
    std::env::split_paths(&path).filter(|directory| directory.is_absolute()).collect()
}

/// People write `8080` and `true` where a text is meant.
fn scalar<E: serde::de::Error>(value: Value) -> Result<String, E> {
    match value {
        Value::String(text) => Ok(text),
        Value::Number(_) | Value::Bool(_) => Ok(value.to_string()),
        Value::Null | Value::Array(_) | Value::Object(_) => Err(E::custom(format!("{value} is not a text"))),
    }
}

fn read_words<'de, D: serde::Deserializer<'de>>(deserializer: D) -> Result<Vec<String>, D::Error> {
    match Value::deserialize(deserializer)? {
        Value::Array(words) => words.into_iter().map(scalar).collect(),
        word => Ok(vec![scalar(word)?]),
    }
}

/// Reads a map, or a list as a container has it.
fn read_variables<'de, D: serde::Deserializer<'de>>(deserializer: D) -> Result<BTreeMap<String, String>, D::Error> {
    let part = |entry: &Value, name: &str| scalar(entry.get(name).cloned().unwrap_or_default());
    match Value::deserialize(deserializer)? {
        Value::Object(map) => map.into_iter().map(|(name, value)| Ok((name, scalar(value)?))).collect(),
        Value::Array(list) => list.iter().map(|entry| Ok((part(entry, "name")?, part(entry, "value")?))).collect(),
        other => Err(serde::de::Error::custom(format!("{other} is no map of names to values"))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_tag_follows_the_name_of_the_file() {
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
    fn a_program_is_found_or_the_reason_is_told() {
        let here = Path::new(env!("CARGO_MANIFEST_DIR"));
        let found = |json: &str| serde_json::from_str::<Process>(json).unwrap().find(here);
        let shell = found(r#"{"command": "sh", "args": ["-c", 1], "env": {"A": 1}, "workdir": "src"}"#).unwrap();
        assert!(shell.command[0].ends_with("/bin/sh") && shell.files[0].ends_with("src"), "{shell:?}");
        assert_eq!((shell.args.join(" "), shell.env["A"].as_str()), ("-c 1".to_owned(), "1"));
        for (json, reason) in [
            (r#"{"command": []}"#, "names no program"),
            (r#"{"command": "./web"}"#, "there is no file ./web in /"),
            (r#"{"command": "sh -c true"}"#, "as a list"),
            (r#"{"command": "sh", "workdir": "none"}"#, "its `workdir`"),
            (r#"{"command": "./src"}"#, "there is no file"),
            (r#"{"command": "./Cargo.toml"}"#, "is not executable"),
            (r#"{"command": "sh", "files": ["none"]}"#, "/none: No such file"),
        ] {
            assert!(found(json).unwrap_err().contains(reason), "{json}");
        }
    }
}
