//! `squall why`: explains in one sentence what an object is waiting for, with evidence and a suggested fix.

use serde_json::json;
use squall_api::Object;
use squall_client::Error;
use squall_why::Explanation;

use crate::cli::WhyArgs;
use crate::context::Context;
use crate::failure::Failure;
use crate::output::{line, line_error, named};
use crate::selection::{self, Namespaces, Target};

/// Prints an explanation for each object, or for everything that is stuck.
pub async fn run(context: &Context, args: WhyArgs) -> Result<(), Failure> {
    let print = match args.output.as_deref() {
        None | Some("") => print,
        Some("json") => print_json,
        Some(other) => {
            return Err(Failure::error(format!("unknown output format {other:?}: use json")));
        }
    };
    if args.resource.is_empty() {
        return survey(context, Namespaces::of(args.all_namespaces), print).await;
    }
    for object in fetch_objects(context, &args.resource).await? {
        let explanation = squall_why::explain(&context.client, &object).await?.ok_or_else(|| unsupported(&object))?;
        print(&object, &explanation);
    }
    Ok(())
}

async fn survey(context: &Context, namespaces: Namespaces, print: fn(&Object, &Explanation)) -> Result<(), Failure> {
    let (namespace, scope) = match namespaces {
        Namespaces::All => ("", "any namespace".to_owned()),
        Namespaces::Current => (context.namespace.as_str(), format!("namespace {}", context.namespace)),
    };
    let stuck = squall_why::survey(&context.client, namespace, context.now()).await?;
    stuck.iter().for_each(|(object, explanation)| print(object, explanation));
    if stuck.is_empty() {
        line_error(&format!("Nothing is stuck in {scope}."));
    }
    Ok(())
}

/// Fetches the objects that the arguments select.
async fn fetch_objects(context: &Context, args: &[String]) -> Result<Vec<Object>, Failure> {
    let targets = match selection::targets(context, args).await {
        Ok(targets) => targets,
        Err(failure) if args.iter().any(|arg| arg.contains('/')) => return Err(failure),
        Err(_) => return by_name(context, args).await,
    };
    let mut objects = Vec::new();
    let is_single = targets.len() == 1;
    for Target { kind, names } in targets {
        // When several kinds are selected, as with `all`, skip those that cannot be explained.
        if !is_single && names.is_empty() && !squall_why::explains(kind) {
            continue;
        }
        let namespace = selection::namespace_of(kind, context, Namespaces::Current);
        if names.is_empty() {
            objects.extend(selection::list(context, kind, &namespace, None, None).await?);
        }
        for name in names {
            objects.push(selection::get(&context.client, kind, &namespace, &name).await?);
        }
    }
    Ok(objects)
}

/// Finds objects by name, among all kinds that can be explained.
async fn by_name(context: &Context, names: &[String]) -> Result<Vec<Object>, Failure> {
    let mut objects = Vec::new();
    'names: for name in names {
        for kind in squall_why::explainable_kinds() {
            let namespace = selection::namespace_of(kind, context, Namespaces::Current);
            match selection::get(&context.client, kind, &namespace, name).await {
                Ok(object) => {
                    objects.push(object);
                    continue 'names;
                }
                Err(Error::Api(_)) => {}
                Err(error) => return Err(error.into()),
            }
        }
        return Err(Failure::error(format!("no {} is named {name:?}, and it is not a resource type", kinds())));
    }
    Ok(objects)
}

/// Lists the kinds that can be explained, like `deployment, pod or node`.
fn kinds() -> String {
    let known: Vec<&str> = squall_why::explainable_kinds().map(|kind| kind.info().singular).collect();
    let (last, others) = known.split_last().unwrap_or((&"", &[]));
    format!("{} or {last}", others.join(", "))
}

fn unsupported(object: &Object) -> Failure {
    Failure::error(format!("cannot explain {}: use a {}", object.kind().info().plural, kinds()))
}

fn print(object: &Object, explanation: &Explanation) {
    line(&format!("{} {}.", named(object), explanation.message));
    let width = explanation.evidence.iter().map(|evidence| evidence.object.chars().count()).max().unwrap_or(0);
    for evidence in &explanation.evidence {
        line(&format!("  {:<width$}  {} (version {})", evidence.object, evidence.message, evidence.resource_version));
    }
    if let Some(remedy) = explanation.remedy() {
        line(&format!("To fix this, {remedy}."));
    }
}

fn print_json(object: &Object, explanation: &Explanation) {
    let evidence: Vec<_> = explanation
        .evidence
        .iter()
        .map(|evidence| json!({"object": evidence.object, "resourceVersion": evidence.resource_version, "says": evidence.message}))
        .collect();
    let value = json!({
        "object": named(object),
        "namespace": object.meta().namespace,
        "resourceVersion": object.meta().resource_version,
        "gate": explanation.gate,
        "answer": explanation.message,
        "evidence": evidence,
        "remedy": explanation.remedy(),
    });
    line(&value.to_string());
}
