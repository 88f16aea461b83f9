//! `squall set env`: sets, removes and lists the environment variables of containers.

use serde_json::json;
use squall_api::core::v1::{Container, EnvVar, PodSpec};
use squall_api::{Kind, Object, names};
use squall_client::ResourceRef;

use super::{NO_RESOURCES, update_each};
use crate::cli::SetEnvArgs;
use crate::commands::change_cause::{Cause, record_change};
use crate::context::Context;
use crate::failure::Failure;
use crate::modify::{OnExisting, change_pod_spec};
use crate::output::{escaped, line, line_error};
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
    if resource.is_empty() && args.set.files.filename.is_empty() {
        return Err(Failure::error(NO_RESOURCES));
    }
    let mut update = parse_update(&args.env.iter().chain(variables).collect::<Vec<_>>())?;
    if let Some(from) = &args.from {
        update.set.extend(variables_from(context, from, &args).await?);
    }
    if args.list {
        return list(context, &args, &resource).await;
    }
    if update.set.is_empty() && update.remove.is_empty() {
        return Err(Failure::error("at least one environment variable must be provided"));
    }
    let cause = Cause::of(args.set.change.record);
    update_each(context, &args.set, &resource, "env updated", |object| {
        if change_pod_spec(object, |spec| apply(spec, &args, &update))? {
            record_change(object, cause);
        }
        Ok(())
    })
    .await
}

fn parse_update(args: &[&String]) -> Result<EnvUpdate, Failure> {
    let mut update = EnvUpdate { set: Vec::new(), remove: Vec::new() };
    for arg in args {
        match (arg.split_once('='), arg.strip_suffix('-')) {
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
    let resource = ResourceRef::object(kind, &context.namespace, name);
    let object = selection::get(&context.client, kind, &resource.namespace, name).await?;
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
        variable(&format!("{}{env_name}", args.prefix), |variable| {
            variable.value_from = serde_json::from_value(source).ok();
        })
    });
    Ok(variables.collect())
}

fn is_selected_container(container: &Container, args: &SetEnvArgs) -> bool {
    args.containers == "*" || args.containers == container.name
}

fn apply(spec: &mut PodSpec, args: &SetEnvArgs, update: &EnvUpdate) -> Result<(), Failure> {
    let mut found = false;
    for container in spec
        .init_containers
        .iter_mut()
        .chain(&mut spec.containers)
        .filter(|container| is_selected_container(container, args))
    {
        found = true;
        container.env.retain(|variable| !update.remove.contains(&variable.name));
        for new in &update.set {
            match container.env.iter_mut().find(|known| known.name == new.name) {
                Some(known) if OnExisting::of(args.overwrite) == OnExisting::Fail && known != new => {
                    let text =
                        format!("'{}' already has a value ({}), and --overwrite is false", known.name, known.value);
                    return Err(Failure::error(text));
                }
                Some(known) => known.clone_from(new),
                None => container.env.push(new.clone()),
            }
        }
    }
    if found { Ok(()) } else { Err(Failure::error(format!("unable to find container named {:?}", args.containers))) }
}

async fn list(context: &Context, args: &SetEnvArgs, resource: &[String]) -> Result<(), Failure> {
    let mut failures = Vec::new();
    let set = &args.set;
    let query = Query {
        resource,
        files: Some(&set.files),
        selector: set.selector.as_deref(),
        all: set.all,
        ..Query::default()
    };
    let selected = selection::select(context, query, &mut failures).await?;
    for mut object in selection::fetch_selected(context, selected, &mut failures).await? {
        let title = format!("{} {}", object.kind().info().kind, object.meta().name);
        change_pod_spec(&mut object, |spec| {
            for container in spec
                .init_containers
                .iter()
                .chain(&spec.containers)
                .filter(|container| is_selected_container(container, args))
            {
                line(&escaped(&format!("# {title}, container {}", container.name)));
                container.env.iter().for_each(|variable| line(&escaped(&format_variable(variable))));
            }
            Ok(())
        })?;
    }
    Failure::all(failures)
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
    let field = source.field_ref.as_ref().map_or("", |field| &field.field_path);
    if field.is_empty() {
        format!("# {name} from a resource of the container")
    } else {
        format!("# {name} from field path {field}")
    }
}
