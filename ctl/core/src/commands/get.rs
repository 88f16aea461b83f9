//! `squall get`.

use std::pin::pin;

use squall_api::{Kind, Object};
use squall_client::{Event, Selection, Watch};

use crate::cli::GetArgs;
use crate::context::Context;
use crate::failure::Failure;
use crate::output::{
    Format, PrintOptions, TableOptions, interrupted_or_stdout_closed, is_broken, line, line_error, print_objects,
    print_table,
};
use crate::selection::{self, Namespaces, Query, Target};
use crate::sorting;

/// Shows objects, once or as they change.
pub async fn run(context: &Context, args: GetArgs) -> Result<(), Failure> {
    let format = Format::parse(args.output.as_deref())?;
    let mut failures = Vec::new();
    let from_files = !args.files.filename.is_empty();
    let targets = if from_files { Vec::new() } else { selection::parse(context, &args.select.resource).await? };
    let context = match context.is_external && format.is_table() && !from_files {
        true => &context.for_table_of(targets.iter().map(|target| target.kind)).await?,
        false => context,
    };
    let mut table_options = TableOptions {
        wide: matches!(format, Format::Wide),
        show_labels: args.show_labels,
        no_headers: args.no_headers,
        all_namespaces: args.select.all_namespaces,
        with_kind: targets.len() > 1 || args.show_kind,
        label_columns: args.label_columns.clone(),
        ..TableOptions::default()
    };
    if args.watch || args.watch_only {
        if from_files {
            return Err(Failure::error("-w cannot be used with -f: name the objects instead"));
        }
        return watch(context, &args, &targets, &format, table_options).await;
    }
    let mut groups: Vec<(Kind, Vec<Object>)> = Vec::new();
    for target in &targets {
        let objects = selection::fetch(context, target, &args.select, &mut failures).await?;
        groups.push((target.kind, objects));
    }
    if from_files {
        let selector = args.select.selector.as_deref();
        let resource = &args.select.resource;
        let query = Query { resource, files: Some(&args.files), selector, ..Query::default() };
        let selected = selection::select(context, query, &mut failures).await?;
        let objects = selection::fetch_selected(context, selected, &mut failures).await?;
        groups.extend(objects.into_iter().map(|object| (object.kind(), vec![object])));
        table_options.with_kind |= groups.iter().any(|(kind, _)| Some(kind) != groups.first().map(|(first, _)| first));
    }
    if args.ignore_not_found {
        failures.retain(|failure| !failure.is_not_found());
    }
    show(context, &args, &targets, &format, &table_options, groups)?;
    Failure::all(failures)
}

fn show(
    context: &Context,
    args: &GetArgs,
    targets: &[Target],
    format: &Format,
    table_options: &TableOptions,
    groups: Vec<(Kind, Vec<Object>)>,
) -> Result<(), Failure> {
    let by_name = targets.is_empty() || targets.iter().any(|target| !target.names.is_empty());
    if !format.is_table() {
        let mut objects: Vec<Object> = groups.into_iter().flat_map(|(_, objects)| objects).collect();
        if objects.is_empty() && by_name {
            return Ok(());
        }
        sorting::sort(&mut objects, args.sort_by.as_deref())?;
        return print_objects(
            &objects,
            PrintOptions { single: by_name && objects.len() == 1, ..print_options(args) },
            format,
        );
    }
    let mut groups: Vec<(Kind, Vec<Object>)> = groups.into_iter().filter(|(_, objects)| !objects.is_empty()).collect();
    if groups.is_empty() && !by_name && !args.ignore_not_found {
        line_error(&selection::nothing_found(context, targets, Namespaces::of(args.select.all_namespaces)));
    }
    // Objects given as TYPE/NAME are fetched separately. Merge adjacent groups of the same kind into one table.
    groups.dedup_by(|next, previous| {
        let same = next.0 == previous.0;
        if same {
            previous.1.append(&mut next.1);
        }
        same
    });
    for (index, (kind, objects)) in groups.iter_mut().enumerate() {
        if index > 0 {
            line("");
        }
        sorting::sort(objects, args.sort_by.as_deref())?;
        print_table(*kind, objects, table_options, context.now());
    }
    Ok(())
}

/// Returns the print options for a list.
const fn print_options(args: &GetArgs) -> PrintOptions {
    PrintOptions { single: false, managed_fields: args.show_managed_fields, no_headers: args.no_headers }
}

/// Shows the existing objects and then each change, until interrupted.
async fn watch(
    context: &Context,
    args: &GetArgs,
    targets: &[Target],
    format: &Format,
    table_options: TableOptions,
) -> Result<(), Failure> {
    let [target] = targets else {
        return Err(Failure::error("you may only specify a single resource type"));
    };
    let name = match target.names.as_slice() {
        [] => None,
        [name] => Some(name),
        _ => return Err(Failure::error("you may only specify a single resource name with --watch")),
    };
    let mut fields = args.select.field_selector.clone().unwrap_or_default();
    if let Some(name) = name {
        // Report a missing object immediately.
        let namespace = selection::namespace_of(target.kind, context, Namespaces::Current);
        selection::get(&context.client, target.kind, &namespace, name).await?;
        fields = format!("metadata.name={name}");
    }
    let selection = Selection {
        kind: target.kind,
        namespace: selection::namespace_of(target.kind, context, Namespaces::of(args.select.all_namespaces)),
        labels: args.select.selector.clone().unwrap_or_default(),
        fields,
    };
    let mut watch = Watch::new(context.client.clone(), selection);
    let mut printer = Printer { kind: target.kind, args, format, table_options };
    let mut initial = true;
    let mut stop = pin!(interrupted_or_stdout_closed());
    loop {
        let (object, event) = tokio::select! {
            event = watch.next() => match event? {
                Event::Applied(object, _) => (object, if initial { "ADDED" } else { "MODIFIED" }),
                Event::Deleted(object, _) => (object, "DELETED"),
                Event::Complete(_) => {
                    initial = false;
                    continue;
                }
                Event::Begin | Event::Progress(_) => continue,
            },
            () = &mut stop => return Ok(()),
        };
        if initial && args.watch_only {
            continue;
        }
        printer.print(context.with_printer_columns(*object), event)?;
        if is_broken() {
            return Ok(());
        }
    }
}

/// Prints the rows of a watch. The headings are printed only once, and column widths carry over from earlier rows.
struct Printer<'a> {
    kind: Kind,
    args: &'a GetArgs,
    format: &'a Format,
    table_options: TableOptions,
}

impl Printer<'_> {
    fn print(&mut self, object: Object, event: &'static str) -> Result<(), Failure> {
        if !self.format.is_table() {
            return print_objects(&[object], PrintOptions { single: true, ..print_options(self.args) }, self.format);
        }
        self.table_options.event = self.args.output_watch_events.then_some(event);
        self.table_options.widths =
            print_table(self.kind, &[object], &self.table_options, squall_platform::time::now());
        self.table_options.no_headers = true;
        Ok(())
    }
}
