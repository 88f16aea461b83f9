//! `squall events`: shows events in the order in which they happened.

use std::pin::pin;

use squall_api::core::v1::Event as HappenedEvent;
use squall_api::kinds::{interval, last_seen};
use squall_api::{Kind, Object};
use squall_client::{Event, ResourceRef, Selection, Watch};
use squall_collections::Order;

use crate::cli::EventsArgs;
use crate::context::Context;
use crate::failure::Failure;
use crate::output::{
    Format, PrintOptions, interrupted_or_stdout_closed, is_broken, line_error, print_cells, print_objects,
};
use crate::selection;

const GAP: usize = 3;

/// Shows events, once or as they happen.
pub async fn run(context: &Context, args: EventsArgs) -> Result<(), Failure> {
    let format = Format::parse(args.output.as_deref())?;
    let mut fields = Vec::new();
    if let Some(object) = &args.object {
        let targets = selection::parse_named(context, std::slice::from_ref(object)).await?;
        for target in targets {
            fields.push(format!("involvedObject.kind={}", target.kind.info().kind));
            fields.extend(target.names.iter().map(|name| format!("involvedObject.name={name}")));
        }
    }
    let namespace = if args.all_namespaces { "" } else { context.namespace.as_str() };
    let fields = fields.join(",");
    if args.watch {
        return watch(context, &args, namespace, fields, &format).await;
    }
    let collection = ResourceRef::collection(Kind::Event, namespace);
    let (_, objects) = context.client.list(&collection, "", &fields, "").await?;
    let mut events: Vec<HappenedEvent> =
        objects.into_iter().filter_map(|object| HappenedEvent::try_from(object).ok()).collect();
    events.retain(|event| matches_types(event, &args));
    events.order_by_key(|event| last_seen(event).timestamp());
    if !format.is_table() {
        let objects: Vec<Object> = events.into_iter().map(Object::from).collect();
        return print_objects(&objects, PrintOptions::default(), &format);
    }
    if events.is_empty() {
        line_error(&if args.all_namespaces {
            "No events found".to_owned()
        } else {
            format!("No events found in {namespace} namespace.")
        });
        return Ok(());
    }
    let headings = (!args.no_headers).then(|| headings(&args));
    print(headings, &events, &args);
    Ok(())
}

async fn watch(
    context: &Context,
    args: &EventsArgs,
    namespace: &str,
    fields: String,
    format: &Format,
) -> Result<(), Failure> {
    let selection = Selection { kind: Kind::Event, namespace: namespace.to_owned(), labels: String::new(), fields };
    let mut watch = Watch::new(context.client.clone(), selection);
    let mut headings = (!args.no_headers).then(|| headings(args));
    let mut stop = pin!(interrupted_or_stdout_closed());
    loop {
        let object = tokio::select! {
            event = watch.next() => match event? {
                Event::Applied(object, _) => *object,
                Event::Begin | Event::Complete(_) | Event::Progress(_) | Event::Deleted(..) => continue,
            },
            () = &mut stop => return Ok(()),
        };
        let Ok(event) = HappenedEvent::try_from(object) else { continue };
        if !matches_types(&event, args) {
            continue;
        }
        if format.is_table() {
            print(headings.take(), &[event], args);
        } else {
            print_objects(&[event.into()], PrintOptions { single: true, ..PrintOptions::default() }, format)?;
        }
        if is_broken() {
            return Ok(());
        }
    }
}

fn matches_types(event: &HappenedEvent, args: &EventsArgs) -> bool {
    args.types.is_empty() || args.types.iter().any(|event_type| event_type.eq_ignore_ascii_case(&event.r#type))
}

fn headings(args: &EventsArgs) -> Vec<String> {
    let columns = ["LAST SEEN", "TYPE", "REASON", "OBJECT", "MESSAGE"].map(str::to_owned);
    args.all_namespaces.then(|| "NAMESPACE".to_owned()).into_iter().chain(columns).collect()
}

fn print(headings: Option<Vec<String>>, events: &[HappenedEvent], args: &EventsArgs) {
    let now = squall_platform::time::now();
    let mut rows: Vec<Vec<String>> = headings.into_iter().collect();
    let namespace = |text: &str| args.all_namespaces.then(|| text.to_owned());
    rows.extend(events.iter().map(|event| {
        let object = &event.involved_object;
        let cells = [
            interval(event, now),
            event.r#type.clone(),
            event.reason.clone(),
            format!("{}/{}", object.kind, object.name),
            event.message.trim().to_owned(),
        ];
        namespace(&event.metadata.namespace).into_iter().chain(cells).collect()
    }));
    print_cells(&rows, GAP);
}
