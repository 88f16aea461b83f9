//! Builds ConfigMaps and Secrets from literals, files, directories and env files.

use std::collections::BTreeMap;
use std::io;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use serde_json::{Map, Value, json};
use squall_api::names;
use squall_client::files;
use squall_collections::CollectMap;
use squall_platform::process;

use super::object;
use crate::cli::{
    CreateConfigMapArgs, CreateRegistrySecretArgs, CreateSecretArgs, CreateSecretCommand, CreateTlsSecretArgs,
    CreationArgs, EntryArgs,
};
use crate::failure::Failure;
use crate::output::values::escape_html;

/// The Secret key that holds the Docker config file.
const DOCKER_CONFIG_KEY: &str = ".dockerconfigjson";

/// Builds a ConfigMap. Values that are not UTF-8 go into `binaryData`.
pub fn config_map(args: &CreateConfigMapArgs) -> Result<Value, Failure> {
    let mut text_data = Map::new();
    let mut binary_data = Map::new();
    for (key, value) in Entries::of(&args.entries, "ConfigMap", &args.name)?.values {
        match String::from_utf8(value) {
            Ok(text) => text_data.insert(key, text.into()),
            Err(other) => binary_data.insert(key, BASE64_STANDARD.encode(other.as_bytes()).into()),
        };
    }
    Ok(object("v1", "ConfigMap", &args.name, json!({"data": text_data, "binaryData": binary_data})))
}

pub fn secret(command: CreateSecretCommand) -> Result<(Value, CreationArgs), Failure> {
    Ok(match command {
        CreateSecretCommand::Generic(args) => (generic(&args)?, args.creation),
        CreateSecretCommand::Tls(args) => (tls(&args)?, args.creation),
        CreateSecretCommand::DockerRegistry(args) => (registry(&args)?, args.creation),
    })
}

fn generic(args: &CreateSecretArgs) -> Result<Value, Failure> {
    let entries = Entries::of(&args.entries, "Secret", &args.name)?;
    Ok(entries.into_secret(args.secret_type.as_deref()))
}

fn tls(args: &CreateTlsSecretArgs) -> Result<Value, Failure> {
    let mut entries = Entries::new("Secret", &args.name);
    for (key, file, what, pem_marker) in [
        ("tls.crt", &args.cert, "certificate", "-----BEGIN CERTIFICATE-----"),
        ("tls.key", &args.key, "key", "PRIVATE KEY-----"),
    ] {
        let bytes = read(file)?;
        if !String::from_utf8_lossy(&bytes).contains(pem_marker) {
            return Err(Failure::error(format!("tls: failed to find any PEM data in {what} input")));
        }
        entries.add(key, bytes)?;
    }
    Ok(entries.into_secret(Some("kubernetes.io/tls")))
}

fn registry(args: &CreateRegistrySecretArgs) -> Result<Value, Failure> {
    let mut entries = Entries::new("Secret", &args.name);
    for file in &args.from_file {
        let named = if file.contains('=') { file.clone() } else { format!("{DOCKER_CONFIG_KEY}={file}") };
        entries.add_files(&named)?;
    }
    if args.from_file.is_empty() {
        if [&args.docker_username, &args.docker_password, &args.docker_server].iter().any(|value| value.is_empty()) {
            return Err(Failure::error(
                "either --from-file or the combination of --docker-username, --docker-password and --docker-server is \
                 required",
            ));
        }
        let user = &args.docker_username;
        let password = &args.docker_password;
        let auth = BASE64_STANDARD.encode(format!("{user}:{password}"));
        // With kubectl's order of the fields, both clients write the same bytes.
        let fields = [("username", user), ("password", password), ("email", &args.docker_email), ("auth", &auth)];
        let fields = fields.iter().filter(|(_, value)| !value.is_empty());
        let account = Vec::from_iter(fields.map(|(name, value)| format!("{}:{}", json!(name), json!(value)))).join(",");
        let config = format!(r#"{{"auths":{{{}:{{{account}}}}}}}"#, json!(args.docker_server));
        entries.add(DOCKER_CONFIG_KEY, escape_html(&config).into_bytes())?;
    }
    Ok(entries.into_secret(Some("kubernetes.io/dockerconfigjson")))
}

/// The entries of a ConfigMap or Secret, by key.
struct Entries<'a> {
    kind: &'static str,
    name: &'a str,
    values: BTreeMap<String, Vec<u8>>,
}

impl<'a> Entries<'a> {
    const fn new(kind: &'static str, name: &'a str) -> Self {
        Self { kind, name, values: BTreeMap::new() }
    }

    fn of(args: &EntryArgs, kind: &'static str, name: &'a str) -> Result<Self, Failure> {
        let has_others = !args.from_file.is_empty() || !args.from_literal.is_empty();
        if has_others && !args.from_env_file.is_empty() {
            return Err(Failure::error("from-env-file cannot be combined with from-file or from-literal"));
        }
        let mut entries = Self::new(kind, name);
        for source in &args.from_file {
            entries.add_files(source)?;
        }
        for literal in &args.from_literal {
            let invalid = || Failure::error(format!("invalid literal source {literal}, expected key=value"));
            let (key, value) = literal.split_once('=').filter(|(key, _)| !key.is_empty()).ok_or_else(invalid)?;
            entries.add(key, value.into())?;
        }
        for file in &args.from_env_file {
            if process::resolve(file).is_dir() {
                return Err(Failure::error("env config file cannot be a directory"));
            }
            let text = files::text(process::resolve(file)).map_err(|error| unreadable(file, &error))?;
            for (key, value) in parse_env_file(&text)? {
                entries.add(&key, value.into_bytes())?;
            }
        }
        Ok(entries)
    }

    fn add(&mut self, key: &str, value: Vec<u8>) -> Result<(), Failure> {
        let kind = self.kind;
        let name = self.name;
        let problems = names::config_key(key);
        if !problems.is_empty() {
            let problems = problems.join(",");
            return Err(Failure::error(format!("{key:?} is not a valid key name for a {kind}: {problems}")));
        }
        if self.values.insert(key.to_owned(), value).is_some() {
            return Err(Failure::error(format!(
                "cannot add key {key:?}, another key by that name already exists in Data for {kind} {name:?}"
            )));
        }
        Ok(())
    }

    /// Adds `FILE`, `KEY=FILE`, or every file in a directory.
    fn add_files(&mut self, source: &str) -> Result<(), Failure> {
        let (key, path) = match source.split_once('=') {
            None => (None, source),
            Some((_, path)) if path.contains('=') => {
                return Err(Failure::error("key names or file paths cannot contain '='"));
            }
            Some(("", path)) => return Err(Failure::error(format!("key name for file path {path} missing"))),
            Some((key, "")) => return Err(Failure::error(format!("file path for key name {key} missing"))),
            Some((key, path)) => (Some(key), path),
        };
        if !process::resolve(path).is_dir() {
            let last = path.rsplit('/').next().unwrap_or(path);
            return self.add(key.unwrap_or(last), read(path)?);
        }
        if key.is_some() {
            return Err(Failure::error("cannot give a key name for a directory path"));
        }
        for name in file_names(path).map_err(|error| unreadable(path, &error))? {
            let bytes = read(&format!("{}/{name}", path.trim_end_matches('/')))?;
            self.add(&name, bytes)?;
        }
        Ok(())
    }

    fn into_secret(self, secret_type: Option<&str>) -> Value {
        let data: Map<String, Value> =
            self.values.into_iter().map(|(key, value)| (key, BASE64_STANDARD.encode(value).into())).collect_map();
        let mut secret = object("v1", "Secret", self.name, json!({"data": data}));
        if let Some(secret_type) = secret_type {
            secret["type"] = secret_type.into();
        }
        secret
    }
}

/// Returns the sorted names of the regular files in a directory, skipping subdirectories and symlinks.
fn file_names(dir: &str) -> io::Result<Vec<String>> {
    let mut names = Vec::new();
    for entry in std::fs::read_dir(process::resolve(dir))? {
        let entry = entry?;
        if entry.file_type()?.is_file() {
            names.push(entry.file_name().to_string_lossy().into_owned());
        }
    }
    names.sort();
    Ok(names)
}

fn read(path: &str) -> Result<Vec<u8>, Failure> {
    files::bytes(process::resolve(path)).map_err(|error| unreadable(path, &error))
}

fn unreadable(path: &str, error: &io::Error) -> Failure {
    let reason = match error.kind() {
        io::ErrorKind::NotFound => "no such file or directory".to_owned(),
        io::ErrorKind::PermissionDenied => "permission denied".to_owned(),
        _ => error.to_string(),
    };
    Failure::error(format!("error reading {path}: {reason}"))
}

/// Parses `KEY=VALUE` lines. A key without a value takes its value from the environment of this process.
fn parse_env_file(text: &str) -> Result<Vec<(String, String)>, Failure> {
    let lines = text.lines().map(str::trim_start).filter(|line| !line.is_empty() && !line.starts_with('#'));
    let pairs = lines.map(|line| {
        let (key, value) = line.split_once('=').map_or((line, None), |(key, value)| (key, Some(value)));
        let is_name = |c: char| c.is_ascii_alphanumeric() || "-._".contains(c);
        if key.is_empty() || key.starts_with(|c: char| c.is_ascii_digit()) || !key.chars().all(is_name) {
            return Err(Failure::error(format!(
                "{key:?} is not a valid key name: a valid environment variable name must consist of alphabetic \
                 characters, digits, '_', '-', or '.', and must not start with a digit (e.g. 'my.env-name',  or \
                 'MY_ENV.NAME',  or 'MyEnvName1', regex used for validation is '[-._a-zA-Z][-._a-zA-Z0-9]*')"
            )));
        }
        let value = value.map(str::to_owned).or_else(|| process::var(key)?.into_string().ok()).unwrap_or_default();
        Ok((key.to_owned(), value))
    });
    pairs.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn args(literals: &[&str], from_file: &[String], from_env_file: &[String]) -> EntryArgs {
        let from_literal = literals.iter().map(|literal| (*literal).to_owned()).collect();
        EntryArgs { from_literal, from_file: from_file.to_vec(), from_env_file: from_env_file.to_vec() }
    }

    fn read_as(args: &EntryArgs) -> Result<Vec<(String, String)>, String> {
        let entries = Entries::of(args, "ConfigMap", "x").map_err(|failure| failure.text())?;
        let text = |(key, value): (String, Vec<u8>)| (key, String::from_utf8_lossy(&value).into_owned());
        Ok(entries.values.into_iter().map(text).collect())
    }

    #[test]
    fn entries_from_literals_files_and_directories() {
        let dir = tempfile::tempdir().unwrap();
        let path = |name: &str| dir.path().join(name).display().to_string();
        std::fs::write(path("a.conf"), "1").unwrap();
        std::fs::write(path("b"), [0xff]).unwrap();
        std::fs::create_dir(path("below")).unwrap();
        let pair = |key: &str, value: &str| (key.to_owned(), value.to_owned());
        let dir_path = dir.path().display().to_string();
        for (literals, files, expected) in [
            (&["a=b=c", "d="][..], vec![], vec![pair("a", "b=c"), pair("d", "")]),
            (&[], vec![path("a.conf")], vec![pair("a.conf", "1")]),
            (&["x=y"], vec![format!("k={}", path("a.conf"))], vec![pair("k", "1"), pair("x", "y")]),
            (&[], vec![dir_path.clone()], vec![pair("a.conf", "1"), pair("b", "\u{fffd}")]),
        ] {
            assert_eq!(read_as(&args(literals, &files, &[])).unwrap(), expected, "{literals:?} {files:?}");
        }
        for (literals, file, problem) in [
            (&["a"][..], None, "invalid literal source a, expected key=value"),
            (&["=a"], None, "invalid literal source =a"),
            (&["a=1", "a=2"], None, "cannot add key \"a\", another key by that name already exists"),
            (&["a b=1"], None, "\"a b\" is not a valid key name for a ConfigMap"),
            (&[], Some("=x".to_owned()), "key name for file path x missing"),
            (&[], Some("x=".to_owned()), "file path for key name x missing"),
            (&[], Some("a=b=c".to_owned()), "key names or file paths cannot contain '='"),
            (&[], Some(format!("k={dir_path}")), "cannot give a key name for a directory path"),
            (&[], Some(path("nosuch")), "no such file or directory"),
        ] {
            let files: Vec<String> = file.into_iter().collect();
            let message = read_as(&args(literals, &files, &[])).unwrap_err();
            assert!(message.contains(problem), "{message}");
        }
        let both = args(&["a=b"], &[], &[path("a.conf")]);
        assert!(read_as(&both).unwrap_err().contains("cannot be combined"));
    }

    #[test]
    fn env_file_accepts_crlf_comments_and_bare_keys() {
        let text = "A=1\r\nB=\"two\"\r\n# none\r\n\r\n  C=3 \r\nSQUALL_NO_SUCH_VARIABLE\r\n";
        let pairs = [("A", "1"), ("B", "\"two\""), ("C", "3 "), ("SQUALL_NO_SUCH_VARIABLE", "")];
        assert_eq!(parse_env_file(text).unwrap(), pairs.map(|(key, value)| (key.to_owned(), value.to_owned())));
        for bad in ["1A=2", "a b=2", "=2", "é=1"] {
            assert!(parse_env_file(bad).unwrap_err().text().contains("is not a valid key name"), "{bad}");
        }
    }

    #[test]
    fn non_utf8_values_are_stored_as_bytes() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("key").display().to_string();
        std::fs::write(&file, [0xff, 0xfe]).unwrap();
        let entries = args(&["a=b"], &[file], &[]);
        let secret = Entries::of(&entries, "Secret", "x").unwrap().into_secret(None);
        assert_eq!(secret["data"], json!({"a": "Yg==", "key": "//4="}));
        let creation = CreationArgs::default();
        let map = config_map(&CreateConfigMapArgs { name: "x".to_owned(), entries, creation }).unwrap();
        assert_eq!((&map["data"], &map["binaryData"]), (&json!({"a": "b"}), &json!({"key": "//4="})));
    }
}
