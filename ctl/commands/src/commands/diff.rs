//! `squall diff`: shows what `squall apply` would change.

use serde_json::json;
use similar::TextDiff;
use squall_api::{Object, manifest, patch};
use squall_why::masking::masked_versions;

use super::apply::{CLIENT_SIDE_MANAGER, LAST_APPLIED, SERVER_SIDE_MANAGER, normalize};
use crate::cli::{DiffArgs, DryRun};
use crate::context::Context;
use crate::failure::Failure;
use crate::manifests::{self, Depth, Document};
use crate::modify::{patch_type, write_options};
use crate::output::{ManagedFields, json_of, text};
use crate::selection;

/// The exit code for a failure. As in `diff`, exit code 1 means that there are differences.
const EXIT_ERROR: u8 = 2;

/// Shows the differences. Exits with 0 if there are none, with 1 if there are differences, and with 2 on failure.
pub async fn run(context: &Context, args: DiffArgs) -> Result<(), Failure> {
    let mut failures = Vec::new();
    let documents =
        manifests::read(context, &args.filename, Depth::of(args.recursive), args.selector.as_deref(), &mut failures)
            .await
            .map_err(|f| f.with_code(EXIT_ERROR))?;
    let mut differences = Vec::new();
    for mut document in documents {
        if !args.server_side {
            normalize(&mut document);
        }
        match difference(context, &args, &document).await {
            Ok(difference) => differences.push(difference),
            Err(error) => failures.push(Failure::from(error)),
        }
    }
    Failure::all(failures).map_err(|failure| failure.with_code(EXIT_ERROR))?;
    // Each starts with the name of its object, by which kubectl sorts.
    differences.sort();
    text(&differences.concat());
    if differences.iter().all(String::is_empty) { Ok(()) } else { Err(Failure::silent()) }
}

async fn difference(context: &Context, args: &DiffArgs, document: &Document) -> Result<String, squall_client::Error> {
    let default_manager = if args.server_side { SERVER_SIDE_MANAGER } else { CLIENT_SIDE_MANAGER };
    let options = write_options(DryRun::Server, Some(args.field_manager.as_deref().unwrap_or(default_manager)));
    let live = match selection::get(&context.client, document.kind, &document.namespace, document.name()).await {
        Err(error) if error.is_not_found() => None,
        live => Some(live?),
    };
    let reply = match &live {
        _ if args.server_side => {
            let bytes = document.json.to_string().into_bytes();
            context.client.apply(&document.object(), bytes, args.force_conflicts, options).await?
        }
        Some(live) => {
            let applied = live.meta().annotations.get(LAST_APPLIED);
            let original = applied.and_then(|text| serde_json::from_str(text).ok()).unwrap_or_else(|| json!({}));
            let patch = patch::three_way(document.kind, &original, &document.json, &live.to_json());
            let bytes = patch.to_string().into_bytes();
            context.client.patch_as(&document.object(), patch_type(document.kind), bytes, options).await?
        }
        None => {
            context
                .client
                .create(&document.collection(), manifests::for_creation(document.json.clone()), options)
                .await?
        }
    };
    let json = |object: &Object| json_of(object, ManagedFields::of(args.show_managed_fields));
    let versions = [live.as_ref().map(json).unwrap_or_default(), json(&reply.object()?)];
    let [before, after] = if args.show_secrets { versions } else { masked_versions(versions) };
    let before = if live.is_some() { manifest::to_yaml(&before) } else { String::new() };
    let after = manifest::to_yaml(&after);
    let info = document.kind.info();
    let parts = [info.group, info.version, info.kind, &document.namespace, document.name()];
    let name = parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<&str>>().join(".");
    Ok(unified(&before, &after, &format!("LIVE/{name}"), &format!("MERGED/{name}")))
}

/// Returns the differences between two texts in `diff -u` format, or an empty string if there are none.
pub fn unified(before: &str, after: &str, before_name: &str, after_name: &str) -> String {
    if before == after {
        return String::new();
    }
    TextDiff::from_lines(before, after).unified_diff().context_radius(3).header(before_name, after_name).to_string()
}
