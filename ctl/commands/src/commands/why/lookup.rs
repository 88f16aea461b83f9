//! Finds the objects that the arguments of `squall why` select, and diagnoses them.

use squall_api::batch::v1::Job;
use squall_api::kinds::OneKind;
use squall_api::{Kind, Object};
use squall_client::{Client, Reason};
use squall_why::{Clients, Diagnosis, Survey, Url};

use crate::cli::WhyArgs;
use crate::context::Context;
use crate::failure::Failure;
use crate::selection::{self, Namespaces, Target};

/// What `--wait` follows if no object is named.
const ROLLOUTS: &str = "deployments,statefulsets,daemonsets";

/// What a diagnosis is about.
#[derive(Clone, Copy)]
pub enum Question {
    /// Whether the object has reached its desired state.
    Completion,
    /// The same, and whether its requests reach their pods.
    Requests,
}

pub fn clients<'a>(context: &'a Context, args: &WhyArgs, secret_names: Option<&'a Client>) -> Clients<'a> {
    Clients {
        objects: &context.client,
        secret_names,
        reads_logs: !args.no_logs,
        container_output: args.container_output.selected(),
    }
}

/// Diagnoses everything that has not reached its desired state.
pub async fn survey(context: &Context, args: &WhyArgs) -> Result<Survey, Failure> {
    let secret_names = context.secret_names();
    let namespace = if args.all_namespaces { "" } else { &context.namespace };
    Ok(squall_why::diagnose_all(clients(context, args, secret_names.as_ref()), namespace, context.now()).await?)
}

pub async fn diagnose(
    context: &Context,
    args: &WhyArgs,
    object: &Object,
    question: Question,
) -> Result<Diagnosis, Failure> {
    let secret_names = context.secret_names();
    let clients = clients(context, args, secret_names.as_ref());
    let diagnosis = match question {
        Question::Completion => squall_why::diagnose(clients, object, context.now()).await?,
        Question::Requests => squall_why::diagnose_requests(clients, object, None, context.now()).await?,
    };
    if diagnosis.reason == squall_why::Reason::NoRelease && diagnosis.outlook == squall_why::Outlook::Stuck {
        let meta = object.meta();
        return Err(Failure::error(format!(
            "no Helm release is named {:?} in namespace {}",
            meta.name, meta.namespace
        )));
    }
    Ok(diagnosis)
}

/// Returns the URLs that the arguments name, or none if they name objects.
pub fn urls(args: &WhyArgs) -> Result<Vec<Url>, Failure> {
    if !args.resource.iter().any(|word| word.contains("://")) {
        return Ok(Vec::new());
    }
    if args.wait {
        return Err(Failure::error("--wait follows objects, and cannot be used with a URL"));
    }
    let urls: Option<Vec<Url>> = args.resource.iter().map(|word| Url::parse(word)).collect();
    urls.ok_or_else(|| Failure::error("expected either objects, or URLs like https://shop.example/cart"))
}

/// Diagnoses the route that gets a request for `url`.
pub async fn diagnose_url(context: &Context, args: &WhyArgs, url: Url) -> Result<Diagnosis, Failure> {
    let secret_names = context.secret_names();
    let clients = clients(context, args, secret_names.as_ref());
    let route = squall_why::find_route(clients, &context.namespace, &url).await?;
    Ok(squall_why::diagnose_requests(clients, &route, Some(url), context.now()).await?)
}

/// Fetches the selected objects and releases.
pub async fn objects(context: &Context, args: &WhyArgs) -> Result<Vec<Object>, Failure> {
    let release = |name: &str| squall_why::release(&context.namespace, name);
    let Some((first, names)) = args.resource.split_first() else { return in_progress(context, args).await };
    if means_release(context, first).await? {
        return if names.is_empty() {
            releases(context, args, |_| true).await
        } else {
            Ok(names.iter().filter_map(|name| release(name)).collect())
        };
    }
    let (mut objects, mut others) = (Vec::new(), Vec::new());
    for word in &args.resource {
        match word.split_once('/') {
            Some((kind, name)) if means_release(context, kind).await? => objects.extend(release(name)),
            _ => others.push(word.clone()),
        }
    }
    if !others.is_empty() {
        objects.extend(stored_objects(context, args, &others).await?);
    }
    Ok(objects)
}

/// Returns whether a type means Helm releases. A custom kind named `Release` takes precedence.
async fn means_release(context: &Context, kind: &str) -> Result<bool, Failure> {
    Ok(matches!(kind.trim_end_matches(".helm.sh"), "release" | "releases")
        && context.kinds().await?.resolve(kind).is_none())
}

async fn releases(context: &Context, args: &WhyArgs, has_status: fn(&str) -> bool) -> Result<Vec<Object>, Failure> {
    let secret_names = context.secret_names();
    let namespace = if args.all_namespaces { "" } else { &context.namespace };
    Ok(squall_why::releases(clients(context, args, secret_names.as_ref()), namespace, has_status).await?)
}

/// Returns the rollouts, the pending releases, and the unfinished Jobs that no CronJob or operator started.
async fn in_progress(context: &Context, args: &WhyArgs) -> Result<Vec<Object>, Failure> {
    let mut objects = stored_objects(context, args, &[ROLLOUTS.to_owned()]).await?;
    let namespace = if args.all_namespaces { "" } else { &context.namespace };
    let is_unfinished = |job: &Object| {
        job.meta().owner_references.is_empty()
            && Job::try_from(job.clone()).is_ok_and(|job| job.status.conditions.iter().all(|it| it.status != "True"))
    };
    match context.client.list(&squall_client::ResourceRef::collection(Job::kind(), namespace), "", "", "").await {
        Ok((_, jobs)) => objects.extend(jobs.into_iter().filter(is_unfinished)),
        Err(error) if error.is(Reason::Forbidden) => {
            crate::output::line_error(&format!("Could not read jobs: {error}."));
        }
        Err(error) => return Err(error.into()),
    }
    objects.extend(releases(context, args, |status| status.starts_with("pending")).await?);
    Ok(objects)
}

async fn stored_objects(context: &Context, args: &WhyArgs, words: &[String]) -> Result<Vec<Object>, Failure> {
    let namespaces = Namespaces::of(args.all_namespaces);
    let targets = match selection::targets(context, words).await {
        Ok(targets) => targets,
        Err(failure) if failure.is_transient() || words.iter().any(|arg| arg.contains('/')) => return Err(failure),
        Err(_) => return by_name(context, args, words).await,
    };
    let mut objects = Vec::new();
    let is_single = targets.len() == 1;
    for Target { kind, names } in targets {
        // When several kinds are selected, as with `all`, skip those that have no state of their own.
        if !squall_why::explains(kind) && !is_single && names.is_empty() {
            continue;
        }
        if kind == Kind::Secret {
            return Err(Failure::error("cannot explain secrets, because this command never reads them"));
        }
        let namespace =
            selection::namespace_of(kind, context, if names.is_empty() { namespaces } else { Namespaces::Current });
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
async fn by_name(context: &Context, args: &WhyArgs, names: &[String]) -> Result<Vec<Object>, Failure> {
    let mut objects = Vec::new();
    'names: for name in names {
        let mut denied = None;
        for kind in squall_why::explainable_kinds() {
            let namespace = selection::namespace_of(kind, context, Namespaces::Current);
            match selection::get(&context.client, kind, &namespace, name).await {
                Ok(object) => {
                    objects.push(object);
                    continue 'names;
                }
                Err(error) if error.is_not_found() => {}
                Err(error) if error.is(Reason::Forbidden) => denied = denied.or(Some(error)),
                Err(error) => return Err(error.into()),
            }
        }
        if let Some(release) = releases(context, args, |_| true).await?.into_iter().find(|it| it.meta().name == *name) {
            objects.push(release);
            continue;
        }
        let failure = Failure::error(format!("no {} is named {name:?}, and it is not a resource type", kinds()));
        return Err(denied
            .map(|error| format!("Some kinds could not be searched: {error}"))
            .into_iter()
            .fold(failure, Failure::with_hint));
    }
    Ok(objects)
}

/// Lists the kinds that can be explained, like `deployment, pod or node`.
fn kinds() -> String {
    let known: Vec<&str> = squall_why::explainable_kinds().map(|kind| kind.info().singular).collect();
    let (last, others) = known.split_last().unwrap_or((&"", &[]));
    format!("{} or {last}", others.join(", "))
}
