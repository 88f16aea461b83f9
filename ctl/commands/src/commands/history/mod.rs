//! `squall history`: shows every change to an object or namespace, with its author and the changed fields.

mod external;
mod secrets;

use std::collections::BTreeMap;
use std::pin::pin;

use jiff::Timestamp;
use jiff::tz::TimeZone;
use serde_json::{Value as Json, json};
use squall_api::Kind;
use squall_api::author::Author;
use squall_api::difference::Difference;
use squall_journal::{Change, Step};
use squall_ui::summary::{Summary, writer};
use squall_why::ContainerOutput;

use self::secrets::Secrets;
use crate::cli::HistoryArgs;
use crate::context::Context;
use crate::failure::Failure;
use crate::output::{interrupted_or_stdout_closed, is_broken, line, line_error};
use crate::selection;

/// Prints each change, oldest first.
pub async fn run(context: &Context, args: HistoryArgs) -> Result<(), Failure> {
    let is_json = match args.output.as_deref() {
        None => false,
        Some("json") => true,
        Some(other) => return Err(Failure::error(format!("unknown output format {other:?}: use json"))),
    };
    if context.is_external {
        return external::run(context, &args).await;
    }
    context.require_own_identity("history")?;
    let filter = KeyFilter::of(context, &args).await?;
    let mut kinds = Kinds::default();
    let mut secrets = Secrets::recorded(context).await?;
    let mut journal = context.client.journal(args.since, args.watch);
    let mut stop = pin!(interrupted_or_stdout_closed());
    let mut is_empty = true;
    loop {
        let step = tokio::select! {
            step = journal.next() => step?,
            () = &mut stop => return Ok(()),
        };
        step.iter().try_for_each(|step| secrets.learn(step, journal.player()))?;
        match step {
            Some(Step::Changed(change)) if change.revision > args.since => {
                if filter.matches(&change.key) {
                    is_empty = false;
                    print(kinds.of(context, &change.key).await?, &change, &secrets, is_json)?;
                }
            }
            Some(Step::Missing(gap)) => {
                line_error(&format!(
                    "warning: revisions {} to {} are not in any apiserver's journal",
                    gap.start(),
                    gap.end()
                ));
            }
            Some(_) => {}
            None => {
                if is_empty {
                    line_error(&filter.nothing_found());
                }
                return Ok(());
            }
        }
        if is_broken() {
            return Ok(());
        }
    }
}

/// Selects the objects whose history is shown.
struct KeyFilter {
    /// The key prefixes to match. If empty, every object in the namespace matches.
    prefixes: Vec<String>,
    /// Empty for all namespaces.
    namespace: String,
}

impl KeyFilter {
    async fn of(context: &Context, args: &HistoryArgs) -> Result<Self, Failure> {
        let namespace = if args.all_namespaces { String::new() } else { context.namespace.clone() };
        let mut prefixes = Vec::new();
        if !args.resource.is_empty() {
            for target in selection::parse(context, &args.resource).await? {
                if args.all_namespaces && !target.names.is_empty() {
                    return Err(Failure::error("a resource cannot be retrieved by name across all namespaces"));
                }
                let namespace = if target.kind.info().is_namespaced() { namespace.as_str() } else { "" };
                let kind = target.kind.stored();
                // `matches` also appends a NUL to the key, so this prefix matches only the exact name.
                prefixes.extend(target.names.iter().map(|name| format!("{}\0", kind.key(namespace, name))));
                if target.names.is_empty() {
                    prefixes.push(kind.collection(namespace));
                }
            }
        }
        Ok(Self { prefixes, namespace })
    }

    fn nothing_found(&self) -> String {
        match self.namespace.as_str() {
            "" => "No changes found.".to_owned(),
            namespace => {
                format!("No changes found in {namespace} namespace. Use --all-namespaces to search the others.")
            }
        }
    }

    fn matches(&self, key: &str) -> bool {
        let terminated = format!("{key}\0");
        let (collection, rest) = key.split_once('/').unwrap_or((key, ""));
        let is_match = match self.prefixes.is_empty() {
            true => {
                self.namespace.is_empty()
                    || rest.strip_prefix(&self.namespace).is_some_and(|rest| rest.starts_with('/'))
            }
            false => self.prefixes.iter().any(|key| terminated.starts_with(key)),
        };
        // The apiservers' internal keys start with `@`.
        is_match && !collection.starts_with('@')
    }
}

/// Caches the kind for each collection, which is the first segment of a store key. Kinds are looked up on first use,
/// because a CRD may be created or deleted while the history is being read.
#[derive(Default)]
struct Kinds(BTreeMap<String, Option<Kind>>);

impl Kinds {
    async fn of(&mut self, context: &Context, key: &str) -> Result<Option<Kind>, Failure> {
        let (collection, _) = key.split_once('/').unwrap_or((key, ""));
        if let Some(known) = self.0.get(collection) {
            return Ok(*known);
        }
        let (plural, group) = collection.split_once('.').unwrap_or((collection, ""));
        let kind = match Kind::find(group, plural) {
            Some(kind) => Some(kind.stored()),
            None => context.fork().kinds().await?.resolve(collection),
        };
        self.0.insert(collection.to_owned(), kind);
        Ok(kind)
    }
}

fn print(kind: Option<Kind>, change: &Change, secrets: &Secrets, is_json: bool) -> Result<(), Failure> {
    let mut summary = Summary::of(kind, change, ContainerOutput::Recognized)?;
    summary.mask(&secrets.masker);
    let (collection, rest) = change.key.split_once('/').unwrap_or((&change.key, ""));
    let (namespace, name) = rest.split_once('/').unwrap_or(("", rest));
    let name = format!("{}/{name}", kind.map_or_else(|| collection.to_owned(), |kind| kind.info().singular_group()));
    let time = Timestamp::from_millisecond(change.author.time_ms).map_err(anyhow::Error::from)?;
    let action = summary.action;
    if is_json {
        let about = json!({"object": name, "namespace": namespace, "change": action, "after": summary.after});
        line(&as_json(change, &summary.fields, about));
        return Ok(());
    }
    let clock = time.to_zoned_datetime(TimeZone::system()).strftime("%H:%M:%S%.3f");
    line(&format!("{:<7} {clock}  {name} {action} by {}", change.revision, writer(&change.author)));
    for field in summary.notable() {
        line(&format!("        {field}"));
    }
    Ok(())
}

fn as_json(change: &Change, fields: &[Difference], mut value: Json) -> String {
    let Author { user, manager, elected, time_ms, shown } = &change.author;
    let time = Timestamp::from_millisecond(*time_ms).map(|time| time.to_string()).ok();
    let elected = elected.as_ref().map(|lease| json!({"holder": lease.holder, "transitions": lease.transitions}));
    let field = |field: &Difference| json!({"path": field.path, "before": field.before, "after": field.after});
    value["revision"] = json!(change.revision);
    value["time"] = json!(time);
    value["user"] = json!(user);
    value["manager"] = json!(manager);
    value["elected"] = json!(elected);
    value["shown"] = json!(shown.map(|shown| {
        json!({
            "pods": shown.pods,
            "replicasets": shown.replica_sets,
            "deployments": shown.deployments,
            "replicationcontrollers": shown.replication_controllers,
            "nodes": shown.nodes,
        })
    }));
    value["fields"] = fields.iter().map(field).collect();
    value.to_string()
}
