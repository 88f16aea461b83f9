//! `squall wait`.

use std::time::Duration;

use serde_json::Value;
use squall_api::jsonpath::Path;
use squall_api::timing::later;
use squall_api::{Object, duration};
use squall_client::{Error, Event, Selection, Watch};
use tokio::time::{Instant, sleep, timeout_at};

use super::delete::{timed_out, wait_gone};
use crate::cli::WaitArgs;
use crate::context::Context;
use crate::failure::Failure;
use crate::output::values::cell_of;
use crate::output::{line, named};
use crate::selection::{self, Query};

/// The timeout that kubectl uses for a negative `--timeout`.
const WEEK: Duration = Duration::from_secs(7 * 24 * 3_600);
/// How often to look for objects that do not exist yet. They may be of several kinds, and have no known names.
const CREATION_POLL: Duration = Duration::from_millis(100);

/// The condition to wait for.
enum Goal {
    Delete,
    Create,
    /// The type of a status condition, and its expected status.
    Condition(String, String),
    /// A JSONPath and its expected value. `None` accepts any value.
    Path(Path, Option<String>),
}

/// Waits for each goal of each object, all within one timeout.
pub async fn run(context: &Context, args: WaitArgs) -> Result<(), Failure> {
    let goals = args.conditions.iter().map(|text| goal(text)).collect::<Result<Vec<Goal>, Failure>>()?;
    let timeout = parse_timeout(&args.timeout)?;
    let deadline = (!timeout.is_zero()).then(|| later(Instant::now(), timeout));
    let query = Query { all: args.all, ..Query::of(&args.select, &args.files) };
    let mut failures = Vec::new();
    let objects = match goals.iter().any(|goal| matches!(goal, Goal::Create)) {
        true => created(context, query, deadline).await?,
        false => selection::live(context, query, &mut failures).await?,
    };
    if goals.iter().any(|goal| matches!(goal, Goal::Delete)) {
        failures.retain(|failure| !failure.is_not_found());
    } else if objects.is_empty() && failures.is_empty() {
        return Err(Failure::error("no matching resources found"));
    }
    for object in &objects {
        for goal in &goals {
            if let Err(failure) = reach(context, object, goal, deadline).await {
                failures.push(failure);
                break;
            }
            line(&format!("{} condition met", named(object)));
        }
    }
    Failure::all(failures)
}

/// Waits until all named objects exist, or until a selector matches one.
async fn created(context: &Context, query: Query<'_>, deadline: Option<Instant>) -> Result<Vec<Object>, Failure> {
    let mut failures = Vec::new();
    let mut selected = selection::select(context, query, &mut failures).await?;
    loop {
        let objects = selection::fetch_selected(context, selected.clone(), &mut failures).await?;
        let is_complete = failures.is_empty() && !objects.is_empty();
        Failure::all(failures.drain(..).filter(|failure| !failure.is_not_found()).collect())?;
        if is_complete {
            return Ok(objects);
        }
        if deadline.is_none_or(|deadline| deadline <= Instant::now()) {
            return Err(Failure::error("timed out waiting for the condition"));
        }
        sleep(CREATION_POLL).await;
        // Standard input can be read only once.
        if !query.resource.is_empty() {
            selected = selection::select(context, query, &mut failures).await?;
        }
    }
}

/// Waits for one goal. Without a deadline, it checks only once.
async fn reach(context: &Context, object: &Object, goal: &Goal, deadline: Option<Instant>) -> Result<(), Failure> {
    let resource = selection::reference(object);
    match deadline {
        _ if matches!(goal, Goal::Create) => Ok(()),
        None if goal.is_met(object)? => Ok(()),
        None => Err(Failure::error(format!("condition not met for {}/{}", resource.kind.info().plural, resource.name))),
        // The object may have changed while an earlier one was awaited, so only the watch decides.
        Some(deadline) => timeout_at(deadline, watch(context, object, goal)).await.map_err(|_| timed_out(&resource))?,
    }
}

fn parse_timeout(text: &str) -> Result<Duration, Failure> {
    match text.strip_prefix('-') {
        Some(_) => Ok(WEEK),
        None => duration::parse(text).map_err(|problem| Failure::error(format!("--timeout: {problem}"))),
    }
}

fn goal(text: &str) -> Result<Goal, Failure> {
    if let Some(condition) = text.strip_prefix("condition=") {
        let (name, value) = condition.split_once('=').unwrap_or((condition, "True"));
        return Ok(Goal::Condition(name.to_owned(), value.to_owned()));
    }
    if let Some(path) = text.strip_prefix("jsonpath=") {
        // The value follows the only equals sign that is not part of `==`.
        let parts: Vec<String> = path.replace("==", "\0").split('=').map(|it| it.replace('\0', "==")).collect();
        let value = parts.get(1).map(|value| value.trim_matches(['\'', '"']).to_owned());
        if parts.len() > 2 || value.as_deref() == Some("") {
            return Err(Failure::error("--for needs the form jsonpath='{.status.readyReplicas}'=3, or no value"));
        }
        return Ok(Goal::Path(Path::relaxed(&parts[0]).map_err(Failure::error)?, value));
    }
    match text.to_lowercase().as_str() {
        "delete" => Ok(Goal::Delete),
        "create" => Ok(Goal::Create),
        _ => Err(Failure::error(format!("unrecognized condition: {text:?}"))),
    }
}

async fn watch(context: &Context, object: &Object, goal: &Goal) -> Result<(), Failure> {
    let resource = selection::reference(object);
    if matches!(goal, Goal::Delete) {
        return wait_gone(&context.client, &resource, &object.meta().uid).await;
    }
    let fields = format!("metadata.name={}", resource.name);
    let selection = Selection { kind: resource.kind, namespace: resource.namespace, labels: String::new(), fields };
    let mut watch = Watch::new(context.client.clone(), selection);
    let (mut exists, mut is_listed) = (false, false);
    loop {
        match watch.next().await? {
            Event::Applied(object, _) if goal.is_met(&object)? => return Ok(()),
            Event::Applied(..) => exists = true,
            Event::Complete(_) if !exists && !is_listed => {
                return Err(Error::from(squall_api::Error::not_found(resource.kind, &resource.name)).into());
            }
            Event::Complete(_) => is_listed = true,
            // As in kubectl, an object that is deleted meanwhile may come back.
            Event::Begin | Event::Deleted(..) | Event::Progress(_) => {}
        }
    }
}

impl Goal {
    /// Returns whether an object that exists meets the goal.
    fn is_met(&self, object: &Object) -> Result<bool, Failure> {
        match self {
            Self::Delete => Ok(false),
            Self::Create => Ok(true),
            Self::Condition(name, value) => Ok(has_condition(&object.to_json(), name, value)),
            Self::Path(path, value) => match (&path.find(&object.to_json()).map_err(Failure::error)?[..], value) {
                ([], _) => Ok(false),
                ([_], None) => Ok(true),
                ([Value::Array(_) | Value::Object(_)], Some(_)) => {
                    Err(Failure::error("jsonpath leads to a nested object or list which is not supported"))
                }
                ([one], Some(value)) => Ok(cell_of(one).trim() == value.trim()),
                _ => Err(Failure::error("given jsonpath expression matches more than one value")),
            },
        }
    }
}

/// Returns whether a condition has the given value. Returns `false` until the controller has observed the latest
/// generation.
fn has_condition(json: &Value, name: &str, value: &str) -> bool {
    let is = |text: &Value, wanted: &str| text.as_str().is_some_and(|text| text.eq_ignore_ascii_case(wanted));
    let status = &json["status"];
    status["conditions"].as_array().into_iter().flatten().find(|it| is(&it["type"], name)).is_some_and(|condition| {
        let observed = condition["observedGeneration"].as_i64().or(status["observedGeneration"].as_i64());
        is(&condition["status"], value) && (observed.is_none() || observed >= json["metadata"]["generation"].as_i64())
    })
}
