//! `squall set env`: sets, removes and lists the environment variables of containers.

use serde_json::json;
use squall_api::core::v1::{Container, EnvVar, PodSpec};
use squall_api::{Kind, Object, names};

use super::{containers, query, update_each, workloads};
use crate::cli::SetEnvArgs;
use crate::context::Context;
use crate::failure::Failure;
use crate::manifests;
use crate::modify::change_pod_spec;
use crate::output::{line, line_error};
use crate::selection::{self, Query};

/// The requested changes to the environment.
struct EnvUpdate {
    set: Vec<EnvVar>,
    remove: Vec<String>,
}

pub async fn run(context: &Context, args: SetEnvArgs) -> Result<(), Failure> {
    let is_variable = |arg: &&String| arg.contains('=') || arg.ends_with('-');
    let (variables, resource): (Vec<&String>, Vec<&String>) = args.set.args.iter().partition(is_variable);
    let resource: Vec<String> = resource.into_iter().cloned().collect();
    let query = query(&args.set, &resource)?;
    let given: Vec<&String> = args.env.iter().chain(variables).collect();
    let reads_stdin = given.iter().any(|arg| *arg == "-");
    let refusals = [
        (args.list && args.set.change.output.is_some(), "--list and --output may not be specified together"),
        (!args.keys.is_empty() && args.from.is_none(), "--keys needs a configmap or secret in --from"),
        (given.is_empty() && args.from.is_none() && !args.list, "at least one environment variable must be provided"),
        (
            reads_stdin && args.set.files.filename.iter().any(|path| path.as_os_str() == "-"),
            "standard input cannot be used for multiple arguments",
        ),
    ];
    if let Some((_, message)) = refusals.iter().find(|(applies, _)| *applies) {
        return Err(Failure::error(message));
    }
    let mut update = parse_update(&given)?;
    if let Some(from) = &args.from {
        update.set.extend(variables_from(context, from, &args).await?);
    }
    update.set.iter_mut().for_each(|variable| variable.name.insert_str(0, &args.prefix));
    if args.list {
        return list(context, &args, query, &update).await;
    }
    let change = |spec: &mut PodSpec| selected(spec, &args).into_iter().try_for_each(|it| apply(it, &args, &update));
    Failure::all(update_each(context, &args.set, query, "env updated", change).await?)
}

fn parse_update(args: &[&String]) -> Result<EnvUpdate, Failure> {
    let mut update = EnvUpdate { set: Vec::new(), remove: Vec::new() };
    for arg in args {
        match (arg.split_once('='), arg.strip_suffix('-')) {
            (None, Some("")) => {
                // As in kubectl, a comment may start anywhere in a line, and other lines are skipped.
                for (name, value) in
                    manifests::read_stdin()?.lines().filter_map(|it| it.split('#').next()?.split_once('='))
                {
                    update.set.push(variable(name, |variable| value.clone_into(&mut variable.value)));
                }
            }
            (Some((name, value)), _) => {
                if let Some(problem) = names::environment_variable(name).first() {
                    return Err(Failure::error(format!("{name:?} is not a valid key name: {problem}")));
                }
                update.set.push(variable(name, |variable| value.clone_into(&mut variable.value)));
            }
            (None, Some(name)) => update.remove.push(name.to_owned()),
            (None, None) => return Err(Failure::error(format!("invalid variable {arg:?}: use KEY=VALUE or KEY-"))),
        }
    }
    if update.remove.iter().any(|name| update.set.iter().any(|variable| variable.name == *name)) {
        return Err(Failure::error("can not both modify and remove the same environment variable in the same command"));
    }
    Ok(update)
}

fn variable(name: &str, fill: impl FnOnce(&mut EnvVar)) -> EnvVar {
    let mut variable = EnvVar { name: name.to_owned(), ..EnvVar::default() };
    fill(&mut variable);
    variable
}

/// Builds a variable for each key of the source `from`, which is `configmap/NAME` or `secret/NAME`.
async fn variables_from(context: &Context, from: &str, args: &SetEnvArgs) -> Result<Vec<EnvVar>, Failure> {
    let unsupported =
        || Failure::error("only objects of type configmap or secret can be a source: --from=configmap/NAME");
    let (kind, name) = from
        .split_once('/')
        .and_then(|(kind, name)| Some((Kind::from_user_name(kind)?, name)))
        .ok_or_else(unsupported)?;
    let object = selection::get(&context.client, kind, &context.namespace, name).await?;
    let keys: Vec<&String> = match &object {
        Object::ConfigMap(map) => map.data.keys().collect(),
        Object::Secret(secret) => secret.data.keys().collect(),
        _ => return Err(unsupported()),
    };
    let is_selected = |key: &&&String| args.keys.is_empty() || args.keys.contains(key);
    let variables = keys.iter().filter(is_selected).map(|key| {
        let field = if kind == Kind::Secret { "secretKeyRef" } else { "configMapKeyRef" };
        let source = json!({field: {"name": name, "key": key}});
        // As in kubectl, a key is converted to upper-case letters, digits and underscores.
        let letter = |c: char| if c.is_ascii_alphanumeric() { c.to_ascii_uppercase() } else { '_' };
        let env_name: String = key.chars().map(letter).collect();
        if env_name != **key {
            line_error(&format!("Warning: key {key} transferred to {env_name}"));
        }
        variable(&env_name, |variable| {
            variable.value_from = serde_json::from_value(source).ok();
        })
    });
    Ok(variables.collect())
}

fn selected<'a>(spec: &'a mut PodSpec, args: &SetEnvArgs) -> Vec<&'a mut Container> {
    let found = containers(spec, &args.containers);
    if found.is_empty() {
        line_error(&format!("Warning: an object does not have any containers matching {:?}", args.containers));
    }
    found
}

fn apply(container: &mut Container, args: &SetEnvArgs, update: &EnvUpdate) -> Result<(), Failure> {
    let is_overwritten =
        |known: &&EnvVar| update.set.iter().any(|new| new.name == known.name && new.value != known.value);
    if let Some(EnvVar { name, value, .. }) = container.env.iter().find(is_overwritten).filter(|_| !args.overwrite) {
        return Err(Failure::error(format!("'{name}' already has a value ({value}), and --overwrite is false")));
    }
    // As in kubectl, the first of several values for a name wins.
    let new_value = |name: &str| update.set.iter().find(|new| new.name == name);
    for new in &update.set {
        if container.env.iter().all(|known| known.name != new.name) {
            container.env.push(new.clone());
        }
    }
    container.env.retain(|variable| !update.remove.contains(&variable.name));
    for known in &mut container.env {
        if let Some(new) = new_value(&known.name) {
            known.clone_from(new);
        }
    }
    Ok(())
}

/// Lists the variables as they would be after the update. It skips objects without containers, and writes nothing.
async fn list(context: &Context, args: &SetEnvArgs, query: Query<'_>, update: &EnvUpdate) -> Result<(), Failure> {
    for mut object in workloads(context, query).await? {
        let title = format!("{} {}", object.kind().info().kind, object.meta().name);
        let listed = change_pod_spec(&mut object, |spec| {
            for container in selected(spec, args) {
                apply(container, args, update)?;
                line(&format!("# {title}, container {}", container.name));
                container.env.iter().for_each(|variable| line(&format_variable(variable)));
            }
            Ok(())
        });
        listed.err().iter().for_each(|failure| line_error(&failure.text()));
    }
    Ok(())
}

fn format_variable(variable: &EnvVar) -> String {
    let EnvVar { name, value, value_from } = variable;
    let Some(source) = value_from else { return format!("{name}={value}") };
    if let Some(key) = &source.config_map_key_ref {
        return format!("# {name} from configmap {}, key {}", key.local_object_reference.name, key.key);
    }
    if let Some(key) = &source.secret_key_ref {
        return format!("# {name} from secret {}, key {}", key.local_object_reference.name, key.key);
    }
    if let Some(field) = &source.resource_field_ref {
        let separator = if field.container_name.is_empty() { "" } else { "/" };
        return format!("# {name} from resource field {}{separator}{}", field.container_name, field.resource);
    }
    format!("# {name} from field path {}", source.field_ref.as_ref().map_or("", |field| &field.field_path))
}
