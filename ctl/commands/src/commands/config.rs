//! `squall config`: shows and changes the kubeconfig.

use std::collections::BTreeSet;
use std::io::Write;
use std::path::Path;

use serde_json::Value;
use squall_api::manifest;
use squall_client::files;

use crate::cli::{ConfigCommand, Global};
use crate::failure::Failure;
use crate::kubeconfig;
use crate::output::{line, print_cells, text};

const GAP: usize = 3;

/// Runs a command.
pub fn run(global: &Global, command: ConfigCommand) -> Result<(), Failure> {
    let paths = kubeconfig::files(global)?;
    let mut documents = paths.iter().map(|path| read(path)).collect::<Result<Vec<_>, _>>()?;
    let mut config = documents.iter().cloned().reduce(merge).unwrap_or_default();
    match command {
        ConfigCommand::View => {
            redact(&mut config);
            text(&manifest::to_yaml(&config));
        }
        ConfigCommand::CurrentContext => line(current(&config)?),
        ConfigCommand::GetContexts => print_contexts(&config),
        ConfigCommand::SetContext { name, current: is_current } => {
            let name = match (name, is_current) {
                (Some(name), false) => name,
                (None, true) => current(&config)?.to_owned(),
                _ => return Err(Failure::error("name a context, or use --current")),
            };
            let Global { namespace, connection, .. } = global;
            let fields = [("namespace", namespace), ("cluster", &connection.cluster), ("user", &connection.user)];
            let fields: Vec<(String, Value)> =
                fields.iter().filter_map(|(key, value)| Some(((*key).to_owned(), value.as_deref()?.into()))).collect();
            if fields.is_empty() {
                return Err(Failure::error("nothing to set: use --namespace=NAME"));
            }
            // As in kubectl, the change goes to the first file that defines the context.
            let changed = paths.iter().zip(&mut documents).find_map(|(path, document)| {
                let contexts = document.get_mut("contexts")?.as_array_mut()?;
                let context = contexts.iter_mut().find(|context| context["name"] == name.as_str())?;
                context.get_mut("context")?.as_object_mut()?.extend(fields.clone());
                Some((path, manifest::to_yaml(document)))
            });
            let (path, changed) =
                changed.ok_or_else(|| Failure::error(format!("no context exists with the name: {name:?}")))?;
            replace(path, &changed).map_err(|error| Failure::error(format!("writing {}: {error}", path.display())))?;
            line(&format!("Context {name:?} modified."));
        }
    }
    Ok(())
}

fn read(path: &Path) -> Result<Value, Failure> {
    let failed =
        |problem| Failure::error(format!("error loading config file {:?}: {problem}", path.display().to_string()));
    let text = files::text(path).map_err(|error| failed(error.to_string()))?;
    match manifest::parse(&text).map_err(failed)? {
        document @ (Value::Null | Value::Object(_)) => Ok(document),
        _ => Err(failed("this is not a kubeconfig".to_owned())),
    }
}

/// Adds what only `later` defines to `config`.
fn merge(mut config: Value, later: Value) -> Value {
    if let (Err(_), Ok(name)) = (current(&config), current(&later)) {
        config["current-context"] = name.into();
    }
    for section in ["clusters", "contexts", "users"] {
        let mut names = BTreeSet::new();
        let entries = [&config, &later].into_iter().filter_map(|file| file[section].as_array()).flatten();
        let merged: Value = entries.filter(|entry| names.insert(entry["name"].to_string())).cloned().collect();
        config[section] = merged;
    }
    config
}

/// Replaces a file atomically. The new file is readable only by its owner, because it contains private keys.
fn replace(path: &Path, text: &str) -> std::io::Result<()> {
    let dir = path.parent().filter(|dir| !dir.as_os_str().is_empty()).unwrap_or(Path::new("."));
    let mut file = tempfile::NamedTempFile::new_in(dir)?;
    file.write_all(text.as_bytes())?;
    file.as_file().sync_all()?;
    file.persist(path).map(drop).map_err(|error| error.error)
}

fn current(config: &Value) -> Result<&str, Failure> {
    let current = config.get("current-context").and_then(Value::as_str).filter(|name| !name.is_empty());
    current.ok_or_else(|| Failure::error("current-context is not set"))
}

/// Redacts keys, certificates and other credentials.
fn redact(value: &mut Value) {
    match value {
        Value::Object(fields) => {
            for (key, value) in fields {
                match key.as_str() {
                    "certificate-authority-data" | "client-certificate-data" => *value = "DATA+OMITTED".into(),
                    "client-key-data" | "token" | "password" | "id-token" | "refresh-token" | "access-token"
                    | "client-secret" => *value = "REDACTED".into(),
                    _ => redact(value),
                }
            }
        }
        Value::Array(items) => items.iter_mut().for_each(redact),
        _ => {}
    }
}

fn print_contexts(config: &Value) {
    let mut rows = vec![["CURRENT", "NAME", "CLUSTER", "AUTHINFO", "NAMESPACE"].map(str::to_owned).to_vec()];
    let text = |value: &Value, key: &str| value.get(key).and_then(Value::as_str).unwrap_or_default().to_owned();
    for context in config.get("contexts").and_then(Value::as_array).into_iter().flatten() {
        let name = text(context, "name");
        let inner = context.get("context").cloned().unwrap_or_default();
        let mark = if current(config).is_ok_and(|current| current == name) { "*" } else { "" };
        rows.push(vec![
            mark.to_owned(),
            name,
            text(&inner, "cluster"),
            text(&inner, "user"),
            text(&inner, "namespace"),
        ]);
    }
    print_cells(&rows, GAP);
}
