//! `squall set env`: sets, removes and lists the environment variables of containers.

use serde_json::json;
use squall_api::core::v1::{Container, EnvVar, PodSpec};
use squall_api::{Kind, Object, names};
use squall_client::ResourceRef;

use super::{NO_RESOURCES, each};
use crate::cli::SetEnvArgs;
use crate::commands::record::{Cause, note};
use crate::context::Context;
use crate::failure::Failure;
use crate::modify::{Existing, change_pod_spec};
use crate::output::{escaped, line, line_error};
use crate::selection::{self, Wanted};

/// The requested changes to the environment.
struct Wish {
    set: Vec<EnvVar>,
    remove: Vec<String>,
}

pub async fn run(context: &Context, args: SetEnvArgs) -> Result<(), Failure> {
    let is_variable = |word: &&String| word.contains('=') || word.ends_with('-');
    let (variables, what): (Vec<&String>, Vec<&String>) = args.set.words.iter().partition(is_variable);
    let what: Vec<String> = what.into_iter().cloned().collect();
    if what.is_empty() && args.set.files.filename.is_empty() {
        return Err(Failure::error(NO_RESOURCES));
    }
    let mut wish = parse_update(&variables)?;
    if let Some(from) = &args.from {
        wish.set.extend(keys_of(context, from, &args).await?);
    }
    if args.list {
        return list(context, &args, &what).await;
    }
    if wish.set.is_empty() && wish.remove.is_empty() {
        return Err(Failure::error("at least one environment variable must be provided"));
    }
    let cause = Cause::of(args.set.change.record);
    each(context, &args.set, &what, "env updated", |object| {
        if change_pod_spec(object, |spec| apply(spec, &args, &wish))? {
            note(object, cause);
        }
        Ok(())
    })
    .await
}

fn parse_update(words: &[&String]) -> Result<Wish, Failure> {
    let mut wish = Wish { set: Vec::new(), remove: Vec::new() };
    for word in words {
        match (word.split_once('='), word.strip_suffix('-')) {
            (Some((name, value)), _) => {
                if let Some(problem) = names::environment_variable(name).first() {
                    return Err(Failure::error(format!("{name:?} is not a valid key name: {problem}")));
                }
                wish.set.push(variable(name, |variable| value.clone_into(&mut variable.value)));
            }
            (None, Some(name)) => wish.remove.push(name.to_owned()),
            (None, None) => {}
        }
    }
    if wish.remove.iter().any(|name| wish.set.iter().any(|variable| variable.name == *name)) {
        return Err(Failure::error("can not both modify and remove the same environment variable in the same command"));
    }
    Ok(wish)
}

fn variable(name: &str, fill: impl FnOnce(&mut EnvVar)) -> EnvVar {
    let mut variable = EnvVar { name: name.to_owned(), ..EnvVar::default() };
    fill(&mut variable);
    variable
}

/// Builds a variable for each key of the source `from`, which is `configmap/NAME` or `secret/NAME`.
async fn keys_of(context: &Context, from: &str, args: &SetEnvArgs) -> Result<Vec<EnvVar>, Failure> {
    let unsupported =
        || Failure::error("only objects of type configmap or secret can be a source: --from=configmap/NAME");
    let (kind, name) =
        from.split_once('/').and_then(|(kind, name)| Some((Kind::of_word(kind)?, name))).ok_or_else(unsupported)?;
    let resource = ResourceRef::object(kind, &context.namespace, name);
    let object = selection::get(&context.client, kind, &resource.namespace, name).await?;
    let keys: Vec<&String> = match &object {
        Object::ConfigMap(map) => map.data.keys().collect(),
        Object::Secret(secret) => secret.data.keys().collect(),
        _ => return Err(unsupported()),
    };
    let wanted = |key: &&&String| args.keys.is_empty() || args.keys.contains(key);
    let made = keys.iter().filter(wanted).map(|key| {
        let field = if kind == Kind::Secret { "secretKeyRef" } else { "configMapKeyRef" };
        let source = json!({field: {"name": name, "key": key}});
        // As in kubectl, a key is converted to upper-case letters, digits and underscores.
        let letter = |c: char| if c.is_ascii_alphanumeric() { c.to_ascii_uppercase() } else { '_' };
        let own: String = key.chars().map(letter).collect();
        if own != **key {
            line_error(&format!("Warning: key {key} transferred to {own}"));
        }
        variable(&format!("{}{own}", args.prefix), |variable| variable.value_from = serde_json::from_value(source).ok())
    });
    Ok(made.collect())
}

fn is_chosen(container: &Container, args: &SetEnvArgs) -> bool {
    args.containers == "*" || args.containers == container.name
}

fn apply(spec: &mut PodSpec, args: &SetEnvArgs, wish: &Wish) -> Result<(), Failure> {
    let mut found = false;
    for container in spec.init_containers.iter_mut().chain(&mut spec.containers).filter(|one| is_chosen(one, args)) {
        found = true;
        container.env.retain(|variable| !wish.remove.contains(&variable.name));
        for wanted in &wish.set {
            match container.env.iter_mut().find(|known| known.name == wanted.name) {
                Some(known) if Existing::of(args.overwrite) == Existing::Kept && known != wanted => {
                    let text =
                        format!("'{}' already has a value ({}), and --overwrite is false", known.name, known.value);
                    return Err(Failure::error(text));
                }
                Some(known) => known.clone_from(wanted),
                None => container.env.push(wanted.clone()),
            }
        }
    }
    if found { Ok(()) } else { Err(Failure::error(format!("unable to find container named {:?}", args.containers))) }
}

async fn list(context: &Context, args: &SetEnvArgs, what: &[String]) -> Result<(), Failure> {
    let mut failures = Vec::new();
    let set = &args.set;
    let wanted =
        Wanted { what, files: Some(&set.files), selector: set.selector.as_deref(), all: set.all, ..Wanted::default() };
    let chosen = selection::choose(context, wanted, &mut failures).await?;
    for mut object in selection::fetch_chosen(context, chosen, &mut failures).await? {
        let title = format!("{} {}", object.kind().info().kind, object.meta().name);
        change_pod_spec(&mut object, |spec| {
            for container in spec.init_containers.iter().chain(&spec.containers).filter(|one| is_chosen(one, args)) {
                line(&escaped(&format!("# {title}, container {}", container.name)));
                container.env.iter().for_each(|variable| line(&escaped(&shown(variable))));
            }
            Ok(())
        })?;
    }
    Failure::all(failures)
}

fn shown(variable: &EnvVar) -> String {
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
