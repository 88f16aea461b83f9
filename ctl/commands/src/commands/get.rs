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
    if args.show_labels && !format.is_table() {
        return Err(Failure::error("--show-labels can only be used with a table"));
    }
    if args.output_watch_events && !args.watch && !args.watch_only {
        return Err(Failure::error("--output-watch-events option can only be used with --watch or --watch-only"));
    }
    let mut failures = Vec::new();
    let query = Query::of(&args.select, &args.files);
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
        with_kind: args.show_kind,
        label_columns: args.label_columns.clone(),
        ..TableOptions::default()
    };
    if args.watch || args.watch_only {
        if from_files {
            return Err(Failure::error("-w cannot be used with -f: name the objects instead"));
        }
        return watch(context, &args, &targets, &format, table_options).await;
    }
    // Each list is a group, and so is each object that has a name or a file.
    let mut groups: Vec<(Kind, Vec<Object>)> = Vec::new();
    let by_itself = |object: Object| (object.kind(), vec![object]);
    for target in &targets {
        let objects = selection::fetch(context, target, query, &mut failures).await?;
        match target.names.is_empty() {
            true => groups.push((target.kind, objects)),
            false => groups.extend(objects.into_iter().map(by_itself)),
        }
    }
    if from_files {
        groups.extend(selection::live(context, query, &mut failures).await?.into_iter().map(by_itself));
    }
    failures.retain(|failure| !(args.ignore_not_found && failure.is_not_found()));
    let is_empty = groups.iter().all(|(_, objects)| objects.is_empty());
    if format.is_table() {
        if is_empty && failures.is_empty() && !args.ignore_not_found {
            line_error(&selection::nothing_found(context, &targets, Namespaces::of(args.select.all_namespaces)));
        }
        table_options.with_kind |= groups.iter().any(|(kind, _)| *kind != groups[0].0);
        print_tables(context, &args, &table_options, groups)?;
    } else if (failures.is_empty() || !query.is_single()) && !(is_empty && args.ignore_not_found) {
        let mut objects: Vec<Object> = groups.into_iter().flat_map(|(_, objects)| objects).collect();
        let single = query.is_single() && objects.len() == 1;
        sorting::sort(&mut objects, args.sort_by.as_deref().filter(|_| !single))?;
        failures.extend(print_objects(&objects, PrintOptions { single, ..print_options(&args) }, &format).err());
    }
    Failure::all(failures)
}

fn print_tables(
    context: &Context,
    args: &GetArgs,
    options: &TableOptions,
    mut groups: Vec<(Kind, Vec<Object>)>,
) -> Result<(), Failure> {
    for (_, objects) in groups.iter_mut().filter(|(_, objects)| objects.len() > 1) {
        sorting::sort(objects, args.sort_by.as_deref())?;
    }
    groups.retain(|(_, objects)| !objects.is_empty());
    // Adjacent groups of the same kind share a table.
    groups.dedup_by(|next, previous| {
        let same = next.0 == previous.0;
        if same {
            previous.1.append(&mut next.1);
        }
        same
    });
    for (index, (kind, objects)) in groups.iter().enumerate() {
        if index > 0 && !args.no_headers {
            line("");
        }
        print_table(*kind, objects, options, context.now());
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
